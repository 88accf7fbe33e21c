//! Finds the quarantined directories with committed records that their partition's leader lacks.
//!
//! Such a log sends no Fetch, so its broker cannot tell that the leader was rolled back.

use std::time::Duration;

use highwater_client::{Client, Topic, Whom};
use highwater_core::Offset;
use highwater_core::records::Header;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::OffsetForLeaderEpochRequest;
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use crate::ops::topics;
use crate::out::warn;

/// How long a leader may take to read an object.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// An entry of [`highwater_core::health::QUARANTINED_REPLICAS`].
struct Directory<'a> {
    /// `DIRECTORY@BROKER`.
    name: String,
    topic: &'a str,
    partition: i32,
    leader: i32,
    leader_epoch: i32,
    offset: Offset,
    epoch: i32,
    is_remote: bool,
    crc: Option<u32>,
}

/// Returns them as `DIRECTORY@BROKER`, and whether it has checked all `reported` ones.
pub(super) async fn find(
    client: &mut Client,
    reported: &[String],
    (brokers, topics): (&[i32], &[Topic]),
    can_read_objects: bool,
) -> (Vec<String>, bool) {
    let (mut found, mut is_complete) = (Vec::new(), true);
    for entry in reported {
        if let Some(directory) =
            Directory::parse(entry, topics).filter(|one| brokers.contains(&one.leader))
            && (can_read_objects || !directory.is_remote)
            && let Some(has_record) = directory.is_on_leader(client).await
        {
            found.extend((!has_record).then_some(directory.name));
        } else {
            is_complete = false;
        }
    }
    if !is_complete {
        warn(
            "cannot compare all quarantined directories with their leaders; see docs/operations.md#quarantined-directories",
        );
    }
    found.sort();
    found.dedup();
    (found, is_complete)
}

impl<'a> Directory<'a> {
    fn parse(entry: &str, topics: &'a [Topic]) -> Option<Self> {
        let fields = Vec::from_iter(entry.split([':', '@']));
        let [
            name,
            id,
            partition,
            offset,
            epoch,
            tier,
            ref crc @ ..,
            broker,
        ] = fields[..]
        else {
            return None;
        };
        let (id, partition) = (Uuid::parse(id)?, partition.parse().ok()?);
        let topic = topics.iter().find(|topic| topic.topic_id == id)?;
        let placed = (topic.partitions.iter()).find(|one| one.partition_index == partition)?;
        Some(Self {
            name: format!("{name}@{broker}"),
            topic: topics::name(topic),
            partition,
            leader: placed.leader_id,
            leader_epoch: placed.leader_epoch,
            offset: offset.parse().ok()?,
            epoch: epoch.parse().ok()?,
            is_remote: tier == "r",
            crc: crc.first().and_then(|crc| crc.parse().ok()),
        })
    }

    /// Returns true if the leader has the directory's last committed record, or has deleted its offset. Returns `None` after a failure.
    async fn is_on_leader(&self, client: &mut Client) -> Option<bool> {
        // A leader knows only the epochs of its local log.
        if self.is_remote {
            let read =
                client.fetch_partition((self.topic, self.partition), self.offset, 1, READ_TIMEOUT);
            let first = Header::parse(&read.await.ok()??.batches)?;
            // If compaction has removed the record, only a later one of the same epoch shows that the leader has had it.
            return Some(first.leader_epoch == self.epoch && self.may_be(&first));
        }
        // Without the record's epoch, only the end of the leader's log can be compared.
        let is_known = self.epoch >= 0;
        let request = OffsetForLeaderEpochRequest {
            topics: vec![OffsetForLeaderTopic {
                topic: self.topic.into(),
                partitions: vec![OffsetForLeaderPartition {
                    partition: self.partition,
                    leader_epoch: if is_known {
                        self.epoch
                    } else {
                        self.leader_epoch
                    },
                    ..OffsetForLeaderPartition::default()
                }],
            }],
            ..OffsetForLeaderEpochRequest::default()
        };
        let response = client
            .once(Whom::Broker(self.leader), &request)
            .await
            .ok()?;
        let end = response.topics.first()?.partitions.first()?;
        let has_offset = (end.error_code == 0).then_some(
            (!is_known || end.leader_epoch == self.epoch) && end.end_offset > self.offset,
        )?;
        if !has_offset || self.crc.is_none() {
            return Some(has_offset);
        }
        let read =
            client.fetch_partition((self.topic, self.partition), self.offset, 1, READ_TIMEOUT);
        match read.await {
            Err(error)
                if error.code() == Some(highwater_core::ErrorCode::OffsetOutOfRange.code()) =>
            {
                Some(true)
            }
            read => Some(self.may_be(&Header::parse(&read.ok()??.batches)?)),
        }
    }

    /// Returns false if the leader's batch at the record's offset is another one than the directory's.
    fn may_be(&self, batch: &Header) -> bool {
        self.crc.is_none_or(|crc| {
            batch.may_be_compacted()
                || batch.base_offset > self.offset
                || (batch.last_offset(), batch.crc) == (self.offset, crc)
        })
    }
}
