//! Reads logs for the core: for coordinators that load, searches by time, share groups and their dead letters, and consumers of tiered
//! records. A consumer of local records gets a plan instead, which the driver sends without a copy.
//!
//! A read names its [`Owner`], which gets the resulting [`Chunk`]. The reader chooses the tier, and limits how many reads run or hold
//! memory at a time. Each kind of read has its own slots, and a free slot goes to the client that has the fewest.

mod chunk;
mod plan;
mod scan;
mod slots;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

pub(crate) use chunk::{BatchInfo, Chunk};
pub use scan::{Scan, Scanned};

use crate::ids::{Epoch, LogId, Offset, ReadId, ReqId, SegmentId};
use crate::log::Aborted;
use crate::output::Note;
use crate::remote::{RemoteDone, RemoteId, RemoteResult};
use crate::replica::Replicas;
use crate::turn::{Next, Turn};
use crate::wire::Str;
use plan::Planned;
use slots::{Client, Pool, Slots};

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
    /// A local load or search takes no slot, because a failed log never completes it.
    pool: Option<Pool>,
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
    fn slot(&self) -> Option<(Pool, Client)> {
        Some((self.pool?, Client::of(&self.read.owner)))
    }
}

impl Reader {
    /// Cancels a read, or frees the slot of its chunk.
    pub(crate) fn release(&mut self, id: ReadId) {
        match self.reads.get_mut(&id) {
            Some(
                entry @ Entry {
                    pool: Some(_),
                    state: State::Running { .. } | State::Cancelled,
                    ..
                },
            ) => entry.state = State::Cancelled,
            _ => self.remove(id),
        }
    }

    fn remove(&mut self, id: ReadId) {
        if let Some(entry) = self.reads.remove(&id)
            && let Some(slot) = entry.slot()
        {
            self.slots.leave(slot, id);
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
        let pool = self.reads.get(&id).and_then(|entry| entry.pool);
        pool.is_some_and(|pool| self.slots.has_queue(pool))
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
            }),
            _ => None,
        };
        if chunk.is_none() || !entry.pool.is_some_and(Pool::holds_chunks) {
            self.remove(id);
        }
        chunk
    }
}

impl Turn<'_> {
    /// Starts a read, or queues it for a slot. Returns `None` if the log has nothing to read there.
    ///
    /// The owner of a fetch's or a share group's read must [release](Reader::release) it once the chunk is no longer in memory.
    pub(crate) fn read(&mut self, replicas: &Replicas, read: Read) -> Option<ReadId> {
        let planned = Planned::new(self, replicas, &read)?;
        Some(self.submit(read, planned))
    }

    /// As [`Self::read`], for a read that no request waits for yet. It also returns `None` instead of queueing.
    pub(crate) fn read_ahead(&mut self, replicas: &Replicas, read: Read) -> Option<ReadId> {
        let planned = Planned::new(self, replicas, &read)?;
        self.has_slot(planned.pool)
            .then(|| self.submit(read, planned))
    }

    fn has_slot(&self, pool: Option<Pool>) -> bool {
        pool.is_none_or(|pool| self.reader.slots.is_free(pool, self.options))
    }

    fn submit(&mut self, read: Read, planned: Planned) -> ReadId {
        let (id, can_start) = (self.next_read(), self.has_slot(planned.pool));
        let mut entry = Entry {
            read,
            pool: planned.pool,
            state: State::Queued,
        };
        if let Some(slot) = entry.slot() {
            self.reader.slots.enter(slot, id, can_start);
        }
        if can_start {
            entry.state = planned.start(self, id);
        }
        self.reader.reads.insert(id, entry);
        id
    }

    /// Gives the free slots to queued reads. Each is planned again, because its log may have changed meanwhile.
    pub(crate) fn start_queued_reads(&mut self, replicas: &Replicas) {
        while let Some(id) = self.reader.slots.promote(self.options)
            && let Some(mut entry) = self.reader.reads.remove(&id)
        {
            entry.state = match Planned::new(self, replicas, &entry.read)
                .filter(|one| one.pool == entry.pool)
            {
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

    /// As [`Reader::complete`], for a read from the object store. After a failure the chunk is empty.
    pub(crate) fn on_remote_read(
        &mut self,
        replicas: &Replicas,
        id: RemoteId,
        result: RemoteResult,
    ) -> Option<Chunk> {
        let id = match id {
            RemoteId::Search(id) => id,
            RemoteId::Fetch(log, offset) => self.remote_reads.reading((log, offset))?,
            _ => return None,
        };
        let mut chunk = self.reader.complete(id, Scanned::default())?;
        match (result, replicas.get(chunk.read.log)) {
            (Ok(RemoteDone::Records(records)), _) => chunk.fill(records),
            // Retention may have deleted the object meanwhile, which is no failure.
            (Err(error), Some(partition)) if partition.start() <= chunk.read.from => {
                self.note(Note::RemoteFailed {
                    operation: "read",
                    folder: partition.folder(),
                    error,
                });
            }
            _ => {}
        }
        Some(chunk)
    }
}
