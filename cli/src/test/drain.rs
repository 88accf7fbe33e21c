//! The second phase of a test: waits without faults until the program has finished, and judges it.
//!
//! A duplicate is a violation as soon as it exists. A missing record may only be late, so it needs more evidence:
//!
//! 1. The program has committed the whole input, and has no open transaction.
//! 2. It has been idle for the quiet time, while it was demonstrably running.
//! 3. It has been stopped with SIGTERM and started again, and has then been idle for the quiet time again.

use std::time::Duration;

use highwater_io_real::clock;
use highwater_testkit::Warning;

use super::judge::{Finding, Stop};
use super::{Run, check};

const TICK: Duration = Duration::from_millis(100);

/// How long a finished program must be idle before it passes.
const SETTLED: Duration = Duration::from_millis(500);

/// A running consumer sends a fetch or a heartbeat within this time. Time without one is not idle time, because the program may be
/// frozen or starved of CPU time.
const SIGN_OF_LIFE: Duration = Duration::from_secs(4);

/// A check that has failed runs again after this many ticks.
const CHECK_TICKS: u32 = 20;

/// A program that keeps making progress gets this many times `--timeout`.
const MAX_TIMEOUTS: u32 = 10;

/// Measures for how long a value has not changed.
#[derive(Default)]
struct Idle {
    value: Option<usize>,
    /// The ticks in which the program was running. A tick counts once however long a busy machine takes for it.
    time: Duration,
    since: Duration,
}

impl Idle {
    fn tick(&mut self, value: usize, is_alive: bool) {
        if self.value != Some(value) {
            *self = Self {
                value: Some(value),
                time: Duration::ZERO,
                since: clock::mono(),
            };
        } else if is_alive {
            self.time += TICK;
        }
    }
}

