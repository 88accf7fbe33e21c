//! Shows the simulator a voter's frames, and what its journal holds.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use highwater_raft::{Effect, Event, Saved};

use super::journal::{FILE, FOLDER, frame};
use crate::telemetry::audit::{Step, report};

pub(super) fn on_event(event: &Event) {
    if let Event::Frame(from, frame) = event {
        report(Step::FrameReceived(*from, frame));
    }
}

pub(super) fn on_effect(effect: &Effect) {
    if let Effect::Send(to, frame) | Effect::SendTo(Some(to), _, frame) = effect {
        report(Step::FrameSent(*to, frame));
    }
}

/// Reads a metadata log again and again. It decodes only what was appended since the last time.
#[derive(Debug, Default)]
pub struct MetadataLog {
    decoded: Vec<u8>,
    saved: Saved,
}

impl MetadataLog {
    /// Returns the path of the file in a data directory.
    pub fn path(data: &Path) -> PathBuf {
        data.join(FOLDER).join(FILE)
    }

    /// Returns what a file with this content holds, up to its first frame that is not intact.
    pub fn read(&mut self, content: &[u8]) -> &Saved {
        if !content.starts_with(&self.decoded) {
            *self = Self::default();
        }
        let mut rest = Bytes::copy_from_slice(&content[self.decoded.len()..]);
        while frame(&mut rest).is_some_and(|records| self.saved.replay(records).is_ok()) {
            let end = content.len() - rest.len();
            (self.decoded).extend_from_slice(&content[self.decoded.len()..end]);
        }
        &self.saved
    }
}
