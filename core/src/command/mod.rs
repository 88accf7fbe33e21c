//! Commands: batches of records that are applied together or not at all. They are a format for ever, so
//! each record has a schema with versions (`core/schemas/highwater`), modelled on Kafka's own metadata
//! records.

mod features;
mod format0;

pub use features::{
    FEATURES, Feature, INDEX_FILES_METADATA_VERSION, KAFKA, LATEST_METADATA_VERSION,
    METADATA_VERSION, MIN_METADATA_VERSION, OLDEST_PEER_METADATA_VERSION,
    SAFE_DEFAULTS_METADATA_VERSION, TAGGED_FIELDS_METADATA_VERSION, TRANSACTION_VERSION,
};
pub(crate) use features::{RECOVERY_METADATA_VERSION, is_known};
pub(crate) use format0::LISTENER;

use alloc::vec::Vec;

use bytes::Bytes;

use crate::ids::{BrokerId, MetaIndex, ProposalId};
use crate::wire::generated::{
    AclRecord, BookmarkRecord, BrokerChangeRecord, BrokerRecord, ClusterRecord, CommandHeader,
    ConfigRecord, ElectedEndRecord, FeatureLevelRecord, LastCopyLostRecord, LaterMetadataRecord,
    PartitionChangeRecord, PartitionRecord, ProducerIdsRecord, QuotaRecord, ReassignmentRecord,
    RemoteLogRecord, RemoteTopicRecord, RemoveBrokerRecord, RemoveTopicRecord,
    ScramCredentialRecord, TopicRecord, WantedReplicasRecord,
};
use crate::wire::{Message, Reader, WireError, Writer};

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

macro_rules! records {
    ($($name:ident: $wire:ident;)+) => {
        /// One change to the image.
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        #[allow(missing_docs, reason = "the records are documented in their schemas")]
        pub enum Record {
            $($name($wire),)+
        }

        impl Record {
            pub(crate) fn encode(&self, w: &mut Writer) -> Result<(), WireError> {
                match self {
                    $(Self::$name(record) => {
                        w.i16($wire::RECORD_KEY);
                        w.i16(VERSION);
                        record.encode(w, VERSION)
                    })+
                }
            }

            fn decode_body(r: &mut Reader, key: i16, version: i16) -> Result<Self, WireError> {
                match key {
                    $($wire::RECORD_KEY => Message::decode(r, version).map(Self::$name),)+
                    _ => Err(WireError::UnknownKind(key)),
                }
            }
        }
    };
}

records! {
    Cluster: ClusterRecord;
    Broker: BrokerRecord;
    Topic: TopicRecord;
    Partition: PartitionRecord;
    PartitionChange: PartitionChangeRecord;
    RemoveTopic: RemoveTopicRecord;
    Config: ConfigRecord;
    ProducerIds: ProducerIdsRecord;
    BrokerChange: BrokerChangeRecord;
    FeatureLevel: FeatureLevelRecord;
    RemoveBroker: RemoveBrokerRecord;
    Reassignment: ReassignmentRecord;
    Acl: AclRecord;
    ScramCredential: ScramCredentialRecord;
    Quota: QuotaRecord;
    RemoteTopic: RemoteTopicRecord;
    RemoteLog: RemoteLogRecord;
    LastCopyLost: LastCopyLostRecord;
    ElectedEnd: ElectedEndRecord;
    Bookmark: BookmarkRecord;
    LaterMetadata: LaterMetadataRecord;
    WantedReplicas: WantedReplicasRecord;
}

/// Version in which records are written.
const VERSION: i16 = 0;

impl Command {
    /// About how many bytes it has.
    pub fn weight(&self) -> usize {
        self.records.iter().map(Record::weight).sum()
    }
}

impl Record {
    /// About how many bytes it takes in a command.
    pub(crate) fn weight(&self) -> usize {
        let more = match self {
            Self::Topic(record) => record.name.len(),
            Self::Partition(record) => 4 * (record.replicas.len() + record.isr.len()),
            Self::Reassignment(record) => 4 * record.target.len(),
            Self::Config(record) => {
                let value = record.value.as_ref().map_or(0, |value| value.len());
                record.resource.len() + record.name.len() + value
            }
            Self::Acl(record) => {
                record.resource_name.len() + record.principal.len() + record.host.len()
            }
            Self::ScramCredential(record) => {
                record.user.len() + record.salt.len() + 2 * record.stored_key.len()
            }
            Self::Quota(record) => record
                .entity
                .iter()
                .map(|part| 20 + part.entity_name.as_ref().map_or(0, |name| name.len()))
                .sum(),
            Self::RemoteTopic(record) => record.source.len(),
            Self::RemoteLog(record) => 20 + record.segments.len() + 24 * record.late_arrivals.len(),
            _ => 0,
        };
        40 + more
    }

    pub(crate) fn decode(r: &mut Reader, is_format_0: bool) -> Result<Self, WireError> {
        let (key, version) = (r.i16()?, r.i16()?);
        if is_format_0 && (key, version) == (BrokerRecord::RECORD_KEY, 0) {
            return Ok(Self::Broker(format0::broker_record(r)?));
        }
        match Self::decode_body(r, key, version)? {
            // What comes after it may be written in a way that cannot be read here.
            Self::FeatureLevel(record) if !is_known(&record.name, record.level) => {
                Err(WireError::Level(record.level))
            }
            record => Ok(record),
        }
    }
}

impl Command {
    /// The command's bytes in the metadata log.
    ///
    /// # Errors
    /// If a string is too long for the format.
    pub fn encode(&self) -> Result<Bytes, WireError> {
        let mut w = Writer::new();
        w.i16(VERSION);
        let header = CommandHeader {
            broker_id: self.id.broker.0,
            boot: self.id.boot as i64,
            sequence: self.id.seq as i64,
            term: self.term as i64,
            record_count: self.records.len() as i32,
            base: self.base.map_or(-1, |base| base.0 as i64),
            ..CommandHeader::default()
        };
        header.encode(&mut w, VERSION)?;
        for record in &self.records {
            record.encode(&mut w)?;
        }
        Ok(w.into_parts().0)
    }

    /// Reads a command back.
    ///
    /// # Errors
    /// If the bytes are malformed, or were written by a later version.
    pub fn decode(bytes: Bytes) -> Result<Self, WireError> {
        Self::decode_as(bytes.clone(), false).or_else(|error| {
            // No command of format 0 has a base.
            let old = Self::decode_as(bytes, true).ok();
            old.filter(|command| command.base.is_none()).ok_or(error)
        })
    }

    fn decode_as(bytes: Bytes, is_format_0: bool) -> Result<Self, WireError> {
        let budget = bytes.len().saturating_mul(64).saturating_add(4096);
        let mut r = Reader::new(bytes, budget);
        let version = r.i16()?;
        let header = CommandHeader::decode(&mut r, version)?;
        let mut records = Vec::new();
        for _ in 0..header.record_count {
            records.push(Record::decode(&mut r, is_format_0)?);
        }
        r.finish()?;
        let id = ProposalId {
            broker: BrokerId(header.broker_id),
            boot: header.boot as u64,
            seq: header.sequence as u64,
        };
        Ok(Self {
            id,
            term: header.term as u64,
            base: u64::try_from(header.base).ok().map(MetaIndex),
            records,
        })
    }
}
