//! How far groups are behind.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::time::Duration;

use highwater_client::{Client, Error, When};
use highwater_io_real::clock;
use serde_json::{Value, json};

use super::describe::{Described, GroupType, describe};
use crate::out::{Failure, Out};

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
        let rows = rows(client, &groups).await;
        if in_place {
            out.line(CLEAR)?;
        }
        match rows {
            Ok(rows) if rows.is_empty() && !out.is_json() => {
                out.line("no group has committed an offset")?;
            }
            Ok(rows) if only_totals => {
                out.rows(&["group", "partitions", "total_lag"], &totals(&rows))?
            }
            Ok(rows) => out.rows(&COLUMNS, &rows)?,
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

/// The rows of these groups, or of all.
async fn rows(client: &mut Client, groups: &[String]) -> Result<Vec<Value>, Failure> {
    let mut named = groups.to_vec();
    if named.is_empty() {
        let all = super::every(client).await?;
        let names = all.iter().filter_map(|group| group["group"].as_str());
        named.extend(names.map(str::to_owned));
    }
    let mut rows = Vec::new();
    for group in &named {
        match lag(client, group).await {
            Ok(of_group) => rows.extend(of_group),
            // Among all there may be one that is gone by now, or that is of another kind, and not described as these are.
            Err(Error::Refused { code: 69, .. }) if groups.is_empty() => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(rows)
}

/// Returns the sum of the known lags. A group beyond the log end counts as 0, so that it cannot hide lag elsewhere.
pub(super) fn total(rows: &[Value]) -> Option<i64> {
    rows.iter()
        .filter_map(|row| row["lag"].as_i64())
        .map(|lag| lag.max(0))
        .reduce(i64::saturating_add)
}

fn totals(rows: &[Value]) -> Vec<Value> {
    let groups = rows.chunk_by(|a, b| a["group"] == b["group"]);
    groups.map(|rows| json!({"group": rows[0]["group"], "partitions": rows.len(), "total_lag": total(rows)})).collect()
}

async fn lag(client: &mut Client, group: &str) -> Result<Vec<Value>, Error> {
    let described = describe(client, group).await?;
    partitions(client, group, &described).await
}

/// A row for each partition that the group has an offset in, or that one of its members reads.
pub(super) async fn partitions(
    client: &mut Client,
    group: &str,
    described: &Described,
) -> Result<Vec<Value>, Error> {
    if described.kind == GroupType::Share {
        return super::share::partitions(client, group, described).await;
    }
    let mut committed = client.committed(group).await?;
    let mut readers = BTreeMap::new();
    for member in &described.members {
        for (topic, partitions) in &member.share {
            for partition in partitions {
                readers.insert((topic.clone(), *partition), member.client.as_str());
                committed.entry(topic.clone()).or_default();
            }
        }
    }
    let mut rows = Vec::new();
    for (topic, offsets) in &committed {
        let mut partitions: Vec<i32> = offsets.keys().copied().collect();
        partitions.extend(
            readers
                .keys()
                .filter(|(read, _)| read == topic)
                .map(|(_, partition)| *partition),
        );
        partitions.sort_unstable();
        partitions.dedup();
        // What was deleted has no end, nor has what nobody leads; what was committed is shown all the same.
        let there = match client.partitions(topic, &[]).await {
            Err(Error::Refused { code: 3, .. }) => Vec::new(),
            there => there?,
        };
        let there: Vec<i32> = partitions
            .iter()
            .copied()
            .filter(|partition| there.contains(partition))
            .collect();
        let ends = client.offsets_at_hand(topic, &there, When::End).await;
        for partition in partitions {
            let (at, end) = (offsets.get(&partition), ends.get(&partition));
            rows.push(json!({
                "group": group,
                "topic": topic,
                "partition": partition,
                "committed": at,
                "end": end,
                // Less than nothing if the group is beyond the end: the log has lost records, or was made anew.
                "lag": at.zip(end).map(|(at, end)| end - at),
                "client": readers.get(&(topic.clone(), partition)),
            }));
        }
    }
    Ok(rows)
}
