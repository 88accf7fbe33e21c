//! The state that a consumer shares with its background task.
//!
//! | Phase | Ended by | Next phase |
//! | --- | --- | --- |
//! | `Idle` | A poll | `Joining` |
//! | `Joining` | The task, after SyncGroup | `Loading`, or `Idle` on an error |
//! | `Loading` | The task, after OffsetFetch | `Loaded`, or `Idle` on an error |
//! | `Loaded` | A poll, which calls `assigned`, or first `revoked` for kept partitions that have moved | `Active` or `Revoking` |
//! | `Active` | A poll, which calls `revoked` or `lost` unless it keeps the partitions | `Revoking` or `Joining` |
//! | `Revoking` | A poll, after that callback | `Loaded` or `Joining` |
//!
//! Only a poll changes the assignment. So between two polls, a commit is for partitions that the consumer has owned since
//! their records were returned.

use std::sync::Arc;
use std::time::Duration;

use super::assignment::Assignment;
use super::commits::Commit;
use super::listener::Event;
use super::record::ConsumerRecord;
use super::{fetching, group};
use crate::assign::Share;
use crate::background::{Monitor, Service, Waiter, stopped};
use crate::config::{Assignor, Config};
use crate::error::Error;
use crate::fetcher::Positions;
use crate::member::Member;

pub(super) enum Phase {
    Idle,
    Joining,
    Loading(Share),
    Loaded(Change),
    Active,
    /// The partitions to remove, and the ones to add afterwards if the consumer keeps its generation.
    Revoking(Vec<(String, i32)>, Option<Positions>),
}

/// The difference between a new assignment and the partitions that the consumer has kept.
#[derive(Default)]
pub(super) struct Change {
    pub(super) removed: Vec<(String, i32)>,
    pub(super) added: Positions,
}

/// What a poll does next.
pub(super) enum Step {
    Call(Event, Vec<(String, i32)>),
    Return(Result<Vec<ConsumerRecord>, Error>),
}

pub(super) struct State {
    pub(super) config: Config,
    /// The member as of the last join. Without a group it is `None`, and the phase is always `Active`.
    pub(super) member: Option<Member>,
    /// The address of the coordinator that served the last join.
    pub(super) coordinator: Option<String>,
    pub(super) phase: Phase,
    /// Counts the joins that have begun.
    pub(super) joins: u64,
    pub(super) assignment: Assignment,
    /// True if the group is rebalancing, or has new partitions. Commits may still succeed.
    pub(super) is_rebalancing: bool,
    /// True if the application must continue from the committed offsets.
    pub(super) must_rewind: bool,
    /// Why the partitions may already belong to other members.
    pub(super) lost: Option<&'static str>,
    /// True if a rebalance has discarded uncommitted offsets. Their records will be returned again, here or to another member.
    pub(super) has_lost_offsets: bool,
    /// When the last heartbeat that the coordinator accepted was sent.
    pub(super) confirmed_at: Duration,
    pub(super) is_polling: bool,
    /// When the last poll ended. `None` during a poll, and after a cancelled one until the task notices.
    pub(super) last_poll: Option<Duration>,
    /// True if a poll has found no records since the last fetch.
    pub(super) wants_records: bool,
    /// The error of a join or a fetch, for the next poll.
    pub(super) error: Option<Error>,
    /// The error of a heartbeat, for the next poll. A later heartbeat that succeeds withdraws it.
    pub(super) heartbeat_error: Option<Error>,
    pub(super) queued_commit: Option<Commit>,
    pub(super) is_committing: bool,
    pub(super) is_closing: bool,
    /// The result of LeaveGroup, for `close`.
    pub(super) left: Option<Result<(), Error>>,
}

impl Service for State {
    async fn run(shared: Arc<Monitor<Self>>) {
        let config = shared.lock().config.clone();
        // The consumer's constructor has checked the addresses.
        let (Ok(for_group), Ok(for_fetches)) = (config.client(), config.client()) else {
            return;
        };
        let Some(member) = shared.lock().member.clone() else {
            return fetching::run(&shared, for_fetches).await;
        };
        tokio::select! {
            biased;
            () = group::run(&shared, for_group, member) => {}
            () = fetching::run(&shared, for_fetches) => {}
        }
    }

    fn on_stop(&mut self) {
        (self.queued_commit, self.is_committing) = (None, false);
        if self.is_polling {
            self.error = Some(stopped());
        }
        if self.is_closing {
            self.left.get_or_insert_with(|| Err(stopped()));
        }
    }
}

