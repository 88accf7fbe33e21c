//! Prints records as text or JSON.

use std::io::{self, Write};

use highwater_batches::Record;
use highwater_client::ConsumerRecord;
use highwater_io_real::task;
use serde_json::{Map, Value};

use super::Consume;
use super::template::Template;
use crate::out::{Failure, escape_json, warn};
use crate::record_json::document;
use crate::schema::{Decoded, Decoder, Part, SchemaId};

pub(super) struct Printer {
    is_json: bool,
    template: Template,
    null: Vec<u8>,
    decoder: Decoder,
    /// Set until the first tombstone, if the output would not distinguish it from an empty value.
    should_warn_of_tombstone: bool,
    buffer: Vec<u8>,
}

impl Printer {
    pub(super) fn new(command: &Consume) -> Result<Self, Failure> {
        let out = command.reach.out();
        if out.is_json() && command.format.is_some() {
            return Err(Failure::Said(
                "--format cannot be combined with --output json".to_owned(),
            ));
        }
        Ok(Self {
            is_json: out.is_json(),
            template: command
                .format
                .clone()
                .unwrap_or_else(|| Template::lines(command.key_separator.as_deref())),
            null: command.null_marker.clone().unwrap_or_default().into(),
            should_warn_of_tombstone: command.null_marker.is_none() && command.format.is_none(),
            decoder: command.decoder().map_err(Failure::Said)?,
            buffer: Vec::new(),
        })
    }

    pub(super) async fn check_registry(&self) -> Result<(), Failure> {
        self.decoder
            .load(SchemaId::Number(0))
            .await
            .map_err(Failure::Said)
    }

    /// Adds a record to the buffer. JSON also shows the delivery count of a share group's record.
    pub(super) async fn print(
        &mut self,
        read: ConsumerRecord,
        delivery_count: Option<i16>,
    ) -> Result<(), Failure> {
        let (topic, partition) = (read.topic.as_str(), read.partition);
        let record = &mut Record {
            offset: read.offset,
            timestamp: read.timestamp,
            key: read.key,
            value: read.value,
            headers: read.headers,
        };
        for id in self.decoder.ids(record) {
            self.decoder.load(id).await.map_err(Failure::Said)?;
        }
        let decoded = self.decoder.decode(record);
        if self.is_json {
            let mut json = document(record);
            json.insert("topic".to_owned(), topic.into());
            json.insert("partition".to_owned(), partition.into());
            json.extend(delivery_count.map(|count| ("delivery_count".to_owned(), count.into())));
            self.buffer
                .extend_from_slice(escape_json(&with_decoded(json, decoded)).as_bytes());
            self.buffer.push(b'\n');
            return Ok(());
        }
        for (part, result) in decoded {
            match result {
                Ok(decoded) => part.set(record, escape_json(&decoded.json).into_owned().into()),
                Err(why) => warn(&format!(
                    "{topic}-{partition}, offset {}: cannot decode the {}: {why}",
                    record.offset,
                    part.name()
                )),
            }
        }
        if record.value.is_none() && std::mem::take(&mut self.should_warn_of_tombstone) {
            warn(&format!(
                "{topic}-{partition} has a tombstone at offset {}, which is printed as an empty value; \
                 use --null-marker or --output json to tell them apart",
                record.offset
            ));
        }
        self.template
            .render(&mut self.buffer, (topic, partition), record, &self.null);
        Ok(())
    }

    pub(super) fn buffered_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// Writes the buffer on another thread, because a full pipe would otherwise stop the heartbeats.
    pub(super) async fn flush(&mut self) -> Result<(), Failure> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let bytes = std::mem::take(&mut self.buffer);
        let write = move || {
            let mut stdout = io::stdout().lock();
            stdout.write_all(&bytes)?;
            stdout.flush()
        };
        Ok(task::compute(write).await?)
    }
}

/// Returns the object as text. Decoded JSON is appended as it is, because parsing it could reorder fields and round numbers.
pub(crate) fn with_decoded(
    mut object: Map<String, Value>,
    decoded: Vec<(Part, Result<Decoded, String>)>,
) -> String {
    let mut members = String::new();
    for (part, result) in decoded {
        let name = part.name();
        match result {
            Ok(decoded) => members.extend([",\"", name, "_decoded\":", &decoded.json]),
            Err(why) => _ = object.insert(format!("{name}_error"), why.into()),
        }
    }
    let mut text = Value::from(object).to_string();
    text.insert_str(text.len() - 1, &members);
    text
}
