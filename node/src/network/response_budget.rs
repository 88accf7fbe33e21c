//! Room for answers that their clients have not taken yet.
//!
//! Some requests of a few bytes are answered with all that a broker knows. So answers are encoded as soon as they are
//! made, and count until the kernel has them. While they are too many, the shard makes no more of that kind; and a client
//! that takes nothing of a large answer meanwhile is given up soon, so that it holds up others no longer.
//!
//! Records are sent from their files, and each of those takes a descriptor for as long as anybody reads it. They are few, too, and whoever
//! stands still on the last of them is given up in the same way. Some are kept for brokers: no client holds up replication.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use highwater_core::api::Origin;
use tokio::sync::Notify;

use crate::io::clock;
use crate::storage::LazyFile;

/// An answer up to this size is never the reason why there is no room.
const SMALL: usize = 16 * 1024;

/// The longest that a client may take nothing of a larger one while others wait.
const STALL_IN_NEED: Duration = Duration::from_secs(1);

/// The room that all connections of a node share.
#[derive(Clone, Debug)]
pub(crate) struct ResponseBudget(Arc<Room>);

#[derive(Debug)]
struct Room {
    bytes: Space,
    /// Files that answers are read from.
    files: Space,
    /// So many more are there for brokers.
    files_for_brokers: usize,
    /// Told when somebody begins to wait for either.
    need: Notify,
    /// Told when there is room for bytes again.
    freed: Notify,
}

/// Room of one kind.
#[derive(Debug)]
struct Space {
    all: usize,
    held: AtomicUsize,
    /// Somebody waits for some of it.
    needed: AtomicBool,
}

impl Space {
    fn new(all: usize) -> Self {
        Self {
            all,
            held: AtomicUsize::new(0),
            needed: AtomicBool::new(false),
        }
    }
}

impl Room {
    /// Whether some is left of a kind. If not, room is made.
    fn has(&self, space: &Space) -> bool {
        let full = space.held.load(Ordering::Relaxed) >= space.all;
        if full && !space.needed.swap(true, Ordering::Relaxed) {
            self.need.notify_waiters();
        }
        if !full {
            space.needed.store(false, Ordering::Relaxed);
        }
        !full
    }
}

impl ResponseBudget {
    /// Room for `bytes`, of which the last answer that begins within them may take more, and for the records of so many `files`.
    pub(crate) fn new(bytes: u32, files: usize) -> Self {
        Self(Arc::new(Room {
            bytes: Space::new(bytes as usize),
            files: Space::new(files - files / 3),
            files_for_brokers: files / 3,
            need: Notify::new(),
            freed: Notify::new(),
        }))
    }

    /// Whether one more answer of any size may be made. If not, room is made.
    pub(crate) fn has_room(&self) -> bool {
        self.0.has(&self.0.bytes)
    }

    /// Returns true if all memory is taken. Unlike [`Self::has_room`], this disconnects no client.
    pub(crate) fn is_full(&self) -> bool {
        self.0.bytes.held.load(Ordering::Relaxed) >= self.0.bytes.all
    }

    /// Resolves when another may be made. One at a time waits for it.
    pub(crate) async fn room(&self) {
        while !self.has_room() {
            self.0.freed.notified().await;
        }
    }

    /// An answer of `len` bytes is made.
    pub(crate) fn hold(&self, len: usize) -> Held {
        self.0.bytes.held.fetch_add(len, Ordering::Relaxed);
        Held {
            room: self.clone(),
            len,
            reads_files: false,
        }
    }

    /// How many files that nobody else reads one more answer may be made from: half of what is left, so that no single client takes all. If that
    /// is none, room is made.
    pub(crate) fn files_for(&self, origin: Origin) -> usize {
        let room = &self.0;
        room.has(&room.files);
        let all = match origin {
            Origin::Broker => room.files.all + room.files_for_brokers,
            Origin::Client => room.files.all,
        };
        let held = room.files.held.load(Ordering::Relaxed);
        all.saturating_sub(held).div_ceil(2)
    }

    /// Answers begin to be made from this file.
    pub(crate) fn pin(&self, file: Arc<LazyFile>) -> PinnedFile {
        if file.pin() {
            self.0.files.held.fetch_add(1, Ordering::Relaxed);
        }
        let room = self.clone();
        PinnedFile { file, room }
    }
}

/// A file that answers are made from. It counts once, however many they are, until the last is sent.
#[derive(Debug)]
pub(crate) struct PinnedFile {
    pub(crate) file: Arc<LazyFile>,
    room: ResponseBudget,
}

