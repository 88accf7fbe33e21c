//! The course of one aimed fault, from the moment at which it strikes until the application has recovered.

mod course;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use highwater_core::Offset;

use course::{Condition, Step, course};

use crate::application::{Application, Instance};
use crate::mix;
use crate::schedule::{Action, Aim, PointKind, Side};
use crate::traffic::{Member, Partition, Protocol};

/// How often a condition is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// An instance works again once it has read, written or committed this often.
const WORKING_PROGRESS: u64 = 4;

/// The limits of the time between a delivery and a fault that is meant to strike while the records are processed.
const WORK_LIMITS: [Duration; 3] = [
    Duration::from_millis(20),
    Duration::from_millis(500),
    Duration::from_millis(500),
];

/// The durations of a fault.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Timing {
    /// How long a response is delayed, writes are stalled, or a shared outage lasts.
    pub delay: Duration,
    /// The limit for another instance to take over.
    pub takeover: Duration,
    /// The limit for the application to work again after the fault.
    pub recovery: Duration,
    /// A fault after a read waits for a response with this many records, which keep the instance busy. The default is 1.
    pub min_records: usize,
    /// How long new records take to reach every partition. Some faults leave partitions with one owner for that long. The default is 300 ms.
    pub dwell: Duration,
}

impl Timing {
    /// Returns the durations.
    pub fn new(delay: Duration, takeover: Duration, recovery: Duration) -> Self {
        Self {
            delay,
            takeover,
            recovery,
            min_records: 1,
            dwell: Duration::from_millis(300),
        }
    }
}

/// What a driver must do to an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Operation {
    /// Kill the process if it runs, close its connections, and carry out [`Application::on_exit`]. It stays down until `Start`.
    Kill,
    /// Send SIGTERM. If the process exits, it stays down until `Start`.
    Terminate,
    /// Start the process, unless it runs.
    Start,
    /// Freeze the process.
    Pause,
    /// Let the process continue.
    Resume,
    /// Pass on what is held.
    Release,
    /// Close the connections that are held, and discard their messages.
    Reset,
    /// Close all of its connections.
    Disconnect,
    /// Remove a member from its group.
    ExpireSession(Member),
    /// Abort the transaction of a transactional ID, and fence its producer.
    AbortTransaction(String),
    /// Wait.
    Sleep(Duration),
}

/// A fault that has struck. The driver calls [`Self::next`] and carries out each operation, until there is none.
#[derive(Debug)]
pub struct Episode {
    aim: Aim,
    instance: usize,
    steps: VecDeque<Step>,
    /// What the instance had received and not committed when the fault struck.
    uncommitted: BTreeMap<Partition, Offset>,
    /// The partitions of the Produce that the fault has struck.
    written: Vec<Partition>,
    /// The start of the current wait, and the value at that time of the counter that its condition watches.
    wait: Option<(Duration, u64)>,
    is_met: bool,
}

impl Episode {
    pub(crate) fn begin(
        application: &mut Application,
        index: usize,
        aim: Aim,
        timing: Timing,
        random: u64,
    ) -> Self {
        let has_peers = peers(application, index).next().is_some();
        application.story.early.past_unacknowledged.remove(&index);
        let instance = &mut application.instances[index];
        instance.is_busy = true;
        if let Some(run) = &mut instance.run {
            // The fault itself may get the instance fenced.
            run.displaced_by = None;
            run.is_stalled = aim.side == Side::Before
                && matches!(aim.point.kind, PointKind::Write | PointKind::UnsafeWrite)
                && matches!(aim.action, Action::StallWrites | Action::Terminate)
                || aim.action == Action::KillAtEarlyCommit;
            run.uncommitted_since = None;
        }
        let mut steps = VecDeque::new();
        if (aim.point.kind, aim.side) == (PointKind::Read, Side::After)
            && aim.action != Action::LoseResponse
        {
            let limit = WORK_LIMITS[(mix(random) % 3) as usize];
            let work = instance
                .work_time()
                .map_or(WORK_LIMITS[0], |work| work.min(limit));
            steps.push_back(Step::Do(Operation::Sleep(
                work * (1 + random % 100) as u32 / 100,
            )));
        }
        steps.extend(course(aim.action, instance, has_peers, timing, random));
        Self {
            aim,
            instance: index,
            steps,
            uncommitted: instance.uncommitted.clone(),
            written: instance.written.clone(),
            wait: None,
            is_met: false,
        }
    }

    /// Returns the fault.
    pub fn aim(&self) -> &Aim {
        &self.aim
    }

    /// Returns the instance that the fault has struck.
    pub fn instance(&self) -> usize {
        self.instance
    }

    /// Returns true if the fault is over, and the episode only waits for the application to work again.
    pub fn is_recovering(&self) -> bool {
        self.steps.iter().all(|step| {
            matches!(
                step,
                Step::Await(
                    Condition::Rewritten
                        | Condition::Committed
                        | Condition::Rejoined
                        | Condition::Recovered
                        | Condition::Working,
                    _
                )
            )
        })
    }

