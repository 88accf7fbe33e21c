//! The replicas that this broker leads. `isr.rs` has the rules for the ISR and the high watermark.

mod alter_partition;
mod divergence;
mod isr;
mod isr_state;
mod joining;
mod leader;
mod lease;
mod sessions;

pub use divergence::diverging;
pub(crate) use divergence::{divergence, has_longer_log, is_tail_unverifiable};
pub(super) use isr::{FollowerFetch, advance_high_watermark, on_log_advanced};
pub use isr_state::{InSync, Wish};
pub use leader::{Leader, Progress};
pub(crate) use lease::SessionState;
pub(crate) use sessions::INCREMENTAL_FETCH;
pub(super) use sessions::{FULL_FETCH, push_row};

use super::throttle::{Account, Throttle};
use crate::turn::Turn;
use alter_partition::IsrChanges;
use sessions::FollowerSessions;

/// The state that all leaders on this broker share.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Leading {
    sessions: FollowerSessions,
    throttle: Account,
    isr_changes: IsrChanges,
    /// This broker's session at the controller may have expired, so every leader counts its followers' fetches.
    is_session_unconfirmed: bool,
    /// The session has expired, as far as this broker knows.
    is_session_expired: bool,
}

impl Leading {
    pub(crate) fn sessions(&self) -> &FollowerSessions {
        &self.sessions
    }

    pub(crate) fn sessions_mut(&mut self) -> &mut FollowerSessions {
        &mut self.sessions
    }

    pub(crate) fn throttle(&self) -> Account {
        self.throttle
    }

    /// Counts the throttled bytes of a response.
    pub(super) fn charge_throttle(&mut self, turn: &Turn<'_>, bytes: u64) {
        if let Some(rate) = Throttle::Leader.rate(turn) {
            self.throttle.charge(turn.now.mono, bytes, rate);
        }
    }

    /// Forgets what was sent at the previous rate.
    pub(super) fn reset_throttle(&mut self) {
        self.throttle = Account::default();
    }
}
