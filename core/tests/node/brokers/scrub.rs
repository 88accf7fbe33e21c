//! What is committed is read once more, and what is done where it has rotted.

use highwater_core::log::Scrub;
use highwater_core::records::build::NewRecord;
use highwater_core::{Effect, Gen, Lack, LogEvent, Notice, ReqId, SegmentId, SegmentOp};

use super::*;
use crate::alone::produce_of;
use crate::waits::codes;

const THIRD: BrokerId = BrokerId(3);

/// More than any log here takes.
const ROOM: u64 = 1 << 20;

/// What a node wants read after a step.
fn wanted(alone: &mut Alone, step: impl FnOnce(&mut Alone)) -> Option<(LogId, Scrub)> {
    alone.diary = Some(Vec::new());
    step(alone);
    alone
        .diary
        .take()?
        .into_iter()
        .find_map(|output| match output {
            Effect::Segment(log, SegmentOp::Scrub(scrub)) => Some((log, scrub)),
            _ => None,
        })
}

fn produce(alone: &mut Alone, topic: &str) -> ReqId {
    alone.send(9, produce_of(NewRecord::default(), -1, 1000, &[(topic, 0)]))
}

fn rots(alone: &mut Alone, log: LogId, base: Offset, room: u64) {
    let (segment, position) = (SegmentId::new(base), 0);
    alone.take(Event::Log(
        log,
        LogEvent::Rotten {
            segment,
            position,
            room,
        },
    ));
}

#[test]
fn any_bit_that_changes_is_found_and_any_end_that_is_gone() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let batches = vec![placed(0, 0), placed(1, 0)];
    let file: Vec<u8> = batches
        .iter()
        .flat_map(|one| one.bytes().to_vec())
        .collect();
    let part = FetchedPartition {
        batches,
        high_watermark: 2,
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, part);
    let first = wanted(&mut alone, |alone| alone.fire(TimerId::Scrub));
    let (_, scrub) = first.expect("something is committed");
    for piece in [1, 50, 1000] {
        let check = |file: &[u8]| {
            let mut scrub = scrub.clone();
            while let Some(at) = scrub.position() {
                scrub.feed(&file[at as usize..file.len().min(at as usize + piece)])?;
            }
            Ok(())
        };
        assert_eq!(check(&file), Ok(()));
        for at in 0..file.len() {
            let its_batch = Err((at - at % (file.len() / 2)) as u64);
            assert_eq!(check(&file[..at]), its_batch);
            for bit in 0..8 {
                let mut rotten = file.clone();
                rotten[at] ^= 1 << bit;
                assert_eq!(check(&rotten), its_batch, "bit {bit} of byte {at}");
            }
        }
    }
}

#[test]
fn a_round_reads_each_segment_once_however_fast_more_comes() {
    let mut alone = Alone::with(|config| config.segment_bytes = 100);
    alone.create_topic("u", 1, 1);
    for topic in ["t", "t", "u"] {
        produce(&mut alone, topic);
    }
    let mut read = Vec::new();
    let mut next = wanted(&mut alone, |alone| alone.fire(TimerId::Scrub));
    let (remaining, all) = alone.node.scrub_progress().expect("the scrubber is on");
    assert_eq!(3 * remaining, 2 * all);
    while let Some((log, scrub)) = next.filter(|_| read.len() < 10) {
        let topic = ["t", "u"][log.0 as usize];
        read.push((topic, scrub.segment.base));
        produce(&mut alone, topic);
        next = wanted(&mut alone, |alone| {
            alone.take(Event::Log(log, LogEvent::Scrubbed))
        });
    }
    read.sort_by_key(|(topic, _)| *topic);
    assert_eq!(read, [("t", 1), ("t", 0), ("u", 0)], "the newest is first");
    assert_eq!(
        alone.node.scrub_progress().map(|(remaining, _)| remaining),
        Some(0)
    );
    assert!(alone.node.due(&TimerId::Scrub).is_some(), "another follows");
}

/// A controller whose second log leads a partition of so many replicas.
fn leading(replicas: i16, change: impl FnOnce(&mut Config)) -> Alone {
    let mut alone = Alone::with(change);
    (2..=replicas).for_each(|id| alone.register(BrokerId(id.into())));
    alone.create_topic("both", 1, replicas);
    alone.elect("both", ME.0);
    alone
}

