//! SASL: PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628), for both sides. The caller carries the messages, and
//! supplies the time and the nonces.

#[cfg(feature = "tls")]
mod endpoint;
#[cfg(feature = "tls")]
mod jwt;
mod login;
mod messages;
mod options;
mod scram;
mod server;
#[cfg(feature = "tls")]
mod token;

cfg_select! {
    feature = "tls" => {
        pub use jwt::Validator;
        use token::TokenSource;
    }
    _ => {
        pub use crate::without_tls::Validator;
        use crate::without_tls::TokenSource;
    }
}
pub use login::{Attempt, Login};
pub use scram::{initial_users, salted_password};
pub use server::{Authenticated, Context, Exchange, Failure, Server, Step};

use highwater_core::security::ScramMechanism;

use crate::keys::{ConfigError, Keys};

/// The kind of error with which [`Login::begin`] reports an outage of the identity provider. A later login may succeed.
pub const PROVIDER_UNAVAILABLE: std::io::ErrorKind = std::io::ErrorKind::ResourceBusy;

/// A SASL mechanism.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names are IANA's")]
pub enum Mechanism {
    Plain,
    Scram(ScramMechanism),
    OAuthBearer,
}

impl Mechanism {
    /// All supported mechanisms.
    pub const ALL: [Self; 4] = [
        Self::Plain,
        Self::Scram(ScramMechanism::Sha256),
        Self::Scram(ScramMechanism::Sha512),
        Self::OAuthBearer,
    ];

    /// Returns the name in SaslHandshake.
    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(mechanism) => mechanism.name(),
            Self::OAuthBearer => "OAUTHBEARER",
        }
    }

    /// Parses `name`, which is the value of `key`, or an item of it.
    fn configured(keys: &Keys<'_>, key: &str, name: Option<&str>) -> Result<Self, ConfigError> {
        let found = Self::ALL
            .into_iter()
            .find(|one| name.is_some_and(|name| one.name().eq_ignore_ascii_case(name)));
        found.ok_or_else(|| {
            let fault = match name {
                None => "the default is GSSAPI (Kerberos), which".to_owned(),
                Some("GSSAPI") => "GSSAPI (Kerberos)".to_owned(),
                Some(name) => format!("'{name}'"),
            };
            keys.error(key, format!("{fault} is not supported: use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER"))
        })
    }

    /// Returns the mechanism's JAAS entry, after checking that no setting names a plugin for it.
    fn jaas(self, keys: &Keys<'_>) -> Result<Option<crate::jaas::Entry>, ConfigError> {
        let (module, handlers): (_, &[&str]) = match self {
            Self::Plain => ("PlainLoginModule", &["PlainServerCallbackHandler"]),
            Self::Scram(_) => ("ScramLoginModule", &["ScramServerCallbackHandler"]),
            Self::OAuthBearer => (
                "OAuthBearerLoginModule",
                &[
                    "OAuthBearerValidatorCallbackHandler",
                    "OAuthBearerLoginCallbackHandler",
                ],
            ),
        };
        for key in [
            "sasl.server.callback.handler.class",
            "sasl.login.callback.handler.class",
        ] {
            if let Some(class) = keys.get(key)
                && !(class.starts_with("org.apache.kafka.common.security.")
                    && handlers
                        .iter()
                        .any(|name| class.rsplit('.').next() == Some(name)))
            {
                return Err(keys.error(
                    key,
                    format!(
                        "cannot run {class} for {}: Java plugins are not supported",
                        self.name()
                    ),
                ));
            }
        }
        crate::jaas::find(keys, module)
    }
}
