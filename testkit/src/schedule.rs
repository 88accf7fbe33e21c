//! Which faults an application gets, and in which order.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use crate::mix;

/// The longest [`Action::Outage`]. It outlasts the few quick attempts after which applications typically give up.
pub(crate) const OUTAGE: Duration = Duration::from_secs(15);

/// What kind of step a [`Point`] is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum PointKind {
    /// A Fetch or a ShareFetch that returns records.
    Read,
    /// A Produce with `acks=all`.
    Write,
    /// A Produce with `acks=1` or `acks=0`.
    UnsafeWrite,
    /// An OffsetCommit or a TxnOffsetCommit.
    Commit,
    /// A ShareAcknowledge, or a ShareFetch with acknowledgements.
    Acknowledge,
    /// An EndTxn.
    EndTransaction,
    /// Any other request. Most are sent only when an instance starts.
    OtherRequest,
    /// A crash point that the user has marked.
    Mark,
    /// An operation on a durable store.
    Store,
    /// A call of a remote service.
    Remote,
    /// An operation on a durable store that can return an error.
    FallibleStore,
}

/// A step of the application, at which a fault can be aimed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct Point {
    /// The kind of step.
    pub kind: PointKind,
    /// The API, or the user's name for the step.
    pub name: String,
    /// The store or the remote service that the step uses. It is empty for other steps.
    pub service: String,
}

impl Point {
    /// Returns a point.
    pub fn new(kind: PointKind, name: &str) -> Self {
        Self {
            kind,
            name: name.to_owned(),
            service: String::new(),
        }
    }

    /// Returns a step at a store or a remote service. `step` may be empty.
    pub fn at_service(kind: PointKind, service: &str, step: &str) -> Self {
        Self {
            kind,
            name: format!("{service} {step}").trim_end().to_owned(),
            service: service.to_owned(),
        }
    }
}

/// When a fault strikes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Side {
    /// The application has sent the request, and the broker has not received it.
    Before,
    /// The broker has executed the request, and the application has not received the response. After a read, the application has
    /// received the records and is processing them.
    After,
}

/// What a fault does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Action {
    /// Kills the instance, and starts it again.
    Kill,
    /// Holds back the instance's writes, and kills it if it commits meanwhile.
    StallWrites,
    /// Freezes the instance until another has taken over its partitions. It then continues as a zombie.
    Pause,
    /// Sends SIGTERM, and starts the instance again once another has taken over its partitions.
    Terminate,
    /// Does the same twice. Another instance then gets partitions back that it has had before, without having been restarted.
    Rescale,
    /// Closes the connection in place of the response.
    LoseResponse,
    /// Holds the response back.
    DelayResponse,
    /// Rejects the request with an error that clients retry.
    RetriableError,
    /// Rejects the request with an error that reaches the application.
    FatalError,
    /// Aborts the open transaction, as its timeout does.
    ExpireTransaction,
    /// Acknowledges a write without `acks=all` and discards it, as a leader does that fails before its followers have fetched.
    LoseUnreplicated,
    /// Rejects the request with an error that reaches the application, and after which its client keeps working. A client may remember a
    /// [`Self::FatalError`] and fail the next call, and that crash would hide an ignored error.
    IsolatedError,
    /// Rejects the instance's writes to one topic in that way, until it commits past the record, exits, or 15 s have passed.
    Outage,
    /// Holds back one step, or the writes on one connection, and kills the instance if it commits past that work. Its other workers go on
    /// meanwhile.
    StallOneWrite,
    /// Lets a commit pass that covers a record which has not been sent, and kills the instance before that write reaches a broker.
    KillAtEarlyCommit,
    /// Rejects one step of every instance, or their writes to one topic, for [`Timing::delay`](crate::Timing::delay). It outlasts restarts.
    StepOutage,
    /// Does the same to every step at a store or a remote service.
    ServiceOutage,
}

/// A fault, and the step at which it strikes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct Aim {
    /// The step.
    pub point: Point,
    /// Before the step or after it.
    pub side: Side,
    /// The fault.
    pub action: Action,
    /// From 0.
    priority: u8,
    /// Its place among the faults of its point. A fault that depends on timing is in the schedule several times.
    number: u8,
}

/// Each of the typical bugs needs one of the faults with this priority.
const FIRST: u8 = 0;
/// Variations, and second attempts.
const SECOND: u8 = 1;
const THIRD: u8 = 2;
/// The remaining combinations.
const REST: u8 = 3;

impl Aim {
    /// Returns true if a run must try this fault before it may pass.
    pub fn is_essential(&self) -> bool {
        self.priority < REST
    }

