//! An eager consumer with the classic protocol. It does not know whether its group is a classic or a consumer group.

use std::collections::BTreeSet;

use bytes::Bytes;
use highwater_core::ErrorCode;
use highwater_core::wire::generated::consumer_protocol_assignment::TopicPartition;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, JoinGroupResponse,
};
use highwater_core::wire::{Message, Str, Writer};
use highwater_io_sim::clock;

use super::Process;
use crate::client::groups::Told;

pub(super) async fn run(mut process: Process<'_>) {
    process.find_coordinator().await;
    process.me.id = Str::default();
    if !process.client.may_be_static() {
        process.me.instance = None;
    }
    while !process.stop.is_told() {
        process.find_coordinator().await;
        let outcome = consume_one_generation(&mut process).await;
        process.reading.forget_positions();
        let Process {
            shared, client, me, ..
        } = &process;
        client.world.note(format_args!(
            "{}: {me:?} ends its generation with {outcome:?}",
            client.name
        ));
        process.holder.release();
        shared.ownership.holds(process.slot, None);
        match outcome.map(|told| told.map_err(ErrorCode::from_code)) {
            Ok(
                Ok(())
                | Err(Some(
                    ErrorCode::RebalanceInProgress
                    | ErrorCode::MemberIdRequired
                    | ErrorCode::IllegalGeneration,
                )),
            ) => {}
            Ok(Err(Some(ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId))) => {
                process.me.id = Str::default()
            }
            Err(_)
            | Ok(Err(Some(
                ErrorCode::NotCoordinator
                | ErrorCode::CoordinatorNotAvailable
                | ErrorCode::CoordinatorLoadInProgress,
            ))) => {
                process.has_coordinator = false;
            }
            Ok(Err(code)) => client
                .world
                .violate("join-refused", format!("{me:?}: {code:?}")),
        }
        process.pause(20).await;
    }
    if process.me.instance.is_none() {
        _ = process
            .holder
            .send(process.client.leave_group(&process.me))
            .await;
    }
}

/// Joins, and then commits and sends heartbeats until the member must join again.
async fn consume_one_generation(process: &mut Process<'_>) -> Told<()> {
    let (ownership, topic) = (&process.shared.ownership, &process.shared.book.topic);
    let count = topic.partition_count();
    // The count is in the metadata so that joining again after the topic has grown starts a rebalance.
    let subscription = ConsumerProtocolSubscription {
        topics: vec![topic.name.clone(), format!("absent-{count}").into()],
        ..ConsumerProtocolSubscription::default()
    };
    let protocol = JoinGroupRequestProtocol {
        name: "roundrobin".into(),
        metadata: encode(&subscription),
    };
    let joined = process
        .holder
        .send(process.client.join_group(&process.me, protocol))
        .await?;
    if joined.error_code == 0 || joined.error_code == ErrorCode::MemberIdRequired.code() {
        (process.me.id, process.me.generation) = (joined.member_id.clone(), joined.generation_id);
    }
    if joined.error_code != 0 {
        return Ok(Err(joined.error_code));
    }
    let assignments = assign(&joined, &topic.name, topic.partition_count());
    let sent = clock::mono();
    let synced = process.client.sync_group(&process.me, assignments).await?;
    if synced.error_code != 0 {
        return Ok(Err(synced.error_code));
    }
    let shares = highwater_client::share(&synced.assignment).into_iter();
    let owned = BTreeSet::from_iter(shares.flat_map(|(_, partitions)| partitions));
    process.holder.renew(&process.client, &process.me, sent);
    process
        .holder
        .hold(&process.client, &process.me, owned.iter().copied());
    ownership.granted(&process.client.world, &process.me, &owned);
    ownership.holds(process.slot, Some((process.me.generation, owned.clone())));
    while !process.stop.is_told() && count == topic.partition_count() {
        process.pause(process.shared.plan.heartbeat_ms.into()).await;
        process.consume(&owned).await;
        process.commit(process.me.generation, &owned).await;
        let sent = clock::mono();
        if let Err(code) = process.client.heartbeat(&process.me).await? {
            return Ok(Err(code));
        }
        process.holder.renew(&process.client, &process.me, sent);
    }
    Ok(Ok(()))
}

/// Deals the partitions out in turn. Only the leader of a classic group is told the members.
fn assign(joined: &JoinGroupResponse, topic: &Str, count: i32) -> Vec<SyncGroupRequestAssignment> {
    let shares = joined.members.iter().zip(0..).map(|(member, first)| {
        let assignment = ConsumerProtocolAssignment {
            assigned_partitions: vec![TopicPartition {
                topic: topic.clone(),
                partitions: (first..count).step_by(joined.members.len()).collect(),
            }],
            user_data: None,
        };
        SyncGroupRequestAssignment {
            member_id: member.member_id.clone(),
            assignment: encode(&assignment),
        }
    });
    shares.collect()
}

fn encode(message: &impl Message) -> Bytes {
    let mut writer = Writer::new();
    writer.i16(0);
    message
        .encode(&mut writer, 0)
        .expect("version 0 has these fields");
    writer.into_parts().0
}
