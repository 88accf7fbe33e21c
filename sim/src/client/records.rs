//! Reports what a client writes and reads to the model of its topic.

use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Committed;
use highwater_core::Offset;
use highwater_core::invariant::history::{Value, Violation};
use highwater_core::records::Compression;
use highwater_core::records::build::Producer;
use highwater_core::wire::Records;
use highwater_core::wire::generated::fetch_response::AbortedTransaction;

use super::Client;
use crate::events;
use crate::plan::Feature;
use crate::topic::{Row, Scan};
use crate::workload::batches;

impl Client {
    pub(crate) fn check(&self, checked: Result<(), Violation>) {
        self.world.check(
            format_args!("{} on {}", self.name, self.topic.name),
            checked,
        );
    }

    /// Returns a batch of `rows`, which count as sent from now on.
    pub(crate) fn batch(
        &self,
        partition: i32,
        rows: &[Row],
        by: Producer,
        transaction: Option<usize>,
    ) -> Bytes {
        self.topic.contents().on_send(partition, rows, transaction);
        Row::encode(
            rows,
            by,
            self.topic.draw_codec(self.world.uses_zstd),
            transaction.is_some(),
        )
    }

    pub(crate) fn on_ack(&self, partition: i32, base: Offset, ids: &[Value]) {
        self.check(self.topic.contents().on_ack(partition, base, ids));
        self.on_end(
            partition,
            self.world.is_alone().then_some(0),
            None,
            base + ids.len() as i64,
        );
        self.world.count_acked(ids.len());
        if partition >= self.topic.partitions {
            events::effect(Feature::Growing);
        }
    }

    /// Returns the epoch in which a leader will answer a request. That is `requested` if the request has one.
    pub(crate) fn expected_epoch(
        &self,
        address: &str,
        partition: i32,
        requested: Option<i32>,
    ) -> Option<i32> {
        let requested = requested.filter(|_| !self.world.is_alone());
        requested.or_else(|| {
            self.world
                .epoch_of(address, &format!("{}-{partition}", self.topic.name))
        })
    }

    /// Records a high watermark, which must not be below `floor`.
    pub(crate) fn on_end(
        &self,
        partition: i32,
        epoch: Option<i32>,
        floor: Option<Offset>,
        end: Offset,
    ) {
        self.topic.high_watermarks().observe(partition, epoch, end);
        if let Some(floor) = floor.filter(|floor| end < *floor) {
            self.check(Err(Violation {
                property: "hw-regression",
                what: format!("partition {partition} ends at {end} after it ended at {floor}"),
            }));
        }
    }

    /// Records that a node has served a request as the partition's leader.
    pub(crate) fn on_leader_response(&self, address: &str, partition: i32, sent: Duration) {
        self.world
            .answered_as_leader(address, &format!("{}-{partition}", self.topic.name), sent);
    }

    /// Returns what a response has from offset `from` on, without markers and `aborted` transactions.
    pub(crate) fn decode(
        &self,
        records: Option<Records>,
        from: Offset,
        aborted: Option<Vec<AbortedTransaction>>,
        is_read_committed: bool,
    ) -> Scan {
        let mut scan = Scan {
            offsets: from..from,
            rows: Vec::new(),
            is_read_committed,
        };
        let Some(Records::Inline(bytes)) = records else {
            return scan;
        };
        let aborted = aborted.into_iter().flatten();
        let mut committed = Committed::new(
            aborted
                .map(|one| (one.producer_id, one.first_offset))
                .collect(),
        );
        let decoded = batches::split(bytes).and_then(|batches| {
            for batch in batches {
                if batch.header().compression() != Some(Compression::None) {
                    events::effect(Feature::Compressed);
                }
                if committed.shows(&batch) {
                    scan.rows.extend(Row::decode(&batch)?);
                }
                scan.offsets.end = batch.header().end_offset().max(from);
            }
            Ok(())
        });
        self.check(decoded.map_err(|what| Violation {
            property: "corrupt-batch",
            what: format!("from {from}: {what}"),
        }));
        // A fetch inside a batch gets the whole batch.
        scan.rows.retain(|(offset, _)| *offset >= from);
        scan
    }

    pub(crate) fn on_read(&self, partition: i32, scan: Scan) {
        self.world.count_read(scan.rows.len());
        self.check(self.topic.contents().on_read(partition, scan));
    }
}
