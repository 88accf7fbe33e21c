//! Looks up security settings, which Kafka allows per listener and per mechanism.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

/// A setting that cannot be used. The message begins with the key, says what to do, and contains no secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigError(pub String);

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ConfigError {}

/// A password, key or token. `Debug` does not show it.
#[derive(Clone, Default)]
pub struct Secret(String);

impl Secret {
    /// Returns the text.
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl From<&str> for Secret {
    fn from(text: &str) -> Self {
        Self(text.to_owned())
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Kafka's `security.protocol`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Protocol {
    /// SSL or SASL_SSL.
    pub has_tls: bool,
    /// SASL_PLAINTEXT or SASL_SSL.
    pub has_sasl: bool,
}

impl Protocol {
    /// The valid names, for messages.
    pub const NAMES: &str = "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";

    /// Parses a name in any case.
    pub fn parse(name: &str) -> Option<Self> {
        let (has_tls, has_sasl) = match &*name.to_ascii_uppercase() {
            "PLAINTEXT" => (false, false),
            "SSL" => (true, false),
            "SASL_PLAINTEXT" => (false, true),
            "SASL_SSL" => (true, true),
            _ => return None,
        };
        Some(Self { has_tls, has_sasl })
    }
}

/// A view of the properties in which keys with a prefix override those without.
#[derive(Clone)]
pub struct Keys<'a> {
    pairs: &'a BTreeMap<String, String>,
    /// The most specific first.
    prefixes: Vec<String>,
}

impl<'a> Keys<'a> {
    /// The keys without a prefix, as a client has them.
    pub fn new(pairs: &'a BTreeMap<String, String>) -> Self {
        let prefixes = vec![String::new()];
        Self { pairs, prefixes }
    }

    /// The keys of a listener: `listener.name.NAME.KEY`, and otherwise `KEY`.
    pub fn of_listener(pairs: &'a BTreeMap<String, String>, name: &str) -> Self {
        let prefixes = vec![
            format!("listener.name.{}.", name.to_lowercase()),
            String::new(),
        ];
        Self { pairs, prefixes }
    }

    /// Only the keys with this prefix.
    pub fn with_prefix(pairs: &'a BTreeMap<String, String>, prefix: &str) -> Self {
        let prefixes = vec![prefix.to_owned()];
        Self { pairs, prefixes }
    }

    /// Also looks for `listener.name.NAME.MECHANISM.KEY`, first.
    pub(crate) fn of_mechanism(&self, mechanism: &str) -> Self {
        let mut keys = self.clone();
        if let Some(listener) = self.prefixes.first().filter(|prefix| !prefix.is_empty()) {
            keys.prefixes
                .insert(0, format!("{listener}{}.", mechanism.to_lowercase()));
        }
        keys
    }

    /// Returns the listener's name in lower case.
    pub(crate) fn listener(&self) -> Option<&str> {
        self.prefixes
            .iter()
            .rev()
            .find_map(|prefix| prefix.strip_prefix("listener.name.")?.strip_suffix('.'))
    }

    fn find(&self, key: &str) -> Option<(&'a String, &'a String)> {
        self.prefixes
            .iter()
            .find_map(|prefix| self.pairs.get_key_value(&format!("{prefix}{key}")))
    }

    /// Returns the full name of the key that is in force, or the most specific name if it is not set.
    pub fn name(&self, key: &str) -> String {
        self.find(key).map_or_else(
            || format!("{}{key}", self.prefixes[0]),
            |(name, _)| name.clone(),
        )
    }

    /// Returns the value, which may be empty.
    pub fn raw(&self, key: &str) -> Option<&'a str> {
        self.find(key).map(|(_, value)| value.trim())
    }

    /// Returns the value, unless it is empty.
    pub fn get(&self, key: &str) -> Option<&'a str> {
        self.raw(key).filter(|value| !value.is_empty())
    }

    /// Returns the items of a comma-separated value.
    pub fn list(&self, key: &str) -> Vec<&'a str> {
        let items = self.get(key).unwrap_or_default().split(',').map(str::trim);
        items.filter(|item| !item.is_empty()).collect()
    }

    /// Returns a number that is not negative.
    ///
    /// # Errors
    /// If the value is anything else.
    pub fn number<T: FromStr>(&self, key: &str, default: T) -> Result<T, ConfigError> {
        self.get(key).map_or(Ok(default), |value| {
            value.parse().map_err(|_| {
                self.error(
                    key,
                    format!("'{value}' is not a whole number of 0 or more, or is too large"),
                )
            })
        })
    }

    /// Returns a value that is `true` or `false`.
    #[cfg(feature = "tls")]
    pub(crate) fn flag(&self, key: &str, default: bool) -> Result<bool, ConfigError> {
        self.get(key).map_or(Ok(default), |value| {
            let flag = value.to_ascii_lowercase().parse();
            flag.map_err(|_| self.error(key, "must be true or false"))
        })
    }

    /// Returns true if the key that is in force has the most specific prefix.
    pub(crate) fn is_most_specific(&self, key: &str) -> bool {
        self.name(key) == format!("{}{key}", self.prefixes[0])
    }

    /// Returns an error about a key.
    pub fn error(&self, key: &str, why: impl fmt::Display) -> ConfigError {
        ConfigError(format!("{}: {why}", self.name(key)))
    }
}

/// Omits the values, which may be secrets.
impl fmt::Debug for Keys<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.prefixes.fmt(f)
    }
}
