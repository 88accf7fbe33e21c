//! Logs that are short of room on their disk, or of descriptors.

use highwater_core::api::Origin;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::{ErrorCode, Lack, ReadId};
use highwater_io_sim::fault::{self, DiskKnobs};

use super::fetch::fetch;
use super::rig::{FOLDER, ID, KEY_BYTES, Owner, fetch_of, lose_file, names, refill, removal};
use super::*;
use crate::network::fetch_files::Files;
use crate::network::response_budget::ResponseBudget;
use crate::runtime::time::within;

const MB: u64 = 1 << 20;

/// What records leave free.
const KEPT: u64 = 64 * MB;

const NO_ROOM: [(LogId, LogEvent); 1] = [(ID, LogEvent::Unwritten(Lack::Room))];

fn free(bytes: u64) {
    ail(|disk| disk.free = Some(bytes));
}

/// Appends a record of so many bytes.
async fn append(owner: &mut Owner, len: u64) {
    let record = NewRecord {
        value: Some(vec![1; len as usize].into()),
        ..NewRecord::default()
    };
    owner.take_in(batch(&[record], Producer::NONE)).await;
}

/// Whether the shard is told within seconds that what was lacking may be there.
async fn is_writable(owner: &mut Owner) -> bool {
    let told = async { Ok(owner.inbox.recv().await) };
    let told = within(Duration::from_secs(5), told).await;
    matches!(told, Ok(Some(Completion::Writable)))
}

#[test]
fn writes_in_flight_do_not_get_the_same_free_space() {
    on_disks(1, async |_, data| {
        free(KEPT + MB);
        let mut room = free_space::FreeSpace::new(data);
        let mut take = async || room.take([MB].into_iter(), false).await;
        let first = take().await.expect("space for one");
        assert!(take().await.is_err());
        drop(first);
        assert!(take().await.is_ok());
    });
}

#[test]
fn records_leave_room_to_what_may_make_some_and_that_leaves_room_too() {
    for (room, urgent, taken) in [
        (KEPT + MB, false, true),
        (KEPT, false, false),
        (KEPT - MB, true, true),
        (KEPT / 2, true, false),
    ] {
        on_disks(1, async |_, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            free(room);
            owner.urgent = urgent;
            owner.append().await;
            assert_eq!(owner.logs.write().await != NO_ROOM, taken, "{room}");
        });
    }
}

#[test]
fn a_disk_that_others_fill_is_noticed_before_records_take_what_is_kept() {
    for before in [KEPT + 8 * MB, 1 << 40] {
        on_disks(1, async |_, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            free(before);
            owner.store().await;
            free(KEPT);
            append(&mut owner, (before - KEPT).min(KEPT) / 2).await;
            assert_eq!(owner.logs.write().await, NO_ROOM);
        });
    }
}

#[test]
fn a_batch_that_takes_most_of_the_room_for_records_is_taken() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        free(KEPT + MB);
        append(&mut owner, MB / 4 * 3).await;
        owner.sync().await;
    });
}

#[test]
fn records_are_asked_for_again_once_those_that_were_refused_can_be_written() {
    for (len, wanted) in [(1, MB), (3 * MB, 3 * MB + 100)] {
        on_disks(1, async |_, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            let before = names(data).await;
            free(KEPT);
            append(&mut owner, len).await;
            assert_eq!(owner.logs.write().await, NO_ROOM);
            free(KEPT + wanted - 100);
            assert!(!is_writable(&mut owner).await);
            ail(|disk| disk.no_descriptors = true);
            assert!(!is_writable(&mut owner).await);
            ail(|disk| disk.write_fail_per_million = 1_000_000);
            assert!(!is_writable(&mut owner).await);
            free(KEPT + wanted);
            assert!(is_writable(&mut owner).await);
            assert!(!is_writable(&mut owner).await, "once is enough");
            assert!(owner.logs.directory.resume() == [ID].into());
            assert_eq!(names(data).await, before);
        });
    }
}

#[test]
fn a_compaction_that_would_take_the_last_room_leaves_nothing_and_is_done_later() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.fill().await;
        for (room, is_done) in [(KEPT / 2 - 1, false), (KEPT / 2, true)] {
            free(room);
            owner.compact().await;
            assert_eq!(owner.has_compacted().await, is_done);
            owner.check_files().await;
            owner.check().await;
        }
    });
}

#[test]
fn a_compaction_whose_syncs_fail_from_any_moment_on_leaves_no_file() {
    for moment in 0..12 {
        on_disks(2, async |_, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            owner.fill().await;
            owner.compact().await;
            clock::sleep(Duration::from_millis(moment)).await;
            ail(|disk| disk.sync_fail_per_million = 1_000_000);
            owner.has_compacted().await;
            heal();
            owner.checkpoint().await;
            owner.rest().await;
            owner.check_files().await;
            owner.check().await;
        });
    }
}