impl Run<'_> {
    pub(super) async fn drain(&mut self) -> Result<(), Stop> {
        self.feed.set_flowing(false);
        match self.options.reads {
            Some(_) => self.drain_consumer().await,
            None => self.drain_producer().await,
        }
    }

    fn quiet_time(&self) -> Duration {
        self.options.quiet_time.max(2 * self.startup)
    }

    async fn restart(&mut self) -> Result<(), Stop> {
        self.note("restarting the program, to see whether it catches up");
        self.supervisor.stop_all().await?;
        self.supervisor.start_all()
    }

    /// Returns true if a consumer fetches, and every instance has recently sent a request.
    fn is_alive(&self) -> bool {
        let is_recent = |time: Duration| time + SIGN_OF_LIFE > self.gateway.now();
        let has_fetched = self
            .gateway
            .count_instances(|application, index| application.has_fetched(index))
            > 0;
        let state = self.gateway.state();
        // A standby that waits for a lock, say, is not ready and need not send anything.
        let is_alive = |index: usize| {
            !state.application.is_ready(index)
                || state.endpoints[index].last_request.is_some_and(is_recent)
        };
        has_fetched && (0..state.endpoints.len()).all(is_alive)
    }

    async fn drain_consumer(&mut self) -> Result<(), Stop> {
        let (began, timeout) = (clock::mono(), self.options.timeout);
        let (mut idle, mut is_restarted, mut checked) =
            (Idle::default(), false, Checked::default());
        loop {
            self.supervisor.sleep(TICK).await?;
            // The offsets first, so that the output of every committed record has been read.
            let lag = self.judge.lag().await?;
            self.judge.read_output().await?;
            let (missing, has_commits) = (self.judge.compare()?, self.judge.has_commits());
            idle.tick(
                self.judge
                    .distinct_outputs()
                    .wrapping_sub(lag.unwrap_or(0) << 24),
                self.is_alive(),
            );
            let (is_quiet, is_finished) = (idle.time >= self.quiet_time(), lag == Some(0));
            // A program that keeps its offsets elsewhere, or commits too few, is judged by its effects alone.
            let is_evident = !has_commits || self.judge.proves_completion();
            let is_due =
                is_finished && idle.time >= SETTLED || is_restarted && is_quiet && is_evident;
            let finding = match missing {
                None if is_due => self.check(&mut checked, is_quiet).await?,
                missing => missing,
            };
            match finding {
                None if is_due => {
                    if !is_finished && has_commits {
                        let message =
                            "the program has processed its input, but does not commit all of it"
                                .to_owned();
                        self.report
                            .warnings
                            .push(Warning::new("uncommitted", message));
                    }
                    return Ok(());
                }
                Some(finding) if is_finished && is_quiet && is_restarted => {
                    return Err(self.judge.conclude(finding));
                }
                _ if !is_restarted
                    && (is_quiet && (is_finished || !has_commits)
                        || clock::mono() > idle.since + timeout / 3) =>
                {
                    self.restart().await?;
                    (idle, is_restarted) = (Idle::default(), true);
                }
                _ if clock::mono() > idle.since + timeout.max(3 * self.quiet_time())
                    || clock::mono() > began + MAX_TIMEOUTS * timeout =>
                {
                    let state = match lag {
                        Some(0) => "it has stopped sending requests".to_owned(),
                        Some(lag) => {
                            format!("it has not committed the last {lag} offsets of its input")
                        }
                        None => "it has an open transaction".to_owned(),
                    };
                    let finding = finding
                        .map(|finding| format!("; so far, {}", finding.message))
                        .unwrap_or_default();
                    return Err(Stop::Unknown(format!(
                        "the program did not finish: {state}{finding}"
                    )));
                }
                _ => {}
            }
        }
    }

    /// A program that only produces has finished when it has exited successfully, or has stopped writing. One that never stops is
    /// judged by the records that it had sent when the faults ended.
    async fn drain_producer(&mut self) -> Result<(), Stop> {
        self.judge.close_expectations();
        let (began, timeout) = (clock::mono(), self.options.timeout);
        let (mut idle, mut owed, mut is_restarted, mut checked) =
            (Idle::default(), Idle::default(), false, Checked::default());
        loop {
            self.supervisor.sleep(TICK).await?;
            let has_exited = self.supervisor.is_finished();
            let has_open_transaction = self.judge.lag().await?.is_none();
            self.judge.read_output().await?;
            let missing = self.judge.compare()?;
            // A producer may connect only when it has something to send, so a start has no certain end.
            let is_alive = self.gateway.has_requests()
                && (0..self.options.instances()).any(|index| self.supervisor.is_running(index));
            idle.tick(
                self.gateway.state().application.progress() as usize,
                is_alive,
            );
            owed.tick(self.judge.missing_count(), is_alive);
            let quiet_time = self.quiet_time()
                + if is_restarted {
                    2 * self.startup
                } else {
                    Duration::ZERO
                };
            let is_finished = !has_open_transaction && (has_exited || idle.time >= quiet_time);
            // An outbox is sent in order, so a program that goes on without an earlier record has dropped it.
            let has_moved_on = self.options.input.is_none() && owed.time >= quiet_time;
            let finding = match missing {
                None if is_finished => match self.check(&mut checked, true).await? {
                    None => return Ok(()),
                    failed => failed,
                },
                None if has_moved_on && self.options.check.is_none() => return Ok(()),
                missing => missing.filter(|_| is_finished || has_moved_on && !has_open_transaction),
            };
            match finding {
                Some(finding) if is_restarted || has_exited => {
                    return Err(self.judge.conclude(finding));
                }
                Some(_) => {
                    self.restart().await?;
                    (idle, owed, is_restarted) = (Idle::default(), Idle::default(), true);
                }
                None if clock::mono() > began + timeout.max(3 * quiet_time) => {
                    return self.stop_producer().await;
                }
                None => {}
            }
        }
    }

    /// Judges a producer that does not finish. It may only be slow, so a failure is no violation.
    async fn stop_producer(&mut self) -> Result<(), Stop> {
        if !self.gateway.has_requests() {
            return Err(self.never_started("produce"));
        }
        self.supervisor.stop_all().await?;
        self.judge.read_output().await?;
        let finding = match self.judge.compare()? {
            None => self.check(&mut Checked::default(), true).await?,
            missing => missing,
        };
        finding.map_or(Ok(()), |finding| {
            Err(Stop::Unknown(format!(
                "the program did not finish within --timeout; so far, {}",
                finding.message
            )))
        })
    }

    /// Runs the user's check, if there is one. A recent failure stands unless `is_decisive`.
    async fn check(
        &mut self,
        checked: &mut Checked,
        is_decisive: bool,
    ) -> Result<Option<Finding>, Stop> {
        if checked.failure.is_none() || is_decisive || checked.age >= CHECK_TICKS {
            *checked = Checked {
                failure: check::run(self).await?,
                age: 0,
            };
        }
        checked.age += 1;
        Ok(checked.failure.clone())
    }
}

/// The last result of the user's check, and its age in ticks.
#[derive(Default)]
struct Checked {
    failure: Option<Finding>,
    age: u32,
}
