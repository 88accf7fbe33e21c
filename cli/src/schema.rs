//! Converts keys and values between JSON text and Avro, Protobuf or JSON Schema. docs/schemas.md describes the forms.

mod avro;
mod decimal;
mod decoder;
mod encoder;
mod frame;
mod protobuf;
mod registry;

use std::path::Path;

use serde_json::value::RawValue;

use crate::text;
use avro::Avro;
use protobuf::Protobuf;

pub(crate) use decoder::{Decoded, Decoder};
pub(crate) use encoder::Encoder;
pub(crate) use frame::{Part, SchemaId};
pub(crate) use protobuf::files::serialized;
pub(crate) use registry::Registry;

pub(crate) const MAX_SCHEMA_BYTES: usize = 1 << 20;

/// Limits a key or value, both encoded and decoded.
const MAX_BYTES: usize = 16 << 20;

/// Without optimisation, the Avro decoder overflows a stack of 2 MiB at twice this depth.
const MAX_DEPTH: usize = 32;

/// The names and texts of the schemas that a schema refers to. Each comes after those that it needs.
type References = Vec<(String, String)>;

enum Schema {
    Avro(Box<Avro>),
    Protobuf(Protobuf),
    /// The data is JSON already, and is not validated.
    Json,
}

impl Schema {
    fn format(&self) -> &'static str {
        match self {
            Self::Avro(_) => "Avro",
            Self::Protobuf(_) => "Protobuf",
            Self::Json => "JSON Schema",
        }
    }

    /// Returns one line of JSON. `message` selects a message of a Protobuf file.
    fn decode(&self, message: &[usize], bytes: &[u8]) -> Result<String, String> {
        check_size(bytes.len())?;
        match self {
            Self::Avro(schema) => schema.decode(bytes),
            Self::Protobuf(schema) => schema.decode(message, bytes),
            // Valid JSON has line breaks only between its tokens.
            Self::Json => Ok(parse_json(bytes)?.get().replace(['\r', '\n'], " ")),
        }
    }

    /// Returns true if encoded data has a map with several entries, which the libraries write in any order.
    fn is_unordered(&self, message: &[usize], bytes: &[u8]) -> Result<bool, String> {
        match self {
            Self::Avro(schema) => schema.is_unordered(bytes),
            Self::Protobuf(schema) => schema.is_unordered(message, bytes),
            Self::Json => Ok(false),
        }
    }

    fn encode(&self, message: &[usize], text: &[u8]) -> Result<Vec<u8>, String> {
        check_size(text.len())?;
        let json = parse_json(text)?;
        match self {
            Self::Avro(schema) => schema.encode(json),
            Self::Protobuf(schema) => schema.encode(message, json.get()),
            Self::Json => Ok(json.get().into()),
        }
    }
}

/// A schema that the user has named.
pub(crate) struct Selected {
    schema: Schema,
    /// Empty unless the schema is Protobuf.
    message: Vec<usize>,
}

impl Selected {
    /// Reads `FILE` or `FILE#MESSAGE`.
    pub(crate) fn from_file(argument: &str) -> Result<Self, String> {
        let (name, message) = split_message(argument);
        let path = Path::new(name);
        let schema = match path
            .extension()
            .unwrap_or_default()
            .to_ascii_lowercase()
            .to_str()
        {
            Some("json") if is_json_schema(&text::read(path)?) => Ok(Schema::Json),
            Some("avsc" | "json") => {
                Avro::parse(&text::read(path)?, &[]).map(|schema| Schema::Avro(schema.into()))
            }
            Some("proto") => {
                Protobuf::parse(&text::read(path)?, Vec::new(), path.parent()).map(Schema::Protobuf)
            }
            _ => Err("the name must end in .avsc or .json for Avro, or in .proto".to_owned()),
        };
        schema
            .and_then(|schema| Self::new(schema, message))
            .map_err(|why| format!("{name}: {why}"))
    }

    fn new(schema: Schema, message: Option<&str>) -> Result<Self, String> {
        let message = match (&schema, message) {
            (Schema::Protobuf(file), name) => file.find(name)?,
            (_, None) => Vec::new(),
            (_, Some(name)) => return Err(format!("#{name} applies only to Protobuf")),
        };
        Ok(Self { schema, message })
    }
}

fn is_json_schema(text: &str) -> bool {
    serde_json::from_str::<serde_json::Value>(text)
        .is_ok_and(|json| json.get("$schema").is_some() || json["type"] == "object")
}

fn split_message(argument: &str) -> (&str, Option<&str>) {
    match argument.rsplit_once('#') {
        Some((name, message)) if !message.contains('/') => (name, Some(message)),
        _ => (argument, None),
    }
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
