//! Prints records as text or JSON.

use std::io::{self, Write};

use highwater_batches::Record;
use highwater_client::ConsumerRecord;
use highwater_io_real::task;
use serde_json::Value;

use super::Consume;
use super::template::Template;
use crate::out::{Failure, escape_json, warn};
use crate::record_json::document;

pub(super) struct Printer {
    is_json: bool,
    template: Template,
    null: Vec<u8>,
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
            buffer: Vec::new(),
        })
    }

    /// Adds a record to the buffer. JSON also shows the delivery count of a share group's record.
    pub(super) fn print(&mut self, read: ConsumerRecord, delivery_count: Option<i16>) {
        let (topic, partition) = (read.topic.as_str(), read.partition);
        let record = &Record {
            offset: read.offset,
            timestamp: read.timestamp,
            key: read.key,
            value: read.value,
            headers: read.headers,
        };
        if self.is_json {
            let mut json = document(record);
            json.insert("topic".to_owned(), topic.into());
            json.insert("partition".to_owned(), partition.into());
            json.extend(delivery_count.map(|count| ("delivery_count".to_owned(), count.into())));
            self.buffer
                .extend_from_slice(escape_json(&Value::from(json).to_string()).as_bytes());
            return self.buffer.push(b'\n');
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
