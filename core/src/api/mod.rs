//! What clients see: Kafka's APIs, one file each. [`table`] says which there are.

mod acls;
mod admin;
mod admission;
pub mod api_versions;
mod authorize;
mod cluster;
mod configs;
mod consumer_groups;
mod describe_transactions;
mod epochs;
mod fetch;
mod fetch_sessions;
mod find_coordinator;
mod groups;
mod hurry;
mod init_producer_id;
mod internal_topics;
mod list_offsets;
mod log_dirs;
mod metadata;
mod offsets;
mod once;
mod operations;
mod produce;
mod quorum;
mod quotas;
mod reassignments;
mod records;
mod refusals;
mod scram;
mod share_fetch;
mod share_groups;
mod share_offsets;
mod streams_groups;
mod table;
mod throttle;
mod topic_partitions;
mod topics;
mod transactions;
mod txn_offsets;
mod voters;

use bytes::Bytes;

pub(crate) use acls::{create_acls, delete_acls, describe_acls, unavailable};
pub(crate) use admin::{
    alter_configs, create_partitions, elect_leaders, incremental_alter_configs, unregister_broker,
    update_features,
};
pub(crate) use admission::on_admission;
pub(crate) use authorize::{Admitted, admit};
pub(crate) use cluster::describe_cluster;
pub(crate) use configs::{describe_configs, list_config_resources};
pub(crate) use consumer_groups::{consumer_group_describe, consumer_group_heartbeat};
pub(crate) use describe_transactions::{
    describe_producers, describe_transactions, list_transactions,
};
pub(crate) use epochs::offset_for_leader_epoch;
pub use fetch::{FetchReply, RecordsResponse};
pub(crate) use fetch::{
    RemoteReads, check_epoch, end_fetch, fetch, on_remote_chunk, on_remote_reads_timer, wake,
    wake_followers,
};
pub(crate) use fetch_sessions::FetchSessions;
pub(crate) use find_coordinator::find_coordinator;
pub(crate) use groups::{
    delete_groups, describe_groups, heartbeat, join_group, leave_group, list_groups, sync_group,
};
pub(crate) use hurry::hurry_logs;
pub(crate) use init_producer_id::{ProducerIds, init_producer_id};
pub(crate) use internal_topics::{ReplicationFactor, usable_brokers};
pub(crate) use list_offsets::{Searching, fail_searches, list_offsets, on_searched};
pub(crate) use log_dirs::{alter_replica_log_dirs, describe_log_dirs};
pub(crate) use metadata::metadata;
pub(crate) use offsets::{offset_commit, offset_delete, offset_fetch};
pub(crate) use produce::produce;
pub use produce::{Produce, ProducePartition, ProduceTopic};
pub(crate) use quorum::describe_quorum;
pub(crate) use quotas::{MutationQuota, alter_client_quotas, describe_client_quotas};
pub(crate) use reassignments::{alter_partition_reassignments, list_partition_reassignments};
pub(crate) use records::delete_records;
pub(crate) use scram::{
    alter_user_scram_credentials, describe_user_scram_credentials, unexpected_sasl_authenticate,
    unexpected_sasl_handshake,
};
pub(crate) use share_fetch::{share_acknowledge, share_fetch};
pub(crate) use share_groups::{share_group_describe, share_group_heartbeat, share_state};
pub(crate) use share_offsets::{
    Describing, alter_share_group_offsets, delete_share_group_offsets,
    describe_share_group_offsets, on_high_watermarks, respond_with_known_lag,
};
pub(crate) use streams_groups::{
    on_internal_topics, streams_group_describe, streams_group_heartbeat,
};
pub use table::{APIS, Api, Body, Control, Response};
pub(crate) use table::{Decided, Refuse};
pub(crate) use topic_partitions::describe_topic_partitions;
pub(crate) use topics::{create_topics, delete_topics};
pub(crate) use transactions::{
    add_offsets_to_txn, add_partitions_to_txn, end_txn, write_txn_markers,
};
pub(crate) use txn_offsets::txn_offset_commit;
pub(crate) use voters::{add_raft_voter, on_voters_changed, remove_raft_voter};

use crate::ids::ReqId;
use crate::mutant::{self, Mutant};
use crate::security::Identity;
use crate::wire::{Reader, Str, WireError};

