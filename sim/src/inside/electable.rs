//! Checks the replicas that a partition relies on:
//!
//! - Each replica that may be elected, from the ISR or as an ELR, has reached the high watermark.
//! - A reassignment ends only when its new replicas have what was committed before it.

use std::cell::RefCell;
use std::collections::BTreeMap;

use highwater_core::invariant::history::Violation;
use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, FlushPolicy, Node, Offset};
use madsim::task::NodeId;

use crate::events::{self, Kind};
use crate::exclusions::Exclusion;
use crate::library::cluster::Machine;

#[derive(Default)]
struct Partition {
    /// The greatest log end of each replica. Injected corruption does not lower it.
    ends: BTreeMap<NodeId, Offset>,
    high_watermark: Offset,
    /// The high watermark at the previous metadata change. The turns that led to a later one may not all have been observed yet.
    committed: Offset,
    /// The eligible replicas, while there is no leader.
    candidates: Vec<BrokerId>,
    /// The replicas and the committed offset when there last was no reassignment.
    before_move: (Vec<BrokerId>, Offset),
}

#[derive(Default)]
struct State {
    machines: BTreeMap<BrokerId, NodeId>,
    index: u64,
    partitions: BTreeMap<(Uuid, i32), Partition>,
    violation: Option<Violation>,
}

thread_local! {
    static STATE: RefCell<State> = RefCell::default();
}

pub(crate) fn watch(node: &Machine) {
    STATE.with_borrow_mut(|state| state.machines.insert(BrokerId(node.broker), node.id()));
}

pub(crate) fn violation() -> Option<Violation> {
    STATE.with_borrow(|state| state.violation.clone())
}

pub(super) fn observe(node: &Node) {
    STATE.with_borrow_mut(|state| {
        let machine = madsim::plugin::node();
        for replica in node
            .partitions()
            .filter(|it| !Exclusion::UnwatchedPartition.applies_if(it.number >= 5))
        {
            let seen = state
                .partitions
                .entry((replica.topic_id, replica.number))
                .or_default();
            let end = seen.ends.entry(machine).or_default();
            *end = replica.log().map_or(0, |log| log.end()).max(*end);
            // Otherwise a follower can report a write, and be killed, within one turn.
            if replica.settings.flush == FlushPolicy::Sync {
                seen.high_watermark = seen.high_watermark.max(replica.hw());
            }
        }
        if node.image().index.0 > state.index {
            state.on_metadata(node);
        }
    });
}

impl State {
    fn on_metadata(&mut self, node: &Node) {
        let image = node.image();
        self.index = image.index.0;
        for (&(topic, number), seen) in &mut self.partitions {
            let Some(placed) = image.partition(topic, number) else {
                continue;
            };
            let eligible = image.eligible_leaders(topic, number);
            if placed
                .leader
                .is_some_and(|leader| seen.candidates.contains(&leader))
            {
                events::cover(Kind::ElrElected);
            }
            seen.candidates = if placed.leader.is_none() {
                eligible.to_vec()
            } else {
                Vec::new()
            };
            let committed = std::mem::replace(&mut seen.committed, seen.high_watermark);
            let end_of = |broker| seen.ends.get(&self.machines[broker]).copied().unwrap_or(0);
            if image.reassignment(topic, number).is_none() {
                let now = (placed.replicas.to_vec(), committed);
                let (replicas, committed) = std::mem::replace(&mut seen.before_move, now);
                let mut added = placed.replicas.iter().filter(|id| !replicas.contains(id));
                if let Some(broker) =
                    added.find(|id| !replicas.is_empty() && end_of(id) < committed)
                {
                    self.violation.get_or_insert_with(|| Violation {
                        property: "move-completes",
                        what: format!(
                            "the move of {:?} from {replicas:?} has ended before broker {broker} has reached {committed}: {placed:?}",
                            image.names.get(&topic)
                        ),
                    });
                }
            }
            for broker in placed.isr.iter().chain(eligible) {
                let end = end_of(broker);
                if end < committed {
                    let what = format!(
                        "broker {broker} may be elected with the log end {end}, but {committed} is committed in {:?}: {placed:?}",
                        image.names.get(&topic)
                    );
                    self.violation.get_or_insert(Violation {
                        property: "electable",
                        what,
                    });
                }
            }
        }
    }
}
