//! What the coordinators know that the partitions must have, for the health check to compare.

use alloc::vec::Vec;

use crate::coordinator::{Coordinators, Transaction, Transactions};
use crate::security::Operation::Describe;
use crate::security::{Access, Resource};
use crate::wire::generated::describe_findings_response::{
    ExpectedMarker, LastCommit, PendingOffset,
};

fn latest_first(transactions: &Coordinators<Transactions>) -> impl Iterator<Item = &Transaction> {
    let mut all = Vec::from_iter(transactions.ready().flat_map(|one| one.state.all.values()));
    all.sort_unstable_by_key(|one| core::cmp::Reverse(one.updated));
    all.into_iter().map(|one| &**one)
}

pub(crate) fn last_commits(
    transactions: &Coordinators<Transactions>,
) -> impl Iterator<Item = LastCommit> {
    let commits = latest_first(transactions).filter_map(Transaction::last_commit);
    commits.flat_map(|(producer, epoch, partitions)| {
        partitions.iter().map(move |(topic, number)| LastCommit {
            topic: topic.clone(),
            partition: *number,
            producer_id: *producer,
            producer_epoch: *epoch,
        })
    })
}

pub(crate) fn commit_markers(
    transactions: &Coordinators<Transactions>,
) -> impl Iterator<Item = ExpectedMarker> {
    latest_first(transactions).flat_map(|one| {
        one.commit_markers().iter().map(|at| ExpectedMarker {
            topic_id: at.topic_id,
            partition: at.partition,
            offset: at.offset,
            leader_epoch: at.leader_epoch,
            producer_id: one.producer,
        })
    })
}

/// Leaves out the groups that ListGroups would hide from the user.
pub(crate) fn pending_offsets(
    groups: &Coordinators,
    access: &Access<'_>,
) -> impl Iterator<Item = PendingOffset> {
    let pending = groups.ready().flat_map(|one| one.state.pending.highest());
    let sees_all = access.allows_cluster(Describe);
    pending
        .filter(move |((group, ..), _)| sees_all || access.allows(Describe, Resource::Group, group))
        .map(|((group, topic, number), offset)| PendingOffset {
            group_id: group.clone(),
            topic: topic.clone(),
            partition: *number,
            offset,
        })
}
