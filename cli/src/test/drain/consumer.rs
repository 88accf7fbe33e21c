//! Waits for a program that reads the input.

use std::time::Duration;

use highwater_io_real::clock;
use highwater_testkit::Warning;

use super::{Idle, SETTLED, TICK};
use crate::test::Run;
use crate::test::check::{self, Failed};
use crate::test::feed::Fed;
use crate::test::judge::{Finding, Problem, Stop};

/// A running consumer sends a fetch or a heartbeat within this time. Time without one is not idle time, because the program may be
/// frozen or starved of CPU time.
const SIGN_OF_LIFE: Duration = Duration::from_secs(4);

/// The time between two runs of a check that fails.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// A program that keeps making progress gets this many times `--timeout`.
const MAX_TIMEOUTS: u32 = 10;

/// What has been seen since the drain began.
#[derive(Default)]
struct Evidence {
    /// Watches the lag, and the numbers of outputs and of missing ones.
    results: Idle<(Option<usize>, usize, usize)>,
    /// Watches the reads and commits of any topic, and the output of the check.
    work: Idle<(u64, u64)>,
    /// The last failure of the check, and its time.
    failed: Option<(Failed, Duration)>,
    /// True if the check prints the same for the same effects, so that another output shows progress.
    is_check_repeatable: bool,
    check_changes: u64,
    /// The backlog at the start before the last restart, or `None` if the program has not been restarted since it finished.
    earlier_backlog: Option<usize>,
    is_revived: bool,
}

