//! Lists, describes and deletes the groups of all types.

mod streams;

use std::collections::BTreeMap;

pub(crate) use highwater_client::admin::groups::on_broker;
use highwater_client::{Client, Error, Share, Topic, Whom, share};
use highwater_core::coordinator::OFFSETS_TOPIC;
use highwater_core::wire::Str;
use highwater_core::wire::generated::list_groups_response::ListedGroup;
use highwater_core::wire::generated::{
    ConsumerGroupDescribeRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    ShareGroupDescribeRequest, StreamsGroupDescribeRequest, consumer_group_describe_response,
    describe_groups_response,
};

use crate::ops::topics;
use crate::out::warn;

const UNSUPPORTED_VERSION: i16 = 35;
pub(crate) const GROUP_ID_NOT_FOUND: i16 = 69;

const GROUPS_PER_REQUEST: usize = 200;

/// A group in a list. An old broker reports neither its state nor its type.
pub(crate) struct Listed {
    pub(crate) name: String,
    pub(crate) state: Option<String>,
    pub(crate) kind: Option<String>,
    pub(crate) coordinator: i32,
}

pub(crate) struct Listing {
    /// Sorted by name.
    pub(crate) groups: Vec<Listed>,
    /// False if some groups may be missing, because they have no coordinator.
    pub(crate) is_complete: bool,
}

/// A group as its coordinator describes it.
#[derive(Debug)]
pub(crate) struct Described {
    pub(crate) kind: GroupType,
    pub(crate) state: String,
    pub(crate) assignor: String,
    pub(crate) members: Vec<Member>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum GroupType {
    Classic,
    Consumer,
    Share,
    Streams,
}

#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) id: Str,
    pub(crate) client: Str,
    pub(crate) host: Str,
    pub(crate) share: Share,
    /// Only in a Streams group.
    pub(crate) tasks: Option<Tasks>,
}

#[derive(Debug)]
pub(crate) struct Tasks {
    pub(crate) active: Vec<String>,
    pub(crate) standby: Vec<String>,
    pub(crate) warmup: Vec<String>,
}

impl Listed {
    pub(crate) fn new(group: &ListedGroup, coordinator: i32) -> Self {
        let text = |text: &Str| (!text.is_empty()).then(|| text.to_lowercase());
        Self {
            name: group.group_id.to_string(),
            state: text(&group.group_state),
            kind: text(&group.group_type),
            coordinator,
        }
    }

    pub(crate) fn is_share(&self) -> bool {
        self.kind.as_deref() == Some("share")
    }

    /// Returns true if the group has no members.
    pub(crate) fn is_stopped(&self) -> bool {
        self.state.as_deref() == Some("empty")
    }

    /// Returns the description of a group without members, but for its assignor.
    pub(crate) fn describe_if_stopped(&self) -> Option<Described> {
        let kind = match self.kind.as_deref() {
            None | Some("classic") => GroupType::Classic,
            Some("consumer") => GroupType::Consumer,
            Some("share") => GroupType::Share,
            Some("streams") => GroupType::Streams,
            Some(_) => return None,
        };
        self.is_stopped().then(|| Described {
            kind,
            state: "empty".to_owned(),
            assignor: String::new(),
            members: Vec::new(),
        })
    }
}

impl Described {
    /// Returns true during a rebalance, in which partitions can be missing from the members' assignments.
    pub(crate) fn is_rebalancing(&self) -> bool {
        !self.members.is_empty() && self.state != "stable"
    }
}

/// Lists all groups. Each broker knows those that it coordinates.
pub(crate) async fn list(client: &mut Client) -> Result<Listing, Error> {
    let mut groups = BTreeMap::new();
    for (broker, listed) in client.on_each_broker(on_broker).await? {
        for one in listed {
            groups.insert(one.group_id.clone(), Listed::new(&one, broker));
        }
    }
    let is_complete = match client.topic(&OFFSETS_TOPIC, false).await {
        Ok(topic) => has_all_coordinators(&[topic]),
        // The topic does not exist before the first group, and most users may not describe it.
        Err(Error::Refused { .. }) => true,
        Err(error) => return Err(error),
    };
    Ok(Listing {
        groups: groups.into_values().collect(),
        is_complete,
    })
}

/// Returns false, with a warning, if `topics` has an offline partition of the offsets topic. No broker lists its groups.
pub(crate) fn has_all_coordinators(topics: &[Topic]) -> bool {
    let offsets = topics
        .iter()
        .filter(|topic| topic.name == Some(OFFSETS_TOPIC));
    let is_offline = offsets
        .flat_map(|topic| &topic.partitions)
        .any(topics::is_offline);
    if is_offline {
        warn("some groups may be missing, because a partition of __consumer_offsets has no leader");
    }
    !is_offline
}

