//! Where a new topic's replicas go, and whether it may be made at all.
//!
//! Applications match the text of routine errors, so the messages that begin with a capital are Kafka's. `test_wording.py` pins them.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::growth::wanted_replicas;
use super::remote::{plan_restore, plan_tiering};
use crate::command::Record;
use crate::config::Config;
use crate::error::{ErrorCode, Reject};
use crate::ids::BrokerId;
use crate::image::{
    Image, ResourceType, check_config, check_together, illegal_name, is_reserved, usable_brokers,
};
use crate::names::is_internal;
use crate::turn::Turn;
use crate::wire::generated::create_topics_request::RestoredLog;
use crate::wire::generated::{ConfigRecord, PartitionRecord, RemoveTopicRecord, TopicRecord};
use crate::wire::{Str, Uuid};

/// Partitions that one topic may have: a bound on what one small request can make.
const MAX_PARTITIONS: i32 = 100_000;

/// A topic to be made.
pub(crate) struct NewTopic {
    pub(crate) name: Str,
    /// -1: the default.
    pub(crate) partitions: i32,
    /// -1: the default.
    pub(crate) replication_factor: i16,
    /// The replicas that an internal topic is to reach as brokers join, or 0.
    pub(crate) wanted_replicas: i16,
    /// Replicas by partition, if the caller chose them.
    /// By number.
    pub(crate) assignments: Vec<(i32, Vec<i32>)>,
    pub(crate) configs: Vec<(Str, Option<Str>)>,
    /// The directory in the object store that the topic is restored from, and its segments.
    pub(crate) restore: Option<(Str, Vec<RestoredLog>)>,
}

/// A topic that may be made.
pub(crate) struct PlannedTopic {
    pub(crate) id: Uuid,
    pub(crate) partitions: i32,
    pub(crate) replication_factor: i16,
    pub(crate) records: Vec<Record>,
}

/// Checks a topic and decides on its id and on the places of its replicas. `before` it so many others are made with it, which the
/// image does not show yet.
///
/// # Errors
/// Why it cannot be made.
pub(crate) fn plan_topic(
    image: &Image,
    turn: &mut Turn<'_>,
    topic: &NewTopic,
    before: usize,
) -> Result<PlannedTopic, Reject> {
    if is_reserved(&topic.name) {
        let why = format!("Creation of internal topic {} is prohibited.", topic.name);
        return Err(Reject::new(ErrorCode::InvalidRequest, why));
    }
    if let Some(why) = illegal_name(&topic.name) {
        return Err(Reject::new(ErrorCode::InvalidTopic, why));
    }
    if image.topics.contains_key(&topic.name) {
        let why = format!("Topic '{}' already exists.", topic.name);
        return Err(Reject::new(ErrorCode::TopicAlreadyExists, why));
    }
    if let Some(other) = image.colliding_topic(&topic.name) {
        let why = format!(
            "Topic '{}' collides with existing topic: {other}",
            topic.name
        );
        return Err(Reject::new(ErrorCode::InvalidTopic, why));
    }
    if let Some((name, _)) = topic.configs.iter().find(|(_, value)| value.is_none()) {
        let why = format!("Null value not supported for topic configs: {name}");
        return Err(Reject::new(ErrorCode::InvalidConfig, why));
    }
    let set = topic.configs.iter();
    let set = set.filter_map(|(name, value)| Some((name.clone(), value.clone()?)));
    let set: BTreeMap<Str, Str> = set.collect();
    let mut checks = set
        .iter()
        .map(|(name, value)| check_config(ResourceType::Topic, name, value, turn.config.flush));
    checks
        .try_for_each(|check| check)
        .and_then(|()| check_together(ResourceType::Topic, &set))
        .map_err(|why| Reject::new(ErrorCode::InvalidConfig, why))?;
    image.check_mirror_configs(&topic.name, &set, &Default::default())?;
    let brokers = Brokers::of(image);
    let replicas = place(image, &brokers, turn.config, topic, before)?;
    let id = turn.next_id();
    let mut records = Vec::with_capacity(replicas.len() + 1);
    records.push(Record::Topic(TopicRecord {
        name: topic.name.clone(),
        topic_id: id,
        next_producer_id: image.next_producer_id,
        ..TopicRecord::default()
    }));
    let partitions = replicas.len() as i32;
    let replication_factor = replicas.first().map_or(0, Vec::len) as i16;
    for (number, replicas) in replicas.into_iter().enumerate() {
        records.push(brokers.partition(id, number as i32, replicas));
    }
    let has_default_factor = topic.replication_factor == -1 && topic.assignments.is_empty();
    let wanted = match has_default_factor {
        true => turn.config.replication_factor,
        false => topic.wanted_replicas,
    };
    if wanted > replication_factor && image.has_safe_defaults() {
        records.push(wanted_replicas(id, wanted));
    }
    let tiering = plan_tiering(image, turn.config, (&topic.name, id), &set)?;
    match &topic.restore {
        Some((source, logs)) => records.extend(plan_restore(
            image,
            tiering,
            (source, logs),
            partitions,
            turn.arrival_time(),
        )?),
        None => records.extend(tiering.map(Record::RemoteTopic)),
    }
    for (name, value) in set {
        records.push(Record::Config(ConfigRecord {
            resource: topic.name.clone(),
            name,
            value: Some(value),
            ..ConfigRecord::default()
        }));
    }
    Ok(PlannedTopic {
        id,
        partitions,
        replication_factor,
        records,
    })
}

