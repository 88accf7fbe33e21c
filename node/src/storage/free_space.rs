//! Keeps a reserve of free disk space. On a completely full disk nothing could be deleted, because a deletion writes a checkpoint first.

use std::io;
use std::path::{Path, PathBuf};

use highwater_core::Lack;

use super::exhaustion::lack;
use super::reservation::{Counter, Reservation};
use crate::io::{buggify, disk};

/// The bytes that records leave free.
const RESERVE: u64 = 64 << 20;

/// On a small disk, the reserve is its size divided by this.
const RESERVE_DIVISOR: u64 = 50;

/// The default size limit of a batch.
const BATCH_BYTES: u64 = 1 << 20;

/// This many logs would have to take their share ahead of their records to fill the disk.
const SHARES: u64 = 1 << 16;

/// Admits writes while the disk has space beyond the reserve.
#[derive(Debug)]
pub(super) struct FreeSpace {
    data: PathBuf,
    /// The bytes that may be written before the file system is asked again.
    spare: u64,
    /// The bytes that records could take at that last check.
    checked_spare: u64,
    /// The largest batch of the last write, if that was rejected.
    rejected: u64,
    /// The writes in flight. The file system still reports their bytes as free.
    reserved: Counter,
}

impl FreeSpace {
    pub(super) fn new(data: &Path) -> Self {
        Self {
            data: data.to_path_buf(),
            spare: 0,
            checked_spare: 0,
            rejected: 0,
            reserved: Counter::default(),
        }
    }

    /// Reserves space for batches of these sizes, until their write has ended. Batches that are `urgent` may lead to free space, so they
    /// may use a quarter of the reserve.
    ///
    /// # Errors
    /// The exhausted resource and a message, if only the reserve is left.
    pub(super) async fn take(
        &mut self,
        batches: impl Iterator<Item = u64> + Clone,
        urgent: bool,
    ) -> Result<Reservation, (Lack, io::Error)> {
        let bytes = batches.clone().sum();
        if self.spare < bytes || buggify("early-free-space-check") {
            let reserved = self.reserved.get();
            let mut room = match disk::room(&self.data).await {
                Ok(room) => room,
                Err(error) => {
                    let admit = || Ok(self.reserved.reserve(bytes));
                    return lack(&error).map_or_else(admit, |lack| Err((lack, error)));
                }
            };
            room.free = room.free.saturating_sub(reserved);
            let spare = spare(room);
            self.checked_spare = spare;
            if urgent && spare_if_urgent(room) >= bytes {
                return Ok(self.reserved.reserve(bytes));
            }
            if spare < bytes {
                self.rejected = batches.max().unwrap_or_default();
                let text = format!(
                    "the data directory has only {} MB free, which is reserved for metadata and recovery: free disk space, or lower retention.bytes or retention.ms",
                    room.free >> 20
                );
                return Err((Lack::Room, io::Error::other(text)));
            }
            // Other files grow too, so records take at most half of the reserve's size before the next check.
            self.spare = (spare / 2).min(reserve(room) / 2).max(bytes);
        }
        (self.spare, self.rejected) = (self.spare - bytes, 0);
        Ok(self.reserved.reserve(bytes))
    }

    /// Reserves space that only saves time, unless the disk is nearly full.
    pub(super) fn take_optional(&mut self, bytes: u64) -> Option<Reservation> {
        (self.checked_spare >= 2 * RESERVE).then(|| {
            self.spare = self.spare.saturating_sub(bytes);
            self.reserved.reserve(bytes)
        })
    }

    /// Returns the bytes that a busy log may allocate ahead of its records.
    pub(super) fn share_per_log(&self) -> u64 {
        self.checked_spare / SHARES
    }

    /// Returns the space that must be free before writes resume. With less, the next append would fail too.
    pub(super) fn needed_to_resume(&self) -> u64 {
        self.rejected.max(BATCH_BYTES)
    }
}

/// Returns the bytes that records may take.
pub(super) fn spare(room: disk::Room) -> u64 {
    room.free.saturating_sub(reserve(room))
}

fn spare_if_urgent(room: disk::Room) -> u64 {
    room.free.saturating_sub(reserve(room) / 4 * 3)
}

/// Returns true if a compaction may extend its file to `written` bytes. It leaves space for records, but a small one may use the reserve,
/// because it may free more than it takes.
pub(super) fn may_compact(room: disk::Room, written: u64) -> bool {
    let reserve = reserve(room);
    room.free >= 2 * reserve || (written <= reserve / 2 && room.free >= reserve / 2)
}

fn reserve(room: disk::Room) -> u64 {
    RESERVE.min(room.all / RESERVE_DIVISOR)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn the_disk_is_asked_again_before_others_can_have_filled_it() {
        process::run(async {
            let mut room = FreeSpace::new(Path::new("/"));
            let taken = room.take([1].into_iter(), false).await;
            taken.expect("there is room for a byte");
            assert!(room.spare <= RESERVE / 2, "{}", room.spare);
            let before = room.spare;
            let taken = room.take([10].into_iter(), false).await;
            taken.expect("there is room for ten bytes");
            assert_eq!(room.spare, before - 10);
        });
    }

    #[test]
    fn who_found_no_room_waits_for_as_much() {
        process::run(async {
            let mut room = FreeSpace::new(Path::new("/"));
            let huge = 1 << 60;
            let refused = room.take([5, huge, 7].into_iter(), false).await;
            assert!(refused.is_err());
            assert_eq!(room.needed_to_resume(), huge);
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
            let full = mb(all, RESERVE.min((all << 20) / RESERVE_DIVISOR) >> 20);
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
