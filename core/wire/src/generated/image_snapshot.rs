//! `ImageSnapshot`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `ImageSnapshot`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ImageSnapshot {
    /// Versions 0+.
    pub index: i64,
    /// Versions 0+.
    pub term: i64,
    /// Versions 0+.
    pub cluster_id: Uuid,
    /// Versions 0+.
    pub next_producer_id: i64,
    /// Versions 0+.
    pub brokers: Vec<SnapshotBroker>,
    /// Versions 0+.
    pub topics: Vec<SnapshotTopic>,
    /// Versions 0+.
    pub names: Vec<SnapshotName>,
    /// Versions 0+.
    pub applied: Vec<SnapshotProposal>,
    /// Versions 0+, tag 0.
    pub features: Vec<SnapshotFeature>,
    /// Versions 0+, tag 1.
    pub configs: Vec<SnapshotResource>,
    /// Versions 0+, tag 2.
    pub reassignments: Vec<SnapshotReassignment>,
    /// Versions 0+, tag 3.
    pub eligible_leaders: Vec<SnapshotEligibleLeaders>,
    /// Versions 0+, tag 4.
    pub security_records: Bytes,
    /// Versions 0+, tag 5, default false.
    pub has_had_credentials: bool,
    /// Versions 0+, tag 6.
    pub remote_records: Bytes,
}

impl Default for ImageSnapshot {
    fn default() -> Self {
        Self {
            index: 0,
            term: 0,
            cluster_id: Uuid::ZERO,
            next_producer_id: 0,
            brokers: Vec::new(),
            topics: Vec::new(),
            names: Vec::new(),
            applied: Vec::new(),
            features: Vec::new(),
            configs: Vec::new(),
            reassignments: Vec::new(),
            eligible_leaders: Vec::new(),
            security_records: Bytes::new(),
            has_had_credentials: false,
            remote_records: Bytes::new(),
        }
    }
}

