//! Power cuts at any moment, also in the middle of a cut: the log opens, and is what it was before or after.

use std::sync::Mutex;

use highwater_core::{Cut, Lack, recovery};
use highwater_io_sim::fault::{self, DiskKnobs};
use madsim::rand::{Rng, thread_rng};
use madsim::runtime::{Handle, Runtime};

use super::rig::{FOLDER, ID, Known, Owner, TOPIC, begin_opening, logs_in, names, options};
use super::*;

const SEEDS: u64 = 90;
const LIVES: u32 = 6;

#[test]
fn a_crash_at_any_moment_leaves_a_log_that_its_owner_knows() {
    let (mut cuts, mut compactions) = (0, 0);
    for seed in 0..SEEDS {
        let mut config = madsim::Config::default();
        config.net.packet_loss_rate = 0.0;
        let known = Runtime::with_seed_and_config(seed, config).block_on(world(seed));
        cuts += known.cuts;
        compactions += known.compactions;
    }
    assert!(cuts > 300, "only {cuts} cuts were tried");
    assert!(
        compactions > 100,
        "only {compactions} compactions were tried"
    );
}

/// A machine that loses its power a few times. Returns what the log's owner knew then.
async fn world(seed: u64) -> Known {
    let known = Arc::new(Mutex::new(Known::default()));
    let checked = Arc::new(Mutex::new(0));
    let life = {
        let (known, checked) = (Arc::clone(&known), Arc::clone(&checked));
        move || live(seed, Arc::clone(&known), Arc::clone(&checked))
    };
    let machine = Handle::current()
        .create_node()
        .name("disk")
        .init(life)
        .build();
    fault::set_disk(
        machine.id(),
        DiskKnobs {
            sync_ms: 1..12,
            ..DiskKnobs::default()
        },
    );
    for _ in 0..LIVES {
        let rest = thread_rng().gen_range(20..600);
        clock::sleep(Duration::from_millis(rest)).await;
        fault::crash(machine.id());
        fault::restart(machine.id());
    }
    clock::sleep(Duration::from_secs(5)).await;
    assert!(*checked.lock().expect("nobody panicked") > 1, "seed {seed}");
    let known = known.lock().expect("nobody panicked").clone();
    fault::finish().await;
    known
}

async fn live(seed: u64, known: Arc<Mutex<Known>>, checked: Arc<Mutex<u32>>) {
    let data = data_folder().await;
    let options = Options {
        io_threads: 2 * (seed as usize % 2),
        ..options(data)
    };
    let mut owner = Owner::open_with(options, FOLDER, TOPIC, Arc::clone(&known)).await;
    owner.check().await;
    // What the crash took is gone for good, and what it left is on stable storage now.
    owner.adopt();
    let life = {
        let mut checked = checked.lock().expect("nobody panicked");
        *checked += 1;
        *checked
    };
    owner.epoch = life as i32 * 1000;
    owner.set_seed(seed << 8 | u64::from(life));
    // No journal, one whose files are reused all the time, and one that never fills.
    owner
        .logs
        .start_journal([0, 1 << 10, 64 << 10][seed as usize % 3]);
    loop {
        owner.step().await;
    }
}

/// A sync does nothing for what an earlier one failed on: what a start reads is told to others, and must survive a power cut.
#[test]
fn what_is_read_at_a_start_is_stored_though_its_sync_had_failed() {
    on_disks(1, async |id, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        owner.fail_to_sync().await;
        heal();
        let end = Owner::open(data, Arc::default()).await.end();
        assert!(end > 0, "it was written");
        fault::lose_unsynced(id);
        assert_eq!(Owner::open(data, Arc::default()).await.end(), end);
    });
}

/// All that a log had is deleted, on a full disk, and then the power goes: nobody may take the log for a new one.
#[test]
fn a_log_of_which_nothing_is_left_goes_on_where_it_was() {
    on_disks(1, async |id, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.fill().await;
        let end = owner.end();
        ail(|disk| disk.full = true);
        owner.delete_all().await;
        fault::lose_unsynced(id);
        heal();
        let owner = Owner::open(data, Arc::default()).await;
        assert_eq!((owner.start(), owner.end()), (end, end));
    });
}

