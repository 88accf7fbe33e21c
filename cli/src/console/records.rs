//! The views of records: browsing, following and searching are all one bounded scan that returns a cursor.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use highwater::http::StatusCode;
use highwater_client::{Client, Header, Record, When};
use highwater_core::Offset;
use serde_json::{Value, json};

use super::api::{ApiError, Outcome, PAGE_ROWS, Params, position};
use super::cursor::Cursor;
use super::routes::{Call, State};
use super::scan::Scan;
use super::schemas::Decoding;
use super::search::Needle;
use crate::ops::topics;
use crate::out::warn;
use crate::position::{Position, resolve};
use crate::schema::Filter;
use crate::{record_json, units};

const DEFAULT_BUDGET: u64 = 16 << 20;
const MAX_BUDGET: u64 = 256 << 20;

/// How much of a key, of a value and of all headers is sent: in a list, and for one record.
pub(super) const LISTED_BYTES: usize = 4 << 10;
const SINGLE_BYTES: usize = 1 << 20;

/// What a header counts for besides its bytes, so that empty ones are bounded too.
const HEADER_OVERHEAD: usize = 64;

/// Returns at most `max` bytes, and does not split a character of text.
fn clip(bytes: &Bytes, max: usize) -> Bytes {
    let end = std::str::from_utf8(bytes).map_or(max, |text| text.floor_char_boundary(max));
    bytes.slice(..end.min(bytes.len()))
}

/// Returns the record as `consume --output json` does, shortened, with the sizes of the whole.
pub(super) fn render(partition: i32, record: &Record, max: usize) -> Value {
    let mut left = max;
    let headers = record.headers.iter().map_while(|header| {
        left = left.checked_sub(HEADER_OVERHEAD)?;
        let name = clip(&header.name, left);
        let value = header
            .value
            .as_ref()
            .map(|value| clip(value, left - name.len()));
        left -= name.len() + value.as_ref().map_or(0, Bytes::len);
        Some(Header { name, value })
    });
    let shown = Record {
        key: record.key.as_ref().map(|key| clip(key, max)),
        value: record.value.as_ref().map(|value| clip(value, max)),
        headers: headers.collect(),
        ..*record
    };
    let mut document = Value::from(record_json::document(&shown));
    document["partition"] = partition.into();
    document["value_bytes"] = json!(record.value.as_ref().map(Bytes::len));
    document["is_shortened"] = json!(shown != *record);
    document
}

fn budget(params: &Params) -> Result<u64, ApiError> {
    let budget = params
        .get("budget")
        .map(units::size)
        .transpose()
        .map_err(ApiError::invalid)?;
    let budget =
        Some(budget.unwrap_or(DEFAULT_BUDGET)).filter(|budget| (1..=MAX_BUDGET).contains(budget));
    budget.ok_or_else(|| {
        ApiError::invalid(format!(
            "the budget must be from 1 byte to {} MiB",
            MAX_BUDGET >> 20
        ))
    })
}

fn filter(params: &Params) -> Result<Option<Filter>, ApiError> {
    params
        .get("where")
        .map(Filter::parse)
        .transpose()
        .map_err(ApiError::invalid)
}

/// Returns the log start and the last stable offset of each chosen partition whose leader responds, and how many offsets open
/// transactions hide.
async fn readable(
    client: &mut Client,
    params: &Params,
    cursor: &mut Cursor,
) -> Result<(BTreeMap<i32, Range<Offset>>, i64), ApiError> {
    let topic = params.required("topic")?;
    let described = client.topic(topic, false).await?;
    cursor.bind(described.topic_id)?;
    let (count, online) = match params.parsed("partition")? {
        Some(chosen) => (1, client.partitions(topic, &[chosen]).await?),
        None => {
            let partitions = described.partitions;
            let online = partitions.iter().filter(|one| !topics::is_offline(one));
            (
                partitions.len(),
                online.map(|one| one.partition_index).collect(),
            )
        }
    };
    let starts = client.offsets_at_hand(topic, &online, When::Start).await;
    // In this order, new records do not count as hidden.
    let written = client.offsets_at_hand(topic, &online, When::End).await;
    let ends = client.offsets_at_hand(topic, &online, When::Stable).await;
    let hidden = ends
        .iter()
        .filter_map(|(partition, end)| written.get(partition)?.checked_sub(*end));
    let hidden = hidden
        .filter(|count| *count > 0)
        .fold(0, i64::saturating_add);
    let log = |(partition, end)| Some((partition, *starts.get(&partition)?..end));
    let logs = BTreeMap::from_iter(ends.into_iter().filter_map(log));
    if logs.len() < count {
        let missing = count - logs.len();
        warn(&format!(
            "{missing} of {count} partitions are not shown, because their leaders do not respond"
        ));
    }
    Ok((logs, hidden))
}

