//! `highwater queues peek`.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use highwater_batches::Record;
use highwater_client::{Client, ConsumerRecord, Error, When, Whom};
use highwater_core::Offset;
use highwater_core::live::parse_listed_records;
use highwater_core::wire::live::ListShareRecordsRequest;
use highwater_core::wire::live::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestTopic;
use highwater_core::wire::live::list_share_records_response::{ListedPartition, ListedRecord};
use serde_json::Value;

use super::check_queue;
use crate::groups::share;
use crate::out::{Failure, Out};
use crate::{record_json, time};

#[derive(Args, Debug)]
pub(super) struct Peek {
    /// The queue.
    queue: String,
    /// How many jobs to show.
    #[arg(long, short = 'n', value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..=500))]
    count: u16,
}

/// A partition's unfinished jobs, as the coordinator lists them.
struct Unfinished {
    /// The state and the deliveries of those that the leader has read.
    read: BTreeMap<Offset, (&'static str, i16)>,
    /// Where the others begin, unless the list was cut short.
    unread: Option<Offset>,
}

impl Unfinished {
    fn new(listed: &ListedPartition, now: i64) -> Self {
        let read = listed.records.iter().map(|record| {
            let state = match record {
                ListedRecord { acquired: true, .. } => "in-flight",
                ListedRecord { dead: true, .. } => "dead",
                _ if record.not_before > now => "delayed",
                _ => "waiting",
            };
            (record.offset, (state, record.delivery_count))
        });
        Self {
            read: read.collect(),
            unread: (listed.unread_offset >= 0).then_some(listed.unread_offset),
        }
    }

    /// Returns the first one from `offset` on, with its state and its deliveries.
    fn next(&self, offset: Offset) -> Option<(Offset, (&'static str, i16))> {
        let read = self
            .read
            .range(offset..)
            .next()
            .map(|(offset, state)| (*offset, *state));
        read.or_else(|| Some((self.unread?.max(offset), ("waiting", 0))))
    }
}

pub(super) async fn peek(
    client: &mut Client,
    out: &mut Out,
    command: &Peek,
) -> Result<(), Failure> {
    let (queue, count) = (&command.queue, usize::from(command.count));
    check_queue(client, queue).await?;
    let partitions = client.partitions(queue, &[]).await?;
    let lists = list(client, queue, &partitions).await?;
    let lists = BTreeMap::from_iter(lists.iter().map(|listed| (listed.partition, listed)));
    let starts = client.offsets(queue, &partitions, When::Start).await?;
    // The group has read nothing of a partition that it has no state for.
    let unread = ListedPartition {
        unread_offset: 0,
        ..ListedPartition::default()
    };
    let mut rows = Vec::new();
    for partition in partitions {
        let jobs = Unfinished::new(lists.get(&partition).unwrap_or(&&unread), time::now());
        let unknown = || {
            Failure::Said(format!(
                "the broker does not tell where {queue}-{partition} starts"
            ))
        };
        let mut from = *starts.get(&partition).ok_or_else(unknown)?;
        let enough = rows.len() + count;
        while rows.len() < enough
            && let Some((offset, _)) = jobs.next(from)
            && let Some(fetched) = client
                .fetch(
                    queue,
                    &BTreeMap::from([(partition, offset)]),
                    Duration::ZERO,
                )
                .await?
                .pop()
        {
            let (records, next) = fetched.records(queue, offset)?;
            let unfinished = records.into_iter().filter_map(|record| {
                let (_, state) = jobs
                    .next(record.offset)
                    .filter(|(offset, _)| *offset == record.offset)?;
                Some(row(record, state))
            });
            rows.extend(unfinished.take(enough - rows.len()));
            from = next.max(offset + 1);
        }
    }
    rows.sort_by_key(|row| row["timestamp"].as_i64());
    rows.truncate(count);
    if rows.is_empty() && !out.is_json() {
        return out.line("no unfinished jobs");
    }
    out.rows(
        &[
            "partition",
            "offset",
            "state",
            "delivery_count",
            "key",
            "value",
        ],
        &rows,
    )
}

async fn list(
    client: &mut Client,
    queue: &str,
    partitions: &[i32],
) -> Result<Vec<ListedPartition>, Failure> {
    let request = ListShareRecordsRequest {
        group_id: queue.into(),
        topic_name: queue.into(),
        partitions: partitions.to_vec(),
    };
    let what = format!("jobs of queue {queue}");
    let response = client.ask(Whom::Coordinator(queue), &what, &request, |response| {
        (response.error_code, response.error_message.clone())
    });
    match response.await {
        Err(Error::Versions { .. }) => list_on_older_release(client, queue, partitions).await,
        response => Ok(response?.partitions),
    }
}

/// Asks a coordinator of release 0.3.0, which takes the complement of a partition's index as a request for its list.
async fn list_on_older_release(
    client: &mut Client,
    queue: &str,
    partitions: &[i32],
) -> Result<Vec<ListedPartition>, Failure> {
    let wanted = DescribeShareGroupOffsetsRequestTopic {
        topic_name: queue.into(),
        partitions: partitions.iter().map(|index| !index).collect(),
    };
    let rows = share::offsets_in(client, queue, Some(vec![wanted])).await?;
    let lists = rows.into_values().flatten().filter_map(|row| {
        let (partition, text) = (!row.partition_index, row.error_message?);
        let unknown = || {
            Failure::Said(format!(
                "the broker does not list the jobs of {queue}-{partition}: {text}"
            ))
        };
        Some(parse_listed_records(partition, &text).ok_or_else(unknown))
    });
    lists.collect()
}

fn row(record: ConsumerRecord, (state, deliveries): (&str, i16)) -> Value {
    let ConsumerRecord {
        partition,
        offset,
        timestamp,
        key,
        value,
        headers,
        ..
    } = record;
    let mut row = record_json::document(&Record {
        offset,
        timestamp,
        key,
        value,
        headers,
    });
    row.insert("partition".to_owned(), partition.into());
    row.insert("state".to_owned(), state.into());
    row.insert("delivery_count".to_owned(), deliveries.into());
    row.into()
}
