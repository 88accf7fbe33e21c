//! `LogCheckpoint`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, WireError, Writer};

pub use crate::generated::log_checkpoint::CheckpointAborted;
pub use crate::generated::log_checkpoint::CheckpointEpoch;
pub use crate::generated::log_checkpoint::CheckpointIndexEntry;
pub use crate::generated::log_checkpoint::CheckpointIndexed;
pub use crate::generated::log_checkpoint::CheckpointMarked;
pub use crate::generated::log_checkpoint::CheckpointOpen;
pub use crate::generated::log_checkpoint::CheckpointProducer;
pub use crate::generated::log_checkpoint::CheckpointSegment;
pub use crate::generated::log_checkpoint::CheckpointSequenced;

/// `LogCheckpoint`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LogCheckpoint {
    /// Versions 0+.
    pub start_offset: i64,
    /// Versions 0+.
    pub recovery_point: i64,
    /// Versions 0+.
    pub epochs: Vec<CheckpointEpoch>,
    /// Versions 0+.
    pub producers: Vec<CheckpointProducer>,
    /// Versions 0+.
    pub segments: Vec<CheckpointSegment>,
    /// Versions 0+, tag 0.
    pub compacted_to: i64,
    /// Versions 0+, tag 1.
    pub forgetful: bool,
    /// Versions 0+, tag 2.
    pub transactional: bool,
    /// Versions 0+, tag 3.
    pub open: Vec<CheckpointOpen>,
    /// Versions 0+, tag 4.
    pub aborted: Vec<CheckpointAborted>,
    /// Versions 0+, tag 5.
    pub indexed: Vec<CheckpointIndexed>,
    /// Versions 0+, tag 6.
    pub outcomes: Vec<CheckpointOutcome>,
}

impl Part for LogCheckpoint {
    const LEAST: usize = 20;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            start_offset: r.i64()?,
            recovery_point: r.i64()?,
            epochs: r.array(true, v)?,
            producers: r.array(true, v)?,
            segments: r.array(true, v)?,
            compacted_to: 0,
            forgetful: false,
            transactional: false,
            open: Vec::new(),
            aborted: Vec::new(),
            indexed: Vec::new(),
            outcomes: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.compacted_to = r.i64()?,
                1 => it.forgetful = r.bool()?,
                2 => it.transactional = r.bool()?,
                3 => it.open = r.array(true, v)?,
                4 => it.aborted = r.array(true, v)?,
                5 => it.indexed = r.array(true, v)?,
                6 => it.outcomes = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.start_offset);
        w.i64(self.recovery_point);
        w.array(true, v, &self.epochs)?;
        w.array(true, v, &self.producers)?;
        w.array(true, v, &self.segments)?;
        let tags = w.open_tags();
        if self.compacted_to != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.compacted_to);
            w.close_tag(tag)?;
        }
        if self.forgetful {
            let tag = w.open_tag(&tags, 1);
            w.bool(self.forgetful);
            w.close_tag(tag)?;
        }
        if self.transactional {
            let tag = w.open_tag(&tags, 2);
            w.bool(self.transactional);
            w.close_tag(tag)?;
        }
        if !self.open.is_empty() {
            let tag = w.open_tag(&tags, 3);
            w.array(true, v, &self.open)?;
            w.close_tag(tag)?;
        }
        if !self.aborted.is_empty() {
            let tag = w.open_tag(&tags, 4);
            w.array(true, v, &self.aborted)?;
            w.close_tag(tag)?;
        }
        if !self.indexed.is_empty() {
            let tag = w.open_tag(&tags, 5);
            w.array(true, v, &self.indexed)?;
            w.close_tag(tag)?;
        }
        if !self.outcomes.is_empty() {
            let tag = w.open_tag(&tags, 6);
            w.array(true, v, &self.outcomes)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl From<crate::generated::log_checkpoint::LogCheckpoint> for LogCheckpoint {
    fn from(from: crate::generated::log_checkpoint::LogCheckpoint) -> Self {
        Self {
            start_offset: from.start_offset,
            recovery_point: from.recovery_point,
            epochs: from.epochs,
            producers: from.producers,
            segments: from.segments,
            compacted_to: from.compacted_to,
            forgetful: from.forgetful,
            transactional: from.transactional,
            open: from.open,
            aborted: from.aborted,
            indexed: from.indexed,
            ..Self::default()
        }
    }
}

impl From<LogCheckpoint> for crate::generated::log_checkpoint::LogCheckpoint {
    fn from(from: LogCheckpoint) -> Self {
        Self {
            start_offset: from.start_offset,
            recovery_point: from.recovery_point,
            epochs: from.epochs,
            producers: from.producers,
            segments: from.segments,
            compacted_to: from.compacted_to,
            forgetful: from.forgetful,
            transactional: from.transactional,
            open: from.open,
            aborted: from.aborted,
            indexed: from.indexed,
        }
    }
}

/// `CheckpointOutcome` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointOutcome {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub committed: bool,
    /// Versions 0+.
    pub next_offset: i64,
}

impl Part for CheckpointOutcome {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            producer_id: r.i64()?,
            committed: r.bool()?,
            next_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.bool(self.committed);
        w.i64(self.next_offset);
        w.no_tags();
        Ok(())
    }
}

impl Message for LogCheckpoint {
    const NAME: &'static str = "LogCheckpoint";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
