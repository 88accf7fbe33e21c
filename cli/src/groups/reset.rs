//! `highwater groups reset`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use clap::{ArgGroup, Args};
use highwater_client::{Client, Committed, When};
use highwater_core::wire::Str;
use serde_json::{Value, json};

use super::offsets_file;
use crate::ops::groups::{self, GROUP_ID_NOT_FOUND, GroupType, describe};
use crate::ops::reset::Effect;
use crate::ops::share;
use crate::out::{Failure, Out, warn};
use crate::position::{Bounds, POSITION, Position, position, resolve};
use crate::text;

const COLUMNS: [&str; 4] = ["topic", "partition", "before", "now"];

#[derive(Args, Debug, Default)]
#[command(group(ArgGroup::new("scope").required(true).multiple(true).args(["topic", "all_topics", "from_file"])))]
#[command(group(ArgGroup::new("target").required(true).args(["to", "to_offset", "to_datetime", "to_earliest", "to_latest", "shift_by", "from_file"])))]
pub(crate) struct Reset {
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
    /// Accepted for compatibility with kafka-consumer-groups. Has no effect.
    #[arg(long, conflicts_with = "dry_run")]
    execute: bool,
    /// The new offsets, in place of `from_file`.
    #[arg(skip)]
    offsets: Option<Committed>,
}

impl Reset {
    /// Returns a dry run of a reset to `position`, in one topic or else in all topics of the group.
    pub(crate) fn preview(
        group: &str,
        topic: Option<&str>,
        position: Position,
    ) -> Result<Self, String> {
        Ok(Self {
            group: group.to_owned(),
            topic: Vec::from_iter(topic.map(selection).transpose()?),
            all_topics: topic.is_none(),
            to: Some(position),
            dry_run: true,
            ..Self::default()
        })
    }

    /// Returns a reset to exactly these offsets.
    pub(crate) fn to_offsets(group: &str, offsets: Committed, dry_run: bool) -> Self {
        Self {
            group: group.to_owned(),
            offsets: Some(offsets),
            dry_run,
            ..Self::default()
        }
    }
}

/// A topic and some of its partitions. No partitions means all.
type Selection = (String, Vec<i32>);

fn selection(text: &str) -> Result<Selection, String> {
    let Some((topic, partitions)) = text.split_once(':') else {
        return Ok((text.to_owned(), Vec::new()));
    };
    let partitions: Result<_, _> = partitions
        .split(',')
        .map(|number| number.trim().parse())
        .collect();
    Ok((
        topic.to_owned(),
        partitions.map_err(|_| "write TOPIC, or TOPIC:0,1 for some partitions")?,
    ))
}

fn datetime(text: &str) -> Result<Position, String> {
    match position(text)? {
        time @ Position::When(When::At(_)) => Ok(time),
        _ => Err("expected a time such as 2026-12-17T09:30:00.000".to_owned()),
    }
}

pub(super) async fn reset(
    client: &mut Client,
    out: &mut Out,
    command: &Reset,
) -> Result<(), Failure> {
    let (before, after) = run(client, command).await?;
    out.rows(&COLUMNS, &rows(&before, &after))?;
    if command.dry_run && !out.is_json() {
        let effect = Effect::read(client, &command.group, &before, &after).await?;
        out.text(&effect.summary(&command.group))?;
        out.line("dry run: nothing was changed")?;
    }
    Ok(())
}

/// Resets the offsets unless this is a dry run. Returns the old and the new offsets.
pub(crate) async fn run(
    client: &mut Client,
    command: &Reset,
) -> Result<(Committed, Committed), Failure> {
    let group = &command.group;
    let described = describe(client, group).await;
    let is_share = match &described {
        Ok(described) if command.share && described.kind != GroupType::Share => {
            return Err(Failure::Said(format!(
                "group {group} exists and is not a share group; leave out --share, or choose another name"
            )));
        }
        Ok(described) => described.kind == GroupType::Share,
        Err(_) => command.share,
    };
    let before = match (is_share, &described) {
        (false, _) => client.committed(group).await?,
        (true, Ok(_)) => share::start_offsets(client, group).await?,
        (true, Err(_)) => Committed::new(),
    };
    // Everything is resolved before the commit, so that bad input changes nothing.
    let after = match (&command.offsets, &command.from_file) {
        (Some(offsets), _) => within_logs(client, offsets.clone()).await?,
        (None, Some(path)) => {
            let file = text::read(path).map_err(Failure::Said)?;
            let offsets = offsets_file::parse(&file, group)
                .map_err(|why| Failure::Said(format!("{}: {why}", path.display())))?;
            within_logs(client, offsets).await?
        }
        (None, None) => targets(client, command, &before).await?,
    };
    let members = match described {
        Ok(described) => Some(described.members.len()),
        Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => None,
        // Only the warnings depend on this. The coordinator decides whether the commit is allowed.
        Err(_) => Some(0),
    };
    match members {
        None => {
            let listing = groups::list(client).await;
            let groups = listing.iter().flat_map(|listing| &listing.groups);
            let hint = text::suggest(group, groups.map(|one| one.name.as_str()));
            warn(&format!(
                "group {group} does not exist, so the reset creates it{hint}"
            ));
        }
        Some(count @ 1..) if command.dry_run => warn(&format!(
            "group {group} is active (members: {count}), so the reset would fail with {}; stop its consumers first",
            if is_share {
                "NON_EMPTY_GROUP"
            } else {
                "UNKNOWN_MEMBER_ID"
            }
        )),
        Some(_) => {}
    }
    if is_share && !command.dry_run {
        share::alter(client, group, &after).await?;
    } else if !command.dry_run {
        client
            .commit_all(group, (Str::default(), -1), &after)
            .await?;
    }
    Ok((before, after))
}