/// The core is told once that a log cannot be opened for now, and others need not wait for it. It opens by itself.
#[test]
fn a_log_that_finds_no_room_opens_once_there_is_some() {
    on_disks(1, async |_, data| {
        let (mut logs, mut inbox) = logs_in(data);
        ail(|disk| disk.full = true);
        begin_opening(&mut logs).await;
        let mut told = Vec::new();
        for _ in 0..3 {
            let Some(Completion::NotOpened(ID, error)) = inbox.recv().await else {
                panic!("it goes on trying");
            };
            told.extend(logs.not_opened(ID, &error));
        }
        assert_eq!(told, [LogEvent::Unwritten(Lack::Room)]);
        heal();
        let (mut is_open, mut is_writable) = (false, false);
        while !(is_open && is_writable) {
            match inbox.recv().await.expect("the logs live") {
                Completion::Opened(ID, ticket, opened) => {
                    is_open = logs.opened(ID, &ticket, opened).is_some()
                }
                Completion::Writable => is_writable = logs.directory.resume() == [ID].into(),
                event => panic!("there is room: {event:?}"),
            }
        }
    });
}

/// Cuts the power at each moment of some work on a log of several segments, and at its end. The log must open, and leave no file over.
/// `judge` is told where it ended before, where it begins and ends now, and whether the work was done.
fn cut_short<W>(work: fn(Owner) -> W, judge: fn(Offset, (Offset, Offset), bool))
where
    W: Future<Output = ()> + Send + 'static,
{
    let open = || async { Owner::open(data_folder().await, Arc::default()).await };
    on_disks(4, async |_, _| {
        for moment in 0.. {
            let machine = Handle::current().create_node().build();
            let id = machine.id();
            let filled = machine.spawn(async move {
                let mut owner = open().await;
                for _ in 0..10 {
                    owner.store().await;
                }
                owner.checkpoint().await;
                owner.mark().await;
                owner.rest().await;
                owner
            });
            let owner = filled.await.expect("it stays up");
            let end = owner.end();
            let work = machine.spawn(work(owner));
            clock::sleep(Duration::from_millis(moment)).await;
            let done = work.is_finished();
            fault::crash(id);
            fault::restart(id);
            let machine = Handle::current().get_node(id).expect("it is there");
            let judged = machine.spawn(async move {
                let found = open().await;
                judge(end, (found.start(), found.end()), done);
                found.check_files().await;
                let report = data_folder().await.join(format!("{FOLDER}-rolled-back"));
                assert!(!disk::exists(&report).await.unwrap(), "after {moment} ms");
            });
            judged.await.expect("it stays up");
            if done {
                break;
            }
        }
    });
}

/// Stores a log start offset inside the second segment, and then deletes the first three segments on a full disk.
async fn delete_twice_and_fill_disk(owner: &mut Owner) -> (Offset, Offset) {
    while owner.log.segments.iter().count() < 5 {
        owner.store().await;
    }
    let bases = Vec::from_iter(owner.log.segments.iter().map(|segment| segment.base));
    let (stored, requested) = (bases[1] + 1, bases[3] + 1);
    owner.trim(stored).await;
    owner.rest().await;
    ail(|disk| disk.full = true);
    owner.trim(requested).await;
    (stored, requested)
}

#[test]
fn deleted_records_stay_deleted_when_a_full_disk_takes_the_checkpoint() {
    on_disks(4, async |_, _| {
        for moment in 0.. {
            let machine = Handle::current().create_node().build();
            let id = machine.id();
            let deleting = machine.spawn(async move {
                let mut owner = Owner::open(data_folder().await, Arc::default()).await;
                let starts = delete_twice_and_fill_disk(&mut owner).await;
                (owner, starts)
            });
            let (owner, (stored, requested)) = deleting.await.expect("it stays up");
            let end = owner.end();
            let work = machine.spawn(async move { owner.rest().await });
            clock::sleep(Duration::from_millis(moment)).await;
            let is_done = work.is_finished();
            fault::crash(id);
            fault::restart(id);
            let machine = Handle::current().get_node(id).expect("it is there");
            let checked = machine.spawn(async move {
                heal();
                // The second start finds no checkpoint either.
                for _ in 0..2 {
                    let found = Owner::open(data_folder().await, Arc::default()).await;
                    let start = found.start();
                    assert!(
                        start == requested || (start == stored && !is_done),
                        "{start}"
                    );
                    assert_eq!(found.end(), end);
                    found.check_files().await;
                }
            });
            checked.await.expect("it stays up");
            if is_done {
                break;
            }
        }
    });
}

