//! Tells a history of the metadata log from a fork of it.
//!
//! Raft assumes that no voter forgets. Voters that were restored from an old copy elect a leader that lacks committed entries, and they
//! use terms and indexes a second time. So each leader stamps its term with its process, the time, and the entry before the term's first.
//! Following those entries backwards gives the whole history of an entry, even after the log was purged.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::wire::WireError;
use highwater_core::wire::generated::RaftHistory;
use highwater_core::wire::generated::raft_history::RaftTerm;

use crate::codec::{self, Malformed};
use crate::types::LogId;

/// The terms that a node remembers. What came before them cannot be compared.
pub(crate) const MAX_TERMS: usize = 1_000;

/// What identifies one leadership.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Stamp {
    /// A random number of the leader's process.
    pub(crate) process: u64,
    /// By the leader's clock, in milliseconds since the Unix epoch.
    pub(crate) elected_ms: i64,
    /// The entry before the term's first. Its term is lower.
    pub(crate) previous: LogId,
    /// What the leader knew to be committed when it was elected.
    pub(crate) committed_index: u64,
}

/// Which of two forked histories was started from an old copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Verdict {
    pub(crate) has_gone_back: bool,
    /// False if only the clocks have decided. Both sides then continue the same entry, and the copy may have started first.
    pub(crate) is_certain: bool,
}

/// Stamps by term. A leader of release 0.3.0 makes none.
pub(crate) type Stamps = BTreeMap<u64, Stamp>;

/// An entry, and the terms that lead to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct History {
    pub(crate) end: LogId,
    pub(crate) stamps: Stamps,
}

fn term(id: LogId) -> u64 {
    id.leader_id.term
}

/// Yields `end`, and then the last entry of each earlier term.
fn term_ends(stamps: &Stamps, end: LogId) -> impl Iterator<Item = LogId> + '_ {
    std::iter::successors(Some(end), |id| Some(stamps.get(&term(*id))?.previous))
}

impl History {
    /// Picks the history of `end` from all the stamps that a node knows.
    pub(crate) fn of(end: LogId, known: &Stamps) -> Self {
        let stamps =
            term_ends(known, end).filter_map(|id| Some((term(id), *known.get(&term(id))?)));
        Self {
            end,
            stamps: stamps.collect(),
        }
    }

    /// Returns true if both histories have a leader of this term, but not the same one.
    fn has_other_leader(&self, other: &Self, term: u64) -> bool {
        let stamps = self.stamps.get(&term).zip(other.stamps.get(&term));
        stamps.is_some_and(|(own, other)| own.process != other.process)
    }

    /// Returns true if some term has had two leaders. Raft would take their entries for the same ones.
    pub(crate) fn reuses_a_term_of(&self, other: &Self) -> bool {
        (self.stamps.keys()).any(|term| self.has_other_leader(other, *term))
    }

    /// Returns true if this history provably lacks the other's last entry.
    pub(crate) fn lacks(&self, other: &Self) -> bool {
        let wanted = term(other.end);
        let found = term_ends(&self.stamps, self.end).find(|end| term(*end) <= wanted);
        found.is_some_and(|end| end < other.end || self.has_other_leader(other, wanted))
    }

    /// Returns true if neither history continues the other. Raft rules that out for committed entries.
    pub(crate) fn has_forked_from(&self, other: &Self) -> bool {
        self.lacks(other) && other.lacks(self)
    }

    /// Judges this history against one that has forked from it. Returns `None` if the fork is older than the terms that they remember.
    ///
    /// The original has committed entries of their last common term that the other lacks. Failing that, it had a working leader first.
    pub(crate) fn judge(&self, other: &Self) -> Option<Verdict> {
        let ends = |history: &Self| -> BTreeMap<u64, u64> {
            let ends = term_ends(&history.stamps, history.end);
            ends.map(|end| (term(end), end.index)).collect()
        };
        let (own_ends, other_ends) = (ends(self), ends(other));
        let is_common =
            |term: &u64| other_ends.contains_key(term) && !self.has_other_leader(other, *term);
        let common = own_ends.keys().rev().copied().find(is_common);
        if common.is_none() && self.stamps.len().max(other.stamps.len()) >= MAX_TERMS {
            return None;
        }
        let next = |history: &Self| {
            let mut later = history
                .stamps
                .iter()
                .filter(|(term, _)| Some(**term) > common);
            later.next().map(|(_, stamp)| *stamp)
        };
        let continues = |history: &Self, other_ends: &BTreeMap<u64, u64>| {
            let committed = next(history).map_or(history.end.index, |next| next.committed_index);
            common.is_some_and(|term| committed > other_ends[&term])
        };
        let elected = |history: &Self| {
            (history.first_working_term(common)).map(|one| (one.elected_ms, one.process))
        };
        let (is_original, is_copy) = (continues(self, &other_ends), continues(other, &own_ends));
        Some(Verdict {
            has_gone_back: is_copy || !is_original && elected(self) > elected(other),
            is_certain: is_original || is_copy,
        })
    }

    /// Returns the first term after `common` whose leader is known to have committed an entry, or else the last one.
    ///
    /// A shutdown can leave one voter with the first entry of a term that never began. The original may discard it while a restored backup
    /// keeps it, and its time would then make the backup look like the original.
    fn first_working_term(&self, common: Option<u64>) -> Option<Stamp> {
        let later = self.stamps.iter().filter(|(term, _)| Some(**term) > common);
        let later = Vec::from_iter(later.map(|(_, stamp)| *stamp));
        let has_committed = |pair: &&[Stamp]| pair[1].committed_index > pair[0].previous.index;
        let first = later.windows(2).find(has_committed).map(|pair| pair[0]);
        first.or_else(|| later.last().copied())
    }

