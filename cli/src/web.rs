//! The parts of URLs and requests that the sandbox, the console and the registry client share.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Returns the decoded names and values of a query string.
pub(crate) fn query(text: Option<&str>) -> Result<Vec<(String, String)>, &'static str> {
    let text = text.unwrap_or_default();
    // The parser would replace invalid UTF-8, and so change a name.
    percent_decode(text).ok_or("the query string is not percent-encoded UTF-8")?;
    Ok(form_urlencoded::parse(text.as_bytes())
        .into_owned()
        .collect())
}

/// Encodes one segment of a path.
pub(crate) fn percent_encode(text: &str) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    let is_relative = matches!(text, "." | "..");
    let escaped = if is_relative {
        NON_ALPHANUMERIC
    } else {
        ESCAPED
    };
    utf8_percent_encode(text, escaped).to_string()
}

/// Decodes one segment of a path. Returns `None` if the result is not UTF-8.
pub(crate) fn percent_decode(text: &str) -> Option<String> {
    Some(percent_decode_str(text).decode_utf8().ok()?.into_owned())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_segment_survives_its_encoding() {
        for (text, encoded) in [
            ("a-b_c.d", "a-b_c.d"),
            ("..", "%2E%2E"),
            ("é/+ %", "%C3%A9%2F%2B%20%25"),
        ] {
            assert_eq!(percent_encode(text), encoded);
            assert_eq!(percent_decode(encoded).as_deref(), Some(text));
        }
        assert_eq!(percent_decode("a+b").as_deref(), Some("a+b"));
    }
}
