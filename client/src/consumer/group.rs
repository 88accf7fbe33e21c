//! The part of the consumer's task that talks to the group coordinator: it joins, sends heartbeats, commits and leaves.

use std::time::Duration;

use super::commits::Commit;
use super::state::{Phase, State};
use crate::background::{Monitor, Waiter};
use crate::client::{Client, REST, Whom, passes};
use crate::error::Error;
use crate::io::clock;
use crate::member::{FENCED_INSTANCE, ILLEGAL_GENERATION, Member, REBALANCING, UNKNOWN_MEMBER};
use crate::routing::CoordinatorKind;

const EVICTED: &str = "the group has rebalanced without this consumer";
const POLLED_LATE: &str =
    "this consumer left the group, because it was not polled within Config::max_poll_interval";

/// Kafka's default `max.poll.interval.ms`.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(300);

enum Job {
    Join,
    Heartbeat,
    Commit(Commit),
    Leave,
}

struct Group<'a> {
    shared: &'a Monitor<State>,
    client: Client,
    member: Member,
    next_heartbeat: Duration,
    /// When failing heartbeats become an error for the application.
    retry_end: Option<Duration>,
}

/// Runs until the consumer is closed.
pub(super) async fn run(shared: &Monitor<State>, client: Client, member: Member) {
    let mut group = Group {
        shared,
        client,
        member,
        next_heartbeat: Duration::ZERO,
        retry_end: None,
    };
    let closed = shared.wait(|state, _| {
        let has_commit = state.is_committing || state.queued_commit.is_some();
        (state.is_closing && !has_commit).then_some(())
    });
    tokio::select! {
        biased;
        () = closed => {}
        () = group.serve() => {}
    }
    // LeaveGroup must not wait behind an interrupted JoinGroup.
    group.client.disconnect();
    let left = group.leave().await;
    shared.update(|state| state.left = Some(left));
}

fn next_job(state: &mut State, next_heartbeat: Duration, waiter: &mut Waiter) -> Option<Job> {
    if state.is_member() {
        if !state.is_polling && !state.is_closing {
            let interval = state.config.max_poll_interval.unwrap_or(MAX_POLL_INTERVAL);
            let last_poll = state.last_poll.get_or_insert(waiter.now);
            if waiter.is_due(last_poll.saturating_add(interval)) && state.queued_commit.is_none() {
                state.lost = Some(POLLED_LATE);
                return Some(Job::Leave);
            }
        }
        if waiter.is_due(next_heartbeat) {
            return Some(Job::Heartbeat);
        }
    }
    // A commit precedes the join, because it belongs to the current generation.
    if let Some(commit) = state.queued_commit.take() {
        state.is_committing = true;
        return Some(Job::Commit(commit));
    }
    matches!(state.phase, Phase::Joining).then_some(Job::Join)
}

/// Records what an error code says about the membership. Returns false if it says nothing.
pub(super) fn on_group_error(state: &mut State, error: &Error) -> bool {
    match error.code() {
        Some(REBALANCING) => state.is_rebalancing = true,
        Some(UNKNOWN_MEMBER | ILLEGAL_GENERATION | FENCED_INSTANCE) => state.lost = Some(EVICTED),
        _ => return false,
    }
    true
}

impl Group<'_> {
    async fn serve(&mut self) {
        loop {
            let due = self.next_heartbeat;
            let job = self.shared.wait(|state, at| next_job(state, due, at));
            match job.await {
                Job::Join => self.join().await,
                Job::Heartbeat => self.heartbeat().await,
                Job::Commit(commit) => self.commit(commit).await,
                // If this fails, the session timeout has the same effect.
                Job::Leave => drop(self.leave().await),
            }
        }
    }

    async fn join(&mut self) {
        let owned = self.shared.lock().assignment.by_topic();
        let result = self.member.join_all(&mut self.client, &owned).await;
        let now = clock::mono();
        (self.next_heartbeat, self.retry_end) = (now + self.member.heartbeat_interval(), None);
        let key = (CoordinatorKind::Group, self.member.identity().0.to_owned());
        let coordinator = self.client.coordinators.get(&key).cloned();
        // The group leader's metadata requests then go to the coordinator too, so no other broker can delay a heartbeat.
        let links = &mut self.client.links;
        links.retain(|address, _| coordinator.as_ref().is_none_or(|at| at == address));
        self.shared.update(|state| {
            (state.member, state.coordinator) = (Some(self.member.clone()), coordinator);
            (state.is_rebalancing, state.lost) = (false, None);
            // Only the positions of new partitions are loaded.
            state.must_rewind &= !owned.is_empty();
            (state.confirmed_at, state.heartbeat_error) = (now, None);
            match result {
                Ok(partitions) => state.phase = Phase::Loading(partitions),
                // The next poll calls `lost`. If the error lasts, the join after that reports it.
                Err(error) if !owned.is_empty() && on_group_error(state, &error) => {
                    state.phase = Phase::Idle
                }
                Err(error) => (state.phase, state.error) = (Phase::Idle, Some(error)),
            }
        });
    }

    /// Makes one attempt, so that retries delay neither a commit nor a join.
    async fn heartbeat(&mut self) {
        let sent = clock::mono();
        let result = self.member.heartbeat(&mut self.client).await;
        // Counted from the response, or else a slow coordinator would leave no time for commits.
        self.next_heartbeat = clock::mono() + self.member.heartbeat_interval();
        match result {
            Ok(()) => {
                self.retry_end = None;
                self.shared
                    .update(|state| (state.confirmed_at, state.heartbeat_error) = (sent, None));
                if self.member.has_more(&mut self.client).await {
                    self.shared.update(|state| state.is_rebalancing = true);
                }
            }
            Err(error)
                if passes(Whom::Anyone, &error) && self.client.tries_again(&mut self.retry_end) =>
            {
                self.next_heartbeat = clock::mono() + REST;
            }
            Err(error) => {
                self.retry_end = None;
                self.shared.update(|state| {
                    state.heartbeat_error = Some(error).filter(|one| !on_group_error(state, one));
                });
            }
        }
    }

    async fn commit(&mut self, commit: Commit) {
        let (group, member_id, generation) = self.member.identity();
        let member = (member_id, generation);
        let result = self.client.commit_all(group, member, &commit.offsets).await;
        self.shared.update(|state| {
            state.is_committing = false;
            match (&result, commit.version) {
                (Ok(()), version) => state.assignment.settle(version.unwrap_or_default()),
                (Err(error), version) => {
                    on_group_error(state, error);
                    state.must_rewind |= version.is_some();
                }
            }
        });
        for reply in commit.replies {
            // The caller may have stopped waiting.
            let _ = reply.send(result.as_ref().copied().map_err(Error::duplicate));
        }
    }

    async fn leave(&mut self) -> Result<(), Error> {
        if self.member.identity().1.is_empty() || self.member.instance_id.is_some() {
            return Ok(());
        }
        self.member.clone().leave(&mut self.client).await
    }
}
