//! What compaction keeps: of each key the latest record. [`Keys`] learns where that is, and [`Rewrite`] makes of old segments a new
//! one without the others. Neither reads nor writes: whoever drives them does.
//!
//! The rules are Kafka's (`cleanup.policy=compact`, KIP-534), but for two. Where whole batches go, an empty one takes their place, so
//! that a log has no gaps. And a record without a key is kept: nothing can supersede it.

use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasherDefault, Hasher};

use bytes::{Bytes, BytesMut};
use highwater_core::log::{Compaction, PassOver, Segment, Source};
use highwater_core::mutant;
use highwater_core::records::build::{hole, with_header};
use highwater_core::records::{
    Batch, Compression, DELETE_HORIZON, DELETIONS_DROPPED, Header, check_stored,
};
use highwater_core::{Epoch, Offset, SegmentId};
use siphasher::sip128::{Hasher128, SipHasher13};

use crate::UNPACKED;
use crate::records::{Records, Stored, Unreadable, packed};

/// Offsets that a segment, or a batch, may span.
const SPAN: Offset = i32::MAX as Offset;

/// Bytes that a key takes, whatever its length: a hash, an offset, and room to grow.
const KEY_BYTES: usize = 48;

/// The offset of the latest record of each key, as far as there is room. Keys are known by 128 bits that nobody can forge who does not
/// know the secret.
#[derive(Debug)]
pub struct Keys {
    hasher: SipHasher13,
    latest: HashMap<u128, Offset, BuildHasherDefault<Hashed>>,
    most: usize,
    aborted: PassOver,
    max_decompressed_bytes: usize,
}

impl Keys {
    /// Knows no key yet, and takes at most `bytes` for them.
    pub fn new(plan: &Compaction, secret: &[u8; 16], bytes: usize) -> Self {
        Self {
            hasher: SipHasher13::new_with_key(secret),
            latest: HashMap::default(),
            most: (bytes / KEY_BYTES).max(1),
            aborted: PassOver::new(plan.aborted.clone()),
            max_decompressed_bytes: UNPACKED,
        }
    }

    /// Reads batches that decompress to up to this size, here and in the [`Rewrite`].
    pub fn with_max_decompressed_bytes(self, max_decompressed_bytes: usize) -> Self {
        Self {
            max_decompressed_bytes,
            ..self
        }
    }

    /// Takes in the keys of a batch, which follows those before it. False if there was not room for all: then nothing later may be
    /// taken in. What cannot be read has no keys, and what does not count supersedes nothing.
    pub fn learn(&mut self, batch: &Batch) -> bool {
        let header = batch.header();
        let is_aborted = self.aborted.is_aborted(header);
        mutant!(CompactByAborted => is_aborted = false);
        if is_aborted || header.is_control() {
            return true;
        }
        let records = Records::of(batch, self.max_decompressed_bytes).into_iter();
        for record in records.flat_map(Records::stored).map_while(Result::ok) {
            if let Some(key) = &record.key {
                let key = self.hash(key);
                if self.latest.len() >= self.most && !self.latest.contains_key(&key) {
                    return false;
                }
                self.latest.insert(key, record.offset);
            }
        }
        true
    }

    /// True if a later record has its key.
    fn supersede(&self, record: &Stored) -> bool {
        let latest = record.key.as_ref().map(|key| self.hash(key));
        let latest = latest.and_then(|key| self.latest.get(&key));
        latest.is_some_and(|&latest| {
            let is_superseded = latest > record.offset;
            mutant!(CompactLatest => is_superseded = latest >= record.offset);
            is_superseded
        })
    }

    fn hash(&self, key: &[u8]) -> u128 {
        let mut hasher = self.hasher;
        hasher.write(key);
        hasher.finish128().as_u128()
    }
}

/// Takes what is hashed already.
#[derive(Default, Debug)]
struct Hashed(u64);

impl Hasher for Hashed {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.0 = self.0.rotate_left(8) ^ u64::from(byte);
        }
    }

    fn write_u128(&mut self, hash: u128) {
        self.0 = hash as u64;
    }
}

/// Which segments are put together: as many as fit one, in order, of those that hold something below `upto`.
pub fn groups(plan: &Compaction, upto: Offset) -> Vec<&[Source]> {
    let end = plan.sources.partition_point(|source| source.id.base < upto);
    let mut rest = &plan.sources[..end];
    let mut groups = Vec::new();
    while let [first, ..] = rest {
        let mut size = 0;
        let fits = |source: &&Source| {
            size += source.size;
            let spans = source.end - first.id.base;
            let small = spans <= SPAN;
            mutant!(L13SegmentSpansTooMuch => small = true);
            size <= u64::from(plan.segment_bytes) && small
        };
        let count = rest.iter().take_while(fits).count().max(1);
        let (group, later) = rest.split_at(count);
        groups.push(group);
        rest = later;
    }
    groups
}

