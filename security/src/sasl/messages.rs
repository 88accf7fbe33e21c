//! Parses the messages that a SASL client sends. An error never quotes the message, which may contain a password.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

type Parsed<T> = Result<T, &'static str>;

const OTHER_IDENTITY: &str = "the authorization id differs from the user name";

/// Returns the user name and the password of a PLAIN message.
pub(super) fn plain(message: &str) -> Parsed<(&str, &str)> {
    match Vec::from_iter(message.splitn(4, '\0'))[..] {
        [_, "", _] | [_, _, ""] => Err("the user name or the password is empty"),
        [identity, user, password] if identity.is_empty() || identity == user => {
            Ok((user, password))
        }
        [_, _, _] => Err(OTHER_IDENTITY),
        _ => Err("malformed PLAIN message"),
    }
}

/// Splits off the GS2 header of RFC 5801. Returns the authorization id and the rest.
fn gs2(message: &str) -> Parsed<(Option<String>, &str)> {
    let mut parts = message.splitn(3, ',');
    match (parts.next(), parts.next(), parts.next()) {
        (Some("n" | "y"), Some(""), Some(rest)) => Ok((None, rest)),
        (Some("n" | "y"), Some(identity), Some(rest)) => {
            Ok((Some(unescape(attribute(Some(identity), "a=")?)?), rest))
        }
        _ => Err("malformed GS2 header, or channel binding, which is not supported"),
    }
}

/// Returns the value of a SCRAM attribute.
pub(super) fn attribute<'a>(part: Option<&'a str>, name: &str) -> Parsed<&'a str> {
    part.and_then(|part| part.strip_prefix(name))
        .filter(|value| !value.is_empty())
        .ok_or("malformed SASL message")
}

pub(super) fn base64(text: &str) -> Parsed<Vec<u8>> {
    BASE64_STANDARD
        .decode(text)
        .map_err(|_| "invalid base64 in a SCRAM message")
}

pub(super) fn escape(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

fn unescape(name: &str) -> Parsed<String> {
    let plain = name.replace("=2C", ",").replace("=3D", "=");
    (escape(&plain) == name)
        .then_some(plain)
        .ok_or("the user name has an invalid escape")
}

/// SCRAM's client-first-message.
pub(super) struct ClientFirst<'a> {
    pub(super) header: &'a str,
    /// The message without the header.
    pub(super) bare: &'a str,
    pub(super) user: String,
    pub(super) nonce: &'a str,
}

pub(super) fn client_first(message: &str) -> Parsed<ClientFirst<'_>> {
    let (identity, bare) = gs2(message)?;
    let mut parts = bare.split(',');
    let user = unescape(attribute(parts.next(), "n=")?)?;
    let nonce = attribute(parts.next(), "r=")?;
    if parts.any(|extension| extension.eq_ignore_ascii_case("tokenauth=true")) {
        return Err("delegation tokens are not supported");
    }
    if identity.is_some_and(|identity| identity != user) {
        return Err(OTHER_IDENTITY);
    }
    Ok(ClientFirst {
        header: &message[..message.len() - bare.len()],
        bare,
        user,
        nonce,
    })
}

/// SCRAM's client-final-message.
pub(super) struct ClientFinal<'a> {
    pub(super) without_proof: &'a str,
    pub(super) header: Vec<u8>,
    pub(super) nonce: &'a str,
    pub(super) proof: Vec<u8>,
}

pub(super) fn client_final(message: &str) -> Parsed<ClientFinal<'_>> {
    let (without_proof, proof) = message
        .rsplit_once(",p=")
        .ok_or("the SCRAM message has no proof")?;
    let mut parts = without_proof.split(',');
    Ok(ClientFinal {
        without_proof,
        header: base64(attribute(parts.next(), "c=")?)?,
        nonce: attribute(parts.next(), "r=")?,
        proof: base64(proof)?,
    })
}

/// Returns the authorization id and the token of an OAUTHBEARER message. Extensions (KIP-342) are ignored.
pub(super) fn bearer(message: &str) -> Parsed<(Option<String>, &str)> {
    let (identity, rest) = gs2(message)?;
    let pairs = rest
        .strip_prefix('\x01')
        .and_then(|rest| rest.strip_suffix("\x01\x01"));
    let auth = pairs.and_then(|pairs| {
        pairs
            .split('\x01')
            .find_map(|pair| pair.strip_prefix("auth="))
    });
    match auth.and_then(|auth| auth.split_once(' ')) {
        Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => {
            Ok((identity, token.trim()))
        }
        _ => Err("malformed OAUTHBEARER message"),
    }
}
