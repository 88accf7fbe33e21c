//! `highwater topics restore`: finds a topic's objects in the store, and creates a topic whose remote logs list them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap::Args;
use futures_util::{StreamExt, TryStreamExt, stream};
use highwater::{Properties, read_remote_index};
use highwater_client::{Client, When, Whom};
use highwater_core::ErrorCode;
use highwater_core::metadata::RemoteSegment;
use highwater_core::metadata::normalize_topic_config;
use highwater_core::remote::{ObjectName, TopicDirectory, chain};
use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig, RestoredLog,
};
use highwater_core::wire::generated::remote_segment_index::RemoteConfig;
use highwater_core::wire::generated::{CreateTopicsRequest, RemoteSegmentIndex};
use highwater_io_real::store::{Entry, Store};
use serde_json::json;

use super::TIMEOUT_MS;
use crate::configs::pair;
use crate::ops::configs::Pair;
use crate::out::{Failure, Out, warn};

/// The objects whose indexes are read at a time.
const PARALLEL: usize = 16;

#[derive(Args, Debug)]
pub(super) struct Restore {
    /// The topic's name in the old cluster.
    topic: String,
    /// A broker's server.properties of the new cluster. The command reads the object store with its remote.log.storage settings.
    #[arg(long, value_name = "FILE")]
    server_config: PathBuf,
    /// The topic's directory in the store, if several have this topic name.
    #[arg(long, value_name = "DIRECTORY")]
    from: Option<String>,
    /// The new topic's name [default: the old name].
    #[arg(long = "as", value_name = "TOPIC")]
    new_name: Option<String>,
    /// Replication factor [default: the broker's default.replication.factor, or one for each broker up to 3].
    #[arg(long, short, visible_alias = "replication-factor", value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// A topic config that replaces the old topic's, such as retention.ms=-1. Can be repeated.
    #[arg(long, short, value_name = "NAME=VALUE", value_parser = pair)]
    config: Vec<Pair>,
}

fn failure(error: impl ToString) -> Failure {
    Failure::Said(format!("cannot restore the topic: {}", error.to_string()))
}

