//! The cluster's metadata: commands, and the image that they build.

use alloc::vec::Vec;

use bytes::Bytes;

use super::TooNew;
use crate::ids::{MetaIndex, ProposalId};
use crate::wire::{WireError, generated};
use crate::{live, older_releases};

pub use crate::command::{
    Feature, JOURNAL_METADATA_VERSION, KAFKA, MEMBERSHIP_METADATA_VERSION, METADATA_VERSION,
    RECOVERY_METADATA_VERSION, TRANSACTION_VERSION,
};
#[doc(hidden)]
pub use crate::image::dynamic_configs;
pub use crate::image::{
    Delta, Endpoint, Image, PartitionImage, Reassignment, Registration, RemoteLog, ResourceType,
    STORE_ID, Topic, addresses, broker_synonym,
};
pub use crate::remote::segment::{RemoteSegment, UploadId};

/// The highest level of [`METADATA_VERSION`] that a node supports if it is made by [`Node::new`](crate::Node::new).
pub const LATEST_METADATA_VERSION: i16 = 3;

/// The features that such a node supports.
pub const FEATURES: &[Feature] = &[
    Feature {
        name: METADATA_VERSION,
        levels: 1..=LATEST_METADATA_VERSION,
    },
    Feature {
        name: TRANSACTION_VERSION,
        levels: 0..=2,
    },
];

/// A batch of records, committed at one index.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Command {
    /// Its name: a command that was committed twice is applied once.
    pub id: ProposalId,
    /// Term of the controller that decided it: refused by `apply` if a later term has begun.
    pub term: u64,
    /// The image that it was decided on: refused by `apply` on any other, for what was true there need not be true here.
    /// `None` for a command that holds on any.
    pub base: Option<MetaIndex>,
    /// What it changes.
    pub records: Vec<Record>,
}

/// One change to the image.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(
    missing_docs,
    reason = "the records are documented where they are generated"
)]
pub enum Record {
    Cluster(generated::ClusterRecord),
    Broker(generated::BrokerRecord),
    Topic(generated::TopicRecord),
    Partition(generated::PartitionRecord),
    PartitionChange(generated::PartitionChangeRecord),
    RemoveTopic(generated::RemoveTopicRecord),
    Config(generated::ConfigRecord),
    ProducerIds(generated::ProducerIdsRecord),
    BrokerChange(generated::BrokerChangeRecord),
    FeatureLevel(generated::FeatureLevelRecord),
    RemoveBroker(generated::RemoveBrokerRecord),
    Reassignment(generated::ReassignmentRecord),
    Acl(generated::AclRecord),
    ScramCredential(generated::ScramCredentialRecord),
    Quota(generated::QuotaRecord),
    RemoteTopic(generated::RemoteTopicRecord),
    RemoteLog(generated::RemoteLogRecord),
}

impl Command {
    /// About how many bytes it has.
    pub fn weight(&self) -> usize {
        live::Command::from(self.clone()).weight()
    }

    /// The command's bytes in the metadata log.
    ///
    /// # Errors
    /// If a string is too long for the format.
    pub fn encode(&self) -> Result<Bytes, WireError> {
        live::Command::from(self.clone()).encode()
    }

    /// Reads a command back.
    ///
    /// # Errors
    /// If the bytes are malformed, or have a record or a feature level that is newer than level 3.
    pub fn decode(bytes: Bytes) -> Result<Self, WireError> {
        let command = live::Command::decode(bytes)?;
        let level = command
            .metadata_version()
            .unwrap_or(live::LATEST_METADATA_VERSION);
        command.try_into().map_err(|TooNew| WireError::Level(level))
    }
}

impl From<Command> for live::Command {
    fn from(
        Command {
            id,
            term,
            base,
            records,
        }: Command,
    ) -> Self {
        let records = records.into_iter().map(Into::into).collect();
        Self {
            id,
            term,
            base,
            records,
        }
    }
}

impl TryFrom<live::Command> for Command {
    type Error = TooNew;

    fn try_from(command: live::Command) -> Result<Self, TooNew> {
        // Later commands may have fields that the frozen records would drop.
        if command.metadata_version() > Some(LATEST_METADATA_VERSION) {
            return Err(TooNew);
        }
        let records = older_releases::downgrade_records(command.records).into_iter();
        Ok(Self {
            id: command.id,
            term: command.term,
            base: command.base,
            records: records.map(Record::try_from).collect::<Result<_, _>>()?,
        })
    }
}

macro_rules! convert_records {
    ($($name:ident)+) => {
        impl From<Record> for live::Record {
            fn from(record: Record) -> Self {
                match record {
                    $(Record::$name(record) => Self::$name(record.into()),)+
                }
            }
        }

        impl TryFrom<live::Record> for Record {
            type Error = TooNew;

            fn try_from(record: live::Record) -> Result<Self, TooNew> {
                match record {
                    $(live::Record::$name(record) => Ok(Self::$name(record.into())),)+
                    _ => Err(TooNew),
                }
            }
        }
    };
}

convert_records! {
    Cluster Broker Topic Partition PartitionChange RemoveTopic Config ProducerIds BrokerChange FeatureLevel
    RemoveBroker Reassignment Acl ScramCredential Quota RemoteTopic RemoteLog
}
