//! Checks that no leader has records whose deletion was acknowledged to a client.

use std::cell::RefCell;
use std::collections::BTreeMap;

use highwater_core::invariant::history::Violation;
use highwater_core::wire::Str;
use highwater_core::{Epoch, Node, Offset};

use crate::exclusions::Exclusion;

#[derive(Default)]
struct Partition {
    /// The latest epoch in which a replica has led.
    epoch: Epoch,
    /// The acknowledged log start offset, and the latest epoch at that time. A deposed leader may have an earlier start.
    acknowledged: (Offset, Epoch),
    /// The ISR has been below its minimum since the last request was sent.
    was_under_min_isr: bool,
    has_lost_checkpoint: bool,
}

thread_local! {
    /// The partitions for which a client has sent DeleteRecords.
    static PARTITIONS: RefCell<BTreeMap<(Str, i32), Partition>> = RefCell::default();
    static VIOLATION: RefCell<Option<Violation>> = const { RefCell::new(None) };
}

fn update(topic: &Str, number: i32, change: impl FnOnce(&mut Partition)) {
    PARTITIONS.with_borrow_mut(|all| change(all.entry((topic.clone(), number)).or_default()));
}

pub(crate) fn on_request(topic: &Str, number: i32) {
    update(topic, number, |seen| seen.was_under_min_isr = false);
}

pub(crate) fn on_acknowledged(topic: &Str, number: i32, start: Offset) {
    update(topic, number, |seen| {
        if !Exclusion::DeletionOnTooFewReplicas.applies_if(seen.was_under_min_isr)
            && start > seen.acknowledged.0
        {
            seen.acknowledged = (start, seen.epoch);
        }
    });
}

/// Records that a replica's checkpoint, which alone has its log start offset, is corrupt or gone.
pub(crate) fn on_checkpoint_lost(topic: &Str, number: i32) {
    update(topic, number, |seen| seen.has_lost_checkpoint = true);
}

pub(crate) fn violation() -> Option<Violation> {
    VIOLATION.with_borrow(Clone::clone)
}

pub(super) fn observe(node: &Node) {
    PARTITIONS.with_borrow_mut(|all| {
        for ((topic, number), seen) in all {
            let mut replicas = node.partitions();
            let replica = replicas.find(|one| one.number == *number && one.topic == *topic);
            let Some((replica, (leader, _))) = replica.and_then(|one| Some((one, one.leading()?)))
            else {
                continue;
            };
            seen.epoch = seen.epoch.max(leader.epoch);
            seen.was_under_min_isr |= replica.is_under_min_isr();
            let (start, epoch) = seen.acknowledged;
            if leader.epoch >= epoch
                && replica.start() < start
                && !Exclusion::DeletionOnTooFewReplicas.applies_if(seen.has_lost_checkpoint)
            {
                let what = format!(
                    "{topic}-{number} starts at {} in epoch {}, but {start} was acknowledged in epoch {epoch}",
                    replica.start(),
                    leader.epoch
                );
                let property = "deleted-stay-deleted";
                VIOLATION.with_borrow_mut(|first| _ = first.get_or_insert(Violation { property, what }));
            }
        }
    });
}
