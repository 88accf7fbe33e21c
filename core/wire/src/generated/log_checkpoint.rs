//! `LogCheckpoint`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, WireError, Writer};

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
    /// Versions 0+, tag 7.
    pub copied_end: i64,
    /// Versions 0+, tag 8.
    pub copied_compacted_to: i64,
    /// Versions 0+, tag 9.
    pub undecoded: bool,
    /// Versions 0+, tag 10.
    pub safe_offset: i64,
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
            copied_end: 0,
            copied_compacted_to: 0,
            undecoded: false,
            safe_offset: 0,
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
                7 => it.copied_end = r.i64()?,
                8 => it.copied_compacted_to = r.i64()?,
                9 => it.undecoded = r.bool()?,
                10 => it.safe_offset = r.i64()?,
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
        if self.copied_end != 0 {
            let tag = w.open_tag(&tags, 7);
            w.i64(self.copied_end);
            w.close_tag(tag)?;
        }
        if self.copied_compacted_to != 0 {
            let tag = w.open_tag(&tags, 8);
            w.i64(self.copied_compacted_to);
            w.close_tag(tag)?;
        }
        if self.undecoded {
            let tag = w.open_tag(&tags, 9);
            w.bool(self.undecoded);
            w.close_tag(tag)?;
        }
        if self.safe_offset != 0 {
            let tag = w.open_tag(&tags, 10);
            w.i64(self.safe_offset);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `CheckpointEpoch` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointEpoch {
    /// Versions 0+.
    pub epoch: i32,
    /// Versions 0+.
    pub start_offset: i64,
}

impl Part for CheckpointEpoch {
    const LEAST: usize = 13;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            epoch: r.i32()?,
            start_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.epoch);
        w.i64(self.start_offset);
        w.no_tags();
        Ok(())
    }
}

/// `CheckpointProducer` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointProducer {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub epoch: i16,
    /// Versions 0+.
    pub batches: Vec<CheckpointSequenced>,
    /// Versions 0+, nullable, tag 0, default null.
    pub marked: Option<CheckpointMarked>,
}

impl Part for CheckpointProducer {
    const LEAST: usize = 12;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            producer_id: r.i64()?,
            epoch: r.i16()?,
            batches: r.array(true, v)?,
            marked: None,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.marked = r.opt_tagged_part(v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.i16(self.epoch);
        w.array(true, v, &self.batches)?;
        let tags = w.open_tags();
        if self.marked.is_some() {
            let tag = w.open_tag(&tags, 0);
            w.opt_tagged_part(v, self.marked.as_ref())?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `CheckpointSequenced` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointSequenced {
    /// Versions 0+.
    pub first_sequence: i32,
    /// Versions 0+.
    pub last_sequence: i32,
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub last_offset: i64,
    /// Versions 0+.
    pub timestamp: i64,
}

impl Part for CheckpointSequenced {
    const LEAST: usize = 33;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            first_sequence: r.i32()?,
            last_sequence: r.i32()?,
            base_offset: r.i64()?,
            last_offset: r.i64()?,
            timestamp: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.first_sequence);
        w.i32(self.last_sequence);
        w.i64(self.base_offset);
        w.i64(self.last_offset);
        w.i64(self.timestamp);
        w.no_tags();
        Ok(())
    }
}

/// `CheckpointMarked` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CheckpointMarked {
    /// Versions 0+.
    pub offset: i64,
    /// Versions 0+.
    pub coordinator_epoch: i32,
    /// Versions 0+, tag 0, default -1.
    pub commit_number: i32,
}

impl Default for CheckpointMarked {
    fn default() -> Self {
        Self {
            offset: 0,
            coordinator_epoch: 0,
            commit_number: -1,
        }
    }
}