pub(crate) fn rows(before: &Committed, after: &Committed) -> Vec<Value> {
    let mut rows = Vec::new();
    for (topic, offsets) in after {
        for (partition, offset) in offsets {
            let before = before.get(topic).and_then(|offsets| offsets.get(partition));
            rows.push(
                json!({"topic": topic, "partition": partition, "before": before, "now": offset}),
            );
        }
    }
    rows
}

/// Returns the selected partitions, by topic.
async fn scope(
    client: &mut Client,
    command: &Reset,
    before: &Committed,
) -> Result<BTreeMap<String, BTreeSet<i32>>, Failure> {
    let mut selections = command.topic.clone();
    if command.all_topics {
        let topics = before.iter().filter(|(_, offsets)| !offsets.is_empty());
        selections.extend(topics.map(|(topic, _)| (topic.clone(), Vec::new())));
    }
    if selections.is_empty() {
        return Err(Failure::Said(format!(
            "group {} has no committed offsets; name a topic with --topic",
            command.group
        )));
    }
    let mut scope: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
    for (topic, mut chosen) in selections {
        if !chosen.is_empty() && !command.partition.is_empty() {
            return Err(Failure::Said(format!(
                "select the partitions of {topic} either in --topic or with --partition, not both"
            )));
        }
        chosen.extend(&command.partition);
        let partitions = client.partitions(&topic, &chosen).await?;
        scope.entry(topic).or_default().extend(partitions);
    }
    Ok(scope)
}

async fn targets(
    client: &mut Client,
    command: &Reset,
    before: &Committed,
) -> Result<Committed, Failure> {
    let mut after = Committed::new();
    for (topic, partitions) in scope(client, command, before).await? {
        let partitions = Vec::from_iter(partitions);
        let offsets = match command.shift_by {
            Some(shift) => {
                let bounds = Bounds::read(client, &topic, &partitions).await?;
                let shifted = |partition: i32| match before
                    .get(&topic)
                    .and_then(|offsets| offsets.get(&partition))
                {
                    Some(offset) => Ok((
                        partition,
                        bounds.clamp(partition, offset.saturating_add(shift)),
                    )),
                    None => Err(Failure::Said(format!(
                        "cannot shift {topic}-{partition}: group {} has no committed offset there; select partitions with --topic {topic}:0,1",
                        command.group
                    ))),
                };
                partitions
                    .into_iter()
                    .map(shifted)
                    .collect::<Result<_, _>>()?
            }
            None => {
                let edge = Position::When(if command.to_latest {
                    When::End
                } else {
                    When::Start
                });
                let to = command
                    .to
                    .or(command.to_datetime)
                    .or_else(|| command.to_offset.map(Position::Offset));
                resolve(client, &topic, &partitions, to.unwrap_or(edge)).await?
            }
        };
        after.insert(topic, offsets);
    }
    Ok(after)
}

/// Checks that the partitions exist, and moves offsets that are out of range into the log.
async fn within_logs(client: &mut Client, mut wanted: Committed) -> Result<Committed, Failure> {
    for (topic, offsets) in &mut wanted {
        let partitions = client
            .partitions(topic, &Vec::from_iter(offsets.keys().copied()))
            .await?;
        let bounds = Bounds::read(client, topic, &partitions).await?;
        for (partition, offset) in offsets {
            bounds.reject_timestamp(*offset)?;
            *offset = bounds.clamp(*partition, *offset);
        }
    }
    Ok(wanted)
}
