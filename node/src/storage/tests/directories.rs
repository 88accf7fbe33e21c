//! Folders that go, that are another's, and that are begun anew.

use std::sync::Arc;

use highwater_core::wire::Uuid;
#[cfg(simulated)]
use highwater_io_sim::fault;

use super::checkpoint::read_mark;
use super::rig::{FOLDER, ID, Owner, TOPIC, logs_in, lose_file, names, recovered, refill, removal};
use super::*;
use crate::io::process;

/// The longest name that a topic may have. With a number, and what is put behind the names of folders that are no logs any more, it is too
/// long for a file.
const LONGEST: usize = 249;

/// The metadata need not tell of a deletion: a snapshot may have taken its place while this node was away.
#[test]
fn a_log_that_no_topic_has_is_set_aside() {
    process::run(async {
        for topic in ["t".to_owned(), "t".repeat(LONGEST)] {
            let data = temporary();
            disk::create_dir_all(&data).await.expect("a folder");
            let mut ends = Vec::new();
            for number in 0..2 {
                let folder = format!("{topic}-{number}");
                let mut owner = Owner::open_as(&data, &folder, TOPIC, Arc::default()).await;
                for _ in 0..=number {
                    owner.store().await;
                }
                for is_opened in [true, false] {
                    if !is_opened {
                        (owner.logs, _) = logs_in(&data);
                        owner.logs.set_found([folder.clone()].into());
                    }
                    owner.logs.quarantine_strays(Vec::new());
                    owner.logs.opener.turn(Path::new(&folder)).come().await;
                    let there = disk::exists(&data.join(&folder)).await;
                    assert_eq!(there.expect("a path"), is_opened);
                }
                ends.push((folder, owner.log.end()));
            }
            assert_eq!(strays(&data).await.len(), 2);
            // It was the metadata that was gone, and now it is back: each partition finds its own.
            for (folder, end) in ends {
                let back = Owner::open_as(&data, &folder, TOPIC, Arc::default()).await;
                assert_eq!(back.log.end(), end, "{folder}");
            }
            let _ = disk::remove_dir_all(&data).await;
        }
    });
}

/// It would be moved under the hands of whoever removes or opens it.
#[cfg(simulated)]
#[test]
fn a_stray_is_set_aside_only_once_its_folder_is_left_alone() {
    on_disks(1, async |_, data| {
        Owner::open(data, Arc::default()).await.store().await;
        let (mut logs, _) = logs_in(data);
        logs.set_found([FOLDER.to_owned()].into());
        let before = logs.opener.turn(Path::new(FOLDER));
        logs.quarantine_strays(Vec::new());
        clock::sleep(Duration::from_secs(5)).await;
        assert_eq!(strays(data).await.len(), 0);
        drop(before);
        logs.opener.turn(Path::new(FOLDER)).come().await;
        assert_eq!(strays(data).await.len(), 1);
    });
}

#[cfg(simulated)]
#[test]
fn a_quarantine_is_retried_after_an_error_in_any_step() {
    on_disks(1, async |node, data| {
        for skipped in 0.. {
            let data = &data.join(skipped.to_string());
            disk::create_dir_all(data).await.expect("a directory");
            let mut owner = Owner::open(data, Arc::default()).await;
            owner.store().await;
            owner.rest().await;
            let (mut logs, _) = logs_in(data);
            logs.set_found([FOLDER.to_owned()].into());
            fault::fail_once(node, fault::DiskError::Io, skipped);
            logs.quarantine_strays(Vec::new());
            clock::sleep(Duration::from_secs(5)).await;
            if fault::is_failure_pending(node) {
                return assert!(skipped > 1, "a quarantine has more steps than {skipped}");
            }
            assert_eq!(strays(data).await.len(), 1, "{skipped}");
        }
    });
}

/// Folders that were set aside.
async fn strays(data: &Path) -> Vec<PathBuf> {
    let entries = disk::list(data).await.expect("a folder");
    let strays = entries.iter().filter(|one| one.name.ends_with("-stray"));
    strays.map(|one| data.join(&one.name)).collect()
}

