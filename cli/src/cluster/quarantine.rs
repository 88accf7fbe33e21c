//! `highwater cluster quarantine`.

use clap::{Args, Subcommand};
use highwater_client::Client;
use highwater_client::health::{self, Redundancy};
use highwater_core::finding::Cause;
use serde::Serialize;

use super::selection::Selection;
use crate::ops::discard::discard;
use crate::out::{Failure, Out, to_rows, warn};

#[derive(Args, Debug)]
pub(super) struct Quarantine {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List the copies with their size and cause, and say whether their partitions have all their records (the default).
    List,
    /// Show copies, and delete those whose partitions have all their records.
    Delete {
        #[command(flatten)]
        selection: Selection,
        /// Also delete a copy whose partition lacks some of its records, or may lack them. Those records are LOST.
        #[arg(long)]
        force: bool,
        /// Choose only the copies with this verdict. With `expired`, --force deletes only records that retention has deleted already.
        #[arg(long, conflicts_with = "names", value_parser = [REDUNDANT, "expired", "needed", "unknown"])]
        verdict: Option<String>,
    },
}

#[derive(Serialize)]
struct Copy {
    /// `NAME@BROKER`.
    copy: String,
    bytes: Option<i64>,
    first_offset: Option<i64>,
    end_offset: Option<i64>,
    cause: Option<String>,
    verdict: &'static str,
    reason: String,
}

const COLUMNS: [&str; 7] = [
    "copy",
    "bytes",
    "first_offset",
    "end_offset",
    "cause",
    "verdict",
    "reason",
];
const REDUNDANT: &str = "redundant";

pub(super) async fn run(
    client: &mut Client,
    out: &mut Out,
    command: Quarantine,
) -> Result<(), Failure> {
    let (mut copies, is_complete) = list(client).await?;
    let Some(Command::Delete {
        selection,
        force,
        verdict,
    }) = command.command
    else {
        show(out, &copies)?;
        return Selection::require_complete(is_complete);
    };
    selection.retain(
        &mut copies,
        |it| &it.copy,
        "`highwater cluster quarantine` lists the copies",
    )?;
    copies.retain(|it| verdict.as_ref().is_none_or(|wanted| it.verdict == wanted));
    show(out, &copies)?;
    let is_own = |it: &Copy| it.cause.as_deref() != Some(Cause::OperatorCopy.name());
    let (chosen, kept): (Vec<_>, Vec<_>) = copies
        .iter()
        .partition(|it| is_own(it) && (force || it.verdict == REDUNDANT));
    let why = |it: &Copy| match is_own(it) {
        true => format!(
            "{} stays, because {}: save the records that you need, and add --force",
            it.copy, it.reason
        ),
        false => format!(
            "{} stays, because the broker has not created it: move it out of the data directory",
            it.copy
        ),
    };
    // With names, all or nothing is deleted.
    if let Some(first) = kept.first().filter(|_| !selection.all) {
        return Err(Failure::Said(format!(
            "nothing was deleted: {}",
            why(first)
        )));
    }
    kept.iter().for_each(|it| warn(&why(it)));
    if !selection.dry_run {
        discard(client, chosen.iter().map(|it| &*it.copy)).await?;
    }
    selection.conclude(
        out,
        ("deleted", "would delete"),
        &format!("{} of {} copies", chosen.len(), copies.len()),
    )?;
    Selection::require_complete(is_complete || !selection.all)
}

fn show(out: &mut Out, copies: &[Copy]) -> Result<(), Failure> {
    match copies.is_empty() && !out.is_json() {
        true => out.text("no quarantined copies")?,
        false => out.rows(&COLUMNS, &to_rows(copies))?,
    }
    out.flush()
}

/// Returns the copies, and whether every broker that responds has listed all of its own.
async fn list(client: &mut Client) -> Result<(Vec<Copy>, bool), Failure> {
    let (health, mut copies) = (Selection::check(client).await?, Vec::new());
    let known = |number: i64| (number >= 0).then_some(number);
    for (broker, response) in health.seen.reports.all() {
        for copy in &response.copies {
            let (verdict, reason) = match health::redundancy(client, &health, broker, copy).await {
                Redundancy::Redundant(why) => (REDUNDANT, why.to_owned()),
                Redundancy::Expired(start) => (
                    "expired",
                    format!("the partition has deleted the records below offset {start}"),
                ),
                Redundancy::Needed(why) => ("needed", why),
                Redundancy::Unknown(why) => ("unknown", why),
            };
            copies.push(Copy {
                copy: format!("{}@{broker}", copy.name),
                bytes: known(copy.bytes),
                first_offset: known(copy.first_offset),
                end_offset: known(copy.end_offset),
                cause: Some(copy.cause.to_string()).filter(|it| !it.is_empty()),
                verdict,
                reason,
            });
        }
    }
    Ok((copies, !health.seen.reports.is_incomplete))
}
