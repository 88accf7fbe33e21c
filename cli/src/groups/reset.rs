//! `highwater groups reset`.

use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use highwater_client::{Client, Committed, When};
use serde_json::json;

use super::offsets_file;
use crate::ops::reset::{self, Effect, Movement, Selection, Target, selection};
use crate::out::{Failure, Out};
use crate::position::{POSITION, Position, position};
use crate::text;

const COLUMNS: [&str; 4] = ["topic", "partition", "before", "now"];

pub(crate) const NOT_EXECUTED: &str =
    "no offset was changed: add --execute to reset them, or --dry-run to only preview";

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("scope").required(true).multiple(true).args(["topic", "all_topics", "from_file"])))]
#[command(group(ArgGroup::new("target").required(true).args(["to", "to_offset", "to_datetime", "to_earliest", "to_latest", "shift_by", "from_file"])))]
pub(super) struct Reset {
    /// The group ID.
    group: String,
    /// The topic, or some of its partitions as in orders:0,1. Can be repeated.
    #[arg(long, short, value_parser = selection, conflicts_with_all = ["all_topics", "from_file"])]
    topic: Vec<Selection>,
    /// All topics in which the group has committed offsets.
    #[arg(long, conflicts_with = "from_file")]
    all_topics: bool,
    /// Only these partitions, such as 0,1.
    #[arg(long, short, alias = "partitions", value_name = "N", value_delimiter = ',', conflicts_with_all = ["all_topics", "from_file"])]
    partition: Vec<i32>,
    /// The new position: an offset, a time such as 2026-12-17T09:30:00Z or @1797499800000, or an age such as 15m.
    #[arg(long, value_name = POSITION, value_parser = position, allow_hyphen_values = true)]
    to: Option<Position>,
    /// Like --to, but accepts only an offset.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    to_offset: Option<i64>,
    /// Like --to, but accepts only a time.
    #[arg(long, value_name = "TIME", value_parser = datetime)]
    to_datetime: Option<Position>,
    /// The same as --to start.
    #[arg(long)]
    to_earliest: bool,
    /// The same as --to end.
    #[arg(long)]
    to_latest: bool,
    /// Add N to each committed offset. A negative N moves back.
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    shift_by: Option<i64>,
    /// Take the offsets from a file with lines of TOPIC,PARTITION,OFFSET, or from the output of `groups lag`. Use - for standard input.
    #[arg(long, value_name = "FILE")]
    from_file: Option<PathBuf>,
    /// If the group does not exist, create a share group instead of a consumer group.
    #[arg(long)]
    share: bool,
    /// Show the new offsets without committing them.
    #[arg(long)]
    dry_run: bool,
    /// Commit the new offsets. Only `reset-offsets` needs this.
    #[arg(long, conflicts_with = "dry_run")]
    execute: bool,
}

impl Reset {
    fn target(&self) -> Result<Target, String> {
        if let Some(path) = &self.from_file {
            return read_offsets(path, &self.group).map(Target::Offsets);
        }
        let mut selections = self.topic.clone();
        for (topic, chosen) in &mut selections {
            if !chosen.is_empty() && !self.partition.is_empty() {
                return Err(format!(
                    "select the partitions of {topic} either in --topic or with --partition, not both"
                ));
            }
            chosen.extend(&self.partition);
        }
        let edge = if self.to_latest {
            When::End
        } else {
            When::Start
        };
        let to = self
            .to
            .or(self.to_datetime)
            .or_else(|| self.to_offset.map(Position::Offset));
        let to = Movement::To(to.unwrap_or(Position::When(edge)));
        Ok(Target::Selected(
            selections,
            self.shift_by.map_or(to, Movement::By),
        ))
    }
}

pub(crate) fn read_offsets(path: &Path, group: &str) -> Result<Committed, String> {
    offsets_file::parse(&text::read(path)?, group)
        .map_err(|why| format!("{}: {why}", path.display()))
}

pub(crate) fn datetime(text: &str) -> Result<Position, String> {
    match position(text)? {
        time @ Position::When(When::At(_)) => Ok(time),
        _ => Err("expected a time such as 2026-12-17T09:30:00.000".to_owned()),
    }
}

/// Kafka's spelling only previews without --execute. The failure tells a script that expects a reset that there was none.
pub(super) async fn reset_if_executed(
    client: &mut Client,
    out: &mut Out,
    mut command: Reset,
) -> Result<(), Failure> {
    if command.execute || command.dry_run {
        return reset(client, out, &command).await;
    }
    command.dry_run = true;
    match reset(client, out, &command)
        .await
        .and_then(|()| out.flush())
    {
        Ok(()) | Err(Failure::Closed) => Err(Failure::Said(NOT_EXECUTED.to_owned())),
        failed => failed,
    }
}

pub(super) async fn reset(
    client: &mut Client,
    out: &mut Out,
    command: &Reset,
) -> Result<(), Failure> {
    let request = reset::Reset {
        group: &command.group,
        target: command.target().map_err(Failure::Said)?,
        share: command.share,
        dry_run: command.dry_run,
    };
    let (before, after) = reset::run(client, &request).await?;
    let rows = reset::changes(&before, &after).into_iter().map(|it| {
        json!({"topic": it.topic, "partition": it.partition, "before": it.before, "now": it.after})
    });
    out.rows(&COLUMNS, &Vec::from_iter(rows))?;
    if command.dry_run && !out.is_json() {
        let effect = Effect::read(client, &command.group, &before, &after).await?;
        out.text(&effect.summary(&command.group))?;
        out.line("dry run: nothing was changed")?;
    }
    Ok(())
}
