use std::collections::{BTreeMap, BTreeSet};

use highwater_core::log::{Log, Roll, Rules, Sequenced};
use highwater_core::records::build::Producer;
use highwater_core::records::{Compression, HEADER_LEN};
use highwater_core::recovery::{self, Recovered, Recovery, SegmentFile, Step};
use highwater_core::{Gen, Wall};
use proptest::prelude::*;

use super::*;
use crate::{Record, batch, pack};

mod transactions;
mod unreadable;

const RULES: Rules = Rules {
    dirty_millionths: 0,
    min_lag_ms: 0,
    max_lag_ms: i64::MAX,
    delete_retention_ms: 10,
    segment_bytes: 900,
};

/// A log of records with few keys, and all that was ever written to it.
struct World {
    log: Log,
    files: BTreeMap<SegmentId, Vec<u8>>,
    history: Vec<Record>,
    now: i64,
    sequences: BTreeMap<i64, i32>,
}

/// What befalls it.
#[derive(Clone, Debug)]
enum Event {
    /// Records: key, and whether it is a deletion; the producer, and the codec.
    Append(Vec<(u8, bool)>, i64, usize),
    /// A compaction with room for so many keys.
    Compact(usize, bool),
    /// Time passes.
    Wait(i64),
    /// A new leader.
    Epoch,
}

const CODECS: [Compression; 5] = [
    Compression::None,
    Compression::Gzip,
    Compression::Snappy,
    Compression::Lz4,
    Compression::Zstd,
];

fn event() -> impl Strategy<Value = Event> {
    let records = proptest::collection::vec((0..6u8, proptest::bool::weighted(0.3)), 1..6);
    prop_oneof![
        8 => (records, -1..3i64, 0..5usize).prop_map(|(records, producer, codec)| Event::Append(records, producer, codec)),
        3 => (1..6usize, proptest::bool::weighted(0.8)).prop_map(|(keys, forgets)| Event::Compact(keys, forgets)),
        3 => (0..50i64).prop_map(Event::Wait),
        1 => Just(Event::Epoch),
    ]
}

impl World {
    fn new() -> Self {
        Self {
            log: Recovered::empty().into_log(),
            files: BTreeMap::new(),
            history: Vec::new(),
            now: 1_000,
            sequences: BTreeMap::new(),
        }
    }

    fn append(&mut self, records: &[(u8, bool)], producer: i64, codec: Compression, epoch: i32) {
        let first = self.log.end();
        let record = |(at, &(key, deleted)): (i64, &(u8, bool))| Record {
            offset: first + at,
            timestamp: self.now + i64::from(key),
            // Some have no key.
            key: (key > 0).then(|| vec![key].into()),
            value: (!deleted).then(|| (first + at).to_string().into()),
            headers: Vec::new(),
        };
        let records: Vec<Record> = (0..).zip(records).map(record).collect();
        let by = if producer < 0 {
            Producer::NONE
        } else {
            let next = self.sequences.entry(producer).or_default();
            let sequence = *next;
            *next += records.len() as i32;
            Producer {
                id: producer,
                epoch: 0,
                sequence,
            }
        };
        let batch = check_stored(&batch(&records, by, codec)).expect("it is whole");
        self.write(&batch, epoch);
        self.history.extend(records);
    }

    fn write(&mut self, batch: &Batch, epoch: i32) {
        let placed = self.log.append(batch, epoch, Roll::at(300));
        let bytes = batch.placed(placed.base_offset, epoch);
        self.files
            .entry(placed.segment)
            .or_default()
            .extend_from_slice(&bytes);
        self.log.on_written(self.log.end(), self.log.generation());
        self.log.on_flushed(self.log.end(), self.log.generation());
    }

    /// Compacts, and judges what is left. Returns the files that there were before.
    fn compact(&mut self, keys: usize, forgets: bool) -> BTreeMap<SegmentId, Vec<u8>> {
        let before = self.files.clone();
        let (end, now) = (self.log.end(), Wall(self.now));
        let Some(plan) = self.log.compaction(&RULES, end, now, forgets) else {
            return before;
        };
        let content = |id| Bytes::from(self.files[&id].clone());
        let (made, upto) = in_memory(&plan, keys * KEY_BYTES, content);
        for (gone, segment, bytes) in made {
            assert_eq!(segment.size, bytes.len() as u64);
            assert!(
                self.log.replace(&gone, &segment, &[]),
                "it takes their place"
            );
            gone.iter().for_each(|id| drop(self.files.remove(id)));
            self.files.insert(segment.id(), bytes.into());
        }
        if let Some(upto) = upto {
            self.log.on_compacted(upto);
        }
        self.judge(upto.unwrap_or(0));
        before
    }

