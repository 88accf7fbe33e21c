//! Compares this node's wall clock with those of the other nodes, so that one wrong clock deletes nothing.
//!
//! Heartbeats report each node's clock to the active controller, whose responses return the times that two clocks agree on. Every clock is
//! kept as its distance from this node's monotonic clock, so a report stays valid while the controller is away.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::Turn;
use crate::ids::BrokerId;
use crate::image::Image;
use crate::quorum::QuorumMember;
use crate::time::{Now, Wall};
use crate::wire::generated::BrokerHeartbeatResponse;

/// A greater difference between clocks is a finding. It is far above what NTP leaves, and above the delay of a heartbeat.
const MAX_SKEW_MS: i64 = 60_000;

/// A report counts for a broker's session, but at least this long, because a controller-only node has its own interval.
const MIN_REPORT_LIFE_MS: i64 = 3_000;

/// What a heartbeat of 0.5.0 has in place of a time. Such a node is taken to agree with this one.
const NO_TIME: i64 = -1;

/// A wall clock minus this node's monotonic clock, in milliseconds.
type Distance = i64;

/// What a node knows of the cluster's wall clocks.
#[derive(Clone, Debug, Default)]
pub(crate) struct Clocks {
    own: Distance,
    /// `own` when the process started.
    initial: Option<Distance>,
    /// `None` until this process has heard of another node's clock.
    agreed: Option<Agreed>,
    /// On the active controller: each other node's clock, and when it was reported.
    reports: BTreeMap<BrokerId, (Distance, i64)>,
    /// The nodes whose clocks differ from most of the others.
    wrong: Vec<i32>,
}

/// Two bounds between which the true time lies, if at most one clock is wrong.
#[derive(Clone, Copy, Debug)]
struct Agreed {
    /// The second latest clock, which two clocks have reached.
    reached: Distance,
    /// The second earliest clock, which two clocks have not passed.
    not_passed: Distance,
}

impl Clocks {
    /// Takes this node's own clocks.
    pub(crate) fn observe(&mut self, now: Now) {
        self.own = now.wall.0.saturating_sub(mono_ms(now));
        self.initial.get_or_insert(self.own);
    }

    /// Forgets what was reported under the previous controller, except for the agreed times.
    pub(crate) fn on_quorum(&mut self) {
        self.reports.clear();
        self.wrong.clear();
    }

    /// Takes the controller's response to a heartbeat.
    pub(crate) fn on_response(&mut self, now: Now, response: &BrokerHeartbeatResponse) {
        self.agreed = Some(Agreed {
            reached: self.distance(now, response.reached_time_ms),
            not_passed: self.distance(now, response.not_passed_time_ms),
        });
        self.wrong.clone_from(&response.wrong_clock_nodes);
    }

    /// Returns the nodes whose clocks differ from most of the others. Of two nodes, either may be the wrong one.
    pub(crate) fn wrong(&self, is_alone: bool) -> &[i32] {
        if is_alone { &[] } else { &self.wrong }
    }

    /// Returns true if expiry is noticeably behind this node's clock, or waits for another node's.
    pub(crate) fn is_expiry_delayed(&self, is_alone: bool) -> bool {
        self.lead_ms(is_alone) > MAX_SKEW_MS
    }

    /// Returns how far this node's clock is ahead of the confirmed time, or `i64::MAX` if none is confirmed.
    fn lead_ms(&self, is_alone: bool) -> i64 {
        let confirmed = match is_alone {
            true => self.initial,
            false => self.agreed.map(|agreed| agreed.reached),
        };
        confirmed.map_or(i64::MAX, |it| self.own.saturating_sub(it).max(0))
    }

    fn distance(&self, now: Now, time_ms: i64) -> Distance {
        match time_ms {
            NO_TIME => self.own,
            _ => time_ms.saturating_sub(mono_ms(now)),
        }
    }

