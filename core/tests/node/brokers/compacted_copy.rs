//! How much of a compacted log's partial copy a follower keeps after a restart or a change of leader.

use bytes::Bytes;
use highwater_core::log::Log;
use highwater_core::records::build::{hole, transactional, with_header};
use highwater_core::records::{DELETIONS_DROPPED, Header, Marker};
use highwater_core::recovery::{self, Recovery, SegmentFile, Step};
use highwater_core::replica::Partition;
use highwater_core::wire::generated::PartitionChangeRecord;
use highwater_core::{Cut, SegmentId, Wall};

use super::*;
use crate::alone::create_with;

const THIRD: BrokerId = BrokerId(3);

/// This broker as a follower outside the ISR, with a disk that goes through real recovery.
struct Follower {
    alone: Alone,
    leader: BrokerId,
    disk: Vec<Batch>,
    checkpoint: Option<Bytes>,
}

impl Follower {
    fn new() -> Self {
        let (mut alone, ..) = controller();
        alone.register(THIRD);
        alone.ask(
            7,
            create_with("both", 1, 3, &[("cleanup.policy", "compact")]),
        );
        alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
            topic_id: alone.node.image().topics["both"].id,
            isr: Some(vec![OTHER.0, THIRD.0]),
            new_leader: true,
            leader: OTHER.0,
            ..PartitionChangeRecord::default()
        }));
        Self {
            alone,
            leader: OTHER,
            disk: Vec::new(),
            checkpoint: None,
        }
    }

    /// Returns a follower that has offsets 0 and 1 from a leader that was compacted this far.
    fn with_two_records(compacted_to: Option<Offset>) -> Self {
        let mut this = Self::new();
        assert_eq!(this.fetch(compacted_to, [placed(0, 0), placed(1, 0)]), None);
        this
    }

    fn partition(&self) -> &Partition {
        let mut all = self.alone.node.partitions();
        all.find(|one| &*one.topic == "both").unwrap()
    }

    fn log(&self) -> &Log {
        self.partition().log().unwrap()
    }

    fn elect(&mut self, leader: BrokerId) {
        self.alone.elect("both", leader.0);
        self.leader = leader;
    }

    /// Delivers a Fetch response. Returns the offset to which the follower truncates, or `None` if it appends all batches.
    fn fetch(
        &mut self,
        compacted_to: Option<Offset>,
        batches: impl Into<Vec<Batch>>,
    ) -> Option<Offset> {
        let batches = batches.into();
        let part = FetchedPartition {
            batches: batches.clone(),
            high_watermark: 100,
            compacted_to,
            ..fetched(&self.alone, 0)
        };
        self.alone.answer_fetch(self.leader, part);
        let Some((_, _, Cut::To(to))) = self.alone.cuts.pop() else {
            let end = batches.last().unwrap().header().end_offset();
            assert_eq!(self.log().end(), end);
            self.disk.extend(batches);
            return None;
        };
        if to > 0 {
            self.open(Some(to));
        }
        self.disk.retain(|batch| batch.header().base_offset < to);
        assert_eq!(self.log().end(), to);
        Some(to)
    }

    fn take_checkpoint(&mut self) {
        self.checkpoint = Some(recovery::checkpoint(self.log()));
    }

    fn restart(&mut self) {
        self.alone = self.alone.restart_lazily();
        self.open(None);
    }

    fn open(&mut self, cut: Option<Offset>) {
        let bytes = Vec::from_iter(self.disk.iter().flat_map(|batch| batch.bytes().to_vec()));
        let files = vec![SegmentFile::new(SegmentId::new(0), bytes.len() as u64)];
        let mut recovery = match cut {
            Some(cut) => Recovery::cut(files, self.checkpoint.clone(), cut),
            None => Recovery::new(files, self.checkpoint.clone()),
        };
        self.checkpoint = recovery
            .replaced_checkpoint()
            .or_else(|| self.checkpoint.take());
        // `highwater.committed` covers all records, because the leader is far ahead.
        recovery = recovery.noted(self.disk.last().map(|last| last.header().end_offset()));
        while let Step::Read { position, len, .. } = recovery.step() {
            recovery.feed(&bytes[position as usize..][..len]);
        }
        let Step::Done(recovered) = recovery.step() else {
            panic!("{:?}", recovery.step());
        };
        let opened = Event::Log(self.partition().id, LogEvent::Opened(Box::new(recovered)));
        self.alone.take(opened);
    }
}

