//! Finds the schemas of a record, and decodes its key and value.

use std::sync::Arc;

use clap::ValueEnum;
use highwater_batches::Record;
use serde_json::{Map, Value};

use super::frame::{Frame, Part, SchemaId};
use super::{Lookup, Registry, Schema, Selected};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum KeyFormat {
    /// Those with a schema id. A key of 8 bytes may be a number, so it also needs the subject TOPIC-key.
    #[default]
    Auto,
    /// All that begin like a schema id.
    Schema,
    /// None.
    Raw,
}

/// The default decodes nothing. A schema file takes precedence over the registry.
#[derive(Clone, Default)]
pub(crate) struct Decoder {
    pub(crate) registry: Option<Arc<Registry>>,
    pub(crate) key: Option<Arc<Selected>>,
    pub(crate) value: Option<Arc<Selected>>,
    pub(crate) key_format: KeyFormat,
    /// The subjects of keys and values, which [`Decoder::for_topic`] sets.
    pub(crate) subjects: [Arc<str>; 2],
}

pub(crate) struct Decoded {
    /// One line.
    pub(crate) json: String,
    pub(super) format: &'static str,
    pub(super) type_name: Option<String>,
    pub(super) id: Option<SchemaId>,
}

/// A result for each part of a record that has a schema and is not null.
#[derive(Default)]
pub(crate) struct Parts(pub(crate) Vec<(Part, Result<Decoded, String>)>);

impl Parts {
    /// Returns the members that describe each part in a record's JSON, without the decoded data.
    pub(crate) fn describe(&self) -> Map<String, Value> {
        let mut members = Map::new();
        for (part, result) in &self.0 {
            let mut add = |name, value| members.insert(format!("{}_{name}", part.name()), value);
            let Decoded {
                format,
                type_name,
                id,
                ..
            } = match result {
                Ok(decoded) => decoded,
                Err(why) => {
                    add("error", why.as_str().into());
                    continue;
                }
            };
            add("format", (*format).into());
            type_name.as_deref().map(|name| add("type", name.into()));
            id.map(|id| match id {
                SchemaId::Number(id) => add("schema_id", id.into()),
                SchemaId::Guid(id) => add("schema_guid", id.to_string().into()),
            });
        }
        members
    }

    pub(crate) fn decoded(&self) -> impl Iterator<Item = (Part, &str)> {
        self.0
            .iter()
            .filter_map(|(part, result)| Some((*part, &*result.as_ref().ok()?.json)))
    }

    /// Adds the parts to a record's JSON. Decoded JSON is appended as text, because parsing it could reorder fields and round numbers.
    pub(crate) fn append_to(&self, mut object: Map<String, Value>) -> String {
        object.extend(self.describe());
        let mut text = Value::from(object).to_string();
        text.pop();
        for (part, json) in self.decoded() {
            text.extend([",\"", part.name(), "_decoded\":", json]);
        }
        text + "}"
    }
}

impl Decoder {
    pub(crate) fn for_topic(self, topic: &str) -> Self {
        Self {
            subjects: Part::BOTH.map(|part| part.subject(topic).into()),
            ..self
        }
    }

    pub(crate) fn has_schemas(&self) -> bool {
        self.registry.is_some() || self.key.is_some() || self.value.is_some()
    }

    pub(crate) fn file(&self, part: Part) -> Option<&Arc<Selected>> {
        match part {
            Part::Key => self.key.as_ref(),
            Part::Value => self.value.as_ref(),
        }
    }

