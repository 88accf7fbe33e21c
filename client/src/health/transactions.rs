//! Compares the partitions' producers with the coordinators. They disagree if the transaction log has lost records.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::wire::generated::describe_transactions_response::TransactionState;
use highwater_core::wire::generated::{DescribeTransactionsRequest, ListTransactionsRequest};

use super::{Reports, markers};
use crate::admin::transactions::{
    ROWS_PER_REQUEST, TRANSACTIONAL_ID_NOT_FOUND, is_hanging, tracks, writers,
};
use crate::admin::{Warn, complete, topics};
use crate::{Client, Error, Topic, Whom};

const TRANSACTIONS_TOPIC: &str = "__transaction_state";

#[derive(Default)]
pub(super) struct Disagreements {
    /// The transactional IDs of which a partition has a later epoch than the coordinator, which would give that epoch out again.
    /// Also those whose last commit a partition has lost.
    pub(super) rolled_back: BTreeSet<String>,
    /// The open transactions that no coordinator will end, as `TOPIC-PARTITION:START_OFFSET`.
    pub(super) hanging: Vec<String>,
    pub(super) is_incomplete: bool,
}

/// Checks the partitions that `brokers` lead, and warns if that leaves any out.
pub(super) async fn find(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
    reports: &Reports,
    warn: Warn<'_>,
) -> Disagreements {
    let mut found = Disagreements::default();
    if let Some(log) = topics
        .iter()
        .find(|topic| topics::name(topic) == TRANSACTIONS_TOPIC)
    {
        let compared = match log
            .partitions
            .iter()
            .all(|one| brokers.contains(&one.leader_id))
        {
            true => compare(client, (brokers, topics), reports, &mut found, warn).await,
            false => Err(Error::Missing("a coordinator is not available".into())),
        };
        found.is_incomplete = compared.is_err();
        if let Err(why) = compared {
            warn(&format!("cannot check all transactions: {why}"));
        }
    }
    found
}

async fn compare(
    client: &mut Client,
    (brokers, topics): (&[i32], &[Topic]),
    reports: &Reports,
    found: &mut Disagreements,
    warn: Warn<'_>,
) -> Result<(), Error> {
    // The partitions are read first, because a producer can pass an epoch that was read earlier.
    let (writers, completeness) = writers(client, brokers, topics).await?;
    let expected = Vec::from_iter(reports.all().flat_map(|(_, it)| it.commit_markers.clone()));
    let (lost, compared) = markers::find_lost(client, (brokers, topics), &expected).await;
    let mut ids = BTreeSet::from_iter(writers.iter().map(|(.., producer)| producer.producer_id));
    ids.extend(&lost);
    let states = states(client, brokers, &ids).await?;
    let lost = lost.iter().filter_map(|producer| states.get(producer));
    found
        .rolled_back
        .extend(lost.map(|state| state.transactional_id.to_string()));
    // An unknown producer's transaction hangs only if ACLs hide no transactional ID.
    let visibility = match states.len() < ids.len() {
        true => complete::check_transactions(client, warn).await,
        false => Ok(()),
    };
    let commits = reports.all().flat_map(|(_, it)| &it.last_commits);
    let epochs = BTreeMap::from_iter(commits.map(|it| {
        (
            (&*it.topic, it.partition, it.producer_id),
            i32::from(it.producer_epoch),
        )
    }));
    for (topic, partition, producer) in &writers {
        let (state, start) = (
            states.get(&producer.producer_id),
            producer.current_txn_start_offset,
        );
        let committed = epochs.get(&(topic.as_str(), *partition, producer.producer_id));
        let lacks_commit = committed > Some(&producer.producer_epoch);
        let older = state.filter(|state| {
            lacks_commit || i32::from(state.producer_epoch) < producer.producer_epoch
        });
        found
            .rolled_back
            .extend(older.map(|state| state.transactional_id.to_string()));
        if start >= 0
            && (state.is_some() || visibility.is_ok())
            && !state.is_some_and(|state| tracks(state, (topic, *partition), producer))
            && is_hanging(client, topic, *partition, producer).await?
        {
            found.hanging.push(format!("{topic}-{partition}:{start}"));
        }
    }
    completeness.and(compared).and(visibility)
}

/// Returns what the coordinators know of these producers, by producer ID. It waits for no coordinator.
async fn states(
    client: &mut Client,
    brokers: &[i32],
    producers: &BTreeSet<i64>,
) -> Result<BTreeMap<i64, TransactionState>, Error> {
    let mut states = BTreeMap::new();
    for &broker in brokers.iter().filter(|_| !producers.is_empty()) {
        let refused = |code| Error::refused(format!("broker {broker}"), code, None);
        let mut listed = client
            .once(Whom::Broker(broker), &ListTransactionsRequest::default())
            .await?;
        if listed.error_code != 0 {
            return Err(refused(listed.error_code));
        }
        listed
            .transaction_states
            .retain(|one| producers.contains(&one.producer_id));
        for chunk in listed.transaction_states.chunks(ROWS_PER_REQUEST) {
            let request = DescribeTransactionsRequest {
                transactional_ids: chunk
                    .iter()
                    .map(|one| one.transactional_id.clone())
                    .collect(),
            };
            for state in client
                .once(Whom::Broker(broker), &request)
                .await?
                .transaction_states
            {
                match state.error_code {
                    0 => _ = states.insert(state.producer_id, state),
                    TRANSACTIONAL_ID_NOT_FOUND => {}
                    code => return Err(refused(code)),
                }
            }
        }
    }
    Ok(states)
}
