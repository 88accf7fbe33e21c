//! The application that moves, or is backed up. It writes one output for each input, in the transaction that commits the input's offset.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use highwater_client::mirror::Result;
use highwater_client::{Client, Compression, Config, Header, Producer, Record, When, Whom};
use highwater_core::Offset;
use highwater_core::wire::generated::DeleteRecordsRequest;
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_io_sim::clock;

use super::{COPY, GROUP, INPUT, OUTPUT, SOURCE, STATE, persist};
use crate::library::{draw, timeline};
use crate::world::World;

const PROCESSOR: &str = "mirror-processor";
const STATE_WRITER: &str = "mirror-state-writer";
const TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(crate) struct Written {
    /// The acknowledged records, by topic and offset.
    pub(crate) records: BTreeMap<(&'static str, Offset), Record>,
    /// The attempts that may have been committed. Each record names its attempt in a header.
    pub(crate) committed: BTreeSet<Bytes>,
    /// The highest log start that was requested.
    pub(crate) starts: BTreeMap<&'static str, Offset>,
    /// The attempts whose commit was acknowledged.
    pub(crate) confirmed: BTreeSet<Bytes>,
    /// The last group offset that the processor has read.
    pub(crate) group_offset: Offset,
    /// All input below this offset has output whose commit was acknowledged.
    pub(crate) processed: Offset,
    /// The highest log start of the input that was requested while earlier records may have had no output.
    pub(crate) skipped: Offset,
}

#[derive(Clone, Default)]
pub(crate) struct History(Arc<Mutex<Written>>);

impl History {
    pub(crate) fn get(&self) -> MutexGuard<'_, Written> {
        self.0.lock().expect("a panic ends the seed")
    }
}

pub(crate) struct Application {
    world: World,
    client: Client,
    /// Precedes the transactional IDs.
    prefix: &'static str,
    pub(crate) history: History,
    pub(crate) is_compacted: bool,
    attempts: u64,
    /// The open transaction in the state topic, and its attempt.
    open: Option<(Producer, Bytes)>,
}

fn record(attempt: &Bytes, key: impl ToString, has_value: bool) -> Record {
    Record {
        offset: 0,
        // Early enough for every broker's clock.
        timestamp: clock::wall_ms() - 3_600_000,
        key: Some(key.to_string().into()),
        value: has_value.then(|| attempt.clone()),
        headers: vec![Header {
            name: attempt.clone(),
            value: None,
        }],
    }
}

impl Application {
    pub(crate) fn new(
        world: &World,
        config: &Config,
        prefix: &'static str,
        is_compacted: bool,
    ) -> Self {
        let client = config.client().expect("the nodes' addresses are valid");
        Self {
            world: world.clone(),
            client,
            prefix,
            history: History::default(),
            is_compacted,
            attempts: 0,
            open: None,
        }
    }

    async fn begin(&mut self, id: &str) -> Result<Producer> {
        let id = format!("{}{id}", self.prefix);
        Ok(self.client.transactional_producer(&id, TIMEOUT).await?)
    }

    fn attempt(&mut self) -> Bytes {
        self.attempts += 1;
        format!("attempt {}", self.attempts).into()
    }

    /// A forced promotion gives the offsets that were not copied to other records.
    pub(super) fn forget_writes(&self) {
        self.history.get().records.clear();
    }

