//! Notices when the disk is the bottleneck.
//!
//! The journal commits batches of 64 to 128 KiB with less CPU time than fsyncs of their segments take, but writes them twice. So they use it
//! only while the disk keeps up. docs/internals/benchmarks.md has the measurement.

use std::time::Duration;

use super::FsyncTime;

/// The disk is behind once this much has been written without a moment in which everything was committed.
const BUSY_BYTES: u64 = 12 << 20;

/// It counts as behind for this many further bytes, because the client whose requests were all answered at once leaves a short gap.
const LINGER_BYTES: u64 = 128 << 20;

/// A disk with such commits is behind at any load.
const SLOW_COMMIT: Duration = Duration::from_millis(20);

#[derive(Default, Debug)]
pub(in crate::storage) struct Backlog {
    busy_bytes: u64,
    linger_bytes: u64,
    commit_time: FsyncTime,
}

impl Backlog {
    /// Records a write that begins. `was_idle` says that no other write or commit is in flight.
    pub(in crate::storage) fn on_write(&mut self, bytes: u64, was_idle: bool) {
        self.busy_bytes = if was_idle { 0 } else { self.busy_bytes } + bytes;
        self.linger_bytes = match self.busy_bytes >= BUSY_BYTES {
            true => LINGER_BYTES,
            false => self.linger_bytes.saturating_sub(bytes),
        };
    }

    pub(super) fn on_commit(&mut self, took: Duration) {
        self.commit_time.note(took);
    }

    pub(in crate::storage) fn is_behind(&self) -> bool {
        self.linger_bytes > 0 || self.commit_time.get() >= SLOW_COMMIT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_disk_is_behind_for_a_while_after_a_long_busy_period() {
        let mut backlog = Backlog::default();
        let mut write = |bytes, was_idle| {
            backlog.on_write(bytes, was_idle);
            backlog.is_behind()
        };
        assert!(!write(BUSY_BYTES / 2, true) && !write(BUSY_BYTES / 2, true));
        assert!(write(BUSY_BYTES / 2, false));
        let short_periods = (0..).take_while(|_| write(1 << 20, true));
        assert_eq!(short_periods.count() as u64, (LINGER_BYTES >> 20) - 1);
    }
}