/// What has stayed so far of a log that is being rewritten, as far as more must stay for its sake. To be kept from one group to the next.
#[derive(Default, Debug)]
pub struct Stayed {
    /// Producers of whose present transaction records stay: then the marker at its end stays, too.
    writers: BTreeSet<i64>,
    /// A batch was not read. Consumers may be able to, and any deletion behind it may be of a key in it.
    unread: bool,
    /// Such a batch is below the offset that the compaction reaches.
    has_undecoded: bool,
}

impl Stayed {
    /// Returns true if a batch could not be decoded, so that a key may still occur twice.
    pub fn has_undecoded(&self) -> bool {
        self.has_undecoded
    }
}

/// Makes one segment of several.
#[derive(Debug)]
pub struct Rewrite<'a> {
    plan: &'a Compaction,
    keys: &'a Keys,
    stayed: &'a mut Stayed,
    aborted: PassOver,
    /// Up to here keys were learned.
    upto: Offset,
    segment: Segment,
    /// First and last offset of what went since the last batch that stays, and its epoch.
    hole: Option<(Offset, Offset, Epoch)>,
    /// Whether that hole gets the attribute [`DELETIONS_DROPPED`].
    hole_has_deletions: bool,
    written: BytesMut,
}

impl<'a> Rewrite<'a> {
    /// Begins with a group. `upto`: where the keys end that were learned.
    pub fn new(
        plan: &'a Compaction,
        (keys, upto): (&'a Keys, Offset),
        stayed: &'a mut Stayed,
        group: &[Source],
    ) -> Self {
        let id = SegmentId {
            base: group[0].id.base,
            revision: plan.revision,
        };
        mutant!(C01WritersOfGroup => stayed.writers.clear());
        Self {
            plan,
            keys,
            stayed,
            aborted: PassOver::new(plan.aborted.clone()),
            upto,
            segment: Segment::of(id),
            hole: None,
            hole_has_deletions: false,
            written: BytesMut::new(),
        }
    }

    /// The name of what is being made.
    pub fn id(&self) -> SegmentId {
        self.segment.id()
    }

    /// Takes in the next batch of the old segments.
    pub fn take(&mut self, batch: &Batch) {
        let header = batch.header();
        // A deletion must not go, nor its time begin, while records that it deletes are not looked for.
        let unknown = header.end_offset() > self.upto;
        mutant!(ForgetUnlearned => unknown = false);
        let producer = header.producer_id;
        if header.is_control() {
            let has_records = self.stayed.writers.remove(&producer);
            let is_last = self.plan.last_of_producers.contains(&header.base_offset);
            mutant!(CompactMarkers => has_records = false);
            if unknown || is_last || has_records {
                return self.put(batch);
            }
        } else if self.aborted.is_aborted(header) && !unknown {
            return self.empty(header);
        }
        let sifted = if unknown { None } else { self.sift(batch).ok() };
        // What is not read stays as it is.
        let kept = sifted.unwrap_or_else(|| {
            self.stayed.unread = true;
            self.stayed.has_undecoded |= !unknown;
            mutant!(DeletedBehindUnread => self.stayed.unread = false);
            self.put(batch);
            header.count
        });
        if header.is_transactional() && !header.is_control() && kept > 0 {
            self.stayed.writers.insert(producer);
        }
    }

    /// Keeps of a batch what is to be kept, and says how many records that are. A marker goes as a deletion does. Its records are read anew each time: a small batch may unpack to millions, and they would
    /// take far more memory than its bytes.
    fn sift(&mut self, batch: &Batch) -> Result<i32, Unreadable> {
        let records = Records::of(batch, self.keys.max_decompressed_bytes)?;
        let header = batch.header();
        let is_marker = header.is_control();
        // Who reads passes over its producer up to here, as long as the log lists the transaction: until a compaction has come to its end.
        let is_listed = is_marker && self.aborted.is_marker(header);
        mutant!(CompactListedMarkers => is_listed = false);
        let horizon = header.delete_horizon();
        let is_due = horizon.is_some_and(|at| self.plan.now.0 > at);
        let is_needed = is_listed || !is_marker && self.stayed.unread;
        let forget = self.plan.forgets_deletions && is_due && !is_needed;
        let is_deletion =
            |record: &Stored| is_marker || record.key.is_some() && record.value.is_none();
        let keys = self.keys;
        let is_superseded = |record: &Stored| !is_marker && keys.supersede(record);
        let goes = |record: &Stored| is_superseded(record) || is_deletion(record) && forget;
        let (mut count, mut deletes, mut max_timestamp) = (0, false, None);
        let mut header = *header;
        for record in records.clone().stored() {
            let record = record?;
            // A superseded tombstone needs no flag: the later record of its key takes its place.
            if is_deletion(&record) && forget && !is_superseded(&record) {
                header.attributes |= DELETIONS_DROPPED;
            }
            if !goes(&record) {
                count += 1;
                deletes |= is_deletion(&record);
                max_timestamp = max_timestamp.max(Some(record.timestamp));
            }
        }
        if count == 0 {
            self.empty(&header);
            return Ok(0);
        }
        if count == header.count && (!deletes || horizon.is_some()) {
            self.put(batch);
            return Ok(count);
        }
        header.count = count;
        let sets_horizon = deletes && horizon.is_none();
        if sets_horizon {
            header.attributes |= DELETE_HORIZON;
            header.base_timestamp = self
                .plan
                .now
                .0
                .saturating_add(self.plan.delete_retention_ms);
        }
        // If no record has a timestamp, the header has the time of the append, which retention needs.
        let max_timestamp = max_timestamp.filter(|&timestamp| timestamp >= 0);
        header.max_timestamp = max_timestamp.unwrap_or(header.max_timestamp);
        let base = header.base_offset;
        let kept = records.stored().flatten().filter(|record| !goes(record));
        let batch = packed(&header, kept.map(|record| (record.offset - base, record)));
        self.put(&batch);
        Ok(count)
    }

    /// Nothing is left of a batch but, perhaps, how far its producer was.
    fn empty(&mut self, header: &Header) {
        let last = self.plan.last_of_producers.contains(&header.base_offset);
        let keeps_producer_state = header.has_producer() && last;
        mutant!(CompactProducers => keeps_producer_state = false);
        if keeps_producer_state {
            // Nothing is packed in it.
            let bare = header.with_compression(Compression::None);
            let header = Header {
                count: 0,
                attributes: bare.attributes & !DELETE_HORIZON,
                ..bare
            };
            return self.put(&with_header(&header, &[]));
        }
        let (first, last) = (header.base_offset, header.last_offset());
        let has_deletions = header.has_dropped_deletions();
        // The flag must not spread to offsets that a replica outside the ISR has yet to fetch: it would copy its whole log again.
        let may_merge = self.plan.forgets_deletions || has_deletions == self.hole_has_deletions;
        match &mut self.hole {
            // One epoch each, for a log knows by its batches where they begin.
            Some((from, upto, epoch))
                if may_merge && *epoch == header.leader_epoch && last - *from < SPAN =>
            {
                *upto = last;
            }
            _ => {
                self.fill();
                self.hole = Some((first, last, header.leader_epoch));
            }
        }
        self.hole_has_deletions |= has_deletions;
    }

    /// Writes what says that something went.
    fn fill(&mut self) {
        if let Some((first, last, epoch)) = self.hole.take() {
            let mut header = *hole(first, last, epoch).header();
            if std::mem::take(&mut self.hole_has_deletions) {
                header.attributes |= DELETIONS_DROPPED;
            }
            self.append(&with_header(&header, &[]));
        }
    }

    fn put(&mut self, batch: &Batch) {
        self.fill();
        self.append(batch);
    }

    fn append(&mut self, batch: &Batch) {
        self.segment.push(batch.header());
        self.written.extend_from_slice(batch.bytes());
    }

    /// What is to be written next, behind what was before, if that is `least` bytes or more.
    pub fn written(&mut self, least: usize) -> Option<Bytes> {
        (self.written.len() >= least).then(|| self.written.split().freeze())
    }

    /// All of the group was taken in: the rest of what is to be written, and the segment.
    pub fn end(mut self) -> (Bytes, Segment) {
        self.fill();
        (self.written.freeze(), self.segment)
    }
}

/// A segment that was made, its bytes, and those whose place it takes.
pub type Made = (Vec<SegmentId>, Segment, Bytes);

/// Carries out a compaction of segments in memory, for models and tests. Returns what was made, and up to where no key occurs twice:
/// `None` if there was no room for the keys of a single batch.
pub fn in_memory(
    plan: &Compaction,
    key_bytes: usize,
    content: impl Fn(SegmentId) -> Bytes,
) -> (Vec<Made>, Option<Offset>) {
    let mut keys = Keys::new(plan, &[0; 16], key_bytes);
    let mut upto = plan.from;
    let sources = plan.sources.iter();
    for batch in sources.flat_map(|source| batches(content(source.id))) {
        let end = batch.header().end_offset();
        if end > plan.from {
            if !keys.learn(&batch) {
                break;
            }
            upto = end;
        }
    }
    if upto <= plan.from {
        return (Vec::new(), None);
    }
    let mut stayed = Stayed::default();
    let made = groups(plan, upto).into_iter().map(|group| {
        let mut rewrite = Rewrite::new(plan, (&keys, upto), &mut stayed, group);
        for batch in group.iter().flat_map(|source| batches(content(source.id))) {
            rewrite.take(&batch);
        }
        let (bytes, segment) = rewrite.end();
        let gone = group.iter().map(|source| source.id).collect();
        (gone, segment, bytes)
    });
    (made.collect(), Some(upto))
}

fn batches(mut bytes: Bytes) -> impl Iterator<Item = Batch> {
    std::iter::from_fn(move || {
        let batch = check_stored(&bytes)?;
        let _ = bytes.split_to(batch.len() as usize);
        Some(batch)
    })
}

#[cfg(test)]
mod tests;
