//! What is known of a group from its members: who owned what, what was committed, processed and begun at.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use highwater_core::Offset;
use highwater_core::invariant::delivery::{self, Delivery, Tenure};
use highwater_core::invariant::history::Violation;
use highwater_core::mutant;
use highwater_core::wire::Str;
use highwater_io_sim::clock;

use crate::audit::Holders;
use crate::client::Client;
use crate::client::groups::Told;
use crate::exclusions::Exclusion;
use crate::topic::Topic;
use crate::world::World;

/// A handle to the shared book of one group.
#[derive(Clone, Debug)]
pub(crate) struct Book {
    pub(crate) world: World,
    pub(crate) name: Str,
    pub(crate) topic: Topic,
    pub(crate) holders: Holders,
    commits_after: bool,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    /// By partition.
    deliveries: BTreeMap<i32, Delivery>,
    /// By partition: the greatest commit that was acknowledged.
    committed: BTreeMap<i32, Offset>,
    /// The partitions and offsets of the commits that may still take effect.
    unanswered: BTreeSet<(i32, Offset)>,
    tenures: Vec<Tenure>,
    /// By seat: the generation of the member that sits there, while it is one of the group.
    seats: BTreeMap<u64, i32>,
    /// By generation: how long a member's JoinGroup lasted, and when its LeaveGroup had succeeded.
    leaves: BTreeMap<i32, (Range<Duration>, Duration)>,
    rebalances: u64,
    commits: u64,
}

impl State {
    /// If a member of the same rebalance as `join` has left before `sent`, returns when it had begun to join.
    fn join_of_departed(
        &self,
        generation: i32,
        join: &Range<Duration>,
        sent: Duration,
    ) -> Option<Duration> {
        let (other, left) = self.leaves.get(&generation)?;
        // A group that was empty may use a generation's number again.
        let is_same_rebalance = other.start < join.end && join.start < other.end;
        (*left < sent && is_same_rebalance).then_some(other.start)
    }
}

