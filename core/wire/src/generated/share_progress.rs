//! `ShareProgress`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use crate::{Message, Part, Reader, WireError, Writer};

/// `ShareProgress`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ShareProgress {
    /// Versions 0+, default -1.
    pub start_offset: i64,
    /// Versions 0+, default -1.
    pub end_offset: i64,
    /// Versions 0+.
    pub unfinished: i32,
    /// Versions 0+.
    pub in_flight: i32,
    /// Versions 0+.
    pub delayed: i32,
    /// Versions 0+.
    pub pending_dead_letters: i32,
    /// Versions 0+.
    pub redeliveries: i64,
    /// Versions 0+.
    pub dead_letters: i64,
    /// Versions 0+, tag 0, default -1.
    pub subscribed_at: i64,
    /// Versions 0+, tag 1, default -1.
    pub subscription_offset: i64,
}

impl Default for ShareProgress {
    fn default() -> Self {
        Self {
            start_offset: -1,
            end_offset: -1,
            unfinished: 0,
            in_flight: 0,
            delayed: 0,
            pending_dead_letters: 0,
            redeliveries: 0,
            dead_letters: 0,
            subscribed_at: -1,
            subscription_offset: -1,
        }
    }
}

impl Part for ShareProgress {
    const LEAST: usize = 49;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            start_offset: r.i64()?,
            end_offset: r.i64()?,
            unfinished: r.i32()?,
            in_flight: r.i32()?,
            delayed: r.i32()?,
            pending_dead_letters: r.i32()?,
            redeliveries: r.i64()?,
            dead_letters: r.i64()?,
            subscribed_at: -1,
            subscription_offset: -1,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.subscribed_at = r.i64()?,
                1 => it.subscription_offset = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.start_offset);
        w.i64(self.end_offset);
        w.i32(self.unfinished);
        w.i32(self.in_flight);
        w.i32(self.delayed);
        w.i32(self.pending_dead_letters);
        w.i64(self.redeliveries);
        w.i64(self.dead_letters);
        let tags = w.open_tags();
        if self.subscribed_at != -1 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.subscribed_at);
            w.close_tag(tag)?;
        }
        if self.subscription_offset != -1 {
            let tag = w.open_tag(&tags, 1);
            w.i64(self.subscription_offset);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for ShareProgress {
    const NAME: &'static str = "ShareProgress";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