fn flagged(batch: &Batch) -> Batch {
    let header = Header {
        attributes: batch.header().attributes | DELETIONS_DROPPED,
        ..*batch.header()
    };
    with_header(
        &header,
        &batch.bytes()[highwater_core::records::HEADER_LEN..],
    )
}

/// Returns a hole from which a tombstone or a marker was dropped.
fn dropped(first: Offset, last: Offset) -> Batch {
    flagged(&hole(first, last, 0))
}

/// Returns a transactional batch that is large enough for the next batch to get an index entry, if `is_large`.
fn written_by(id: i64, offset: Offset, is_large: bool) -> Batch {
    let record = NewRecord {
        value: is_large.then(|| vec![0; 300_000].into()),
        ..NewRecord::default()
    };
    let (epoch, sequence) = (0, 0);
    let batch = transactional(
        &[record],
        Producer {
            id,
            epoch,
            sequence,
        },
    );
    check_stored(&batch.placed(offset, 0)).unwrap()
}

fn commit(id: i64, offset: Offset) -> Batch {
    let marker = Marker {
        committed: true,
        coordinator_epoch: 0,
    };
    check_stored(&marker.batch(id, 0, Wall(0)).placed(offset, 0)).unwrap()
}

/// The leader restarts, another replica leads, or the follower stops cleanly and starts again.
const INTERRUPTIONS: [fn(&mut Follower); 3] = [
    |follower| follower.elect(OTHER),
    |follower| follower.elect(THIRD),
    |follower| {
        follower.take_checkpoint();
        follower.restart();
    },
];

#[test]
fn a_copy_continues_if_its_source_had_applied_the_dropped_tombstones() {
    for interrupt in INTERRUPTIONS {
        let mut follower = Follower::with_two_records(Some(10));
        interrupt(&mut follower);
        assert_eq!(follower.fetch(Some(20), [dropped(2, 4)]), None);
        follower.elect(OTHER);
        assert_eq!(follower.fetch(Some(20), [dropped(5, 9)]), None);
    }
}

#[test]
fn a_copy_starts_again_if_a_deleted_key_could_come_back() {
    for interrupt in INTERRUPTIONS {
        // Release 0.5.0 reports nothing.
        for compacted_to in [Some(9), None] {
            let mut follower = Follower::with_two_records(compacted_to);
            interrupt(&mut follower);
            assert_eq!(follower.fetch(Some(20), [dropped(2, 9)]), Some(0));
            assert_eq!(follower.fetch(None, [placed(0, 0)]), None);
            assert_eq!(follower.fetch(None, [dropped(1, 9)]), None);
        }
    }
}

#[test]
fn the_least_compacted_source_counts() {
    let mut follower = Follower::with_two_records(Some(20));
    follower.elect(THIRD);
    assert_eq!(follower.fetch(Some(9), [placed(2, 0)]), None);
    follower.elect(OTHER);
    assert_eq!(follower.fetch(Some(20), [placed(3, 0)]), None);
    assert_eq!(follower.fetch(Some(20), [dropped(4, 9)]), Some(0));
}

#[test]
fn only_the_records_from_an_uncompacted_leader_are_copied_again() {
    let mut follower = Follower::with_two_records(Some(20));
    follower.elect(THIRD);
    assert_eq!(follower.fetch(None, [placed(2, 0)]), None);
    follower.elect(OTHER);
    assert_eq!(follower.fetch(Some(20), [dropped(3, 9)]), Some(2));
    assert_eq!(follower.fetch(Some(20), [dropped(2, 9)]), None);
}

