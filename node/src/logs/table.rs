//! The table of open logs. Most of a log's state is allocated at its first use, because a node may have very many idle logs.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use highwater_core::{LogId, Offset};

use super::OpenLog;

#[derive(Debug)]
pub(super) struct OpenLogs {
    data: PathBuf,
    slots: BTreeMap<LogId, Slot>,
}

#[derive(Debug)]
struct Slot {
    /// The name of the log's directory.
    name: Box<OsStr>,
    /// The log's end when it was opened.
    recovered_end: Offset,
    log: OnceLock<Box<OpenLog>>,
}

impl Slot {
    fn log(&self, data: &Path) -> &OpenLog {
        self.log
            .get_or_init(|| Box::new(OpenLog::new(&data.join(&*self.name))))
    }
}

impl OpenLogs {
    pub(super) fn new(data: &Path) -> Self {
        Self {
            data: data.to_path_buf(),
            slots: BTreeMap::new(),
        }
    }

    /// Adds a log, whose `directory` is in the data directory.
    pub(super) fn insert(&mut self, id: LogId, directory: &Path, recovered_end: Offset) {
        let slot = Slot {
            recovered_end,
            name: directory.file_name().unwrap_or_default().into(),
            log: OnceLock::new(),
        };
        self.slots.insert(id, slot);
    }

    pub(super) fn recovered_end(&self, id: LogId) -> Offset {
        self.slots.get(&id).map_or(0, |slot| slot.recovered_end)
    }

    pub(super) fn contains_key(&self, id: &LogId) -> bool {
        self.slots.contains_key(id)
    }

    pub(super) fn get(&self, id: &LogId) -> Option<&OpenLog> {
        Some(self.slots.get(id)?.log(&self.data))
    }

    pub(super) fn get_mut(&mut self, id: &LogId) -> Option<&mut OpenLog> {
        let slot = self.slots.get_mut(id)?;
        slot.log(&self.data);
        slot.log.get_mut().map(Box::as_mut)
    }

    pub(super) fn remove(&mut self, id: &LogId) -> Option<OpenLog> {
        let slot = self.slots.remove(id)?;
        slot.log(&self.data);
        slot.log.into_inner().map(|log| *log)
    }
}
