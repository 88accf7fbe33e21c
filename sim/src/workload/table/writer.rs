//! A producer of a keyed topic. Like a real client it pipelines batches, times out, retries on a new connection and
//! continues its transaction. It speaks either version of the transaction protocol, or is only idempotent.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use highwater_core::ErrorCode;
use highwater_core::invariant::history::Value;
use highwater_core::invariant::transactions::Fate;
use highwater_core::records::build::Producer as Identity;
use highwater_core::wire::Str;
use highwater_io_sim::clock;

use super::find_leader;
use crate::client::Client;
use crate::client::transactions::{NOT_IN_TRANSACTION, RETRIABLE, Transactional};
use crate::events::{self, Kind};
use crate::library::draw;
use crate::plan::Feature;
use crate::topic::Row;
use crate::workload::Signal;

/// Batches in flight: as many as a broker can recognise as duplicates.
const MAX_IN_FLIGHT: u64 = 5;

/// The producer must call InitProducerId again, which aborts its transaction.
struct MustInit;

#[derive(Debug)]
pub(crate) struct Writer {
    client: Client,
    /// The partition that it writes to now.
    partition: i32,
    /// The next sequence number in each partition.
    sequences: BTreeMap<i32, i32>,
    is_quiet: bool,
    /// `None` for a producer that is only idempotent.
    transactional_id: Option<Str>,
    is_modern: bool,
    leader: Option<String>,
    /// Whether a batch of the current transaction was sent twice.
    has_retried: bool,
}

impl Writer {
    pub(crate) fn new(client: Client) -> Self {
        let is_quiet = client.topic.is_quiet;
        let is_transactional =
            (is_quiet || draw::percent(80)) && client.topic.has(Feature::Transactional);
        Self {
            transactional_id: is_transactional.then(|| client.name.as_str().into()),
            client,
            partition: 0,
            sequences: BTreeMap::new(),
            is_quiet,
            is_modern: draw::percent(50),
            leader: None,
            has_retried: false,
        }
    }

    pub(crate) async fn run(mut self, finish: Signal) {
        while self.goes_on(&finish) {
            let mut me = self.init().await;
            while self.goes_on(&finish) && self.transaction(&mut me).await.is_ok() {
                self.client.world.got_on();
                clock::sleep(draw::ms(0..400)).await;
            }
            if self.transactional_id.is_some() && (self.is_quiet || draw::percent(30)) {
                // The id is never used again, so no later marker can hide a transaction that a replica keeps open.
                self.init().await;
                self.transactional_id = Some(format!("table.{}", draw::below(u64::MAX)).into());
                clock::sleep(draw::ms(0..if self.is_quiet { 3_000 } else { 500 })).await;
            }
        }
    }

    /// A quiet partition stays as the faults left it. Further trimming would make its replicas start afresh.
    fn goes_on(&self, finish: &Signal) -> bool {
        let must_stay_quiet = self.is_quiet && self.client.world.is_eased();
        !finish.is_told() && !must_stay_quiet
    }

    async fn init(&mut self) -> Identity {
        self.sequences.clear();
        loop {
            self.relocate().await;
            if let Some(id) = &self.transactional_id {
                if let Ok(Ok(me)) = self.client.init(id, draw::pick(&[3_000, 8_000])).await {
                    return me;
                }
            } else if let Ok(Some((id, epoch))) = self.client.init_producer_id().await {
                return Identity {
                    id,
                    epoch,
                    sequence: 0,
                };
            }
        }
    }

    async fn find_leader(&mut self) {
        self.leader = find_leader(&mut self.client, self.partition).await;
    }

    fn is_leader_deposed(&self) -> bool {
        let partition = format!("{}-{}", self.client.topic.name, self.partition);
        (self.leader.as_ref()).is_some_and(|it| !self.client.world.is_latest_leader(it, &partition))
    }

    async fn relocate(&mut self) {
        self.find_leader().await;
        if let Some(id) = &self.transactional_id {
            let _ = self.client.find_transactions(id).await;
        }
    }

    /// Writes some batches and ends the transaction. `me` is left as the identity of the next batch.
    async fn transaction(&mut self, me: &mut Identity) -> Result<(), MustInit> {
        let by = self.transactional_id.clone().map(|id| Transactional {
            id,
            me: *me,
            modern: self.is_modern,
        });
        let number = self.client.topic.contents().fates.len();
        let fate = if by.is_some() {
            Fate::Abandoned
        } else {
            Fate::Committed
        };
        self.client.topic.contents().fates.push(fate);
        self.has_retried = false;
        let most = if self.is_quiet { 1 } else { MAX_IN_FLIGHT };
        for _ in 0..draw::within(1..if self.is_quiet { 12 } else { 3 }) {
            let partition = self.client.topic.draw_partition();
            if std::mem::replace(&mut self.partition, partition) != partition {
                self.find_leader().await;
            }
            let mut unacked = (0..=draw::below(most))
                .map(|_| self.draw_batch(*me, number))
                .collect();
            // An idempotent producer never gives up: it could not tell what became of its batches.
            let mut attempts = if by.is_some() {
                1 + draw::below(most * 3 - 2)
            } else {
                u64::MAX
            };
            while !self.send(by.as_ref(), number, &mut unacked).await? {
                attempts -= 1;
                if attempts == 0 {
                    return Err(MustInit);
                }
                self.relocate().await;
            }
        }
        match by {
            Some(by) => self.end(&by, number, me).await,
            None => Ok(()),
        }
    }