/// Without `from` and `cursor`, a search starts at the log start, and browsing shows the newest records.
/// With a cursor and `from=end`, it shows the newest records after the cursor, so that following never falls behind.
pub(super) async fn read(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let (topic, budget, needle) = (
        params.required("topic")?,
        budget(params)?,
        params.get("search").and_then(Needle::new),
    );
    let filter = filter(params)?;
    let from = params.get("from").map(position).transpose()?;
    let cursor = Cursor::of(params)?;
    let keeps_newest = needle.is_none()
        && filter.is_none()
        && from == cursor.as_ref().map(|_| Position::When(When::End));
    let permit = state.scans.try_acquire();
    let _permit = permit.map_err(|_| ApiError::busy("searches in progress"))?;
    let (is_continued, mut cursor) = (
        cursor.is_some() || from.is_some(),
        cursor.unwrap_or_default(),
    );
    let (logs, hidden) = readable(client, params, &mut cursor).await?;
    // A partition may have been offline during the earlier requests.
    let new = Vec::from_iter(
        logs.keys()
            .copied()
            .filter(|partition| !cursor.offsets.contains_key(partition)),
    );
    if let Some(from) = from.filter(|_| !new.is_empty()) {
        let resolved = resolve(client, topic, &new, from).await?;
        cursor.offsets.extend(resolved);
    }
    let has_earlier = (logs.iter()).any(|(one, log)| cursor.offsets.get(one) > Some(&log.start));
    let earlier = has_earlier.then(|| cursor.to_string());
    let mut has_skipped = false;
    let ranges = logs.into_iter().map(|(partition, Range { start, end })| {
        let next = cursor
            .offsets
            .get(&partition)
            .copied()
            .unwrap_or(0)
            .max(start);
        let newest = if keeps_newest {
            end.saturating_sub(PAGE_ROWS as Offset)
        } else {
            0
        };
        has_skipped |= is_continued && newest > next;
        (partition, next.max(newest)..end)
    });
    let decoding = state.connector.schemas.decoding(topic);
    let mut scan = list_scan(ranges.collect(), budget, &decoding);
    (scan.keeps_newest, scan.needle, scan.filter) =
        (keeps_newest, needle.as_ref(), filter.as_ref());
    scan.bounds.clone_from(&cursor.bounds);
    let stopped = scan.run(client, topic).await?;
    // A partition without a leader keeps its place in the cursor.
    let starts = scan.ranges.iter().map(|(one, range)| (*one, range.start));
    cursor.offsets.extend(starts);
    let passed = scan.tally().records as usize;
    let mut page = page(scan, cursor, hidden, stopped);
    let has_skipped = has_skipped || is_continued && keeps_newest && passed > PAGE_ROWS;
    page["has_skipped"] = has_skipped.into();
    // For `read_older`, after a first request.
    page["earlier_cursor"] = json!(earlier);
    Ok(page)
}

/// Returns the newest records before the cursor, or before the log end. They are in the same order as those of [`read`].
pub(super) async fn read_older(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let (topic, budget) = (params.required("topic")?, budget(params)?);
    let (needle, filter) = (params.get("search").and_then(Needle::new), filter(params)?);
    let mut cursor = Cursor::of(params)?.unwrap_or_default();
    let permit = state.scans.try_acquire();
    let _permit = permit.map_err(|_| ApiError::busy("searches in progress"))?;
    let (mut ranges, hidden) = readable(client, params, &mut cursor).await?;
    for (partition, range) in &mut ranges {
        range.end = cursor
            .offsets
            .get(partition)
            .map_or(range.end, |end| range.end.min(*end));
    }
    let decoding = state.connector.schemas.decoding(topic);
    let mut scan = list_scan(ranges, budget, &decoding);
    (scan.needle, scan.filter) = (needle.as_ref(), filter.as_ref());
    scan.bounds.clone_from(&cursor.bounds);
    let stopped = scan.run_backwards(client, topic).await?;
    let ends = scan.ranges.iter().map(|(one, range)| (*one, range.end));
    cursor.offsets.extend(ends);
    Ok(page(scan, cursor, hidden, stopped))
}

