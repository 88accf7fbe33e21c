//! Directories that differ from what the metadata or another broker expects, and which of them have lost something.

use highwater_core::Notice;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::wire::generated::{BookmarkRecord, FetchRequest};

use super::*;

/// The first directory of [`OTHER`].
const FIRST: Uuid = Uuid([7; 16]);

/// The process of [`OTHER`] that the backup knows.
const BACKED_UP: Uuid = Uuid([6; 16]);

/// Returns the metadata of a backup, after its restore, and a bookmark of the history that has followed the backup.
///
/// Both brokers have the topic `both`, and each has one partition of `single`.
fn restored_metadata() -> (Alone, String) {
    let mut original = Alone::new();
    original.register_as(OTHER, |request| request.incarnation_id = BACKED_UP);
    original.create_topic("both", 1, 2);
    original.create_topic("single", 2, 1);
    let restored = original.restart();
    for name in ["a", "b", "c", "d", "e", "f"] {
        original.create_topic(name, 1, 1);
    }
    (restored, original.node.image().bookmark().unwrap())
}

/// Registers a process of [`OTHER`] on a directory that lists one `earlier` process. Returns true if the controller reports a loss.
fn returns(alone: &mut Alone, incarnation: u8, earlier: Uuid, bookmark: &str) -> bool {
    if alone.node.image().is_alive(OTHER) {
        alone.fire(TimerId::BrokerSession(OTHER));
    }
    (alone.noted, alone.notices) = (Vec::new(), Vec::new());
    let mut register = || {
        alone.register_as(OTHER, |request| {
            request.incarnation_id = Uuid([incarnation; 16]);
            request.previous_incarnations = vec![earlier];
            request.bookmarks = vec![bookmark.into()];
        })
    };
    // The first request may be a delayed one.
    assert!(register() == 0 || register() == 0);
    let mut singles = alone.node.image().topics["single"].partitions.iter();
    let reports = [
        singles.any(PartitionImage::has_restarted_empty),
        (alone.noted).contains(&Notice::DataLost { broker: OTHER }),
        (alone.notices.iter()).any(|it| matches!(it, Notice::OutdatedDirectory { .. })),
    ];
    assert_eq!(reports, [reports[0]; 3]);
    reports[0]
}

#[test]
fn a_directory_that_is_newer_than_the_metadata_is_no_old_copy() {
    for is_newer in [false, true] {
        let (mut alone, later) = restored_metadata();
        let own = alone.node.image().bookmark().unwrap();
        let bookmark = if is_newer { later } else { own };
        assert_eq!(returns(&mut alone, 9, Uuid([8; 16]), &bookmark), !is_newer);
        let singles = &alone.node.image().topics["single"].partitions;
        assert!(singles.iter().any(|it| it.leader == Some(OTHER)));
    }
}

#[test]
fn a_newer_directory_does_not_lead_by_an_outdated_isr() {
    let (mut alone, later) = restored_metadata();
    crate::waits::change(&mut alone, 0, &[OTHER], Some(OTHER));
    // It does not lead after another restart either.
    for incarnation in [9, 10] {
        let earlier = Uuid([incarnation - 1; 16]);
        assert!(!returns(&mut alone, incarnation, earlier, &later));
        let partition = image(&alone, 0);
        assert_eq!((partition.leader, partition.isr), (None, vec![]));
    }
}

#[test]
fn a_directory_of_another_history_is_an_old_copy_if_the_broker_has_run_since() {
    let (mut alone, later) = restored_metadata();
    let own = alone.node.image().bookmark().unwrap();
    assert!(!returns(&mut alone, 20, BACKED_UP, &own));
    assert!(returns(&mut alone, 9, Uuid([8; 16]), &later));
}

/// [`OTHER`] fetches from the end of its log, with this broker epoch.
fn fetch(alone: &mut Alone, number: i32, end: Offset, replica_epoch: i64) {
    fetch_with(alone, number, end, replica_epoch, 0);
}

