//! Prints records as text or JSON.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use highwater_batches::Record;
use highwater_client::ConsumerRecord;
use highwater_io_real::task;

use super::Consume;
use super::front::KafkaFormat;
use super::pipe::{self, Pipe};
use super::template::Template;
use crate::out::{Failure, escape_json, warn};
use crate::record_json::document;
use crate::schema::{Decoder, Filter, Part, Parts};

pub(super) struct Printer {
    is_json: bool,
    template: Template,
    /// Takes precedence over the template.
    kafka_format: Option<Rc<KafkaFormat>>,
    null: Vec<u8>,
    /// By topic. Empty without schemas.
    decoders: BTreeMap<String, Decoder>,
    /// Each with whether any record has had its field, which is `None` before the first record.
    filters: Vec<(Filter, Option<bool>)>,
    /// Set until the first key that cannot be decoded, if keys are used. Usually the topic's keys then have no schema at all.
    should_warn_of_key: bool,
    /// Set until the first tombstone, if the output would not distinguish it from an empty value.
    should_warn_of_tombstone: bool,
    buffer: Vec<u8>,
    /// Where each record ends in `buffer`.
    ends: Vec<usize>,
    /// Set if a group's records go into a pipe.
    pipe: Option<Pipe>,
    /// False if a write can neither wait for a reader nor delay a heartbeat.
    needs_thread: bool,
}

impl Printer {
    pub(super) fn new(command: &Consume) -> Result<Self, Failure> {
        let out = command.reach.out();
        if out.is_json() && command.format.is_some() {
            return Err(Failure::Said(
                "--format cannot be combined with --output json".to_owned(),
            ));
        }
        let template = command
            .format
            .clone()
            .unwrap_or_else(|| Template::lines(command.key_separator.as_deref()));
        let decoder = command
            .schemas
            .decoder(&command.reach)
            .map_err(Failure::Said)?;
        let is_member = command.group.is_some() || command.share.is_some();
        Ok(Self {
            is_json: out.is_json(),
            should_warn_of_key: template.has_key()
                || command
                    .filters
                    .iter()
                    .any(|filter| filter.part == Part::Key),
            template,
            kafka_format: command.front.as_ref().map(|front| Rc::clone(&front.format)),
            null: command.null_marker.clone().unwrap_or_default().into(),
            should_warn_of_tombstone: command.null_marker.is_none() && command.format.is_none(),
            decoders: command
                .topics
                .iter()
                .filter(|_| decoder.has_schemas())
                .map(|topic| (topic.clone(), decoder.clone().for_topic(topic)))
                .collect(),
            filters: command
                .filters
                .iter()
                .map(|filter| (filter.clone(), None))
                .collect(),
            buffer: Vec::new(),
            ends: Vec::new(),
            pipe: Pipe::stdout().filter(|_| is_member),
            needs_thread: is_member || pipe::has_reader(&io::stdout()),
        })
    }

    pub(super) async fn check_registry(&self) -> Result<(), Failure> {
        match self
            .decoders
            .values()
            .find_map(|decoder| decoder.registry.as_ref())
        {
            Some(registry) => registry.check().await.map_err(Failure::Said),
            None => Ok(()),
        }
    }

    pub(super) fn warn_of_unseen_fields(&self) {
        for (filter, has_seen_field) in &self.filters {
            if *has_seen_field == Some(false) {
                warn(&filter.never_seen());
            }
        }
    }

    fn is_selected(&mut self, record: &Record, parts: &Parts) -> bool {
        let mut is_selected = true;
        for (filter, has_seen_field) in &mut self.filters {
            let matches = filter.matches(record, parts);
            *has_seen_field = Some(matches.is_some()).max(*has_seen_field);
            is_selected &= matches == Some(true);
        }
        is_selected
    }

    fn warn_of_errors(&mut self, (topic, partition): (&str, i32), offset: i64, parts: &Parts) {
        for (part, result) in &parts.0 {
            let Err(why) = result else { continue };
            let text = format!(
                "{topic}-{partition}, offset {offset}: cannot decode the {}: {why}",
                part.name()
            );
            if *part == Part::Value {
                warn(&text);
            } else if std::mem::take(&mut self.should_warn_of_key) {
                warn(&format!(
                    "{text}; further keys are not reported, and --key-format raw decodes none"
                ));
            }
        }
    }

