use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::*;
use crate::config::Config;
use crate::ids::{BrokerId, LogId};
use crate::image::{Image, Topic};
use crate::recovery::{Recovery, Step};
use crate::replica::Settings;
use crate::wire::Uuid;

const ME: BrokerId = BrokerId(1);
const EPOCH: Epoch = 3;
const FOLLOWER: Follower = Follower {
    leader: BrokerId(2),
    epoch: EPOCH,
};
const DAMAGED: Fault = Fault::Damaged {
    segment: 0,
    position: 0,
};
const DIVERGED: Fault = Fault::Diverged {
    epoch: EPOCH,
    leader_end: 0,
    hw: 1,
};
const OPEN_PHASES: [Phase; 4] = [
    Phase::Idle,
    Phase::Follower,
    Phase::Leader,
    Phase::SteppingDown,
];

fn image(leader_epoch: Epoch) -> PartitionImage {
    PartitionImage {
        replicas: [1, 2, 3].map(BrokerId).into(),
        isr: [1, 2].map(BrokerId).into(),
        leader: Some(ME),
        leader_epoch,
        partition_epoch: 0,
        unclean_epoch: 0,
        last_in_sync: None,
    }
}

fn open(replica: &mut Partition) {
    let Step::Done(empty) = Recovery::new(Vec::new(), None).step() else {
        panic!("there is nothing to read");
    };
    replica.opened(empty.into_log(), 0, 0);
}

/// Returns a replica that has reached `phase` by the shortest path.
fn replica_in(phase: Phase) -> Partition {
    let topic = Topic {
        id: Uuid::ZERO,
        next_producer_id: 0,
        partitions: Vec::new(),
        configs: BTreeMap::new(),
    };
    let settings = Settings::of(&topic, &Image::default(), &Config::new(ME, "host", 1));
    let mut replica = Partition::opening(LogId(0), topic.id, "orders".into(), 0, settings);
    if phase != Phase::Opening {
        open(&mut replica);
    }
    match phase {
        Phase::Opening | Phase::Idle => {}
        Phase::Follower => assert!(replica.follow(FOLLOWER)),
        Phase::Leader => assert!(replica.lead(&image(EPOCH), false)),
        Phase::SteppingDown => replica.step_down(StepDown::ToFollow),
        Phase::Failed => replica.fail(Fault::Io),
    }
    assert_eq!(replica.phase(), phase);
    replica
}

fn failed_with(fault: Fault) -> Partition {
    let mut replica = replica_in(Phase::Idle);
    replica.fail(fault);
    replica
}

#[test]
fn only_a_leader_serves() {
    for (phase, is_offline, error) in [
        (Phase::Opening, false, Some(ErrorCode::NotLeaderOrFollower)),
        (Phase::Idle, false, Some(ErrorCode::NotLeaderOrFollower)),
        (Phase::Follower, false, Some(ErrorCode::NotLeaderOrFollower)),
        (Phase::Leader, false, None),
        (
            Phase::SteppingDown,
            true,
            Some(ErrorCode::NotLeaderOrFollower),
        ),
        (Phase::Failed, true, Some(ErrorCode::KafkaStorageError)),
    ] {
        let replica = replica_in(phase);
        let actual = replica.serving().is_none().then(|| replica.unavailable());
        assert_eq!(actual, error, "{phase:?}");
        assert_eq!(replica.is_offline(), is_offline, "{phase:?}");
    }
}

#[test]
fn the_metadata_moves_a_replica_between_roles() {
    for from in [Phase::Idle, Phase::Follower, Phase::Leader] {
        let mut replica = replica_in(from);
        assert!(replica.lead(&image(EPOCH + 1), false));
        assert!(!replica.lead(&image(EPOCH + 1), false));
        assert_eq!(replica.phase(), Phase::Leader);

        let mut replica = replica_in(from);
        assert_eq!(replica.follow(FOLLOWER), from != Phase::Follower);
        assert_eq!(replica.phase(), Phase::Follower);

        let mut replica = replica_in(from);
        replica.resign();
        assert_eq!(replica.phase(), Phase::Idle);
    }
}

#[test]
fn a_replica_cannot_lead_without_an_open_log() {
    for phase in [Phase::Opening, Phase::Failed] {
        let mut replica = replica_in(phase);
        assert!(!replica.lead(&image(EPOCH), false));
        assert_eq!(replica, replica_in(phase));
    }
}

#[test]
fn stepping_down_ends_the_role() {
    for from in OPEN_PHASES {
        let mut replica = replica_in(from);
        replica.step_down(StepDown::ToQuarantine);
        assert_eq!(replica.phase(), Phase::SteppingDown);
        assert_eq!(replica.step_down_reason(), Some(StepDown::ToQuarantine));
        replica.end_step_down();
        assert_eq!(replica.phase(), Phase::Idle);
        assert!(!replica.is_offline());
    }
}

#[test]
fn failure_ends_the_role_the_suspension_and_the_step_down() {
    for from in OPEN_PHASES.into_iter().chain([Phase::Opening]) {
        let mut replica = replica_in(from);
        replica.suspend(Lack::Room);
        replica.fail(Fault::Io);
        assert_eq!(replica.phase(), Phase::Failed);
        assert_eq!(replica.role(), &Role::None);
        assert_eq!(replica.suspension(), None);
        assert_eq!(replica.step_down_reason(), None);
    }
}

