//! What lets the journal cover many logs: closed descriptors, directory watches, and a size that follows the logs.

use std::sync::Mutex;

use highwater_core::Cut;
use highwater_core::wire::Uuid;
use highwater_io_sim::fault::{self, DiskError};
use highwater_io_sim::{buggify, entropy};

use super::journal::{
    RETIREMENT, assert_survives, commit, journal_files, journaled, journaled_with,
};
use super::pipeline::Many;
use super::rig::{FOLDER, ID, Known, Owner, options, removal};
use super::*;

fn segment(data: &Path) -> PathBuf {
    data.join(FOLDER).join(SegmentId::new(0).to_string())
}

/// Returns a log whose last batches are durable only in the journal, and that keeps no descriptor for them.
async fn without_descriptor(data: &Path) -> (Owner, Arc<Mutex<Known>>) {
    let options = Options {
        open_files: 0,
        ..options(data)
    };
    let (mut owner, known) = journaled_with(options, 8 << 10).await;
    commit(&mut owner).await;
    let files = &owner.logs.logs.get(ID).expect("a log").files;
    assert!(files.tail.is_empty() && files.unsynced.file(SegmentId::new(0)).is_none());
    (owner, known)
}

/// Stops the journal, and returns how many files it has kept.
async fn kept_files(owner: &mut Owner, data: &Path) -> usize {
    owner.logs.flush(true);
    clock::sleep(RETIREMENT).await;
    let directory = data.join(crate::storage::journal::DIRECTORY);
    disk::sync_dir(&directory).await.expect("a directory");
    journal_files(data).await
}

async fn assert_fails(owner: &mut Owner) {
    let mut events = Vec::new();
    while events.is_empty()
        && let Some(Completion::FlushDone(done)) = owner.inbox.recv().await
    {
        events = owner.logs.flush_done(done);
        owner.logs.flush(false);
    }
    assert_eq!(events, [(ID, LogEvent::Failed(Fault::Io))]);
}

/// Commits a batch to each log.
async fn commit_all(many: &mut Many) {
    for id in 0..many.ends.len() as u32 {
        many.append(LogId(id), 1).await;
    }
    while !many.storage.is_idle() {
        many.next().await;
    }
}

#[test]
fn the_journal_covers_more_logs_than_have_descriptors() {
    on_disks(1, async |node, data| {
        let mut many = Many::open_with(options(data), 30, 1 << 20).await;
        let before = fault::disk_counts(node).syncs;
        commit_all(&mut many).await;
        // The first log has a commit to itself.
        assert_eq!(fault::disk_counts(node).syncs - before, 2);
        let logs = (0..30).filter_map(|id| many.storage.logs.get(LogId(id)));
        let open = logs.filter_map(|log| log.files.unsynced.file(SegmentId::new(0)));
        assert_eq!(open.count(), options(data).open_files);
    });
}

#[test]
fn writes_that_reopen_their_segments_end_together() {
    on_disks(1, async |_, data| {
        let mut many = Many::open_with(options(data), 20, 1 << 20).await;
        (5..15).for_each(|id| many.queue(LogId(id), 1));
        assert_eq!(many.storage.write().await, []);
        assert_eq!(many.next().await.len(), 10);
    });
}

#[test]
fn a_retirement_waits_for_a_descriptor_to_fsync_a_closed_segment() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = without_descriptor(data).await;
        ail(|disk| disk.no_descriptors = true);
        clock::sleep(RETIREMENT).await;
        heal();
        assert_eq!(kept_files(&mut owner, data).await, 0);
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_write_back_error_that_no_fsync_reports_loses_nothing() {
    for truncates in [false, true] {
        on_disks(2, async |node, data| {
            let (mut owner, known) = without_descriptor(data).await;
            let other = File::open(&segment(data), Open::Write)
                .await
                .expect("a file");
            fault::fail_once(node, DiskError::Io, 0);
            assert!(other.sync().await.is_err());
            if truncates {
                owner.logs.truncate(ID, Cut::To(owner.end()));
            } else {
                assert_fails(&mut owner).await;
            }
            assert_eq!(kept_files(&mut owner, data).await, 1);
            assert_survives(node, data, owner, known).await;
        });
    }
}

