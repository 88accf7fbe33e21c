//! Which login options have an effect.

use super::Mechanism;
use crate::jaas::{self, Entry};
use crate::keys::{ConfigError, Keys, Secret};

const EXTENSION: &str = "extension_";

/// The JAAS options for connections to an identity provider. Its host name is always checked.
pub(super) const HTTPS_OPTIONS: [&str; 12] = [
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

/// Returns the SASL extensions (KIP-342) as they follow the token in an OAUTHBEARER message.
pub(super) fn extensions(keys: &Keys<'_>, entry: Option<&Entry>) -> Result<Secret, ConfigError> {
    let mut text = String::new();
    for (option, value) in entry.iter().flat_map(|entry| &entry.options) {
        let (Some(name), value) = (option.strip_prefix(EXTENSION), value.expose()) else {
            continue;
        };
        // A template leaves one empty if its variable is not set.
        if value.is_empty() {
            continue;
        }
        // RFC 7628, section 3.1.
        let is_name =
            !["", "auth"].contains(&name) && name.chars().all(|c| c.is_ascii_alphabetic());
        let is_value = value
            .chars()
            .all(|c| c.is_ascii_graphic() || " \t\r\n".contains(c));
        if !is_name || !is_value {
            let why = format!(
                "{option:?} needs a name of letters other than auth, and a value of printable ASCII"
            );
            return Err(keys.error(jaas::INLINE, why));
        }
        text += &format!("{name}={value}\x01");
    }
    Ok(Secret::from(&*text))
}

impl Mechanism {
    /// Returns warnings about the options of the mechanism's JAAS entry that have no effect. Blocks.
    pub fn ignored_options(self, keys: &Keys<'_>) -> Vec<String> {
        let Ok(Some(entry)) = self.jaas(&keys.of_mechanism(self.name())) else {
            return Vec::new();
        };
        let key_store = cfg_select! {
            feature = "tls" => (self == Self::OAuthBearer).then(|| super::endpoint::https_options(Some(&entry)).1).flatten(),
            _ => None::<ConfigError>,
        };
        let key_store = key_store.map(|why| {
            format!("the key store in the JAAS options of OAUTHBEARER is unusable, so the identity provider gets no client certificate: {why}")
        });
        Vec::from_iter(self.unknown_options(entry).into_iter().chain(key_store))
    }

    /// Returns a warning if the entry has options that neither a client nor a listener applies.
    fn unknown_options(self, entry: Entry) -> Option<String> {
        let is_applied = |name: &str| match self {
            Self::OAuthBearer => {
                ["clientId", "clientSecret", "scope"].contains(&name)
                    || HTTPS_OPTIONS.contains(&name)
                    || name.starts_with(EXTENSION)
            }
            Self::Plain if name.starts_with("user_") => true,
            _ => ["username", "password", "tokenauth"].contains(&name),
        };
        let ignored = entry.options.into_keys().filter(|name| !is_applied(name));
        let ignored = Vec::from_iter(ignored).join(", ");
        (!ignored.is_empty()).then(|| {
            format!(
                "these JAAS options of {} have no effect: {}",
                self.name(),
                ignored.escape_debug()
            )
        })
    }

    /// Returns true if a client with this mechanism applies a `sasl.*` key.
    pub(crate) fn applies_client_key(self, key: &str) -> bool {
        match key.strip_prefix("sasl.oauthbearer.") {
            Some(
                "client.credentials.client.id"
                | "client.credentials.client.secret"
                | "header.urlencode"
                | "scope"
                | "token.endpoint.url",
            ) => self == Self::OAuthBearer,
            _ => [
                jaas::INLINE,
                "sasl.mechanism",
                "sasl.login.callback.handler.class",
            ]
            .contains(&key),
        }
    }
}