impl Part for ImageSnapshot {
    const LEAST: usize = 45;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            index: r.i64()?,
            term: r.i64()?,
            cluster_id: r.uuid()?,
            next_producer_id: r.i64()?,
            brokers: r.array(true, v)?,
            topics: r.array(true, v)?,
            names: r.array(true, v)?,
            applied: r.array(true, v)?,
            features: Vec::new(),
            configs: Vec::new(),
            reassignments: Vec::new(),
            eligible_leaders: Vec::new(),
            security_records: Bytes::new(),
            has_had_credentials: false,
            remote_records: Bytes::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.features = r.array(true, v)?,
                1 => it.configs = r.array(true, v)?,
                2 => it.reassignments = r.array(true, v)?,
                3 => it.eligible_leaders = r.array(true, v)?,
                4 => it.security_records = r.bytes(true)?,
                5 => it.has_had_credentials = r.bool()?,
                6 => it.remote_records = r.bytes(true)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i64(self.index);
        w.i64(self.term);
        w.uuid(self.cluster_id);
        w.i64(self.next_producer_id);
        w.array(true, v, &self.brokers)?;
        w.array(true, v, &self.topics)?;
        w.array(true, v, &self.names)?;
        w.array(true, v, &self.applied)?;
        let tags = w.open_tags();
        if !self.features.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.array(true, v, &self.features)?;
            w.close_tag(tag)?;
        }
        if !self.configs.is_empty() {
            let tag = w.open_tag(&tags, 1);
            w.array(true, v, &self.configs)?;
            w.close_tag(tag)?;
        }
        if !self.reassignments.is_empty() {
            let tag = w.open_tag(&tags, 2);
            w.array(true, v, &self.reassignments)?;
            w.close_tag(tag)?;
        }
        if !self.eligible_leaders.is_empty() {
            let tag = w.open_tag(&tags, 3);
            w.array(true, v, &self.eligible_leaders)?;
            w.close_tag(tag)?;
        }
        if !self.security_records.is_empty() {
            let tag = w.open_tag(&tags, 4);
            w.bytes(true, &self.security_records)?;
            w.close_tag(tag)?;
        }
        if self.has_had_credentials {
            let tag = w.open_tag(&tags, 5);
            w.bool(self.has_had_credentials);
            w.close_tag(tag)?;
        }
        if !self.remote_records.is_empty() {
            let tag = w.open_tag(&tags, 6);
            w.bytes(true, &self.remote_records)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `SnapshotBroker` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SnapshotBroker {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub incarnation: Uuid,
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub epoch: i64,
    /// Versions 0+.
    pub endpoints: Vec<SnapshotEndpoint>,
    /// Versions 0+, nullable, default null.
    pub rack: Option<Str>,
    /// Versions 0+.
    pub fenced: bool,
    /// Versions 0+, tag 0, default 1.
    pub min_insync_replicas: i32,
}

impl Default for SnapshotBroker {
    fn default() -> Self {
        Self {
            broker_id: 0,
            incarnation: Uuid::ZERO,
            directory: Uuid::ZERO,
            epoch: 0,
            endpoints: Vec::new(),
            rack: None,
            fenced: false,
            min_insync_replicas: 1,
        }
    }
}

impl Part for SnapshotBroker {
    const LEAST: usize = 48;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            broker_id: r.i32()?,
            incarnation: r.uuid()?,
            directory: r.uuid()?,
            epoch: r.i64()?,
            endpoints: r.array(true, v)?,
            rack: r.opt_string(true)?,
            fenced: r.bool()?,
            min_insync_replicas: 1,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.min_insync_replicas = r.i32()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.uuid(self.incarnation);
        w.uuid(self.directory);
        w.i64(self.epoch);
        w.array(true, v, &self.endpoints)?;
        w.opt_string(true, self.rack.as_ref())?;
        w.bool(self.fenced);
        let tags = w.open_tags();
        if self.min_insync_replicas != 1 {
            let tag = w.open_tag(&tags, 0);
            w.i32(self.min_insync_replicas);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `SnapshotEndpoint` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotEndpoint {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub host: Str,
    /// Versions 0+.
    pub port: u16,
}

impl Part for SnapshotEndpoint {
    const LEAST: usize = 5;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            host: r.string(true)?,
            port: r.u16()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.string(true, &self.host)?;
        w.u16(self.port);
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotTopic` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SnapshotTopic {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+, tag 0, default 0.
    pub next_producer_id: i64,
    /// Versions 0+.
    pub partitions: Vec<SnapshotPartition>,
    /// Versions 0+.
    pub configs: Vec<SnapshotConfig>,
}

impl Default for SnapshotTopic {
    fn default() -> Self {
        Self {
            name: Str::default(),
            topic_id: Uuid::ZERO,
            next_producer_id: 0,
            partitions: Vec::new(),
            configs: Vec::new(),
        }
    }
}

impl Part for SnapshotTopic {
    const LEAST: usize = 20;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            name: r.string(true)?,
            topic_id: r.uuid()?,
            next_producer_id: 0,
            partitions: r.array(true, v)?,
            configs: r.array(true, v)?,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.next_producer_id = r.i64()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.uuid(self.topic_id);
        w.array(true, v, &self.partitions)?;
        w.array(true, v, &self.configs)?;
        let tags = w.open_tags();
        if self.next_producer_id != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i64(self.next_producer_id);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `SnapshotPartition` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SnapshotPartition {
    /// Versions 0+.
    pub replicas: Vec<i32>,
    /// Versions 0+.
    pub isr: Vec<i32>,
    /// Versions 0+, default -1.
    pub leader: i32,
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub partition_epoch: i32,
    /// Versions 0+, tag 0, default 0.
    pub unclean_epoch: i32,
    /// Versions 0+, tag 1, default -1.
    pub last_in_sync: i32,
    /// Versions 0+, tag 2.
    pub last_directory: Uuid,
}

impl Default for SnapshotPartition {
    fn default() -> Self {
        Self {
            replicas: Vec::new(),
            isr: Vec::new(),
            leader: -1,
            leader_epoch: 0,
            partition_epoch: 0,
            unclean_epoch: 0,
            last_in_sync: -1,
            last_directory: Uuid::ZERO,
        }
    }
}

impl Part for SnapshotPartition {
    const LEAST: usize = 15;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            replicas: r.array(true, v)?,
            isr: r.array(true, v)?,
            leader: r.i32()?,
            leader_epoch: r.i32()?,
            partition_epoch: r.i32()?,
            unclean_epoch: 0,
            last_in_sync: -1,
            last_directory: Uuid::ZERO,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.unclean_epoch = r.i32()?,
                1 => it.last_in_sync = r.i32()?,
                2 => it.last_directory = r.uuid()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.replicas)?;
        w.array(true, v, &self.isr)?;
        w.i32(self.leader);
        w.i32(self.leader_epoch);
        w.i32(self.partition_epoch);
        let tags = w.open_tags();
        if self.unclean_epoch != 0 {
            let tag = w.open_tag(&tags, 0);
            w.i32(self.unclean_epoch);
            w.close_tag(tag)?;
        }
        if self.last_in_sync != -1 {
            let tag = w.open_tag(&tags, 1);
            w.i32(self.last_in_sync);
            w.close_tag(tag)?;
        }
        if self.last_directory != Uuid::ZERO {
            let tag = w.open_tag(&tags, 2);
            w.uuid(self.last_directory);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `SnapshotConfig` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotConfig {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub value: Str,
}

impl Part for SnapshotConfig {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            value: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.string(true, &self.value)?;
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotName` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotName {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub name: Str,
}

impl Part for SnapshotName {
    const LEAST: usize = 18;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            name: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.string(true, &self.name)?;
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotProposal` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotProposal {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub boot: i64,
    /// Versions 0+.
    pub sequence: i64,
}

impl Part for SnapshotProposal {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            broker_id: r.i32()?,
            boot: r.i64()?,
            sequence: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.i64(self.boot);
        w.i64(self.sequence);
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotFeature` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotFeature {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub level: i16,
}

impl Part for SnapshotFeature {
    const LEAST: usize = 4;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            name: r.string(true)?,
            level: r.i16()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.string(true, &self.name)?;
        w.i16(self.level);
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotResource` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotResource {
    /// Versions 0+.
    pub resource_type: i8,
    /// Versions 0+.
    pub resource_name: Str,
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub value: Str,
}

impl Part for SnapshotResource {
    const LEAST: usize = 5;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            resource_type: r.i8()?,
            resource_name: r.string(true)?,
            name: r.string(true)?,
            value: r.string(true)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i8(self.resource_type);
        w.string(true, &self.resource_name)?;
        w.string(true, &self.name)?;
        w.string(true, &self.value)?;
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotReassignment` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotReassignment {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub original: Vec<i32>,
    /// Versions 0+.
    pub target: Vec<i32>,
    /// Versions 0+.
    pub leader_epoch: i32,
}

impl Part for SnapshotReassignment {
    const LEAST: usize = 27;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            original: r.array(true, v)?,
            target: r.array(true, v)?,
            leader_epoch: r.i32()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.array(true, v, &self.original)?;
        w.array(true, v, &self.target)?;
        w.i32(self.leader_epoch);
        w.no_tags();
        Ok(())
    }
}

/// `SnapshotEligibleLeaders` of `ImageSnapshot`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct SnapshotEligibleLeaders {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub brokers: Vec<i32>,
}

impl Part for SnapshotEligibleLeaders {
    const LEAST: usize = 22;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            brokers: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.array(true, v, &self.brokers)?;
        w.no_tags();
        Ok(())
    }
}

impl Message for ImageSnapshot {
    const NAME: &'static str = "ImageSnapshot";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
