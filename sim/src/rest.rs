//! The end of faults: what of a cluster is well must get on by itself, and be whole, within a bound, though nobody
//! restarts it.

use std::io;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::FetchRequest;
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;
use madsim::task::NodeId;
use madsim::time::timeout;

use crate::client::cluster::{Placed, Placement};
use crate::client::{Client, Pending};
use crate::crowd::Crowd;
use crate::library::cluster::{Machine, retransmitted_by};
use crate::plan::{Feature, Plan};
use crate::time_limit::TimeLimit;
use crate::workload::producer::Producer;
use crate::world::{OFFSETS, TOPIC, World};
use crate::{copies, inside};

/// Simulated time within which every partition has a leader and all its live replicas in sync, from when whoever lags has
/// last caught up by a byte, or has joined an ISR.
const SETTLED: Duration = Duration::from_secs(30);

/// Simulated time that is longer than any client waits, and than a member's sleep, its session and a rebalance together.
pub(crate) const SOON: Duration = Duration::from_secs(60);

/// Simulated time within which a producer then has an id, and knows who leads.
const READY: Duration = Duration::from_secs(20);

/// Simulated time within which a record is taken, and told to who waits for it: as long as slow disks may need, and less
/// than anybody who should be woken may sleep.
const AT_ONCE: Duration = Duration::from_secs(2);

/// How often that time is granted again, as long as others' records are replicated.
const PATIENT_ROUNDS: usize = 20;

/// What a reader is ready to wait for a record.
const LONG: Duration = Duration::from_secs(15);

/// What the judge waits for an answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// Waits until `core`, which is well, agrees on the cluster, and every partition that it can keep has a leader and a whole
/// in-sync set: where they are then, or what never came about. A client on `machine` asks.
pub(crate) async fn settle(
    world: &World,
    machine: &NodeHandle,
    plan: &Plan,
    core: &[&Machine],
) -> Result<Placement, String> {
    let (whole, core) = (core.len() == plan.nodes(), &brokers(world, core));
    let addresses = Vec::from_iter(core.iter().map(|node| node.address()));
    let mut judge = client(world, "judge".to_owned(), core, PATIENCE);
    let rest = Rest {
        whole,
        brokers: core.iter().map(|node| node.broker).collect(),
        addresses: addresses.clone(),
        machines: core.iter().map(|node| node.id()).collect(),
    };
    let world = world.clone();
    let settling = machine.spawn(async move {
        let mut deadline = clock::mono() + SETTLED;
        let (mut least, mut most, mut may_restart) = (u64::MAX, 0, true);
        let mut fewest_outside = usize::MAX;
        loop {
            let what = match rest.look(&mut judge).await {
                Ok(placement) => return Ok(placement),
                Err(what) => what,
            };
            let (behind, outside) = rest.behind(&mut judge).await;
            // A replica of a tiered partition catches up by dropping its log, which its size does not show.
            if outside < fewest_outside {
                (fewest_outside, deadline) = (outside, clock::mono() + SETTLED);
            }
            if behind != u64::MAX {
                most = most.max(behind);
            }
            // A corrupt replica looks complete until it is quarantined, so progress may once count from a later peak.
            let has_restarted =
                clock::mono() > deadline && behind < most && std::mem::take(&mut may_restart);
            if behind < least || has_restarted {
                least = behind;
                deadline = clock::mono() + SETTLED;
            }
            if clock::mono() > deadline {
                return Err(format!("{what}; {behind} bytes behind"));
            }
            if clock::mono() + SETTLED / 2 > deadline {
                world.on_stalled_copy();
            }
            clock::sleep(Duration::from_millis(100)).await;
        }
    });
    settling.await.expect("no fault hits a client's machine")
}

/// Leaves out the dedicated controllers.
fn brokers<'a>(world: &World, nodes: &[&'a Machine]) -> Vec<&'a Machine> {
    nodes
        .iter()
        .copied()
        .filter(|node| world.is_broker(&node.address()))
        .collect()
}