    /// Describes the fault for an instance.
    pub fn describe(&self, instance: &str) -> String {
        let name = &self.point.name;
        let when = match (self.point.kind, self.side) {
            (PointKind::Mark, _) => format!("at the crash point {name}"),
            (_, Side::Before) => format!("just before {name}"),
            (_, Side::After) => format!("just after {name}"),
        };
        match self.action {
            Action::Kill => format!("kill {instance} {when}"),
            Action::StallWrites => {
                format!("stall the writes of {instance}, and kill it if it commits")
            }
            Action::Pause => format!("pause {instance} {when}, and expire its session"),
            Action::Terminate => format!("send SIGTERM to {instance} {when}"),
            Action::Rescale => {
                format!("send SIGTERM to {instance} {when}, and again after its return")
            }
            Action::LoseResponse => format!("lose the {name} response to {instance}"),
            Action::DelayResponse => format!("delay the {name} response to {instance}"),
            Action::RetriableError if !self.point.service.is_empty() => {
                format!("throttle {name} for {instance}, once")
            }
            Action::IsolatedError if !self.point.service.is_empty() => {
                format!("reject {name} for {instance}, once")
            }
            Action::RetriableError => {
                format!("reject the {name} of {instance} with a retriable error")
            }
            Action::FatalError => format!("reject the {name} of {instance} with a fatal error"),
            Action::IsolatedError => format!(
                "reject the {name} of {instance} with an error that is fatal only for that request"
            ),
            Action::Outage => format!(
                "reject the writes of {instance} to a topic, until it commits, exits or has waited {OUTAGE:?}"
            ),
            Action::StepOutage if self.point.service.is_empty() => {
                "reject the writes of every instance to a topic".to_owned()
            }
            Action::StepOutage => format!("reject {name} for every instance"),
            Action::ServiceOutage => {
                format!("make {} unavailable for every instance", self.point.service)
            }
            Action::StallOneWrite if name != "Produce" => format!(
                "stall one task of {instance} {when}, and kill the process if it commits past that record"
            ),
            Action::StallOneWrite => {
                format!("stall one write of {instance}, and kill it if it commits past that record")
            }
            Action::KillAtEarlyCommit => {
                format!("kill {instance} after its {name} of a record that it has not written")
            }
            Action::ExpireTransaction => format!("expire the transaction of {instance} {when}"),
            Action::LoseUnreplicated => format!(
                "fail the leader after it has acknowledged the {name} of {instance}, before replication"
            ),
        }
    }
}

impl fmt::Display for Aim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe("an instance"))
    }
}

/// Returns the faults of a kind of point, other than the remaining combinations of a signal and a side.
fn faults(kind: PointKind) -> &'static [(Action, Side, u8)] {
    use Action::{
        DelayResponse, ExpireTransaction, FatalError, Kill, LoseResponse, LoseUnreplicated, Pause,
        RetriableError, StallWrites, Terminate,
    };
    use Side::{After, Before};
    const WRITE: &[(Action, Side, u8)] = &[
        (LoseUnreplicated, Before, FIRST),
        (LoseUnreplicated, Before, SECOND),
        (Kill, Before, FIRST),
        (Kill, After, FIRST),
        (StallWrites, Before, FIRST),
        (FatalError, Before, FIRST),
        (LoseResponse, After, FIRST),
        (DelayResponse, After, FIRST),
        (RetriableError, Before, SECOND),
        (Pause, Before, SECOND),
        (Terminate, Before, SECOND),
        (FatalError, Before, THIRD),
    ];
    match kind {
        PointKind::Read => &[
            (Kill, After, FIRST),
            (Pause, After, FIRST),
            (Pause, After, SECOND),
            (Action::Rescale, After, FIRST),
            (Terminate, After, THIRD),
            (Kill, After, THIRD),
            (Pause, After, THIRD),
            (LoseResponse, After, REST),
        ],
        PointKind::Write => &WRITE[2..],
        PointKind::UnsafeWrite => WRITE,
        PointKind::Commit => &[
            (Kill, Before, FIRST),
            (Kill, After, FIRST),
            (Pause, Before, SECOND),
            (FatalError, Before, SECOND),
            (LoseResponse, After, THIRD),
            (RetriableError, Before, REST),
            (DelayResponse, After, REST),
        ],
        PointKind::Acknowledge => &[
            (Kill, Before, FIRST),
            (Kill, After, FIRST),
            (Pause, Before, SECOND),
            (LoseResponse, After, THIRD),
        ],
        PointKind::EndTransaction => &[
            (Kill, Before, FIRST),
            (Kill, After, FIRST),
            (ExpireTransaction, Before, SECOND),
            (LoseResponse, After, SECOND),
            (DelayResponse, After, THIRD),
            (RetriableError, Before, REST),
        ],
        PointKind::OtherRequest => &[(LoseResponse, After, REST)],
        PointKind::Mark => &[(Kill, Before, FIRST), (Pause, Before, FIRST)],
        PointKind::Store | PointKind::FallibleStore => &[
            (Kill, Before, FIRST),
            (Kill, After, FIRST),
            (Pause, Before, FIRST),
        ],
        PointKind::Remote => &[
            (Kill, Before, FIRST),
            (Kill, After, FIRST),
            (Pause, Before, FIRST),
            (LoseResponse, After, FIRST),
            (DelayResponse, After, SECOND),
        ],
    }
}