    fn batches(&self) -> Vec<Batch> {
        let segments = self.log.segments.iter().filter(|segment| segment.size > 0);
        let content = |segment: &Segment| Bytes::from(self.files[&segment.id()].clone());
        segments.map(content).flat_map(batches).collect()
    }

    fn judge(&self, compacted: Offset) {
        let mut next = 0;
        let mut left = BTreeMap::new();
        for batch in self.batches() {
            assert_eq!(batch.header().base_offset, next, "the log has a gap");
            next = batch.header().end_offset();
            let mut latest = None;
            for record in Records::of(&batch, UNPACKED).expect("it unpacks") {
                let record = record.expect("it can be read");
                assert_eq!(
                    record, self.history[record.offset as usize],
                    "a record has changed"
                );
                latest = latest.max(Some(record.timestamp));
                left.insert(record.offset, record);
            }
            let said = batch.header().max_timestamp;
            assert_eq!(latest.unwrap_or(said), said, "a search by time is misled");
        }
        assert_eq!(next, self.log.end());
        let mut latest = BTreeMap::new();
        for record in &self.history {
            latest.insert(record.key.clone(), record.offset);
        }
        let headers: Vec<Header> = self.batches().iter().map(|batch| *batch.header()).collect();
        for record in &self.history {
            let is_latest = latest[&record.key] == record.offset || record.key.is_none();
            let kept = left.contains_key(&record.offset);
            let is_deletion = record.key.is_some() && record.value.is_none();
            assert!(
                kept || !is_latest || is_deletion,
                "the latest of a key is gone: {record:?}"
            );
            let is_flagged = |header: &Header| {
                header.has_dropped_deletions()
                    && (header.base_offset..header.end_offset()).contains(&record.offset)
            };
            assert!(
                kept || !is_latest || headers.iter().any(is_flagged),
                "a tombstone was dropped without a flag: {record:?}"
            );
        }
        for (offset, record) in &left {
            let latest = latest[&record.key];
            let deleted = record.key.is_some() && self.history[latest as usize].value.is_none();
            let is_known = left.contains_key(&latest);
            assert!(
                !deleted || is_known,
                "the record at {offset} lives on, its deletion is gone"
            );
        }
        let mut seen = BTreeMap::new();
        for (offset, record) in left.range(..compacted) {
            let before = record.key.clone().and_then(|key| seen.insert(key, *offset));
            assert_eq!(before, None, "a key occurs twice below {compacted}");
        }
    }

    /// Opens the log as at a start, from its bytes alone if there is no checkpoint.
    fn reopen(&self, checkpoint: Option<Bytes>) -> Recovered {
        let file = |(&id, bytes): (&SegmentId, &Vec<u8>)| SegmentFile::new(id, bytes.len() as u64);
        let mut recovery = Recovery::new(self.files.iter().map(file).collect(), checkpoint);
        loop {
            match recovery.step() {
                Step::Read {
                    segment,
                    position,
                    len,
                } => {
                    let bytes = &self.files[&segment];
                    recovery.feed(&bytes[position as usize..][..len]);
                }
                Step::Done(recovered) => break recovered,
                Step::Refused(fault) => panic!("{fault:?}"),
            }
        }
    }

    /// The bytes of the log say what its owner knows.
    fn judge_recovered(&self) {
        let recovered = self.reopen(None);
        assert_eq!(recovered.segments.end(), self.log.end());
        for epoch in 0..20 {
            let end = self.log.end();
            assert_eq!(
                recovered.epochs.end_of(epoch, end),
                self.log.epochs.end_of(epoch, end)
            );
        }
        let last = |log: &highwater_core::log::Producers| {
            let last = |batches: &[Sequenced]| {
                Vec::from_iter(
                    batches
                        .iter()
                        .map(|one| (one.first, one.last, one.last_offset)),
                )
            };
            let last = log
                .iter()
                .map(|(id, epoch, batches)| (id, epoch, last(batches)));
            last.collect::<Vec<_>>()
        };
        assert_eq!(last(&recovered.producers), last(&self.log.producers));
    }
}

proptest! {
    #[test]
    fn the_latest_of_each_key_stays(events in proptest::collection::vec(event(), 1..80)) {
        let mut world = World::new();
        let mut epoch = 0;
        for event in events {
            match event {
                Event::Append(records, producer, codec) => world.append(&records, producer, CODECS[codec], epoch),
                Event::Compact(keys, forgets) => drop(world.compact(keys, forgets)),
                Event::Wait(ms) => world.now += ms,
                Event::Epoch => epoch += 1,
            }
        }
        world.compact(100, false);
        world.judge_recovered();
    }
}

