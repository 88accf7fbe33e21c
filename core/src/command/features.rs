//! What all brokers of a cluster know, and may therefore use (KIP-584): a format that an older version of the software could
//! not read is written only once all of the cluster know it, and the metadata says so.

use core::ops::RangeInclusive;

/// Something that all brokers must know before one of them uses it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Feature {
    /// Its name, as `kafka-features` shows it.
    pub name: &'static str,
    /// The levels that this version of the software knows.
    pub levels: RangeInclusive<i16>,
}

/// The formats of the metadata log. A new kind of record, or a new meaning of an old one, is a new level.
pub const METADATA_VERSION: &str = "highwater.metadata.version";

/// The level of [`METADATA_VERSION`] from which the metadata identifies its history and its object store. Only stored metadata is lower.
pub(crate) const RECOVERY_METADATA_VERSION: i16 = 3;

/// The level of [`METADATA_VERSION`] from which the metadata has bookmarks and recovery points, and the voters store their histories.
/// Only stored metadata is lower.
pub const TAGGED_FIELDS_METADATA_VERSION: i16 = 4;

/// The lowest level of [`METADATA_VERSION`] at which a cluster runs. The active controller raises a lower one with its first command, and
/// no broker registers before that. So only code that replays or recovers stored metadata compares with a level up to this one.
pub const MIN_METADATA_VERSION: i16 = 4;

/// The level of [`METADATA_VERSION`] from which sealed segments get index files, and checkpoints omit their entries.
pub const INDEX_FILES_METADATA_VERSION: i16 = 5;

/// The level of [`METADATA_VERSION`] from which topics follow the default replication factor, an unset `min.insync.replicas` can be 2, and
/// `acks=1` is served as `acks=all`.
pub const SAFE_DEFAULTS_METADATA_VERSION: i16 = 6;

/// The highest level of [`METADATA_VERSION`] that 0.5.0 supports, the oldest release from which a rolling upgrade starts.
pub const OLDEST_PEER_METADATA_VERSION: i16 = 5;

/// The highest level of [`METADATA_VERSION`] that this release supports.
pub const LATEST_METADATA_VERSION: i16 = 6;

/// How transactions go on, as in Kafka (KIP-890). At level 2 clients tell no coordinator what they write to, and each transaction has an epoch of
/// its own. It stands for no format of ours: whoever knows it reads all that was written at any level.
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// What this version of the software knows.
pub const FEATURES: &[Feature] = &[
    Feature {
        name: METADATA_VERSION,
        levels: MIN_METADATA_VERSION..=LATEST_METADATA_VERSION,
    },
    Feature {
        name: TRANSACTION_VERSION,
        levels: 0..=2,
    },
];

/// What clients are told of which Kafka's rules hold here: 4.3's, which the tools of 4.4 know as well. It stands for no format of ours, and
/// cannot be changed.
pub const KAFKA: Feature = Feature {
    name: "metadata.version",
    levels: 30..=30,
};

/// Returns true if this release can read metadata that has `name` at `level`. That includes the levels below the lowest one that it runs at.
pub(crate) fn is_known(name: &str, level: i16) -> bool {
    let known = |feature: &Feature| feature.name == name && level <= *feature.levels.end();
    level >= 0 && FEATURES.iter().any(known)
}
