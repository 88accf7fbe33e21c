//! Finds reassignments that make no progress although no cause is known, by comparing two listings.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::moves::Move;
use crate::units;

/// The shortest time between two listings that are compared.
pub(crate) const WINDOW: Duration = Duration::from_secs(3);

/// What a listing shows of a replica that a move is adding, and that is not in the ISR yet.
#[derive(Clone, Default)]
pub(crate) struct Copying {
    pub(crate) broker: i32,
    /// `None` if the broker does not report the log.
    pub(crate) size: Option<u64>,
    pub(crate) leader_size: Option<u64>,
    /// The usable space on the broker's disk.
    pub(crate) free_bytes: Option<u64>,
    /// The throttles of the broker and the leader, as `KEY=VALUE on broker ID`.
    pub(crate) throttles: Vec<String>,
}

impl Copying {
    fn left(&self) -> Option<u64> {
        Some(self.leader_size?.saturating_sub(self.size?))
    }
}

struct Sample {
    at: Duration,
    copying: Vec<Copying>,
    is_compared: bool,
    reason: Option<String>,
}

/// The last sample of each move, by topic and partition.
#[derive(Default)]
pub(crate) struct Stalls(BTreeMap<(String, i32), Sample>);

impl Stalls {
    /// Gives a reason to each move that has none, and has made no progress in its last window. `now` is monotonic.
    pub(crate) fn explain(&mut self, moves: &mut [Move], now: Duration) {
        let flowing = self.flowing(moves);
        let mut previous = std::mem::take(&mut self.0);
        for one in moves.iter_mut().filter(|one| one.stuck.is_none()) {
            let key = (one.topic.clone(), one.partition);
            let sample = match previous.remove(&key) {
                Some(last) if now < last.at + WINDOW => last,
                last => Sample {
                    at: now,
                    copying: one.copying.clone(),
                    is_compared: last.is_some(),
                    reason: last.and_then(|last| {
                        let takes_turns = |broker| flowing.contains(&(one.leader, broker));
                        compare(
                            &last.copying,
                            &one.copying,
                            now.saturating_sub(last.at),
                            takes_turns,
                        )
                    }),
                },
            };
            one.is_progress_unknown = !sample.is_compared;
            one.stuck.clone_from(&sample.reason);
            self.0.insert(key, sample);
        }
    }

    /// Returns each leader and broker between which a copy has gained on its leader since the last sample.
    fn flowing(&self, moves: &[Move]) -> BTreeSet<(i32, i32)> {
        let mut flowing = BTreeSet::new();
        for one in moves {
            let last = self.0.get(&(one.topic.clone(), one.partition));
            for before in last.iter().flat_map(|last| &last.copying) {
                let after = one.copying.iter().find(|it| it.broker == before.broker);
                let after = after.map_or(Some(0), Copying::left);
                if after
                    .zip(before.left())
                    .is_some_and(|(after, before)| after < before)
                {
                    flowing.insert((one.leader, before.broker));
                }
            }
        }
        flowing
    }
}

/// `takes_turns` is true for a broker that is busy with other copies from the same leader. Each gets only 1 MiB at a time.
fn compare(
    before: &[Copying],
    after: &[Copying],
    span: Duration,
    takes_turns: impl Fn(i32) -> bool,
) -> Option<String> {
    if before.is_empty() && after.is_empty() {
        return Some("its new replicas are in the ISR, but the controller keeps the old ones: see `highwater cluster health`".to_owned());
    }
    after.iter().find_map(|after| {
        let before = before.iter().find(|it| it.broker == after.broker)?;
        let is_queued =
            takes_turns(after.broker) && after.size.is_some() && after.size == before.size;
        stall(before, after, span.as_secs()).filter(|_| !is_queued)
    })
}

