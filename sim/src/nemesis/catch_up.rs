//! A follower returns to a cluster whose load never pauses, over a long link or with a disk of limited rate.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `rejoins` | A follower that keeps up is back in every ISR within 30 s, plus the time for its backlog. |
//! | `keeps-writing` | Meanwhile no produce fails or waits too long, on the follower's own partitions too. Nothing is fenced or suspended. |
//! | `hang-detected` | A disk that hangs during the copy is reported. With `flush=os` no request waits for an fsync, so nothing is. |

use std::time::Duration;

use highwater_core::FlushPolicy;
use highwater_core::metadata::ResourceType;
use highwater_core::wire::Str;
use highwater_io_sim::clock;
use highwater_io_sim::fault::{self, DiskKnobs};

use super::Nemesis;
use super::slow::false_alarm;
use crate::client::Client;
use crate::events::{self, Kind};
use crate::library::cluster::Machine;
use crate::library::{draw, timeline};
use crate::rest;
use crate::workload::steady::{SteadyLoad, Target};
use crate::world::REBORN_PREFIX;

/// The time to rejoin, beyond that for the backlog.
const REJOINS: Duration = Duration::from_secs(30);

/// The time of an acknowledgement that waits for nothing but the healthy nodes.
const PROMPT: Duration = Duration::from_millis(300);

/// How much longer an acknowledgement may take for the sake of a follower that keeps up.
const HOLD: Duration = Duration::from_secs(1);

/// The disk's rate. With `fetch_bytes` it stands for 10 MB/s and fetches of 1 MB, at a twentieth of the cost.
const DISK_RATE: u64 = 500_000;

/// The size of the batches in the backlog.
const BATCH_BYTES: u64 = 10_000;

/// What is different about the follower.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Condition {
    Distant,
    SlowDisk,
    DistantSlowDisk,
    /// Its disk is slow, and hangs for a while.
    HangingDisk,
    /// It is distant, and its fetches are too small for the load. It must delay nobody.
    FallsBehind,
}

#[derive(Clone, Debug)]
pub(crate) struct CatchUpPlan {
    condition: Condition,
    round_trip: Duration,
    partitions: i32,
    /// Each batch of the load begins a segment.
    has_short_segments: bool,
    /// One partition has the load, and the others have the backlog.
    has_cold_partitions: bool,
}

