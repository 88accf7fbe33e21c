//! What a client needs in order to connect to a secured listener. A node uses it for its connections to other nodes.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::keys::{ConfigError, Keys, Protocol};
use crate::sasl::Login;
use crate::tls::{Role, Tls};

/// Keys that protect something and that this client does not implement.
const UNSUPPORTED: [&str; 6] = [
    "sasl.client.callback.handler.class",
    "sasl.login.class",
    "sasl.oauthbearer.assertion.file",
    "sasl.oauthbearer.assertion.private.key.file",
    "ssl.engine.factory.class",
    "ssl.provider",
];

/// librdkafka's keys, with the Java client's key to use instead. Ignoring them would change whom the client trusts, or who it is.
const LIBRDKAFKA: [(&str, &str); 6] = [
    ("sasl.mechanisms", "sasl.mechanism"),
    ("sasl.password", "sasl.jaas.config"),
    ("sasl.username", "sasl.jaas.config"),
    ("ssl.ca.location", "ssl.truststore.location"),
    ("ssl.certificate.location", "ssl.keystore.location"),
    ("ssl.key.location", "ssl.keystore.location"),
];

/// TLS and SASL for outgoing connections. The default is plaintext.
#[derive(Clone, Debug, Default)]
pub struct ClientSecurity {
    /// Set for SSL and SASL_SSL.
    pub tls: Option<Arc<Tls>>,
    /// Set for SASL_PLAINTEXT and SASL_SSL.
    pub sasl: Option<Arc<Login>>,
}

impl ClientSecurity {
    /// Reads the Java client's keys: `security.protocol`, `ssl.*` and `sasl.*`. Blocks to read the stores.
    ///
    /// # Errors
    /// If a security setting is invalid, unsupported, or has no effect with the protocol.
    pub fn from_properties(pairs: &BTreeMap<String, String>) -> Result<Self, ConfigError> {
        const PROTOCOL: &str = "security.protocol";
        let keys = &Keys::new(pairs);
        if keys.get("config.providers").is_some() {
            return Err(keys.error(
                "config.providers",
                "this library resolves no placeholders: pass the values instead of them",
            ));
        }
        if let Some(key) = UNSUPPORTED.iter().find(|key| keys.get(key).is_some()) {
            return Err(keys.error(key, "this setting is not supported: remove it"));
        }
        // A file that is shared with librdkafka has both keys, and the Java client's applies.
        let stands_alone =
            |(key, java): &&(&str, &str)| keys.get(key).is_some() && keys.get(java).is_none();
        if let Some((key, java)) = LIBRDKAFKA.iter().find(stands_alone) {
            return Err(keys.error(
                key,
                format!("this is a librdkafka setting: use the Java client's {java}"),
            ));
        }
        let protocol = match keys.get(PROTOCOL) {
            Some(name) => Protocol::parse(name)
                .ok_or_else(|| keys.error(PROTOCOL, format!("must be {}", Protocol::NAMES)))?,
            None if pairs
                .keys()
                .any(|key| key.starts_with("ssl.") || key.starts_with("sasl.")) =>
            {
                return Err(keys.error(
                    PROTOCOL,
                    format!(
                        "it is missing, so ssl.* and sasl.* would be ignored: set it to {}",
                        Protocol::NAMES
                    ),
                ));
            }
            None => Protocol::default(),
        };
        let tls = protocol
            .has_tls
            .then(|| Tls::load(keys, Role::Client))
            .transpose()?;
        let sasl = protocol
            .has_sasl
            .then(|| Login::load(keys, "sasl.mechanism"))
            .transpose()?;
        Ok(Self {
            tls: tls.map(Arc::new),
            sasl: sasl.map(Arc::new),
        })
    }

    /// Returns warnings about the login options that have no effect. `pairs` are those of [`ClientSecurity::from_properties`].
    pub fn warnings(&self, pairs: &BTreeMap<String, String>) -> Vec<String> {
        let (keys, mechanism) = (
            &Keys::new(pairs),
            self.sasl.as_ref().map(|login| login.mechanism()),
        );
        let ignored = pairs.keys().filter(|key| {
            key.starts_with("sasl.")
                && keys.get(key).is_some()
                && !mechanism.is_some_and(|mechanism| mechanism.applies_client_key(key))
                && !LIBRDKAFKA.iter().any(|(shared, _)| shared == key)
        });
        let ignored = Vec::from_iter(ignored.cloned()).join(", ");
        let of_keys =
            (!ignored.is_empty()).then(|| format!("these settings have no effect: {ignored}"));
        let of_jaas = mechanism.map(|mechanism| mechanism.ignored_options(keys));
        of_keys
            .into_iter()
            .chain(of_jaas.unwrap_or_default())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_librdkafka_key_is_accepted_only_beside_the_java_key() {
        let jaas = r#"org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b";"#;
        let pairs = [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", "PLAIN"),
            ("sasl.password", "b"),
            ("sasl.jaas.config", jaas),
        ];
        let mut pairs = BTreeMap::from(pairs.map(|(key, value)| (key.into(), value.into())));
        assert!(
            ClientSecurity::from_properties(&pairs)
                .unwrap()
                .sasl
                .is_some()
        );
        pairs.remove("sasl.jaas.config");
        let error = ClientSecurity::from_properties(&pairs).unwrap_err();
        assert!(error.to_string().contains("librdkafka"), "{error}");
    }
}
