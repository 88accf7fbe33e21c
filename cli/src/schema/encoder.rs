//! Encodes the JSON text in a record's key or value.

use std::sync::Arc;

use highwater_batches::Record;

use super::{Part, Registry, Selected, frame, split_message};

pub(crate) struct Encoder {
    part: Part,
    selected: Arc<Selected>,
    /// Empty for a schema file, which has no id.
    prefix: Vec<u8>,
    /// The subject's version. A file has none.
    pub(crate) version: Option<i64>,
}

impl Encoder {
    pub(crate) fn from_file(part: Part, selected: Arc<Selected>) -> Result<Self, String> {
        selected.message()?;
        selected.schema.check_encodable()?;
        Ok(Self {
            part,
            selected,
            prefix: Vec::new(),
            version: None,
        })
    }

    /// Reads a version of `SUBJECT` or `SUBJECT#MESSAGE`, by default the latest. It blocks.
    pub(crate) fn from_subject(
        part: Part,
        registry: &Registry,
        argument: &str,
        version: Option<u32>,
    ) -> Result<Self, String> {
        let (subject, message) = split_message(argument);
        let read = || {
            let (id, version, schema) = registry
                .schema_of(subject, version)
                .map_err(|why| why.to_string())?;
            schema.check_encodable()?;
            let selected = Selected::new(schema, message)?;
            Ok(Self {
                part,
                prefix: frame::prefix(id, selected.message()?),
                selected: selected.into(),
                version,
            })
        };
        read().map_err(|why: String| format!("subject {subject}: {why}"))
    }

    /// Null stays null, so that a tombstone remains one.
    pub(crate) fn encode(&self, record: &mut Record) -> Result<(), String> {
        let Some(text) = self.part.of(record) else {
            return Ok(());
        };
        let (schema, message) = (&self.selected.schema, self.selected.message()?);
        let bytes = schema
            .encode(message, text, !self.prefix.is_empty())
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

#[cfg(test)]
mod tests {
    use super::super::{Imports, Schema};

    #[test]
    fn a_map_is_unordered_from_its_second_entry_on() {
        let avro = r#"{"type": "record", "name": "K", "fields": [{"name": "m", "type": {"type": "map", "values": "int"}}]}"#;
        let proto = r#"syntax = "proto3"; message K { map<string, int32> m = 1; }"#;
        for schema in [
            Schema::avro(avro, &Vec::new()).unwrap(),
            Schema::protobuf(proto, &Imports::default()).unwrap(),
        ] {
            for (json, expected) in [
                (r#"{"m": {"a": 1}}"#, false),
                (r#"{"m": {"a": 1, "b": 2}}"#, true),
            ] {
                let bytes = schema.encode(&[0], json.as_bytes(), false).unwrap();
                assert_eq!(schema.is_unordered(&[0], &bytes), Ok(expected));
            }
        }
    }
}
