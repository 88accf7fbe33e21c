//! The names of the empty objects through which brokers share what must outlast a process, or be visible to a copy of the cluster.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use super::ObjectName;
use crate::ids::{BrokerId, MetaIndex, Offset};
use crate::wire::Uuid;

/// A point in a history of commands.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Position {
    pub(crate) index: MetaIndex,
    pub(crate) boot: u64,
    pub(crate) sequence: u64,
}

/// An object in a cluster's directory `markers`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Marker {
    /// Identifies the store.
    Store(Uuid),
    /// A broker has used the directory with metadata at this point of its history.
    ///
    /// The broker's id gives each key one writer. Stores of 0.5.0 and earlier also have the form without an id. Those
    /// releases prune each form by itself, so the latest markers of the two may be from different runs of one history.
    History(Position, Option<BrokerId>),
    /// The cluster with this id reads objects from the directory.
    Reader(Uuid),
    /// `highwater recover` has replaced the cluster by the one with this id.
    Successor(Uuid),
}

impl Marker {
    pub(crate) fn directory(cluster_id: Uuid) -> String {
        format!("{cluster_id}/markers/")
    }

    pub(crate) fn key(self, cluster_id: Uuid) -> String {
        let name = match self {
            Self::Store(id) => format!("store.{id}"),
            Self::History(at, writer) => {
                let suffix = writer.map(|id| format!(".{id}")).unwrap_or_default();
                format!(
                    "history.{}.{:x}.{}{suffix}",
                    at.index.0, at.boot, at.sequence
                )
            }
            Self::Reader(id) => format!("reader.{id}"),
            Self::Successor(id) => format!("successor.{id}"),
        };
        Self::directory(cluster_id) + &name
    }

    /// Returns the marker with this key, or `None` if Highwater would not write such a key.
    pub(crate) fn parse(key: &str) -> Option<Self> {
        let (cluster_id, name) = key.split_once("/markers/")?;
        let mut parts = name.split('.');
        let marker = match parts.next()? {
            "store" => Self::Store(Uuid::parse(parts.next()?)?),
            "reader" => Self::Reader(Uuid::parse(parts.next()?)?),
            "successor" => Self::Successor(Uuid::parse(parts.next()?)?),
            "history" => Self::History(
                Position {
                    index: MetaIndex(parts.next()?.parse().ok()?),
                    boot: u64::from_str_radix(parts.next()?, 16).ok()?,
                    sequence: parts.next()?.parse().ok()?,
                },
                parts.next().and_then(|id| id.parse().ok()).map(BrokerId),
            ),
            _ => return None,
        };
        (marker.key(Uuid::parse(cluster_id)?) == key).then_some(marker)
    }
}

/// Several histories of a cluster that have used its directory in the object store.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fork {
    /// The keys of the markers that the image descends from.
    pub own_markers: Vec<String>,
    /// The keys of the other markers.
    pub other_markers: Vec<String>,
}

/// Returns the key of the directory with a cluster's markers.
pub fn marker_directory(cluster_id: Uuid) -> String {
    Marker::directory(cluster_id)
}

/// Returns the key of the marker which says that the cluster `former` was recovered as `successor`.
pub fn successor_marker(former: Uuid, successor: Uuid) -> String {
    Marker::Successor(successor).key(former)
}

/// Returns the recovered cluster that a key names, if it is a [`successor_marker`].
pub fn successor_in(key: &str) -> Option<Uuid> {
    match Marker::parse(key)? {
        Marker::Successor(id) => Some(id),
        _ => None,
    }
}

/// Records since when objects in its directory have been unused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Unused {
    /// In wall-clock milliseconds.
    pub(crate) since: i64,
    pub(crate) scope: Scope,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Scope {
    /// A partition's objects that start below this offset.
    Below(Offset),
    Object(ObjectName),
    /// The directory of a topic id in one generation.
    Topic(Uuid, MetaIndex),
}

impl Unused {
    /// Returns the marker with this name, or `None` if Highwater would not write such a name.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let mut parts = name.strip_prefix("unused.")?.split('.');
        let since = parts.next()?.parse().ok()?;
        let scope = match (parts.next()?, parts.next()?) {
            ("below", offset) => Scope::Below(offset.parse().ok()?),
            ("object", name) => Scope::Object(ObjectName::parse(&format!("{name}.segment"))?),
            (id, generation) => Scope::Topic(Uuid::parse(id)?, MetaIndex(generation.parse().ok()?)),
        };
        Some(Self { since, scope }).filter(|marker| marker.to_string() == name)
    }
}

impl fmt::Display for Unused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "unused.{}.", self.since)?;
        match self.scope {
            Scope::Below(offset) => write!(f, "below.{offset}"),
            Scope::Object(name) => {
                write!(
                    f,
                    "object.{}",
                    name.to_string().trim_end_matches(".segment")
                )
            }
            Scope::Topic(id, generation) => write!(f, "{id}.{}", generation.0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "AQEBAQEBAQEBAQEBAQEBAQ";

    #[test]
    fn only_highwaters_own_markers_are_recognised() {
        for name in [
            "store.ID",
            "reader.ID",
            "successor.ID",
            "history.17.ff.3",
            "history.17.ff.3.2",
        ] {
            let key = format!("ID/markers/{name}").replace("ID", ID);
            assert!(Marker::parse(&key).is_some(), "{key}");
            assert_eq!(Marker::parse(&(key + ".bak")), None);
        }
        for scope in ["below.5", "object.00000000000000000042-3-7", "ID.17"] {
            let name = format!("unused.1000.{scope}").replace("ID", ID);
            assert_eq!(Unused::parse(&name).map(|one| one.since), Some(1000));
            assert_eq!(Unused::parse(&(name + ".bak")), None);
        }
    }
}
