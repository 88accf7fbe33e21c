//! The journal of a voter on disk.
//!
//! One file of frames: length, CRC-32C, and the records that were stored together. One write is one frame, and the
//! next is not begun before it is synced: so at most the last frame can be torn, however the disk orders its sectors,
//! and a bad frame with a good one after it is damage. A torn frame is cut, for nothing in it was ever acknowledged.
//!
//! After its sync a frame gets a trailer, which the next frame overwrites. A bad last frame with a trailer is corrupt, and not torn.
//!
//! What lacks room or descriptors is not broken: what was to be stored is written again, in the same place, until it is.
//! After any other error, and after a sync that failed for whatever reason, nobody knows what is on the disk.

use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::{Buf, Bytes};
use highwater_core::mutant;
use highwater_core::wire::Uuid;
use highwater_raft::{Malformed, Saved, StoreFailed, Ticket};
use tokio::sync::mpsc;

use crate::io::disk::{self, File, Lack, Open};
use crate::io::{clock, entropy};
use crate::storage::holds_logs;
use crate::telemetry::events::{NodeEvent, report};

pub(super) const FOLDER: &str = "__cluster_metadata-0";
pub(super) const FILE: &str = "journal.log";
/// What will replace the journal, while it is written.
const NEXT: &str = "journal.next";
/// What a journal is called that was damaged.
const DAMAGED: &str = "journal.damaged";
const FRAME_HEAD: usize = 8;

/// How long the journal waits before it tries again to write, for want of room or of descriptors.
const PATIENCE: Duration = Duration::from_millis(500);

/// What a voter wants stored.
#[derive(Debug)]
pub(super) enum Store {
    /// Goes to the journal's end.
    Append(Ticket, Bytes),
    /// Takes the journal's place.
    Replace(Ticket, Bytes),
}

/// What became of a store.
pub(super) type Stored = (Ticket, Result<(), StoreFailed>);

/// The open journal.
#[derive(Debug)]
pub(super) struct Journal {
    file: File,
    folder: PathBuf,
    end: u64,
}

/// What is written next: stores that came together.
#[derive(Default)]
pub(super) struct Next {
    tickets: Vec<Ticket>,
    /// Takes the journal's place.
    whole: Option<Bytes>,
    /// Goes to its end then.
    records: Vec<u8>,
}

impl Next {
    pub(super) fn add(&mut self, store: Store) {
        match store {
            Store::Append(ticket, bytes) => {
                self.tickets.push(ticket);
                self.records.extend_from_slice(&bytes);
            }
            Store::Replace(ticket, bytes) => {
                self.tickets.push(ticket);
                // It says all that the stores before it do.
                self.records.clear();
                self.whole = Some(bytes);
            }
        }
    }
}

/// Returns false for a sole voter that has logs: a new cluster would have none of their topics. This lists a file for every log.
async fn may_found(data: &Path, others: bool) -> io::Result<bool> {
    let may_found = others || !holds_logs(data).await?;
    mutant!(L11FoundsAnew => may_found = true);
    Ok(may_found)
}

impl Journal {
    /// Opens the journal below `data`, creating it if need be, and reads what it holds. A damaged one is set aside if `others`
    /// vote as well: they hold what was committed, and a voter without a journal learns from them what it may have promised.
    pub(super) async fn open(data: &Path, others: bool) -> io::Result<(Self, Saved)> {
        let folder = data.join(FOLDER);
        let path = folder.join(FILE);
        if !disk::exists(&path).await? && !may_found(data, others).await? {
            return Err(void(&path));
        }
        disk::create_dir_all(&folder).await?;
        let aside = folder.join(DAMAGED);
        let damage = match Self::read(data, folder.clone(), others).await {
            Err(error) if error.kind() == ErrorKind::InvalidData => error,
            Ok((journal, saved)) if disk::exists(&aside).await? => {
                return Ok((journal, saved.second()));
            }
            read => return read,
        };
        let advice =
            |advice: &str| io::Error::new(ErrorKind::InvalidData, format!("{damage}; {advice}"));
        if !others {
            return Err(advice(
                "restore the file from a backup, or run `highwater recover`; see docs/troubleshooting.md#corrupt-metadata-log",
            ));
        }
        if disk::exists(&aside).await? {
            // It is kept as well: nobody can tell which of them says more.
            let earlier = format!("{DAMAGED}.{}", Uuid(entropy::bytes16()));
            disk::rename(&aside, &folder.join(earlier)).await?;
        }
        disk::rename(&path, &aside).await?;
        report(NodeEvent::MetadataLogQuarantined {
            error: &damage,
            path: &aside,
        });
        let (journal, saved) = Self::read(data, folder, others).await?;
        Ok((journal, saved.second()))
    }

