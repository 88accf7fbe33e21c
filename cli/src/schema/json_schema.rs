//! Validates JSON against a JSON Schema. A `$ref` reaches only the schemas that are passed in, never a file or a URL.

use std::cell::Cell;
use std::error::Error;
use std::sync::OnceLock;

use boon::{Compiler, Draft, SchemaIndex, Schemas, UrlLoader, ValidationError};
use serde_json::Value;

use super::{References, contain_panic};

/// The base of relative references in a schema without an `$id`.
const BASE: &str = "schema:///";

/// The validator recurses for each subschema at each level of a record, with up to this much stack in an unoptimised build.
const STACK_BYTES_PER_STEP: usize = 64 << 10;
const MAX_STACK_BYTES: usize = 1 << 30;
const LARGE_STACK_BYTES: usize = 256 << 20;

thread_local! {
    /// How much of this thread's stack the validator may use.
    static STACK_BYTES: Cell<usize> = const { Cell::new(1 << 20) };
}

/// Starts a thread for many records. On a smaller stack, most would each need a thread of their own.
pub(crate) fn spawn_encoding(work: impl FnOnce() + Send + 'static) -> std::io::Result<()> {
    let thread = std::thread::Builder::new().stack_size(LARGE_STACK_BYTES);
    let work = || {
        STACK_BYTES.set(LARGE_STACK_BYTES / 2);
        work();
    };
    thread.spawn(work).map(drop)
}

pub(super) struct JsonSchema {
    pub(super) title: Option<String>,
    text: String,
    references: References,
    /// Compiled at its first use, because decoding needs no valid schema.
    compiled: OnceLock<Result<(Schemas, SchemaIndex), String>>,
}

impl JsonSchema {
    pub(super) fn new(text: &str, references: References) -> Self {
        let json: Value = serde_json::from_str(text).unwrap_or_default();
        Self {
            title: json["title"].as_str().map(str::to_owned),
            text: text.to_owned(),
            references,
            compiled: OnceLock::new(),
        }
    }

    pub(super) fn compiled(&self) -> Result<&(Schemas, SchemaIndex), String> {
        let compiled = self
            .compiled
            .get_or_init(|| contain_panic(|| self.compile()));
        compiled.as_ref().map_err(|why| {
            format!("cannot validate records against the JSON Schema: {why:.500}; correct the schema, or write with your own serializer")
        })
    }

    fn compile(&self) -> Result<(Schemas, SchemaIndex), String> {
        let json = serde_json::from_str(&self.text).map_err(|error| error.to_string())?;
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        // Confluent's serializers assume this draft.
        compiler.set_default_draft(Draft::V7);
        compiler.use_loader(Box::new(Loader(self.references.clone())));
        let describe = |error| format!("{error:#}").replace(BASE, "").replace('\n', " ");
        compiler.add_resource(BASE, json).map_err(describe)?;
        let index = compiler.compile(BASE, &mut schemas).map_err(describe)?;
        Ok((schemas, index))
    }

    pub(super) fn validate(&self, text: &str) -> Result<(), String> {
        let (schemas, index) = self.compiled()?;
        let json = serde_json::from_str(text).map_err(|error| format!("invalid JSON: {error}"))?;
        let validate = || {
            let result = schemas.validate(&json, *index);
            result.map_err(|error| {
                format!("it violates the JSON Schema {:.500}", first_cause(&error))
            })
        };
        let stack_bytes = (levels(&json) * schemas.size() + 8).saturating_mul(STACK_BYTES_PER_STEP);
        if stack_bytes <= STACK_BYTES.get() {
            return validate();
        }
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().stack_size(stack_bytes.min(MAX_STACK_BYTES));
            let thread = thread
                .spawn_scoped(scope, validate)
                .map_err(|error| format!("cannot start the validator: {error}"))?;
            thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }
}

fn levels(json: &Value) -> usize {
    let below = match json {
        Value::Array(items) => items.iter().map(levels).max(),
        Value::Object(members) => members.values().map(levels).max(),
        _ => None,
    };
    1 + below.unwrap_or(0)
}

/// Describes the first violation. No single branch is to blame for a failed `anyOf` or `oneOf`.
fn first_cause(error: &ValidationError<'_, '_>) -> String {
    use boon::ErrorKind::{AllOf, Group, Reference, Schema};
    match (&error.kind, error.causes.first()) {
        (AllOf | Group | Reference { .. } | Schema { .. }, Some(cause)) => first_cause(cause),
        _ => format!("at '{}': {}", error.instance_location, error.kind),
    }
}

struct Loader(References);

impl UrlLoader for Loader {
    /// Finds a schema by its `$id`, or else by its name. A name is a relative path or a URL, so the longest common ending decides.
    fn load(&self, url: &str) -> Result<Value, Box<dyn Error>> {
        let path = percent_encoding::percent_decode_str(url).decode_utf8_lossy();
        let mut found = Vec::new();
        for (name, text) in &self.0 {
            let Ok(json) = serde_json::from_str::<Value>(text) else {
                continue;
            };
            if json["$id"].as_str().map(|id| id.trim_end_matches('#')) == Some(url) {
                return Ok(json);
            }
            let parts = name.rsplit('/').zip(path.rsplit('/'));
            let common = parts.take_while(|(one, other)| one == other).count();
            found.push(((common, common == name.split('/').count()), json));
        }
        found.sort_by_key(|one| one.0);
        match found.pop() {
            Some((best @ (1.., _), json)) if found.iter().all(|other| other.0 < best) => Ok(json),
            _ => Err("it must be exactly one of the registered references, or of the files in --schema-path".into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn validate(schema: &str, text: &str) -> Result<(), String> {
        let references = [
            ("types/id.json", r#"{"type": "integer"}"#),
            ("id.json", r#"{"type": "string"}"#),
        ];
        let references = references.map(|(name, text)| (name.to_owned(), text.to_owned()));
        JsonSchema::new(schema, references.into()).validate(text)
    }

    #[test]
    fn a_violation_is_named_with_its_place() {
        for base in ["", r#""$id": "https://example.com/order.json","#] {
            let schema = format!(
                r#"{{{base} "properties": {{"a": {{"$ref": "types/id.json"}}, "b": {{"$ref": "./id.json"}}}}}}"#
            );
            assert_eq!(validate(&schema, r#"{"a": 1, "b": "x"}"#), Ok(()));
            let why = validate(&schema, r#"{"a": "x"}"#).unwrap_err();
            assert_eq!(
                why,
                "it violates the JSON Schema at '/a': want integer, but got string"
            );
        }
    }

    #[test]
    fn a_reference_reads_no_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "{}").unwrap();
        let why = validate(
            &format!(r#"{{"$ref": "file://{}"}}"#, file.path().display()),
            "1",
        );
        assert!(why.unwrap_err().contains("registered references"));
    }

    #[test]
    fn recursion_ends() {
        assert!(validate(r##"{"$ref": "#"}"##, "1").is_err());
        let nested = |levels| "[".repeat(levels) + &"]".repeat(levels);
        assert_eq!(
            validate(r##"{"items": {"$ref": "#"}}"##, &nested(120)),
            Ok(())
        );
        assert!(validate(r##"{"items": {"$ref": "#"}}"##, &nested(10_000)).is_err());
    }
}
