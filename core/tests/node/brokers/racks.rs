//! Consumers that fetch from a follower in their rack (KIP-392).

use highwater_core::api::FetchReply;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::FetchRequest;

use super::*;
use crate::alone::produce_of;
use crate::fetch::fetch;
use crate::waits::follow_with;

/// This broker is in rack "here", and the other in rack "there".
fn two_racks(is_rack_aware: bool) -> Alone {
    let mut alone = Alone::with(|config| {
        (config.rack, config.rack_aware_fetch) = (Some("here".into()), is_rack_aware)
    });
    alone.register_as(OTHER, |request| request.rack = Some("there".into()));
    alone
}

fn from_rack(rack: &str, number: i32, offset: Offset) -> Body {
    Body::Fetch(FetchRequest {
        rack_id: rack.into(),
        ..fetch("both", number, offset, 1)
    })
}

fn fetch_reply(reply: Reply) -> FetchReply {
    match reply {
        Reply::Fetch(reply) => reply,
        other => panic!("not a fetch response: {other:?}"),
    }
}

/// Returns the error code, the preferred replica, and the offset up to which records are sent.
fn outcome(reply: Reply) -> (i16, i32, Option<Offset>) {
    let reply = fetch_reply(reply);
    let row = &reply.response.responses[0].partitions[0];
    (
        row.error_code,
        row.preferred_read_replica,
        reply.plans.first().map(|plan| plan.limit),
    )
}

#[test]
fn a_leader_redirects_a_consumer_only_to_an_isr_member_in_its_rack() {
    for is_rack_aware in [true, false] {
        let mut alone = two_racks(is_rack_aware);
        let (_, number) = led_here(&mut alone);
        alone.send(
            9,
            produce_of(NewRecord::default(), 0, 1000, &[("both", number)]),
        );
        follow_with(&mut alone, ("both", number), 1, |_| {});
        let (served, redirected) = ((0, -1, Some(1)), (0, OTHER.0, None));
        assert_eq!(
            outcome(alone.ask(11, from_rack("there", number, 0))),
            if is_rack_aware { redirected } else { served }
        );
        for rack in ["here", "elsewhere", ""] {
            assert_eq!(
                outcome(alone.ask(11, from_rack(rack, number, 0))),
                served,
                "{rack}"
            );
        }
        shrink(&mut alone, number, ME);
        assert_eq!(
            outcome(alone.ask(11, from_rack("there", number, 0))),
            served
        );
    }
}

#[test]
fn a_follower_serves_only_committed_records_and_only_while_it_is_in_the_isr() {
    let mut alone = two_racks(true);
    let number = led_there(&mut alone);
    let give = |alone: &mut Alone, batches, high_watermark| {
        let part = FetchedPartition {
            batches,
            high_watermark,
            ..fetched(alone, number)
        };
        alone.answer_fetch(OTHER, part);
    };
    give(&mut alone, vec![placed(0, 0), placed(1, 0)], 1);
    assert_eq!(
        outcome(alone.ask(11, from_rack("here", number, 0))),
        (0, -1, Some(1))
    );
    let waiting = alone.send(11, from_rack("here", number, 1));
    assert!(alone.replies.iter().all(|(id, _)| *id != waiting));
    give(&mut alone, Vec::new(), 2);
    let (id, reply) = alone
        .replies
        .pop()
        .expect("the high watermark wakes the consumer");
    assert_eq!((id, outcome(reply)), (waiting, (0, -1, Some(2))));
    let to_the_leader = (ErrorCode::NotLeaderOrFollower.code(), -1, None);
    assert_eq!(
        outcome(alone.ask(11, from_rack("here", number, 3))),
        (ErrorCode::OffsetOutOfRange.code(), -1, None),
        "beyond its log"
    );
    assert_eq!(
        outcome(alone.ask(11, from_rack("", number, 0))),
        to_the_leader,
        "no rack"
    );
    shrink(&mut alone, number, OTHER);
    assert_eq!(
        outcome(alone.ask(11, from_rack("here", number, 0))),
        to_the_leader,
        "outside the ISR"
    );
}

/// It stays unverified until the next produce, and its leader keeps redirecting consumers to it.
#[test]
fn a_follower_serves_an_idle_partition_after_all_replicas_were_killed() {
    let mut alone = two_racks(true);
    let number = led_there(&mut alone);
    let mut alone = alone.restart();
    alone.register_as(OTHER, |request| request.incarnation_id = Uuid([8; 16]));
    let part = FetchedPartition {
        batches: vec![placed(0, 0)],
        high_watermark: 1,
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, part);
    assert!(
        alone
            .node
            .partitions()
            .any(|one| one.following().is_some() && one.is_unverified())
    );
    assert_eq!(
        outcome(alone.ask(11, from_rack("here", number, 0))),
        (0, -1, Some(1))
    );
}