fn is_refilled(alone: &Alone) -> bool {
    let mut noted = alone.noted.iter();
    noted.any(|note| matches!(note, Notice::LogRefilled { .. }))
}

#[test]
fn a_leader_that_has_rotted_makes_way_and_is_fetched_anew_if_it_is_not_missed() {
    for (replicas, least, third_is_away, room, anew) in [
        (3, 2, false, ROOM, true),
        (3, 3, false, ROOM, false),
        (3, 1, true, ROOM, false),
        (4, 1, true, ROOM, false),
        (3, 2, false, 0, false),
    ] {
        let mut alone = leading(replicas, |config| config.min_insync_replicas = least);
        if third_is_away {
            alone.fire(TimerId::BrokerSession(THIRD));
        }
        rots(&mut alone, LogId(1), 7, room);
        assert_eq!(alone.node.offline().count(), 0, "it has no such segment");
        let waiting = produce(&mut alone, "both");
        rots(&mut alone, LogId(1), 0, room);
        let elsewhere = ErrorCode::NotLeaderOrFollower.code();
        assert_eq!(codes(&mut alone, waiting), Some(vec![elsewhere]));
        let later = produce(&mut alone, "both");
        assert_eq!(codes(&mut alone, later), Some(vec![elsewhere]));
        alone.fire(TimerId::Heartbeat);
        assert!(!image(&alone, 0).isr.contains(&ME));
        assert_eq!(is_refilled(&alone), anew);
        assert!(alone.node.partitions().any(|one| one.following().is_some()));
    }
}

#[test]
fn a_log_that_nobody_else_has_stays_in_use_though_it_has_rotted() {
    let (mut alone, ..) = controller();
    let (last_in_sync, number) = led_here(&mut alone);
    shrink(&mut alone, number, ME);
    let sole = LogId(0);
    for log in [last_in_sync, sole] {
        alone.noted.clear();
        rots(&mut alone, log, 0, ROOM);
        assert!(matches!(alone.noted[..], [Notice::LogRotten { .. }]));
    }
}

#[test]
fn a_log_that_made_way_for_who_was_dead_leads_again() {
    let (mut alone, ..) = controller();
    let (log, _) = led_here(&mut alone);
    rots(&mut alone, log, 0, ROOM);
    assert_eq!(alone.node.offline().count(), 1);
    alone.fire(TimerId::BrokerSession(OTHER));
    assert!(alone.node.partitions().all(|one| one.leading().is_some()));
    assert_all_are_as_they_were(&alone);
}

/// None is opened again, for recovery would refuse what has rotted.
fn assert_all_are_as_they_were(alone: &Alone) {
    assert!(!is_refilled(alone));
    assert_eq!(alone.node.offline().count(), 0);
    assert!(
        alone
            .node
            .partitions()
            .all(|one| one.generation() == Gen::default())
    );
}

#[test]
fn of_two_replicas_neither_is_set_aside() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    rots(&mut alone, log, 0, ROOM);
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).leader, Some(OTHER));
    rots(&mut alone, log, 0, ROOM);
    assert_all_are_as_they_were(&alone);
}

#[test]
fn a_log_makes_way_though_a_lack_comes_and_goes() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    rots(&mut alone, log, 0, ROOM);
    alone.take(Event::Log(log, LogEvent::Unwritten(Lack::Descriptors)));
    alone.take(Event::Log(log, LogEvent::Writable));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).isr, [OTHER]);
}

#[test]
fn a_round_promises_the_same_room_to_one_log_only() {
    let (mut alone, ..) = controller();
    alone.register(THIRD);
    alone.create_topic("both", 3, 3);
    let followed = alone
        .node
        .partitions()
        .filter_map(|one| Some((one.id, one.number, one.following()?.0.leader)));
    let followed: Vec<_> = followed.collect();
    assert_eq!(followed.len(), 2);
    for &(_, number, leader) in &followed {
        let part = FetchedPartition {
            batches: vec![placed(0, 0)],
            high_watermark: 1,
            ..fetched(&alone, number)
        };
        alone.answer_fetch(leader, part);
    }
    alone.fire(TimerId::Scrub);
    for (log, ..) in followed {
        rots(&mut alone, log, 0, u64::from(placed(0, 0).len()) + 1);
    }
    assert_eq!(alone.node.offline().count(), 1);
}

