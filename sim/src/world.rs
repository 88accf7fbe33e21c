//! What everyone in a simulated world shares: the story so far, what the clients saw, and whether it went wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Arguments, Display};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use highwater_core::coordinator::partition_of;
use highwater_core::invariant::history::Violation;
use highwater_core::invariant::replicas::Reign;
use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, ErrorCode};
use highwater_io_sim::{clock, fault};
use madsim::task::NodeId;
use tokio::sync::Notify;

use crate::events;
use crate::library::draw;
use crate::library::timeline;
use crate::plan::{Feature, Features, Plan};
use crate::time_limit::TimeLimit;
use crate::topic::{Topic, TopicPlan};

/// Precedes the names of the topics that are deleted and created again.
pub(crate) const REBORN_PREFIX: &str = "reborn.";

/// How long a leader of the quorum that is cut off from the other voters sends out heartbeats, and others may take it for
/// the active controller.
const LEASE: Duration = Duration::from_secs(4);

/// The name of the topic that every seed has.
pub(crate) const TOPIC: &str = "events";

/// The name of the first keyed topic.
pub(crate) const TABLE: &str = "table";

/// The topic that coordinators of groups write to.
pub(crate) const OFFSETS: &str = "__consumer_offsets";

/// A handle to the shared state.
#[derive(Clone, Debug)]
pub(crate) struct World {
    pub(crate) features: Features,
    /// The topic that every seed has, and then the keyed topics.
    pub(crate) topics: Arc<[Topic]>,
    pub(crate) time_limit: TimeLimit,
    state: Arc<Mutex<State>>,
    /// Told when something went wrong, once.
    broken: Arc<Notify>,
    /// Told when a client saw a partition whose log is out of use.
    offline: Arc<Notify>,
    /// True if there is but one node.
    alone: bool,
    /// `broker.session.timeout.ms`.
    session: Duration,
    offsets_partitions: usize,
    /// The number of the plan's producers.
    producers: u64,
    pub(crate) uses_zstd: bool,
}

#[derive(Debug, Default)]
struct State {
    /// A disaster has begun, so violations of the ordinary properties do not count.
    allows_loss: bool,
    /// An administrator may raise `message.max.bytes`.
    allows_large_commits: bool,
    /// Addresses of nodes that clients know to be away.
    away: Vec<String>,
    /// The machines of the clients that have had a right revoked.
    revoked: BTreeSet<NodeId>,
    /// The greatest error that a node's wall clock has had.
    max_skew_ms: i64,
    /// Who was said to lead what.
    reigns: BTreeSet<Reign>,
    lasting_topics: BTreeMap<String, (Uuid, i32)>,
    /// By address: the machines that the brokers run on.
    machines: BTreeMap<String, NodeId>,
    /// By partition and address: since when a leader that was deposed long ago has answered clients.
    stale: BTreeMap<(String, String), Duration>,
    /// The active controller that a client heard of last.
    controller: i32,
    /// Where a log is out of use.
    offline_at: String,
    /// True once faults are over.
    eased: bool,
    /// A follower has not gained on its leader for a long time.
    has_copy_stalled: bool,
    violation: Option<Violation>,
    acked: u64,
    read: u64,
    reborn: u64,
    /// Producers that have written, or will, to see whether that is possible.
    probes: u64,
    trims: u64,
    /// By the name of a topic that is not in `topics`: the offset below which its workload may have deleted records.
    requested_starts: BTreeMap<String, i64>,
    /// Grows with everything that comes to an end.
    progress: u64,
}

