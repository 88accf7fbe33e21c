//! The table of pending operations, which Kafka calls the purgatory. Every request that cannot be answered at once has one entry, with
//! what it waits for and how it continues. Its deadline is the timer `TimerId::Park`.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use core::time::Duration;

use super::marks::Marks;
use super::progress::{Describing, Searching, Waiting};
use super::slots::{Slot, Slots};
use super::watched::{Watch, Watched};
use crate::error::ErrorCode;
use crate::ids::{CallId, ConnId, LogId, Offset, ProposalId, ReqId};
use crate::image::Image;
use crate::protocol::{Body, Request, Response};
use crate::wire::generated::{FetchRequest, ProduceResponse};
use crate::wire::{Str, Uuid};

/// A reply that waits.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Parked {
    /// For every batch's mark to be reached; `wait` is how long followers may take, from when this broker has stored all
    /// that it is to store.
    Produce {
        response: ProduceResponse,
        slots: Slots,
        wait: Duration,
    },
    /// For every mark to be reached. `late` is the answer if that takes too long, and `moved` if it is others' business now.
    Marked {
        marks: BTreeSet<Mark>,
        response: Response,
        late: ErrorCode,
        moved: ErrorCode,
    },
    /// For bytes in any of the logs.
    Fetch {
        version: i16,
        request: FetchRequest,
        logs: Watched,
    },
    /// For something that is decided elsewhere.
    Until { until: Until, then: Then },
    /// For logs to open.
    Logs { logs: BTreeSet<LogId>, then: Then },
    /// A ListOffsets, for its searches by time.
    Search(Box<Searching>),
    /// A ShareFetch or a ShareAcknowledge, for records or for the commit of its changes.
    Share(Box<Waiting>),
    /// A DescribeShareGroupOffsets, for the leaders' high watermarks.
    ShareLag(Box<Describing>),
    /// A JoinGroup or a SyncGroup, for the rest of its group. `refusal` is the response if the coordinator in `log` stops.
    Member { log: LogId, refusal: Response },
}

impl Parked {
    /// `mark` is reached; true if nothing else is waited for.
    fn reach(&mut self, mark: Mark) -> bool {
        match self {
            Self::Produce { slots, .. } => {
                slots.reach(mark);
                slots.are_done()
            }
            Self::Marked { marks, .. } => {
                marks.remove(&mark);
                marks.is_empty()
            }
            _ => false,
        }
    }
}

/// What a log has to reach. The order groups marks by log and kind.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Mark {
    /// The log.
    pub(crate) log: LogId,
    /// What is measured.
    pub(crate) kind: MarkKind,
    /// Where it has to be.
    pub(crate) end: Offset,
}

/// What is measured against a mark.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum MarkKind {
    /// The end of what this broker has stored, under its flush policy: acks=1.
    Stored,
    /// The high watermark: acks=all.
    Committed,
    /// The low watermark: what lies below is deleted.
    Deleted,
}

/// Something that is decided elsewhere.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Until {
    /// The outcome of a proposal.
    Proposal(ProposalId),
    /// The answer of the controller, which is then the reply.
    Call(CallId),
    /// A block of producer ids for this broker.
    ProducerIds,
    /// The end of the transaction that is under way under this id.
    Ended(Str),
    /// The log of a new partition is open, or has failed.
    LogOpened(LogId),
    /// This broker's metadata has all of these topics, and none of those.
    Topics {
        created: BTreeSet<Str>,
        removed: BTreeSet<Uuid>,
    },
}

impl Until {
    /// True if `image` has what is waited for.
    pub(crate) fn is_in(&self, image: &Image) -> bool {
        match self {
            Self::Topics { created, removed } => {
                created.iter().all(|name| image.topics.contains_key(name))
                    && !removed.iter().any(|id| image.names.contains_key(id))
            }
            Self::Proposal(_)
            | Self::Call(_)
            | Self::ProducerIds
            | Self::Ended(_)
            | Self::LogOpened(_) => false,
        }
    }
}

/// What is done once the wait is over.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Then {
    /// Answer with this.
    Reply(Response),
    /// Handle the request again: what it lacked is there now.
    Again {
        request: Box<Request>,
        /// The answer if it never comes to be there; without one, the request is handled again all the same.
        otherwise: Option<Response>,
    },
}

