//! What readers get of a log in which compaction has left holes.

use std::collections::BTreeMap;

use highwater_core::log::{Log, ReadPlan, Roll};
use highwater_core::records::build::{NewRecord, Producer, batch, hole, with_header};
use highwater_core::records::{HEADER_LEN, Header, Step, Walk};
use highwater_core::recovery::{self, Recovered, Recovery, SegmentFile};
use highwater_core::{Gen, LogId, Offset, SegmentId};
use proptest::prelude::*;

/// A log, its files, and the headers of its batches.
struct Written {
    log: Log,
    files: BTreeMap<SegmentId, Vec<u8>>,
    headers: Vec<Header>,
}

impl Written {
    /// Of each size a batch, and a hole for each that is none.
    fn new(sizes: &[Option<usize>], roll: u32) -> Self {
        let (mut log, mut headers) = (Recovered::empty().into_log(), Vec::new());
        let mut files: BTreeMap<SegmentId, Vec<u8>> = BTreeMap::new();
        for size in sizes {
            let record = |size| NewRecord {
                value: Some(vec![1; size].into()),
                ..NewRecord::default()
            };
            // Every second one has a producer, as when compaction keeps a batch only for its sequence numbers.
            let empty = with_header(
                &Header {
                    producer_id: headers.len() as i64 % 2 - 1,
                    ..*hole(0, 2, 0).header()
                },
                &[],
            );
            let one = size.map_or(empty, |size| batch(&[record(size)], Producer::NONE));
            let bytes = one.placed(log.end(), 0);
            log.append(&one, 0, Roll::at(roll));
            headers.extend(Header::parse(&bytes));
            let file = files.entry(log.segments.active().id()).or_default();
            file.extend(bytes);
        }
        log.on_written(log.end(), Gen(0));
        log.on_flushed(log.end(), Gen(0));
        Self {
            log,
            files,
            headers,
        }
    }

    /// The log as a start finds it, by its checkpoint.
    fn restart(&mut self) {
        let files = self.files.iter();
        let files = files.map(|(id, file)| SegmentFile::new(*id, file.len() as u64));
        let mut recovery = Recovery::new(files.collect(), Some(recovery::checkpoint(&self.log)));
        while let recovery::Step::Read {
            segment, position, ..
        } = recovery.step()
        {
            recovery.feed(&self.files[&segment][position as usize..]);
        }
        let recovery::Step::Done(found) = recovery.step() else {
            panic!("nothing is damaged");
        };
        self.log = found.into_log();
    }

    /// The batches that are sent for a plan.
    fn answer(&self, plan: ReadPlan) -> Vec<Header> {
        let (file, max_bytes) = (&self.files[&plan.segment], plan.max_bytes);
        let mut walk = Walk::new(plan, max_bytes);
        let range = loop {
            match walk.step() {
                Step::Done(range) => break range,
                Step::Read { position, len } => walk.feed(&file[position as usize..][..len]),
            }
        };
        let (holes, mut at, mut sent) = (walk.into_holes(), range.start, Vec::new());
        while at < range.end {
            let header = Header::parse(&file[at as usize..]).expect("a batch");
            let end = at + u64::from(header.len);
            if !holes.iter().any(|hole| (hole.start, hole.end) == (at, end)) {
                sent.push(header);
            }
            at = end;
        }
        sent
    }
}

proptest! {
    #[test]
    fn a_consumer_gets_every_record_and_a_hole_only_where_nothing_follows(
        sizes in prop::collection::vec(prop::option::of(prop_oneof![0usize..100, 0usize..30_000]), 1..40),
        from in any::<prop::sample::Index>(), limit in any::<prop::sample::Index>(),
        roll in prop::sample::select(&[1, 300, 40_000, u32::MAX][..]),
        max_bytes in prop::sample::select(&[0, 1, 200, 20_000, 1 << 20][..]),
        restarts: bool,
    ) {
        let mut written = Written::new(&sizes, roll);
        if restarts {
            written.restart();
        }
        let limit = limit.get(&written.headers).end_offset();
        let first = from.index(limit as usize) as Offset;
        let (mut from, mut read) = (first, Vec::new());
        while let Some(plan) = written.log.plan_for_consumer(LogId(0), from, limit, max_bytes) {
            let listed_upto = written.log.segments.reach(plan.from, max_bytes);
            let sent = written.answer(plan);
            let last = sent.last().expect("something is sent");
            prop_assert!(last.base_offset < listed_upto);
            from = last.end_offset();
            if !(sent.len() == 1 && last.count == 0 && from == limit) {
                read.extend(sent);
            }
        }
        prop_assert_eq!(from, limit);
        written.headers.retain(|one| one.count > 0 && (first..limit).contains(&one.base_offset));
        prop_assert_eq!(read, written.headers);
    }
}

#[test]
fn a_follower_gets_the_holes_as_well() {
    let written = Written::new(&[None, Some(1), None, None, Some(1)], u32::MAX);
    // The last batch is left out, so that each header is looked at.
    let plan = written.log.plan(LogId(0), 0, 10, 1_000);
    let sent = written.answer(plan.expect("there is something"));
    assert_eq!(sent, written.headers[..4]);
}

/// Aborted transactions are listed for as far as a read may reach, and one that passes over holes must not get further.
#[test]
fn very_many_holes_in_a_row_take_several_answers() {
    let written = Written::new(&[vec![None; 500], vec![Some(1)]].concat(), u32::MAX);
    let plan = written.log.plan_for_consumer(LogId(0), 0, 2_000, 1);
    let sent = written.answer(plan.expect("there is something"));
    let reach = written.log.segments.reach(0, 1);
    assert!(matches!(sent[..], [one] if one.count == 0 && one.end_offset() == reach));
}

#[test]
fn a_batch_whose_count_has_rotted_is_not_passed_over() {
    let mut written = Written::new(&[None, Some(1), Some(1)], u32::MAX);
    let file = written.files.values_mut().next().expect("a segment");
    file[2 * HEADER_LEN - 1] ^= 1;
    let plan = written.log.plan_for_consumer(LogId(0), 0, 5, 1_000);
    let sent = written.answer(plan.expect("there is something"));
    assert!(sent.iter().map(|one| one.count).eq([0, 1]));
}
