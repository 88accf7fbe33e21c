//! The rules of the APIs of Streams groups (KIP-1071).

use super::{Guard, Verdict, refused};
use crate::security::Access;
use crate::security::Operation::{Describe, Read};
use crate::security::Resource::{Group, Topic};
use crate::wire::generated::streams_group_describe_response::DescribedGroup;
use crate::wire::generated::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
};

/// The names of all topics of a subtopology. Requests and responses have different types with the same fields.
macro_rules! topics {
    ($subtopology:expr) => {{
        let one = $subtopology;
        let internal = one.repartition_source_topics.iter();
        let internal = internal.chain(&one.state_changelog_topics);
        let named = one.source_topics.iter().chain(&one.repartition_sink_topics);
        named.chain(internal.map(|topic| &topic.name))
    }};
}

/// Read on the group, and Describe on each topic of the topology. The handler checks Create on internal topics that are missing.
pub(in crate::api) fn heartbeat(
    guard: &mut Guard<'_>,
    request: &mut StreamsGroupHeartbeatRequest,
) -> Verdict<StreamsGroupHeartbeatResponse> {
    if !guard.check(Read, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    let subtopologies = request.topology.iter().flat_map(|one| &one.subtopologies);
    let mut topics = subtopologies.flat_map(|one| topics!(one));
    if topics.all(|topic| guard.check(Describe, Topic, topic)) {
        Verdict::Allow
    } else {
        Verdict::Deny(refused(Topic.denied()))
    }
}

/// Describe on each group, and on each topic of its topology.
pub(in crate::api) fn describe(
    guard: &mut Guard<'_>,
    request: &mut StreamsGroupDescribeRequest,
) -> Verdict<StreamsGroupDescribeResponse> {
    let denied = guard.remove_denied_names(&mut request.group_ids, Describe, Group);
    let rows = denied.iter().map(|name| DescribedGroup {
        group_id: name.detach(),
        error_code: Group.denied().code(),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |groups| StreamsGroupDescribeResponse {
        groups,
        ..Default::default()
    })
    .filtered()
}

/// Replaces a group by an error if its topology has a topic that the client may not describe.
pub(super) fn hide(group: &mut DescribedGroup, access: &Access<'_>) {
    let subtopologies = group.topology.iter().flat_map(|one| &one.subtopologies);
    let is_allowed = subtopologies
        .flatten()
        .flat_map(|one| topics!(one))
        .all(|topic| access.allows(Describe, Topic, topic));
    if !is_allowed {
        *group = DescribedGroup {
            group_id: group.group_id.clone(),
            error_code: Topic.denied().code(),
            error_message: Some("the group has a topic that the client may not describe".into()),
            ..DescribedGroup::default()
        };
    }
}