#[test]
fn the_journal_keeps_the_entries_of_a_closed_segment_whose_directory_is_away() {
    on_disks(2, async |node, data| {
        let (mut owner, known) = without_descriptor(data).await;
        let (directory, away) = (data.join(FOLDER), data.join("away"));
        disk::rename(&directory, &away).await.expect("a directory");
        assert_eq!(kept_files(&mut owner, data).await, 1);
        disk::rename(&away, &directory).await.expect("a directory");
        disk::sync_dir(data).await.expect("a directory");
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_closed_segment_that_the_node_has_deleted_needs_no_fsync() {
    for deleted in ["segment", "topic", "topic with a successor"] {
        on_disks(1, async |node, data| {
            let (mut owner, _) = without_descriptor(data).await;
            if deleted == "segment" {
                disk::remove_file(&segment(data)).await.expect("a file");
            } else {
                // The fsync that closes the log finds no descriptor, and leaves its work to the retirement.
                fault::fail_once(node, DiskError::NoDescriptors, 0);
                owner.logs.close(ID);
                clock::sleep(Duration::from_secs(1)).await;
                owner.logs.segment(ID, removal(FOLDER));
            }
            if deleted == "topic with a successor" {
                let (folder, topic_id) = (FOLDER.to_owned(), Uuid([2; 16]));
                owner.logs.segment(ID, SegmentOp::Open { folder, topic_id });
                owner.log = owner.opened().await.into_log();
                *owner.known() = Known::default();
                commit(&mut owner).await;
            }
            clock::sleep(RETIREMENT).await;
            assert_eq!(kept_files(&mut owner, data).await, 0, "{deleted}");
        });
    }
}

#[test]
fn a_write_is_not_acknowledged_if_its_watched_files_go_during_the_fsync() {
    for change in ["remove", "replace", "move directory"] {
        on_disks(1, async |_, data| {
            let ((mut owner, _), other) = (journaled(data).await, data.join("other"));
            // The checkpoint has changed the directory, which the first commit notices.
            commit(&mut owner).await;
            ail(|disk| disk.hung_syncs = true);
            owner.append().await;
            owner.write().await;
            clock::sleep(Duration::from_millis(20)).await;
            let changed = match change {
                "remove" => disk::remove_file(&segment(data)).await,
                "replace" => {
                    File::open(&other, Open::Create).await.expect("space");
                    disk::rename(&other, &segment(data)).await
                }
                _ => disk::rename(&data.join(FOLDER), &other).await,
            };
            changed.expect("it exists");
            heal();
            assert_fails(&mut owner).await;
        });
    }
}

#[test]
fn a_commit_makes_no_call_for_each_watched_log() {
    on_disks(1, async |node, data| {
        let options = Options {
            open_files: 100,
            ..options(data)
        };
        let mut many = Many::open_with(options, 20, 1 << 20).await;
        commit_all(&mut many).await;
        clock::sleep(Duration::from_secs(2)).await;
        // Each of two commits writes, fsyncs and looks for the journal's file.
        fault::fail_once(node, DiskError::Io, 6);
        commit_all(&mut many).await;
        assert!(fault::is_failure_pending(node));
    });
}

#[test]
fn the_journal_grows_with_its_logs_and_shrinks_when_it_is_idle() {
    on_disks(1, async |node, data| {
        // A file has 512 bytes per log, and at least 4 KiB.
        buggify::enable("small-limits", 1_000_000, entropy::Stream::new(1, 0));
        let mut many = Many::open_with(options(data), 24, 1 << 20).await;
        let lens = || {
            let files = fault::files(node).into_iter();
            Vec::from_iter(
                files.filter_map(|(path, len)| (path.extension()? == "wal").then_some(len)),
            )
        };
        for _ in 0..15 {
            commit_all(&mut many).await;
            clock::sleep(Duration::from_secs(2)).await;
        }
        assert_eq!(lens(), [12 << 10; 2]);
        clock::sleep(2 * RETIREMENT).await;
        assert_eq!(lens(), [4 << 10; 2]);
    });
}

#[test]
fn only_a_busy_segment_on_a_large_disk_is_allocated_in_large_steps() {
    for (pause_ms, free, is_large) in [
        (50, 1 << 40, true),
        (61_000, 1 << 40, false),
        (50, 200 << 20, false),
    ] {
        on_disks(1, async |_, data| {
            ail(|disk| disk.free = Some(free));
            let mut many = Many::open_with(options(data), 1, 1 << 20).await;
            for _ in 0..5 {
                clock::sleep(Duration::from_millis(pause_ms)).await;
                many.append(ID, 2_000).await;
                many.flushed().await;
            }
            let tail = &many.storage.logs.get(ID).expect("a log").files.tail;
            assert_eq!(tail.allocated_to(SegmentId::new(0)) > 64 << 10, is_large);
        });
    }
}