impl World {
    pub(crate) fn new(plan: &Plan) -> Self {
        let keyed = plan
            .topics
            .iter()
            .filter(|_| plan.features.has_any(Feature::OF_TOPICS));
        let topics = [TopicPlan::events(plan.partitions)]
            .into_iter()
            .chain(keyed.cloned());
        Self {
            features: plan.features,
            topics: topics
                .map(|topic| Topic::new(topic, plan.features))
                .collect(),
            time_limit: TimeLimit::default(),
            state: Arc::default(),
            broken: Arc::default(),
            offline: Arc::default(),
            alone: plan.nodes() == 1,
            offsets_partitions: plan.offsets_partitions as usize,
            producers: plan.producers,
            uses_zstd: plan.uses_zstd && plan.has(Feature::Compressed),
            session: Duration::from_millis(plan.session_ms.into()),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds an event to the story.
    pub(crate) fn note(&self, what: Arguments<'_>) {
        timeline::note(what);
    }

    /// A property does not hold. The first counts.
    pub(crate) fn violate(&self, property: &'static str, what: String) {
        if self.allows_loss() {
            return;
        }
        timeline::warning(format_args!("VIOLATION {property}: {what}"));
        if self.violation().is_none() {
            timeline::mark(property);
        }
        let violation = Violation { property, what };
        self.state().violation.get_or_insert(violation);
        self.broken.notify_one();
    }

    /// Turns the ordinary checks off, or on again.
    pub(crate) fn allow_loss(&self, is_allowed: bool) {
        self.state().allows_loss = is_allowed;
    }

    pub(crate) fn allows_loss(&self) -> bool {
        self.state().allows_loss
    }

    /// Reports a failed check of `subject`.
    pub(crate) fn check(&self, subject: impl Display, checked: Result<(), Violation>) {
        if let Err(Violation { property, what }) = checked {
            self.violate(property, format!("{subject}: {what}"));
        }
    }

    /// Draws a topic for a reader. Most get the one that has all of the seed's features.
    pub(crate) fn draw_topic(&self) -> Topic {
        let any = draw::pick(&self.topics);
        self.topics
            .get(1)
            .filter(|_| draw::percent(70))
            .cloned()
            .unwrap_or(any)
    }

    /// Returns false for a dedicated controller.
    pub(crate) fn is_broker(&self, address: &str) -> bool {
        self.state().machines.contains_key(address)
    }

    pub(crate) fn skew_clock(&self, node: NodeId, skew_ms: i64) {
        fault::skew_wall(node, skew_ms);
        let mut state = self.state();
        state.max_skew_ms = state.max_skew_ms.max(skew_ms.abs());
        for topic in self.topics.iter() {
            topic.contents().max_skew_ms = state.max_skew_ms;
        }
    }

    pub(crate) fn max_skew_ms(&self) -> i64 {
        self.state().max_skew_ms
    }

    /// What went wrong so far.
    pub(crate) fn violation(&self) -> Option<Violation> {
        self.state().violation.clone()
    }

    /// Resolves when something has gone wrong.
    pub(crate) async fn broken(&self) {
        self.broken.notified().await;
    }

    /// A client was told that a partition's log is out of use: only a restart of its node brings it back.
    pub(crate) fn went_offline(&self, address: &str) {
        address.clone_into(&mut self.state().offline_at);
        self.offline.notify_one();
    }

    /// Resolves when a partition has gone offline since this was last asked: with the address of its node.
    pub(crate) async fn offline(&self) -> String {
        self.offline.notified().await;
        self.state().offline_at.clone()
    }

    /// True if there is but one node.
    pub(crate) fn is_alone(&self) -> bool {
        self.alone
    }

    /// Faults are over.
    pub(crate) fn eases(&self) {
        self.state().eased = true;
    }

    pub(crate) fn on_stalled_copy(&self) {
        self.state().has_copy_stalled = true;
    }

    pub(crate) fn has_copy_stalled(&self) -> bool {
        self.state().has_copy_stalled
    }

    pub(crate) fn allow_large_commits(&self) {
        self.state().allows_large_commits = true;
    }

    pub(crate) fn allows_large_commits(&self) -> bool {
        self.state().allows_large_commits
    }

    /// True once faults are over.
    pub(crate) fn is_eased(&self) -> bool {
        self.state().eased
    }

    /// Clients do not turn to these nodes any more for what any node can tell, as real ones ask only brokers that are said to live.
    pub(crate) fn tell_away(&self, addresses: Vec<String>) {
        self.state().away = addresses;
    }

    pub(crate) fn is_away(&self, address: &String) -> bool {
        self.state().away.contains(address)
    }

    /// A node runs on this machine.
    pub(crate) fn runs_on(&self, address: String, machine: NodeId) {
        self.state().machines.insert(address, machine);
    }

    /// Returns true if the node at `address` is the latest leader of the partition.
    pub(crate) fn is_latest_leader(&self, address: &str, partition: &str) -> bool {
        self.state().machines.get(address).copied() == events::latest_leader(partition)
    }

    /// Returns the partition that has a group's state.
    pub(crate) fn log_of(&self, group: &str) -> String {
        format!("{OFFSETS}-{}", partition_of(group, self.offsets_partitions))
    }

    /// Returns true if the node at `address` is the latest coordinator of the group.
    pub(crate) fn is_latest_coordinator(&self, address: &str, group: &str) -> bool {
        self.is_latest_leader(address, &self.log_of(group))
    }

    /// As [`events::was_loading_since`], for the node at `address`.
    pub(crate) fn was_loading_since(&self, address: &str, time: Duration) -> bool {
        (self.state().machines.get(address)).is_some_and(|it| events::was_loading_since(*it, time))
    }

    /// Returns true if the node at `address` has been the group's latest coordinator since `time`.
    pub(crate) fn has_coordinated_since(&self, address: &str, group: &str, time: Duration) -> bool {
        let partition = self.log_of(group);
        self.is_latest_leader(address, &partition)
            && !events::is_awaiting_load(&partition)
            && events::last_load(&partition).is_some_and(|at| at < time)
    }

    pub(crate) fn on_revocation(&self, machine: NodeId) {
        self.state().revoked.insert(machine);
    }

    /// Returns true if a revocation explains this error code for the calling client.
    pub(crate) fn is_revocation(&self, code: i16) -> bool {
        code == ErrorCode::TopicAuthorizationFailed.code()
            && self.state().revoked.contains(&madsim::plugin::node())
    }

    /// Who is reached at `address` answered as the leader of `partition` what it was asked at `asked`. STALE: a leader that
    /// was deposed does so for its session at most, which a controller may have prolonged that was deposed itself, and had
    /// not noticed yet. Who wakes up from a long sleep takes a moment to find out: so it has to go on.
    pub(crate) fn answered_as_leader(&self, address: &str, partition: &str, asked: Duration) {
        let mut state = self.state();
        let Some(&machine) = state.machines.get(address) else {
            return;
        };
        let key = (partition.to_owned(), address.to_owned());
        let deposed = events::deposed(machine, partition);
        let Some(deposed) = deposed.filter(|at| asked > *at + LEASE + self.session) else {
            state.stale.remove(&key);
            return;
        };
        let since = *state.stale.entry(key).or_insert_with(clock::mono);
        drop(state);
        if asked > since + self.session {
            let what = format!(
                "{address} responds as the leader of partition {partition} at {asked:?}, but another broker has led since {deposed:?}"
            );
            self.violate("stale-leader", what);
        }
    }

    /// A node said who leads a partition in which epoch.
    pub(crate) fn told_leader(&self, topic: &str, partition: i32, epoch: i32, leader: i32) {
        self.state().reigns.insert(Reign {
            topic: topic.to_owned(),
            partition,
            epoch,
            leader: BrokerId(leader),
        });
    }

    /// A node has described a topic.
    pub(crate) fn told_topic(&self, name: &str, id: Uuid, partitions: usize) {
        if !name.starts_with(REBORN_PREFIX) {
            let known = (id, partitions as i32);
            self.state().lasting_topics.insert(name.to_owned(), known);
        }
    }

    /// Returns the id and the partition count of a topic that is never deleted, if a client has learned them.
    pub(crate) fn lasting_topic(&self, name: &str) -> Option<(Uuid, i32)> {
        self.state().lasting_topics.get(name).copied()
    }

    /// Who was said to lead what.
    pub(crate) fn reigns(&self) -> BTreeSet<Reign> {
        self.state().reigns.clone()
    }

    /// A node said who is the active controller.
    pub(crate) fn told_controller(&self, broker: i32) {
        if broker >= 0 {
            self.state().controller = broker;
        }
    }

    /// Returns the active controller that a client heard of last.
    pub(crate) fn controller(&self) -> i32 {
        self.state().controller
    }

    /// The active controller and the leaders of all partitions, as far as anybody has heard.
    pub(crate) fn those_in_charge(&self) -> Vec<i32> {
        let state = self.state();
        let latest: BTreeMap<(&str, i32), i32> = state
            .reigns
            .iter()
            .map(|reign| ((reign.topic.as_str(), reign.partition), reign.leader.0))
            .collect();
        let controller = Some(state.controller).filter(|&broker| broker > 0);
        controller.into_iter().chain(latest.into_values()).collect()
    }

    /// How often a partition was seen to have gone from one leader to another.
    pub(crate) fn leader_changes(&self) -> u64 {
        let state = self.state();
        let next = state.reigns.iter().skip(1);
        let moved = |(before, after): &(&Reign, &Reign)| {
            before.topic == after.topic
                && before.partition == after.partition
                && before.leader != after.leader
        };
        state.reigns.iter().zip(next).filter(moved).count() as u64
    }

    pub(crate) fn count_acked(&self, records: usize) {
        self.state().acked += records as u64;
        self.got_on();
    }

    /// Returns the latest epoch in which the node at `address` has become leader of the partition. A node that is alone is always in the
    /// same: what it has reported before its restart must hold too.
    pub(crate) fn epoch_of(&self, address: &str, partition: &str) -> Option<i32> {
        match self.alone {
            true => Some(0),
            false => events::last_epoch_of(*self.state().machines.get(address)?, partition),
        }
    }

    pub(crate) fn count_read(&self, records: usize) {
        self.state().read += records as u64;
    }

    /// The name of another producer that only sees whether it can write. Those of the plan, and a newcomer, come before.
    pub(crate) fn next_probe(&self) -> u64 {
        let mut state = self.state();
        state.probes += 1;
        self.producers + state.probes
    }

    /// A topic was deleted, and is to be created again under its name.
    pub(crate) fn reborn(&self) {
        self.state().reborn += 1;
    }

    /// A workload is about to delete the records below an offset, in a topic of its own.
    pub(crate) fn on_delete_records(&self, topic: &str, below: i64) {
        let mut state = self.state();
        let start = state.requested_starts.entry(topic.into()).or_default();
        *start = below.max(*start);
    }

    /// Returns the greatest such offset. It also holds for a mirror or a restored copy, whose name has a prefix.
    pub(crate) fn requested_start(&self, topic: &str) -> Option<i64> {
        let state = self.state();
        let sources = (state.requested_starts.iter()).filter(|(name, _)| topic.ends_with(*name));
        sources.map(|(_, start)| *start).max()
    }

    /// Records were deleted.
    pub(crate) fn trimmed(&self) {
        self.state().trims += 1;
    }

    /// How often that was done.
    pub(crate) fn trims(&self) -> u64 {
        self.state().trims
    }

    /// How often a topic was deleted and created again.
    pub(crate) fn rebirths(&self) -> u64 {
        self.state().reborn
    }

    /// Somebody got on.
    pub(crate) fn got_on(&self) {
        self.state().progress += 1;
    }

    /// How far everybody has got: a number that grows.
    pub(crate) fn progress(&self) -> u64 {
        self.state().progress
    }

    /// Records acknowledged so far, and records read.
    pub(crate) fn counts(&self) -> (u64, u64) {
        let state = self.state();
        (state.acked, state.read)
    }
}
