//! Encodes the JSON text in a record's key or value.

use highwater_batches::Record;

use super::{Part, Registry, Schema, Selected, frame, split_message};
use crate::out::warn;

pub(crate) struct Encoder {
    part: Part,
    selected: Selected,
    /// Empty for a schema file, which has no id.
    prefix: Vec<u8>,
}

impl Encoder {
    pub(crate) fn from_file(part: Part, argument: &str) -> Result<Self, String> {
        let selected = Selected::from_file(argument)?;
        warn_if_unvalidated(&selected.schema, argument);
        Ok(Self {
            part,
            selected,
            prefix: Vec::new(),
        })
    }

    /// Reads the latest version of `SUBJECT` or `SUBJECT#MESSAGE`. It blocks.
    pub(crate) fn from_subject(
        part: Part,
        registry: &Registry,
        argument: &str,
    ) -> Result<Self, String> {
        let (subject, message) = split_message(argument);
        let (id, schema) = registry
            .latest(subject)
            .map_err(|why| format!("subject {subject}: {why}"))?;
        warn_if_unvalidated(&schema, subject);
        let selected =
            Selected::new(schema, message).map_err(|why| format!("subject {subject}: {why}"))?;
        Ok(Self {
            part,
            prefix: frame::prefix(id, &selected.message),
            selected,
        })
    }

    pub(crate) fn is_for_values(&self) -> bool {
        self.part == Part::Value
    }

    /// Null stays null, so that a tombstone remains one.
    pub(crate) fn encode(&self, record: &mut Record) -> Result<(), String> {
        let Some(text) = self.part.of(record) else {
            return Ok(());
        };
        let Selected { schema, message } = &self.selected;
        let bytes = schema
            .encode(message, text)
            .map_err(|why| format!("cannot encode the {}: {why}", self.part.name()))?;
        if self.part == Part::Key && schema.is_unordered(message, &bytes)? {
            return Err(
                "the key has a map with several entries, so equal keys could get different bytes"
                    .to_owned(),
            );
        }
        // A reader would prefer the header's id, and take the prefix for data.
        let header = self.part.header();
        if !self.prefix.is_empty() && record.headers.iter().any(|one| one.name == header) {
            return Err(format!("the header {header} names a schema too; remove it"));
        }
        self.part
            .set(record, [&*self.prefix, &bytes].concat().into());
        Ok(())
    }
}

fn warn_if_unvalidated(schema: &Schema, name: &str) {
    if let Schema::Json = schema {
        warn(&format!(
            "records are not validated against the JSON Schema of {name}"
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Avro, Protobuf};
    use super::*;

    #[test]
    fn a_map_is_unordered_from_its_second_entry_on() {
        let avro = r#"{"type": "record", "name": "K", "fields": [{"name": "m", "type": {"type": "map", "values": "int"}}]}"#;
        let proto = r#"syntax = "proto3"; message K { map<string, int32> m = 1; }"#;
        for schema in [
            Schema::Avro(Avro::parse(avro, &[]).unwrap().into()),
            Schema::Protobuf(Protobuf::parse(proto, Vec::new(), None).unwrap()),
        ] {
            for (json, expected) in [
                (r#"{"m": {"a": 1}}"#, false),
                (r#"{"m": {"a": 1, "b": 2}}"#, true),
            ] {
                let bytes = schema.encode(&[0], json.as_bytes()).unwrap();
                assert_eq!(schema.is_unordered(&[0], &bytes), Ok(expected));
            }
        }
    }
}
