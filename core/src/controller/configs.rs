//! What may be set for topics, brokers, groups and client metrics, and how (KIP-339).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::remote::plan_tiering;
use crate::command::Record;
use crate::config::Config;
use crate::error::{ErrorCode, Reject};
use crate::ids::BrokerId;
use crate::image::{
    BROKER_LOGGER, Image, LONGEST, ResourceType, check_config, check_together, has_nul,
    is_mirror_config, list_default, refusal,
};
use crate::wire::Str;
use crate::wire::generated::ConfigRecord;

/// What is done to one config.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ConfigChange {
    /// It gets this value.
    Set(Str),
    /// It has none of its own any more.
    Delete,
    /// These are added to its list.
    Append(Str),
    /// These are taken out of its list.
    Subtract(Str),
}

/// The records that change configs of one resource.
///
/// # Errors
/// Why they cannot be changed so: then none is.
pub(crate) fn plan_configs(
    image: &Image,
    config: &Config,
    resource: (i8, &Str),
    changes: Vec<(Str, ConfigChange)>,
) -> Result<Vec<Record>, Reject> {
    let (kind, set) = configs_of(image, resource)?;
    let mut after = set.clone();
    let mut named = BTreeSet::new();
    let mut records = Vec::with_capacity(changes.len());
    for (name, change) in changes {
        if !named.insert(name.clone()) {
            let why = format!("'{name}' appears more than once in the request");
            return Err(Reject::new(ErrorCode::InvalidRequest, why));
        }
        if matches!(change, ConfigChange::Delete) && !set.contains_key(&name) {
            continue;
        }
        let value = changed(&name, set.get(&name), change)?;
        if let Some(value) = &value {
            check_config(kind, &name, value, config.flush)
                .map_err(|why| Reject::new(refusal(kind), why))?;
            after.insert(name.clone(), value.clone());
        } else {
            after.remove(&name);
        }
        records.push(record(kind, resource.1, name, value));
    }
    check_together(kind, &after).map_err(|why| Reject::new(refusal(kind), why))?;
    for name in named.iter().filter(|_| kind == ResourceType::Group) {
        let checked = config
            .streams_groups
            .check_group_config(name, |key| after.get(key));
        checked.map_err(|why| Reject::new(refusal(kind), why))?;
        let checked = config
            .consumer_groups
            .check_group_config(name, |key| after.get(key));
        checked.map_err(|why| Reject::new(refusal(kind), why))?;
    }
    for name in named.iter().filter(|_| kind == ResourceType::Group) {
        let checked = config.share_groups.check_group_config(name, &after);
        checked.map_err(|why| Reject::new(refusal(kind), why))?;
    }
    if let Some(topic) = image
        .topics
        .get(resource.1)
        .filter(|_| kind == ResourceType::Topic)
    {
        image.check_mirror_configs(resource.1, &after, &named)?;
        records.extend(
            plan_tiering(image, config, (resource.1, topic.id), &after)?.map(Record::RemoteTopic),
        );
    }
    Ok(records)
}

/// The records that leave a resource with these configs and no others (the older AlterConfigs).
///
/// # Errors
/// As [`plan_configs`].
pub(crate) fn plan_all_configs(
    image: &Image,
    config: &Config,
    resource: (i8, &Str),
    configs: Vec<(Str, Str)>,
) -> Result<Vec<Record>, Reject> {
    let (_, set) = configs_of(image, resource)?;
    let kept: BTreeSet<&Str> = configs.iter().map(|(name, _)| name).collect();
    // A tool that replaces all configs must not promote a mirror by omission.
    let gone = set
        .into_keys()
        .filter(|name| !kept.contains(name) && !is_mirror_config(name));
    let mut changes: Vec<_> = gone.map(|name| (name, ConfigChange::Delete)).collect();
    let kept = configs.into_iter();
    changes.extend(kept.map(|(name, value)| (name, ConfigChange::Set(value))));
    plan_configs(image, config, resource, changes)
}

