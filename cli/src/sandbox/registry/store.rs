//! The schemas, subjects and settings of the sandbox's registry.

use std::collections::BTreeMap;

use highwater::http::StatusCode;
use serde_json::{Value, json};

use super::{Outcome, Rejection, invalid};
use crate::schema::{Identity, serialized};

pub(super) const NO_SUBJECT: Rejection<'_> =
    Rejection(StatusCode::NOT_FOUND, 40401, "no such subject");
pub(super) const NO_VERSION: Rejection<'_> =
    Rejection(StatusCode::NOT_FOUND, 40402, "no such version");
pub(super) const NO_SCHEMA: Rejection<'_> =
    Rejection(StatusCode::NOT_FOUND, 40403, "no such schema");
const IS_REFERENCED: Rejection<'_> = Rejection(
    StatusCode::UNPROCESSABLE_ENTITY,
    42206,
    "another schema refers to it",
);

struct Stored {
    identity: Identity,
    response: Value,
}

impl Stored {
    /// Returns true if only the spelling differs.
    fn is_like(&self, other: &Self) -> bool {
        self.identity.content == other.identity.content
            && self.response["references"] == other.response["references"]
    }
}

#[derive(Clone, Copy)]
struct Version {
    number: u32,
    /// An index of `schemas`.
    index: usize,
    is_deleted: bool,
}

#[derive(Default)]
pub(super) struct Store {
    /// A schema's id is its index plus one. It stays after a deletion, because records may name it.
    schemas: Vec<Stored>,
    subjects: BTreeMap<String, Vec<Version>>,
    /// The configs of the subjects, and the global one under the empty name.
    pub(super) configs: BTreeMap<String, Value>,
}

impl Store {
    pub(super) fn schema(&self, key: &str, value: &Value) -> Outcome {
        let mut responses = self.schemas.iter().map(|one| &one.response);
        responses
            .find(|one| one[key] == *value)
            .cloned()
            .ok_or(NO_SCHEMA)
    }

    /// Returns the versions of all subjects.
    pub(super) fn all(&self, with_deleted: bool) -> Vec<Value> {
        let versions = self
            .subjects
            .keys()
            .flat_map(|subject| self.versions(subject, with_deleted));
        versions.flatten().collect()
    }

    fn visible(&self, subject: &str, with_deleted: bool) -> Outcome<Vec<Version>> {
        let all = self.subjects.get(subject).into_iter().flatten().copied();
        let visible = Vec::from_iter(all.filter(|one| with_deleted || !one.is_deleted));
        Some(visible)
            .filter(|visible| !visible.is_empty())
            .ok_or(NO_SUBJECT)
    }

    fn describe(&self, subject: &str, version: Version) -> Value {
        let mut found = self.schemas[version.index].response.clone();
        found["subject"] = subject.into();
        found["version"] = version.number.into();
        found
    }

    pub(super) fn versions(&self, subject: &str, with_deleted: bool) -> Outcome<Vec<Value>> {
        Ok(self
            .visible(subject, with_deleted)?
            .into_iter()
            .map(|one| self.describe(subject, one))
            .collect())
    }

    fn find(&self, subject: &str, version: &str, with_deleted: bool) -> Outcome<Version> {
        let mut versions = self.visible(subject, with_deleted)?.into_iter();
        versions
            .rfind(|one| matches!(version, "latest" | "-1") || version.parse() == Ok(one.number))
            .ok_or(NO_VERSION)
    }

    pub(super) fn version(&self, subject: &str, version: &str, with_deleted: bool) -> Outcome {
        Ok(self.describe(subject, self.find(subject, version, with_deleted)?))
    }

    /// Returns the ids of the schemas that refer to a version.
    pub(super) fn referrers(&self, subject: &str, version: &Value) -> Vec<Value> {
        let is_it = |one: &Value| one["subject"] == subject && one["version"] == *version;
        let refers = |schema: &Value| {
            schema["references"]
                .as_array()
                .is_some_and(|all| all.iter().any(is_it))
        };
        self.all(false)
            .into_iter()
            .filter(refers)
            .map(|mut schema| schema["id"].take())
            .collect()
    }

