//! Compares what a `read_committed` consumer gets from two logs.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use bytes::{Buf, Bytes};
use highwater_batches::{Committed, Record, Records};
use highwater_core::records::{Batch, check_stored};
use highwater_core::{ErrorCode, Offset};

use super::Mirror;
use super::cluster::{Cluster, Edge, Place};
use super::error::{Error, Kind, Result};
use super::source::headers;
use crate::mirror_retry;

const MAX_DECOMPRESSED: usize = 512 << 20;

/// The most keys that one pass tracks. With more, the keys are divided among several passes.
const MAX_KEYS: usize = 500_000;

#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Rules {
    pub(super) from: Offset,
    /// Either side may lack a record that a later one supersedes.
    pub(super) is_compacted: bool,
    pub(super) ignores_timestamps: bool,
    /// The copy's markers fill offsets, so none may stand where the original has a record.
    pub(super) is_way_back: bool,
}

/// The result of a comparison that found no difference.
#[derive(Clone, Copy, Default, Debug)]
pub struct Comparison {
    pub from: Offset,
    pub upto: Offset,
    pub equal_records: u64,
    /// The original's last stable offset.
    pub original_end: Offset,
}

/// Removes the first batch from fetched bytes, unless it is incomplete.
pub(super) fn take_batch(place: &Place, bytes: &mut Bytes) -> Result<Option<Batch>> {
    let Some((header, _)) = headers(bytes).next() else {
        return Ok(None);
    };
    let batch = check_stored(bytes).ok_or_else(|| {
        Error::fatal(format!(
            "the batch at offset {} of {place} is corrupt",
            header.base_offset
        ))
    })?;
    bytes.advance(header.len as usize);
    Ok(Some(batch))
}

pub(super) fn decode(place: &Place, batch: &Batch) -> Result<Vec<Record>> {
    let records = Records::of(batch, MAX_DECOMPRESSED).and_then(Iterator::collect);
    records.map_err(|why| {
        Error::fatal(format!(
            "cannot read offset {} of {place}: {why}",
            batch.header().base_offset
        ))
    })
}

/// Reads one log, with one fetch and one decoded batch in memory.
struct Reader<'a> {
    cluster: &'a mut Cluster,
    place: &'a Place,
    start: Offset,
    next: Offset,
    end: Offset,
    fetched: Bytes,
    committed: Committed,
    /// The rest of the current batch, the next one last. A marker has no record.
    entries: Vec<(Offset, Option<Record>)>,
}

impl<'a> Reader<'a> {
    async fn new(cluster: &'a mut Cluster, place: &'a Place, from: Offset) -> Result<Self> {
        let start = cluster.offset(place, Edge::Start).await?;
        let end = cluster.offset(place, Edge::Stable).await?;
        Ok(Self {
            cluster,
            place,
            start,
            next: from.max(start),
            end,
            fetched: Bytes::new(),
            committed: Committed::new(Vec::new()),
            entries: Vec::new(),
        })
    }

    /// Returns the offset of the next entry, or `Offset::MAX` at the end.
    async fn peek(&mut self) -> Result<Offset> {
        while self.entries.is_empty() && self.next < self.end {
            let Some(batch) = take_batch(self.place, &mut self.fetched)? else {
                let mut is_retry = false;
                mirror_retry!(
                    self.cluster.retry_timeout(),
                    self.fetch(std::mem::replace(&mut is_retry, true)).await
                )?;
                continue;
            };
            let header = batch.header();
            if self.committed.shows(&batch) && header.count > 0 {
                let records = decode(self.place, &batch)?
                    .into_iter()
                    .rev()
                    .filter(|record| record.offset >= self.next);
                self.entries = records
                    .map(|record| (record.offset, Some(record)))
                    .collect();
            } else if header.is_control() {
                self.entries.push((header.base_offset, None));
            }
            self.next = self.next.max(header.end_offset());
        }
        Ok(self.entries.last().map_or(Offset::MAX, |entry| entry.0))
    }

    fn take(&mut self, offset: Offset) -> Option<Option<Record>> {
        self.entries
            .pop_if(|entry| entry.0 == offset)
            .map(|entry| entry.1)
    }

