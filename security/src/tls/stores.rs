//! Key stores and trust stores in PEM, PKCS#12 and JKS. The content decides the format, because Java too reads a PKCS#12 file
//! whose configured type is JKS.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use p12_keystore::{KeyStore, KeyStoreEntry, Pkcs12ImportPolicy};
use rustls::pki_types::pem::{PemObject as _, SectionKind};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

use crate::keys::{ConfigError, Keys, Secret};

const JKS_MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];

/// A certificate chain, leaf first, and the leaf's private key.
pub(super) type Identity = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

/// A label, such as CERTIFICATE, and the decoded bytes.
type PemBlock<'a> = (&'a str, Vec<u8>);

#[derive(Debug)]
enum Source {
    File(String),
    /// PEM in the properties themselves (KIP-651).
    Inline(Secret),
}

/// Where a store is, and how to open it.
#[derive(Debug)]
pub(super) struct Store {
    /// The setting that names it.
    key: String,
    source: Source,
    password: Password,
    key_password: Password,
}

#[derive(Clone, Debug)]
struct Password {
    key: String,
    value: Option<Secret>,
}

impl Password {
    fn read(keys: &Keys<'_>, key: &str) -> Self {
        let value = keys.get(key).map(Secret::from);
        Self {
            key: if value.is_some() {
                keys.name(key)
            } else {
                key.to_owned()
            },
            value,
        }
    }

    fn text(&self) -> &str {
        self.value.as_ref().map_or("", Secret::expose)
    }

    fn is_wrong(&self) -> String {
        match self.value {
            Some(_) => format!(
                "the password is wrong, or the file is corrupt: correct {}",
                self.key
            ),
            None => format!("it needs a password: set {}", self.key),
        }
    }
}

impl Store {
    pub(super) fn of_key(keys: &Keys<'_>) -> Result<Option<Self>, ConfigError> {
        Self::new(
            keys,
            "keystore",
            &["ssl.keystore.key", "ssl.keystore.certificate.chain"],
        )
    }

    pub(super) fn of_trust(keys: &Keys<'_>) -> Result<Option<Self>, ConfigError> {
        Self::new(keys, "truststore", &["ssl.truststore.certificates"])
    }

    fn new(keys: &Keys<'_>, kind: &str, inline: &[&str]) -> Result<Option<Self>, ConfigError> {
        let [location, format, password] =
            ["location", "type", "password"].map(|part| format!("ssl.{kind}.{part}"));
        if keys
            .get(&format)
            .is_some_and(|name| !["JKS", "PKCS12", "PEM"].contains(&&*name.to_ascii_uppercase()))
        {
            return Err(keys.error(&format, "must be PEM, PKCS12 or JKS"));
        }
        let texts = Vec::from_iter(inline.iter().filter_map(|key| keys.get(key)));
        let (key, source) = match (keys.get(&location), texts.is_empty()) {
            (None, true) => return Ok(None),
            (Some(path), true) => (&*location, Source::File(path.to_owned())),
            (None, false) => (inline[0], Source::Inline(Secret::from(&*texts.join("\n")))),
            (Some(_), false) => {
                return Err(keys.error(
                    &location,
                    format!("{} is set too: keep one of them", inline.join(" or ")),
                ));
            }
        };
        let password = Password::read(keys, &password);
        let key_password = Password::read(keys, "ssl.key.password");
        Ok(Some(Self {
            key: keys.name(key),
            source,
            password,
            key_password,
        }))
    }

    pub(super) fn error(&self, why: impl std::fmt::Display) -> ConfigError {
        match &self.source {
            Source::File(path) => ConfigError(format!("{}: {path}: {why}", self.key)),
            Source::Inline(_) => ConfigError(format!("{}: {why}", self.key)),
        }
    }

    pub(super) fn read(&self) -> Result<Vec<u8>, ConfigError> {
        match &self.source {
            Source::File(path) => std::fs::read(path).map_err(|error| self.error(error)),
            Source::Inline(text) => Ok(text.expose().into()),
        }
    }

    pub(super) fn identity(&self, bytes: &[u8]) -> Result<Identity, ConfigError> {
        let found = if bytes.starts_with(&JKS_MAGIC) {
            self.jks_identity(bytes)?
        } else if let Some(blocks) = self.pem(bytes)? {
            self.pem_key(&blocks)?
                .map(|key| (certificates(&blocks), key))
        } else {
            self.pkcs12(bytes)?.private_key_chain().map(|(_, entry)| {
                let chain = entry.certs().iter().map(|one| one.as_der().to_vec().into());
                (chain.collect(), pkcs8(entry.key().as_der()))
            })
        };
        let found = found.filter(|(chain, _)| !chain.is_empty());
        found.ok_or_else(|| self.error("a key store needs both a private key and its certificate"))
    }

