//! What coordinators and partitions know of transactions.

use std::collections::BTreeMap;

use highwater_core::mirror::COPIED_PRODUCER;
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::describe_producers_response::ProducerState;
use highwater_core::wire::generated::{
    DescribeProducersRequest, DescribeTransactionsRequest, ListTransactionsRequest,
    describe_transactions_response, list_transactions_response,
};

use super::topics;
use crate::{Client, Error, Topic, Whom};

pub const TRANSACTIONAL_ID_NOT_FOUND: i16 = 105;

/// Keeps each request short on the broker's main thread.
pub(crate) const ROWS_PER_REQUEST: usize = 500;

/// A topic, a partition, and a transactional producer that it knows.
pub type Writer = (String, i32, ProducerState);

/// Returns the transactions of these producers, or of all, with their coordinators' IDs.
pub async fn list(
    client: &mut Client,
    producers: &[i64],
) -> Result<Vec<(i32, list_transactions_response::TransactionState)>, Error> {
    let request = ListTransactionsRequest {
        producer_id_filters: producers.to_vec(),
        ..ListTransactionsRequest::default()
    };
    let ask = async move |client: &mut Client, broker| {
        let what = format!("cannot list the transactions of broker {broker}");
        let asked = client.ask(Whom::Broker(broker), &what, &request, |response| {
            (response.error_code, None)
        });
        asked.await
    };
    let mut found = BTreeMap::new();
    for (broker, response) in client.on_each_broker(ask).await? {
        found.extend(
            response
                .transaction_states
                .into_iter()
                .map(|state| (state.transactional_id.clone(), (broker, state))),
        );
    }
    Ok(found.into_values().collect())
}

pub async fn describe(
    client: &mut Client,
    id: &str,
) -> Result<describe_transactions_response::TransactionState, Error> {
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![id.into()],
    };
    let asked = client.ask_transaction_coordinator(id, &request, |response| {
        (
            response
                .transaction_states
                .first()
                .map_or(-1, |state| state.error_code),
            None,
        )
    });
    Ok(asked.await?.transaction_states.remove(0))
}

pub async fn producers(
    client: &mut Client,
    topic: &str,
    partition: i32,
) -> Result<Vec<ProducerState>, Error> {
    let request = DescribeProducersRequest {
        topics: vec![TopicRequest {
            name: topic.into(),
            partition_indexes: vec![partition],
        }],
    };
    let what = format!("cannot describe the producers of {topic}-{partition}");
    let asked = client.ask(
        Whom::Leader(topic, partition),
        &what,
        &request,
        |response| {
            let result = response
                .topics
                .first()
                .and_then(|topic| topic.partitions.first());
            result.map_or((-1, None), |result| {
                (result.error_code, result.error_message.clone())
            })
        },
    );
    let mut producers = asked
        .await?
        .topics
        .remove(0)
        .partitions
        .remove(0)
        .active_producers;
    producers.sort_by_key(|producer| producer.producer_id);
    Ok(producers)
}

/// Returns the transactional ID under which a coordinator tracks the producer's transaction in this partition.
pub async fn owner(
    client: &mut Client,
    topic: &str,
    partition: i32,
    producer: &ProducerState,
) -> Result<Option<String>, Error> {
    for (_, listed) in list(client, &[producer.producer_id]).await? {
        let state = match describe(client, &listed.transactional_id).await {
            Err(error) if error.code() == Some(TRANSACTIONAL_ID_NOT_FOUND) => continue,
            other => other?,
        };
        if tracks(&state, (topic, partition), producer) {
            return Ok(Some(listed.transactional_id.to_string()));
        }
    }
    Ok(None)
}

/// Returns true if the coordinator will end the producer's transaction in a partition. A marker of an earlier epoch would be rejected.
pub fn tracks(
    state: &describe_transactions_response::TransactionState,
    (topic, partition): (&str, i32),
    producer: &ProducerState,
) -> bool {
    i32::from(state.producer_epoch) >= producer.producer_epoch
        && (state.topics.iter())
            .any(|one| one.topic.as_str() == topic && one.partitions.contains(&partition))
}

/// Returns true if a producer's transaction is still open in a partition, and no coordinator tracks it.
pub async fn is_hanging(
    client: &mut Client,
    topic: &str,
    partition: i32,
    producer: &ProducerState,
) -> Result<bool, Error> {
    // A copied transaction has its coordinator in the mirror's source.
    if producer.producer_id >= COPIED_PRODUCER
        || owner(client, topic, partition, producer).await?.is_some()
    {
        return Ok(false);
    }
    // The transaction may have ended normally since the partition was read.
    let transaction = |one: &ProducerState| (one.producer_id, one.current_txn_start_offset);
    let current = producers(client, topic, partition).await?;
    Ok(current
        .iter()
        .any(|one| transaction(one) == transaction(producer)))
}

/// Returns the transactional producers of all partitions, and the reason if it has left a partition out.
pub async fn writers(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
) -> Result<(Vec<Writer>, Result<(), Error>), Error> {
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
            completeness = Err(Error::Missing("a leader is not available".into()));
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
                        completeness = Err(Error::refused(what, row.error_code, None));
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
