//! Finds the broker for a request, makes one attempt, and decides whether the response is definite.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::coordinator::partition_of;
use highwater_io_sim::clock;

use super::TOPIC;
use super::request::{BEYOND_END, Reply, Request};
use super::wire::{Envelope, REBALANCE_MS};
use crate::client::Client;
use crate::client::transactions::RETRIABLE;
use crate::events;
use crate::world::OFFSETS;

/// How long the first attempt waits for a response. Each timeout adds as much, so that slow disks and quotas only delay a driver.
pub(super) const TIMEOUT: Duration = Duration::from_millis(300);
const MAX_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) enum Attempt {
    NotSent,
    /// The broker may still handle the request.
    Unanswered,
    /// The response is a retriable error, or may come from outdated state.
    InDoubt,
    Definite(Reply),
}

#[derive(Debug)]
pub(super) struct Router {
    pub(super) client: Client,
    /// By partition, also of the internal topics: the address of its leader.
    leaders: BTreeMap<String, String>,
    /// The partitions of `__consumer_offsets` and of `__transaction_state`.
    counts: (usize, usize),
    /// `group.initial.rebalance.delay.ms`.
    join_delay_ms: u32,
}

impl Router {
    pub(super) fn new(mut client: Client, config: &highwater_core::Config) -> Self {
        client.limit = TIMEOUT;
        Self {
            client,
            leaders: BTreeMap::new(),
            counts: (
                config.offsets_partitions as usize,
                config.transactions_partitions as usize,
            ),
            join_delay_ms: config.group_initial_rebalance_delay_ms,
        }
    }

    /// Returns when a coordinator last began to load the group's partition.
    pub(super) fn last_load(&self, group: &str) -> Option<Duration> {
        events::last_load(&format!("{OFFSETS}-{}", partition_of(group, self.counts.0)))
    }

    pub(super) async fn attempt(&mut self, envelope: &Envelope, request: &Request) -> Attempt {
        let Some((partition, address)) = self.find(envelope, request).await else {
            return Attempt::NotSent;
        };
        let (client, sent) = (&mut self.client, clock::mono());
        let (limit, epoch) = (client.limit, events::latest_epoch(&partition));
        if matches!(request, Request::Join(id) if !id.is_empty()) {
            client.limit +=
                Duration::from_millis(u64::from(self.join_delay_ms) + REBALANCE_MS as u64);
        }
        client.use_coordinator(&address);
        let reply = envelope.send(client, &address, request).await;
        let (world, name) = (&client.world, &envelope.name);
        world.note(format_args!("{name}: {request:?} to {address}: {reply:?}"));
        let has_timed_out = reply.is_err() && clock::mono() >= sent + limit;
        client.limit = match has_timed_out {
            true => MAX_TIMEOUT.min(limit + TIMEOUT),
            false => TIMEOUT.max(limit - TIMEOUT / 4),
        };
        let Ok(reply) = reply else {
            return Attempt::Unanswered;
        };
        // A deposed leader responds from what it knew. A new one can have responded before it was deposed and elected again.
        let is_latest = world.is_latest_leader(&address, &partition)
            && epoch == events::latest_epoch(&partition);
        let is_definite = match (request, &reply) {
            (_, Reply::Rejected(code)) if RETRIABLE.contains(code) => {
                client.refused(&address, code.code());
                false
            }
            // A coordinator that is loading gives these responses to any member.
            (Request::Heartbeat(_), Reply::Done)
            | (Request::Sync(_), Reply::Rejected(ErrorCode::RebalanceInProgress)) => {
                is_latest && !world.was_loading_since(&address, sent)
            }
            // As in Kafka, a new leader compares the offset with a high watermark that may still be too low.
            (&Request::DeleteRecords(_, below), Reply::Rejected(ErrorCode::OffsetOutOfRange)) => {
                below == BEYOND_END
            }
            // These hold for a response of any broker, because they are about committed records.
            (Request::Produce(..), Reply::Offset(_))
            | (Request::Commit(..), Reply::Done)
            | (_, Reply::Records(_)) => true,
            _ => is_latest,
        };
        if !is_definite {
            return Attempt::InDoubt;
        }
        self.leaders.insert(partition, address);
        Attempt::Definite(reply)
    }

    /// Returns the partition whose leader handles the request, and an address with a connection. Only a definite response keeps the address.
    async fn find(&mut self, envelope: &Envelope, request: &Request) -> Option<(String, String)> {
        let (client, name) = (&mut self.client, &envelope.name);
        let (topic, index) = match *request {
            Request::Produce(index, _)
            | Request::Fetch(index, ..)
            | Request::List(index, ..)
            | Request::DeleteRecords(index, _) => (&*TOPIC, index as i32),
            Request::Init(_) | Request::Add(..) | Request::End(..) => {
                ("__transaction_state", partition_of(name, self.counts.1))
            }
            _ => (OFFSETS, partition_of(name, self.counts.0)),
        };
        let partition = format!("{topic}-{index}");
        let address = match (self.leaders.remove(&partition), topic) {
            (Some(address), _) => address,
            (None, OFFSETS) => {
                client.find_coordinator(name).await.ok()?.ok()?;
                client.coordinator()
            }
            (None, "__transaction_state") => {
                client.find_transactions(name).await.ok()?.ok()?;
                client.coordinator()
            }
            (None, _) => {
                let described = client.describe(&TOPIC).await.ok()??;
                described.leaders.get(index as usize)?.clone()?
            }
        };
        client.reach(&address).await.ok()?;
        Some((partition, address))
    }
}