    /// What is refused is left as it is. Unless this voter [`may_found`] a cluster, the journal must tell of one.
    async fn read(data: &Path, folder: PathBuf, others: bool) -> io::Result<(Self, Saved)> {
        let path = folder.join(FILE);
        let file = File::open(&path, Open::Create).await?;
        let bytes = file
            .read_at(0, usize::try_from(file.len()?).unwrap_or(usize::MAX))
            .await?;
        let mut rest = bytes.clone();
        let (saved, last) =
            replay(&mut rest).map_err(|error| strange(&path, &error.to_string()))?;
        let end = bytes.len() - rest.len();
        if has_frames(&rest) {
            return Err(damaged(
                &path,
                &format!("the entry at byte {end} is corrupt, and is not the last one"),
            ));
        }
        if rest.len() > FRAME_HEAD && rest.ends_with(&trailer(bytes.len() - FRAME_HEAD)) {
            let why = format!("the last entry, at byte {end}, is corrupt");
            return Err(damaged(&path, &why));
        }
        // After a snapshot one frame is all, and damage in it looks like a torn write.
        let is_lost = !saved.has_commands() && !may_found(data, others).await?;
        mutant!(UnreadableFoundsAnew => is_lost = false);
        if is_lost {
            return Err(void(&path));
        }
        if !trailer(end).starts_with(&rest) {
            tracing::warn!(
                event = "metadata_tail_truncated",
                cut_bytes = rest.len(),
                "truncated an incomplete entry at the end of the metadata log; this is normal after a power loss, and otherwise indicates disk corruption"
            );
            file.set_len(end as u64).await?;
        }
        // The sync of the last frame may have failed, and another one would not cover it: it is written again. Those before
        // it were synced, or it would not be there.
        file.write_at(last as u64, &[IoSlice::new(&bytes[last..end])])
            .await?;
        file.sync().await?;
        disk::sync_dir(&folder).await?;
        disk::sync_dir(data).await?;
        if end > 0 {
            write_trailer(&file, end as u64).await;
        }
        let end = end as u64;
        Ok((Self { file, folder, end }, saved))
    }

    /// Stores what it is told, in order, until nobody tells it any more or a store fails. What is waiting is written
    /// together, at most `batch` stores, and synced once.
    pub(super) async fn run(
        mut self,
        batch: usize,
        mut stores: mpsc::UnboundedReceiver<Store>,
        answers: mpsc::UnboundedSender<Stored>,
    ) {
        let mut waiting = Vec::new();
        while stores.recv_many(&mut waiting, batch).await > 0 {
            let mut next = Next::default();
            waiting.drain(..).for_each(|store| next.add(store));
            let stored = self.store(&mut next).await;
            let failed = stored.is_err();
            let result = stored.map_err(|error| StoreFailed(error.to_string()));
            for ticket in next.tickets {
                let _ = answers.send((ticket, result.clone()));
            }
            if failed {
                return;
            }
        }
    }

