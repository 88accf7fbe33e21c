//! The manifest of a cut. It is stored data: every later release must read each released version.
//!
//! The first line is `highwater-backup VERSION CRC`, with the CRC-32C of the JSON document that follows it.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::mirror::{Configs, Place};
use highwater_core::Offset;
use highwater_core::records::crc;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::mirror::access::{Acl, Quota};
use crate::time;

const MAGIC: &str = "highwater-backup";
const VERSION: &str = "1";

/// All that a restore needs, without reference to another manifest.
#[derive(Default, Debug, Serialize, Deserialize)]
pub(super) struct Manifest {
    pub(super) cluster_id: String,
    /// When the cut was taken, in milliseconds since the Unix epoch.
    pub(super) time_ms: i64,
    pub(super) topics: BTreeMap<String, Topic>,
    /// `None` if they were left out.
    pub(super) acls: Option<BTreeSet<Acl>>,
    pub(super) quotas: Option<Vec<Quota>>,
    pub(super) warnings: BTreeSet<String>,
}

#[derive(Default, Debug, Serialize, Deserialize)]
pub(super) struct Topic {
    pub(super) id: String,
    pub(super) configs: Configs,
    /// The topic's own configs that describe replicas and disks, or that Highwater lacks.
    pub(super) other_configs: Configs,
    pub(super) partitions: Vec<Log>,
}

#[derive(Default, Debug, Serialize, Deserialize)]
pub(super) struct Log {
    pub(super) start: Offset,
    pub(super) end: Offset,
    /// The leader epoch and the end of the last batch.
    pub(super) last: Option<(i32, Offset)>,
    /// A hash of that batch's header.
    pub(super) fingerprint: Option<u32>,
    /// The first offset of each open transaction, by producer id with bit 62 set.
    pub(super) open: BTreeMap<i64, Offset>,
    /// The size of the last full copy.
    pub(super) full_bytes: u64,
    pub(super) extents: Vec<Extent>,
    /// Each group's committed offset and metadata.
    pub(super) groups: BTreeMap<String, (Offset, String)>,
}

/// A range of an object, with whole record batches of one partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(super) struct Extent {
    pub(super) object: String,
    pub(super) position: u64,
    pub(super) len: u32,
    /// The CRC-32C of the range. A batch's own does not cover its offset.
    pub(super) crc: u32,
    /// The offset after its last batch.
    pub(super) end: Offset,
}

impl Log {
    pub(super) fn bytes(&self) -> u64 {
        self.extents
            .iter()
            .map(|extent| u64::from(extent.len))
            .sum()
    }
}

impl Manifest {
    pub(super) fn encode(&self) -> Vec<u8> {
        let json = serde_json::to_string(self).expect("all keys are strings or numbers");
        format!("{MAGIC} {VERSION} {:08x}\n{json}", crc(json.as_bytes())).into()
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, String> {
        let (head, json) = str::from_utf8(bytes)
            .ok()
            .and_then(|text| text.split_once('\n'))
            .unwrap_or_default();
        match Vec::from_iter(head.split(' '))[..] {
            [MAGIC, VERSION, sum] if sum == format!("{:08x}", crc(json.as_bytes())) => {
                serde_json::from_str(json)
                    .map_err(|error| format!("the manifest is malformed: {error}"))
            }
            [MAGIC, version, ..] if version != VERSION => Err(format!(
                "the manifest has format {version}, which needs a later release of Highwater"
            )),
            _ => Err("the manifest is corrupt".to_owned()),
        }
    }

    pub(super) fn logs(&self) -> impl Iterator<Item = (Place, &Log)> {
        (self.topics.iter()).flat_map(|(name, topic)| {
            (0..)
                .zip(&topic.partitions)
                .map(|(index, log)| (Place(name.as_str().into(), index), log))
        })
    }

    pub(super) fn extents(&self) -> impl Iterator<Item = &Extent> {
        self.logs().flat_map(|(_, log)| &log.extents)
    }

    pub(super) fn summary(&self, number: u64) -> Value {
        json!({
            "cut": number,
            "time": time::moment(self.time_ms),
            "topics": self.topics.len(),
            "groups": BTreeSet::from_iter(self.logs().flat_map(|(_, log)| log.groups.keys())).len(),
            "bytes": self.logs().map(|(_, log)| log.bytes()).sum::<u64>(),
            "warnings": self.warnings,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manifest_with_any_changed_or_missing_byte_is_rejected() {
        let bytes = Manifest::default().encode();
        assert!(Manifest::decode(&bytes).is_ok());
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(
                Manifest::decode(&changed).is_err() && Manifest::decode(&bytes[..at]).is_err(),
                "{at}"
            );
        }
        assert!(
            Manifest::decode(b"highwater-backup 2\n")
                .unwrap_err()
                .contains("later release")
        );
    }
}
