//! The identity provider's endpoints: `file:`, `http:` and `https:` URLs. Every call blocks.

use std::io;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::Value;

use crate::jaas::Entry;
use crate::keys::{ConfigError, Keys, Secret};
use crate::tls::{agent, https_roots};

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_BYTES: u64 = 1 << 20;

/// A configured URL.
#[derive(Debug)]
pub(super) enum Endpoint {
    File(String),
    Http(String, ureq::Agent),
}

impl Endpoint {
    /// As in Kafka, the `ssl.truststore.*` options of the JAAS entry apply to HTTPS. The default is the system's certificates.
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
        let roots = match url.split_once("://") {
            Some(("http", _)) => Vec::new(),
            Some(("https", _)) => {
                let options = jaas.iter().flat_map(|entry| &entry.options);
                let options =
                    options.map(|(name, value)| (name.clone(), value.expose().to_owned()));
                let uri: ureq::http::Uri = url
                    .parse()
                    .map_err(|_| keys.error(key, "is not a valid URL"))?;
                https_roots(
                    &Keys::new(&options.collect()),
                    uri.host().unwrap_or_default(),
                )?
            }
            _ => return Err(keys.error(key, "must begin with https://, http:// or file:")),
        };
        Ok(Self::Http(url.to_owned(), agent(&roots, None, TIMEOUT)))
    }

    pub(super) fn get(&self) -> io::Result<String> {
        match self {
            Self::File(path) => std::fs::read_to_string(path)
                .map_err(|error| io::Error::other(format!("{path}: {error}"))),
            Self::Http(url, agent) => body(agent.get(url).call()),
        }
    }
}

fn body(response: Result<ureq::http::Response<ureq::Body>, ureq::Error>) -> io::Result<String> {
    let read = response.and_then(|mut response| {
        response
            .body_mut()
            .with_config()
            .limit(MAX_BYTES)
            .read_to_string()
    });
    read.map_err(|error| io::Error::other(error.to_string()))
}

/// Where a client gets its token: from a file, or by the client credentials grant (KIP-768).
#[derive(Debug)]
pub(super) struct TokenSource {
    endpoint: Endpoint,
    authorization: Secret,
    scope: Option<String>,
    /// The last token, and until when it is reused.
    cached: Mutex<Option<(Secret, i64)>>,
}

impl TokenSource {
    const URL: &str = "sasl.oauthbearer.token.endpoint.url";

    pub(super) fn load(keys: &Keys<'_>, jaas: Option<&Entry>) -> Result<Self, ConfigError> {
        const ID: &str = "sasl.oauthbearer.client.credentials.client.id";
        let endpoint = Endpoint::load(keys, Self::URL, jaas)?;
        let either = |key, option| keys.get(key).or_else(|| jaas?.option(option));
        let pair = match (
            either(ID, "clientId"),
            either(
                "sasl.oauthbearer.client.credentials.client.secret",
                "clientSecret",
            ),
        ) {
            (Some(id), Some(secret)) => format!("{id}:{secret}"),
            _ if matches!(endpoint, Endpoint::File(_)) => String::new(),
            _ => {
                return Err(keys.error(
                    ID,
                    "the token endpoint needs a client id and a client secret",
                ));
            }
        };
        Ok(Self {
            endpoint,
            authorization: Secret::from(&*format!("Basic {}", BASE64_STANDARD.encode(pair))),
            scope: either("sasl.oauthbearer.scope", "scope").map(str::to_owned),
            cached: Mutex::default(),
        })
    }

    pub(super) fn token(&self, now_ms: i64) -> io::Result<Secret> {
        self.fetch(now_ms).map_err(|error| {
            io::Error::other(format!("cannot get a token from {}: {error}", Self::URL))
        })
    }

    fn fetch(&self, now_ms: i64) -> io::Result<Secret> {
        let Endpoint::Http(url, agent) = &self.endpoint else {
            return Ok(self.endpoint.get()?.trim().into());
        };
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((token, _)) = cached.as_ref().filter(|(_, until_ms)| now_ms < *until_ms) {
            return Ok(token.clone());
        }
        let form = [("grant_type", "client_credentials")]
            .into_iter()
            .chain(self.scope.as_deref().map(|scope| ("scope", scope)));
        let text = body(
            agent
                .post(url)
                .header("Authorization", self.authorization.expose())
                .send_form(form),
        )?;
        let json: Value = serde_json::from_str(&text).unwrap_or_default();
        let token = Secret::from(
            json["access_token"]
                .as_str()
                .ok_or_else(|| io::Error::other("the response has no access_token"))?,
        );
        // Half of its lifetime, so that a session that begins with it is not about to end.
        let reuse_ms = json["expires_in"].as_i64().unwrap_or(0).saturating_mul(500);
        *cached = Some((token.clone(), now_ms.saturating_add(reuse_ms)));
        Ok(token)
    }
}