/// Any leader may have sent the later records, also to a release that does not update the checkpoint's history.
#[test]
fn a_crash_costs_a_copy_only_the_records_after_its_checkpoint() {
    let mut follower = Follower::with_two_records(Some(20));
    follower.take_checkpoint();
    assert_eq!(follower.fetch(Some(20), [placed(2, 0)]), None);
    follower.restart();
    assert_eq!(follower.fetch(Some(20), [dropped(3, 9)]), Some(2));
    assert_eq!(follower.fetch(Some(20), [dropped(2, 9)]), None);
}

#[test]
fn a_copy_without_an_intact_checkpoint_starts_again() {
    for checkpoint in [None, Some(Bytes::from_static(b"corrupt"))] {
        let mut follower = Follower::with_two_records(Some(20));
        follower.checkpoint = checkpoint;
        follower.restart();
        assert_eq!(follower.fetch(Some(20), [dropped(2, 9)]), Some(0));
    }
}

#[test]
fn a_transaction_whose_marker_may_be_missing_is_copied_again() {
    for interrupt in INTERRUPTIONS {
        let mut follower = Follower::with_two_records(Some(20));
        assert_eq!(follower.fetch(Some(20), [written_by(7, 2, false)]), None);
        interrupt(&mut follower);
        assert_eq!(follower.fetch(Some(30), [dropped(3, 9)]), Some(2));
        assert_eq!(follower.fetch(Some(30), [dropped(2, 9)]), None);
        assert_eq!(follower.partition().stable(), 10);
    }
}

#[test]
fn a_copy_continues_inside_a_transaction_whose_marker_arrives() {
    let mut follower = Follower::with_two_records(Some(20));
    assert_eq!(follower.fetch(Some(20), [written_by(7, 2, false)]), None);
    follower.elect(THIRD);
    // The leader that sends the records of producer 8 has kept their marker too.
    let rest = [flagged(&placed(3, 0)), written_by(8, 4, false)];
    assert_eq!(follower.fetch(Some(20), rest), None);
    assert_eq!(
        follower.fetch(Some(20), [commit(7, 5), dropped(6, 9)]),
        None
    );
}

/// A checkpoint does not list a transaction as open if its marker is committed, although that is above the recovery point.
#[test]
fn a_transaction_that_a_truncation_reopens_is_copied_again_too() {
    let mut follower = Follower::with_two_records(Some(20));
    let first = [written_by(7, 2, true), placed(3, 0)];
    assert_eq!(follower.fetch(Some(20), first), None);
    let second = [written_by(8, 4, false), commit(7, 5)];
    assert_eq!(follower.fetch(Some(20), second), None);
    follower.alone.slow = true;
    assert_eq!(follower.fetch(Some(20), [placed(6, 0)]), None);
    follower.take_checkpoint();
    follower.alone.slow = false;
    follower.alone.flush();
    follower.elect(THIRD);
    assert_eq!(follower.fetch(Some(30), [dropped(7, 9)]), Some(4));
    assert_eq!(follower.fetch(Some(30), [dropped(4, 9)]), Some(2));
    assert_eq!(follower.fetch(Some(30), [dropped(2, 9)]), None);
    assert_eq!(follower.partition().stable(), 10);
}

#[test]
fn a_copy_reports_no_more_than_it_has_from_compacted_sources() {
    let mut follower = Follower::with_two_records(Some(5));
    assert_eq!(follower.log().superseded_removed_to(), 2);
    assert_eq!(follower.fetch(Some(5), [hole(2, 9, 0)]), None);
    follower.take_checkpoint();
    follower.restart();
    assert_eq!(follower.log().superseded_removed_to(), 5);
}