    pub(super) fn certificates(
        &self,
        bytes: &[u8],
    ) -> Result<Vec<CertificateDer<'static>>, ConfigError> {
        if bytes.starts_with(&JKS_MAGIC) {
            let store = self.jks(bytes, self.password.value.is_some())?;
            let trusted = store.aliases().into_iter().filter_map(|alias| {
                let own = || {
                    store
                        .get_private_key_entry_certificate_chain(&alias)
                        .ok()?
                        .into_iter()
                        .next()
                };
                let entry = store.get_trusted_certificate_entry(&alias).ok();
                entry.map(|entry| entry.certificate).or_else(own)
            });
            return Ok(trusted.map(|one| one.content.into()).collect());
        }
        if let Some(blocks) = self.pem(bytes)? {
            return Ok(certificates(&blocks));
        }
        // As in Java: the entries that are marked as trusted, and a key's own certificate, but not the rest of its chain.
        let store = self.pkcs12(bytes)?;
        let trusted = store.entries().filter_map(|(_, entry)| match entry {
            KeyStoreEntry::Certificate(certificate) => Some(certificate),
            KeyStoreEntry::PrivateKeyChain(entry) => entry.certs().first(),
            KeyStoreEntry::Secret(_) => None,
        });
        Ok(trusted.map(|one| one.as_der().to_vec().into()).collect())
    }

    fn pkcs12(&self, bytes: &[u8]) -> Result<KeyStore, ConfigError> {
        KeyStore::from_pkcs12(bytes, self.password.text(), Pkcs12ImportPolicy::Strict).map_err(
            |error| match error {
                p12_keystore::error::Error::MacError(_) => self.error(self.password.is_wrong()),
                _ => self.error(format!(
                    "it is not a readable PEM, PKCS#12 or JKS store ({error})"
                )),
            },
        )
    }

    /// The password of a JKS store only protects its integrity, and Java skips that check for a trust store without one.
    fn jks(&self, bytes: &[u8], checks_digest: bool) -> Result<jks::KeyStore, ConfigError> {
        let mut store = jks::KeyStore::new();
        match store.load(bytes, &latin1(self.password.text())) {
            Ok(()) => Ok(store),
            Err(jks::KeyStoreError::InvalidDigest) if !checks_digest => Ok(store),
            Err(jks::KeyStoreError::InvalidDigest) => Err(self.error(self.password.is_wrong())),
            Err(error) => Err(self.error(format!("cannot read the JKS store: {error}"))),
        }
    }

    fn jks_identity(&self, bytes: &[u8]) -> Result<Option<Identity>, ConfigError> {
        let store = self.jks(bytes, true)?;
        let Some(alias) = store
            .aliases()
            .into_iter()
            .filter(|alias| store.is_private_key_entry(alias))
            .min()
        else {
            return Ok(None);
        };
        let password = self
            .key_password
            .value
            .as_ref()
            .map_or_else(|| self.password.text(), Secret::expose);
        let entry = store
            .get_private_key_entry(&alias, &latin1(password))
            .map_err(|_| self.error(self.key_password.is_wrong()))?;
        let chain = entry
            .certificate_chain
            .into_iter()
            .map(|one| one.content.into());
        Ok(Some((chain.collect(), pkcs8(&entry.private_key))))
    }

    /// Returns the label and bytes of each PEM block, or `None` if the store is not PEM. A properties file removes the line
    /// breaks of a continued value, so they are optional.
    fn pem<'a>(&self, bytes: &'a [u8]) -> Result<Option<Vec<PemBlock<'a>>>, ConfigError> {
        const BEGIN: &str = "-----BEGIN ";
        let Some(text) = str::from_utf8(bytes)
            .ok()
            .filter(|text| text.contains(BEGIN))
        else {
            return Ok(None);
        };
        if text.contains("Proc-Type: 4,ENCRYPTED") {
            return Err(self.error("the key is encrypted in OpenSSL's old format: convert it with `openssl pkcs8 -topk8`"));
        }
        let blocks = text.split(BEGIN).skip(1).map(|block| {
            let (label, rest) = block.split_once("-----")?;
            let body = String::from_iter(rest.split_once("-----END ")?.0.split_whitespace());
            Some((label, BASE64_STANDARD.decode(body).ok()?))
        });
        blocks
            .collect::<Option<_>>()
            .map(Some)
            .ok_or_else(|| self.error("a PEM block is incomplete or corrupt"))
    }

    fn pem_key(
        &self,
        blocks: &[PemBlock<'_>],
    ) -> Result<Option<PrivateKeyDer<'static>>, ConfigError> {
        let Some((label, der)) = blocks
            .iter()
            .find(|(label, _)| label.ends_with("PRIVATE KEY"))
        else {
            return Ok(None);
        };
        if *label != "ENCRYPTED PRIVATE KEY" {
            let kind = SectionKind::try_from(label.as_bytes()).ok();
            return Ok(kind.and_then(|kind| PrivateKeyDer::from_pem(kind, der.clone())));
        }
        let encrypted = pkcs8::EncryptedPrivateKeyInfoRef::try_from(&der[..])
            .map_err(|_| self.error(REENCRYPT))?;
        let plain = encrypted
            .decrypt(self.key_password.text())
            .map_err(|error| match error {
                pkcs8::Error::EncryptedPrivateKey(
                    pkcs8::pkcs5::Error::UnsupportedAlgorithm { .. }
                    | pkcs8::pkcs5::Error::NoPbes1CryptSupport,
                ) => self.error(REENCRYPT),
                _ => self.error(self.key_password.is_wrong()),
            })?;
        Ok(Some(pkcs8(plain.as_bytes())))
    }
}

const REENCRYPT: &str =
    "the key's encryption is not supported: convert it with `openssl pkcs8 -topk8 -v2 aes-256-cbc`";

fn certificates(blocks: &[PemBlock<'_>]) -> Vec<CertificateDer<'static>> {
    blocks
        .iter()
        .filter(|(label, _)| *label == "CERTIFICATE")
        .map(|(_, der)| der.clone().into())
        .collect()
}

fn pkcs8(der: &[u8]) -> PrivateKeyDer<'static> {
    PrivatePkcs8KeyDer::from(der.to_vec()).into()
}

/// JKS hashes a password as UTF-16, and the `jks` crate widens each byte to that.
fn latin1(password: &str) -> Vec<u8> {
    password.chars().map(|c| c as u8).collect()
}