    async fn record(&mut self) -> Result<Option<Record>> {
        while self.peek().await? < Offset::MAX {
            if let Some((_, Some(record))) = self.entries.pop() {
                return Ok(Some(record));
            }
        }
        Ok(None)
    }

    async fn fetch(&mut self, is_retry: bool) -> Result<()> {
        if is_retry {
            self.cluster.refresh().await?;
        }
        match self
            .cluster
            .fetch_one(self.place, self.next, Edge::Stable)
            .await
        {
            Ok(fetched) if headers(&fetched.batches).next().is_some() => {
                self.start = self.start.max(fetched.start);
                (self.fetched, self.committed) = (fetched.batches, Committed::new(fetched.aborted));
                return Ok(());
            }
            Err(error) if !error.is(ErrorCode::OffsetOutOfRange) => return Err(error),
            _ => {
                self.start = self
                    .start
                    .max(self.cluster.offset(self.place, Edge::Start).await?)
            }
        }
        if self.start <= self.next {
            return Err(Error::retriable(format!(
                "{} returns no records at offset {} of {}",
                self.cluster.role, self.next, self.place
            )));
        }
        self.next = self.start;
        Ok(())
    }
}

/// The keys whose latest record so far only one side has. A later record of the key explains that.
struct Unexplained {
    /// This pass tracks the keys whose hashes have this remainder and divisor.
    share: (u64, u64),
    values: BTreeMap<u64, (Offset, &'static str)>,
    /// The original's tombstones. The copy may have dropped one, but only together with the value.
    tombstones: BTreeMap<u64, Offset>,
}

impl Unexplained {
    fn key(&self, record: &Record) -> Option<u64> {
        let mut hasher = DefaultHasher::new();
        hasher.write(record.key.as_ref()?);
        Some(hasher.finish()).filter(|hash| hash % self.share.1 == self.share.0)
    }

    fn supersede(&mut self, record: &Record) {
        if let Some(key) = self.key(record) {
            self.values.remove(&key);
            self.tombstones.remove(&key);
        }
    }

    /// Reads on past the compared range, and fails if a key stays unexplained.
    async fn resolve<'a>(
        mut self,
        original: &mut Reader<'a>,
        copy: &mut Reader<'a>,
        rules: Rules,
    ) -> Result<()> {
        let place = original.place;
        for side in [&mut *original, &mut *copy] {
            side.end = side.cluster.offset(place, Edge::Stable).await?;
            while !self.values.is_empty()
                && let Some(record) = side.record().await?
            {
                self.supersede(&record);
            }
        }
        if !self.tombstones.is_empty() {
            let mut again = Reader::new(copy.cluster, place, rules.from).await?;
            while let Some(record) = again.record().await? {
                match self
                    .key(&record)
                    .and_then(|key| self.tombstones.get_key_value(&key))
                {
                    Some((&key, &deleted)) if record.offset < deleted && record.value.is_some() => {
                        _ = self.values.insert(key, (deleted, original.cluster.role))
                    }
                    Some((key, _)) => _ = self.values.remove(key),
                    None => {}
                }
            }
        }
        let start = original
            .cluster
            .offset(place, Edge::Start)
            .await?
            .max(copy.start);
        match self
            .values
            .into_values()
            .filter(|(offset, _)| *offset >= start)
            .min()
        {
            None => Ok(()),
            Some(_) if copy.end < original.end && !rules.is_way_back => Err(Error::retriable(
                format!("{place} is compacted, and its copy is too far behind for a comparison"),
            )),
            Some((offset, side)) => Err(differs(
                place,
                offset,
                &format!(
                    "only {side} has this record, and no later one replaces it; the copy may have missed a tombstone"
                ),
            )),
        }
    }
}

pub(super) fn differs(place: &Place, offset: Offset, why: &str) -> Error {
    Error::diverged(format!("{place} first differs at offset {offset}: {why}"))
}

