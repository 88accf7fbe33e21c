//! A topology: which topics each part of an application reads and writes. This module has the checks that need no metadata.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::error::{ErrorCode, Reject};
use crate::image::{illegal_name, is_reserved};
use crate::names::is_internal;
use crate::wire::Str;
use crate::wire::generated::streams_group_topology_value::{
    CopartitionGroup, Subtopology, TopicConfig, TopicInfo,
};
use crate::wire::generated::{
    StreamsGroupTopologyValue, streams_group_heartbeat_request as request,
};

/// The subtopologies, topics, topic configs and entries of co-partition groups that a topology may list, together.
const MAX_ENTRIES: usize = 65_536;

/// The bytes of a subtopology id, which every assignment repeats.
const MAX_ID_LEN: usize = 249;

/// The topology of a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Topology {
    pub(super) value: StreamsGroupTopologyValue,
    /// For each source and repartition topic, the indexes of the subtopologies that read it.
    readers: BTreeMap<Str, Vec<usize>>,
}

impl Topology {
    pub(super) fn new(value: StreamsGroupTopologyValue) -> Self {
        let mut readers: BTreeMap<Str, Vec<usize>> = BTreeMap::new();
        for (index, subtopology) in value.subtopologies.iter().enumerate() {
            for topic in inputs(subtopology) {
                readers.entry(topic.clone()).or_default().push(index);
            }
        }
        Self { value, readers }
    }

    /// Returns the topology of a join.
    ///
    /// # Errors
    /// `INVALID_REQUEST` if it has patterns, and `STREAMS_INVALID_TOPOLOGY` if no set of topics could make it run.
    pub(crate) fn parse(topology: &request::Topology) -> Result<Self, Reject> {
        let all = &topology.subtopologies;
        if all.iter().any(|one| !one.source_topic_regex.is_empty()) {
            let why = "regular expressions for source topics are not supported";
            return Err(Reject::new(ErrorCode::InvalidRequest, why));
        }
        let invalid = |why| Reject::new(ErrorCode::StreamsInvalidTopology, why);
        if all.iter().map(entries).sum::<usize>() > MAX_ENTRIES {
            let why = format!("the topology has more than {MAX_ENTRIES} entries");
            return Err(invalid(why));
        }
        let mut subtopologies = Vec::from_iter(all.iter().map(detach));
        // Kafka Streams numbers its subtopologies along the flow of records, and this is the numeric order.
        subtopologies.sort_by_key(|one| (one.subtopology_id.len(), one.subtopology_id.clone()));
        let parsed = Self::new(StreamsGroupTopologyValue {
            epoch: topology.epoch,
            subtopologies,
        });
        parsed.check().map_err(invalid)?;
        Ok(parsed)
    }

    pub(super) fn subtopologies(&self) -> &[Subtopology] {
        &self.value.subtopologies
    }

    /// Returns the subtopology with this id.
    pub(super) fn subtopology(&self, id: &str) -> Option<&Subtopology> {
        let all = self.subtopologies();
        let found = all.binary_search_by_key(&(id.len(), id), |one| {
            (one.subtopology_id.len(), one.subtopology_id.as_str())
        });
        found.ok().map(|index| &all[index])
    }

    /// Returns the source and repartition topics.
    pub(super) fn inputs(&self) -> impl Iterator<Item = &Str> {
        self.readers.keys()
    }

    /// Returns the id of the subtopology that reads a topic. Kafka Streams allows only one.
    pub(super) fn reader(&self, topic: &str) -> Option<&Str> {
        let index = *self.readers.get(topic)?.first()?;
        Some(&self.subtopologies()[index].subtopology_id)
    }

    /// Adds the repartition topics to `counts`, which has the partition counts of the source topics.
    ///
    /// Unless the application has fixed its count, a repartition topic is as wide as the widest input of its writer. A foreign-key
    /// join makes a cycle, so only the inputs that are known by then count.
    pub(super) fn derive_repartition_counts(&self, counts: &mut BTreeMap<Str, i32>) {
        let all = self.subtopologies();
        let repartitioned = all.iter().flat_map(|one| &one.repartition_source_topics);
        for topic in repartitioned.filter(|topic| topic.partitions > 0) {
            counts.insert(topic.name.clone(), topic.partitions);
        }
        let mut pending = BTreeSet::from_iter(0..all.len());
        let mut is_done = alloc::vec![false; all.len()];
        while let Some(index) = pending.pop_first() {
            let Some(width) = width(&all[index], counts) else {
                continue;
            };
            is_done[index] = true;
            for sink in &all[index].repartition_sink_topics {
                if !counts.contains_key(sink) {
                    counts.insert(sink.clone(), width);
                    let readers = self.readers.get(sink).into_iter().flatten();
                    pending.extend(readers.filter(|reader| !is_done[**reader]));
                }
            }
        }
    }

