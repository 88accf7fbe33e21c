//! A client that applies each operation to a node and to the model. It retries until the operation succeeds, so the
//! model always knows the outcome.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::{Committed, UNPACKED};
use highwater_core::records::build::{self, NewRecord, Producer};
use highwater_core::records::check_stored;
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::fetch_response::PartitionData;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    DeleteRecordsRequest, DescribeTransactionsRequest, EndTxnRequest, FetchRequest,
    FindCoordinatorRequest, IncrementalAlterConfigsRequest, InitProducerIdRequest, ProduceRequest,
};
use highwater_core::wire::{Records, Str};
use highwater_core::{ErrorCode, FlushPolicy};
use highwater_io_sim::fault::DiskError;
use highwater_io_sim::{entropy, fault};
use madsim::time::{Instant, sleep};

use super::model::{Model, Outcome, Row};
use crate::world::{TOPIC, World, until};

/// After an EIO, the client restarts a node that has rejected a request for this long.
const RESTART_AFTER: Duration = Duration::from_secs(3);

#[derive(Clone, Debug)]
pub(super) enum Operation {
    /// Producer 0 is idempotent, and the others are transactional. A record is a key and the length of its value.
    Append {
        producer: usize,
        records: Vec<(u8, Option<usize>)>,
    },
    /// Sends the producer's last batch again.
    Retry {
        producer: usize,
    },
    End {
        producer: usize,
        commit: bool,
    },
    DeleteRecords {
        percent: i64,
    },
    Configure(&'static str, &'static str),
    /// Leaves time for compaction, retention, checkpoints and the scrubber.
    Wait {
        ms: u64,
    },
    Restart(Restart),
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Restart {
    Kill,
    PowerCut,
    Stop,
}

pub(super) struct Client<'a> {
    world: &'a World,
    flush: FlushPolicy,
    /// The error that one file operation gets. After EIO, only a restart brings the log back.
    failure: Option<DiskError>,
    model: Model,
    producers: BTreeMap<usize, Producer>,
    /// Each producer's last batch and its offset.
    last: BTreeMap<usize, (Bytes, i64)>,
}

fn transactional_id(producer: usize) -> Option<Str> {
    (producer > 0).then(|| format!("producer-{producer}").into())
}

impl<'a> Client<'a> {
    pub(super) fn new(world: &'a World, flush: FlushPolicy, failure: Option<DiskError>) -> Self {
        Self {
            world,
            flush,
            failure,
            model: Model::default(),
            producers: BTreeMap::new(),
            last: BTreeMap::new(),
        }
    }

    /// Repeats `attempt` until it returns a value.
    async fn retry<T>(&self, what: &str, attempt: impl AsyncFn() -> Option<T>) -> T {
        let (mut value, mut since) = (None, Instant::now());
        until(what, async || {
            value = attempt().await;
            if self.world.ended(0).is_some()
                || value.is_none()
                    && self.failure == Some(DiskError::Io)
                    && since.elapsed() > RESTART_AFTER
            {
                self.world.restart(0);
                since = Instant::now();
            }
            value.is_some()
        })
        .await;
        value.expect("the wait is over")
    }

    pub(super) async fn create(&self) {
        let created = async || {
            self.world
                .create_at(0, TOPIC, 1)
                .await
                .filter(|code| matches!(code, 0 | 36))
        };
        self.retry("the topic is created", created).await;
    }

    pub(super) async fn apply(&mut self, operation: &Operation) {
        match *operation {
            Operation::Append {
                producer,
                ref records,
            } => self.append(producer, records).await,
            Operation::Retry { producer } => {
                if let Some((batch, offset)) = self.last.get(&producer) {
                    assert_eq!(
                        self.produce(producer, batch).await,
                        *offset,
                        "a retry is appended again"
                    );
                }
            }
            Operation::End { producer, commit } => self.end(producer, commit).await,
            Operation::DeleteRecords { percent } => {
                self.delete_records(self.model.end * percent / 100).await
            }
            Operation::Configure(key, value) => self.configure(key, value).await,
            Operation::Wait { ms } => sleep(Duration::from_millis(ms)).await,
            Operation::Restart(how) => {
                match how {
                    Restart::PowerCut if self.flush == FlushPolicy::Sync => {
                        fault::crash(self.world.machine(0))
                    }
                    Restart::PowerCut | Restart::Kill => {}
                    Restart::Stop => {
                        self.world.terminate(0);
                        until("the node stops", async || self.world.ended(0).is_some()).await;
                    }
                }
                self.world.restart(0);
            }
        }
    }

