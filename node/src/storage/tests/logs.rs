//! Logs on a disk: what is appended, cut and cut short by a crash comes back.

use std::sync::{Arc, Mutex};

use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Uuid;
use highwater_core::{Cut, recovery};

use super::rig::{
    FOLDER, ID, Known, Owner, TOPIC, begin_opening, logs_in, lose_file, options, recovered,
};
use super::*;
use crate::io::process;

#[test]
fn a_log_whose_folder_was_cleared_away_stores_nothing() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        disk::remove_dir_all(&data).await.expect("a folder");
        owner.fail_to_sync().await;
        // Nor is another begun where all the others are gone.
        let topic_id = Uuid([2; 16]);
        let folder = "u-0".to_owned();
        let open = SegmentOp::Open { folder, topic_id };
        let other = LogId(ID.0 + 1);
        assert_eq!(owner.logs.segment(other, open), None);
        let Some(Completion::Opened(_, _, opened)) = owner.inbox.recv().await else {
            panic!("it opens, or does not");
        };
        assert_eq!(opened.map(|_| ()), Err(Fault::Io));
        assert!(!disk::exists(&data).await.expect("a path"));
    });
}

/// Its folder is still there.
#[test]
fn a_segment_behind_a_gap_is_renamed_and_not_deleted() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let end = owner.log.end();
        drop(owner);
        let (folder, name) = (data.join(FOLDER), SegmentId::new(end + 5).to_string());
        let bytes = batch(&[NewRecord::default()], Producer::NONE).placed(end + 5, 0);
        replace(&folder.join(&name), &bytes).await.expect("a file");
        assert_eq!(
            recovered(&data).await.expect("it opens").segments.end(),
            end
        );
        let names = super::rig::names(&folder).await;
        let kept = names
            .iter()
            .find(|kept| kept.starts_with("gap.") && kept.ends_with(&name));
        let kept = disk::read_file(&folder.join(kept.expect("it was renamed"))).await;
        assert_eq!(kept.expect("it is readable"), bytes);
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

#[test]
fn the_gap_of_a_power_loss_after_a_roll_is_an_incomplete_write() {
    use crate::storage::rolling;
    for is_committed in [false, true] {
        process::run(async move {
            let (data, mut owner) = Owner::begin().await;
            owner.store().await;
            let (folder, end) = (data.join(FOLDER), owner.log.end());
            drop(owner);
            rolling::mark(&folder, end + 5).await.unwrap();
            let bytes = batch(&[NewRecord::default()], Producer::NONE).placed(end + 5, 0);
            replace(&folder.join(SegmentId::new(end + 5).to_string()), &bytes)
                .await
                .unwrap();
            if is_committed {
                rolling::unmark(&folder, end + 5).await.unwrap();
            }
            assert_eq!(recovered(&data).await.unwrap().segments.end(), end);
            let names = super::rig::names(&folder).await;
            let has = |prefix| names.iter().any(|name| name.starts_with(prefix));
            let report = data.join(format!("{FOLDER}-rolled-back"));
            assert_eq!(
                [has("gap."), disk::exists(&report).await.unwrap()],
                [is_committed; 2]
            );
            assert!(!has("highwater.rolling"));
            disk::remove_dir_all(&data).await.unwrap();
        });
    }
}

#[test]
fn later_segments_survive_a_backup_that_was_copied_over_them() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let (folder, end) = (data.join(FOLDER), owner.log.end());
        drop(owner);
        recovered(&data).await.expect("it opens");
        let at = |offset| batch(&[NewRecord::default()], Producer::NONE).placed(offset, 0);
        let path = |base| folder.join(SegmentId::new(base).to_string());
        // The backup of a running node ends within a batch.
        let first = disk::read_file(&path(0)).await.unwrap();
        replace(&path(0), &[&first[..], &at(end)[..20]].concat())
            .await
            .unwrap();
        replace(&path(end + 5), &at(end + 5)).await.unwrap();
        assert_eq!(recovered(&data).await.unwrap().segments.end(), end);
        let names = super::rig::names(&folder).await;
        assert_eq!(
            names.iter().filter(|name| name.starts_with("gap.")).count(),
            1
        );
        disk::remove_dir_all(&data).await.unwrap();
    });
}