/// All that a log has is deleted on a full disk, which ails so as well from each moment of that on.
fn is_emptied_though(how: fn(&mut DiskKnobs)) {
    for moment in 0..10 {
        on_disks(2, async |id, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            owner.fill().await;
            let end = owner.end();
            ail(|disk| disk.full = true);
            owner.log.seal();
            owner.trim(end).await;
            clock::sleep(Duration::from_millis(moment)).await;
            ail(|disk| {
                disk.full = true;
                how(disk);
            });
            owner.rest().await;
            ail(|disk| disk.full = true);
            owner.checkpoint().await;
            owner.rest().await;
            let files = disk::list(&data.join(FOLDER)).await.expect("a folder");
            let segments = files.iter().filter(|file| file.name.starts_with('0'));
            assert_eq!(segments.map(|file| file.len).sum::<u64>(), 0, "{files:?}");
            fault::lose_unsynced(id);
            heal();
            assert_eq!(Owner::open(data, Arc::default()).await.end(), end);
        });
    }
}

#[test]
fn the_last_file_of_a_log_gives_its_room_back_though_an_attempt_has_failed() {
    is_emptied_though(|disk| disk.sync_fail_per_million = 1_000_000);
    is_emptied_though(|disk| disk.no_descriptors = true);
}

#[test]
fn a_file_that_could_not_be_emptied_does_not_block_the_next_segment() {
    for operation in 0..40 {
        on_disks(1, async |node, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            owner.fill().await;
            ail(|disk| disk.full = true);
            fault::fail_once(node, fault::DiskError::Io, operation);
            owner.delete_all().await;
            // Uses up the fault, if the deletion has not.
            for _ in 0..=operation {
                let _ = disk::sync_dir(data).await;
            }
            heal();
            owner.store().await;
        });
    }
}

/// Asks for the files of a fetch from these segments of the log: those that are lent, and what each row says.
fn lend(owner: &Owner, segments: &[usize], room: &ResponseBudget) -> (Files, Vec<i16>) {
    let bases: Vec<Offset> = owner.log.segments.iter().map(|one| one.base).collect();
    let plan = |&at: &usize| owner.log.plan(ID, bases[at], owner.end(), 1);
    let mut reply = fetch_of(segments.iter().filter_map(plan).collect());
    let lent = Files::pin(&owner.logs, &mut reply, Origin::Client, room);
    let files = lent.expect("the log is in use");
    assert_eq!(reply.plans.len(), files.segments.len());
    let rows = reply.response.responses[0].partitions.iter();
    (files, rows.map(|row| row.error_code).collect())
}

#[test]
fn a_fetch_gets_half_of_the_files_that_are_left_and_those_that_others_read() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.fill().await;
        let storage = ErrorCode::KafkaStorageError.code();
        // Two of them are for clients.
        let room = ResponseBudget::new(1, 3);
        let (first, told) = lend(&owner, &[0, 1, 2], &room);
        assert_eq!((first.segments.len(), told), (1, vec![0, 0, 0]));
        let (second, told) = lend(&owner, &[0, 1, 2], &room);
        assert_eq!((second.segments.len(), told), (2, vec![0, 0, 0]));
        let (third, told) = lend(&owner, &[2, 1], &room);
        assert_eq!((third.segments.len(), told), (1, vec![storage, 0]));
        drop((first, second, third));
        ail(|disk| disk.no_descriptors = true);
        let error_code = async |owner: &Owner, at: usize| {
            let base = owner.log.segments.iter().nth(at).expect("a segment").base;
            let plan = owner.log.plan(ID, base, owner.end(), 1).expect("records");
            fetch(owner, plan).await.error_code
        };
        assert_eq!(error_code(&owner, 2).await, storage);
        assert!(owner.inbox.try_recv().is_err(), "that is no damage");
        heal();
        assert_eq!(error_code(&owner, 2).await, 0);
        lose_file(data).await;
        assert_eq!(error_code(&owner, 0).await, storage);
    });
}

#[test]
fn files_that_were_used_last_stay_open_and_half_of_them_go_for_want_of_descriptors() {
    on_disks(1, async |_, data| {
        let key = |number: u32| (LogId(number / 10), SegmentId::new(number.into()));
        let log = table::OpenLog::new(ID, data.into());
        let open =
            async |files: &OpenFiles, number| files.get(key(number), &log).create().await.is_ok();
        let kept = |files: &OpenFiles| -> Vec<u32> {
            (0..30).filter(|n| files.contains(key(*n))).collect()
        };
        let files = OpenFiles::new(4);
        for number in [0, 1, 10, 11] {
            assert!(open(&files, number).await);
        }
        files.get(key(0), &log);
        assert!(open(&files, 20).await);
        assert_eq!(kept(&files), [0, 10, 11, 20]);
        files.close(LogId(1));
        assert_eq!(kept(&files), [0, 20]);
        files.forget(LogId(2), &[key(20).1]);
        assert_eq!(kept(&files), [0]);
        for number in [1, 10, 20] {
            assert!(open(&files, number).await);
        }
        files.close(LogId(1));
        files.forget(LogId(2), &[key(20).1]);
        for number in [2, 3] {
            assert!(open(&files, number).await);
        }
        assert_eq!(kept(&files), [0, 1, 2, 3]);
        ail(|disk| disk.full = true);
        assert!(!open(&files, 4).await);
        assert_eq!(files.len(), 4);
        ail(|disk| disk.no_descriptors = true);
        assert!(!open(&files, 4).await);
        assert_eq!(kept(&files), [3, 4]);
    });
}