    async fn init(&self, producer: usize) -> Producer {
        let transactional_id = transactional_id(producer);
        let find = FindCoordinatorRequest {
            key: "any".into(),
            key_type: 1,
            ..Default::default()
        };
        let request = InitProducerIdRequest {
            transactional_id,
            transaction_timeout_ms: 900_000,
            ..Default::default()
        };
        self.retry("the producer has an id", async || {
            self.world.call(0, &find, 3).await?;
            let response = self
                .world
                .call(0, &request, 4)
                .await
                .filter(|response| response.error_code == 0)?;
            Some(Producer {
                id: response.producer_id,
                epoch: response.producer_epoch,
                sequence: 0,
            })
        })
        .await
    }

    async fn append(&mut self, producer: usize, records: &[(u8, Option<usize>)]) {
        let me = match self.producers.get(&producer) {
            Some(me) => *me,
            None => self.init(producer).await,
        };
        let rows = (self.model.end..)
            .zip(records)
            .map(|(offset, &(key, len))| {
                (
                    offset,
                    (
                        Bytes::from(vec![key]),
                        len.map(|len| Bytes::from(format!("{offset:len$}"))),
                    ),
                )
            });
        let rows: Vec<(i64, Row)> = rows.collect();
        let new = Vec::from_iter(rows.iter().cloned().map(|(_, (key, value))| NewRecord {
            key: Some(key),
            value,
            timestamp: 1,
        }));
        let (batch, outcome) = match producer {
            0 => (build::batch(&new, me), Outcome::Committed),
            _ => (build::transactional(&new, me), Outcome::Open(producer)),
        };
        assert_eq!(self.produce(producer, batch.bytes()).await, self.model.end);
        self.last
            .insert(producer, (batch.bytes().clone(), self.model.end));
        self.producers.insert(
            producer,
            Producer {
                sequence: me.sequence + rows.len() as i32,
                ..me
            },
        );
        self.model.end += rows.len() as i64;
        self.model.records.extend(
            rows.into_iter()
                .map(|(offset, row)| (offset, (row, outcome))),
        );
    }

    async fn produce(&self, producer: usize, batch: &Bytes) -> i64 {
        let data = PartitionProduceData {
            records: Some(Records::Inline(batch.clone())),
            ..Default::default()
        };
        let request = ProduceRequest {
            transactional_id: transactional_id(producer),
            acks: -1,
            timeout_ms: 1_000,
            topic_data: vec![TopicProduceData {
                name: TOPIC.into(),
                partition_data: vec![data],
                ..Default::default()
            }],
        };
        self.retry("the batch is acknowledged", async || {
            let row = self
                .world
                .call(0, &request, 12)
                .await?
                .responses
                .pop()?
                .partition_responses
                .pop()?;
            (row.error_code == 0).then_some(row.base_offset)
        })
        .await
    }

    async fn end(&mut self, producer: usize, committed: bool) {
        if self.model.first_open(Some(producer)).is_none() {
            return;
        }
        let me = self.producers[&producer];
        let request = EndTxnRequest {
            transactional_id: transactional_id(producer).expect("only these end transactions"),
            producer_id: me.id,
            producer_epoch: me.epoch,
            committed,
        };
        let ended = async || {
            self.world
                .call(0, &request, 5)
                .await
                .filter(|response| response.error_code == 0)
        };
        let response = self.retry("the transaction ends", ended).await;
        self.producers.insert(
            producer,
            Producer {
                id: response.producer_id,
                epoch: response.producer_epoch,
                sequence: 0,
            },
        );
        self.last.remove(&producer);
        self.model.end_transaction(producer, committed);
        // The coordinator writes the marker after it responds. If it reloads after a failed write, it writes the marker again.
        let is_complete = async || self.is_complete(producer).await;
        self.retry("the marker is written", is_complete).await;
        let end = self.fetch(self.model.end, false).await.high_watermark;
        assert!(
            end == self.model.end || self.failure.is_some() && end > self.model.end,
            "the log ends at {end}"
        );
        self.model.end = end;
    }

    async fn is_complete(&self, producer: usize) -> Option<()> {
        let request = DescribeTransactionsRequest {
            transactional_ids: vec![transactional_id(producer)?],
        };
        let state = self
            .world
            .call(0, &request, 0)
            .await?
            .transaction_states
            .pop()?;
        state
            .transaction_state
            .starts_with("Complete")
            .then_some(())
    }