/// Returns more faults for an application with effects that are no steps. A fault strikes between two of those only by chance.
fn further_attempts(kind: PointKind) -> &'static [(Action, Side, u8)] {
    use Action::{Kill, Pause, Terminate};
    use Side::After;
    match kind {
        PointKind::Read => &[
            (Pause, After, FIRST),
            (Pause, After, FIRST),
            (Pause, After, SECOND),
            (Pause, After, SECOND),
            (Pause, After, THIRD),
            (Kill, After, SECOND),
            (Terminate, After, THIRD),
        ],
        PointKind::Commit | PointKind::Acknowledge => {
            &[(Kill, After, SECOND), (Kill, After, THIRD)]
        }
        _ => &[],
    }
}

/// Returns the faults of [`Schedule::with_loss_faults`].
fn loss_faults(kind: PointKind) -> &'static [(Action, Side, u8)] {
    match kind {
        PointKind::Write | PointKind::UnsafeWrite => &[
            (Action::Outage, Side::Before, FIRST),
            (Action::StallOneWrite, Side::Before, FIRST),
        ],
        // The unwritten record may be one that the application filters out.
        PointKind::Commit | PointKind::Acknowledge => {
            &[(Action::KillAtEarlyCommit, Side::Before, FIRST); 3]
        }
        PointKind::Mark => &[(Action::StallOneWrite, Side::Before, FIRST)],
        PointKind::Store => &[
            (Action::StallOneWrite, Side::Before, FIRST),
            (Action::DelayResponse, Side::After, THIRD),
        ],
        PointKind::FallibleStore => &[
            (Action::StallOneWrite, Side::Before, FIRST),
            (Action::LoseResponse, Side::After, FIRST),
            (Action::IsolatedError, Side::Before, SECOND),
            (Action::DelayResponse, Side::After, THIRD),
        ],
        PointKind::Remote => &[
            (Action::StallOneWrite, Side::Before, FIRST),
            (Action::IsolatedError, Side::Before, SECOND),
            (Action::RetriableError, Side::Before, SECOND),
        ],
        _ => &[],
    }
}

/// The order in which faults are tried. It depends only on the seed and on the application's steps.
#[derive(Clone, Copy, Debug)]
pub struct Schedule {
    seed: u64,
    has_other_effects: bool,
    has_isolated_errors: bool,
    has_loss_faults: bool,
}

