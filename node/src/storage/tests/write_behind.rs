//! Appends that are acknowledged while only the journal and the log's tail in memory have them.

use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Records;
use highwater_core::{Cut, Lack};
use highwater_io_sim::fault::{self, DiskError};

use super::fetch::fetch;
use super::journal::{RETIREMENT, assert_survives, commit, journaled, journaled_with};
use super::rig::{FOLDER, ID, Owner, options};
use super::*;
use crate::storage::write_behind::{MAX_AGE, MAX_MEMORY, WriteBehind};

async fn segment(data: &Path, base: Offset) -> File {
    let path = data.join(FOLDER).join(SegmentId::new(base).to_string());
    File::open(&path, Open::Write).await.expect("a segment")
}

async fn file_len(data: &Path) -> u64 {
    segment(data, 0).await.len().expect("a length")
}

fn appended(owner: &Owner) -> Vec<u8> {
    let known = owner.known();
    known
        .batches
        .iter()
        .flat_map(|(_, bytes)| bytes.to_vec())
        .collect()
}

async fn append_bytes(owner: &mut Owner, len: usize) {
    let record = NewRecord {
        value: Some(vec![owner.end() as u8; len].into()),
        ..NewRecord::default()
    };
    owner.take_in(batch(&[record], Producer::NONE)).await;
}

/// Frees the first segment's allocated blocks. A copy-on-write file system can be full in spite of them.
async fn lose_allocation(data: &Path) {
    let file = segment(data, 0).await;
    file.set_len(file_len(data).await).await.expect("a file");
    file.sync().await.expect("a file");
}

#[test]
fn a_small_append_is_acknowledged_before_its_segment_is_written() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        let before = file_len(data).await;
        commit(&mut owner).await;
        assert_eq!(file_len(data).await, before);
        assert!(before < appended(&owner).len() as u64);
        let found = Journaled::read(&data.join(FOLDER))
            .await
            .expect("a journal");
        for len in [before, before + 3] {
            assert_eq!(
                found.after(SegmentId::new(0), len),
                appended(&owner)[len as usize..]
            );
        }
        assert_eq!(
            found.after(SegmentId::new(0), 0),
            "",
            "the entries follow a gap"
        );
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_tail_is_written_once_it_is_old() {
    on_disks(1, async |_, data| {
        let (mut owner, _) = journaled(data).await;
        for _ in 0..2 {
            commit(&mut owner).await;
            clock::sleep(MAX_AGE + MAX_AGE / 10).await;
            owner.check().await;
        }
    });
}

#[test]
fn every_range_of_a_segment_reads_the_same_from_its_file_and_its_tail() {
    on_disks(1, async |_, data| {
        let (mut owner, _) = journaled(data).await;
        commit(&mut owner).await;
        let (all, file) = (appended(&owner), owner.logs.file(ID, SegmentId::new(0)));
        let file = file.as_ref().expect("a log").open().await.expect("a file");
        let tail = file.buffered().expect("a tail");
        assert!(tail.start > 0 && tail.end == all.len() as u64);
        for position in 0..all.len() + 2 {
            for len in [0, 1, 61, 150, 1000] {
                let expected = &all[position.min(all.len())..(position + len).min(all.len())];
                let read = file.read_at(position as u64, len).await.expect("a read");
                assert_eq!(read, expected, "{len} bytes at {position}");
            }
        }
    });
}

#[test]
fn a_large_fetch_is_sent_from_the_file_and_from_the_tail() {
    on_disks(1, async |_, data| {
        let (mut owner, _) = journaled_with(options(data), 1 << 20).await;
        for len in [30_000, 20_000] {
            append_bytes(&mut owner, len).await;
            owner.sync().await;
        }
        assert!((30_000..50_000).contains(&file_len(data).await));
        let plan = owner
            .log
            .plan(ID, 0, owner.end(), 1 << 20)
            .expect("records");
        let records = fetch(&owner, plan).await.records;
        assert_eq!(records, Some(Records::Inline(appended(&owner).into())));
    });
}

#[test]
fn tails_take_no_more_than_their_memory_until_they_are_written() {
    on_disks(1, async |_, data| {
        let mut behind = WriteBehind::new(Pool::default(), Sender::channel().0);
        let (id, mut space) = (SegmentId::new(0), free_space::FreeSpace::new(data));
        let files = Arc::new(log_files::LogFiles::new(ID, data.into()));
        let file = File::open(&data.join("segment"), Open::Create)
            .await
            .expect("a file");
        // Enough blocks for more than the memory, as many logs would have together.
        files.tail.allocate(id, &file, 0..2 * MAX_MEMORY).await;
        let (chunk, mut end) = (bytes::Bytes::from(vec![1; 1 << 20]), 0);
        while behind.accepts(&files, id, end + (1 << 20)) {
            behind.push(&files, (id, &file), end, chunk.clone(), &mut space);
            end += 1 << 20;
        }
        assert_eq!(end, MAX_MEMORY);
        behind.dispatch();
        clock::sleep(MAX_AGE / 2).await;
        assert_eq!(file.len().expect("a length"), end);
        assert!(behind.accepts(&files, id, end + (1 << 20)));
    });
}

