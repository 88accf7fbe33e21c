//! The keys of objects: `CLUSTER/TOPIC.ID.GENERATION/PARTITION/BASE-EPOCH-ATTEMPT.segment`.

use alloc::string::{String, ToString};
use core::fmt;

use super::segment::UploadId;
use crate::ids::{MetaIndex, Offset};
use crate::wire::Uuid;

/// The bytes of a topic's name in its directory's name, which a file system limits to 255.
const MAX_NAME_BYTES: usize = 200;

/// The directory of a tiered topic. Its text ends with a slash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicDirectory {
    /// The cluster that wrote it.
    pub cluster_id: Uuid,
    /// The topic's name, which may be shortened.
    pub name: String,
    /// The topic's id.
    pub topic_id: Uuid,
    /// The index of the command that enabled tiering. A topic that is tiered again gets a new directory.
    pub generation: MetaIndex,
}

impl TopicDirectory {
    /// Returns the part of a topic's name that its directories have.
    pub fn shorten(name: &str) -> &str {
        &name[..name.floor_char_boundary(MAX_NAME_BYTES)]
    }

    /// Returns the directory with this key, or `None` if Highwater would not write such a key.
    pub fn parse(key: &str) -> Option<Self> {
        let (cluster_id, rest) = key.strip_suffix('/')?.split_once('/')?;
        let mut parts = rest.rsplitn(3, '.');
        let directory = Self {
            cluster_id: Uuid::parse(cluster_id)?,
            generation: MetaIndex(parts.next()?.parse().ok()?),
            topic_id: Uuid::parse(parts.next()?)?,
            name: parts.next()?.into(),
        };
        (!rest.contains('/') && directory.to_string() == key).then_some(directory)
    }
}

impl fmt::Display for TopicDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}/{}.{}.{}/",
            self.cluster_id,
            Self::shorten(&self.name),
            self.topic_id,
            self.generation.0
        )
    }
}

/// The name of an object in its partition's directory. No name is written twice.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ObjectName {
    /// The first offset that the object covers.
    pub base: Offset,
    /// The upload that wrote it.
    pub upload: UploadId,
}

impl ObjectName {
    /// Returns the object with this name, or `None` if Highwater would not write such a name.
    pub fn parse(name: &str) -> Option<Self> {
        let mut parts = name.strip_suffix(".segment")?.split('-');
        let object = Self {
            base: parts.next()?.parse().ok()?,
            upload: UploadId {
                epoch: parts.next()?.parse().ok()?,
                attempt: parts.next()?.parse().ok()?,
            },
        };
        (object.to_string() == name).then_some(object)
    }
}

impl fmt::Display for ObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:020}-{}-{}.segment",
            self.base, self.upload.epoch, self.upload.attempt
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_highwaters_own_keys_are_recognised() {
        let key = "AQEBAQEBAQEBAQEBAQEBAQ/a.b.AgICAgICAgICAgICAgICAg.17/";
        let directory = TopicDirectory::parse(key).unwrap();
        assert_eq!(
            (&*directory.name, directory.generation),
            ("a.b", MetaIndex(17))
        );
        for other in [
            key.replace("17", "017"),
            key.replace("a.b", "../b"),
            key.trim_end_matches('/').into(),
            "backup/".into(),
        ] {
            assert_eq!(TopicDirectory::parse(&other), None, "{other}");
        }
        let name = "00000000000000000042-3-7.segment";
        assert_eq!(
            ObjectName::parse(name),
            Some(ObjectName {
                base: 42,
                upload: UploadId {
                    epoch: 3,
                    attempt: 7
                }
            })
        );
        for other in [
            "42-3-7.segment",
            "00000000000000000042-3-7-1.segment",
            "00000000000000000042-3-7.segment.bak",
        ] {
            assert_eq!(ObjectName::parse(other), None, "{other}");
        }
    }
}
