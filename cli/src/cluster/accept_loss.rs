//! `highwater cluster accept-loss`.

use highwater_client::Client;
use highwater_client::health::{Found, Health};
use highwater_core::finding::Kind;
use highwater_core::health::LATER_METADATA;
use serde::Serialize;

use super::selection::Selection;
use crate::ops::discard::discard;
use crate::out::{Failure, Out, to_rows, warn};

#[derive(Serialize)]
struct Loss {
    /// `NAME@BROKER`.
    report: String,
    first_offset: Option<i64>,
    end_offset: Option<i64>,
    cause: Option<&'static str>,
    effect: &'static str,
    /// What the node knows of later metadata.
    later_metadata: Vec<String>,
    /// The node that has the report, if no client can reach it.
    #[serde(skip)]
    absent_node: Option<i32>,
}

const COLUMNS: [&str; 5] = ["report", "first_offset", "end_offset", "cause", "effect"];

pub(super) async fn run(
    client: &mut Client,
    out: &mut Out,
    selection: &Selection,
) -> Result<(), Failure> {
    let health = Selection::check(client).await?;
    let reports = (health.findings.iter())
        .filter(|it| matches!(it.kind, Kind::RolledBack | Kind::LaterMetadata));
    let mut losses = Vec::from_iter(reports.map(|it| loss(&health, it)));
    let hint = "`highwater cluster accept-loss --all --dry-run` lists the reports, and `highwater cluster quarantine` the directories";
    selection.retain(&mut losses, |it| &it.report, hint)?;
    show(out, &losses)?;
    if health.findings.iter().any(|it| it.kind == Kind::WentBack) {
        warn(
            "a node's metadata went back in time, which this does not repair; see docs/troubleshooting.md#nodes-that-went-back-in-time",
        );
    }
    let client_state = [
        Kind::GroupBeyondEnd,
        Kind::HangingTransaction,
        Kind::RolledBackProducer,
    ];
    if (health.findings.iter()).any(|it| client_state.contains(&it.kind)) {
        warn(
            "`highwater cluster health` names groups or transactions to repair, and may name fewer once the reports have ended",
        );
    }
    // The operator must have had the chance to read the configs, because retention deletes for good.
    for loss in losses.extract_if(.., |it| {
        selection.all && it.report.starts_with(LATER_METADATA)
    }) {
        warn(&format!(
            "--all leaves later metadata: check the configs, and then run `highwater cluster accept-loss {}`",
            loss.report
        ));
    }
    let mut names = Vec::from_iter(
        losses
            .iter()
            .filter(|it| it.absent_node.is_none())
            .map(|it| &*it.report),
    );
    names.dedup();
    if !selection.dry_run {
        discard(client, names.iter().copied()).await?;
    }
    selection.conclude(
        out,
        ("ended", "would end"),
        &format!("{} report(s)", names.len()),
    )?;
    if let Some(node) = losses.iter().find_map(|it| it.absent_node) {
        return Err(Failure::Said(format!(
            "the report of node {node} stays, because that is no running broker: start it, or on a dedicated controller read and remove \
             DATA/{LATER_METADATA}, or if it will not return run `highwater cluster unregister {node}`"
        )));
    }
    Selection::require_complete(!health.seen.reports.is_incomplete || !selection.all)
}

fn loss(health: &Health, found: &Found) -> Loss {
    let own = (health.seen.reports.all()).find(|(broker, _)| Some(*broker) == found.node());
    Loss {
        report: found.label(),
        first_offset: found.offsets.as_ref().map(|it| it.start),
        end_offset: found.offsets.as_ref().map(|it| it.end),
        cause: found.cause.map(|cause| cause.name()),
        effect: match found.kind {
            Kind::LaterMetadata => {
                "retention and compaction resume, and DELETE by the present configs"
            }
            _ => "the report ends, and the records stay lost",
        },
        later_metadata: (own.iter().flat_map(|(_, it)| &it.later_metadata))
            .map(ToString::to_string)
            .collect(),
        absent_node: found.node().filter(|id| !health.seen.live.contains(id)),
    }
}

fn show(out: &mut Out, losses: &[Loss]) -> Result<(), Failure> {
    if out.is_json() || !losses.is_empty() {
        out.rows(&COLUMNS, &to_rows(losses))?;
    }
    let is_text = !out.is_json();
    for loss in losses
        .iter()
        .filter(|it| is_text && !it.later_metadata.is_empty())
    {
        out.text(&format!(
            "{} is of this later metadata. Set those of its configs that keep more records first:",
            loss.report
        ))?;
        loss.later_metadata
            .iter()
            .try_for_each(|line| out.text(&format!("  {line}")))?;
    }
    out.flush()
}
