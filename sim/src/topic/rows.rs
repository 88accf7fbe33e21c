//! The records of the drawn topics. Each has its identity in a header, so that tombstones have one too.

use bytes::Bytes;
use highwater_batches::{Header, Record, Records, UNPACKED};
use highwater_core::Offset;
use highwater_core::invariant::history::Value;
use highwater_core::records::build::{self, Producer};
use highwater_core::records::{self, Batch, Compression, HEADER_LEN, TRANSACTIONAL};
use highwater_io_sim::clock;

use crate::library::draw;

/// The header with a record's earliest delivery time in a share group.
pub(crate) const TIME_HEADER: &str = "at";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Row {
    pub(crate) id: Value,
    pub(crate) key: u64,
    /// The length of the value. `None` is a tombstone.
    pub(crate) len: Option<usize>,
    pub(crate) timestamp: i64,
    pub(crate) deliver_at: Option<i64>,
}

/// Rows with their offsets, in the order in which they were read.
pub(crate) type Rows = Vec<(Offset, Row)>;

impl Row {
    /// Draws a row with a value of up to `max_bytes`.
    pub(crate) fn draw(id: Value, max_bytes: u64) -> Self {
        let now = clock::wall_ms();
        Self {
            id,
            // The keys move on, so that no later write hides a key that came back.
            key: id.number / 4 + draw::below(6),
            len: Some(draw::skewed(max_bytes) as usize),
            timestamp: now + draw::below(5) as i64,
            deliver_at: draw::percent(20).then(|| now + draw::pick(&[500, 4_000])),
        }
    }

    /// Returns true if the key matches the routing pattern `key.*`.
    pub(crate) fn is_routed(&self) -> bool {
        !self.key.is_multiple_of(6)
    }

    fn to_record(self) -> Record {
        let header = |name: &'static str, value: Bytes| Header {
            name: name.into(),
            value: Some(value),
        };
        let id = [self.id.producer, self.id.number]
            .map(u64::to_be_bytes)
            .concat();
        let mut headers = vec![header("id", id.into())];
        headers.extend(
            self.deliver_at
                .map(|at| header(TIME_HEADER, at.to_string().into())),
        );
        let prefix = if self.is_routed() { "key" } else { "not" };
        Record {
            offset: 0,
            timestamp: self.timestamp,
            key: Some(format!("{prefix}.{}", self.key).into()),
            value: self.len.map(|len| vec![self.id.number as u8; len].into()),
            headers,
        }
    }

    /// Returns `None` if no client of the seed can have written the record.
    pub(crate) fn parse(record: &Record) -> Option<Self> {
        let id = record.headers.first()?.value.as_ref()?;
        let id = Value {
            producer: u64::from_be_bytes(*id.first_chunk()?),
            number: u64::from_be_bytes(*id.last_chunk()?),
        };
        let is_intact = record
            .value
            .iter()
            .flatten()
            .all(|byte| *byte == id.number as u8);
        is_intact.then_some(Self {
            id,
            key: str::from_utf8(record.key.as_ref()?.get(4..)?)
                .ok()?
                .parse()
                .ok()?,
            len: record.value.as_ref().map(Bytes::len),
            timestamp: record.timestamp,
            deliver_at: Self::number_in(record, TIME_HEADER),
        })
    }

    /// Returns the decimal number in a record's header.
    pub(crate) fn number_in(record: &Record, name: &str) -> Option<i64> {
        let header = record.headers.iter().find(|header| header.name == name)?;
        str::from_utf8(header.value.as_ref()?).ok()?.parse().ok()
    }

    pub(crate) fn encode(
        rows: &[Self],
        by: Producer,
        codec: Compression,
        is_transactional: bool,
    ) -> Bytes {
        let bytes = highwater_batches::batch(
            &Vec::from_iter(rows.iter().map(|row| row.to_record())),
            by,
            codec,
        );
        if !is_transactional {
            return bytes;
        }
        let mut header = records::Header::parse(&bytes).expect("the batch was just built");
        header.attributes |= TRANSACTIONAL;
        build::with_header(&header, &bytes[HEADER_LEN..])
            .bytes()
            .clone()
    }

    /// Returns the rows of a data batch, or what is wrong with it.
    pub(crate) fn decode(batch: &Batch) -> Result<Rows, String> {
        let records = Records::of(batch, UNPACKED).map_err(|error| error.to_string())?;
        let rows = records.map(|record| {
            let record = record.map_err(|error| error.to_string())?;
            let row = Self::parse(&record).ok_or_else(|| format!("no client wrote {record:?}"))?;
            Ok((record.offset, row))
        });
        rows.collect()
    }
}
