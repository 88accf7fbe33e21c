//! The identity provider's endpoints: `file:`, `http:` and `https:` URLs. Every call blocks.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use serde_json::Value;
use ureq::http::{Response, Uri};

use super::options::HTTPS_OPTIONS;
use crate::jaas::Entry;
use crate::keys::{ConfigError, Keys, Secret};
use crate::tls::{Tls, http_agent};

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_BYTES: u64 = 1 << 20;

/// A configured URL.
#[derive(Debug)]
pub(super) enum Endpoint {
    File(String),
    /// The error says why the configured key store is not used.
    Http(Uri, ureq::Agent, Option<ConfigError>),
}

/// Returns the `ssl.*` options of a JAAS entry, and why its key store was left out of them, if it was.
///
/// An unusable key store must not fail a login at a provider that needs no certificate.
pub(super) fn https_options(
    jaas: Option<&Entry>,
) -> (BTreeMap<String, String>, Option<ConfigError>) {
    let options = HTTPS_OPTIONS
        .iter()
        .filter_map(|&name| Some((name.to_owned(), jaas?.option(name)?.to_owned())));
    let mut options = BTreeMap::from_iter(options);
    let unusable = Tls::check_key_store(&Keys::new(&options)).err();
    if unusable.is_some() {
        options.retain(|name, _| !name.starts_with("ssl.keystore."));
    }
    (options, unusable)
}

impl Endpoint {
    /// As in Kafka, the `ssl.*` options of the JAAS entry apply to HTTPS. The default is the system's certificates.
    pub(super) fn load(
        keys: &Keys<'_>,
        key: &str,
        jaas: Option<&Entry>,
    ) -> Result<Self, ConfigError> {
        let url = keys.get(key).ok_or_else(|| {
            keys.error(
                key,
                "OAUTHBEARER needs this setting; unsigned tokens are not supported",
            )
        })?;
        if let Some(path) = url.strip_prefix("file:") {
            return Ok(Self::File(
                path.strip_prefix("//").unwrap_or(path).to_owned(),
            ));
        }
        if !matches!(url.split_once("://"), Some(("http" | "https", _))) {
            return Err(keys.error(key, "must begin with https://, http:// or file:"));
        }
        let uri = url
            .parse()
            .map_err(|_| keys.error(key, "is not a valid URL"))?;
        let (options, unusable_key_store) = https_options(jaas);
        let agent = http_agent(&Keys::new(&options), &uri, TIMEOUT)?;
        Ok(Self::Http(uri, agent, unusable_key_store))
    }

    /// Reads the file, or sends a GET, or a POST if there is a form. `PermissionDenied` means that a retry is unlikely to help.
    pub(super) fn call(&self, form: Option<&Form>) -> io::Result<String> {
        let (uri, agent, unusable_key_store) = match self {
            Self::Http(uri, agent, unusable) => (uri, agent, unusable),
            Self::File(path) => {
                return crate::text::read(path)
                    .map_err(|error| io::Error::other(format!("{path}: {error}")));
            }
        };
        let response = match form {
            None => agent
                .get(uri)
                .config()
                .http_status_as_error(false)
                .build()
                .call(),
            Some(form) => (agent.post(uri).config().http_status_as_error(false).build())
                .header("Authorization", form.authorization.expose())
                .send_form(form.fields.clone()),
        };
        response
            .map_err(ureq::Error::into_io)
            .and_then(body)
            .map_err(|error| {
                // The rest of the URL may contain a secret.
                let host = uri
                    .authority()
                    .and_then(|all| all.as_str().rsplit('@').next())
                    .unwrap_or_default();
                let mut text = format!("the identity provider at {host}: {error}");
                // Servers demand a certificate with an alert, a reset or a status, so any failure may have this cause.
                if let Some(why) = unusable_key_store {
                    text += &format!(
                        "; no client certificate was sent, because the key store is unusable: {why}"
                    );
                }
                io::Error::new(error.kind(), text)
            })
    }
}

/// A request for a token.
#[derive(Debug)]
pub(super) struct Form {
    pub(super) authorization: Secret,
    pub(super) fields: Vec<(&'static str, String)>,
}

fn body(mut response: Response<ureq::Body>) -> io::Result<String> {
    let status = response.status();
    let text = response
        .body_mut()
        .with_config()
        .limit(MAX_BYTES)
        .read_to_string();
    let kind = match status.as_u16() {
        200..300 => return text.map_err(ureq::Error::into_io),
        400 | 401 | 403 => ErrorKind::PermissionDenied,
        // That includes 404 and redirects, which a proxy may send while the provider restarts.
        _ => ErrorKind::Other,
    };
    // RFC 6749, section 5.2. The description may quote the request.
    let json: Value = serde_json::from_str(&text.unwrap_or_default()).unwrap_or_default();
    let code = json["error"].as_str().filter(|code| code.len() <= 64);
    let code = code
        .map(|code| format!(" ({})", code.escape_debug()))
        .unwrap_or_default();
    Err(io::Error::new(kind, format!("HTTP {status}{code}")))
}
