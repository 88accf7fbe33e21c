//! `RaftMembership`, version 0, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::{Message, Part, Reader, Str, Uuid, WireError, Writer};

/// `RaftMembership`, version 0, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftMembership {
    /// Versions 0+.
    pub voter_sets: Vec<RaftVoterSet>,
    /// Versions 0+.
    pub learners: Vec<i32>,
    /// Versions 0+, tag 0.
    pub members: Vec<RaftMember>,
}

impl Part for RaftMembership {
    const LEAST: usize = 3;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            voter_sets: r.array(true, v)?,
            learners: r.array(true, v)?,
            members: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                0 => it.members = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.voter_sets)?;
        w.array(true, v, &self.learners)?;
        let tags = w.open_tags();
        if !self.members.is_empty() {
            let tag = w.open_tag(&tags, 0);
            w.array(true, v, &self.members)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `RaftVoterSet` of `RaftMembership`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftVoterSet {
    /// Versions 0+.
    pub voters: Vec<i32>,
}

impl Part for RaftVoterSet {
    const LEAST: usize = 2;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            voters: r.array(true, v)?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.array(true, v, &self.voters)?;
        w.no_tags();
        Ok(())
    }
}

/// `RaftMember` of `RaftMembership`, version 0.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RaftMember {
    /// Versions 0+.
    pub node_id: i32,
    /// Versions 0+.
    pub directory: Uuid,
    /// Versions 0+.
    pub address: Str,
    /// Versions 0+.
    pub is_controller: bool,
    /// Versions 0+.
    pub is_pinned: bool,
    /// Versions 0+.
    pub should_vote: bool,
}

impl Part for RaftMember {
    const LEAST: usize = 25;

    fn read(r: &mut Reader, _: i16) -> Result<Self, WireError> {
        let it = Self {
            node_id: r.i32()?,
            directory: r.uuid()?,
            address: r.string(true)?,
            is_controller: r.bool()?,
            is_pinned: r.bool()?,
            should_vote: r.bool()?,
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, _: i16) -> Result<(), WireError> {
        w.i32(self.node_id);
        w.uuid(self.directory);
        w.string(true, &self.address)?;
        w.bool(self.is_controller);
        w.bool(self.is_pinned);
        w.bool(self.should_vote);
        w.no_tags();
        Ok(())
    }
}

impl Message for RaftMembership {
    const NAME: &'static str = "RaftMembership";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 0;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}
