//! Validates the tokens of OAUTHBEARER against a JSON Web Key Set (KIP-768).

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::jwk::{AlgorithmParameters, Jwk, KeyOperations, PublicKeyUse};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind, Validation};
use ring::signature::{self as ring_signature, RsaPublicKeyComponents, UnparsedPublicKey};
use serde_json::Value;

use super::endpoint::Endpoint;
use super::{Mechanism, messages};
use crate::keys::{ConfigError, Keys};

const URL: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// Public keys with their ids.
type KeySet = Vec<(Option<String>, DecodingKey)>;

/// A listener's keys, issuer and audience.
#[derive(Debug)]
pub struct Validator {
    endpoint: Endpoint,
    keys: Mutex<Arc<KeySet>>,
    /// A token named a key that the set does not have.
    has_missed_key: AtomicBool,
    refresh_interval: Duration,
    /// `None` and empty only if a setting accepts that risk.
    issuer: Option<String>,
    audiences: Vec<String>,
    subject_claim: String,
    skew_ms: i64,
}

impl Validator {
    pub(super) fn load(keys: &Keys<'_>) -> Result<Self, ConfigError> {
        const AUDIENCE: &str = "sasl.oauthbearer.expected.audience";
        const ISSUER: &str = "sasl.oauthbearer.expected.issuer";
        // A program that embeds a node may have installed a provider of its own, which serves as well.
        let _ = RING.install_default();
        let endpoint = Endpoint::load(keys, URL, Mechanism::OAuthBearer.jaas(keys)?.as_ref())?;
        for (key, waiver) in [
            (ISSUER, "sasl.oauthbearer.allow.unverified.issuer"),
            (AUDIENCE, "sasl.oauthbearer.allow.unverified.audience"),
        ] {
            if !keys.flag(waiver, false)? && keys.list(key).is_empty() {
                return Err(keys.error(key, format!("OAUTHBEARER needs this setting, so that it accepts no token that is meant for another service. {waiver}=true accepts that risk")));
            }
        }
        let audiences = Vec::from_iter(keys.list(AUDIENCE).into_iter().map(str::to_owned));
        let validator = Self {
            endpoint,
            keys: Mutex::default(),
            has_missed_key: AtomicBool::new(false),
            refresh_interval: Duration::from_millis(
                keys.number("sasl.oauthbearer.jwks.endpoint.refresh.ms", 3_600_000)?,
            ),
            issuer: keys.get(ISSUER).map(str::to_owned),
            audiences,
            subject_claim: keys
                .get("sasl.oauthbearer.sub.claim.name")
                .unwrap_or("sub")
                .to_owned(),
            skew_ms: i64::from(keys.number("sasl.oauthbearer.clock.skew.seconds", 30u32)?) * 1_000,
        };
        validator.fetch_first_keys(keys)?;
        Ok(validator)
    }

    /// Retries with exponential backoff, because the identity provider may be starting too.
    fn fetch_first_keys(&self, keys: &Keys<'_>) -> Result<(), ConfigError> {
        let millis = |key, default: u32| {
            Ok::<_, ConfigError>(Duration::from_millis(
                keys.number(key, default)?.max(1).into(),
            ))
        };
        let mut backoff = millis("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", 100)?;
        let limit = millis(
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
            10_000,
        )?;
        while let Err(error) = self.refresh() {
            if matches!(self.endpoint, Endpoint::File(_)) || backoff * 2 > limit {
                return Err(keys.error(URL, format!("cannot load the keys: {error}")));
            }
            std::thread::sleep(backoff);
            backoff *= 2;
        }
        Ok(())
    }

    /// Returns true if the keys should be fetched again, given how long ago they were.
    pub fn is_refresh_due(&self, age: Duration) -> bool {
        age >= self.refresh_interval || self.has_missed_key.load(Ordering::Relaxed)
    }

    /// Returns true if the token in a client's message names a key that the set does not have.
    pub fn lacks_key_for(&self, message: &[u8]) -> bool {
        let key_id = || {
            let (_, token) = messages::bearer(str::from_utf8(message).ok()?).ok()?;
            jsonwebtoken::decode_header(token).ok()?.kid
        };
        key_id().is_some_and(|wanted| {
            let keys = self.keys.lock().unwrap_or_else(PoisonError::into_inner);
            !keys.iter().any(|(id, _)| id.as_ref() == Some(&wanted))
        })
    }

    /// Fetches the keys. Blocks.
    ///
    /// # Errors
    /// If the endpoint fails or has no usable key. The previous keys stay in use.
    pub fn refresh(&self) -> io::Result<()> {
        self.has_missed_key.store(false, Ordering::Relaxed);
        let set: Value = serde_json::from_str(&self.endpoint.call(None)?)
            .map_err(|error| io::Error::other(format!("the key set is not JSON: {error}")))?;
        let usable = set["keys"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|key| {
                let key: Jwk = serde_json::from_value(key.clone()).ok()?;
                // Anyone who can read the set could sign with a symmetric key.
                let is_public = !matches!(key.algorithm, AlgorithmParameters::OctetKey(_));
                let signs = key
                    .common
                    .public_key_use
                    .as_ref()
                    .is_none_or(|used| *used == PublicKeyUse::Signature);
                let operations = key.common.key_operations.as_ref();
                let verifies = operations.is_none_or(|all| all.contains(&KeyOperations::Verify));
                let decoding = DecodingKey::from_jwk(&key)
                    .ok()
                    .filter(|_| is_public && signs && verifies)?;
                Some((key.common.key_id, decoding))
            });
        let usable = KeySet::from_iter(usable);
        if usable.is_empty() {
            return Err(io::Error::other(
                "the key set has no RSA, EC or Ed25519 signing key",
            ));
        }
        *self.keys.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(usable);
        Ok(())
    }

