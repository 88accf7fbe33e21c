//! Reads what the lag of groups is computed from, with a few requests to each broker however many groups there are.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Committed, Error, Topic, When};
use highwater_core::ErrorCode;

use super::{GroupLag, Tracked, tracked};
use crate::ops::groups::{self, Described, GROUP_ID_NOT_FOUND, GroupType, Listed};
use crate::ops::{share, topics};
use crate::out::warn;

/// What a coordinator reports of a group.
pub(super) struct Group {
    pub(super) name: String,
    pub(super) described: Described,
    pub(super) progress: Progress,
}

pub(super) enum Progress {
    Commits(Tracked),
    Share(share::Offsets),
}

/// What one coordinator reports of many groups, by name. Each map lacks the groups for which it reports an error.
pub(crate) struct Reports {
    /// The groups that have members.
    pub(crate) running: BTreeMap<String, Described>,
    pub(crate) commits: BTreeMap<String, Committed>,
    pub(crate) shares: BTreeMap<String, share::Offsets>,
}

impl Reports {
    pub(crate) async fn read(
        client: &mut Client,
        broker: i32,
        listed: &[&Listed],
    ) -> Result<Self, Error> {
        let names = |is_share: bool| {
            let chosen = listed.iter().filter(|group| group.is_share() == is_share);
            Vec::from_iter(chosen.map(|group| group.name.as_str()))
        };
        Ok(Self {
            running: groups::describe_running(client, broker, listed).await?,
            commits: client.committed_on_broker(broker, &names(false)).await?,
            shares: share::offsets_on_broker(client, broker, &names(true)).await?,
        })
    }
}

/// The partitions of the groups' topics.
pub(super) struct Logs {
    /// The number of partitions, by topic. A deleted topic has none.
    pub(super) counts: BTreeMap<String, usize>,
    pub(super) starts: Committed,
    pub(super) ends: Committed,
}

pub(crate) async fn read(client: &mut Client, name: &str) -> Result<GroupLag, Error> {
    let group = read_group(client, name).await?;
    let logs = read_logs(client, std::slice::from_ref(&group)).await?;
    Ok(GroupLag::new(group, &logs))
}

/// Returns the lags in the order of `listed`, without the groups that are gone by now or have a type that cannot be described.
pub(crate) async fn read_listed(
    client: &mut Client,
    listed: &[Listed],
) -> Result<Vec<GroupLag>, Error> {
    let mut found = BTreeMap::new();
    for broker in BTreeSet::from_iter(listed.iter().map(|one| one.coordinator)) {
        let own = Vec::from_iter(listed.iter().filter(|one| one.coordinator == broker));
        let read = read_on_broker(client, broker, &own).await;
        found.extend(
            read.into_iter()
                .flatten()
                .map(|one| (one.name.clone(), one)),
        );
    }
    let mut groups = Vec::new();
    for Listed { name, .. } in listed {
        // The requests for a single group are retried, follow its coordinator, and report its error.
        let group = match found.remove(name) {
            Some(group) => Ok(group),
            None => read_group(client, name).await,
        };
        match group {
            Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => {}
            group => groups.push(group?),
        }
    }
    let logs = read_logs(client, &groups).await?;
    let lags = groups.into_iter().map(|group| GroupLag::new(group, &logs));
    Ok(lags.collect())
}

async fn read_group(client: &mut Client, name: &str) -> Result<Group, Error> {
    let described = groups::describe(client, name).await?;
    let progress = match described.kind {
        GroupType::Share => Progress::Share(share::offsets(client, name).await?),
        _ => Progress::Commits(tracked(client.committed(name).await?, Some(&described))),
    };
    Ok(Group {
        name: name.to_owned(),
        described,
        progress,
    })
}

/// Leaves out each group for which the broker reports an error.
async fn read_on_broker(
    client: &mut Client,
    broker: i32,
    listed: &[&Listed],
) -> Result<Vec<Group>, Error> {
    let Reports {
        mut running,
        mut commits,
        mut shares,
    } = Reports::read(client, broker, listed).await?;
    let groups = listed.iter().filter_map(|one| {
        let described = (one.describe_if_stopped()).or_else(|| running.remove(&one.name))?;
        let progress = match one.is_share() {
            true => Progress::Share(shares.remove(&one.name)?),
            false => Progress::Commits(tracked(commits.remove(&one.name)?, Some(&described))),
        };
        Some(Group {
            name: one.name.clone(),
            described,
            progress,
        })
    });
    Ok(groups.collect())
}

/// Must follow the reads of the groups, so that no lag is negative.
async fn read_logs(client: &mut Client, groups: &[Group]) -> Result<Logs, Error> {
    let (mut wanted, mut needs_starts) = (BTreeMap::<&str, BTreeSet<i32>>::new(), false);
    for group in groups {
        match &group.progress {
            Progress::Commits(tracked) => {
                for (topic, offsets) in tracked {
                    wanted.entry(topic).or_default().extend(offsets.keys());
                    needs_starts |= offsets.values().any(Option::is_none);
                }
            }
            Progress::Share(offsets) => {
                for (topic, partitions) in offsets {
                    let indexes = partitions.iter().map(|one| one.partition_index);
                    wanted.entry(topic).or_default().extend(indexes);
                }
            }
        }
    }
    let mut topics = topics::named(client, &Vec::from_iter(wanted.keys().copied())).await?;
    let mut counts = BTreeMap::new();
    for topic in &mut topics {
        let name = topics::name(topic).to_owned();
        if ![0, ErrorCode::UnknownTopicOrPartition.code()].contains(&topic.error_code) {
            return Err(Error::refused(
                format!("topic {name}"),
                topic.error_code,
                None,
            ));
        }
        let (count, indexes) = (topic.partitions.len(), wanted.get(name.as_str()));
        (topic.partitions)
            .retain(|one| indexes.is_some_and(|all| all.contains(&one.partition_index)));
        counts.insert(name, count);
    }
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let leaders = partitions.map(|one| one.leader_id).filter(|id| *id >= 0);
    let leaders = Vec::from_iter(BTreeSet::from_iter(leaders));
    let starts = match needs_starts {
        true => log_offsets(client, &leaders, &topics, When::Start).await,
        false => Committed::new(),
    };
    let ends = log_offsets(client, &leaders, &topics, When::End).await;
    Ok(Logs {
        counts,
        starts,
        ends,
    })
}

/// Returns the offset of `when` in the partitions that `brokers` lead. A broker that fails leaves gaps and a warning.
pub(crate) async fn log_offsets(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
    when: When,
) -> Committed {
    let mut all = Committed::new();
    for &broker in brokers {
        match client.offsets_on_broker(broker, topics, when).await {
            Ok(found) => found
                .into_iter()
                .for_each(|(topic, offsets)| all.entry(topic).or_default().extend(offsets)),
            Err(error) => warn(&format!(
                "the offsets on broker {broker} are missing: {error}"
            )),
        }
    }
    all
}