#[test]
fn a_start_offset_without_a_checkpoint_follows_a_truncation_below_it() {
    for is_emptied in [false, true] {
        on_disks(1, async |id, data| {
            let mut owner = Owner::open(data, Arc::default()).await;
            let (_, requested) = delete_twice_and_fill_disk(&mut owner).await;
            owner.rest().await;
            heal();
            let cut = if is_emptied {
                Cut::Anew(0)
            } else {
                Cut::To(requested - 1)
            };
            owner.logs.truncate(ID, cut);
            owner.log = owner.opened().await.into_log();
            let start = owner.start();
            assert!(start < requested);
            while owner.end() <= requested {
                owner.store().await;
            }
            fault::lose_unsynced(id);
            assert_eq!(Owner::open(data, Arc::default()).await.start(), start);
        });
    }
}

#[test]
fn an_interrupted_truncation_leaves_no_gap() {
    let work = |mut owner: Owner| async move {
        owner.logs.truncate(ID, Cut::To(0));
        owner.opened().await;
    };
    cut_short(work, |_, found, done| assert!(!done || found == (0, 0)));
}

#[test]
fn a_log_that_is_emptied_is_whole_or_begins_anew() {
    let work = |mut owner: Owner| async move {
        owner.logs.truncate(ID, Cut::Anew(1000));
        owner.log = owner.opened().await.into_log();
        owner.check_files().await;
    };
    cut_short(work, |end, found, done| {
        assert!(found == (1000, 1000) || !done && found == (0, end));
    });
}

#[test]
fn a_compaction_that_is_cut_short_loses_nothing() {
    let work = |mut owner: Owner| async move {
        owner.compact().await;
        assert!(owner.has_compacted().await);
    };
    cut_short(work, |end, found, _| assert_eq!(found, (0, end)));
}

#[test]
fn the_first_batch_of_a_log_or_a_segment_is_stored_with_its_name() {
    on_disks(8, async |id, data| {
        let known = Arc::default();
        for _ in 0..8 {
            let mut owner = Owner::open(data, Arc::clone(&known)).await;
            owner.check().await;
            owner.store().await;
            fault::lose_unsynced(id);
        }
    });
}

#[test]
fn a_start_stores_all_segments_above_a_checkpoint_though_their_sync_had_failed() {
    on_disks(4, async |id, data| {
        let known = Arc::default();
        let mut owner = Owner::open(data, Arc::clone(&known)).await;
        owner.store().await;
        owner.checkpoint().await;
        owner.rest().await;
        for _ in 0..10 {
            owner.append().await;
        }
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        owner.fail_to_sync().await;
        assert!(owner.logs.hold(ID).is_none(), "it is out of use");
        heal();
        Owner::open(data, Arc::clone(&known)).await.adopt();
        fault::lose_unsynced(id);
        Owner::open(data, known).await.check().await;
    });
}

#[test]
fn a_folder_that_was_moved_stays_where_it_is() {
    on_disks(12, async |id, data| {
        let is_there = async || {
            fault::lose_unsynced(id);
            names(data).await.contains(FOLDER)
        };
        let claim = async || folders::claim(data, FOLDER, TOPIC).await.expect("a folder");
        assert!(claim().await);
        disk::sync_dir(&data.join(HELD)).await.expect("a folder");
        folders::set_stray_aside(data, FOLDER).await.expect("moved");
        assert!(!is_there().await);
        assert!(claim().await && is_there().await);
        for deleted in [false, true] {
            if deleted {
                folders::take_away(data, FOLDER, TOPIC)
                    .await
                    .expect("moved");
            } else {
                folders::set_aside(data, FOLDER, TOPIC, false)
                    .await
                    .expect("moved");
            }
            disk::sync_dir(&data.join(HELD)).await.expect("a folder");
            assert!(!is_there().await);
            assert!(claim().await && is_there().await);
        }
    });
}

#[test]
fn a_new_log_that_had_to_wait_for_descriptors_outlives_a_power_cut() {
    for moment in 0..12 {
        on_disks(4, async |id, data| {
            let lacks = no_descriptors_from(moment);
            let _ = tokio::join!(folders::claim(data, FOLDER, TOPIC), lacks);
            heal();
            let known = Arc::default();
            Owner::open(data, Arc::clone(&known)).await.store().await;
            fault::lose_unsynced(id);
            Owner::open(data, known).await.check().await;
        });
    }
}

/// The note that a log is here must not outlive what says whose its folder is: it would be missed for ever.
#[test]
fn a_folder_that_had_to_wait_for_descriptors_is_ours_after_a_power_cut() {
    for moment in 0..6 {
        on_disks(8, async |id, data| {
            let claim = || folders::claim(data, FOLDER, TOPIC);
            let _ = tokio::join!(claim(), no_descriptors_from(moment));
            heal();
            assert!(claim().await.expect("a folder"));
            // Other logs are opened meanwhile.
            disk::sync_dir(data).await.expect("a folder");
            disk::sync_dir(&data.join(HELD)).await.expect("a folder");
            fault::lose_unsynced(id);
            assert!(claim().await.expect("a folder"));
        });
    }
}