    /// Returns the frame of a part that the registry is to decode.
    fn lookup<'a>(&self, record: &'a Record, part: Part) -> Option<(Frame<'a>, Lookup)> {
        let format = if part == Part::Key {
            self.key_format
        } else {
            KeyFormat::Schema
        };
        if self.registry.is_none() || self.file(part).is_some() || format == KeyFormat::Raw {
            return None;
        }
        let frame = Frame::of(record, part)?;
        let lookup = Lookup {
            id: frame.id,
            subject: Arc::clone(&self.subjects[part as usize]),
            needs_subject: format == KeyFormat::Auto
                && !frame.is_in_header()
                && part.of(record)?.len() == size_of::<i64>(),
        };
        Some((frame, lookup))
    }

    /// Returns what the registry must load before the record is decoded.
    pub(crate) fn lookups(&self, record: &Record) -> impl Iterator<Item = (Part, Lookup)> {
        Part::BOTH
            .into_iter()
            .filter_map(|part| Some((part, self.lookup(record, part)?.1)))
    }

    /// Fails only if the registry is unavailable.
    pub(crate) async fn load_and_decode(&self, record: &Record) -> Result<Parts, String> {
        if let Some(registry) = &self.registry {
            for (_, lookup) in self.lookups(record) {
                registry.load(&lookup).await?;
            }
        }
        Ok(self.decode(record))
    }

    pub(crate) fn decode(&self, record: &Record) -> Parts {
        let decode = |part| {
            let result = match self.file(part) {
                Some(file) => with_file(file, part.of(record)?, Frame::of(record, part)),
                None => {
                    let (frame, lookup) = self.lookup(record, part)?;
                    let schema = self.registry.as_ref()?.cached(&lookup);
                    schema
                        .and_then(|schema| framed(&schema, &frame))
                        .map_err(|why| format!("{}: {why}", frame.id))
                }
            };
            // A library's error can quote the whole record.
            Some((part, result.map_err(|why| format!("{why:.500}"))))
        };
        Parts(Part::BOTH.into_iter().filter_map(decode).collect())
    }
}

fn framed(schema: &Schema, frame: &Frame<'_>) -> Result<Decoded, String> {
    let (message, payload) = frame.split(matches!(schema, Schema::Protobuf(_)))?;
    schema.decode(&message, payload, Some(frame.id))
}

fn with_file(file: &Selected, bytes: &[u8], frame: Option<Frame<'_>>) -> Result<Decoded, String> {
    let whole = || file.schema.decode(file.message()?, bytes, None);
    match frame {
        None => whole(),
        Some(frame) if matches!(file.schema, Schema::Protobuf(_)) => {
            with_protobuf_file(file, &frame)
        }
        Some(frame) if frame.is_in_header() => framed(&file.schema, &frame),
        // Avro data can begin like a frame, so both readings are tried.
        Some(frame) => match (whole(), framed(&file.schema, &frame)) {
            (Ok(_), Ok(_)) => {
                Err("it is valid both with and without a schema id at its start".to_owned())
            }
            (whole, payload) => whole.or(payload),
        },
    }
}

/// The frame's indexes refer to the registered file. Where the local one disagrees, the record's message is unknown.
fn with_protobuf_file(file: &Selected, frame: &Frame<'_>) -> Result<Decoded, String> {
    const CURE: &str =
        "use a file with all registered messages in their order, or --schema-registry";
    let (indexes, payload) = frame.split(true)?;
    let decoded = file.schema.decode(&indexes, payload, Some(frame.id));
    let decoded = decoded.map_err(|why| format!("{why:.300}; {CURE}"))?;
    if file.is_message_named && file.message()? != indexes {
        return Err(format!(
            "its message indexes name {}; leave out #MESSAGE, and {CURE}",
            decoded.type_name.unwrap_or_default()
        ));
    }
    Ok(decoded)
}

#[cfg(test)]
mod tests {
    use super::super::{Imports, contain_panic, frame};
    use super::*;

    #[test]
    fn a_file_never_shows_a_record_as_another_message() {
        let text = "message Paid { optional int32 n = 1; } message Refunded { optional int32 n = 1; } message Note { optional string s = 2; }";
        let type_of = |name, index, payload: &[u8]| {
            let imports = Imports {
                paths: vec![".".into()],
                ..Imports::default()
            };
            let file = Selected::new(Schema::protobuf(text, &imports).unwrap(), name).unwrap();
            let record = Record {
                value: Some([&frame::prefix(7, &[index]), payload].concat().into()),
                ..Record::default()
            };
            let members = Decoder {
                value: Some(file.into()),
                ..Decoder::default()
            }
            .decode(&record)
            .describe();
            assert!(members.get("value_schema_id").is_none_or(|id| id == 7));
            members
                .get("value_type")
                .or_else(|| members.get("value_error"))
                .unwrap()
                .as_str()
                .unwrap()
                .to_owned()
        };
        assert_eq!(type_of(None, 1, &[8, 1]), "Refunded");
        assert!(type_of(Some("Paid"), 1, &[8, 1]).contains("indexes name Refunded"));
        assert_eq!(type_of(Some("Paid"), 0, &[8, 1]), "Paid");
        assert!(type_of(Some("Paid"), 2, &[8, 1]).ends_with("--schema-registry"));
        assert!(type_of(Some("Paid"), 9, &[8, 1]).contains("no message at [9]"));
    }

    #[test]
    fn a_panic_becomes_an_error() {
        assert!(contain_panic::<()>(|| panic!("in a library")).is_err());
    }
}
