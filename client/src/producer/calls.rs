//! How the producer's public calls hand their work to the background tasks.

use std::sync::Arc;

use highwater_batches::Record;
use highwater_core::ErrorCode;
use tokio::sync::oneshot;

use super::batch::{Call, Caller, Submission, size_of_records};
use super::record::{DeliveryFuture, ProducerRecord, RecordMetadata};
use super::state::State;
use super::transactions::Offsets;
use super::{KafkaProducer, MAX_SIZE};
use crate::background::{Monitor, stopped};
use crate::commit::Committed;
use crate::consumer::GroupMetadata;
use crate::error::Error;
use crate::io::clock;

/// A topic, and the partition if the caller has chosen one.
type Destination = (String, Option<i32>);

pub(super) fn split(record: ProducerRecord) -> (Destination, Vec<Record>) {
    let stored = Record {
        timestamp: record.timestamp.unwrap_or_else(clock::wall_ms),
        key: record.key,
        value: record.value,
        headers: record.headers,
        ..Record::default()
    };
    ((record.topic, record.partition), vec![stored])
}

/// A call that prevents the commit of its transaction unless it succeeds.
///
/// The caller of a cancelled call cannot know whether the transaction has its records. Both sending them again and leaving them out
/// could break exactly-once delivery.
struct Operation<'a> {
    shared: &'a Monitor<State>,
    /// `None` if the producer is not transactional, and after the call has finished.
    transaction: Option<u64>,
}

impl<'a> Operation<'a> {
    fn begin(shared: &'a Monitor<State>, name: &str) -> Result<Self, Error> {
        let transaction = shared.lock().open_transaction(name)?;
        Ok(Self {
            shared,
            transaction,
        })
    }

    fn finish<T>(mut self, outcome: Result<T, Error>) -> Result<T, Error> {
        match &outcome {
            Ok(_) => self.transaction = None,
            Err(error) => self.fail(error),
        }
        outcome
    }

    fn fail(&mut self, cause: &Error) {
        let Some(number) = self.transaction.take() else {
            return;
        };
        self.shared.update(|state| {
            if state.is_current_transaction(number) {
                state.fail_transaction(cause);
            }
        });
    }
}

impl Drop for Operation<'_> {
    fn drop(&mut self) {
        if self.transaction.is_some() {
            self.fail(&Error::Missing("it was cancelled".to_owned()));
        }
    }
}

impl KafkaProducer {
    pub(super) fn shared(&self) -> &Monitor<State> {
        &self.inner.background.shared
    }

    /// Changes the state, and makes sure that the background task runs.
    pub(super) fn request<R>(&self, change: impl FnOnce(&mut State) -> R) -> R {
        let result = self.shared().update(change);
        self.inner.background.start();
        result
    }

    pub(super) async fn deliver(
        &self,
        destination: Destination,
        records: Vec<Record>,
        call: Call,
    ) -> Result<RecordMetadata, Error> {
        let operation = Operation::begin(self.shared(), "send")?;
        let outcome = async { self.submit(destination, records, call).await?.await };
        operation.finish(outcome.await)
    }

    pub(super) async fn submit(
        &self,
        (topic, partition): Destination,
        records: Vec<Record>,
        call: Call,
    ) -> Result<DeliveryFuture, Error> {
        let transaction = self.shared().lock().open_transaction("send")?;
        let size = size_of_records(&records);
        if size > MAX_SIZE {
            let code = ErrorCode::MessageTooLarge.code();
            let error = Error::refused(topic, code, Some("the batch is larger than 1 GiB"));
            self.shared().update(|state| state.fail_transaction(&error));
            return Err(error);
        }
        // A record that is larger than the buffer gets all of it.
        let (memory, permits) = (
            Arc::clone(&self.inner.memory),
            size.min(self.inner.capacity),
        );
        if memory.available_permits() < permits {
            self.shared().update(State::start_flush);
        }
        let memory = memory.acquire_many_owned(permits as u32).await;
        let (reply, outcome) = oneshot::channel();
        let caller = Caller {
            call,
            reply,
            _memory: memory.map_err(|_| stopped())?,
        };
        self.request(|state| {
            state.expect_transaction(transaction)?;
            let submission = Submission {
                number: state.next_number,
                time: clock::mono(),
                partition,
                records,
                size,
                caller,
            };
            state.submit(topic, submission);
            Ok(DeliveryFuture(outcome))
        })
    }

    pub(super) async fn await_epoch(&self, begin: bool) -> Result<(), Error> {
        self.inner.background.start();
        self.shared()
            .wait(|state, waiter| state.poll_epoch(begin, waiter))
            .await
    }

    /// Begins before its first poll, so that a future which is dropped unpolled also keeps the transaction from committing.
    pub(super) fn add_offsets(
        &self,
        offsets: Result<(Committed, GroupMetadata), Error>,
    ) -> impl Future<Output = Result<(), Error>> {
        const NAME: &str = "send_offsets_to_transaction";
        let is_transactional = self.shared().lock().transactions(NAME).map(drop);
        let operation = is_transactional.and_then(|()| Operation::begin(self.shared(), NAME));
        async move {
            let operation = operation?;
            let outcome = async {
                let (offsets, group) = offsets?;
                if offsets.is_empty() {
                    return Ok(());
                }
                let (reply, outcome) = oneshot::channel();
                self.request(|state| {
                    state.expect_transaction(operation.transaction)?;
                    state.transactions(NAME)?.offsets.push_back(Offsets {
                        offsets,
                        group,
                        reply,
                    });
                    Ok(())
                })?;
                outcome.await.map_err(|_| stopped())?
            };
            let outcome = outcome.await;
            operation.finish(outcome)
        }
    }

    pub(super) async fn end_transaction(&self, commit: bool) -> Result<(), Error> {
        let number = self.request(|state| state.start_end(commit))?;
        self.shared()
            .wait(|state, _| state.poll_end(commit, number))
            .await
    }
}
