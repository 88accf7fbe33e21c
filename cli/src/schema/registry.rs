//! Reads schemas from a registry with Confluent's REST API. It follows no redirect, and no URL in a schema.

use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use highwater_io_real::{clock, task};
use highwater_security::{Keys, tls};
use serde_json::Value;
use ureq::http::Uri;

use super::frame::SchemaId;
use super::{Avro, MAX_SCHEMA_BYTES, Protobuf, References, Schema};
use crate::reach::{ConfigFile, Reach};
use crate::web;

const PREFIX: &str = "schema.registry.";
const MAX_REFERENCES: usize = 100;
const MAX_CACHED: usize = 1000;

/// How long a missing schema is remembered. A replica of the registry may only be behind.
const RETRY_AFTER: Duration = Duration::from_secs(10);

const BACKOFF: Duration = Duration::from_millis(500);

pub(super) enum Error {
    /// The registry is down, or rejects this client.
    Unavailable(String),
    /// The schema is missing or invalid.
    Unusable(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Unavailable(why) | Self::Unusable(why)) = self;
        f.write_str(why)
    }
}

struct Cached {
    schema: Result<Arc<Schema>, String>,
    loaded_at: Duration,
}

pub(crate) struct Registry {
    url: String,
    agent: ureq::Agent,
    /// How long network errors and the statuses 429 and 5xx are retried.
    retry_for: Duration,
    authorization: Option<String>,
    cache: Mutex<BTreeMap<SchemaId, Cached>>,
}

impl Registry {
    pub(crate) fn from_option(
        url: Option<&str>,
        reach: &Reach,
    ) -> Result<Option<Arc<Self>>, String> {
        url.map(|url| Self::new(url, &reach.command_config()?, reach.timeout()))
            .transpose()
    }

    pub(crate) fn new(
        url: &str,
        config: &ConfigFile,
        timeout: Duration,
    ) -> Result<Arc<Self>, String> {
        // Errors show the URL, also to the console's users.
        if url.contains('@') {
            return Err("the registry's URL must have no login; set basic.auth.user.info in --command-config".to_owned());
        }
        let is_valid = |uri: &Uri| {
            matches!(uri.scheme_str(), Some("http" | "https")) && !url.contains([',', '?', '#'])
        };
        let uri = url
            .parse()
            .ok()
            .filter(is_valid)
            .ok_or("--schema-registry needs one URL, such as http://localhost:8081")?;
        let own = config
            .pairs
            .iter()
            .filter_map(|(key, value)| Some((key.strip_prefix(PREFIX)?.to_owned(), value.clone())));
        let agent = tls::http_agent(&Keys::new(&own.collect()), &uri, timeout)
            .map_err(|error| format!("{}: {PREFIX}{error}", config.name))?;
        Ok(Arc::new(Self {
            url: url.trim_end_matches('/').to_owned(),
            agent,
            retry_for: timeout,
            authorization: authorization(config)
                .map_err(|why| format!("{}: {why}", config.name))?,
            cache: Mutex::default(),
        }))
    }

    /// For a page, which shows the bytes at once, and tries again when it is reloaded.
    pub(crate) fn without_retries(mut self: Arc<Self>) -> Arc<Self> {
        if let Some(registry) = Arc::get_mut(&mut self) {
            registry.retry_for = Duration::ZERO;
        }
        self
    }

