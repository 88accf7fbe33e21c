//! A topic's partitions with their offsets and sizes, and its configs.

use std::collections::BTreeSet;

use highwater_client::{Client, Topic, When};
use highwater_core::Offset;
use serde::Serialize;

use super::is_offline;
use crate::ops::configs::{Setting, of_topic_if_allowed};
use crate::ops::log_dirs::{self, Sizes};
use crate::out::{Failure, warn};

pub(crate) struct Description {
    pub(crate) topic: Topic,
    pub(crate) partitions: Vec<PartitionState>,
    /// `None` if the user may not describe them.
    pub(crate) configs: Option<Vec<Setting>>,
}

#[derive(Serialize)]
pub(crate) struct PartitionState {
    partition: i32,
    leader: Option<i32>,
    replicas: Vec<i32>,
    in_sync: Vec<i32>,
    start: Option<Offset>,
    end: Option<Offset>,
    /// `None` if the size was not requested, and `Some(None)` if it is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<Option<i64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) remote_bytes: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    upload_lag: Option<i64>,
}

pub(crate) async fn read(
    client: &mut Client,
    mut topic: Topic,
    sizes: Option<&Sizes>,
) -> Result<Description, Failure> {
    topic.partitions.sort_by_key(|one| one.partition_index);
    let name = super::name(&topic);
    // An offline partition has no offsets to show, but must not hide the others.
    let online: Vec<i32> = topic
        .partitions
        .iter()
        .filter(|one| !is_offline(one))
        .map(|one| one.partition_index)
        .collect();
    let start = client.offsets_at_hand(name, &online, When::Start).await;
    let end = client.offsets_at_hand(name, &online, When::End).await;
    let partitions = topic.partitions.iter().map(|one| PartitionState {
        partition: one.partition_index,
        leader: (!is_offline(one)).then_some(one.leader_id),
        replicas: one.replica_nodes.clone(),
        in_sync: one.isr_nodes.clone(),
        start: start.get(&one.partition_index).copied(),
        end: end.get(&one.partition_index).copied(),
        bytes: sizes.map(|sizes| {
            sizes
                .get(&(name.to_owned(), one.partition_index, one.leader_id))
                .copied()
        }),
        remote_bytes: None,
        upload_lag: None,
    });
    let mut partitions = Vec::from_iter(partitions);
    let configs = of_topic_if_allowed(client, name).await?;
    let enables = |one: &Setting| {
        one.name == "remote.storage.enable"
            && one
                .value
                .as_ref()
                .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    };
    if configs.iter().flatten().any(enables) {
        add_tiered_sizes(client, &topic, &mut partitions).await;
    }
    Ok(Description {
        topic,
        partitions,
        configs,
    })
}

/// Adds each partition's local and remote bytes and its upload lag, as far as its leader tells them.
async fn add_tiered_sizes(client: &mut Client, topic: &Topic, rows: &mut [PartitionState]) {
    let online = topic.partitions.iter().filter(|one| !is_offline(one));
    for leader in BTreeSet::from_iter(online.map(|one| one.leader_id)) {
        let directories = log_dirs::read_of(client, leader, Some(topic))
            .await
            .inspect_err(|error| warn(&format!("sizes on broker {leader} are missing: {error}")));
        let topics = directories
            .into_iter()
            .flatten()
            .flat_map(|directory| directory.topics);
        for sizes in topics
            .filter(|one| &*one.name == super::name(topic))
            .flat_map(|one| one.partitions)
        {
            let row = rows
                .iter_mut()
                .find(|row| row.partition == sizes.partition_index && row.leader == Some(leader));
            if let Some(row) = row.filter(|_| sizes.remote_size >= 0) {
                row.bytes = Some(Some(sizes.partition_size));
                row.remote_bytes = sizes.remote_size.into();
                row.upload_lag = sizes.upload_lag_bytes.into();
            }
        }
    }
}