    fn check(&self) -> Result<(), String> {
        let all = self.subtopologies();
        if self.value.epoch < 0 {
            return Err("the topology epoch is negative".into());
        }
        if let Some([one, _]) = all
            .windows(2)
            .find(|pair| pair[0].subtopology_id == pair[1].subtopology_id)
        {
            return Err(format!("subtopology {} appears twice", one.subtopology_id));
        }
        for one in all {
            check_subtopology(one)
                .map_err(|why| format!("{why}, in subtopology {}", one.subtopology_id))?;
        }
        let sources = all.iter().flat_map(|one| &one.source_topics);
        let mut counts = BTreeMap::from_iter(sources.map(|topic| (topic.clone(), 1)));
        self.derive_repartition_counts(&mut counts);
        match self.inputs().find(|topic| !counts.contains_key(*topic)) {
            Some(topic) => Err(format!(
                "repartition topic {topic} has no partition count, because no source topic leads to it"
            )),
            None => Ok(()),
        }
    }
}

/// Returns the topics that a subtopology reads.
pub(super) fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &Str> {
    let repartitioned = subtopology.repartition_source_topics.iter();
    let sources = subtopology.source_topics.iter();
    sources.chain(repartitioned.map(|topic| &topic.name))
}

/// Returns the highest partition count among the inputs of a subtopology, which is its number of tasks.
pub(super) fn width(subtopology: &Subtopology, counts: &BTreeMap<Str, i32>) -> Option<i32> {
    let known = inputs(subtopology).filter_map(|topic| counts.get(topic));
    known.copied().max()
}

fn check_subtopology(one: &Subtopology) -> Result<(), String> {
    if one.subtopology_id.len() > MAX_ID_LEN {
        return Err(format!("the id is longer than {MAX_ID_LEN} bytes"));
    }
    if inputs(one).next().is_none() {
        return Err("there is no topic to read".into());
    }
    let changelogs = &one.state_changelog_topics;
    let written = changelogs.iter().map(|topic| &topic.name);
    for name in inputs(one)
        .chain(written)
        .chain(&one.repartition_sink_topics)
    {
        if is_internal(name) || is_reserved(name) {
            return Err(format!("{name} is an internal topic of the cluster"));
        }
        if let Some(why) = illegal_name(name) {
            return Err(why);
        }
    }
    if let Some(topic) = changelogs.iter().find(|topic| topic.partitions != 0) {
        let name = &topic.name;
        return Err(format!("changelog topic {name} has a partition count"));
    }
    let repartitioned = &one.repartition_source_topics;
    if let Some(topic) = repartitioned.iter().find(|topic| topic.partitions < 0) {
        return Err(format!("{} has a negative partition count", topic.name));
    }
    let are_below = |indexes: &[i16], len: usize| {
        let mut indexes = indexes.iter();
        indexes.all(|&index| usize::try_from(index).is_ok_and(|index| index < len))
    };
    let is_valid = |group: &CopartitionGroup| {
        are_below(&group.source_topics, one.source_topics.len())
            && are_below(&group.repartition_source_topics, repartitioned.len())
            && group.source_topic_regex.is_empty()
    };
    if !one.copartition_groups.iter().all(is_valid) {
        return Err("a co-partition group has an index that is out of range".into());
    }
    Ok(())
}

fn entries(one: &request::Subtopology) -> usize {
    let internal = one.state_changelog_topics.iter();
    let internal = internal.chain(&one.repartition_source_topics);
    let groups = one.copartition_groups.iter().map(|group| {
        1 + group.source_topics.len()
            + group.source_topic_regex.len()
            + group.repartition_source_topics.len()
    });
    let listed = internal.map(|topic| 1 + topic.topic_configs.len());
    1 + one.source_topics.len()
        + one.repartition_sink_topics.len()
        + listed.chain(groups).sum::<usize>()
}

/// Copies a subtopology, so that the group does not keep the request's buffer alive.
fn detach(one: &request::Subtopology) -> Subtopology {
    let names = |names: &[Str]| names.iter().map(Str::detach).collect();
    let topic = |topic: &request::TopicInfo| {
        let configs = topic.topic_configs.iter().map(|config| TopicConfig {
            key: config.key.detach(),
            value: config.value.detach(),
        });
        TopicInfo {
            name: topic.name.detach(),
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            topic_configs: configs.collect(),
        }
    };
    let groups = one.copartition_groups.iter().map(|group| CopartitionGroup {
        source_topics: group.source_topics.clone(),
        source_topic_regex: group.source_topic_regex.clone(),
        repartition_source_topics: group.repartition_source_topics.clone(),
    });
    Subtopology {
        subtopology_id: one.subtopology_id.detach(),
        source_topics: names(&one.source_topics),
        source_topic_regex: Vec::new(),
        state_changelog_topics: one.state_changelog_topics.iter().map(topic).collect(),
        repartition_sink_topics: names(&one.repartition_sink_topics),
        repartition_source_topics: one.repartition_source_topics.iter().map(topic).collect(),
        copartition_groups: groups.collect(),
    }
}