#[test]
fn a_log_whose_file_was_deleted_stores_nothing() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        lose_file(&data).await;
        owner.fail_to_sync().await;
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

/// This node may be known to have all that was in it.
#[test]
fn a_log_whose_folder_is_gone_is_begun_anew_only_when_that_is_asked_for() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        drop(owner);
        disk::remove_dir_all(&data.join(FOLDER))
            .await
            .expect("a folder");
        let (mut logs, mut inbox) = logs_in(&data);
        let topic_id = Uuid([1; 16]);
        let folder = || FOLDER.to_owned();
        let mut ends = async |op| {
            assert_eq!(logs.segment(ID, op), None);
            let Some(Completion::Opened(_, _, opened)) = inbox.recv().await else {
                panic!("it opens, or does not");
            };
            opened.map(|opened| opened.recovered.segments.end())
        };
        let open = || SegmentOp::Open {
            folder: folder(),
            topic_id,
        };
        for _ in 0..2 {
            assert!(matches!(ends(open()).await, Err(Fault::Damaged { .. })));
        }
        let refill = SegmentOp::Refill {
            folder: folder(),
            topic_id,
            overruled: false,
        };
        assert_eq!(ends(refill).await, Ok(0));
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

/// Such as on a full disk, after an upgrade from a version that noted nothing.
#[test]
fn a_log_opens_though_it_cannot_be_noted_that_it_is_here() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let end = owner.log.end();
        drop(owner);
        let notes = data.join("highwater.held");
        disk::remove_dir_all(&notes).await.expect("a folder");
        disk::File::open(&notes, disk::Open::Create)
            .await
            .expect("a file in its place");
        assert_eq!(Owner::open(&data, Arc::default()).await.log.end(), end);
        disk::remove_dir_all(&data).await.expect("a folder");
    });
}

async fn begin_without_fsync() -> (PathBuf, Owner) {
    let data = temporary();
    disk::create_dir_all(&data).await.expect("a directory");
    let options = Options {
        flush: FlushPolicy::Os,
        ..options(&data)
    };
    (
        data,
        Owner::open_with(options, FOLDER, TOPIC, Arc::default()).await,
    )
}

