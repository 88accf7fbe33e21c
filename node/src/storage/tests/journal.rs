//! The write-ahead journal under power loss and disk errors.

use std::sync::Mutex;

use highwater_core::Cut;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Uuid;
use highwater_io_sim::fault::{self, DiskError};
use madsim::task::NodeId;

use super::rig::{
    FOLDER, ID, Known, Owner, TOPIC, begin_opening, logs_in, lose_file, names, options, removal,
    start,
};
use super::*;
use crate::storage::journal;

const JOURNAL_BYTES: u64 = 8 << 10;

/// Longer than a journal file stays active.
pub(super) const RETIREMENT: Duration = Duration::from_secs(31);

/// Longer than the creation of a journal file takes, and shorter than a tail stays in memory.
pub(super) const PREPARATION: Duration = Duration::from_millis(200);

/// Returns a log whose last batch is durable only in the journal, and is covered by the checkpoint.
pub(super) async fn journaled(data: &Path) -> (Owner, Arc<Mutex<Known>>) {
    journaled_with(options(data), JOURNAL_BYTES).await
}

pub(super) async fn journaled_with(options: Options, bytes: u64) -> (Owner, Arc<Mutex<Known>>) {
    let (known, data) = (Arc::default(), options.data.clone());
    let mut owner = Owner::open_with(options, FOLDER, TOPIC, Arc::clone(&known)).await;
    owner.logs.start_journal(bytes);
    owner.segment_bytes = 1 << 30;
    // The first commit lets the journal prepare a file, and the second its other one.
    for files in 1..=2 {
        commit(&mut owner).await;
        clock::sleep(PREPARATION).await;
        assert_eq!(journal_files(&data).await, files);
    }
    owner.checkpoint().await;
    owner.rest().await;
    (owner, known)
}

/// Appends a batch, and waits for its acknowledgement.
pub(super) async fn commit(owner: &mut Owner) {
    owner.append().await;
    owner.write().await;
    while owner.log.flushed() < owner.log.end() {
        let event = owner.inbox.recv().await.expect("an fsync ends");
        owner.take(event).await;
    }
}

pub(super) async fn journal_files(data: &Path) -> usize {
    names(&data.join(journal::DIRECTORY)).await.len()
}

/// Cuts the power, and checks that the log has every acknowledged batch.
pub(super) async fn assert_survives(
    node: NodeId,
    data: &Path,
    owner: Owner,
    known: Arc<Mutex<Known>>,
) {
    drop(owner);
    fault::lose_unsynced(node);
    Owner::open(data, known).await.check().await;
}

#[test]
fn one_fsync_commits_many_logs() {
    on_disks(1, async |node, data| {
        let (mut logs, mut inbox) = start(Options {
            open_files: 1000,
            ..options(data)
        });
        logs.start_journal(1 << 20);
        let ids = Vec::from_iter((0..50).map(LogId));
        for id in &ids {
            let (folder, topic_id) = (format!("t-{}", id.0), TOPIC);
            logs.segment(*id, SegmentOp::Open { folder, topic_id });
            let Some(Completion::Opened(id, ticket, opened)) = inbox.recv().await else {
                panic!("the log opens");
            };
            logs.opened(id, &ticket, opened);
        }
        let batch = batch(&[NewRecord::default()], Producer::NONE);
        let mut syncs = Vec::new();
        for round in 0..4 {
            clock::sleep(PREPARATION).await;
            let before = fault::disk_counts(node).syncs;
            for &log in &ids {
                logs.append(Append {
                    log,
                    generation: Default::default(),
                    segment: SegmentId::new(0),
                    position: u64::from(round * batch.len()),
                    base_offset: round.into(),
                    leader_epoch: 0,
                    batch: batch.clone(),
                    urgent: false,
                });
                logs.write_now(log).await;
            }
            logs.flush(false);
            let mut flushed = 0;
            while flushed < ids.len() {
                if let Some(Completion::FlushDone(done)) = inbox.recv().await {
                    flushed += logs.flush_done(done).len();
                    logs.flush(false);
                }
            }
            syncs.push(fault::disk_counts(node).syncs - before);
        }
        // The first round creates the segments, and each of the first two a file of the journal.
        assert_eq!(syncs[2..], [1, 1]);
    });
}

