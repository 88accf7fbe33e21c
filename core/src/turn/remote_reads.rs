//! The reads from the object store that consumers wait for. `handlers/fetch/remote.rs` starts and serves them.

use alloc::collections::BTreeMap;

use super::Chunk;
use crate::ids::{LogId, Offset, ReadId};

/// A log, and the offset that a consumer fetches.
pub(crate) type FetchPosition = (LogId, Offset);

/// The reads from the object store that consumers have asked for, or will.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct RemoteReads(pub(crate) BTreeMap<FetchPosition, Wanted>);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Wanted {
    pub(crate) read: ReadId,
    pub(crate) chunk: Option<Chunk>,
    /// The age of the chunk, or else the ticks since a fetch last asked for it.
    pub(crate) ticks: u8,
}

impl RemoteReads {
    pub(crate) fn reading(&self, position: FetchPosition) -> Option<ReadId> {
        Some(self.0.get(&position)?.read)
    }
}