fn list_scan(
    ranges: BTreeMap<i32, Range<Offset>>,
    budget: u64,
    decoding: &Decoding,
) -> Scan<'_, Value> {
    let mut scan = Scan::new(ranges, budget, |partition, record| {
        decoding.annotate(
            render(partition, record, LISTED_BYTES),
            record,
            LISTED_BYTES,
        )
    });
    scan.decoding = Some(decoding);
    scan
}

fn page(scan: Scan<'_, Value>, mut cursor: Cursor, hidden: i64, stopped: Option<&str>) -> Value {
    let tally = scan.tally();
    if let Some(filter) = scan
        .filter
        .filter(|_| tally.records > 0 && !scan.has_seen_field)
    {
        warn(&filter.never_seen());
    }
    cursor.bounds.extend(&scan.bounds);
    let left = scan
        .ranges
        .values()
        .map(|range| range.end.saturating_sub(range.start).max(0));
    let left = left.fold(0, i64::saturating_add);
    json!({
        "records": scan.into_found(),
        "cursor": cursor.to_string(),
        "offsets_left": left,
        "offsets_uncommitted": hidden,
        "stopped": stopped,
        "scanned_bytes": tally.bytes,
        "scanned_records": tally.records,
    })
}

pub(super) async fn one(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let (partition, record) = find(state, client, params).await?;
    let decoding = state.connector.schemas.decoding(params.required("topic")?);
    decoding.load_for(&record).await;
    Ok(decoding.annotate(
        render(partition, &record, SINGLE_BYTES),
        &record,
        SINGLE_BYTES,
    ))
}

/// Returns the record that the parameters `topic`, `partition` and `offset` name, with its partition.
pub(super) async fn find(
    state: &State,
    client: &mut Client,
    params: &Params,
) -> Result<(i32, Record), ApiError> {
    let topic = params.required("topic")?;
    let (Some(partition), Some(offset @ 0..)) = (
        params.parsed("partition")?,
        params.parsed::<Offset>("offset")?,
    ) else {
        return Err(ApiError::invalid(
            "a record needs a partition and an offset",
        ));
    };
    let permit = state.scans.try_acquire();
    let _permit = permit.map_err(|_| ApiError::busy("searches in progress"))?;
    client.partitions(topic, &[partition]).await?;
    let ends = client.offsets(topic, &[partition], When::Stable).await?;
    let ranges = ends
        .into_iter()
        .map(|(partition, end)| (partition, offset..end.min(offset.saturating_add(1))));
    let mut scan = Scan::new(ranges.collect(), MAX_BUDGET, |partition, record| {
        (partition, record.clone())
    });
    let (stopped, warnings) = crate::out::collect_warnings(scan.run(client, topic)).await;
    stopped?;
    let missing = || {
        let why = warnings.first().map_or(
            "it is not written or committed yet, was compacted away, or is a transaction marker",
            String::as_str,
        );
        ApiError::new(
            StatusCode::NOT_FOUND,
            format!("{topic}-{partition} has no record at offset {offset}: {why}"),
        )
    };
    scan.into_found().pop().ok_or_else(missing)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_record_is_shortened_and_text_stays_text() {
        let record = Record {
            value: Some("é".repeat(LISTED_BYTES).into()),
            headers: vec![
                Header {
                    name: Bytes::new(),
                    value: None
                };
                10_000
            ],
            ..Record::default()
        };
        let shown = render(0, &record, 1001);
        assert_eq!(shown["value"], "é".repeat(500));
        assert_eq!(shown["value_bytes"], 2 * LISTED_BYTES);
        assert_eq!(
            shown["headers"].as_array().unwrap().len(),
            1001 / HEADER_OVERHEAD
        );
        assert_eq!(shown["is_shortened"], true);
        assert_eq!(render(0, &record, SINGLE_BYTES)["is_shortened"], false);
    }
}
