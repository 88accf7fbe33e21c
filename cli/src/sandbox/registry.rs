//! An in-memory schema registry, with the routes that serializers need. It does not check compatibility.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater::http::{self, Limits, Service, StatusCode};
use highwater_io_real::net;
use serde_json::{Value, json};

use crate::sandbox_api::{LIMITS, check_origin};
use crate::schema::{MAX_SCHEMA_BYTES, SchemaId};
use crate::web;

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// The status, the API's error code, and a message.
#[derive(PartialEq, Eq, Debug)]
struct Rejection<'a>(StatusCode, u16, &'a str);

type Outcome<T = Value> = Result<T, Rejection<'static>>;

const NO_ROUTE: Rejection<'_> = Rejection(
    StatusCode::NOT_FOUND,
    404,
    "the sandbox's registry has no such route",
);
const NO_SUBJECT: Rejection<'_> = Rejection(StatusCode::NOT_FOUND, 40401, "no such subject");
const NO_VERSION: Rejection<'_> = Rejection(StatusCode::NOT_FOUND, 40402, "no such version");
const NO_SCHEMA: Rejection<'_> = Rejection(StatusCode::NOT_FOUND, 40403, "no such schema");

#[derive(Default)]
struct Store {
    /// The responses for each schema. Its id is its index plus one.
    schemas: Vec<Value>,
    /// Indexes of `schemas` by their content, without the formatting of JSON.
    indexes: BTreeMap<String, usize>,
    /// Indexes of `schemas`, in the order of the versions.
    subjects: BTreeMap<String, Vec<usize>>,
}

impl Store {
    fn respond(&mut self, method: &str, path: &str, body: &[u8]) -> Outcome {
        let segments = path
            .trim_matches('/')
            .split('/')
            .map(|one| web::percent_decode(&one.replace('+', "%2B")));
        let segments: Vec<String> = segments.collect::<Option<_>>().ok_or(NO_ROUTE)?;
        match (
            method,
            &Vec::from_iter(segments.iter().map(String::as_str))[..],
        ) {
            ("GET", ["schemas", "ids", id]) => {
                self.schema("id", &id.parse::<u32>().map_err(|_| NO_SCHEMA)?.into())
            }
            ("GET", ["schemas", "guids", guid]) => self.schema("guid", &json!(guid)),
            ("GET", ["subjects"]) => Ok(self.subjects.keys().cloned().collect()),
            ("GET", ["subjects", subject, "versions"]) => {
                Ok((1..=self.versions(subject)?.len()).collect())
            }
            ("GET", ["subjects", subject, "versions", version]) => self.version(subject, version),
            ("POST", ["subjects", subject]) => self.look_up(subject, &self.parse(body)?.0),
            ("POST", ["subjects", subject, "versions"]) => self.register(subject, body),
            _ => Err(NO_ROUTE),
        }
    }

    /// Replaces `.proto` text in a response with its descriptor, which is the only form that some clients read.
    fn serialize(&self, mut found: Value) -> Outcome {
        if found["schemaType"] != "PROTOBUF" {
            return Ok(found);
        }
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let (mut imports, mut pending) = (BTreeMap::new(), vec![found.clone()]);
        while let Some(schema) = pending.pop() {
            for one in schema["references"].as_array().into_iter().flatten() {
                let import = self.version(&text(&one["subject"]), &one["version"].to_string())?;
                if imports
                    .insert(text(&one["name"]), text(&import["schema"]))
                    .is_none()
                {
                    pending.push(import);
                }
            }
        }
        let invalid = Rejection(
            StatusCode::UNPROCESSABLE_ENTITY,
            42201,
            "the Protobuf schema is invalid",
        );
        let descriptor =
            crate::schema::serialized(&text(&found["schema"]), Vec::from_iter(imports));
        found["schema"] = descriptor.map_err(|_| invalid)?.into();
        Ok(found)
    }

    fn schema(&self, key: &str, value: &Value) -> Outcome {
        self.schemas
            .iter()
            .find(|one| one[key] == *value)
            .cloned()
            .ok_or(NO_SCHEMA)
    }

    fn versions(&self, subject: &str) -> Outcome<&[usize]> {
        Ok(self.subjects.get(subject).ok_or(NO_SUBJECT)?)
    }

    fn version(&self, subject: &str, version: &str) -> Outcome {
        let versions = self.versions(subject)?;
        let version = match version {
            "latest" | "-1" => versions.len(),
            number => number.parse().map_err(|_| NO_VERSION)?,
        };
        let index = version
            .checked_sub(1)
            .and_then(|at| versions.get(at))
            .ok_or(NO_VERSION)?;
        let mut found = self.schemas[*index].clone();
        found["subject"] = subject.into();
        found["version"] = version.into();
        Ok(found)
    }

    fn look_up(&self, subject: &str, content: &str) -> Outcome {
        let index = self.indexes.get(content);
        let at = self
            .versions(subject)?
            .iter()
            .position(|one| Some(one) == index)
            .ok_or(NO_SCHEMA)?;
        self.version(subject, &(at + 1).to_string())
    }

    fn register(&mut self, subject: &str, body: &[u8]) -> Outcome {
        let (content, mut schema) = self.parse(body)?;
        let index = *self.indexes.entry(content.clone()).or_insert_with(|| {
            let id = self.schemas.len() + 1;
            schema["id"] = id.into();
            schema["guid"] = format!("00000000-0000-4000-8000-{id:012x}").into();
            self.schemas.push(schema);
            id - 1
        });
        let versions = self.subjects.entry(subject.to_owned()).or_default();
        if !versions.contains(&index) {
            versions.push(index);
        }
        self.look_up(subject, &content)
    }

