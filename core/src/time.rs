//! Time enters as an argument and is only ever armed: nothing but [`Timers`] compares two times, so a
//! model may fire any armed timer and misses no interleaving.

mod fsync_timeouts;

use alloc::collections::{BTreeMap, BTreeSet};
use core::hash::{Hash, Hasher};
use core::ops::Bound::{Excluded, Unbounded};
use core::time::Duration;

use crate::ids::{BrokerId, LogId, ReqId};
use crate::wire::Str;
use fsync_timeouts::{FsyncTimeouts, Key};

/// A monotonic instant, in microseconds since a start of the driver's choice. It has no order outside
/// this file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Time(u64);

impl Time {
    /// The instant `micros` after the driver's start.
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    /// Microseconds since the driver's start, for a driver that sleeps until then.
    pub fn as_micros(self) -> u64 {
        self.0
    }

    /// This instant, `span` later.
    pub fn after(self, span: Duration) -> Self {
        Self(
            self.0
                .saturating_add(u64::try_from(span.as_micros()).unwrap_or(u64::MAX)),
        )
    }
}

/// Wall-clock milliseconds since the Unix epoch. Data, as any timestamp of a record is: compared only
/// for retention, expiry and the validation of timestamps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Wall(pub i64);

/// What the driver's clocks say while an input is handled.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// Arms timers.
    pub mono: Time,
    /// Is written into data.
    pub wall: Wall,
}

/// What a timer is for. A timer is named by its purpose, so arming it again moves it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TimerId {
    /// The longest that a parked reply may wait.
    Park(ReqId),
    /// Tell the controller that this broker is there.
    Heartbeat,
    /// The controller may have given this broker up, and others may lead in its place.
    OwnSession,
    /// Followers are counted anew, to speak for this broker if its session ends. Sorts behind `OwnSession`: who was
    /// counted is judged first.
    Doubt,
    /// The controller has not heard of a broker.
    BrokerSession(BrokerId),
    /// A follower must have caught up.
    Lag(BrokerId),
    /// Ask a leader for what followers lack.
    Fetch(BrokerId),
    /// Tell a leader what is stored here.
    Stored(BrokerId),
    /// Ask the controller for in-sync sets.
    InSync,
    /// Look whether what is kept is too old, or too much.
    Retention,
    /// Look whether a log is to be compacted.
    Compaction,
    /// All logs are read once more.
    Scrub,
    /// Until then it is no news that readers meet damage in a log.
    Unreadable(LogId),
    /// The longest that a sync of a log may take.
    Flush(LogId),
    /// The longest that no sync ends, of whatever log, while some are waited for.
    Syncs,
    /// The longest that an orderly stop waits for others to take over.
    HandOver,
    /// The longest that an orderly stop waits for another controller.
    Yield,
    /// A connection to this broker broke: clients are not sent there before it is known whether there will be another.
    Broken(BrokerId),
    /// Clients are not sent to this broker, which seems to have died: the controller has so long to say so.
    Gone(BrokerId),
    /// What idempotent producers wrote last is forgotten of those that have been idle since this fired last.
    Producers,
    /// Look whether offsets have expired, in this partition of a coordinator.
    Expiry(LogId),
    /// The longest that a transaction may take.
    Transaction {
        /// Partition of the coordinator.
        log: LogId,
        /// The transactional id.
        id: Str,
    },
    /// Some partitions are still to be told how a transaction has ended.
    Markers {
        /// Partition of the coordinator.
        log: LogId,
        /// The transactional id.
        id: Str,
    },
    /// A group's member has not been heard of.
    Session {
        /// Partition of the coordinator.
        log: LogId,
        /// The group.
        group: Str,
        /// The member, or an id that no client has joined with yet.
        member: Str,
    },
    /// The longest that a group's rebalance waits for its members.
    Rebalance {
        /// Partition of the coordinator.
        log: LogId,
        /// The group.
        group: Str,
    },
    /// The longest that members may take to ask for their assignment.
    Sync {
        /// Partition of the coordinator.
        log: LogId,
        /// The group.
        group: Str,
    },
    /// A member of a consumer group (KIP-848) has not revoked its partitions, or joined again, within its rebalance timeout.
    MemberRebalance {
        /// Partition of the coordinator.
        log: LogId,
        /// The group.
        group: Str,
        /// The member.
        member: Str,
    },
    /// The controller checks for partitions whose preferred replica could lead.
    Balance,
    /// The controller plans the next replica moves.
    ReplicaBalance,
    /// Runs from when a broker is fenced until its replicas may move away.
    DeadBroker(BrokerId),
    /// The fetches that wait for the disk or for a throttle are checked again.
    Backpressure,
    /// The trial, the hold or the backoff of a follower that is joining a log's ISR ends.
    Join(LogId, BrokerId),
    /// Leaders of tiered partitions look for segments to upload and to delete, and retry what has failed.
    Tiering,
    /// All directories of the object store are due for a sweep.
    RemoteSweep,
    /// The results of remote reads that no consumer has taken grow older.
    RemoteReads,
    /// A share group's write of its delivery state is tried again.
    ShareGroup(Str),
    /// A record lock, a delay or a backoff ends in a partition of a share group.
    SharePartition {
        /// The group.
        group: Str,
        /// The partition that it reads.
        log: LogId,
    },
}

