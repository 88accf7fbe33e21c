//! The server's side of SASL.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use highwater_core::mutant;
use highwater_core::security::{
    SCRAM_ITERATIONS, ScramCredential, ScramCredentials, ScramMechanism,
};
use subtle::ConstantTimeEq as _;

use super::Validator;
use super::login::Login;
use super::{Mechanism, messages, scram};
use crate::jaas;
use crate::keys::{ConfigError, Keys, Secret};

/// The same for an unknown user and a wrong password.
const WRONG_CREDENTIALS: &str = "Invalid username or password";

/// The longest message of PLAIN or SCRAM, and the longest user name.
const MAX_MESSAGE: usize = 8 * 1024;

/// A listener's mechanisms and users.
pub struct Server {
    mechanisms: Vec<Mechanism>,
    /// `connections.max.reauth.ms` of each mechanism, or 0.
    lifetimes_ms: BTreeMap<&'static str, i64>,
    plain_users: BTreeMap<String, Secret>,
    /// The node's own SCRAM user. Other nodes log in as that user before the metadata log is available.
    node_user: Option<(String, ScramMechanism, ScramCredential)>,
    validator: Option<Arc<Validator>>,
    /// Makes the salts of unknown users unpredictable.
    seed: [u8; 16],
    /// Replaces the seed in those salts, once the cluster has SCRAM users.
    cluster_key: OnceLock<[u8; 16]>,
}

/// Omits the seed.
impl std::fmt::Debug for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.mechanisms.fmt(f)
    }
}

/// What a step needs from the node.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The SCRAM users in the metadata log.
    pub credentials: &'a ScramCredentials,
    /// Fresh random bytes.
    pub nonce: [u8; 16],
    /// Milliseconds since 1970.
    pub now_ms: i64,
}

/// An authentication in progress.
#[derive(Debug)]
pub struct Exchange {
    mechanism: Mechanism,
    scram: Option<Box<ScramState>>,
    failure: Option<Failure>,
}

/// What the server remembers between SCRAM's two round trips.
#[derive(Debug)]
struct ScramState {
    user: String,
    header: String,
    client_nonce: String,
    nonce: String,
    /// The first two parts of RFC 5802's AuthMessage.
    transcript: String,
}

/// The outcome of a client's message.
#[derive(Debug)]
pub struct Step {
    /// The message for the client.
    pub reply: Vec<u8>,
    /// Set once the exchange is complete.
    pub authenticated: Option<Authenticated>,
}

/// An authenticated client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Authenticated {
    /// The name after `User:`.
    pub user: String,
    /// Set if the credential is in the metadata log.
    pub scram: Option<ScramMechanism>,
    /// When the client's token expires, in milliseconds since 1970.
    pub expires_ms: Option<i64>,
}

/// A failed authentication.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The reason, for the client and the log. It contains no secret.
    pub reason: String,
    /// The user that the client claimed to be, if it is known.
    pub user: Option<String>,
}

impl Failure {
    /// Returns the `error_message` of SaslAuthenticate. For wrong credentials it is Kafka's, which applications match.
    pub fn message(&self, mechanism: Mechanism) -> String {
        match mechanism {
            Mechanism::Scram(_) if self.reason == WRONG_CREDENTIALS => format!(
                "Authentication failed during authentication due to invalid credentials with SASL mechanism {}",
                mechanism.name()
            ),
            _ => format!("Authentication failed: {}", self.reason),
        }
    }
}

impl From<&str> for Failure {
    fn from(reason: &str) -> Self {
        Self {
            reason: reason.to_owned(),
            user: None,
        }
    }
}

fn wrong_credentials(user: &str) -> Failure {
    Failure {
        reason: WRONG_CREDENTIALS.to_owned(),
        user: Some(user.to_owned()),
    }
}

impl Exchange {
    /// Returns the mechanism that the client chose.
    pub fn mechanism(&self) -> Mechanism {
        self.mechanism
    }

    /// Returns the failure that the last reply reported. OAUTHBEARER does that in a challenge, which the client acknowledges.
    pub fn failure(&self) -> Option<&Failure> {
        self.failure.as_ref()
    }
}

