//! The journal on a disk that fails, and loses power.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::metadata::{Command, Record};
use highwater_core::wire::generated::ProducerIdsRecord;
use highwater_core::{BrokerId, MetaEvent, ProposalId, QuorumRole, Time};
use highwater_io_sim::fault::{self, DiskKnobs};

use super::journal::Next;
use super::*;
use crate::io::{clock, disk};
use crate::storage::HELD;
use crate::testing::{ail, heal, on_disks, put};

/// Records that take more than is written at a time anywhere else.
const MANY: usize = 200_000;

/// What a voter that is alone stores until it has stored one large command: the last.
fn stores() -> Vec<Bytes> {
    let me = BrokerId(1);
    let config = RaftConfig::new(me, BTreeSet::from([me]), 1);
    let mut out = Vec::new();
    let mut peer = RaftPeer::start(config, Saved::default(), Time::from_micros(0), &mut out);
    let mut stores: Vec<Bytes> = Vec::new();
    while stores.last().is_none_or(|last| last.len() < MANY) {
        for output in std::mem::take(&mut out) {
            let input = match output {
                Effect::Store(ticket, bytes) => {
                    stores.push(bytes);
                    RaftEvent::Stored(ticket, Ok(()))
                }
                Effect::Meta(MetaEvent::Role(QuorumRole::Active { term })) => propose(term, MANY),
                _ => continue,
            };
            peer.step(Time::from_micros(0), input, &mut out);
        }
    }
    stores
}

fn propose(term: u64, records: usize) -> RaftEvent {
    let id = ProposalId {
        broker: BrokerId(1),
        boot: 0,
        seq: 0,
    };
    let records = vec![Record::ProducerIds(ProducerIdsRecord::default()); records];
    let base = None;
    let command = Command {
        id,
        term,
        base,
        records,
    };
    RaftEvent::Propose(id, command)
}

async fn store(journal: &mut Journal, bytes: Bytes) -> io::Result<()> {
    let mut next = Next::default();
    next.add(Store::Append(highwater_raft::Ticket(0), bytes));
    journal.store(&mut next).await
}

/// What a voter that is alone stores while it decides a few small things: whether each is a new journal, and what is in it.
fn small_stores() -> Vec<(bool, Bytes)> {
    let me = BrokerId(1);
    let config = RaftConfig {
        snapshot_entries: 3,
        ..RaftConfig::new(me, BTreeSet::from([me]), 1)
    };
    let now = Time::from_micros(0);
    let mut out = Vec::new();
    let mut peer = RaftPeer::start(config, Saved::default(), now, &mut out);
    let (mut stores, mut active) = (Vec::new(), 0);
    while stores.len() < 30 {
        for output in std::mem::take(&mut out) {
            let input = match output {
                Effect::Store(ticket, bytes) => {
                    stores.push((false, bytes));
                    RaftEvent::Stored(ticket, Ok(()))
                }
                Effect::Rewrite(ticket, bytes) => {
                    stores.push((true, bytes));
                    RaftEvent::Stored(ticket, Ok(()))
                }
                Effect::Meta(MetaEvent::Role(QuorumRole::Active { term })) => {
                    active = term;
                    propose(term, 1)
                }
                Effect::Meta(MetaEvent::Committed(..)) => propose(active, 1),
                _ => continue,
            };
            peer.step(now, input, &mut out);
        }
    }
    stores
}

fn as_store((replaces, bytes): &(bool, Bytes)) -> Store {
    let kind = if *replaces {
        Store::Replace
    } else {
        Store::Append
    };
    kind(highwater_raft::Ticket(0), bytes.clone())
}

/// A slow disk finds many stores waiting, and new journals among them. What is read back is the same.
#[test]
fn what_waits_for_the_disk_is_written_as_if_it_had_not() {
    on_disks(1, async |_, _| {
        let stores = small_stores();
        assert!(stores.iter().filter(|(replaces, _)| *replaces).count() > 2);
        let mut read = Vec::new();
        for together in [1, 4, stores.len()] {
            let data = format!("/data-{together}");
            let data = Path::new(&data);
            disk::create_dir_all(data).await.expect("a folder");
            let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
            for waiting in stores.chunks(together) {
                let mut next = Next::default();
                waiting.iter().for_each(|one| next.add(as_store(one)));
                journal.store(&mut next).await.expect("the disk is well");
            }
            read.push(Journal::open(data, false).await.expect("it is whole").1);
        }
        assert!(read.iter().all(|saved| *saved == read[0]));
    });
}

