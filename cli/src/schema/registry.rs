//! Reads schemas from a registry with Confluent's REST API. It follows no redirect, and no URL in a schema.

mod login;

use std::collections::BTreeMap;
use std::fmt;
use std::io::ErrorKind;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use highwater_io_real::{clock, task};
use highwater_security::{Keys, tls};
use serde_json::Value;
use ureq::http::Uri;

use super::frame::SchemaId;
use super::{Imports, MAX_SCHEMA_BYTES, References, Schema};
use crate::out::warn;
use crate::reach::{ConfigFile, Reach};
use crate::web;

const PREFIX: &str = "schema.registry.";
const MAX_REFERENCES: usize = 100;
const MAX_CACHED: usize = 1000;

/// How long a missing schema is remembered. A replica of the registry may only be behind.
const RETRY_AFTER: Duration = Duration::from_secs(10);

const BACKOFF: Duration = Duration::from_millis(500);

pub(super) enum Error {
    /// The registry is down.
    Unavailable(String),
    Denied(String),
    Missing(String),
    /// The schema is invalid or too large.
    Unusable(String),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Unavailable(why) | Self::Denied(why) | Self::Missing(why) | Self::Unusable(why)) =
            self;
        f.write_str(why)
    }
}

/// A schema id is unique only within a context, and the registry finds the context by the subject.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Lookup {
    pub(crate) id: SchemaId,
    /// Empty if it is unknown.
    pub(super) subject: Arc<str>,
    /// The data may well be no schema id, so it counts only if the subject exists.
    pub(super) needs_subject: bool,
}

/// A schema's id and subject. Without an id, it stands for the subject's latest version.
type Key = (Option<SchemaId>, Arc<str>);

struct Cached {
    schema: Result<Arc<Schema>, String>,
    loaded_at: Duration,
}

pub(crate) struct Registry {
    url: String,
    agent: ureq::Agent,
    /// How long network errors and the statuses 429 and 5xx are retried.
    retry_for: Duration,
    headers: Vec<(&'static str, String)>,
    cache: Mutex<BTreeMap<Key, Cached>>,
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
            headers: login::headers(config).map_err(|why| format!("{}: {why}", config.name))?,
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

    fn cache(&self) -> MutexGuard<'_, BTreeMap<Key, Cached>> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn cached(&self, lookup: &Lookup) -> Result<Arc<Schema>, String> {
        let (cache, subject) = (self.cache(), &lookup.subject);
        let get = |id| {
            let cached = cache.get(&(id, Arc::clone(subject)));
            cached
                .ok_or("it could not be read from the registry")?
                .schema
                .clone()
        };
        if lookup.needs_subject && get(None).is_err() {
            return Err(format!(
                "the key may be a 64-bit integer, and the subject {subject} was not found; --key-format schema decodes it anyway"
            ));
        }
        get(Some(lookup.id))
    }

    /// Caches the schema, or the reason why it is unusable. Fails only if the registry is unavailable.
    pub(crate) async fn load(self: &Arc<Self>, lookup: &Lookup) -> Result<(), String> {
        let key = |id| (id, Arc::clone(&lookup.subject));
        if !lookup.needs_subject || self.load_key(key(None)).await? {
            self.load_key(key(Some(lookup.id))).await?;
        }
        Ok(())
    }

    /// Fails if the registry is unavailable.
    pub(crate) async fn check(self: &Arc<Self>) -> Result<(), String> {
        self.load_key((Some(SchemaId::Number(0)), Arc::default()))
            .await
            .map(drop)
    }

    /// Returns true if the schema is usable.
    async fn load_key(self: &Arc<Self>, key: Key) -> Result<bool, String> {
        if let Some(one) = self.cache().get(&key)
            && (one.schema.is_ok() || clock::mono() < one.loaded_at + RETRY_AFTER)
        {
            return Ok(one.schema.is_ok());
        }
        let (registry, wanted) = (Arc::clone(self), key.clone());
        let schema =
            match task::compute(move || registry.compile(&registry.find(&wanted)?, false)).await {
                Ok(schema) => Ok(Arc::new(schema)),
                // A user may have no right to a subject that does not exist. The record's other lookups notice an outage.
                Err(Error::Unavailable(why) | Error::Denied(why)) if key.0.is_some() => {
                    return Err(why);
                }
                Err(error) => Err(error.to_string()),
            };
        let (mut cache, is_usable) = (self.cache(), schema.is_ok());
        // Binary data can look like any number of ids, and those must not displace real schemas.
        if cache.len() >= MAX_CACHED
            && let Some((oldest, _)) = cache
                .iter()
                .min_by_key(|(_, one)| (one.schema.is_ok(), one.loaded_at))
        {
            let oldest = oldest.clone();
            cache.remove(&oldest);
        }
        cache.insert(
            key,
            Cached {
                schema,
                loaded_at: clock::mono(),
            },
        );
        Ok(is_usable)
    }

