//! Transactions under one transactional id, by one producer or by two that fence each other all day. Each writes records to some partitions of a
//! topic of their own and, perhaps, where a group is. A producer that is alone commits some of these offsets outside of its transactions, too. In the end all of it must be there or nothing; and nobody may ever have read anything else.
//! Meanwhile they read what others write under another id.

mod auditor;

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use highwater_core::invariant::history::{Value, Violation};
use highwater_core::invariant::transactions::{Fate, Ledger, Written, flows_forward, judge};
use highwater_core::records::build::Producer as Identity;
use highwater_core::wire::Str;
use highwater_core::{ErrorCode, Offset};
use highwater_io_sim::clock;

pub(crate) use auditor::Auditor;
use auditor::Reader;

use super::{Signal, batches};
use crate::client::Client;
use crate::client::transactions::Transactional;
use crate::library::draw;
use crate::plan::Plan;

/// Partitions of its topic.
const PARTITIONS: i32 = 3;

/// What a producer is told that may go on with its id only if it asks for it again.
pub(super) const OVER: [ErrorCode; 6] = [
    ErrorCode::ProducerFenced,
    ErrorCode::InvalidProducerEpoch,
    ErrorCode::InvalidTxnState,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::OutOfOrderSequenceNumber,
    ErrorCode::TransactionAbortable,
];

/// What it is told if it is to try again.
pub(super) const LATER: [ErrorCode; 10] = [
    ErrorCode::ConcurrentTransactions,
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::NotCoordinator,
    ErrorCode::UnknownTopicOrPartition,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::NotEnoughReplicas,
    ErrorCode::RequestTimedOut,
    ErrorCode::KafkaStorageError,
    ErrorCode::UnstableOffsetCommit,
];

/// What all know who have to do with one transactional id.
#[derive(Clone, Debug)]
pub(crate) struct Shared {
    /// The transactional id, the group, and the topic.
    name: Str,
    index: u64,
    ledger: Arc<Mutex<Ledger>>,
}

impl Shared {
    pub(crate) fn new(index: u64) -> Self {
        Self {
            name: Str::from(format!("ledger.{index}")),
            index,
            ledger: Arc::default(),
        }
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of transactions whose commit was acknowledged.
    pub(crate) fn committed(&self) -> u64 {
        let counts = |one: &&Written| one.fate == Fate::Committed && !one.records.is_empty();
        self.ledger().written.values().filter(counts).count() as u64
    }

    /// A transaction begins: its number.
    fn begin(&self) -> u64 {
        let mut ledger = self.ledger();
        let number = ledger.written.len() as u64;
        ledger.written.insert(number, Written::default());
        number
    }

    /// How many records a transaction has written to a partition.
    fn written(&self, number: u64, partition: i32) -> u64 {
        let ledger = self.ledger();
        let written = ledger.written.get(&number);
        let count = written.and_then(|written| written.records.get(&partition));
        count.copied().unwrap_or(0)
    }

    /// What was read of a partition so far, and up to where: whoever takes it out puts it back.
    fn take_read(&self, partition: i32) -> (Vec<(Offset, Value)>, Offset) {
        let read = self.ledger().read_before.remove(&partition);
        read.unwrap_or_default()
    }

    /// The last word: all is read, and the group is here.
    fn judge(&self, committed: Offset) -> (usize, Result<(), Violation>) {
        let mut ledger = self.ledger();
        ledger.committed = committed;
        (ledger.written.len(), judge(&ledger))
    }

    fn change(&self, number: u64, change: impl FnOnce(&mut Written)) {
        change(self.ledger().written.entry(number).or_default());
    }
}

/// Judges what lies between transactional ids, once each of them is judged.
pub(crate) fn judge_all(all: &[Shared]) -> Result<(), Violation> {
    let ledgers: Vec<Ledger> = all.iter().map(|one| one.ledger().clone()).collect();
    flows_forward(&ledgers)
}

/// Why a transaction goes no further.
#[derive(Debug)]
enum Stop {
    /// The connection broke, or nobody answered.
    Lost(io::Error),
    /// A broker said so.
    Refused(i16),
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Self {
        Self::Lost(error)
    }
}

fn granted<T>(told: Result<T, i16>) -> Result<T, Stop> {
    told.map_err(Stop::Refused)
}

/// A producer.
#[derive(Debug)]
pub(crate) struct Writer {
    client: Client,
    /// The same, as it asks the coordinator of its group.
    groups: Client,
    shared: Shared,
    /// Whose records it reads meanwhile, and where it is in each partition.
    others: (Shared, Reader, BTreeMap<i32, Offset>),
    /// Who it is, if it has the right to write.
    me: Option<Transactional>,
    leaders: Vec<Option<String>>,
    /// By partition: the next sequence number.
    sequences: BTreeMap<i32, i32>,
    modern: bool,
    /// Nobody else has this transactional id.
    alone: bool,
    timeout_ms: i32,
    batch_records: u64,
    record_bytes: u64,
    pause_ms: std::ops::Range<u64>,
}

impl Writer {
    /// Its clients are for writing, for its group, and for reading what `others` write.
    pub(crate) fn new(
        [client, groups, reading]: [Client; 3],
        shared: &Shared,
        others: &Shared,
        plan: &Plan,
    ) -> Self {
        let reader = Reader::new(reading, others);
        Self {
            client,
            groups,
            shared: shared.clone(),
            others: (others.clone(), reader, BTreeMap::new()),
            me: None,
            leaders: Vec::new(),
            sequences: BTreeMap::new(),
            modern: draw::percent(60),
            alone: plan.ledgers[shared.index as usize] == 1,
            timeout_ms: draw::pick(&[500, 3_000, 8_000]),
            batch_records: plan.batch_records,
            record_bytes: plan.record_bytes,
            pause_ms: plan.pause_ms.clone(),
        }
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        let name = &self.client.name;
        self.client.world.note(format_args!("{name} {what}"));
    }

