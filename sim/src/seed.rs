//! One seed: a world with faults, then one without in which everything must come to its end, then the judges.

use std::time::Duration;

use highwater_core::invariant::history::Violation;
use highwater_core::invariant::replicas::one_leader;
use highwater_io_sim::clock;

use crate::coverage::Coverage;
use crate::cpu::{self, CpuTime};
use crate::crowd::Crowd;
use crate::exclusions::Exclusion;
use crate::library::cluster::{Cluster, Machine};
use crate::library::draw;
use crate::library::replay::isolate::{self, Outcome, Recording};
use crate::library::replay::{Failure, Script};
use crate::nemesis::{Deeds, Nemesis};
use crate::plan::steps::{Recovery, Step};
use crate::plan::{Feature, Plan};
use crate::totals::Totals;
use crate::workload::groups::Book;
use crate::workload::{table, tiered};
use crate::world::World;
use crate::{aim, audit, copies, events, health, inside, rest};

/// Simulated time in which somebody must get on, once faults are over, until everything has come to its end.
const LIVE: Duration = Duration::from_secs(30);

/// The rebalance timeout of `highwater-client`. A consumer waits this long for a JoinGroup response from a coordinator that has lost power.
const JOIN_GROUP: Duration = Duration::from_secs(60);

/// A seed is given up, and reported as unfinished, once its nodes have handled this many events.
const MAX_STEPS: u64 = 2_000_000;

/// Runs one seed's script.
pub(crate) fn run(script: &Script<Step>, recording: Recording) -> Outcome<Totals> {
    run_within(script, recording, None)
}

/// As [`run`], but also aborts the seed once it has used `cpu_limit`. That changes no earlier event.
pub(crate) fn run_within(
    script: &Script<Step>,
    recording: Recording,
    cpu_limit: Option<Duration>,
) -> Outcome<Totals> {
    let owned = script.clone();
    isolate::run(script, recording, async move || {
        events::observe();
        aim::observe();
        let plan = owned.plan();
        let world = World::new(&plan);
        let ended = tokio::select! {
            biased;
            ended = story(&world, &plan, &owned, cpu_limit) => Some(ended),
            () = world.time_limit.reached() => None,
        };
        let Some((totals, books)) = ended else {
            let what = format!(
                "the seed did not end within {:.0?} of virtual time",
                clock::mono()
            );
            return (
                Totals::default(),
                Some(Failure {
                    property: "time-limit".to_owned(),
                    what,
                }),
            );
        };
        let violation = match totals.disasters {
            0 => verdict(&world, &books),
            _ => world.violation(),
        };
        let failure = violation.map(|Violation { property, what }| Failure {
            property: property.to_owned(),
            what,
        });
        (totals, failure)
    })
}

/// Returns the first violation of the ordinary properties.
fn verdict(world: &World, books: &[Book]) -> Option<Violation> {
    // Two leaders of an epoch are the cause of whatever else was seen.
    one_leader(&world.reigns())
        .err()
        .or_else(events::one_leader)
        .or_else(inside::electable::violation)
        .or_else(inside::deletions::violation)
        .or_else(inside::uploads::violation)
        .or_else(|| books.iter().find_map(Book::verdict))
        .or_else(|| world.violation())
        .or_else(events::nothing_lost)
}

/// Judges the seed so far, and then runs a disaster under its own checks. Returns the number of records with evidence.
async fn end_with_disaster(world: &World, nemesis: &Nemesis<'_>) -> u64 {
    let result = match verdict(world, &[]) {
        Some(violation) => Err(violation),
        None => {
            world.allow_loss(true);
            nemesis.run_disaster().await
        }
    };
    result.unwrap_or_else(|Violation { property, what }| {
        world.allow_loss(false);
        world.violate(property, what);
        0
    })
}

