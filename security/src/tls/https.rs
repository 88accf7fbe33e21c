//! Builds blocking HTTP clients.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use ureq::http::Uri;
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

use super::config::{https_roots, ring_provider};
use super::ec_key;
use super::stores::Store;
use crate::keys::{ConfigError, Keys};

/// Returns a client for `uri` with the `ssl.truststore.*` and `ssl.keystore.*` keys. It is only for the `highwater` command.
#[doc(hidden)]
pub fn http_agent(
    keys: &Keys<'_>,
    uri: &Uri,
    timeout: Duration,
) -> Result<ureq::Agent, ConfigError> {
    if uri.scheme_str() != Some("https") {
        return Ok(agent(&[], None, timeout));
    }
    let roots = https_roots(keys, uri.host().unwrap_or_default())?;
    let identity = Store::of_key(keys)?
        .as_ref()
        .map(client_certificate)
        .transpose()?;
    Ok(agent(&roots, identity, timeout))
}

pub(crate) fn agent(
    roots: &[CertificateDer<'_>],
    identity: Option<ClientCert>,
    timeout: Duration,
) -> ureq::Agent {
    let tls = TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(ring_provider()))
        .root_certs(RootCerts::new_with_certs(&certificates(roots)))
        .client_cert(identity);
    // A redirect could lead from HTTPS to HTTP. Java ignores the proxy variables too.
    let config = ureq::Agent::config_builder()
        .tls_config(tls.build())
        .timeout_global(Some(timeout))
        .max_redirects(0)
        .proxy(None);
    config.build().into()
}

fn certificates(all: &[CertificateDer<'_>]) -> Vec<Certificate<'static>> {
    all.iter()
        .map(|der| Certificate::from_der(der).to_owned())
        .collect()
}

fn client_certificate(store: &Store) -> Result<ClientCert, ConfigError> {
    let (chain, key) = store.identity(&store.read()?)?;
    let key = chain
        .first()
        .and_then(|leaf| ec_key::with_public_point(&key, leaf))
        .unwrap_or(key);
    // ureq would notice a wrong key only when it connects.
    CertifiedKey::from_der(chain.clone(), key.clone_key(), &ring_provider())
        .map_err(|error| store.error(error))?;
    // ureq does not export the type that names the format of a DER key.
    let label = match key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    let body = BASE64_STANDARD.encode(key.secret_der());
    let pem = format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n");
    let key = PrivateKey::from_pem(pem.as_bytes()).map_err(|error| store.error(error))?;
    Ok(ClientCert::new_with_certs(&certificates(&chain), key))
}