impl TimerId {
    /// The partition of the coordinator that armed it, if one did.
    pub fn coordinator(&self) -> Option<LogId> {
        match self {
            Self::Park(_)
            | Self::Heartbeat
            | Self::OwnSession
            | Self::Doubt
            | Self::BrokerSession(_)
            | Self::Lag(_)
            | Self::Fetch(_)
            | Self::Stored(_)
            | Self::InSync
            | Self::Balance
            | Self::ReplicaBalance
            | Self::DeadBroker(_)
            | Self::Backpressure
            | Self::Join(..)
            | Self::Tiering
            | Self::RemoteSweep
            | Self::RemoteReads
            | Self::ShareGroup(_)
            | Self::SharePartition { .. }
            | Self::Retention
            | Self::Compaction
            | Self::Scrub
            | Self::Unreadable(_)
            | Self::Flush(_)
            | Self::Syncs
            | Self::HandOver
            | Self::Yield
            | Self::Broken(_)
            | Self::Gone(_)
            | Self::Producers => None,
            Self::Session { log, .. }
            | Self::Rebalance { log, .. }
            | Self::Sync { log, .. }
            | Self::MemberRebalance { log, .. }
            | Self::Transaction { log, .. }
            | Self::Markers { log, .. }
            | Self::Expiry(log) => Some(*log),
        }
    }
}

/// So late does a timer fire only if the whole process stood still.
const PAUSE: Duration = Duration::from_secs(1);

/// What has ended during a pause is told within this time.
const MOMENT: Duration = Duration::from_millis(200);

/// Armed timers. Equality and hash see which timers are armed, not when they are due.
#[derive(Clone, Debug, Default)]
pub struct Timers {
    /// All but the fsync timeouts.
    due: BTreeMap<TimerId, u64>,
    order: BTreeSet<(u64, TimerId)>,
    fsyncs: FsyncTimeouts,
    /// When a pause of the whole process was last noticed.
    woke: u64,
}

impl Timers {
    /// Arms `id` for `at`, moving it if it was armed.
    pub fn arm(&mut self, id: TimerId, at: Time) {
        if let Some(key) = Key::of(&id) {
            return self.fsyncs.arm(key, at.0);
        }
        match self.due.insert(id.clone(), at.0) {
            Some(old) if old == at.0 => return,
            Some(old) => _ = self.order.remove(&(old, id.clone())),
            None => {}
        }
        self.order.insert((at.0, id));
    }

    fn first(&self) -> Option<(u64, TimerId)> {
        let fsync = self.fsyncs.first().map(|(at, key)| (at, key.id()));
        fsync.into_iter().chain(self.order.first().cloned()).min()
    }

    /// Moves `id` to `at` if it is armed for later. Arms nothing.
    pub fn hasten(&mut self, id: TimerId, at: Time) {
        if self.due(&id).is_some_and(|due| due.0 > at.0) {
            self.arm(id, at);
        }
    }

    /// Forgets `id`; true if it was armed.
    pub fn disarm(&mut self, id: &TimerId) -> bool {
        if let Some(key) = Key::of(id) {
            return self.fsyncs.disarm(key);
        }
        let armed = self.due.remove_entry(id);
        armed.is_some_and(|(id, at)| self.order.remove(&(at, id)))
    }

    /// True if `id` is armed.
    pub fn is_armed(&self, id: &TimerId) -> bool {
        self.due(id).is_some()
    }

    /// True if a sync of a log is waited for.
    pub(crate) fn is_any_flush_armed(&self) -> bool {
        matches!(self.fsyncs.armed().next(), Some(Key::Log(_)))
    }

    /// Moves every armed fsync timeout to `at`.
    pub(crate) fn postpone_fsync_timeouts(&mut self, at: Time) {
        self.fsyncs.postpone(at.0);
    }

    /// The earliest armed instant.
    pub fn deadline(&self) -> Option<Time> {
        let fsync = self.fsyncs.first().map(|(at, _)| at);
        let other = self.order.first().map(|(at, _)| *at);
        fsync.into_iter().chain(other).min().map(Time)
    }

    /// True, once for each time, if the whole process has stood still until `now`, for so long at `least`.
    pub(crate) fn take_pause(&mut self, now: Time, least: Duration) -> bool {
        let since = self.deadline().map_or(now.0, |at| self.woke.max(at.0));
        let has_paused = now.0.saturating_sub(since) >= least.as_micros() as u64;
        if has_paused {
            self.woke = now.0;
        }
        has_paused
    }

