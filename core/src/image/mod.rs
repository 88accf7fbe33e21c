//! The metadata image: the cluster's brokers, topics and configs, as the committed [commands](crate::command) have built them.

mod bookmarks;
mod configs;
mod eligible;
mod extension;
mod features;
mod format0;
mod history;
mod internal_topics;
mod lineage;
mod names;
mod reassignment;
mod recovery_point;
mod remote;
mod replication;
mod snapshot;
mod state;
mod store;

pub(crate) use configs::DEAD_LETTER_TOPIC;
pub use configs::{
    BROKER_LOGGER, ResourceType, addresses, broker_synonym, dynamic_configs, is_valid_topic_config,
    normalize_topic_config,
};
pub(crate) use configs::{
    ConfigSource, Described, LONGEST, Value as ConfigValue, check_config, check_together, has_nul,
    is_mirror_config, list_default, refusal,
};
pub(crate) use history::{Place, Point};
pub(crate) use internal_topics::usable_brokers;
pub(crate) use lineage::{ElectedEnd, FormerLog, Recovering, skip_epochs};
pub(crate) use names::{illegal_name, is_reserved};
pub use reassignment::Reassignment;
pub(crate) use remote::MAX_REMOTE_SEGMENTS;
pub use remote::RemoteLog;
pub use replication::DEFAULT_REPLICAS;
pub(crate) use replication::{MAX_GROWING_PARTITIONS, UNSET_MIN_ISR};
pub use state::{Delta, Endpoint, Image, PartitionImage, Registration, Topic};
pub use store::STORE_ID;