    fn find(&self, (id, subject): &Key) -> Result<Value, Error> {
        let path = match id {
            None => return self.version(subject, "latest"),
            Some(SchemaId::Guid(id)) => return self.get(&format!("schemas/guids/{id}")),
            Some(SchemaId::Number(id)) => format!("schemas/ids/{id}"),
        };
        if subject.is_empty() {
            return self.get(&path);
        }
        match self.get(&format!("{path}?subject={}", web::percent_encode(subject))) {
            // A record's subject need not be named after its topic. Confluent's registry then uses the default context by itself.
            Err(Error::Missing(_)) => self.get(&path),
            Err(Error::Denied(_)) => self.get(&path).inspect(|_| {
                warn(&format!("the registry denies access to the subject {subject}, so {path} is read from the default context"));
            }),
            found => found,
        }
    }

    /// Returns true if the subject has a version. It blocks.
    pub(crate) fn has_subject(&self, subject: &str) -> Result<bool, String> {
        match self.version(subject, "latest") {
            Err(Error::Missing(_)) => Ok(false),
            Err(Error::Unavailable(why) | Error::Denied(why)) => Err(why),
            Ok(_) | Err(Error::Unusable(_)) => Ok(true),
        }
    }

    /// Returns the id, the number and the schema of a subject's version, by default the latest, to write with. It blocks.
    pub(super) fn schema_of(
        &self,
        subject: &str,
        version: Option<u32>,
    ) -> Result<(i32, Option<i64>, Schema), Error> {
        let version = version.map_or_else(
            || "latest".to_owned(),
            |number| format!("{number}?deleted=true"),
        );
        let found = self.version(subject, &version)?;
        check_rules(&found)?;
        let id = found["id"].as_i64().and_then(|id| id.try_into().ok());
        Ok((
            id.ok_or_else(|| self.unavailable("its response has no id"))?,
            found["version"].as_i64(),
            self.compile(&found, true)?,
        ))
    }

    fn version(&self, subject: &str, version: &str) -> Result<Value, Error> {
        self.get(&format!(
            "subjects/{}/versions/{version}",
            web::percent_encode(subject)
        ))
    }

    fn compile(&self, found: &Value, is_for_writing: bool) -> Result<Schema, Error> {
        let references = || {
            let mut all = Vec::new();
            self.read_references(found, &mut Vec::new(), &mut all)
                .map(|()| all)
        };
        let text = self.text(found)?;
        let schema = match found["schemaType"].as_str().unwrap_or("AVRO") {
            "AVRO" => Schema::avro(text, &references()?),
            "PROTOBUF" => Schema::protobuf(
                text,
                &Imports {
                    references: references()?,
                    paths: Vec::new(),
                },
            ),
            "JSON" if is_for_writing => Ok(Schema::json(text, references()?)),
            // Only validation needs the references.
            "JSON" => Ok(Schema::json(text, Vec::new())),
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
            // A reference is in the context of its schema, as in `:.shop:orders-value`, unless it names another.
            let parent = of["subject"]
                .as_str()
                .and_then(|parent| parent.strip_prefix(":.")?.split_once(':'));
            let subject = &match parent {
                Some((context, _)) if !subject.starts_with(":.") => {
                    format!(":.{context}:{subject}")
                }
                _ => subject.to_owned(),
            };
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
        for (name, value) in &self.headers {
            request = request.header(*name, value);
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
            404 if is_missing => {
                let route = path.split('?').next().unwrap_or(path);
                Err(Error::Missing(format!("the registry has no {route}")))
            }
            404 => Err(self.unavailable("it has no such route; check the URL's path")),
            401 | 403 => {
                let why = self
                    .unavailable("access denied; check basic.auth.user.info or bearer.auth.token");
                Err(Error::Denied(why.to_string()))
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

/// Fails if a serializer would apply a rule to each record, such as one that encrypts a field. Migration rules apply only to readers.
fn check_rules(found: &Value) -> Result<(), Error> {
    let sets = found["ruleSet"].as_object().into_iter().flatten();
    let sets = sets.filter(|(name, _)| *name != "migrationRules");
    let mut rules = sets.filter_map(|(_, rules)| rules.as_array()).flatten();
    match rules.find(|rule| rule["disabled"] != true && rule["mode"] != "READ") {
        None => Ok(()),
        Some(rule) => Err(Error::Unusable(format!(
            "its rule {} of the type {} cannot be applied here; write these records with a serializer that has the rule's executor",
            rule["name"], rule["type"]
        ))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_rules_for_writers_are_refused() {
        for (set, rule, is_refused) in [
            ("domainRules", json!({"mode": "WRITEREAD"}), true),
            ("domainRules", json!({"type": "CEL"}), true),
            ("encodingRules", json!({"mode": "WRITE"}), true),
            ("domainRules", json!({"mode": "READ"}), false),
            ("domainRules", json!({"disabled": true}), false),
            ("migrationRules", json!({"mode": "UPGRADE"}), false),
        ] {
            let checked = check_rules(&json!({"ruleSet": {set: [rule]}}));
            assert_eq!(checked.is_err(), is_refused, "{set} {rule}");
        }
    }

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