async fn no_descriptors_from(moment: u64) {
    clock::sleep(Duration::from_millis(moment)).await;
    ail(|disk| disk.no_descriptors = true);
}

/// An attempt has taken back what vouches for the log's end, and got no further.
#[test]
fn a_cut_that_is_tried_again_and_cut_short_leaves_a_log_that_opens() {
    let work = |mut owner: Owner| async move {
        let folder = Path::new("/data").join(FOLDER);
        checkpoint::remove_mark(&folder).await.expect("a mark");
        let removed = disk::remove_file(&folder.join(checkpoint::FILE)).await;
        removed.expect("a checkpoint");
        owner.logs.truncate(ID, Cut::To(owner.end() - 1));
        owner.opened().await;
    };
    cut_short(work, |end, found, done| assert!(found.1 < end || !done));
}

/// The process has ended before the name of its last checkpoint was synced.
#[test]
fn a_start_removes_no_segment_before_the_checkpoint_is_durable_that_does_without_it() {
    on_disks(8, async |id, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.fill().await;
        let folder = data.join(FOLDER);
        let first = folder.join(owner.log.begin_at(owner.end() / 2)[0].to_string());
        let path = folder.join(checkpoint::FILE);
        put(&path, &recovery::checkpoint(&owner.log)).await;
        let file = disk::File::open(&path, disk::Open::Write).await;
        file.expect("a file").sync().await.expect("synced");
        ail(|disk| disk.sync_ms = 10..11);
        let (mut logs, _inbox) = logs_in(data);
        begin_opening(&mut logs).await;
        while fault::content(id, &first).is_ok() {
            clock::sleep(Duration::from_millis(1)).await;
        }
        fault::lose_unsynced(id);
        assert!(fault::content(id, &path).is_ok());
    });
}

/// A full disk leaves such a file.
#[test]
fn a_first_batch_is_stored_with_the_name_of_a_file_that_was_there() {
    on_disks(8, async |id, data| {
        let known = Arc::default();
        let mut owner = Owner::open(data, Arc::clone(&known)).await;
        put(&data.join(FOLDER).join(SegmentId::new(0).to_string()), b"").await;
        owner.store().await;
        fault::lose_unsynced(id);
        Owner::open(data, known).await.check().await;
    });
}

/// Else a node that has lost what was not synced would be taken for one that has all.
#[test]
fn a_power_cut_takes_no_new_data_folder_and_brings_back_no_orderly_stop() {
    on_disks(8, async |id, data| {
        let data = data.join("far/below");
        let start = async || {
            let claimed = claim::claim(&data, 1).await.expect("our folder");
            fault::lose_unsynced(id);
            (claimed.directory, claimed.stopped_epoch)
        };
        let (name, _) = start().await;
        claim::stopped(&data, 17).await.expect("written");
        assert_eq!(start().await, (name, Some(17)));
        assert_eq!(start().await, (name, None));
    });
}

/// The process has ended between the rename of a folder and the sync that follows it.
#[test]
fn a_start_removes_nothing_from_a_folder_that_may_get_its_name_back() {
    on_disks(8, async |id, data| {
        claim::claim(data, 1).await.expect("a new folder");
        Owner::open(data, Arc::default()).await.store().await;
        let folder = data.join(FOLDER);
        let whole = names(&folder).await;
        let renamed = disk::rename(&folder, &data.join("t-0.x-delete")).await;
        renamed.expect("a folder");
        claim::claim(data, 1).await.expect("our folder");
        fault::lose_unsynced(id);
        assert!(!names(data).await.contains(FOLDER) || names(&folder).await == whole);
    });
}

/// It would lie behind a gap.
#[test]
fn nothing_is_written_after_what_found_no_room() {
    on_disks(1, async |id, data| {
        let mut owner = Owner::open(data, Arc::default()).await;
        owner.store().await;
        ail(|disk| disk.full = true);
        owner.append().await;
        assert_eq!(
            owner.logs.write().await,
            [(ID, LogEvent::Unwritten(Lack::Room))]
        );
        heal();
        let files = fault::files(id);
        for _ in 0..10 {
            owner.append().await;
        }
        assert_eq!(owner.logs.write().await, []);
        assert!(matches!(
            owner.inbox.recv().await,
            Some(Completion::Writable)
        ));
        assert_eq!(fault::files(id), files);
    });
}
