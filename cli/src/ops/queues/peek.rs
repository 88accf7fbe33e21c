//! Reads a queue's unfinished jobs, without taking them.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_batches::Record;
use highwater_client::{Client, When, Whom};
use highwater_core::Offset;
use highwater_core::wire::generated::ListShareRecordsRequest;
use highwater_core::wire::generated::list_share_records_response::{ListedPartition, ListedRecord};

use super::check_queue;
use crate::ops::topics;
use crate::out::{Failure, warn};
use crate::time;

/// An unfinished job.
pub(crate) struct Job {
    pub(crate) partition: i32,
    pub(crate) record: Record,
    pub(crate) state: &'static str,
    pub(crate) deliveries: i16,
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

/// Returns a copy of a record that shares no memory with its batch.
pub(crate) fn detach(record: &Record) -> Record {
    let mut copy = record.clone();
    let headers = copy
        .headers
        .iter_mut()
        .flat_map(|header| [Some(&mut header.name), header.value.as_mut()]);
    for bytes in headers
        .chain([copy.key.as_mut(), copy.value.as_mut()])
        .flatten()
    {
        *bytes = bytes.to_vec().into();
    }
    copy
}

/// Returns the oldest `count` jobs, and whether all partitions were read. A batch may decompress to `max_batch_bytes`.
///
/// Only the result of `keep` stays in memory, because a record holds on to its whole batch.
pub(crate) async fn peek<T>(
    client: &mut Client,
    queue: &str,
    count: usize,
    max_batch_bytes: usize,
    keep: impl Fn(Job) -> T,
) -> Result<(Vec<T>, bool), Failure> {
    check_queue(client, queue).await?;
    let topic = client.topic(queue, false).await?;
    let (offline, online): (Vec<_>, Vec<_>) = topic
        .partitions
        .iter()
        .partition(|one| topics::is_offline(one));
    for one in &offline {
        warn(&format!(
            "the jobs in {queue}-{} are not shown, because it has no leader",
            one.partition_index
        ));
    }
    let partitions = Vec::from_iter(online.iter().map(|one| one.partition_index));
    if partitions.is_empty() {
        return Err(Failure::Said(format!(
            "no partition of queue {queue} has a leader"
        )));
    }
    let lists = list(client, queue, &partitions).await?;
    let lists = BTreeMap::from_iter(lists.iter().map(|listed| (listed.partition, listed)));
    // The group has read nothing of a partition that it has no state for.
    let unread = ListedPartition {
        unread_offset: 0,
        ..ListedPartition::default()
    };
    let mut found = Vec::new();
    for (partition, mut from) in client.offsets(queue, &partitions, When::Start).await? {
        let jobs = Unfinished::new(lists.get(&partition).unwrap_or(&&unread), time::now());
        let enough = found.len() + count;
        while found.len() < enough
            && let Some((offset, _)) = jobs.next(from)
        {
            let position = BTreeMap::from([(partition, offset)]);
            let Some(fetched) = client.fetch(queue, &position, Duration::ZERO).await?.pop() else {
                break;
            };
            let visit = |record: Record| {
                if let Some((offset, (state, deliveries))) = jobs.next(record.offset)
                    && offset == record.offset
                {
                    found.push((
                        record.timestamp,
                        keep(Job {
                            partition,
                            record,
                            state,
                            deliveries,
                        }),
                    ));
                }
                Ok(found.len() < enough)
            };
            let unreadable = |why| Failure::Said(format!("{queue}-{partition}: {why}"));
            from = fetched.for_each_record_within(
                max_batch_bytes,
                offset..Offset::MAX,
                visit,
                unreadable,
            )?;
        }
        found.sort_by_key(|(timestamp, _)| *timestamp);
        found.truncate(count);
    }
    Ok((
        found.into_iter().map(|(_, job)| job).collect(),
        offline.is_empty(),
    ))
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
    Ok(response.await?.partitions)
}
