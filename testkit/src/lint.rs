//! Risks that the application's requests reveal without any fault.

use std::collections::{BTreeMap, BTreeSet};

use crate::traffic::{Partition, Request, Response};

/// A correct application can be fenced once or twice, when an instance that was cut off comes back.
const MAX_FENCINGS: u64 = 5;

/// A risky setting or behaviour.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Warning {
    /// A stable name, such as `no-idempotence`.
    pub code: &'static str,
    /// What was seen, what follows from it, and what to change.
    pub message: String,
}

impl Warning {
    /// Returns a warning.
    pub fn new(code: &'static str, message: String) -> Self {
        Self { code, message }
    }
}

/// Keeps the first warning of each kind.
#[derive(Default, Debug)]
pub(crate) struct Lint {
    messages: BTreeMap<&'static str, String>,
    /// Times that an instance was fenced by another, while no fault affected it.
    fencings: u64,
    /// The partitions whose offsets each transactional ID has committed.
    inputs: BTreeMap<String, BTreeSet<Partition>>,
}

impl Lint {
    pub(crate) fn warnings(&self) -> Vec<Warning> {
        self.messages
            .iter()
            .map(|(code, message)| Warning::new(code, message.clone()))
            .collect()
    }

    pub(crate) fn repeated_fencing(&self) -> Option<Warning> {
        let message = self
            .messages
            .get("fencing")
            .filter(|_| self.fencings >= MAX_FENCINGS)?;
        Some(Warning::new("fencing", message.clone()))
    }

    pub(crate) fn on_request(&mut self, name: &str, request: &Request) {
        if let Some(id) = &request.transactional_id {
            let partitions = request
                .commits
                .iter()
                .map(|(partition, _)| partition.clone());
            self.inputs
                .entry(id.clone())
                .or_default()
                .extend(partitions);
        }
        for batch in request
            .writes
            .iter()
            .filter(|batch| !batch.records.is_empty())
        {
            let topic = &batch.partition.0;
            if let Some(acks @ 0..) = request.acks {
                self.messages.entry("acks").or_insert_with(|| {
                    format!("{name} writes to {topic} with acks={acks}, so the failure of a leader loses acknowledged records: set acks=all")
                });
            }
            if batch.sequence.is_none() {
                self.messages.entry("no-idempotence").or_insert_with(|| {
                    format!("{name} writes to {topic} without idempotence, so a retry can duplicate or reorder records: set enable.idempotence=true, if the client supports it")
                });
            }
        }
    }

    pub(crate) fn on_response(&mut self, name: &str, request: &Request, response: &Response) {
        if let Some(batch) = response
            .reads
            .iter()
            .find(|batch| batch.is_transactional && request.is_read_uncommitted)
        {
            self.messages.entry("read-uncommitted").or_insert_with(|| {
                let topic = &batch.partition.0;
                format!("{name} reads transactional data from {topic} with read_uncommitted, so it receives aborted records: set isolation.level=read_committed, if the client supports it")
            });
        }
    }

    pub(crate) fn on_fenced(&mut self, name: &str, by: &str, id: &str) {
        // A client without KIP-447 needs one ID for each input partition, and the partition's new owner must fence the old one.
        if self.inputs.len() > 1
            && self
                .inputs
                .get(id)
                .is_some_and(|partitions| partitions.len() <= 1)
        {
            return;
        }
        self.fencings += 1;
        self.messages.entry("fencing").or_insert_with(|| {
            format!("{by} fenced {name} while both were running, because both use the transactional ID {id}: give each instance its own transactional.id, or use one ID for each input partition if the client lacks KIP-447, as KafkaJS does")
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fencing_is_expected_with_one_transactional_id_for_each_partition() {
        for (ids, warnings) in [(["a", "b"], 0), (["a", "a"], 1)] {
            let mut lint = Lint::default();
            for (partition, id) in (0..).zip(ids) {
                let request = Request {
                    transactional_id: Some(id.to_owned()),
                    commits: vec![(("t".to_owned(), partition), 0..1)],
                    ..Request::default()
                };
                lint.on_request("one", &request);
            }
            lint.on_fenced("one", "two", "a");
            assert_eq!(lint.warnings().len(), warnings);
        }
    }
}
