//! Reads X.509 certificates: the subject, and the faults that peers would reject with an obscure error.

use std::fmt::Write as _;

use rustls::pki_types::CertificateDer;
use x509_parser::asn1_rs::{Tag, ToDer as _};
use x509_parser::prelude::{
    AttributeTypeAndValue, FromDer as _, KeyUsage, X509Certificate, X509Version,
};
use x509_parser::time::ASN1Time;

/// The attribute types that RFC 2253 names. Others appear as an OID with a value in hex.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// Checks a node's or a client's own chain. Returns the fault and its cure.
pub(super) fn check(chain: &[CertificateDer<'_>], needs_host_name: bool) -> Result<(), String> {
    let Some((_, leaf)) = chain
        .first()
        .and_then(|der| X509Certificate::from_der(der).ok())
    else {
        return Err("cannot parse the certificate".to_owned());
    };
    let (validity, now) = (leaf.validity(), ASN1Time::now());
    let fault = if leaf.version() != X509Version::V3 {
        "is X.509 v1: issue a v3 certificate, by giving `openssl x509 -req` a subjectAltName with -extfile".to_owned()
    } else if validity.not_after < now {
        format!("expired on {}: issue a new one", validity.not_after)
    } else if validity.not_before > now {
        format!(
            "is not valid before {}: check this machine's clock",
            validity.not_before
        )
    } else if needs_host_name && !matches!(leaf.subject_alternative_name(), Ok(Some(_))) {
        "has no subject alternative name: issue it again with a subjectAltName for each advertised host. If no client checks host \
         names, set ssl.endpoint.identification.algorithm to an empty value"
            .to_owned()
    } else {
        return Ok(());
    };
    Err(format!(
        "the certificate of {:?} {fault}",
        distinguished_name(&leaf).unwrap_or_default()
    ))
}

/// Returns true if the certificate is valid now.
pub(super) fn is_current(der: &CertificateDer<'_>) -> bool {
    X509Certificate::from_der(der).is_ok_and(|(_, certificate)| certificate.validity().is_valid())
}

/// Returns true if the certificate may issue others. X.509 v1 has no extension to say so, and counts only as a root.
pub(super) fn is_authority(der: &CertificateDer<'_>) -> bool {
    X509Certificate::from_der(der).is_ok_and(|(_, certificate)| {
        if certificate.version() != X509Version::V3 {
            return certificate.subject().as_raw() == certificate.issuer().as_raw();
        }
        certificate.is_ca() && has_usage(&certificate, KeyUsage::key_cert_sign)
    })
}

/// Returns true if the certificate's key usage allows the signature of a TLS handshake.
pub(super) fn may_sign_handshakes(der: &CertificateDer<'_>) -> bool {
    X509Certificate::from_der(der)
        .is_ok_and(|(_, certificate)| has_usage(&certificate, KeyUsage::digital_signature))
}

/// A certificate without the extension has every usage.
fn has_usage(certificate: &X509Certificate<'_>, has: fn(&KeyUsage) -> bool) -> bool {
    certificate
        .key_usage()
        .is_ok_and(|usage| usage.is_none_or(|usage| has(usage.value)))
}

/// Returns the issuer, in DER, of the client certificates that this trusted certificate vouches for.
pub(super) fn issuer_hint(der: &CertificateDer<'_>) -> Option<Vec<u8>> {
    let (_, certificate) = X509Certificate::from_der(der).ok()?;
    let name = if is_authority(der) {
        certificate.subject()
    } else {
        certificate.issuer()
    };
    Some(name.as_raw().to_vec())
}

/// Returns true if `new` has every subject alternative name of `old`.
pub(super) fn keeps_alternative_names(old: &CertificateDer<'_>, new: &CertificateDer<'_>) -> bool {
    let names = |der: &CertificateDer<'_>| {
        let (_, certificate) = X509Certificate::from_der(der).ok()?;
        let names = &certificate
            .subject_alternative_name()
            .ok()??
            .value
            .general_names;
        Some(Vec::from_iter(names.iter().map(ToString::to_string)))
    };
    let new = names(new).unwrap_or_default();
    names(old)
        .into_iter()
        .flatten()
        .all(|name| new.contains(&name))
}

/// Returns the subject as Java's `X500Principal.getName()` writes it, which is what Kafka's ACLs and mapping rules expect.
pub(super) fn subject(der: &CertificateDer<'_>) -> Option<String> {
    distinguished_name(&X509Certificate::from_der(der).ok()?.1)
}

fn distinguished_name(certificate: &X509Certificate<'_>) -> Option<String> {
    let parts = certificate.subject().iter().map(|part| {
        Some(
            part.iter()
                .map(attribute)
                .collect::<Option<Vec<_>>>()?
                .join("+"),
        )
    });
    let mut parts: Vec<String> = parts.collect::<Option<_>>()?;
    parts.reverse();
    Some(parts.join(","))
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let (oid, value) = (attribute.attr_type().to_id_string(), attribute.attr_value());
    let keyword = KEYWORDS
        .iter()
        .find(|(known, _)| *known == oid)
        .map(|(_, keyword)| *keyword);
    let text = match value.tag() {
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String | Tag::T61String => {
            str::from_utf8(value.data).ok()
        }
        _ => None,
    };
    if let (Some(keyword), Some(text)) = (keyword, text) {
        return Some(format!("{keyword}={}", escape(text)));
    }
    let mut result = format!("{}=#", keyword.unwrap_or(&oid));
    value
        .to_der_vec()
        .ok()?
        .iter()
        .try_for_each(|byte| write!(result, "{byte:02x}"))
        .ok()?;
    Some(result)
}

/// Escapes a value, so that no subject can pass for one with other attributes.
fn escape(text: &str) -> String {
    let inner = text.len() - text.trim_start_matches([' ', '\r']).len()
        ..text.trim_end_matches([' ', '\r']).len();
    let mut escaped = String::new();
    for (at, c) in text.char_indices() {
        match c {
            '\0' => escaped.push_str("\\00"),
            _ if ",=+<>#;\"\\".contains(c) || !inner.contains(&at) => escaped.extend(['\\', c]),
            _ => escaped.push(c),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_cannot_add_an_attribute() {
        assert_eq!(escape(" admin,OU=ops\\\0 "), r"\ admin\,OU\=ops\\\00\ ");
    }
}
