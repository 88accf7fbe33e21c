//! Runs the check of `highwater cluster health`, as an operator would.
//!
//! | Property | What must hold at the end of a seed without a disaster |
//! | --- | --- |
//! | `healthy` | The check is complete and passes. While nodes stay dead, it names only those and their consequences. |
//!
//! A node that has lost fsynced bytes is rightly reported, even if other replicas had them. The operator accepts that, as the manual says.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_client::health::{self, Found, Health, Problem};
use highwater_client::{Client, Config, Whom};
use highwater_core::FlushPolicy;
use highwater_core::finding::{Cause, Kind};
use highwater_core::wire::generated::DiscardFindingsRequest;
use highwater_io_sim::task;
use madsim::runtime::NodeHandle;

use crate::events::was_volume_mounted_again;
use crate::exclusions::Exclusion;
use crate::library::cluster::{Machine, client_machine};
use crate::plan::{Feature, Plan};
use crate::rest;
use crate::workload::access;
use crate::world::World;

/// Longer than a slow disk or network of a healed cluster delays a response.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Checker {
    machine: NodeHandle,
    config: Config,
}

impl Checker {
    /// Asks the brokers among `nodes`, as a user from whom no ACL hides anything.
    pub(crate) fn new(world: &World, plan: &Plan, nodes: &[&Machine]) -> Self {
        let addresses = nodes.iter().map(|node| node.address());
        let mut config =
            Config::new(&Vec::from_iter(addresses.filter(|it| world.is_broker(it))).join(","));
        (config.request_timeout, config.retry_timeout) = (TIMEOUT, TIMEOUT);
        if plan.has(Feature::Sasl) {
            config.security = access::login_as("node");
        }
        let machine = client_machine("health", [10, 3, 0, 2].into());
        Self { machine, config }
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl AsyncFnOnce(&mut Client) -> T + Send + 'static,
    ) -> T {
        let (config, (sender, result)) = (self.config.clone(), tokio::sync::oneshot::channel());
        self.machine.spawn(async move {
            task::spawn_pinned("health", move || async move {
                let mut client = config.client().expect("the addresses are valid");
                let _ = sender.send(work(&mut client).await);
            });
        });
        result.await.expect("this machine is never killed")
    }

    /// Fails as the command would, if no broker responds.
    pub(crate) async fn check(&self) -> Result<Health, String> {
        let checked = self.run(async |client| {
            (health::check(client, &|_| ()).await).map_err(|error| error.to_string())
        });
        checked.await
    }

    /// Has a report of a loss ended, or a copy deleted. The next check shows the result.
    async fn accept(&self, loss: &Found) {
        let (mut client, broker) = (
            self.config.client().expect("the addresses are valid"),
            loss.broker.expect("a broker stores it"),
        );
        let label = loss.label();
        let names = Vec::from_iter(label.rsplit_once('@').map(|(name, _)| name.into()));
        let request = DiscardFindingsRequest { names };
        let sent = self
            .machine
            .spawn(async move { client.once(Whom::Broker(broker), &request).await });
        _ = sent.await;
    }
}