type Failure = (&'static str, String);

impl CatchUpPlan {
    pub(crate) fn draw() -> Self {
        use Condition::{Distant, DistantSlowDisk, FallsBehind, HangingDisk, SlowDisk};
        let condition = draw::pick(&[
            Distant,
            Distant,
            SlowDisk,
            SlowDisk,
            DistantSlowDisk,
            HangingDisk,
            FallsBehind,
        ]);
        // The network adds up to 20 ms, and the manual allows 500.
        let round_trip_ms = match condition {
            SlowDisk | HangingDisk => 0,
            Distant => draw::pick(&[60, 150, 400, 475]),
            DistantSlowDisk => draw::pick(&[60, 150]),
            FallsBehind => 400,
        };
        Self {
            condition,
            round_trip: Duration::from_millis(round_trip_ms),
            partitions: draw::pick(&[1, 1, 3]),
            has_short_segments: draw::percent(30),
            has_cold_partitions: draw::percent(50),
        }
    }

    /// Returns `replica.fetch.max.bytes`.
    pub(crate) fn fetch_bytes(&self) -> u32 {
        match self.condition {
            Condition::FallsBehind => 500,
            _ => DISK_RATE as u32 / 10,
        }
    }

    fn disk_rate(&self) -> Option<u64> {
        (!matches!(self.condition, Condition::Distant | Condition::FallsBehind))
            .then_some(DISK_RATE)
    }

    fn backlog_bytes(&self) -> u64 {
        self.disk_rate().map_or(200_000, |rate| 5 * rate)
    }

    /// Allows for half of the disk's rate, and half a fetch in each round trip.
    fn time_to_rejoin(&self) -> Duration {
        let bytes = 2 * self.backlog_bytes();
        let fetches = bytes / u64::from(self.fetch_bytes());
        REJOINS + Duration::from_secs(bytes / DISK_RATE) + self.round_trip * fetches as u32
    }
}

impl Nemesis<'_> {
    /// Runs this scenario in place of random faults. The follower is like the others again afterwards.
    pub(super) async fn run_catch_up(&self, plan: &CatchUpPlan) {
        self.begin_fault_phase();
        let (all, follower) = (self.all(), draw::pick(&self.all()));
        let mut admin = rest::client(
            &self.world,
            "operator".to_owned(),
            &all,
            Duration::from_secs(10),
        );
        let partitions = (plan.partitions, plan.has_short_segments);
        let creating = self.asker().spawn(async move {
            let topics = create_topics(&mut admin, partitions).await;
            (admin, topics)
        });
        let (mut admin, topics) = creating.await.expect("no fault hits a client's machine");
        if let Err((property, what)) = self.return_under_load(plan, follower, &topics).await {
            return self.world.violate(property, format!("{plan:?}: {what}"));
        }
        self.set_conditions(follower, None, Duration::ZERO);
        let deleting = self.asker().spawn(async move {
            for topic in &topics {
                while let Some(described) = described(&mut admin, topic).await {
                    let _ = admin.delete(described).await;
                }
            }
        });
        deleting.await.expect("no fault hits a client's machine");
    }

    fn set_conditions(&self, follower: &Machine, disk_rate: Option<u64>, round_trip: Duration) {
        fault::set_disk_rate(follower.id(), disk_rate);
        for other in self.all() {
            fault::set_link_delay(follower.id(), other.id(), round_trip / 2);
        }
    }

    async fn return_under_load(
        &self,
        plan: &CatchUpPlan,
        follower: &Machine,
        [shared, own]: &[Str; 2],
    ) -> Result<(), Failure> {
        let set_up = |what| ("settles", what);
        self.settled(&self.all()).await.map_err(set_up)?;
        timeline::fault(format!("stop {}", follower.name));
        self.world.tell_away(vec![follower.address()]);
        self.stop(follower).await;
        let others = Vec::from_iter(self.all().into_iter().filter(|it| it.id() != follower.id()));
        self.settled(&others).await.map_err(set_up)?;

        let load = SteadyLoad::new(self.asker());
        let targets = self.targets(&others, shared, None).await.map_err(set_up)?;
        let (busy, behind) = match plan.has_cold_partitions && targets.len() > 1 {
            true => targets.split_at(1),
            false => (&targets[..], &targets[..]),
        };
        let batches = plan.backlog_bytes() / BATCH_BYTES / behind.len() as u64;
        load.preload(behind.to_vec(), batches, BATCH_BYTES).await;
        load.start(busy.to_vec());
        clock::sleep(Duration::from_secs(2)).await;

        timeline::fault(format!("restart {}: {plan:?}", follower.name));
        self.set_conditions(follower, plan.disk_rate(), plan.round_trip);
        let deadline = clock::mono() + plan.time_to_rejoin();
        follower.restart();
        self.world.tell_away(Vec::new());
        load.start(
            self.targets(&[follower], own, Some(follower))
                .await
                .map_err(set_up)?,
        );
        let before = events::counts();
        match plan.condition {
            Condition::FallsBehind => clock::sleep(REJOINS / 3).await,
            Condition::HangingDisk => {
                self.hang(follower).await?;
                return self.await_rejoin(&others, shared, deadline).await;
            }
            _ => self.await_rejoin(&others, shared, deadline).await?,
        }
        // The last hold has ended only now.
        clock::sleep(PROMPT + HOLD).await;
        let limit = PROMPT + HOLD * u32::from(plan.condition != Condition::FallsBehind);
        let checked = false_alarm(&before).and_then(|()| load.check(limit));
        checked.map_err(|what| ("keeps-writing", what))
    }

    /// Waits until one of `nodes` reports leaders for `topic`, and returns its partitions, or only those that `leader` leads.
    async fn targets(
        &self,
        nodes: &[&Machine],
        topic: &Str,
        leader: Option<&Machine>,
    ) -> Result<Vec<Target>, String> {
        rest::comes_about(async || {
            let placement = rest::placements(&self.world, &self.asker(), nodes)
                .await
                .remove(0);
            let mut targets = Vec::new();
            for ((name, partition), placed) in placement.into_iter().flat_map(|it| it.transient) {
                if name == **topic && leader.is_none_or(|node| placed.replicas == [node.broker]) {
                    let node = nodes
                        .iter()
                        .find(|node| node.broker == placed.leader && node.is_ready());
                    let address = node
                        .ok_or_else(|| format!("{topic} lacks a leader"))?
                        .address();
                    targets.push(Target {
                        address,
                        topic: topic.clone(),
                        partition,
                    });
                }
            }
            (!targets.is_empty())
                .then_some(targets)
                .ok_or_else(|| format!("{topic} is unknown"))
        })
        .await
    }

    async fn hang(&self, follower: &Machine) -> Result<(), Failure> {
        let stalls = || events::counts().0[Kind::FsyncStalled as usize];
        clock::sleep(Duration::from_secs(1)).await;
        let (before, limit) = (
            stalls(),
            Duration::from_millis(self.plan.flush_limit_ms.into()) + PROMPT,
        );
        timeline::fault(format!("fsyncs hang on {}", follower.name));
        follower.set_disk(&DiskKnobs {
            hung_syncs: true,
            ..self.plan.disk.clone()
        });
        clock::sleep(limit).await;
        follower.set_disk(&self.plan.disk);
        let what = match (self.plan.flush, stalls() > before) {
            (FlushPolicy::Sync, false) => format!("no fsync has timed out after {limit:?}"),
            (FlushPolicy::Os, true) => "an fsync that nothing awaits has timed out".to_owned(),
            _ => return Ok(()),
        };
        Err(("hang-detected", what))
    }

    async fn await_rejoin(
        &self,
        others: &[&Machine],
        topic: &Str,
        deadline: Duration,
    ) -> Result<(), Failure> {
        loop {
            let told = rest::placements(&self.world, &self.asker(), &others[..1])
                .await
                .remove(0);
            let mut rows = told
                .iter()
                .flat_map(|it| &it.transient)
                .filter(|((name, _), _)| **name == **topic);
            if told.is_some() && rows.all(|(_, placed)| placed.isr == placed.replicas) {
                return Ok(());
            }
            if clock::mono() > deadline {
                let rows = told.map(|it| it.transient);
                return Err((
                    "rejoins",
                    format!("the follower is still outside an ISR: {rows:?}"),
                ));
            }
            clock::sleep(Duration::from_millis(500)).await;
        }
    }
}

/// Creates a topic that all three brokers replicate, and one of which each has a partition to itself.
async fn create_topics(
    admin: &mut Client,
    (partitions, has_short_segments): (i32, bool),
) -> [Str; 2] {
    let topics = ["shared", "own"].map(|name| Str::from(format!("{REBORN_PREFIX}{name}")));
    for (topic, partitions, factor) in [(&topics[0], partitions, 3), (&topics[1], 3, 1)] {
        while described(admin, topic).await.is_none() {
            let _ = admin.create(topic, partitions, factor).await;
        }
    }
    if has_short_segments {
        (admin.set_config(ResourceType::Topic, &topics[0], "segment.ms", "10")).await;
    }
    topics
}

/// Returns a topic's id, or `None` once a node says that it has no such topic.
async fn described(admin: &mut Client, topic: &Str) -> Option<highwater_core::wire::Uuid> {
    loop {
        admin.back_off().await;
        if let Ok(described) = admin.describe(topic).await {
            return described.map(|it| it.id);
        }
    }
}
