//! A leader and its wishes for the in-sync set.

use highwater_core::BrokerId;
use highwater_core::replica::{InSync, Leader, Progress, Wish};

const LEADER: BrokerId = BrokerId(2);
const FOLLOWER: BrokerId = BrokerId(3);
const NEW: BrokerId = BrokerId(1);

/// A replica may have been let in, or not: the leader asks for the set as it is, so that it knows. It goes on asking when
/// that replica dies meanwhile, for nothing is committed before it has an answer.
#[test]
fn a_wish_outlives_the_replica_that_it_is_about() {
    let isr = vec![LEADER, FOLLOWER];
    let mut leader = Leader::new(1, 0, InSync::new(isr.clone(), 1));
    let nothing = Progress {
        written: 0,
        flushed: 0,
        start: 0,
    };
    leader.on_follower(NEW, nothing);
    assert!(leader.welcome(NEW, 0));
    let with = [LEADER, FOLLOWER, NEW];
    assert_eq!(leader.in_sync.ask(), Some(&with[..]));
    assert!(leader.forget(NEW), "the set as it is is asked for");
    assert!(
        leader.in_sync.on_refused(),
        "there is still what to ask for"
    );
    assert_eq!(leader.in_sync.wish, Wish::Wanted(isr.clone()));
    assert!(!leader.forget(NEW), "that is no news");
    assert_eq!(leader.in_sync.ask(), Some(&isr[..]));
    assert!(
        !leader.in_sync.on_refused(),
        "the partition has changed, and the metadata will tell"
    );
    assert_eq!(leader.in_sync.wish, Wish::None);
}

/// A request that was lost may have been granted, or not: it is made again.
#[test]
fn a_wish_outlives_the_request() {
    let mut in_sync = InSync::new(vec![LEADER, FOLLOWER], 1);
    assert!(in_sync.dismiss(FOLLOWER));
    assert!(!in_sync.dismiss(FOLLOWER), "that is wanted already");
    assert_eq!(in_sync.ask(), Some(&[LEADER][..]));
    assert!(in_sync.on_lost());
    assert_eq!(in_sync.wish, Wish::Wanted(vec![LEADER]));
    in_sync.on_change(vec![LEADER], 2);
    assert!(!in_sync.on_lost(), "it was granted");
}

/// Under load there is always something that a follower does not have yet.
#[test]
fn a_follower_must_have_what_there_was_when_it_was_looked_last() {
    let mut leader = Leader::new(1, 0, InSync::new(vec![LEADER, FOLLOWER], 1));
    let mut checked = |flushed, end| {
        let progress = Progress {
            written: flushed,
            flushed,
            start: 0,
        };
        leader.on_follower(FOLLOWER, progress);
        leader.check_lag(FOLLOWER, end, false)
    };
    assert!(!checked(5, 10));
    assert!(!checked(10, 20));
    assert!(checked(19, 30));
}

/// What is not on stable storage counts for nothing.
#[test]
fn a_follower_that_writes_and_syncs_nothing_is_late() {
    let mut leader = Leader::new(1, 0, InSync::new(vec![LEADER, FOLLOWER], 1));
    let progress = Progress {
        written: 10,
        flushed: 0,
        start: 0,
    };
    leader.on_follower(FOLLOWER, progress);
    assert!(!leader.check_lag(FOLLOWER, 10, false));
    assert!(leader.check_lag(FOLLOWER, 10, false));
}

fn progress(written: i64, flushed: i64) -> Progress {
    Progress {
        written,
        flushed,
        start: 0,
    }
}

/// What an earlier leader has committed may lie anywhere below the beginning of this epoch (KAFKA-7128).
#[test]
fn nobody_is_let_in_who_may_lack_what_is_committed() {
    for (start, hw, written, flushed, is_let_in) in [
        (3, 5, 5, 5, true),
        (3, 5, 5, 4, false),
        (3, 5, 4, 5, false),
        (5, 3, 5, 5, true),
        (5, 3, 4, 4, false),
    ] {
        let mut leader = Leader::new(1, start, InSync::new(vec![LEADER], 1));
        leader.on_follower(NEW, progress(written, flushed));
        assert_eq!(leader.welcome(NEW, hw), is_let_in, "{leader:?}, {hw}");
    }
}

/// Its next run may have another disk.
#[test]
fn what_an_earlier_run_of_a_follower_had_commits_nothing() {
    let mut leader = Leader::new(1, 0, InSync::new(vec![LEADER, FOLLOWER], 1));
    leader.on_follower(FOLLOWER, progress(5, 5));
    assert_eq!(leader.committed(LEADER, 5), 5);
    leader.forget(FOLLOWER);
    assert_eq!(leader.committed(LEADER, 5), 0);
}

#[test]
fn who_is_out_of_sync_is_not_late_and_has_time_when_it_is_back() {
    let mut leader = Leader::new(1, 0, InSync::new(vec![LEADER, FOLLOWER], 1));
    assert!(!leader.check_lag(FOLLOWER, 10, false));
    leader.in_sync.on_change(vec![LEADER], 2);
    assert!(!leader.check_lag(FOLLOWER, 10, false));
    leader.in_sync.on_change(vec![LEADER, FOLLOWER], 3);
    assert!(!leader.check_lag(FOLLOWER, 10, false));
    assert!(leader.check_lag(FOLLOWER, 10, false));
}

#[test]
fn nobody_is_let_in_while_another_is_to_leave() {
    let mut in_sync = InSync::new(vec![LEADER, FOLLOWER], 1);
    assert!(in_sync.is_settled(FOLLOWER) && !in_sync.is_settled(NEW));
    in_sync.dismiss(FOLLOWER);
    assert!(!in_sync.welcome(NEW) && !in_sync.is_settled(FOLLOWER));
    assert_eq!(in_sync.ask(), Some(&[LEADER][..]));
}

#[test]
fn who_leads_on_asks_only_for_what_the_metadata_has_not_settled() {
    let (one, two) = (vec![LEADER], vec![LEADER, NEW]);
    let mut grows = InSync::new(one.clone(), 1);
    grows.welcome(NEW);
    assert_eq!(
        grows.clone().resumed(one.clone(), 1).wish,
        Wish::Wanted(one)
    );
    let mut grown = grows.resumed(two.clone(), 2);
    assert_eq!(grown, InSync::new(two.clone(), 2));
    // It is looked anew who is late.
    grown.dismiss(NEW);
    assert_eq!(grown.resumed(two, 2).wish, Wish::None);
}