#[test]
fn acknowledged_batches_survive_the_reuse_of_journal_files() {
    on_disks(12, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        for _ in 0..100 + crate::io::entropy::u64() % 50 {
            commit(&mut owner).await;
        }
        let files = disk::list(&data.join(journal::DIRECTORY)).await;
        let bytes: u64 = files.expect("a list").iter().map(|file| file.len).sum();
        assert!(bytes <= JOURNAL_BYTES, "{bytes}");
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_truncation_keeps_the_journaled_batches_below_it() {
    on_disks(8, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        let end = owner.end();
        owner.logs.truncate(ID, Cut::To(end));
        assert_eq!(owner.opened().await.segments.end(), end);
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn truncated_batches_are_not_replayed() {
    on_disks(2, async |node, data| {
        let (mut owner, _) = journaled(data).await;
        let end = owner.end();
        commit(&mut owner).await;
        owner.logs.truncate(ID, Cut::To(end));
        owner.opened().await;
        fault::lose_unsynced(node);
        assert_eq!(Owner::open(data, Arc::default()).await.end(), end);
    });
}

#[test]
fn batches_of_a_deleted_topic_are_not_replayed_into_its_successor() {
    on_disks(2, async |node, data| {
        let (mut owner, _) = journaled(data).await;
        owner.logs.segment(ID, removal(FOLDER));
        let (folder, topic_id) = (FOLDER.to_owned(), Uuid([2; 16]));
        let open = SegmentOp::Open { folder, topic_id };
        owner.logs.segment(ID, open);
        owner.log = owner.opened().await.into_log();
        // Without the journal, so that no later entry overwrites what a wrong replay writes.
        owner.logs.directory.commits.abandon_journal();
        *owner.known() = Known::default();
        for _ in 0..5 {
            commit(&mut owner).await;
        }
        let known = Arc::new(Mutex::new(owner.known().clone()));
        fault::lose_unsynced(node);
        let successor = Owner::open_as(data, FOLDER, topic_id, known).await;
        successor.check().await;
    });
}

/// Starts on a directory whose log is away, and ends the start. `is_hosted` is false if the log's topic was deleted.
async fn start_without_the_log(data: &Path, is_hosted: bool) {
    let (mut logs, mut inbox) = logs_in(data);
    logs.replay_journal().await.expect("a readable journal");
    if is_hosted {
        begin_opening(&mut logs).await;
        assert!(matches!(
            inbox.recv().await,
            Some(Completion::Opened(_, _, Err(_)))
        ));
    }
    logs.quarantine_strays(Vec::new());
    clock::sleep(Duration::from_secs(1)).await;
}

#[test]
fn entries_outlast_a_start_at_which_their_directory_is_missing() {
    on_disks(6, async |node, data| {
        let (owner, known) = journaled(data).await;
        drop(owner);
        // Without its marker, the node would take the log for a new one.
        for directory in [&data.join(super::HELD), data] {
            disk::sync_dir(directory).await.expect("a directory");
        }
        fault::lose_unsynced(node);
        let (directory, away) = (data.join(FOLDER), data.join("away"));
        disk::rename(&directory, &away).await.expect("a directory");
        start_without_the_log(data, true).await;
        disk::rename(&away, &directory).await.expect("a directory");
        Owner::open(data, known).await.check().await;
    });
}

#[test]
fn entries_outlast_a_failed_replay_into_a_restored_directory() {
    on_disks(1, async |node, data| {
        let (owner, _) = journaled(data).await;
        drop(owner);
        fault::lose_unsynced(node);
        let (directory, away) = (data.join(FOLDER), data.join("away"));
        disk::rename(&directory, &away).await.expect("a directory");
        let unreplayed = journal::replay(data, 100)
            .await
            .expect("a readable journal");
        disk::rename(&away, &directory).await.expect("a directory");
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        assert!(unreplayed.retry(&directory).await.is_err());
        heal();
        unreplayed.drop_unneeded().await;
        assert_eq!(journal_files(data).await, 1);
    });
}

#[test]
fn entries_of_a_deleted_topic_are_dropped() {
    on_disks(1, async |node, data| {
        let (mut owner, _) = journaled(data).await;
        owner.logs.segment(ID, removal(FOLDER));
        owner.rest().await;
        drop(owner);
        fault::lose_unsynced(node);
        assert_eq!(journal_files(data).await, 2);
        start_without_the_log(data, false).await;
        assert_eq!(journal_files(data).await, 0);
    });
}

#[test]
fn the_shard_waits_for_an_overdue_write_of_an_io_thread() {
    on_disks(1, async |node, data| {
        let options = Options {
            io_threads: 1,
            ..options(data)
        };
        let mut owner = Owner::open_with(options, FOLDER, TOPIC, Arc::default()).await;
        owner.store().await;
        let knobs = fault::DiskKnobs {
            delay_per_million: 1_000_000,
            delay_ms: 60_000..60_001,
            ..fault::disk(node)
        };
        fault::set_disk(node, knobs);
        owner.append().await;
        assert_eq!(owner.logs.write().await, []);
        clock::sleep(Duration::from_secs(2)).await;
        assert!(matches!(
            owner.logs.write().await[..],
            [(ID, LogEvent::Written { .. })]
        ));
    });
}

/// Waits until the tail is written, and then lets the fsync of the retirement fail.
async fn fail_next_segment_fsync(node: NodeId) {
    clock::sleep(2 * crate::storage::write_behind::MAX_AGE).await;
    fault::fail_once(node, DiskError::Io, 0);
    clock::sleep(RETIREMENT).await;
    assert_eq!(fault::disk_counts(node).failed_syncs, 1);
}

#[test]
fn a_failed_segment_fsync_fails_the_log_and_keeps_the_journal() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        fail_next_segment_fsync(node).await;
        let Ok(Completion::FlushDone(done)) = owner.inbox.try_recv() else {
            panic!("the failure is reported");
        };
        let events = owner.logs.flush_done(done);
        assert_eq!(events, [(ID, LogEvent::Failed(Fault::Io))]);
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_truncation_after_a_failed_segment_fsync_keeps_the_journal_valid() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        fail_next_segment_fsync(node).await;
        // The shard has not heard of the failure yet.
        owner.logs.truncate(ID, Cut::To(owner.end()));
        while !matches!(owner.inbox.recv().await, Some(Completion::Opened(..))) {}
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_failed_journal_fsync_falls_back_to_the_segment() {
    on_disks(8, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        // The write to the journal comes first.
        fault::fail_once(node, DiskError::Io, 1);
        commit(&mut owner).await;
        assert_eq!(fault::disk_counts(node).failed_syncs, 1);
        let bytes: usize = owner
            .known()
            .batches
            .iter()
            .map(|(_, bytes)| bytes.len())
            .sum();
        drop(owner);
        fault::lose_unsynced(node);
        let segment = fault::content(node, &data.join(FOLDER).join(SegmentId::new(0).to_string()));
        assert_eq!(segment.expect("a segment").len(), bytes);
        // Unlike a real power loss, this leaves the task running that removes the broken journal file.
        clock::sleep(RETIREMENT).await;
        Owner::open(data, known).await.check().await;
    });
}

#[test]
fn the_journal_leaves_the_last_free_space_to_records_and_resumes_later() {
    on_disks(4, async |node, data| {
        let known = Arc::default();
        let mut owner = Owner::open(data, Arc::clone(&known)).await;
        owner.segment_bytes = 1 << 20;
        owner.logs.start_journal(64 << 20);
        ail(|disk| disk.free = Some(100 << 20));
        for _ in 0..3 {
            commit(&mut owner).await;
        }
        assert!(!names(data).await.contains(journal::DIRECTORY));
        heal();
        clock::sleep(RETIREMENT).await;
        commit(&mut owner).await;
        clock::sleep(PREPARATION).await;
        assert_eq!(journal_files(data).await, 1);
        commit(&mut owner).await;
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_log_waits_for_a_replay_that_finds_the_disk_full() {
    on_disks(8, async |node, data| {
        let (owner, _) = journaled(data).await;
        let end = owner.end();
        drop(owner);
        fault::lose_unsynced(node);
        ail(|disk| disk.full = true);
        let (mut logs, mut inbox) = logs_in(data);
        logs.replay_journal().await.expect("the node starts");
        heal();
        begin_opening(&mut logs).await;
        let Some(Completion::Opened(ID, _, Ok(opened))) = inbox.recv().await else {
            panic!("the log opens");
        };
        assert_eq!(opened.recovered.segments.end(), end);
    });
}

#[test]
fn a_clean_stop_leaves_nothing_to_replay() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        owner.logs.flush(true);
        while !owner.logs.is_idle() {
            let event = owner.inbox.recv().await.expect("the journal closes");
            owner.take(event).await;
        }
        assert_eq!(journal_files(data).await, 0);
        let directory = data.join(journal::DIRECTORY);
        disk::sync_dir(&directory).await.expect("a directory");
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_write_to_a_deleted_segment_is_not_acknowledged() {
    on_disks(1, async |_, data| {
        let (mut owner, _) = journaled(data).await;
        lose_file(data).await;
        assert_next_write_fails(&mut owner).await;
    });
}

#[test]
fn a_write_is_not_acknowledged_after_a_directory_was_replaced_with_its_copy() {
    for (is_whole, rolls) in [(false, false), (true, false), (false, true)] {
        on_disks(1, async |_, data| {
            let (mut owner, _) = journaled(data).await;
            let replaced = if is_whole {
                data.to_path_buf()
            } else {
                data.join(FOLDER)
            };
            let former = replaced.with_extension("former");
            disk::rename(&replaced, &former).await.expect("a directory");
            let directories: &[&str] = if is_whole {
                &[journal::DIRECTORY, FOLDER]
            } else {
                &[""]
            };
            for directory in directories {
                let (from, to) = (former.join(directory), replaced.join(directory));
                disk::create_dir_all(&to).await.expect("space");
                for name in names(&from).await {
                    let bytes = disk::read_file(&from.join(&name)).await.expect("a file");
                    crate::storage::replace(&to.join(name), &bytes)
                        .await
                        .expect("space");
                }
            }
            if rolls {
                owner.segment_bytes = 1;
            }
            assert_next_write_fails(&mut owner).await;
        });
    }
}

async fn assert_next_write_fails(owner: &mut Owner) {
    owner.append().await;
    owner.write().await;
    let mut events = Vec::new();
    while events.is_empty()
        && let Some(Completion::FlushDone(done)) = owner.inbox.recv().await
    {
        events = owner.logs.flush_done(done);
        owner.logs.flush(false);
    }
    assert_eq!(events, [(ID, LogEvent::Failed(Fault::Io))]);
}

/// Returns the files that a log removes to invalidate its entries, with their contents.
async fn journal_and_ids(data: &Path) -> Vec<(PathBuf, bytes::Bytes)> {
    let mut files = Vec::new();
    for directory in [journal::DIRECTORY, FOLDER].map(|name| data.join(name)) {
        for name in names(&directory).await {
            if name.ends_with(".wal") || journal::JournalId::is_file_name(&name) {
                let path = directory.join(name);
                files.push((path.clone(), disk::read_file(&path).await.expect("a file")));
            }
        }
    }
    files
}

#[test]
fn a_journal_from_an_earlier_copy_does_not_overwrite_newer_batches() {
    for kept in 0..2 {
        on_disks(2, async |_, data| {
            let (mut owner, known) = journaled(data).await;
            commit(&mut owner).await;
            let earlier = journal_and_ids(data).await;
            let to = [0, owner.known().batches[0].0][kept];
            owner.logs.truncate(ID, Cut::To(to));
            owner.log = owner.opened().await.into_log();
            owner.known().batches.truncate(kept);
            for _ in 0..6 {
                commit(&mut owner).await;
            }
            clock::sleep(2 * RETIREMENT).await;
            drop(owner);
            for (path, bytes) in earlier {
                crate::storage::replace(&path, &bytes).await.expect("space");
            }
            Owner::open(data, known).await.check().await;
        });
    }
}

#[test]
fn a_corrupt_batch_is_not_taken_for_a_newer_one() {
    // The base offset, the leader epoch, the CRC and a record.
    for byte in [7, 15, 18, 65] {
        on_disks(1, async |node, data| {
            let (mut owner, known) = journaled(data).await;
            let position = owner.log.segments.size() + byte;
            commit(&mut owner).await;
            clock::sleep(2 * crate::storage::write_behind::MAX_AGE).await;
            drop(owner);
            let segment = data.join(FOLDER).join(SegmentId::new(0).to_string());
            fault::flip_bits(node, &segment, position, 0x40).expect("it is written");
            Owner::open(data, known).await.check().await;
        });
    }
}