impl Server {
    /// Reads a listener's settings. `own` is how this node logs in to the same listener of other nodes, and is accepted here too.
    /// `seed` must be random. Blocks to fetch the keys of OAUTHBEARER.
    ///
    /// # Errors
    /// If a mechanism is unsupported or lacks a setting.
    pub fn load(keys: &Keys<'_>, own: Option<&Login>, seed: [u8; 16]) -> Result<Self, ConfigError> {
        const ENABLED: &str = "sasl.enabled.mechanisms";
        let mut server = Self {
            mechanisms: Vec::new(),
            lifetimes_ms: BTreeMap::new(),
            plain_users: BTreeMap::new(),
            node_user: None,
            validator: None,
            seed,
            cluster_key: OnceLock::new(),
        };
        match own.and_then(|own| Some((own.mechanism(), own.password()?))) {
            Some((Mechanism::Scram(mechanism), (user, password))) => {
                let (salt, _) = server.decoy(mechanism, user, &ScramCredentials::default());
                let credential = scram::credential(
                    mechanism,
                    password.expose(),
                    &salt,
                    *SCRAM_ITERATIONS.start(),
                );
                server.node_user = Some((user.to_owned(), mechanism, credential));
            }
            Some((_, (user, password))) => {
                _ = server.plain_users.insert(user.to_owned(), password.clone())
            }
            None => {}
        }
        let names = keys.list(ENABLED);
        let names = if names.is_empty() {
            vec![None]
        } else {
            names.into_iter().map(Some).collect()
        };
        for name in names {
            let mechanism = Mechanism::configured(keys, ENABLED, name)?;
            server.add(mechanism, &keys.of_mechanism(mechanism.name()))?;
        }
        if let Some(own) = own.filter(|own| !server.mechanisms.contains(&own.mechanism())) {
            return Err(keys.error(
                ENABLED,
                format!(
                    "it lacks {}, which sasl.mechanism.controller.protocol names",
                    own.mechanism().name()
                ),
            ));
        }
        Ok(server)
    }

    fn add(&mut self, mechanism: Mechanism, keys: &Keys<'_>) -> Result<(), ConfigError> {
        let options = mechanism
            .jaas(keys)?
            .map(|entry| entry.options)
            .unwrap_or_default();
        match mechanism {
            Mechanism::Plain => {
                let users = options.into_iter().filter_map(|(name, password)| {
                    Some((name.strip_prefix("user_")?.to_owned(), password))
                });
                self.plain_users.extend(users);
                if self.plain_users.is_empty() {
                    return Err(keys.error(jaas::INLINE, "PLAIN has no users: give its PlainLoginModule options such as user_alice=\"PASSWORD\""));
                }
            }
            Mechanism::Scram(_) => {}
            Mechanism::OAuthBearer => {
                self.validator = Some(Arc::new(Validator::load(keys)?));
                if options
                    .keys()
                    .any(|name| name.starts_with("unsecuredValidator"))
                {
                    return Err(keys.error(
                        jaas::INLINE,
                        "unsecured tokens are not supported: remove the unsecuredValidator options",
                    ));
                }
            }
        }
        let lifetime_ms: u64 = keys.number("connections.max.reauth.ms", 0)?;
        self.lifetimes_ms
            .insert(mechanism.name(), lifetime_ms.try_into().unwrap_or(i64::MAX));
        self.mechanisms.push(mechanism);
        Ok(())
    }

    /// Sets a random value that all nodes share, and that a client cannot learn before it has logged in. The nodes then send the
    /// same salt for an unknown SCRAM user. Only the first call has an effect.
    pub fn set_cluster_key(&self, key: [u8; 16]) {
        let _ = self.cluster_key.set(key);
    }

    /// Returns the enabled mechanisms.
    pub fn mechanisms(&self) -> &[Mechanism] {
        &self.mechanisms
    }

    /// Returns the validator of OAUTHBEARER, whose keys the caller must refresh.
    pub fn validator(&self) -> Option<&Arc<Validator>> {
        self.validator.as_ref()
    }