pub(crate) async fn delete_group(client: &mut Client, group: &str) -> Result<(), Error> {
    let request = DeleteGroupsRequest {
        groups_names: vec![group.into()],
    };
    let what = format!("group {group}");
    client
        .ask(Whom::Coordinator(group), &what, &request, |answer| {
            answer.results.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await
        .map(drop)
}

/// Describes the groups that have members, in few requests to their coordinator. A group with an error is left out.
pub(crate) async fn describe_running(
    client: &mut Client,
    broker: i32,
    groups: &[&Listed],
) -> Result<BTreeMap<String, Described>, Error> {
    let batches = |kind: &str| {
        let is_wanted =
            |one: &&&Listed| !one.is_stopped() && one.kind.as_deref().unwrap_or("classic") == kind;
        let names = Vec::from_iter(
            groups
                .iter()
                .filter(is_wanted)
                .map(|one| Str::from(one.name.as_str())),
        );
        Vec::from_iter(names.chunks(GROUPS_PER_REQUEST).map(<[Str]>::to_vec))
    };
    let (whom, mut found) = (Whom::Broker(broker), BTreeMap::new());
    for groups in batches("classic") {
        let request = DescribeGroupsRequest {
            groups,
            ..Default::default()
        };
        let described = client.once(whom, &request).await?.groups.into_iter();
        for one in described.filter(|one| one.error_code == 0) {
            found.insert(one.group_id.to_string(), from_classic(one));
        }
    }
    for group_ids in batches("consumer") {
        let request = ConsumerGroupDescribeRequest {
            group_ids,
            ..Default::default()
        };
        let described = client.once(whom, &request).await?.groups.into_iter();
        for one in described.filter(|one| one.error_code == 0) {
            found.insert(one.group_id.to_string(), from_consumer(one));
        }
    }
    for group_ids in batches("streams") {
        let request = StreamsGroupDescribeRequest {
            group_ids,
            ..Default::default()
        };
        let described = client.once(whom, &request).await?.groups.into_iter();
        for one in described.filter(|one| one.error_code == 0) {
            found.insert(one.group_id.to_string(), streams::convert(one));
        }
    }
    for group_ids in batches("share") {
        let request = ShareGroupDescribeRequest {
            group_ids,
            ..Default::default()
        };
        let described = client.once(whom, &request).await?.groups.into_iter();
        for one in described.filter(|one| one.error_code == 0) {
            found.insert(one.group_id.to_string(), super::share::convert(one));
        }
    }
    Ok(found)
}

/// Describes a group; fails if there is none of that name.
pub(crate) async fn describe(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = DescribeGroupsRequest {
        groups: vec![group.into()],
        ..DescribeGroupsRequest::default()
    };
    let what = format!("group {group}");
    let asked = client.ask(Whom::Coordinator(group), &what, &request, |answer| {
        answer.groups.first().map_or((-1, None), |one| {
            // What is not there was called dead before there was an error for it, and so is what lives by the newer protocol.
            let dead = one.error_code == 0 && one.group_state == "Dead";
            (
                if dead {
                    GROUP_ID_NOT_FOUND
                } else {
                    one.error_code
                },
                one.error_message.clone(),
            )
        })
    });
    let missing = match asked.await {
        Ok(mut answer) => return Ok(from_classic(answer.groups.remove(0))),
        Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => error,
        Err(error) => return Err(error),
    };
    // Each request describes only the groups of its own type.
    let mut described = newer(client, group).await;
    if is_other_type(&described) {
        described = super::share::describe(client, group).await;
    }
    if is_other_type(&described) {
        described = streams::describe(client, group).await;
    }
    match is_other_type(&described) {
        true => Err(missing),
        false => described,
    }
}

/// Returns true if the broker has no such group of the requested type, or does not support the type.
fn is_other_type(described: &Result<Described, Error>) -> bool {
    described.as_ref().is_err_and(|error| {
        matches!(error, Error::Versions { .. })
            || matches!(error.code(), Some(GROUP_ID_NOT_FOUND | UNSUPPORTED_VERSION))
    })
}

/// Returns false after an error too. The request for a consumer group then reports it, and changes no share group.
pub(crate) async fn is_share_group(client: &mut Client, group: &str) -> bool {
    super::share::describe(client, group).await.is_ok()
}

/// A group that lives by the newer protocol (KIP-848).
async fn newer(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..ConsumerGroupDescribeRequest::default()
    };
    let what = format!("group {group}");
    let mut answer = client
        .ask(Whom::Coordinator(group), &what, &request, |answer| {
            answer.groups.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    Ok(from_consumer(answer.groups.remove(0)))
}

fn from_consumer(one: consumer_group_describe_response::DescribedGroup) -> Described {
    let members = one.members.into_iter().map(|member| {
        let topics = member.assignment.topic_partitions.into_iter();
        Member {
            id: member.member_id,
            client: member.client_id,
            host: member.client_host,
            share: topics
                .map(|topic| (topic.topic_name.to_string(), topic.partitions))
                .collect(),
            tasks: None,
        }
    });
    Described {
        kind: GroupType::Consumer,
        state: one.group_state.to_lowercase(),
        assignor: one.assignor_name.to_string(),
        members: members.collect(),
    }
}

fn from_classic(one: describe_groups_response::DescribedGroup) -> Described {
    let members = one.members.into_iter().map(|member| Member {
        id: member.member_id,
        client: member.client_id,
        host: member.client_host,
        share: share(&member.member_assignment),
        tasks: None,
    });
    Described {
        kind: GroupType::Classic,
        state: one.group_state.to_lowercase(),
        assignor: one.protocol_data.to_string(),
        members: members.collect(),
    }
}
