//! Draws a sequence of faults from a seed.

use std::collections::BTreeSet;
use std::str::FromStr;
use std::time::Duration;

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{RngCore, SeedableRng};

use crate::NodeId;
use crate::error::Error;
use crate::fault::{Api, Fault, by_name};

const MIN_INTERVAL: Duration = Duration::from_millis(1);
const MAX_INTERVAL: Duration = Duration::from_secs(3600);

/// A kind of fault that a [`Schedule`] can draw.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum FaultKind {
    /// Kills a node, and restarts it later.
    Kill,
    /// Cuts a minority of the nodes off from the other nodes, and heals the network later.
    Partition,
    /// Cuts a node off from the other nodes and from clients, and heals the network later.
    Isolate,
    /// Delays the traffic of a node by 10 to 500 ms, and heals the network later.
    Delay,
    /// Moves the leaders of all partitions.
    MoveLeader,
    /// Moves all group and transaction coordinators.
    MoveCoordinator,
    /// Drops the next Produce response.
    DropProduce,
    /// Drops the next OffsetCommit, TxnOffsetCommit or EndTxn response.
    DropCommit,
}

impl FaultKind {
    /// All kinds.
    pub const ALL: &[Self] = &[
        Self::Kill,
        Self::Partition,
        Self::Isolate,
        Self::Delay,
        Self::MoveLeader,
        Self::MoveCoordinator,
        Self::DropProduce,
        Self::DropCommit,
    ];

    /// Returns the name that [`FromStr`] accepts, such as `move-leader`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Partition => "partition",
            Self::Isolate => "isolate",
            Self::Delay => "delay",
            Self::MoveLeader => "move-leader",
            Self::MoveCoordinator => "move-coordinator",
            Self::DropProduce => "drop-produce",
            Self::DropCommit => "drop-commit",
        }
    }

    fn min_nodes(self) -> NodeId {
        match self {
            Self::Partition | Self::MoveLeader | Self::MoveCoordinator => 2,
            Self::Kill | Self::Isolate | Self::Delay | Self::DropProduce | Self::DropCommit => 1,
        }
    }
}

impl FromStr for FaultKind {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self, Error> {
        by_name(Self::ALL, Self::name, "fault", name)
    }
}

/// One step of a schedule.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Step {
    /// The time between the end of the previous step and this one.
    pub pause: Duration,
    /// What happens.
    pub fault: Fault,
}

/// An endless sequence of faults. It depends only on the seed, the kinds, the interval and the number of nodes.
///
/// A kill or a network fault ends before the next fault begins, so a cluster of three or more nodes keeps its majority.
///
/// ```
/// use highwater_sandbox::{FaultKind, Schedule};
///
/// let schedule = Schedule::new(7).faults(&[FaultKind::Kill, FaultKind::DropProduce]);
/// for step in schedule.steps(3)?.take(5) {
///     println!("after {:?}: {}", step.pause, step.fault);
/// }
/// # Ok::<(), highwater_sandbox::Error>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use = "pass it to `Sandbox::run_schedule`"]
pub struct Schedule {
    seed: u64,
    /// A set, so that the order in which the kinds are listed does not change the schedule.
    kinds: Option<BTreeSet<FaultKind>>,
    interval: Duration,
}

impl Schedule {
    /// Returns a schedule with every kind of fault that the number of nodes allows.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            kinds: None,
            interval: Duration::from_secs(3),
        }
    }

    /// Limits the schedule to these kinds of fault.
    pub fn faults(mut self, kinds: &[FaultKind]) -> Self {
        self.kinds = Some(kinds.iter().copied().collect());
        self
    }

    /// Sets the mean pause between two steps. Each pause is 0.5 to 1.5 times as long.
    ///
    /// The default of 3 seconds equals `broker.session.timeout.ms`, so the controller fences a partitioned node about half of the time.
    pub fn interval(mut self, interval: Duration) -> Self {
        self.interval = interval;
        self
    }

    /// Returns the steps for a cluster of `nodes` nodes.
    ///
    /// # Errors
    /// If there is no kind of fault, a kind needs more nodes, or the interval is not between 1 ms and 1 hour.
    pub fn steps(&self, nodes: i32) -> Result<impl Iterator<Item = Step> + Send + use<>, Error> {
        let invalid = |why| Err(Error::InvalidArgument(why));
        let is_possible = |kind: &FaultKind| kind.min_nodes() <= nodes;
        let kinds: Vec<_> = match &self.kinds {
            Some(kinds) => kinds.iter().copied().collect(),
            None => FaultKind::ALL.iter().copied().filter(is_possible).collect(),
        };
        if let Some(kind) = kinds.iter().find(|kind| !is_possible(kind)) {
            let (name, min) = (kind.name(), kind.min_nodes());
            return invalid(format!("the fault '{name}' needs at least {min} nodes"));
        }
        if kinds.is_empty() {
            return invalid("a schedule needs at least one kind of fault and one node".to_owned());
        }
        let interval = self.interval;
        if !(MIN_INTERVAL..=MAX_INTERVAL).contains(&interval) {
            return invalid(format!(
                "the fault interval must be between 1 ms and 1 hour, not {interval:?}"
            ));
        }
        let mut random = Random::new(self.seed);
        let episodes = std::iter::repeat_with(move || {
            let (fault, end) = draw(random.pick(&kinds), nodes, &mut random);
            Vec::from_iter([fault].into_iter().chain(end).map(|fault| Step {
                pause: interval * (500 + random.below(1001)) / 1000,
                fault,
            }))
        });
        Ok(episodes.flatten())
    }
}

