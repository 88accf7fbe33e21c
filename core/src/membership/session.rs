//! This broker's own session at the controller. When it is over, others may lead what this broker led, and nobody can tell it
//! so if it is cut off: it stops answering as a leader by itself, for clients that still reach it would get no further here,
//! and would read what is long out of date.
//!
//! A heartbeat that was answered vouches for all leaderships, from when it was sent: the session at the controller ends
//! no earlier, and who was deposed before that has heard of it by now, for the answer says how far the metadata went. Where
//! the controller is away, followers vouch for their leaders: see [`crate::replica::Leader::check_lease`].

use alloc::string::String;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::balance::DiskSpace;
use crate::error::ErrorCode;
use crate::ids::{MetaIndex, ProposalId};
use crate::mutant;
use crate::notice::Notice;
use crate::quorum::QuorumRole;
use crate::replica::{Replicas, SessionState};
use crate::time::{Time, TimerId};
use crate::turn::{SuspectNodes, Turn};
use crate::wire::Uuid;
use crate::wire::generated::BrokerHeartbeatResponse;

/// What this broker knows of its session. Equality and hash see all of it but instants.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    /// When the last heartbeat was sent.
    sent: Time,
    /// A heartbeat that was answered vouches from when it was sent, once this much of the metadata is applied.
    vouches: Option<(Time, u64)>,
    /// Followers are counted, since then.
    counting: Option<Time>,
    /// Why the controller refused this broker when it announced itself last: it does so again ten times a second.
    refused: Option<i16>,
    /// What this broker's controller proposed when the process last went on after a pause.
    probe: Option<ProposalId>,
    /// See [`Node::after_incarnations`](crate::Node::after_incarnations).
    pub(crate) incarnations: Vec<Uuid>,
    /// See [`Node::after_recovery`](crate::Node::after_recovery).
    pub(crate) recovered_at: Option<u64>,
    /// The bookmarks that earlier processes have left in the data directory.
    pub(crate) earlier_bookmarks: Vec<String>,
    /// This process has found that the directory was put back, or an earlier one has, and has not compared all of its logs.
    pub(crate) is_put_back: bool,
    /// This process's latest.
    pub(crate) bookmark: Option<MetaIndex>,
    /// For the next heartbeat.
    pub(crate) disk_space: Option<DiskSpace>,
}

impl Default for Session {
    fn default() -> Self {
        Self {
            sent: Time::from_micros(0),
            vouches: None,
            counting: None,
            refused: None,
            probe: None,
            incarnations: Vec::new(),
            recovered_at: None,
            earlier_bookmarks: Vec::new(),
            is_put_back: false,
            bookmark: None,
            disk_space: None,
        }
    }
}

impl Session {
    fn compared(&self) -> (Option<u64>, bool, Option<i16>, Option<ProposalId>) {
        let upto = self.vouches.map(|(_, upto)| upto);
        (upto, self.counting.is_some(), self.refused, self.probe)
    }

    /// Returns the earlier incarnations for a registration, or `None` until the metadata is known.
    ///
    /// After a recovery the directory may be newer than the metadata, and would then look like an old copy.
    pub(super) fn listed_incarnations(&self, turn: &Turn<'_>) -> Option<&[Uuid]> {
        let Some(index) = self.recovered_at else {
            return Some(&self.incarnations);
        };
        turn.image.cluster_id?;
        let is_older = turn.image.broker_epoch(turn.me()) > Some(index as i64);
        Some(if is_older { &self.incarnations } else { &[] })
    }

    /// Returns this process's latest bookmark, if the controller has yet to record it. A single node has no other to remember it.
    pub(crate) fn unrecorded_bookmark(&self, turn: &Turn<'_>) -> Option<MetaIndex> {
        self.bookmark
            .filter(|index| turn.members.len() > 1 && turn.image.is_new_bookmark(turn.me(), *index))
    }

    /// The controller is told that this broker is alive.
    pub(super) fn on_heartbeat_sent(&mut self, turn: &Turn<'_>) {
        self.sent = turn.now.mono;
        self.refused = None;
    }

    /// The controller does not register this broker.
    pub(crate) fn on_refused(&mut self, turn: &mut Turn<'_>, code: i16) {
        if self.refused.replace(code) != Some(code) {
            turn.notice(Notice::RegistrationRefused { code });
        }
    }

    /// The controller has heard a heartbeat. It may have deposed this broker before: that must show here first.
    pub(crate) fn on_heard(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        answer: &BrokerHeartbeatResponse,
    ) {
        if answer.error_code != ErrorCode::None.code() || turn.is_controller() {
            return;
        }
        turn.evidence.relayed = SuspectNodes {
            went_back: answer.went_back_nodes.clone(),
            foreign: answer.foreign_nodes.clone(),
            later_metadata: answer.later_metadata_nodes.clone(),
        };
        turn.clocks.on_response(turn.now, answer);
        let upto = u64::try_from(answer.metadata_offset).unwrap_or(0);
        // If this broker lags, it must come to the end of one answer before it begins with the next.
        self.vouches.get_or_insert((self.sent, upto));
        self.on_metadata(turn, replicas);
    }

