//! Eligible leader replicas (KIP-966).

use highwater_core::metadata::Image;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::broker_heartbeat_request::ElectableLog;
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use highwater_core::wire::generated::{ConfigRecord, ElectLeadersRequest};
use highwater_core::{Effect, Fault, Outbox, Outcome};

use super::reassignments::{cluster_with, set_isr, state};
use super::*;

/// A partition with replicas [2, 3, 4]. Broker 4 left its ISR while records could still be committed, and broker 3 afterwards.
fn shrunk(min_isr: impl Fn(i32) -> i32) -> Alone {
    let mut alone = cluster_with(min_isr);
    set_isr(&mut alone, &[2, 3]);
    set_isr(&mut alone, &[2]);
    alone
}

fn eligible(alone: &Alone) -> Vec<i32> {
    let image = alone.node.image();
    assert_eq!(Image::decode(image.encode().unwrap()).unwrap(), *image);
    image
        .eligible_leaders(image.topics["both"].id, 0)
        .iter()
        .map(|id| id.0)
        .collect()
}

fn offer(alone: &mut Alone, broker: i32, partition_epoch: i32) {
    let log = ElectableLog {
        topic_id: alone.node.image().topics["both"].id,
        partition: 0,
        partition_epoch,
    };
    heartbeat_of(alone, BrokerId(broker), |request| {
        request.electable_logs = vec![log]
    });
}

#[test]
fn only_a_replica_that_left_a_frozen_isr_takes_over_from_the_last_member() {
    let mut alone = shrunk(|_| 2);
    assert_eq!(eligible(&alone), [3]);
    let epoch = image(&alone, 0).partition_epoch;
    offer(&mut alone, 3, epoch);
    assert_eq!(state(&alone).2, 2, "the leader is alive");
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    offer(&mut alone, 3, epoch);
    offer(&mut alone, 4, epoch + 1);
    assert_eq!(
        state(&alone).2,
        -1,
        "a stale offer, and one from a replica that lacks records"
    );
    offer(&mut alone, 3, epoch + 1);
    assert_eq!(
        (state(&alone), eligible(&alone)),
        ((vec![2, 3, 4], vec![3], 3), vec![2])
    );
}

#[test]
fn eligibility_ends_with_a_restart_or_once_records_can_be_committed_again() {
    let restart = |alone: &mut Alone| {
        alone.register_as(BrokerId(3), |request| {
            (request.incarnation_id, request.min_insync_replicas) = (Uuid([8; 16]), 2)
        });
    };
    let lower_minimum = |alone: &mut Alone| {
        let (resource, name, value) = (
            "both".into(),
            "min.insync.replicas".into(),
            Some("1".into()),
        );
        alone.learn_of(Record::Config(ConfigRecord {
            resource,
            name,
            value,
            ..ConfigRecord::default()
        }));
    };
    for change in [restart, lower_minimum, |alone: &mut Alone| {
        set_isr(alone, &[2, 4])
    }] {
        let mut alone = shrunk(|_| 2);
        change(&mut alone);
        assert_eq!(eligible(&alone), [0; 0]);
    }
    assert_eq!(
        eligible(&shrunk(|id| if id == 2 { 1 } else { 2 })),
        [0; 0],
        "the leader's own setting lets it commit alone"
    );
}

#[test]
fn a_broker_offers_its_log_unless_it_has_replaced_it() {
    for is_rebuilt in [false, true] {
        let mut alone = Alone::with(|config| config.min_insync_replicas = 2);
        alone.register_as(OTHER, |request| request.min_insync_replicas = 2);
        let number = led_there(&mut alone);
        shrink(&mut alone, number, OTHER);
        if is_rebuilt {
            let log = alone
                .node
                .partitions()
                .find(|one| &*one.topic == "both" && one.number == number)
                .unwrap()
                .id;
            alone.take(Event::Log(
                log,
                LogEvent::Failed(Fault::Damaged {
                    segment: 0,
                    position: 0,
                }),
            ));
            assert!(
                alone.node.partition(log).unwrap().log().is_some(),
                "it has a new, empty log"
            );
        }
        alone.fire(TimerId::BrokerSession(OTHER));
        alone.fire(TimerId::Heartbeat);
        assert_eq!(image(&alone, number).leader, (!is_rebuilt).then_some(ME));
    }
}

#[test]
fn a_log_that_was_never_verified_after_a_crash_is_not_offered() {
    let mut alone = Alone::with(|config| config.min_insync_replicas = 2);
    alone.register_as(OTHER, |request| request.min_insync_replicas = 2);
    let number = led_there(&mut alone);
    let mut alone = alone.restart();
    assert_eq!(image(&alone, number).isr.len(), 2);
    shrink(&mut alone, number, OTHER);
    let topic = alone.node.image().topics["both"].id;
    assert_eq!(alone.node.image().eligible_leaders(topic, number), [ME]);
    alone.fire(TimerId::BrokerSession(OTHER));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).leader, None);
}

