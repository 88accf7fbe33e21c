//! What a follower makes of a leader that lacked records, and was elected all the same.

use highwater_core::api::Request;
use highwater_core::finding::{Cause, Finding, Kind};
use highwater_core::log::Log;
use highwater_core::metadata::{RemoteSegment, UploadId};
use highwater_core::recovery::Recovered;
use highwater_core::replica::State;
use highwater_core::wire::generated::fetch_request::FetchPartition;
use highwater_core::wire::generated::{
    PartitionChangeRecord, ReassignmentRecord, RemoteLogRecord, RemoteTopicRecord,
};
use highwater_core::{Answer, Effect, Epoch, Fault, Fetched, LogEvent};

use super::*;

/// The log of a leader elsewhere: where it begins, and the epoch of each record from offset 0 on. Each is a batch, and committed.
struct Elsewhere {
    start: Offset,
    epochs: Vec<Epoch>,
}

impl Elsewhere {
    /// What a leader answers that has this log (see `handlers/fetch.rs` and `replica/following/truncation.rs`).
    fn answer(&self, asked: &FetchPartition, nothing: FetchedPartition) -> FetchedPartition {
        let (end, from) = (self.epochs.len() as Offset, asked.fetch_offset);
        let last = asked.last_fetched_epoch;
        if last >= 0 && from > self.start {
            let upto = self.epochs.partition_point(|epoch| *epoch <= last) as Offset;
            let found = upto.checked_sub(1).map(|at| self.epochs[at as usize]);
            if found != Some(last) || upto < from {
                let diverging = Some(found.map_or((-1, self.start), |epoch| (epoch, upto)));
                return FetchedPartition {
                    diverging,
                    ..nothing
                };
            }
        }
        if from < self.start || from > end {
            return FetchedPartition {
                error_code: ErrorCode::OffsetOutOfRange.code(),
                log_start: self.start,
                ..nothing
            };
        }
        let batches = (from..end).map(|at| placed(at, self.epochs[at as usize]));
        FetchedPartition {
            high_watermark: end,
            log_start: self.start,
            batches: batches.collect(),
            ..nothing
        }
    }
}

/// A topic of three replicas, of which this broker has one.
fn three() -> Alone {
    let (mut alone, ..) = controller();
    alone.register(BrokerId(3));
    alone.create_topic("both", 1, 3);
    alone.makeshift = true;
    alone
}