/// A disk can fill up between a frame and its trailer.
#[test]
fn a_journal_with_part_of_a_trailer_is_whole() {
    on_disks(1, async |_, data| {
        let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
        let mut next = Next::default();
        small_stores()
            .iter()
            .for_each(|one| next.add(as_store(one)));
        journal.store(&mut next).await.expect("the disk is well");
        let path = data.join(journal::FOLDER).join(journal::FILE);
        let whole = disk::read_file(&path).await.unwrap();
        for (missing, agrees) in [(3, true), (8, true), (9, false)] {
            let short = whole.slice(..whole.len() - missing);
            assert_eq!(journals_agree(whole.clone(), short), agrees);
        }
    });
}

/// What a start reads must still be there after a power cut, whatever became of it before.
#[test]
fn a_large_frame_whose_sync_failed_is_stored_by_the_next_start() {
    on_disks(1, async |id, data| {
        let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
        let mut stores = stores();
        let large = stores.pop().expect("the large one");
        for bytes in stores {
            store(&mut journal, bytes).await.expect("the disk is well");
        }
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        store(&mut journal, large).await.expect_err("no sync ends");
        heal();
        let (_, read) = Journal::open(data, false).await.expect("it can be read");
        fault::lose_unsynced(id);
        let (_, kept) = Journal::open(data, false).await.expect("it is whole");
        assert!(kept == read, "what was read is gone");
    });
}

/// What topics there were, others may know.
#[test]
fn who_votes_alone_does_not_begin_anew_where_it_has_logs() {
    on_disks(1, async |_, data| {
        let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
        // The first command comes last.
        for bytes in stores() {
            store(&mut journal, bytes).await.expect("stored");
        }
        let held = data.join(HELD);
        disk::create_dir_all(&held).await.expect("a folder");
        let note = held.join("t-0");
        let noted = disk::File::open(&note, disk::Open::Create).await;
        noted.expect("a file");
        drop(Journal::open(data, false).await.expect("it is there"));
        // Damage in the last frame looks like a torn write, and after a snapshot that frame is all.
        let path = data.join(JOURNAL);
        let whole = disk::read_file(&path).await.expect("a journal");
        for left in [&whole[..whole.len() - TRAILER - 1], &[0; 100], &[]] {
            put(&path, left).await;
            let refused = Journal::open(data, false).await.expect_err("it is void");
            assert!(refused.to_string().contains("restore it from a backup"));
            assert_eq!(disk::read_file(&path).await.expect("a journal"), left);
        }
        let folder = data.join("__cluster_metadata-0");
        disk::remove_dir_all(&folder).await.expect("it is there");
        let refused = Journal::open(data, false).await.expect_err("it is gone");
        assert!(refused.to_string().contains("restore it from a backup"));
        Journal::open(data, true).await.expect("others vote");
    });
}

/// A byte of a journal changes. Who is alone has nobody to get it from; others have what it held.
#[test]
fn a_damaged_journal_is_set_aside_if_others_vote_too() {
    on_disks(1, async |_, data| {
        let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
        for bytes in stores() {
            store(&mut journal, bytes).await.expect("the disk is well");
        }
        let path = data.join("__cluster_metadata-0/journal.log");
        let flip = async || {
            let file = disk::File::open(&path, disk::Open::Write)
                .await
                .expect("it is there");
            let byte = file.read_at(9, 1).await.expect("it can be read")[0] ^ 1;
            file.write_at(9, &[io::IoSlice::new(&[byte])])
                .await
                .expect("it can be written");
        };
        flip().await;
        let refused = Journal::open(data, false)
            .await
            .expect_err("nobody else has it");
        assert!(
            refused.to_string().contains("restore the file"),
            "{refused}"
        );
        let (mut journal, saved) = Journal::open(data, true).await.expect("others have it");
        assert!(saved.is_empty());
        // It may be damaged again. What is kept is for people to look at: it is not lost to that.
        for bytes in stores() {
            store(&mut journal, bytes).await.expect("the disk is well");
        }
        flip().await;
        let (_, saved) = Journal::open(data, true).await.expect("others have it");
        assert!(saved.is_empty());
        let files = disk::list(&data.join("__cluster_metadata-0"))
            .await
            .expect("a folder");
        let kept = files
            .iter()
            .filter(|file| file.name.starts_with("journal.damaged"));
        assert_eq!(kept.count(), 2);
    });
}

