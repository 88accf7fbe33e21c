//! The client's side of SASL.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use highwater_core::security::{SCRAM_ITERATIONS, ScramCredential, ScramMechanism};
use highwater_core::wire::generated::{SaslAuthenticateResponse, SaslHandshakeResponse};
use subtle::ConstantTimeEq as _;

use super::TokenSource;
use super::messages::{attribute, base64, escape};
use super::{Mechanism, options, scram};
use crate::jaas;
use crate::keys::{ConfigError, Keys, Secret};
use crate::tls::denied;

/// A mechanism, and the credentials for it.
#[derive(Debug)]
pub struct Login {
    mechanism: Mechanism,
    credentials: Credentials,
}

#[derive(Debug)]
enum Credentials {
    Password(String, Secret),
    /// With the encoded SASL extensions.
    Token(TokenSource, Secret),
}

/// One authentication: send [`Attempt::message`] in SaslAuthenticate and pass the response on, until there is no message.
#[derive(Debug)]
pub struct Attempt {
    login: Arc<Login>,
    message: Option<Secret>,
    expected: Expected,
    lifetime: Option<Duration>,
    /// The token of OAUTHBEARER, until the broker has accepted it.
    unconfirmed_token: Option<Secret>,
}

/// A broker that cannot verify a token may close the connection without a response.
impl Drop for Attempt {
    fn drop(&mut self) {
        if let (Credentials::Token(source, _), Some(token)) =
            (&self.login.credentials, &self.unconfirmed_token)
        {
            source.on_login_failed(token);
        }
    }
}

#[derive(Debug)]
enum Expected {
    Success,
    ServerFirst {
        mechanism: ScramMechanism,
        bare: String,
        nonce: String,
    },
    ServerFinal(Secret),
}

