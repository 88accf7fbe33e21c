//! Which offsets a consumer may commit, and the commits that wait for the background task.

use highwater_core::ErrorCode;
use highwater_core::wire::Str;
use tokio::sync::oneshot;

use super::state::{Phase, State};
use crate::commit::Committed;
use crate::error::Error;

/// A consumer's identity in one generation of its group, for
/// [`KafkaProducer::send_chosen_offsets_to_transaction`](crate::KafkaProducer::send_chosen_offsets_to_transaction).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMetadata {
    group: String,
    member_id: Str,
    generation: i32,
}

impl GroupMetadata {
    pub(crate) fn identity(&self) -> (&str, Str, i32) {
        (&self.group, self.member_id.clone(), self.generation)
    }
}

pub(super) type Outcome = oneshot::Receiver<Result<(), Error>>;

/// The next OffsetCommit request. Calls merge into it, so cancelled calls cannot pile up.
#[derive(Default)]
pub(super) struct Commit {
    pub(super) offsets: Committed,
    /// The version of the consumed offsets that it includes, if any.
    pub(super) version: Option<u64>,
    pub(super) replies: Vec<oneshot::Sender<Result<(), Error>>>,
}

impl State {
    pub(super) fn group_metadata(&self) -> Result<GroupMetadata, Error> {
        // A cooperative member still owns its partitions during a join, and its commit follows the join.
        if !matches!(self.phase, Phase::Active) && self.assignment.is_empty() {
            return Err(self.assignment_changed());
        }
        if let Some(why) = self.lost {
            return Err(self.rejection(ErrorCode::UnknownMemberId, why));
        }
        let Some(member) = &self.member else {
            let why = "a consumer without a group cannot commit: see KafkaConsumer::subscribe";
            return Err(Error::Missing(why.to_owned()));
        };
        let (group, member_id, generation) = member.identity();
        Ok(GroupMetadata {
            group: group.to_owned(),
            member_id,
            generation,
        })
    }

    /// Returns the consumed offsets. From then on the transaction is responsible for them.
    pub(super) fn offsets_for_transaction(&mut self) -> Result<(Committed, GroupMetadata), Error> {
        if self.must_rewind || self.has_lost_offsets {
            return Err(self.assignment_changed());
        }
        self.assignment.settle(self.assignment.version());
        Ok((self.assignment.consumed(), self.group_metadata()?))
    }

    /// Queues a commit of the consumed offsets.
    pub(super) fn commit_consumed(&mut self) -> Result<Outcome, Error> {
        self.has_lost_offsets = false;
        self.group_metadata()?;
        if self.must_rewind {
            return Err(self.assignment_changed());
        }
        let version = Some(self.assignment.version());
        Ok(self.queue_commit(&self.assignment.consumed(), version))
    }

    pub(super) fn commit_chosen(&mut self, offsets: &Committed) -> Result<Outcome, Error> {
        self.group_metadata()?;
        self.assignment.check(offsets)?;
        Ok(self.queue_commit(offsets, None))
    }

    fn queue_commit(&mut self, offsets: &Committed, version: Option<u64>) -> Outcome {
        let commit = self.queued_commit.get_or_insert_default();
        for (topic, offsets) in offsets {
            let merged = commit.offsets.entry(topic.clone()).or_default();
            merged.extend(offsets);
        }
        commit.version = version.or(commit.version);
        let (reply, outcome) = oneshot::channel();
        commit.replies.retain(|reply| !reply.is_closed());
        commit.replies.push(reply);
        outcome
    }

    fn assignment_changed(&self) -> Error {
        let why = "the assignment has changed since the records were polled: they will be returned again after KafkaConsumer::rewind";
        self.rejection(ErrorCode::RebalanceInProgress, why)
    }

    fn rejection(&self, code: ErrorCode, why: &str) -> Error {
        let what = format!("offsets of group {}", self.group());
        Error::refused(what, code.code(), Some(why))
    }
}