pub(super) async fn restore(
    client: &mut Client,
    out: &mut Out,
    command: Restore,
) -> Result<(), Failure> {
    let store = open_store(&command)?;
    let source = find_directory(&store, &command).await?;
    let (mut logs, mut ends, mut last_objects) = (Vec::new(), BTreeMap::new(), Vec::new());
    for directory in list(&store, &source).await? {
        let Some(partition) = directory
            .key
            .strip_prefix(&source)
            .and_then(|name| name.strip_suffix('/'))
            .and_then(|number| number.parse().ok())
        else {
            continue;
        };
        let objects = read_objects(&store, &directory.key, &mut last_objects).await?;
        let (first, count) = (objects.iter().map(|(base, _)| *base).min(), objects.len());
        if let Some((base_offset, segments)) = chain(objects) {
            if first < Some(base_offset) {
                warn(&format!(
                    "partition {partition} has a gap or an overlap at offset {base_offset}: the objects before it are left out"
                ));
            }
            if first == Some(base_offset) && segments.len() < count {
                warn(&format!(
                    "partition {partition} has objects that start at the same offset, and one of each is used: if a copy of the cluster has \
                     written to this directory, the topic may get records of both"
                ));
            }
            eprintln!("partition {partition}: {} segments", segments.len());
            ends.insert(
                partition,
                segments.last().map_or(base_offset, |last| last.end),
            );
            logs.push(RestoredLog {
                partition,
                base_offset,
                segments: RemoteSegment::pack(&segments),
            });
        }
    }
    // The partition count only grows.
    last_objects.sort_by_key(|(timestamp, index)| (index.partition_count, *timestamp));
    let (_, newest) = last_objects
        .last()
        .ok_or_else(|| failure(format!("{source} has no segments")))?;
    for partition in (0..newest.partition_count).filter(|number| !ends.contains_key(number)) {
        warn(&format!(
            "partition {partition} has no objects: it starts empty, at offset 0"
        ));
    }
    let is_compacted = |config: &RemoteConfig| {
        &*config.name == "cleanup.policy" && config.value.contains("compact")
    };
    if newest.configs.iter().any(is_compacted) {
        warn(
            "the topic is compacted: a key whose latest value was not uploaded may be missing, or have an old value",
        );
    }
    let name = command.new_name.as_ref().unwrap_or(&command.topic);
    let mut configs = BTreeMap::from_iter(newest.configs.iter().map(|config| {
        (
            config.name.to_string(),
            normalize_topic_config(&config.name, &config.value),
        )
    }));
    for (key, value) in safe_configs(&last_objects) {
        if command.config.iter().all(|(name, _)| name != key) {
            warn(&format!(
                "the partitions' last objects differ in their retention or cleanup policy, so the topic gets {key}={value}"
            ));
        }
        configs.insert(key.to_owned(), value.to_owned());
    }
    configs.extend(crate::ops::configs::in_plain_units(&command.config)?);
    if !configs.contains_key("retention.ms") {
        warn(
            "the topic has no retention.ms, so this cluster's default applies: to keep all records, restore it with --config retention.ms=-1 --config retention.bytes=-1",
        );
    }
    let topic = CreatableTopic {
        name: name.as_str().into(),
        num_partitions: newest.partition_count,
        replication_factor: command.replicas.unwrap_or(-1),
        configs: configs
            .into_iter()
            .map(|(name, value)| CreatableTopicConfig {
                name: name.into(),
                value: Some(value.into()),
            })
            .collect(),
        restore_source: source.as_str().into(),
        restored_logs: logs,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: TIMEOUT_MS,
        ..CreateTopicsRequest::default()
    };
    let what = format!("cannot restore topic {name}");
    client
        .ask(Whom::Anyone, &what, &request, |response| {
            response.topics.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await
        .map_err(|error| match error.code() {
            // The usual hint is to delete the topic, which may own these objects.
            Some(code) if code == ErrorCode::TopicAlreadyExists.code() => failure(format!(
                "{name} exists in this cluster; choose another name with --as"
            )),
            _ => error.into(),
        })?;
    // Another Kafka-compatible broker would ignore the segments, and create an empty topic.
    client.topic(name, true).await?;
    let found = client
        .offsets(name, &Vec::from_iter(ends.keys().copied()), When::End)
        .await?;
    if ends
        .iter()
        .any(|(partition, end)| found.get(partition) < Some(end))
    {
        return Err(failure(format!(
            "the cluster has created {name} without its records"
        )));
    }
    let text = format!(
        "restored {name} from {source}: partitions {}",
        newest.partition_count
    );
    out.say(&text, &json!({"topic": name, "source": source, "partitions": newest.partition_count, "end_offsets": ends}))
}

/// Returns configs that delete nothing, where the partitions' last objects disagree. Producers choose the timestamps, so those do not show
/// which object is the latest.
fn safe_configs(last_objects: &[(i64, RemoteSegmentIndex)]) -> Vec<(&'static str, &'static str)> {
    let differs = |key: &str| {
        let values = last_objects.iter().map(|(_, index)| {
            index
                .configs
                .iter()
                .find(|it| &*it.name == key)
                .map(|it| &it.value)
        });
        BTreeSet::from_iter(values).len() > 1
    };
    let mut configs = vec![
        ("cleanup.policy", "delete"),
        ("retention.ms", "-1"),
        ("retention.bytes", "-1"),
    ];
    configs.retain(|(key, _)| differs(key) || differs("cleanup.policy"));
    configs
}

fn open_store(command: &Restore) -> Result<Store, Failure> {
    let (mut properties, file) = (
        Properties::default(),
        command.server_config.display().to_string(),
    );
    let bytes = std::fs::read(&command.server_config)
        .map_err(|error| failure(format!("{file}: {error}")))?;
    properties.read_file(&file, &bytes).map_err(failure)?;
    let (settings, _) = properties.into_settings("localhost").map_err(failure)?;
    settings
        .open_store()
        .map_err(|error| failure(format!("{file}: remote.log.storage.url: {error}")))
}

async fn list(store: &Store, directory: &str) -> Result<Vec<Entry>, Failure> {
    store.list(directory).await.map_err(failure)
}

async fn find_directory(store: &Store, command: &Restore) -> Result<String, Failure> {
    let mut found = Vec::new();
    for cluster in list(store, "")
        .await?
        .iter()
        .filter(|entry| entry.key.ends_with('/'))
        // The bucket may have directories of others, which this user cannot list.
        .filter(|entry| {
            command
                .from
                .as_ref()
                .is_none_or(|from| from.starts_with(&entry.key))
        })
    {
        let has_name = |key: &String| {
            TopicDirectory::parse(key)
                .is_some_and(|directory| directory.name == TopicDirectory::shorten(&command.topic))
        };
        found.extend(
            list(store, &cluster.key)
                .await?
                .into_iter()
                .map(|entry| entry.key)
                .filter(has_name),
        );
    }
    let is_chosen = |key: &&String| {
        command
            .from
            .as_ref()
            .is_none_or(|from| from.trim_end_matches('/') == key.trim_end_matches('/'))
    };
    match Vec::from_iter(found.iter().filter(is_chosen))[..] {
        [only] => Ok(only.clone()),
        _ if found.is_empty() => Err(failure(format!("the store has no topic {}", command.topic))),
        _ => Err(failure(format!(
            "choose one of these with --from: {}",
            found.join(" ")
        ))),
    }
}

/// Returns the base offset and entry of each object in a partition's directory. Adds the last one's greatest timestamp and
/// index to `last_objects`.
async fn read_objects(
    store: &Store,
    directory: &str,
    last_objects: &mut Vec<(i64, RemoteSegmentIndex)>,
) -> Result<Vec<(i64, RemoteSegment)>, Failure> {
    let named = list(store, directory)
        .await?
        .into_iter()
        .filter_map(|entry| {
            Some((
                ObjectName::parse(entry.key.strip_prefix(directory)?)?,
                entry,
            ))
        });
    let read = |(name, entry): (ObjectName, Entry)| async move {
        read_remote_index(store, &entry)
            .await
            .map(|index| (name, index))
    };
    let (mut indexes, mut objects) = (stream::iter(named).map(read).buffered(PARALLEL), Vec::new());
    let mut last = None;
    while let Some((name, index)) = indexes
        .try_next()
        .await
        .map_err(|error| failure(error.message))?
    {
        let segment = index.segment(name.upload);
        if last.as_ref().is_none_or(|(last, _)| *last < name) {
            last = Some((name, (segment.max_timestamp, index.fields().clone())));
        }
        objects.push((name.base, segment));
    }
    last_objects.extend(last.map(|(_, object)| object));
    Ok(objects)
}
