//! The server side of the Kafka protocol.
//!
//! `listeners` accepts connections, within the `connection_limits`. A `connection` reads requests, authenticates them (`security`) and
//! checks their batches (`validation`), and reports them as [`Event`]s. It gets back answers, which `response` encodes and `socket_writer`
//! sends. `response_budget` limits the memory and the `fetch_files` that unsent responses hold.

pub(crate) mod connection;
pub(crate) mod connection_limits;
pub(crate) mod fetch_files;
pub(crate) mod initial_topics;
mod joined_writer;
pub(crate) mod listeners;
pub(crate) mod response;
pub(crate) mod response_budget;
pub(crate) mod security;
pub(crate) mod socket_writer;
pub(crate) mod validation;

use highwater_core::api::{Origin, Request};
use highwater_core::{ConnId, ReqId};

use crate::storage::ranges::Unreadable;
use crate::transport::budget::Hold;
use response::{Answer, Asked};

/// Takes a connection's responses, each with the number of its request. An empty channel of tokio would take a kilobyte.
pub(crate) type AnswerSender = futures_channel::mpsc::UnboundedSender<(u64, Box<Answer>)>;

/// What a request counts against until the shard has handled it.
#[derive(Debug, Default)]
pub(crate) struct Holds {
    /// A Produce request has this in its buffer instead.
    pub(crate) _memory: Option<Hold>,
    /// Its connection's limit of unwritten bytes. Storage keeps it while the batches wait for an I/O thread.
    pub(crate) unwritten: Option<tokio::sync::OwnedSemaphorePermit>,
}

/// What a connection reports.
#[derive(Debug)]
#[allow(
    clippy::large_enum_variant,
    reason = "nearly all events are the large one, and a box would cost each an allocation"
)]
pub(crate) enum Event {
    Connected(ConnId, Origin, AnswerSender),
    /// A request, what its response needs of its header, and its share of the memory budget.
    Request(ReqId, Asked, Request, Holds),
    /// The records of a response could not be read.
    Unreadable(Unreadable),
    /// A quota has removed the records from a Fetch response.
    FetchThrottled(ConnId),
    Closed(ConnId),
}
