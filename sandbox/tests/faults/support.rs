//! A cluster and clients for the tests.

use std::time::Duration;

use highwater_batches::Record;
use highwater_client::{Client, Connection, Producer, When};
use highwater_core::records::Compression;
use highwater_core::wire::Request;
use highwater_core::wire::generated::ListOffsetsRequest;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_sandbox::{NodeId, Sandbox};

pub(crate) use highwater_io_real::process::run;

/// Only turns a hang into a failure. No test depends on how long anything takes.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) const TOPIC: &str = "orders";

/// Starts a cluster with one partition of [`TOPIC`].
pub(crate) fn start(nodes: i32) -> Sandbox {
    let builder = Sandbox::builder().nodes(nodes).topic(TOPIC, 1);
    builder.timeout(TIMEOUT).start().unwrap()
}

pub(crate) fn client(sandbox: &Sandbox) -> Client {
    Client::new(&sandbox.bootstrap_servers(), "test", TIMEOUT).unwrap()
}

/// Returns a client that bootstraps from one node.
pub(crate) fn client_of(sandbox: &Sandbox, node: NodeId) -> Client {
    Client::new(&sandbox.address(node).unwrap().to_string(), "test", TIMEOUT).unwrap()
}

pub(crate) async fn connect(sandbox: &Sandbox, node: NodeId) -> Connection {
    let address = sandbox.address(node).unwrap().to_string();
    Connection::open(&address, "test", TIMEOUT).await.unwrap()
}

/// Sends one request, without a retry.
pub(crate) async fn call<R: Request>(
    connection: &mut Connection,
    request: &R,
    version: i16,
) -> R::Response {
    let pending = connection.send(request, version, TIMEOUT).await.unwrap();
    pending.answer(TIMEOUT).await.unwrap()
}

/// Returns the error code with which a node responds to ListOffsets for the partition.
pub(crate) async fn list_offsets_error(connection: &mut Connection) -> i16 {
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: TOPIC.into(),
            partitions: vec![ListOffsetsPartition {
                timestamp: -1,
                ..ListOffsetsPartition::default()
            }],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    call(connection, &request, 5).await.topics[0].partitions[0].error_code
}

/// Writes one record, with retries.
pub(crate) async fn produce(client: &mut Client, producer: &mut Producer) {
    let record = Record {
        timestamp: highwater_io_real::clock::wall_ms(),
        ..Record::default()
    };
    client
        .produce(producer, (TOPIC, 0), &[record], Compression::None)
        .await
        .unwrap();
}

pub(crate) async fn offset(client: &mut Client, when: When) -> i64 {
    client.offsets(TOPIC, &[0], when).await.unwrap()[&0]
}

pub(crate) fn isr(sandbox: &Sandbox) -> Vec<NodeId> {
    let mut isr = sandbox.status().unwrap().topics[TOPIC][0].isr.clone();
    isr.sort_unstable();
    isr
}
