//! The note in which a copier leaves a topic's status, for `mirror status` and the console.
//!
//! Its first line has the lag in records and in milliseconds, the note's expiry, and the time of the copied group offsets, with -1 for
//! unknown. Two more lines have the problem of the records and that of the group offsets.

use super::progress::{Cause, Problem};
use super::status::{Lag, TopicStatus};

/// Two such texts fit the default `offset.metadata.max.bytes`.
const MAX_TEXT_CHARS: usize = 450;

#[derive(Clone, Default, Debug)]
pub struct Published {
    /// False if the copier should have replaced the note by now. Only the time of the offsets is then known.
    pub is_current: bool,
    pub lag: Lag,
    pub problem: Option<Problem>,
    pub offsets_time_ms: Option<i64>,
    pub offsets_problem: Option<Problem>,
}

impl Published {
    /// The group whose offset metadata, in partition 0 of each mirror, has the note.
    pub const GROUP: &str = "__highwater_mirror_lag";

    pub(super) fn encode(status: &TopicStatus, expiry_ms: i64) -> String {
        let lag = status.lag();
        let [records, ms, time] =
            [lag.records, lag.ms, status.offsets_time_ms].map(|number| number.unwrap_or(-1));
        let [problem, offsets] = [&status.problem, &status.offsets_problem].map(|problem| {
            problem
                .as_ref()
                .map_or_else(String::new, |Problem { cause, text }| {
                    format!(
                        "{} {:.MAX_TEXT_CHARS$}",
                        cause.name(),
                        text.replace('\n', " ")
                    )
                })
        });
        format!("{records} {ms} {expiry_ms} {time}\n{problem}\n{offsets}")
    }

    pub fn parse(note: &str, now_ms: i64) -> Self {
        let mut lines = note.lines();
        let mut numbers = lines.next().unwrap_or_default().split(' ');
        let [records, ms, expiry, offsets_time_ms] = std::array::from_fn(|_| {
            numbers
                .next()?
                .parse::<i64>()
                .ok()
                .filter(|number| *number >= 0)
        });
        if expiry < Some(now_ms) {
            return Self {
                offsets_time_ms,
                ..Self::default()
            };
        }
        let [problem, offsets_problem] = std::array::from_fn(|_| {
            let (name, text) = lines.next()?.split_once(' ')?;
            let cause = Cause::ALL.into_iter().find(|cause| cause.name() == name);
            Some(cause.unwrap_or(Cause::Error).with(text))
        });
        Self {
            is_current: true,
            lag: Lag { records, ms },
            problem,
            offsets_time_ms,
            offsets_problem,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mirror::State;

    #[test]
    fn only_the_time_of_the_offsets_outlasts_a_note() {
        let mut status = TopicStatus::new("t".into(), State::Mirroring, Vec::new());
        status.offsets_time_ms = Some(5);
        status.offsets_problem = Some(Cause::Transaction.with("it is open"));
        let note = Published::encode(&status, 10);
        assert_eq!(note, "-1 -1 10 5\n\ntransaction it is open");
        assert_eq!(
            Published::parse(&note, 10).offsets_problem,
            status.offsets_problem
        );
        let expired = Published::parse(&note, 11);
        assert_eq!(
            (expired.offsets_time_ms, expired.offsets_problem),
            (Some(5), None)
        );
    }

    #[test]
    fn an_older_copiers_note_has_only_the_lag() {
        let note = Published::parse("7 8 10", 9);
        assert_eq!((note.lag.records, note.offsets_time_ms), (Some(7), None));
    }
}