    fn cache(&self) -> MutexGuard<'_, BTreeMap<SchemaId, Cached>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn cached(&self, id: SchemaId) -> Result<Arc<Schema>, String> {
        self.cache()
            .get(&id)
            .ok_or("it could not be read from the registry")?
            .schema
            .clone()
    }

    /// Caches the schema, or the reason why it is unusable. Fails only if the registry is unavailable.
    pub(super) async fn load(self: &Arc<Self>, id: SchemaId) -> Result<(), String> {
        let is_fresh =
            |one: &Cached| one.schema.is_ok() || clock::mono() < one.loaded_at + RETRY_AFTER;
        if self.cache().get(&id).is_some_and(is_fresh) {
            return Ok(());
        }
        let path = match id {
            SchemaId::Number(id) => format!("schemas/ids/{id}"),
            SchemaId::Guid(id) => format!("schemas/guids/{id}"),
        };
        let registry = Arc::clone(self);
        let schema = match task::compute(move || registry.compile(&registry.get(&path)?)).await {
            Ok(schema) => Ok(Arc::new(schema)),
            Err(Error::Unusable(why)) => Err(why),
            Err(Error::Unavailable(why)) => return Err(why),
        };
        let mut cache = self.cache();
        // Binary data can look like any number of ids, and those must not displace real schemas.
        if cache.len() >= MAX_CACHED
            && let Some((&oldest, _)) = cache
                .iter()
                .min_by_key(|(_, one)| (one.schema.is_ok(), one.loaded_at))
        {
            cache.remove(&oldest);
        }
        cache.insert(
            id,
            Cached {
                schema,
                loaded_at: clock::mono(),
            },
        );
        Ok(())
    }

    /// Returns the id and the schema of a subject's latest version. It blocks.
    pub(super) fn latest(&self, subject: &str) -> Result<(i32, Schema), Error> {
        let found = self.version(subject, "latest")?;
        let id = found["id"].as_i64().and_then(|id| id.try_into().ok());
        Ok((
            id.ok_or_else(|| self.unavailable("its response has no id"))?,
            self.compile(&found)?,
        ))
    }

    fn version(&self, subject: &str, version: &str) -> Result<Value, Error> {
        self.get(&format!(
            "subjects/{}/versions/{version}",
            web::percent_encode(subject)
        ))
    }

    fn compile(&self, found: &Value) -> Result<Schema, Error> {
        let references = || {
            let mut all = Vec::new();
            self.read_references(found, &mut Vec::new(), &mut all)
                .map(|()| all)
        };
        let text = self.text(found)?;
        let schema = match found["schemaType"].as_str().unwrap_or("AVRO") {
            "AVRO" => Avro::parse(text, &references()?).map(|schema| Schema::Avro(schema.into())),
            "PROTOBUF" => Protobuf::parse(text, references()?, None).map(Schema::Protobuf),
            "JSON" => Ok(Schema::Json),
            other => Err(format!("the schema type {other} is not supported")),
        };
        schema.map_err(Error::Unusable)
    }

    fn read_references(
        &self,
        of: &Value,
        seen: &mut Vec<String>,
        all: &mut References,
    ) -> Result<(), Error> {
        for reference in of["references"].as_array().into_iter().flatten() {
            let (Some(name), Some(subject), Some(version)) = (
                reference["name"].as_str(),
                reference["subject"].as_str(),
                reference["version"].as_i64(),
            ) else {
                return Err(Error::Unusable("it has an incomplete reference".to_owned()));
            };
            if seen.iter().any(|one| one == name) {
                continue;
            }
            if seen.len() == MAX_REFERENCES {
                return Err(Error::Unusable(format!(
                    "it has more than {MAX_REFERENCES} references"
                )));
            }
            seen.push(name.to_owned());
            // Old records outlive the soft deletion of their schemas.
            let found = self.version(subject, &format!("{version}?deleted=true"))?;
            self.read_references(&found, seen, all)?;
            all.push((name.to_owned(), self.text(&found)?.to_owned()));
        }
        Ok(())
    }

    fn text<'a>(&self, found: &'a Value) -> Result<&'a str, Error> {
        found["schema"]
            .as_str()
            .ok_or_else(|| self.unavailable("its response has no schema"))
    }

    fn request(&self, path: &str) -> Result<(u16, Vec<u8>), ureq::Error> {
        let mut request = self.agent.get(format!("{}/{path}", self.url));
        if let Some(value) = &self.authorization {
            request = request.header("Authorization", value);
        }
        let request = request.config().http_status_as_error(false).build();
        request.call().and_then(|mut response| {
            if response.status().is_redirection() {
                return Err(ureq::Error::TooManyRedirects);
            }
            let status = response.status().as_u16();
            let body = response
                .body_mut()
                .with_config()
                .limit(MAX_SCHEMA_BYTES as u64);
            Ok((status, body.read_to_vec()?))
        })
    }

    fn get(&self, path: &str) -> Result<Value, Error> {
        let began = std::time::Instant::now();
        let response = loop {
            let response = self.request(path);
            let may_pass = match &response {
                Ok((status, _)) => matches!(status, 429 | 500..),
                // These two kinds are errors of TLS.
                Err(ureq::Error::Io(error)) => !matches!(
                    error.kind(),
                    ErrorKind::PermissionDenied | ErrorKind::InvalidData
                ),
                Err(error) => matches!(
                    error,
                    ureq::Error::HostNotFound | ureq::Error::ConnectionFailed
                ),
            };
            if !may_pass || began.elapsed() + BACKOFF > self.retry_for {
                break response;
            }
            std::thread::sleep(BACKOFF);
        };
        let (status, body) = response.map_err(|error| match error {
            ureq::Error::BodyExceedsLimit(_) => {
                Error::Unusable(format!("it is larger than {} MiB", MAX_SCHEMA_BYTES >> 20))
            }
            ureq::Error::TooManyRedirects => {
                self.unavailable("it redirects, which is not followed")
            }
            other => self.unavailable(&other.to_string()),
        })?;
        let json = serde_json::from_slice::<Value>(&body).ok();
        // A wrong URL gets a 404 too, but none of the registry's own codes. Older registries lack the route for GUIDs.
        let code = json.as_ref().and_then(|json| json["error_code"].as_u64());
        let is_missing =
            code.is_some_and(|code| code / 100 == 404) || path.starts_with("schemas/guids/");
        match status {
            200..300 => json.ok_or_else(|| self.unavailable("its response is not JSON")),
            404 if is_missing => Err(Error::Unusable(format!("the registry has no {path}"))),
            404 => Err(self.unavailable("it has no such route; check the URL's path")),
            401 | 403 => {
                Err(self
                    .unavailable("access denied; check basic.auth.user.info or bearer.auth.token"))
            }
            _ => Err(self.unavailable(&format!("http status: {status}"))),
        }
    }

    fn unavailable(&self, why: &str) -> Error {
        Error::Unavailable(format!(
            "cannot use the schema registry at {}: {why}",
            self.url
        ))
    }
}

