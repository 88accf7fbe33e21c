//! All who were in sync were killed, and any of them may have lost the end of its log.

use highwater_core::Notice;
use highwater_core::metadata::Record;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::{BrokerRecord, LeaveGroupRequest};

use super::*;
use crate::alone::recovered;
use crate::waits::{change, follow, follow_with};

const THIRD: BrokerId = BrokerId(3);

fn comes_back(alone: &mut Alone, id: BrokerId) -> i16 {
    alone.register_as(id, |request| request.incarnation_id = Uuid([8; 16]))
}

/// A controller that leads a partition of so many replicas.
fn leading(topic: &str, replicas: i16) -> Alone {
    let (mut alone, ..) = controller();
    if replicas > 2 {
        alone.register(THIRD);
    }
    alone.create_topic(topic, 1, replicas);
    alone.elect(topic, ME.0);
    alone
}

/// Its next run. Its log is empty, and nobody else is back yet.
fn killed(replicas: i16) -> Alone {
    leading("both", replicas).restart()
}

fn serves(alone: &Alone) -> bool {
    let mut all = alone.node.partitions();
    all.any(|one| &*one.topic == "both" && one.serving().is_some())
}

#[test]
fn all_stay_in_sync_whoever_asks_after_a_refusal() {
    let mut alone = killed(3);
    assert!(!alone.node.is_serving(), "it is not registered yet");
    let before = image(&alone, 0);
    assert_eq!(
        comes_back(&mut alone, OTHER),
        ErrorCode::BrokerNotAvailable.code()
    );
    alone.refuse = 1;
    assert_ne!(comes_back(&mut alone, THIRD), 0);
    assert_eq!(comes_back(&mut alone, OTHER), 0);
    let after = image(&alone, 0);
    assert_eq!((after.isr, after.leader), (before.isr, Some(ME)));
    assert!(after.leader_epoch > before.leader_epoch);
    // Who is killed once more is so alone.
    alone.register_as(OTHER, |request| request.incarnation_id = Uuid([9; 16]));
    assert_eq!(image(&alone, 0).isr.len(), 2);
}

#[test]
fn one_who_has_lived_through_it_is_left_alone_in_sync() {
    let mut alone = killed(3);
    comes_back(&mut alone, OTHER);
    heartbeat_of(&mut alone, THIRD, |_| {});
    assert_eq!(comes_back(&mut alone, OTHER), 0);
    let after = image(&alone, 0);
    assert_eq!((after.isr, after.leader), (vec![THIRD], Some(THIRD)));
}

#[test]
fn a_leader_serves_once_nobody_has_more_and_makes_way_otherwise() {
    for (others_end, leader) in [(0, ME), (1, OTHER)] {
        let mut alone = killed(2);
        comes_back(&mut alone, OTHER);
        assert!(!serves(&alone));
        follow(&mut alone, 0, 0, others_end);
        alone.fire(TimerId::Heartbeat);
        assert_eq!(image(&alone, 0).leader, Some(leader));
        assert_eq!(serves(&alone), leader == ME);
        let is_shorter = |note: &Notice| matches!(note, Notice::LogShorter { .. });
        assert_eq!(alone.noted.iter().any(is_shorter), leader != ME);
    }
}

#[test]
fn who_is_not_in_sync_is_neither_made_way_for_nor_let_in() {
    let mut alone = killed(3);
    for id in [OTHER, THIRD] {
        comes_back(&mut alone, id);
    }
    change(&mut alone, 0, &[ME, THIRD], None);
    let refused = ErrorCode::NotLeaderOrFollower.code();
    assert_eq!(
        follow(&mut alone, 0, 0, 1),
        Some(refused),
        "it cuts nothing"
    );
    assert_eq!(alone.node.offline().count(), 0);
    assert_eq!(follow(&mut alone, 0, 0, 0), Some(0));
    alone.expire();
    assert_eq!(image(&alone, 0).isr, [ME, THIRD]);
}

#[test]
fn who_never_fetches_is_waited_for_until_another_has() {
    let mut alone = killed(3);
    for id in [OTHER, THIRD] {
        comes_back(&mut alone, id);
    }
    let lags = |alone: &mut Alone, id| {
        alone.fire(TimerId::Lag(id));
        alone.expire();
        serves(alone)
    };
    for id in [OTHER, OTHER, THIRD, THIRD] {
        assert!(!lags(&mut alone, id));
    }
    assert!(matches!(
        alone.noted.last(),
        Some(Notice::FollowerAwaited {
            follower: THIRD,
            ..
        })
    ));
    assert_eq!(alone.node.stopped_epoch(), None, "no stop would prove it");
    follow(&mut alone, 0, 0, 0);
    assert!(lags(&mut alone, THIRD));
    assert!(alone.node.stopped_epoch().is_some());
}

#[test]
fn who_has_stopped_or_is_in_sync_nowhere_waits_for_nobody() {
    let mut alone = killed(3);
    assert_eq!(comes_back(&mut alone, BrokerId(4)), 0);
    let epoch = alone.node.image().broker_epoch(OTHER);
    let code = alone.register_as(OTHER, |request| {
        request.incarnation_id = Uuid([8; 16]);
        request.previous_broker_epoch = epoch.expect("it was registered");
    });
    assert_eq!(code, 0);
}

