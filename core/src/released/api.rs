//! Kafka's APIs as a driver sees them: requests, responses, and which are served.

pub use crate::protocol::{
    APIS, Api, Body, Client, Control, FetchReply, Origin, Produce, ProducePartition, ProduceTopic,
    RecordsResponse, Reply, Request, Response, decode, decode_from, served,
};

/// ApiVersions (KIP-35, KIP-511).
pub mod api_versions {
    pub use crate::handlers::api_versions::unsupported;
}