#[test]
fn a_truncation_returns_to_the_same_phase_in_a_new_generation() {
    for phase in [Phase::Idle, Phase::Follower, Phase::SteppingDown] {
        let mut replica = replica_in(phase);
        let before = replica.generation();
        assert_ne!(replica.close_for_truncation(), before);
        assert_eq!(replica.phase(), Phase::Opening);
        assert_eq!(replica.is_offline(), phase == Phase::SteppingDown);
        open(&mut replica);
        assert_eq!(replica.phase(), phase);
    }
}

#[test]
fn a_reopened_leader_keeps_its_maximal_isr_only_in_the_same_epoch() {
    for (epoch, is_kept) in [(EPOCH, true), (EPOCH + 1, false)] {
        let mut replica = replica_in(Phase::Leader);
        let leader = replica.leader_mut().expect("it leads");
        assert!(leader.in_sync.welcome(BrokerId(3)));
        replica.close_for_truncation();
        replica.resign();
        open(&mut replica);
        assert!(replica.lead(&image(epoch), false));
        let (leader, _) = replica.leading().expect("it leads");
        assert_eq!(leader.in_sync.may_have_joined(BrokerId(3)), is_kept);
    }
}

#[test]
fn a_diverged_log_is_retried_in_a_later_epoch() {
    let mut replica = failed_with(DIVERGED);
    assert!(!replica.may_agree_again(EPOCH));
    assert!(replica.may_agree_again(EPOCH + 1));
    assert!(!failed_with(Fault::Io).may_agree_again(EPOCH + 1));
    replica.close_for_truncation();
    assert_eq!(replica.phase(), Phase::Opening);
}

#[test]
fn only_a_corrupt_or_overruled_log_is_quarantined() {
    let (leader_end, end) = (0, 1);
    for (fault, to) in [
        (Fault::Io, Phase::Failed),
        (DIVERGED, Phase::Failed),
        (DAMAGED, Phase::Opening),
        (Fault::Ahead { epoch: 2, known: 1 }, Phase::Opening),
        (Fault::Rotten, Phase::Opening),
        (Fault::Overruled { leader_end, end }, Phase::Opening),
    ] {
        let mut replica = failed_with(fault);
        assert_eq!(replica.quarantine(), to == Phase::Opening, "{fault:?}");
        assert_eq!(replica.phase(), to, "{fault:?}");
    }
    for phase in OPEN_PHASES {
        assert!(!replica_in(phase).quarantine());
    }
}

#[test]
fn a_replacement_is_quarantined_only_after_it_has_caught_up() {
    for has_caught_up in [false, true] {
        let mut replica = failed_with(DAMAGED);
        assert!(replica.quarantine());
        open(&mut replica);
        if has_caught_up {
            replica.on_caught_up();
        }
        replica.fail(DAMAGED);
        assert_eq!(replica.quarantine(), has_caught_up);
    }
}

#[test]
fn corruption_is_forgotten_with_the_log() {
    let mut replica = replica_in(Phase::Leader);
    replica.mark_corrupt(SegmentId::new(7));
    assert!(!replica.is_corrupt(), "the log has no such segment");
    replica.mark_corrupt(SegmentId::new(0));
    replica.mark_corrupt(SegmentId::new(7));
    assert!(replica.is_corrupt() && replica.serving().is_some());
    replica.fail(Fault::Rotten);
    assert!(replica.quarantine());
    open(&mut replica);
    assert!(!replica.is_corrupt());
}

#[test]
fn a_suspended_leader_still_serves_reads() {
    for lack in [Lack::Room, Lack::Descriptors, Lack::Sync] {
        let mut replica = replica_in(Phase::Leader);
        assert!(replica.suspend(lack));
        assert!(!replica.suspend(lack));
        assert!(replica.is_offline() && replica.serving().is_some());
        assert_eq!(replica.takes_urgent(), lack == Lack::Room);
        assert_eq!(replica.resume(), Some(lack));
        assert_eq!(replica.resume(), None);
        assert!(!replica.is_offline());
    }
}

#[test]
fn requests_do_not_wait_for_a_suspended_log_to_open() {
    let mut replica = replica_in(Phase::Opening);
    assert!(replica.opens_soon());
    replica.suspend(Lack::Descriptors);
    assert!(!replica.opens_soon());
    assert_eq!(replica.unavailable(), ErrorCode::KafkaStorageError);
}

#[test]
fn a_second_failed_write_exhausts_the_reserve() {
    let mut replica = replica_in(Phase::Leader);
    replica.on_write_failed();
    replica.suspend(Lack::Room);
    assert!(replica.takes_urgent());
    replica.on_write_failed();
    assert!(!replica.takes_urgent());
    assert!(replica.retry_reserve());
    assert!(!replica.retry_reserve());
    assert!(replica.takes_urgent() && replica.is_suspended());
    replica.on_write_failed();
    replica.resume();
    assert!(replica.takes_urgent());
}

#[test]
fn an_unverified_leader_serves_only_after_verification() {
    let mut replica = replica_in(Phase::Opening);
    replica.on_unclean_restart(true);
    open(&mut replica);
    replica.lead(&image(EPOCH), false);
    assert!(replica.awaits_followers() && replica.serving().is_none());
    assert!(!replica.is_offline());
    replica.mark_verified();
    assert!(!replica.awaits_followers() && replica.serving().is_some());
}
