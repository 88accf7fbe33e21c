//! What a new coordinator makes of a log that compaction or a failover has left incomplete.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::{Context, Heartbeat, Partitions};
use crate::config::Config;
use crate::coordinator::records::Entry;
use crate::coordinator::{Classic, Effects, Groups, Machine};
use crate::ids::{BrokerId, ConnId, LogId, ReqId};
use crate::image::{Image, PartitionImage, Topic};
use crate::notice::GroupState;
use crate::protocol::{Asked, Client, Response};
use crate::records::build::{NewRecord, Producer, batch};
use crate::time::Wall;
use crate::wire::generated::ConsumerGroupHeartbeatRequest;
use crate::wire::generated::consumer_group_heartbeat_request::TopicPartitions;
use crate::wire::{Str, Uuid};

const GROUP: Str = Str::from_static("g");
const TOPIC: Uuid = Uuid([7; 16]);
const PARTITIONS: usize = 4;

/// A coordinator, and the records that it has written.
#[derive(Default)]
struct Logged {
    groups: Groups,
    log: Vec<NewRecord>,
}

fn effects() -> Effects {
    Effects::new(LogId(0), Wall(1), 0, 1 << 20)
}

fn image() -> Image {
    let partition = PartitionImage {
        replicas: Vec::new(),
        isr: Vec::new(),
        leader: None,
        leader_epoch: 0,
        partition_epoch: 0,
        unclean_epoch: 0,
        last_in_sync: None,
    };
    let topic = Topic {
        id: TOPIC,
        next_producer_id: 0,
        partitions: alloc::vec![partition; PARTITIONS],
        configs: BTreeMap::new(),
    };
    let mut image = Image::default();
    image.topics.insert("t".into(), Arc::new(topic));
    image.names.insert(TOPIC, "t".into());
    image
}

impl Logged {
    fn load(records: &[NewRecord]) -> Self {
        let mut loaded = Self::default();
        for record in records.chunks(1) {
            loaded.groups.heed(&batch(record, Producer::NONE));
        }
        loaded.groups.drop_interrupted_migrations(&mut effects());
        loaded
    }

