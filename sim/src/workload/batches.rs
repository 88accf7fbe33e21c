//! Batches of records whose values say who sent them.

use bytes::Bytes;
use highwater_batches::{Records, UNPACKED};
use highwater_core::Offset;
use highwater_core::invariant::history::Value;
use highwater_core::records::build::{self, NewRecord, Producer, batch};
use highwater_core::records::{Batch, check_stored};

use crate::library::draw;

/// Records, and where they were read.
pub(crate) type Found = Vec<(Offset, Value)>;

/// When each record of a batch is of: they are a millisecond apart.
fn dated(values: &[Value], wall_ms: i64) -> impl Iterator<Item = (Value, i64)> + '_ {
    values.iter().copied().zip(wall_ms..)
}

/// A batch of the records `numbers` of `value_of`, padded with up to `pad` bytes each.
pub(crate) fn build(values: &[Value], pad: u64, by: Producer, wall_ms: i64) -> Bytes {
    batch(&records(values, pad, wall_ms), by).bytes().clone()
}

/// The same, as part of a transaction.
pub(crate) fn transactional(values: &[Value], pad: u64, by: Producer, wall_ms: i64) -> Bytes {
    build::transactional(&records(values, pad, wall_ms), by)
        .bytes()
        .clone()
}

fn records(values: &[Value], pad: u64, wall_ms: i64) -> Vec<NewRecord> {
    dated(values, wall_ms)
        .map(|(value, timestamp)| {
            let mut bytes = Vec::with_capacity(16);
            bytes.extend_from_slice(&value.producer.to_be_bytes());
            bytes.extend_from_slice(&value.number.to_be_bytes());
            let pad = draw::skewed(pad) as usize;
            bytes.resize(16 + pad, value.number as u8);
            NewRecord {
                key: None,
                value: Some(bytes.into()),
                timestamp,
            }
        })
        .collect()
}

/// The records of the whole batches in `bytes`; a last one that is cut short is left out, as Kafka's clients do.
///
/// # Errors
/// What is wrong with the first batch that is not intact.
pub(crate) fn read(bytes: Bytes) -> Result<Found, String> {
    let mut records = Vec::new();
    for batch in split(bytes)? {
        let base = batch.header().base_offset;
        if batch.header().is_control() {
            continue;
        }
        let wrong = |why| format!("the batch at {base}: {why}");
        for record in Records::of(&batch, UNPACKED).map_err(wrong)? {
            let record = record.map_err(wrong)?;
            let value = record.value.and_then(|value| parse(&value));
            let value =
                value.ok_or_else(|| format!("{} was not written by a workload", record.offset))?;
            records.push((record.offset, value));
        }
    }
    Ok(records)
}

/// Splits `bytes` into its whole batches.
///
/// # Errors
/// As [`read`].
pub(crate) fn split(mut bytes: Bytes) -> Result<Vec<Batch>, String> {
    let mut batches = Vec::new();
    while let Some(len) = whole(&bytes) {
        let batch = check_stored(&bytes.split_to(len));
        batches.push(batch.ok_or_else(|| format!("a batch of {len} bytes is not intact"))?);
    }
    Ok(batches)
}

/// The length of the batch at the start of `bytes`, if all of it is there.
fn whole(bytes: &Bytes) -> Option<usize> {
    let len = i32::from_be_bytes(bytes.get(8..12)?.try_into().ok()?);
    // A length that makes no sense is left to the check.
    let len = usize::try_from(len).unwrap_or(0) + 12;
    (len <= bytes.len()).then_some(len)
}

fn parse(value: &[u8]) -> Option<Value> {
    let number = |at: usize| Some(u64::from_be_bytes(value.get(at..at + 8)?.try_into().ok()?));
    Some(Value {
        producer: number(0)?,
        number: number(8)?,
    })
}
