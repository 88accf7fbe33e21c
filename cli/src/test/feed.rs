//! Writes the input, at a rate that the program can keep up with.

mod write;

use std::cell::{Ref, RefCell};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_client::partition_of;
use highwater_core::Offset;
use highwater_testkit::Partition;

use super::Options;
use super::codec::Codec;
use super::input::{Input, Item};
use super::options::{FaultKind, Guarantee, Topic};
use crate::out::Failure;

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

/// The other inputs of a join follow the first by this many ticks, so that a fault finds records that wait for their partners.
const JOIN_DELAY_TICKS: u64 = TICKS_PER_SECOND / 2;

/// An input record that is committed, or about to be.
#[derive(Clone, Debug)]
pub(super) struct Fed {
    pub(super) id: Bytes,
    /// It has no topic name for a record of `--load`, or of a program that only produces.
    pub(super) partition: Partition,
    /// Its offset is -1 until the broker has acknowledged it.
    pub(super) record: Record,
}

impl Fed {
    fn new((topic, partitions): &Topic, (id, record, partition): Item) -> Self {
        let by_key =
            || partition_of(record.key.as_ref().unwrap_or(&id), *partitions as usize) as i32;
        Self {
            partition: (topic.clone(), partition.unwrap_or_else(by_key)),
            id,
            record: Record {
                offset: -1,
                ..record
            },
        }
    }

    fn without_topic(id: Bytes, record: Record) -> Self {
        Self {
            id,
            partition: (String::new(), -1),
            record,
        }
    }

    /// Returns the position after this record, in the form of [`Feed::ends`].
    pub(super) fn end(&self) -> BTreeMap<Partition, Offset> {
        [(self.partition.clone(), self.record.offset + 1)].into()
    }

    pub(super) fn topic(&self) -> &str {
        &self.partition.0
    }
}

#[derive(Default)]
pub(super) struct State {
    /// By topic.
    inputs: BTreeMap<String, Input>,
    pub(super) records: Vec<Fed>,
    /// The records of the lookup tables.
    pub(super) tables: Vec<Fed>,
    pub(super) malformed: Vec<Fed>,
    /// The IDs in aborted transactions that no committed record has.
    pub(super) aborted: BTreeSet<Bytes>,
    pub(super) aborts: usize,
    may_abort: bool,
    is_flowing: bool,
    has_pressure: bool,
    /// The number of processed records at each of the last ticks.
    processed: VecDeque<usize>,
    is_behind: bool,
    /// About how many records the program collects before it acts, or 0.
    batch_size: u64,
    /// Records to write at once, whatever the lag.
    requested: u64,
    is_writing: bool,
}

impl State {
    /// Returns the number of records that are left in the longest input, or `None` if there is no end.
    fn remaining(&self) -> Option<u64> {
        self.inputs
            .values()
            .try_fold(0, |most, input| Some(input.remaining()?.max(most)))
    }

    fn largest_rest(&self) -> u64 {
        self.inputs
            .values()
            .filter_map(Input::remaining)
            .max()
            .unwrap_or(0)
    }
}

pub(super) struct Feed<'a> {
    options: &'a Options,
    seed: u64,
    burst: u64,
    state: RefCell<State>,
}

impl<'a> Feed<'a> {
    pub(super) fn new(
        options: &'a Options,
        codec: &Arc<Codec>,
        seed: u64,
    ) -> Result<Self, Failure> {
        let mut state = State::default();
        let all = |mut input: Input| std::iter::from_fn(move || input.next(false)?.ok());
        // A program that only produces gets the file itself, and must write its records.
        if options.is_source() && options.input.is_some() {
            state.records.extend(
                all(Input::open(options, None, codec)?)
                    .map(|(id, record, _)| Fed::without_topic(id, record)),
            );
        }
        for topic in &options.reads {
            let input = Input::open(options, Some(topic), codec)?;
            if options.is_lookup(&topic.0) {
                state
                    .tables
                    .extend(all(input).map(|item| Fed::new(topic, item)));
            } else {
                state.inputs.insert(topic.0.clone(), input);
            }
        }
        Ok(Self {
            options,
            seed,
            burst: state
                .remaining()
                .map_or(BURST, |count| (count / EXPECTED_FAULTS).max(1)),
            state: RefCell::new(state),
        })
    }

    /// Adds an ID that the program has accepted from the load command.
    pub(super) fn accept(&self, id: Bytes) {
        let record = Record {
            key: Some(id.clone()),
            offset: self.count() as i64,
            timestamp: crate::time::now(),
            ..Record::default()
        };
        self.state
            .borrow_mut()
            .records
            .push(Fed::without_topic(id, record));
    }

    /// Adds aborted transactions to the input from now on, unless they could cause a violation that the user has not asked for.
    pub(super) fn begin_aborts(&self) {
        let (options, mut state) = (self.options, self.state.borrow_mut());
        // An aborted record of a limited input comes again, and so would look like a duplicate.
        let is_harmless = options.check.is_none()
            && (options.expect == Guarantee::AtLeastOnce || state.largest_rest() == 0);
        state.may_abort = options.has_fault(FaultKind::AbortedInput)
            && (is_harmless || options.forbids_aborted());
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

    /// Makes each burst fill a batch of this size, unless the input is limited.
    pub(super) fn set_batch_size(&self, size: u64) {
        let mut state = self.state.borrow_mut();
        if state.remaining().is_none() {
            (state.batch_size, state.is_behind) = (size, false);
        }
    }

    /// Returns true if a burst puts several records into a partition at once.
    pub(super) fn can_burst(&self) -> bool {
        !self.state().is_behind
            && self
                .options
                .inputs()
                .any(|(_, partitions)| self.burst > *partitions as u64)
    }

    pub(super) fn burst(&self) {
        let mut state = self.state.borrow_mut();
        state.requested += if state.is_behind {
            self.burst.div_ceil(4)
        } else {
            self.burst.max(state.batch_size)
        };
    }

    /// Writes all that is left of a limited input.
    pub(super) fn flush(&self) {
        let mut state = self.state.borrow_mut();
        state.requested = state.largest_rest();
    }

    pub(super) fn is_exhausted(&self) -> bool {
        !self.options.reads.is_empty() && self.state().remaining() == Some(0)
    }

    /// Returns the offset after the last input record of each partition, or `None` while records are being written.
    pub(super) fn ends(&self) -> Option<BTreeMap<Partition, Offset>> {
        let state = self.state();
        let is_idle = !state.is_writing && state.requested == 0;
        is_idle.then(|| {
            state
                .records
                .iter()
                .filter(|fed| !fed.topic().is_empty())
                .map(|fed| (fed.partition.clone(), fed.record.offset + 1))
                .collect()
        })
    }

    /// Returns the number of records to write to each input now.
    fn due(&self, tick: u64, processed: usize) -> u64 {
        let mut state = self.state.borrow_mut();
        let lag = state
            .records
            .iter()
            .filter(|fed| !fed.topic().is_empty())
            .count()
            .saturating_sub(processed);
        state.processed.push_front(processed);
        state.processed.truncate(WINDOW_TICKS);
        let limit = processed
            .saturating_sub(state.processed.back().copied().unwrap_or(0))
            .max(MIN_LAG_LIMIT.max(2 * state.batch_size as usize) * state.inputs.len());
        state.is_behind = lag > limit;
        let steady = match state.remaining() {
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
}