/// Returns true if the clients cannot finish with the nodes of `core` alone.
pub(crate) async fn needs_others(
    world: &World,
    crowd: &Crowd<'_>,
    plan: &Plan,
    core: &[&Machine],
) -> bool {
    let Ok(placement) = settle(world, crowd.spare(), plan, core).await else {
        return true;
    };
    let (live, factors) = (
        placement.brokers.len(),
        [plan.replication_factor, plan.offsets_replication_factor],
    );
    // A new partition may get replicas on the dead brokers too.
    let can_create = factors.iter().all(|&factor| {
        factor as usize <= live
            && factor as usize >= plan.min_insync_replicas as usize + plan.brokers - live
    });
    let creators = [
        Feature::Growing,
        Feature::Topics,
        Feature::Application,
        Feature::Mirror,
        Feature::Backup,
        Feature::Transactions,
        Feature::ShareGroups,
        Feature::StreamsGroups,
    ];
    let exists = |topic: &str| placement.partitions.contains_key(&(topic.to_owned(), 0));
    let may_create = plan.features.has_any(&creators)
        || plan.expiry.is_some()
        || plan
            .features
            .has_any(&[Feature::Groups, Feature::ConsumerGroups])
            && !exists(OFFSETS)
        || plan.has(Feature::Transactional) && !exists("__transaction_state")
        || !world.topics.iter().all(|topic| exists(&topic.name));
    let mut rows = placement
        .partitions
        .values()
        .chain(placement.transient.values());
    may_create && !can_create || !rows.all(|row| takes(row, plan, core))
}

/// Asks again and again until something holds, or [`SOON`] is over.
pub(crate) async fn comes_about<T>(
    mut holds: impl AsyncFnMut() -> Result<T, String>,
) -> Result<T, String> {
    let ends = clock::mono() + SOON;
    loop {
        match holds().await {
            Err(_) if clock::mono() < ends => clock::sleep(Duration::from_millis(200)).await,
            judged => return judged,
        }
    }
}

/// As [`comes_about`], but the time starts again for as long as `progress`, which must be bounded, has grown in it.
pub(crate) async fn comes_about_after_backlog<T>(
    time_limit: &TimeLimit,
    progress: impl Fn() -> u64,
    mut holds: impl AsyncFnMut() -> Result<T, String>,
) -> Result<T, String> {
    loop {
        let before = progress();
        match comes_about(&mut holds).await {
            Err(_) if progress() > before => time_limit.extend(SOON),
            judged => return judged,
        }
    }
}

/// What each of `nodes` says about the cluster, if it does. A client on `machine` asks.
pub(crate) async fn placements(
    world: &World,
    machine: &NodeHandle,
    nodes: &[&Machine],
) -> Vec<Option<Placement>> {
    let addresses: Vec<String> = brokers(world, nodes)
        .iter()
        .map(|node| node.address())
        .collect();
    let mut judge = client(world, "judge".to_owned(), nodes, PATIENCE);
    let asking = machine.spawn(async move {
        let mut told = Vec::new();
        for address in &addresses {
            told.push(judge.placement(address).await.ok());
        }
        told
    });
    asking.await.expect("no fault hits a client's machine")
}

/// A client that asks nobody but `core` first, and does not wait longer than `patience` for who is left out.
pub(crate) fn client(world: &World, name: String, core: &[&Machine], patience: Duration) -> Client {
    let addresses: Vec<String> = brokers(world, core)
        .iter()
        .map(|node| node.address())
        .collect();
    Client::new(world.clone(), name, &addresses, patience)
}

/// Waits until `core` has settled, and takes a record in every partition that it can keep. What never comes about is
/// reported.
pub(crate) async fn judge(world: &World, crowd: &Crowd<'_>, plan: &Plan, core: &[&Machine]) {
    let began = clock::mono();
    let placement = match settle(world, crowd.spare(), plan, core).await {
        Ok(placement) => placement,
        Err(what) => return world.violate("settles", what),
    };
    let took = clock::mono().saturating_sub(began);
    let writable = writable(&placement, plan, core);
    world.note(format_args!(
        "{} nodes are whole after {took:?}; writable: {writable:?}",
        core.len()
    ));
    let me = world.next_probe();
    let asks = client(world, format!("probe {me}"), core, PATIENCE);
    let mut probe = Producer::new(asks, me, plan);
    let mut reader = client(world, format!("reader {me}"), core, PATIENCE);
    let (probing, world) = (writable.clone(), world.clone());
    let judged = crowd.spare().spawn(async move {
        if timeout(READY, probe.get_ready()).await.is_err() {
            return Err("no broker assigns a producer id".to_owned());
        }
        let waits = waits(&reader, &probing).await;
        if !is_taken(probe, &mut reader, &probing).await {
            return Err(format!(
                "a record to each of the partitions {probing:?} is not acknowledged within {AT_ONCE:?} of the last retransmission"
            ));
        }
        if let Some((_waiter, pending)) = waits
            && timeout(AT_ONCE, pending.answer(LONG)).await.is_err()
        {
            return Err(format!(
                "a pending fetch of partition {} does not return the new record",
                probing[0]
            ));
        }
        Ok(())
    });
    if let Err(what) = judged.await.expect("no fault hits a client's machine") {
        return world.violate("writable", what);
    }
    inside::judge(&world, core).await;
    if core.len() == plan.nodes() {
        inside::judge_retries(&world, core).await;
    }
    let mut needed = placement.partitions.iter();
    let is_there = placement.partitions.contains_key(&(OFFSETS.to_owned(), 0));
    if is_there
        && world.topics.iter().all(|topic| topic.created.is_told())
        && needed.all(|(_, row)| takes(row, plan, core))
        && let Err(what) = comes_about(async || crowd.groups_are_stable()).await
    {
        world.violate("group-rests", what);
    }
}