    /// More of the metadata is applied: perhaps as much as the last heartbeat's answer was based on.
    pub(crate) fn on_metadata(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas) {
        let index = turn.image.index.0;
        if let Some((since, _)) = self.vouches.take_if(|(_, upto)| *upto <= index) {
            replicas.on_metadata_confirmed();
            self.begin(turn, replicas, since);
        }
    }

    /// Nobody leads in this broker's place who was elected before `since`, and nobody is while a session from then lasts.
    pub(crate) fn begin(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas, since: Time) {
        if turn.is_controller() {
            return;
        }
        let session = length(turn);
        let before = turn.timers.due(&TimerId::OwnSession);
        turn.timers.arm(TimerId::OwnSession, since.after(session));
        if turn.timers.take_due(&TimerId::OwnSession, turn.now.mono) {
            // It comes too late to say anything: the session before may be over, and is yet to be judged.
            if let Some(before) = before {
                turn.timers.arm(TimerId::OwnSession, before);
            }
            return;
        }
        turn.timers.arm(TimerId::Doubt, since.after(session / 2));
        self.end_doubt(turn, replicas);
    }

    /// The quorum has changed. `before`: what this broker knew until now. If its controller is active, nobody is deposed without
    /// it; if it was, another may have been for some time.
    pub(crate) fn on_quorum(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        before: QuorumRole,
    ) {
        turn.evidence.relayed = SuspectNodes::default();
        turn.clocks.on_quorum();
        // A controller-only node leads no partition, and has nothing to doubt unless it is active.
        if turn.is_controller() || !turn.config.is_broker {
            self.on_own_command(turn, replicas);
        } else if matches!(before, QuorumRole::Active { .. }) {
            let left = length(turn) / 2;
            turn.arm(TimerId::OwnSession, left);
            self.doubt(turn, replicas);
        }
    }

    /// This broker's controller has just had something committed, or become active: nobody is deposed without it.
    pub(crate) fn on_own_command(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas) {
        turn.timers.disarm(&TimerId::OwnSession);
        turn.timers.disarm(&TimerId::Doubt);
        self.vouches = None;
        self.end_doubt(turn, replicas);
    }

    /// A broker has fallen silent, and this broker's controller is to fence it. If it was deposed itself, by voters that it
    /// does not hear, that is never committed: whatever is, within this time, says that it was not.
    pub(crate) fn on_fence(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        within: Duration,
    ) {
        if self.counting.is_none() {
            turn.arm(TimerId::OwnSession, within);
            self.doubt(turn, replicas);
        }
    }

    /// This broker's controller was active before a pause: the session is over until `probe` is committed.
    pub(crate) fn on_pause(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        probe: ProposalId,
    ) {
        self.probe = Some(probe);
        self.doubt(turn, replicas);
        on_over(turn, replicas);
    }

    /// False for what was proposed before a pause: it may have been committed long before that is heard of.
    pub(crate) fn is_recent(&self, proposal: ProposalId) -> bool {
        self.probe.is_none_or(|probe| proposal.seq >= probe.seq)
    }

    /// No heartbeat of half a session was answered. Whoever fetches from now on speaks for this broker when the session
    /// ends, and for half a session more.
    pub(crate) fn doubt(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas) {
        let session = length(turn);
        if let Some(since) = self.counting.replace(turn.now.mono) {
            // Those who were counted until now vouch from when that began. If this broker slept over it, that is over.
            turn.timers.arm(TimerId::OwnSession, since.after(session));
        }
        turn.arm(TimerId::Doubt, session / 2);
        replicas.on_session(turn, SessionState::Unconfirmed);
    }

    /// Time may have passed in which this broker did not run: what it is asked is not answered before its session is judged.
    pub(crate) fn after_sleep(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas) {
        let now = turn.now.mono;
        for timer in [TimerId::OwnSession, TimerId::Doubt, TimerId::OwnSession] {
            if turn.timers.take_due(&timer, now) {
                match timer {
                    TimerId::Doubt => self.doubt(turn, replicas),
                    _ => on_over(turn, replicas),
                }
            }
        }
    }

    fn end_doubt(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas) {
        if self.counting.take().is_some() {
            replicas.on_session(turn, SessionState::Confirmed);
        }
    }
}

/// The session is over.
pub(crate) fn on_over(turn: &mut Turn<'_>, replicas: &mut Replicas) {
    mutant!(DeposedAnswers => return);
    replicas.on_session(turn, SessionState::Expired);
}

fn length(turn: &Turn<'_>) -> Duration {
    Duration::from_millis(turn.config.broker_session_timeout_ms.into())
}

impl PartialEq for Session {
    fn eq(&self, other: &Self) -> bool {
        self.compared() == other.compared()
    }
}

impl Eq for Session {}

impl Hash for Session {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.compared().hash(state);
    }
}