/// Nothing is deleted before it is on stable storage, nor compacted.
#[cfg(simulated)]
#[test]
fn what_is_left_to_the_operating_system_is_synced_before_long() {
    process::run(async {
        let (data, mut owner) = begin_without_fsync().await;
        owner.append().await;
        owner.write().await;
        assert!(owner.logs.is_idle(), "nobody waits for that");
        let due = owner.inbox.recv().await;
        assert!(matches!(due, Some(Completion::FlushDue)));
        owner.logs.complete(Completion::FlushDue);
        owner.logs.flush(false);
        let event = owner.inbox.recv().await.expect("a sync ends");
        owner.take(event).await;
        assert_eq!(owner.log.flushed(), owner.log.end());
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// On a full disk the last file that goes is made the one in which the log goes on. With the room that there is then, records may come.
#[test]
fn what_comes_while_room_is_made_stays() {
    process::run(async {
        for pause in 0..60 {
            let (data, mut owner) = Owner::begin().await;
            owner.store().await;
            owner.log.seal();
            let (start, gone) = (owner.log.end(), owner.log.begin_at(owner.log.end()));
            let clearing = checkpoint::Waiting {
                bytes: recovery::checkpoint(&owner.log),
                gone,
                in_use: owner.logs.hold(ID).expect("it is open"),
                waiters: Vec::new(),
            };
            let folder = data.join(FOLDER);
            let comes = async {
                crate::io::clock::sleep(std::time::Duration::from_micros(50 * pause)).await;
                owner.store().await;
            };
            let (cleared, ()) = tokio::join!(clearing.make_room(&folder), comes);
            cleared.expect("there is a file to make room with");
            drop(clearing);
            let found = Owner::open(&data, Arc::default()).await;
            assert_eq!(
                (found.log.start(), found.log.end()),
                (start, owner.log.end())
            );
            disk::remove_dir_all(&data).await.expect("a folder");
        }
    });
}

#[test]
fn a_log_that_is_cut_comes_back_as_its_owner_knows_it() {
    process::run(async {
        let data = temporary();
        disk::create_dir_all(&data).await.expect("a folder");
        let known = Arc::new(Mutex::new(Known::default()));
        for life in 1..=3 {
            let mut owner = Owner::open(&data, Arc::clone(&known)).await;
            owner.check().await;
            owner.epoch = 1000 * life;
            owner.set_seed(life as u64);
            for _ in 0..200 {
                owner.step().await;
            }
            owner.write().await;
            owner.end_background_work().await;
        }
        let owner = Owner::open(&data, Arc::clone(&known)).await;
        owner.check().await;
        assert!(owner.known().cuts > 10, "{}", owner.known().cuts);
        let compactions = owner.known().compactions;
        assert!(compactions > 5, "{compactions}");
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// What comes while a sync is under way may have missed it.
#[test]
fn a_sync_counts_for_what_was_written_before_it() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.append().await;
        owner.write().await;
        let before = owner.log.end();
        owner.append().await;
        owner.write().await;
        for end in [before, owner.log.end()] {
            let event = owner.inbox.recv().await.expect("a sync ends");
            owner.take(event).await;
            assert_eq!(owner.log.flushed(), end);
            owner.logs.flush(false);
        }
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_cut_waits_for_who_uses_the_files() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.append().await;
        owner.append().await;
        owner.write().await;
        let reads = owner.logs.hold(ID);
        assert!(reads.is_some());
        owner.logs.truncate(ID, Cut::To(0));
        assert!(owner.logs.hold(ID).is_none());
        crate::io::clock::sleep(std::time::Duration::from_millis(50)).await;
        let early = std::iter::from_fn(|| owner.inbox.try_recv().ok());
        let early: Vec<_> = early.collect();
        assert!(
            !early
                .iter()
                .any(|event| matches!(event, Completion::Opened(..)))
        );
        drop(reads);
        assert_eq!(owner.opened().await.segments.end(), 0);
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_note_of_what_is_committed_goes_with_the_batch_that_is_cut() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        let records = vec![NewRecord::default(); 3];
        owner.take_in(batch(&records, Producer::NONE)).await;
        owner.sync().await;
        assert_eq!(owner.logs.segment(ID, SegmentOp::Mark(1)), None);
        owner.logs.flush(true);
        owner.rest().await;
        owner.logs.truncate(ID, Cut::To(2));
        assert_eq!(owner.opened().await.segments.end(), 0);
        assert_eq!(Owner::open(&data, Arc::default()).await.log.end(), 0);
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// A log loses its last batch: is it refused by who opens it again? `committed`: the batch was noted as such.
async fn loses_its_tail(committed: bool) -> bool {
    let (data, mut owner) = Owner::begin().await;
    for _ in 0..2 {
        owner.append().await;
        owner.write().await;
        let event = owner.inbox.recv().await.expect("a sync ends");
        owner.take(event).await;
        if committed || owner.known().batches.len() == 1 {
            owner.mark().await;
        }
    }
    owner.logs.flush(true);
    while !owner.logs.is_idle() {
        owner.logs.checkpoints_idle().notified().await;
    }
    let path = data.join(FOLDER).join(SegmentId::new(0).to_string());
    let file = File::open(&path, Open::Write).await.expect("a segment");
    let len = file.len().expect("its length");
    file.set_len(len - 1).await.expect("one byte less");
    drop(owner);

    let opened = recovered(&data).await;
    let _ = disk::remove_dir_all(&data).await;
    match opened {
        Ok(opened) => {
            assert!(opened.committed > 0, "the first batch was noted");
            false
        }
        Err(Fault::Damaged { segment: 0, .. }) => true,
        Err(other) => panic!("{other:?}"),
    }
}

#[test]
fn a_log_that_lost_what_was_committed_is_refused() {
    process::run(async {
        assert!(!loses_its_tail(false).await, "a torn tail is cut");
        assert!(loses_its_tail(true).await, "damage is not");
    });
}

#[test]
fn files_go_though_their_checkpoint_failed() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.fill().await;
        let folder = data.join(FOLDER);
        let in_the_way = folder.join("highwater.new");
        let gone = owner.log.begin_at(owner.log.flushed());
        assert!(!gone.is_empty());
        for works in [false, true] {
            let checkpoint = recovery::checkpoint(&owner.log);
            let op = if works {
                disk::remove_dir_all(&in_the_way)
                    .await
                    .expect("it is there");
                SegmentOp::Checkpoint(checkpoint)
            } else {
                disk::create_dir_all(&in_the_way).await.expect("a folder");
                let gone = gone.clone();
                SegmentOp::Trim { checkpoint, gone }
            };
            assert_eq!(owner.logs.segment(ID, op), None);
            owner.rest().await;
            for segment in &gone {
                let path = folder.join(segment.to_string());
                let there = disk::exists(&path).await.expect("a folder");
                assert_eq!(there, !works, "{segment}");
            }
        }
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// A deleted file takes its room on the disk as long as it is open.
#[test]
fn files_of_deleted_segments_are_closed() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.fill().await;
        owner.log.seal();
        let gone = owner.log.begin_at(owner.log.end());
        let newest = *gone.last().expect("there is one");
        assert!(owner.logs.files.contains((ID, newest)));
        let checkpoint = recovery::checkpoint(&owner.log);
        let trim = SegmentOp::Trim { checkpoint, gone };
        assert_eq!(owner.logs.segment(ID, trim), None);
        assert!(!owner.logs.files.contains((ID, newest)));
        owner.rest().await;
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_start_clears_away_what_no_compaction_goes_on_with() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        drop(owner);
        for end in [compact::UNFINISHED, ".new", highwater_core::TXN_INDEX] {
            put(&data.join(FOLDER).join(format!("0{end}")), b"left").await;
        }
        Owner::open(&data, Arc::default()).await.check_files().await;
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// Such as one that lost its checkpoint on a full disk. Topics are created meanwhile, and files of others are to go.
#[test]
fn a_log_that_is_read_as_a_whole_holds_up_no_other() {
    process::run(async {
        let (data, owner) = Owner::begin().await;
        drop(owner);
        let record = NewRecord {
            value: Some(vec![1; 64 << 10].into()),
            ..NewRecord::default()
        };
        let large = highwater_core::records::build::batch(&[record], Producer::NONE);
        let path = data.join(FOLDER).join(SegmentId::new(0).to_string());
        let file = File::open(&path, Open::Create).await.expect("a segment");
        for number in 0..1000 {
            let at = number * u64::from(large.len());
            let bytes = large.placed(number as Offset, 0);
            file.write_at(at, &[IoSlice::new(&bytes)])
                .await
                .expect("room");
        }
        let (mut logs, mut inbox) = logs_in(&data);
        begin_opening(&mut logs).await;
        let began = clock::mono();
        let open = SegmentOp::Open {
            folder: "u-0".to_owned(),
            topic_id: Uuid([2; 16]),
        };
        let other = LogId(ID.0 + 1);
        assert_eq!(logs.segment(other, open), None);
        let mut took = BTreeMap::new();
        while took.len() < 2 {
            match inbox.recv().await {
                Some(Completion::Opened(id, _, opened)) => {
                    assert!(opened.is_ok());
                    took.insert(id, clock::mono() - began);
                }
                other => panic!("they open: {other:?}"),
            }
        }
        let _ = disk::remove_dir_all(&data).await;
        assert!(took[&other] < took[&ID] / 4, "{took:?}");
    });
}

#[test]
fn a_log_whose_sync_fails_while_it_is_cut_stays_out_of_use() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        lose_file(&data).await;
        owner.append().await;
        owner.write().await;
        owner.logs.truncate(ID, Cut::To(0));
        let Some(Completion::FlushDone(done)) = owner.inbox.recv().await else {
            panic!("the cut waits for the sync");
        };
        assert_eq!(
            owner.logs.flush_done(done),
            [(ID, LogEvent::Failed(Fault::Io))]
        );
        assert!(!owner.logs.close(ID), "the core is told once");
        let Some(Completion::Opened(ID, ticket, opened)) = owner.inbox.recv().await else {
            panic!("the cut ends");
        };
        assert_eq!(owner.logs.opened(ID, &ticket, opened), None);
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn what_is_left_to_the_operating_system_is_synced_for_who_waits_and_at_a_stop() {
    process::run(async {
        let (data, mut owner) = begin_without_fsync().await;
        for (is_written, stops) in [(false, false), (true, false), (true, true)] {
            owner.append().await;
            if is_written {
                owner.write().await;
            }
            if stops {
                owner.logs.flush(true);
            } else {
                owner.logs.segment(ID, SegmentOp::Hurry);
            }
            owner.write().await;
            assert!(!owner.logs.is_idle());
            owner.sync().await;
            assert_eq!(owner.log.flushed(), owner.log.end());
        }
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_note_of_what_is_committed_outlives_starts_and_a_torn_one_is_none() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        owner.mark().await;
        owner.rest().await;
        let committed = async || recovered(&data).await.expect("it opens").committed;
        for _ in 0..2 {
            assert_eq!(committed().await, owner.log.end());
        }
        for len in [0, 3, 12] {
            put(
                &data.join(FOLDER).join("highwater.committed"),
                &vec![1; len],
            )
            .await;
            assert_eq!(committed().await, 0);
        }
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_checkpoint_has_nothing_of_a_longer_one_that_was_cut_short() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        put(&data.join(FOLDER).join("highwater.new"), &[1; 1000]).await;
        owner.checkpoint().await;
        owner.rest().await;
        assert_eq!(
            recovered(&data).await.expect("it opens").covered,
            owner.log.end()
        );
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// A segment that is begun later may have the name of one that went.
#[test]
fn a_cut_closes_the_files() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        owner.logs.truncate(ID, Cut::To(0));
        owner.opened().await;
        assert_eq!(owner.logs.files.len(), 0);
        assert!(owner.logs.close(ID), "it is open again");
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_log_is_found_in_a_directory_of_any_name() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        let end = owner.log.end();
        drop(owner);
        let mark = data.join(FOLDER).join(checkpoint::MARK);
        checkpoint::write_checked(&mark, Open::Create, &end.to_be_bytes())
            .await
            .unwrap();
        disk::create_dir_all(&data.join("at-12:00")).await.unwrap();
        disk::rename(&data.join(FOLDER), &data.join("at-12:00/old"))
            .await
            .unwrap();
        let mut found = Vec::new();
        quarantined::read_copies(&data, "at-12:00", &mut found).await;
        let found = Vec::from_iter(found.iter().map(|(_, log)| {
            (
                &*log.name,
                log.log.as_ref().unwrap().committed.unwrap().offset,
            )
        }));
        assert_eq!(found, [("at-12?00/old", end - 1)]);
        disk::remove_dir_all(&data).await.unwrap();
    });
}

#[test]
fn a_damaged_copy_is_described_with_the_leader_epochs_of_its_checkpoint() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.store().await;
        owner.checkpoint().await;
        owner.rest().await;
        let epoch = owner.log.last_epoch();
        drop(owner);
        let path = data.join(FOLDER).join("00000000000000000000.log");
        let mut segment = disk::read_file(&path).await.unwrap().to_vec();
        // The lowest byte of the only batch's leader epoch.
        segment[15] ^= 0xff;
        put(&path, &segment).await;
        let name = format!("{FOLDER}-damaged");
        disk::rename(&data.join(FOLDER), &data.join(&name))
            .await
            .unwrap();
        let log = quarantined::read(&data, &name).await.log.unwrap();
        assert_eq!(log.last.map(|last| last.epoch), epoch);
        disk::remove_dir_all(&data).await.unwrap();
    });
}
