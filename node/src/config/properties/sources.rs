//! Merges settings from a file, the environment and the command line, and remembers where each came from.

use std::collections::BTreeMap;
use std::ffi::OsString;

use highwater_core::wire::generated::create_topics_request::CreatableTopic;

use super::community_images::{self, Variables};
use super::{Pairs, environment, error, images, providers, text};
use crate::config::settings::{Settings, SettingsError};

const JAVA_OPTIONS: &str = "KAFKA_OPTS";

/// Kafka broker settings that are not validated yet. A later source overrides an earlier one.
///
/// ```
/// let mut properties = highwater::Properties::default();
/// properties.read_file("server.properties", b"log.dirs=data\nnum.partitions=3")?;
/// properties.set("num.partitions", "6", "--override");
/// let (settings, _warnings) = properties.into_settings("localhost")?;
/// assert_eq!(settings.config.partitions, 6);
/// # Ok::<(), highwater::SettingsError>(())
/// ```
#[derive(Default)]
pub struct Properties {
    pairs: Pairs,
    /// For each key: the file and line, the variable or the flag.
    origins: BTreeMap<String, String>,
    warnings: Vec<String>,
    /// `KAFKA_OPTS`, if [`Properties::read_environment`] has found it.
    java_options: Option<String>,
    /// The variables are written for Bitnami's image, whose defaults then apply.
    is_bitnamis: bool,
    initial_topics: Vec<CreatableTopic>,
}

impl Properties {
    /// Reads the content of a properties file. Messages call the file `name`.
    ///
    /// # Errors
    /// If a key or a value is neither UTF-8 nor UTF-16 with a byte order mark, or has a malformed escape.
    pub fn read_file(&mut self, name: &str, bytes: &[u8]) -> Result<(), SettingsError> {
        let text = text::decode(bytes).or_else(|why| error(format!("{name}: {why}")))?;
        let entries = text::parse(&text).or_else(|line| {
            error(format!(
                "{name} line {line}: malformed \\uXXXX escape: write a backslash as \\\\, and other characters as UTF-8"
            ))
        })?;
        let mut lines = BTreeMap::new();
        for text::Entry { line, key, value } in entries {
            let origin = format!("{name} line {line}");
            // The message omits the values, which may be secrets.
            if let Some(earlier) = lines.insert(key.clone(), line)
                && self.get(&key) != Some(&value)
            {
                self.warnings.push(format!(
                    "{origin}: '{key}' is set twice: this line overrides line {earlier}"
                ));
            }
            self.set(&key, &value, &origin);
        }
        Ok(())
    }

    /// Reads the `KAFKA_*` and `KAFKA_CFG_*` variables, and those of Debezium's image.
    ///
    /// # Errors
    /// If such a variable is not UTF-8, names a file that cannot be read, or gives a key another value than a second one.
    pub fn read_environment(
        &mut self,
        variables: impl IntoIterator<Item = (OsString, OsString)>,
    ) -> Result<(), SettingsError> {
        let mut names = BTreeMap::new();
        let variables = with_file_forms(variables)?;
        self.is_bitnamis =
            environment::are_bitnamis(&Vec::from_iter(variables.keys().map(String::as_str)));
        for (name, value) in variables.clone() {
            if name == JAVA_OPTIONS {
                self.java_options = value.to_str().map(str::to_owned);
                if let Some(path) = value.to_str().and_then(environment::jaas_file) {
                    self.set(environment::JAAS_FILE, &path, &name);
                }
            }
            let Some(key) = environment::key(&name) else {
                continue;
            };
            let Some(value) = value.to_str().map(str::trim) else {
                return error(format!("{name}: the value is not valid UTF-8"));
            };
            if environment::is_service_link(&name, value) {
                continue;
            }
            let value = &*environment::value(&key, value);
            if value.contains(r"\\") {
                self.warn(format!("{name}: two backslashes stay two, although Kafka's images would read them as one"));
            }
            if let Some(other) = names.insert(key.clone(), name.clone())
                && self.get(&key) != Some(value)
            {
                return error(format!(
                    "{other} and {name} give {key} different values: unset one of them"
                ));
            }
            self.set(&key, value, &name);
        }
        let texts = (variables.into_iter())
            .map(|(name, value)| (name, value.to_string_lossy().into_owned()));
        let variables = Variables(texts.filter(|(_, value)| !value.is_empty()).collect());
        self.initial_topics = community_images::topics(&variables)?;
        community_images::translate(&variables, self)
    }

