//! Reads a single record.

use highwater_core::Offset;
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};

use crate::client::{Client, Whom};
use crate::consumer::ConsumerRecord;
use crate::error::Error;
use crate::fetch::records;

impl Client {
    /// Returns the first record at or after `offset`, or `None` if the log has none. Records of open and aborted transactions count.
    ///
    /// # Errors
    /// If `offset` is outside the log, the batch is corrupt, or the leader does not respond.
    pub async fn first_record(
        &mut self,
        topic: &str,
        partition: i32,
        mut offset: Offset,
    ) -> Result<Option<ConsumerRecord>, Error> {
        let what = format!("{topic}-{partition}");
        loop {
            let request = FetchRequest {
                // The first batch is returned whole, whatever the limit (KIP-74).
                max_bytes: 1,
                topics: vec![FetchTopic {
                    topic: topic.into(),
                    partitions: vec![FetchPartition {
                        partition,
                        fetch_offset: offset,
                        partition_max_bytes: 1,
                        ..FetchPartition::default()
                    }],
                    ..FetchTopic::default()
                }],
                ..FetchRequest::default()
            };
            let response = self
                .ask(Whom::Leader(topic, partition), &what, &request, |got| {
                    let data = got.responses.first().and_then(|one| one.partitions.first());
                    (data.map_or(got.error_code, |data| data.error_code), None)
                })
                .await?;
            let topics = response.responses.into_iter();
            let Some(fetched) = topics.flat_map(|one| one.partitions).find_map(records) else {
                return Ok(None);
            };
            // The batch may be a transaction marker, or compaction may have emptied it.
            let (found, next) = fetched.records(topic, offset)?;
            if let Some(first) = found.into_iter().next() {
                return Ok(Some(first));
            }
            offset = next;
        }
    }
}
