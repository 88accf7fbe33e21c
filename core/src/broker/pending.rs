//! The four ways in which a pending operation ends before its condition holds: its deadline, a closed connection, the loss of a
//! leadership, and a change of access rights.

use alloc::vec::Vec;

use super::Broker;
use crate::error::ErrorCode;
use crate::ids::{ConnId, LogId, ReqId};
use crate::turn::{Parked, Turn, Until};
use crate::{handlers, mutant};

impl Broker {
    pub(super) fn on_deadline(&mut self, turn: &mut Turn<'_>, id: ReqId) {
        let late = ErrorCode::RequestTimedOut;
        match turn.park.peek(id) {
            Some(Parked::Produce { .. } | Parked::Marked { .. }) => {
                turn.give_up_marks(id, None, late)
            }
            Some(Parked::Fetch { .. }) => handlers::end_fetch(turn, &mut self.replicas, id),
            Some(&Parked::Until {
                until: Until::LogOpened(log),
                ..
            }) => {
                turn.park.logs_open_slowly = true;
                turn.reached(&Until::LogOpened(log));
            }
            Some(Parked::Until { .. } | Parked::Logs { .. }) => {
                if let Some(Parked::Until { then, .. } | Parked::Logs { then, .. }) =
                    turn.unpark(id)
                {
                    turn.refuse(id, then, late);
                }
            }
            Some(Parked::Search(_)) => handlers::fail_searches(turn, id, None, late),
            Some(Parked::Share(_)) => self.shares.on_deadline(turn, self.replicas.table(), id),
            Some(Parked::ShareLag(_)) => handlers::respond_with_known_lag(turn, id),
            // The group's own timers limit a member's wait.
            Some(Parked::Member { .. }) | None => {}
        }
    }

    /// Drops a connection's requests. A member stays in its group, because its session decides that.
    pub(super) fn on_disconnect(&mut self, turn: &mut Turn<'_>, conn: ConnId) {
        // First all of them, so that none is served while another is cleaned up.
        let ids = turn.park.of_connection(conn).into_iter();
        for (id, parked) in Vec::from_iter(ids.filter_map(|id| Some((id, turn.unpark(id)?)))) {
            match parked {
                Parked::Search(searching) => searching.cancel(turn),
                Parked::Share(waiting) => {
                    self.shares
                        .on_request_dropped(turn, self.replicas.table(), id, &waiting)
                }
                _ => {}
            }
        }
        self.shares
            .close_sessions(turn, self.replicas.table(), conn);
    }

    /// Ends the requests that need this broker to serve `log`. They report `code` for it.
    pub(super) fn on_leadership_lost(
        &mut self,
        turn: &mut Turn<'_>,
        log: LogId,
        code: ErrorCode,
        followers: Vec<ConnId>,
    ) {
        mutant!(R21AckOnStepDown => turn.give_up_log(log, ErrorCode::None));
        turn.give_up_log(log, code);
        self.coordinators.stop(turn, log);
        self.transactions.stop(turn, log);
        handlers::wake_followers(turn, followers);
        handlers::wake(turn, &self.replicas, log, true);
        for id in turn.park.needing_leader(log) {
            handlers::fail_searches(turn, id, Some(log), code);
        }
        self.shares.on_log_changed(turn, self.replicas.table(), log);
    }

    /// Ends every share fetch without records, because its locks cannot be taken out of a response. Any other response that has waited
    /// is authorized again when it is sent (`turn/restrictions.rs`).
    pub(crate) fn on_access_changed(&mut self, turn: &mut Turn<'_>) {
        turn.notify_all_consumers();
        for id in Vec::from_iter(turn.park.requests()) {
            self.shares.end_fetch(turn, self.replicas.table(), id);
        }
    }
}