    /// Adds a record to the buffer, and returns true, unless a filter rejects it. JSON also shows a share group's delivery count.
    pub(super) async fn print(
        &mut self,
        read: ConsumerRecord,
        delivery_count: Option<i16>,
    ) -> Result<bool, Failure> {
        let (topic, partition) = (read.topic.as_str(), read.partition);
        let record = &mut Record {
            offset: read.offset,
            timestamp: read.timestamp,
            key: read.key,
            value: read.value,
            headers: read.headers,
        };
        let parts = match self.decoders.get(topic) {
            Some(decoder) => decoder
                .load_and_decode(record)
                .await
                .map_err(Failure::Said)?,
            None => Parts::default(),
        };
        let is_selected = self.is_selected(record, &parts);
        // JSON has the errors of the records that it prints.
        if !self.is_json || !is_selected {
            self.warn_of_errors((topic, partition), record.offset, &parts);
        }
        if !is_selected {
            return Ok(false);
        }
        if self.is_json {
            let mut json = document(record);
            json.insert("topic".to_owned(), topic.into());
            json.insert("partition".to_owned(), partition.into());
            json.extend(delivery_count.map(|count| ("delivery_count".to_owned(), count.into())));
            self.buffer
                .extend_from_slice(escape_json(&parts.append_to(json)).as_bytes());
            self.buffer.push(b'\n');
            self.ends.push(self.buffer.len());
            return Ok(true);
        }
        if let Some(format) = &self.kafka_format {
            let line = format.render((topic, partition), record);
            self.buffer.extend(line.map_err(Failure::Said)?);
            self.ends.push(self.buffer.len());
            return Ok(true);
        }
        for (part, json) in parts.decoded() {
            part.set(record, escape_json(json).into_owned().into());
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
        self.ends.push(self.buffer.len());
        Ok(true)
    }

    pub(super) fn buffered_bytes(&self) -> usize {
        self.buffer.len()
    }

    pub(super) fn has_pipe(&self) -> bool {
        self.pipe.is_some()
    }

    /// Returns the most records to print before the next flush.
    pub(super) fn window(&self) -> u64 {
        self.pipe.as_ref().map_or(u64::MAX, Pipe::window)
    }

    /// Fails if a group's pipe has lost its reader.
    pub(super) fn check_open(&self) -> Result<(), Failure> {
        if self.has_pipe() && pipe::is_closed(&io::stdout(), Duration::ZERO)? {
            return Err(Failure::Closed);
        }
        Ok(())
    }

    /// Writes the buffer, usually on another thread, because a slow reader would otherwise stop the heartbeats.
    pub(super) async fn flush(&mut self) -> Flushed {
        if self.ends.is_empty() {
            return Flushed::default();
        }
        let mut bytes = std::mem::take(&mut self.buffer);
        let (ends, mut pipe) = (std::mem::take(&mut self.ends), self.pipe);
        let write = move || {
            let mut stdout = io::stdout().lock();
            let (written, undelivered) = match &mut pipe {
                Some(pipe) => {
                    let all = pipe.taken + ends.len() as u64;
                    let written = pipe.write(&mut stdout, &bytes, &ends);
                    (written, (all - pipe.taken) as usize)
                }
                None => {
                    let written = stdout.write_all(&bytes).and_then(|()| stdout.flush());
                    let undelivered = if written.is_ok() { 0 } else { ends.len() };
                    (written, undelivered)
                }
            };
            let failure = written.err().map(Failure::from);
            // The buffer is used again, because a new one would cost a page fault for every 4 KiB.
            bytes.clear();
            (
                bytes,
                pipe,
                Flushed {
                    undelivered,
                    failure,
                },
            )
        };
        let flushed;
        (self.buffer, self.pipe, flushed) = match self.needs_thread {
            true => task::compute(write).await,
            false => write(),
        };
        flushed
    }
}

#[derive(Default)]
#[must_use]
pub(super) struct Flushed {
    /// How many of the last records must not be committed or accepted. It is 0 without a failure.
    pub(super) undelivered: usize,
    pub(super) failure: Option<Failure>,
}
