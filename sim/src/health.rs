//! Runs the check of `highwater cluster health`, as an operator would.
//!
//! | Property | What must hold at the end of a seed without a disaster |
//! | --- | --- |
//! | `healthy` | The check is complete and passes. While nodes stay dead, it names only those and their consequences. |

use std::time::Duration;

use highwater_client::Config;
use highwater_client::health::{self, Diagnosis, Health};
use highwater_core::finding::Kind;
use highwater_io_sim::task;
use madsim::runtime::NodeHandle;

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

    /// Fails as the command would, if no broker responds.
    pub(crate) async fn check(&self) -> Result<Health, String> {
        let (config, (sender, result)) = (self.config.clone(), tokio::sync::oneshot::channel());
        self.machine.spawn(async move {
            task::spawn_pinned("health", move || async move {
                let mut client = config.client().expect("the addresses are valid");
                let checked = health::check(&mut client, &|_| ()).await;
                let _ = sender.send(checked.map_err(|error| error.to_string()));
            });
        });
        result.await.expect("this machine is never killed")
    }
}

/// Checks that a cluster which has healed raises no alarm. `live` lacks the nodes that stay dead.
pub(crate) async fn check_passes(world: &World, plan: &Plan, live: &[&Machine]) {
    let checker = Checker::new(world, plan, live);
    let is_dead = |id| live.iter().all(|node| node.broker != id);
    let is_expected = |diagnosis: &&Diagnosis| {
        diagnosis.problem.is_warning()
            || (diagnosis.findings.iter()).all(|it| {
                matches!(it.kind, Kind::DeadBroker | Kind::SilentVoter)
                    && it.node().is_some_and(is_dead)
            })
    };
    let passed = rest::comes_about(async || {
        let health = checker.check().await?;
        if let Some(Diagnosis {
            problem, findings, ..
        }) = health.diagnoses.iter().find(|it| !is_expected(it))
        {
            return Err(format!(
                "the health check fails with {}: {}",
                problem.name, findings[0]
            ));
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
