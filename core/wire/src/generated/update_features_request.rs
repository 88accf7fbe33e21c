//! `UpdateFeaturesRequest`, api key 57, versions 0-2, flexible 0+.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

use alloc::vec::Vec;

use crate::message::lacking;
use crate::{Message, Part, Reader, Request, Str, Uuid, WireError, Writer};

/// `UpdateFeaturesRequest`, api key 57, versions 0-2, flexible 0+.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct UpdateFeaturesRequest {
    /// Versions 0+, default 60000.
    pub timeout_ms: i32,
    /// Versions 0+.
    pub feature_updates: Vec<FeatureUpdateKey>,
    /// Versions 1+.
    pub validate_only: bool,
    /// Versions 0+, tag 9001. Highwater's own.
    pub growing_topics: Vec<GrowingTopic>,
}

impl Default for UpdateFeaturesRequest {
    fn default() -> Self {
        Self {
            timeout_ms: 60000,
            feature_updates: Vec::new(),
            validate_only: false,
            growing_topics: Vec::new(),
        }
    }
}

impl Part for UpdateFeaturesRequest {
    const LEAST: usize = 6;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let mut it = Self {
            timeout_ms: r.i32()?,
            feature_updates: r.array(true, v)?,
            validate_only: if v >= 1 { r.bool()? } else { false },
            growing_topics: Vec::new(),
        };
        let mut tags = r.tags()?;
        while let Some(tag) = r.tag(&mut tags)? {
            match tag {
                9001 => it.growing_topics = r.array(true, v)?,
                _ => r.skip_tag(),
            }
        }
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.i32(self.timeout_ms);
        w.array(true, v, &self.feature_updates)?;
        if v >= 1 {
            w.bool(self.validate_only);
        } else {
            lacking(
                !self.validate_only,
                "UpdateFeaturesRequest.validate_only",
                v,
            )?;
        }
        let tags = w.open_tags();
        if !self.growing_topics.is_empty() {
            let tag = w.open_tag(&tags, 9001);
            w.array(true, v, &self.growing_topics)?;
            w.close_tag(tag)?;
        }
        Ok(())
    }
}

/// `FeatureUpdateKey` of `UpdateFeaturesRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FeatureUpdateKey {
    /// Versions 0+, key of its array.
    pub feature: Str,
    /// Versions 0+.
    pub max_version_level: i16,
    /// Version 0.
    pub allow_downgrade: bool,
    /// Versions 1+, default 1.
    pub upgrade_type: i8,
}

impl Default for FeatureUpdateKey {
    fn default() -> Self {
        Self {
            feature: Str::default(),
            max_version_level: 0,
            allow_downgrade: false,
            upgrade_type: 1,
        }
    }
}

impl Part for FeatureUpdateKey {
    const LEAST: usize = 5;

    fn read(r: &mut Reader, v: i16) -> Result<Self, WireError> {
        let it = Self {
            feature: r.string(true)?,
            max_version_level: r.i16()?,
            allow_downgrade: if v <= 0 { r.bool()? } else { false },
            upgrade_type: if v >= 1 { r.i8()? } else { 1 },
        };
        r.skip_tags()?;
        Ok(it)
    }

    fn write(&self, w: &mut Writer, v: i16) -> Result<(), WireError> {
        w.string(true, &self.feature)?;
        w.i16(self.max_version_level);
        if v <= 0 {
            w.bool(self.allow_downgrade);
        } else {
            lacking(!self.allow_downgrade, "FeatureUpdateKey.allow_downgrade", v)?;
        }
        if v >= 1 {
            w.i8(self.upgrade_type);
        } else {
            lacking(self.upgrade_type == 1, "FeatureUpdateKey.upgrade_type", v)?;
        }
        w.no_tags();
        Ok(())
    }
}

/// `GrowingTopic` of `UpdateFeaturesRequest`, versions 0-2.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct GrowingTopic {
    /// Versions 0+.
    pub topic_id: Uuid,
    /// Versions 0+.
    pub replicas: i16,
}

impl Part for GrowingTopic {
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

impl Message for UpdateFeaturesRequest {
    const NAME: &'static str = "UpdateFeaturesRequest";
    const MIN_VERSION: i16 = 0;
    const MAX_VERSION: i16 = 2;
    const FLEXIBLE_FROM: Option<i16> = Some(0);
}

impl Request for UpdateFeaturesRequest {
    const API_KEY: i16 = 57;
    type Response = super::update_features_response::UpdateFeaturesResponse;
}
