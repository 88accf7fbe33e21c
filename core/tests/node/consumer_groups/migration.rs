//! Groups that change their protocol, and classic members of consumer groups.

use bytes::Bytes;
use highwater_core::wire::generated::consumer_protocol_assignment::TopicPartition;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, HeartbeatRequest, JoinGroupRequest,
    SyncGroupRequest, consumer_protocol_subscription,
};
use highwater_core::wire::{Message, Reader, Writer};

use super::admin::list;
use super::offsets::{commit, fetch};
use super::*;

fn encode(message: &impl Message) -> Bytes {
    let mut writer = Writer::new();
    writer.i16(1);
    message
        .encode(&mut writer, 1)
        .expect("version 1 has the fields");
    writer.into_parts().0
}

/// A cooperative consumer with the classic protocol.
#[derive(Default)]
struct ClassicMember {
    id: Str,
    generation: i32,
    owned: Vec<i32>,
    /// What it assigns to itself as the leader, if not all partitions.
    leads_with: Option<ConsumerProtocolAssignment>,
}

fn assignment(partitions: &[i32]) -> ConsumerProtocolAssignment {
    ConsumerProtocolAssignment {
        assigned_partitions: vec![TopicPartition {
            topic: TOPIC.into(),
            partitions: partitions.to_vec(),
        }],
        user_data: None,
    }
}

impl ClassicMember {
    fn join_request(&self) -> JoinGroupRequest {
        let subscription = ConsumerProtocolSubscription {
            topics: vec![TOPIC.into()],
            owned_partitions: vec![consumer_protocol_subscription::TopicPartition {
                topic: TOPIC.into(),
                partitions: self.owned.clone(),
            }],
            ..ConsumerProtocolSubscription::default()
        };
        JoinGroupRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            session_timeout_ms: 30_000,
            rebalance_timeout_ms: 10_000,
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "sticky".into(),
                metadata: encode(&subscription),
            }],
            ..JoinGroupRequest::default()
        }
    }

    /// Joins and syncs, and returns the partitions that it then owns.
    fn rebalance(&mut self, alone: &mut Alone) -> Vec<i32> {
        if self.id.is_empty() {
            let response = call!(alone, JoinGroup, 9, self.join_request());
            assert_eq!(code(response.error_code), ErrorCode::MemberIdRequired);
            self.id = response.member_id;
        }
        let joined = call!(alone, JoinGroup, 9, self.join_request());
        assert_eq!(joined.error_code, 0);
        self.generation = joined.generation_id;
        let own = SyncGroupRequestAssignment {
            member_id: self.id.clone(),
            assignment: encode(
                &self
                    .leads_with
                    .take()
                    .unwrap_or_else(|| assignment(&[0, 1, 2, 3])),
            ),
        };
        let request = SyncGroupRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            generation_id: self.generation,
            protocol_type: joined.protocol_type,
            protocol_name: joined.protocol_name,
            assignments: Vec::from_iter((joined.leader == self.id).then_some(own)),
            ..SyncGroupRequest::default()
        };
        let synced = call!(alone, SyncGroup, 5, request);
        assert_eq!(synced.error_code, 0);
        let reader = &mut Reader::new(synced.assignment.slice(2..), 4_096);
        let topics = ConsumerProtocolAssignment::decode(reader, 0)
            .expect("an assignment")
            .assigned_partitions;
        self.owned = topics
            .into_iter()
            .flat_map(|topic| topic.partitions)
            .collect();
        self.owned.clone()
    }

    fn heartbeat(&self, alone: &mut Alone) -> ErrorCode {
        let request = HeartbeatRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            generation_id: self.generation,
            group_instance_id: None,
        };
        code(call!(alone, Heartbeat, 4, request).error_code)
    }
}

#[test]
fn an_expired_classic_member_cannot_rejoin_with_its_partitions() {
    let alone = &mut coordinator();
    let (mut old, mut new) = (ClassicMember::default(), Member::new("new"));
    old.rebalance(alone);
    new.beat(alone);
    wait(alone, 31);
    assert_eq!(new.beat(alone), [0, 1, 2, 3]);
    let response = call!(alone, JoinGroup, 9, old.join_request());
    assert_eq!(code(response.error_code), ErrorCode::UnknownMemberId);
}

#[test]
fn a_group_migrates_both_ways_while_a_classic_member_keeps_consuming() {
    let alone = &mut coordinator();
    let (mut old, mut new) = (ClassicMember::default(), Member::new("new"));
    assert_eq!(old.rebalance(alone), [0, 1, 2, 3]);
    assert_eq!(new.beat(alone), []);
    reload(alone);
    assert_eq!(list(alone, &[], &[]), ["consumer Reconciling"]);
    assert_eq!(old.heartbeat(alone), ErrorCode::RebalanceInProgress);
    assert_eq!(old.rebalance(alone), [0, 1]);
    assert_eq!(new.beat(alone), [], "the classic member has not confirmed");
    assert_eq!(
        commit(alone, (&old.id, old.generation), (TOPIC, 3)),
        ErrorCode::None
    );
    assert_eq!(
        (old.rebalance(alone), new.beat(alone)),
        (vec![0, 1], vec![2, 3])
    );
    assert_eq!(
        commit(alone, (&old.id, 1), (TOPIC, 3)),
        ErrorCode::IllegalGeneration
    );
    assert_eq!(old.heartbeat(alone), ErrorCode::None);
    assert_eq!(
        Vec::from_iter(
            describe(alone)
                .members
                .iter()
                .map(|member| member.member_type)
        ),
        [0, 1]
    );

    new.leave(alone, -1);
    assert_eq!(old.heartbeat(alone), ErrorCode::RebalanceInProgress);
    assert_eq!(old.rebalance(alone), [0, 1, 2, 3]);
    assert_eq!(old.heartbeat(alone), ErrorCode::RebalanceInProgress);
    assert_eq!(list(alone, &[], &[]), ["classic PreparingRebalance"]);
    assert_eq!(
        (old.rebalance(alone), old.generation),
        (vec![0, 1, 2, 3], 4)
    );
    reload(alone);
    assert_eq!(list(alone, &[], &[]), ["classic Stable"]);
    assert_eq!(fetch(alone, None, -1), Ok(vec![TOPIC.into()]));
}

