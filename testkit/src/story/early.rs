//! Finds commits that overtake their records' writes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::{Actor, Story};
use crate::traffic::Request;

#[derive(Default, Debug)]
pub(crate) struct EarlyCommits {
    /// The records that were committed without an acknowledged write, and by which instance. A filter never writes them, and a join or a
    /// retry first receives their ID again.
    suspects: BTreeMap<Bytes, usize>,
    /// For each instance, the number of its suspects that were written afterwards.
    pub(crate) counts: BTreeMap<usize, usize>,
    /// The instances that have committed a record whose write was pending or rejected, since their last fault began.
    pub(crate) past_unacknowledged: BTreeSet<usize>,
}

impl EarlyCommits {
    pub(super) fn on_delivery(&mut self, id: &Bytes) {
        self.suspects.remove(id);
    }

    pub(super) fn on_acknowledgement(&mut self, id: &Bytes) {
        if let Some(instance) = self.suspects.remove(id) {
            *self.counts.entry(instance).or_default() += 1;
        }
    }
}

impl Story {
    /// Returns whether a record from `source` is acknowledged, for each other topic to which it was sent.
    fn acknowledgements(&self, source: &str, id: &Bytes) -> Vec<bool> {
        let others = self.sent.iter().filter(|(topic, _)| *topic != source);
        others
            .filter_map(|(_, sent)| Some(sent.get(id)?.is_acknowledged))
            .collect()
    }

    pub(super) fn check_commit(&mut self, actor: Actor<'_>, source: &str, id: &Bytes) {
        let writes = self.acknowledgements(source, id);
        if writes.contains(&false) {
            self.early.past_unacknowledged.insert(actor.index);
        }
        if !writes.contains(&true) {
            self.early.suspects.insert(id.clone(), actor.index);
        }
    }

    /// Returns true if a request would commit a record that has not been sent. In a transaction, the write may still follow.
    pub(crate) fn commits_unsent(&self, group: &str, request: &Request) -> bool {
        let mut commits = request
            .commits
            .iter()
            .filter(|(_, offsets)| !offsets.is_empty());
        request.transactional_id.is_none()
            && commits.any(|(partition, offsets)| {
                let delivered = self.delivered.get(&(group.to_owned(), partition.clone()));
                let covered = delivered
                    .into_iter()
                    .flat_map(|delivered| delivered.range(offsets.clone()).rev());
                covered
                    .take_while(|(_, record)| !record.is_committed)
                    .any(|(_, record)| self.acknowledgements(&partition.0, &record.id).is_empty())
            })
    }
}

#[cfg(test)]
mod tests {
    use highwater_batches::Record;

    use super::*;
    use crate::traffic::Batch;

    /// Tells the story of one record. Returns whether a commit was one to strike, and the number of early commits.
    fn tell(steps: &str) -> (bool, usize) {
        let mut story = Story::new(Box::new(|_, _| Some("id".into())));
        let (actor, mut is_struck) = (
            Actor {
                index: 0,
                name: "a",
                group: "g",
            },
            false,
        );
        for (step, topic) in steps.split(", ").filter_map(|step| step.split_once(' ')) {
            let partition = (topic.to_owned(), 0);
            let batch = Batch {
                partition: partition.clone(),
                records: vec![Record::default()],
                ..Batch::default()
            };
            let request = Request {
                writes: vec![batch.clone()],
                commits: vec![(partition.clone(), 0..1)],
                ..Request::default()
            };
            match step {
                "get" => story.deliver(actor, &batch),
                "send" => story.on_request(actor, &request),
                "ack" => story.write(actor, &request, &batch, Ok(0)),
                _ => {
                    is_struck |= story.commits_unsent("g", &request);
                    story.commit(actor, &partition, &(0..1));
                }
            }
        }
        (is_struck, story.early.counts.values().sum())
    }

    #[test]
    fn a_commit_is_early_only_if_the_write_follows_it() {
        for (steps, expected) in [
            ("get in, send out, ack out, commit in", (false, 0)),
            ("get in, commit in, send out, ack out", (true, 1)),
            ("get in, send out, commit in, ack out", (false, 1)),
            // A filter, a join and a retry topic.
            ("get in, commit in", (true, 0)),
            (
                "get in, commit in, get other, send out, ack out, commit other",
                (true, 0),
            ),
            (
                "get in, send out, send retry, ack retry, commit in, get retry, send out, ack out, commit retry",
                (false, 0),
            ),
        ] {
            assert_eq!(tell(steps), expected, "{steps}");
        }
    }
}