/// The entries, and an index for each kind of key that they watch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Park {
    entries: BTreeMap<ReqId, Parked>,
    marks: Marks,
    watches: BTreeMap<LogId, BTreeSet<ReqId>>,
    /// The number of logs that fetches watch, once for each fetch.
    watch_count: usize,
    untils: BTreeMap<Until, BTreeSet<ReqId>>,
    opens: BTreeMap<LogId, BTreeSet<ReqId>>,
    /// The searches and the group members, by the logs that this broker must lead for them.
    led: BTreeMap<LogId, BTreeSet<ReqId>>,
    /// A wait for a new log has timed out, and no log has opened since. Requests do not wait for new logs meanwhile.
    pub(crate) logs_open_slowly: bool,
}

impl Park {
    /// Parks a reply.
    pub(crate) fn put(&mut self, id: ReqId, parked: Parked) {
        self.index(id, &parked, true);
        let old = self.entries.insert(id, parked);
        assert!(old.is_none(), "request {id:?} is parked twice");
    }

    /// Takes a reply out.
    pub(crate) fn take(&mut self, id: ReqId) -> Option<Parked> {
        let parked = self.entries.remove(&id)?;
        self.index(id, &parked, false);
        Some(parked)
    }

    /// A parked reply, to look at.
    pub(crate) fn peek(&self, id: ReqId) -> Option<&Parked> {
        self.entries.get(&id)
    }

    /// Returns an entry, to change anything but its watched keys.
    pub(crate) fn get_mut(&mut self, id: ReqId) -> Option<&mut Parked> {
        self.entries.get_mut(&id)
    }

    pub(crate) fn share(&self, id: ReqId) -> Option<&Waiting> {
        match self.entries.get(&id)? {
            Parked::Share(waiting) => Some(waiting),
            _ => None,
        }
    }

    pub(crate) fn share_mut(&mut self, id: ReqId) -> Option<&mut Waiting> {
        match self.entries.get_mut(&id)? {
            Parked::Share(waiting) => Some(waiting),
            _ => None,
        }
    }

    /// Returns the searches and the group members that need this broker to lead `log`.
    pub(crate) fn needing_leader(&self, log: LogId) -> BTreeSet<ReqId> {
        self.led.get(&log).cloned().unwrap_or_default()
    }