    /// Writes and syncs, however long there is no room or no descriptor for it.
    pub(super) async fn store(&mut self, next: &mut Next) -> io::Result<()> {
        let mut lacked = false;
        loop {
            match self.try_store(next).await {
                Err(error) if disk::lack(&error).is_some() => {
                    if !lacked {
                        report(NodeEvent::MetadataLogSuspended(&error));
                    }
                    lacked = true;
                    clock::sleep(PATIENCE).await;
                }
                done => {
                    if lacked && done.is_ok() {
                        report(NodeEvent::MetadataLogResumed);
                    }
                    return done;
                }
            }
        }
    }

    async fn try_store(&mut self, next: &mut Next) -> io::Result<()> {
        if let Some(whole) = &next.whole {
            self.replace(whole).await?;
            next.whole = None;
        }
        if !next.records.is_empty() {
            self.end += write_frame(&self.file, self.end, &next.records).await?;
            let path = self.folder.join(FILE);
            // No start would find this frame.
            if !self.file.is_at(&path)? {
                let text = format!("{} was deleted, moved or replaced", path.display());
                return Err(io::Error::new(io::ErrorKind::NotFound, text));
            }
            tracing::trace!(
                event = "metadata_fsynced",
                end = self.end,
                "fsynced the metadata log"
            );
        }
        Ok(())
    }

    async fn replace(&mut self, records: &[u8]) -> io::Result<()> {
        let path = self.folder.join(NEXT);
        let file = File::open(&path, Open::Create).await?;
        // A crash, or want of room, may have left part of an earlier one.
        file.set_len(0).await?;
        let end = write_frame(&file, 0, records).await?;
        disk::rename(&path, &self.folder.join(FILE)).await?;
        match disk::sync_dir(&self.folder).await {
            // The folder could not even be opened.
            Err(error) if disk::lack(&error) == Some(Lack::Descriptors) => return Err(error),
            synced => synced.map_err(unknown)?,
        }
        self.file = file;
        self.end = end;
        tracing::debug!(
            event = "metadata_snapshot_written",
            end,
            "wrote a metadata snapshot"
        );
        Ok(())
    }
}

/// Writes and syncs a frame; returns its length.
async fn write_frame(file: &File, at: u64, records: &[u8]) -> io::Result<u64> {
    let len = write_unsynced_frame(file, at, records).await?;
    file.sync().await.map_err(unknown)?;
    write_trailer(file, at + len).await;
    Ok(len)
}

async fn write_unsynced_frame(file: &File, at: u64, records: &[u8]) -> io::Result<u64> {
    let len = u32::try_from(records.len()).map_err(io::Error::other)?;
    let mut head = [0; FRAME_HEAD];
    head[..4].copy_from_slice(&len.to_be_bytes());
    head[4..].copy_from_slice(&highwater_core::records::crc(records).to_be_bytes());
    let parts = [IoSlice::new(&head), IoSlice::new(records)];
    file.write_at(at, &parts).await?;
    Ok((head.len() + records.len()) as u64)
}

/// Returns the bytes that follow a synced frame which ends at `end`. Their length field is zero, so they are no frame.
fn trailer(end: usize) -> [u8; FRAME_HEAD] {
    let checksum = highwater_core::records::crc(&(end as u64).to_be_bytes());
    u64::from(checksum | 1).to_be_bytes()
}

/// A trailer is not synced, and a full disk may leave it missing or incomplete: that only hides a later corruption of its frame.
async fn write_trailer(file: &File, end: u64) {
    let _ = (file.write_at(end, &[IoSlice::new(&trailer(end as usize))])).await;
}

/// Reads a metadata directory's journal without changing it. Also returns whether the result ends before a corrupt entry.
pub(super) async fn read_intact(folder: &Path) -> io::Result<(Saved, bool)> {
    let mut best: Option<(Saved, bool)> = None;
    // A voter starts a new journal beside a corrupt one, and has nothing in it while there is no quorum.
    for name in [FILE, DAMAGED] {
        let read = match read_intact_file(&folder.join(name)).await {
            Err(error) if error.kind() == ErrorKind::NotFound => continue,
            read => read?,
        };
        if best.as_ref().is_none_or(|(best, _)| !best.has_commands()) {
            best = Some(read);
        }
    }
    Ok(best.unwrap_or_default())
}

