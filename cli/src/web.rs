//! The parts of URLs and requests that the sandbox, the console and the registry client share.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Returns the decoded names and values of a query string.
pub(crate) fn query(text: Option<&str>) -> Result<Vec<(String, String)>, &'static str> {
    let pairs = text.unwrap_or_default().split('&');
    let pairs = pairs.filter(|pair| !pair.is_empty()).map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        percent_decode(name).zip(percent_decode(value))
    });
    let pairs: Option<_> = pairs.collect();
    pairs.ok_or("the query string is not percent-encoded UTF-8")
}

/// Encodes one segment of a path.
pub(crate) fn percent_encode(text: &str) -> String {
    let is_relative = matches!(text, "." | "..");
    let encode = |byte: u8| {
        if !is_relative && (byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    text.bytes().map(encode).collect()
}

pub(crate) fn percent_decode(text: &str) -> Option<String> {
    let mut decoded = Vec::new();
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        decoded.push(match byte {
            b'+' => b' ',
            b'%' => u8::try_from(digit()? * 16 + digit()?).ok()?,
            other => other,
        });
    }
    String::from_utf8(decoded).ok()
}

/// Returns a `Host` header without its port.
pub(crate) fn host_name(host: &str) -> &str {
    let with_port = host.rsplit_once(':');
    let with_port = with_port.filter(|(_, port)| port.parse::<u16>().is_ok());
    with_port.map_or(host, |(name, _)| name)
}

/// Returns the address in a `Host` header, or `None` if it has a name.
pub(crate) fn host_address(host: &str) -> Option<IpAddr> {
    let name = host_name(host);
    match name.strip_prefix('[') {
        Some(rest) => Some(rest.strip_suffix(']')?.parse::<Ipv6Addr>().ok()?.into()),
        None => Some(name.parse::<Ipv4Addr>().ok()?.into()),
    }
}

pub(crate) fn is_loopback(host: &str) -> bool {
    host_name(host).eq_ignore_ascii_case("localhost")
        || host_address(host).is_some_and(|address| address.is_loopback())
}