    /// Returns how long a client may use its session before it must authenticate again (KIP-368).
    pub fn lifetime(
        &self,
        mechanism: Mechanism,
        client: &Authenticated,
        now_ms: i64,
    ) -> Option<Duration> {
        let configured = self
            .lifetimes_ms
            .get(mechanism.name())
            .copied()
            .filter(|ms| *ms > 0);
        let shortest = configured
            .into_iter()
            .chain(client.expires_ms.map(|ms| ms - now_ms))
            .min()?;
        // Clients add the lifetime to a clock in nanoseconds.
        Some(Duration::from_millis(
            shortest.clamp(1, 1 << 40).unsigned_abs(),
        ))
    }

    /// Begins an exchange, if the mechanism is enabled.
    pub fn begin(&self, name: &str) -> Option<Exchange> {
        let mechanism = *self.mechanisms.iter().find(|one| one.name() == name)?;
        Some(Exchange {
            mechanism,
            scram: None,
            failure: None,
        })
    }

    /// Handles a client's message.
    ///
    /// # Errors
    /// If the client is not authenticated. The caller must close the connection.
    pub fn step(
        &self,
        exchange: &mut Exchange,
        message: &[u8],
        context: Context<'_>,
    ) -> Result<Step, Failure> {
        if let Some(failure) = &exchange.failure {
            return Err(failure.clone());
        }
        let message = str::from_utf8(message).map_err(|_| "the SASL message is not UTF-8")?;
        let (user, expires_ms) = match (exchange.mechanism, exchange.scram.take()) {
            (Mechanism::OAuthBearer, _) => match self.bearer(message, context.now_ms) {
                Ok((user, expires_ms)) => (user, Some(expires_ms)),
                Err(why) => {
                    exchange.failure = Some(Failure::from(&*format!("invalid_token: {why}")));
                    return Ok(Step {
                        reply: br#"{"status":"invalid_token"}"#.into(),
                        authenticated: None,
                    });
                }
            },
            _ if message.len() > MAX_MESSAGE => {
                return Err("the SASL message is longer than 8 KiB".into());
            }
            (Mechanism::Plain, _) => (self.plain(message)?, None),
            (Mechanism::Scram(mechanism), Some(state)) => {
                return self.scram_final(mechanism, *state, message, context);
            }
            (Mechanism::Scram(mechanism), None) => {
                let (state, reply) = self.scram_first(mechanism, message, context)?;
                exchange.scram = Some(Box::new(state));
                return Ok(Step {
                    reply: reply.into(),
                    authenticated: None,
                });
            }
        };
        Ok(Step {
            reply: Vec::new(),
            authenticated: Some(Authenticated {
                user,
                scram: None,
                expires_ms,
            }),
        })
    }

    fn plain(&self, message: &str) -> Result<String, Failure> {
        let (user, password) = messages::plain(message)?;
        let known = self.plain_users.get(user);
        // Digests have one length, so the comparison does not reveal the password's.
        let digest = |text: &str| ScramMechanism::Sha256.hmac(&self.seed, text.as_bytes());
        let is_equal = digest(password).ct_eq(&digest(known.map_or("", Secret::expose)));
        (bool::from(is_equal) && known.is_some())
            .then(|| user.to_owned())
            .ok_or_else(|| wrong_credentials(user))
    }

