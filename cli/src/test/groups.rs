//! The test's own requests about the program's groups and transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::{Client, Whom};
use highwater_core::Offset;
use highwater_testkit::{Leave, Operation, Partition, Protocol};

use super::Options;
use super::gateway::Gateway;
use super::judge::Stop;
use crate::ops::share::start_offsets;

/// What a share group needs to see the whole input and nothing else. They are configs of the group, and not of its members.
const SHARE_CONFIGS: [(&str, &str); 2] = [
    ("share.auto.offset.reset", "earliest"),
    ("share.isolation.level", "read_committed"),
];

/// The groups that read the inputs.
pub(super) struct Groups<'a> {
    options: &'a Options,
    gateway: &'a Gateway,
    client: Client,
    share_groups: BTreeSet<String>,
}

/// Returns how many offsets lie between a position and the end, over all partitions.
fn behind(
    ends: &BTreeMap<Partition, Offset>,
    position: impl Fn(&Partition, Offset) -> Offset,
) -> usize {
    ends.iter()
        .map(|(partition, end)| (end - position(partition, *end).min(*end).max(0)).max(0) as usize)
        .sum()
}

impl<'a> Groups<'a> {
    pub(super) fn new(options: &'a Options, gateway: &'a Gateway, client: Client) -> Self {
        Self {
            options,
            gateway,
            client,
            share_groups: BTreeSet::new(),
        }
    }

    pub(super) async fn configure_share_groups(&mut self) -> Result<(), Stop> {
        let groups = self.gateway.state().application.groups().clone();
        for (group, _) in groups
            .into_iter()
            .filter(|(_, protocol)| *protocol == Protocol::Share)
        {
            if self.share_groups.insert(group.clone()) {
                self.client
                    .set_group_configs(&group, &SHARE_CONFIGS)
                    .await?;
            }
        }
        Ok(())
    }

    fn committing_groups(&self, input: &str) -> Vec<String> {
        let application = &self.gateway.state().application;
        let groups = application
            .committed()
            .iter()
            .filter(|(_, offsets)| offsets.keys().any(|(topic, _)| topic == input));
        groups.map(|(group, _)| group.clone()).collect()
    }

    pub(super) fn has_commits(&self) -> bool {
        self.options
            .inputs()
            .all(|(topic, _)| !self.committing_groups(topic).is_empty())
    }

    /// Returns true if some group has been seen to commit this partition up to `offset`.
    pub(super) fn has_committed(&self, partition: &Partition, offset: Offset) -> bool {
        self.gateway
            .state()
            .application
            .committed()
            .values()
            .any(|offsets| offsets.get(partition) >= Some(&offset))
    }

    /// Returns how many offsets below `ends` the slowest group has not committed.
    pub(super) async fn lag(&mut self, ends: &BTreeMap<Partition, Offset>) -> Result<usize, Stop> {
        let mut total = 0;
        for (topic, _) in self.options.inputs() {
            let mut lag = 0;
            for group in &self.committing_groups(topic) {
                let committed = match self.share_groups.contains(group) {
                    true => start_offsets(&mut self.client, group)
                        .await
                        .unwrap_or_default(),
                    false => self.client.committed(group).await?,
                };
                lag = lag.max(behind(ends, |(name, partition), end| match name == topic {
                    true => committed
                        .get(topic)
                        .and_then(|offsets| offsets.get(partition).copied())
                        .unwrap_or(0),
                    false => end,
                }));
            }
            total += lag;
        }
        Ok(total)
    }

    /// Returns how many offsets below `ends` the running instances had before them when they started. For a program that keeps its
    /// offsets in a database, that is the only true sign of its position.
    pub(super) fn backlog_at_start(&self, ends: &BTreeMap<Partition, Offset>) -> usize {
        let has_commits = self.has_commits();
        behind(ends, |partition, end| {
            let position = self.gateway.state().application.first_position(partition);
            // A share group does not fetch by offset.
            position.unwrap_or(if has_commits { end } else { 0 })
        })
    }
}

/// Ends a session or a transaction. Errors are ignored: the member has already left, or else the broker's own timeout has the same
/// effect later.
pub(super) async fn expire(client: &mut Client, operation: &Operation) {
    match operation {
        Operation::AbortTransaction(id) => drop(
            client
                .transactional_producer(id, Duration::from_secs(1))
                .await,
        ),
        Operation::ExpireSession(member) => {
            let coordinator = Whom::Coordinator(&member.group);
            match member.leave() {
                Leave::Classic(request) => drop(
                    client
                        .ask(coordinator, "", &request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                Leave::Consumer(request) => drop(
                    client
                        .ask(coordinator, "", &request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                Leave::Share(request) => drop(
                    client
                        .ask(coordinator, "", &request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                Leave::Streams(request) => drop(
                    client
                        .ask(coordinator, "", &*request, |response| {
                            (response.error_code, None)
                        })
                        .await,
                ),
                _ => {}
            }
        }
        _ => {}
    }
}
