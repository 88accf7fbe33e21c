//! Builds the rustls configurations of a listener or a client.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::NoServerSessionStorage;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    ClientConfig, ClientConnection, ServerConfig, ServerConnection, SupportedProtocolVersion,
};

use super::session::Session;
use super::stores::Store;
use super::trust::{ClientVerifier, Trust};
use super::verify::ServerVerifier;
use super::{Role, certificate, denied, ec_key};
use crate::keys::{ConfigError, Keys};
use crate::mapping::Rules;

const CLIENT_AUTH: &str = "ssl.client.auth";
const ENDPOINT_IDENTIFICATION: &str = "ssl.endpoint.identification.algorithm";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum ClientAuth {
    None,
    Requested,
    Required,
}

/// The TLS configuration of a listener or a client. [`Tls::reload`] replaces its certificates.
#[derive(Debug)]
pub struct Tls {
    settings: Settings,
    loaded: Mutex<Loaded>,
}

#[derive(Debug)]
struct Settings {
    role: Role,
    key_store: Option<Store>,
    trust_store: Option<Store>,
    client_auth: ClientAuth,
    checks_host: bool,
    allows_subject_changes: bool,
    allows_name_changes: bool,
    provider: Arc<CryptoProvider>,
    versions: Vec<&'static SupportedProtocolVersion>,
    rules: Rules,
}

#[derive(Debug)]
struct Loaded {
    /// A digest of the stores that the configurations were built from.
    digest: ring::digest::Digest,
    /// This side's own certificate.
    leaf: Option<CertificateDer<'static>>,
    server: Option<Arc<ServerConfig>>,
    client: Option<Arc<ClientConfig>>,
}

/// The bytes of the key store and of the trust store.
struct Contents([Vec<u8>; 2]);

impl Contents {
    fn digest(&self) -> ring::digest::Digest {
        ring::digest::digest(&ring::digest::SHA256, &self.0.concat())
    }
}

impl Tls {
    /// Reads the settings and the stores. Blocks.
    ///
    /// # Errors
    /// Names the key and the file that cannot be used, and what to do.
    pub fn load(keys: &Keys<'_>, role: Role) -> Result<Self, ConfigError> {
        let settings = Settings::read(keys, role)?;
        let loaded = Mutex::new(settings.build(&settings.contents()?)?);
        Ok(Self { settings, loaded })
    }

    /// Reads a client's key store, and fails if one is configured and unusable. Blocks.
    pub(crate) fn check_key_store(keys: &Keys<'_>) -> Result<(), ConfigError> {
        let Some(store) = Store::of_key(keys)? else {
            return Ok(());
        };
        let defaults = Settings::read(&Keys::new(&BTreeMap::new()), Role::Client)?;
        defaults.identity(&store, &store.read()?).map(drop)
    }

    /// Reads the stores again, and returns true if they have changed. Only new connections use the change. Blocks.
    ///
    /// # Errors
    /// As [`Tls::load`]. The previous certificates stay in use.
    pub fn reload(&self) -> Result<bool, ConfigError> {
        let contents = self.settings.contents()?;
        if contents.digest().as_ref() == self.loaded().digest.as_ref() {
            return Ok(false);
        }
        let loaded = self.settings.build(&contents)?;
        self.settings.check_change(&self.loaded(), &loaded)?;
        *self.loaded() = loaded;
        Ok(true)
    }

    /// Returns true if a client must present a certificate.
    pub fn requires_client_certificate(&self) -> bool {
        self.settings.client_auth == ClientAuth::Required
    }

    /// Returns the user name for a client's certificate.
    ///
    /// # Errors
    /// If no mapping rule matches.
    pub fn user(&self, certificate: &CertificateDer<'_>) -> io::Result<String> {
        let name = certificate::subject(certificate)
            .ok_or_else(|| denied("cannot parse the client's certificate"))?;
        let user = self.settings.rules.apply(&name);
        user.ok_or_else(|| {
            denied(format!(
                "no rule of ssl.principal.mapping.rules matches {name:?}"
            ))
        })
    }

    fn loaded(&self) -> MutexGuard<'_, Loaded> {
        self.loaded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn accept(&self) -> io::Result<Session> {
        let config = self
            .loaded()
            .server
            .clone()
            .ok_or(io::ErrorKind::Unsupported)?;
        let connection = ServerConnection::new(config).map_err(io::Error::other)?;
        Ok(Session::new(connection.into()))
    }

    /// Returns a client's `rustls::ClientConfig`. Its type is erased, because the caller may be built without rustls.
    pub fn client_config(&self) -> Option<Box<dyn std::any::Any>> {
        Some(Box::new(ClientConfig::clone(
            self.loaded().client.as_ref()?,
        )))
    }

