//! Lists the work that a node has yet to do, and the partitions that this work needs.
//!
//! The simulator fails a seed if the same work stays listed for too long while it has what it needs.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::coordinator::{Coordinator, Members, Phase, TransactionPhase};
use crate::ids::LogId;
use crate::names::{OFFSETS_TOPIC, partition_of};
use crate::node::Node;
use crate::replica::Partition;
use crate::wire::Str;

/// What must be available of a partition, which is given by its topic and number.
#[derive(Clone, Debug)]
pub enum Need {
    /// Its leader.
    Leader(Str, i32),
    /// Its leader, and enough of its ISR to commit records.
    Commit(Str, i32),
}

impl Need {
    fn commit(partition: &Partition) -> Self {
        Self::Commit(partition.topic.clone(), partition.number)
    }
}

/// Work that is not done.
#[derive(Clone, Debug)]
pub struct Work {
    /// Names the work and its position, so any progress changes the text.
    pub what: String,
    /// All of these must be available.
    pub needs: Vec<Need>,
    /// How long timeouts let the work wait for a client.
    pub timeout: Duration,
    /// False while no client asks for the work.
    pub is_due: bool,
}

impl Work {
    /// Returns work that waits for no client.
    pub fn new(what: String, needs: impl IntoIterator<Item = Need>) -> Self {
        Self {
            what,
            needs: needs.into_iter().collect(),
            timeout: Duration::ZERO,
            is_due: true,
        }
    }

    fn after(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }
}

/// Returns the work of a node's partitions, groups, transactions and queues.
pub fn pending(node: &Node) -> Vec<Work> {
    let mut all = Vec::from_iter(node.partitions().filter_map(|it| of_replica(node, it)));
    for coordinator in node.coordinators() {
        all.extend(of_loading(node, coordinator));
        all.extend(of_groups(node, coordinator));
    }
    for coordinator in node.transactions() {
        all.extend(of_loading(node, coordinator));
        let transactions = coordinator.state.all.iter();
        for (id, one) in transactions.filter(|_| coordinator.has_read()) {
            let what = format!(
                "transaction {id} stays in {:?}, in epoch {} since {:?}",
                one.phase, one.epoch, one.started
            );
            let mut work = Work::new(what, own_log(node, coordinator.log));
            match one.phase {
                TransactionPhase::Ongoing => work.timeout = millis(one.timeout_ms),
                TransactionPhase::PrepareCommit | TransactionPhase::PrepareAbort => {
                    let places = one.places.iter().cloned();
                    (work.needs).extend(places.map(|(topic, number)| Need::Commit(topic, number)));
                }
                _ => continue,
            }
            all.push(work);
        }
    }
    all.extend(of_queues(node));
    all
}

fn of_queues(node: &Node) -> impl Iterator<Item = Work> {
    let unfinished = (node.shares()).unfinished(node.replicas().table(), node.park());
    unfinished.into_iter().filter_map(|work| {
        let offsets = node.image().topics.get(&OFFSETS_TOPIC)?;
        let number = partition_of(work.group, offsets.partitions.len());
        let mut needs = Vec::from_iter(work.partition.map(Need::commit));
        needs.push(Need::Commit(OFFSETS_TOPIC, number));
        Some(Work {
            what: work.what,
            needs,
            timeout: work.timeout,
            is_due: work.is_due,
        })
    })
}

fn millis(ms: i32) -> Duration {
    Duration::from_millis(ms.unsigned_abs().into())
}

fn own_log(node: &Node, log: LogId) -> Option<Need> {
    node.partition(log).map(Need::commit)
}

fn of_replica(node: &Node, partition: &Partition) -> Option<Work> {
    let placed = (node.image()).partition(partition.topic_id, partition.number)?;
    let (me, name) = (node.broker_id(), partition.folder());
    if !placed.isr.contains(&me) {
        let end = partition.log().map(|log| log.end());
        let what = format!("{name} stays outside the ISR, and ends at {end:?}");
        let leader = Need::Leader(partition.topic.clone(), partition.number);
        return Some(Work::new(what, [leader]));
    }
    let what = match partition.serving() {
        _ if placed.leader != Some(me) => return None,
        None => format!("{name} is not served"),
        Some((_, log)) if partition.hw() < log.end() => {
            format!("the high watermark of {name} stays at {}", partition.hw())
        }
        Some(_) => return None,
    };
    Some(Work::new(what, [Need::commit(partition)]))
}

fn of_loading<M>(node: &Node, coordinator: &Coordinator<M>) -> Option<Work> {
    let partition = node.partition(coordinator.log)?;
    let what = format!("the coordinator of {} is still loading", partition.folder());
    (!coordinator.has_read()).then(|| Work::new(what, [Need::commit(partition)]))
}

/// A member either takes part in a rebalance, or a timeout removes it.
fn of_groups(node: &Node, coordinator: &Coordinator) -> Vec<Work> {
    let (state, config, mut waits) = (&coordinator.state, node.static_config(), Vec::new());
    for (name, group) in &state.groups {
        if let Phase::Preparing | Phase::Completing = group.phase {
            let what = format!(
                "group {name} stays in {:?} of generation {}",
                group.phase, group.generation
            );
            let members = group.members.values();
            let timeouts = members.map(|it| it.rebalance_timeout.max(it.session_timeout));
            waits.push((what, timeouts.max().unwrap_or_default()));
        }
    }
    for group in state.consumer_groups.values() {
        let session_ms = config.consumer_groups.session_timeout_ms;
        waits.extend(lagging_members(group, group.epoch(), session_ms));
    }
    for group in state.streams_groups.values() {
        let session_ms = config.streams_groups.session_timeout_ms;
        waits.extend(lagging_members(group, group.epoch(), session_ms));
    }
    let work = |(what, timeout)| Work::new(what, own_log(node, coordinator.log)).after(timeout);
    let waits = waits.into_iter().filter(|_| coordinator.has_read());
    waits.map(work).collect()
}

fn lagging_members(
    group: &impl Members,
    group_epoch: i32,
    session_ms: u32,
) -> impl Iterator<Item = (String, Duration)> {
    group.member_ids().filter_map(move |id| {
        let member = group.member_info(id).filter(|it| it.epoch < group_epoch)?;
        let (name, epoch, state) = (group.name(), member.epoch, member.state);
        let what = format!("member {id} of group {name} stays {state:?} in epoch {epoch}");
        let session = Duration::from_millis(session_ms.into());
        Some((what, session.max(millis(member.rebalance_timeout_ms))))
    })
}