    pub(crate) async fn run(mut self, finish: &Signal) {
        while !finish.is_told() {
            let pause = draw::ms(self.pause_ms.clone());
            clock::sleep(pause).await;
            match self.transaction().await {
                Ok(()) => self.client.world.got_on(),
                Err(stop) => self.stopped(&stop).await,
            }
        }
    }

    /// Whatever went wrong, it begins anew: nothing of what it was about to do may come late.
    async fn stopped(&mut self, stop: &Stop) {
        match stop {
            Stop::Lost(error) => self.note(format_args!("stops: {error}")),
            Stop::Refused(code) => {
                self.note(format_args!("stops: rejected with code {code}"));
                let known = OVER.iter().chain(&LATER).any(|one| one.code() == *code);
                if !known {
                    let what = format!("{}: rejected with code {code}", self.client.name);
                    self.client.world.violate("transaction-refused", what);
                }
            }
        }
        self.me = None;
        self.client.disconnect();
        clock::sleep(draw::ms(1..100)).await;
        let (name, mut found) = (self.shared.name.clone(), Vec::new());
        if let Ok(Some(topic)) = self.client.describe(&name).await {
            found = topic.leaders;
        }
        self.leaders = found;
        let _ = self.client.find_transactions(&name).await;
        let _ = self.groups.find_coordinator(&name).await;
    }

    /// One transaction, from the first record to its end.
    async fn transaction(&mut self) -> Result<(), Stop> {
        if self.leaders.len() != PARTITIONS as usize {
            return Err(io::Error::from(io::ErrorKind::NotFound).into());
        }
        let name = self.shared.name.clone();
        let me = match self.me.take() {
            Some(me) => me,
            None => {
                let me = granted(self.client.init(&name, self.timeout_ms).await?)?;
                self.note(format_args!("is {me:?}"));
                self.sequences.clear();
                Transactional {
                    id: name.clone(),
                    me,
                    modern: self.modern,
                }
            }
        };
        let number = self.shared.begin();
        for _ in 0..draw::within(1..4) {
            self.write(&me, number).await?;
            if draw::percent(30) {
                self.look(number).await;
            }
        }
        let mut stable = None;
        if draw::percent(50) {
            if !me.modern {
                granted(self.client.add_offsets(&me, &name).await?)?;
            }
            let place = (&name, &name);
            let committed = self.groups.commit_offset(&me, place, number as Offset);
            granted(committed.await?)?;
            self.shared.change(number, |written| written.offset = true);
            if self.alone && draw::percent(30) {
                self.overtake().await?;
            } else if draw::percent(60) {
                stable = self.groups.stable_offset(&name, &name).await?.ok();
            }
        }
        if draw::percent(10) {
            // It is gone, and nobody ends its transaction.
            self.note(format_args!("leaves {number}"));
            return Ok(());
        }
        let (commits, former) = (draw::percent(80), me.clone());
        self.end(me, number, commits).await?;
        if !commits && !former.modern && self.me.is_some() && draw::percent(60) {
            return self.write_late(&former, number).await;
        }
        // A transaction that commits was still open when its offset was fetched.
        if let Some(offset) = stable
            && self.shared.ledger().written[&number].fate == Fate::Committed
        {
            let what = format!(
                "{name} is stable at {offset} while transaction {number} has an offset pending"
            );
            self.client.world.violate("stable-offset", what);
        }
        Ok(())
    }

    /// Commits an offset outside of the transaction that is open. It counts whatever becomes of that, and stands against what was committed in it.
    async fn overtake(&mut self) -> Result<(), Stop> {
        let (name, number) = (self.shared.name.clone(), self.shared.begin());
        self.shared.change(number, |written| {
            (written.offset, written.fate) = (true, Fate::Unknown);
        });
        let committed = self.groups.commit_alone(&name, &name, number as Offset);
        granted(committed.await?)?;
        self.shared
            .change(number, |written| written.fate = Fate::Committed);
        Ok(())
    }

