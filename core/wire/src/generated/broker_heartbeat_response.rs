//! `BrokerHeartbeatResponse`, api key 63, versions 0-2, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, WireError, Writer};

/// `BrokerHeartbeatResponse`, api key 63, versions 0-2, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct BrokerHeartbeatResponse {
    /// Versions 0+.
    pub throttle_time_ms: i32,
    /// Versions 0+.
    pub error_code: i16,
    /// Versions 0+.
    pub is_caught_up: bool,
    /// Versions 0+, default true.
    pub is_fenced: bool,
    /// Versions 0+.
    pub should_shut_down: bool,
    /// Versions 0+, tag 9001, default -1. Highwater's own.
    pub metadata_offset: i64,
    /// Versions 0+, tag 9002. Highwater's own.
    pub went_back_nodes: Vec<i32>,
    /// Versions 0+, tag 9003. Highwater's own.
    pub foreign_nodes: Vec<i32>,
    /// Versions 0+, tag 9004. Highwater's own.
    pub later_metadata_nodes: Vec<i32>,
    /// Versions 0+, tag 9005, default -1. Highwater's own.
    pub reached_time_ms: i64,
    /// Versions 0+, tag 9006, default -1. Highwater's own.
    pub not_passed_time_ms: i64,
    /// Versions 0+, tag 9007. Highwater's own.
    pub wrong_clock_nodes: Vec<i32>,
}

impl Default for BrokerHeartbeatResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            is_caught_up: false,
            is_fenced: true,
            should_shut_down: false,
            metadata_offset: -1,
            went_back_nodes: Vec::new(),
            foreign_nodes: Vec::new(),
            later_metadata_nodes: Vec::new(),
            reached_time_ms: -1,
            not_passed_time_ms: -1,
            wrong_clock_nodes: Vec::new(),
        }
    }
}

impl Part for BrokerHeartbeatResponse {
    const LEAST: usize = 10;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            is_caught_up: r.bool()?,
            is_fenced: r.bool()?,
            should_shut_down: r.bool()?,
            metadata_offset: -1,
            went_back_nodes: Vec::new(),
            foreign_nodes: Vec::new(),
            later_metadata_nodes: Vec::new(),
            reached_time_ms: -1,
            not_passed_time_ms: -1,
            wrong_clock_nodes: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9001 => it.metadata_offset = r.i64()?,
                9002 => it.went_back_nodes = r.array(true, v)?,
                9003 => it.foreign_nodes = r.array(true, v)?,
                9004 => it.later_metadata_nodes = r.array(true, v)?,
                9005 => it.reached_time_ms = r.i64()?,
                9006 => it.not_passed_time_ms = r.i64()?,
                9007 => it.wrong_clock_nodes = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.bool(self.is_caught_up);
        w.bool(self.is_fenced);
        w.bool(self.should_shut_down);
        let tags = w.open_tags();
        if self.metadata_offset != -1 {
            let tag = w.open_tag(&tags, 9001);
            w.i64(self.metadata_offset);
            w.close_tag(tag)?;
        }
        if !self.went_back_nodes.is_empty() {
            let tag = w.open_tag(&tags, 9002);
            w.array(true, v, &self.went_back_nodes)?;
            w.close_tag(tag)?;
        }
        if !self.foreign_nodes.is_empty() {
            let tag = w.open_tag(&tags, 9003);
            w.array(true, v, &self.foreign_nodes)?;
            w.close_tag(tag)?;
        }
        if !self.later_metadata_nodes.is_empty() {
            let tag = w.open_tag(&tags, 9004);
            w.array(true, v, &self.later_metadata_nodes)?;
            w.close_tag(tag)?;
        }
        if self.reached_time_ms != -1 {
            let tag = w.open_tag(&tags, 9005);
            w.i64(self.reached_time_ms);
            w.close_tag(tag)?;
        }
        if self.not_passed_time_ms != -1 {
            let tag = w.open_tag(&tags, 9006);
            w.i64(self.not_passed_time_ms);
            w.close_tag(tag)?;
        }
        if !self.wrong_clock_nodes.is_empty() {
            let tag = w.open_tag(&tags, 9007);
            w.array(true, v, &self.wrong_clock_nodes)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

impl Message for BrokerHeartbeatResponse {
    const NAME: &'static str = "BrokerHeartbeatResponse";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 2;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