    /// Takes `id` if it is due at `now`; true if it was.
    pub fn take_due(&mut self, id: &TimerId, now: Time) -> bool {
        self.due(id).is_some_and(|at| at.0 <= now.0) && self.disarm(id)
    }

    /// Takes the earliest timer that is due at `now`. How long the disk takes can only be told by who was awake meanwhile: after a pause of
    /// the whole process it is given a moment to say what has ended.
    pub fn pop_due(&mut self, now: Time) -> Option<TimerId> {
        while self.deadline()?.0 <= now.0 {
            let (at, id) = self.first()?;
            self.disarm(&id);
            if Key::of(&id).is_none() || now.0 - at < PAUSE.as_micros() as u64 {
                return Some(id);
            }
            self.arm(id, now.after(MOMENT));
        }
        None
    }

    /// All armed timers, in the order of their names.
    pub fn armed(&self) -> impl Iterator<Item = TimerId> + '_ {
        let others = |range| self.due.range(range).map(|(id, _)| id.clone());
        let fsyncs = self.fsyncs.armed().map(Key::id);
        let split = || Excluded(TimerId::Syncs);
        let earlier = others((Unbounded, split()));
        earlier.chain(fsyncs).chain(others((split(), Unbounded)))
    }

    /// When `id` is due, if it is armed.
    pub fn due(&self, id: &TimerId) -> Option<Time> {
        let due = match Key::of(id) {
            Some(key) => self.fsyncs.due(key),
            None => self.due.get(id).copied(),
        };
        due.map(Time)
    }
}

impl PartialEq for Timers {
    fn eq(&self, other: &Self) -> bool {
        self.due.keys().eq(other.due.keys()) && self.fsyncs.armed().eq(other.fsyncs.armed())
    }
}

impl Eq for Timers {}

impl Hash for Timers {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.due.keys().for_each(|id| id.hash(state));
        self.fsyncs.armed().for_each(|key| key.id().hash(state));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::ConnId;

    fn id(seq: u64) -> TimerId {
        TimerId::Park(ReqId {
            conn: ConnId(1),
            seq,
        })
    }

    #[test]
    fn after_a_pause_the_disk_has_a_moment_to_say_what_has_ended() {
        let mut timers = Timers::default();
        let at = Time::from_micros(0);
        timers.arm(TimerId::Syncs, at);
        timers.arm(id(1), at);
        let woken = at.after(PAUSE);
        assert_eq!(timers.pop_due(woken), Some(id(1)));
        assert_eq!(timers.pop_due(woken), None);
        assert_eq!(timers.pop_due(woken.after(MOMENT)), Some(TimerId::Syncs));
    }

    #[test]
    fn arming_again_moves_a_timer() {
        let mut timers = Timers::default();
        timers.arm(id(1), Time(10));
        timers.arm(id(2), Time(20));
        timers.arm(id(1), Time(30));
        assert_eq!(timers.deadline(), Some(Time(20)));
        assert_eq!(timers.pop_due(Time(25)), Some(id(2)));
        assert_eq!(timers.pop_due(Time(25)), None);
        assert_eq!(timers.pop_due(Time(30)), Some(id(1)));
        assert_eq!(timers.deadline(), None);
    }

    #[test]
    fn postponed_fsync_timeouts_keep_their_place_among_the_others() {
        let (mut timers, flush) = (Timers::default(), |log| TimerId::Flush(LogId(log)));
        (1..=3).for_each(|log| timers.arm(flush(log), Time(10)));
        timers.arm(id(1), Time(25));
        timers.postpone_fsync_timeouts(Time(20));
        timers.postpone_fsync_timeouts(Time(30));
        timers.arm(flush(1), Time(40));
        assert!(timers.disarm(&flush(2)));
        for (at, expected) in [(25, id(1)), (30, flush(3)), (40, flush(1))] {
            assert_eq!(timers.deadline(), Some(Time(at)));
            assert_eq!(timers.pop_due(Time(at)), Some(expected));
        }
        assert_eq!(timers.deadline(), None);
    }

    #[test]
    fn hastening_only_ever_moves_an_armed_timer_nearer() {
        let mut timers = Timers::default();
        timers.hasten(id(1), Time(5));
        assert_eq!(timers.deadline(), None);
        timers.arm(id(1), Time(10));
        timers.hasten(id(1), Time(20));
        assert_eq!(timers.deadline(), Some(Time(10)));
        timers.hasten(id(1), Time(5));
        assert_eq!(timers.deadline(), Some(Time(5)));
    }

    #[test]
    fn equality_sees_which_timers_are_armed_and_not_when() {
        let (mut a, mut b) = (Timers::default(), Timers::default());
        a.arm(id(1), Time(10));
        b.arm(id(1), Time(99));
        assert_eq!(a, b);
        b.disarm(&id(1));
        assert_ne!(a, b);
    }
}
