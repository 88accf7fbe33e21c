//! Keeps the last faults in effect, and checks that they block only what needs the affected nodes and links.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `progress` | The work of a partition, a group, a queue or a transaction advances within [`Nemesis::time_to_progress`] of having what it needs. |
//!
//! Meanwhile no node restarts, no fault begins or ends, and no member leaves its group. So nothing repairs a blockage by accident.

mod needs;

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::invariant::progress::Work;
use highwater_io_sim::clock;

use super::Nemesis;
use super::trial::{CLIENT, ELECTION};
use crate::events::{self, Kind};
use crate::library::cluster::retransmitted_by;
use crate::library::timeline;

/// The time between two looks at the nodes.
const PERIOD: Duration = Duration::from_millis(500);

/// Work that appears within this time is followed. The time starts again for as long as the cluster fails over.
const WATCH: Duration = Duration::from_secs(2);

/// The longest hold. Work with a longer timeout is not followed.
const MAX_HOLD: Duration = Duration::from_secs(40);

/// For each piece of work: how long it has had what it needs.
#[derive(Default)]
struct Waits(BTreeMap<String, Duration>);

impl Waits {
    /// Takes the work that has what it needs, `elapsed` after the last call. Fails for work that has waited longer than `limit` beyond its
    /// own timeout.
    fn advance(
        &mut self,
        ready: Vec<Work>,
        (elapsed, limit): (Duration, Duration),
        admits_new: bool,
    ) -> Result<(), String> {
        let before = std::mem::take(&mut self.0);
        for work in ready.into_iter().filter(|it| limit + it.timeout < MAX_HOLD) {
            let waited = match before.get(&work.what) {
                Some(waited) => *waited + elapsed * u32::from(work.is_due),
                None if admits_new => Duration::ZERO,
                None => continue,
            };
            if waited > limit + work.timeout {
                return Err(format!(
                    "{}, although it has had what it needs for {waited:.1?}",
                    work.what
                ));
            }
            self.0.insert(work.what, waited);
        }
        Ok(())
    }
}

impl Nemesis<'_> {
    /// Returns the time to elect a controller, to fence a silent broker, and to retry a request.
    fn time_to_progress(&self) -> Duration {
        Duration::from_millis(self.plan.session_ms.into()) + ELECTION + CLIENT
    }

    /// Call it after [`Self::rest`], which leaves the faults of nodes, disks and links in effect.
    pub(crate) async fn hold(&self) {
        timeline::fault("the faults stay in effect".to_owned());
        clock::sleep_until(retransmitted_by()).await;
        let (began, mut waits) = (clock::mono(), Waits::default());
        let (mut last, mut admits_until) = (began, began + WATCH);
        while last < admits_until.min(began + MAX_HOLD) || !waits.0.is_empty() {
            let seen = self.survey(PERIOD).await;
            clock::sleep_until(last + PERIOD).await;
            let now = clock::mono();
            let (failover, ready) = (seen.failover(), seen.ready_work());
            if !failover.is_empty() {
                admits_until = now + WATCH;
            }
            if seen.has_faults() && !ready.is_empty() {
                events::cover(Kind::ProgressAmidFaults);
            }
            let times = (now - last, self.time_to_progress());
            if let Err(what) = waits.advance([failover, ready].concat(), times, now < admits_until)
            {
                return self.world.violate("progress", what);
            }
            if now > began + MAX_HOLD {
                return;
            }
            last = now;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unchanged_work_that_is_due_and_has_what_it_needs_fails() {
        let second = Duration::from_secs(1);
        let fails = |work: &dyn Fn(u32) -> Option<Work>| {
            let mut waits = Waits::default();
            (0..10).any(|at| {
                let ready = Vec::from_iter(work(at));
                waits.advance(ready, (second, 3 * second), true).is_err()
            })
        };
        let stuck = || Work::new("stays at 0".to_owned(), []);
        assert!(fails(&|_| Some(stuck())));
        assert!(!fails(&|at| Some(Work::new(format!("at {}", at / 3), []))));
        assert!(!fails(&|at| (at % 3 > 0).then(stuck)));
        let due = |is_due| Some(Work { is_due, ..stuck() });
        assert!(fails(&|at| due(at % 2 == 0)) && !fails(&|_| due(false)));
        let timeout = 6 * second;
        assert!(!fails(&|_| Some(Work { timeout, ..stuck() })));
    }
}
