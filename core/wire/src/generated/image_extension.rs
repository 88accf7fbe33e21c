//! `ImageExtension`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `ImageExtension`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ImageExtension {
    /// Versions 0+, nullable, default null.
    pub public_cluster_id: Option<Str>,
    /// Versions 0+.
    pub is_id_configured: bool,
    /// Versions 0+.
    pub commands: Vec<ExtensionCommand>,
    /// Versions 0+.
    pub clean_starts: Vec<i32>,
    /// Versions 0+.
    pub inherited: Vec<ExtensionInherited>,
    /// Versions 0+.
    pub recovering: Vec<ExtensionRecovering>,
    /// Versions 0+, tag 0.
    pub last_known_elr: Vec<ExtensionLastKnownElr>,
    /// Versions 0+, tag 1.
    pub elected_ends: Vec<ExtensionElectedEnd>,
    /// Versions 0+, tag 2.
    pub lost_directories: Vec<ExtensionLostDirectory>,
    /// Versions 0+, tag 3.
    pub former_logs: Vec<ExtensionFormerLog>,
    /// Versions 0+, tag 4.
    pub bookmarks: Vec<ExtensionBookmark>,
    /// Versions 0+, tag 5.
    pub former_cluster_id: Uuid,
    /// Versions 0+, tag 6.
    pub former_index: i64,
    /// Versions 0+, tag 7.
    pub former_commands: Vec<ExtensionFormerCommand>,
    /// Versions 0+, tag 9.
    pub later_metadata_nodes: Vec<i32>,
    /// Versions 0+, tag 10.
    pub former_configs_crc: i32,
    /// Versions 0+, tag 11.
    pub wanted_replicas: Vec<ExtensionWantedReplicas>,
    /// Versions 0+, tag 12.
    pub brokers_without_min_isr: Vec<i32>,
    /// Versions 0+, tag 13.
    pub never_in_sync: Vec<ExtensionNeverInSync>,
}