    /// Reads on in what others write: this transaction may depend on it.
    async fn look(&mut self, number: u64) {
        let (others, reader, places) = &mut self.others;
        let partition = draw::below(PARTITIONS as u64) as i32;
        let next = places.entry(partition).or_default();
        let mut read = Vec::new();
        if !reader.is_located() || reader.read(partition, &mut read, next).await.is_err() {
            reader.locate().await;
        }
        if let Some(latest) = read.iter().map(|(_, value)| value.producer).max() {
            self.shared.change(number, |written| {
                let saw = written.saw.entry(others.index as usize).or_default();
                *saw = latest.max(*saw);
            });
        }
    }

    /// Sends a batch of a transaction that has been aborted, as if the network had delayed it. Before KIP-890 its epoch is still valid.
    async fn write_late(&mut self, me: &Transactional, number: u64) -> Result<(), Stop> {
        // The next sequence number is unknown afterwards.
        self.me = None;
        let written = (0..PARTITIONS).find(|&partition| self.shared.written(number, partition) > 0);
        let partition = written.unwrap_or(0);
        let (leader, bytes, _) = self.next_batch(me, number, partition)?;
        clock::sleep(draw::ms(0..200)).await;
        let topic = self.shared.name.clone();
        let pending = self
            .client
            .send_batch(Some(me), (&topic, partition), &leader, bytes)
            .await?;
        let told = self.client.batch_acked(&leader, pending).await?;
        self.note(format_args!(
            "writes {number} late to {partition}: {told:?}"
        ));
        Ok(())
    }

    /// Returns a partition's leader, its next batch, and the number of records in it.
    fn next_batch(
        &mut self,
        me: &Transactional,
        number: u64,
        partition: i32,
    ) -> Result<(String, Bytes, u64), Stop> {
        let Some(leader) = self.leaders[partition as usize].clone() else {
            return Err(io::Error::from(io::ErrorKind::NotFound).into());
        };
        let count = draw::within(1..self.batch_records + 1);
        let first = self.shared.written(number, partition);
        let value = |at| Value {
            producer: number,
            number: at,
        };
        let values: Vec<Value> = (first..first + count).map(value).collect();
        let sequence = self.sequences.entry(partition).or_default();
        let by = Identity {
            sequence: *sequence,
            ..me.me
        };
        *sequence += count as i32;
        let bytes = batches::transactional(&values, self.record_bytes, by, clock::wall_ms());
        Ok((leader, bytes, count))
    }

    async fn write(&mut self, me: &Transactional, number: u64) -> Result<(), Stop> {
        let partition = draw::below(PARTITIONS as u64) as i32;
        let (leader, bytes, count) = self.next_batch(me, number, partition)?;
        let topic = self.shared.name.clone();
        let told = self.client.write(me, (&topic, partition), &leader, bytes);
        let told = told.await?;
        self.note(format_args!("writes {number} to {partition}: {told:?}"));
        granted(told)?;
        self.shared.change(number, |written| {
            *written.records.entry(partition).or_default() += count;
        });
        Ok(())
    }

    /// Ends a transaction, and asks again until it is known that it has ended.
    async fn end(&mut self, me: Transactional, number: u64, commit: bool) -> Result<(), Stop> {
        let mut lost = false;
        for _ in 0..draw::within(1..8) {
            if commit {
                // From now on nobody can be sure.
                self.shared
                    .change(number, |written| written.fate = Fate::Unknown);
            }
            let told = self.client.end_transaction(&me, commit).await;
            self.note(format_args!("ends {number}, {commit}: {told:?}"));
            match told {
                Ok(Ok(next)) => {
                    if commit {
                        self.shared
                            .change(number, |written| written.fate = Fate::Committed);
                    }
                    if me.modern {
                        self.sequences.clear();
                    }
                    // Of old, what was lost may still come, and be taken for the end of the next.
                    if me.modern || !lost {
                        self.me = Some(Transactional { me: next, ..me });
                    }
                    return Ok(());
                }
                Ok(Err(code)) if OVER.iter().any(|one| one.code() == code) => {
                    if !lost {
                        // Somebody else has ended it, or nobody.
                        self.shared
                            .change(number, |written| written.fate = Fate::Abandoned);
                    }
                    return Err(Stop::Refused(code));
                }
                // It may have been decided all the same.
                Ok(Err(_)) | Err(_) => lost = true,
            }
            clock::sleep(draw::ms(1..100)).await;
            let id = self.shared.name.clone();
            let _ = self.client.find_transactions(&id).await;
        }
        Err(io::Error::from(io::ErrorKind::TimedOut).into())
    }
}