    pub(super) fn warn(&mut self, warning: String) {
        self.warnings.push(warning);
    }

    /// If `listeners` is not set, derives it from `advertised.listeners`, as Kafka's images do.
    pub fn derive_listeners(&mut self) {
        let advertised = "advertised.listeners";
        if self.get("listeners").is_none_or(str::is_empty)
            && let Some(derived) = self.get(advertised).and_then(environment::derive_listeners)
        {
            self.set("listeners", &derived, &self.origins[advertised].clone());
        }
    }

    /// Sets one key. Messages about the key name `origin`.
    pub fn set(&mut self, key: &str, value: &str, origin: &str) {
        self.pairs.insert(key.to_owned(), value.to_owned());
        self.origins.insert(key.to_owned(), origin.to_owned());
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.pairs.get(key).map(String::as_str)
    }

    /// Returns all keys and values, for a file that is not a broker's.
    pub fn pairs(&self) -> &BTreeMap<String, String> {
        &self.pairs
    }

    /// Returns the keys and values of a client's file, after replacing the placeholders of config providers. It reads the files and
    /// the variables that they name.
    ///
    /// # Errors
    /// If a placeholder in a key that the client uses cannot be resolved.
    pub fn client_pairs(&self) -> Result<BTreeMap<String, String>, SettingsError> {
        let mut pairs = self.pairs.clone();
        providers::resolve_for_client(&mut pairs, &|name| std::env::var(name).ok())
            .or_else(|why| error(self.locate(&why.0)))?;
        pairs.remove(providers::PROVIDERS);
        pairs.extend(self.system_properties());
        Ok(pairs)
    }

    fn resolved(&self) -> Result<Pairs, SettingsError> {
        let mut pairs = self.pairs.clone();
        providers::resolve(&mut pairs, &|name| std::env::var(name).ok())?;
        Ok(pairs)
    }

    /// Only the placeholders of a JAAS file use them.
    fn system_properties(&self) -> Pairs {
        let options = self
            .java_options
            .clone()
            .or_else(|| std::env::var(JAVA_OPTIONS).ok());
        environment::system_properties(&options.unwrap_or_default())
    }

    /// Validates the settings for the machine `host`. Returns them, and warnings about ignored or adjusted keys.
    ///
    /// # Errors
    /// If a value is invalid, a key looks like a typo, or a setting that matters cannot be honoured.
    pub fn into_settings(self, host: &str) -> Result<(Settings, Vec<String>), SettingsError> {
        let mut warnings = Vec::new();
        let settings = self.resolved().and_then(|mut pairs| {
            images::translate(&mut pairs, self.is_bitnamis)?;
            super::settings(&pairs, self.system_properties(), host, &mut warnings)
        });
        let locate_each = |why: SettingsError| {
            Vec::from_iter(why.0.lines().map(|line| self.locate(line))).join("\n")
        };
        let mut settings = settings.or_else(|why| error(locate_each(why)))?;
        settings.initial_topics.clone_from(&self.initial_topics);
        let located = Vec::from_iter(warnings.iter().map(|warning| self.locate(warning)));
        Ok((settings, [self.warnings, located].concat()))
    }

    /// Prefixes a message with the origin of the key that it begins with.
    fn locate(&self, message: &str) -> String {
        let key = match message.strip_prefix('\'') {
            Some(quoted) => quoted.split('\'').next(),
            None => message.split(['=', ':', ' ']).next(),
        };
        match key.and_then(|key| self.origins.get(key)) {
            Some(origin) => format!("{origin}: {message}"),
            None => message.to_owned(),
        }
    }
}

