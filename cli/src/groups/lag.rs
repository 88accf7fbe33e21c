//! How far groups are behind.

use std::io::IsTerminal;
use std::time::Duration;

use highwater_client::Client;
use highwater_io_real::clock;
use serde_json::Value;

use super::json;
use crate::ops::groups;
use crate::ops::lag::{self, GroupLag};
use crate::out::{Failure, Out, collect_warnings, warn};

/// How often it is shown again.
const EVERY: Duration = Duration::from_secs(2);

/// Empties a terminal (ECMA-48: the cursor goes to its first line, and all from there on is erased).
const CLEAR: &str = "\x1b[H\x1b[J";

pub(super) const COLUMNS: [&str; 7] = [
    "group",
    "topic",
    "partition",
    "committed",
    "end",
    "lag",
    "client",
];

pub(super) async fn show(
    client: &mut Client,
    out: &mut Out,
    groups: Vec<String>,
    watch: bool,
    only_totals: bool,
) -> Result<(), Failure> {
    let in_place = watch && !out.is_json() && std::io::stdout().is_terminal();
    loop {
        let (lags, warnings) = collect_warnings(read(client, &groups)).await;
        if in_place {
            out.line(CLEAR)?;
            out.flush()?;
        }
        // Earlier, they would be cleared from the screen.
        warnings.iter().for_each(|warning| warn(warning));
        match lags {
            Ok((lags, true)) if lags.is_empty() && !out.is_json() => {
                out.line("no group has committed an offset")?;
            }
            Ok((lags, _)) if only_totals => {
                let rows = Vec::from_iter(lags.iter().map(total));
                out.rows(
                    &[
                        "group",
                        "partitions",
                        "total_lag",
                        "lag_bound",
                        "is_stopped",
                    ],
                    &rows,
                )?
            }
            Ok((lags, _)) => out.rows(
                &COLUMNS,
                &Vec::from_iter(lags.iter().flat_map(json::partitions)),
            )?,
            // Who watches wants to see what comes next: a broker may be back soon.
            Err(Failure::Said(why)) if watch && !out.is_json() => out.text(&why)?,
            Err(failure) => return Err(failure),
        }
        if !watch {
            return Ok(());
        }
        if !in_place && !out.is_json() {
            out.line("")?;
        }
        out.flush()?;
        clock::sleep(EVERY).await;
    }
}

/// Returns the lags of these groups or of all, and whether no group is missing.
async fn read(client: &mut Client, chosen: &[String]) -> Result<(Vec<GroupLag>, bool), Failure> {
    let (mut lags, mut is_complete) = (Vec::new(), true);
    if chosen.is_empty() {
        let listing = groups::list(client).await?;
        lags = lag::read_listed(client, &listing.groups).await?;
        is_complete = listing.is_complete;
    }
    for name in chosen {
        lags.push(lag::read(client, name).await?);
    }
    lags.retain(|group| !group.partitions.is_empty() || group.total.is_partial());
    for caveat in lags.iter().filter_map(GroupLag::caveat) {
        warn(&caveat);
    }
    Ok((lags, is_complete))
}

fn total(group: &GroupLag) -> Value {
    let mut row = json::total(group);
    row["partitions"] = group.partitions.len().into();
    row
}