#[test]
fn what_a_reader_does_not_get_is_told_and_looked_at_once() {
    let mut alone = Alone::with(|config| config.segment_bytes = 100);
    produce(&mut alone, "t");
    produce(&mut alone, "t");
    alone.noted.clear();
    let met = |base| {
        let (segment, position) = (SegmentId::new(base), 0);
        Event::Log(LogId(0), LogEvent::Unreadable { segment, position })
    };
    let looked_at = [7, 1, 1].map(|base| {
        let (log, scrub) = wanted(&mut alone, |alone| alone.take(met(base)))?;
        alone.take(Event::Log(log, LogEvent::Scrubbed));
        Some(scrub.segment.base)
    });
    assert_eq!(looked_at, [None, Some(1), None]);
    assert!(matches!(alone.noted[..], [Notice::LogRotten { .. }]));
    assert!(alone.node.partitions().all(|one| one.is_corrupt()));
    assert!(alone.node.due(&TimerId::Scrub).is_some(), "rounds go on");
    // After a while it is news again.
    alone.pass(Duration::from_secs(10));
    alone.expire();
    alone.noted.clear();
    alone.take(met(1));
    assert!(matches!(alone.noted[..], [Notice::LogRotten { .. }]));
}

#[test]
fn nothing_is_read_where_that_is_turned_off() {
    let off = Alone::with(|config| config.scrub_interval_ms = 0);
    assert_eq!(off.node.due(&TimerId::Scrub), None);
}

#[test]
fn a_log_is_kept_if_another_replica_goes_while_it_makes_way() {
    let mut alone = leading(3, |_| {});
    rots(&mut alone, LogId(1), 0, ROOM);
    alone.fire(TimerId::BrokerSession(THIRD));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, 0).isr, [OTHER]);
    assert_all_are_as_they_were(&alone);
}

/// It would be taken for rotten.
#[test]
fn a_round_reads_nothing_that_is_fetched_anew_and_not_written_yet() {
    let mut alone = leading(3, |config| config.segment_bytes = 100);
    alone.elect("both", OTHER.0);
    let part = FetchedPartition {
        batches: (0..3).map(|offset| placed(offset, 0)).collect(),
        high_watermark: 3,
        ..fetched(&alone, 0)
    };
    let copies = |alone: &mut Alone| {
        // The fetch that is under way may be from before.
        alone.answer_fetch(OTHER, fetched(alone, 0));
        alone.answer_fetch(OTHER, part.clone());
    };
    copies(&mut alone);
    alone.fire(TimerId::Scrub);
    // Its high watermark is to fall.
    alone.makeshift = true;
    rots(&mut alone, LogId(1), 0, ROOM);
    alone.fire(TimerId::Heartbeat);
    alone.stuck = true;
    copies(&mut alone);
    assert_eq!(alone.appended.len(), 6);
    let scrubbed = Event::Log(LogId(1), LogEvent::Scrubbed);
    assert!(wanted(&mut alone, |alone| alone.take(scrubbed)).is_none());
}

#[test]
fn rounds_go_on_where_there_is_no_log_yet() {
    let mut alone = Alone::new();
    alone.history.clear();
    let mut alone = alone.restart();
    alone.fire(TimerId::Scrub);
    assert!(alone.node.due(&TimerId::Scrub).is_some());
}

#[test]
fn the_controller_keeps_the_other_replica_of_one_that_it_has_found_corrupt() {
    let mut alone = leading(2, |_| {});
    produce(&mut alone, "both");
    alone.elect("both", OTHER.0);
    rots(&mut alone, LogId(1), 0, ROOM);
    alone.fire(TimerId::Heartbeat);
    assert_eq!(super::reassignments::reassign(&mut alone, &[ME.0]), 0);
    assert_eq!(image(&alone, 0).replicas, [ME, OTHER]);
}
