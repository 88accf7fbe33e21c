//! `one-holder`: no two members of a group work on one partition at the same instant.
//!
//! A member that has fallen silent does not count once its coordinator has removed it, provided that its timeout has passed.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_core::Node;
use highwater_core::coordinator::{Groups, partition_of};
use highwater_core::wire::Str;
use highwater_io_sim::{clock, fault};

use crate::client::Client;
use crate::client::groups::Membership;
use crate::events;
use crate::exclusions::Exclusion;
use crate::library::cluster::lock;
use crate::world::OFFSETS;

thread_local! {
    static GROUPS: RefCell<Vec<(Str, Holders)>> = RefCell::default();
}

#[derive(Debug, Default)]
struct Holding {
    partitions: BTreeSet<i32>,
    /// The member's id and generation.
    member: (Str, i32),
    /// The latest coordinator has this member.
    is_listed: bool,
    /// The coordinator must not remove the member before this time.
    valid_until: Duration,
    late: Option<Late>,
}

/// Requests that have had no response, and may still arrive.
#[derive(Clone, Debug)]
struct Late {
    /// The partitions that none of them releases.
    kept: BTreeSet<i32>,
    /// When their connections were found closed at both ends.
    closed_at: Option<Duration>,
}

impl Holding {
    fn counts(&self) -> bool {
        !self.partitions.is_empty() && (self.is_listed || clock::mono() < self.valid_until)
    }

    /// Call it on the member's machine.
    fn note_closed(&mut self) {
        if let Some(late) = &mut self.late
            && !fault::has_abandoned_connection(madsim::plugin::node())
        {
            late.closed_at.get_or_insert_with(clock::mono);
        }
    }

    /// Returns the partitions that the coordinator must take the member to own.
    fn certain(&self) -> BTreeSet<i32> {
        (self.late.as_ref()).map_or_else(
            || self.partitions.clone(),
            |late| &self.partitions & &late.kept,
        )
    }
}

/// Notes which members the node has, if it is their latest coordinator.
pub(super) fn observe(node: &Node) {
    GROUPS.with_borrow(|groups| {
        for coordinator in node
            .coordinators()
            .filter(|it| !groups.is_empty() && it.has_read())
        {
            let (Some(log), Some(topic)) = (
                node.partition(coordinator.log),
                node.image().topics.get(OFFSETS),
            ) else {
                continue;
            };
            for (name, holders) in groups {
                if partition_of(name, topic.partitions.len()) == log.number
                    && events::latest_leader(&log.folder()) == Some(madsim::plugin::node())
                {
                    for holding in lock(&holders.0).values_mut() {
                        holding.is_listed = has_member(&coordinator.state, name, &holding.member);
                    }
                }
            }
        }
    });
}

/// A static member of a classic group keeps its id, but not its partitions, if it misses a rebalance.
fn has_member(groups: &Groups, name: &str, (id, generation): &(Str, i32)) -> bool {
    (groups.groups.get(name))
        .is_some_and(|it| it.generation == *generation && it.members.contains_key(id))
        || (groups.consumer_groups.get(name)).is_some_and(|it| it.members().contains_key(id))
        || (groups.streams_groups.get(name)).is_some_and(|it| it.has_member(id))
}

/// The members of one group, by slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Holders(Arc<Mutex<BTreeMap<u64, Holding>>>);

impl Holders {
    pub(crate) fn of(group: &str) -> Self {
        let holders = Self::default();
        GROUPS.with_borrow_mut(|groups| groups.push((group.into(), holders.clone())));
        holders
    }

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

    /// Sends a request that tells the coordinator what the member owns now.
    pub(crate) async fn send<T>(
        &self,
        request: impl Future<Output = io::Result<T>>,
    ) -> io::Result<T> {
        // The process may be killed before the response.
        let before = self.update(|it| {
            it.note_closed();
            let kept = it.certain();
            it.late.replace(Late {
                kept,
                closed_at: None,
            })
        });
        let response = request.await?;
        self.update(|it| it.late = before);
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
                it.late
                    .take_if(|late| late.closed_at.is_some_and(|at| at <= sent));
                it.valid_until = sent + timeout;
                it.note_closed();
            });
            self.check(client);
        }
    }

    /// The member works on these partitions now.
    pub(crate) fn hold(
        &self,
        client: &Client,
        me: &Membership,
        partitions: impl IntoIterator<Item = i32>,
    ) {
        self.update(|it| {
            it.is_listed &= it.member.0 == me.id;
            (it.member, it.partitions) = (
                (me.id.clone(), me.generation),
                partitions.into_iter().collect(),
            );
        });
        self.check(client);
    }

    fn check(&self, client: &Client) {
        let all = lock(&self.all.0);
        let own = &all[&self.slot];
        for (slot, other) in all
            .iter()
            .filter(|it| *it.0 != self.slot && own.counts() && it.1.counts())
        {
            let (mine, theirs) = (own.certain(), other.certain());
            Exclusion::LateMembershipRequest
                .applies_if(mine != own.partitions || theirs != other.partitions);
            if !mine.is_disjoint(&theirs) {
                let what = format!(
                    "{} works on {own:?}, while slot {slot} works on {other:?}",
                    client.name
                );
                client.world.violate("one-holder", what);
            }
        }
    }

    /// The member stops working.
    pub(crate) fn release(&self) {
        self.update(|it| (it.partitions, it.valid_until, it.is_listed) = Default::default());
    }
}

impl Drop for Holder {
    fn drop(&mut self) {
        self.release();
    }
}