    fn draw_batch(&mut self, me: Identity, transaction: usize) -> (Vec<Value>, Bytes) {
        let first = self.client.topic.contents().sent_count();
        let rows = Vec::from_iter(
            (first..=first + draw::below(if self.is_quiet { 1 } else { 3 })).map(|number| {
                let row = Row::draw(
                    Value {
                        producer: transaction as u64,
                        number,
                    },
                    8,
                );
                Row {
                    len: row.len.filter(|_| draw::percent(70)),
                    ..row
                }
            }),
        );
        let sequence = self.sequences.entry(self.partition).or_default();
        let by = Identity {
            sequence: *sequence,
            ..me
        };
        *sequence += rows.len() as i32;
        let batch = self.client.batch(
            self.partition,
            &rows,
            by,
            self.transactional_id.as_ref().map(|_| transaction),
        );
        (rows.iter().map(|row| row.id).collect(), batch)
    }

    /// Sends all unacknowledged batches at once. Returns true if all of them are acknowledged now.
    async fn send(
        &mut self,
        by: Option<&Transactional>,
        number: usize,
        unacked: &mut VecDeque<(Vec<Value>, Bytes)>,
    ) -> Result<bool, MustInit> {
        let (name, partition) = (self.client.topic.name.clone(), self.partition);
        let Some(leader) = self.leader.clone() else {
            return Ok(false);
        };
        if let Some(by) = by {
            match self.client.add_partition(by, (&name, partition)).await {
                Ok(Ok(())) => {}
                failed => {
                    return self
                        .may_retry(failed.ok().and_then(Result::err))
                        .map(|()| false);
                }
            }
        }
        let mut in_flight = Vec::new();
        for (_, batch) in &*unacked {
            match self
                .client
                .send_batch(by, (&name, partition), &leader, batch.clone())
                .await
            {
                Ok(pending) => in_flight.push(pending),
                Err(_) => return Ok(false),
            }
        }
        if by.is_some() && in_flight.len() > 1 {
            events::cover(Kind::TxnBatchesPipelined);
        }
        for pending in in_flight {
            let acked = self.client.batch_acked(&leader, pending).await;
            self.note(format_args!(
                "writes {:?} to partition {partition} in {number}: {acked:?}",
                unacked[0].0
            ));
            let Ok(Ok(base)) = acked else {
                // The later batches may still be appended. Their retries are duplicates then.
                self.has_retried = true;
                return self
                    .may_retry(acked.ok().and_then(Result::err))
                    .map(|()| false);
            };
            let (rows, _) = unacked.pop_front().expect("it was in flight");
            self.client.on_ack(partition, base, &rows);
        }
        Ok(true)
    }

    /// Classifies an error code, or a lost connection.
    fn may_retry(&self, code: Option<i16>) -> Result<(), MustInit> {
        let Some(code) = code.filter(|code| !RETRIABLE.iter().any(|later| later.code() == *code))
        else {
            return Ok(());
        };
        if self.client.world.is_revocation(code) {
            return Ok(());
        }
        let is_out_of_order = code == ErrorCode::OutOfOrderSequenceNumber.code();
        if is_out_of_order && self.is_leader_deposed() {
            // An isolated leader lacks what its successor has acknowledged. A real gap shows again when the successor gets the retry.
            self.note(format_args!(
                "retries, because {:?} is deposed",
                self.leader
            ));
            return Ok(());
        }
        // Every batch before this one is acknowledged, so its sequence number is right.
        let is_fatal = NOT_IN_TRANSACTION.iter().any(|it| it.code() == code);
        if !is_fatal || self.transactional_id.is_none() {
            let what = format!("{}: error code {code}", self.client.name);
            self.client.world.violate("table-refused", what);
        }
        Err(MustInit)
    }

    async fn end(
        &mut self,
        by: &Transactional,
        number: usize,
        me: &mut Identity,
    ) -> Result<(), MustInit> {
        let commits = draw::percent(75);
        if commits {
            self.client.topic.contents().fates[number] = Fate::Unknown;
        }
        for attempt in 0..10 {
            let ended = self.client.end_transaction(by, commits).await;
            self.note(format_args!("ends {number}, {commits}: {ended:?}"));
            let Ok(Ok(next)) = ended else {
                self.may_retry(ended.ok().and_then(Result::err))?;
                self.relocate().await;
                continue;
            };
            if commits {
                self.client.topic.contents().fates[number] = Fate::Committed;
                events::effect(Feature::Transactional);
                if self.has_retried {
                    events::cover(Kind::TxnCommittedAfterRetry);
                }
            }
            if by.modern {
                *me = next;
                self.sequences.clear();
            } else if attempt > 0 {
                // Without an epoch bump, the earlier EndTxn may arrive late and end the next transaction.
                break;
            }
            return Ok(());
        }
        Err(MustInit)
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        self.client
            .world
            .note(format_args!("{} {what}", self.client.name));
    }
}
