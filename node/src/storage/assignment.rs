//! Records for which reassignment a replica's directory was created, so that a restart continues the copy.
//!
//! A directory from an earlier assignment must not be continued: compaction may since have removed the tombstones of keys that it has.
//! A removal raises the leader epoch, so the epoch in which a reassignment began tells the two apart. A file that is lost or corrupt only
//! makes the copy start again.

use std::path::Path;

use highwater_core::Epoch;
use highwater_core::wire::Uuid;

use super::replace;
use crate::io::disk;

pub(super) const FILE: &str = "highwater.assignment";

/// The reassignment that adds a replica.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Assignment {
    pub(crate) topic_id: Uuid,
    /// The leader epoch in which it began.
    pub(crate) epoch: Epoch,
    /// The directory of an earlier assignment is to be kept for good.
    pub(crate) keeps_earlier: bool,
}

impl Assignment {
    /// The checksum keeps a flipped bit from turning an earlier epoch into this one.
    fn text(self) -> String {
        let line = format!("topic_id={} leader_epoch={}", self.topic_id, self.epoch);
        format!("{line} crc={:08x}\n", crc32c::crc32c(line.as_bytes()))
    }

    pub(super) async fn has_created(self, directory: &Path) -> bool {
        let stored = disk::read_file(&directory.join(FILE)).await;
        stored.is_ok_and(|stored| stored == self.text())
    }

    /// The directory must be new.
    pub(super) async fn record(self, directory: &Path) {
        let _ = replace(&directory.join(FILE), self.text().as_bytes()).await;
    }
}
