//! Produces the input records.

use std::collections::{BTreeMap, VecDeque};
use std::convert::Infallible;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::{Client, Producer};
use highwater_core::records::Compression;
use highwater_io_real::clock;

use super::{ABORT_INTERVAL, Fed, Feed, JOIN_DELAY_TICKS, TICK};
use crate::test::gateway::Gateway;
use crate::test::judge::Stop;
use crate::test::options::Topic;

fn failed(why: impl std::fmt::Display) -> Stop {
    Stop::Unknown(format!("cannot write the input: {why}"))
}

impl Feed<'_> {
    /// Runs until the input cannot be written.
    pub(in crate::test) async fn run(
        &self,
        mut client: Client,
        gateway: &Gateway,
    ) -> Result<Infallible, Stop> {
        if self.options.reads.is_empty() {
            return std::future::pending().await;
        }
        let mut producer = client.producer().await?;
        // The first comes early, so that a short test has one too.
        let (mut next_abort, mut delayed) = (3 + self.seed as usize % 5, VecDeque::new());
        for tick in 0.. {
            clock::sleep(TICK).await;
            let count = self.due(tick, gateway.processed(self.options));
            self.state.borrow_mut().is_writing = true;
            if count > 0 && self.state().may_abort && self.count() >= next_abort {
                next_abort = self.count() + ABORT_INTERVAL * self.options.inputs().count();
                for topic in self.options.inputs() {
                    self.abort_one(&mut client, topic, gateway).await?;
                }
            }
            for (index, topic) in self.options.inputs().enumerate().filter(|_| count > 0) {
                match self.options.join && index > 0 {
                    true => delayed.push_back((tick + JOIN_DELAY_TICKS, topic, count)),
                    false => delayed.push_front((tick, topic, count)),
                }
            }
            while let Some((_, topic, count)) = delayed.pop_front_if(|(due, ..)| *due <= tick) {
                self.write(&mut client, &mut producer, topic, count, gateway)
                    .await?;
            }
            self.state.borrow_mut().is_writing = !delayed.is_empty();
        }
        unreachable!("the ticks do not end")
    }

    pub(in crate::test) async fn write_tables(&self, client: &mut Client) -> Result<(), Stop> {
        let mut records = self.state().tables.clone();
        if !records.is_empty() {
            let mut producer = client.producer().await?;
            produce(client, &mut producer, &mut records).await?;
            self.state.borrow_mut().tables = records;
        }
        Ok(())
    }

    pub(in crate::test) async fn write_malformed(
        &self,
        client: &mut Client,
        topic: &Topic,
    ) -> Result<Fed, Stop> {
        let item = self
            .state
            .borrow_mut()
            .inputs
            .get_mut(&topic.0)
            .expect("an input")
            .malformed();
        let mut fed = Fed::new(topic, item.map_err(failed)?);
        // It must be in a partition that gets more records.
        if let Some(last) = self
            .state()
            .records
            .iter()
            .rfind(|other| other.topic() == topic.0)
        {
            fed.partition.clone_from(&last.partition);
        }
        let mut producer = client.producer().await?;
        produce(client, &mut producer, std::slice::from_mut(&mut fed)).await?;
        self.state.borrow_mut().malformed.push(fed.clone());
        Ok(fed)
    }

    fn take(&self, topic: &Topic, is_aborted: bool) -> Option<Result<Fed, Stop>> {
        let item = self
            .state
            .borrow_mut()
            .inputs
            .get_mut(&topic.0)?
            .next(is_aborted)?;
        Some(item.map(|item| Fed::new(topic, item)).map_err(failed))
    }

    async fn write(
        &self,
        client: &mut Client,
        producer: &mut Producer,
        topic: &Topic,
        count: u64,
        gateway: &Gateway,
    ) -> Result<(), Stop> {
        let mut records: Vec<Fed> = (0..count)
            .map_while(|_| self.take(topic, false))
            .collect::<Result<_, _>>()?;
        let first = self.count();
        // They are listed before they are written, because their output can come before their acknowledgement.
        for fed in &records {
            let mut state = self.state.borrow_mut();
            state.aborted.remove(&fed.id);
            gateway.note_input(
                &fed.id,
                &format!("produced to {}-{}", topic.0, fed.partition.1),
            );
            state.records.push(fed.clone());
        }
        produce(client, producer, &mut records).await?;
        self.state.borrow_mut().records[first..first + records.len()].swap_with_slice(&mut records);
        Ok(())
    }

    async fn abort_one(
        &self,
        client: &mut Client,
        topic: &Topic,
        gateway: &Gateway,
    ) -> Result<(), Stop> {
        let Some(fed) = self.take(topic, true).transpose()? else {
            return Ok(());
        };
        gateway.note_input(
            &fed.id,
            &format!(
                "produced to {}-{} in a transaction that is then aborted",
                topic.0, fed.partition.1
            ),
        );
        // The other side of a join may have committed the same ID.
        if self.state().records.iter().all(|other| other.id != fed.id) {
            self.state.borrow_mut().aborted.insert(fed.id.clone());
        }
        self.state.borrow_mut().aborts += 1;
        let mut producer = client
            .transactional_producer("highwater-test-input", Duration::from_secs(600))
            .await?;
        produce(client, &mut producer, &mut [fed]).await?;
        Ok(client.end_transaction(&mut producer, false).await?)
    }
}

/// Writes the records, and sets their offsets.
async fn produce(
    client: &mut Client,
    producer: &mut Producer,
    records: &mut [Fed],
) -> Result<(), Stop> {
    let mut partitions: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for Fed {
        partition, record, ..
    } in records
    {
        partitions.entry(&*partition).or_default().push(record);
    }
    for ((topic, partition), mut records) in partitions {
        // Few enough to fit into a batch, unless the records are very large.
        let sizes = records
            .iter()
            .map(|record| record.value.as_ref().map_or(0, Bytes::len));
        let per_batch = ((256 << 10) / sizes.fold(1, usize::max)).clamp(1, 500);
        for records in records.chunks_mut(per_batch) {
            let batch = Vec::from_iter(records.iter().map(|record| (**record).clone()));
            let first = client
                .produce(producer, (topic, *partition), &batch, Compression::None)
                .await
                .map_err(failed)?;
            let first = first.ok_or_else(|| failed("the broker did not report an offset"))?;
            (first..)
                .zip(records)
                .for_each(|(offset, record)| record.offset = offset);
        }
    }
    Ok(())
}
