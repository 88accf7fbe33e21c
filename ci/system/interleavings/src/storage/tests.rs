//! Each test's own thread is the node's main thread, which appends.

use std::path::PathBuf;

use bytes::Bytes;
use highwater_core::{LogId, SegmentId};
use shuttle::future::block_on;
use tokio::sync::mpsc;

use super::Completion;
use super::free_space::FreeSpace;
use super::log_files::LogFiles;
use super::open_segment::OpenSegment;
use super::sync_state::Fsync;
use super::write_behind::WriteBehind;
use crate::io::disk::File;
use crate::io::task;
use crate::runtime::Pool;
use crate::sync::Arc;

const SCHEDULES: usize = 5_000;
const APPENDS: [&[u8]; 3] = [b"first", b"second", b"third"];

fn segment() -> SegmentId {
    SegmentId::new(0)
}

struct Log {
    files: Arc<LogFiles>,
    file: File,
    write_behind: WriteBehind,
    failures: mpsc::UnboundedReceiver<Completion>,
    appended: Vec<u8>,
}

impl Log {
    /// With little `allocated`, an append starts a write at once. Otherwise only its age does.
    fn new(allocated: u64) -> Self {
        let files = Arc::new(LogFiles::new(LogId(0), PathBuf::new()));
        let (file, (completions, failures)) = (File::default(), mpsc::unbounded_channel());
        block_on(files.tail.allocate(segment(), &file, 0..allocated));
        Self {
            files,
            file,
            write_behind: WriteBehind::new(Pool, completions),
            failures,
            appended: Vec::new(),
        }
    }

    fn append(&mut self, bytes: &'static [u8]) {
        let position = self.appended.len() as u64;
        self.appended.extend(bytes);
        assert!((self.write_behind).accepts(&self.files, segment(), self.appended.len() as u64));
        let (target, bytes) = ((segment(), &self.file), Bytes::from_static(bytes));
        (self.write_behind).push(&self.files, target, position, bytes, &mut FreeSpace);
        self.write_behind.dispatch();
    }

    /// Starts a thread that must read all that was appended so far.
    fn start_reader(&self) {
        let segment = OpenSegment::new(segment(), self.file.clone(), Arc::clone(&self.files.tail));
        let expected = self.appended.clone();
        task::spawn(async move {
            assert!(segment.len().unwrap() >= expected.len() as u64);
            assert_eq!(segment.read_at(0, expected.len()).await.unwrap(), expected);
        });
    }

    /// Starts a thread whose fsync must cover all that was appended so far, if it succeeds.
    fn start_fsync(&self, may_fail: bool) {
        let (files, file, expected) = (
            Arc::clone(&self.files),
            self.file.clone(),
            self.appended.clone(),
        );
        task::spawn(async move {
            match files.sync(Fsync::Blocking, || ()).await {
                Ok(()) => assert!(file.content().durable.starts_with(&expected)),
                Err(error) => assert!(may_fail, "{error}"),
            }
        });
    }

    /// Waits for all threads. Returns whether the tail is empty, and whether a background write has reported a failure.
    fn finish(self) -> (bool, bool) {
        drop(self.write_behind);
        task::join_all();
        (self.files.tail.is_empty(), !self.failures.is_empty())
    }
}

/// Random schedules find races between near steps, and PCT those in which one thread stalls for long.
fn check(test: fn(Log)) {
    for allocated in [64, 1 << 20] {
        shuttle::check_random(move || test(Log::new(allocated)), SCHEDULES);
        shuttle::check_pct(move || test(Log::new(allocated)), SCHEDULES, 3);
    }
}

#[test]
fn every_append_reaches_the_file_without_a_later_one() {
    check(|mut log| {
        let file = log.file.clone();
        APPENDS.into_iter().for_each(|bytes| log.append(bytes));
        assert_eq!(log.finish(), (true, false));
        assert_eq!(file.content().written, APPENDS.concat());
    });
}

#[test]
fn readers_see_each_append_while_it_moves_to_the_file() {
    check(|mut log| {
        for bytes in APPENDS {
            log.append(bytes);
            log.start_reader();
        }
        assert_eq!(log.finish(), (true, false));
    });
}

#[test]
fn an_fsync_covers_every_earlier_append() {
    check(|mut log| {
        for bytes in APPENDS {
            log.append(bytes);
            log.start_fsync(false);
        }
        assert_eq!(log.finish(), (true, false));
    });
}

#[test]
fn no_fsync_succeeds_beside_or_after_a_failed_one() {
    check(|mut log| {
        log.file.content().fails_next_fsync = true;
        for bytes in APPENDS {
            log.append(bytes);
            log.start_fsync(true);
        }
        assert_eq!(log.finish(), (true, false));
    });
}

#[test]
fn a_failed_write_is_reported_and_its_bytes_stay_readable() {
    check(|mut log| {
        log.file.content().fails_next_write = true;
        for bytes in APPENDS {
            log.append(bytes);
            log.start_reader();
        }
        let (_, has_failed) = log.finish();
        assert!(has_failed);
    });
}

#[test]
fn nothing_is_written_after_a_discard() {
    check(|mut log| {
        let (files, file) = (Arc::clone(&log.files), log.file.clone());
        APPENDS.into_iter().for_each(|bytes| log.append(bytes));
        block_on(files.tail.discard(segment()));
        let written = file.content().written.clone();
        assert_eq!(log.finish(), (true, false));
        assert_eq!(file.content().written, written);
    });
}
