//! The index of the requests that wait for logs to reach offsets.

use alloc::collections::{BTreeMap, BTreeSet};

use super::park::{Mark, MarkKind};
use crate::ids::{ConnId, LogId, Offset, ReqId};

const KINDS: [MarkKind; 3] = [MarkKind::Stored, MarkKind::Committed, MarkKind::Deleted];

/// One map for each [`MarkKind`], because every write releases two kinds, and producers usually wait for only one. No set is empty.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Marks([BTreeMap<LogId, BTreeSet<(Offset, ReqId)>>; 3]);

impl Marks {
    /// Adds a request's mark, or removes it.
    pub(super) fn set(&mut self, mark: Mark, id: ReqId, add: bool) {
        super::park::set(
            &mut self.0[mark.kind as usize],
            mark.log,
            (mark.end, id),
            add,
        );
    }

    /// Removes the marks up to `reached`, and passes each to `on_reached`.
    pub(super) fn release(&mut self, reached: Mark, mut on_reached: impl FnMut(Mark, ReqId)) {
        let by_log = &mut self.0[reached.kind as usize];
        let Some(waiting) = by_log.get_mut(&reached.log) else {
            return;
        };
        while let Some(&(end, id)) = waiting.first().filter(|(end, _)| *end <= reached.end) {
            waiting.pop_first();
            on_reached(Mark { end, ..reached }, id);
        }
        if waiting.is_empty() {
            by_log.remove(&reached.log);
        }
    }

    /// Returns a log's marks of one kind from `first` on, in order.
    pub(super) fn from(&self, first: Mark) -> impl Iterator<Item = (Mark, ReqId)> + '_ {
        let start = (
            first.end,
            ReqId {
                conn: ConnId(0),
                seq: 0,
            },
        );
        let waiting = self.0[first.kind as usize].get(&first.log);
        let later = waiting.into_iter().flat_map(move |it| it.range(start..));
        later.map(move |&(end, id)| (Mark { end, ..first }, id))
    }

    /// Returns the lowest offset of one kind that a request waits for in a log.
    pub(super) fn first(&self, log: LogId, kind: MarkKind) -> Option<Offset> {
        Some(self.0[kind as usize].get(&log)?.first()?.0)
    }

    pub(super) fn requests(&self, log: LogId) -> BTreeSet<ReqId> {
        let all = self.0.iter().filter_map(|by_log| by_log.get(&log));
        all.flatten().map(|&(_, id)| id).collect()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = Mark> + '_ {
        KINDS.into_iter().flat_map(move |kind| {
            self.0[kind as usize]
                .iter()
                .flat_map(move |(&log, waiting)| {
                    waiting.iter().map(move |&(end, _)| Mark { log, kind, end })
                })
        })
    }
}
