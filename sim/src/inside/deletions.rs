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
    /// A start that was acknowledged while the ISR may have been below its minimum. It counts once a full ISR has it.
    pending: Option<Offset>,
    /// The ISR has been below its minimum since the last request was sent.
    was_under_min_isr: bool,
    has_lost_checkpoint: bool,
}

impl Partition {
    fn confirm(&mut self, start: Offset) {
        Exclusion::DeletionOnTooFewReplicas.applies_if(self.has_lost_checkpoint);
        if start > self.acknowledged.0 {
            self.acknowledged = (start, self.epoch);
        }
    }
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
        if seen.was_under_min_isr {
            seen.pending = seen.pending.max(Some(start));
        } else {
            seen.confirm(start);
        }
    });
}

/// Records that a replica's checkpoint, which alone has its log start offset, is corrupt or gone.
pub(crate) fn on_checkpoint_lost(topic: &Str, number: i32) {
    update(topic, number, |seen| {
        // This also ends the check of the last deletion.
        let was_checked =
            !std::mem::replace(&mut seen.has_lost_checkpoint, true) && seen.acknowledged.0 > 0;
        if was_checked {
            Exclusion::DeletionOnTooFewReplicas.applies_if(true);
        }
    });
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
            if let Some(start) = seen.pending.filter(|_| leader.epoch == seen.epoch) {
                if replica.start() < start {
                    Exclusion::DeletionOnTooFewReplicas.applies_if(seen.pending.take().is_some());
                } else if !replica.is_under_min_isr() {
                    seen.pending = None;
                    seen.confirm(start);
                }
            }
            let (start, epoch) = seen.acknowledged;
            if leader.epoch >= epoch
                && replica.start() < start
                && !seen.has_lost_checkpoint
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
