//! A voter's fsynced metadata log must bind it to each vote that it grants and each entry that it acknowledges. A majority must have
//! fsynced each entry that is committed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use highwater::audit::MetadataLog;
use highwater_core::{BrokerId, Event, MetaEvent, Node};
use highwater_io_sim::shadow;
use highwater_raft::{Audit, Saved};
use madsim::task::NodeId;

use super::{Checked, Machines, require};
use crate::library::cluster::DATA;

#[derive(Debug)]
pub(super) struct Votes {
    path: PathBuf,
    frames: BTreeMap<BrokerId, Audit>,
    logs: BTreeMap<NodeId, MetadataLog>,
    /// The voters never change, and none has lost its log.
    can_count_copies: bool,
    committed: u64,
}

impl Votes {
    pub(super) fn new(has_fixed_voters: bool) -> Self {
        Self {
            path: MetadataLog::path(Path::new(DATA)),
            frames: BTreeMap::new(),
            logs: BTreeMap::new(),
            can_count_copies: has_fixed_voters,
            committed: 0,
        }
    }

    fn read<T>(&mut self, node: NodeId, read: impl FnOnce(&Saved) -> T) -> T {
        let log = self.logs.entry(node).or_default();
        shadow::read_durable(node, &self.path, |content| read(log.read(content)))
    }

    pub(super) fn on_corrupted(&mut self, path: &Path) {
        self.can_count_copies &= !self.path.starts_with(path);
    }

    pub(super) fn on_received(&mut self, me: BrokerId, from: BrokerId, frame: &Bytes) {
        let frames = self.frames.entry(me).or_default();
        frames.on_received(from, frame.clone());
    }

    pub(super) fn on_sent(
        &mut self,
        machines: &Machines,
        me: BrokerId,
        to: BrokerId,
        frame: &Bytes,
    ) -> Checked {
        let frames = self.frames.entry(me).or_default();
        let Some(commitment) = frames.on_sent(me, to, frame.clone()) else {
            return Ok(());
        };
        self.read(machines[&me], |saved| {
            require(commitment.is_kept_by(saved), "vote-durable", || {
                let last = saved.last_entry();
                format!("the voter sends {commitment:?} to node {to} before its fsync; its durable log ends at {last:?}")
            })
        })
    }

    pub(super) fn on_event(&mut self, machines: &Machines, node: &Node, event: &Event) -> Checked {
        let Event::Meta(MetaEvent::Committed(index, _)) = event else {
            return Ok(());
        };
        if !self.can_count_copies || index.0 <= self.committed {
            return Ok(());
        }
        self.committed = index.0;
        let has_entry = |saved: &Saved| saved.last_entry().is_some_and(|(_, last)| last >= index.0);
        let voters = Vec::from_iter(
            node.members()
                .iter()
                .filter(|it| it.is_voter)
                .map(|it| it.id),
        );
        let copies = voters
            .iter()
            .filter(|id| self.read(machines[id], has_entry))
            .count();
        require(
            voters.is_empty() || 2 * copies > voters.len(),
            "vote-durable",
            || {
                format!(
                    "entry {} is committed, but {copies} of the voters {voters:?} have fsynced it",
                    index.0
                )
            },
        )
    }
}