/// This broker, or another, is to lead, alone in sync.
fn leads(alone: &mut Alone, leader: i32, unclean: bool) {
    let change = PartitionChangeRecord {
        topic_id: alone.node.image().topics["both"].id,
        isr: Some(vec![leader]),
        new_leader: true,
        leader,
        unclean,
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
}

/// This broker follows such a leader for a while. Returns its effects.
fn follow(alone: &mut Alone, leader: i32, log: &Elsewhere) -> Vec<Effect> {
    let mut effects = Vec::new();
    alone.diary.get_or_insert_default();
    for _ in 0..10 {
        alone.fire(TimerId::Fetch(BrokerId(leader)));
        let done = alone.diary.replace(Vec::new()).unwrap_or_default();
        effects.extend(done.clone());
        let mut calls = done.into_iter().rev().filter_map(|output| match output {
            Effect::Call(
                peer,
                id,
                Request {
                    body: Body::Fetch(fetch),
                    ..
                },
            ) if peer.broker == BrokerId(leader) => Some((peer, id, fetch)),
            _ => None,
        });
        let Some((peer, id, fetch)) = calls.next() else {
            continue;
        };
        let asked = fetch.topics.iter().flat_map(|topic| &topic.partitions);
        let epoch = image(alone, 0).leader_epoch;
        let nothing = FetchedPartition {
            epoch,
            ..fetched(alone, 0)
        };
        let partitions = asked.map(|asked| log.answer(asked, nothing.clone()));
        let fetched = Fetched {
            error_code: 0,
            partitions: partitions.collect(),
        };
        alone.take(Event::Answered(peer, id, Answer::Fetch(fetched)));
    }
    effects
}

fn state(alone: &Alone) -> State {
    let mut all = alone.node.partitions();
    let both = all.find(|partition| &*partition.topic == "both");
    both.expect("it is here").state().clone()
}

fn bounds(alone: &Alone) -> (Offset, Offset) {
    let bounds = |log: &Log| (log.start(), log.end());
    match state(alone) {
        State::Open(log) => bounds(&log),
        other => panic!("it is out of use: {other:?}"),
    }
}

/// All that this broker had was deleted long ago. What the next leader has is new, be it less or more than there was once.
#[test]
fn who_has_nothing_left_takes_all_that_an_unclean_leader_has() {
    let found = [1, 5].map(|more| {
        let mut alone = three();
        leads(&mut alone, 2, false);
        let all_deleted = Elsewhere {
            start: 0,
            epochs: vec![1; 5],
        };
        follow(&mut alone, 2, &all_deleted);
        let all_deleted = Elsewhere {
            start: 5,
            ..all_deleted
        };
        follow(&mut alone, 2, &all_deleted);
        assert_eq!(bounds(&alone), (5, 5));
        // It had two records when it went away, and was never told that they were deleted.
        leads(&mut alone, 3, true);
        let lacked = Elsewhere {
            start: 0,
            epochs: [vec![1; 2], vec![2; more]].concat(),
        };
        follow(&mut alone, 3, &lacked);
        bounds(&alone)
    });
    assert_eq!(found, [(0, 3), (0, 7)]);
}

/// What was deleted of the log that is set aside was at offsets at which there are other records now.
#[test]
fn what_was_deleted_of_an_overruled_log_is_not_deleted_of_the_next() {
    let mut alone = three();
    leads(&mut alone, 2, false);
    let before = Elsewhere {
        start: 0,
        epochs: vec![1; 5],
    };
    follow(&mut alone, 2, &before);
    follow(&mut alone, 2, &Elsewhere { start: 4, ..before });
    assert_eq!(bounds(&alone), (4, 5));
    leads(&mut alone, 3, true);
    let lacked = Elsewhere {
        start: 0,
        epochs: [vec![1; 2], vec![2; 5]].concat(),
    };
    follow(&mut alone, 3, &lacked);
    assert_eq!(bounds(&alone), (0, 7));
}

/// Each time an administrator has decided so; the disk is as sound as ever.
#[test]
fn a_log_may_be_overruled_more_than_once_in_a_run() {
    let mut alone = three();
    leads(&mut alone, 2, false);
    let mut epochs = vec![1; 5];
    for epoch in [2, 3] {
        let log = Elsewhere {
            start: 0,
            epochs: epochs.clone(),
        };
        let leader = if epoch == 2 { 2 } else { 3 };
        follow(&mut alone, leader, &log);
        assert_eq!(bounds(&alone), (0, 5));
        let next = 5 - leader;
        leads(&mut alone, next, true);
        epochs.truncate(2);
        epochs.extend([epoch; 3]);
        let log = Elsewhere {
            start: 0,
            epochs: epochs.clone(),
        };
        follow(&mut alone, next, &log);
        assert_eq!(bounds(&alone), (0, 5));
    }
}

/// The controller knows who lives, and not whose log can be used.
#[test]
fn nobody_is_elected_whose_log_has_failed() {
    let (mut alone, ..) = controller();
    alone.register(BrokerId(3));
    // The replicas stand in another order each time.
    for topic in ["one", "two", "three", "four", "five", "six"] {
        alone.create_topic(topic, 1, 3);
    }
    alone.makeshift = true;
    let at = |image: &PartitionImage, id| image.replicas.iter().position(|one| *one == id);
    let topics = alone.node.image().topics.iter();
    let mut topics = topics.map(|(name, topic)| (name.clone(), topic.id, &topic.partitions[0]));
    let found = topics.find(|(name, _, image)| &**name != "t" && at(image, ME) < at(image, OTHER));
    let (name, topic_id) = found.map(|(name, id, _)| (name, id)).expect("one of them");
    drop(topics);
    // The third alone is in sync, and dies. This broker's disk has failed, and the other's is sound.
    let change = PartitionChangeRecord {
        topic_id,
        isr: Some(vec![3]),
        new_leader: true,
        leader: 3,
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
    let mut all = alone.node.partitions();
    let log = all.find(|one| one.topic == name).expect("it is here").id;
    drop(all);
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    alone.fire(TimerId::Heartbeat);
    alone.fire(TimerId::BrokerSession(BrokerId(3)));
    let leader = |alone: &Alone| alone.node.image().topics[&name].partitions[0].leader;
    assert_eq!(leader(&alone), None);
    alone.fire(TimerId::Heartbeat);
    report_log(&mut alone, OTHER, (&name, 0), (-1, 0));
    for _ in 0..2 {
        let elect = ElectLeadersRequest {
            election_type: 1,
            topic_partitions: Some(vec![TopicPartitions {
                topic: name.clone(),
                partitions: vec![0],
                ..TopicPartitions::default()
            }]),
            timeout_ms: 1000,
            ..ElectLeadersRequest::default()
        };
        alone.ask(2, Body::from(elect));
        alone.fire(TimerId::Heartbeat);
    }
    assert_eq!(leader(&alone), Some(OTHER));
}

/// A read that began when this broker led is answered as any: it may fail, and late.
#[test]
fn a_log_that_is_begun_anew_may_hear_of_a_read_of_the_one_before() {
    let (mut alone, ..) = controller();
    let (log, _) = led_here(&mut alone);
    alone.unread = true;
    let damaged = Fault::Damaged {
        segment: 0,
        position: 0,
    };
    alone.take(Event::Log(log, LogEvent::Failed(damaged)));
    alone.fire(TimerId::Heartbeat);
    let mut all = alone.node.partitions();
    assert!(all.any(|one| one.id == log && one.is_opening()));
    drop(all);
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    let opened = LogEvent::Opened(Box::new(Recovered::empty()));
    alone.take(Event::Log(log, opened));
}

/// Its leader asked for it to be let in when it had all. Since then its log was opened again, for want of room, found damaged, and begun anew: in the
/// same run, so that the controller sees no reason to refuse.
#[test]
fn who_has_begun_anew_is_not_in_sync_by_what_it_had_before() {
    let mut alone = three();
    leads(&mut alone, 2, false);
    let log = Elsewhere {
        start: 0,
        epochs: vec![1; 5],
    };
    follow(&mut alone, 2, &log);
    assert_eq!(bounds(&alone), (0, 5));
    let mut all = alone.node.partitions();
    let id = all
        .find(|one| &*one.topic == "both")
        .expect("it is here")
        .id;
    drop(all);
    let damaged = Fault::Damaged {
        segment: 0,
        position: 0,
    };
    alone.take(Event::Log(id, LogEvent::Failed(damaged)));
    assert_eq!(bounds(&alone), (0, 0), "it is fetched anew");
    let (now, epochs) = (image(&alone, 0), alone.node.image());
    let member = |id| BrokerState {
        broker_id: id,
        broker_epoch: epochs.broker_epoch(BrokerId(id)).expect("registered"),
        ..BrokerState::default()
    };
    let row = PartitionData {
        leader_epoch: now.leader_epoch,
        partition_epoch: now.partition_epoch,
        new_isr_with_epochs: vec![member(2), member(1)],
        ..PartitionData::default()
    };
    let topic = TopicData {
        topic_id: epochs.topics["both"].id,
        partitions: vec![row],
        ..TopicData::default()
    };
    let request = AlterPartitionRequest {
        broker_id: 2,
        broker_epoch: member(2).broker_epoch,
        topics: vec![topic],
        ..AlterPartitionRequest::default()
    };
    alone.ask_as_broker(3, Body::from(request));
    alone.fire(TimerId::Heartbeat);
    // The leader dies.
    alone.fire(TimerId::BrokerSession(OTHER));
    let image = image(&alone, 0);
    assert_ne!(
        image.leader,
        Some(ME),
        "with {:?} of 5 records",
        bounds(&alone)
    );
}

#[test]
fn what_was_fetched_since_the_election_is_kept_though_the_leader_begins_earlier() {
    let mut alone = three();
    leads(&mut alone, 2, true);
    for (start, end) in [(1, 2), (0, 3)] {
        let epochs = vec![1; end];
        follow(&mut alone, 2, &Elsewhere { start, epochs });
    }
    assert_eq!(bounds(&alone), (1, 3));
}

#[test]
fn a_log_from_before_an_unclean_election_is_kept_although_the_leader_has_deleted_its_offsets() {
    for code in [
        ErrorCode::OffsetOutOfRange,
        ErrorCode::OffsetMovedToTieredStorage,
    ] {
        let (mut alone, ..) = controller();
        let (_, number) = led_here(&mut alone);
        shrink(&mut alone, number, ME);
        alone.ask(
            9,
            crate::alone::produce_of(NewRecord::default(), -1, 1000, &[("both", number)]),
        );
        alone.learn_of(Record::PartitionChange(
            highwater_core::wire::generated::PartitionChangeRecord {
                topic_id: alone.node.image().topics["both"].id,
                partition: number,
                isr: Some(vec![OTHER.0]),
                new_leader: true,
                leader: OTHER.0,
                unclean: true,
            },
        ));
        (alone.diary, alone.slow, alone.unread) = (Some(Vec::new()), true, true);
        let part = FetchedPartition {
            error_code: code.code(),
            log_start: 10,
            ..fetched(&alone, number)
        };
        alone.answer_fetch(OTHER, part);
        let is_quarantine = |output: &highwater_core::Effect| {
            matches!(
                output,
                highwater_core::Effect::Segment(
                    _,
                    highwater_core::SegmentOp::Refill {
                        overruled: true,
                        ..
                    }
                )
            )
        };
        let effects = alone.diary.unwrap();
        assert!(alone.cuts.is_empty() && effects.iter().any(is_quarantine));
        assert_eq!(quarantines(&effects), [Cause::UncleanElection]);
    }
}

/// Returns the cause of each quarantine among the effects. The effect before it must report that.
fn quarantines(effects: &[Effect]) -> Vec<Cause> {
    use highwater_core::SegmentOp::Refill;
    let causes = effects
        .iter()
        .enumerate()
        .filter_map(|(at, effect)| match effect {
            Effect::Quarantine { .. }
            | Effect::QuarantineAndRestart { .. }
            | Effect::OpenAdded { .. }
            | Effect::Segment(_, Refill { .. }) => {
                let Effect::Report(finding) = &effects[at - 1] else {
                    panic!("no report precedes {effect:?}");
                };
                assert!(finding.kind == Kind::Quarantined && finding.subject.starts_with("both-"));
                Some(finding.cause.unwrap())
            }
            _ => None,
        });
    causes.collect()
}

/// Returns the first report of a rollback among the effects.
fn rollback(effects: &[Effect]) -> Option<Finding> {
    effects.iter().find_map(|effect| match effect {
        Effect::Report(finding) if finding.kind == Kind::RolledBack => Some((**finding).clone()),
        _ => None,
    })
}

/// This broker has a record of its own when `change` makes its log one from before an unclean election. Returns the effects of that.
fn overrule(change: impl FnOnce(&mut Alone)) -> Vec<Effect> {
    depose(true, change)
}

fn depose(is_unclean: bool, change: impl FnOnce(&mut Alone)) -> Vec<Effect> {
    let mut alone = three();
    leads(&mut alone, ME.0, false);
    let record = crate::alone::produce_of(NewRecord::default(), -1, 1000, &[("both", 0)]);
    alone.ask(9, record);
    leads(&mut alone, OTHER.0, is_unclean);
    alone.diary = Some(Vec::new());
    change(&mut alone);
    alone.diary.unwrap()
}

#[test]
fn a_log_from_before_an_unclean_election_is_kept_when_it_is_moved_away() {
    let effects = overrule(|alone| {
        alone.learn_of(Record::Reassignment(ReassignmentRecord {
            topic_id: alone.node.image().topics["both"].id,
            partition: 0,
            target: vec![OTHER.0],
            done: true,
        }));
    });
    let is_quarantine = |effect: &Effect| matches!(effect, Effect::Quarantine { .. });
    assert!(effects.iter().any(is_quarantine), "{effects:?}");
    assert_eq!(quarantines(&effects), [Cause::UncleanElection]);
}

fn reassign(alone: &mut Alone, target: &[BrokerId], done: bool) {
    alone.learn_of(Record::Reassignment(ReassignmentRecord {
        topic_id: alone.node.image().topics["both"].id,
        partition: 0,
        target: target.iter().map(|id| id.0).collect(),
        done,
    }));
}

#[test]
fn a_log_that_has_diverged_is_kept_when_it_is_moved_away() {
    let mut alone = three();
    leads(&mut alone, OTHER.0, false);
    let (start, epochs) = (0, vec![1; 2]);
    follow(&mut alone, OTHER.0, &Elsewhere { start, epochs });
    leads(&mut alone, 3, false);
    let epochs = vec![1];
    follow(&mut alone, 3, &Elsewhere { start, epochs });
    reassign(&mut alone, &[BrokerId(3)], true);
    let effects = alone.diary.unwrap();
    let is_quarantine = |effect: &Effect| matches!(effect, Effect::Quarantine { .. });
    assert!(effects.iter().any(is_quarantine), "{effects:?}");
    assert_eq!(quarantines(&effects), [Cause::LeaderBehind]);
}

#[test]
fn a_new_replica_keeps_its_log_over_a_restart_if_it_is_eligible() {
    for (min_isr, starts_empty) in [("1", true), ("2", false)] {
        let mut alone = three();
        alone.learn_of(Record::Config(
            highwater_core::wire::generated::ConfigRecord {
                resource: "both".into(),
                name: "min.insync.replicas".into(),
                value: Some(min_isr.into()),
                ..Default::default()
            },
        ));
        leads(&mut alone, OTHER.0, false);
        reassign(&mut alone, &[OTHER, BrokerId(3)], true);
        reassign(&mut alone, &[ME, BrokerId(3)], false);
        for isr in [vec![OTHER.0, ME.0], vec![OTHER.0]] {
            alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
                topic_id: alone.node.image().topics["both"].id,
                isr: Some(isr),
                ..PartitionChangeRecord::default()
            }));
        }
        let id = alone.node.image().topics["both"].id;
        let is_eligible = alone.node.image().eligible_leaders(id, 0) == [ME];
        assert_eq!(is_eligible, !starts_empty);
        let effects = alone.restart_lazily().diary.unwrap();
        let is_refill = |effect: &Effect| matches!(effect, Effect::OpenAdded { .. });
        assert_eq!(effects.iter().any(is_refill), starts_empty, "{effects:?}");
        assert_eq!(quarantines(&effects) == [Cause::AddedAgain], starts_empty);
    }
}

