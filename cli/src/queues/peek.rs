//! `highwater queues peek`.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use highwater_batches::Record;
use highwater_client::{Client, ConsumerRecord, When};
use highwater_core::Offset;
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestTopic;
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
#[derive(Default)]
struct Unfinished {
    /// The state and the deliveries of those that the leader has read.
    read: BTreeMap<Offset, (&'static str, u8)>,
    /// Where the others begin, unless the list was cut short.
    unread: Option<Offset>,
}

impl Unfinished {
    fn parse(list: &str, now: i64) -> Option<Self> {
        let mut all = Self::default();
        for item in list.split(' ') {
            match Vec::from_iter(item.split(':'))[..] {
                [offset, "unread"] => all.unread = Some(offset.parse().ok()?),
                [offset, state, deliveries, not_before] => {
                    let state = match state {
                        "acquired" => "in-flight",
                        "dead" => "dead",
                        _ if not_before.parse::<i64>().ok()? > now => "delayed",
                        _ => "waiting",
                    };
                    all.read
                        .insert(offset.parse().ok()?, (state, deliveries.parse().ok()?));
                }
                _ => return None,
            }
        }
        Some(all)
    }

    /// Returns the first one from `offset` on, with its state and its deliveries.
    fn next(&self, offset: Offset) -> Option<(Offset, (&'static str, u8))> {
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
    // The complement of a partition's index asks for its list (docs/internals/share-groups.md).
    let wanted = DescribeShareGroupOffsetsRequestTopic {
        topic_name: queue.as_str().into(),
        partitions: partitions.iter().map(|index| !index).collect(),
    };
    let lists = share::offsets_in(client, queue, Some(vec![wanted])).await?;
    let starts = client.offsets(queue, &partitions, When::Start).await?;
    let mut rows = Vec::new();
    for listed in lists.into_values().flatten() {
        let (partition, list) = (
            !listed.partition_index,
            listed.error_message.as_deref().unwrap_or("0:unread"),
        );
        let unknown = || {
            Failure::Said(format!(
                "the broker does not list the jobs of {queue}-{partition}: {list}"
            ))
        };
        let (jobs, mut from) = (Unfinished::parse(list, time::now())
            .zip(starts.get(&partition).copied()))
        .ok_or_else(unknown)?;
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

fn row(record: ConsumerRecord, (state, deliveries): (&str, u8)) -> Value {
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
