//! Describes a Streams group (KIP-1071) like a consumer group: a member's partitions are those that its active tasks read.

use highwater_client::{Client, Error, Share, Whom};
use highwater_core::wire::generated::StreamsGroupDescribeRequest;
use highwater_core::wire::generated::streams_group_describe_response::{Subtopology, TaskIds};

use super::describe::{Described, Member};

pub(super) async fn describe(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..StreamsGroupDescribeRequest::default()
    };
    let what = format!("group {group}");
    let mut answer = client
        .ask(Whom::Coordinator(group), &what, &request, |answer| {
            answer.groups.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    let one = answer.groups.remove(0);
    let subtopologies = one.topology.and_then(|topology| topology.subtopologies);
    let subtopologies = subtopologies.unwrap_or_default();
    let members = one.members.into_iter().map(|member| Member {
        id: member.member_id,
        client: member.client_id,
        host: member.client_host,
        share: partitions(&member.assignment.active_tasks, &subtopologies),
    });
    Ok(Described {
        state: one.group_state.to_lowercase(),
        assignor: one.assignor_name.unwrap_or_default().to_string(),
        members: members.collect(),
    })
}

fn partitions(tasks: &[TaskIds], subtopologies: &[Subtopology]) -> Share {
    let rows = tasks.iter().flat_map(|row| {
        let mut all = subtopologies.iter();
        let subtopology = all.find(|one| one.subtopology_id == row.subtopology_id);
        let topics = subtopology.into_iter().flat_map(|one| {
            let repartitioned = one.repartition_source_topics.iter();
            let sources = one.source_topics.iter();
            sources.chain(repartitioned.map(|topic| &topic.name))
        });
        topics.map(|topic| (topic.to_string(), row.partitions.clone()))
    });
    rows.collect()
}