fn authorization(config: &ConfigFile) -> Result<Option<String>, String> {
    let get = |key| {
        config
            .get(&format!("{PREFIX}{key}"))
            .or_else(|| config.get(key))
            .filter(|value| !value.is_empty())
    };
    for (key, supported) in [
        ("basic.auth.credentials.source", "USER_INFO"),
        ("bearer.auth.credentials.source", "STATIC_TOKEN"),
    ] {
        if get(key).is_some_and(|source| source != supported) {
            return Err(format!("{key}: only {supported} is supported"));
        }
    }
    for key in ["basic.auth.user.info", "bearer.auth.token"] {
        let after_start = get(key).and_then(|value| value.split_once("${"));
        if after_start
            .and_then(|(_, rest)| rest.split_once('}'))
            .is_some_and(|(inner, _)| inner.contains(':'))
        {
            return Err(format!("{key}: its placeholder cannot be resolved"));
        }
    }
    match (get("basic.auth.user.info"), get("bearer.auth.token")) {
        (Some(_), Some(_)) => {
            Err("set either basic.auth.user.info or bearer.auth.token".to_owned())
        }
        (Some(login), None) => Ok(Some(format!("Basic {}", BASE64_STANDARD.encode(login)))),
        (None, token) => Ok(token.map(|token| format!("Bearer {token}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_url_is_rejected_and_not_repeated() {
        for url in [
            "",
            "localhost:8081",
            "file:///a",
            "http://localhost,http://localhost",
            "http://u:secret@localhost",
        ] {
            let error = Registry::new(url, &ConfigFile::default(), Duration::ZERO).err();
            assert!(error.is_some_and(|why| !why.contains("secret")), "{url}");
        }
    }
}
