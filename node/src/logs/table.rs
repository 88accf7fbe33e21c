//! The table of open logs. Most of a log's state is allocated at its first use, because a node may have very many idle logs.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::OnceLock;

use highwater_core::LogId;

use super::OpenLog;

#[derive(Debug, Default)]
pub(super) struct OpenLogs(BTreeMap<LogId, Slot>);

#[derive(Debug)]
struct Slot {
    directory: Box<Path>,
    log: OnceLock<Box<OpenLog>>,
}

impl Slot {
    fn log(&self) -> &OpenLog {
        self.log
            .get_or_init(|| Box::new(OpenLog::new(&self.directory)))
    }
}

impl OpenLogs {
    pub(super) fn insert(&mut self, id: LogId, directory: &Path) {
        let slot = Slot {
            directory: directory.into(),
            log: OnceLock::new(),
        };
        self.0.insert(id, slot);
    }

    pub(super) fn contains_key(&self, id: &LogId) -> bool {
        self.0.contains_key(id)
    }

    pub(super) fn get(&self, id: &LogId) -> Option<&OpenLog> {
        self.0.get(id).map(Slot::log)
    }

    pub(super) fn get_mut(&mut self, id: &LogId) -> Option<&mut OpenLog> {
        let slot = self.0.get_mut(id)?;
        slot.log();
        slot.log.get_mut().map(Box::as_mut)
    }

    pub(super) fn remove(&mut self, id: &LogId) -> Option<OpenLog> {
        let Slot { directory, log } = self.0.remove(id)?;
        let log = log.into_inner();
        Some(log.map_or_else(|| OpenLog::new(&directory), |log| *log))
    }
}