/// What was set for a resource that there is.
fn configs_of(
    image: &Image,
    (kind, name): (i8, &Str),
) -> Result<(ResourceType, BTreeMap<Str, Str>), Reject> {
    let invalid = |why: String| Reject::new(ErrorCode::InvalidRequest, why);
    if kind == BROKER_LOGGER {
        return Err(invalid(
            "log levels need an IncrementalAlterConfigs request without other resources".into(),
        ));
    }
    let kind = ResourceType::of(kind)
        .ok_or_else(|| invalid(format!("resource type {kind} has no configs")))?;
    let others = || image.configs.get(&(kind, name.clone())).cloned();
    match kind {
        ResourceType::Topic => {
            let topic = image.topics.get(name).ok_or_else(|| {
                let why = format!("The topic '{name}' does not exist.");
                Reject::new(ErrorCode::UnknownTopicOrPartition, why)
            })?;
            Ok((kind, topic.configs.clone()))
        }
        ResourceType::Broker => {
            let id = name.parse().map(BrokerId);
            let is_known = id.is_ok_and(|id| image.brokers.contains_key(&id));
            if !name.is_empty() && !is_known {
                return Err(invalid(format!("broker '{name}' does not exist")));
            }
            Ok((kind, others().unwrap_or_default()))
        }
        ResourceType::ClientMetrics | ResourceType::Group if name.is_empty() => {
            Err(invalid("the resource name is empty".to_string()))
        }
        ResourceType::ClientMetrics | ResourceType::Group if name.len() > LONGEST => {
            Err(invalid("the resource name is too long".to_string()))
        }
        ResourceType::ClientMetrics | ResourceType::Group if has_nul(name) => Err(invalid(
            "the resource name contains a NUL character".to_string(),
        )),
        ResourceType::ClientMetrics | ResourceType::Group => {
            Ok((kind, others().unwrap_or_default()))
        }
    }
}

/// The value after a change.
fn changed(name: &Str, before: Option<&Str>, change: ConfigChange) -> Result<Option<Str>, Reject> {
    let (ConfigChange::Append(items) | ConfigChange::Subtract(items)) = &change else {
        return Ok(match change {
            ConfigChange::Set(value) => Some(value),
            _ => None,
        });
    };
    let Some(default) = list_default(name) else {
        let operation = match change {
            ConfigChange::Append(_) => "APPEND",
            _ => "SUBTRACT",
        };
        let why = format!("Can't {operation} to key {name} because its type is not LIST.");
        return Err(Reject::new(ErrorCode::InvalidConfig, why));
    };
    // As in Kafka: a topic that gets `compact` added and had no policy of its own goes on to delete what is old.
    let before = before.map_or(default, Str::as_str);
    if items.len() > LONGEST {
        let why = format!("'{name}': too many items in one APPEND or SUBTRACT");
        return Err(Reject::new(ErrorCode::InvalidConfig, why));
    }
    let parts = |text| str::split(text, ',').map(str::trim);
    let parts = |text| parts(text).filter(|part: &&str| !part.is_empty());
    let list: Vec<&str> = if matches!(change, ConfigChange::Append(_)) {
        let mut known: BTreeSet<&str> = parts(before).collect();
        let new = parts(items).filter(|item| known.insert(item));
        parts(before).chain(new.collect::<Vec<_>>()).collect()
    } else {
        let gone: BTreeSet<&str> = parts(items).collect();
        parts(before).filter(|item| !gone.contains(item)).collect()
    };
    Ok(Some(Str::from(list.join(","))))
}

fn record(kind: ResourceType, resource: &Str, name: Str, value: Option<Str>) -> Record {
    Record::Config(ConfigRecord {
        resource_type: kind as i8,
        resource: resource.detach(),
        name,
        value,
        ..ConfigRecord::default()
    })
}