/// What is whole and says nothing to this version may be the same on all voters: were it set aside, all would forget.
#[test]
fn a_journal_of_another_version_is_left_alone() {
    on_disks(1, async |_, data| {
        let (mut journal, _) = Journal::open(data, true).await.expect("it is new");
        store(&mut journal, Bytes::from_static(&[0x7f; 9]))
            .await
            .expect("the disk is well");
        for _ in 0..2 {
            let refused = Journal::open(data, true).await.expect_err("what is it?");
            assert!(refused.to_string().contains("is intact"), "{refused}");
        }
    });
}

const TRAILER: usize = 8;

const JOURNAL: &str = "__cluster_metadata-0/journal.log";

/// Also in a journal that is new, or that is written over what a crash has left of an earlier one.
#[test]
fn what_was_stored_and_nothing_else_is_there_after_a_power_cut() {
    let stores = small_stores();
    on_disks(8, async |id, data| {
        let path = data.join(JOURNAL);
        let mut known = Saved::default();
        for some in stores.chunks(2) {
            let (mut journal, saved) = Journal::open(data, false).await.expect("it is whole");
            assert!(saved == known);
            let earlier = disk::read_file(&path).await.expect("a journal");
            put(&path.with_extension("next"), &earlier.repeat(3)).await;
            for one @ (replaces, bytes) in some {
                let mut next = Next::default();
                next.add(as_store(one));
                journal.store(&mut next).await.expect("the disk is well");
                if *replaces {
                    known = Saved::default();
                }
                known.replay(bytes.clone()).expect("a voter wrote it");
            }
            fault::lose_unsynced(id);
        }
    });
}

#[test]
fn a_frame_that_is_torn_anywhere_is_cut_off_also_if_zeros_follow() {
    let stores = small_stores();
    on_disks(1, async |_, data| {
        let path = data.join(JOURNAL);
        let content = async || disk::read_file(&path).await.expect("a journal");
        let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
        store(&mut journal, stores[0].1.clone())
            .await
            .expect("stored");
        let before = content().await;
        store(&mut journal, vec![1; 20].into())
            .await
            .expect("stored");
        let whole = content().await;
        let whole = &whole[..whole.len() - TRAILER];
        for end in before.len() - TRAILER..whole.len() {
            for zeros in [0, whole.len() - end] {
                put(&path, &[&whole[..end], &vec![0; zeros]].concat()).await;
                Journal::open(data, false).await.expect("it is only torn");
                assert_eq!(content().await, before);
            }
        }
    });
}

#[test]
fn a_corrupt_last_frame_is_not_taken_for_a_torn_one() {
    on_disks(1, async |_, data| {
        let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
        let mut last = 0;
        for (_, bytes) in &small_stores()[..3] {
            last = bytes.len() + 8;
            store(&mut journal, bytes.clone()).await.expect("stored");
        }
        let path = data.join(JOURNAL);
        let whole = disk::read_file(&path).await.expect("a journal");
        for at in (0..whole.len() - TRAILER).rev().take(last) {
            let mut corrupt = whole.to_vec();
            corrupt[at] ^= 1;
            put(&path, &corrupt).await;
            let refused = Journal::open(data, false).await.expect_err("corrupt");
            assert!(refused.to_string().contains("is corrupt"), "{refused}");
        }
    });
}

