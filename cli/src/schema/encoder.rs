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
        Ok(Self {
            part,
            selected: Selected::from_file(argument)?,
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
        if let Schema::Json = schema {
            warn(&format!(
                "records are not validated against the JSON Schema of {subject}"
            ));
        }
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
