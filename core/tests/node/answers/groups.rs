use highwater_core::wire::Str;
use highwater_core::wire::generated::leave_group_request::MemberIdentity;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use highwater_core::wire::generated::{
    DeleteGroupsRequest, DescribeGroupsRequest, FindCoordinatorRequest, HeartbeatRequest,
    LeaveGroupRequest, ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest,
    OffsetFetchRequest, SyncGroupRequest,
};

use super::Asked;
use crate::alone::Alone;

#[test]
fn groups_are_asked_about() {
    let mut asked = Asked::new(Alone::with(|config| config.offsets_partitions = 1));
    let strings = |names: &[&str]| {
        names
            .iter()
            .map(|name| Str::from(*name))
            .collect::<Vec<_>>()
    };
    for (why, version, key, key_type) in [
        ("the coordinator of a group", 0, "g", 0),
        ("the coordinator of a group, again", 3, "g", 0),
        ("the coordinator of a transaction without an id", 3, "", 1),
        ("the coordinator of nothing known", 3, "g", 9),
    ] {
        let request = FindCoordinatorRequest {
            key: key.into(),
            key_type,
            ..FindCoordinatorRequest::default()
        };
        asked.ask(why, version, request);
    }
    let keys = strings(&["g", "", "h"]);
    asked.ask(
        "the coordinators of many",
        4,
        of!(FindCoordinatorRequest {
            coordinator_keys: keys
        }),
    );

    let commit = |group: &str, generation: i32, topics: &[&str]| {
        let partition = OffsetCommitRequestPartition {
            committed_offset: 7,
            committed_leader_epoch: 3,
            committed_metadata: Some("m".into()),
            ..OffsetCommitRequestPartition::default()
        };
        let topic = |name: &&str| {
            of!(OffsetCommitRequestTopic {
                name: (*name).into(),
                partitions: vec![partition.clone()]
            })
        };
        OffsetCommitRequest {
            group_id: group.into(),
            generation_id_or_member_epoch: generation,
            topics: topics.iter().map(topic).collect(),
            ..OffsetCommitRequest::default()
        }
    };
    asked.ask(
        "where it is in one topic, and in none",
        8,
        commit("g", -1, &["t", "none"]),
    );
    asked.ask("of a generation that never was", 8, commit("g", 5, &["t"]));
    for version in [1, 5, 7] {
        let topics = ["t", "none"].map(|name| OffsetFetchRequestTopic {
            name: name.into(),
            partition_indexes: vec![0, 7],
        });
        let request = of!(OffsetFetchRequest {
            group_id: "g".into(),
            topics: Some(topics.into())
        });
        asked.ask("where a group is", version, request);
    }
    asked.ask(
        "wherever a group is",
        7,
        of!(OffsetFetchRequest {
            group_id: "g".into(),
            topics: None
        }),
    );
    let topic = of!(OffsetFetchRequestTopics {
        name: "t".into(),
        partition_indexes: vec![0]
    });
    let groups = [("g", None), ("h", None), ("g", Some(vec![topic]))];
    let groups = groups.map(|(id, topics)| {
        of!(OffsetFetchRequestGroup {
            group_id: id.into(),
            topics: topics
        })
    });
    asked.ask(
        "where some groups are",
        8,
        of!(OffsetFetchRequest {
            groups: groups.into()
        }),
    );

    for (why, states, types) in [
        ("all groups", "", ""),
        ("those without members", "Empty", ""),
        ("those that read", "Stable", ""),
        ("those of the classic protocol", "", "classic"),
        ("those of the new one", "", "consumer"),
    ] {
        let filter = |word: &str| {
            strings(&[word])
                .into_iter()
                .filter(|word| !word.is_empty())
                .collect()
        };
        let request = of!(ListGroupsRequest {
            states_filter: filter(states),
            types_filter: filter(types)
        });
        asked.ask(why, 5, request);
    }
    for version in [5, 6] {
        let request = of!(DescribeGroupsRequest {
            groups: strings(&["g", "none"])
        });
        asked.ask("one that is there, and one that is not", version, request);
    }
    for (why, group, topic) in [
        ("where a group is in a topic is forgotten", "g", "t"),
        ("in a topic that is not there", "g", "none"),
        ("of a group that is not there", "none", "t"),
    ] {
        let topic = OffsetDeleteRequestTopic {
            name: topic.into(),
            partitions: vec![OffsetDeleteRequestPartition::default()],
        };
        asked.ask(
            why,
            0,
            of!(OffsetDeleteRequest {
                group_id: group.into(),
                topics: vec![topic]
            }),
        );
    }
    asked.ask("it is there again", 8, commit("g", -1, &["t"]));
    let request = of!(DeleteGroupsRequest {
        groups_names: strings(&["g", "none", ""])
    });
    asked.ask("groups are deleted", 2, request);

    let (group_id, member_id) = (Str::from("none"), Str::from("m"));
    let request = of!(LeaveGroupRequest {
        group_id: group_id.clone(),
        member_id: member_id.clone()
    });
    asked.ask("nobody leaves", 2, request);
    let members = vec![of!(MemberIdentity {
        member_id: member_id.clone()
    })];
    asked.ask(
        "nobody leaves",
        5,
        of!(LeaveGroupRequest {
            group_id: group_id.clone(),
            members: members
        }),
    );
    asked.ask(
        "nobody is there",
        4,
        of!(HeartbeatRequest {
            group_id: group_id.clone(),
            member_id: member_id.clone()
        }),
    );
    asked.ask(
        "nobody is given anything",
        5,
        of!(SyncGroupRequest {
            group_id: group_id,
            member_id: member_id
        }),
    );
    asked.compare("groups");
}
