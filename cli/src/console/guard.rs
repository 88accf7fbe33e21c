//! Rejects requests that another web site makes a user's browser send.

use highwater::http::header::{CONTENT_TYPE, HOST, HeaderValue, ORIGIN};
use highwater::http::{HeaderMap, Method, Request};

use crate::web;

const PORT_MISSING: &str = "the Host header lacks the port of the Origin header: in nginx, use `proxy_set_header Host $http_host`";

pub(super) struct Guard {
    names: Vec<String>,
    is_loopback: bool,
}

/// Returns a header's value, or `None` if it is missing, repeated or not ASCII.
fn single<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let mut values = headers.get_all(name).iter();
    values
        .next()
        .filter(|_| values.next().is_none())?
        .to_str()
        .ok()
}

fn check_origin(headers: &HeaderMap, host: &str) -> Result<(), &'static str> {
    // The scheme can differ from the listener's, behind a proxy that terminates TLS.
    let origin = single(headers, ORIGIN.as_str()).and_then(|origin| origin.split_once("://"));
    match origin.map(|(_, authority)| authority) {
        Some(authority) if authority.eq_ignore_ascii_case(host) => Ok(()),
        // A proxy has dropped the port from Host. Only the browser knows whether the page came from the same port.
        Some(authority) if web::host_name(authority).eq_ignore_ascii_case(host) => {
            match single(headers, "sec-fetch-site") {
                Some("same-origin") => Ok(()),
                _ => Err(PORT_MISSING),
            }
        }
        _ => Err("the Origin header names another site"),
    }
}

impl Guard {
    /// `hosts` may have ports, which are ignored, because a tunnel or a proxy has another.
    pub(super) fn new(hosts: &[String], is_loopback: bool) -> Self {
        let names = hosts.iter().map(|host| web::host_name(host).to_owned());
        Self {
            names: names.filter(|name| !name.is_empty()).collect(),
            is_loopback,
        }
    }

    /// A site can point its own name at the console's address (DNS rebinding). It cannot do that with an IP address as the host.
    fn is_allowed(&self, host: &str) -> bool {
        let name = web::host_name(host);
        web::is_loopback(host)
            || !self.is_loopback && web::host_address(host).is_some()
            || self.names.iter().any(|one| one.eq_ignore_ascii_case(name))
    }

    /// Returns the reason if the request must be rejected.
    pub(super) fn check(&self, request: &Request) -> Result<(), &'static str> {
        let headers = request.headers();
        let host = single(headers, HOST.as_str()).filter(|host| self.is_allowed(host));
        let host = host.ok_or("this Host is not allowed: use the console's address, or name the host with --allow-host")?;
        // The static files are public, and without them the page could not show why the API rejects it.
        let is_api = request.uri().path().starts_with("/api/");
        if is_api && headers.contains_key(ORIGIN) {
            check_origin(headers, host)?;
        }
        // A GET has no Origin. Links from other sites may lead to pages, but not to the API.
        let is_foreign = |site: &HeaderValue| site != "same-origin" && site != "none";
        if is_api && headers.get("sec-fetch-site").is_some_and(is_foreign) {
            return Err("the request comes from another site");
        }
        // A form cannot send this type, and a script of another site needs a preflight, which the console does not grant.
        let media_type =
            single(headers, CONTENT_TYPE.as_str()).and_then(|value| value.split(';').next());
        if request.method() == Method::POST && media_type != Some("application/json") {
            return Err("a POST needs Content-Type: application/json");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_names_and_reachable_addresses_are_hosts() {
        let names = ["console.test".to_owned(), ":8080".to_owned()];
        let (local, public) = (Guard::new(&names, true), Guard::new(&names, false));
        for host in ["localhost:1", "127.0.0.1", "[::1]:80", "Console.Test:443"] {
            assert!(local.is_allowed(host) && public.is_allowed(host), "{host}");
        }
        assert!(!local.is_allowed("192.0.2.1:80") && public.is_allowed("192.0.2.1:80"));
        for host in [
            "",
            ":8080",
            "page.test",
            "console.test.page.test",
            "127.0.0.1.page.test",
        ] {
            assert!(
                !local.is_allowed(host) && !public.is_allowed(host),
                "{host}"
            );
        }
    }

    #[test]
    fn another_port_than_the_hosts_needs_the_browsers_confirmation() {
        for (host, origin, site, is_accepted) in [
            ("a", "https://a:8443", "same-origin", true),
            ("a", "https://a:8443", "same-site", false),
            ("a", "http://a:8443", "", false),
            ("a:1", "https://a:8443", "same-origin", false),
            ("a", "https://b:8443", "same-origin", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(ORIGIN, HeaderValue::from_static(origin));
            headers.insert("sec-fetch-site", HeaderValue::from_static(site));
            assert_eq!(
                check_origin(&headers, host).is_ok(),
                is_accepted,
                "{host} {origin} {site}"
            );
        }
    }
}