    pub(super) fn connect(&self, address: &str) -> io::Result<Session> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        Ok(Session::new(self.connect_to_host(host)?.into()))
    }

    pub(super) fn connect_to_host(&self, host: &str) -> io::Result<ClientConnection> {
        let config = self
            .loaded()
            .client
            .clone()
            .ok_or(io::ErrorKind::Unsupported)?;
        let host = host.trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned())
            .map_err(|_| denied(format!("{host:?} is not a valid host name for TLS")))?;
        ClientConnection::new(config, name).map_err(io::Error::other)
    }
}

impl Settings {
    fn read(keys: &Keys<'_>, role: Role) -> Result<Self, ConfigError> {
        const RULES: &str = "ssl.principal.mapping.rules";
        let client_auth = match &*keys.get(CLIENT_AUTH).unwrap_or("none").to_ascii_lowercase() {
            "none" => ClientAuth::None,
            "requested" => ClientAuth::Requested,
            "required" => ClientAuth::Required,
            _ => return Err(keys.error(CLIENT_AUTH, "must be none, requested or required")),
        };
        let is_ignored = match role {
            Role::Client => true,
            Role::Server {
                ignores_shared_client_auth,
                ..
            } => ignores_shared_client_auth && keys.name(CLIENT_AUTH) == CLIENT_AUTH,
        };
        let settings = Self {
            role,
            key_store: Store::of_key(keys)?,
            trust_store: Store::of_trust(keys)?,
            client_auth: if is_ignored {
                ClientAuth::None
            } else {
                client_auth
            },
            checks_host: match keys.raw(ENDPOINT_IDENTIFICATION) {
                Some("") => false,
                Some(other) if !other.eq_ignore_ascii_case("https") => {
                    return Err(keys.error(
                        ENDPOINT_IDENTIFICATION,
                        "must be https, or empty to skip the host name check",
                    ));
                }
                _ => true,
            },
            allows_subject_changes: keys.flag("ssl.allow.dn.changes", true)?,
            allows_name_changes: keys.flag("ssl.allow.san.changes", true)?,
            provider: Arc::new(provider(keys)?),
            versions: versions(keys)?,
            rules: Rules::parse(keys.get(RULES).unwrap_or("DEFAULT"))
                .map_err(|why| keys.error(RULES, why))?,
        };
        if role != Role::Client && settings.key_store.is_none() {
            return Err(keys.error(
                "ssl.keystore.location",
                "a TLS listener needs a key store: set this key, or ssl.keystore.location",
            ));
        }
        // Java would accept a client certificate from any public certificate authority.
        if settings.client_auth != ClientAuth::None && settings.trust_store.is_none() {
            return Err(keys.error(
                CLIENT_AUTH,
                "client certificates need a trust store: set ssl.truststore.location",
            ));
        }
        Ok(settings)
    }

    /// Fails if a reloaded certificate would change who this side is, and a setting forbids that.
    fn check_change(&self, old: &Loaded, new: &Loaded) -> Result<(), ConfigError> {
        let (Some(store), Some(old), Some(new)) = (&self.key_store, &old.leaf, &new.leaf) else {
            return Ok(());
        };
        if !self.allows_subject_changes && certificate::subject(old) != certificate::subject(new) {
            return Err(store.error(
                "the new certificate has another subject, and ssl.allow.dn.changes is false",
            ));
        }
        if !self.allows_name_changes && !certificate::keeps_alternative_names(old, new) {
            return Err(store.error("the new certificate lacks an alternative name of the old one, and ssl.allow.san.changes is false"));
        }
        Ok(())
    }

    fn contents(&self) -> Result<Contents, ConfigError> {
        let read = |store: &Option<Store>| store.as_ref().map_or(Ok(Vec::new()), Store::read);
        Ok(Contents([read(&self.key_store)?, read(&self.trust_store)?]))
    }

