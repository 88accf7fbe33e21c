//! Writes a group's records to a pipe, and finds out which of them the reader has taken.
//!
//! An empty pipe does not show that the reader has used the bytes: `head -n 1` reads a whole buffer, and drops the rest. So a record
//! counts once the reader has emptied the pipe of that record alone, or of a later one. A reader takes the later record only when it
//! is done with its buffer.

use std::io::{self, ErrorKind, IsTerminal, Write};
use std::os::fd::AsFd;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::io::Errno;

use crate::out::warn;

/// The first records go one at a time, so that the group continues exactly where `head` has stopped.
const SINGLE_RECORDS: u64 = 100;

/// A reader that takes longer for a record gets one at a time, which costs it little.
const SLOW_RECORD: Duration = Duration::from_millis(2);

/// Half of a pipe's usual capacity, so that the write of several records does not block.
const MAX_WRITE_BYTES: usize = 32 << 10;

/// How much of the reader's work is handed over at a time. A commit, a rebalance and a share group's other members wait for it.
const WINDOW: Duration = Duration::from_millis(250);

/// The kernel does not report that a pipe has become empty, so the writer spins at first, and then sleeps for longer and longer.
const SPIN: Duration = Duration::from_micros(100);
const MAX_SLEEP: Duration = Duration::from_millis(50);

/// How long the reader may still take after a signal.
const GRACE: Duration = Duration::from_secs(5);

static DEADLINE: OnceLock<Instant> = OnceLock::new();

/// Limits all further waiting for the reader. A write is never cut short, because the reader would get a part of a record.
pub(super) fn stop_waiting_soon() {
    DEADLINE.get_or_init(|| Instant::now() + GRACE);
}

/// Returns false for a file, and for a device such as `/dev/null`.
pub(super) fn has_reader(out: &(impl AsFd + IsTerminal)) -> bool {
    let kind = fstat(out).map(|stat| FileType::from_raw_mode(stat.st_mode));
    out.is_terminal() || !matches!(kind, Ok(FileType::RegularFile | FileType::CharacterDevice))
}

/// Standard output, and what is known about its reader.
#[derive(Clone, Copy, Default)]
pub(super) struct Pipe {
    /// The records that the reader has taken.
    pub(super) taken: u64,
    /// The reader's time for each record of the last write.
    pace: Duration,
}

impl Pipe {
    /// Returns `None` if standard output is not a pipe.
    pub(super) fn stdout() -> Option<Self> {
        let mode = fstat(io::stdout()).ok()?.st_mode;
        (FileType::from_raw_mode(mode) == FileType::Fifo).then(Self::default)
    }

    /// Returns how many records to hand over next. It grows slowly, because a job that is acquired and not taken loses a delivery.
    pub(super) fn window(&self) -> u64 {
        let in_time = WINDOW.div_duration_f32(self.pace) as u64;
        in_time.clamp(1, 1 + self.taken / 2)
    }

    /// Writes the records that end at `ends` in `bytes`, and blocks until the reader has taken them. Fails with `BrokenPipe` if the
    /// reader has gone, or is too slow after a signal.
    pub(super) fn write(
        &mut self,
        out: &mut (impl Write + AsFd),
        bytes: &[u8],
        ends: &[usize],
    ) -> io::Result<()> {
        let (taken_before, mut sent, mut start) = (self.taken, 0, 0);
        while sent < ends.len() {
            let mut count = 1;
            if self.taken >= SINGLE_RECORDS && self.pace < SLOW_RECORD {
                // The last record goes alone, and confirms the others.
                let others = &ends[sent..ends.len() - 1];
                count = count.max(others.partition_point(|end| end - start <= MAX_WRITE_BYTES));
            }
            let (end, began) = (ends[sent + count - 1], Instant::now());
            out.write_all(&bytes[start..end])?;
            out.flush()?;
            wait_until_empty(out)?;
            self.pace = began.elapsed() / count as u32;
            self.taken = taken_before + (sent + usize::from(count == 1)) as u64;
            (sent, start) = (sent + count, end);
        }
        Ok(())
    }
}

/// Returns true if the pipe has no reader, for which it waits up to `timeout`.
pub(super) fn is_closed(pipe: &impl AsFd, timeout: Duration) -> io::Result<bool> {
    let timeout = Timespec::try_from(timeout).map_err(io::Error::other)?;
    // POLLERR and POLLHUP are reported without being asked for.
    match poll(&mut [PollFd::new(pipe, PollFlags::empty())], Some(&timeout)) {
        Err(Errno::INTR) => Ok(false),
        ready => Ok(ready? > 0),
    }
}

fn is_empty(pipe: &impl AsFd) -> io::Result<bool> {
    // macOS reports the unread bytes at the writing end only as the size.
    Ok(match cfg!(target_os = "linux") {
        true => rustix::io::ioctl_fionread(pipe)? == 0,
        false => fstat(pipe)?.st_size == 0,
    })
}

fn wait_until_empty(pipe: &impl AsFd) -> io::Result<()> {
    let began = Instant::now();
    while !is_empty(pipe)? {
        let waited = began.elapsed();
        if waited < SPIN {
            std::thread::yield_now();
        } else if is_closed(pipe, MAX_SLEEP.min(waited / 4))? && !is_empty(pipe)? {
            return Err(ErrorKind::BrokenPipe.into());
        } else if DEADLINE.get().is_some_and(|at| *at < Instant::now()) {
            warn("the reader has not taken the last records, so the group will deliver them again");
            return Err(ErrorKind::BrokenPipe.into());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};

    use super::*;

    /// Writes 5,000 lines to a reader with a buffer of this size, which ends after `wanted` lines. Returns how many count.
    fn taken(buffer_bytes: usize, wanted: usize) -> u64 {
        let (reader, mut writer) = io::pipe().unwrap();
        let lines = BufReader::with_capacity(buffer_bytes, reader).lines();
        let reader = std::thread::spawn(move || lines.take(wanted).count());
        let (mut pipe, bytes) = (Pipe::default(), "job\n".repeat(5000));
        let ends = Vec::from_iter((1..=5000).map(|count| 4 * count));
        let written = pipe.write(&mut writer, bytes.as_bytes(), &ends);
        assert_eq!(reader.join().unwrap(), wanted);
        assert_eq!(written.is_ok(), wanted == 5000);
        pipe.taken
    }

    #[test]
    fn no_record_counts_that_the_reader_has_not_used() {
        for buffer_bytes in [1, 8192, 1 << 20] {
            for wanted in [0, 3, 100, 5000] {
                assert_eq!(taken(buffer_bytes, wanted), wanted as u64);
            }
            for wanted in [101, 3000, 4999] {
                assert!((100..=wanted as u64).contains(&taken(buffer_bytes, wanted)));
            }
        }
    }

    #[test]
    fn the_window_follows_the_reader() {
        let window = |taken, pace| Pipe { taken, pace }.window();
        assert_eq!(window(0, Duration::ZERO), 1);
        assert_eq!(window(1000, Duration::from_micros(1)), 501);
        assert_eq!(window(1000, Duration::from_secs(2)), 1);
    }
}