#[test]
fn an_unclean_election_prefers_an_eligible_replica() {
    let mut alone = cluster_with(|_| 2);
    set_isr(&mut alone, &[2, 4]);
    set_isr(&mut alone, &[2]);
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    for id in [3, 4] {
        report_log(&mut alone, BrokerId(id), ("both", 0), (0, 7));
    }
    let partitions = TopicPartitions {
        topic: "both".into(),
        partitions: vec![0],
        ..TopicPartitions::default()
    };
    let elect = ElectLeadersRequest {
        election_type: 1,
        topic_partitions: Some(vec![partitions]),
        timeout_ms: 1000,
        ..ElectLeadersRequest::default()
    };
    alone.ask(2, Body::from(elect));
    assert_eq!(state(&alone).2, 4);
}

fn crash(alone: &mut Alone, broker: i32) {
    alone.register_as(BrokerId(broker), |request| {
        (request.incarnation_id, request.min_insync_replicas) = (Uuid([8; 16]), 2)
    });
}

#[test]
fn a_crashed_last_member_leads_only_if_no_complete_replica_has_more() {
    for (has_other_crashed, end, leader) in
        [(false, 7, 2), (false, 9, 3), (true, 7, 2), (true, 9, 3)]
    {
        let mut alone = shrunk(|_| 2);
        if has_other_crashed {
            crash(&mut alone, 3);
        }
        crash(&mut alone, 2);
        assert_eq!(eligible(&alone).is_empty(), has_other_crashed);
        report_log(&mut alone, BrokerId(2), ("both", 0), (0, 7));
        // Broker 4 left the ISR before the last commit, so its later epoch proves nothing.
        report_log(&mut alone, BrokerId(4), ("both", 0), (1, 20));
        assert_eq!(state(&alone).2, -1);
        report_log(&mut alone, BrokerId(3), ("both", 0), (0, end));
        assert_eq!(state(&alone), (vec![2, 3, 4], vec![leader], leader));
        assert!(
            !eligible(&alone).contains(&2),
            "its log was shorter, or it leads"
        );
    }
}

#[test]
fn a_crashed_last_member_waits_one_session_for_a_replica_that_is_down() {
    let mut alone = shrunk(|_| 2);
    alone.fire(TimerId::BrokerSession(BrokerId(3)));
    crash(&mut alone, 2);
    report_log(&mut alone, BrokerId(2), ("both", 0), (0, 7));
    // Neither its own fencing nor a request for the preferred leader ends the wait.
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    report_log(&mut alone, BrokerId(2), ("both", 0), (0, 7));
    assert_eq!(
        elect(&mut alone, 0, false),
        ErrorCode::PreferredLeaderNotAvailable.code()
    );
    alone.fire(TimerId::BrokerSession(BrokerId(3)));
    report_log(&mut alone, BrokerId(2), ("both", 0), (0, 7));
    assert_eq!((state(&alone).2, eligible(&alone)), (2, vec![3]));
}

fn fence_while_leaderless(alone: &mut Alone) {
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
    alone.learn_of(Record::BrokerChange(BrokerChangeRecord {
        broker_id: ME.0,
        broker_epoch: alone.node.image().broker_epoch(ME).unwrap(),
        fenced: true,
        ..BrokerChangeRecord::default()
    }));
}

#[test]
fn a_controller_does_not_fence_its_own_broker_when_the_wait_for_it_ends() {
    let mut alone = Alone::with(|config| config.min_insync_replicas = 2);
    alone.register_as(BrokerId(2), |request| request.min_insync_replicas = 2);
    alone.create_topic("both", 1, 2);
    alone.makeshift = true;
    alone.elect("both", 2);
    set_isr(&mut alone, &[2]);
    assert_eq!(eligible(&alone), [1]);
    crash(&mut alone, 2);
    fence_while_leaderless(&mut alone);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    let timer = TimerId::BrokerSession(ME);
    assert!(alone.node.image().is_alive(ME) && armed(&alone).contains(&timer));
    alone.fire(timer);
    assert!(alone.node.image().is_alive(ME));
}

#[test]
fn a_controller_unfences_its_own_broker_again_after_a_late_refusal() {
    let mut alone = Alone::new();
    alone.makeshift = true;
    fence_while_leaderless(&mut alone);
    let mut out = Outbox::new();
    let elected = Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 }));
    alone.node.step(alone.now, elected, &mut out);
    let proposal = out.into_iter().find_map(|effect| match effect {
        Effect::Propose(id, _) => Some(id),
        _ => None,
    });
    alone.fire(TimerId::Heartbeat);
    alone.take(Event::Meta(MetaEvent::Proposed(
        proposal.unwrap(),
        Outcome::Refused,
    )));
    assert!(!alone.node.image().is_alive(ME) && armed(&alone).contains(&TimerId::Heartbeat));
    alone.fire(TimerId::Heartbeat);
    assert!(alone.node.image().is_alive(ME));
}
