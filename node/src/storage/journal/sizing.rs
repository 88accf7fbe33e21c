//! Decides how large and how old a journal file may get. Its retirement takes one fsync per log, so both grow with its logs.

use std::time::Duration;

use crate::config::settings::DEFAULT_JOURNAL_BYTES;
use crate::io::buggify;

/// A file is retired this long after its last entry, so that an idle node has nothing to replay and holds no descriptors.
pub(super) const IDLE_TIME: Duration = Duration::from_secs(30);

/// On a quiet node, retirements take one fsync in this time.
const AGE_PER_LOG: Duration = Duration::from_millis(100);

/// Bounds how long the journal keeps the records of a deleted topic.
const MAX_AGE: Duration = Duration::from_secs(300);

/// On a busy node, retirements take one fsync for this many bytes.
const BYTES_PER_LOG: u64 = 256 << 10;

const MIN_FILE_BYTES: u64 = 32 << 20;

/// A replay needs time and memory for each entry, so a file grows beyond its minimum only up to this many.
const MAX_ENTRIES: u64 = 1 << 20;

/// A file grows beyond its minimum only up to the disk's free space divided by this.
const FREE_SPACE_DIVISOR: u64 = 16;

/// The bounds of one file's capacity.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sizing {
    pub(super) min: u64,
    pub(super) max: u64,
    per_log: u64,
}

impl Sizing {
    /// Takes `log.journal.bytes`. An operator who has changed that gets the whole size for any number of logs.
    pub(super) fn new(journal_bytes: u64) -> Self {
        // One file takes new entries while the other is retired.
        let max = journal_bytes / 2;
        let (min, per_log) = match journal_bytes {
            _ if buggify("small-limits") => ((max / 4).min(4 << 10), 512),
            DEFAULT_JOURNAL_BYTES => (MIN_FILE_BYTES, BYTES_PER_LOG),
            _ => (max, 0),
        };
        Self { min, max, per_log }
    }

    /// Lowers the maximum for a disk on which records may take `spare` bytes.
    pub(super) fn within(self, spare: u64) -> Self {
        let max = (spare / FREE_SPACE_DIVISOR).clamp(self.min, self.max);
        Self { max, ..self }
    }

    /// Returns how full a file is, in percent. It is retired above 100.
    pub(super) fn fill_percent(self, bytes: u64, entries: u64, logs: usize) -> u64 {
        let percent = |part: u64, whole: u64| (100 * part).div_ceil(whole.max(1));
        let by_entries = percent(entries, MAX_ENTRIES).min(percent(bytes, self.min));
        percent(bytes, self.capacity(logs)).max(by_entries)
    }

    fn capacity(self, logs: usize) -> u64 {
        (logs as u64 * self.per_log).clamp(self.min, self.max)
    }

    /// Returns the length to prepare for the successor of a file that has `bytes` of entries so far.
    pub(super) fn next_len(self, bytes: u64, logs: usize) -> u64 {
        (bytes + bytes / 4)
            .next_power_of_two()
            .clamp(self.min, self.capacity(logs))
    }

    /// Returns the length that a file may keep after it had `bytes` of entries. It is generous, so that a steady load changes no length.
    pub(super) fn kept_len(self, bytes: u64) -> u64 {
        (4 * bytes).clamp(self.min, self.max)
    }
}

/// Returns how long after its first entry a file is retired.
pub(super) fn max_age(logs: usize) -> Duration {
    (AGE_PER_LOG * logs as u32).clamp(IDLE_TIME, MAX_AGE)
}

/// Returns true if a retirement takes so few fsyncs that it may come early.
pub(super) fn are_few(logs: usize) -> bool {
    max_age(logs) == IDLE_TIME
}

#[cfg(all(test, not(simulated)))]
mod tests {
    use super::*;

    #[test]
    fn the_default_capacity_follows_the_logs_and_the_free_space() {
        let sizing = Sizing::new(DEFAULT_JOURNAL_BYTES);
        assert_eq!(
            [1, 200, 2_000, 20_000].map(|logs| sizing.capacity(logs) >> 20),
            [32, 50, 500, 512]
        );
        assert_eq!(
            [0, 1 << 30, 1 << 40].map(|spare| sizing.within(spare).capacity(20_000) >> 20),
            [32, 64, 512]
        );
    }

    #[test]
    fn another_size_is_fixed() {
        for bytes in [4 << 10, 64 << 20, 256 << 20] {
            for logs in [1, 20_000] {
                let fill = |end| {
                    Sizing::new(bytes)
                        .within(0)
                        .fill_percent(end, 2 * MAX_ENTRIES, logs)
                };
                assert_eq!([fill(bytes / 2), fill(bytes / 2 + 1)], [100, 101]);
            }
        }
    }

    #[test]
    fn many_small_entries_fill_a_file() {
        let sizing = Sizing::new(DEFAULT_JOURNAL_BYTES);
        assert_eq!(sizing.fill_percent(128 << 20, MAX_ENTRIES + 1, 20_000), 101);
    }
}
