//! Verifies a server's certificate as Java does, and explains why a handshake failed.

use std::io;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};

use super::denied;
use super::trust::Trust;

/// Verifies servers by the rules of [`Trust`]. The host name check can be switched off.
#[derive(Debug)]
pub(super) struct ServerVerifier {
    pub(super) trust: Arc<Trust>,
    pub(super) checks_host: bool,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(leaf)?;
        self.trust.verify(leaf, intermediates, |issuers| {
            let roots = &self.trust.authorities;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                roots,
                issuers,
                now,
                self.algorithms.all,
            )
        })?;
        if self.checks_host {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, leaf, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        leaf: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, leaf, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Adds the likely cure to a TLS error.
pub(super) fn explain(error: &Error) -> io::Error {
    let text = error.to_string();
    let cure = match error {
        Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => {
            "add the peer's certificate authority to ssl.truststore.location. An authority needs CA:TRUE, and keyCertSign if it has a key usage"
        }
        Error::InvalidCertificate(CertificateError::InvalidPurpose) => {
            "issue the peer's certificate with the key usage digitalSignature"
        }
        Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => {
            "connect to a name in the certificate's subjectAltName, or issue it again with this name"
        }
        Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => "renew the peer's certificate",
        Error::InvalidCertificate(_) if text.contains("UnsupportedCertVersion") => {
            "the peer's certificate is X.509 v1: issue a v3 one"
        }
        Error::InvalidCertificate(_) if text.contains("CaUsedAsEndEntity") => {
            "add the peer's certificate to the trust store, or have a trusted authority issue it with basicConstraints=CA:FALSE"
        }
        Error::NoCertificatesPresented => {
            "the client needs a key store with a certificate from a trusted authority"
        }
        Error::AlertReceived(_) => {
            "the peer rejected this side: check this side's key store, and the peer's trust store and log"
        }
        Error::InvalidMessage(_) => "the peer may not be using TLS: check the security protocol",
        _ => return denied(format!("TLS failed: {text}")),
    };
    denied(format!("TLS failed: {text}; {cure}"))
}
