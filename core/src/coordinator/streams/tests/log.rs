use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::{image, subtopology};
use crate::config::Config;
use crate::coordinator::records::Entry;
use crate::coordinator::streams::group::by_subtopology;
use crate::coordinator::{
    Classic, Context, Effects, Groups, Machine, StreamsGroup, StreamsHeartbeat, Topology,
};
use crate::ids::{BrokerId, ConnId, LogId, ReqId};
use crate::notice::GroupState;
use crate::protocol::{Asked, Client, Response};
use crate::records::build::{NewRecord, Producer, batch};
use crate::time::Wall;
use crate::wire::Str;
use crate::wire::generated::streams_group_heartbeat_request::TaskIds;
use crate::wire::generated::{
    StreamsGroupHeartbeatRequest, streams_group_heartbeat_request as request,
};

const GROUP: Str = Str::from_static("g");
const TASKS: usize = 4;

/// A coordinator, and the records that it has written.
#[derive(Default)]
struct Logged {
    groups: Groups,
    log: Vec<NewRecord>,
}

fn effects() -> Effects {
    Effects::new(LogId(0), Wall(1), 0, 1 << 20)
}

impl Logged {
    fn load(records: &[NewRecord]) -> Self {
        let mut loaded = Self::default();
        for record in records.chunks(1) {
            loaded.groups.heed(&batch(record, Producer::NONE));
        }
        loaded
    }

    fn group(&self) -> &StreamsGroup {
        &self.groups.streams_groups[&GROUP]
    }

    /// Sends a heartbeat that confirms the member's assignment. With `epoch` the member joins or leaves instead.
    ///
    /// The first letter of a member's id is its process, and the members of process `s` share an instance id.
    fn heartbeat(&mut self, member: &str, epoch: Option<i32>) {
        let group = self.groups.streams_groups.get(&GROUP);
        let current = group.map(|group| group.assignment(member).clone());
        let current = current.filter(|_| epoch.is_none()).unwrap_or_default();
        let row = |subtopology_id, partitions| TaskIds {
            subtopology_id,
            partitions,
        };
        let request = StreamsGroupHeartbeatRequest {
            group_id: GROUP,
            member_epoch: epoch.unwrap_or_else(|| current.epoch.max(0)),
            instance_id: member.starts_with('s').then(|| "i".into()),
            process_id: Some(member[..1].into()),
            active_tasks: Some(by_subtopology(current.assigned.active.keys(), row)),
            standby_tasks: Some(by_subtopology(&current.assigned.standby, row)),
            warmup_tasks: Some(Vec::new()),
            ..Default::default()
        };
        let topology = request::Topology {
            epoch: 0,
            subtopologies: Vec::from([subtopology("0", &["t", "c"], &[])]),
        };
        let mut config = Config::new(BrokerId(1), "host", 1);
        config.streams_groups.initial_rebalance_delay_ms = 0;
        config.streams_groups.num_standby_replicas = 1;
        let heartbeat = StreamsHeartbeat {
            context: Context {
                config: &config,
                image: &image(&[("t", TASKS), ("c", TASKS)]),
            },
            asked: &Asked {
                id: ReqId {
                    conn: ConnId(1),
                    seq: 0,
                },
                version: 1,
                client: Client::default(),
            },
            request: &request,
            member: member.into(),
            topology: Topology::parse(&topology)
                .ok()
                .filter(|_| request.member_epoch == 0)
                .map(Arc::new),
            may_create: &|_| true,
        };
        let mut fx = effects();
        self.groups.streams_heartbeat(&heartbeat, &mut fx);
        let response = fx.committed.iter().chain(&fx.now).next();
        assert!(
            matches!(response, Some((_, Response::StreamsGroupHeartbeat(body))) if body.error_code == 0),
            "{response:?}"
        );
        self.log.extend(fx.records);
    }

    /// Lets all members heartbeat until the group is stable. After each step, no task may be active twice, or twice in a process.
    fn converge(&mut self) {
        let members = Vec::from_iter(self.group().stored.members.keys().cloned());
        let mut active = BTreeSet::new();
        for member in members.iter().cycle().take(3 * members.len()) {
            self.heartbeat(member, None);
            let (group, mut in_process) = (self.group(), BTreeSet::new());
            active.clear();
            for id in &members {
                let assignment = group.assignment(id);
                for task in (0..TASKS as i32).map(|partition| ("0".into(), partition)) {
                    let is_active = assignment.active_since(&task).is_some();
                    assert!(!is_active || active.insert(task.1), "{group:?}");
                    let is_held = is_active
                        || assignment.assigned.contains(&task)
                        || assignment.revoking.contains(&task);
                    assert!(!is_held || in_process.insert((&id[..1], task)), "{group:?}");
                }
            }
        }
        assert_eq!(
            (self.group().state(), active.len()),
            (GroupState::Stable, TASKS)
        );
    }
}

/// Threads of three processes join and leave, and a static member restarts.
fn history() -> Logged {
    let mut logged = Logged::default();
    for (member, epoch) in [("a1", 0), ("s1", 0), ("a2", 0), ("b1", 0), ("a1", -1)] {
        logged.heartbeat(member, Some(epoch));
        logged.converge();
    }
    logged.heartbeat("s1", Some(-2));
    logged.heartbeat("s2", Some(0));
    logged
}

#[test]
fn every_prefix_of_the_log_gives_a_group_that_converges() {
    let log = history().log;
    let mut checked = 0;
    for end in 1..=log.len() {
        let mut loaded = Logged::load(&log[..end]);
        if !loaded.group().is_empty() {
            loaded.converge();
            checked += 1;
        }
    }
    assert_eq!(checked, log.len() - 2, "all but the topology and the epoch");
}

/// The loader reads the start of the log, and compaction then removes the superseded records from the rest (KAFKA-19862).
#[test]
fn compaction_during_loading_gives_the_same_group() {
    let logged = history();
    let mut expected = logged.group().clone();
    expected.transient = Default::default();
    for read in 0..logged.log.len() {
        let (start, rest) = logged.log.split_at(read);
        let mut keys = BTreeSet::new();
        let latest = rest.iter().rev().filter(|record| keys.insert(&record.key));
        let mut compacted = Vec::from_iter(latest.cloned());
        compacted.reverse();
        let loaded = Logged::load(&[start, &compacted].concat());
        assert_eq!(*loaded.group(), expected, "{read} records read");
    }
}

#[test]
fn no_prefix_of_the_log_has_a_classic_and_a_streams_group_with_one_id() {
    let mut logged = Logged::default();
    let mut fx = effects();
    let classic = Entry::of(&Classic::new(GROUP), Wall(0));
    logged.groups.decide(classic, &mut fx);
    logged.log = fx.records;
    logged.heartbeat("a1", Some(0));
    for end in 1..=logged.log.len() {
        let groups = Logged::load(&logged.log[..end]).groups;
        assert_eq!(groups.groups.contains_key(&GROUP), end == 1);
        assert_eq!(groups.streams_groups.contains_key(&GROUP), end > 2);
    }
}
