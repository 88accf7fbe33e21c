//! Records leave some room on the disk to others: on one that is full to the last byte nothing can be deleted, for that must be written down.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use highwater_core::Lack;
use highwater_core::mutant::{self, Mutant};

use super::lack::lack;
use crate::io::disk;

/// Bytes that records leave free.
const KEPT: u64 = 64 << 20;

/// Of a small disk, this part at most.
const PART: u64 = 50;

/// Bytes of a batch of the default size.
const BATCH: u64 = 1 << 20;

/// What may be written before the disk is asked again how much room there is.
#[derive(Debug, Default)]
pub(super) struct Room {
    spare: u64,
    /// The largest batch of those for which there was none the last time.
    refused: u64,
    /// The bytes of all reservations. The file system still reports them as free.
    reserved: Arc<AtomicU64>,
}

/// Disk space for a write. It is held until the write has ended.
#[derive(Debug)]
pub(super) struct Reservation {
    bytes: u64,
    reserved: Arc<AtomicU64>,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.reserved.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

impl Room {
    /// Takes room for batches of these sizes. `urgent`: room may come of them, and they may take a quarter of what records leave to others.
    ///
    /// # Errors
    /// What is lacking, if there is no more than what is kept, and a text for people.
    pub(super) async fn take(
        &mut self,
        data: &Path,
        batches: impl Iterator<Item = u64> + Clone,
        urgent: bool,
    ) -> Result<Reservation, (Lack, io::Error)> {
        let bytes = batches.clone().sum();
        if self.spare < bytes {
            let reserved = self.reserved.load(Ordering::Relaxed);
            let mut room = match disk::room(data).await {
                Ok(room) => room,
                Err(error) => {
                    return lack(&error)
                        .map_or_else(|| Ok(self.reserve(bytes)), |lack| Err((lack, error)));
                }
            };
            room.free = room.free.saturating_sub(reserved);
            let spare = spare(room);
            if urgent && spare_if_urgent(room) >= bytes {
                return Ok(self.reserve(bytes));
            }
            if spare < bytes {
                self.refused = batches.max().unwrap_or_default();
                let text = format!(
                    "the data directory has only {} MB free, which is reserved for metadata and recovery: free disk space, or lower retention.bytes or retention.ms",
                    room.free >> 20
                );
                return Err((Lack::Room, io::Error::other(text)));
            }
            // Others write there as well: they find more than half of what is kept, whatever they write meanwhile.
            self.spare = (spare / 2).min(kept(room) / 2).max(bytes);
        }
        let bytes = if mutant::is(Mutant::RoomNotTaken) {
            0
        } else {
            bytes
        };
        (self.spare, self.refused) = (self.spare - bytes, 0);
        Ok(self.reserve(bytes))
    }

    fn reserve(&self, bytes: u64) -> Reservation {
        self.reserved.fetch_add(bytes, Ordering::Relaxed);
        let reserved = Arc::clone(&self.reserved);
        Reservation { bytes, reserved }
    }

    /// How much there must be before records are taken in again: with less, the next append fails as well.
    pub(super) fn wanted(&self) -> u64 {
        self.refused.max(BATCH)
    }
}

/// How much of it records may take.
pub(super) fn spare(room: disk::Room) -> u64 {
    room.free.saturating_sub(kept(room))
}

/// The same for what room may come of.
fn spare_if_urgent(room: disk::Room) -> u64 {
    room.free.saturating_sub(kept(room) / 4 * 3)
}

/// Whether a compaction may write on that will have written so much of a file then: records are to find room meanwhile. What is small
/// may take of what they leave to others, for room may come of it.
pub(super) fn may_compact(room: disk::Room, written: u64) -> bool {
    let kept = kept(room);
    room.free >= 2 * kept || (written <= kept / 2 && room.free >= kept / 2)
}

/// How much of it records leave free.
fn kept(room: disk::Room) -> u64 {
    KEPT.min(room.all / PART)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn the_disk_is_asked_again_before_others_can_have_filled_it() {
        process::run(async {
            let mut room = Room::default();
            let taken = room.take(Path::new("/"), [1].into_iter(), false).await;
            taken.expect("there is room for a byte");
            assert!(room.spare <= KEPT / 2, "{}", room.spare);
            let before = room.spare;
            let taken = room.take(Path::new("/"), [10].into_iter(), false).await;
            taken.expect("there is room for ten bytes");
            assert_eq!(room.spare, before - 10);
        });
    }

    #[test]
    fn who_found_no_room_waits_for_as_much() {
        process::run(async {
            let mut room = Room::default();
            let huge = 1 << 60;
            let refused = room
                .take(Path::new("/"), [5, huge, 7].into_iter(), false)
                .await;
            assert!(refused.is_err());
            assert_eq!(room.wanted(), huge);
        });
    }

    #[test]
    fn what_may_make_room_finds_some_on_a_full_disk() {
        let full = mb(1 << 20, 60);
        assert_eq!(spare(full), 0);
        assert_eq!(spare_if_urgent(full) >> 20, 12);
        // Compaction finds some even then.
        let fuller = mb(1 << 20, 48);
        assert_eq!(spare_if_urgent(fuller), 0);
        assert!(may_compact(fuller, 16 << 20));
    }

    fn mb(all: u64, free: u64) -> disk::Room {
        disk::Room {
            all: all << 20,
            free: free << 20,
        }
    }

    #[test]
    fn compaction_leaves_room_to_records_unless_it_takes_little() {
        assert!(may_compact(mb(1 << 20, 1000), 500 << 20));
        assert!(!may_compact(mb(1 << 20, 100), 500 << 20));
        for all in [100, 1 << 20] {
            let full = mb(all, KEPT.min((all << 20) / PART) >> 20);
            assert_eq!(spare(full) >> 20, 0);
            assert!(may_compact(full, full.free / 3));
            assert!(!may_compact(full, full.free));
        }
    }

    #[test]
    fn a_part_is_kept() {
        assert_eq!(spare(mb(1 << 20, 100)), 36 << 20);
        assert_eq!(spare(mb(1 << 20, 10)), 0);
        assert_eq!(spare(mb(100, 10)), 8 << 20);
    }
}