/// Its folder is waited for, to be cut or removed.
#[test]
fn a_compaction_ends_with_the_use_of_its_log() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.fill().await;
        owner.compact().await;
        owner.logs.close(ID);
        assert!(!owner.has_compacted().await);
        owner.check_files().await;
    });
}

#[test]
fn a_log_stays_as_it_is_if_there_is_no_room_for_the_keys_of_one_batch() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        let record = |key: usize| NewRecord {
            key: Some(key.to_string().into()),
            ..NewRecord::default()
        };
        let records: Vec<_> = (0..KEY_BYTES).map(record).collect();
        owner.take_in(batch(&records, Producer::NONE)).await;
        owner.sync().await;
        owner.fill().await;
        owner.compact().await;
        assert!(!owner.has_compacted().await);
        owner.check().await;
    });
}

/// Its records would stay for good, as those of a stray. Descriptors may run out between any two steps.
#[test]
fn a_deleted_topics_folder_goes_once_there_are_descriptors() {
    for after_ms in 0..30 {
        on_disks(1, async |_, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            owner.store().await;
            ail(|disk| (disk.delay_per_million, disk.delay_ms) = (1_000_000, 2..3));
            assert_eq!(owner.logs.segment(ID, removal(FOLDER)), None);
            clock::sleep(Duration::from_millis(after_ms)).await;
            ail(|disk| disk.no_descriptors = true);
            clock::sleep(Duration::from_secs(5)).await;
            heal();
            clock::sleep(Duration::from_secs(5)).await;
            assert_eq!(names(data).await, [HELD.to_owned()].into(), "{after_ms}");
        });
    }
}

#[test]
fn a_directory_is_quarantined_once_there_are_descriptors() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.store().await;
        ail(|disk| disk.no_descriptors = true);
        owner.logs.quarantine(ID, FOLDER.to_owned());
        clock::sleep(Duration::from_secs(5)).await;
        heal();
        clock::sleep(Duration::from_secs(5)).await;
        let names = names(data).await;
        let is_quarantined = names.iter().any(|name| name.ends_with("-stray"));
        assert!(is_quarantined && !names.contains(FOLDER), "{names:?}");
    });
}

/// Only what is lacking is waited for: the next topic of that name would never be opened.
#[test]
fn a_removal_that_the_device_refuses_is_given_up() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.store().await;
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        assert_eq!(owner.logs.segment(ID, removal(FOLDER)), None);
        let mut next = owner.logs.opener.turn(Path::new(FOLDER));
        let comes = within(Duration::from_secs(5), async {
            next.come().await;
            Ok(())
        });
        comes.await.expect("the name is free");
    });
}

#[test]
fn a_log_that_is_begun_anew_waits_for_room_until_its_topic_is_deleted() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        ail(|disk| disk.full = true);
        owner.logs.segment(ID, refill(false));
        let Some(Completion::NotOpened(ID, error)) = owner.inbox.recv().await else {
            panic!("it goes on trying");
        };
        owner.logs.segment(ID, removal(FOLDER));
        assert_eq!(owner.logs.not_opened(ID, &error), None);
        let Some(Completion::Opened(ID, ticket, opened)) = owner.inbox.recv().await else {
            panic!("it gives up, and the removal makes room");
        };
        assert_eq!(owner.logs.opened(ID, &ticket, opened), None);
    });
}

#[test]
fn want_of_descriptors_is_no_damage_and_a_read_comes_again() {
    on_disks(1, async |_, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.fill().await;
        ail(|disk| disk.no_descriptors = true);
        assert!(!is_rotten(&mut owner).await);
        let plan = owner.log.plan(ID, 0, 10, 1).expect("there is something");
        owner.logs.read(ReadId(1), plan, Default::default());
        let Some(Completion::ReadAgain(read, plan)) = owner.inbox.recv().await else {
            panic!("somebody waits for it");
        };
        ail(|disk| disk.read_fail_per_million = 1_000_000);
        owner.logs.read(read, plan, Default::default());
        let told = owner.inbox.recv().await;
        assert!(matches!(
            told,
            Some(Completion::Log(ID, LogEvent::Failed(Fault::Io)))
        ));
        let end = owner.inbox.recv().await;
        assert!(matches!(end, Some(Completion::Read(ReadId(1), bytes)) if bytes.is_empty()));
        heal();
        lose_file(data).await;
        assert!(is_rotten(&mut owner).await);
    });
}

/// What a scrub says of the first segment.
async fn is_rotten(owner: &mut Owner) -> bool {
    let scrub = owner.log.scrub(0, owner.end()).expect("there is something");
    assert_eq!(owner.logs.scrub(ID, scrub), None);
    let told = owner.inbox.recv().await;
    matches!(told, Some(Completion::Log(ID, LogEvent::Rotten { .. })))
}
