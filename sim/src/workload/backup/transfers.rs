//! Producers whose transactions span partitions and topics, and what a restore must show of them.
//!
//! They keep their epoch, as librdkafka does. Each also commits a group offset before its transaction ends, as Flink does.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `backup-whole` | A transfer is in all of its partitions or in none. If it is there, so are its producer's earlier ones. |
//! | `backup-equal`, `backup-lost` | No transfer is there that was aborted. Each is there that was committed before the run began. |
//! | `backup-cut` | Each committed transfer below its group's offset is there. |

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::mirror::Result;
use highwater_client::{Client, Compression, Config, Producer, Record};
use highwater_core::Offset;
use highwater_io_sim::clock;

use super::SOURCE;
use super::checks::Checker;
use crate::library::{draw, timeline};
use crate::workload::Signal;
use crate::workload::application::create_topic;
use crate::workload::mirror::{BACKOFF, persist};

const PARTITIONS: [(&str, i32); 3] = [("debits", 0), ("debits", 1), ("credits", 0)];
const PRODUCERS: [&str; 2] = ["teller-a", "teller-b"];
const RETRY_TIMEOUT: Duration = Duration::from_secs(3);

/// For each producer and round. A round can last as long as a transaction's timeout.
const MAX_TRANSFERS: usize = 40;

struct Transfer {
    producer: &'static str,
    /// Positions in [`PARTITIONS`].
    legs: BTreeSet<usize>,
    /// The offset of its record in the first partition, which the producer's group then passes.
    offset: Option<Offset>,
    may_be_committed: bool,
    is_confirmed: bool,
}

/// All transfers, in the order in which they began. A record's key is a position here.
#[derive(Default)]
pub(super) struct Transfers(RefCell<Vec<Transfer>>);

impl Transfers {
    pub(super) async fn create_topics(config: &Config) {
        for (topic, partitions) in [("debits", 2), ("credits", 1)] {
            create_topic(config, &format!("{SOURCE}{topic}"), partitions, -1, &[]).await;
        }
    }

    pub(super) fn confirmed(&self) -> BTreeSet<usize> {
        let all = self.0.borrow();
        (0..all.len()).filter(|id| all[*id].is_confirmed).collect()
    }

    /// Runs the producers until `end`, so that they commit during a cut however long faults delay it. Leaves no transaction open.
    pub(super) async fn run(&self, config: &Config, end: &Signal) {
        let [first, second] = PRODUCERS.map(|name| Box::pin(self.run_producer(config, name, end)));
        tokio::join!(biased; first, second);
    }

    async fn run_producer(&self, config: &Config, name: &'static str, end: &Signal) {
        let mut client = config.client().expect("the nodes' addresses are valid");
        let (id, timeout) = (format!("{SOURCE}{name}"), Duration::from_secs(20));
        let mut producer = persist!(client.transactional_producer(&id, timeout).await?);
        let pause = draw::pick(&[2, 60]);
        for _ in 0..MAX_TRANSFERS {
            if let Err(error) = self.transfer(&mut client, &mut producer, name).await {
                timeline::note(format_args!("a transfer fails: {error}"));
                clock::sleep(BACKOFF).await;
                producer = persist!(client.transactional_producer(&id, timeout).await?);
            }
            if end.is_told() {
                break;
            }
            clock::sleep(draw::ms(1..pause)).await;
        }
    }

    async fn transfer(
        &self,
        client: &mut Client,
        producer: &mut Producer,
        name: &'static str,
    ) -> Result<()> {
        let legs = draw::pick(&[&[0, 1, 2][..], &[0, 2], &[1, 2], &[0, 1], &[2]]);
        let id = self.0.borrow().len();
        self.0.borrow_mut().push(Transfer {
            producer: name,
            legs: legs.iter().copied().collect(),
            offset: None,
            may_be_committed: false,
            is_confirmed: false,
        });
        let records = [Record {
            key: Some(id.to_string().into()),
            timestamp: clock::wall_ms() - 3_600_000,
            ..Record::default()
        }];
        for &leg in legs {
            let (topic, partition) = (format!("{SOURCE}{}", PARTITIONS[leg].0), PARTITIONS[leg].1);
            let offset = client
                .produce(producer, (&topic, partition), &records, Compression::None)
                .await?;
            if let Some(offset) = offset.filter(|_| leg == 0 && draw::percent(25)) {
                self.0.borrow_mut()[id].offset = Some(offset);
                let offsets = [(partition, offset + 1)].into();
                client
                    .commit(
                        &format!("{SOURCE}{name}"),
                        ("".into(), -1),
                        &topic,
                        &offsets,
                    )
                    .await?;
                clock::sleep(draw::ms(1..draw::pick(&[2, 2, 2_000]))).await;
            }
        }
        let commits = draw::percent(85);
        self.0.borrow_mut()[id].may_be_committed = commits;
        // After a retry, the first EndTxn could still arrive, and end the next transaction of this epoch.
        client.set_retry_timeout(Duration::ZERO);
        let ended = client.end_transaction(producer, commits).await;
        client.set_retry_timeout(RETRY_TIMEOUT);
        ended?;
        self.0.borrow_mut()[id].is_confirmed = commits;
        Ok(())
    }

    /// `promised` are the transfers that were confirmed before the cut's run.
    pub(super) async fn check(&self, checker: &mut Checker<'_>, promised: &BTreeSet<usize>) {
        let mut found = BTreeMap::<usize, BTreeSet<usize>>::new();
        for (leg, (topic, partition)) in PARTITIONS.into_iter().enumerate() {
            for record in persist!(checker.read(topic, partition).await?).records {
                let id = str::from_utf8(record.key.as_deref().unwrap_or_default()).ok();
                let id = id
                    .and_then(|id| id.parse().ok())
                    .expect("the key is a number");
                found.entry(id).or_default().insert(leg);
            }
        }
        let mut groups = BTreeMap::new();
        for name in PRODUCERS {
            groups.insert(name, checker.group_offset(name, PARTITIONS[0].0).await);
        }
        let all = self.0.borrow();
        for (id, transfer) in all.iter().enumerate() {
            let what = || {
                format!(
                    "transfer {id} to {:?} is in {:?}",
                    transfer.legs,
                    found.get(&id)
                )
            };
            if let Some(legs) = found.get(&id) {
                checker.require(transfer.may_be_committed, "backup-equal", what);
                checker.require(*legs == transfer.legs, "backup-whole", what);
            } else if transfer.is_confirmed {
                checker.require(!promised.contains(&id), "backup-lost", what);
                let mut later = found.range(id..).map(|(id, _)| all[*id].producer);
                checker.require(
                    !later.any(|it| it == transfer.producer),
                    "backup-whole",
                    what,
                );
                let is_passed =
                    transfer.offset.is_some() && transfer.offset < groups[transfer.producer];
                checker.require(!is_passed, "backup-cut", what);
            }
        }
    }
}