/// Returns a fault of this kind, and the step that ends it if it needs one.
fn draw(kind: FaultKind, nodes: NodeId, random: &mut Random) -> (Fault, Option<Fault>) {
    let mut ids = Vec::from_iter(1..=nodes);
    let node = random.pick(&ids);
    match kind {
        FaultKind::Kill => (Fault::Kill(node), Some(Fault::Restart(node))),
        FaultKind::Partition => {
            let largest_minority = ((nodes.unsigned_abs() - 1) / 2).max(1);
            let size = 1 + random.below(largest_minority) as usize;
            while ids.len() > size {
                let removed = random.pick(&ids);
                ids.retain(|id| *id != removed);
            }
            (Fault::Partition(ids), Some(Fault::Heal))
        }
        FaultKind::Isolate => (Fault::Isolate(node), Some(Fault::Heal)),
        FaultKind::Delay => {
            let delay = Duration::from_millis((10 + random.below(491)).into());
            (Fault::Delay(node, delay), Some(Fault::Heal))
        }
        FaultKind::MoveLeader => (Fault::MoveLeaders, None),
        FaultKind::MoveCoordinator => (Fault::MoveCoordinators, None),
        FaultKind::DropProduce => (Fault::DropNextResponse(Api::Produce), None),
        FaultKind::DropCommit => {
            let api = random.pick(&[Api::OffsetCommit, Api::TxnOffsetCommit, Api::EndTxn]);
            (Fault::DropNextResponse(api), None)
        }
    }
}

/// Users' seeds depend on its output, so a test pins it.
struct Random(SplitMix64);

impl Random {
    fn new(seed: u64) -> Self {
        Self(SplitMix64::seed_from_u64(seed))
    }

    fn below(&mut self, bound: u32) -> u32 {
        (self.0.next_u64() % u64::from(bound)) as u32
    }

    fn pick<T: Copy>(&mut self, from: &[T]) -> T {
        from[self.below(from.len() as u32) as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first(schedule: &Schedule, nodes: i32) -> Vec<Step> {
        schedule.steps(nodes).unwrap().take(400).collect()
    }

    #[test]
    fn a_seed_keeps_its_numbers() {
        let mut random = Random::new(7);
        assert_eq!(
            [(); 3].map(|()| random.below(1_000_000)),
            [374_487, 955_804, 609_346]
        );
    }

    #[test]
    fn the_seed_determines_the_schedule() {
        assert_eq!(first(&Schedule::new(1), 3), first(&Schedule::new(1), 3));
        assert_ne!(first(&Schedule::new(1), 3), first(&Schedule::new(2), 3));
        let kinds = |kinds| first(&Schedule::new(1).faults(kinds), 3);
        assert_eq!(
            kinds(&[FaultKind::Kill, FaultKind::Delay]),
            kinds(&[FaultKind::Delay, FaultKind::Kill])
        );
    }

    #[test]
    fn a_fault_affects_a_minority_and_ends_before_the_next_one() {
        for nodes in 1..=7 {
            let mut expected = None;
            for Step { fault, .. } in first(&Schedule::new(5), nodes) {
                if let Some(end) = expected.take() {
                    assert_eq!(fault, end);
                    continue;
                }
                expected = match fault {
                    Fault::Kill(node) => Some(Fault::Restart(node)),
                    Fault::Partition(side) => {
                        assert!(side.len() == 1 || side.len() * 2 < nodes as usize);
                        Some(Fault::Heal)
                    }
                    Fault::Isolate(_) | Fault::Delay(..) => Some(Fault::Heal),
                    _ => None,
                };
            }
        }
    }

    #[test]
    fn impossible_schedules_are_rejected() {
        let error = |schedule: Schedule, nodes| schedule.steps(nodes).err().unwrap().to_string();
        let schedule = || Schedule::new(1);
        assert!(error(schedule().faults(&[FaultKind::Partition]), 1).contains("at least 2 nodes"));
        assert!(error(schedule().faults(&[]), 3).contains("at least one kind"));
        assert!(error(schedule(), 0).contains("one node"));
        assert!(error(schedule().interval(Duration::MAX), 3).contains("interval"));
    }
}
