//! `kafka-consumer-groups --reset-offsets`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use highwater_client::{Client, When};
use jiff::{Span, SpanRelativeTo};

use super::table::{Table, camel_case};
use crate::groups::reset::{NOT_EXECUTED, datetime, read_offsets};
use crate::ops::groups;
use crate::ops::reset::{self, Movement, Reset, Target};
use crate::out::{Failure, Out};
use crate::position::Position;
use crate::time;

#[derive(Args, Debug)]
#[group(skip)]
#[command(group = ArgGroup::new("target"))]
pub(super) struct Options {
    /// Reset to the log start.
    #[arg(long, group = "target", requires = "topics")]
    to_earliest: bool,
    /// Reset to the log end.
    #[arg(long, group = "target", requires = "topics")]
    to_latest: bool,
    /// Keep the offsets, such as for --export.
    #[arg(long, group = "target", requires = "topics")]
    to_current: bool,
    /// Reset to this offset.
    #[arg(long, group = "target", requires = "topics", value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    to_offset: Option<i64>,
    /// Reset to a time such as 2026-12-17T09:30:00.000.
    #[arg(long, group = "target", requires = "topics", value_name = "TIME", value_parser = datetime)]
    to_datetime: Option<Position>,
    /// Reset to an age such as PT15M.
    #[arg(long, group = "target", requires = "topics", value_name = "DURATION", value_parser = age)]
    by_duration: Option<Position>,
    /// Add N to each offset.
    #[arg(
        long,
        group = "target",
        requires = "topics",
        value_name = "N",
        allow_negative_numbers = true
    )]
    shift_by: Option<i64>,
    /// Take the offsets from the output of --export.
    #[arg(long, group = "target", value_name = "FILE", conflicts_with = "topics")]
    from_file: Option<PathBuf>,
    /// Commit the new offsets.
    #[arg(long, conflicts_with = "dry_run")]
    execute: bool,
    /// Only show the new offsets.
    #[arg(long)]
    dry_run: bool,
    /// Print the new offsets as CSV.
    #[arg(long)]
    export: bool,
}

fn age(text: &str) -> Result<Position, String> {
    let age = text
        .parse()
        .and_then(|span: Span| span.to_duration(SpanRelativeTo::days_are_24_hours()));
    let age = age.map_err(|_| "expected a duration such as PT15M or P1DT12H")?;
    Ok(Position::When(When::At(
        (time::now() - age.as_millis() as i64).max(0),
    )))
}

impl Options {
    fn movement(&self) -> Movement {
        let edge = Position::When(if self.to_latest {
            When::End
        } else {
            When::Start
        });
        let to = self
            .to_datetime
            .or(self.by_duration)
            .or_else(|| self.to_offset.map(Position::Offset));
        let shift = if self.to_current {
            Some(0)
        } else {
            self.shift_by
        };
        shift.map_or_else(|| Movement::To(to.unwrap_or(edge)), Movement::By)
    }
}

pub(super) async fn reset(
    client: &mut Client,
    out: &mut Out,
    names: &[String],
    all: &super::Options,
) -> Result<(), Failure> {
    let (options, mut plans) = (&all.reset, Vec::new());
    // All groups are planned first, so that a mistake in one changes none.
    for group in names {
        if let Ok(described) = groups::describe(client, group).await
            && !described.members.is_empty()
        {
            return Err(Failure::Said(format!(
                "Assignments can only be reset if the group '{group}' is inactive, but the current state is {}.",
                camel_case(&described.state)
            )));
        }
        let target = match &options.from_file {
            Some(path) => Target::Offsets(read_offsets(path, group).map_err(Failure::Said)?),
            None => Target::Selected(all.topic.clone(), options.movement()),
        };
        let request = Reset {
            group,
            target,
            share: false,
            dry_run: true,
        };
        plans.push((group, reset::run(client, &request).await?));
    }
    let mut table = Table::new(&[
        ("GROUP", 15),
        ("TOPIC", 15),
        ("PARTITION", 10),
        ("NEW-OFFSET", 0),
    ]);
    let mut csv = Vec::new();
    for (group, (before, after)) in &plans {
        if options.execute {
            client
                .commit_all(group, (Default::default(), -1), after)
                .await?;
        }
        for change in reset::changes(before, after) {
            let row = [
                group.as_str(),
                change.topic,
                &change.partition.to_string(),
                &change.after.to_string(),
            ]
            .map(str::to_owned);
            // Kafka leaves out the column if it is asked for one group.
            csv.push(row[usize::from(all.group.len() == 1)..].join(","));
            table.push(row);
        }
    }
    let printed = match options.export {
        true => csv
            .iter()
            .try_for_each(|line| out.text(line))
            .and_then(|()| out.line("")),
        false => out.line("").and_then(|()| table.print(out)),
    };
    if options.execute || options.dry_run {
        return printed;
    }
    // Not on stdout, which may be the exported file.
    crate::out::warn(NOT_EXECUTED);
    Err(Failure::Told)
}
