//! What any client asks about the topic. Where two results are nested, the outer error is the connection's and the
//! inner one the broker's.

use std::io;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::{InitProducerIdRequest, ListOffsetsRequest};
use highwater_io_sim::clock;

use super::{Client, Leader};
use crate::exclusions::Exclusion;

/// Asks ListOffsets for the end.
const LATEST: i64 = -1;

/// Asks it for the start.
const EARLIEST: i64 = -2;

/// The first version of ListOffsets that tells of leader epochs.
const LIST_OFFSETS_EPOCHS: i16 = 4;

/// What ListOffsets told.
struct Told {
    timestamp: i64,
    offset: i64,
    /// The leader's epoch, if it tells.
    epoch: Option<i32>,
    /// The greatest end that leaders up to that epoch had told before.
    floor: Option<i64>,
}

impl Client {
    /// A producer's id and epoch. `None` if the broker has none to give now.
    pub(crate) async fn init_producer_id(&mut self) -> io::Result<Option<(i64, i16)>> {
        let request = InitProducerIdRequest {
            transactional_id: None,
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let response = self.call(&request).await?;
        let given = response.error_code == ErrorCode::None.code();
        Ok(given.then_some((response.producer_id, response.producer_epoch)))
    }

    /// The end (high watermark) of a partition, as its leader tells it. It must not be below one that a leader of this
    /// epoch or an earlier one has told before (KIP-207).
    pub(crate) async fn end(&mut self, partition: i32) -> io::Result<Result<i64, i16>> {
        let told = self.list(partition, LATEST).await?;
        Ok(told.map(|told| {
            let floor = told.floor;
            self.on_end(partition, told.epoch, floor, told.offset);
            told.offset
        }))
    }

    /// The start of a partition.
    pub(crate) async fn start(&mut self, partition: i32) -> io::Result<Result<i64, i16>> {
        let told = self.list(partition, EARLIEST).await?;
        Ok(told.map(|told| {
            self.check(self.topic.contents().check_start(partition, told.offset));
            self.on_end(partition, None, None, told.offset);
            told.offset
        }))
    }

    /// The first record of a partition at or after a time. None before it may be as late.
    pub(crate) async fn find(&mut self, partition: i32, time: i64) -> io::Result<Result<i64, i16>> {
        let told = self.list(partition, time).await?;
        Ok(told.map(|told| {
            let found = (told.offset >= 0).then_some((told.timestamp, told.offset));
            let floor = told.floor.unwrap_or_default();
            self.check(
                self.topic
                    .contents()
                    .check_search(partition, floor, time, found),
            );
            told.offset
        }))
    }

    async fn list(&mut self, partition: i32, timestamp: i64) -> io::Result<Result<Told, i16>> {
        self.locate().await?;
        let Some(Leader { address, epoch }) = self.leader(partition) else {
            return Ok(Err(ErrorCode::LeaderNotAvailable.code()));
        };
        let asked = ListOffsetsPartition {
            partition_index: partition,
            current_leader_epoch: epoch,
            timestamp,
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: vec![ListOffsetsTopic {
                name: self.topic.name.clone(),
                partitions: vec![asked],
                ..ListOffsetsTopic::default()
            }],
            ..ListOffsetsRequest::default()
        };
        self.reach(&address).await?;
        let tells = self.version::<ListOffsetsRequest>() >= LIST_OFFSETS_EPOCHS;
        let requested = tells.then_some(epoch);
        let epoch = self.expected_epoch(&address, partition, requested);
        let floor = epoch.map(|epoch| self.topic.high_watermarks().up_to(partition, epoch));
        let began = clock::mono();
        let response = self.call_at(&address, &request).await?;
        let Some(row) = response.topics.first().and_then(|t| t.partitions.first()) else {
            return Err(io::ErrorKind::InvalidData.into());
        };
        if row.error_code != ErrorCode::None.code() {
            self.refused(&address, row.error_code);
            return Ok(Err(row.error_code));
        }
        self.on_leader_response(&address, partition, began);
        let is_unknown =
            epoch.is_none() || epoch != self.expected_epoch(&address, partition, requested);
        let known = epoch.zip(floor).filter(|_| !is_unknown);
        Exclusion::UnknownEpoch.applies_if(is_unknown);
        let (epoch, floor) = known.unzip();
        Ok(Ok(Told {
            timestamp: row.timestamp,
            offset: row.offset,
            epoch,
            floor,
        }))
    }
}
