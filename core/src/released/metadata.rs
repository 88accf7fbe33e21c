//! The cluster's metadata: commands, and the image that they build.

pub use crate::command::{
    Command, FEATURES, Feature, JOURNAL_METADATA_VERSION, KAFKA, LATEST_METADATA_VERSION,
    MEMBERSHIP_METADATA_VERSION, METADATA_VERSION, RECOVERY_METADATA_VERSION, Record,
    TRANSACTION_VERSION,
};
pub use crate::image::{
    Delta, Endpoint, Image, PartitionImage, Reassignment, Registration, RemoteLog, ResourceType,
    STORE_ID, Topic, addresses, broker_synonym,
};
pub use crate::remote::segment::{RemoteSegment, UploadId};
