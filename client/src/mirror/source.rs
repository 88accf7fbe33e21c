//! Reads the batches that continue a copy, after checking that the source still has what was copied.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::mirror::{COPIED_PRODUCER, MAX_HOLE};
use highwater_core::records::build::hole;
use highwater_core::records::{Header, crc};
use highwater_core::wire::generated::OffsetForLeaderEpochRequest;
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use highwater_core::{Epoch, ErrorCode, Offset, mutant};

use super::cluster::{Cluster, Edge, Named, Offsets, Place, Results, Row, by_topic};
use super::error::{Error, Result};
use super::fetch::Fetched;
use super::markers::abort;

/// The limit on a partition that is fetched a second time in one round, from its new log start.
const RESTART_BYTES: i32 = 128 << 10;

/// The position of the format version, which is the same in all message formats.
const MAGIC_AT: usize = 16;

/// Where a copy of a partition ends.
#[derive(Clone, Default, Debug)]
pub struct Position {
    /// A mirror's log start. A backup gives none, because it can copy a partition again instead of waiting for a deletion.
    pub start: Option<Offset>,
    pub end: Offset,
    /// The source's leader epoch of the last copied batch, and that batch's end.
    pub last: Option<(Epoch, Offset)>,
    /// A hash of that batch's header, unless compaction has changed it.
    pub fingerprint: Option<u32>,
    /// The first offset of each open transaction, by its producer id in the copy.
    pub open: BTreeMap<i64, Offset>,
    /// The leader epoch in which the source was last found to have `last`.
    pub checked_in: Option<Epoch>,
}

/// The batches that continue a copy.
#[derive(Debug)]
pub struct Chunk {
    /// Whole batches, perhaps with gaps between them.
    pub batches: Bytes,
    pub next: Position,
    pub start: Offset,
    pub high_watermark: Offset,
    /// Compaction has removed records here.
    pub is_compacted: bool,
    /// One of them may have been the tombstone of a record that was copied earlier.
    pub may_lack_tombstones: bool,
}

/// Returns the header and the bytes of each whole batch.
pub fn headers(mut bytes: &[u8]) -> impl Iterator<Item = (Header, &[u8])> {
    std::iter::from_fn(move || {
        let header = Header::parse(bytes).filter(|header| header.magic == 2)?;
        Some((header, bytes.split_off(..header.len as usize)?))
    })
}

/// Hashes the fields that are the same in a batch and in its copy. Backups store the result.
pub(super) fn fingerprint(header: &Header) -> Option<u32> {
    let fields = [
        header.base_offset,
        header.len.into(),
        header.max_timestamp,
        header.producer_id | COPIED_PRODUCER,
    ];
    (!header.may_be_compacted()).then(|| crc(fields.map(i64::to_be_bytes).as_flattened()))
}

fn diverged(place: &Place, why: String) -> Error {
    Error::diverged(format!(
        "the source has lost records of {place} that were already copied, as after an unclean election: {why}"
    ))
}

impl Cluster {
    /// Reads on from each position, and no further than its limit if it has one. Earlier rows are served first.
    pub async fn read(
        &mut self,
        mut rows: Vec<(Place, Position)>,
        limits: &Offsets,
    ) -> BTreeMap<Place, Result<Chunk>> {
        let failed = self.check_positions(&mut rows).await;
        let mut results =
            Results::from_iter(failed.into_iter().map(|(place, error)| (place, Err(error))));
        rows.retain(|(place, _)| !results.contains_key(place));
        let from = rows
            .iter()
            .map(|(place, position)| (place.clone(), position.end))
            .collect();
        let mut fetched = self.fetch_round(from).await;
        let is_outside = |result: &Result<Fetched>| {
            result
                .as_ref()
                .is_err_and(|error| error.is(ErrorCode::OffsetOutOfRange))
        };
        let outside = Vec::from_iter(
            fetched
                .iter()
                .filter(|(_, result)| is_outside(result))
                .map(|(place, _)| place.clone()),
        );
        let (mut starts, mut from) = (self.each_offset(&outside, Edge::Start).await, Vec::new());
        for (place, position) in &rows {
            match starts.remove(place) {
                None => {}
                Some(Ok(start)) if start > position.end => from.push((place.clone(), start)),
                Some(Ok(_)) => match self.offset(place, Edge::LogEnd).await {
                    Ok(end) if end < position.end => {
                        let why =
                            format!("it ends at offset {end}, and the copy at {}", position.end);
                        fetched.insert(place.clone(), Err(diverged(place, why)));
                    }
                    _ => {}
                },
                Some(Err(error)) => _ = fetched.insert(place.clone(), Err(error)),
            }
        }
        fetched.extend(self.fetch(from, Edge::HighWatermark, RESTART_BYTES).await);
        for (place, position) in rows {
            let limit = limits.get(&place).copied().unwrap_or(Offset::MAX);
            let chunk = match fetched.remove(&place).expect("each row has a result") {
                Ok(fetched) => self.chunk(&place, position, &fetched, limit).await,
                Err(error) => Err(error),
            };
            results.insert(place, chunk.map_err(retry_if_outside));
        }
        results
    }