    /// Returns the token's subject, and when its session ends in milliseconds since 1970.
    pub(super) fn validate(&self, token: &str, now_ms: i64) -> Result<(String, i64), &'static str> {
        let header = jsonwebtoken::decode_header(token).map_err(|_| "it is not a signed JWT")?;
        let mut validation = Validation::new(header.alg);
        validation.validate_aud = !self.audiences.is_empty();
        if validation.validate_aud {
            validation.set_required_spec_claims(&["exp", "aud"]);
            validation.set_audience(&self.audiences);
        }
        // The times are checked below, against the caller's clock.
        validation.validate_exp = false;
        let keys = Arc::clone(&self.keys.lock().unwrap_or_else(PoisonError::into_inner));
        let candidates = keys
            .iter()
            .filter(|(id, _)| header.kid.is_none() || *id == header.kid);
        let mut result = Err("no key has its key id");
        for (_, key) in candidates {
            result =
                jsonwebtoken::decode::<Value>(token, key, &validation).map_err(|error| match error
                    .kind()
                {
                    ErrorKind::InvalidAudience => "the audience is wrong",
                    ErrorKind::MissingRequiredClaim(_) => "it lacks exp or aud",
                    _ => "the signature is wrong, or the token is malformed",
                });
            if result.is_ok() {
                break;
            }
        }
        if !keys.iter().any(|(id, _)| *id == header.kid) && result.is_err() {
            self.has_missed_key.store(true, Ordering::Relaxed);
        }
        let claims = result?.claims;
        // `jsonwebtoken` would also accept a list that contains the issuer.
        if self
            .issuer
            .as_deref()
            .is_some_and(|issuer| claims["iss"].as_str() != Some(issuer))
        {
            return Err("the issuer is wrong");
        }
        let millis = |claim: &Value| {
            claim
                .as_f64()
                .map(|seconds| (seconds * 1_000.0) as i64)
                .ok_or("exp or nbf is not a number")
        };
        let expires_ms = millis(&claims["exp"])?;
        if expires_ms.saturating_add(self.skew_ms) <= now_ms {
            return Err("it has expired");
        }
        if claims
            .get("nbf")
            .map(millis)
            .transpose()?
            .is_some_and(|from_ms| from_ms > now_ms.saturating_add(self.skew_ms))
        {
            return Err("it is not valid yet");
        }
        let subject = claims[&self.subject_claim]
            .as_str()
            .filter(|subject| !subject.trim().is_empty());
        // A token that only the clock skew keeps valid gets a session for the rest of the skew.
        let ends_ms = if expires_ms > now_ms {
            expires_ms
        } else {
            expires_ms + self.skew_ms
        };
        Ok((subject.ok_or("it has no subject")?.to_owned(), ends_ms))
    }
}

/// `jsonwebtoken` has no provider for ring, which TLS uses already.
static RING: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: |algorithm, key| Ok(Box::new(RingVerifier(*algorithm, key.clone()))),
    key_utils: KeyUtils::new_unimplemented(),
};

struct RingVerifier(Algorithm, DecodingKey);

impl JwtVerifier for RingVerifier {
    fn algorithm(&self) -> Algorithm {
        self.0
    }
}

impl signature::Verifier<Vec<u8>> for RingVerifier {
    fn verify(&self, message: &[u8], signature: &Vec<u8>) -> Result<(), signature::Error> {
        let verified = match self.1.kind() {
            DecodingKeyKind::RsaModulusExponent { n, e } => {
                let parameters = match self.0 {
                    Algorithm::RS256 => &ring_signature::RSA_PKCS1_2048_8192_SHA256,
                    Algorithm::RS384 => &ring_signature::RSA_PKCS1_2048_8192_SHA384,
                    Algorithm::RS512 => &ring_signature::RSA_PKCS1_2048_8192_SHA512,
                    Algorithm::PS256 => &ring_signature::RSA_PSS_2048_8192_SHA256,
                    Algorithm::PS384 => &ring_signature::RSA_PSS_2048_8192_SHA384,
                    Algorithm::PS512 => &ring_signature::RSA_PSS_2048_8192_SHA512,
                    _ => return Err(signature::Error::new()),
                };
                // Java's BigInteger adds a sign byte to a modulus, which ring rejects.
                RsaPublicKeyComponents {
                    n: n.strip_prefix(&[0]).unwrap_or(n),
                    e: &e[..],
                }
                .verify(parameters, message, signature)
            }
            DecodingKeyKind::SecretOrDer(point) => {
                let algorithm: &dyn ring_signature::VerificationAlgorithm = match self.0 {
                    Algorithm::ES256 => &ring_signature::ECDSA_P256_SHA256_FIXED,
                    Algorithm::ES384 => &ring_signature::ECDSA_P384_SHA384_FIXED,
                    Algorithm::EdDSA => &ring_signature::ED25519,
                    _ => return Err(signature::Error::new()),
                };
                UnparsedPublicKey::new(algorithm, point).verify(message, signature)
            }
        };
        verified.map_err(|_| signature::Error::new())
    }
}
