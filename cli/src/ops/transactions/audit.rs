//! Compares the partitions' producers with the coordinators. They disagree if the transaction log has lost records.

mod markers;

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Error, Topic, Whom};
use highwater_core::health::{COMMIT_MARKERS, LAST_COMMITS};
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::describe_producers_response::ProducerState;
use highwater_core::wire::generated::describe_transactions_response::TransactionState;
use highwater_core::wire::generated::{
    DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest,
};

use super::{TRANSACTIONAL_ID_NOT_FOUND, is_hanging, tracks};
use crate::ops::reports::Reports;
use crate::ops::{complete, topics};
use crate::out::{Failure, warn};

const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// Keeps each request short on the broker's main thread.
const ROWS_PER_REQUEST: usize = 500;

#[derive(Default)]
pub(crate) struct Disagreements {
    /// The transactional IDs of which a partition has a later epoch than the coordinator, which would give that epoch out again.
    /// Also those whose last commit a partition has lost.
    pub(crate) rolled_back: BTreeSet<String>,
    /// The open transactions that no coordinator will end, as `TOPIC-PARTITION:START_OFFSET`.
    pub(crate) hanging: Vec<String>,
    pub(crate) is_incomplete: bool,
}

/// A topic, a partition, and a transactional producer that it knows.
type Writer = (String, i32, ProducerState);

/// Checks the partitions that `brokers` lead, and warns if that leaves any out.
pub(crate) async fn find(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
    reports: &Reports,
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
            true => compare(client, (brokers, topics), reports, &mut found).await,
            false => Err(Failure::Said("a coordinator is not available".into())),
        };
        found.is_incomplete = compared.is_err();
        if let Err(Failure::Said(why)) = compared {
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
) -> Result<(), Failure> {
    // The partitions are read first, because a producer can pass an epoch that was read earlier.
    let (writers, completeness) = writers(client, brokers, topics).await?;
    let (lost, compared) =
        markers::find_lost(client, (brokers, topics), &reports.listed(COMMIT_MARKERS)).await;
    let mut ids = BTreeSet::from_iter(writers.iter().map(|(.., producer)| producer.producer_id));
    ids.extend(&lost);
    let states = states(client, brokers, &ids).await?;
    let lost = lost.iter().filter_map(|producer| states.get(producer));
    found
        .rolled_back
        .extend(lost.map(|state| state.transactional_id.to_string()));
    // An unknown producer's transaction hangs only if ACLs hide no transactional ID.
    let visibility = match states.len() < ids.len() {
        true => complete::check_transactions(client).await,
        false => Ok(()),
    };
    let commits = reports.listed(LAST_COMMITS);
    let epochs = BTreeMap::from_iter(commits.iter().filter_map(|entry| entry.rsplit_once(':')));
    for (topic, partition, producer) in &writers {
        let (state, start) = (
            states.get(&producer.producer_id),
            producer.current_txn_start_offset,
        );
        let committed = epochs.get(&*format!("{topic}:{partition}:{}", producer.producer_id));
        let lacks_commit =
            committed.and_then(|epoch| epoch.parse().ok()) > Some(producer.producer_epoch);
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

/// Returns the transactional producers of all partitions, and the reason if it has left a partition out.
pub(crate) async fn writers(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
) -> Result<(Vec<Writer>, Result<(), Failure>), Error> {
    let (mut led, mut writers, mut completeness) =
        (BTreeMap::<_, Vec<_>>::new(), Vec::new(), Ok(()));
    for topic in topics {
        for one in &topic.partitions {
            led.entry(one.leader_id)
                .or_default()
                .push((topics::name(topic), one.partition_index));
        }
    }
    for (broker, partitions) in led {
        if !brokers.contains(&broker) {
            completeness = Err(Failure::Said("a leader is not available".into()));
            continue;
        }
        for chunk in partitions.chunks(ROWS_PER_REQUEST) {
            let topics = chunk
                .chunk_by(|one, next| one.0 == next.0)
                .map(|rows| TopicRequest {
                    name: rows[0].0.into(),
                    partition_indexes: rows.iter().map(|row| row.1).collect(),
                });
            let request = DescribeProducersRequest {
                topics: topics.collect(),
            };
            for topic in client.once(Whom::Broker(broker), &request).await?.topics {
                for row in topic.partitions {
                    if row.error_code != 0 {
                        let what = format!("{}-{}", topic.name, row.partition_index);
                        completeness = Err(Error::refused(what, row.error_code, None).into());
                    }
                    let producers = (row.active_producers.into_iter()).filter(|one| {
                        one.coordinator_epoch >= 0 || one.current_txn_start_offset >= 0
                    });
                    writers.extend(
                        producers.map(|one| (topic.name.to_string(), row.partition_index, one)),
                    );
                }
            }
        }
    }
    Ok((writers, completeness))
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