    /// Sends a heartbeat that confirms the member's assignment. With `epoch` the member joins or leaves instead.
    fn heartbeat(&mut self, member: &str, instance: Option<&str>, epoch: Option<i32>) {
        let group = self.groups.consumer_groups.get(&GROUP);
        let current = group.map(|group| group.assignment(member).clone());
        let current = current.filter(|_| epoch.is_none()).unwrap_or_default();
        let owned = TopicPartitions {
            topic_id: TOPIC,
            partitions: current.assigned.keys().map(|(_, number)| *number).collect(),
        };
        let request = ConsumerGroupHeartbeatRequest {
            group_id: GROUP,
            member_epoch: epoch.unwrap_or_else(|| current.epoch.max(0)),
            instance_id: instance.map(Str::from),
            subscribed_topic_regex: Some("t".into()),
            topic_partitions: Some(Vec::from([owned])),
            ..Default::default()
        };
        // Otherwise the group would wait for the end of a series of changes, and time stands still here.
        let mut config = Config::new(BrokerId(1), "host", 1);
        config.consumer_groups.has_fixed_heartbeat_interval = true;
        let heartbeat = Heartbeat {
            context: Context {
                config: &config,
                image: &image(),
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
            is_under_min_isr: false,
            may_describe: &|_| true,
        };
        let mut fx = effects();
        self.groups.consumer_heartbeat(&heartbeat, &mut fx);
        let (_, response) = fx
            .committed
            .iter()
            .chain(&fx.now)
            .next()
            .expect("a response");
        assert!(
            matches!(response, Response::ConsumerGroupHeartbeat(body) if body.error_code == 0),
            "{response:?}"
        );
        self.log.extend(fx.records);
    }

    /// Lets all members heartbeat until the group is stable, and checks after each step that no partition has two owners.
    fn converge(&mut self) {
        let members = Vec::from_iter(
            self.groups.consumer_groups[&GROUP]
                .members()
                .keys()
                .cloned(),
        );
        let mut owned = Partitions::new();
        for member in members.iter().cycle().take(3 * members.len()) {
            self.heartbeat(member, None, None);
            let group = &self.groups.consumer_groups[&GROUP];
            owned.clear();
            for assignment in members.iter().map(|member| group.assignment(member)) {
                let mut partitions = assignment.assigned.keys().chain(assignment.revoking.keys());
                assert!(
                    partitions.all(|partition| owned.insert(*partition)),
                    "{group:?}"
                );
            }
        }
        assert_eq!(
            self.groups.consumer_groups[&GROUP].state(),
            GroupState::Stable
        );
        assert_eq!(owned.len(), PARTITIONS);
    }
}

/// Members join and leave, and a static member restarts.
fn history() -> Logged {
    let mut logged = Logged::default();
    for (member, instance, epoch) in [
        ("a", None, 0),
        ("b", Some("i"), 0),
        ("c", None, 0),
        ("a", None, -1),
    ] {
        logged.heartbeat(member, instance, Some(epoch));
        logged.converge();
    }
    logged.heartbeat("b", Some("i"), Some(-2));
    logged.heartbeat("b2", Some("i"), Some(0));
    logged
}

#[test]
fn the_log_gives_the_same_group() {
    let logged = history();
    assert_eq!(
        logged.groups.strays(&Logged::load(&logged.log).groups),
        None
    );
}

#[test]
fn every_prefix_of_the_log_gives_a_group_that_converges() {
    let log = history().log;
    let mut checked = 0;
    for end in 1..=log.len() {
        let mut loaded = Logged::load(&log[..end]);
        if !loaded.groups.consumer_groups[&GROUP].members().is_empty() {
            loaded.converge();
            checked += 1;
        }
    }
    assert_eq!(checked, log.len() - 1);
}

/// KAFKA-19862: the loader reads the start of the log, and compaction then removes the superseded records from the rest.
#[test]
fn compaction_during_loading_leaves_one_owner_for_each_partition() {
    let mut logged = history();
    logged.heartbeat("d", None, Some(0));
    logged.converge();
    // A new epoch, which only the earlier owners enter. Their last records now follow the one in which `d` got its partition.
    for (member, epoch) in [("e", Some(0)), ("e", Some(-1)), ("b2", None), ("c", None)] {
        logged.heartbeat(member, None, epoch);
    }
    let expected = &logged.groups.consumer_groups[&GROUP];
    for read in 0..logged.log.len() {
        let (start, rest) = logged.log.split_at(read);
        let mut keys = BTreeSet::new();
        let mut compacted = Vec::from_iter(
            rest.iter()
                .rev()
                .filter(|record| keys.insert(&record.key))
                .cloned(),
        );
        compacted.reverse();
        let loaded = Logged::load(&[start, &compacted].concat());
        let group = &loaded.groups.consumer_groups[&GROUP];
        assert!(group.is_stored_as(expected));
        for number in 0..PARTITIONS as i32 {
            assert!(
                group.is_owned_by_another("new", &(TOPIC, number)),
                "{read} records read"
            );
        }
    }
}

#[test]
fn an_interrupted_migration_leaves_the_classic_group() {
    let mut logged = Logged::default();
    let mut fx = effects();
    logged
        .groups
        .decide(Entry::of(&Classic::new(GROUP), Wall(0)), &mut fx);
    logged.log = fx.records;
    logged.heartbeat("a", None, Some(0));
    for end in 1..=logged.log.len() {
        let groups = Logged::load(&logged.log[..end]).groups;
        let is_complete = end == logged.log.len();
        assert_eq!(groups.consumer_groups.contains_key(&GROUP), is_complete);
        assert_eq!(groups.groups.contains_key(&GROUP), !is_complete);
    }
}