async fn story(
    world: &World,
    plan: &Plan,
    script: &Script<Step>,
    cpu_limit: Option<Duration>,
) -> (Totals, Vec<Book>) {
    world.note(format_args!("{plan:?}"));
    script.enable_sites();
    let cluster = plan.start_cluster(world);
    audit::start(world, &cluster.nodes, script.seed);
    let mut crowd = Crowd::new(world, &cluster, plan);
    crowd.start();
    let nemesis = Nemesis::new(world, &cluster, crowd.ids(), plan);
    let mut compared_bytes = 0;
    let mut disaster_evidence = None;
    let phases = async {
        match &plan.slow {
            Some(slow) => nemesis.run_slow(&crowd, slow).await,
            None => nemesis.run(&script.steps).await,
        }
        if let Some(stream) = script.recovery(Recovery::Disaster) {
            // It stays set if the disaster is unfinished.
            let evidence = disaster_evidence.insert(0);
            *evidence = stream.run(end_with_disaster(world, &nemesis)).await;
            return nemesis.end_fault_phase();
        }
        nemesis.end_fault_phase();
        let live = come_to_rest(world, &nemesis, &crowd, plan, script).await;
        // Where nothing is acknowledged, no promise is broken. At rest each partition has taken a record, whatever came before.
        let (acked, _) = world.counts();
        if acked < plan.partitions as u64 {
            world.violate("idle", format!("{acked} records were acknowledged"));
        }
        if world.violation().is_none() {
            drain(world, &cluster, &mut crowd, plan).await;
        }
        if world.violation().is_none() {
            compared_bytes = check_final_state(world, &live, plan).await;
        }
        let set_back = nemesis.set_back.take();
        if world.violation().is_none() {
            health::check_passes(world, plan, &live, &set_back).await;
        }
    };
    let is_unfinished = tokio::select! {
        biased;
        () = world.broken() => false,
        () = phases => false,
        () = exhausted(cpu_limit) => true,
    };
    Exclusion::NoRecovery.applies_if(is_unfinished || disaster_evidence.is_some());
    let acked = world.counts().0;
    for (feature, count) in [
        (Feature::Roles, acked),
        (Feature::ThreadPools, acked),
        (Feature::Topics, world.rebirths()),
        (Feature::Transactions, crowd.committed_transactions()),
    ] {
        if count > 0 {
            events::effect(feature);
        }
    }
    let mut totals = totals(world, &cluster, nemesis.deeds()).await;
    totals.compared_bytes = compared_bytes;
    totals.disasters = disaster_evidence.is_some().into();
    totals.disaster_evidence = disaster_evidence.unwrap_or(0);
    let total = cpu::of_thread().unwrap_or_default();
    totals.coverage.cpu = CpuTime {
        total,
        fault_phase: nemesis.cpu_time(),
        slowest: (total, script.seed),
    };
    totals.coverage.unfinished = is_unfinished.into();
    world.note(format_args!(
        "the nodes have handled {} events",
        audit::steps()
    ));
    totals.transactions = crowd.committed_transactions();
    totals.commits += crowd.share_history.finished();
    totals.rebalances = crowd.ownerships.iter().map(|it| it.rebalances()).sum();
    for (rebalances, commits) in crowd.books.iter().map(Book::counts) {
        totals.rebalances += rebalances;
        totals.commits += commits;
    }
    // A group that has not reached its end cannot be judged.
    (
        totals,
        if is_unfinished {
            Vec::new()
        } else {
            crowd.books
        },
    )
}

/// Resolves once the seed has reached the limit of events, or of CPU time.
async fn exhausted(cpu_limit: Option<Duration>) {
    while audit::steps() < MAX_STEPS && cpu_limit.is_none_or(|limit| cpu::of_thread() < Some(limit))
    {
        clock::sleep(Duration::from_millis(500)).await;
    }
}

/// Lets all clients finish their work.
async fn drain(world: &World, cluster: &Cluster, crowd: &mut Crowd<'_>, plan: &Plan) {
    crowd.finish.tell();
    crowd.stay.tell();
    tokio::select! {
        biased;
        () = crowd.end() => {}
        () = standstill(world, plan) => {}
    }
    if !crowd.has_ended() {
        let ready = cluster.nodes.iter().all(|node| node.is_ready());
        let what = format!(
            "no progress: {}; all nodes are ready: {ready}",
            crowd.waits_for()
        );
        world.violate("live", what);
    }
}

/// Checks the disks, the object store and what the clients have read. Returns the bytes that it has compared.
async fn check_final_state(world: &World, live: &[&Machine], plan: &Plan) -> u64 {
    let compared_bytes = copies::compare(world, live, plan).await;
    inside::judge(world, live).await;
    if plan.has(Feature::Tiered) {
        tiered::check_store(world, live, !plan.uses_defaults).await;
    }
    table::check_replicas(world, live).await;
    for topic in world.topics.iter() {
        world.check(&topic.name, topic.contents().check_reads());
    }
    compared_bytes
}

