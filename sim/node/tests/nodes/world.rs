//! Whole nodes on simulated machines, and what a client asks of them.

use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    CreateTopicsRequest, ElectLeadersRequest, FetchRequest, MetadataRequest, ProduceRequest,
    RequestHeader, ResponseHeader,
};
use highwater_core::wire::{Message, Reader, Records, Request, Writer, frame};
use highwater_io_sim::fault::{self, DiskKnobs};
use highwater_io_sim::net;
use highwater_node_sim::Settings;
use highwater_sim::{Cluster, ClusterBuilder};
use madsim::runtime::{Handle, NodeHandle, Runtime};
use madsim::task::NodeId;
use madsim::time::{Instant, sleep, timeout};

/// The longest that a test waits for anything.
const PATIENCE: Duration = Duration::from_secs(60);

/// The longest that a client waits for an answer.
const ANSWER: Duration = Duration::from_secs(10);

/// The one topic.
pub(crate) const TOPIC: &str = "t";

/// Nodes, by their place from 0 on, and a client's machine.
pub(crate) struct World {
    cluster: Cluster,
    nodes: Vec<NodeId>,
    client: NodeHandle,
}

/// Runs `test` in a world of `nodes` nodes.
pub(crate) fn run<F: Future<Output = ()>>(
    seed: u64,
    nodes: usize,
    change: fn(&mut Settings),
    test: impl FnOnce(World) -> F,
) {
    let builder = ClusterBuilder::new()
        .nodes(nodes)
        .configure(move |settings| {
            // These tests use a node's index as its ID.
            settings.config.broker.0 -= 1;
            settings.voters = settings
                .voters
                .keys()
                .map(|id| (id - 1, format!("{}:9093", host(*id as usize - 1))))
                .collect();
            settings.deep_checks = true;
            settings.config.replication_factor = nodes as i16;
            settings.config.min_insync_replicas = nodes.min(2) as i32;
            change(settings);
        });
    Runtime::with_seed_and_config(seed, madsim::Config::default()).block_on(async {
        let cluster = builder.start();
        let nodes = cluster
            .node_ids()
            .into_iter()
            .map(|id| cluster.machine(id))
            .collect();
        let client = Handle::current()
            .create_node()
            .name("client")
            .ip(IpAddr::from([10, 0, 1, 1]))
            .build();
        test(World {
            cluster,
            nodes,
            client,
        })
        .await;
        fault::finish().await;
    });
}

fn host(index: usize) -> String {
    format!("10.0.0.{}", index + 1)
}

impl World {
    /// Returns the machine of a node, for `fault`.
    pub(crate) fn machine(&self, node: usize) -> NodeId {
        self.nodes[node]
    }

    /// Changes the disk of a node.
    pub(crate) fn disk(&self, node: usize, change: impl FnOnce(&mut DiskKnobs)) {
        let id = self.nodes[node];
        let mut knobs = fault::disk(id);
        change(&mut knobs);
        fault::set_disk(id, knobs);
    }

    /// Damages the first record of the topic's partition on the disk of a node.
    pub(crate) fn rot(&self, node: usize) {
        let segment = format!("/data/{TOPIC}-0/{:020}.log", 0);
        fault::flip_bits(self.nodes[node], Path::new(&segment), 70, 0xff).expect("a byte");
    }

    /// Tells a node to stop.
    pub(crate) fn terminate(&self, node: usize) {
        fault::terminate(self.nodes[node]);
    }

    /// How a node has ended by itself.
    pub(crate) fn ended(&self, node: usize) -> Option<Result<(), String>> {
        self.cluster.exit_status(node as i32 + 1)
    }

    /// Kills a node.
    pub(crate) fn kill(&self, node: usize) {
        self.cluster.crash(node as i32 + 1);
    }

    /// The names in the data folder of a node.
    pub(crate) async fn folders(&self, node: usize) -> Vec<String> {
        let list = async { highwater_io_sim::disk::list(Path::new("/data")).await };
        let entries = self.on(node, list).await.expect("a folder").into_iter();
        entries.map(|entry| entry.name).collect()
    }

    /// Does something on the machine of a node.
    pub(crate) async fn on<F>(&self, node: usize, work: F) -> F::Output
    where
        F: Future<Output: Send> + Send + 'static,
    {
        // A machine that was started again has another handle.
        let machine = Handle::current().get_node(self.nodes[node]);
        let machine = machine.expect("the machine is up");
        machine.spawn(work).await.expect("it stays up")
    }

    /// Whether there is such a file in the data folder of a node.
    pub(crate) fn has_file(&self, node: usize, name: &str) -> bool {
        fault::content(self.nodes[node], &Path::new("/data").join(name)).is_ok()
    }