impl Schedule {
    /// Returns the schedule of a seed.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            has_other_effects: false,
            has_isolated_errors: false,
            has_loss_faults: false,
        }
    }

    /// Says whether the application has effects that are no steps, such as writes to a database. One without a write must have them.
    pub fn with_other_effects(self, has_other_effects: bool) -> Self {
        Self {
            has_other_effects,
            ..self
        }
    }

    /// Adds [`Action::IsolatedError`], for an application whose client library is unknown.
    pub fn with_isolated_errors(self) -> Self {
        Self {
            has_isolated_errors: true,
            ..self
        }
    }

    /// Adds [`Action::Outage`], [`Action::StallOneWrite`] and [`Action::KillAtEarlyCommit`], for an application that must lose no record.
    pub fn with_loss_faults(self, has_loss_faults: bool) -> Self {
        Self {
            has_loss_faults,
            ..self
        }
    }

    /// Returns every fault for these points, with those first that find the most bugs.
    pub fn aims(&self, points: &BTreeSet<Point>) -> Vec<Aim> {
        let commits = points
            .iter()
            .any(|point| matches!(point.kind, PointKind::Commit | PointKind::Acknowledge));
        let writes = points.iter().any(|point| {
            matches!(
                point.kind,
                PointKind::Write
                    | PointKind::UnsafeWrite
                    | PointKind::Store
                    | PointKind::FallibleStore
                    | PointKind::Remote
            )
        });
        let mut aims = Vec::new();
        for point in points {
            let mut listed = faults(point.kind).to_vec();
            if !writes || self.has_other_effects {
                listed.extend(further_attempts(point.kind));
            }
            for action in [Action::Kill, Action::Pause, Action::Terminate] {
                for side in [Side::Before, Side::After]
                    .into_iter()
                    .filter(|side| point.kind != PointKind::Mark || *side == Side::Before)
                {
                    if !listed
                        .iter()
                        .any(|other| (other.0, other.1) == (action, side))
                    {
                        listed.push((action, side, REST));
                    }
                }
            }
            listed.extend(match point.kind {
                _ if !self.has_isolated_errors => None,
                PointKind::Write | PointKind::UnsafeWrite => {
                    Some((Action::IsolatedError, Side::Before, FIRST))
                }
                PointKind::Commit => Some((Action::IsolatedError, Side::Before, SECOND)),
                _ => None,
            });
            if self.has_loss_faults {
                listed.extend(loss_faults(point.kind));
            }
            aims.extend(
                (0..)
                    .zip(listed)
                    .map(|(number, (action, side, priority))| Aim {
                        number,
                        point: point.clone(),
                        side,
                        action,
                        priority,
                    }),
            );
        }
        aims.retain(|aim| {
            commits || !matches!(aim.action, Action::StallWrites | Action::StallOneWrite)
        });
        aims.sort_by_cached_key(|aim| {
            (
                aim.priority,
                aim.point.kind == PointKind::OtherRequest,
                self.number(aim),
            )
        });
        aims
    }

    /// Returns the outages that every instance shares. They take too long for a test in real time.
    pub fn shared_outages(points: &BTreeSet<Point>) -> Vec<Aim> {
        let can_fail = |point: &&Point| {
            matches!(
                point.kind,
                PointKind::Write
                    | PointKind::UnsafeWrite
                    | PointKind::FallibleStore
                    | PointKind::Remote
            )
        };
        let (mut aims, mut steps_by_service) = (Vec::new(), BTreeMap::new());
        for point in points.iter().filter(can_fail) {
            let steps = steps_by_service.entry(&point.service).or_insert(0);
            *steps += 1;
            // The outage of a service with one step would be the same fault again.
            let whole = (*steps == 2 && !point.service.is_empty()).then_some(Action::ServiceOutage);
            aims.extend(
                [Action::StepOutage]
                    .into_iter()
                    .chain(whole)
                    .map(|action| Aim {
                        point: point.clone(),
                        side: Side::Before,
                        action,
                        priority: FIRST,
                        number: 0,
                    }),
            );
        }
        aims
    }

    /// Returns a random number for a fault. It does not change when the application turns out to have more points.
    pub fn number(&self, aim: &Aim) -> u64 {
        let fields = [aim.action as u8, aim.side as u8, aim.number];
        aim.point
            .name
            .bytes()
            .chain(fields)
            .fold(mix(self.seed), |hash, byte| mix(hash ^ u64::from(byte)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(names: &[(PointKind, &str)]) -> BTreeSet<Point> {
        names
            .iter()
            .map(|(kind, name)| Point::new(*kind, name))
            .collect()
    }

    #[test]
    fn every_request_gets_each_signal_on_each_side() {
        let points = points(&[
            (PointKind::Read, "Fetch"),
            (PointKind::Write, "Produce"),
            (PointKind::OtherRequest, "JoinGroup"),
        ]);
        let aims = Schedule::new(1).aims(&points);
        assert!(aims.is_sorted_by_key(|aim| !aim.is_essential()));
        let signals = aims
            .iter()
            .filter(|aim| matches!(aim.action, Action::Kill | Action::Pause | Action::Terminate));
        assert_eq!(
            BTreeSet::from_iter(signals.map(|aim| (&aim.point, aim.side, aim.action))).len(),
            3 * 2 * 3
        );
        assert!(
            aims.iter()
                .all(|aim| aim.action != Action::LoseUnreplicated)
        );
    }

    #[test]
    fn the_seed_decides_the_order_and_a_new_point_keeps_it() {
        let few = points(&[
            (PointKind::Write, "Produce"),
            (PointKind::Commit, "OffsetCommit"),
        ]);
        let mut more = few.clone();
        more.insert(Point::new(PointKind::Read, "Fetch"));
        let mut aims = Schedule::new(1).aims(&more);
        aims.retain(|aim| few.contains(&aim.point));
        assert_eq!(aims, Schedule::new(1).aims(&few));
        assert_ne!(aims, Schedule::new(2).aims(&few));
    }
}