    fn build(&self, contents: &Contents) -> Result<Loaded, ConfigError> {
        let identity = self
            .key_store
            .as_ref()
            .map(|store| self.identity(store, &contents.0[0]))
            .transpose()?;
        let connects = !matches!(
            self.role,
            Role::Server {
                connects: false,
                ..
            }
        );
        let trusted = match &self.trust_store {
            Some(store) => store.certificates(&contents.0[1])?,
            None if connects => rustls_native_certs::load_native_certs().certs,
            None => Vec::new(),
        };
        let trust = Arc::new(Trust::new(trusted));
        if let Some(store) = self.trust_store.as_ref().filter(|_| trust.is_empty()) {
            return Err(store.error(
                "it has no usable certificate: add the certificate of your certificate authority",
            ));
        }
        let unusable = |error: &dyn std::fmt::Display| {
            ConfigError(format!(
                "ssl.cipher.suites and ssl.enabled.protocols: {error}"
            ))
        };
        let mut loaded = Loaded {
            digest: contents.digest(),
            leaf: identity.as_ref().and_then(|key| key.cert.first().cloned()),
            server: None,
            client: None,
        };
        let identity = identity.map(|key| Arc::new(SingleCertAndKey::from(key)));
        if let Some(identity) = identity.clone().filter(|_| self.role != Role::Client) {
            let builder = ServerConfig::builder_with_provider(Arc::clone(&self.provider))
                .with_protocol_versions(&self.versions);
            let builder = builder.map_err(|error| unusable(&error))?;
            let builder = match self.client_auth {
                ClientAuth::None => builder.with_no_client_auth(),
                asked => builder.with_client_cert_verifier(Arc::new(ClientVerifier::new(
                    Arc::clone(&trust),
                    asked == ClientAuth::Required,
                    Arc::clone(&self.provider),
                ))),
            };
            let mut config = builder.with_cert_resolver(identity);
            // A resumed session would skip the check of the client's certificate.
            config.session_storage = Arc::new(NoServerSessionStorage {});
            config.send_tls13_tickets = 0;
            loaded.server = Some(Arc::new(config));
        }
        if connects {
            let verifier = ServerVerifier {
                trust,
                checks_host: self.checks_host,
                algorithms: self.provider.signature_verification_algorithms,
            };
            let builder = ClientConfig::builder_with_provider(Arc::clone(&self.provider))
                .with_protocol_versions(&self.versions);
            let builder = builder
                .map_err(|error| unusable(&error))?
                .dangerous()
                .with_custom_certificate_verifier(Arc::new(verifier));
            let mut config = match identity {
                Some(identity) => builder.with_client_cert_resolver(identity),
                None => builder.with_no_client_auth(),
            };
            config.resumption = rustls::client::Resumption::disabled();
            loaded.client = Some(Arc::new(config));
        }
        Ok(loaded)
    }

    fn identity(&self, store: &Store, bytes: &[u8]) -> Result<CertifiedKey, ConfigError> {
        let (chain, key) = store.identity(bytes)?;
        certificate::check(&chain, self.role != Role::Client && self.checks_host)
            .map_err(|why| store.error(why))?;
        let key = ec_key::with_public_point(&key, &chain[0])
            .filter(|_| {
                self.provider
                    .key_provider
                    .load_private_key(key.clone_key())
                    .is_err()
            })
            .unwrap_or(key);
        CertifiedKey::from_der(chain, key, &self.provider).map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => {
                store.error("the private key does not belong to the first certificate: put the certificate before those of its issuers")
            }
            _ => store.error(format!("cannot use the private key ({error}): use RSA with 2048 to 4096 bits, ECDSA P-256 or P-384, or Ed25519")),
        })
    }
}

#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but aws-lc-rs would add 2 MB and minutes to every build"
)]
fn ring_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Returns the cipher suites that are both listed and supported.
fn provider(keys: &Keys<'_>) -> Result<CryptoProvider, ConfigError> {
    const SUITES: &str = "ssl.cipher.suites";
    let mut provider = ring_provider();
    let name = |suite: &rustls::SupportedCipherSuite| {
        suite
            .suite()
            .as_str()
            .unwrap_or_default()
            .replace("TLS13_", "TLS_")
    };
    let supported = Vec::from_iter(provider.cipher_suites.iter().map(name));
    let listed = keys.list(SUITES);
    provider
        .cipher_suites
        .retain(|suite| listed.is_empty() || listed.contains(&&*name(suite)));
    if provider.cipher_suites.is_empty() {
        return Err(keys.error(
            SUITES,
            format!(
                "none of these suites is supported: use any of {}",
                supported.join(", ")
            ),
        ));
    }
    Ok(provider)
}

/// Returns the protocol versions that are both listed and supported.
fn versions(keys: &Keys<'_>) -> Result<Vec<&'static SupportedProtocolVersion>, ConfigError> {
    const PROTOCOLS: &str = "ssl.enabled.protocols";
    let listed = keys.list(PROTOCOLS);
    let supported = [
        ("TLSv1.3", &rustls::version::TLS13),
        ("TLSv1.2", &rustls::version::TLS12),
    ];
    let enabled = supported
        .into_iter()
        .filter(|(name, _)| listed.is_empty() || listed.contains(name));
    match Vec::from_iter(enabled.map(|(_, version)| version)) {
        none if none.is_empty() => {
            Err(keys.error(PROTOCOLS, "only TLSv1.2 and TLSv1.3 are supported"))
        }
        versions => Ok(versions),
    }
}