/// A log with a key that was deleted, compacted so often, each time a little later.
fn deleted(forgets: bool, times: usize) -> World {
    let mut world = World::new();
    world.append(&[(1, false), (2, false)], -1, Compression::None, 0);
    world.append(&[(1, true)], -1, Compression::Zstd, 0);
    for _ in 0..times {
        // Something new, and a segment of its own.
        world.append(&[(3, false)], -1, Compression::None, 0);
        world.log.seal();
        world.compact(100, forgets);
        world.now += 101;
    }
    world
}

#[test]
fn a_crash_amid_compactions_brings_back_no_key() {
    let mut world = World::new();
    world.append(&[(1, false)], -1, Compression::None, 0);
    // More than fits one segment.
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    let first = recovery::checkpoint(&world.log);
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    world.append(&[(1, true)], -1, Compression::None, 0);
    let mut files = BTreeMap::new();
    for _ in 0..2 {
        world.append(&[(2, false)], -1, Compression::None, 0);
        world.log.seal();
        let mut old = world.compact(100, true);
        // Nothing of it had gone yet, or one file, or two.
        while !old.is_empty() {
            files.extend(old.clone());
            let left = old.clone().into_iter().chain(world.files.clone());
            assert!(!crashed(&world, left, None), "a key came back");
            old.pop_first();
        }
        world.now += 11;
    }
    assert!(!knows(&world, 1), "its deletion is forgotten");
    files.extend(world.files.clone());
    let came_back = crashed(&world, files.into_iter(), Some(first));
    assert!(
        !came_back,
        "a key came back, for no checkpoint was written since"
    );
}

/// Opens what a crash has left of a log: true if key 1 lives there.
fn crashed(
    world: &World,
    files: impl Iterator<Item = (SegmentId, Vec<u8>)>,
    checkpoint: Option<Bytes>,
) -> bool {
    let mut crashed = World::new();
    crashed.files = files.collect();
    crashed.log = crashed.reopen(checkpoint).into_log();
    assert_eq!(crashed.log.end(), world.log.end());
    lives(&crashed, 1)
}

#[test]
fn a_deletion_that_was_not_looked_at_stays() {
    let mut world = World::new();
    for record in [(1, false), (2, false), (3, false), (1, true), (4, false)] {
        world.append(&[record], -1, Compression::None, 0);
    }
    world.log.seal();
    for _ in 0..8 {
        // There is room for one key, and what is left is judged each time.
        world.compact(1, true);
        world.now += 11;
    }
    assert!(!lives(&world, 1));
}

#[test]
fn what_was_deleted_stays_so_though_the_log_begins_later_meanwhile() {
    let mut world = World::new();
    world.append(&[(2, false)], -1, Compression::None, 0);
    world.log.seal();
    world.append(&[(1, false)], -1, Compression::None, 0);
    // More than fits one segment.
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    world.append(&[(1, true)], -1, Compression::None, 0);
    for start in [1, 0, 0, 0] {
        world.append(&[(3, false)], -1, Compression::None, 0);
        world.log.seal();
        let (end, now) = (world.log.end(), Wall(world.now));
        let plan = world.log.compaction(&RULES, end, now, true);
        let plan = plan.expect("something is new");
        let content = |id| Bytes::from(world.files[&id].clone());
        let (made, upto) = in_memory(&plan, 100 * KEY_BYTES, content);
        // Some of what was read goes before the first answer comes.
        for id in world.log.begin_at(start) {
            world.files.remove(&id);
        }
        for (gone, segment, bytes) in made {
            if world.log.replace(&gone, &segment, &[]) {
                gone.iter().for_each(|id| drop(world.files.remove(id)));
                world.files.insert(segment.id(), bytes.into());
            }
        }
        world
            .log
            .on_compacted(upto.expect("there is room for the keys"));
        world.now += 11;
    }
    assert!(!lives(&world, 1), "a key came back");
    assert!(!knows(&world, 1), "its deletion is forgotten in the end");
}

fn records(world: &World) -> Vec<Record> {
    let batches = world.batches();
    let records = batches
        .iter()
        .flat_map(|batch| Records::of(batch, UNPACKED).expect("it unpacks"));
    records
        .map(|record| record.expect("it can be read"))
        .collect()
}

/// True if the latest that is known of a key is a value.
fn lives(world: &World, key: u8) -> bool {
    let records = records(world);
    let mut of_key = records
        .iter()
        .filter(|one| one.key.as_deref() == Some(&[key]));
    of_key.next_back().is_some_and(|one| one.value.is_some())
}

fn knows(world: &World, key: u8) -> bool {
    let records = records(world);
    records.iter().any(|one| one.key.as_deref() == Some(&[key]))
}

#[test]
fn a_deletion_is_kept_for_its_time_and_until_all_have_it() {
    assert!(knows(&deleted(true, 1), 1), "consumers are to hear of it");
    assert!(!knows(&deleted(true, 2), 1), "its time has come");
    assert!(knows(&deleted(false, 9), 1), "a replica is away");
    assert!(knows(&deleted(true, 9), 2), "another key");
}