impl Login {
    /// Reads the mechanism that `mechanism_key` names, and its credentials.
    ///
    /// # Errors
    /// If the mechanism is unsupported or lacks a setting.
    pub fn load(keys: &Keys<'_>, mechanism_key: &str) -> Result<Self, ConfigError> {
        let mechanism = Mechanism::configured(keys, mechanism_key, keys.get(mechanism_key))?;
        let keys = &keys.of_mechanism(mechanism.name());
        let entry = mechanism.jaas(keys)?;
        let option = |name| entry.as_ref().and_then(|entry| entry.option(name));
        let credentials = match (mechanism, option("username"), option("password")) {
            (Mechanism::OAuthBearer, ..) => Credentials::Token(
                TokenSource::load(keys, entry.as_ref())?,
                options::extensions(keys, entry.as_ref())?,
            ),
            _ if option("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true")) => {
                return Err(keys.error(jaas::INLINE, "delegation tokens are not supported"));
            }
            (_, Some(user), Some(password)) => {
                Credentials::Password(user.to_owned(), password.into())
            }
            _ => {
                return Err(keys.error(
                    jaas::INLINE,
                    format!(
                        "{} needs a JAAS entry with username and password",
                        mechanism.name()
                    ),
                ));
            }
        };
        Ok(Self {
            mechanism,
            credentials,
        })
    }

    /// Returns a login with a user's password, or `None` if the mechanism takes none.
    pub fn with_password(mechanism: Mechanism, user: &str, password: &str) -> Option<Self> {
        (mechanism != Mechanism::OAuthBearer).then(|| Self {
            mechanism,
            credentials: Credentials::Password(user.to_owned(), password.into()),
        })
    }

    /// Returns the mechanism for SaslHandshake.
    pub fn mechanism(&self) -> Mechanism {
        self.mechanism
    }

    pub(super) fn password(&self) -> Option<(&str, &Secret)> {
        match &self.credentials {
            Credentials::Password(user, password) => Some((user, password)),
            Credentials::Token(..) => None,
        }
    }

    /// Returns why the last request for an OAUTHBEARER token failed, if it did. The previous token serves until it expires.
    pub fn refresh_error(&self) -> Option<String> {
        match &self.credentials {
            Credentials::Token(source, _) => source.last_error(),
            Credentials::Password(..) => None,
        }
    }

    /// Begins an authentication, after the broker's response to SaslHandshake. `nonce` must be random. With OAUTHBEARER it
    /// blocks if it has no valid token, by the system's clock. A thread then refreshes the token until this login is dropped.
    ///
    /// # Errors
    /// `PermissionDenied` if the broker rejected the mechanism. Another kind if no token is available, which is
    /// [`PROVIDER_UNAVAILABLE`](super::PROVIDER_UNAVAILABLE) if a retry may help.
    pub fn begin(
        self: Arc<Self>,
        handshake: &SaslHandshakeResponse,
        nonce: [u8; 16],
        _now_ms: i64,
    ) -> io::Result<Attempt> {
        if handshake.error_code != 0 {
            let enabled = Vec::from_iter(
                handshake
                    .mechanisms
                    .iter()
                    .map(|name| name.escape_debug().to_string()),
            );
            return Err(denied(match &enabled[..] {
                [] => "the listener does not use SASL: check the security protocol".to_owned(),
                _ => format!(
                    "the listener does not enable {}, only {}",
                    self.mechanism.name(),
                    enabled.join(", ")
                ),
            }));
        }
        let mut unconfirmed_token = None;
        let (message, expected) = match (&self.credentials, self.mechanism) {
            (Credentials::Token(source, extensions), _) => (
                format!(
                    "n,,\x01auth=Bearer {}\x01{}\x01",
                    unconfirmed_token.insert(source.token()?).expose(),
                    extensions.expose()
                ),
                Expected::Success,
            ),
            (Credentials::Password(user, _), Mechanism::Scram(mechanism)) => {
                let nonce = format!("{:032x}", u128::from_be_bytes(nonce));
                let bare = format!("n={},r={nonce}", escape(user));
                (
                    format!("n,,{bare}"),
                    Expected::ServerFirst {
                        mechanism,
                        bare,
                        nonce,
                    },
                )
            }
            (Credentials::Password(user, password), _) => (
                format!("\0{user}\0{}", password.expose()),
                Expected::Success,
            ),
        };
        Ok(Attempt {
            login: self,
            message: Some(Secret::from(&*message)),
            expected,
            lifetime: None,
            unconfirmed_token,
        })
    }
}

impl Attempt {
    /// Returns the next message, or `None` once the client is authenticated.
    pub fn message(&self) -> Option<bytes::Bytes> {
        self.message
            .as_ref()
            .map(|message| message.expose().to_owned().into())
    }

    /// Returns the time after which the client should authenticate again (KIP-368). It is shorter than the session's lifetime.
    pub fn renew_after(&self) -> Option<Duration> {
        self.lifetime.map(|lifetime| lifetime / 4 * 3)
    }

    /// Handles the broker's response.
    ///
    /// # Errors
    /// `PermissionDenied` if the broker rejected the client, or could not prove that it knows the SCRAM credential.
    pub fn on_response(&mut self, response: &SaslAuthenticateResponse) -> io::Result<()> {
        let failed = |why: &str| {
            denied(format!(
                "{} authentication failed: {}",
                self.login.mechanism.name(),
                why.escape_debug()
            ))
        };
        if response.error_code != 0 {
            let why = response
                .error_message
                .as_deref()
                .unwrap_or("the broker gave no reason");
            return Err(failed(why.trim_start_matches("Authentication failed: ")));
        }
        let text = String::from_utf8_lossy(&response.auth_bytes);
        self.lifetime = u64::try_from(response.session_lifetime_ms)
            .ok()
            .filter(|ms| *ms > 0)
            .map(Duration::from_millis);
        self.message = match std::mem::replace(&mut self.expected, Expected::Success) {
            Expected::Success if text.is_empty() => None,
            // OAUTHBEARER reports a bad token in a challenge.
            Expected::Success => return Err(failed(&text)),
            Expected::ServerFirst {
                mechanism,
                bare,
                nonce,
            } => {
                let password = self
                    .login
                    .password()
                    .map_or("", |(_, password)| password.expose());
                let (message, signature) =
                    prove(mechanism, password, (&bare, &nonce), &text).map_err(failed)?;
                self.expected = Expected::ServerFinal(Secret::from(&*signature));
                Some(Secret::from(&*message))
            }
            Expected::ServerFinal(signature) => {
                let received = text.split(',').next().unwrap_or_default();
                if !bool::from(received.as_bytes().ct_eq(signature.expose().as_bytes())) {
                    return Err(failed("the broker's signature is wrong"));
                }
                None
            }
        };
        self.unconfirmed_token = None;
        Ok(())
    }
}

