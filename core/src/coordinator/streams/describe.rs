//! A Streams group as StreamsGroupDescribe reports it.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::group::{Member, StreamsGroup, Task, by_subtopology};
use super::layout::Layout;
use super::topology::Topology;
use crate::image::Image;
use crate::wire::Str;
use crate::wire::generated::streams_group_describe_response as wire;
use crate::wire::generated::streams_group_topology_value::TopicInfo;

impl StreamsGroup {
    pub(crate) fn describe(&self, image: &Image) -> wire::DescribedGroup {
        let members = self.stored.members.iter();
        let topology = self.stored.topology.as_ref();
        wire::DescribedGroup {
            group_id: self.name.clone(),
            group_state: Str::from_static(self.state().name()),
            group_epoch: self.epoch(),
            assignment_epoch: self.target_epoch(),
            // Kafka's admin client fails on a group without a topology.
            topology: Some(wire::Topology {
                epoch: topology.map_or(0, |one| one.value.epoch),
                subtopologies: Some(
                    topology.map_or_else(Vec::new, |one| subtopologies(one, image)),
                ),
            }),
            members: members
                .map(|(id, member)| self.describe_member(id, member.clone()))
                .collect(),
            assignor_name: Some(Str::from_static("sticky")),
            ..wire::DescribedGroup::default()
        }
    }

    fn describe_member(&self, id: &Str, member: Member) -> wire::Member {
        let (assignment, target) = (self.assignment(id), self.target(id));
        let progress = self.transient.progress.get(id);
        let tags = member.tags.into_iter();
        wire::Member {
            member_id: id.clone(),
            member_epoch: assignment.epoch,
            instance_id: member.instance,
            rack_id: member.rack,
            client_id: member.client_id,
            client_host: member.client_host,
            topology_epoch: member.topology_epoch,
            process_id: member.process,
            user_endpoint: (member.endpoint).map(|(host, port)| wire::Endpoint { host, port }),
            client_tags: tags
                .map(|(key, value)| wire::KeyValue { key, value })
                .collect(),
            task_offsets: offsets(progress.map(|one| &one.offsets)),
            task_end_offsets: offsets(progress.map(|one| &one.end_offsets)),
            assignment: tasks(
                assignment.assigned.active.keys(),
                &assignment.assigned.standby,
            ),
            target_assignment: tasks(&target.active, &target.standby),
            is_classic: false,
        }
    }
}

fn subtopologies(topology: &Topology, image: &Image) -> Vec<wire::Subtopology> {
    let counts = Layout::of(topology, image).counts;
    let topic = |topic: &TopicInfo| {
        let configs = topic.topic_configs.iter().map(|config| wire::KeyValue {
            key: config.key.clone(),
            value: config.value.clone(),
        });
        wire::TopicInfo {
            name: topic.name.clone(),
            partitions: *counts.get(&topic.name).unwrap_or(&topic.partitions),
            replication_factor: topic.replication_factor,
            topic_configs: configs.collect(),
        }
    };
    let all = topology.subtopologies().iter();
    let rows = all.map(|one| wire::Subtopology {
        subtopology_id: one.subtopology_id.clone(),
        source_topics: one.source_topics.clone(),
        repartition_sink_topics: one.repartition_sink_topics.clone(),
        state_changelog_topics: one.state_changelog_topics.iter().map(topic).collect(),
        repartition_source_topics: one.repartition_source_topics.iter().map(topic).collect(),
    });
    rows.collect()
}

fn tasks<'a>(
    active: impl IntoIterator<Item = &'a Task>,
    standby: impl IntoIterator<Item = &'a Task>,
) -> wire::Assignment {
    let row = |subtopology_id, partitions| wire::TaskIds {
        subtopology_id,
        partitions,
    };
    wire::Assignment {
        active_tasks: by_subtopology(active, row),
        standby_tasks: by_subtopology(standby, row),
        warmup_tasks: Vec::new(),
    }
}

fn offsets(offsets: Option<&BTreeMap<Task, i64>>) -> Vec<wire::TaskOffset> {
    let rows = offsets.into_iter().flatten();
    let rows = rows.map(|((id, partition), offset)| wire::TaskOffset {
        subtopology_id: id.clone(),
        partition: *partition,
        offset: *offset,
    });
    rows.collect()
}