    fn bearer(&self, message: &str, now_ms: i64) -> Result<(String, i64), &'static str> {
        let (identity, token) = messages::bearer(message)?;
        let validator = self
            .validator
            .as_ref()
            .ok_or("OAUTHBEARER is not enabled")?;
        let (user, expires_ms) = validator.validate(token, now_ms)?;
        if user.len() > MAX_MESSAGE || identity.is_some_and(|identity| identity != user) {
            return Err("its subject is too long, or differs from the authorization id");
        }
        Ok((user, expires_ms))
    }

    /// Returns a user's credential, and whether it is from the metadata log.
    fn credential<'a>(
        &'a self,
        mechanism: ScramMechanism,
        user: &str,
        context: Context<'a>,
    ) -> Option<(&'a ScramCredential, bool)> {
        match &self.node_user {
            Some((name, of, credential)) if name == user && *of == mechanism => {
                Some((credential, false))
            }
            _ => Some((context.credentials.get(user, mechanism)?, true)),
        }
    }

    /// Returns the salt and the iterations for an unknown user, so that the response does not say whether a user exists.
    ///
    /// They must be the same on every node and after a restart, and look like real ones. A stored credential supplies the form, but
    /// never the key: anyone could then test guesses of its password offline.
    fn decoy(
        &self,
        mechanism: ScramMechanism,
        user: &str,
        stored: &ScramCredentials,
    ) -> (Vec<u8>, i32) {
        const BASE_36: &[u8] = b"0123456789abcdefghijklmnopqrstuvwxyz";
        let model = stored.first(mechanism);
        let cluster_key = self.cluster_key.get().filter(|_| model.is_some());
        let secret = cluster_key.unwrap_or(&self.seed);
        let blocks = (0u32..)
            .flat_map(|block| mechanism.hmac(secret, format!("salt {block} {user}").as_bytes()));
        let Some(model) = model else {
            return (blocks.take(16).collect(), *SCRAM_ITERATIONS.start());
        };
        // Kafka's tools write a random number in base 36.
        let is_text = model.salt.iter().all(|byte| BASE_36.contains(byte));
        let convert = |byte: u8| {
            if is_text {
                BASE_36[usize::from(byte) % BASE_36.len()]
            } else {
                byte
            }
        };
        (
            blocks.take(model.salt.len()).map(convert).collect(),
            model.iterations,
        )
    }

    fn scram_first(
        &self,
        mechanism: ScramMechanism,
        message: &str,
        context: Context<'_>,
    ) -> Result<(ScramState, String), Failure> {
        let first = messages::client_first(message)?;
        let decoy = self.decoy(mechanism, &first.user, context.credentials);
        let known = self.credential(mechanism, &first.user, context);
        let (salt, iterations) = known.map_or(decoy, |(credential, _)| {
            (credential.salt.to_vec(), credential.iterations)
        });
        let nonce = format!("{}{:032x}", first.nonce, u128::from_be_bytes(context.nonce));
        let reply = format!(
            "r={nonce},s={},i={iterations}",
            BASE64_STANDARD.encode(salt)
        );
        let state = ScramState {
            transcript: format!("{},{reply}", first.bare),
            user: first.user,
            header: first.header.to_owned(),
            client_nonce: first.nonce.to_owned(),
            nonce,
        };
        Ok((state, reply))
    }

    fn scram_final(
        &self,
        mechanism: ScramMechanism,
        state: ScramState,
        message: &str,
        context: Context<'_>,
    ) -> Result<Step, Failure> {
        let last = messages::client_final(message)?;
        // librdkafka before 2.6.1 sends its own nonce once more in front, and Kafka accepts that.
        let is_fresh = last.nonce == state.nonce
            || last.nonce.strip_prefix(&state.client_nonce) == Some(&state.nonce);
        mutant!(ScramNonceUnchecked => is_fresh = true);
        if !is_fresh || last.header != state.header.as_bytes() {
            return Err(
                "the final SCRAM message has another nonce or header than the first".into(),
            );
        }
        let decoy = ScramCredential::derive(mechanism, &self.seed, &[], 0);
        let known = self.credential(mechanism, &state.user, context);
        let (credential, is_stored) = known.unwrap_or((&decoy, false));
        let transcript = format!("{},{}", state.transcript, last.without_proof);
        let client_key = scram::xor(
            &last.proof,
            &mechanism.hmac(&credential.stored_key, transcript.as_bytes()),
        );
        let is_equal = mechanism.hash(&client_key).ct_eq(&credential.stored_key);
        if !bool::from(is_equal) || known.is_none() || last.proof.len() != mechanism.key_len() {
            return Err(wrong_credentials(&state.user));
        }
        let signature = mechanism.hmac(&credential.server_key, transcript.as_bytes());
        Ok(Step {
            reply: format!("v={}", BASE64_STANDARD.encode(signature)).into(),
            authenticated: Some(Authenticated {
                user: state.user,
                scram: is_stored.then_some(mechanism),
                expires_ms: None,
            }),
        })
    }
}
