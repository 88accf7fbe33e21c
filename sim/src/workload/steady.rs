//! A load that never pauses: it sends at a fixed rate, without waiting for responses, and times each of them.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_client::Connection;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::generated::ProduceRequest;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::{Records, Str};
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;

use crate::library::cluster::lock;

/// The time between two requests to a partition. It is shorter than any distance that the scenario draws.
const INTERVAL: Duration = Duration::from_millis(25);

const RECORD_BYTES: u64 = 50;

/// The last version of Produce with topic names.
const VERSION: i16 = 12;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A partition, and the address of its leader.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    pub(crate) address: String,
    pub(crate) topic: Str,
    pub(crate) partition: i32,
}

#[derive(Default)]
struct Results {
    is_stopped: bool,
    /// When each unanswered request was sent, by its number.
    pending: BTreeMap<u64, Duration>,
    sent: u64,
    longest: Duration,
    error: Option<String>,
}

/// It ends when it is dropped.
pub(crate) struct SteadyLoad {
    machine: NodeHandle,
    results: Arc<Mutex<Results>>,
}

impl SteadyLoad {
    pub(crate) fn new(machine: NodeHandle) -> Self {
        Self {
            machine,
            results: Arc::default(),
        }
    }

    /// Writes `batches` of `bytes` each to every target, and retries until they are acknowledged.
    pub(crate) async fn preload(&self, targets: Vec<Target>, batches: u64, bytes: u64) {
        let writing = self.machine.spawn(async move {
            for target in targets {
                let mut left = batches;
                while left > 0 {
                    let Ok(mut connection) = target.connect().await else {
                        clock::sleep(INTERVAL).await;
                        continue;
                    };
                    while left > 0
                        && let Ok(response) = target.send(&mut connection, bytes).await
                        && response.await.is_ok()
                    {
                        left -= 1;
                    }
                }
            }
        });
        writing.await.expect("no fault hits a client's machine");
    }

    pub(crate) fn start(&self, targets: Vec<Target>) {
        for target in targets {
            let results = Arc::clone(&self.results);
            self.machine.spawn(async move {
                let sent = target.run(&results).await;
                target.record(&results, sent);
            });
        }
    }

    /// # Errors
    /// If a request has failed, or has waited for longer than `limit`.
    pub(crate) fn check(&self, limit: Duration) -> Result<(), String> {
        let results = lock(&self.results);
        let waiting = results.pending.values().map(|sent| clock::mono() - *sent);
        let longest = waiting.fold(results.longest, Duration::max);
        match &results.error {
            Some(error) => Err(error.clone()),
            None if longest > limit => Err(format!("an acknowledgement took {longest:.2?}")),
            None => Ok(()),
        }
    }
}

impl Drop for SteadyLoad {
    fn drop(&mut self) {
        lock(&self.results).is_stopped = true;
    }
}

impl Target {
    async fn connect(&self) -> io::Result<Connection> {
        Connection::open(&self.address, "steady", TIMEOUT).await
    }

    async fn run(&self, results: &Arc<Mutex<Results>>) -> io::Result<()> {
        let mut connection = self.connect().await?;
        while !lock(results).is_stopped {
            let number = {
                let mut results = lock(results);
                results.sent += 1;
                let number = results.sent;
                results.pending.insert(number, clock::mono());
                number
            };
            let response = self.send(&mut connection, RECORD_BYTES).await?;
            let (target, results) = (self.clone(), Arc::clone(results));
            madsim::task::spawn(async move {
                target.record(&results, response.await);
                let mut results = lock(&results);
                let took = results
                    .pending
                    .remove(&number)
                    .map(|sent| clock::mono() - sent);
                results.longest = results.longest.max(took.unwrap_or_default());
            });
            clock::sleep(INTERVAL).await;
        }
        Ok(())
    }

    fn record(&self, results: &Mutex<Results>, result: io::Result<()>) {
        if let Err(error) = result {
            (lock(results).error)
                .get_or_insert_with(|| format!("a produce to {self:?} failed: {error}"));
        }
    }

    /// Sends one record, and returns the wait for its acknowledgement.
    async fn send(
        &self,
        connection: &mut Connection,
        bytes: u64,
    ) -> io::Result<impl Future<Output = io::Result<()>> + use<>> {
        let record = NewRecord {
            key: None,
            value: Some(vec![0; bytes as usize].into()),
            timestamp: clock::wall_ms(),
        };
        let records = batch(&[record], Producer::NONE).bytes().clone();
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: TIMEOUT.as_millis() as i32,
            topic_data: vec![TopicProduceData {
                name: self.topic.clone(),
                partition_data: vec![PartitionProduceData {
                    index: self.partition,
                    records: Some(Records::Inline(records)),
                    ..PartitionProduceData::default()
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let pending = connection.send(&request, VERSION, TIMEOUT).await?;
        Ok(async move {
            let response = pending.answer(TIMEOUT).await?;
            let mut rows = response
                .responses
                .iter()
                .flat_map(|it| &it.partition_responses);
            match rows.next().map(|row| row.error_code) {
                Some(0) => Ok(()),
                code => Err(io::Error::other(format!("error code {code:?}"))),
            }
        })
    }
}