impl Drop for PinnedFile {
    fn drop(&mut self) {
        if self.file.unpin() {
            self.room.0.files.held.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

/// An answer that is not sent yet.
#[derive(Debug)]
pub(crate) struct Held {
    room: ResponseBudget,
    len: usize,
    reads_files: bool,
}

impl Held {
    /// The rest of it comes from files that are [`PinnedFile`].
    pub(crate) fn with_files(mut self) -> Self {
        self.reads_files = true;
        self
    }

    /// Does `work`, which hands a piece of the answer to the client.
    ///
    /// # Errors
    /// Those of the work; and if the client takes nothing while others need the room.
    pub(crate) async fn during<T>(
        &self,
        work: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        tokio::select! {
            biased;
            done = work => done,
            error = self.stands_still() => Err(error),
        }
    }

    async fn stands_still(&self) -> io::Error {
        let since = clock::mono();
        let room = &self.room.0;
        loop {
            let mut need = std::pin::pin!(room.need.notified());
            need.as_mut().enable();
            if !self.takes(|space| space.needed.load(Ordering::Relaxed)) {
                need.await;
                continue;
            }
            clock::sleep_until(since + STALL_IN_NEED).await;
            if self.takes(|space| !room.has(space)) {
                let text = "the client did not read its response while the broker was short of memory for responses";
                return io::Error::new(io::ErrorKind::TimedOut, text);
            }
        }
    }

    /// Whether it takes much of a kind of room of which something is true.
    fn takes(&self, is: impl Fn(&Space) -> bool) -> bool {
        let room = &self.room.0;
        self.len > SMALL && is(&room.bytes) || self.reads_files && is(&room.files)
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        let room = &self.room.0;
        let before = room.bytes.held.fetch_sub(self.len, Ordering::Relaxed);
        if before >= room.bytes.all && before - self.len < room.bytes.all {
            room.freed.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn who_takes_nothing_is_given_up_once_others_need_the_room() {
        process::run(async {
            let room = ResponseBudget::new(100_000, 2);
            let (large, small) = (room.hold(100_000), room.hold(100));
            let never = || std::future::pending::<io::Result<()>>();
            let long = clock::sleep(STALL_IN_NEED * 2);
            tokio::select! {
                biased;
                _ = large.during(never()) => panic!("nobody needs its room"),
                () = long => {}
            }
            assert!(!room.has_room());
            tokio::select! {
                biased;
                _ = small.during(never()) => panic!("it would make no room"),
                stalled = large.during(never()) => {
                    let error = stalled.expect_err("nothing was taken");
                    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
                }
            }
            drop(large);
            room.room().await;
        });
    }

    #[cfg(simulated)]
    #[test]
    fn who_stood_still_before_the_room_was_needed_makes_way_for_who_waits() {
        process::run(async {
            let room = ResponseBudget::new(100_000, 2);
            let never = || std::future::pending::<io::Result<()>>();
            for _ in 0..2 {
                let large = room.hold(100_000);
                let began = clock::mono();
                crate::io::task::spawn(async move { drop(large.during(never()).await) });
                clock::sleep(STALL_IN_NEED / 2).await;
                room.room().await;
                assert_eq!((clock::mono() - began).as_secs(), STALL_IN_NEED.as_secs());
            }
            // Room that has come meanwhile is as good.
            let (large, other) = (room.hold(50_000), room.hold(50_000));
            assert!(!room.has_room());
            drop(other);
            tokio::select! {
                biased;
                _ = large.during(never()) => panic!("nobody needs its room any more"),
                () = clock::sleep(STALL_IN_NEED * 2) => {}
            }
        });
    }

    #[test]
    fn who_takes_no_records_is_given_up_once_others_need_the_files() {
        process::run(async {
            let room = ResponseBudget::new(100_000, 6);
            let silent = room.hold(100).with_files();
            let mut lent = Vec::new();
            for may in [2, 1, 1] {
                assert_eq!(room.files_for(Origin::Client), may);
                lent.extend((0..may).map(|_| room.pin(Arc::default())));
            }
            let never = || std::future::pending::<io::Result<()>>();
            tokio::select! {
                biased;
                _ = silent.during(never()) => panic!("nobody needs its files"),
                () = clock::sleep(STALL_IN_NEED * 2) => {}
            }
            assert_eq!(room.files_for(Origin::Client), 0);
            assert_eq!(room.files_for(Origin::Broker), 1);
            assert!(room.has_room(), "bytes are another matter");
            let other = room.hold(100);
            let stalled = tokio::select! {
                biased;
                _ = other.during(never()) => panic!("it has no file"),
                stalled = silent.during(never()) => stalled,
            };
            let error = stalled.expect_err("nothing was taken");
            assert_eq!(error.kind(), io::ErrorKind::TimedOut);
            drop(lent);
            assert_eq!(room.files_for(Origin::Client), 2);
        });
    }
}