    /// Ends the episode, so that other faults can strike the instance.
    pub fn end(self, application: &mut Application) {
        application.instances[self.instance].is_busy = false;
    }

    /// Returns the next operation, or `None` once it is time to call [`Self::end`].
    pub fn next(&mut self, application: &mut Application, now: Duration) -> Option<Operation> {
        loop {
            let operations = match self.steps.pop_front()? {
                Step::Do(operation) => return Some(operation),
                Step::Await(condition, limit) => {
                    self.is_met = self.check(condition, application, now);
                    if !self.is_met && self.wait.is_some_and(|(since, _)| now < since + limit) {
                        self.steps.push_front(Step::Await(condition, limit));
                        return Some(Operation::Sleep(POLL_INTERVAL));
                    }
                    self.wait = None;
                    Vec::new()
                }
                Step::RestartIfMet if self.is_met => vec![Operation::Kill, Operation::Start],
                Step::RestartIfMet => Vec::new(),
                Step::Release => match &mut application.instances[self.instance].run {
                    Some(run) => {
                        run.is_stalled = false;
                        run.outage = None;
                        vec![Operation::Release]
                    }
                    None => vec![Operation::Reset],
                },
                Step::EndSharedOutage => {
                    application.shared_outages.remove(&self.instance);
                    Vec::new()
                }
                Step::ExpireTransactions => application.expire_transactions(self.instance),
                Step::ExpireSessions => {
                    let mut operations = application.expire_sessions(self.instance);
                    let is_share = |one: &Operation| matches!(one, Operation::ExpireSession(member) if member.protocol == Protocol::Share);
                    // A share group releases a member's records when its connections close, and otherwise only after their locks expire.
                    operations.extend(
                        operations
                            .iter()
                            .any(is_share)
                            .then_some(Operation::Disconnect),
                    );
                    operations
                }
            };
            operations
                .into_iter()
                .rev()
                .for_each(|operation| self.steps.push_front(Step::Do(operation)));
        }
    }

    fn check(&mut self, condition: Condition, application: &Application, now: Duration) -> bool {
        let instance = &application.instances[self.instance];
        let peers = || peers(application, self.instance);
        let counter = match condition {
            Condition::CommittedAgain => instance.commits,
            Condition::Rewritten => self
                .written
                .iter()
                .filter_map(|partition| instance.writes.get(partition))
                .sum(),
            Condition::Rejoined => instance.assignments,
            Condition::PeerRejoined => peers().map(|peer| peer.assignments).sum(),
            Condition::Working => instance.progress,
            Condition::Reassigned => {
                let is_taken_over = |partition| {
                    self.uncommitted.is_empty() || self.uncommitted.contains_key(partition)
                };
                let reads = peers().flat_map(|peer| &peer.reads);
                reads
                    .filter(|(partition, _)| is_taken_over(partition))
                    .map(|(_, count)| count)
                    .sum()
            }
            Condition::Recovered => {
                instance.progress + peers().map(|peer| peer.progress).sum::<u64>()
            }
            Condition::Exited
            | Condition::Committed
            | Condition::CommittedPast
            | Condition::OutageOver => 0,
        };
        let is_committed = || {
            self.uncommitted.iter().all(|(partition, end)| {
                let committed = application
                    .committed()
                    .get(application.group_for(self.instance, &partition.0))
                    .and_then(|offsets| offsets.get(partition));
                committed.is_some_and(|committed| committed >= end)
            })
        };
        // The second part is for writes that do not have their input's ID.
        let is_past = || {
            application
                .story
                .early
                .past_unacknowledged
                .contains(&self.instance)
                || !self.uncommitted.is_empty() && is_committed()
        };
        let (_, before) = self.wait.get_or_insert((now, counter));
        match condition {
            Condition::Exited => instance.run.is_none(),
            Condition::Committed => is_committed(),
            Condition::CommittedPast => is_past(),
            Condition::OutageOver => {
                is_past() || instance.run.as_ref().is_none_or(|run| run.outage.is_none())
            }
            Condition::Recovered if !application.is_ready(self.instance) => {
                *before = counter;
                false
            }
            Condition::Working => counter >= *before + WORKING_PROGRESS,
            Condition::Rewritten => counter > *before || instance.run.is_none(),
            _ => counter > *before,
        }
    }
}

/// Returns the other instances in the groups of an instance.
fn peers(application: &Application, index: usize) -> impl Iterator<Item = &Instance> {
    let others = application
        .instances
        .iter()
        .enumerate()
        .filter(move |(other, _)| *other != index);
    others
        .map(|(_, other)| other)
        .filter(move |other| other.shares_group_with(&application.instances[index]))
}
