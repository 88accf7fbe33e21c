//! A follower that may have been let in holds up all commits: its leader asks the controller until it knows.

use std::time::Duration;

use highwater_core::api::Response;
use highwater_core::wire::generated::alter_partition_response::{PartitionData, TopicData};
use highwater_core::wire::generated::{AlterPartitionRequest, AlterPartitionResponse};
use highwater_core::{BrokerId, ErrorCode, Event, Lack, LogEvent, MetaEvent, QuorumRole};

use crate::alone::Alone;
use crate::fetch::fence;
use crate::waits::{change, follow, led};

const FOLLOWS: QuorumRole = QuorumRole::Follows {
    controller: BrokerId(2),
};

/// A leader with this part in the quorum whose follower has caught up, and the partition's number.
fn wishing(role: QuorumRole) -> (Alone, i32) {
    let (mut alone, number) = led();
    change(&mut alone, number, &[BrokerId(1)], None);
    alone.take(Event::Meta(MetaEvent::Role(role)));
    follow(&mut alone, number, 0, 0);
    alone.expire();
    (alone, number)
}

/// The same, to whom the controller has said this. The metadata says nothing yet.
fn answered(code: ErrorCode) -> (Alone, i32) {
    let (mut alone, number) = wishing(FOLLOWS);
    let row = PartitionData {
        partition_index: number,
        error_code: code.code(),
        ..PartitionData::default()
    };
    let topic = TopicData {
        topic_id: alone.node.image().topics["both"].id,
        partitions: vec![row],
        ..TopicData::default()
    };
    let answer = AlterPartitionResponse {
        topics: vec![topic],
        ..AlterPartitionResponse::default()
    };
    alone.answer::<AlterPartitionRequest>(Response::AlterPartition(answer));
    (alone, number)
}

fn asks_soon(mut alone: Alone) {
    alone.pass(Duration::from_millis(100));
    alone.expire();
    alone.take_call::<AlterPartitionRequest>();
}

#[test]
fn a_leader_asks_once_there_is_a_controller() {
    let (mut alone, _) = wishing(QuorumRole::Leaderless);
    alone.take(Event::Meta(MetaEvent::Role(FOLLOWS)));
    asks_soon(alone);
}

#[test]
fn a_leader_asks_again_when_it_is_refused() {
    asks_soon(answered(ErrorCode::IneligibleReplica).0);
}

#[test]
fn a_leader_asks_again_when_the_follower_is_fenced() {
    let (mut alone, _) = answered(ErrorCode::None);
    alone.makeshift = true;
    fence(&mut alone);
    asks_soon(alone);
}

#[test]
fn a_leader_asks_again_when_its_log_is_opened_again() {
    let (mut alone, number) = answered(ErrorCode::None);
    let led = alone
        .node
        .partitions()
        .find(|one| &*one.topic == "both" && one.number == number);
    let log = led.expect("it is here").id;
    for event in [LogEvent::Unwritten(Lack::Descriptors), LogEvent::Writable] {
        alone.take(Event::Log(log, event));
    }
    asks_soon(alone);
}
