//! Metadata of format 0, which release de8bfa8 wrote.
//!
//! Format 1 replaced a broker's host and port with a list of endpoints, but kept version 0 of the
//! broker record and of the snapshot. Nothing in the bytes says which of the two layouts they have,
//! so the decoders try the current layout first and fall back to this module.

use alloc::vec::Vec;

use bytes::Bytes;

use super::Image;
use crate::command::{LISTENER, METADATA_VERSION};
use crate::config::Config;
use crate::names::OFFSETS_TOPIC;
use crate::wire::generated::ConfigRecord;
use crate::wire::generated::image_snapshot::{SnapshotBroker, SnapshotEndpoint};
use crate::wire::{Reader, Str, WireError, Writer};

/// Bytes of a snapshot before its brokers: version, index, term, cluster id and next producer id.
const SNAPSHOT_PREFIX: usize = 2 + 8 + 8 + 16 + 8;

/// Converts a snapshot to format 1. Only its brokers differ.
pub(super) fn convert_snapshot(r: &mut Reader) -> Result<Bytes, WireError> {
    let mut w = Writer::new();
    w.raw(&r.take(SNAPSHOT_PREFIX)?);
    let mut brokers = Vec::new();
    // A compact array stores its length plus one.
    for _ in 1..r.varint()? {
        brokers.push(SnapshotBroker {
            min_insync_replicas: 1,
            broker_id: r.i32()?,
            incarnation: r.uuid()?,
            directory: r.uuid()?,
            epoch: r.i64()?,
            endpoints: Vec::from([SnapshotEndpoint {
                name: LISTENER,
                host: r.string(true)?,
                port: r.u16()?,
            }]),
            rack: r.opt_string(true)?,
            fenced: r.bool()?,
        });
        r.skip_tags()?;
    }
    w.array(true, 0, &brokers)?;
    w.raw(&r.take(r.remaining())?);
    Ok(w.into_parts().0)
}

impl Image {
    /// Returns true if the cluster was created with format 0, which had no feature levels, and has not been migrated.
    pub(crate) fn is_format_0(&self) -> bool {
        self.cluster_id.is_some() && !self.features.contains_key(METADATA_VERSION)
    }

    /// Returns the configs that keep the broker's defaults from deleting data of format 0.
    ///
    /// That release never deleted a record, so its users had no reason to set a retention. A config
    /// that a topic sets itself stays as it is.
    pub(crate) fn retention_of_format_0(&self, config: &Config) -> Vec<ConfigRecord> {
        let mut keep_all = Vec::from([("retention.ms", "-1"), ("retention.bytes", "-1")]);
        if config.cleanup_policy != "delete" {
            keep_all.push(("cleanup.policy", "delete"));
        }
        let mut records = Vec::new();
        for (name, topic) in self
            .topics
            .iter()
            .filter(|(name, _)| **name != OFFSETS_TOPIC)
        {
            let unset = keep_all
                .iter()
                .filter(|(key, _)| !topic.configs.contains_key(*key));
            records.extend(unset.map(|&(key, value)| ConfigRecord {
                resource: name.clone(),
                name: Str::from_static(key),
                value: Some(Str::from_static(value)),
                ..ConfigRecord::default()
            }));
        }
        records
    }
}
