//! Limits the reads that run or hold memory at a time, and shares those slots among clients.

use alloc::collections::{BTreeMap, BTreeSet};

use super::Owner;
use crate::ids::{ConnId, ReadId};
use crate::limit_cap::LimitCap;
use crate::wire::Str;

/// A kind of read with its own slots, so that no kind can starve another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Pool {
    /// Coordinators that load, and comparisons after a recovery.
    LocalLoad,
    LocalSearch,
    LocalShare,
    RemoteShare,
    RemoteFetch,
    RemoteSearch,
}

impl Pool {
    fn size(self, limit_cap: LimitCap) -> usize {
        limit_cap.limit(match self {
            Self::LocalShare => 64,
            Self::RemoteShare | Self::RemoteFetch => 32,
            Self::LocalLoad | Self::LocalSearch => 16,
            Self::RemoteSearch => 8,
        })
    }

    /// Returns true if a read keeps its slot while its chunk is in memory.
    pub(super) fn holds_chunks(self) -> bool {
        matches!(self, Self::RemoteShare | Self::RemoteFetch)
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Client {
    /// A chunk serves every consumer at its offset, so consumers share one queue.
    Consumers,
    Connection(ConnId),
    Group(Str),
}

impl Client {
    pub(super) fn of(owner: &Owner) -> Self {
        match owner {
            Owner::Search(search) => Self::Connection(search.request.conn),
            Owner::Share { group, .. } => Self::Group(group.clone()),
            Owner::Fetch
            | Owner::Recheck { .. }
            | Owner::Comparison { .. }
            | Owner::Groups(_)
            | Owner::Transactions(_) => Self::Consumers,
        }
    }
}

/// The pools that have any read.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Slots(BTreeMap<Pool, Usage>);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Usage {
    taken: BTreeMap<ReadId, Client>,
    /// Read ids rise, so each set is in the order of arrival.
    queues: BTreeMap<Client, BTreeSet<ReadId>>,
}

impl Slots {
    /// Returns true if a new read may start at once.
    pub(super) fn is_free(&self, pool: Pool, limit_cap: LimitCap) -> bool {
        (self.0.get(&pool))
            .is_none_or(|usage| usage.queues.is_empty() && usage.taken.len() < pool.size(limit_cap))
    }

    pub(super) fn has_queue(&self, pool: Pool) -> bool {
        (self.0.get(&pool)).is_some_and(|usage| !usage.queues.is_empty())
    }

    pub(super) fn enter(&mut self, (pool, client): (Pool, Client), id: ReadId, takes_slot: bool) {
        let usage = self.0.entry(pool).or_default();
        if takes_slot {
            usage.taken.insert(id, client);
        } else {
            usage.queues.entry(client).or_default().insert(id);
        }
    }

    pub(super) fn leave(&mut self, (pool, client): (Pool, Client), id: ReadId) {
        let usage = self.0.entry(pool).or_default();
        if usage.taken.remove(&id).is_none() {
            usage.dequeue(&client, id);
        }
        if usage.taken.is_empty() && usage.queues.is_empty() {
            self.0.remove(&pool);
        }
    }

    /// Gives a free slot to the oldest read among the clients with the fewest slots, and returns that read.
    pub(super) fn promote(&mut self, limit_cap: LimitCap) -> Option<ReadId> {
        let mut pools = self.0.iter_mut();
        let (_, usage) = pools.find(|(pool, usage)| {
            !usage.queues.is_empty() && usage.taken.len() < pool.size(limit_cap)
        })?;
        let candidates = usage.queues.iter().filter_map(|(client, queue)| {
            let taken = usage
                .taken
                .values()
                .filter(|other| *other == client)
                .count();
            Some((taken, *queue.first()?, client))
        });
        let (id, client) = candidates
            .min()
            .map(|(_, id, client)| (id, client.clone()))?;
        usage.dequeue(&client, id);
        usage.taken.insert(id, client);
        Some(id)
    }
}

impl Usage {
    fn dequeue(&mut self, client: &Client, id: ReadId) {
        if (self.queues.get_mut(client)).is_some_and(|queue| queue.remove(&id) && queue.is_empty())
        {
            self.queues.remove(client);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_free_slot_goes_to_the_client_with_the_fewest() {
        let (mut slots, limit_cap) = (Slots::default(), LimitCap::default());
        let of = |conn| (Pool::RemoteSearch, Client::Connection(ConnId(conn)));
        for id in 0..11 {
            let is_free = slots.is_free(Pool::RemoteSearch, limit_cap);
            slots.enter(of(1 + id / 10), ReadId(id), is_free);
        }
        assert_eq!(slots.promote(limit_cap), None);
        let order = [0, 1, 2].map(|ended| {
            slots.leave(of(1), ReadId(ended));
            slots.promote(limit_cap).unwrap().0
        });
        assert_eq!(order, [10, 8, 9]);
    }
}