/// Returns `None` if the pass has too many keys to track.
async fn pass(
    original: &mut Cluster,
    copy: &mut Cluster,
    place: &Place,
    rules: Rules,
    share: (u64, u64),
) -> Result<Option<Comparison>> {
    let mut original = Reader::new(original, place, rules.from).await?;
    let mut copy = Reader::new(copy, place, original.next).await?;
    original.next = copy.next;
    let mut result = Comparison {
        from: copy.next,
        upto: original.end.min(copy.end),
        equal_records: 0,
        original_end: original.end,
    };
    let mut keys = Unexplained {
        share,
        values: BTreeMap::new(),
        tombstones: BTreeMap::new(),
    };
    loop {
        let offset = original.peek().await?.min(copy.peek().await?);
        if offset >= result.upto {
            break;
        }
        let (record, is_original) = match (original.take(offset), copy.take(offset)) {
            (Some(Some(one)), Some(Some(mut other))) => {
                if rules.ignores_timestamps {
                    other.timestamp = one.timestamp;
                }
                if one != other {
                    return Err(differs(
                        place,
                        offset,
                        "the two sides have different records there",
                    ));
                }
                keys.supersede(&one);
                result.equal_records += 1;
                continue;
            }
            (Some(Some(_)), Some(None)) if rules.is_way_back => {
                return Err(differs(
                    place,
                    offset,
                    "a transaction marker has taken the record's offset",
                ));
            }
            _ if offset < original.start.max(copy.start) => continue,
            (Some(Some(record)), _) => (record, true),
            (_, Some(Some(record))) => (record, false),
            _ => continue,
        };
        let side = if is_original {
            original.cluster.role
        } else {
            copy.cluster.role
        };
        if !rules.is_compacted {
            // The copier aborts a transaction whose records the source has deleted meanwhile.
            original.start = original.cluster.offset(place, Edge::Start).await?;
            if offset >= original.start {
                return Err(differs(
                    place,
                    offset,
                    &format!("only {side} has a committed record there"),
                ));
            }
            continue;
        }
        keys.supersede(&record);
        match (keys.key(&record), &record.value) {
            (Some(key), Some(_)) => _ = keys.values.insert(key, (offset, side)),
            (Some(key), None) if is_original => _ = keys.tombstones.insert(key, offset),
            // Kafka's compaction drops a record without a key, and Highwater's keeps it.
            _ => {}
        }
        if keys.values.len() + keys.tombstones.len() > MAX_KEYS {
            return Ok(None);
        }
    }
    if !(keys.values.is_empty() && keys.tombstones.is_empty()) {
        Box::pin(keys.resolve(&mut original, &mut copy, rules)).await?;
    }
    Ok(Some(result))
}

/// Compares the offsets that both logs have. A difference is an error of the kind [`Kind::Diverged`].
pub(super) async fn compare(
    original: &mut Cluster,
    copy: &mut Cluster,
    place: &Place,
    rules: Rules,
) -> Result<Comparison> {
    let (mut shares, mut result, mut suspected) = (vec![(0, 1)], Comparison::default(), None);
    while let Some(share @ (remainder, divisor)) = shares.pop() {
        match Box::pin(pass(original, copy, place, rules, share)).await {
            Ok(Some(compared)) => result = compared,
            Ok(None) => {
                shares.extend([(remainder, divisor * 2), (remainder + divisor, divisor * 2)])
            }
            // Compaction during a pass can look like a difference, but not twice at the same offset.
            Err(error)
                if error.kind == Kind::Diverged
                    && rules.is_compacted
                    && suspected != Some(error.to_string()) =>
            {
                suspected = Some(error.to_string());
                shares.push(share);
            }
            Err(error) => return Err(error),
        }
    }
    Ok(result)
}

impl Mirror {
    /// Compares a mirror with its source.
    pub async fn verify(&mut self, place: &Place, is_compacted: bool) -> Result<Comparison> {
        compare(
            &mut self.source,
            &mut self.destination,
            place,
            Rules {
                is_compacted,
                ..Rules::default()
            },
        )
        .await
    }

    pub(super) async fn verify_compacted(&mut self, places: &[Place]) -> Result<()> {
        for place in places {
            self.verify(place, true).await?;
        }
        Ok(())
    }
}