/// Its batch is rewritten now and then for the sake of others in it.
#[test]
fn the_time_of_a_deletion_does_not_begin_anew() {
    let mut world = World::new();
    world.append(&[(1, false)], -1, Compression::None, 0);
    world.append(
        &[(1, true), (4, false), (5, false)],
        -1,
        Compression::None,
        0,
    );
    for key in [3, 4, 5] {
        assert!(knows(&world, 1));
        world.append(&[(key, false)], -1, Compression::None, 0);
        world.log.seal();
        world.compact(100, true);
        world.now += 6;
    }
    assert!(!knows(&world, 1));
}

#[test]
fn a_compaction_goes_as_far_as_there_is_room_for_keys() {
    // One key has room, however little there is.
    for (room, upto) in [(0, 2), (1, 2), (2, 4), (3, 5)] {
        let mut world = World::new();
        for key in [1, 1, 2, 1, 3] {
            world.append(&[(key, false)], -1, Compression::None, 0);
        }
        world.log.seal();
        world.compact(room, true);
        assert_eq!(world.log.compacted(), upto, "with room for {room}");
    }
}

/// It is not packed again: its producer may have done that better.
#[test]
fn a_batch_of_which_all_stays_is_left_as_it_is() {
    let mut world = World::new();
    let plain = batch(&[Record::default()], Producer::NONE, Compression::None);
    let header = Header::parse(&plain).expect("it is whole");
    let in_frames = plain[HEADER_LEN..]
        .chunks(4)
        .flat_map(|piece| pack(Compression::Zstd, piece));
    let packed = with_header(
        &header.with_compression(Compression::Zstd),
        &Vec::from_iter(in_frames),
    );
    world.write(&packed, 0);
    world.log.seal();
    transactions::compacted(&mut world);
    assert_eq!(world.log.compacted(), 1);
    assert_eq!(world.batches()[0].header().crc, packed.header().crc);
}

#[test]
fn what_went_takes_no_room() {
    let mut world = World::new();
    // Small segments are put together up to a size, and once more by the next compactions.
    for _ in 0..12 {
        for producer in [-1, 0].repeat(100) {
            world.append(&[(1, false)], producer, Compression::None, 0);
        }
        world.log.seal();
        world.compact(100, true);
    }
    let size: u64 = world.log.segments.size();
    // The headers of the producer's six last batches stay, with a hole between each two.
    assert!(size < 2_000, "{size} bytes are left of one record");
}

/// How many segments of this size are put together at a time that end at these offsets.
fn together(size: u64, ends: &[Offset]) -> Vec<usize> {
    let bases = [0].iter().chain(ends);
    let sources = bases.zip(ends).map(|(&base, &end)| Source {
        id: SegmentId::new(base),
        size,
        end,
    });
    let plan = Compaction {
        generation: Gen::default(),
        revision: 1,
        sources: sources.collect(),
        from: 0,
        segment_bytes: 300,
        now: Wall(0),
        delete_retention_ms: 0,
        forgets_deletions: true,
        last_of_producers: BTreeSet::new(),
        aborted: Vec::new(),
        indexed: Vec::new(),
    };
    let groups = groups(&plan, Offset::MAX);
    groups.iter().map(|group| group.len()).collect()
}

#[test]
fn a_segment_spans_no_more_offsets_than_a_batch_can_count() {
    let far = Offset::from(i32::MAX);
    assert_eq!(together(100, &[10, far, far + 1]), [2, 1]);
}

#[test]
fn segments_that_are_put_together_are_no_larger_than_one() {
    assert_eq!(together(100, &[1, 2, 3, 4, 5, 6, 7]), [3, 3, 1]);
    assert_eq!(together(301, &[1, 2]), [1, 1], "unless one is already");
}

#[test]
fn a_rewritten_batch_without_timestamps_keeps_the_time_of_its_append() {
    let mut world = World::new();
    let record = Record {
        timestamp: -1,
        key: Some("k".into()),
        value: Some("v".into()),
        ..Record::default()
    };
    let bytes = batch(&[record.clone(), record], Producer::NONE, Compression::None);
    world.write(
        &check_stored(&bytes)
            .expect("it is whole")
            .with_max_timestamp(777),
        0,
    );
    world.log.seal();
    let plan = world
        .log
        .compaction(&RULES, 2, Wall(1_000), true)
        .expect("it is due");
    let (made, _) = in_memory(&plan, 1_000, |id| world.files[&id].clone().into());
    let header = *check_stored(&made[0].2).expect("it is whole").header();
    assert_eq!((header.count, header.max_timestamp), (1, 777));
}
