//! `highwater cluster health`.

use clap::Args;
use highwater_client::Client;
use highwater_client::health::{Diagnosis, Found, Health};
use serde_json::json;

use crate::ops::health::{Report, check, check_stop};
use crate::ops::upgrade;
use crate::out::{Failure, Out, cell, warn};

/// How many findings or partitions of a list the text names.
const MAX_LISTED: usize = 10;

#[derive(Args, Debug)]
pub(super) struct Options {
    /// Check instead that this node can stop: the quorum keeps a majority, and each of its partitions keeps min.insync.replicas and an
    /// intact copy.
    #[arg(long, value_name = "ID")]
    can_stop: Option<i32>,
}

pub(super) async fn show(
    client: &mut Client,
    out: &mut Out,
    options: &Options,
) -> Result<(), Failure> {
    if let Some(node) = options.can_stop {
        return show_can_stop(client, out, node).await;
    }
    let health = check(client).await?;
    upgrade::warn_if_unfinished(client, &health.seen.live).await;
    let (warnings, failures): (Vec<_>, Vec<_>) = health
        .diagnoses
        .iter()
        .partition(|it| it.problem.is_warning());
    let printed = match out.is_json() {
        true => out.json(&json!(Report::from(&health))),
        false if failures.is_empty() => out.text(&summary(&health)),
        false => failures.iter().try_for_each(|it| print(out, it)),
    };
    let printed = printed.and_then(|()| out.flush());
    for it in warnings {
        let command = it.commands().swap_remove(0);
        let command = command.split("    #").next().unwrap_or_default();
        warn(&format!(
            "{}: {}; run `{command}`, and see {}",
            it.problem.name,
            named(&it.findings),
            it.problem.manual()
        ));
    }
    // The exit status is the verdict, even if the reader has closed the pipe.
    if failures.is_empty() {
        return printed;
    }
    let names = Vec::from_iter(failures.into_iter().map(with_consequences));
    Err(Failure::Said(format!(
        "the cluster is unhealthy: {}",
        names.join(", ")
    )))
}

fn summary(health: &Health) -> String {
    let (seen, unchecked) = (&health.seen, health.incomplete.join(", "));
    let verdict = match unchecked.is_empty() {
        true => "healthy".to_owned(),
        false => format!("healthy as far as checked (incomplete checks: {unchecked})"),
    };
    let partitions: usize = seen.topics.iter().map(|topic| topic.partitions.len()).sum();
    format!(
        "{verdict}: brokers {}, topics {}, partitions {partitions}, controller {}",
        seen.live.len(),
        seen.topics.len(),
        cell(&json!(seen.controller))
    )
}

fn print(out: &mut Out, diagnosis: &Diagnosis) -> Result<(), Failure> {
    out.text(diagnosis.problem.name)?;
    let listed = diagnosis
        .findings
        .iter()
        .map(Found::to_string)
        .filter(|it| !it.is_empty());
    for line in abridged(listed.collect()) {
        out.text(&format!("  {line}"))?;
    }
    for (problem, findings) in &diagnosis.consequences {
        let line = format!("  as a result, {}: {}", problem.name, named(findings));
        out.text(line.trim_end_matches(": "))?;
    }
    for command in diagnosis.commands() {
        out.text(&format!("  $ {command}"))?;
    }
    out.text(&format!("  see {}", diagnosis.problem.manual()))?;
    out.line("")
}

fn with_consequences(diagnosis: &Diagnosis) -> String {
    let failures = diagnosis.consequences.keys().filter(|it| !it.is_warning());
    match Vec::from_iter(failures.map(|it| it.name)).join(", ") {
        names if names.is_empty() => diagnosis.problem.name.to_owned(),
        names => format!("{} (as a result: {names})", diagnosis.problem.name),
    }
}

/// Names findings in one line, without their details.
fn named(findings: &[Found]) -> String {
    let name = |it: &Found| {
        it.node()
            .map_or_else(|| it.label(), |id| format!("node {id}"))
    };
    let mut names = Vec::from_iter(findings.iter().map(name));
    names.dedup();
    abridged(names).join(", ")
}

fn abridged(mut items: Vec<String>) -> Vec<String> {
    if items.len() > MAX_LISTED {
        let more = items.split_off(MAX_LISTED).len();
        items.push(format!("and {more} more"));
    }
    items
}

async fn show_can_stop(client: &mut Client, out: &mut Out, node: i32) -> Result<(), Failure> {
    let check = check_stop(client, node).await?;
    let at_risk = abridged(check.partitions_at_risk.clone()).join(",");
    let lines = [
        ("node", node.to_string()),
        ("can stop", cell(&check.can_stop.into())),
        ("loses quorum", cell(&check.loses_quorum.into())),
        (
            "partitions at risk",
            if at_risk.is_empty() {
                "none".to_owned()
            } else {
                at_risk.replace(",and ", " and ")
            },
        ),
    ];
    let printed = match out.is_json() {
        true => out.json(&json!(check)),
        false => lines
            .iter()
            .try_for_each(|(name, value)| out.text(&format!("{name:<28} {value}"))),
    };
    let printed = printed.and_then(|()| out.flush());
    if check.problems.is_empty() {
        return printed;
    }
    Err(Failure::Said(format!(
        "node {node} cannot stop safely: {}",
        check.problems.join(", ")
    )))
}
