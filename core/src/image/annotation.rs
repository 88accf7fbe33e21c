//! Changes of the image that are newer than [`Record`], which is released and cannot grow. Each travels as a `ConfigRecord` with a
//! resource type that Kafka does not have. They are written from [`RECOVERY_METADATA_VERSION`](super::RECOVERY_METADATA_VERSION) on.

use alloc::format;
use alloc::string::ToString;

use super::state::{Image, partition_mut};
use crate::command::Record;
use crate::ids::BrokerId;
use crate::wire::generated::ConfigRecord;
use crate::wire::{Str, Uuid};

const RESOURCE_TYPE: i8 = 127;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Annotation {
    /// The founder's `cluster.id`.
    ConfiguredClusterId(Str),
    /// The broker's registration, which is the next record, follows a controlled shutdown.
    CleanStart(BrokerId),
    /// The broker's registration, which is the next record, comes from an old copy of its data directory.
    OldCopy(BrokerId),
    /// A broker has returned without the last complete copy of a partition. `holder` identifies the data directory that has it.
    LastCopyLost {
        topic_id: Uuid,
        partition: i32,
        broker: BrokerId,
        holder: Uuid,
    },
}

impl From<Annotation> for Record {
    fn from(annotation: Annotation) -> Self {
        let (name, resource, value) = match annotation {
            Annotation::ConfiguredClusterId(id) => ("cluster.id", "".into(), id.to_string()),
            Annotation::CleanStart(broker) => ("clean.start", broker.to_string(), "".into()),
            Annotation::OldCopy(broker) => ("old.copy", broker.to_string(), "".into()),
            Annotation::LastCopyLost {
                topic_id,
                partition,
                broker,
                holder,
            } => (
                "last.copy.lost",
                format!("{topic_id} {partition}"),
                format!("{holder} {broker}"),
            ),
        };
        Self::Config(ConfigRecord {
            resource: resource.into(),
            name: Str::from_static(name),
            value: Some(value.into()),
            resource_type: RESOURCE_TYPE,
        })
    }
}

impl Annotation {
    pub(super) fn of(record: &Record) -> Option<Self> {
        let Record::Config(
            record @ ConfigRecord {
                resource_type: RESOURCE_TYPE,
                value: Some(value),
                ..
            },
        ) = record
        else {
            return None;
        };
        let pair = |text: &str| {
            let (id, number) = text.split_once(' ')?;
            Some((Uuid::parse(id)?, number.parse().ok()?))
        };
        Some(match &*record.name {
            "cluster.id" => Self::ConfiguredClusterId(value.detach()),
            "clean.start" => Self::CleanStart(BrokerId(record.resource.parse().ok()?)),
            "old.copy" => Self::OldCopy(BrokerId(record.resource.parse().ok()?)),
            "last.copy.lost" => {
                let ((topic_id, partition), (holder, broker)) =
                    (pair(&record.resource)?, pair(value)?);
                Self::LastCopyLost {
                    topic_id,
                    partition,
                    broker: BrokerId(broker),
                    holder,
                }
            }
            _ => return None,
        })
    }
}

impl Image {
    pub(super) fn apply_annotation(&mut self, annotation: &Annotation) {
        match *annotation {
            Annotation::ConfiguredClusterId(ref id) => {
                (self.lineage.public_id, self.lineage.is_id_configured) = (Some(id.clone()), true);
            }
            // The registration applies it.
            Annotation::CleanStart(_) | Annotation::OldCopy(_) => {}
            Annotation::LastCopyLost {
                topic_id,
                partition,
                broker,
                holder,
            } => {
                if let Some(partition) =
                    partition_mut(&self.names, &mut self.topics, topic_id, partition)
                {
                    partition.last_in_sync = Some((broker, holder));
                }
            }
        }
    }
}