    async fn write(
        &mut self,
        producer: &mut Producer,
        (side, topic): (&str, &'static str),
        records: &[Record],
    ) -> Result<()> {
        // The comparison of compacted replicas does not decompress.
        let codec = if topic != STATE && draw::percent(30) {
            Compression::Snappy
        } else {
            Compression::None
        };
        if let Some(first) = self
            .client
            .produce(producer, (&format!("{side}{topic}"), 0), records, codec)
            .await?
        {
            let placed = (first..).zip(records).map(|(offset, record)| {
                (
                    (topic, offset),
                    Record {
                        offset,
                        ..record.clone()
                    },
                )
            });
            self.history.get().records.extend(placed);
        }
        Ok(())
    }

    async fn end(&mut self, mut producer: Producer, attempt: Bytes) -> Result<()> {
        let commits = draw::percent(75);
        self.history
            .get()
            .committed
            .extend(commits.then(|| attempt.clone()));
        self.client.end_transaction(&mut producer, commits).await?;
        self.history
            .get()
            .confirmed
            .extend(commits.then_some(attempt));
        Ok(())
    }

    async fn end_of(&mut self, side: &str, topic: &str) -> Result<Offset> {
        Ok(self
            .client
            .offsets(&format!("{side}{topic}"), &[0], When::End)
            .await?[&0])
    }

    pub(crate) async fn run(&mut self, side: &'static str, steps: usize) {
        let mut feeder = persist!(self.client.producer().await?);
        for _ in 0..steps {
            let attempt = self.attempt();
            self.history.get().committed.insert(attempt.clone());
            let records = vec![record(&attempt, "input", true); draw::within(1..4) as usize];
            persist!(self.write(&mut feeder, (side, INPUT), &records).await?);
            self.history.get().confirmed.insert(attempt);
            let results = (
                Box::pin(self.process(side)).await,
                Box::pin(self.write_state(side)).await,
            );
            timeline::note(format_args!(
                "a step of the moving application: {results:?}"
            ));
            if draw::percent(15) {
                self.trim(
                    side,
                    if self.is_compacted {
                        INPUT
                    } else {
                        draw::pick(&[INPUT, STATE, STATE])
                    },
                )
                .await;
            }
            self.world.got_on();
            clock::sleep(draw::ms(1..200)).await;
        }
    }

    /// Processes some input. Returns true if there was none left.
    async fn process(&mut self, side: &str) -> Result<bool> {
        // A new epoch for each transaction, so that no delayed request can end the next one.
        let mut producer = self.begin(PROCESSOR).await?;
        let (group, input, attempt) = (
            format!("{side}{GROUP}"),
            format!("{side}{INPUT}"),
            self.attempt(),
        );
        let committed = self
            .client
            .stable_offsets(&group, &[(input.clone(), vec![0])].into())
            .await?;
        let from = committed
            .get(&input)
            .and_then(|offsets| offsets.get(&0))
            .copied()
            .unwrap_or(0);
        self.history.get().group_offset = from;
        let end = self.end_of(side, INPUT).await?;
        if from >= end {
            return Ok(true);
        }
        let records = Vec::from_iter((from..end).map(|offset| record(&attempt, offset, true)));
        for records in records.chunks(records.len().div_ceil(3)) {
            self.write(&mut producer, (side, OUTPUT), records).await?;
        }
        self.client
            .commit_in_transaction(
                &mut producer,
                (&group, "".into(), -1),
                &[(input, [(0, end)].into())].into(),
            )
            .await?;
        self.end(producer, attempt.clone()).await?;
        let mut history = self.history.get();
        if history.confirmed.contains(&attempt) {
            history.processed = end;
        }
        Ok(false)
    }

    /// Writes to the state topic, and perhaps ends the transaction.
    async fn write_state(&mut self, side: &str) -> Result<()> {
        let (mut producer, attempt) = match self.open.take() {
            Some(open) => open,
            None => (self.begin(STATE_WRITER).await?, self.attempt()),
        };
        let records = Vec::from_iter(
            (0..draw::within(1..4)).map(|_| record(&attempt, draw::skewed(7), draw::percent(70))),
        );
        self.write(&mut producer, (side, STATE), &records).await?;
        if draw::percent(60) {
            return self.end(producer, attempt).await;
        }
        self.open = Some((producer, attempt));
        Ok(())
    }

    /// Leaves a transaction open in the source.
    pub(super) async fn open_transaction(&mut self) {
        while self.open.is_none() {
            persist!(self.write_state(SOURCE).await?);
        }
    }

    async fn trim(&mut self, side: &str, topic: &'static str) {
        let offset = (persist!(self.end_of(side, topic).await?) - draw::below(4) as Offset).max(0);
        self.history
            .get()
            .starts
            .entry(topic)
            .and_modify(|start| *start = offset.max(*start))
            .or_insert(offset);
        {
            let mut history = self.history.get();
            if topic == INPUT && offset > history.processed {
                history.skipped = history.skipped.max(offset);
            }
        }
        self.world.on_delete_records(topic, offset);
        let name = format!("{side}{topic}");
        let partitions = vec![DeleteRecordsPartition {
            partition_index: 0,
            offset,
        }];
        let request = DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic {
                name: name.as_str().into(),
                partitions,
            }],
            timeout_ms: 400,
        };
        persist!(
            self.client
                .ask(Whom::Leader(&name, 0), &name, &request, |response| (
                    response.topics[0].partitions[0].error_code,
                    None
                ))
                .await?
        );
    }

    /// Tries a transaction on a mirror. If its record or its marker took an offset, the mirror would differ from its source.
    pub(super) async fn intrude(&mut self) {
        let mut producer = persist!(self.begin(PROCESSOR).await?);
        let records = [record(&self.attempt(), "intruder", true)];
        if self
            .write(&mut producer, (COPY, OUTPUT), &records)
            .await
            .is_ok()
        {
            self.world.violate(
                "mirror-read-only",
                "a mirror has accepted a Produce".to_owned(),
            );
        }
    }

    /// Aborts the open transactions, and waits for their markers.
    pub(crate) async fn settle(&mut self) {
        self.open = None;
        for id in [PROCESSOR, STATE_WRITER] {
            persist!(self.begin(id).await?);
        }
    }

    pub(super) async fn drain(&mut self, side: &str) {
        while !persist!(self.process(side).await?) {}
        persist!(self.write_state(side).await?);
        self.settle().await;
        self.world.got_on();
    }
}