impl State {
    pub(super) fn new(config: &Config, member: Option<Member>) -> Self {
        Self {
            config: config.clone(),
            phase: if member.is_some() {
                Phase::Idle
            } else {
                Phase::Active
            },
            member,
            coordinator: None,
            joins: 0,
            assignment: Assignment::default(),
            is_rebalancing: false,
            must_rewind: false,
            lost: None,
            has_lost_offsets: false,
            confirmed_at: Duration::ZERO,
            is_polling: false,
            last_poll: None,
            wants_records: false,
            error: None,
            heartbeat_error: None,
            queued_commit: None,
            is_committing: false,
            is_closing: false,
            left: None,
        }
    }

    /// Returns the group ID, which is empty without a group.
    pub(super) fn group(&self) -> &str {
        self.member
            .as_ref()
            .map_or("", |member| member.identity().0)
    }

    /// Returns true if the consumer has joined, and does not know of an eviction.
    pub(super) fn is_member(&self) -> bool {
        !matches!(self.phase, Phase::Idle | Phase::Joining) && self.lost.is_none()
    }

    /// A check for `Monitor::wait` that advances a poll. No callback may be running.
    pub(super) fn poll(&mut self, deadline: Duration, waiter: &mut Waiter) -> Option<Step> {
        if let Some(error) = self.error.take().or_else(|| self.heartbeat_error.take()) {
            return Some(Step::Return(Err(error)));
        }
        let must_reload = self.must_rewind || self.lost.is_some();
        if let Some(added) = self.end_revocation().filter(|_| !must_reload) {
            // The next rebalance gives the revoked partitions to their new owners.
            self.is_rebalancing = true;
            return Some(self.assign(added));
        }
        let must_join = self.is_rebalancing || must_reload;
        let keeps_partitions = self.config.assignor == Assignor::CooperativeSticky && !must_reload;
        match &mut self.phase {
            Phase::Joining => None,
            Phase::Active if !must_join => self.poll_records(deadline, waiter),
            Phase::Loading(_) if !must_join => None,
            Phase::Loaded(change) if !must_join => {
                let Change { removed, added } = std::mem::take(change);
                if removed.is_empty() {
                    return Some(self.assign(added));
                }
                self.phase = Phase::Revoking(removed.clone(), Some(added));
                Some(Step::Call(Event::Revoked, removed))
            }
            _ if !keeps_partitions && !self.assignment.is_empty() => self.revoke_all(),
            _ => {
                (self.phase, self.wants_records) = (Phase::Joining, false);
                self.joins += 1;
                waiter.notify();
                None
            }
        }
    }

    fn assign(&mut self, added: Positions) -> Step {
        let partitions = added.keys().cloned().collect();
        self.assignment.add(added);
        self.phase = Phase::Active;
        Step::Call(Event::Assigned, partitions)
    }

    /// Removes the partitions of a callback that has ended. Returns those that were to follow.
    fn end_revocation(&mut self) -> Option<Positions> {
        let Phase::Revoking(partitions, added) = &mut self.phase else {
            return None;
        };
        self.has_lost_offsets |= self.assignment.remove(partitions);
        let added = added.take();
        self.phase = Phase::Idle;
        added
    }

    fn poll_records(&mut self, deadline: Duration, waiter: &mut Waiter) -> Option<Step> {
        // Records wait for an overdue heartbeat. After a pause of the process it shows whether the partitions have a new owner, and
        // on a runtime with one thread the wait lets the background task run.
        let overdue = self
            .confirmed_at
            .saturating_add(self.config.session_timeout / 3 * 2);
        if !self.assignment.has_records() {
            if !std::mem::replace(&mut self.wants_records, true) {
                waiter.notify();
            }
        } else if waiter.now < overdue || self.member.is_none() {
            let max = self.config.max_poll_records.max(1);
            return Some(Step::Return(Ok(self.assignment.take_records(max))));
        }
        let is_over = waiter.is_due(deadline);
        is_over.then(|| Step::Return(Ok(Vec::new())))
    }

    /// Begins to give up the partitions, if the application has any. Returns the callback to run.
    pub(super) fn revoke_all(&mut self) -> Option<Step> {
        self.end_revocation();
        let partitions = Some(self.assignment.partitions()).filter(|all| !all.is_empty())?;
        self.phase = Phase::Revoking(partitions.clone(), None);
        let event = self.lost.map_or(Event::Revoked, |_| Event::Lost);
        Some(Step::Call(event, partitions))
    }

    pub(super) fn rewind(&mut self) {
        (self.must_rewind, self.has_lost_offsets) = (self.member.is_some(), false);
        self.assignment.settle(self.assignment.version());
    }
}