/// A probe has the high watermark -1.
fn fetch_with(
    alone: &mut Alone,
    number: i32,
    end: Offset,
    replica_epoch: i64,
    high_watermark: Offset,
) {
    let leader_epoch = image(alone, number).leader_epoch;
    let partition = FetchPartition {
        partition: number,
        current_leader_epoch: leader_epoch,
        last_fetched_epoch: if end > 0 { leader_epoch } else { -1 },
        fetch_offset: end,
        flushed_end: end,
        high_watermark,
        ..FetchPartition::default()
    };
    let request = FetchRequest {
        replica_state: ReplicaState {
            replica_id: OTHER.0,
            replica_epoch,
            ..ReplicaState::default()
        },
        topics: vec![FetchTopic {
            topic_id: alone.node.image().topics["both"].id,
            partitions: vec![partition],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    };
    alone.send_as_broker(17, Body::Fetch(request));
}

fn is_reported(alone: &Alone) -> bool {
    (alone.notices.iter()).any(|it| matches!(it, Notice::BrokerRolledBack { .. }))
}

#[test]
fn a_follower_that_truncates_a_batch_after_probing_it_has_not_gone_back() {
    for (probed_end, is_early) in [(2, false), (2, true), (1, false), (1, true)] {
        let (mut alone, ..) = controller();
        let (_, number) = led_here(&mut alone);
        alone.create_topic("single", 2, 1);
        alone.makeshift = true;
        let epoch = alone.node.image().broker_epoch(OTHER).unwrap();
        fetch(&mut alone, number, 0, epoch);
        for _ in 0..2 {
            let produce =
                crate::alone::produce_of(NewRecord::default(), 1, 1000, &[("both", number)]);
            alone.ask(9, produce);
        }
        fetch(&mut alone, number, 2, epoch);
        alone.fire(TimerId::BrokerSession(OTHER));

        let epoch = alone.node.image().index.0 as i64 + 1;
        let register = |alone: &mut Alone| {
            alone.register_as(OTHER, |request| {
                (request.incarnation_id, request.log_dirs) = (Uuid([9; 16]), vec![FIRST]);
            })
        };
        if !is_early {
            assert_eq!(register(&mut alone), 0);
        }
        fetch_with(&mut alone, number, probed_end, epoch, -1);
        fetch(&mut alone, number, 1, epoch);
        if is_early {
            assert_eq!(register(&mut alone), 0);
        }
        assert_eq!(is_reported(&alone), probed_end < 2, "early: {is_early}");
    }
}

#[test]
fn a_leader_compares_a_follower_only_with_what_the_same_directory_had() {
    for (returned_end, is_early) in [(2, false), (2, true), (1, false), (1, true)] {
        let (mut alone, ..) = controller();
        let (_, number) = led_here(&mut alone);
        alone.create_topic("single", 2, 1);
        alone.makeshift = true;
        // Lets the present process of the follower store the log up to `end`, and then fences it.
        let replicate = |alone: &mut Alone, start, end| {
            let epoch = alone.node.image().broker_epoch(OTHER).unwrap();
            fetch(alone, number, start, epoch);
            for _ in 0..2 {
                let records = NewRecord::default();
                alone.ask(
                    9,
                    crate::alone::produce_of(records, 1, 1000, &[("both", number)]),
                );
            }
            fetch(alone, number, end, epoch);
            alone.fire(TimerId::BrokerSession(OTHER));
        };
        let register = |alone: &mut Alone, incarnation: u8, directory: Uuid| {
            let code = alone.register_as(OTHER, |request| {
                (request.incarnation_id, request.log_dirs) =
                    (Uuid([incarnation; 16]), vec![directory]);
            });
            assert_eq!(code, 0);
        };
        replicate(&mut alone, 0, 2);
        register(&mut alone, 8, Uuid([8; 16]));
        replicate(&mut alone, 0, 4);

        let epoch = alone.node.image().index.0 as i64 + 1;
        if is_early {
            fetch(&mut alone, number, returned_end, epoch);
        }
        register(&mut alone, 9, FIRST);
        assert_eq!(alone.node.image().broker_epoch(OTHER), Some(epoch));
        fetch(
            &mut alone,
            number,
            if is_early { 4 } else { returned_end },
            epoch,
        );
        assert_eq!(is_reported(&alone), returned_end < 2, "early: {is_early}");
    }
}

#[test]
fn a_follower_that_may_have_copied_its_log_again_from_another_leader_has_not_gone_back() {
    const THIRD: BrokerId = BrokerId(3);
    // If it runs while the third broker leads, it can quarantine a corrupt log, and copy only the first record.
    for (runs_before_restart, runs_after_restart) in [(true, false), (false, true), (false, false)]
    {
        let (mut alone, ..) = controller();
        alone.create_topic("single", 2, 1);
        alone.register(THIRD);
        alone.create_topic("both", 1, 3);
        alone.makeshift = true;
        let lead = |alone: &mut Alone, isr: &[BrokerId]| {
            crate::waits::change(alone, 0, isr, Some(isr[0]));
        };
        lead(&mut alone, &[ME, OTHER]);
        let epoch = alone.node.image().broker_epoch(OTHER).unwrap();
        fetch(&mut alone, 0, 0, epoch);
        for _ in 0..2 {
            let produce = crate::alone::produce_of(NewRecord::default(), 1, 1000, &[("both", 0)]);
            alone.ask(9, produce);
        }
        fetch(&mut alone, 0, 2, epoch);

        if runs_before_restart {
            lead(&mut alone, &[THIRD, ME]);
        }
        alone.fire(TimerId::BrokerSession(OTHER));
        lead(&mut alone, &[THIRD, ME]);
        if !runs_after_restart {
            lead(&mut alone, &[ME, THIRD]);
        }
        let code = alone.register_as(OTHER, |request| request.incarnation_id = Uuid([9; 16]));
        assert_eq!(code, 0);
        lead(&mut alone, &[ME, THIRD]);
        let epoch = alone.node.image().broker_epoch(OTHER).unwrap();
        fetch(&mut alone, 0, 1, epoch);
        let has_run = (runs_before_restart, runs_after_restart);
        assert_eq!(
            is_reported(&alone),
            has_run == (false, false),
            "{has_run:?}"
        );
    }
}

#[test]
fn a_lagging_follower_that_has_truncated_its_copy_of_a_compacted_log_has_not_gone_back() {
    for (policy, stored) in [("compact", 2), ("compact", 3), ("delete", 2)] {
        let (mut alone, ..) = controller();
        alone.create_topic("single", 2, 1);
        let configs = [("cleanup.policy", policy), ("min.insync.replicas", "1")];
        alone.ask(7, crate::alone::create_with("both", 1, 2, &configs));
        alone.makeshift = true;
        crate::waits::change(&mut alone, 0, &[ME], Some(ME));
        for _ in 0..3 {
            let record = NewRecord {
                key: Some("key".into()),
                ..NewRecord::default()
            };
            alone.ask(9, crate::alone::produce_of(record, 1, 1000, &[("both", 0)]));
        }
        let epoch = alone.node.image().broker_epoch(OTHER).unwrap();
        fetch(&mut alone, 0, stored, epoch);
        alone.fire(TimerId::BrokerSession(OTHER));

        let code = alone.register_as(OTHER, |request| request.incarnation_id = Uuid([9; 16]));
        assert_eq!(code, 0);
        let epoch = alone.node.image().broker_epoch(OTHER).unwrap();
        fetch(&mut alone, 0, 1, epoch);
        let case = (policy, stored);
        assert_eq!(is_reported(&alone), case != ("compact", 2), "{case:?}");
    }
}

fn record_bookmark(alone: &mut Alone) -> String {
    let (broker_id, index) = (ME.0, alone.node.image().index.0 as i64);
    let bookmark = alone.node.image().bookmark().unwrap();
    alone.learn_of(Record::Bookmark(BookmarkRecord { broker_id, index }));
    bookmark
}

#[test]
fn a_partition_that_is_newer_than_the_registration_does_not_rely_on_the_directory() {
    let mut first = Alone::new();
    // No partition awaits the first directory.
    first.ask(5, crate::alone::delete("t"));
    let bookmark = record_bookmark(&mut first);
    let mut empty = first.replaced();
    record_bookmark(&mut empty);
    let mut returned = empty.restart_with_bookmark(&bookmark);
    returned.create_topic("new", 1, 1);

    // A broker that catches up from a snapshot learns all of this at once.
    let later = returned.history.split_off(first.history.len());
    let mut merged = (*later[0]).clone();
    merged.records = later.iter().flat_map(|it| it.records.clone()).collect();
    first.history.push(merged.into());
    let returned = first.restart_with_bookmark(&bookmark);
    assert_eq!(returned.node.image().topics["new"].partitions[0].isr, [ME]);
    assert!(!is_reported(&returned));
}

#[test]
fn a_broker_does_not_compare_its_directory_with_the_bookmark_of_an_empty_one() {
    for (is_snapshot, has_new_topic) in [(false, false), (false, true), (true, false)] {
        let mut first = Alone::new();
        first.create_topic("single", 1, 1);
        let bookmarks = [record_bookmark(&mut first), record_bookmark(&mut first)];
        let mut empty = first.replaced();
        if has_new_topic {
            empty.create_topic("new", 1, 1);
        }
        record_bookmark(&mut empty);
        let returned = empty.restart_with_bookmark(&bookmarks[usize::from(!is_snapshot)]);
        assert_eq!(
            is_reported(&returned),
            is_snapshot,
            "new topic: {has_new_topic}"
        );
    }
}