#[test]
fn an_uncleanly_elected_log_that_differs_from_the_remote_log_is_kept() {
    log_that_differs_from_the_remote_log_is_kept(true);
}

#[test]
fn an_old_copy_whose_tail_was_replaced_and_uploaded_does_not_lead() {
    log_that_differs_from_the_remote_log_is_kept(false);
}

fn log_that_differs_from_the_remote_log_is_kept(is_unclean: bool) {
    let effects = depose(is_unclean, |alone| {
        let topic_id = alone.node.image().topics["both"].id;
        let last_epoch = image(alone, 0).leader_epoch;
        alone.learn_of(Record::RemoteTopic(RemoteTopicRecord {
            topic_id,
            enabled: true,
            ..RemoteTopicRecord::default()
        }));
        let uploaded = RemoteSegment {
            end: 1,
            max_timestamp: 0,
            size: 100,
            last_epoch,
            upload: UploadId {
                epoch: last_epoch,
                attempt: 1,
            },
        };
        alone.learn_of(Record::RemoteLog(RemoteLogRecord {
            topic_id,
            segments: RemoteSegment::pack(&[uploaded]),
            ..RemoteLogRecord::default()
        }));
        leads(alone, ME.0, is_unclean);
    });
    let is_quarantine = |effect: &Effect| matches!(effect, Effect::QuarantineAndRestart { .. });
    assert!(effects.iter().any(is_quarantine), "{effects:?}");
    assert_eq!(quarantines(&effects), [Cause::DiffersFromObjects]);
}

