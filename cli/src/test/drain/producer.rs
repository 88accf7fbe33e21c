//! Waits for a program that only produces, by itself or for the requests of `--load`.
//!
//! It has finished when it has exited successfully, or has stopped writing. One that never stops is judged by the records that it had
//! sent when the faults ended.

use std::time::Duration;

use highwater_io_real::clock;

use super::{Idle, SETTLED, TICK};
use crate::test::judge::{Finding, Stop};
use crate::test::{Run, check};

impl Run<'_> {
    pub(super) async fn drain_producer(&mut self) -> Result<(), Stop> {
        self.judge.close_expectations();
        let (mut began, mut shown, mut is_restarted) = (clock::mono(), clock::mono(), false);
        let (mut idle, mut owed, mut outputs_before) = (Idle::default(), Idle::default(), 0);
        loop {
            self.supervisor.sleep(TICK).await?;
            let has_exited = self.supervisor.is_finished();
            let has_open_transaction = self.judge.output.read().await?;
            let missing = self.judge.compare()?;
            let is_alive = self.gateway.has_requests()
                && (0..self.options.instances()).any(|index| self.supervisor.is_running(index));
            idle.tick(self.gateway.state().application.progress(), is_alive);
            owed.tick(self.judge.missing_count(), is_alive);
            if owed.time.is_zero() {
                outputs_before = self.judge.outputs_of_debtors();
            }
            // A producer may connect only when it has something to send, so a start has no certain end.
            let quiet_time = self.quiet_time()
                + if is_restarted {
                    2 * self.startup
                } else {
                    Duration::ZERO
                };
            let is_finished = !has_open_transaction && (has_exited || idle.time >= quiet_time);
            let is_settled = self.options.input.is_none() && owed.time >= quiet_time;
            // All that the load has sent may be there long before the quiet time is over.
            let is_complete = self.options.load.is_some()
                && !has_open_transaction
                && (SETTLED..2 * SETTLED).contains(&idle.time);
            let finding = match missing {
                None if is_complete && self.run_check().await?.is_none() => return Ok(()),
                None if is_finished => match self.run_check().await? {
                    None => return Ok(()),
                    failed => failed,
                },
                None if is_settled && self.options.check.is_none() => return Ok(()),
                // An outbox is sent in order, so an instance that writes new records without an earlier one has dropped it.
                missing => missing.filter(|_| {
                    is_finished
                        || is_settled
                            && self.options.is_source()
                            && !has_open_transaction
                            && self.judge.outputs_of_debtors() > outputs_before
                }),
            };
            // On a busy machine, the quiet time can take longer than the timeout.
            let is_settling = is_alive
                && idle.since < began + self.options.timeout
                && (SETTLED..quiet_time).contains(&idle.time);
            let waiting = finding
                .as_ref()
                .and_then(|finding| self.judge.waiting(finding));
            match finding.filter(|_| waiting.is_none()) {
                Some(finding) if is_restarted || has_exited => {
                    return Err(self.judge.conclude(finding));
                }
                Some(_) => {
                    self.note("restarting the program, to see whether it catches up");
                    self.supervisor.stop_all().await?;
                    self.supervisor.start_all()?;
                    (idle, owed, began, is_restarted) =
                        (Idle::default(), Idle::default(), clock::mono(), true);
                }
                None if clock::mono() > began + self.options.timeout.max(3 * quiet_time)
                    && !is_settling =>
                {
                    return self.stop_producer().await;
                }
                None => self.show_wait(
                    &mut shown,
                    waiting
                        .as_deref()
                        .unwrap_or("the program has neither exited nor stopped writing"),
                ),
            }
        }
    }

    /// Judges a producer that does not finish. It may only be slow, so a failure is no violation.
    async fn stop_producer(&mut self) -> Result<(), Stop> {
        if !self.gateway.has_requests() {
            return Err(self.never_started("produce"));
        }
        self.supervisor.stop_all().await?;
        self.judge.output.read().await?;
        let finding = match self.judge.compare()? {
            None => self.run_check().await?,
            missing => missing,
        };
        finding.map_or(Ok(()), |finding| {
            Err(Stop::Unknown(format!(
                "the program did not finish within --timeout; so far, {}",
                self.judge.waiting(&finding).unwrap_or(finding.message)
            )))
        })
    }

    async fn run_check(&mut self) -> Result<Option<Finding>, Stop> {
        Ok(check::run(self).await?.map(|failed| failed.finding))
    }
}
