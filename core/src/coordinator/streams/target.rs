//! Keeps a group's target assignment up to date with its members, its topics and its configs.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::edit::Edit;
use super::group::{StreamsGroup, Task, Tasks};
use super::layout::Layout;
use super::records::Change;
use super::sticky;
use super::sticky::{Candidate, Event, TaskInfo};
use super::topology::{Topology, width};

impl Edit<'_> {
    /// Runs the assignor if the group epoch has risen. `layout` must be the one that the group's basis was made from.
    pub(super) fn update_target(&mut self, topology: &Topology, layout: &Layout) {
        let epoch = self.group.epoch();
        if epoch == self.group.target_epoch() {
            return;
        }
        let ids = Vec::from_iter(self.group.stored.members.keys().cloned());
        let targets = self.group.compute_targets(topology, layout);
        for (id, target) in ids.into_iter().zip(targets) {
            if *self.group.target(&id) != target {
                self.write(Change::Target(id, Some(target)));
            }
        }
        self.write(Change::TargetEpoch(Some(epoch)));
    }
}

impl StreamsGroup {
    /// Returns the target of each member, in the order of their ids.
    fn compute_targets(&self, topology: &Topology, layout: &Layout) -> Vec<Tasks> {
        let basis = self.basis();
        let mut input = Event {
            tasks: Vec::new(),
            members: Vec::new(),
            standby_replicas: basis.standby_replicas as usize,
        };
        let mut tasks: Vec<Task> = Vec::new();
        let subtopologies = topology.subtopologies().iter();
        for one in subtopologies.filter(|_| basis.layout_hash != 0) {
            for partition in 0..width(one, &layout.counts).unwrap_or(0) {
                tasks.push((one.subtopology_id.clone(), partition));
                input.tasks.push(TaskInfo {
                    partition,
                    is_stateful: !one.state_changelog_topics.is_empty(),
                });
            }
        }
        let indexes = BTreeMap::from_iter(tasks.iter().zip(0..));
        let index = |task: &Task| indexes.get(task).copied();
        let mut processes = BTreeMap::new();
        for (id, member) in &self.stored.members {
            let (next, previous) = (processes.len(), self.target(id));
            let on_disk = self.transient.progress.get(id).into_iter();
            let on_disk = on_disk.flat_map(|progress| &progress.offsets);
            input.members.push(Candidate {
                process: *processes.entry(&member.process).or_insert(next),
                active: previous.active.iter().filter_map(index).collect(),
                standby: previous.standby.iter().filter_map(index).collect(),
                on_disk: on_disk
                    .filter_map(|(task, offset)| Some((index(task)?, *offset)))
                    .collect(),
            });
        }
        let named = |indexes: Vec<usize>| indexes.into_iter().map(|at| tasks[at].clone()).collect();
        let targets = sticky::assign(&input).into_iter().map(|share| Tasks {
            active: named(share.active),
            standby: named(share.standby),
        });
        targets.collect()
    }
}