/// Has a record written to each partition: true if that is done at once, or as soon as what others wrote before is replicated.
/// Some seeds produce faster than their followers replicate. A follower in the ISR may also still wait for a retransmission.
async fn is_taken(probe: Producer, reader: &mut Client, partitions: &[i32]) -> bool {
    let mut write = std::pin::pin!(probe.write_once(partitions));
    let mut before = None;
    for _ in 0..PATIENT_ROUNDS {
        let stall = retransmitted_by().saturating_sub(clock::mono());
        if timeout(stall + AT_ONCE, write.as_mut()).await.is_ok() {
            return true;
        }
        let now = Some(ends(reader, partitions).await);
        if now == before {
            return false;
        }
        before = now;
    }
    false
}

/// How far each partition is committed, if its leader says so.
async fn ends(reader: &mut Client, partitions: &[i32]) -> Vec<Option<i64>> {
    let _ = reader.locate().await;
    let mut ends = Vec::with_capacity(partitions.len());
    for &partition in partitions {
        ends.push(reader.end(partition).await.ok().and_then(Result::ok));
    }
    ends
}

/// Has the leader of the first of `partitions` wait for what comes next there, if it can be asked.
///
/// The fetch has its own connection. A request behind it would time out, and close the connection.
async fn waits(client: &Client, partitions: &[i32]) -> Option<(Client, Pending<FetchRequest>)> {
    let mut reader = client.sibling();
    let partition = *partitions.first()?;
    reader.locate().await.ok()?;
    let leader = reader.leader(partition)?.address;
    let end = reader.end(partition).await.ok()?.ok()?;
    let (topic, wait_ms) = (reader.topic_id(), LONG.as_millis() as i32);
    let pending = reader.wait_at(&leader, topic, partition, end, wait_ms);
    let pending = pending.await.ok()?;
    Some((reader, pending))
}

/// The topic's partitions that must take a record.
pub(crate) fn writable(placement: &Placement, plan: &Plan, core: &[&Machine]) -> Vec<i32> {
    let of_topic = |((topic, _), _): &(&(String, i32), &Placed)| topic == TOPIC;
    let rows = placement
        .partitions
        .iter()
        .filter(of_topic)
        .filter(|(_, row)| takes(row, plan, core));
    rows.map(|((_, partition), _)| *partition).collect()
}

/// Whether enough of those that are in sync are of `core` for anything to be committed.
fn takes(row: &Placed, plan: &Plan, core: &[&Machine]) -> bool {
    let is_core = |id: &&i32| core.iter().any(|node| node.broker == **id);
    row.isr.iter().filter(is_core).count() >= plan.min_insync_replicas as usize
}

/// Whom the judge asks.
struct Rest {
    /// True if no node is left out.
    whole: bool,
    brokers: Vec<i32>,
    addresses: Vec<String>,
    machines: Vec<NodeId>,
}

impl Rest {
    /// What all say, if it is what it should be.
    async fn look(&self, client: &mut Client) -> Result<Placement, String> {
        let mut first: Option<Placement> = None;
        for address in &self.addresses {
            let told = client.placement(address).await;
            let told =
                told.map_err(|error: io::Error| format!("{address} returns no metadata: {error}"))?;
            let first = first.get_or_insert_with(|| told.clone());
            if (&first.brokers, &first.partitions) != (&told.brokers, &told.partitions) {
                let at = &self.addresses[0];
                return Err(format!(
                    "{at} reports {first:?}, but {address} reports {told:?}"
                ));
            }
        }
        let told = first.ok_or("there is no broker to query")?;
        if told.brokers != self.brokers {
            let brokers = &self.brokers;
            return Err(format!(
                "the metadata lists the brokers {:?} instead of {brokers:?}",
                told.brokers
            ));
        }
        // With fewer nodes it may be impossible to create it, if faults have left no time for that.
        if self.whole && told.topic(0).is_none() {
            return Err(format!("there is no topic {TOPIC} yet"));
        }
        for (partition, placed) in &told.partitions {
            self.is_whole(placed)
                .map_err(|what| format!("{partition:?}: {what}: {placed:?}"))?;
        }
        Ok(told)
    }