/// Has the topic's log removed, and waits until nothing of it is left.
async fn remove(data: &Path, owner: &mut Owner, folder: &str) {
    assert_eq!(owner.logs.segment(ID, removal(folder)), None);
    owner.logs.opener.turn(Path::new(folder)).come().await;
    let there = disk::exists(&data.join(folder)).await;
    assert!(!there.expect("a path"), "its name is free");
    let is_left = |one: &disk::Entry| one.name != HELD;
    while disk::list(data)
        .await
        .expect("a folder")
        .iter()
        .any(is_left)
    {
        clock::sleep(Duration::from_millis(1)).await;
    }
}

#[cfg(simulated)]
#[test]
fn a_removal_is_retried_after_an_error_in_any_step() {
    on_disks(1, async |node, data| {
        for skipped in 0.. {
            let mut owner = Owner::open(data, Arc::default()).await;
            owner.store().await;
            owner.rest().await;
            fault::fail_once(node, fault::DiskError::Io, skipped);
            assert_eq!(owner.logs.segment(ID, removal(FOLDER)), None);
            clock::sleep(Duration::from_secs(5)).await;
            if fault::is_failure_pending(node) {
                return assert!(skipped > 3, "a removal has more steps than {skipped}");
            }
            assert_eq!(names(data).await, [HELD.to_owned()].into(), "{skipped}");
        }
    });
}

#[cfg(simulated)]
#[test]
fn a_removal_that_keeps_failing_neither_blocks_nor_deletes_the_next_log() {
    on_disks(1, async |node, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.store().await;
        let healthy = fault::disk(node);
        let unreadable = fault::DiskKnobs {
            read_fail_per_million: 1_000_000,
            ..healthy.clone()
        };
        fault::set_disk(node, unreadable);
        assert_eq!(owner.logs.segment(ID, removal(FOLDER)), None);
        clock::sleep(Duration::from_secs(60)).await;
        let began = clock::mono();
        owner.logs.opener.turn(Path::new(FOLDER)).come().await;
        assert!(clock::mono() - began < Duration::from_secs(1));
        fault::set_disk(node, healthy);
        clock::sleep(Duration::from_secs(60)).await;
        assert!(names(data).await.contains(FOLDER));
    });
}

