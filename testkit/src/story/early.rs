//! Finds commits that overtake their records' writes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::{Actor, Story};
use crate::traffic::Request;

#[derive(Default, Debug)]
pub(crate) struct EarlyCommits {
    /// The topics from which each ID was delivered, and the instance that has committed it in the last of them. A filter never writes it
    /// afterwards, and a join or a retry first receives the ID again.
    deliveries: BTreeMap<Bytes, (Vec<String>, Option<usize>)>,
    /// The topics in which a write has followed its commit.
    late_topics: BTreeSet<String>,
    /// For each instance, the number of such records.
    pub(crate) counts: BTreeMap<usize, usize>,
    /// The instances that have committed a record whose write was pending or rejected, since their last fault began.
    pub(crate) past_unacknowledged: BTreeSet<usize>,
}

impl EarlyCommits {
    pub(super) fn on_delivery(&mut self, topic: &str, id: &Bytes) {
        let (topics, committer) = self.deliveries.entry(id.clone()).or_default();
        *committer = None;
        if topics.iter().all(|known| known != topic) {
            topics.push(topic.to_owned());
        }
    }

    pub(super) fn on_first_acknowledgement(&mut self, actor: Actor<'_>, topic: &str, id: &Bytes) {
        let committer = self
            .deliveries
            .get_mut(id)
            .and_then(|(_, committer)| committer.take_if(|index| *index == actor.index));
        if let Some(index) = committer {
            *self.counts.entry(index).or_default() += 1;
            self.late_topics.insert(topic.to_owned());
        }
    }
}

impl Story {
    pub(super) fn check_commit(&mut self, actor: Actor<'_>, source: &str, id: &Bytes) {
        if self
            .sent
            .values()
            .filter_map(|sent| sent.get(id))
            .any(|sent| !sent.is_acknowledged)
        {
            self.early.past_unacknowledged.insert(actor.index);
        }
        if let Some((_, committer)) = self
            .early
            .deliveries
            .get_mut(id)
            .filter(|(topics, _)| topics.last().is_some_and(|last| last == source))
        {
            *committer = Some(actor.index);
        }
    }

    fn is_unsent(&self, id: &Bytes) -> bool {
        self.sent
            .iter()
            .any(|(topic, sent)| self.early.late_topics.contains(topic) && !sent.contains_key(id))
    }

    /// Returns true if a request would commit a record that has not been sent to one of the late topics. In a transaction, the write
    /// may still follow.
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
                    .any(|(_, record)| self.is_unsent(&record.id))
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
        story.early.late_topics.insert("out".to_owned());
        story.sent.insert("out".to_owned(), BTreeMap::new());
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
            (
                "get in, send audit, ack audit, commit in, send out, ack out",
                (true, 1),
            ),
            // A chain, a filter, a join and a retry topic.
            (
                "get in, send link, ack link, get link, get in, commit in, send out, ack out",
                (true, 0),
            ),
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