/// Else it might found the cluster a second time.
#[test]
fn only_who_votes_with_others_replaces_a_journal_and_each_start_knows_of_it() {
    on_disks(1, async |_, data| {
        let open = async |voters| {
            let config = RaftConfig::new(BrokerId(1), (1..=voters).map(BrokerId).collect(), 1);
            Quorum::open(data, config, 1).await
        };
        let mut new = open(1).await.expect("it is new");
        assert!(new.saved == Saved::default());
        store(&mut new.journal, vec![1].into())
            .await
            .expect("stored");
        let path = data.join(JOURNAL);
        let frame = disk::read_file(&path).await.expect("a journal");
        put(&path, &[&b"rot"[..], &frame].concat()).await;
        open(1).await.expect_err("nobody else has it");
        for _ in 0..2 {
            assert!(open(2).await.expect("others have it").saved == Saved::default().second());
        }
    });
}

#[test]
fn nothing_is_stored_after_a_sync_that_failed() {
    on_disks(1, async |_, data| {
        let (journal, _) = Journal::open(data, false).await.expect("it is new");
        let (asked, stores) = mpsc::unbounded_channel();
        let (told, mut answers) = mpsc::unbounded_channel();
        for one in &small_stores() {
            asked.send(as_store(one)).expect("it listens");
        }
        ail(|disk| disk.sync_fail_per_million = 1_000_000);
        task::spawn(journal.run(1, stores, told));
        assert!(matches!(answers.recv().await, Some((_, Err(_)))));
        heal();
        assert!(answers.recv().await.is_none());
    });
}

/// Stores a new journal, and something behind it, on a disk that ails so for a second, from each moment of that on.
fn ails_amid_a_snapshot(how: fn(&mut DiskKnobs)) {
    let stores = small_stores();
    let at = stores.iter().position(|(replaces, _)| *replaces);
    let stores = &stores[at.expect("a snapshot")..][..2];
    let mut known = Saved::default();
    for (_, bytes) in stores {
        known.replay(bytes.clone()).expect("a voter wrote it");
    }
    for moment in 0..12 {
        on_disks(4, async |id, data| {
            let (mut journal, _) = Journal::open(data, false).await.expect("it is new");
            let mut next = Next::default();
            stores.iter().for_each(|one| next.add(as_store(one)));
            let ails = async {
                clock::sleep(Duration::from_millis(moment)).await;
                ail(how);
                clock::sleep(Duration::from_secs(1)).await;
                heal();
            };
            let (stored, ()) = tokio::join!(journal.store(&mut next), ails);
            assert_eq!(stored.is_err(), fault::disk_counts(id).failed_syncs > 0);
            fault::lose_unsynced(id);
            let (_, kept) = Journal::open(data, false).await.expect("it is whole");
            assert!(stored.is_err() || kept == known);
        });
    }
}

#[test]
fn a_snapshot_waits_for_what_it_lacks_at_any_step_and_fails_with_any_sync() {
    ails_amid_a_snapshot(|disk| disk.no_descriptors = true);
    ails_amid_a_snapshot(|disk| disk.full = true);
    ails_amid_a_snapshot(|disk| disk.sync_fail_per_million = 1_000_000);
}

#[test]
fn each_store_is_answered_once_and_in_its_turn() {
    on_disks(1, async |_, data| {
        let (journal, _) = Journal::open(data, false).await.expect("it is new");
        let (asked, stores) = mpsc::unbounded_channel();
        let (told, mut answers) = mpsc::unbounded_channel();
        let tickets = (0..6).map(highwater_raft::Ticket);
        for (ticket, kind) in tickets
            .clone()
            .zip([Store::Append, Store::Replace].repeat(3))
        {
            asked
                .send(kind(ticket, vec![1].into()))
                .expect("it listens");
        }
        drop(asked);
        journal.run(4, stores, told).await;
        let answers = std::iter::from_fn(|| answers.try_recv().ok());
        let stored = answers.map(|(ticket, stored)| (ticket, stored.is_ok()));
        assert!(stored.eq(tickets.map(|ticket| (ticket, true))));
    });
}