    /// All that wait.
    pub(crate) fn requests(&self) -> impl Iterator<Item = ReqId> + '_ {
        self.entries.keys().copied()
    }

    /// Whether a connection waits to hear what became of records.
    pub(crate) fn produces(&self, conn: ConnId) -> bool {
        let mut parked = self.entries.range(all_of(conn));
        parked.any(|(_, parked)| matches!(parked, Parked::Produce { .. }))
    }

    /// What the last produce before this request waits for that has yet to be handled: its connection's order is kept.
    pub(crate) fn unhandled_produce(&self, before: ReqId) -> Option<&Until> {
        let first = ReqId { seq: 0, ..before };
        let mut earlier = self.entries.range(first..before).rev();
        earlier.find_map(|(_, parked)| match parked {
            Parked::Until {
                until,
                then: Then::Again { request, .. },
            } if matches!(request.body, Body::Produce(_)) => Some(until),
            _ => None,
        })
    }

    /// Returns true if any request waits for a new partition's log.
    pub(crate) fn awaits_new_log(&self) -> bool {
        let all = Until::LogOpened(LogId(0))..=Until::LogOpened(LogId(u32::MAX));
        self.untils.range(all).next().is_some()
    }

    /// Returns the pending requests of a connection.
    pub(crate) fn of_connection(&self, conn: ConnId) -> Vec<ReqId> {
        self.entries
            .range(all_of(conn))
            .map(|(&id, _)| id)
            .collect()
    }

    /// What `kind` measures of `log` is at `end` now: takes out the replies that wait for nothing more.
    pub(crate) fn release(
        &mut self,
        log: LogId,
        kind: MarkKind,
        end: Offset,
    ) -> Vec<(ReqId, Response)> {
        let mut done = Vec::new();
        self.marks.release(Mark { log, kind, end }, |mark, id| {
            let parked = self.entries.get_mut(&id);
            if !parked.is_some_and(|parked| parked.reach(mark)) {
                return;
            }
            match self.entries.remove(&id) {
                Some(Parked::Produce { response, .. }) => {
                    done.push((id, Response::Produce(response)))
                }
                Some(Parked::Marked { response, .. }) => done.push((id, response)),
                _ => {}
            }
        });
        done
    }

    /// A produce will not get what it waits for of `log`, or of any log if none is named: that is answered with `code`. If it waits for others
    /// alone from now on, returns how long they may take.
    pub(crate) fn give_up(
        &mut self,
        id: ReqId,
        log: Option<LogId>,
        code: ErrorCode,
    ) -> Option<Duration> {
        let Some(Parked::Produce {
            response,
            slots,
            wait,
        }) = self.entries.get_mut(&id)
        else {
            return None;
        };
        let began = slots.wait_for_others();
        for Slot { mark, place, .. } in slots.give_up(log) {
            self.marks.set(mark, id, false);
            let row = &mut response.responses[place.0].partition_responses[place.1];
            row.error_code = code.code();
            if code != ErrorCode::None {
                row.base_offset = -1;
            }
        }
        (!began && slots.wait_for_others()).then_some(*wait)
    }

    /// A fetch that waits: its version, what it asks for, and what there is for it.
    pub(crate) fn fetch_mut(&mut self, id: ReqId) -> Option<(i16, &FetchRequest, &mut Watched)> {
        match self.entries.get_mut(&id)? {
            Parked::Fetch {
                version,
                request,
                logs,
            } => Some((*version, request, logs)),
            _ => None,
        }
    }

    /// Makes a waiting fetch watch one more log. `add` adds the partition to the request, and returns its place there.
    pub(crate) fn extend_fetch(
        &mut self,
        id: ReqId,
        log: LogId,
        add: impl FnOnce(&mut FetchRequest) -> (usize, usize),
    ) {
        if let Some(Parked::Fetch { request, logs, .. }) = self.entries.get_mut(&id) {
            let before = logs.len();
            logs.add(Watch {
                log,
                place: add(request),
                bytes: 0,
            });
            self.watch_count += logs.len() - before;
            set(&mut self.watches, log, id, true);
        }
    }

    pub(crate) fn watch_count(&self) -> usize {
        self.watch_count
    }

    /// True if a produce still waits for something.
    pub(crate) fn still_produces(&self, id: ReqId) -> bool {
        matches!(self.peek(id), Some(Parked::Produce { slots, .. }) if !slots.are_done())
    }

    /// This broker has stored `log` from `before` up to `end`: produces that wait for others alone from now on, and how long they may.
    pub(crate) fn on_stored(
        &mut self,
        log: LogId,
        before: Offset,
        end: Offset,
    ) -> Vec<(ReqId, Duration)> {
        let mut begin = Vec::new();
        if end <= before {
            return begin;
        }
        let first = Mark {
            log,
            kind: MarkKind::Committed,
            end: before + 1,
        };
        for (mark, id) in self.marks.from(first).take_while(|(it, _)| it.end <= end) {
            if let Some(Parked::Produce { slots, wait, .. }) = self.entries.get_mut(&id)
                && slots.store(mark)
                && slots.wait_for_others()
            {
                begin.push((id, *wait));
            }
        }
        begin
    }

    /// Fetches that watch `log`.
    pub(crate) fn watching(&self, log: LogId) -> Vec<ReqId> {
        self.watches
            .get(&log)
            .map(|ids| ids.iter().copied().collect())
            .unwrap_or_default()
    }

    /// Produces that wait for a mark of `log`.
    pub(crate) fn marked(&self, log: LogId) -> BTreeSet<ReqId> {
        self.marks.requests(log)
    }

    /// Takes out what waits for `until`.
    pub(crate) fn on_until(&mut self, until: &Until) -> Vec<(ReqId, Then)> {
        let ids = self.untils.get(until).cloned().unwrap_or_default();
        let take = |id| match self.take(id) {
            Some(Parked::Until { then, .. }) => Some((id, then)),
            _ => None,
        };
        ids.into_iter().filter_map(take).collect()
    }

    /// Waits for topics that `ends` says are over.
    pub(crate) fn topic_waits(&self, ends: impl Fn(&Until) -> bool) -> Vec<Until> {
        let first = Until::Topics {
            created: BTreeSet::new(),
            removed: BTreeSet::new(),
        };
        let waits = self.untils.range(first..).map(|(until, _)| until);
        waits.filter(|until| ends(until)).cloned().collect()
    }

    /// Fetches of the connection that wait.
    pub(crate) fn fetches_of(&self, conn: ConnId) -> impl Iterator<Item = ReqId> + '_ {
        let fetches = self
            .entries
            .range(all_of(conn))
            .filter(|(_, parked)| matches!(parked, Parked::Fetch { .. }));
        fetches.map(|(&id, _)| id)
    }

    /// `log` is open or has failed: takes out what waits for no other.
    pub(crate) fn on_opened(&mut self, log: LogId) -> Vec<(ReqId, Then)> {
        let mut done = Vec::new();
        for id in self.opens.remove(&log).unwrap_or_default() {
            // In place: whoever waits for many logs is looked at as often.
            let Some(Parked::Logs { logs, .. }) = self.entries.get_mut(&id) else {
                continue;
            };
            logs.remove(&log);
            if !logs.is_empty() {
                continue;
            }
            if let Some(Parked::Logs { then, .. }) = self.entries.remove(&id) {
                done.push((id, then));
            }
        }
        done
    }

    /// All that replies wait for of logs.
    pub(crate) fn marks(&self) -> impl Iterator<Item = Mark> + '_ {
        self.marks.all()
    }

    /// All that requests wait for and that is decided elsewhere.
    pub(crate) fn untils(&self) -> impl Iterator<Item = &Until> + '_ {
        self.untils.keys()
    }

    /// All logs that requests wait for to open.
    pub(crate) fn opens(&self) -> impl Iterator<Item = LogId> + '_ {
        self.opens.keys().copied()
    }

    /// The least high watermark of `log` that a reply waits for.
    pub(crate) fn first_committed(&self, log: LogId) -> Option<Offset> {
        self.marks.first(log, MarkKind::Committed)
    }

    fn index(&mut self, id: ReqId, parked: &Parked, add: bool) {
        match parked {
            Parked::Produce { slots, .. } => {
                for mark in slots.marks() {
                    self.marks.set(mark, id, add);
                }
            }
            Parked::Marked { marks, .. } => {
                for &mark in marks {
                    self.marks.set(mark, id, add);
                }
            }
            Parked::Fetch { logs, .. } => {
                match add {
                    true => self.watch_count += logs.len(),
                    false => self.watch_count -= logs.len(),
                }
                for log in logs.logs() {
                    set(&mut self.watches, log, id, add);
                }
            }
            Parked::Until { until, .. } => set(&mut self.untils, until.clone(), id, add),
            Parked::Logs { logs, .. } => {
                for &log in logs {
                    set(&mut self.opens, log, id, add);
                }
            }
            Parked::Search(searching) => {
                for &log in &searching.logs {
                    set(&mut self.led, log, id, add);
                }
            }
            Parked::Member { log, .. } => set(&mut self.led, *log, id, add),
            // The group's state in a partition knows its requests, and a call names its description.
            Parked::Share(_) | Parked::ShareLag(_) => {}
        }
    }
}

/// All requests of a connection.
fn all_of(conn: ConnId) -> RangeInclusive<ReqId> {
    let id = |seq| ReqId { conn, seq };
    id(0)..=id(u64::MAX)
}

/// Adds `id` to the set at `key`, or takes it out; an empty set is not kept.
pub(super) fn set<K: Ord, V: Ord>(index: &mut BTreeMap<K, BTreeSet<V>>, key: K, id: V, add: bool) {
    if add {
        index.entry(key).or_default().insert(id);
    } else if let Some(ids) = index.get_mut(&key) {
        ids.remove(&id);
        if ids.is_empty() {
            index.remove(&key);
        }
    }
}
