//! The rules of the APIs of Streams groups (KIP-1071).

use super::{Guard, Verdict, refused};
use crate::protocol::subtopology_topics;
use crate::security::Operation::{Describe, Read};
use crate::security::Resource::{Group, Topic};
use crate::wire::generated::streams_group_describe_response::DescribedGroup;
use crate::wire::generated::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
};

/// Read on the group, and Describe on each topic of the topology. The handler checks Create on internal topics that are missing.
pub(in crate::handlers) fn heartbeat(
    guard: &mut Guard<'_>,
    request: &mut StreamsGroupHeartbeatRequest,
) -> Verdict<StreamsGroupHeartbeatResponse> {
    if !guard.check(Read, Group, &request.group_id) {
        return Verdict::Deny(refused(Group.denied()));
    }
    let subtopologies = request.topology.iter().flat_map(|one| &one.subtopologies);
    let mut topics = subtopologies.flat_map(|one| subtopology_topics!(one));
    if topics.all(|topic| guard.check(Describe, Topic, topic)) {
        Verdict::Allow
    } else {
        Verdict::Deny(refused(Topic.denied()))
    }
}

/// Describe on each group, and on each topic of its topology.
pub(in crate::handlers) fn describe(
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
