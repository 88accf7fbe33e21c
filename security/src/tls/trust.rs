//! Decides what the certificates of a trust store vouch for.
//!
//! webpki lets every trusted certificate issue others, and ignores key usage. Java does neither, and Kafka's users put clients' own
//! certificates into trust stores.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore,
    SignatureScheme,
};

use super::certificate;

/// A trust store. Its authorities vouch for what they issue, and any other certificate only for itself.
#[derive(Debug)]
pub(super) struct Trust {
    pub(super) authorities: Arc<RootCertStore>,
    certificates: Vec<CertificateDer<'static>>,
}

impl Trust {
    pub(super) fn new(mut certificates: Vec<CertificateDer<'static>>) -> Self {
        certificates.retain(|der| certificate::subject(der).is_some());
        let mut authorities = RootCertStore::empty();
        let issuers = certificates
            .iter()
            .filter(|der| certificate::is_authority(der));
        authorities.add_parsable_certificates(issuers.cloned());
        Self {
            authorities: Arc::new(authorities),
            certificates,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.certificates.is_empty()
    }

    /// Verifies a peer's chain. `find_path` gets the intermediates that may issue certificates, and must find a path to an authority.
    pub(super) fn verify<'a>(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'a>],
        find_path: impl FnOnce(&[CertificateDer<'a>]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        if self.certificates.iter().any(|der| der[..] == leaf[..]) && certificate::is_current(leaf)
        {
            return Ok(());
        }
        let issuers = intermediates
            .iter()
            .filter(|der| certificate::is_authority(der));
        find_path(&Vec::from_iter(issuers.cloned()))?;
        if certificate::may_sign_handshakes(leaf) {
            Ok(())
        } else {
            Err(CertificateError::InvalidPurpose.into())
        }
    }
}

/// Verifies clients by the rules of [`Trust`].
#[derive(Debug)]
pub(super) struct ClientVerifier {
    trust: Arc<Trust>,
    /// `None` if the store has no authority.
    webpki: Option<Arc<dyn ClientCertVerifier>>,
    /// A Java client offers only a certificate whose issuer is listed here.
    issuers: Vec<DistinguishedName>,
    is_required: bool,
    provider: Arc<CryptoProvider>,
}

impl ClientVerifier {
    pub(super) fn new(trust: Arc<Trust>, is_required: bool, provider: Arc<CryptoProvider>) -> Self {
        let roots = Arc::clone(&trust.authorities);
        let webpki = WebPkiClientVerifier::builder_with_provider(roots, Arc::clone(&provider));
        let names = trust
            .certificates
            .iter()
            .filter_map(|der| certificate::issuer_hint(der));
        let mut names = Vec::from_iter(names);
        names.sort();
        names.dedup();
        Self {
            webpki: webpki.build().ok(),
            issuers: names.into_iter().map(DistinguishedName::from).collect(),
            trust,
            is_required,
            provider,
        }
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.issuers
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.trust.verify(leaf, intermediates, |issuers| {
            let webpki = self
                .webpki
                .as_ref()
                .ok_or(CertificateError::UnknownIssuer)?;
            webpki.verify_client_cert(leaf, issuers, now).map(drop)
        })?;
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(
            message,
            leaf,
            signed,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(
            message,
            leaf,
            signed,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider
            .signature_verification_algorithms
            .supported_schemes()
    }
}
