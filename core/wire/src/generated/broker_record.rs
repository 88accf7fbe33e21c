//! `BrokerRecord`, record key 1, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `BrokerRecord`, record key 1, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct BrokerRecord {
    /// Versions 0+.
    pub broker_id: i32,
    /// Versions 0+.
    pub incarnation: Uuid,
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub endpoints: Vec<BrokerEndpoint>,
    /// Versions 0+, nullable, default null.
    pub rack: Option<Str>,
    /// Versions 0+.
    pub fenced: bool,
    /// Versions 0+, tag 0, default 1.
    pub min_insync_replicas: i32,
    /// Versions 0+, tag 1.
    pub clean_start: bool,
    /// Versions 0+, tag 2.
    pub old_copy: bool,
}

impl Default for BrokerRecord {
    fn default() -> Self {
        Self {
            broker_id: 0,
            incarnation: Uuid::ZERO,
            directory: Uuid::ZERO,
            endpoints: Vec::new(),
            rack: None,
            fenced: false,
            min_insync_replicas: 1,
            clean_start: false,
            old_copy: false,
        }
    }
}

impl Part for BrokerRecord {
    const LEAST: usize = 40;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            broker_id: r.i32()?,
            incarnation: r.uuid()?,
            directory: r.uuid()?,
            endpoints: r.array(true, v)?,
            rack: r.opt_string(true)?,
            fenced: r.bool()?,
            min_insync_replicas: 1,
            clean_start: false,
            old_copy: false,
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.min_insync_replicas = r.i32()?,
                1 => it.clean_start = r.bool()?,
                2 => it.old_copy = r.bool()?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.broker_id);
        w.uuid(self.incarnation);
        w.uuid(self.directory);
        w.array(true, v, &self.endpoints)?;
        w.opt_string(true, self.rack.as_ref())?;
        w.bool(self.fenced);
        let tags = w.open_tags();
        if self.min_insync_replicas != 1 {
            let tag = w.open_tag(&tags, 0);
            w.i32(self.min_insync_replicas);
            w.close_tag(tag)?;
        }
        if self.clean_start {
            let tag = w.open_tag(&tags, 1);
            w.bool(self.clean_start);
            w.close_tag(tag)?;
        }
        if self.old_copy {
            let tag = w.open_tag(&tags, 2);
            w.bool(self.old_copy);
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `BrokerEndpoint` of `BrokerRecord`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct BrokerEndpoint {
    /// Versions 0+.
    pub name: Str,
    /// Versions 0+.
    pub host: Str,
    /// Versions 0+.
    pub port: u16,
}

impl Part for BrokerEndpoint {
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

impl Message for BrokerRecord {
    const NAME: &'static str = "BrokerRecord";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl BrokerRecord {
    /// The number that tells this record from others of its log.
    pub const RECORD_KEY: i16 = 1;
}