#[test]
fn a_log_with_a_tail_stays_readable_when_another_program_fills_the_disk() {
    on_disks(2, async |_, data| {
        let (mut owner, _) = journaled(data).await;
        ail(|disk| disk.full = true);
        let end = owner.end();
        append_bytes(&mut owner, 200_000).await;
        assert_eq!(
            owner.logs.write_now(ID).await,
            Some(LogEvent::Unwritten(Lack::Room))
        );
        owner.logs.truncate(ID, Cut::To(end));
        assert_eq!(owner.opened().await.segments.end(), end);
    });
}

#[test]
fn the_journal_keeps_its_file_until_a_tail_finds_space() {
    for heals in [false, true] {
        on_disks(2, async |node, data| {
            let (mut owner, known) = journaled(data).await;
            lose_allocation(data).await;
            ail(|disk| disk.full = true);
            clock::sleep(2 * RETIREMENT).await;
            assert!(owner.inbox.try_recv().is_err(), "the log has not failed");
            if heals {
                heal();
                clock::sleep(MAX_AGE).await;
                owner.check().await;
            } else {
                owner.logs.flush(true);
                while !owner.logs.is_idle() {
                    let event = owner.inbox.recv().await.expect("the journal closes");
                    owner.take(event).await;
                }
                heal();
            }
            assert_survives(node, data, owner, known).await;
        });
    }
}

#[test]
fn a_failed_write_of_a_tail_fails_the_log_and_loses_nothing() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        fault::fail_once(node, DiskError::Io, 0);
        let Some(Completion::FlushDone(done)) = owner.inbox.recv().await else {
            panic!("the failure is reported");
        };
        assert_eq!(
            owner.logs.flush_done(done),
            [(ID, LogEvent::Failed(Fault::Io))]
        );
        clock::sleep(RETIREMENT).await;
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_compaction_and_a_scrub_see_the_tail() {
    for compacts in [false, true] {
        on_disks(1, async |_, data| {
            let (mut owner, _) = journaled(data).await;
            if compacts {
                owner.log.seal();
                owner.compact().await;
                assert!(owner.has_compacted().await);
            } else {
                let scrub = owner.log.scrub(0, owner.end()).expect("records");
                owner.logs.scrub(ID, scrub);
                let told = owner.inbox.recv().await;
                assert!(
                    matches!(told, Some(Completion::Log(ID, LogEvent::Scrubbed))),
                    "{told:?}"
                );
            }
        });
    }
}

/// On a full disk, the file of the last deleted segment becomes that of the next one.
#[test]
fn the_tail_of_a_deleted_segment_is_not_written_into_its_reused_file() {
    on_disks(2, async |_, data| {
        let (mut owner, _) = journaled(data).await;
        lose_allocation(data).await;
        ail(|disk| disk.full = true);
        owner.delete_all().await;
        heal();
        clock::sleep(RETIREMENT).await;
        assert_eq!(segment(data, owner.end()).await.len().expect("a length"), 0);
    });
}

#[test]
fn a_log_whose_tail_finds_no_space_stays_open_until_it_does() {
    on_disks(2, async |node, data| {
        let (mut owner, known) = journaled(data).await;
        let (end, acknowledged) = (owner.end(), appended(&owner));
        fault::set_allocations_void(node, true);
        ail(|disk| disk.full = true);
        append_bytes(&mut owner, 200_000).await;
        assert_eq!(owner.logs.write_now(ID).await, None);
        let next = async |owner: &mut Owner| {
            let completion = owner.inbox.recv().await.expect("an attempt ends");
            owner.logs.complete(completion)
        };
        for _ in 0..3 {
            let told = next(&mut owner).await;
            assert!(matches!(told[..], [Outcome::WritesBlocked(ID, Lack::Room)]));
        }
        let plan = owner.log.plan(ID, 0, end, 1 << 20).expect("records");
        let records = fetch(&owner, plan).await.records;
        assert_eq!(records, Some(Records::Inline(acknowledged.into())));

        heal();
        while !matches!(
            next(&mut owner).await[..],
            [Outcome::Log(ID, LogEvent::Unwritten(_))]
        ) {}
        owner.logs.truncate(ID, Cut::To(end));
        while !matches!(
            next(&mut owner).await[..],
            [Outcome::Log(ID, LogEvent::Opened(_))]
        ) {}
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_failed_fsync_for_a_trim_fails_the_log_at_once() {
    on_disks(2, async |_, data| {
        let (mut owner, _) = journaled(data).await;
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        owner.log.seal();
        owner.trim(owner.end()).await;
        clock::sleep(MAX_AGE / 2).await;
        let Ok(Completion::FlushDone(done)) = owner.inbox.try_recv() else {
            panic!("the failure is reported");
        };
        let failed = [(ID, LogEvent::Failed(Fault::Io))];
        assert_eq!(owner.logs.flush_done(done), failed);
    });
}