    /// Compares this node's clock with the reports, of which there must be one.
    fn compare(&mut self, me: BrokerId) -> Agreed {
        let others = self.reports.iter().map(|(id, (clock, _))| (*clock, id.0));
        let mut all = Vec::from_iter(others.chain([(self.own, me.0)]));
        all.sort_unstable();
        let is_wrong = |clock: Distance| {
            let first = all.partition_point(|it| it.0 < clock.saturating_sub(MAX_SKEW_MS));
            let end = all.partition_point(|it| it.0 <= clock.saturating_add(MAX_SKEW_MS));
            2 * (end - first) <= all.len()
        };
        self.wrong = Vec::from_iter(all.iter().filter(|it| is_wrong(it.0)).map(|it| it.1));
        *self.agreed.insert(Agreed {
            reached: all[all.len() - 2].0,
            not_passed: all[1].0,
        })
    }
}

/// Returns true if the cluster has no other voter or broker. One that is down still counts, because nodes start one after another.
pub(crate) fn is_alone(me: BrokerId, members: &[QuorumMember], image: &Image) -> bool {
    let voters = members.iter().filter(|it| it.is_voter).map(|it| &it.id);
    voters.chain(image.brokers.keys()).all(|id| *id == me)
}

impl Turn<'_> {
    /// Returns the time by which records, offsets and producer state expire. Another node's clock has reached it too.
    pub(crate) fn expiry_time(&self) -> Wall {
        Wall(self.now.wall.0.saturating_sub(self.clock_lead_ms()))
    }

    /// Returns how far this node's clock is ahead of [`Self::expiry_time`].
    pub(crate) fn clock_lead_ms(&self) -> i64 {
        self.clocks.lead_ms(self.is_alone())
    }

    /// See [`Clocks::is_expiry_delayed`].
    pub(crate) fn is_expiry_delayed(&self) -> bool {
        self.clocks.is_expiry_delayed(self.is_alone())
    }

    /// Returns the timestamp for something that expires. A clock that is behind would make it look old to the other nodes.
    pub(crate) fn write_time(&self) -> Wall {
        let agreed = self.clocks.agreed.filter(|_| !self.is_alone());
        self.no_earlier_than(agreed.map(|agreed| agreed.not_passed))
    }

    /// Returns [`Self::write_time`], but a single node also ignores a jump back. That may be a correction, so no client sees this time.
    pub(crate) fn arrival_time(&self) -> Wall {
        match self.is_alone() {
            true => self.no_earlier_than(self.clocks.initial),
            false => self.write_time(),
        }
    }

    /// Returns true for a time that only a clock which was ahead can have written.
    pub(crate) fn is_in_future(&self, time_ms: i64) -> bool {
        !self.is_expiry_delayed() && time_ms > self.arrival_time().0.saturating_add(MAX_SKEW_MS)
    }

    fn no_earlier_than(&self, floor: Option<Distance>) -> Wall {
        // A small difference is ignored, so that timestamps do not jitter with the heartbeats.
        let lag = floor.map_or(0, |floor| floor.saturating_sub(self.clocks.own));
        Wall((self.now.wall.0).saturating_add(if lag > 1_000 { lag } else { 0 }))
    }

    /// Takes the clock in another node's heartbeat, and puts the comparison of all clocks into the response.
    pub(crate) fn compare_clocks(
        &mut self,
        from: BrokerId,
        time_ms: i64,
        response: &mut BrokerHeartbeatResponse,
    ) {
        let (me, mono) = (self.me(), mono_ms(self.now));
        if from == me {
            return;
        }
        let max_age_ms = MIN_REPORT_LIFE_MS.max(self.config.broker_session_timeout_ms.into());
        let clocks = &mut *self.clocks;
        clocks.reports.retain(|_, (_, at)| mono - *at <= max_age_ms);
        let clock = clocks.distance(self.now, time_ms);
        clocks.reports.insert(from, (clock, mono));
        let agreed = clocks.compare(me);
        response.reached_time_ms = agreed.reached.saturating_add(mono);
        response.not_passed_time_ms = agreed.not_passed.saturating_add(mono);
        response.wrong_clock_nodes.clone_from(&clocks.wrong);
    }

    fn is_alone(&self) -> bool {
        is_alone(self.me(), self.members, self.image)
    }
}

fn mono_ms(now: Now) -> i64 {
    (now.mono.as_micros() / 1_000).cast_signed()
}