#[test]
fn a_leader_that_has_stopped_has_nothing_to_prove() {
    let mut alone = leading("both", 2);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
    alone.take(Event::Stop);
    alone.fire(TimerId::HandOver);
    let mut alone = alone.restart();
    alone.elect("both", ME.0);
    assert_eq!(image(&alone, 0).isr.len(), 2);
    assert!(serves(&alone));
}

#[test]
fn no_way_is_made_for_what_an_earlier_leader_has_left_nor_for_a_stale_fetch() {
    for (last_epoch, behind, leader) in [(1, 0, OTHER), (0, 0, ME), (1, 1, ME)] {
        let mut alone = killed(2);
        alone.unread = true;
        comes_back(&mut alone, OTHER);
        let both = alone.node.partitions().find(|one| &*one.topic == "both");
        let opened = LogEvent::Opened(Box::new(recovered(placed(0, 1).bytes())));
        alone.take(Event::Log(both.expect("it is hosted").id, opened));
        follow_with(&mut alone, ("both", 0), 2, |asked| {
            asked.last_fetched_epoch = last_epoch;
            asked.current_leader_epoch -= behind;
        });
        alone.fire(TimerId::Heartbeat);
        assert_eq!(
            image(&alone, 0).leader,
            Some(leader),
            "{last_epoch}, {behind}"
        );
    }
}

#[test]
fn groups_have_a_coordinator_once_their_log_is_proven() {
    const OFFSETS: &str = "__consumer_offsets";
    let mut alone = leading(OFFSETS, 2).restart();
    comes_back(&mut alone, OTHER);
    assert_eq!(alone.node.coordinators().count(), 0);
    follow_with(&mut alone, (OFFSETS, 0), 0, |_| {});
    assert_eq!(alone.node.coordinators().count(), 1);
}

#[test]
fn who_is_fenced_neither_waits_with_the_others_nor_is_let_in_with_them() {
    let mut alone = killed(3);
    comes_back(&mut alone, OTHER);
    alone.fire(TimerId::BrokerSession(OTHER));
    assert_eq!(comes_back(&mut alone.clone(), OTHER), 0);
    assert_eq!(comes_back(&mut alone, THIRD), 0);
    assert!(!alone.node.image().is_alive(OTHER));
}

#[test]
fn a_leader_that_has_lived_through_it_leads_on() {
    let mut alone = leading("both", 3);
    alone.elect("both", THIRD.0);
    let mut alone = alone.restart();
    let epoch = image(&alone, 0).leader_epoch;
    comes_back(&mut alone, OTHER);
    heartbeat_of(&mut alone, THIRD, |_| {});
    assert_eq!(comes_back(&mut alone, OTHER), 0);
    let after = image(&alone, 0);
    assert_eq!((after.leader, after.leader_epoch), (Some(THIRD), epoch));
}

#[test]
fn who_has_only_just_started_gives_the_last_controller_a_whole_session() {
    let (_, session, _) = controller();
    let mut alone = leading("both", 2).restart_as(QuorumRole::Follows { controller: OTHER });
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    assert_eq!(
        alone.node.due(&TimerId::BrokerSession(OTHER)),
        after(session)
    );
}

/// More of what was acknowledged before the blackout may follow.
#[test]
fn a_follower_is_proven_by_what_its_leader_has_written_since_and_by_nothing_older() {
    for (epochs_ago, proven) in [(1, false), (0, true)] {
        let mut alone = leading("both", 2);
        alone.elect("both", OTHER.0);
        let mut alone = alone.restart();
        comes_back(&mut alone, OTHER);
        let part = FetchedPartition {
            batches: vec![placed(0, image(&alone, 0).leader_epoch - epochs_ago)],
            ..fetched(&alone, 0)
        };
        alone.answer_fetch(OTHER, part);
        alone.elect("both", ME.0);
        assert_eq!(serves(&alone), proven);
    }
}

#[test]
fn who_learns_from_a_snapshot_that_it_is_let_in_has_as_much_to_prove() {
    let before = leading("both", 2);
    let mut alone = before.restart_as(QuorumRole::Follows { controller: OTHER });
    alone.come_back(vec![Record::Broker(BrokerRecord {
        broker_id: ME.0,
        incarnation: Uuid([3; 16]),
        directory: before.node.image().brokers[&ME].directory,
        fenced: false,
        ..BrokerRecord::default()
    })]);
    alone.elect("both", ME.0);
    assert!(!serves(&alone));
    follow(&mut alone, 0, 0, 0);
    assert!(serves(&alone));
}

/// FindCoordinator names this broker, so NOT_COORDINATOR would contradict it.
#[test]
fn a_coordinator_with_an_unverified_log_is_loading() {
    let mut alone = leading("__consumer_offsets", 2).restart();
    comes_back(&mut alone, OTHER);
    let request = LeaveGroupRequest {
        group_id: "g".into(),
        ..LeaveGroupRequest::default()
    };
    let Reply::Body(Response::LeaveGroup(response)) = alone.ask(0, Body::LeaveGroup(request))
    else {
        panic!("a response of the same API");
    };
    assert_eq!(
        response.error_code,
        ErrorCode::CoordinatorLoadInProgress.code()
    );
}
