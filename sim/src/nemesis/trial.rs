//! One thing goes wrong in a cluster that is well, and clients get on within the time that its settings promise. While many
//! things go wrong at once, nobody can say how long that may take.

use std::time::Duration;

use highwater_core::FlushPolicy;
use highwater_io_sim::clock;
use madsim::time::timeout;

use super::{Nemesis, STOP};
use crate::client::cluster::{Placed, Placement};
use crate::crowd::Crowd;
use crate::exclusions::Exclusion;
use crate::library::cluster::{Machine, reset_timed_out};
use crate::library::{draw, timeline};
use crate::plan::{Fault, MAY_LAG_MS, Plan};
use crate::workload::producer::Producer;
use crate::workload::quitter;
use crate::{inside, rest};

/// Within which voters elect another leader of the quorum, even if the first attempts fail.
pub(super) const ELECTION: Duration = Duration::from_secs(6);

/// What a client takes to find another leader, and the disks to sync.
pub(super) const CLIENT: Duration = Duration::from_secs(2);

/// Within which nodes notice a reset, and connect again.
const RECONNECTION: Duration = Duration::from_secs(1);

/// What a client waits for an answer.
const PATIENCE: Duration = Duration::from_millis(500);

/// The longest wait for a lagging follower that is worth the time.
const LAG: Duration = Duration::from_secs(5);

/// So many requests of so many bytes fill the least room that a node has for small ones.
const STALLERS: usize = 2;
const STALLED: u32 = 16 << 10;

/// What goes wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Trial {
    /// A node is told to stop: others lead soon.
    Stop,
    /// A node's process dies: its machine says so.
    Kill,
    /// A node stands still: nobody says so.
    Silence,
    /// A node's syncs do not end.
    HungSyncs,
    /// A node's disk fails whatever is written.
    FailedWrites,
    /// A node's disk is full.
    DiskFull,
    /// A node hears no other, and they hear it.
    Deaf,
    /// A node hears the others, and they do not hear it.
    Mute,
    /// Clients stop within their requests, which fill a node's room for them.
    Stalls,
    /// All die, and only a majority comes back.
    Blackout,
}

const TRIALS: [Trial; 10] = [
    Trial::Stop,
    Trial::Kill,
    Trial::Silence,
    Trial::HungSyncs,
    Trial::FailedWrites,
    Trial::DiskFull,
    Trial::Deaf,
    Trial::Mute,
    Trial::Stalls,
    Trial::Blackout,
];

impl Trial {
    fn describe(self, node: &str) -> String {
        let words = match self {
            Self::Stop => Fault::Terminate.describe(node),
            Self::Kill => Fault::Kill.describe(node),
            Self::Silence => Fault::Pause.describe(node),
            Self::HungSyncs => Fault::HungSyncs.describe(node),
            Self::FailedWrites => Fault::FailedWrites.describe(node),
            Self::DiskFull => Fault::DiskFull.describe(node),
            Self::Deaf => format!("{node} receives nothing from other nodes"),
            Self::Mute => format!("other nodes receive nothing from {node}"),
            Self::Stalls => format!("clients of {node} stall in mid-request"),
            Self::Blackout => {
                "power loss on all nodes, of which only a majority restarts".to_owned()
            }
        };
        format!("after full recovery: {words}")
    }
}