#[test]
fn an_upgrade_waits_for_a_revocation_that_the_classic_leader_has_begun() {
    let alone = &mut coordinator();
    let (mut old, mut new) = (ClassicMember::default(), Member::new("new"));
    old.rebalance(alone);
    old.leads_with = Some(assignment(&[0, 1]));
    assert_eq!(old.rebalance(alone), [0, 1]);
    assert_eq!(new.beat(alone), []);
    old.rebalance(alone);
    assert_eq!(new.beat(alone), [2, 3]);
}

#[test]
fn an_upgrade_answers_a_join_that_waits() {
    let alone = &mut coordinator();
    ClassicMember::default().rebalance(alone);
    let waiting = alone.send(3, Body::JoinGroup(ClassicMember::default().join_request()));
    Member::new("new").beat(alone);
    let [(id, Reply::Body(Response::JoinGroup(response)))] = &alone.replies[..] else {
        panic!("{:?}", alone.replies);
    };
    assert_eq!(
        (*id, code(response.error_code)),
        (waiting, ErrorCode::RebalanceInProgress)
    );
    wait(alone, 30);
    assert_eq!(
        describe(alone).members.len(),
        1,
        "both classic sessions have expired"
    );
}

#[test]
fn a_classic_member_that_does_not_join_again_is_removed() {
    let alone = &mut coordinator();
    let (mut old, mut new) = (ClassicMember::default(), Member::new("new"));
    old.rebalance(alone);
    new.beat(alone);
    for _ in 0..2 {
        assert_eq!(old.heartbeat(alone), ErrorCode::RebalanceInProgress);
        wait(alone, 5);
    }
    assert_eq!(old.heartbeat(alone), ErrorCode::UnknownMemberId);
    assert_eq!(new.beat(alone), [0, 1, 2, 3]);
}

#[test]
fn a_group_that_cannot_be_upgraded_stays_as_it_is() {
    for has_user_data in [false, true] {
        let alone = &mut coordinator_with(|config| {
            config.consumer_groups.migration_policy.allows_upgrade = has_user_data
        });
        let mut old = ClassicMember {
            leads_with: Some(ConsumerProtocolAssignment {
                user_data: has_user_data.then(|| "state".into()),
                ..assignment(&[0])
            }),
            ..ClassicMember::default()
        };
        old.rebalance(alone);
        assert_eq!(Member::new("new").error(alone), ErrorCode::GroupIdNotFound);
        assert_eq!(old.heartbeat(alone), ErrorCode::None);
        assert_eq!(list(alone, &[], &[]), ["classic Stable"]);
    }
}

#[test]
fn an_empty_group_changes_its_protocol_under_any_policy_and_keeps_its_offsets() {
    let alone = &mut coordinator_with(|config| {
        let policy = &mut config.consumer_groups.migration_policy;
        (policy.allows_upgrade, policy.allows_downgrade) = (false, false);
    });
    let (mut old, mut new) = (ClassicMember::default(), Member::new("new"));
    new.beat(alone);
    assert_eq!(commit(alone, ("new", 1), (TOPIC, 0)), ErrorCode::None);
    new.leave(alone, -1);
    assert_eq!(
        (old.rebalance(alone), old.generation),
        (vec![0, 1, 2, 3], 3)
    );
    assert_eq!(list(alone, &[], &[]), ["classic Stable"]);
    wait(alone, 30);
    assert_eq!(Member::new("new").beat(alone), [0, 1, 2, 3]);
    reload(alone);
    assert_eq!(list(alone, &[], &[]), ["consumer Stable"]);
    assert_eq!(fetch(alone, None, -1), Ok(vec![TOPIC.into()]));
}

#[test]
fn only_a_consumer_joins_a_consumer_group() {
    let alone = &mut coordinator();
    Member::new("new").beat(alone);
    let changes: [fn(&mut JoinGroupRequest); 3] = [
        |request| request.protocol_type = "connect".into(),
        |request| request.protocols[0].metadata = Bytes::new(),
        |request| request.protocols.clear(),
    ];
    for change in changes {
        let mut request = ClassicMember::default().join_request();
        change(&mut request);
        assert_eq!(
            code(call!(alone, JoinGroup, 3, request).error_code),
            ErrorCode::InconsistentGroupProtocol
        );
    }
}