impl Book {
    pub(crate) fn new(world: &World, name: &str, commits_after: bool) -> Self {
        Self {
            world: world.clone(),
            name: name.into(),
            topic: world.draw_topic(),
            holders: Holders::of(name),
            commits_after,
            state: Arc::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn commits_after(&self) -> bool {
        mutant!(CommitOrderSwapped => return !self.commits_after);
        self.commits_after
    }

    /// The greatest generation that a member was given an assignment of.
    pub(crate) fn generation(&self) -> i32 {
        let state = self.state();
        let generations = state.tenures.iter().map(|tenure| tenure.generation);
        generations.max().unwrap_or(0)
    }

    /// A commit has had no response, and its member goes on under the same id.
    pub(crate) fn on_unanswered(&self, offsets: &BTreeMap<i32, Offset>) {
        self.state().unanswered.extend(offsets.clone());
    }

    /// Commits were acknowledged.
    pub(crate) fn acked(&self, offsets: &BTreeMap<i32, Offset>) {
        let mut state = self.state();
        state.commits += 1;
        let mut further = false;
        for (&partition, &offset) in offsets {
            let known = state.committed.entry(partition).or_default();
            further |= offset > *known;
            *known = offset.max(*known);
        }
        drop(state);
        if further {
            self.world.got_on();
        }
    }

    /// Fetches the group's offsets. They must include each commit that was acknowledged before.
    pub(crate) async fn fetch_offsets(
        &self,
        client: &mut Client,
        partitions: &[i32],
    ) -> Told<BTreeMap<i32, Offset>> {
        let floors = self.state().committed.clone();
        let is_deposed = !self
            .world
            .is_latest_coordinator(&client.coordinator(), &self.name);
        let (coordinator, sent) = (client.coordinator(), clock::mono());
        let told = client.committed(&self.name, partitions).await?;
        if told.is_ok() {
            (self.world).answered_as_leader(&coordinator, &self.world.log_of(&self.name), sent);
        }
        for (&partition, &offset) in told.iter().flatten() {
            let end = self.topic.high_watermarks().greatest(partition);
            if offset > end {
                let what = format!(
                    "group {} has the committed offset {offset} in partition {partition}, which ends at {end}",
                    self.name
                );
                self.world.violate("commit-beyond-end", what);
            }
            let (mut floor, mut state) =
                (floors.get(&partition).copied().unwrap_or(0), self.state());
            let is_late = offset < floor && state.unanswered.contains(&(partition, offset));
            if Exclusion::DeposedCoordinator.applies_if(is_deposed) {
                floor = 0;
            } else if Exclusion::LateCommit.applies_if(is_late) {
                // A commit that was acknowledged meanwhile stands.
                if state.committed.get(&partition) == Some(&floor) {
                    state.committed.insert(partition, offset);
                }
                floor = offset;
            }
            let delivery = state.deliveries.entry(partition).or_default();
            delivery.starts.push((floor, offset.max(0)));
        }
        Ok(told)
    }

    /// Records were handed to the application.
    pub(crate) fn processed(&self, partition: i32, offsets: impl IntoIterator<Item = Offset>) {
        let mut state = self.state();
        let delivery = state.deliveries.entry(partition).or_default();
        for offset in offsets {
            *delivery.processed.entry(offset).or_default() += 1;
        }
    }

    /// A member was given its assignment.
    pub(crate) fn assigned(&self, seat: u64, tenure: Tenure) {
        let mut state = self.state();
        state.rebalances += 1;
        state.seats.insert(seat, tenure.generation);
        state.tenures.push(tenure);
    }

    /// A member of `generation`, whose JoinGroup lasted for `join`, has left the group.
    pub(crate) fn on_left(&self, generation: i32, join: Range<Duration>) {
        self.state()
            .leaves
            .insert(generation, (join, clock::mono()));
    }

    /// A heartbeat or a SyncGroup has succeeded. If a member had left its generation before, nobody reads that member's partitions.
    pub(crate) fn on_confirmed(
        &self,
        client: &Client,
        (generation, join): (i32, &Range<Duration>),
        sent: Duration,
    ) {
        let joined = self.state().join_of_departed(generation, join, sent);
        // A new coordinator need not know of the departure.
        if let Some(joined) = joined
            && self
                .world
                .has_coordinated_since(&client.coordinator(), &self.name, joined)
        {
            let what = format!(
                "group {} stays in generation {generation}, which a member has left",
                self.name
            );
            self.world.violate("group-rebalances", what);
        }
    }

    /// A request of a generation that has ended has succeeded.
    pub(crate) fn on_stale_request(&self, request: &str, generation: i32) {
        let name = &self.name;
        let what = format!(
            "group {name} accepted a {request} of generation {generation}, which has ended"
        );
        self.world.violate("fencing", what);
    }

    /// The member of a seat is not one of the group now, or does not know.
    pub(crate) fn unseated(&self, seat: u64) {
        self.state().seats.remove(&seat);
    }

    /// True if `seats` members are in one generation.
    pub(crate) fn is_stable(&self, seats: u64) -> bool {
        let state = self.state();
        let mut generations: Vec<i32> = state.seats.values().copied().collect();
        let seated = generations.len() as u64;
        generations.dedup();
        seated == seats && generations.len() == 1
    }

    /// Assignments given, and commits acknowledged.
    pub(crate) fn counts(&self) -> (u64, u64) {
        let state = self.state();
        (state.rebalances, state.commits)
    }

    /// What does not hold.
    pub(crate) fn verdict(&self) -> Option<Violation> {
        let state = self.state();
        let properties: &[delivery::Property] = if self.commits_after {
            &delivery::AT_LEAST_ONCE
        } else {
            &delivery::AT_MOST_ONCE
        };
        let deliveries = state.deliveries.iter().map(|(partition, one)| {
            let at = format!("partition {partition}: ");
            (at, delivery::judge(one, properties))
        });
        let tenures = [
            delivery::one_owner(&state.tenures),
            delivery::generations_grow(&state.tenures),
        ];
        let tenures = tenures.into_iter().map(|judged| (String::new(), judged));
        deliveries.chain(tenures).find_map(|(at, judged)| {
            let Violation { property, what } = judged.err()?;
            Some(Violation {
                property,
                what: format!("group {}: {at}{what}", self.name),
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_departure_counts_only_for_members_of_the_same_rebalance() {
        let at = Duration::from_secs;
        let mut state = State::default();
        state.leaves.insert(1, (at(1)..at(3), at(5)));
        let departed = |join, sent| state.join_of_departed(1, &join, at(sent));
        assert_eq!(departed(at(2)..at(3), 6), Some(at(1)));
        assert_eq!(departed(at(2)..at(3), 4), None);
        assert_eq!(departed(at(7)..at(8), 9), None);
    }
}
