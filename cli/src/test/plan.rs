//! Chooses the aimed faults for each program, and their order.

use std::collections::BTreeSet;

use highwater_testkit::{Action, Aim, Application, Point, PointKind, Schedule, Side};

use super::Options;
use super::faults::REQUEST_WAIT;
use super::file::Program;
use super::gateway::State;
use super::options::{FaultKind, Guarantee};

/// A program gets faults of their own for at most this many of the topics that it writes.
const MAX_AIMED_TOPICS: usize = 4;

/// A fault for one program.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Planned {
    pub(super) aim: Aim,
    /// An index into the programs.
    pub(super) program: usize,
    /// The topic whose write it waits for, if not any.
    pub(super) topic: Option<String>,
}

impl Planned {
    pub(super) fn describe(&self, instance: &str) -> String {
        self.aim.describe(instance)
            + &self
                .topic
                .as_ref()
                .map(|topic| format!(", at a write to {topic}"))
                .unwrap_or_default()
    }
}

/// Returns the faults of a round, in which the programs take turns.
pub(super) fn round(options: &Options, state: &State, seed: u64) -> Vec<Planned> {
    let (application, usual) = (
        &state.application,
        state.history.topics_before_rejection.as_ref(),
    );
    let is_required = |topic: &str| options.outputs().any(|output| output[0].0 == topic);
    let mut ranked = Vec::new();
    for (index, program) in options.programs.iter().enumerate() {
        let written = application.usage().iter().filter(|(_, usage)| {
            usage
                .writers
                .iter()
                .any(|writer| program.indexes.contains(writer))
        });
        let mut topics = Vec::from_iter(written.map(|(topic, _)| topic));
        // A fault would wait in vain for a write to a topic that only other faults fill.
        topics.retain(|topic| {
            is_required(topic)
                || usual.is_none_or(|usual| usual.contains(*topic))
                || options.topics().any(|(name, _)| name == *topic)
        });
        topics.sort_by_key(|topic| !options.is_output(topic));
        topics.truncate(if topics.len() > 1 {
            MAX_AIMED_TOPICS
        } else {
            0
        });
        for (rank, aim) in aims(options, application, program, seed)
            .into_iter()
            .enumerate()
        {
            // A program may wait for its writes to one topic and not to another, and the first write would take every fault.
            let is_aimed = |topic: &&&String| match aim.action {
                Action::IsolatedError | Action::StallWrites => aim.point.name == "Produce",
                // An outage is long, so only the required outputs get one each.
                Action::Outage => is_required(topic),
                _ => false,
            };
            let mut targets = Vec::from_iter(
                topics
                    .iter()
                    .filter(is_aimed)
                    .map(|topic| Some((*topic).clone())),
            );
            if targets.is_empty() {
                targets.push(None);
            }
            ranked.extend(targets.into_iter().map(|topic| {
                (
                    rank,
                    Planned {
                        aim: aim.clone(),
                        program: index,
                        topic,
                    },
                )
            }));
        }
    }
    ranked.sort_by_key(|(rank, planned)| (!planned.aim.is_essential(), *rank));
    ranked.into_iter().map(|(_, planned)| planned).collect()
}

fn aims(options: &Options, application: &Application, program: &Program, seed: u64) -> Vec<Aim> {
    let mut points = BTreeSet::from_iter(
        program
            .indexes
            .clone()
            .flat_map(|index| application.points(Some(index))),
    );
    // A program that only produces may finish within milliseconds, so its first fault must be armed before its first request.
    if options.is_source() {
        points.insert(Point::new(PointKind::Write, "Produce"));
    }
    let mut aims = Schedule::new(seed)
        .with_other_effects(options.check.is_some())
        .with_isolated_errors()
        .with_loss_faults(options.expect != Guarantee::AtMostOnce)
        .aims(&points);
    let is_covered = |aim: &Aim| {
        options.is_source()
            && aim.point.kind == PointKind::UnsafeWrite
            && aim.action != Action::LoseUnreplicated
    };
    aims.retain(|aim| {
        let kind = FaultKind::of(aim.action);
        options.has_fault(kind) && program.allows(kind) && !is_covered(aim)
    });
    // It finds a common bug without a restart, which takes a JVM many seconds.
    aims.sort_by_key(|aim| {
        (aim.action, aim.point.name.as_str()) != (Action::IsolatedError, "Produce")
    });
    // Each wait for a rare commit is long, so the fault that most often repeats an effect comes first.
    if application.commit_interval() > Some(REQUEST_WAIT)
        && (options.check.is_some() || options.expect != Guarantee::AtLeastOnce)
    {
        aims.sort_by_key(|aim| {
            (aim.action, aim.side, aim.point.kind)
                != (Action::Kill, Side::Before, PointKind::Commit)
        });
    }
    // It is worth its wait only once the traffic has shown such a commit, and then it is the most promising.
    let has_early_commits = application.early_commits(program.indexes.clone()) > 0;
    aims.retain(|aim| has_early_commits || aim.action != Action::KillAtEarlyCommit);
    aims.sort_by_key(|aim| aim.action != Action::KillAtEarlyCommit);
    // It is in the schedule only if a write lacks `acks=all`, and then it nearly always finds a loss.
    aims.sort_by_key(|aim| aim.action != Action::LoseUnreplicated);
    if options.is_source() {
        // For the same reason, those come first after which a correct program still has all of its work to do.
        aims.sort_by_key(|aim| {
            (
                !aim.is_essential(),
                !matches!(aim.action, Action::FatalError | Action::IsolatedError),
                aim.side != Side::Before,
            )
        });
    }
    aims
}