/// Checks that a cluster which has healed raises no false alarm. `live` lacks the nodes that stay dead, and the nodes in `set_back` have
/// lost fsynced bytes.
pub(crate) async fn check_passes(
    world: &World,
    plan: &Plan,
    live: &[&Machine],
    set_back: &BTreeSet<i32>,
) {
    let checker = Checker::new(world, plan, live);
    let disk = |id| (live.iter().find(|it| it.broker == id)).map(|it| it.disk_counts());
    let is_injected = |found: &Found| match found.kind {
        Kind::DeadBroker | Kind::SilentVoter => found.node().is_some_and(|id| disk(id).is_none()),
        // A broker repairs a corrupt or unreadable segment only if enough other replicas remain, and must report the rest.
        Kind::CorruptReplica => found.broker.is_some_and(|id| {
            set_back.contains(&id) || disk(id).is_some_and(|it| it.failed_accesses > 0)
        }),
        Kind::WrongClock => world.max_skew_ms() > 0,
        // The check is right about these groups.
        Kind::GroupBeyondEnd => commits_counters(&found.subject),
        Kind::GroupBeforeStart => may_have_deleted(world, found),
        _ => false,
    };
    let is_expected = |found: &Found| {
        Exclusion::InjectedState.applies_if(is_injected(found))
            || Exclusion::HealthWarning.applies_if(Problem::of(found.kind).is_warning())
    };
    let is_true_loss = |health: &Health, found: &Found| {
        let subject = found.subject.strip_prefix("broker.");
        let node = subject.map_or(found.broker, |id| id.parse().ok());
        let is_set_back = node.is_some_and(|id| set_back.contains(&id));
        // A finding has no cause if a full or failing disk has refused that line.
        Exclusion::InjectedLoss.applies_if(match (found.kind, found.cause) {
            // A tiered log that was put back cannot be compared if its offsets were deleted meanwhile, by size or on request.
            (Kind::RolledBack, Some(Cause::PutBack)) => is_set_back || was_volume_mounted_again(),
            (Kind::RolledBack, _) | (Kind::UnrecoveredCopy, None) => is_set_back,
            (Kind::UnrecoveredCopy, Some(Cause::Corrupt)) => {
                is_set_back && is_misnamed(health, found)
            }
            // With `flush=os`, a follower cannot tell that from a leader that has lost records: see `corrupt_epoch` in the core.
            (Kind::UnrecoveredCopy, Some(Cause::LeaderBehind)) => {
                is_set_back && plan.flush == FlushPolicy::Os
            }
            _ => false,
        })
    };
    let passed = rest::comes_about(async || {
        let health = checker.check().await?;
        for found in &health.findings {
            if is_true_loss(&health, found) {
                checker.accept(found).await;
            }
        }
        let mut causes = health.diagnoses.iter().flat_map(|it| &it.findings);
        if let Some(found) = causes.find(|it| !is_expected(it)) {
            let problem = Problem::of(found.kind).name;
            return Err(format!("the health check fails with {problem}: {found}"));
        }
        match health
            .incomplete
            .first()
            .filter(|_| live.len() == plan.nodes())
        {
            Some(part) => Err(format!("the health check cannot check all {part}")),
            None => Ok(()),
        }
    });
    if let Err(what) = passed.await {
        world.violate("healthy", what);
    }
}

/// Returns true if the seed may have deleted the offsets that a finding about a `GROUP:TOPIC-PARTITION` names.
fn may_have_deleted(world: &World, found: &Found) -> bool {
    let (_, partition) = found.subject.rsplit_once(':').unwrap_or_default();
    let (name, number) = partition.rsplit_once('-').unwrap_or_default();
    let topic = world.topics.iter().find(|topic| *topic.name == *name);
    let max_start =
        (topic.zip(number.parse().ok())).map(|(it, number)| it.contents().max_start(number));
    max_start.or_else(|| world.requested_start(name)) >= found.offsets.as_ref().map(|it| it.end)
}

/// Returns true for a copy that records another partition than its name has. After a flipped bit, it equals a misplaced directory.
fn is_misnamed(health: &Health, found: &Found) -> bool {
    let reports = (health.seen.reports.all()).filter(|it| Some(it.0) == found.broker);
    let mut copies = reports.flat_map(|it| &it.1.copies);
    copies.any(|it| {
        it.name == found.subject && !it.name.ends_with(&format!("-{}-damaged", it.partition))
    })
}

/// Takes `GROUP:TOPIC-PARTITION`. The drivers of the specification, and the workloads that name a group after its topic, commit numbers of their own.
fn commits_counters(subject: &str) -> bool {
    let (group, partition) = subject.split_once(':').unwrap_or_default();
    group.starts_with("spec.") || partition.strip_suffix("-0") == Some(group)
}