impl Part for CheckpointMarked {
    const LEAST: usize = 13;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            offset: r.i64()?,
            coordinator_epoch: r.i32()?,
            commit_number: -1,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.commit_number = r.i32()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.offset);
        w.i32(self.coordinator_epoch);
        let tags = w.open_tags();
        if self.commit_number != -1 {
            let tag = w.open_tag(&tags, 0);
            w.i32(self.commit_number);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `CheckpointSegment` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CheckpointSegment {
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+.
    pub size: i64,
    /// Versions 0+.
    pub max_timestamp: i64,
    /// Versions 0+, tag 0.
    pub revision: i32,
    /// Versions 0+, tag 1, default -1.
    pub only_holes_from: i64,
    /// Versions 0+, tag 2, default -1.
    pub arrival_ms: i64,
    /// Versions 0+.
    pub index: Vec<CheckpointIndexEntry>,
}

impl Default for CheckpointSegment {
    fn default() -> Self {
        Self {
            base_offset: 0,
            end_offset: 0,
            size: 0,
            max_timestamp: 0,
            revision: 0,
            only_holes_from: -1,
            arrival_ms: -1,
            index: Vec::new(),
        }
    }
}

impl Part for CheckpointSegment {
    const LEAST: usize = 34;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            base_offset: r.i64()?,
            end_offset: r.i64()?,
            size: r.i64()?,
            max_timestamp: r.i64()?,
            revision: 0,
            only_holes_from: -1,
            arrival_ms: -1,
            index: r.array(true, v)?,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.revision = r.i32()?,
                1 => it.only_holes_from = r.i64()?,
                2 => it.arrival_ms = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.base_offset);
        w.i64(self.end_offset);
        w.i64(self.size);
        w.i64(self.max_timestamp);
        w.array(true, v, &self.index)?;
        let tags = w.open_tags();
        if self.revision != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i32(self.revision);
            w.close_tag(tag)?;
        }
        if self.only_holes_from != -1 {
            let tag = w.open_tag(&tags, 1);
            w.i64(self.only_holes_from);
            w.close_tag(tag)?;
        }
        if self.arrival_ms != -1 {
            let tag = w.open_tag(&tags, 2);
            w.i64(self.arrival_ms);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `CheckpointIndexEntry` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointIndexEntry {
    /// Versions 0+.
    pub offset: i64,
    /// Versions 0+.
    pub position: i64,
    /// Versions 0+.
    pub max_timestamp_before: i64,
}

impl Part for CheckpointIndexEntry {
    const LEAST: usize = 25;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            offset: r.i64()?,
            position: r.i64()?,
            max_timestamp_before: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.offset);
        w.i64(self.position);
        w.i64(self.max_timestamp_before);
        w.no_tags();
        Ok(())
    }
}

/// `CheckpointOpen` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointOpen {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub first_offset: i64,
}

impl Part for CheckpointOpen {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            producer_id: r.i64()?,
            first_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.i64(self.first_offset);
        w.no_tags();
        Ok(())
    }
}

/// `CheckpointAborted` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointAborted {
    /// Versions 0+.
    pub producer_id: i64,
    /// Versions 0+.
    pub first_offset: i64,
    /// Versions 0+.
    pub last_offset: i64,
    /// Versions 0+.
    pub last_stable_offset: i64,
}

impl Part for CheckpointAborted {
    const LEAST: usize = 33;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            producer_id: r.i64()?,
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            last_stable_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.producer_id);
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.i64(self.last_stable_offset);
        w.no_tags();
        Ok(())
    }
}

/// `CheckpointIndexed` of `LogCheckpoint`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CheckpointIndexed {
    /// Versions 0+.
    pub base_offset: i64,
    /// Versions 0+.
    pub revision: i32,
    /// Versions 0+.
    pub position: i64,
    /// Versions 0+.
    pub count: i32,
    /// Versions 0+.
    pub crc: i32,
    /// Versions 0+.
    pub first_offset: i64,
    /// Versions 0+.
    pub last_offset: i64,
    /// Versions 0+.
    pub last_stable_offset: i64,
}

impl Part for CheckpointIndexed {
    const LEAST: usize = 53;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            base_offset: r.i64()?,
            revision: r.i32()?,
            position: r.i64()?,
            count: r.i32()?,
            crc: r.i32()?,
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            last_stable_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.base_offset);
        w.i32(self.revision);
        w.i64(self.position);
        w.i32(self.count);
        w.i32(self.crc);
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.i64(self.last_stable_offset);
        w.no_tags();
        Ok(())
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