    /// Returns the bytes that the live replicas outside an ISR lack, and the number of those replicas.
    async fn behind(&self, judge: &mut Client) -> (u64, usize) {
        let Ok(told) = judge.placement(&self.addresses[0]).await else {
            return (u64::MAX, usize::MAX);
        };
        let (mut behind, mut outside) = (0, 0);
        for ((topic, number), placed) in &told.partitions {
            let folder = format!("{topic}-{number}");
            let out = placed.replicas.iter().filter(|id| !placed.isr.contains(id));
            let Some(leader) = self.machine(placed.leader) else {
                continue;
            };
            for replica in out.filter_map(|&id| self.machine(id)) {
                let all = copies::size(leader, folder.clone()).await;
                behind += all.saturating_sub(copies::size(replica, folder.clone()).await);
                outside += 1;
            }
        }
        (behind, outside)
    }

    /// The machine of a broker that lives.
    fn machine(&self, broker: i32) -> Option<NodeId> {
        let at = self.brokers.iter().position(|&id| id == broker)?;
        self.machines.get(at).copied()
    }

    fn is_whole(&self, placed: &Placed) -> Result<(), &'static str> {
        let lives = |id: &&i32| self.brokers.contains(id);
        if !self.whole && placed.isr.iter().all(|id| !self.brokers.contains(id)) {
            // Only who is left out has it all.
            return Ok(());
        }
        let live: Vec<i32> = placed.replicas.iter().filter(lives).copied().collect();
        if placed.isr != live {
            return Err("the ISR differs from the live replicas");
        }
        if !self.brokers.contains(&placed.leader) {
            return Err("the leader is not a live broker");
        }
        if placed.error != ErrorCode::None.code() {
            return Err("the partition has an error code");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backlog_may_take_longer_while_it_shrinks() {
        for (works_for, is_done) in [(3 * SOON, true), (SOON / 2, false)] {
            madsim::runtime::Runtime::new().block_on(async move {
                let began = clock::mono();
                let progress = || (clock::mono() - began).min(works_for).as_secs();
                let holds = async || {
                    (progress() >= 3 * SOON.as_secs())
                        .then_some(())
                        .ok_or_else(String::new)
                };
                let judged =
                    comes_about_after_backlog(&TimeLimit::default(), progress, holds).await;
                assert_eq!(judged.is_ok(), is_done);
            });
        }
    }

    #[test]
    fn a_waiting_fetch_does_not_delay_other_requests_of_the_check() {
        let simulation = crate::Simulation::new().seeds(1).topic(TOPIC, 1);
        simulation.run(async |cluster| {
            cluster.produce(TOPIC, "key", "first").await;
            let world = World::new(&Plan::draw());
            let mut reader = Client::new(world, "reader".into(), &cluster.addresses(), PATIENCE);
            let (_waiter, pending) = waits(&reader, &[0]).await.unwrap();
            assert_eq!(ends(&mut reader, &[0]).await, [Some(1)]);
            cluster.produce(TOPIC, "key", "second").await;
            assert!(pending.answer(AT_ONCE).await.is_ok());
        });
    }

    #[test]
    fn what_is_not_whole_is_seen() {
        let rest = Rest {
            whole: false,
            brokers: vec![1, 2],
            addresses: Vec::new(),
            machines: Vec::new(),
        };
        for (leader, isr, error, is_whole) in [
            (1, vec![1, 2], 0, true),
            (-1, vec![3], 5, true),
            (1, vec![1], 0, false),
            (1, vec![1, 2, 3], 0, false),
            (3, vec![1, 2], 0, false),
            (1, vec![1, 2], 56, false),
        ] {
            let placed = Placed {
                leader,
                isr,
                error,
                epoch: 0,
                replicas: vec![1, 2, 3],
            };
            assert_eq!(rest.is_whole(&placed).is_ok(), is_whole, "{placed:?}");
        }
    }
}