    /// Returns the key for `indexes`, and the schema.
    fn parse(&self, body: &[u8]) -> Outcome<(String, Value)> {
        let invalid = |why| Rejection(StatusCode::UNPROCESSABLE_ENTITY, 42201, why);
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        let text = body["schema"]
            .as_str()
            .ok_or_else(|| invalid("the body must be JSON with the string \"schema\""))?;
        let format = body["schemaType"].as_str().unwrap_or("AVRO");
        let mut content: Value = match format {
            "AVRO" | "JSON" => {
                serde_json::from_str(text).map_err(|_| invalid("the schema is not JSON"))?
            }
            "PROTOBUF" => text.into(),
            _ => return Err(invalid("schemaType must be AVRO, JSON or PROTOBUF")),
        };
        // Avro has two spellings of a primitive type.
        if format == "AVRO" && content == json!({"type": content["type"]}) {
            content = content["type"].take();
        }
        let references = body["references"].as_array().cloned().unwrap_or_default();
        for one in &references {
            self.version(
                one["subject"].as_str().unwrap_or_default(),
                &one["version"].to_string(),
            )
            .map_err(|_| invalid("a reference is not registered"))?;
        }
        let schema = json!({"schemaType": format, "schema": text, "references": references});
        Ok((json!([format, content, references]).to_string(), schema))
    }
}

#[derive(Default)]
pub(crate) struct Registry(Mutex<Store>);

impl Registry {
    fn store(&self) -> MutexGuard<'_, Store> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn register(
        &self,
        subject: &str,
        format: &str,
        schema: &str,
    ) -> Result<(), &'static str> {
        let body = json!({"schemaType": format, "schema": schema}).to_string();
        self.store()
            .register(subject, body.as_bytes())
            .map(drop)
            .map_err(|Rejection(.., why)| why)
    }

    pub(crate) fn contains(&self, id: SchemaId) -> bool {
        let found = match id {
            SchemaId::Number(id) => self.store().schema("id", &id.into()),
            SchemaId::Guid(id) => self.store().schema("guid", &id.to_string().into()),
        };
        found.is_ok()
    }

    fn handle(&self, request: &http::Request) -> Outcome {
        check_origin(request).map_err(|why| Rejection(StatusCode::FORBIDDEN, 403, why))?;
        let too_large = Rejection(
            StatusCode::PAYLOAD_TOO_LARGE,
            413,
            "the schema is too large",
        );
        let body = request.body().as_ref().ok_or(too_large)?;
        let mut store = self.store();
        let found = store.respond(request.method().as_str(), request.uri().path(), body)?;
        let mut query = request.uri().query().unwrap_or_default().split('&');
        match query.any(|pair| pair == "format=serialized") {
            true => store.serialize(found),
            false => Ok(found),
        }
    }
}

impl Service for Registry {
    fn respond(
        &self,
        request: http::Request,
    ) -> Pin<Box<dyn Future<Output = http::Response> + Send + '_>> {
        Box::pin(async move { encode(self.handle(&request)) })
    }

    fn reject(&self, status: StatusCode, reason: &str) -> http::Response {
        encode(Err(Rejection(status, status.as_u16(), reason)))
    }
}

fn encode(outcome: Result<Value, Rejection<'_>>) -> http::Response {
    let (status, body) = match outcome {
        Ok(body) => (StatusCode::OK, body),
        Err(Rejection(status, code, message)) => {
            (status, json!({"error_code": code, "message": message}))
        }
    };
    http::response(status, CONTENT_TYPE, format!("{body}\n"))
}

/// Serves connections until the listener breaks, and returns that error.
pub(crate) async fn serve(listener: net::Listener, registry: Arc<Registry>) -> io::Error {
    let limits = Limits {
        max_body_bytes: MAX_SCHEMA_BYTES,
        ..LIMITS
    };
    http::serve(listener, None, limits, registry).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_has_one_id_and_a_version_in_each_subject() {
        let mut store = Store::default();
        let mut post = |path, schema: &str| {
            let found = store.respond(
                "POST",
                path,
                json!({"schema": schema}).to_string().as_bytes(),
            );
            found.map(|one| json!([one["id"], one["version"]]))
        };
        assert_eq!(post("/subjects/a", "[]"), Err(NO_SUBJECT));
        assert_eq!(post("/subjects/a/versions", "[]"), Ok(json!([1, 1])));
        assert_eq!(post("/subjects/a", "\"int\""), Err(NO_SCHEMA));
        assert_eq!(post("/subjects/a/versions", "\"int\""), Ok(json!([2, 2])));
        assert_eq!(post("/subjects/a", r#"{"type":"int"}"#), Ok(json!([2, 2])));
        assert_eq!(post("/subjects/a/versions", "[ ]"), Ok(json!([1, 1])));
        assert_eq!(
            post("/subjects/b%2Fc+/versions", "\"int\""),
            Ok(json!([2, 1]))
        );
        assert_eq!(post("/subjects/d/versions", "{").unwrap_err().1, 42201);
        assert_eq!(
            store.respond("GET", "/subjects", b""),
            Ok(json!(["a", "b/c+"]))
        );
        assert_eq!(store.version("a", "latest").unwrap()["id"], 2);
        assert_eq!(store.version("a", "0"), Err(NO_VERSION));
    }
}
