//! Four changes of the metadata were *annotations*: config records with a resource type that Kafka does not have, and text as fields.

use alloc::borrow::Cow;

use crate::command::Record;
use crate::wire::Uuid;
use crate::wire::generated::{ConfigRecord, LastCopyLostRecord};

const ANNOTATION: i8 = 127;

/// It follows the cluster's record in the same command.
const CLUSTER_ID: &str = "cluster.id";
/// Each of these directly precedes its broker's record.
const CLEAN_START: &str = "clean.start";
const OLD_COPY: &str = "old.copy";
const LAST_COPY_LOST: &str = "last.copy.lost";

fn as_annotation(record: &Record) -> Option<&ConfigRecord> {
    match record {
        Record::Config(config) if config.resource_type == ANNOTATION => Some(config),
        _ => None,
    }
}

/// Replaces the annotations of one command by the fields and records of level 4.
pub(crate) fn upgrade_records(records: &[Record]) -> Cow<'_, [Record]> {
    if records.iter().all(|record| as_annotation(record).is_none()) {
        return Cow::Borrowed(records);
    }
    let named = |name: &str, record| as_annotation(record).filter(|config| &*config.name == name);
    let upgrade = |(at, record): (usize, &Record)| match record.clone() {
        Record::Cluster(mut cluster) => {
            let configured = records.iter().find_map(|other| named(CLUSTER_ID, other));
            cluster.configured_id = configured.and_then(|config| config.value.clone());
            Some(Record::Cluster(cluster))
        }
        Record::Broker(mut broker) => {
            let is_preceded_by = |name| {
                let previous = records[..at]
                    .last()
                    .and_then(|previous| named(name, previous));
                previous.is_some_and(|config| config.resource.parse() == Ok(broker.broker_id))
            };
            (broker.clean_start, broker.old_copy) =
                (is_preceded_by(CLEAN_START), is_preceded_by(OLD_COPY));
            Some(Record::Broker(broker))
        }
        Record::Config(config) if config.resource_type == ANNOTATION => {
            last_copy_lost(&config).map(Record::LastCopyLost)
        }
        other => Some(other),
    };
    records.iter().enumerate().filter_map(upgrade).collect()
}

fn last_copy_lost(config: &ConfigRecord) -> Option<LastCopyLostRecord> {
    let pair = |text: &str| {
        let (id, number) = text.split_once(' ')?;
        Some((Uuid::parse(id)?, number.parse().ok()?))
    };
    let value = config
        .value
        .as_ref()
        .filter(|_| &*config.name == LAST_COPY_LOST)?;
    let ((topic_id, partition), (holder, broker_id)) = (pair(&config.resource)?, pair(value)?);
    Some(LastCopyLostRecord {
        topic_id,
        partition,
        broker_id,
        holder,
        ..LastCopyLostRecord::default()
    })
}
