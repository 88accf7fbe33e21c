//! Applies a topology to the topics that exist: how many partitions each internal topic needs, and what keeps the group from running.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Display;

use super::topology::{Topology, inputs, width};
use crate::image::Image;
use crate::wire::Str;
use crate::wire::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use crate::wire::generated::streams_group_topology_value::{
    CopartitionGroup, Subtopology, TopicInfo,
};

/// The partitions that a topology may read. This bounds its tasks, and so the assignor's time on the main thread.
const MAX_INPUT_PARTITIONS: i64 = 65_536;

/// How many topics a status names.
const MAX_NAMED: usize = 10;

/// Why a group cannot run.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Problem {
    MissingSourceTopics(BTreeSet<Str>),
    IncorrectlyPartitioned(String),
    MissingInternalTopics(Vec<CreatableTopic>),
}

/// A topology's partition counts in one version of the metadata.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Layout {
    /// The counts that source topics have, and that internal topics must have. Incomplete if there is a problem.
    pub(super) counts: BTreeMap<Str, i32>,
    pub(super) problem: Option<Problem>,
    /// A hash of `counts`, never 0. It is stored, so a different function would cause one rebalance in every group.
    pub(super) hash: i64,
}

impl Layout {
    pub(super) fn of(topology: &Topology, image: &Image) -> Self {
        let mut counts = BTreeMap::new();
        let problem = derive(topology, image, &mut counts).err();
        // FNV-1a. The topology fixes the names and their order.
        let bytes = counts.values().flat_map(|count| count.to_be_bytes());
        let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
        });
        Self {
            counts,
            problem,
            hash: (hash as i64) | 1,
        }
    }
}

fn derive(
    topology: &Topology,
    image: &Image,
    counts: &mut BTreeMap<Str, i32>,
) -> Result<(), Problem> {
    let all = topology.subtopologies();
    let mut missing = BTreeSet::new();
    for name in all.iter().flat_map(|one| &one.source_topics) {
        match image.topics.get(name) {
            Some(topic) => _ = counts.insert(name.clone(), topic.partitions.len() as i32),
            None => _ = missing.insert(name.clone()),
        }
    }
    if !missing.is_empty() {
        return Err(Problem::MissingSourceTopics(missing));
    }
    topology.derive_repartition_counts(counts);
    for one in all {
        for group in &one.copartition_groups {
            copartition(one, group, counts)?;
        }
    }
    let read = all.iter().flat_map(inputs);
    let read: i64 = read
        .filter_map(|topic| counts.get(topic).copied().map(i64::from))
        .sum();
    if read > MAX_INPUT_PARTITIONS {
        return Err(Problem::IncorrectlyPartitioned(format!(
            "The topology reads {read} partitions, but the limit is {MAX_INPUT_PARTITIONS}."
        )));
    }
    let repartitioned = all.iter().flat_map(|one| &one.repartition_source_topics);
    let mut internal = BTreeMap::from_iter(repartitioned.map(|topic| (&topic.name, topic)));
    for one in all {
        let tasks = width(one, counts).unwrap_or(0);
        // A table can use its source topic as its changelog.
        let changelogs = one.state_changelog_topics.iter();
        for topic in changelogs.filter(|topic| topology.reader(&topic.name).is_none()) {
            let count = counts.entry(topic.name.clone()).or_default();
            *count = tasks.max(*count);
            internal.insert(&topic.name, topic);
        }
    }
    check_internal_topics(internal.into_values(), image, counts)
}

/// Gives all topics of a co-partition group the same count. Only repartition topics without a fixed count can adapt.
fn copartition(
    one: &Subtopology,
    group: &CopartitionGroup,
    counts: &mut BTreeMap<Str, i32>,
) -> Result<(), Problem> {
    let sources = group.source_topics.iter();
    let sources = sources.filter_map(|&index| one.source_topics.get(index as usize));
    let repartitioned = group.repartition_source_topics.iter();
    let (flexible, fixed): (Vec<&TopicInfo>, Vec<&TopicInfo>) = repartitioned
        .filter_map(|&index| one.repartition_source_topics.get(index as usize))
        .partition(|topic| topic.partitions == 0);
    let count = |name: &Str| counts.get(name).copied().unwrap_or(0);
    let fixed = sources.chain(fixed.iter().map(|topic| &topic.name));
    let fixed = BTreeMap::from_iter(fixed.map(|name| (name, count(name))));
    if fixed.values().min() != fixed.values().max() {
        let topics = fixed.iter().map(|(name, count)| format!("{name}={count}"));
        return Err(Problem::IncorrectlyPartitioned(format!(
            "Topics that are joined must have the same number of partitions: {}.",
            some_of(topics)
        )));
    }
    let widest = flexible.iter().map(|topic| count(&topic.name)).max();
    if let Some(common) = fixed.values().next().copied().or(widest) {
        counts.extend(flexible.iter().map(|topic| (topic.name.clone(), common)));
    }
    Ok(())
}

fn check_internal_topics<'a>(
    topics: impl Iterator<Item = &'a TopicInfo>,
    image: &Image,
    counts: &BTreeMap<Str, i32>,
) -> Result<(), Problem> {
    let mut missing = Vec::new();
    for topic in topics {
        let (name, needed) = (&topic.name, counts.get(&topic.name).copied().unwrap_or(0));
        match image.topics.get(name).map(|one| one.partitions.len()) {
            None => missing.push(creatable(topic, needed)),
            Some(found) if found as i32 == needed => {}
            Some(found) => {
                return Err(Problem::IncorrectlyPartitioned(format!(
                    "Internal topic {name} has {found} partitions, but the topology needs {needed}."
                )));
            }
        }
    }
    if missing.is_empty() {
        Ok(())
    } else {
        Err(Problem::MissingInternalTopics(missing))
    }
}

fn creatable(topic: &TopicInfo, num_partitions: i32) -> CreatableTopic {
    let configs = topic.topic_configs.iter();
    let configs = configs.map(|config| CreatableTopicConfig {
        name: config.key.clone(),
        value: Some(config.value.clone()),
    });
    CreatableTopic {
        name: topic.name.clone(),
        num_partitions,
        replication_factor: match topic.replication_factor {
            0 => -1,
            factor => factor,
        },
        configs: configs.collect(),
        ..CreatableTopic::default()
    }
}

/// Lists the first items, and says how many more there are.
pub(super) fn some_of(mut items: impl Iterator<Item = impl Display>) -> String {
    let named = items.by_ref().take(MAX_NAMED).map(|item| item.to_string());
    let named = Vec::from_iter(named).join(", ");
    match items.count() {
        0 => named,
        more => format!("{named} and {more} more"),
    }
}
