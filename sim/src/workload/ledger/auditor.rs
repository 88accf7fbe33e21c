//! Those who read what transactions have written, as far as it is certain what counts.

use std::io;
use std::time::Duration;

use highwater_core::Offset;
use highwater_core::invariant::history::{Value, Violation};
use highwater_core::metadata::ResourceType;
use highwater_core::wire::{Records, Str};
use highwater_io_sim::clock;

use super::{PARTITIONS, Shared};
use crate::client::Client;
use crate::library::draw;
use crate::plan::{Feature, Plan};
use crate::workload::{Signal, batches};

/// Simulated time, once faults and producing are over, in which every transaction must have ended.
const ENDS: Duration = Duration::from_secs(20);

/// Reads the topic of a transactional id.
#[derive(Debug)]
pub(super) struct Reader {
    client: Client,
    topic: Str,
    leaders: Vec<Option<String>>,
}

impl Reader {
    pub(super) fn new(client: Client, shared: &Shared) -> Self {
        Self {
            client,
            topic: shared.name.clone(),
            leaders: Vec::new(),
        }
    }

    /// True if it knows who leads which partition.
    pub(super) fn is_located(&self) -> bool {
        self.leaders.len() == PARTITIONS as usize
    }

    pub(super) async fn locate(&mut self) {
        clock::sleep(draw::ms(1..100)).await;
        if let Ok(Some(found)) = self.client.describe(&self.topic).await {
            self.leaders = found.leaders;
        }
    }

    async fn end(&mut self, partition: i32) -> Option<Offset> {
        let leader = self.leaders[partition as usize].clone()?;
        self.client.log_end(&leader, &self.topic, partition).await
    }

    /// Reads on in a partition; true if nothing is left that may still count or not.
    pub(super) async fn read(
        &mut self,
        partition: i32,
        records: &mut Vec<(Offset, Value)>,
        next: &mut Offset,
    ) -> io::Result<bool> {
        let leader = self.leaders[partition as usize].clone();
        let leader = leader.ok_or(io::ErrorKind::NotFound)?;
        let place = (&self.topic, partition);
        let read = self.client.read_committed(&leader, place, *next);
        let row = read.await?;
        if row.error_code != 0 {
            self.client.refused(&leader, row.error_code);
            return Err(io::Error::other(format!("code {}", row.error_code)));
        }
        let aborted = row.aborted_transactions.into_iter().flatten();
        let aborted = aborted.map(|one| (one.producer_id, one.first_offset));
        if let Some(Records::Inline(bytes)) = row.records {
            match batches::read_committed(bytes, aborted.collect()) {
                Ok((more, end)) => {
                    records.extend(more.into_iter().filter(|(offset, _)| offset >= next));
                    *next = end.unwrap_or(*next);
                }
                Err(what) => self.client.world.violate("corrupt-batch", what),
            }
        }
        Ok(row.last_stable_offset == row.high_watermark && *next >= row.high_watermark)
    }
}

/// Whoever reads what is committed, all along and once more at the end.
#[derive(Debug)]
pub(crate) struct Auditor {
    reader: Reader,
    shared: Shared,
    factor: i16,
    is_tiered: bool,
}

impl Auditor {
    pub(crate) fn new(client: Client, shared: &Shared, plan: &Plan) -> Self {
        Self {
            reader: Reader::new(client, shared),
            shared: shared.clone(),
            factor: plan.replication_factor,
            is_tiered: plan.has(Feature::Tiered),
        }
    }

    pub(crate) async fn run(mut self, drain: &Signal) {
        let name = self.shared.name.clone();
        while !self.reader.is_located() {
            let client = &mut self.reader.client;
            let _ = client.create(&name, PARTITIONS, self.factor).await;
            self.reader.locate().await;
        }
        // This enables tiering on a topic that is in use.
        for (key, value) in crate::workload::tiered::CONFIGS
            .into_iter()
            .filter(|_| self.is_tiered)
        {
            self.reader
                .client
                .set_config(ResourceType::Topic, &name, key, value)
                .await;
        }
        while !drain.is_told() {
            clock::sleep(draw::ms(1..200)).await;
            for partition in 0..PARTITIONS {
                let (mut read, mut next) = self.shared.take_read(partition);
                let failed = self
                    .reader
                    .read(partition, &mut read, &mut next)
                    .await
                    .err();
                let read_before = (read, next);
                self.shared
                    .ledger()
                    .read_before
                    .insert(partition, read_before);
                if failed.is_some() {
                    self.reader.locate().await;
                }
            }
        }
        self.audit().await;
    }

    /// Reads everything from the start once all transactions have ended, and judges it.
    async fn audit(&mut self) {
        let deadline = clock::mono() + ENDS;
        let name = self.shared.name.clone();
        for partition in 0..PARTITIONS {
            let (mut records, mut next) = (Vec::new(), 0);
            loop {
                let read = self.reader.read(partition, &mut records, &mut next).await;
                match read {
                    Ok(true) if self.reader.end(partition).await == Some(next) => break,
                    _ if clock::mono() > deadline => {
                        let what = format!("{name}-{partition} at {next}: {read:?}");
                        return self
                            .reader
                            .client
                            .world
                            .violate("hanging-transaction", what);
                    }
                    Ok(_) => clock::sleep(Duration::from_millis(10)).await,
                    Err(_) => self.reader.locate().await,
                }
            }
            self.shared.ledger().read.insert(partition, records);
            self.reader.client.world.got_on();
        }
        let committed = loop {
            match self.reader.client.stable_offset(&name, &name).await {
                Ok(Ok(offset)) => break offset,
                told if clock::mono() > deadline => {
                    let what = format!("offsets of {name}: {told:?}");
                    return self
                        .reader
                        .client
                        .world
                        .violate("hanging-transaction", what);
                }
                _ => {
                    clock::sleep(Duration::from_millis(50)).await;
                    let _ = self.reader.client.find_coordinator(&name).await;
                }
            }
        };
        let (count, verdict) = self.shared.judge(committed);
        self.reader
            .client
            .world
            .note(format_args!("{name}: {count} transactions: {verdict:?}"));
        if let Err(Violation { property, what }) = verdict {
            let what = format!("{name}: {what}");
            self.reader.client.world.violate(property, what);
        }
    }
}