    /// Kills a node, and starts it again.
    pub(crate) fn restart(&self, node: usize) {
        self.cluster.restart(node as i32 + 1);
    }

    /// Kills a node, and starts it again with an empty disk.
    pub(crate) fn replace_disk(&self, node: usize) {
        self.kill(node);
        fault::wipe(self.nodes[node]);
        self.restart(node);
    }

    /// Returns true if a segment of the topic's partition on the node's disk contains these bytes.
    pub(crate) fn log_contains(&self, node: usize, bytes: &[u8]) -> bool {
        let id = self.nodes[node];
        let paths = fault::files(id).into_iter().map(|(path, _)| path);
        paths
            .filter(|path| {
                path.starts_with(format!("/data/{TOPIC}-0"))
                    && path.extension().is_some_and(|end| end == "log")
            })
            .filter_map(|path| fault::content(id, &path).ok())
            .any(|content| content.windows(bytes.len()).any(|window| window == bytes))
    }

    /// A connection to a node that is up.
    pub(crate) async fn connect(&self, node: usize) -> Connection {
        let connected = self.client.spawn(Connection::to(node)).await;
        connected.expect("it stays up").expect("it listens")
    }

    /// Asks a node over a connection of its own; `None` if there is no answer.
    pub(crate) async fn call<R>(
        &self,
        node: usize,
        request: &R,
        version: i16,
    ) -> Option<R::Response>
    where
        R: Request<Response: Send> + Clone + Send + Sync + 'static,
    {
        let request = request.clone();
        let asks = async move { timeout(ANSWER, exchange(node, &request, version)).await };
        self.client.spawn(asks).await.ok()?.ok()?.ok()
    }

    /// Creates the topic, of one partition, once the nodes are there.
    pub(crate) async fn create(&self) {
        self.create_of(1).await;
    }

    /// Creates the topic, of so many partitions, once the nodes are there.
    pub(crate) async fn create_of(&self, partitions: i32) {
        until("the topic is created", async || {
            // A node that has just come may not know of the others.
            matches!(self.create_at(0, TOPIC, partitions).await, Some(0 | 36))
        })
        .await;
    }

    /// Asks a node to create a topic: the error code.
    pub(crate) async fn create_at(&self, node: usize, name: &str, partitions: i32) -> Option<i16> {
        let everywhere = self.nodes.len() as i16;
        self.create_with(node, name, partitions, everywhere).await
    }

