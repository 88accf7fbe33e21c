//! Passes each completed read of a log to its owner.

use super::Broker;
use crate::api;
use crate::reader::{Chunk, Owner};
use crate::turn::Turn;

impl Broker {
    /// `chunk` is `None` if the read was cancelled.
    pub(crate) fn on_chunk(&mut self, turn: &mut Turn<'_>, chunk: Option<Chunk>) {
        let (Some(chunk), replicas) = (chunk, &mut self.replicas) else {
            return;
        };
        match chunk.read.owner {
            Owner::Groups(epoch) => self.coordinators.on_chunk(turn, replicas, epoch, &chunk),
            Owner::Transactions(epoch) => self.transactions.on_chunk(turn, replicas, epoch, &chunk),
            Owner::Search(search) => api::on_searched(turn, replicas, search, &chunk),
            Owner::Fetch => api::on_remote_chunk(turn, replicas, chunk),
            Owner::Share { ref group, .. } => self.shares.on_chunk(turn, replicas, group, &chunk),
        }
    }
}
