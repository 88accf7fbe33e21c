//! The producer's main task. It sends all requests but Produce, one at a time, and starts a sender for each leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::ErrorCode;

use super::partition::Partition;
use super::sender;
use super::state::State;
use super::topic::Layout;
use super::transactions::{Offsets, Phase};
use crate::background::{Monitor, Task, Waiter};
use crate::client::{Client, UNKNOWN_TOPIC};
use crate::error::Error;
use crate::io::clock;
use crate::produce::Producer;

enum Job {
    LookUp { topic: String, create: bool },
    GetProducerId,
    BumpEpoch(String),
    Transaction(Producer, Step),
}

/// A request within a transaction.
enum Step {
    AddPartition(String, i32),
    AddOffsets(Offsets),
    End { commit: bool },
}

struct Control {
    shared: Arc<Monitor<State>>,
    client: Client,
    /// By address.
    senders: BTreeMap<String, Task>,
}

pub(super) async fn run(shared: Arc<Monitor<State>>) {
    // The producer's constructor has checked the addresses.
    let Ok(client) = shared.lock().config.client() else {
        return;
    };
    let mut control = Control {
        shared,
        client,
        senders: BTreeMap::new(),
    };
    loop {
        let job = control.shared.wait(next_job).await;
        if let Some(address) = control.shared.lock().suspect.take() {
            // This task's connection to that broker is probably dead too.
            control.client.links.remove(&address);
            control.client.shunned = Some(address);
        }
        match job {
            Job::LookUp { topic, create } => control.look_up(&topic, create).await,
            Job::GetProducerId => control.get_producer_id().await,
            Job::BumpEpoch(id) => control.bump_epoch(&id).await,
            Job::Transaction(identity, step) => control.run_step(identity, step).await,
        }
    }
}

fn next_job(state: &mut State, waiter: &mut Waiter) -> Option<Job> {
    let job = match state.transactions {
        Some(_) => transaction_job(state),
        None => {
            let needs_id =
                |partition: &Partition| partition.needs_identity(state.identity.as_ref());
            find_led(state, &needs_id).map(|_| Job::GetProducerId)
        }
    };
    job.or_else(|| {
        let topics = state.topics.iter().filter(|(_, one)| one.needs_lookup());
        let (name, topic) = topics.min_by_key(|(_, topic)| topic.next_lookup)?;
        waiter.is_due(topic.next_lookup).then(|| Job::LookUp {
            topic: name.clone(),
            create: topic.needs_count(),
        })
    })
}

fn transaction_job(state: &mut State) -> Option<Job> {
    let is_new = |one: &Partition| one.oldest().is_some() && !one.is_in_transaction;
    let new_partition = find_led(state, &is_new);
    let is_flushed = state.is_flushed(u64::MAX);
    let transactions = state.transactions.as_mut()?;
    if transactions.is_epoch_requested {
        return Some(Job::BumpEpoch(transactions.id.clone()));
    }
    let step = if let Some((topic, partition)) = new_partition {
        Step::AddPartition(topic, partition)
    } else if let Some(offsets) = transactions.offsets.pop_front() {
        Step::AddOffsets(offsets)
    } else {
        let commit = match transactions.phase {
            Phase::Flushing if is_flushed => true,
            Phase::Ending { commit } if is_flushed => commit,
            _ => return None,
        };
        transactions.phase = Phase::Ending { commit };
        Step::End { commit }
    };
    Some(Job::Transaction(state.identity.clone()?, step))
}

/// Returns a partition that has a leader and is `wanted`.
fn find_led(state: &State, wanted: &dyn Fn(&Partition) -> bool) -> Option<(String, i32)> {
    state.topics.iter().find_map(|(name, topic)| {
        let mut partitions = topic.partitions.iter();
        let found =
            partitions.find(|(index, one)| wanted(one) && topic.leaders.contains_key(index));
        found.map(|(index, _)| (name.clone(), *index))
    })
}

impl Control {
    /// Makes one attempt, so that a missing topic does not delay the others.
    async fn look_up(&mut self, topic: &str, create: bool) {
        let result = self.layout(topic, create).await;
        for address in result.iter().flat_map(|layout| layout.leaders.values()) {
            if !self.senders.contains_key(address) {
                let sender = sender::run(Arc::clone(&self.shared), address.clone());
                self.senders.insert(address.clone(), Task::spawn(sender));
            }
        }
        let unused = self.shared.update(|state| {
            state.on_lookup(topic, result, clock::mono());
            Vec::from_iter(
                self.senders
                    .extract_if(.., |address, _| !state.uses(address)),
            )
        });
        drop(unused);
    }

