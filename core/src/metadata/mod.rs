//! The cluster's metadata: commands, and the image that they build. Consensus on the order of commands is somebody else's
//! work: to the core it is two words, `Propose` and `Meta`. What is proposed is [`crate::controller`]'s business.

mod annotation;
mod command;
mod configs;
mod eligible;
mod extension;
mod features;
mod format0;
mod image;
mod lineage;
mod names;
mod reassignment;
mod remote;
mod snapshot;
mod store;

pub(crate) use annotation::Annotation;
pub use command::{Command, Record};
pub(crate) use configs::{
    Described, LONGEST, check_config, check_together, has_nul, list_default, refusal,
};
pub use configs::{ResourceType, addresses, broker_synonym};
pub(crate) use features::CONSUMER_GROUPS_METADATA_VERSION;
pub(crate) use features::ELR_METADATA_VERSION;
pub(crate) use features::REASSIGNMENT_METADATA_VERSION;
pub(crate) use features::SECURITY_METADATA_VERSION;
pub(crate) use features::SHARE_GROUPS_METADATA_VERSION;
pub(crate) use features::TIERING_METADATA_VERSION;
pub use features::{
    FEATURES, Feature, JOURNAL_METADATA_VERSION, KAFKA, LATEST_METADATA_VERSION,
    MEMBERSHIP_METADATA_VERSION, METADATA_VERSION, RECOVERY_METADATA_VERSION, TRANSACTION_VERSION,
};
pub use image::{Delta, Endpoint, Image, PartitionImage, Registration, Topic};
pub(crate) use lineage::Position;
pub(crate) use names::{illegal_name, is_reserved};
pub use reassignment::Reassignment;
pub(crate) use remote::MAX_REMOTE_SEGMENTS;
pub use remote::{RemoteLog, RemoteSegment, UploadId};
pub use store::STORE_ID;