impl Run<'_> {
    pub(super) async fn drain_consumer(&mut self) -> Result<(), Stop> {
        let (began, mut shown, mut seen) = (clock::mono(), clock::mono(), Evidence::default());
        let mut pushed_ends = None;
        loop {
            self.supervisor.sleep(TICK).await?;
            self.report_commit_interval();
            let Some(ends) = pushed_ends.clone().or_else(|| self.feed.ends()) else {
                continue;
            };
            // The offsets first, so that the output of every committed record has been read.
            let lag = self.groups.lag(&ends).await?;
            let lag = (!self.judge.output.read().await?).then_some(lag);
            let (missing, has_commits, is_alive) = (
                self.judge.compare()?,
                self.groups.has_commits(),
                self.is_alive(),
            );
            seen.results.tick(
                (lag, self.judge.output.ids.len(), self.judge.missing_count()),
                is_alive,
            );
            seen.work.tick(
                (
                    self.gateway.state().application.consumption(),
                    seen.check_changes,
                ),
                is_alive,
            );
            let is_committed = lag == Some(0) && !self.has_other_work();
            let idle = seen.results.time.min(seen.work.time);
            let is_quiet = idle >= self.quiet_time();
            let is_holding =
                lag > Some(0) && !self.has_other_work() && self.is_holding(&ends, idle);
            let has_check = self.options.check.is_some();
            if is_holding
                && pushed_ends.is_none()
                && self.judge.missing_count() > 0
                && !self.feed.is_exhausted()
            {
                self.push_out(&ends).await?;
                pushed_ends = Some(ends);
                continue;
            }
            let is_second_look = is_quiet && seen.earlier_backlog.is_some();
            // A program that keeps its offsets elsewhere, or commits too few, is judged by its effects alone.
            let is_due = is_committed && has_commits && seen.results.time >= SETTLED
                || is_holding && has_check
                || is_quiet
                    && (is_committed || self.judge.proves_completion())
                    && (is_second_look || seen.is_revived);
            let changes = seen.check_changes;
            let finding = match missing {
                None if is_due => match self.check(&mut seen, is_second_look).await? {
                    None => {
                        self.is_holding_allowed |= is_holding && has_check;
                        if lag != Some(0) || pushed_ends.is_some() {
                            self.warn_of_lag();
                        }
                        return Ok(());
                    }
                    failed => failed,
                },
                missing => missing,
            };
            let skipped = self
                .skipped(finding.as_ref().filter(|_| lag.is_some()))
                .await?;
            let is_as_usual = is_holding
                && self.is_holding_allowed
                && finding
                    .as_ref()
                    .is_some_and(|finding| finding.kind == Problem::Check);
            let backlog = match &skipped {
                Some(fed) => self.groups.backlog_at_start(&fed.end()),
                None if is_as_usual => 0,
                None => self.groups.backlog_at_start(&ends),
            };
            let is_overdue = seen.earlier_backlog.is_none()
                && skipped
                    .as_ref()
                    .is_some_and(|fed| self.is_abandoned(&fed.id));
            let last_change = seen.results.since.max(seen.work.since) + self.long_commit_interval();
            let waiting = finding
                .as_ref()
                .filter(|_| lag == Some(0))
                .and_then(|finding| self.judge.waiting(finding));
            let is_committed =
                (is_committed || is_as_usual || skipped.is_some()) && waiting.is_none();
            let state = waiting.unwrap_or_else(|| {
                describe(lag, seen.earlier_backlog.map_or(0, |_| backlog), is_alive)
            });
            match finding {
                _ if seen.check_changes != changes => {}
                Some(finding) if is_committed && is_second_look && backlog == 0 => {
                    return Err(self.judge.conclude(finding));
                }
                // Each restart shows how far the program has come, so another is worthwhile as long as that changes.
                _ if is_committed
                    && (is_quiet || is_overdue)
                    && seen.earlier_backlog != Some(backlog) =>
                {
                    self.restart_consumer(&mut seen).await?;
                    seen.earlier_backlog = Some(if seen.earlier_backlog.is_some() {
                        backlog
                    } else {
                        usize::MAX
                    });
                }
                _ if !is_committed
                    && !seen.is_revived
                    && clock::mono() > last_change + self.revival_wait() =>
                {
                    self.restart_consumer(&mut seen).await?;
                    seen.is_revived = true;
                }
                // On a busy machine, the quiet time can take longer than the timeout.
                _ if (is_quiet || !is_committed || !is_alive)
                    && clock::mono()
                        > last_change + self.options.timeout.max(3 * self.quiet_time())
                    || clock::mono() > began + MAX_TIMEOUTS * self.options.timeout =>
                {
                    self.judge.require_reads()?;
                    let finding = finding
                        .map(|finding| format!("; so far, {}", finding.message))
                        .unwrap_or_default();
                    return Err(Stop::Unknown(format!(
                        "the program did not finish within --timeout: {state}{finding}"
                    )));
                }
                _ => self.show_wait(&mut shown, &state),
            }
        }
    }

    /// Returns how long a program may commit nothing before it is restarted. It must first have the time to count as holding offsets back.
    fn revival_wait(&self) -> Duration {
        (self.options.timeout / 3).max(2 * self.quiet_time())
    }

    /// Returns true if a consumer fetches, and every instance has recently sent a request.
    fn is_alive(&self) -> bool {
        let is_recent = |time: Duration| time + SIGN_OF_LIFE > self.gateway.now();
        let has_fetched = self
            .gateway
            .count_instances(|application, index| application.has_fetched(index))
            > 0;
        let consumers = Vec::from_iter(
            (0..self.options.instances()).filter(|index| self.supervisor.is_consumer(*index)),
        );
        let state = self.gateway.state();
        // A standby that waits for a lock, say, is not ready and need not send anything.
        let is_alive = |index: usize| {
            !state.application.is_ready(index)
                || state.endpoints[index].last_request.is_some_and(is_recent)
        };
        has_fetched && consumers.into_iter().all(is_alive)
    }

    /// Returns true if a later stage of the program holds records of another topic.
    fn has_other_work(&self) -> bool {
        let is_input = |topic: &&str| self.options.is_input(topic);
        !self
            .gateway
            .state()
            .application
            .uncommitted_topics()
            .iter()
            .all(is_input)
    }

    fn warn_of_lag(&mut self) {
        let message =
            "the program has received its input, but does not commit all of it".to_owned();
        self.report
            .warnings
            .push(Warning::new("uncommitted", message));
    }

    /// Returns the record of a finding if every group has gone past it. A share group may have acknowledged only later records.
    async fn skipped(&mut self, finding: Option<&Finding>) -> Result<Option<Fed>, Stop> {
        let fed = finding.and_then(|finding| self.judge.skipped(finding));
        let Some(fed) = fed.filter(|fed| !fed.topic().is_empty() && !self.has_other_work()) else {
            return Ok(None);
        };
        Ok((self.groups.lag(&fed.end()).await? == 0).then_some(fed))
    }

    /// Returns true if nothing has happened to a record for the quiet time.
    fn is_abandoned(&self, id: &[u8]) -> bool {
        let last = self
            .gateway
            .state()
            .history
            .of(id)
            .last()
            .map(|step| step.time);
        last.is_some_and(|time| time + self.quiet_time() < self.gateway.now())
    }

    async fn restart_consumer(&mut self, seen: &mut Evidence) -> Result<(), Stop> {
        self.note("restarting the program, to see whether it catches up");
        self.supervisor.stop_all().await?;
        if seen.failed.is_some() && !seen.is_check_repeatable {
            // Nothing changes the effects now. A check that needs the program has no verdict, and its output shows nothing.
            let outputs = [check::run(self).await, check::run(self).await]
                .map(|result| result.ok().flatten().map(|failed| failed.lines));
            seen.is_check_repeatable = outputs[0].is_some() && outputs[0] == outputs[1];
        }
        (seen.results, seen.work) = Default::default();
        self.supervisor.start_all()
    }

    /// Runs the user's check, if there is one. A recent failure stands, unless a verdict may follow from it.
    async fn check(
        &mut self,
        seen: &mut Evidence,
        is_decisive: bool,
    ) -> Result<Option<Finding>, Stop> {
        let interval = if is_decisive {
            TICK * 5
        } else {
            CHECK_INTERVAL
        };
        if seen
            .failed
            .as_ref()
            .is_none_or(|(_, time)| clock::mono() > *time + interval)
        {
            let failed = check::run(self).await?;
            let has_changed = failed
                .as_ref()
                .zip(seen.failed.as_ref())
                .is_some_and(|(now, (before, _))| now.lines != before.lines);
            seen.check_changes += u64::from(has_changed && seen.is_check_repeatable);
            seen.failed = failed.map(|failed| (failed, clock::mono()));
        }
        Ok(seen
            .failed
            .as_ref()
            .map(|(failed, _)| failed.finding.clone()))
    }
}

fn describe(lag: Option<usize>, backlog: usize, is_alive: bool) -> String {
    match lag {
        _ if !is_alive => "it sends no fetches or heartbeats".to_owned(),
        None => "it has an open transaction".to_owned(),
        Some(0) if backlog > 0 => {
            format!(
                "it read {backlog} records again after its last start, and may still be processing them"
            )
        }
        Some(0) => "it has committed its input, but is not idle".to_owned(),
        Some(lag) => format!("it has not committed the last {lag} offsets of its input"),
    }
}