impl Nemesis<'_> {
    /// Has one thing go wrong, judges how long clients notice, and makes all well again. All must be well before.
    pub(crate) async fn trial(&self, crowd: &Crowd<'_>) {
        if self.plan.brokers < 3 || !self.restore_voters().await {
            return;
        }
        // Two followers do not talk to each other, so a stalled connection between them shows only in an election.
        let nodes = Vec::from_iter(self.all().iter().map(|node| (node.id(), node.ip())));
        if reset_timed_out(&nodes) {
            clock::sleep(RECONNECTION).await;
            if let Err(what) = self.settled(&self.all()).await {
                return self.world.violate("settles", what);
            }
        }
        // The time limits hold only for nodes that learn of an election at once.
        if let Err(what) = inside::await_current_metadata(&self.world, &self.all()).await {
            return self.world.violate("settles", what);
        }
        let trial = draw::pick(&TRIALS);
        let victim = self.victim();
        timeline::fault(trial.describe(&victim.name));
        self.deeds.borrow_mut().trials += 1;
        let failed = match trial {
            Trial::Stop => self.hands_over(victim).await,
            Trial::Blackout => self.majority_has_all(crowd).await,
            _ => self.clients_get_on(crowd, trial, victim).await,
        };
        if let Err(what) = failed {
            return self.world.violate("gets-on", format!("{trial:?}: {what}"));
        }
        let all = self.all();
        self.heal(&all).await;
        if let Err(what) = self.settled(&all).await {
            self.world.violate("settles", what);
        }
    }

    fn all_but(&self, victim: &Machine) -> Vec<&Machine> {
        let nodes = self.cluster.nodes.iter();
        nodes.filter(|node| node.id() != victim.id()).collect()
    }

    /// Who has stopped in an orderly way leads nothing that others could lead.
    async fn hands_over(&self, victim: &Machine) -> Result<(), String> {
        if !victim.terminate(STOP).await {
            return Err("the node does not exit after SIGTERM".to_owned());
        }
        let others = self.all_but(victim);
        // If it was the active controller, its last decision may be known to be committed only once there is another.
        let deadline = clock::mono() + ELECTION;
        loop {
            let told = rest::placements(&self.world, &self.asker(), &others).await;
            let left = told.iter().flatten().find_map(|told| left_to(told, victim));
            match left {
                None => return Ok(()),
                Some(what) if clock::mono() > deadline => return Err(what),
                Some(_) => clock::sleep(Duration::from_millis(20)).await,
            }
        }
    }

    /// All replicas were in sync, so whoever comes back has everything: each partition is led and whole without the others.
    async fn majority_has_all(&self, crowd: &Crowd<'_>) -> Result<(), String> {
        for node in &self.cluster.nodes {
            self.crash(node);
        }
        let core = self.leave_out(self.cluster.nodes.len() as u64);
        for node in &core {
            node.restart();
        }
        let placement = rest::settle(&self.world, crowd.spare(), &self.plan, &core).await?;
        let is_core = |id: &i32| core.iter().any(|node| node.broker == *id);
        let mut partitions = placement.partitions.iter();
        let lost = partitions.find(|(_, placed)| {
            placed.replicas.iter().any(is_core)
                && !is_core(&placed.leader)
                && !self.has_shrunk_away(Trial::Blackout, placed, is_core)
        });
        lost.map_or(Ok(()), |lost| {
            Err(format!("no running broker leads {lost:?}"))
        })
    }

    /// Each partition that is not left to the victim alone takes a record in time.
    async fn clients_get_on(
        &self,
        crowd: &Crowd<'_>,
        trial: Trial,
        victim: &Machine,
    ) -> Result<(), String> {
        let Some(within) = time_limit(&self.plan, trial, false) else {
            // Clients may have to wait until the fault ends, but the cluster must recover from it.
            self.befall(trial, victim, LAG).await;
            clock::sleep(LAG).await;
            return Ok(());
        };
        let others = self.all_but(victim);
        let told = rest::placements(&self.world, &self.asker(), &others).await;
        let Some(placement) = told.into_iter().flatten().next() else {
            return Err("no broker responds with the leaders".to_owned());
        };
        let mut partitions = rest::writable(&placement, &self.plan, &others);
        // A leader waits for its own disk for `log.flush.timeout.ms`.
        let may_wait = Exclusion::LongFlushTimeout
            .applies_if(trial == Trial::HungSyncs && millis(self.plan.flush_limit_ms) >= LAG);
        let waits_for_disk = |placement: &Placement, number: &i32| {
            let is_victims = |placed: &Placed| placed.leader == victim.broker;
            may_wait && placement.topic(*number).is_some_and(is_victims)
        };
        partitions.retain(|number| !waits_for_disk(&placement, number));
        // Leadership may return to a preferred replica at any moment.
        let is_victims =
            |placed: &Placed| [placed.leader, placed.replicas[0]].contains(&victim.broker);
        let leads =
            (partitions.iter()).any(|number| placement.topic(*number).is_some_and(is_victims));
        let within = time_limit(&self.plan, trial, leads).unwrap_or(within);
        // An excuse for one partition must not hide the result of another, so each gets a producer.
        let mut probes = Vec::new();
        for number in partitions {
            probes.push((number, self.ready_probe(crowd, &others).await));
        }
        self.befall(trial, victim, within).await;
        let deadline = clock::mono() + within;
        let writes = Vec::from_iter(probes.into_iter().map(|(number, probe)| {
            let write = async move { probe.write_once(&[number]).await };
            (number, crowd.spare().spawn(write))
        }));
        let mut late = Vec::new();
        for (number, write) in writes {
            match timeout(deadline.saturating_sub(clock::mono()), write).await {
                Ok(ended) => ended.expect("no fault hits a client's machine"),
                Err(_) => late.push(number),
            }
        }
        if !late.is_empty() {
            let told = rest::placements(&self.world, &self.asker(), &others).await;
            let has_shrunk =
                |placed: &Placed| self.has_shrunk_away(trial, placed, |id| *id != victim.broker);
            late.retain(|number| {
                let mut told = told.iter().flatten();
                !told.any(|now| {
                    waits_for_disk(now, number) || now.topic(*number).is_some_and(has_shrunk)
                })
            });
        }
        if late.is_empty() {
            return Ok(());
        }
        Err(format!(
            "partitions {late:?} accept no record within {within:?}"
        ))
    }

    /// Returns true if the settings let a leader remove all healthy replicas from the ISR before it failed, and it has done so.
    fn has_shrunk_away(
        &self,
        trial: Trial,
        placed: &Placed,
        is_healthy: impl Fn(&i32) -> bool,
    ) -> bool {
        // A leader that receives no fetch can still ask the controller to remove its followers, until its session ends.
        let plan = &self.plan;
        let may_shrink = plan.lag_ms < MAY_LAG_MS
            || trial == Trial::Deaf
                && plan.lag_ms <= plan.session_ms
                && plan.min_insync_replicas == 1;
        Exclusion::LeaderAloneInIsr.applies_if(may_shrink && !placed.isr.iter().any(is_healthy))
    }

    /// Returns a new producer that has its producer id.
    async fn ready_probe(&self, crowd: &Crowd<'_>, nodes: &[&Machine]) -> Producer {
        let client = rest::client(&self.world, "trial".to_owned(), nodes, PATIENCE);
        let me = self.world.next_probe();
        let mut probe = Producer::new(client, me, &self.plan);
        let ready = crowd.spare().spawn(async move {
            probe.get_ready().await;
            probe
        });
        ready.await.expect("no fault hits a client's machine")
    }

    /// Has it go wrong, for so long at least.
    async fn befall(&self, trial: Trial, victim: &Machine, long: Duration) {
        let mut disk = self.plan.disk.clone();
        let me = victim.id();
        let others = self.all_but(victim).into_iter().map(Machine::id);
        match trial {
            Trial::HungSyncs => disk.hung_syncs = true,
            Trial::FailedWrites => disk.write_fail_per_million = 1_000_000,
            Trial::DiskFull => disk.full = true,
            Trial::Silence => return victim.pause(),
            Trial::Deaf => return others.for_each(|other| victim.cut_link(other, me)),
            Trial::Mute => return others.for_each(|other| victim.cut_link(me, other)),
            Trial::Stalls => {
                for _ in 0..STALLERS {
                    let stalls = quitter::stall(victim.address(), STALLED, STALLED - 1, 2 * long);
                    self.asker().spawn(stalls);
                }
                return clock::sleep(PATIENCE).await;
            }
            _ => return self.kill(victim),
        }
        victim.set_disk(&disk);
    }
}