/// As [`read_intact`], for one file with any name.
pub(super) async fn read_intact_file(path: &Path) -> io::Result<(Saved, bool)> {
    let mut rest = disk::read_file(path).await?;
    let (saved, _) = replay(&mut rest).map_err(|error| strange(path, &error.to_string()))?;
    Ok((saved, rest.len() > FRAME_HEAD))
}

/// Writes a journal with these records, or an empty one, into an empty directory.
pub(super) async fn create(folder: &Path, records: Option<&[u8]>) -> io::Result<()> {
    let file = File::open(&folder.join(FILE), Open::CreateNew).await?;
    match records {
        Some(records) => {
            mutant!(RecoverSkipsFsync => return write_unsynced_frame(&file, 0, records).await.map(drop));
            write_frame(&file, 0, records).await.map(drop)
        }
        None => file.sync().await,
    }
}

/// A sync failed: whatever it lacked, writing the same again proves nothing.
fn unknown(error: io::Error) -> io::Error {
    io::Error::other(error.to_string())
}

/// Whether the contents of two voters' `__cluster_metadata-0/journal.log` are whole, and tell the same history to its end.
pub fn journals_agree(one: Bytes, other: Bytes) -> bool {
    let whole = |mut rest: Bytes| {
        let len = rest.len();
        let replayed = replay(&mut rest).ok();
        replayed.filter(|_| trailer(len - rest.len()).starts_with(&rest))
    };
    let both = whole(one).zip(whole(other));
    both.is_some_and(|((one, _), (other, _))| one.agrees_with(&other))
}

/// Takes all frames off `rest` that are whole: what they say, and where the last of them began.
fn replay(rest: &mut Bytes) -> Result<(Saved, usize), Malformed> {
    let (mut saved, mut last, len) = (Saved::default(), 0, rest.len());
    while let Some(records) = frame(rest) {
        last = len - rest.len() - FRAME_HEAD - records.len();
        saved.replay(records)?;
    }
    Ok((saved, last))
}

/// Whether a whole frame follows one that is not.
fn has_frames(rest: &Bytes) -> bool {
    (1..rest.len()).any(|at| frame(&mut rest.slice(at..)).is_some())
}

/// Takes a whole, intact frame off `rest`; leaves `rest` alone if there is none.
pub(super) fn frame(rest: &mut Bytes) -> Option<Bytes> {
    if rest.len() < FRAME_HEAD {
        return None;
    }
    let mut head = rest.slice(..FRAME_HEAD);
    let (len, crc) = (head.get_u32() as usize, head.get_u32());
    // A crash may leave zeros where bytes were to come, and zero is the checksum of nothing.
    if len == 0 {
        return None;
    }
    let payload = rest.get(FRAME_HEAD..FRAME_HEAD.checked_add(len)?)?;
    if highwater_core::records::crc(payload) != crc {
        return None;
    }
    let payload = rest.slice(FRAME_HEAD..FRAME_HEAD + len);
    rest.advance(FRAME_HEAD + len);
    Some(payload)
}

/// What was stored is whole, but says nothing to this version of the software. Others may have the very same.
fn strange(path: &Path, why: &str) -> io::Error {
    io::Error::other(format!(
        "{}: {why}; the file is intact but has an unknown format, so start the release that wrote it",
        path.display()
    ))
}

/// There are logs, and nothing says whose they are.
fn void(path: &Path) -> io::Error {
    let text = format!(
        "the metadata log {} is missing or unreadable, but partition logs exist: restore it from a backup, or start with an empty data directory; see docs/troubleshooting.md#corrupt-metadata-log",
        path.display()
    );
    io::Error::new(ErrorKind::NotFound, text)
}

fn damaged(path: &Path, why: &str) -> io::Error {
    let text = format!("{}: {why}", path.display());
    io::Error::new(ErrorKind::InvalidData, text)
}