impl Part for ImageExtension {
    const LEAST: usize = 7;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            public_cluster_id: r.opt_string(true)?,
            is_id_configured: r.bool()?,
            commands: r.array(true, v)?,
            clean_starts: r.array(true, v)?,
            inherited: r.array(true, v)?,
            recovering: r.array(true, v)?,
            last_known_elr: Vec::new(),
            elected_ends: Vec::new(),
            lost_directories: Vec::new(),
            former_logs: Vec::new(),
            bookmarks: Vec::new(),
            former_cluster_id: Uuid::ZERO,
            former_index: 0,
            former_commands: Vec::new(),
            later_metadata_nodes: Vec::new(),
            former_configs_crc: 0,
            wanted_replicas: Vec::new(),
            brokers_without_min_isr: Vec::new(),
            never_in_sync: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.last_known_elr = r.array(true, v)?,
                1 => it.elected_ends = r.array(true, v)?,
                2 => it.lost_directories = r.array(true, v)?,
                3 => it.former_logs = r.array(true, v)?,
                4 => it.bookmarks = r.array(true, v)?,
                5 => it.former_cluster_id = r.uuid()?,
                6 => it.former_index = r.i64()?,
                7 => it.former_commands = r.array(true, v)?,
                9 => it.later_metadata_nodes = r.array(true, v)?,
                10 => it.former_configs_crc = r.i32()?,
                11 => it.wanted_replicas = r.array(true, v)?,
                12 => it.brokers_without_min_isr = r.array(true, v)?,
                13 => it.never_in_sync = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.opt_string(true, self.public_cluster_id.as_ref())?;
        w.bool(self.is_id_configured);
        w.array(true, v, &self.commands)?;
        w.array(true, v, &self.clean_starts)?;
        w.array(true, v, &self.inherited)?;
        w.array(true, v, &self.recovering)?;
        let tags = w.open_tags();
        if !self.last_known_elr.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.array(true, v, &self.last_known_elr)?;
            w.close_tag(tag)?;
        }
        if !self.elected_ends.is_empty() {
            let tag = w.open_tag(&tags, 1);
            w.array(true, v, &self.elected_ends)?;
            w.close_tag(tag)?;
        }
        if !self.lost_directories.is_empty() {
            let tag = w.open_tag(&tags, 2);
            w.array(true, v, &self.lost_directories)?;
            w.close_tag(tag)?;
        }
        if !self.former_logs.is_empty() {
            let tag = w.open_tag(&tags, 3);
            w.array(true, v, &self.former_logs)?;
            w.close_tag(tag)?;
        }
        if !self.bookmarks.is_empty() {
            let tag = w.open_tag(&tags, 4);
            w.array(true, v, &self.bookmarks)?;
            w.close_tag(tag)?;
        }
        if self.former_cluster_id != Uuid::ZERO {
            let tag = w.open_tag(&tags, 5);
            w.uuid(self.former_cluster_id);
            w.close_tag(tag)?;
        }
        if self.former_index != 0 {
            let tag = w.open_tag(&tags, 6);
            w.i64(self.former_index);
            w.close_tag(tag)?;
        }
        if !self.former_commands.is_empty() {
            let tag = w.open_tag(&tags, 7);
            w.array(true, v, &self.former_commands)?;
            w.close_tag(tag)?;
        }
        if !self.later_metadata_nodes.is_empty() {
            let tag = w.open_tag(&tags, 9);
            w.array(true, v, &self.later_metadata_nodes)?;
            w.close_tag(tag)?;
        }
        if self.former_configs_crc != 0 {
            let tag = w.open_tag(&tags, 10);
            w.i32(self.former_configs_crc);
            w.close_tag(tag)?;
        }
        if !self.wanted_replicas.is_empty() {
            let tag = w.open_tag(&tags, 11);
            w.array(true, v, &self.wanted_replicas)?;
            w.close_tag(tag)?;
        }
        if !self.brokers_without_min_isr.is_empty() {
            let tag = w.open_tag(&tags, 12);
            w.array(true, v, &self.brokers_without_min_isr)?;
            w.close_tag(tag)?;
        }
        if !self.never_in_sync.is_empty() {
            let tag = w.open_tag(&tags, 13);
            w.array(true, v, &self.never_in_sync)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `ExtensionCommand` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionCommand {
    /// Versions 0+.
    pub boot: i64,
    /// Versions 0+.
    pub sequence: i64,
}

impl Part for ExtensionCommand {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            boot: r.i64()?,
            sequence: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.boot);
        w.i64(self.sequence);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionInherited` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionInherited {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub before_epoch: i32,
    /// Versions 0+.
    pub cluster_id: Uuid,
}

impl Part for ExtensionInherited {
    const LEAST: usize = 41;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            before_epoch: r.i32()?,
            cluster_id: r.uuid()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.before_epoch);
        w.uuid(self.cluster_id);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionRecovering` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionRecovering {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub replicas: Vec<i32>,
}

impl Part for ExtensionRecovering {
    const LEAST: usize = 22;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            replicas: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.array(true, v, &self.replicas)?;
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionLastKnownElr` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionLastKnownElr {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub replicas: Vec<i32>,
}

impl Part for ExtensionLastKnownElr {
    const LEAST: usize = 22;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            replicas: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.array(true, v, &self.replicas)?;
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionElectedEnd` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionElectedEnd {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub end_offset: i64,
    /// Versions 0+.
    pub last_epoch: i32,
    /// Versions 0+, tag 0.
    pub was_compacted: bool,
}

impl Part for ExtensionElectedEnd {
    const LEAST: usize = 33;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let mut it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            end_offset: r.i64()?,
            last_epoch: r.i32()?,
            was_compacted: false,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.was_compacted = r.bool()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i64(self.end_offset);
        w.i32(self.last_epoch);
        let tags = w.open_tags();
        if self.was_compacted {
            let tag = w.open_tag(&tags, 0);
            w.bool(self.was_compacted);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `ExtensionLostDirectory` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionLostDirectory {
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub incarnation: Uuid,
}

impl Part for ExtensionLostDirectory {
    const LEAST: usize = 33;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            directory: r.uuid()?,
            incarnation: r.uuid()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.directory);
        w.uuid(self.incarnation);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionFormerLog` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionFormerLog {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
    /// Versions 0+.
    pub leader_epoch: i32,
    /// Versions 0+.
    pub min_end_offset: i64,
}

impl Part for ExtensionFormerLog {
    const LEAST: usize = 33;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
            leader_epoch: r.i32()?,
            min_end_offset: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.i32(self.leader_epoch);
        w.i64(self.min_end_offset);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionBookmark` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionBookmark {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub index: i64,
    /// Versions 0+.
    pub is_replaced: bool,
    /// Versions 0+.
    pub lost_index: i64,
}

impl Part for ExtensionBookmark {
    const LEAST: usize = 22;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            broker_id: r.i32()?,
            index: r.i64()?,
            is_replaced: r.bool()?,
            lost_index: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.i64(self.index);
        w.bool(self.is_replaced);
        w.i64(self.lost_index);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionFormerCommand` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionFormerCommand {
    /// Versions 0+.
    pub boot: i64,
    /// Versions 0+.
    pub sequence: i64,
}

impl Part for ExtensionFormerCommand {
    const LEAST: usize = 17;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            boot: r.i64()?,
            sequence: r.i64()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i64(self.boot);
        w.i64(self.sequence);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionWantedReplicas` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionWantedReplicas {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub replicas: i16,
}

impl Part for ExtensionWantedReplicas {
    const LEAST: usize = 19;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            replicas: r.i16()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i16(self.replicas);
        w.no_tags();
        Ok(())
    }
}

/// `ExtensionNeverInSync` of `ImageExtension`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ExtensionNeverInSync {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub partition: i32,
}

impl Part for ExtensionNeverInSync {
    const LEAST: usize = 21;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            topic_id: r.uuid()?,
            partition: r.i32()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.uuid(self.topic_id);
        w.i32(self.partition);
        w.no_tags();
        Ok(())
    }
}

impl Message for ImageExtension {
    const NAME: &'static str = "ImageExtension";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
