//! The checker: which member was given which partition in which epoch, as the clients saw it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::wire::Str;

use crate::client::Client;
use crate::client::groups::Membership;
use crate::workload::groups::Book;
use crate::world::World;

/// A handle to the group's history.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ownership(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// By partition and epoch: the members that were given it, each with its instance id or else its member id.
    grants: BTreeMap<(i32, i32), BTreeMap<Str, Str>>,
    /// By slot: the epoch and the partitions of its member, if it has joined.
    holdings: BTreeMap<u64, (i32, BTreeSet<i32>)>,
}

impl Ownership {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records an assignment, and checks that each partition has one owner in its epoch. The processes of a static member count as one.
    pub(super) fn granted(&self, world: &World, me: &Membership, partitions: &BTreeSet<i32>) {
        let (epoch, owner) = (me.generation, me.instance.as_ref().unwrap_or(&me.id));
        let mut state = self.state();
        for &partition in partitions {
            let members = state.grants.entry((partition, epoch)).or_default();
            members.insert(me.id.clone(), owner.clone());
            if members.values().any(|other| other != owner) {
                let what =
                    format!("partition {partition} has the owners {members:?} in epoch {epoch}");
                world.violate("one-owner", what);
            }
        }
    }

    pub(super) fn holds(&self, slot: u64, holding: Option<(i32, BTreeSet<i32>)>) {
        match holding {
            Some(holding) => self.state().holdings.insert(slot, holding),
            None => self.state().holdings.remove(&slot),
        };
    }

    /// Commits, and checks that the commit fails if another member already has one of the partitions in a later epoch.
    ///
    /// This also detects a partition that is assigned before its owner has revoked it, because that owner's commits still succeed.
    pub(super) async fn commit(
        &self,
        client: &mut Client,
        book: &Book,
        me: &Membership,
        partitions: &BTreeMap<i32, i64>,
    ) {
        if partitions.is_empty() {
            return;
        }
        let successor = partitions.keys().find_map(|&partition| {
            let state = self.state();
            let mut later = state
                .grants
                .range((partition, me.generation + 1)..=(partition, i32::MAX));
            let (&(_, epoch), _) = later.find(|(_, members)| !members.contains_key(&me.id))?;
            Some((partition, epoch))
        });
        match client.commit_partitions(me, partitions).await {
            Ok(Ok(())) => book.acked(partitions),
            Ok(Err(_)) => return,
            Err(_) => return book.on_unanswered(partitions),
        }
        if let Some((partition, epoch)) = successor {
            let what = format!(
                "{} committed for partition {partition} with epoch {}, after another member got it in epoch {epoch}",
                me.id, me.generation
            );
            client.world.violate("fencing", what);
        }
    }

    /// Checks that all members are in one epoch, and share all partitions evenly.
    pub(super) fn check_converged(&self, slots: u64, count: i32) -> Result<(), String> {
        let holdings = &self.state().holdings;
        let epochs = BTreeSet::from_iter(holdings.values().map(|(epoch, _)| epoch));
        let mut all = Vec::from_iter(holdings.values().flat_map(|(_, held)| held).copied());
        all.sort_unstable();
        let share = count as usize / slots as usize;
        let is_even = holdings
            .values()
            .all(|(_, held)| (share..=share + 1).contains(&held.len()));
        if holdings.len() as u64 == slots
            && epochs.len() == 1
            && is_even
            && all.into_iter().eq(0..count)
        {
            return Ok(());
        }
        Err(format!(
            "{slots} members should share {count} partitions in one epoch, but have {holdings:?}"
        ))
    }

    /// Returns the number of epochs in which partitions were assigned.
    pub(crate) fn rebalances(&self) -> u64 {
        BTreeSet::from_iter(self.state().grants.keys().map(|(_, epoch)| epoch)).len() as u64
    }
}