    pub(super) fn look_up(&self, subject: &str, body: &Value, with_deleted: bool) -> Outcome {
        let wanted = self.parse(body)?;
        let versions = self.visible(subject, with_deleted)?.into_iter();
        let like = versions.filter(|one| self.schemas[one.index].is_like(&wanted));
        let best = like.max_by_key(|one| self.schemas[one.index].identity == wanted.identity);
        Ok(self.describe(subject, best.ok_or(NO_SCHEMA)?))
    }

    pub(super) fn register(&mut self, subject: &str, body: &Value) -> Outcome {
        let mut new = self.parse(body)?;
        // A spelling with other message indexes gets an id of its own.
        let known = self
            .schemas
            .iter()
            .position(|one| one.is_like(&new) && one.identity == new.identity);
        let index = known.unwrap_or_else(|| {
            let id = self.schemas.len() + 1;
            new.response["id"] = id.into();
            new.response["guid"] = format!("00000000-0000-4000-8000-{id:012x}").into();
            self.schemas.push(new);
            id - 1
        });
        let versions = self.subjects.entry(subject.to_owned()).or_default();
        let known = versions
            .iter()
            .copied()
            .find(|one| one.index == index && !one.is_deleted);
        let version = known.unwrap_or_else(|| {
            let number = versions.last().map_or(1, |last| last.number + 1);
            *versions.push_mut(Version {
                number,
                index,
                is_deleted: false,
            })
        });
        Ok(self.describe(subject, version))
    }

    /// Deletes one version or all, and returns their numbers. Unless that is permanent, `deleted=true` still finds them.
    pub(super) fn delete(
        &mut self,
        subject: &str,
        version: Option<&str>,
        is_permanent: bool,
    ) -> Outcome<Vec<u32>> {
        let chosen = match version {
            Some(version) => vec![self.find(subject, version, is_permanent)?],
            None => self.visible(subject, is_permanent)?,
        };
        let numbers = Vec::from_iter(chosen.iter().map(|one| one.number));
        if numbers
            .iter()
            .any(|number| !self.referrers(subject, &json!(number)).is_empty())
        {
            return Err(IS_REFERENCED);
        }
        self.subjects
            .entry(subject.to_owned())
            .or_default()
            .retain_mut(|one| {
                one.is_deleted |= numbers.contains(&one.number);
                !(is_permanent && numbers.contains(&one.number))
            });
        if version.is_none() {
            self.configs.remove(subject);
        }
        Ok(numbers)
    }

    fn parse(&self, body: &Value) -> Outcome<Stored> {
        let text = body["schema"]
            .as_str()
            .ok_or_else(|| invalid("the body must be JSON with the string \"schema\""))?;
        let format = body["schemaType"].as_str().unwrap_or("AVRO");
        let mut references = body["references"].as_array().cloned().unwrap_or_default();
        references.sort_by_key(|one| one["name"].to_string());
        for one in &mut references {
            let referenced = self
                .referenced(one, false)
                .map_err(|_| invalid("a reference is not registered"))?;
            one["version"] = referenced["version"].clone();
        }
        let response = json!({"schemaType": format, "schema": text, "references": references});
        let identity = Identity::of(format, text, self.imports(&response)?).map_err(invalid)?;
        Ok(Stored { identity, response })
    }

    fn referenced(&self, reference: &Value, with_deleted: bool) -> Outcome {
        self.version(
            reference["subject"].as_str().unwrap_or_default(),
            &reference["version"].to_string(),
            with_deleted,
        )
    }

    /// Returns the names and texts of all that a schema refers to, also indirectly.
    fn imports(&self, schema: &Value) -> Outcome<Vec<(String, String)>> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let (mut imports, mut pending) = (BTreeMap::new(), vec![schema.clone()]);
        while let Some(schema) = pending.pop() {
            for one in schema["references"].as_array().into_iter().flatten() {
                let import = self.referenced(one, true)?;
                if imports
                    .insert(text(&one["name"]), text(&import["schema"]))
                    .is_none()
                {
                    pending.push(import);
                }
            }
        }
        Ok(Vec::from_iter(imports))
    }

    /// Replaces `.proto` text in a response with its descriptor, which is the only form that some clients read.
    pub(super) fn serialize(&self, mut found: Value) -> Outcome {
        if found["schemaType"] == "PROTOBUF" {
            let descriptor = serialized(
                found["schema"].as_str().unwrap_or_default(),
                self.imports(&found)?,
            );
            found["schema"] = descriptor
                .map_err(|_| invalid("the Protobuf schema is invalid"))?
                .into();
        }
        Ok(found)
    }
}
