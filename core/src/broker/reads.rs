//! Passes each completed read of a log to its owner.

use super::Broker;
use crate::handlers;
use crate::turn::{Chunk, Owner, Turn};

impl Broker {
    /// `chunk` is `None` if the read was cancelled.
    pub(crate) fn on_chunk(&mut self, turn: &mut Turn<'_>, chunk: Option<Chunk>) {
        let Some(chunk) = chunk else {
            return;
        };
        self.replicas.on_chunk(turn, &chunk);
        let (log, table) = (chunk.read.log, self.replicas.table_mut());
        let loaded = match chunk.read.owner {
            Owner::Groups(epoch) => self.coordinators.on_chunk(turn, table, epoch, &chunk),
            Owner::Transactions(epoch) => self.transactions.on_chunk(turn, table, epoch, &chunk),
            Owner::Search(search) => return handlers::on_searched(turn, table, search, &chunk),
            Owner::Comparison { .. } | Owner::Recheck { .. } => return,
            Owner::Fetch => return handlers::on_remote_chunk(turn, &self.replicas, chunk),
            Owner::Share { ref group, .. } => {
                return self.shares.on_chunk(turn, table, group, &chunk);
            }
        };
        if let Err(fault) = loaded {
            self.replicas.fail(turn, log, fault);
        }
    }
}
