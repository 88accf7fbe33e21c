//! `CreateTopicsRequest`, api key 19, versions 2-7, flexible 5+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::message::lacking;
use crate::{Message, Part, Reader, Request, Str, WireError, Writer};

/// `CreateTopicsRequest`, api key 19, versions 2-7, flexible 5+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CreateTopicsRequest {
    /// Versions 0+.
    pub topics: Vec<CreatableTopic>,
    /// Versions 0+, default 60000.
    pub timeout_ms: i32,
    /// Versions 1+.
    pub validate_only: bool,
}

impl Default for CreateTopicsRequest {
    fn default() -> Self {
        Self {
            topics: Vec::new(),
            timeout_ms: 60000,
            validate_only: false,
        }
    }
}

impl Part for CreateTopicsRequest {
    const LEAST: usize = 7;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 5;
        let it = Self {
            topics: r.array(flexible, v)?,
            timeout_ms: r.i32()?,
            validate_only: r.bool()?,
        };
        if flexible {
            r.skip_tags()?;
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 5;
        w.array(flexible, v, &self.topics)?;
        w.i32(self.timeout_ms);
        w.bool(self.validate_only);
        if flexible {
            w.no_tags();
        }
        Ok(())
    }
}

/// `CreatableTopic` of `CreateTopicsRequest`, versions 2-7.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CreatableTopic {
    /// Versions 0+, key of its array.
    pub name: Str,
    /// Versions 0+.
    pub num_partitions: i32,
    /// Versions 0+.
    pub replication_factor: i16,
    /// Versions 0+.
    pub assignments: Vec<CreatableReplicaAssignment>,
    /// Versions 0+.
    pub configs: Vec<CreatableTopicConfig>,
    /// Versions 5+, tag 9003. Highwater's own.
    pub wanted_replicas: i16,
    /// Versions 5+, tag 9001. Highwater's own.
    pub restore_source: Str,
    /// Versions 5+, tag 9002. Highwater's own.
    pub restored_logs: Vec<RestoredLog>,
}

impl Part for CreatableTopic {
    const LEAST: usize = 10;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 5;
        let mut it = Self {
            name: r.string(flexible)?,
            num_partitions: r.i32()?,
            replication_factor: r.i16()?,
            assignments: r.array(flexible, v)?,
            configs: r.array(flexible, v)?,
            wanted_replicas: 0,
            restore_source: Str::default(),
            restored_logs: Vec::new(),
        };
        if flexible {
            let mut tags = r.tags()?;
            while let Some(tag) = r.tag(&mut tags)? {
                match tag {
                    9003 => it.wanted_replicas = r.i16()?,
                    9001 => it.restore_source = r.string(true)?,
                    9002 => it.restored_logs = r.array(true, v)?,
                    _ => r.skip_tag(),
                }
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 5;
        w.string(flexible, &self.name)?;
        w.i32(self.num_partitions);
        w.i16(self.replication_factor);
        w.array(flexible, v, &self.assignments)?;
        w.array(flexible, v, &self.configs)?;
        if v < 5 {
            lacking(
                self.wanted_replicas == 0,
                "CreatableTopic.wanted_replicas",
                v,
            )?;
        }
        if v < 5 {
            lacking(
                self.restore_source.is_empty(),
                "CreatableTopic.restore_source",
                v,
            )?;
        }
        if v < 5 {
            lacking(
                self.restored_logs.is_empty(),
                "CreatableTopic.restored_logs",
                v,
            )?;
        }
        if flexible {
            let tags = w.open_tags();
            if !self.restore_source.is_empty() {
                let tag = w.open_tag(&tags, 9001);
                w.string(true, &self.restore_source)?;
                w.close_tag(tag)?;
            }
            if !self.restored_logs.is_empty() {
                let tag = w.open_tag(&tags, 9002);
                w.array(true, v, &self.restored_logs)?;
                w.close_tag(tag)?;
            }
            if self.wanted_replicas != 0 {
                let tag = w.open_tag(&tags, 9003);
                w.i16(self.wanted_replicas);
                w.close_tag(tag)?;
            }
        }
        Ok(())
    }
}

/// `CreatableReplicaAssignment` of `CreateTopicsRequest`, versions 2-7.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct CreatableReplicaAssignment {
    /// Versions 0+, key of its array.
    pub partition_index: i32,
    /// Versions 0+.
    pub broker_ids: Vec<i32>,
}

impl Part for CreatableReplicaAssignment {
    const LEAST: usize = 6;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 5;
        let it = Self {
            partition_index: r.i32()?,
            broker_ids: r.array(flexible, v)?,
        };
        if flexible {
            r.skip_tags()?;
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 5;
        w.i32(self.partition_index);
        w.array(flexible, v, &self.broker_ids)?;
        if flexible {
            w.no_tags();
        }
        Ok(())
    }
}

/// `CreatableTopicConfig` of `CreateTopicsRequest`, versions 2-7.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct CreatableTopicConfig {
    /// Versions 0+, key of its array.
    pub name: Str,
    /// Versions 0+, nullable.
    pub value: Option<Str>,
}

impl Default for CreatableTopicConfig {
    fn default() -> Self {
        Self {
            name: Str::default(),
            value: Some(Str::default()),
        }
    }
}

impl Part for CreatableTopicConfig {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let flexible = v >= 5;
        let it = Self {
            name: r.string(flexible)?,
            value: r.opt_string(flexible)?,
        };
        if flexible {
            r.skip_tags()?;
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        let flexible = v >= 5;
        w.string(flexible, &self.name)?;
        w.opt_string(flexible, self.value.as_ref())?;
        if flexible {
            w.no_tags();
        }
        Ok(())
    }
}

/// `RestoredLog` of `CreateTopicsRequest`, versions 5-7.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RestoredLog {
    /// Versions 5+.
    pub partition: i32,
    /// Versions 5+.
    pub base_offset: i64,
    /// Versions 5+.
    pub segments: Bytes,
}

impl Part for RestoredLog {
    const LEAST: usize = 14;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            partition: r.i32()?,
            base_offset: r.i64()?,
            segments: r.bytes(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.partition);
        w.i64(self.base_offset);
        w.bytes(true, &self.segments)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for CreateTopicsRequest {
    const NAME: &'static str = "CreateTopicsRequest";
    const MIN_VERSION: i16 = 2;
    const MAX_VERSION: i16 = 7;
    const FLEXIBLE_FROM: Option<i16> = Some(5);
}

impl Request for CreateTopicsRequest {
    const API_KEY: i16 = 19;
    type Response = super::create_topics_response::CreateTopicsResponse;
}
