//! The steps of each kind of fault.

use std::time::Duration;

use super::{Operation, POLL_INTERVAL, Timing};
use crate::application::Instance;
use crate::mix;
use crate::schedule::{Action, OUTAGE};

/// A commit within this time after the writes have stalled is taken to cover only earlier writes.
const COMMIT_IN_FLIGHT: Duration = Duration::from_millis(300);

/// How long an instance's other workers get to finish later records, while one write is stalled.
const OTHER_WORKERS: Duration = Duration::from_secs(2);

/// How long writes stay stalled after SIGTERM. That exposes an instance that exits without flushing its producer.
const STALL_AT_SHUTDOWN: Duration = Duration::from_secs(1);

/// The time between SIGTERM and SIGKILL.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(10);

/// How long another instance may work on redelivered records without committing, before it counts as having taken over.
const TAKEOVER_WORK: Duration = Duration::from_millis(1_000);

/// The limit for an instance to work again. It may have no partitions, so the wait is short.
const WORKING_WAIT: Duration = Duration::from_secs(2);

/// Longer than the default `auto.commit.interval.ms`.
const COMMIT_WAIT: Duration = Duration::from_secs(6);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Condition {
    Exited,
    /// The instance has committed since the wait began.
    CommittedAgain,
    /// The records that the instance had received when the fault struck are committed.
    Committed,
    /// The instance has committed past a write that the fault has kept from the broker.
    CommittedPast,
    /// The same, or the instance has exited or is spared.
    OutageOver,
    /// The instance has written again to the partitions of the Produce that the fault has struck, or has exited.
    Rewritten,
    /// The instance has received an assignment since the wait began.
    Rejoined,
    /// Another member of its group has.
    PeerRejoined,
    /// Another instance has received records from the instance's partitions.
    Reassigned,
    /// The instance is ready, and the application has made progress since.
    Recovered,
    /// The instance itself has had time to act on what it has received.
    Working,
}

#[derive(Debug)]
pub(super) enum Step {
    Do(Operation),
    /// Waits for the condition, up to a limit.
    Await(Condition, Duration),
    /// Kills and starts the instance if the last condition came true.
    RestartIfMet,
    /// Lets the held messages pass, and stops stalling or rejecting writes.
    Release,
    EndSharedOutage,
    ExpireSessions,
    ExpireTransactions,
}

/// Returns the steps of a fault.
pub(super) fn course(
    action: Action,
    instance: &Instance,
    has_peers: bool,
    timing: Timing,
    random: u64,
) -> Vec<Step> {
    use Operation::{Kill, Pause, Reset, Resume, Sleep, Start, Terminate};
    use Step::{Await, Do};
    let takeover = |work| match has_peers {
        true => vec![
            Await(Condition::Reassigned, timing.takeover),
            Await(Condition::Committed, work),
        ],
        false => vec![Do(Sleep(TAKEOVER_WORK))],
    };
    let stop = || {
        [
            Do(Terminate),
            Await(Condition::Exited, STALL_AT_SHUTDOWN),
            Step::Release,
            Await(Condition::Exited, SHUTDOWN_GRACE),
            Do(Kill),
        ]
    };
    // A later kill would discard a retry or redeliver the records, and so hide what this fault has caused.
    let wait = |applies: bool| if applies { COMMIT_WAIT } else { Duration::ZERO };
    let aftermath = [
        Await(Condition::Rewritten, wait(!instance.written.is_empty())),
        Await(Condition::Committed, wait(instance.commits > 0)),
    ];
    let mut steps = Vec::new();
    match action {
        Action::Kill => steps.extend([Do(Kill), Do(Start)]),
        Action::StallWrites => steps.extend([
            Do(Sleep(COMMIT_IN_FLIGHT)),
            Await(Condition::CommittedAgain, timing.delay),
            Step::RestartIfMet,
            Step::Release,
        ]),
        Action::StallOneWrite => steps.extend([
            Await(
                Condition::CommittedPast,
                timing
                    .delay
                    .min(OTHER_WORKERS + instance.commit_interval().unwrap_or(timing.delay)),
            ),
            Step::RestartIfMet,
            Step::Release,
        ]),
        Action::KillAtEarlyCommit => {
            steps.extend([Do(Sleep(COMMIT_IN_FLIGHT)), Do(Kill), Do(Start)])
        }
        Action::Outage => steps.extend(
            [Await(Condition::OutageOver, OUTAGE), Step::Release]
                .into_iter()
                .chain(aftermath),
        ),
        Action::StepOutage | Action::ServiceOutage => {
            steps.extend([Do(Sleep(timing.delay)), Step::EndSharedOutage])
        }
        Action::Pause => {
            steps.extend([Do(Pause), Step::ExpireSessions]);
            // Some zombies wake while their successor works on the same records. Others wake when it has gone on to new ones, so that
            // what they remember of their partitions is stale.
            let (work, dwell) = match mix(!random) % 4 {
                0 => (POLL_INTERVAL, Duration::ZERO),
                1 => (TAKEOVER_WORK, Duration::ZERO),
                _ => (
                    TAKEOVER_WORK,
                    if has_peers {
                        timing.dwell
                    } else {
                        Duration::ZERO
                    },
                ),
            };
            steps.extend(takeover(work));
            let rejoin = if instance.groups.is_empty() {
                Duration::ZERO
            } else {
                timing.takeover.min(timing.recovery)
            };
            steps.extend([
                Do(Sleep(dwell)),
                Do(Resume),
                Step::Release,
                Await(Condition::Rejoined, rejoin),
                Do(Sleep(dwell)),
            ]);
        }
        Action::Terminate => {
            steps.extend(stop());
            steps.extend(takeover(TAKEOVER_WORK).into_iter().chain([Do(Start)]));
        }
        Action::Rescale => {
            for _ in 0..if has_peers { 2 } else { 1 } {
                steps.extend(stop());
                steps.extend(has_peers.then_some(Await(Condition::PeerRejoined, timing.takeover)));
                steps.extend([
                    Do(Sleep(timing.dwell)),
                    Do(Start),
                    Await(Condition::Recovered, timing.recovery),
                    Do(Sleep(timing.dwell)),
                ]);
            }
        }
        Action::LoseResponse => steps.extend([Do(Reset)].into_iter().chain(aftermath)),
        Action::DelayResponse => steps.extend(
            [Do(Sleep(timing.delay)), Step::Release]
                .into_iter()
                .chain(aftermath),
        ),
        Action::ExpireTransaction => steps.extend(
            [Step::ExpireTransactions, Step::Release]
                .into_iter()
                .chain(aftermath),
        ),
        Action::RetriableError
        | Action::FatalError
        | Action::IsolatedError
        | Action::LoseUnreplicated => steps.extend(aftermath),
    }
    steps.push(Await(Condition::Recovered, timing.recovery));
    // State that has become stale does harm only when it is used, and a kill would discard it.
    if matches!(action, Action::Pause | Action::Terminate) {
        steps.push(Await(Condition::Working, WORKING_WAIT.min(timing.recovery)));
    }
    steps
}