/// Returns how long clients may notice a trial, or `None` if that is too long to wait for. `leads` says that the victim is a leader.
fn time_limit(plan: &Plan, trial: Trial, leads: bool) -> Option<Duration> {
    if trial != Trial::HungSyncs {
        return Some(millis(plan.session_ms) + ELECTION + CLIENT);
    }
    // With `flush=os` no request waits for an fsync.
    if plan.flush == FlushPolicy::Os {
        return Some(CLIENT);
    }
    let flush_limit = millis(plan.flush_limit_ms);
    // A follower is late once it has not come in one period to where the log ended in the one before. No such limit applies to a leader.
    let late = match leads {
        true => flush_limit,
        false => flush_limit.min(2 * millis(plan.lag_ms)),
    };
    (!Exclusion::LongFlushTimeout.applies_if(late >= LAG)).then_some(late + CLIENT)
}

fn millis(ms: u32) -> Duration {
    Duration::from_millis(ms.into())
}

/// A partition that others could lead, and that is left to a broker which is gone.
fn left_to(told: &Placement, gone: &Machine) -> Option<String> {
    let mut partitions = told.partitions.iter();
    let left = partitions.find(|(_, placed)| {
        placed.replicas.len() > 1 && (placed.leader == gone.broker || placed.leader < 0)
    });
    left.map(|left| format!("node {} has stopped, but still leads {left:?}", gone.id()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_may_wait_for_its_disk_for_longer_than_for_a_follower() {
        madsim::runtime::Runtime::new().block_on(async {
            let mut plan = Plan::draw();
            (plan.flush, plan.flush_limit_ms, plan.lag_ms) = (FlushPolicy::Sync, 2_000, 500);
            let limits = [false, true].map(|leads| time_limit(&plan, Trial::HungSyncs, leads));
            assert_eq!(limits, [1_000, 2_000].map(|ms| Some(millis(ms) + CLIENT)));
        });
    }
}
