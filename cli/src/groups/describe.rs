//! `highwater groups describe`.

use highwater_client::{Client, Error};
use serde_json::{Value, json};

use crate::ops::groups::GroupType;
use crate::ops::lag::{self, PartitionLag};
use crate::ops::queues;
use crate::out::{Failure, Out, warn};
use crate::time;

/// The columns for a share group.
const SHARE_COLUMNS: [&str; 11] = [
    "topic",
    "partition",
    "start_offset",
    "end",
    "backlog",
    "in_flight",
    "delayed",
    "redeliveries",
    "dead_letters",
    "pending_dead_letters",
    "oldest_age",
];

pub(crate) async fn show(client: &mut Client, out: &mut Out, name: &str) -> Result<(), Failure> {
    let group = lag::read(client, name).await?;
    if let Some(caveat) = group.caveat() {
        warn(&caveat);
    }
    let members = Vec::from_iter(group.described.members.iter().map(super::json::member));
    let (mut document, mut offsets) = (
        super::json::summary(&group),
        super::json::partitions(&group),
    );
    let mut member_columns = vec!["member", "client", "host", "partitions"];
    let (mut title, mut lag, mut columns) = ("group", "lag", &super::lag::COLUMNS[1..]);
    let mut dead_letters = None;
    if group.described.kind == GroupType::Share {
        add_ages(client, &group.partitions, &mut offsets).await;
        (title, lag, columns) = ("share group", "backlog", &SHARE_COLUMNS);
        dead_letters = queues::dead_letters(client, name).await;
        document["waiting_dead_letters"] =
            json!(dead_letters.as_ref().and_then(|one| one.waiting.exact()));
    } else if group.described.kind == GroupType::Streams {
        title = "streams group";
        member_columns.splice(3.., ["active_tasks", "standby_tasks", "warmup_tasks"]);
    }
    if out.is_json() {
        document["members"] = members.into();
        document["offsets"] = offsets.into();
        return out.json(&document);
    }
    let state = match group.is_stopped() {
        true => "stopped",
        false => &group.described.state,
    };
    out.text(&format!(
        "{title} {name} is {state}, total {lag} {}",
        group.total
    ))?;
    if let Some(queues::DeadLetters { topic, waiting, .. }) = dead_letters {
        out.text(&format!("dead letters that wait in {topic}: {waiting}"))?;
    }
    for (columns, rows) in [(&member_columns[..], members), (columns, offsets)] {
        if !rows.is_empty() {
            out.line("")?;
            out.rows(columns, &rows)?;
        }
    }
    Ok(())
}

/// Adds the age of the oldest unfinished record to each row. This reads one batch of each partition that has a backlog.
async fn add_ages(client: &mut Client, partitions: &[PartitionLag], rows: &mut [Value]) {
    let mut has_warned = false;
    for (partition, row) in partitions.iter().zip(rows) {
        let age_ms = match oldest_timestamp(client, partition).await {
            Ok(timestamp) => timestamp.map(|timestamp| (time::now() - timestamp).max(0)),
            Err(error) => {
                if !std::mem::replace(&mut has_warned, true) {
                    warn(&format!("cannot read the oldest record: {error}"));
                }
                None
            }
        };
        row["oldest_age_ms"] = json!(age_ms);
        row["oldest_age"] = json!(age_ms.map(age));
    }
}

async fn oldest_timestamp(client: &mut Client, one: &PartitionLag) -> Result<Option<i64>, Error> {
    let (Some(start), Some(1..), Some(_)) = (one.committed, one.lag.value(), one.end) else {
        return Ok(None);
    };
    let record = client
        .first_record(&one.topic, one.partition, start)
        .await?;
    // -1 stands for a record without a timestamp.
    Ok(record.map(|record| record.timestamp).filter(|ms| *ms >= 0))
}

/// Formats milliseconds with the two largest units, such as `3m20s`.
fn age(ms: i64) -> String {
    let seconds = ms / 1000;
    match seconds {
        0 => format!("{ms}ms"),
        1..60 => format!("{seconds}s"),
        60..3600 => format!("{}m{}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h{}m", seconds / 3600, seconds % 3600 / 60),
        _ => format!("{}d{}h", seconds / 86_400, seconds % 86_400 / 3600),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_have_at_most_two_units() {
        let shown = [999, 59_999, 200_000, 3_660_000, 90_000_000].map(age);
        assert_eq!(shown, ["999ms", "59s", "3m20s", "1h1m", "1d1h"]);
    }
}
