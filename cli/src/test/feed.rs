//! Writes the input, at a rate that the program can keep up with.

use std::cell::{Ref, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_client::{Client, Producer, partition_of};
use highwater_core::Offset;
use highwater_core::records::Compression;
use highwater_io_real::clock;

use super::Options;
use super::gateway::Gateway;
use super::input::Input;
use super::judge::Stop;
use super::options::FaultKind;

const TICK: Duration = Duration::from_millis(50);

const TICKS_PER_SECOND: u64 = 20;

/// The program may be behind by as many records as it has processed in this many ticks, so that a slow program can still finish.
/// That is longer than the default `auto.commit.interval.ms`.
const WINDOW_TICKS: usize = 11 * TICKS_PER_SECOND as usize;
const MIN_LAG_LIMIT: usize = 24;

/// Beyond that lag, a program gets a record in this many ticks. Its lag may be only in some of the partitions.
const TRICKLE_TICKS: u64 = 2 * TICKS_PER_SECOND;

/// Under pressure a program gets this many records in each tick, up to this many times the usual lag.
const PRESSURE_RATE: u64 = 5;
const PRESSURE_LAG: usize = 3;

/// The records that keep the program busy when a fault strikes.
const BURST: u64 = 12;

/// A limited input is divided among this many faults.
const EXPECTED_FAULTS: u64 = 30;

/// One aborted transaction follows this many records.
const ABORT_INTERVAL: usize = 25;

/// An input record that is committed, or about to be.
#[derive(Debug)]
pub(super) struct Fed {
    pub(super) id: Bytes,
    pub(super) partition: i32,
    /// Its offset is -1 until the broker has acknowledged it.
    pub(super) record: Record,
}

#[derive(Debug)]
pub(super) struct State {
    input: Input,
    pub(super) records: Vec<Fed>,
    /// The IDs in aborted transactions that no committed record has.
    pub(super) aborted: BTreeSet<Bytes>,
    is_flowing: bool,
    has_pressure: bool,
    /// The number of processed records at each of the last ticks.
    processed: VecDeque<usize>,
    is_behind: bool,
    /// Records to write at once, whatever the lag.
    requested: u64,
    is_writing: bool,
}

#[derive(Debug)]
pub(super) struct Feed {
    topic: Option<(String, i32)>,
    has_aborts: bool,
    seed: u64,
    burst: u64,
    state: RefCell<State>,
}

impl Feed {
    pub(super) fn new(options: &Options, mut input: Input, seed: u64) -> Self {
        let mut records = Vec::new();
        // A program that only produces gets the file itself, and must write its records.
        while options.reads.is_none()
            && options.input.is_some()
            && let Some(Ok((id, record, _))) = input.next(false)
        {
            records.push(Fed {
                id,
                partition: -1,
                record,
            });
        }
        Self {
            topic: options.reads.clone(),
            has_aborts: options.has_fault(FaultKind::AbortedInput),
            seed,
            burst: input
                .remaining()
                .map_or(BURST, |count| (count / EXPECTED_FAULTS).max(1)),
            state: RefCell::new(State {
                input,
                records,
                aborted: BTreeSet::new(),
                is_flowing: false,
                has_pressure: false,
                processed: VecDeque::new(),
                is_behind: false,
                requested: 0,
                is_writing: false,
            }),
        }
    }

    pub(super) fn state(&self) -> Ref<'_, State> {
        self.state.borrow()
    }

    pub(super) fn count(&self) -> usize {
        self.state().records.len()
    }

    /// Starts or stops the steady flow of records.
    pub(super) fn set_flowing(&self, is_flowing: bool) {
        self.state.borrow_mut().is_flowing = is_flowing;
    }

    /// Keeps a program busy that would otherwise be idle most of the time, and so have nothing in progress at a periodic commit.
    pub(super) fn set_pressure(&self, has_pressure: bool) {
        self.state.borrow_mut().has_pressure = has_pressure;
    }

    /// Returns true if a burst puts several records into a partition at once.
    pub(super) fn can_burst(&self) -> bool {
        !self.state().is_behind
            && self
                .topic
                .as_ref()
                .is_some_and(|(_, partitions)| self.burst > *partitions as u64)
    }

    pub(super) fn burst(&self) {
        let mut state = self.state.borrow_mut();
        state.requested += if state.is_behind {
            self.burst.div_ceil(4)
        } else {
            self.burst
        };
    }

    /// Writes all that is left of a limited input.
    pub(super) fn flush(&self) {
        let mut state = self.state.borrow_mut();
        state.requested = state.input.remaining().unwrap_or(0);
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.topic.is_some() && self.state().input.remaining() == Some(0)
    }

    /// Returns the offset after the last input record of each partition, or `None` while records are being written.
    pub(super) fn ends(&self) -> Option<BTreeMap<i32, Offset>> {
        let state = self.state();
        let is_idle = self.topic.is_none() || (!state.is_writing && state.requested == 0);
        is_idle.then(|| {
            state
                .records
                .iter()
                .map(|fed| (fed.partition, fed.record.offset + 1))
                .collect()
        })
    }

    /// Runs until the input cannot be written.
    pub(super) async fn run(&self, mut client: Client, gateway: &Gateway) -> Stop {
        let Some(topic) = &self.topic else {
            return std::future::pending().await;
        };
        let Err(why) = self.write_all(&mut client, topic, gateway).await;
        Stop::Unknown(format!("cannot write the input: {why}"))
    }

    async fn write_all(
        &self,
        client: &mut Client,
        topic: &(String, i32),
        gateway: &Gateway,
    ) -> Result<Infallible, String> {
        let mut producer = client.producer().await.map_err(|error| error.to_string())?;
        // The first comes early, so that a short test has one too.
        let mut next_abort = 3 + self.seed as usize % 5;
        for tick in 0.. {
            clock::sleep(TICK).await;
            let count = self.due(tick, gateway.processed(&topic.0));
            self.state.borrow_mut().is_writing = true;
            if count > 0 && self.has_aborts && self.count() >= next_abort {
                next_abort = self.count() + ABORT_INTERVAL;
                self.abort_one(client, topic, gateway).await?;
            }
            self.write(client, &mut producer, topic, count, gateway)
                .await?;
            self.state.borrow_mut().is_writing = false;
        }
        unreachable!("the ticks do not end")
    }

    /// Returns the number of records to write now.
    fn due(&self, tick: u64, processed: usize) -> u64 {
        let mut state = self.state.borrow_mut();
        let lag = state.records.len().saturating_sub(processed);
        state.processed.push_front(processed);
        state.processed.truncate(WINDOW_TICKS);
        let limit = processed
            .saturating_sub(state.processed.back().copied().unwrap_or(0))
            .max(MIN_LAG_LIMIT);
        state.is_behind = lag > limit;
        let steady = match state.input.remaining() {
            _ if !state.is_flowing => 0,
            None if state.has_pressure && lag < PRESSURE_LAG * limit => PRESSURE_RATE,
            None if !state.is_behind => 1,
            // A limited input is saved for the faults. These few records keep the program from waiting for one.
            _ => tick.is_multiple_of(TRICKLE_TICKS).into(),
        };
        let requested = state.requested.min(500);
        state.requested -= requested;
        requested + steady
    }

    /// Takes a record from the input, and chooses its partition.
    fn take(&self, partitions: i32, is_aborted: bool) -> Option<Result<Fed, String>> {
        Some(
            self.state
                .borrow_mut()
                .input
                .next(is_aborted)?
                .map(|(id, record, partition)| {
                    let by_key = || {
                        partition_of(record.key.as_ref().unwrap_or(&id), partitions as usize) as i32
                    };
                    Fed {
                        partition: partition.unwrap_or_else(by_key),
                        id,
                        record: Record {
                            offset: -1,
                            ..record
                        },
                    }
                }),
        )
    }

    async fn write(
        &self,
        client: &mut Client,
        producer: &mut Producer,
        (topic, partitions): &(String, i32),
        count: u64,
        gateway: &Gateway,
    ) -> Result<(), String> {
        let mut batches: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
        // They are listed before they are written, because their output can come before their acknowledgement.
        for fed in (0..count).map_while(|_| self.take(*partitions, false)) {
            let (fed, mut state) = (fed?, self.state.borrow_mut());
            batches
                .entry(fed.partition)
                .or_default()
                .push(state.records.len());
            state.aborted.remove(&fed.id);
            gateway.note_input(&fed.id, &format!("produced to {topic}-{}", fed.partition));
            state.records.push(fed);
        }
        for (partition, indexes) in batches {
            // Few enough to fit into a batch, unless the records are very large.
            let size = |index: &usize| {
                self.state().records[*index]
                    .record
                    .value
                    .as_ref()
                    .map_or(0, Bytes::len)
            };
            let per_batch =
                ((256 << 10) / indexes.iter().map(size).max().unwrap_or(0).max(1)).max(1);
            for indexes in indexes.chunks(per_batch) {
                let records = Vec::from_iter(
                    indexes
                        .iter()
                        .map(|index| self.state().records[*index].record.clone()),
                );
                let first = client
                    .produce(producer, (topic, partition), &records, Compression::None)
                    .await;
                let first = first
                    .map_err(|error| error.to_string())?
                    .ok_or("the broker did not report an offset")?;
                (first..).zip(indexes).for_each(|(offset, index)| {
                    self.state.borrow_mut().records[*index].record.offset = offset
                });
            }
        }
        Ok(())
    }

    async fn abort_one(
        &self,
        client: &mut Client,
        (topic, partitions): &(String, i32),
        gateway: &Gateway,
    ) -> Result<(), String> {
        let Some(Fed {
            id,
            partition,
            record,
        }) = self.take(*partitions, true).transpose()?
        else {
            return Ok(());
        };
        gateway.note_input(
            &id,
            &format!("produced to {topic}-{partition} in a transaction that is then aborted"),
        );
        self.state.borrow_mut().aborted.insert(id);
        let aborted = async {
            let mut producer = client
                .transactional_producer("highwater-test-input", Duration::from_secs(600))
                .await?;
            client
                .produce(
                    &mut producer,
                    (topic, partition),
                    &[record],
                    Compression::None,
                )
                .await?;
            client.end_transaction(&mut producer, false).await
        };
        aborted.await.map_err(|error| error.to_string())
    }
}