/// Ends all faults. First a majority must get on without the others, then all together, and nobody is restarted who is
/// well: what only a restart would mend is a bug. Then all restart, perhaps, and go on from what they have on their disks.
/// Returns the nodes that are alive at the end.
async fn come_to_rest<'a>(
    world: &World,
    nemesis: &Nemesis<'a>,
    crowd: &Crowd<'_>,
    plan: &Plan,
    script: &Script<Step>,
) -> Vec<&'a Machine> {
    nemesis.rest();
    if Exclusion::DelayWithWrongClocks.applies_if(plan.has(Feature::ShareGroups)) {
        for node in nemesis.all() {
            world.skew_clock(node.id(), world.max_skew_ms());
        }
    }
    world.eases();
    if draw::percent(30) {
        crowd.stay.tell();
    }
    if script.recovery(Recovery::Hold).is_some() {
        crowd.stay.tell();
        nemesis.hold().await;
    }
    let isolate_minority = || {
        let core = nemesis.some_majority();
        nemesis.shut_out(&core);
        core
    };
    let core = script
        .recovery(Recovery::IsolateMinority)
        .map(|mut stream| stream.scope(isolate_minority));
    if let Some(core) = core.filter(|core| core.len() < plan.nodes()) {
        let mut away = Vec::from_iter(nemesis.all().iter().map(|node| node.address()));
        away.retain(|address| core.iter().all(|node| node.address() != *address));
        if crowd.stay.is_told() {
            // A member that waits for a silent node sends no heartbeats, and its group would never rest.
            world.tell_away(away.clone());
        }
        nemesis.heal(&core).await;
        rest::judge(world, crowd, plan, &core).await;
        if let Some(stream) = script.recovery(Recovery::RestartOne) {
            // What it has on its disk is all that it knows of those who are away.
            stream.run(nemesis.restart_one(&core)).await;
            rest::judge(world, crowd, plan, &core).await;
        }
        if script.recovery(Recovery::StayDead).is_some()
            && !Exclusion::DeadNodeIsNeeded
                .applies_if(rest::needs_others(world, crowd, plan, &core).await)
        {
            crate::library::timeline::fault(format!("{} never return", away.join(" and ")));
            events::cover(events::Kind::NodeStayedDead);
            world.tell_away(away);
            if world.counts().0 < plan.partitions as u64 {
                // The majority has recovered before the topic was created, so no partition has been tested yet.
                _ = madsim::time::timeout(rest::SOON, world.topics[0].created.told()).await;
                rest::judge(world, crowd, plan, &core).await;
            }
            return core;
        }
    }
    world.tell_away(Vec::new());
    let all = nemesis.all();
    nemesis.heal(&all).await;
    rest::judge(world, crowd, plan, &all).await;
    if world.violation().is_none()
        && let Some(stream) = script.recovery(Recovery::Trial)
    {
        stream.run(nemesis.trial(crowd)).await;
    }
    if world.violation().is_none()
        && let Some(stream) = script.recovery(Recovery::Mistake)
    {
        stream.run(nemesis.make_mistake()).await;
    }
    if let Some(stream) = script.recovery(Recovery::RestartAll) {
        stream.run(nemesis.restart()).await;
    }
    all
}

/// Resolves when nobody has got on for too long.
async fn standstill(world: &World, plan: &Plan) {
    let limit = LIVE + JOIN_GROUP * u32::from(plan.has(Feature::Application));
    let mut progress = world.progress();
    loop {
        clock::sleep(limit).await;
        if world.progress() == progress {
            return;
        }
        progress = world.progress();
    }
}

async fn totals(world: &World, cluster: &Cluster, deeds: Deeds) -> Totals {
    let (acked, read) = world.counts();
    let (cuts, cut_records) = events::truncations();
    let mut totals = Totals {
        acked,
        read,
        faults: deeds.strikes.total(),
        crashes: deeds.crashes,
        kills: deeds.kills,
        stops: deeds.stops,
        partitions: deeds.partitions,
        pauses: deeds.pauses,
        resets: deeds.resets,
        damages: deeds.damages,
        trials: deeds.trials,
        leader_changes: world.leader_changes(),
        rebirths: world.rebirths(),
        trims: world.trims(),
        cuts,
        cut_records,
        simulated_ms: clock::mono().as_millis() as u64,
        coverage: Coverage::of_seed(deeds.strikes, world.features),
        ..Totals::default()
    };
    for node in &cluster.nodes {
        let counts = node.disk_counts();
        totals.unsynced_bytes_lost += counts.unsynced_bytes_lost;
        totals.dir_entries_lost += counts.dir_entries_lost;
        totals.torn_writes += counts.torn_writes;
        totals.syncs += counts.syncs;
        totals.failed_syncs += counts.failed_syncs;
        totals.failed_accesses += counts.failed_accesses;
        node.resume();
        totals.rolls += node.rolls().await;
    }
    totals
}
