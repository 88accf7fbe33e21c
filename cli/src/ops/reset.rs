//! Resets a group's offsets.

mod effect;

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Committed};
use highwater_core::wire::Str;

use super::groups::{self, GROUP_ID_NOT_FOUND, GroupType, describe};
use super::share;
use crate::out::{Failure, warn};
use crate::position::{Bounds, Position, resolve};
use crate::text;

pub(crate) use effect::Effect;

pub(crate) struct Reset<'a> {
    pub(crate) group: &'a str,
    pub(crate) target: Target,
    /// The group must be a share group, and is created as one.
    pub(crate) share: bool,
    pub(crate) dry_run: bool,
}

pub(crate) enum Target {
    Offsets(Committed),
    /// No selection means all topics in which the group has offsets.
    Selected(Vec<Selection>, Movement),
}

#[derive(Clone, Copy)]
pub(crate) enum Movement {
    To(Position),
    By(i64),
}

/// The reset of one partition.
#[derive(Hash)]
pub(crate) struct Change<'a> {
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) before: Option<i64>,
    pub(crate) after: i64,
}

pub(crate) fn changes<'a>(before: &Committed, after: &'a Committed) -> Vec<Change<'a>> {
    let mut changes = Vec::new();
    for (topic, offsets) in after {
        changes.extend(offsets.iter().map(|(&partition, &after)| Change {
            topic,
            partition,
            before: before.get(topic).and_then(|it| it.get(&partition)).copied(),
            after,
        }));
    }
    changes
}

/// A topic and some of its partitions. No partitions means all.
pub(crate) type Selection = (String, Vec<i32>);

pub(crate) fn selection(text: &str) -> Result<Selection, String> {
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

/// Resets the offsets unless this is a dry run. Returns the old and the new offsets.
pub(crate) async fn run(
    client: &mut Client,
    reset: &Reset<'_>,
) -> Result<(Committed, Committed), Failure> {
    let group = reset.group;
    let described = describe(client, group).await;
    let is_share = match &described {
        Ok(described) if reset.share && described.kind != GroupType::Share => {
            return Err(Failure::Said(format!(
                "group {group} exists and is not a share group; leave out --share, or choose another name"
            )));
        }
        Ok(described) => described.kind == GroupType::Share,
        Err(_) => reset.share,
    };
    let before = match (is_share, &described) {
        (false, _) => client.committed(group).await?,
        (true, Ok(_)) => share::start_offsets(client, group).await?,
        (true, Err(_)) => Committed::new(),
    };
    // Everything is resolved before the commit, so that bad input changes nothing.
    let after = match &reset.target {
        Target::Offsets(offsets) => within_logs(client, offsets.clone()).await?,
        Target::Selected(selections, movement) => {
            let scope = scope(client, group, selections.clone(), &before).await?;
            targets(client, group, scope, *movement, &before).await?
        }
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
        Some(count @ 1..) if reset.dry_run => warn(&format!(
            "group {group} is active (members: {count}), so the reset would fail with {}; stop its consumers first",
            if is_share {
                "NON_EMPTY_GROUP"
            } else {
                "UNKNOWN_MEMBER_ID"
            }
        )),
        Some(_) => {}
    }
    if is_share && !reset.dry_run {
        share::alter(client, group, &after).await?;
    } else if !reset.dry_run {
        client
            .commit_all(group, (Str::default(), -1), &after)
            .await?;
    }
    Ok((before, after))
}

/// Returns the selected partitions, by topic.
async fn scope(
    client: &mut Client,
    group: &str,
    mut selections: Vec<Selection>,
    before: &Committed,
) -> Result<BTreeMap<String, BTreeSet<i32>>, Failure> {
    if selections.is_empty() {
        // A topic counts even if the group has committed only negative offsets there.
        selections.extend(before.keys().map(|topic| (topic.clone(), Vec::new())));
    }
    if selections.is_empty() {
        return Err(Failure::Said(format!(
            "group {group} has no committed offsets; name a topic with --topic"
        )));
    }
    let mut scope: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
    for (topic, chosen) in selections {
        let partitions = client.partitions(&topic, &chosen).await?;
        scope.entry(topic).or_default().extend(partitions);
    }
    Ok(scope)
}

async fn targets(
    client: &mut Client,
    group: &str,
    scope: BTreeMap<String, BTreeSet<i32>>,
    movement: Movement,
    before: &Committed,
) -> Result<Committed, Failure> {
    let mut after = Committed::new();
    for (topic, partitions) in scope {
        let partitions = Vec::from_iter(partitions);
        let offsets = match movement {
            Movement::By(shift) => {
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
                        "cannot shift {topic}-{partition}: group {group} has no committed offset there; select partitions with --topic {topic}:0,1"
                    ))),
                };
                partitions
                    .into_iter()
                    .map(shifted)
                    .collect::<Result<_, _>>()?
            }
            Movement::To(to) => resolve(client, &topic, &partitions, to).await?,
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
