//! The state of each log. `lifecycle` describes the states, and makes the transitions.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use highwater_core::wire::Uuid;
use highwater_core::{Cut, LogId};

use super::commit::{InFlight, Uncommitted};
use super::log_files::LogFiles;
use super::recent::RecentAppends;
use super::write::{Offloaded, QueuedAppend};

#[derive(Debug)]
pub(super) struct LogTable {
    data: PathBuf,
    /// Indexed by [`LogId`]. Ids are not used again, so a closed log keeps only a null pointer.
    slots: Vec<Option<Box<Slot>>>,
}

#[derive(Debug)]
enum Slot {
    Opening { _ticket: Arc<()> },
    Open(Opened),
    Truncating { _ticket: Arc<()> },
}

/// Most of an open log's state is allocated at its first use, because a node may have very many idle logs.
#[derive(Debug)]
struct Opened {
    /// The name of the log's directory.
    name: Box<OsStr>,
    directory_id: Option<(u64, u64)>,
    log: OnceLock<Box<OpenLog>>,
}

/// Ties background work to the state for which it was started.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ticket(Weak<()>);

impl Ticket {
    /// Returns false once the log has left that state.
    pub(super) fn is_current(&self) -> bool {
        self.0.strong_count() > 0
    }
}

/// What an open log does with appends.
#[derive(Debug)]
pub(super) enum Phase {
    Accepting,
    Suspended,
    /// It writes the appends that it has queued, and is then truncated.
    Draining(Box<Truncation>),
}

#[derive(Debug)]
pub(super) struct Truncation {
    pub(super) to: Cut,
    /// The checkpoint with which an emptied log starts.
    pub(super) checkpoint: Option<Bytes>,
    /// The log's topic, if its directory is to be quarantined and replaced first.
    pub(super) quarantine: Option<Uuid>,
}

/// A log whose directory is recovered.
#[derive(Debug)]
pub(super) struct OpenLog {
    /// Identifies the directory that was recovered. A segment that is opened later may be in a copy that has taken its place.
    pub(super) directory_id: Option<(u64, u64)>,
    pub(super) phase: Phase,
    pub(super) files: Arc<LogFiles>,
    /// The appends that are not written yet.
    pub(super) queue: Vec<QueuedAppend>,
    pub(super) recent: RecentAppends,
    /// The write that another task is doing. The queue waits for it.
    pub(super) offloaded: Option<Offloaded>,
    /// The core waits for an fsync of appends that are not written yet.
    pub(super) is_hurried: bool,
    pub(super) uncommitted: Uncommitted,
    pub(super) in_flight: InFlight,
    /// Compactions, scrubs and uploads end once this is dropped.
    pub(super) in_service: Arc<()>,
    /// Once this is dropped, the log's paths may belong to another log.
    pub(super) owns_paths: Arc<()>,
    /// Replaced with each trim, so that only the failure of the latest one causes a retry.
    pub(super) latest_trim: Option<Arc<()>>,
}

impl OpenLog {
    pub(super) fn new(id: LogId, directory: PathBuf) -> Self {
        Self {
            directory_id: None,
            phase: Phase::Accepting,
            files: Arc::new(LogFiles::new(id, directory)),
            queue: Vec::new(),
            recent: RecentAppends::default(),
            offloaded: None,
            is_hurried: false,
            uncommitted: Uncommitted::default(),
            in_flight: InFlight::default(),
            in_service: Arc::default(),
            owns_paths: Arc::default(),
            latest_trim: None,
        }
    }

    pub(super) fn has_unwritten_appends(&self) -> bool {
        self.offloaded.is_some() || !self.queue.is_empty()
    }
}

impl Opened {
    fn log(&self, id: LogId, data: &Path) -> &OpenLog {
        self.log.get_or_init(|| {
            Box::new(OpenLog {
                directory_id: self.directory_id,
                ..OpenLog::new(id, data.join(&*self.name))
            })
        })
    }
}

impl LogTable {
    pub(super) fn new(data: &Path) -> Self {
        Self {
            data: data.to_path_buf(),
            slots: Vec::new(),
        }
    }

    fn slot(&self, id: LogId) -> Option<&Slot> {
        self.slots.get(id.0 as usize)?.as_deref()
    }

    fn insert(&mut self, id: LogId, slot: Slot) {
        let index = id.0 as usize;
        self.slots
            .resize_with(self.slots.len().max(index + 1), || None);
        self.slots[index] = Some(Box::new(slot));
    }

    pub(super) fn set_opening(&mut self, id: LogId) -> Ticket {
        self.set_pending(id, |_ticket| Slot::Opening { _ticket })
    }

    pub(super) fn set_truncating(&mut self, id: LogId) -> Ticket {
        self.set_pending(id, |_ticket| Slot::Truncating { _ticket })
    }

    fn set_pending(&mut self, id: LogId, slot: fn(Arc<()>) -> Slot) -> Ticket {
        let guard = Arc::default();
        let ticket = Ticket(Arc::downgrade(&guard));
        self.insert(id, slot(guard));
        ticket
    }

    /// `directory` must be in the data directory.
    pub(super) fn set_open(&mut self, id: LogId, directory: &Path) {
        let opened = Opened {
            name: directory.file_name().unwrap_or_default().into(),
            directory_id: crate::io::disk::directory_id(directory),
            log: OnceLock::new(),
        };
        self.insert(id, Slot::Open(opened));
    }

    /// Forgets a log. Returns its state if it was open.
    pub(super) fn set_closed(&mut self, id: LogId) -> Option<OpenLog> {
        let Slot::Open(opened) = *self.slots.get_mut(id.0 as usize)?.take()? else {
            return None;
        };
        opened.log(id, &self.data).files.set_closed();
        opened.log.into_inner().map(|log| *log)
    }

    /// Returns true if the log is open, or is being truncated.
    pub(super) fn is_in_use(&self, id: LogId) -> bool {
        let slot = self.slot(id);
        matches!(slot, Some(Slot::Open(_) | Slot::Truncating { .. }))
    }

    /// Returns true if the core waits for the log to open.
    pub(super) fn is_pending(&self, id: LogId) -> bool {
        let slot = self.slot(id);
        matches!(slot, Some(Slot::Opening { .. } | Slot::Truncating { .. }))
    }

    /// Returns the log if it is open.
    pub(super) fn get(&self, id: LogId) -> Option<&OpenLog> {
        match self.slot(id)? {
            Slot::Open(opened) => Some(opened.log(id, &self.data)),
            _ => None,
        }
    }

    /// Returns the open logs that have been used.
    pub(super) fn used(&self) -> impl Iterator<Item = &OpenLog> {
        self.slots.iter().filter_map(|slot| match slot.as_deref()? {
            Slot::Open(opened) => opened.log.get().map(Box::as_ref),
            _ => None,
        })
    }

    pub(super) fn get_mut(&mut self, id: LogId) -> Option<&mut OpenLog> {
        let Slot::Open(opened) = self.slots.get_mut(id.0 as usize)?.as_deref_mut()? else {
            return None;
        };
        opened.log(id, &self.data);
        opened.log.get_mut().map(Box::as_mut)
    }
}