/// Returns the variables by name. Each of Bitnami's `NAME_FILE` is replaced by `NAME`, with the file's content.
fn with_file_forms(
    variables: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<BTreeMap<String, OsString>, SettingsError> {
    let mut all = BTreeMap::new();
    // In order, so that NAME_FILE overrides NAME, as in Bitnami's image.
    for (name, value) in BTreeMap::from_iter(variables) {
        let name = name.to_string_lossy();
        match environment::of_file_form(&name) {
            None => _ = all.insert(name.into_owned(), value),
            Some(_) if value.is_empty() => {}
            Some(plain) => {
                let text = providers::read_secret(value.as_ref())
                    .or_else(|why| error(format!("{name}: {}: {why}", value.display())))?;
                all.insert(plain.to_owned(), text.into());
            }
        }
    }
    Ok(all)
}

/// Omits the values, which may be secrets.
impl std::fmt::Debug for Properties {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.origins.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt;

    use super::*;

    fn read(variables: &[(&str, &[u8])]) -> Result<(Settings, Vec<String>), SettingsError> {
        let mut properties = Properties::default();
        properties.read_file("file", b"log.dirs=data\nnum.partitions=2")?;
        let variables = variables
            .iter()
            .map(|(name, value)| (name.into(), OsString::from_vec(value.to_vec())));
        properties.read_environment(variables)?;
        properties.derive_listeners();
        properties.into_settings("here")
    }

    #[test]
    fn a_variable_overrides_the_file_without_a_warning() {
        let (settings, warnings) =
            read(&[("KAFKA_CFG_NUM_PARTITIONS", b"5"), ("NAME", b"M\xfcller")]).expect("valid");
        assert_eq!((settings.config.partitions, warnings), (5, vec![]));
    }

    #[test]
    fn bitnamis_file_forms_and_listener_names_are_read() {
        let file = tempfile::NamedTempFile::new().expect("writable");
        std::fs::write(&file, "secret\n").expect("writable");
        let listeners = ("KAFKA_CFG_LISTENERS", &b"SASL_PLAINTEXT://:1"[..]);
        let users = |path| {
            [
                listeners,
                ("KAFKA_CLIENT_USERS", b"a"),
                ("KAFKA_CLIENT_PASSWORDS_FILE", path),
            ]
        };
        let (settings, _) =
            read(&users(file.path().as_os_str().as_encoded_bytes())).expect("valid");
        assert_eq!(settings.config.initial_users.len(), 2);
        let why = read(&users(b"/none")).expect_err("unreadable").0;
        assert!(
            why.starts_with("KAFKA_CLIENT_PASSWORDS_FILE: /none"),
            "{why}"
        );
        let entry = b"org.apache.kafka.common.security.plain.PlainLoginModule required user_a=b;";
        read(&[
            listeners,
            ("KAFKA_CFG_SASL_ENABLED_MECHANISMS", b"PLAIN"),
            (
                "KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG",
                entry,
            ),
        ])
        .expect("the listener has its users");
    }

    #[test]
    fn an_error_names_the_variable() {
        for (name, value) in [
            ("KAFKA_NUM_PARTITIONS", &b"x"[..]),
            ("KAFKA_NUM_PARTITION", b"1"),
            ("KAFKA_BROKER_RACK", b"M\xfcnchen"),
            ("KAFKA_CFG_LISTENERS", b"UNMAPPED://:9092"),
            ("KAFKA_CFG_AUTHORIZER_CLASS_NAME", b"some.Authorizer"),
            ("KAFKA_ADVERTISED_LISTENERS", b"UNMAPPED://h:9093"),
        ] {
            let why = read(&[(name, value)]).expect_err(name).0;
            assert!(why.starts_with(&format!("{name}: ")), "{why}");
        }
        let both = read(&[("KAFKA_NODE_ID", b"1"), ("KAFKA_CFG_NODE_ID", b"2")]);
        assert!(
            both.expect_err("ambiguous")
                .0
                .starts_with("KAFKA_CFG_NODE_ID and KAFKA_NODE_ID")
        );
    }

    #[test]
    fn listeners_are_derived_from_the_advertised_ones() {
        let (settings, _) = read(&[
            ("KAFKA_ADVERTISED_LISTENERS", b"A://a:1, B://[::1]:2"),
            (
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                b"A:PLAINTEXT,B:PLAINTEXT",
            ),
        ])
        .expect("valid");
        assert_eq!(
            Vec::from_iter(settings.listeners.iter().map(|one| &one.listen)),
            [":1", ":2"]
        );
    }
}
