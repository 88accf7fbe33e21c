//! The client of a disaster. It keeps creating topics and writing records that can be recognized on any disk.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_client::{Config, KafkaProducer, Whom};
use highwater_core::Offset;
use highwater_core::wire::generated::ElectLeadersRequest;
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;

use crate::library::cluster::lock;
use crate::library::draw;
use crate::plan::{Feature, Plan};
use crate::workload::access;

/// The start of the topics' names.
pub(super) const TOPIC: &str = "sentinel-";

/// Precedes a record's number in its value.
pub(super) const MARKER: &[u8] = b"sentinel#";

/// The longest wait for records. A cluster may rightly take none.
const PATIENCE: Duration = Duration::from_secs(8);

const MAX_TOPICS: u64 = 8;

const UNCLEAN: i8 = 1;

/// An acknowledged record.
#[derive(Clone, Debug)]
pub(super) struct Sentinel {
    pub(super) number: u64,
    pub(super) topic: String,
    pub(super) offset: Offset,
}

#[derive(Debug, Default)]
struct State {
    acknowledged: Vec<Sentinel>,
    /// The topics that the operator believes to exist.
    topics: u64,
    elects_uncleanly: bool,
    is_stopped: bool,
}

pub(super) struct Operator {
    machine: NodeHandle,
    state: Arc<Mutex<State>>,
}

impl Operator {
    pub(super) fn start(
        machine: &NodeHandle,
        brokers: Vec<String>,
        plan: &Plan,
        is_tiered: bool,
    ) -> Self {
        let mut config = Config::new(&brokers.join(","));
        (config.request_timeout, config.retry_timeout) =
            (Duration::from_secs(1), Duration::from_secs(1));
        if plan.has(Feature::Sasl) {
            config.security = access::login();
        }
        let mut configs = vec![("retention.ms", "-1")];
        if is_tiered {
            configs.extend([
                ("remote.storage.enable", "true"),
                ("local.retention.bytes", "0"),
                ("segment.ms", "200"),
            ]);
        }
        let state = Arc::default();
        machine.spawn(work(config, configs, Arc::clone(&state)));
        let machine = machine.clone();
        Self { machine, state }
    }

    pub(super) fn machine(&self) -> &NodeHandle {
        &self.machine
    }

    pub(super) fn acknowledged(&self) -> Vec<Sentinel> {
        lock(&self.state).acknowledged.clone()
    }

    /// Waits for `count` more acknowledgements, or until [`PATIENCE`] is over.
    pub(super) async fn await_records(&self, count: u64) {
        let len = || lock(&self.state).acknowledged.len();
        let (wanted, deadline) = (len() + count as usize, clock::mono() + PATIENCE);
        while len() < wanted && clock::mono() < deadline {
            clock::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Creates the topics again from the first one on, as an operator would who finds them missing.
    pub(super) fn reuse_names(&self) {
        lock(&self.state).topics = 0;
    }

    pub(super) fn elect_uncleanly(&self) {
        lock(&self.state).elects_uncleanly = true;
    }

    pub(super) fn stop(&self) {
        lock(&self.state).is_stopped = true;
    }
}

async fn work(
    config: Config,
    configs: Vec<(&'static str, &'static str)>,
    state: Arc<Mutex<State>>,
) {
    let new_producer = || KafkaProducer::new(&config).expect("the addresses are valid");
    let mut producer = new_producer();
    for number in (0_u64..).take_while(|_| !lock(&state).is_stopped) {
        clock::sleep(draw::ms(20..200)).await;
        let (topics, elects_uncleanly) = {
            let state = lock(&state);
            (state.topics, state.elects_uncleanly)
        };
        // A new client asks any broker, also one of another history.
        let mut client = config.client().expect("the addresses are valid");
        if elects_uncleanly {
            let request = ElectLeadersRequest {
                election_type: UNCLEAN,
                topic_partitions: None,
                timeout_ms: 1_000,
            };
            _ = client.once(Whom::Anyone, &request).await;
        }
        if topics == 0 || topics < MAX_TOPICS && draw::percent(10) {
            _ = client
                .create_topic(&format!("{TOPIC}{topics}"), 1, -1, &configs)
                .await;
            lock(&state).topics = topics + 1;
            continue;
        }
        let topic = format!("{TOPIC}{}", draw::below(topics));
        let value = [MARKER, &number.to_be_bytes(), &[0; 200]].concat();
        match producer.send(&topic, "key", value).await {
            Ok(sent) => {
                let sentinel = sent.offset.map(|offset| Sentinel {
                    number,
                    topic,
                    offset,
                });
                lock(&state).acknowledged.extend(sentinel);
            }
            Err(_) => {
                // Its creation may have failed, or been rolled back.
                _ = client.create_topic(&topic, 1, -1, &configs).await;
                producer = new_producer();
            }
        }
    }
}
