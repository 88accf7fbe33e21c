//! Describes a Streams group (KIP-1071): a member's partitions are those that its active tasks read.

use highwater_client::{Client, Error, Share, Whom};
use highwater_core::wire::generated::StreamsGroupDescribeRequest;
use highwater_core::wire::generated::streams_group_describe_response::{
    DescribedGroup, Subtopology, TaskIds,
};

use super::{Described, GroupType, Member, Tasks};

pub(super) async fn describe(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..StreamsGroupDescribeRequest::default()
    };
    let what = format!("group {group}");
    let mut response = client
        .ask(Whom::Coordinator(group), &what, &request, |response| {
            let one = response.groups.first();
            one.map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    Ok(convert(response.groups.remove(0)))
}

pub(super) fn convert(one: DescribedGroup) -> Described {
    let topology = one.topology.and_then(|topology| topology.subtopologies);
    let topology = topology.unwrap_or_default();
    let members = one.members.into_iter().map(|member| Member {
        id: member.member_id,
        client: member.client_id,
        host: member.client_host,
        share: input_partitions(&topology, &member.assignment.active_tasks),
        tasks: Some(Tasks {
            active: task_names(&member.assignment.active_tasks),
            standby: task_names(&member.assignment.standby_tasks),
            warmup: task_names(&member.assignment.warmup_tasks),
        }),
    });
    Described {
        kind: GroupType::Streams,
        state: one.group_state.to_lowercase(),
        assignor: one.assignor_name.unwrap_or_default().to_string(),
        members: members.collect(),
    }
}

/// Names tasks as Kafka Streams does: `SUBTOPOLOGY_PARTITION`.
fn task_names(tasks: &[TaskIds]) -> Vec<String> {
    let names = tasks.iter().flat_map(|ids| {
        let partitions = ids.partitions.iter();
        partitions.map(|partition| format!("{}_{partition}", ids.subtopology_id))
    });
    names.collect()
}

/// A task reads its partition of each source topic of its subtopology.
fn input_partitions(topology: &[Subtopology], tasks: &[TaskIds]) -> Share {
    let mut inputs = Share::new();
    for ids in tasks {
        let is_named = |one: &&Subtopology| one.subtopology_id == ids.subtopology_id;
        for one in topology.iter().filter(is_named) {
            let repartitioned = one.repartition_source_topics.iter().map(|info| &info.name);
            for topic in one.source_topics.iter().chain(repartitioned) {
                let partitions = inputs.entry(topic.to_string()).or_default();
                partitions.extend(&ids.partitions);
            }
        }
    }
    inputs
}

#[cfg(test)]
mod tests {
    use highwater_core::wire::generated::streams_group_describe_response::TopicInfo;

    use super::*;

    #[test]
    fn tasks_read_the_sources_of_their_subtopology() {
        let subtopology = |id: &str, source: &str| Subtopology {
            subtopology_id: id.into(),
            source_topics: vec![source.into()],
            repartition_source_topics: vec![TopicInfo {
                name: format!("{source}-repartition").into(),
                ..TopicInfo::default()
            }],
            ..Subtopology::default()
        };
        let tasks = [TaskIds {
            subtopology_id: "1".into(),
            partitions: vec![0, 2],
        }];
        assert_eq!(task_names(&tasks), ["1_0", "1_2"]);
        assert_eq!(
            input_partitions(&[subtopology("0", "a"), subtopology("1", "b")], &tasks),
            Share::from(["b", "b-repartition"].map(|topic| (topic.to_owned(), vec![0, 2])))
        );
    }
}