    async fn layout(&mut self, name: &str, create: bool) -> Result<Layout, Error> {
        let response = self.client.metadata(&[name], create).await?;
        let topic = response.topics.first();
        let code = topic.map_or(UNKNOWN_TOPIC, |topic| topic.error_code);
        let Some(topic) = topic.filter(|_| code == 0) else {
            return Err(Error::refused(format!("topic {name}"), code, None));
        };
        let indexes = topic.partitions.iter().map(|one| one.partition_index);
        let leaders = indexes.filter_map(|at| Some((at, self.client.leader(name, at)?.clone())));
        Ok(Layout {
            count: topic.partitions.len().max(1),
            leaders: leaders.collect(),
        })
    }

    async fn get_producer_id(&mut self) {
        let since = clock::mono();
        let result = self.client.producer().await;
        self.shared
            .update(|state| state.on_producer_id(result, since, clock::mono()));
    }

    async fn bump_epoch(&mut self, id: &str) {
        let (timeout, current) = {
            let state = self.shared.lock();
            let current = state.identity.as_ref().map(|one| (one.id, one.epoch));
            (
                state.config.transaction_timeout,
                current.unwrap_or((-1, -1)),
            )
        };
        let result = self.client.init_transactions(id, timeout, current).await;
        self.shared.update(|state| {
            let Some(transactions) = &mut state.transactions else {
                return;
            };
            transactions.is_epoch_requested = false;
            match result {
                Ok(identity) => {
                    transactions.needs_epoch = false;
                    state.identity = Some(identity);
                    for_each_partition(state, Partition::on_new_epoch);
                }
                Err(error) => transactions.epoch_error = Some(error),
            }
        });
    }

    async fn run_step(&mut self, mut identity: Producer, step: Step) {
        let (client, producer) = (&mut self.client, &mut identity);
        let unanswered = client.unanswered;
        let result = match &step {
            Step::AddPartition(topic, index) => {
                client.add_to_transaction(producer, topic, *index).await
            }
            Step::AddOffsets(Offsets { offsets, group, .. }) => {
                let member = group.identity();
                client
                    .commit_in_transaction(producer, member, offsets)
                    .await
            }
            Step::End { commit } => client.end_transaction(producer, *commit).await,
        };
        let is_unanswered = client.unanswered != unanswered;
        self.shared.update(|state| {
            state.identity = Some(identity);
            if let Some(transactions) = &mut state.transactions {
                transactions.needs_epoch |= is_unanswered || result.is_err();
            }
            finish_step(state, step, result);
        });
    }
}

fn finish_step(state: &mut State, step: Step, result: Result<(), Error>) {
    match step {
        Step::AddPartition(topic, index) => {
            let topic = state.topics.get_mut(&topic);
            let Some(partition) = topic.and_then(|topic| topic.partitions.get_mut(&index)) else {
                return;
            };
            partition.is_in_transaction = result.is_ok();
            if let Err(error) = result {
                partition.fail_where(&|_| true, &error, &mut state.failures);
                state.failures.unhandled = None;
                state.fail_transaction(&error);
            }
        }
        Step::AddOffsets(offsets) => {
            if let Err(error) = &result {
                state.fail_transaction(error);
            }
            // The caller may have stopped waiting.
            let _ = offsets.reply.send(result);
        }
        Step::End { commit } => {
            let is_unknown =
                |error: &Error| error.code() == Some(ErrorCode::InvalidTxnState.code());
            let result = match result {
                // The request that should have opened the transaction did not reach the coordinator.
                Err(error) if !commit && is_unknown(&error) => Ok(()),
                other => other,
            };
            for_each_partition(state, |partition| partition.is_in_transaction = false);
            if let Some(transactions) = &mut state.transactions {
                transactions.phase = Phase::Ended { commit, result };
            }
        }
    }
}

fn for_each_partition(state: &mut State, change: fn(&mut Partition)) {
    for topic in state.topics.values_mut() {
        topic.partitions.values_mut().for_each(change);
    }
}