/// The records that give a topic more partitions, `count` in all.
///
/// # Errors
/// Why it cannot have them.
pub(crate) fn plan_partitions(
    image: &Image,
    name: &Str,
    count: i32,
    assignments: Option<&[Vec<i32>]>,
) -> Result<Vec<Record>, Reject> {
    let topic = (image.topics.get(name))
        .ok_or_else(|| Reject::new(ErrorCode::UnknownTopicOrPartition, ""))?;
    let before = topic.partitions.len();
    if is_internal(name) {
        let why = "cannot add partitions to an internal topic, because its partition count determines each group's or transaction's coordinator";
        return Err(Reject::new(ErrorCode::InvalidRequest, why));
    }
    if count <= before as i32 || count > MAX_PARTITIONS {
        let why = match count.cmp(&(before as i32)) {
            Ordering::Less => format!(
                "The topic {name} currently has {before} partition(s); {count} would not be an increase."
            ),
            Ordering::Equal => format!("Topic already has {before} partition(s)."),
            Ordering::Greater => format!("a topic can have at most {MAX_PARTITIONS} partitions"),
        };
        return Err(Reject::new(ErrorCode::InvalidPartitions, why));
    }
    let new = count as usize - before;
    let brokers = Brokers::of(image);
    let factor = image.target_replication_factor(topic, 0);
    let replicas = match assignments {
        Some(chosen) if chosen.len() == new => {
            chosen.iter().try_for_each(|one| brokers.fit(one, factor))?;
            chosen.to_vec()
        }
        Some(chosen) => {
            let why = format!(
                "the request adds {new} partitions, but assigns replicas for {}",
                chosen.len()
            );
            return Err(Reject::new(ErrorCode::InvalidReplicaAssignment, why));
        }
        None => {
            let first = topic.partitions[0].replicas.first().map_or(0, |id| id.0);
            let first = brokers.alive.iter().position(|id| *id == first);
            brokers.spread(factor, first.unwrap_or(0) + before, new)?
        }
    };
    let numbers = before as i32..;
    let records = numbers.zip(replicas);
    Ok(records
        .map(|(number, replicas)| brokers.partition(topic.id, number, replicas))
        .collect())
}

/// Who may hold replicas.
struct Brokers<'a> {
    image: &'a Image,
    alive: Vec<i32>,
    /// They are registered, and will be back.
    away: Vec<i32>,
    cordoned: Vec<i32>,
}

impl<'a> Brokers<'a> {
    fn of(image: &'a Image) -> Self {
        let ids = image.brokers.keys().map(|id| id.0);
        let (cordoned, usable): (Vec<i32>, Vec<i32>) =
            ids.partition(|id| image.is_cordoned(BrokerId(*id)));
        let (alive, away) = usable.iter().partition(|id| image.is_alive(BrokerId(**id)));
        Self {
            image,
            alive,
            away,
            cordoned,
        }
    }

    /// Replicas of `count` partitions, on brokers in turn. Those who are away come last, and lead nothing for now.
    fn spread(&self, factor: usize, first: usize, count: usize) -> Result<Vec<Vec<i32>>, Reject> {
        let Self { alive, away, .. } = self;
        let may = alive.len() + away.len();
        let invalid = |why: &str| Err(Reject::new(ErrorCode::InvalidReplicationFactor, why));
        if factor < 1 {
            return invalid(
                "Replication factor must be larger than 0, or -1 to use the default value.",
            );
        }
        let unable = format!("Unable to replicate the partition {factor} time(s)");
        if factor > may {
            return invalid(&format!(
                "{unable}: The target replication factor of {factor} cannot be reached because only {may} broker(s) are registered \
                 or some brokers have all their log directories cordoned."
            ));
        }
        if alive.is_empty() {
            return invalid(&format!("{unable}: All brokers are currently fenced."));
        }
        let here = factor.min(alive.len());
        let rack_of = |id: &i32| (*id, self.image.brokers[&BrokerId(*id)].rack.as_ref());
        let with_racks: Vec<_> = alive.iter().map(rack_of).collect();
        let has_racks = with_racks.iter().any(|(_, rack)| rack.is_some());
        let mut by_rack =
            has_racks.then(|| super::racks::spread(&with_racks, here, first, count).into_iter());
        let replicas_of = |number: usize| {
            let turns = |of: &[i32], count: usize| -> Vec<i32> {
                let place = |replica: usize| of[(first + number + replica) % of.len()];
                (0..count).map(place).collect()
            };
            let mut replicas = by_rack
                .as_mut()
                .and_then(Iterator::next)
                .unwrap_or_else(|| turns(alive, here));
            replicas.extend(turns(away, factor - here));
            replicas
        };
        Ok((0..count).map(replicas_of).collect())
    }