/// The API with this key, if it is served to who asks.
pub fn served(key: i16, origin: Origin) -> Option<Api> {
    let peers = table::PEER_APIS.iter().filter(|_| origin == Origin::Broker);
    APIS.iter().chain(peers).find(|api| api.key == key).copied()
}

/// A request, decoded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Request {
    /// Version of the API that it came in, and that its reply goes out in.
    pub version: i16,
    /// Who asks.
    pub client: Client,
    /// The request.
    pub body: Body,
}

/// Where a connection comes in. What it may say depends on it: only brokers are believed to be followers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Origin {
    /// The listener for clients.
    #[default]
    Client,
    /// The listener for the brokers of the cluster.
    Broker,
}

/// Who asks.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Client {
    /// Where the connection came in.
    pub origin: Origin,
    /// By which of the listeners for clients it came in: its place in [`crate::Config::advertised`].
    pub listener: u16,
    /// `client.id`.
    pub id: Str,
    /// Where the connection comes from, with a slash before it, as Kafka shows it.
    pub host: Str,
    /// Who the client has proved to be.
    pub identity: Identity,
}

impl Client {
    /// Returns a copy that does not keep the request's frame in memory.
    pub(crate) fn detach(&self) -> Self {
        Self {
            id: self.id.detach(),
            ..self.clone()
        }
    }

    /// Returns the client of a request that this broker sends to the controller in this client's name.
    pub(crate) fn forwarded(&self) -> Self {
        let mut client = self.detach();
        client.identity.forwarder = Some(Default::default());
        client
    }
}

/// A request, all but its body: who asks, and where the answer goes.
#[derive(Clone, Debug)]
pub(crate) struct Asked {
    pub(crate) id: ReqId,
    pub(crate) version: i16,
    pub(crate) client: Client,
}

impl Asked {
    /// The request once more, to be kept: without a hold on the frame that it came in. `body` must have none, either.
    pub(crate) fn again(&self, body: Body) -> Request {
        Request {
            version: self.version,
            client: self.client.detach(),
            body,
        }
    }
}

/// What answers a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Reply {
    /// A response.
    Body(Response),
    /// A response with record bytes that the connection reads from the logs.
    Fetch(FetchReply),
    /// Nothing is sent (a produce with acks=0), but the request is done with.
    Nothing,
    /// As `Fetch`, for a share group.
    ShareFetch(FetchReply<crate::wire::generated::ShareFetchResponse>),
}

/// Bytes of decoded structures that one byte of a request may stand for. Generous for honest requests,
/// whose smallest elements take a few bytes on the wire and a few dozen in memory.
pub(crate) const EXPANSION: usize = 32;

/// The same of a whole request of a client: enough for 100,000 partitions. All of a request is handled in one turn, and others wait
/// meanwhile.
const MOST: usize = 16 << 20;

/// The elements of all arrays in a client's request: enough to assign the replicas of 100,000 partitions. A number takes four bytes
/// of [`MOST`], but its row in the response can take a hundred.
const MAX_ELEMENTS: usize = 1 << 19;

/// Decodes a request's body. `frame` begins after the request header.
///
/// # Errors
/// If the API or the version is not served, or the bytes are malformed: Kafka closes the connection then.
pub fn decode(key: i16, version: i16, client: Client, frame: Bytes) -> Result<Request, WireError> {
    let is_node = client.origin == Origin::Broker;
    decode_from(key, version, client, frame, is_node)
}

/// As [`decode`], for a driver that knows whether the sender is a node. Any other sender has the limits of a client, on every listener.
///
/// # Errors
/// As [`decode`].
pub fn decode_from(
    key: i16,
    version: i16,
    client: Client,
    frame: Bytes,
    is_node: bool,
) -> Result<Request, WireError> {
    let served = served(key, client.origin).filter(|api| (api.min..=api.max).contains(&version));
    let (most, elements) = if is_node || mutant::is(Mutant::RequestOfAnySize) {
        (usize::MAX, usize::MAX)
    } else {
        (MOST, MAX_ELEMENTS)
    };
    let budget = frame.len().saturating_mul(EXPANSION).saturating_add(4096);
    let budget = budget.min(most);
    let r = &mut Reader::new(frame, budget).with_max_elements(elements);
    let body = match served {
        Some(_) => Body::decode(key, version, r)?,
        None => None,
    };
    let body = body.ok_or(WireError::Version {
        message: "request",
        version,
    })?;
    Ok(Request {
        version,
        client,
        body,
    })
}
