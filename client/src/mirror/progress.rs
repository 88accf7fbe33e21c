//! What a running copier knows beyond the clusters' offsets: why partitions stand still, and how old the copied group offsets are.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use highwater_core::Offset;
use highwater_core::wire::Str;

use super::cluster::Place;
use super::error::{Error, Kind};
use super::status::TopicStatus;

/// How long a standstill or a retriable error lasts before it counts. An election takes less.
const GRACE: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    Transaction,
    Lag,
    Retrying,
    GroupInUse,
    NotCopying,
    TopicNotMirrored,
    Error,
}

impl Cause {
    pub const ALL: [Self; 7] = [
        Self::Transaction,
        Self::Lag,
        Self::Retrying,
        Self::GroupInUse,
        Self::NotCopying,
        Self::TopicNotMirrored,
        Self::Error,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Transaction => "transaction",
            Self::Lag => "lag",
            Self::Retrying => "retrying",
            Self::GroupInUse => "group_in_use",
            Self::NotCopying => "not_copying",
            Self::TopicNotMirrored => "topic_not_mirrored",
            Self::Error => "error",
        }
    }

    pub(super) fn with(self, text: impl ToString) -> Problem {
        Problem {
            cause: self,
            text: text.to_string(),
        }
    }
}

/// What holds records or group offsets back.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Problem {
    pub cause: Cause,
    pub text: String,
}

impl Problem {
    /// Returns true if the copier cannot get past it by waiting.
    pub fn is_failure(&self) -> bool {
        matches!(self.cause, Cause::TopicNotMirrored | Cause::Error)
    }
}

#[derive(Default)]
pub(super) struct Partition {
    /// An estimate of the first uncopied record's timestamp, which errs on the early side.
    pub(super) behind_since_ms: Option<i64>,
    pub(super) error: Option<Error>,
    /// Where the copy has stood while it lagged, and since when.
    standstill: Option<(Option<Offset>, Duration)>,
}

#[derive(Default)]
pub(super) struct Progress {
    pub(super) partitions: BTreeMap<Place, Partition>,
    /// The error of the way back, whose rounds fail as a whole.
    pub(super) error: Option<Error>,
    /// When any records were last copied.
    pub(super) advanced: Option<Duration>,
    /// By topic: when the group offsets of the last copied cut were read.
    pub(super) offsets_time_ms: BTreeMap<Str, i64>,
    offsets_problem: Option<Problem>,
    offsets_failing_since: Option<Duration>,
}

impl Progress {
    pub(super) fn partition(&mut self, place: &Place) -> &mut Partition {
        self.partitions.entry(place.clone()).or_default()
    }

    pub(super) fn on_cut_copied(&mut self, topics: Vec<Str>, time_ms: i64) {
        self.offsets_time_ms
            .extend(topics.into_iter().map(|topic| (topic, time_ms)));
    }

    /// Records the outcome of an attempt to copy group offsets, and returns what holds them back.
    pub(super) fn on_offsets(
        &mut self,
        outcome: Result<Option<Problem>, Error>,
        now: Duration,
    ) -> Option<Problem> {
        let since = self.offsets_failing_since.unwrap_or(now);
        self.offsets_failing_since = outcome.is_err().then_some(since);
        self.offsets_problem = outcome.unwrap_or_else(|error| {
            let is_brief = error.kind == Kind::Retriable && now - since < GRACE;
            Some(
                if is_brief {
                    Cause::Retrying
                } else {
                    Cause::Error
                }
                .with(error),
            )
        });
        self.offsets_problem.clone()
    }

    /// Adds what the copier knows to a measurement.
    pub(super) fn explain(&mut self, status: &mut TopicStatus, is_throttled: bool, now: Duration) {
        status.offsets_time_ms = self.offsets_time_ms.get(&status.topic).copied();
        status.offsets_problem = self.offsets_problem.clone();
        let (is_busy, mut stalls) = (self.advanced.is_some_and(|at| now - at < GRACE), Vec::new());
        for one in &status.partitions {
            let place = Place(status.topic.clone(), one.partition);
            let known = self.partitions.entry(place.clone()).or_default();
            known
                .standstill
                .take_if(|(at, _)| *at != one.copied || one.lag.records == Some(0));
            if one.lag.records == Some(0) {
                continue;
            }
            let (_, since) = *known.standstill.get_or_insert((one.copied, now));
            let error = known.error.as_ref().or(self.error.as_ref());
            if now - since < GRACE && error.is_none_or(|error| error.kind == Kind::Retriable) {
                continue;
            }
            let why = match error {
                Some(error) => Cause::Error.with(error),
                None if is_throttled => Cause::Lag.with("throttled by a quota in the source"),
                None if is_busy => Cause::Lag.with("fetches return only other partitions"),
                None => Cause::Error
                    .with("fetches return no records, as when tiered storage is too slow"),
            };
            stalls.push(
                why.cause
                    .with(format!("{place} makes no progress: {}", why.text)),
            );
        }
        status.stalled = stalls.len();
        status.problem = stalls.into_iter().min_by_key(|stall| !stall.is_failure());
        match &mut status.problem {
            Some(problem) if status.stalled > 1 => {
                problem.text += &format!(" ({} partitions stand still)", status.stalled)
            }
            None if is_throttled
                && status
                    .partitions
                    .iter()
                    .any(|one| one.lag.records != Some(0)) =>
            {
                status.problem = Some(Cause::Lag.with("throttled by a quota in the source"));
            }
            _ => {}
        }
    }
}

/// Shared by the loops of one copier. Nothing that is copied depends on it.
#[derive(Clone, Default)]
pub(super) struct Shared(Arc<Mutex<Progress>>);

impl Shared {
    pub(super) fn lock(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().expect("no holder panics")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mirror::{Lag, PartitionStatus, State};

    fn cause(progress: &mut Progress, copied: Offset, seconds: u64) -> Option<Cause> {
        let lag = Lag {
            records: Some(9 - copied),
            ms: None,
        };
        let partition = PartitionStatus {
            partition: 0,
            end: Some(9),
            copied: Some(copied),
            lag,
        };
        let mut status = TopicStatus::new("t".into(), State::Mirroring, vec![partition]);
        progress.explain(&mut status, false, Duration::from_secs(seconds));
        status.problem.map(|problem| problem.cause)
    }

    #[test]
    fn a_partition_is_reported_only_while_it_lags_and_stands_still() {
        let progress = &mut Progress::default();
        assert_eq!(cause(progress, 1, 0), None);
        assert_eq!(cause(progress, 2, 30), None);
        assert_eq!(cause(progress, 2, 60), Some(Cause::Error));
        progress.advanced = Some(Duration::from_secs(60));
        assert_eq!(cause(progress, 2, 61), Some(Cause::Lag));
        progress.error = Some(Error::fatal("denied".to_owned()));
        assert_eq!(cause(progress, 3, 62), Some(Cause::Error));
        assert_eq!(cause(progress, 9, 200), None);
    }
}
