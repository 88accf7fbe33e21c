//! Converts keys and values between JSON text and Avro, Protobuf or JSON Schema. docs/schemas.md describes the forms.

mod avro;
mod decimal;
mod decoder;
mod encoder;
mod file;
mod filter;
mod frame;
mod json;
mod json_schema;
mod options;
mod protobuf;
mod registry;

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value;
use serde_json::value::RawValue;

use avro::Avro;
use json_schema::JsonSchema;
use protobuf::Protobuf;
use protobuf::files::{self, Imports};

pub(crate) use decoder::{Decoded, Decoder, KeyFormat, Parts};
pub(crate) use encoder::Encoder;
pub(crate) use files::serialized;
pub(crate) use filter::Filter;
pub(crate) use frame::{Part, SchemaId};
pub(crate) use json_schema::spawn_encoding;
pub(crate) use options::{DecodeOptions, SearchPath};
pub(crate) use registry::{Lookup, Registry};

pub(crate) const MAX_SCHEMA_BYTES: usize = 1 << 20;

/// Limits a key or value, both encoded and decoded.
const MAX_BYTES: usize = 16 << 20;

/// Limits what the libraries encode and compile, because they need much stack for each level.
const MAX_DEPTH: usize = 32;

/// The names and texts of the schemas that a schema refers to.
type References = Vec<(String, String)>;

enum Schema {
    Avro(Box<Avro>),
    Protobuf(Protobuf),
    Json(Box<JsonSchema>),
}

impl Schema {
    fn avro(text: &str, others: &References) -> Result<Self, String> {
        contain_panic(|| Ok(Self::Avro(Avro::parse(text, others)?.into())))
    }

    fn protobuf(text: &str, imports: &Imports) -> Result<Self, String> {
        contain_panic(|| Protobuf::parse(text, imports).map(Self::Protobuf))
    }

    fn json(text: &str, references: References) -> Self {
        Self::Json(JsonSchema::new(text, references).into())
    }

    /// Fails if no record can be encoded.
    fn check_encodable(&self) -> Result<(), String> {
        match self {
            Self::Json(schema) => schema.compiled().map(drop),
            _ => Ok(()),
        }
    }

    /// `message` selects a message of a Protobuf file, and `id` is the record's own.
    fn decode(
        &self,
        message: &[usize],
        bytes: &[u8],
        id: Option<SchemaId>,
    ) -> Result<Decoded, String> {
        check_size(bytes.len())?;
        let (format, (json, type_name)) = contain_panic(|| {
            Ok(match self {
                Self::Avro(schema) => ("Avro", schema.decode(bytes, id.is_some())?),
                Self::Protobuf(schema) => (
                    "Protobuf",
                    schema
                        .decode(message, bytes)
                        .map(|(json, name)| (json, Some(name)))?,
                ),
                // Valid JSON has line breaks only between its tokens.
                Self::Json(schema) => (
                    "JSON Schema",
                    (
                        parse_json(bytes)?.get().replace(['\r', '\n'], " "),
                        schema.title.clone(),
                    ),
                ),
            })
        })?;
        Ok(Decoded {
            json,
            format,
            type_name,
            id,
        })
    }

    /// Returns true if encoded data has a map with several entries, which the libraries write in any order.
    fn is_unordered(&self, message: &[usize], bytes: &[u8]) -> Result<bool, String> {
        contain_panic(|| match self {
            Self::Avro(schema) => schema.is_unordered(bytes),
            Self::Protobuf(schema) => schema.is_unordered(message, bytes),
            Self::Json(_) => Ok(false),
        })
    }

    fn encode(&self, message: &[usize], text: &[u8], has_id: bool) -> Result<Vec<u8>, String> {
        check_size(text.len())?;
        let json = parse_json(text)?;
        contain_panic(|| match self {
            Self::Json(schema) => schema.validate(json.get()).map(|()| json.get().into()),
            // A map or a Struct would take it for an ordinary entry.
            _ if json.get().contains(json::RAW) => Err(
                "it has a raw field (@base64); copy such a record with --input json and no schema"
                    .to_owned(),
            ),
            Self::Avro(schema) => schema.encode(json, has_id),
            Self::Protobuf(schema) => schema.encode(message, json.get()),
        })
    }
}

/// What a registry compares to find a schema.
#[derive(PartialEq, Eq)]
pub(crate) struct Identity {
    /// Equal for all spellings of a schema.
    pub(crate) content: String,
    /// The spellings of a Protobuf schema can differ in their message indexes.
    uncounted_entries: Vec<String>,
}

impl Identity {
    /// A schema that cannot be compiled equals only itself.
    pub(crate) fn of(
        format: &str,
        text: &str,
        references: References,
    ) -> Result<Self, &'static str> {
        let json = || serde_json::from_str::<Value>(text).map_err(|_| "the schema is not JSON");
        let protobuf = || {
            Ok((
                files::canonical(text, references)?,
                files::uncounted_entries(text),
            ))
        };
        let (content, uncounted_entries) = match format {
            "AVRO" => (
                Avro::canonical(text).or_else(|_| json())?.to_string(),
                Vec::new(),
            ),
            "JSON" => (json()?.to_string(), Vec::new()),
            "PROTOBUF" => contain_panic(protobuf).unwrap_or_else(|_| (text.to_owned(), Vec::new())),
            _ => return Err("schemaType must be AVRO, JSON or PROTOBUF"),
        };
        Ok(Self {
            content: format!("{format} {content}"),
            uncounted_entries,
        })
    }
}

/// A schema that the user has named.
pub(crate) struct Selected {
    schema: Schema,
    /// Empty unless the schema is Protobuf. It is an error if the user has named none of several messages.
    message: Result<Vec<usize>, String>,
    is_message_named: bool,
}

impl Selected {
    fn new(schema: Schema, name: Option<&str>) -> Result<Self, String> {
        let message = match (&schema, name) {
            (Schema::Protobuf(file), None) if file.has_several_messages() => file.find(None),
            (Schema::Protobuf(file), name) => Ok(file.find(name)?),
            (_, None) => Ok(Vec::new()),
            (_, Some(name)) => return Err(format!("#{name} applies only to Protobuf")),
        };
        Ok(Self {
            schema,
            message,
            is_message_named: name.is_some(),
        })
    }

    fn message(&self) -> Result<&[usize], String> {
        self.message.as_deref().map_err(String::clone)
    }
}

fn split_message(argument: &str) -> (&str, Option<&str>) {
    match argument.rsplit_once('#') {
        Some((name, message)) if !message.contains('/') => (name, Some(message)),
        _ => (argument, None),
    }
}

/// Turns a library's panic on a schema or a record into an error of that schema or record.
fn contain_panic<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(work))
        .unwrap_or_else(|_| Err("a schema library failed with an internal error".to_owned()))
}

/// Keeps the numbers as text, so that none is rounded.
fn parse_json(bytes: &[u8]) -> Result<&RawValue, String> {
    serde_json::from_slice(bytes).map_err(|error| format!("invalid JSON: {error}"))
}

fn check_size(bytes: usize) -> Result<(), String> {
    if bytes > MAX_BYTES {
        return Err(format!("it takes more than {} MiB", MAX_BYTES >> 20));
    }
    Ok(())
}

fn check_depth(depth: usize) -> Result<(), String> {
    if depth > MAX_DEPTH {
        return Err(format!("it is nested deeper than {MAX_DEPTH} levels"));
    }
    Ok(())
}