    /// Whether the replicas of a partition, `width` of them, can be where somebody wants them.
    fn fit(&self, replicas: &[i32], width: usize) -> Result<(), Reject> {
        let invalid = |why: &str| Err(Reject::new(ErrorCode::InvalidReplicaAssignment, why));
        if replicas.iter().any(|id| self.cordoned.contains(id)) {
            return invalid("the assignment names a cordoned broker");
        }
        let mut seen = BTreeSet::new();
        for id in replicas {
            if !self.alive.contains(id) && !self.away.contains(id) {
                return invalid(&format!(
                    "The manual partition assignment includes broker {id}, but no such broker is registered."
                ));
            }
            if !seen.insert(id) {
                return invalid(&format!(
                    "The manual partition assignment includes the broker {id} more than once."
                ));
            }
        }
        if replicas.is_empty() || replicas.len() != width {
            return invalid("the assignment must give every partition the same number of replicas");
        }
        if !replicas.iter().any(|id| self.alive.contains(id)) {
            return invalid(
                "the assignment has a partition whose replicas are all on fenced brokers",
            );
        }
        Ok(())
    }

    /// A new partition. Of its replicas those are in sync who are alive, and the first of these leads.
    fn partition(&self, topic_id: Uuid, number: i32, replicas: Vec<i32>) -> Record {
        let alive = replicas.iter().copied();
        let isr: Vec<i32> = alive.filter(|id| self.alive.contains(id)).collect();
        Record::Partition(PartitionRecord {
            topic_id,
            partition: number,
            leader: isr[0],
            isr,
            replicas,
            ..PartitionRecord::default()
        })
    }
}

/// The record that removes a topic, which is named by its name or by its id.
///
/// # Errors
/// Why it cannot be removed.
pub(crate) fn plan_removal(
    image: &Image,
    name: Option<&Str>,
    id: Uuid,
) -> Result<(Str, Uuid, Record), Reject> {
    let found = match name {
        Some(_) if id != Uuid::ZERO => {
            return Err(Reject::new(
                ErrorCode::InvalidRequest,
                "give either the topic name or the topic id, not both",
            ));
        }
        Some(name) => image.topics.get_key_value(name).ok_or_else(|| {
            Reject::new(
                ErrorCode::UnknownTopicOrPartition,
                "This server does not host this topic-partition.",
            )
        }),
        None => image.topic_by_id(id).ok_or_else(|| {
            Reject::new(
                ErrorCode::UnknownTopicId,
                "This server does not host this topic ID.",
            )
        }),
    };
    let (name, topic) = found?;
    let record = RemoveTopicRecord {
        topic_id: topic.id,
        ..RemoveTopicRecord::default()
    };
    Ok((name.clone(), topic.id, Record::RemoveTopic(record)))
}

/// Replicas for each partition: those that were asked for, or brokers in turn.
fn place(
    image: &Image,
    brokers: &Brokers<'_>,
    config: &Config,
    topic: &NewTopic,
    before: usize,
) -> Result<Vec<Vec<i32>>, Reject> {
    if !topic.assignments.is_empty() {
        return assigned(topic, brokers);
    }
    let partitions = if topic.partitions == -1 {
        config.partitions
    } else {
        topic.partitions
    };
    let usable = i16::try_from(usable_brokers(image)).unwrap_or(i16::MAX);
    let factor = match topic.replication_factor {
        -1 if config.sets_replication_factor => config.replication_factor,
        -1 => config.replication_factor.min(usable.max(1)),
        factor => factor,
    };
    if !(1..=MAX_PARTITIONS).contains(&partitions) {
        let why = match partitions {
            ..1 => "Number of partitions was set to an invalid non-positive value.".into(),
            _ => format!("a topic can have at most {MAX_PARTITIONS} partitions"),
        };
        return Err(Reject::new(ErrorCode::InvalidPartitions, why));
    }
    let first = image.topics.len() + before;
    let factor = usize::try_from(factor).unwrap_or(0);
    brokers.spread(factor, first, partitions as usize)
}

/// Replicas that the caller chose.
fn assigned(topic: &NewTopic, brokers: &Brokers<'_>) -> Result<Vec<Vec<i32>>, Reject> {
    let invalid = |why: &str| Reject::new(ErrorCode::InvalidReplicaAssignment, why);
    if topic.partitions != -1 || topic.replication_factor != -1 {
        let why =
            "with a replica assignment, the partition count and the replication factor must be -1";
        return Err(Reject::new(ErrorCode::InvalidRequest, why));
    }
    let width = topic
        .assignments
        .first()
        .map_or(0, |(_, brokers)| brokers.len());
    let mut replicas = Vec::with_capacity(topic.assignments.len());
    for (number, (partition, chosen)) in topic.assignments.iter().enumerate() {
        if *partition != number as i32 {
            return Err(invalid(
                "the assignment must number the partitions from 0 without gaps",
            ));
        }
        brokers.fit(chosen, width)?;
        replicas.push(chosen.clone());
    }
    Ok(replicas)
}