/// Returns SCRAM's client-final-message, and the server-final-message that must follow.
fn prove(
    mechanism: ScramMechanism,
    password: &str,
    (bare, own_nonce): (&str, &str),
    server_first: &str,
) -> Result<(String, String), &'static str> {
    let mut parts = server_first.split(',');
    let nonce = attribute(parts.next(), "r=")?;
    let salt = base64(attribute(parts.next(), "s=")?)?;
    let iterations = attribute(parts.next(), "i=")?
        .parse()
        .ok()
        .filter(|count| SCRAM_ITERATIONS.contains(count));
    let iterations = iterations.ok_or("the broker's iteration count is not from 4096 to 16384")?;
    if !nonce.starts_with(own_nonce) {
        return Err("the broker's nonce does not extend the client's");
    }
    let salted = scram::salted_password(mechanism, password, &salt, iterations);
    let credential = ScramCredential::derive(mechanism, &salted, &salt, iterations);
    let without_proof = format!("c=biws,r={nonce}");
    let transcript = format!("{bare},{server_first},{without_proof}");
    let proof = scram::xor(
        &mechanism.client_key(&salted),
        &mechanism.hmac(&credential.stored_key, transcript.as_bytes()),
    );
    let signature = mechanism.hmac(&credential.server_key, transcript.as_bytes());
    Ok((
        format!("{without_proof},p={}", BASE64_STANDARD.encode(proof)),
        format!("v={}", BASE64_STANDARD.encode(signature)),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(feature = "tls")]
    fn a_token_outlasts_its_source_and_is_sent_with_the_extensions() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("token");
        let load = |options: &str| {
            let module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
            let pairs = [
                ("sasl.mechanism".into(), "OAUTHBEARER".into()),
                (
                    "sasl.oauthbearer.token.endpoint.url".into(),
                    format!("file:{}", file.display()),
                ),
                (jaas::INLINE.into(), format!("{module} required {options};")),
            ];
            Login::load(&Keys::new(&pairs.into()), "sasl.mechanism")
        };
        assert!(load("extension_auth=x").is_err() && load("extension_a=\"\x01\"").is_err());
        let login = Arc::new(load("extension_a=x extension_b=y").unwrap());
        let attempt = |token: &str, is_accepted: bool| {
            let mut attempt = Arc::clone(&login)
                .begin(&Default::default(), [0; 16], 0)
                .unwrap();
            assert_eq!(
                attempt.message().unwrap(),
                format!("n,,\x01auth=Bearer {token}\x01a=x\x01b=y\x01\x01")
            );
            if is_accepted {
                attempt.on_response(&Default::default()).unwrap();
            }
        };
        for token in ["old", "new"] {
            std::fs::write(&file, token).unwrap();
            attempt(token, true);
        }
        std::fs::remove_file(&file).unwrap();
        attempt("new", false);
        attempt("old", true);
        attempt("old", true);
    }

    #[test]
    fn the_proof_is_that_of_rfc_7677() {
        let server_first = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let first = ("n=user,r=rOprNGfwEbeRWgbNEkqO", "rOprNGfwEbeRWgbNEkqO");
        let (message, signature) =
            prove(ScramMechanism::Sha256, "pencil", first, server_first).expect("valid");
        assert!(
            message.ends_with(",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="),
            "{message}"
        );
        assert_eq!(signature, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    }
}
