//! The health check. The command, the console and the simulator's seeds all call it.
//!
//! `observe` asks the nodes, [`assess`] lists the findings, and [`diagnose`] combines those of one cause.
#![allow(
    missing_docs,
    clippy::missing_errors_doc,
    reason = "hidden, and only for Highwater's own tools"
)]

mod bootstrap;
mod copies;
mod diagnosis;
mod epochs;
mod found;
mod groups;
mod markers;
mod observe;
mod problem;
mod remedy;
mod reports;
mod transactions;

use std::collections::HashSet;

pub use copies::{Redundancy, redundancy};
pub use diagnosis::{Diagnosis, diagnose};
pub use found::Found;
use highwater_core::finding::Kind;
pub use observe::{Observed, ids, observe};
pub use problem::Problem;
pub use reports::{Reports, describe_findings};

use crate::admin::{Warn, topics};
use crate::{Client, Error};

/// The result of a check.
pub struct Health {
    pub seen: Observed,
    pub findings: Vec<Found>,
    /// The worst first.
    pub diagnoses: Vec<Diagnosis>,
    /// The parts of the check that could not finish.
    pub incomplete: Vec<&'static str>,
}

impl Health {
    pub fn is_healthy(&self) -> bool {
        self.diagnoses.iter().all(|it| it.problem.is_warning())
    }
}

pub async fn check(client: &mut Client, warn: Warn<'_>) -> Result<Health, Error> {
    let topics = topics::every(client).await?;
    let seen = observe(client, topics, warn).await?;
    Ok(assess(client, seen, false, warn).await)
}

/// A check that `is_polled` reads no objects for groups, because the store may charge for each read.
pub async fn assess(
    client: &mut Client,
    seen: Observed,
    is_polled: bool,
    warn: Warn<'_>,
) -> Health {
    let mut findings = seen.node_findings();
    findings.extend(seen.partition_findings(client).await);
    findings.extend(seen.reports.findings());
    let has =
        |findings: &[Found], kinds: &[Kind]| findings.iter().any(|it| kinds.contains(&it.kind));
    let can_read_objects = !has(
        &findings,
        &[
            Kind::LostObject,
            Kind::UnreadableObject,
            Kind::FailingStore,
            Kind::WrongStore,
        ],
    );
    let (copies, has_all_copies) = copies::find(client, &seen, can_read_objects, warn).await;
    findings.extend(copies);
    let depth = groups::Depth {
        findings: &findings,
        reads_objects: can_read_objects && !is_polled,
    };
    let (groups, has_all_groups) =
        groups::find(client, &seen.live, &seen.topics, &seen.reports, depth, warn).await;
    findings.extend(groups.into_iter().map(Found::from));
    let transactions =
        transactions::find(client, &seen.live, &seen.topics, &seen.reports, warn).await;
    findings.extend(
        (transactions.hanging.into_iter()).map(|it| Found::new(Kind::HangingTransaction, it)),
    );
    findings.extend(
        (transactions.rolled_back.into_iter()).map(|it| Found::new(Kind::RolledBackProducer, it)),
    );
    // Several brokers report what concerns the whole cluster.
    let mut known = HashSet::new();
    findings.retain(|it| known.insert((it.finding.clone(), it.broker)));
    let checks = [
        ("broker reports", !seen.reports.is_incomplete),
        ("groups", has_all_groups),
        ("quarantined directories", has_all_copies),
        ("transactions", !transactions.is_incomplete),
    ];
    Health {
        diagnoses: diagnose(&findings),
        incomplete: checks.iter().filter(|it| !it.1).map(|it| it.0).collect(),
        seen,
        findings,
    }
}
