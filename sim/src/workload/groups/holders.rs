//! Compares what the members of a group work on, at the same instant.
//!
//! A coordinator may take a partition from a member that is silent. So a member counts only for as long as no timeout can have passed
//! since its last successful request.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_io_sim::clock;

use crate::client::Client;
use crate::client::groups::Membership;
use crate::library::cluster::lock;

/// A request without a response may take effect for this long. No fault delays one for longer.
const MAX_DELAY: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
struct Holding {
    partitions: BTreeSet<i32>,
    /// The coordinator cannot have removed the member before this time.
    valid_until: Duration,
    /// Until then, a late request may give up the partitions in the member's name.
    in_doubt_until: Duration,
}

/// The members of one group, by slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Holders(Arc<Mutex<BTreeMap<u64, Holding>>>);

impl Holders {
    /// Starts a new process in a slot. A static member inherits the late requests of its predecessors.
    pub(crate) fn enter(&self, slot: u64, is_static: bool) -> Holder {
        if !is_static {
            lock(&self.0).remove(&slot);
        }
        Holder {
            all: self.clone(),
            slot,
        }
    }
}

/// One process. It holds nothing once it is dropped.
#[derive(Debug)]
pub(crate) struct Holder {
    all: Holders,
    slot: u64,
}

impl Holder {
    fn update<T>(&self, update: impl FnOnce(&mut Holding) -> T) -> T {
        update(lock(&self.all.0).entry(self.slot).or_default())
    }

    /// Sends a request that can change what the coordinator takes the member to own.
    pub(crate) async fn send<T>(
        &self,
        request: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        let doubt = clock::mono() + MAX_DELAY;
        // The process may be killed before the response.
        let before = self.update(|it| std::mem::replace(&mut it.in_doubt_until, doubt));
        let response = request.await?;
        self.update(|it| it.in_doubt_until = before);
        Ok(response)
    }

    /// The request that the member sent at `sent` has succeeded, and the member has nothing to revoke.
    pub(crate) fn renew(&self, client: &Client, me: &Membership, sent: Duration) {
        // A deposed coordinator still answers, while its successor's timeouts run. One that is loading confirms every heartbeat, as
        // Kafka's does, even that of a member which has been removed.
        let (world, coordinator) = (&client.world, client.coordinator());
        if world.is_latest_coordinator(&coordinator, &me.group)
            && !world.was_loading_since(&coordinator, sent)
        {
            let timeout = Duration::from_millis(me.session_ms.min(me.rebalance_ms) as u64);
            self.update(|it| {
                if sent >= it.in_doubt_until {
                    it.valid_until = sent + timeout;
                }
            });
            self.check(client);
        }
    }

    /// The member works on these partitions now.
    pub(crate) fn hold(&self, client: &Client, partitions: impl IntoIterator<Item = i32>) {
        self.update(|it| it.partitions = partitions.into_iter().collect());
        self.check(client);
    }

    fn check(&self, client: &Client) {
        let (all, now) = (lock(&self.all.0), clock::mono());
        let own = &all[&self.slot];
        let overlaps = |(slot, other): &(&u64, &Holding)| {
            **slot != self.slot
                && now < own.valid_until.min(other.valid_until)
                && !own.partitions.is_disjoint(&other.partitions)
        };
        if let Some((slot, other)) = all.iter().find(overlaps) {
            let what = format!(
                "{} works on {:?}, while the member in slot {slot} works on {:?}",
                client.name, own.partitions, other.partitions
            );
            client.world.violate("one-holder", what);
        }
    }

    /// The member stops working.
    pub(crate) fn release(&self) {
        self.update(|it| (it.partitions, it.valid_until) = Default::default());
    }
}

impl Drop for Holder {
    fn drop(&mut self) {
        self.release();
    }
}