    /// Checks with each new leader that its log has the last copied batch (KIP-320). Returns the partitions that may not be read.
    pub(super) async fn check_positions(
        &mut self,
        rows: &mut [(Place, Position)],
    ) -> BTreeMap<Place, Error> {
        mutant!(SourceDivergenceUnchecked => return BTreeMap::new());
        let unchecked = rows.iter().filter(|(place, position)| {
            position.checked_in != self.leader(place).map(|leader| leader.epoch)
        });
        let mut asked = Vec::from_iter(
            unchecked.filter_map(|(place, position)| Some((place.clone(), position.last?.0))),
        );
        asked.sort();
        let partition = |row: &Row<Epoch>| OffsetForLeaderPartition {
            partition: row.partition,
            current_leader_epoch: row.epoch,
            leader_epoch: row.value,
        };
        let build = |rows: &[Row<Epoch>], _| OffsetForLeaderEpochRequest {
            replica_id: -1,
            topics: by_topic(rows)
                .map(|rows| OffsetForLeaderTopic {
                    topic: rows[0].topic.clone(),
                    partitions: rows.iter().map(partition).collect(),
                })
                .collect(),
        };
        let mut ends = self
            .scatter(asked, None, build, |response| {
                let rows = response.topics.iter().flat_map(|topic| {
                    (topic.partitions.iter()).map(|row| {
                        (
                            Named::Name(topic.topic.clone()),
                            row.partition,
                            row.error_code,
                            row.end_offset,
                        )
                    })
                });
                (0, response.throttle_time_ms, rows.collect())
            })
            .await;
        let asked = rows.iter().filter(|(place, _)| ends.contains_key(place));
        let last_offsets = asked
            .filter_map(|(place, position)| Some((place.clone(), position.last?.1 - 1)))
            .collect();
        let mut found = self
            .peek(last_offsets, |_, bytes| Header::parse(bytes))
            .await;
        let mut failed = BTreeMap::new();
        for (place, position) in rows {
            let checked = (ends.remove(place).zip(found.remove(place)))
                .map_or(Ok(()), |(end, found)| {
                    self.check_last(place, position, end, found)
                });
            match checked {
                Ok(()) => position.checked_in = self.leader(place).map(|leader| leader.epoch),
                Err(error) => _ = failed.insert(place.clone(), error),
            }
        }
        failed
    }

    /// `epoch_end` is where the last copied epoch ends in the source, and `found` its first batch from the last copied offset on.
    fn check_last(
        &self,
        place: &Place,
        position: &Position,
        epoch_end: Result<Offset>,
        found: Result<Option<Header>>,
    ) -> Result<()> {
        let (Some((epoch, end)), epoch_end) = (position.last, epoch_end?) else {
            return Ok(());
        };
        if self.leader(place).is_none_or(|leader| leader.epoch < epoch) {
            return Err(Error::retriable(format!(
                "the source's leader epoch of {place} is below {epoch}, which was already copied; was the source restored?"
            )));
        }
        if (0..end).contains(&epoch_end) {
            return Err(diverged(
                place,
                format!(
                    "leader epoch {epoch} ends at offset {epoch_end} there, and at {end} in the copy"
                ),
            ));
        }
        let found = match found {
            Err(error) if error.is(ErrorCode::OffsetOutOfRange) => return Ok(()),
            found => found?.ok_or_else(|| {
                Error::retriable(format!(
                    "the source does not return offset {} of {place} yet",
                    end - 1
                ))
            })?,
        };
        // Compaction may have removed the batch. A source that was restored from old disks uses its epochs again.
        let is_other = found.leader_epoch != epoch
            || fingerprint(&found)
                .zip(position.fingerprint)
                .is_some_and(|(a, b)| a != b);
        match found.leader_epoch < epoch || found.base_offset < end && found.count > 0 && is_other {
            true => Err(diverged(
                place,
                format!("it has another batch at offset {}", end - 1),
            )),
            false => Ok(()),
        }
    }

