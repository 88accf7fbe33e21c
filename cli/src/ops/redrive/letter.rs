//! The headers of a dead letter (KIP-1191).

use std::str::FromStr;

use highwater_batches::Record;
use highwater_client::mirror::headers;
use highwater_core::Offset;
use highwater_core::mirror::source_epoch;
use highwater_core::records::Header;
use highwater_core::wire::Uuid;

const PREFIX: &str = "__dlq.";

/// Where the original record was.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Source {
    pub(super) topic: String,
    /// Dead letters of Kafka and of releases before 0.3.0 have none.
    pub(super) topic_id: Option<Uuid>,
    pub(super) partition: i32,
    pub(super) offset: Offset,
}

/// Returns the value of `__dlq.errors.FIELD`. The last one counts, because a copy's own headers come first and may have these names.
fn field<'a>(letter: &'a Record, field: &str) -> Option<&'a str> {
    let name = format!("{PREFIX}errors.{field}");
    let header = letter.headers.iter().rfind(|header| header.name == name)?;
    std::str::from_utf8(header.value.as_ref()?).ok()
}

pub(super) fn group(letter: &Record) -> Option<&str> {
    field(letter, "group")
}

pub(super) fn source(letter: &Record) -> Result<Source, String> {
    fn parsed<T: FromStr>(letter: &Record, name: &str) -> Result<T, String> {
        let value = field(letter, name).filter(|text| !text.is_empty());
        value
            .and_then(|text| text.parse().ok())
            .ok_or_else(|| format!("its header {PREFIX}errors.{name} is missing or invalid"))
    }
    Ok(Source {
        topic: parsed(letter, "topic")?,
        topic_id: field(letter, "topic.id").and_then(Uuid::parse),
        partition: parsed(letter, "partition")?,
        offset: parsed(letter, "offset")?,
    })
}

/// Removes the topic id from the dead letters that a mirror or a restore has copied, because the copy of their topic has another id.
pub(super) fn forget_foreign_ids(letters: &mut [Record], batches: &[u8]) {
    // A broker writes dead letters without a producer id or a sequence number, so only their copies have this field.
    let is_copied = |header: &Header| !header.has_producer() && source_epoch(header).is_some();
    let copied = headers(batches).filter(|(header, _)| is_copied(header));
    let end = copied.last().map_or(0, |(header, _)| header.end_offset());
    let name = format!("{PREFIX}errors.topic.id");
    for letter in letters.iter_mut().filter(|letter| letter.offset < end) {
        letter.headers.retain(|header| header.name != name);
    }
}

/// Returns the original record without a timestamp, or `None` if the dead letter only names it.
pub(super) fn copy(letter: &Record) -> Option<Record> {
    let mut record = content(letter);
    record
        .headers
        .retain(|header| !header.name.starts_with(PREFIX.as_bytes()));
    (record != Record::default()).then_some(record)
}

/// Returns the key, the value and the headers of a record.
pub(super) fn content(record: &Record) -> Record {
    Record {
        key: record.key.clone(),
        value: record.value.clone(),
        headers: record.headers.clone(),
        ..Record::default()
    }
}