    /// The same, with fewer replicas than there are nodes.
    pub(crate) async fn create_with(
        &self,
        node: usize,
        name: &str,
        partitions: i32,
        replication_factor: i16,
    ) -> Option<i16> {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: partitions,
            replication_factor,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 5_000,
            ..CreateTopicsRequest::default()
        };
        let answer = self.call(node, &request, 7).await?;
        Some(answer.topics[0].error_code)
    }

    /// The active controller, as a node sees it.
    pub(crate) async fn controller(&self, node: usize) -> Option<usize> {
        let request = MetadataRequest::default();
        let answer = self.call(node, &request, 9).await?;
        usize::try_from(answer.controller_id).ok()
    }

    /// The partition, as a node sees it.
    pub(crate) async fn partition(&self, node: usize) -> Option<MetadataResponsePartition> {
        let topic = MetadataRequestTopic {
            name: Some(TOPIC.into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            ..MetadataRequest::default()
        };
        let answer = self.call(node, &request, 9).await?;
        answer.topics.first()?.partitions.first().cloned()
    }

    /// Who leads the partition, as a node sees it.
    pub(crate) async fn leader(&self, node: usize) -> Option<usize> {
        usize::try_from(self.partition(node).await?.leader_id).ok()
    }

    /// Has a node elect a leader for the partition that nobody leads, who may lack records: the error code.
    pub(crate) async fn elect_unclean(&self, node: usize) -> Option<i16> {
        let topic = TopicPartitions {
            topic: TOPIC.into(),
            partitions: vec![0],
            ..TopicPartitions::default()
        };
        let request = ElectLeadersRequest {
            election_type: 1,
            topic_partitions: Some(vec![topic]),
            timeout_ms: 5_000,
            ..ElectLeadersRequest::default()
        };
        let answer = self.call(node, &request, 2).await?;
        let topic = answer.replica_election_results.first()?;
        Some(topic.partition_result.first()?.error_code)
    }

    /// Produces a record to whom a node takes for the leader, with acks=all: the error code.
    pub(crate) async fn produce(&self, node: usize) -> Option<i16> {
        let leader = self.leader(node).await?;
        self.produce_to(leader, 0).await
    }

    /// Produces a record to a partition's leader.
    pub(crate) async fn produce_to(&self, leader: usize, index: i32) -> Option<i16> {
        let record = NewRecord {
            value: Some(Bytes::from_static(b"some value, some value, some value")),
            ..NewRecord::default()
        };
        self.produce_record(leader, index, record).await
    }

    /// Produces this record to a partition's leader, and returns the error code.
    pub(crate) async fn produce_record(
        &self,
        leader: usize,
        index: i32,
        record: NewRecord,
    ) -> Option<i16> {
        let bytes = batch(&[record], Producer::NONE).placed(0, -1);
        let partition = PartitionProduceData {
            index,
            records: Some(Records::Inline(bytes)),
            ..PartitionProduceData::default()
        };
        let topic = TopicProduceData {
            name: TOPIC.into(),
            partition_data: vec![partition],
            ..TopicProduceData::default()
        };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 5_000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        let answer = self.call(leader, &request, 9).await?;
        Some(answer.responses[0].partition_responses[0].error_code)
    }

    /// Fetches from the beginning from whom a node takes for the leader: the error code, the high watermark, and whether
    /// there was anything.
    pub(crate) async fn fetch(&self, node: usize) -> Option<(i16, i64, bool)> {
        let leader = self.leader(node).await?;
        let partition = FetchPartition {
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let topic = FetchTopic {
            topic: TOPIC.into(),
            partitions: vec![partition],
            ..FetchTopic::default()
        };
        let request = FetchRequest {
            max_bytes: 1 << 20,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        let answer = self.call(leader, &request, 11).await?;
        let row = &answer.responses[0].partitions[0];
        let any = matches!(&row.records, Some(Records::Inline(bytes)) if !bytes.is_empty());
        Some((row.error_code, row.high_watermark, any))
    }
}

/// Waits until something is so, and says how long it took.
pub(crate) async fn until(what: &str, mut is_so: impl AsyncFnMut() -> bool) -> Duration {
    let begin = Instant::now();
    while !is_so().await {
        assert!(begin.elapsed() < PATIENCE, "never: {what}");
        sleep(Duration::from_millis(20)).await;
    }
    begin.elapsed()
}

async fn exchange<R: Request>(
    node: usize,
    request: &R,
    version: i16,
) -> std::io::Result<R::Response> {
    let mut connection = Connection::to(node).await?;
    connection.ask(request, version).await?;
    connection.answer::<R>(version).await
}

/// A client's connection.
pub(crate) struct Connection {
    reader: net::Reader,
    writer: net::Writer,
    buffer: BytesMut,
}

impl Connection {
    async fn to(node: usize) -> std::io::Result<Self> {
        let (reader, writer) = net::connect(&format!("{}:9092", host(node))).await?;
        Ok(Self {
            reader,
            writer,
            buffer: BytesMut::new(),
        })
    }

    /// Sends a request.
    pub(crate) async fn ask<R: Request>(
        &mut self,
        request: &R,
        version: i16,
    ) -> std::io::Result<()> {
        let mut w = Writer::with_capacity(256);
        w.i32(0);
        let header = RequestHeader {
            request_api_key: R::API_KEY,
            request_api_version: version,
            ..RequestHeader::default()
        };
        let header_version = frame::request_header_version(R::API_KEY, version).expect("an API");
        header.encode(&mut w, header_version).expect("a header");
        request.encode(&mut w, version).expect("a request");
        w.patch_i32(0, w.len() as i32 - 4);
        self.writer.write_all(&w.into_parts().0, false).await
    }

    /// The next answer.
    pub(crate) async fn answer<R: Request>(
        &mut self,
        version: i16,
    ) -> std::io::Result<R::Response> {
        let whole = |buffer: &BytesMut| {
            let len = 4 + i32::from_be_bytes(*buffer.first_chunk()?) as usize;
            (buffer.len() >= len).then_some(len)
        };
        let frame = loop {
            if let Some(len) = whole(&self.buffer) {
                break self.buffer.split_to(len).freeze();
            }
            self.buffer.reserve(64 << 10);
            if self.reader.read(&mut self.buffer).await? == 0 {
                return Err(std::io::ErrorKind::UnexpectedEof.into());
            }
        };
        let reader = &mut Reader::new(frame.slice(4..), 64 << 20);
        let header_version = frame::response_header_version(R::API_KEY, version).expect("an API");
        ResponseHeader::decode(reader, header_version).expect("a header");
        Ok(R::Response::decode(reader, version).expect("an answer"))
    }
}
