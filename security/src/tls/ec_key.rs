//! Completes an EC private key that lacks its public point. RFC 5915 makes the point optional, Java omits it, and ring needs it.

use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivateSec1KeyDer};
use x509_parser::asn1_rs::{Integer, Sequence};
use x509_parser::prelude::{FromDer as _, X509Certificate};

/// Returns the key with the certificate's point, if that is of P-256 or P-384. ring then checks that the two belong together.
pub(super) fn with_public_point(
    key: &PrivateKeyDer<'_>,
    certificate: &CertificateDer<'_>,
) -> Option<PrivateKeyDer<'static>> {
    let (_, certificate) = X509Certificate::from_der(certificate).ok()?;
    let point = &*certificate.public_key().subject_public_key.data;
    let scalar_len = [32, 48]
        .into_iter()
        .find(|len| point.len() == 1 + 2 * len)?;
    let sec1 = match key {
        PrivateKeyDer::Pkcs8(der) => {
            let info = pkcs8::PrivateKeyInfoRef::try_from(der.secret_pkcs8_der()).ok()?;
            info.private_key.as_bytes()
        }
        other => other.secret_der(),
    };
    let (_, fields) = Sequence::from_der(sec1).ok()?;
    let (rest, _version) = Integer::from_der(&fields.content).ok()?;
    let (_, scalar) = <&[u8]>::from_der(rest).ok()?;
    // Old releases of Java write the scalar as a signed number of any length.
    let scalar = &scalar[scalar.iter().take_while(|byte| **byte == 0).count()..];
    let padding = vec![0; scalar_len.checked_sub(scalar.len())?];
    let fields = [
        element(0x02, &[1]),
        element(0x04, &[&padding, scalar].concat()),
        element(0xa1, &element(0x03, &[&[0], point].concat())),
    ];
    Some(PrivateSec1KeyDer::from(element(0x30, &fields.concat())).into())
}

/// Encodes a DER element of less than 256 bytes.
fn element(tag: u8, content: &[u8]) -> Vec<u8> {
    let long_form: &[u8] = if content.len() < 128 { &[] } else { &[0x81] };
    [&[tag], long_form, &[content.len() as u8], content].concat()
}
