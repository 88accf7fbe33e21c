//! The groups that one broker coordinates.

use std::collections::BTreeMap;

use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::generated::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition as Progress;
use highwater_core::wire::generated::list_groups_response::ListedGroup;
use highwater_core::wire::generated::{DescribeShareGroupOffsetsRequest, ListGroupsRequest};

use crate::{Client, Error, Whom};

/// The state of a share group's partitions, by topic.
pub type Offsets = BTreeMap<String, Vec<Progress>>;

const GROUPS_PER_REQUEST: usize = 200;

/// Returns the groups that a broker coordinates.
pub async fn on_broker(client: &mut Client, broker: i32) -> Result<Vec<ListedGroup>, Error> {
    let request = ListGroupsRequest::default();
    let what = format!("groups of broker {broker}");
    let asked = client.ask(Whom::Broker(broker), &what, &request, |answer| {
        (answer.error_code, None)
    });
    Ok(asked.await?.groups)
}

/// Returns the offsets of share groups that `broker` coordinates, by group. A group with an error is left out.
pub async fn share_offsets(
    client: &mut Client,
    broker: i32,
    groups: &[&str],
) -> Result<BTreeMap<String, Offsets>, Error> {
    let mut found = BTreeMap::new();
    for groups in groups.chunks(GROUPS_PER_REQUEST) {
        let group = |group: &&str| DescribeShareGroupOffsetsRequestGroup {
            group_id: (*group).into(),
            topics: None,
        };
        let groups = groups.iter().map(group).collect();
        let request = DescribeShareGroupOffsetsRequest { groups };
        let response = client.once(Whom::Broker(broker), &request).await?;
        for group in response.groups {
            if group.error_code == 0 {
                let topics = group.topics.into_iter();
                let topics = topics.map(|topic| (topic.topic_name.to_string(), topic.partitions));
                found.insert(group.group_id.to_string(), topics.collect());
            }
        }
    }
    Ok(found)
}