#[test]
fn the_log_of_a_topic_with_the_longest_name_is_removed() {
    process::run(async {
        let data = temporary();
        disk::create_dir_all(&data).await.expect("a folder");
        let folder = format!("{}-0", "t".repeat(LONGEST));
        let mut owner = Owner::open_as(&data, &folder, TOPIC, Arc::default()).await;
        owner.store().await;
        remove(&data, &mut owner, &folder).await;
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

#[test]
fn what_was_kept_of_a_damaged_log_goes_with_its_topic_and_with_no_other() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let done = folders::set_aside(&data, FOLDER, TOPIC, false).await;
        done.expect("a folder");
        let is_kept = async || disk::exists(&data.join(format!("{FOLDER}-damaged"))).await;
        let done = folders::remove_damaged(&data, FOLDER, Uuid([0xee; 16])).await;
        assert!(done.and(is_kept().await).expect("a path"));
        remove(&data, &mut owner, FOLDER).await;
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

#[test]
fn a_log_that_has_failed_is_removed_with_its_topic() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        lose_file(&data).await;
        owner.fail_to_sync().await;
        assert!(disk::exists(&data.join(FOLDER)).await.expect("a path"));
        remove(&data, &mut owner, FOLDER).await;
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

/// A sync that was under way finds its files gone. That is as it should be.
#[test]
fn a_log_that_is_removed_amid_a_sync_has_not_failed() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        lose_file(&data).await;
        owner.append().await;
        owner.write().await;
        remove(&data, &mut owner, FOLDER).await;
        let Some(Completion::FlushDone(done)) = owner.inbox.recv().await else {
            panic!("a sync ends, one way or another");
        };
        assert_eq!(owner.logs.flush_done(done), []);
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

/// It was left behind when its topic was deleted, or the topic's id is from an old copy of the metadata: nobody may take its records for those
/// of the topic that has the name now, and they may be all that there is.
#[test]
fn a_folder_of_another_topic_is_kept_aside() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        drop(owner);
        let file = SegmentId::new(0).to_string();
        let content = disk::read_file(&data.join(FOLDER).join(&file)).await;
        let successor = Owner::open_as(&data, FOLDER, Uuid([2; 16]), Arc::default()).await;
        assert_eq!(successor.log.end(), 0);
        let strays = strays(&data).await;
        let [aside] = &strays[..] else {
            panic!("one is kept: {strays:?}");
        };
        let kept = disk::read_file(&aside.join(&file)).await;
        assert_eq!(kept.expect("a file"), content.expect("a file"));
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

/// Has the log set aside, and another begun.
async fn overrule(owner: &mut Owner) {
    assert_eq!(owner.logs.segment(ID, refill(true)), None);
}

/// A log may be in use when it turns out that others decided otherwise. Its open files, and what is to be noted of it, are not those of the
/// log that is begun in its place.
#[test]
fn a_log_that_was_overruled_leaves_nothing_to_the_next() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        owner.mark().await;
        owner.rest().await;
        // The next mark has to wait.
        owner.store().await;
        owner.mark().await;
        overrule(&mut owner).await;
        owner.log = owner.opened().await.into_log();
        assert_eq!(owner.log.end(), 0);
        owner.rest().await;
        let mark = read_mark(&data.join(FOLDER)).await.expect("a folder");
        assert_eq!(mark, None);
        owner.store().await;
        let end = owner.log.end();
        drop(owner);
        assert_eq!(Owner::open(&data, Arc::default()).await.log.end(), end);
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

/// A sync that ended later would count for the next log.
#[test]
fn a_log_that_was_overruled_is_set_aside_once_nobody_uses_it() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let in_use = owner.logs.hold(ID);
        assert!(in_use.is_some());
        overrule(&mut owner).await;
        clock::sleep(Duration::from_millis(50)).await;
        assert!(owner.inbox.try_recv().is_err(), "it is in use");
        drop(in_use);
        assert_eq!(owner.opened().await.segments.end(), 0);
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

#[test]
fn records_of_which_nothing_says_whose_they_are_are_refused() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        disk::remove_dir_all(&data.join(HELD)).await.expect("notes");
        let is_refused = async || matches!(recovered(&data).await, Err(Fault::Damaged { .. }));
        let whose = data.join(FOLDER).join("partition.metadata");
        put(&whose, b"garbled").await;
        assert!(is_refused().await);
        disk::remove_file(&whose).await.expect("a file");
        assert!(is_refused().await);
        // So a crash leaves a folder that was being made.
        lose_file(&data).await;
        assert!(recovered(&data).await.is_ok());
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_file_that_cannot_be_read_is_not_taken_for_one_that_is_missing() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        for name in [
            checkpoint::FILE,
            "highwater.committed",
            "partition.metadata",
        ] {
            let path = data.join(FOLDER).join(name);
            let _ = disk::remove_file(&path).await;
            disk::create_dir_all(&path).await.expect("a folder");
            assert_eq!(recovered(&data).await, Err(Fault::Io), "{name}");
            disk::remove_dir_all(&path).await.expect("a folder");
        }
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_log_neither_removes_nor_takes_back_the_folder_of_another() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let other = Uuid([2; 16]);
        let gone = folders::take_away(&data, FOLDER, other).await;
        assert_eq!(gone.expect("a folder"), None);
        for (folder, topic) in [(FOLDER, other), ("t-1", TOPIC)] {
            let claim = async || folders::claim(&data, folder, topic).await.expect("a path");
            assert!(claim().await);
            disk::remove_dir_all(&data.join(folder))
                .await
                .expect("a folder");
            assert!(!claim().await, "{folder} is lost");
        }
        // Each start finds what is aside, and leaves it to its own topic.
        for name in names(&data).await {
            folders::set_stray_aside(&data, &name)
                .await
                .expect("a folder");
        }
        assert_eq!(
            Owner::open(&data, Arc::default()).await.log.end(),
            owner.log.end()
        );
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn what_was_overruled_is_kept_and_never_taken_back() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        for _ in 0..2 {
            owner.store().await;
            overrule(&mut owner).await;
            owner.log = owner.opened().await.into_log();
        }
        disk::remove_dir_all(&data.join(FOLDER))
            .await
            .expect("a folder");
        assert!(recovered(&data).await.is_err());
        let kept = names(&data).await.into_iter();
        assert_eq!(kept.filter(|name| name.ends_with("-overruled")).count(), 2);
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn of_a_topics_damaged_logs_that_is_kept_which_knew_most_to_be_committed() {
    process::run(async {
        let (data, _) = Owner::begin().await;
        let aside = data.join(format!("{FOLDER}-damaged"));
        for (topic, committed, kept) in [(1, 5, 5), (1, 3, 5), (1, 7, 7), (2, 1, 1)] {
            let topic = Uuid([topic; 16]);
            let mut owner = Owner::open_as(&data, FOLDER, topic, Arc::default()).await;
            owner.logs.segment(ID, SegmentOp::Mark(committed));
            owner.rest().await;
            // The second time it is gone already.
            for _ in 0..2 {
                let done = folders::set_aside(&data, FOLDER, topic, false).await;
                done.expect("a folder");
                assert_eq!(read_mark(&aside).await.expect("a folder"), Some(kept));
            }
        }
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

#[test]
fn a_start_finishes_removals_and_finds_all_other_folders() {
    process::run(async {
        let data = temporary();
        let start = async || {
            crate::storage::claim::claim(&data, 1)
                .await
                .expect("ours")
                .folders
        };
        start().await;
        for name in [FOLDER, "t-1.x-delete"] {
            disk::create_dir_all(&data.join(name))
                .await
                .expect("a folder");
        }
        assert_eq!(start().await, [FOLDER.to_owned()].into());
        assert!(!names(&data).await.contains("t-1.x-delete"));
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

#[cfg(simulated)]
#[test]
fn a_replayed_deletion_spares_a_directory_that_was_put_back() {
    for is_put_back in [false, true] {
        on_disks(1, async |_, data| {
            Owner::open(data, Arc::default()).await.store().await;
            if is_put_back {
                disk::remove_file(&folders::held(data, FOLDER, TOPIC))
                    .await
                    .unwrap();
            }
            let (mut logs, _) = logs_in(data);
            logs.set_found([FOLDER.to_owned()].into());
            assert_eq!(logs.segment(ID, removal(FOLDER)), None);
            logs.quarantine_strays(Vec::new());
            logs.opener.turn(Path::new(FOLDER)).come().await;
            assert_eq!(strays(data).await.len(), usize::from(is_put_back));
        });
    }
}

#[cfg(simulated)]
#[test]
fn an_interrupted_deletion_does_not_look_like_a_directory_that_was_put_back() {
    on_disks(4, async |_, data| {
        Owner::open(data, Arc::default()).await.store().await;
        let deletion = folders::take_away(data, FOLDER, TOPIC);
        let held = folders::held(data, FOLDER, TOPIC);
        let is_released = || fault::content(madsim::plugin::node(), &held).is_err();
        let mut deletion = Box::pin(deletion);
        std::future::poll_fn(
            |cx| match deletion.as_mut().poll(cx).is_ready() || is_released() {
                true => std::task::Poll::Ready(()),
                false => std::task::Poll::Pending,
            },
        )
        .await;
        drop(deletion);
        assert!(disk::exists(&data.join(FOLDER)).await.unwrap());
        assert!(!folders::is_put_back(data, FOLDER, TOPIC).await.unwrap());
        assert!(
            folders::take_away(data, FOLDER, TOPIC)
                .await
                .unwrap()
                .is_some()
        );
        assert!(!holds_logs(data).await.unwrap());
    });
}

#[test]
fn a_damaged_log_of_another_history_is_not_replaced() {
    process::run(async {
        let (data, _) = Owner::begin().await;
        for (epoch, batches, overruled) in [(0u8, 1, 0), (0, 2, 0), (1, 3, 1)] {
            let mut owner = Owner::open_as(&data, FOLDER, TOPIC, Arc::default()).await;
            owner.logs.segment(ID, SegmentOp::Mark(batches));
            owner.rest().await;
            let marker = highwater_core::records::Marker {
                committed: true,
                coordinator_epoch: 0,
            };
            let batch = marker.batch(1, 0, highwater_core::Wall(0));
            let bytes = Vec::from_iter((0..batches).flat_map(|at| batch.placed(at, epoch.into())));
            let segment = data.join(FOLDER).join(format!("{:020}.log", 0));
            replace(&segment, &bytes).await.unwrap();
            folders::set_aside(&data, FOLDER, TOPIC, false)
                .await
                .unwrap();
            let entries = disk::list(&data).await.unwrap();
            assert_eq!(
                entries
                    .iter()
                    .filter(|it| it.name.ends_with("-overruled"))
                    .count(),
                overruled
            );
        }
        disk::remove_dir_all(&data).await.unwrap();
    });
}