    async fn chunk(
        &mut self,
        place: &Place,
        position: Position,
        fetched: &Fetched,
        limit: Offset,
    ) -> Result<Chunk> {
        let (from, mut next) = (position.end, position.clone());
        if let Some(magic @ 0..2) = fetched.batches.get(MAGIC_AT) {
            return Err(Error::fatal(format!(
                "{place} has records in message format v{magic} at offset {from}, which Highwater cannot store"
            )));
        }
        let (mut kept, mut gaps, mut kept_end) = (Vec::new(), Vec::new(), from);
        let mut is_prefix = true;
        for (header, bytes) in headers(&fetched.batches) {
            if header.base_offset >= limit {
                next.end = next.end.max(limit);
                break;
            }
            // The copy may end inside a batch that another replica of the source had already removed.
            let is_removed = header.count == 0 || header.base_offset < from;
            if header.count > 0
                && next.last.is_some_and(|(_, end)| header.base_offset < end)
                && header.end_offset() > from
            {
                return Err(diverged(
                    place,
                    format!(
                        "its batch at offset {} spans the copy's end {from}",
                        header.base_offset
                    ),
                ));
            }
            is_prefix &= !is_removed;
            next.end = next.end.max(header.end_offset());
            if is_removed {
                next.end = next.end.min(limit.max(from));
                continue;
            }
            gaps.extend((kept_end < header.base_offset).then_some(kept_end..header.base_offset));
            (kept_end, next.last) = (next.end, Some((header.leader_epoch, next.end)));
            kept.push((header, bytes));
        }
        next.fingerprint = kept
            .last()
            .map_or(next.fingerprint, |(header, _)| fingerprint(header));
        // The log start can lie inside a batch, so only a start with nothing to copy after it is a safe end.
        if fetched.start >= fetched.high_watermark.min(limit) {
            next.end = next.end.max(fetched.start.min(limit));
        }
        gaps.extend((kept_end < next.end).then_some(kept_end..next.end));
        let is_compacted = gaps.iter().any(|gap| gap.end > fetched.start)
            || kept
                .iter()
                .any(|(header, _)| header.count <= header.last_offset_delta);
        let Some(aborts) = self
            .place_aborts(place, &position, fetched, &kept, &gaps)
            .await?
        else {
            return Ok(Chunk {
                batches: Bytes::new(),
                next: position,
                start: fetched.start,
                high_watermark: fetched.high_watermark,
                is_compacted: false,
                may_lack_tombstones: false,
            });
        };
        let mut added = BTreeMap::new();
        for (offset, producer) in aborts {
            added.insert(offset, abort(producer, offset));
            next.open.remove(&producer);
        }
        let filled = added
            .last_key_value()
            .map_or(kept_end, |(offset, _)| kept_end.max(offset + 1));
        if filled < next.end {
            let first = filled.max(next.end - MAX_HOLE);
            added.insert(first, hole(first, next.end - 1, -1).bytes().clone());
        }
        for (header, _) in kept.iter().filter(|(header, _)| header.is_transactional()) {
            let producer = header.producer_id | COPIED_PRODUCER;
            match header.is_control() {
                true => _ = next.open.remove(&producer),
                false => _ = next.open.entry(producer).or_insert(header.base_offset),
            }
        }
        let batches = if is_prefix && added.is_empty() {
            fetched
                .batches
                .slice(..kept.iter().map(|(_, bytes)| bytes.len()).sum::<usize>())
        } else {
            for (header, bytes) in kept {
                added
                    .entry(header.base_offset)
                    .or_insert_with(|| fetched.batches.slice_ref(bytes));
            }
            Vec::from_iter(added.into_values()).concat().into()
        };
        Ok(Chunk {
            batches,
            next,
            start: fetched.start,
            high_watermark: fetched.high_watermark,
            is_compacted,
            may_lack_tombstones: is_compacted && from > fetched.start,
        })
    }
}

/// Makes OFFSET_OUT_OF_RANGE retriable, for a log whose start may have moved between two requests.
pub(super) fn retry_if_outside(error: Error) -> Error {
    match error.is(ErrorCode::OffsetOutOfRange) {
        true => Error::retriable(error.to_string()),
        false => error,
    }
}
