//! Divides the main thread's time between the cluster and its clients, so that overload slows only the clients.
//!
//! A turn takes events from the inbox, fires the timers, and then serves the [backlog](super::backlog). A client's request is handled in the
//! first step only if no other waits, and the clients' time of this turn is not used up. So an event of a node or of the disk waits for
//! about one request, however many are queued.

use std::time::Duration;

use highwater_core::{Effect, Event as CoreEvent, Lost};

use super::sharing::Shareable;
use super::{Event, Shard};
use crate::io::{buggify, clock, task};

/// The time after which a turn begins no further request of a client.
pub(super) const CLIENT_TIME: Duration = Duration::from_millis(5);

/// What a request costs when a simulation makes the main thread slow.
const SLOW_REQUEST: Duration = Duration::from_millis(20);

/// What the present turn has used.
#[derive(Debug, Default)]
pub(super) struct TurnBudget {
    /// The requests that it has added to the backlog.
    pub(super) queued: usize,
    /// Its last request, if others can share the response.
    pub(super) shareable: Option<Shareable>,
    /// When its first client request began.
    start: Option<Duration>,
    is_exhausted: bool,
    is_slow: bool,
}

impl TurnBudget {
    pub(super) fn has_client_time(&mut self, now: Duration) -> bool {
        self.is_exhausted |= now >= *self.start.get_or_insert(now) + CLIENT_TIME;
        !self.is_exhausted
    }

    /// A response that may be large is the turn's last, because its size must be known before another one is built.
    pub(super) fn on_client_request(&mut self, may_be_large: bool) {
        self.is_slow |= buggify("slow-main-thread");
        self.is_exhausted |= may_be_large || self.is_slow;
    }
}

impl Shard {
    /// # Errors
    /// Why the node cannot go on.
    pub(super) async fn take_turn(&mut self, first: Option<Event>) -> Result<(), String> {
        self.budget = TurnBudget::default();
        self.take_events(first)?;
        if self.events_before_timers == 0 {
            self.handle(CoreEvent::TimersDue);
        }
        self.serve_backlog();
        if self.budget.is_slow {
            clock::sleep(SLOW_REQUEST).await;
        }
        self.carry_out().await?;
        self.storage.flush(self.stopping);
        self.backlog.charge(clock::mono);
        if !self.backlog.is_empty() {
            // The connections of other nodes may share this thread.
            task::yield_now().await;
        }
        Ok(())
    }

    fn take_events(&mut self, mut first: Option<Event>) -> Result<(), String> {
        let arrived = self.inbox.len() + usize::from(first.is_some());
        if self.events_before_timers == 0 {
            self.events_before_timers = arrived;
        }
        for taken in 1..=arrived.max(self.turn_inputs) {
            let Some(event) = first.take().or_else(|| self.inbox.try_recv().ok()) else {
                self.events_before_timers = 0;
                break;
            };
            self.events_before_timers = self.events_before_timers.saturating_sub(1);
            self.take(event)?;
            if taken - self.budget.queued > self.turn_inputs {
                break;
            }
        }
        Ok(())
    }

    fn serve_backlog(&mut self) {
        for _ in 0..=self.turn_inputs {
            if self.backlog.is_empty() {
                return;
            }
            let now = clock::mono();
            if !self.budget.has_client_time(now) {
                return;
            }
            let Some((queued, is_last)) = self.backlog.pop(now, || self.unsent.has_room()) else {
                return;
            };
            self.budget.on_client_request(queued.asked.may_tell_all());
            let shareable = Shareable::of(&queued);
            self.storage.hold_until_written(queued.holds.unwritten);
            self.ask(queued.id, queued.asked, queued.request);
            // A broker that may have been deposed also closes the connection, which each client needs.
            self.budget.shareable =
                shareable.filter(|_| matches!(self.outbox.last(), Some(Effect::Reply(..))));
            if is_last {
                self.handle(CoreEvent::Lost(Lost::Connection(queued.id.conn)));
            }
        }
    }
}