    pub(crate) fn encode(&self) -> Result<Bytes, WireError> {
        codec::alone(&to_wire(Some(self.end), &self.stamps))
    }

    /// Returns `None` for no bytes.
    pub(crate) fn decode(bytes: &Bytes) -> Result<Option<Self>, Malformed> {
        if bytes.is_empty() {
            return Ok(None);
        }
        let (end, stamps) = from_wire(&codec::only(bytes)?)?;
        Ok(end.map(|end| Self::of(end, &stamps)))
    }
}

pub(crate) fn to_wire(end: Option<LogId>, stamps: &Stamps) -> RaftHistory {
    let row = |(term, stamp): (&u64, &Stamp)| {
        let (previous_term, previous_index) = codec::log_id_parts(Some(&stamp.previous));
        RaftTerm {
            term: *term as i64,
            process: stamp.process as i64,
            elected_ms: stamp.elected_ms,
            previous_term,
            previous_index,
            committed_index: stamp.committed_index as i64,
            ..RaftTerm::default()
        }
    };
    let (end_term, end_index) = codec::log_id_parts(end.as_ref());
    RaftHistory {
        end_term,
        end_index,
        terms: stamps.iter().map(row).collect(),
        ..RaftHistory::default()
    }
}

pub(crate) fn from_wire(wire: &RaftHistory) -> Result<(Option<LogId>, Stamps), Malformed> {
    let stamp = |row: &RaftTerm| {
        if row.previous_term >= row.term {
            return Err(Malformed::Nonsense("the terms of a history do not rise"));
        }
        let stamp = Stamp {
            process: row.process as u64,
            elected_ms: row.elected_ms,
            previous: codec::log_id(row.previous_term, row.previous_index)?,
            committed_index: codec::count(row.committed_index)?,
        };
        Ok((codec::count(row.term)?, stamp))
    };
    Ok((
        codec::opt_log_id(wire.end_term, wire.end_index)?,
        wire.terms.iter().map(stamp).collect::<Result<_, _>>()?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each row is a term, the time of its election, which also identifies its leader, and its last index.
    fn history(rows: &[(u64, i64, u64)]) -> History {
        let (mut end, mut stamps) = (LogId::new_term_index(0, 0), Stamps::new());
        for &(term, elected_ms, last) in rows {
            let previous = std::mem::replace(&mut end, LogId::new_term_index(term, last));
            let process = elected_ms as u64;
            stamps.insert(
                term,
                Stamp {
                    process,
                    elected_ms,
                    previous,
                    committed_index: previous.index,
                },
            );
        }
        History { end, stamps }
    }

    #[test]
    fn a_history_has_its_own_past() {
        let later = history(&[(1, 10, 5), (3, 30, 9)]);
        for earlier in [history(&[(1, 10, 4)]), history(&[(1, 10, 5), (3, 30, 6)])] {
            assert!(earlier.lacks(&later) && !later.lacks(&earlier));
        }
        assert_eq!(History::decode(&later.encode().unwrap()), Ok(Some(later)));
    }

    #[test]
    fn the_side_that_was_restored_is_the_one_that_went_back() {
        for (original, restored) in [
            // A snapshot of a running node. The original elects its next leader only after the restore.
            (
                &[(1, 10, 8), (4, 90, 9)][..],
                &[(1, 10, 5), (2, 50, 20)][..],
            ),
            (&[(1, 10, 8)], &[(1, 10, 5), (2, 50, 6)]),
            // A backup of a stopped node: both sides use the same term and index.
            (&[(1, 10, 5), (2, 20, 7)], &[(1, 10, 5), (2, 50, 7)]),
            (
                &[(1, 10, 5), (7, 20, 7)],
                &[(1, 10, 5), (2, 50, 6), (9, 60, 30)],
            ),
        ] {
            let (original, restored) = (history(original), history(restored));
            assert!(original.has_forked_from(&restored), "{original:?}");
            assert!(restored.judge(&original).unwrap().has_gone_back);
            assert!(!original.judge(&restored).unwrap().has_gone_back);
        }
    }

    #[test]
    fn an_uncommitted_entry_in_the_backup_does_not_make_it_the_original() {
        let original = history(&[(1, 10, 8), (2, 20, 30)]);
        let mut restored = history(&[(1, 10, 9), (2, 50, 12)]);
        restored.stamps.get_mut(&2).unwrap().committed_index = 8;
        let by_time = |has_gone_back| {
            Some(Verdict {
                has_gone_back,
                is_certain: false,
            })
        };
        assert_eq!(restored.judge(&original), by_time(true));
        assert_eq!(original.judge(&restored), by_time(false));
    }

    #[test]
    fn an_abandoned_term_in_the_backup_does_not_make_it_the_original() {
        let mut restored = history(&[(1, 10, 8), (2, 15, 9), (3, 50, 12)]);
        restored.stamps.get_mut(&3).unwrap().committed_index = 8;
        for term in [2, 3] {
            let original = history(&[(1, 10, 8), (term, 20, 30), (7, 90, 31)]);
            assert!(restored.judge(&original).unwrap().has_gone_back);
            assert!(!original.judge(&restored).unwrap().has_gone_back);
        }
    }

    #[test]
    fn what_came_before_the_known_terms_proves_nothing() {
        let mut later = history(&[(1, 10, 5), (3, 30, 9), (4, 40, 12)]);
        later.stamps.retain(|term, _| *term == 4);
        assert!(!later.lacks(&history(&[(1, 10, 5), (2, 20, 6)])));
    }

    #[test]
    fn a_history_that_loops_is_malformed() {
        let looping = history(&[(2, 10, 5), (2, 20, 6)]);
        assert!(History::decode(&looping.encode().unwrap()).is_err());
    }
}