    async fn delete_records(&mut self, offset: i64) {
        let partitions = vec![DeleteRecordsPartition {
            offset,
            ..Default::default()
        }];
        let request = DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic {
                name: TOPIC.into(),
                partitions,
                ..Default::default()
            }],
            timeout_ms: 1_000,
            ..Default::default()
        };
        let is_deleted = self.retry("the records are deleted", async || {
            let code = self
                .world
                .call(0, &request, 2)
                .await?
                .topics
                .pop()?
                .partitions
                .pop()?
                .error_code;
            [0, ErrorCode::PolicyViolation.code()]
                .contains(&code)
                .then_some(code == 0)
        });
        if is_deleted.await {
            self.model.start = self.model.start.max(offset);
        }
    }

    async fn configure(&mut self, key: &'static str, value: &'static str) {
        self.model.may_compact |= value.contains("compact");
        self.model.may_expire |= key == "retention.bytes" && value != "-1";
        let configs = vec![AlterableConfig {
            name: key.into(),
            value: Some(value.into()),
            ..Default::default()
        }];
        let resource = AlterConfigsResource {
            resource_type: 2,
            resource_name: TOPIC.into(),
            configs,
            ..Default::default()
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![resource],
            ..Default::default()
        };
        self.retry("the config is set", async || {
            self.world
                .call(0, &request, 1)
                .await?
                .responses
                .pop()
                .filter(|row| row.error_code == 0)
        })
        .await;
    }

    async fn fetch(&self, fetch_offset: i64, is_committed: bool) -> PartitionData {
        let partition_max_bytes = [1, 200, 1 << 20][entropy::u64() as usize % 3];
        let partitions = vec![FetchPartition {
            fetch_offset,
            partition_max_bytes,
            ..Default::default()
        }];
        let request = FetchRequest {
            isolation_level: is_committed.into(),
            max_bytes: 1 << 20,
            topics: vec![FetchTopic {
                topic: TOPIC.into(),
                partitions,
                ..Default::default()
            }],
            ..Default::default()
        };
        self.retry("the fetch succeeds", async || {
            let data = self
                .world
                .call(0, &request, 12)
                .await?
                .responses
                .pop()?
                .partitions
                .pop()?;
            [0, ErrorCode::OffsetOutOfRange.code()]
                .contains(&data.error_code)
                .then_some(data)
        })
        .await
    }

    /// Reads from `from` to the end. Returns `None` if retention deletes the next offset meanwhile.
    async fn read(&mut self, from: i64, is_committed: bool) -> Option<BTreeMap<i64, Row>> {
        let (mut rows, mut next) = (BTreeMap::new(), from);
        loop {
            let data = self.fetch(next, is_committed).await;
            if self.model.may_expire {
                self.model.start = self.model.start.max(data.log_start_offset);
            }
            let model = &self.model;
            let offsets = (
                data.log_start_offset,
                data.last_stable_offset,
                data.high_watermark,
            );
            assert_eq!(
                offsets,
                (model.start, model.last_stable(), model.end),
                "log start, LSO, high watermark"
            );
            if next < model.start {
                return None;
            }
            if next
                >= if is_committed {
                    model.last_stable()
                } else {
                    model.end
                }
            {
                return Some(rows);
            }
            let aborted = data.aborted_transactions.into_iter().flatten();
            let mut committed = Committed::new(
                aborted
                    .map(|one| (one.producer_id, one.first_offset))
                    .collect(),
            );
            let Some(Records::Inline(mut bytes)) = data.records else {
                panic!("no records at {next}");
            };
            let asked = next;
            while let Some(batch) = check_stored(&bytes) {
                bytes = bytes.slice(batch.len() as usize..);
                next = batch.header().end_offset();
                if committed.shows(&batch) {
                    let records =
                        highwater_batches::Records::of(&batch, UNPACKED).expect("an intact batch");
                    let records = records
                        .map(|record| record.expect("an intact record"))
                        .filter(|record| record.offset >= asked);
                    rows.extend(
                        records.map(|record| {
                            (record.offset, (record.key.expect("a key"), record.value))
                        }),
                    );
                }
            }
            assert!(next > asked, "a consumer is stuck at {asked}");
        }
    }

    /// Reads from a random offset at both isolation levels, and the whole table, and compares that with the model.
    pub(super) async fn check(&mut self) {
        for is_committed in [false, true] {
            let from = self.model.start
                + (entropy::u64() % (self.model.end - self.model.start + 1) as u64) as i64;
            if let Some(rows) = self.read(from, is_committed).await {
                self.model.check(from, is_committed, &rows);
            }
        }
        // Compaction can remove a value and its tombstone between two fetches of one read, but not of every read.
        for _ in 0..5 {
            let start = self.model.start;
            if let Some(rows) = self.read(start, true).await {
                self.model.check(start, true, &rows);
                if self.model.start > start || self.model.resurrected(&rows).is_none() {
                    return;
                }
            }
        }
        panic!("a deleted key has a value");
    }
}