fn stall(before: &Copying, after: &Copying, seconds: u64) -> Option<String> {
    let broker = after.broker;
    let Some(size) = after.size else {
        return Some(format!("broker {broker} does not report an open log"));
    };
    let (Some(leader_before), Some(leader_size)) = (before.leader_size, after.leader_size) else {
        return Some("its leader does not report an open log".to_owned());
    };
    let size_before = before.size.unwrap_or(0);
    let written = leader_size.saturating_sub(leader_before);
    let copied = size.saturating_sub(size_before);
    let left = leader_size.saturating_sub(size);
    let was_close = leader_before.saturating_sub(size_before) <= written;
    // Sizes say little about a replica that has less compacted records than its leader, so any gain counts then.
    let is_close = was_close && left <= written && (written > 0) == (copied > 0);
    let mut reason = if is_close {
        format!(
            "broker {broker} has nearly all records, but has not joined the ISR: its disk or network may be too slow"
        )
    } else if copied > written || size < size_before {
        // A copy shrinks when it is compacted or truncated, which hides what it has fetched.
        return None;
    } else if copied > 0 {
        format!("broker {broker} copies no faster than producers write")
    } else {
        let free = after
            .free_bytes
            .map(|free| format!(", and has {} of disk space free", units::bytes(free.into())));
        format!(
            "broker {broker} has copied nothing for {seconds} s{}",
            free.unwrap_or_default()
        )
    };
    if !after.throttles.is_empty() {
        reason = format!("{reason}; throttled by {}", after.throttles.join(", "));
    }
    Some(reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copying((size, leader_size): (u64, u64)) -> Copying {
        Copying {
            broker: 2,
            size: Some(size),
            leader_size: Some(leader_size),
            ..Copying::default()
        }
    }

    #[test]
    fn a_copy_that_does_not_gain_on_its_leader_has_a_reason() {
        let reason = |before, after| stall(&copying(before), &copying(after), 3);
        assert_eq!(reason((10, 900), (30, 910)), None);
        assert_eq!(reason((950, 900), (990, 900)), None);
        for (before, after, expected) in [
            ((10, 900), (10, 900), "has copied nothing for 3 s"),
            ((900, 900), (900, 950), "has copied nothing for 3 s"),
            ((10, 900), (20, 910), "no faster than producers"),
            ((890, 900), (945, 950), "has not joined the ISR"),
            ((900, 900), (900, 900), "has not joined the ISR"),
        ] {
            let reason = reason(before, after).unwrap();
            assert!(reason.contains(expected), "{before:?} {after:?}: {reason}");
        }
    }

    #[test]
    fn an_unknown_size_is_a_reason() {
        let known = copying((10, 900));
        for (size, leader_size) in [(None, Some(900)), (Some(20), None)] {
            let after = Copying {
                size,
                leader_size,
                ..known.clone()
            };
            assert!(
                stall(&known, &after, 3)
                    .unwrap()
                    .contains("does not report")
            );
        }
        assert!(
            compare(&[], &[], WINDOW, |_| false)
                .unwrap()
                .contains("the controller keeps")
        );
    }

    #[test]
    fn a_move_that_waits_for_another_from_the_same_leader_is_not_stuck() {
        let mut stalls = Stalls::default();
        let mut see = |seconds, size| {
            let mut moves =
                [(0, 1, size), (1, 1, 10), (2, 3, 10)].map(|(partition, leader, size)| {
                    let mut one = Move::default();
                    (one.partition, one.leader) = (partition, leader);
                    one.copying.push(copying((size, 900)));
                    one
                });
            stalls.explain(&mut moves, Duration::from_secs(seconds));
            moves.map(|one| one.stuck.is_some())
        };
        see(0, 10);
        assert_eq!(see(3, 20), [false, false, true]);
        assert_eq!(see(6, 20), [true; 3]);
    }

    #[test]
    fn a_verdict_needs_a_window_and_holds_until_the_next() {
        let mut stalls = Stalls::default();
        let mut see = |seconds, size| {
            let mut moves = [Move::default()];
            moves[0].copying.push(copying((size, 900)));
            stalls.explain(&mut moves, Duration::from_secs(seconds));
            (moves[0].is_progress_unknown, moves[0].stuck.is_some())
        };
        assert_eq!([see(0, 10), see(2, 10)], [(true, false); 2]);
        assert_eq!([see(3, 10), see(4, 20)], [(false, true); 2]);
        assert_eq!(see(6, 20), (false, false));
    }
}