#[test]
fn an_unclean_election_explains_a_loss_only_until_the_replica_has_rejoined() {
    for (has_rejoined, is_emptied) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut alone = three();
        leads(&mut alone, OTHER.0, false);
        for start in [0, if is_emptied { 2 } else { 0 }] {
            let epochs = vec![1; 2];
            follow(&mut alone, OTHER.0, &Elsewhere { start, epochs });
        }
        leads(&mut alone, 3, true);
        if has_rejoined {
            alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
                topic_id: alone.node.image().topics["both"].id,
                isr: Some(vec![3, ME.0]),
                ..PartitionChangeRecord::default()
            }));
        }
        // Broker 3 restarts on an old copy.
        leads(&mut alone, 3, false);
        let (start, epochs) = (0, vec![1]);
        let effects = follow(&mut alone, 3, &Elsewhere { start, epochs });
        let is_report = |effect: &Effect| {
            matches!(
                effect,
                Effect::Notice(highwater_core::Notice::LogRolledBack { .. })
            )
        };
        assert_eq!(
            effects.iter().any(is_report),
            has_rejoined,
            "emptied: {is_emptied}"
        );
        let cause = match has_rejoined {
            true => Cause::LeaderBehind,
            false => Cause::UncleanElection,
        };
        assert_eq!(quarantines(&effects), [cause]);
        if !is_emptied {
            let finding = Finding::new(Kind::RolledBack, "both-0").because(cause);
            assert_eq!(rollback(&effects), has_rejoined.then(|| finding.at(1..2)));
        }
    }
}

