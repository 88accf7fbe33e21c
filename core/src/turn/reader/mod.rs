//! Reads logs for the core: for coordinators that load, searches by time, share groups and their dead letters, and consumers of tiered
//! records. A consumer of local records gets a plan instead, which the driver sends without a copy.
//!
//! A read names its [`Owner`], which gets the resulting [`Chunk`]. The reader chooses the tier, and limits how many reads run or hold
//! memory at a time. Each kind of read has its own slots, and a free slot goes to the client that has the fewest.

mod chunk;
mod plan;
mod slots;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::ids::{Epoch, LogId, Offset, ReadId, ReqId, SegmentId};
use crate::log::Aborted;
use crate::scan::Scanned;
use crate::turn::{Next, Turn};
use crate::wire::Str;
use slots::{Client, Slots};

pub(crate) use chunk::{BatchInfo, Chunk};
pub(crate) use plan::{Operation, Planned};
pub(crate) use slots::Pool;

/// A share group's read covers the batches that start within this many offsets.
pub(crate) const SHARE_OFFSETS: i64 = 2048;

/// A read of the next batches of a log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Read {
    pub(crate) owner: Owner,
    pub(crate) log: LogId,
    pub(crate) from: Offset,
    /// A local read has only batches that start below this offset.
    pub(crate) limit: Offset,
}

/// What a read is for.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Owner {
    /// The load of a group coordinator, in this leader epoch.
    Groups(Epoch),
    /// The load of a transaction coordinator.
    Transactions(Epoch),
    Search(Search),
    /// The comparison of one batch after a recovery, from the local log or from an object.
    Comparison {
        is_remote: bool,
    },
    /// The repetition of a failed read of an object.
    Recheck {
        min_timestamp: Option<i64>,
    },
    /// Consumers of an offset that is only in the object store.
    Fetch,
    /// A share group. Without `has_records`, a local read has only the batch headers.
    Share {
        group: Str,
        has_records: bool,
        is_read_committed: bool,
    },
}

/// A search for the first record at or after `timestamp`. The reader skips what is known to be earlier.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Search {
    pub(crate) request: ReqId,
    /// The indexes of the topic and the partition in the request.
    pub(crate) row: (usize, usize),
    pub(crate) timestamp: i64,
}

/// All reads that are queued, running, or whose chunk is held.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Reader {
    reads: BTreeMap<ReadId, Entry>,
    slots: Slots,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Entry {
    read: Read,
    pool: Pool,
    state: State,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum State {
    Queued,
    Running {
        /// The aborted transactions that were in memory when the read started.
        aborted: Vec<Aborted>,
        position: Option<(SegmentId, u64)>,
    },
    /// It keeps its slot until the driver completes it.
    Cancelled,
    /// Its owner has the chunk in memory, until it calls [`Reader::release`].
    Held,
}

impl Entry {
    fn slot(&self) -> (Pool, Client) {
        (self.pool, Client::of(&self.read.owner))
    }
}

impl Reader {
    pub(crate) fn is_comparison(&self, id: ReadId) -> bool {
        (self.reads.get(&id)).is_some_and(|it| matches!(it.read.owner, Owner::Comparison { .. }))
    }

    /// Cancels a read, or frees the slot of its chunk.
    pub(crate) fn release(&mut self, id: ReadId) {
        match self.reads.get_mut(&id) {
            Some(
                entry @ Entry {
                    state: State::Running { .. } | State::Cancelled,
                    ..
                },
            ) => entry.state = State::Cancelled,
            _ => self.remove(id),
        }
    }

    fn remove(&mut self, id: ReadId) {
        if let Some(entry) = self.reads.remove(&id) {
            self.slots.leave(entry.slot(), id);
        }
    }

    pub(crate) fn has(&self, id: ReadId) -> bool {
        self.reads.contains_key(&id)
    }

    pub(crate) fn is_queued(&self, id: ReadId) -> bool {
        (self.reads.get(&id)).is_some_and(|entry| entry.state == State::Queued)
    }

    /// Returns true if other reads wait for the slot that a chunk holds.
    pub(crate) fn is_contended(&self, id: ReadId) -> bool {
        (self.reads.get(&id)).is_some_and(|entry| self.slots.has_queue(entry.pool))
    }

    /// Ends a read with the driver's result. Returns `None` if it was cancelled.
    pub(crate) fn complete(&mut self, id: ReadId, scanned: Scanned) -> Option<Chunk> {
        let entry = self.reads.get_mut(&id)?;
        let chunk = match core::mem::replace(&mut entry.state, State::Held) {
            State::Running { aborted, position } => Some(Chunk {
                id,
                read: entry.read.clone(),
                bytes: scanned.bytes,
                aborted: [aborted, scanned.aborted].concat(),
                position,
                remote_end: None,
                failure: None,
                is_lost: false,
            }),
            _ => None,
        };
        if chunk.is_none() || !entry.pool.holds_chunks() {
            self.remove(id);
        }
        chunk
    }
}

impl Turn<'_> {
    pub(crate) fn has_slot(&self, pool: Pool) -> bool {
        self.reader.slots.is_free(pool, self.limit_cap)
    }

    pub(crate) fn submit(&mut self, read: Read, planned: Planned) -> ReadId {
        let id = self.next_read();
        self.start_or_queue(id, read, planned);
        id
    }

    fn start_or_queue(&mut self, id: ReadId, read: Read, planned: Planned) {
        let can_start = self.has_slot(planned.pool);
        let mut entry = Entry {
            read,
            pool: planned.pool,
            state: State::Queued,
        };
        self.reader.slots.enter(entry.slot(), id, can_start);
        if can_start {
            entry.state = planned.start(self, id);
        }
        self.reader.reads.insert(id, entry);
    }

    /// Gives the free slots to queued reads. Each is planned again, because its log may have changed meanwhile.
    pub(crate) fn start_queued_reads(&mut self, plan: impl Fn(&Self, &Read) -> Option<Planned>) {
        while let Some(id) = self.reader.slots.promote(self.limit_cap)
            && let Some(mut entry) = self.reader.reads.remove(&id)
        {
            entry.state = match plan(self, &entry.read) {
                // Its records have moved to the other tier. The id keeps its place in the order of arrival.
                Some(planned) if planned.pool != entry.pool => {
                    self.reader.slots.leave(entry.slot(), id);
                    self.start_or_queue(id, entry.read, planned);
                    continue;
                }
                Some(planned) => planned.start(self, id),
                None => {
                    self.next.push_back(Next::NothingToRead(id));
                    State::Running {
                        aborted: Vec::new(),
                        position: None,
                    }
                }
            };
            self.reader.reads.insert(id, entry);
        }
    }
}
