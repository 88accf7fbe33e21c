//! Prints records as text or JSON.

use highwater_batches::Record;

use super::Consume;
use super::template::Template;
use crate::out::{Failure, Out, warn};
use crate::record_json::document;

pub(super) struct Printer {
    out: Out,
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
            out,
            template: command
                .format
                .clone()
                .unwrap_or_else(|| Template::lines(command.key_separator.as_deref())),
            null: command.null_marker.clone().unwrap_or_default().into(),
            should_warn_of_tombstone: command.null_marker.is_none() && command.format.is_none(),
            buffer: Vec::new(),
        })
    }

    pub(super) fn print(
        &mut self,
        topic: &str,
        partition: i32,
        record: &Record,
    ) -> Result<(), Failure> {
        self.print_delivery(topic, partition, record, None)
    }

    /// Like [`Self::print`]. JSON also shows the delivery count of a share group's record.
    pub(super) fn print_delivery(
        &mut self,
        topic: &str,
        partition: i32,
        record: &Record,
        delivery_count: Option<i16>,
    ) -> Result<(), Failure> {
        if self.out.is_json() {
            let mut json = document(record);
            json.insert("topic".to_owned(), topic.into());
            json.insert("partition".to_owned(), partition.into());
            json.extend(delivery_count.map(|count| ("delivery_count".to_owned(), count.into())));
            return self.out.json(&json.into());
        }
        if record.value.is_none() && std::mem::take(&mut self.should_warn_of_tombstone) {
            warn(&format!(
                "{topic}-{partition} has a tombstone at offset {}, which is printed as an empty value; \
                 use --null-marker or --output json to tell them apart",
                record.offset
            ));
        }
        self.buffer.clear();
        self.template
            .render(&mut self.buffer, (topic, partition), record, &self.null);
        self.out.bytes(&self.buffer)
    }

    pub(super) fn flush(&mut self) -> Result<(), Failure> {
        self.out.flush()
    }
}