#[test]
fn a_leader_with_less_than_the_winner_of_the_last_unclean_election_is_reported() {
    for (end_offset, later_epochs) in [(1, 0), (2, 0), (1, 1)] {
        let effects = overrule(|alone| {
            let mut elected = highwater_core::wire::generated::ElectedEndRecord::default();
            (elected.topic_id, elected.end_offset) =
                (alone.node.image().topics["both"].id, end_offset);
            elected.last_epoch = image(alone, 0).unclean_epoch - 1 + later_epochs;
            alone.learn_of(Record::ElectedEnd(elected));
            let image: &highwater_core::metadata::Image = alone.node.image();
            assert_eq!(
                &highwater_core::metadata::Image::decode(image.encode().unwrap()).unwrap(),
                image
            );
            leads(alone, ME.0, false);
        });
        let is_report = |effect: &Effect| {
            matches!(
                effect,
                Effect::Notice(highwater_core::Notice::LogRolledBack { .. })
            )
        };
        assert_eq!(
            effects.iter().any(is_report),
            (end_offset, later_epochs) != (1, 0)
        );
        if let Some(finding) = rollback(&effects) {
            // A log of the same length does not show where it differs.
            let offsets = (end_offset == 2).then_some(1..2);
            assert_eq!(
                (finding.cause, finding.offsets),
                (Some(Cause::BehindElection), offsets)
            );
        }
    }
}
