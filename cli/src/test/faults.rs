//! The second phase of a test: faults, one at a time, until the schedule's essential ones are done and the time is over.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_io_real::clock;
use highwater_sandbox::{Fault, FaultKind as BrokerFault};
use highwater_testkit::timeline::Kind;
use highwater_testkit::{Action, Episode, PointKind, Schedule, Side, Target, Timing, Warning};

use super::gateway::Lane;
use super::judge::Stop;
use super::options::FaultKind;
use super::plan::{self, Planned};
use super::{NODES, Run};

const TICK: Duration = Duration::from_millis(2);

/// How long a fault waits for its request. It is longer than the default `auto.commit.interval.ms`.
pub(super) const REQUEST_WAIT: Duration = Duration::from_secs(7);

/// For this long after the start, or for `--duration`, a fault also waits out a longer commit interval.
const LONG_WAITS: Duration = Duration::from_secs(180);

/// A request that has not come after this time is taken for one that an instance sends only when it starts or stops.
const RARE_REQUEST: Duration = Duration::from_millis(500);

/// The delays in even and odd rounds of the schedule. The first outlasts the timeouts that applications typically set, and the second
/// the clients' default `request.timeout.ms`.
const DELAYS: [Duration; 2] = [Duration::from_secs(6), Duration::from_secs(35)];

/// A classic group's member learns of a rebalance at its next heartbeat, which by default takes up to 3 s.
const TAKEOVER: Duration = Duration::from_secs(7);
pub(super) const RECOVERY: Duration = Duration::from_secs(15);

/// A fault of the brokers follows this many aimed faults.
const BROKER_INTERVAL: usize = 12;

/// How often the faults stop, so that the user's check can run.
const CHECK_INTERVAL: Duration = Duration::from_secs(20);

/// A program whose parallel workers follow its commits can look as if it had lost records. After this many false alarms, only the end counts.
const MAX_FALSE_ALARMS: usize = 3;

/// The position in the schedule.
#[derive(Default)]
struct Progress {
    round: u64,
    tried: BTreeSet<Planned>,
    since_broker_fault: usize,
    broker_faults: usize,
    false_alarms: usize,
    last_drain: Duration,
    /// The most input records that the program has processed, and when it reached that number.
    processed: usize,
    last_progress: Duration,
    is_revived: bool,
}

impl Run<'_> {
    pub(super) async fn inject_faults(&mut self) -> Result<(), Stop> {
        let kinds = [
            BrokerFault::Kill,
            BrokerFault::Partition,
            BrokerFault::MoveLeader,
            BrokerFault::MoveCoordinator,
        ];
        let broker_steps = highwater_sandbox::Schedule::new(self.seed)
            .faults(&kinds)
            .steps(NODES);
        let mut broker_steps = broker_steps
            .map_err(|error| Stop::Unknown(error.to_string()))?
            .peekable();
        let began = clock::mono();
        let mut progress = Progress {
            last_drain: began,
            ..Progress::default()
        };
        while !self.is_out_of_work() {
            self.report_commit_interval();
            let has_time = clock::mono() < began + self.options.duration;
            let untried = self.untried(&progress);
            let essential = untried
                .iter()
                .filter(|planned| planned.aim.is_essential() && progress.round == 0)
                .count();
            let is_broker_due = progress.since_broker_fault >= BROKER_INTERVAL
                || essential == 0 && (progress.broker_faults == 0 || untried.is_empty());
            if self.options.has_fault(FaultKind::Broker)
                && is_broker_due
                && (has_time || essential > 0 || progress.broker_faults == 0)
            {
                let fault = broker_steps.next();
                let repair = broker_steps
                    .next_if(|step| matches!(step.fault, Fault::Restart(_) | Fault::Heal));
                self.fail_brokers(fault.into_iter().chain(repair)).await?;
                (progress.since_broker_fault, progress.broker_faults) =
                    (0, progress.broker_faults + 1);
            } else if essential == 0 && !has_time {
                break;
            } else if let Some(planned) = untried.first() {
                self.try_fault(
                    planned,
                    progress.round,
                    (began + self.options.duration).saturating_sub(clock::mono()),
                    essential,
                )
                .await?;
                if planned.aim.action == Action::Outage {
                    // The program was right to wait.
                    progress.last_progress = clock::mono();
                }
                progress.tried.insert(planned.clone());
                progress.since_broker_fault += 1;
            } else {
                self.supervisor.sleep(Duration::from_millis(200)).await?;
            }
            if untried.is_empty() && !progress.tried.is_empty() {
                (progress.round, progress.tried) = (progress.round + 1, BTreeSet::new());
            }
            self.judge_so_far(&mut progress).await?;
            self.watch(&mut progress).await?;
        }
        if progress.round == 0 {
            self.report.untried = self.untried(&progress);
        }
        self.feed.flush();
        self.await_acceptance().await
    }

    /// Fails if the program accepts no request after the last fault. It would then pass, because it owes nothing.
    async fn await_acceptance(&mut self) -> Result<(), Stop> {
        let (before, deadline) = (
            self.load.accepted.get(),
            clock::mono() + self.options.timeout,
        );
        while self.options.load.is_some()
            && !self.load.is_finished.get()
            && self.load.accepted.get() == before
        {
            if clock::mono() > deadline {
                return Err(Stop::Unknown(
                    "after the last fault, the program accepted no request within --timeout"
                        .to_owned(),
                ));
            }
            self.supervisor.sleep(Duration::from_millis(20)).await?;
        }
        Ok(())
    }

    fn is_out_of_work(&self) -> bool {
        self.supervisor.is_finished()
            || self.feed.is_exhausted()
            || self.options.reads.is_empty() && self.load.is_finished.get()
    }

    fn untried(&self, progress: &Progress) -> Vec<Planned> {
        let mut faults = plan::round(
            self.options,
            &self.gateway.state(),
            self.seed.wrapping_add(progress.round),
        );
        faults.retain(|planned| !progress.tried.contains(planned));
        faults
    }

    /// Arms a fault, waits until it strikes, and runs its episode.
    async fn try_fault(
        &mut self,
        planned: &Planned,
        round: u64,
        time_left: Duration,
        essential: usize,
    ) -> Result<(), Stop> {
        let (aim, instances) = (
            &planned.aim,
            &self.options.programs[planned.program].indexes,
        );
        let random = Schedule::new(self.seed.wrapping_add(round)).number(aim);
        let is_signal = matches!(aim.action, Action::Kill | Action::Pause | Action::Terminate);
        let recovery = if self.options.is_source() && is_signal {
            Duration::ZERO
        } else {
            RECOVERY + 3 * self.startup
        };
        let delay = Some(DELAYS[round as usize % 2])
            .filter(|delay| *delay < time_left)
            .unwrap_or(DELAYS[0]);
        let mut timing = Timing::new(delay, TAKEOVER + self.startup, recovery);
        timing.min_records = if self.feed.can_burst() && self.options.programs.len() == 1 {
            2
        } else {
            1
        };
        let ticket = self.gateway.state().application.arm_at(
            aim.clone(),
            Target::new(instances.clone(), planned.topic.clone()),
            timing,
            random,
        );
        self.feed.burst();
        self.feed.set_pressure(
            (aim.point.kind, aim.side, aim.action)
                == (PointKind::Commit, Side::After, Action::Kill)
                || aim.action == Action::KillAtEarlyCommit,
        );
        let is_patient =
            aim.is_essential() && self.gateway.now() < LONG_WAITS.max(self.options.duration);
        let request_wait = if is_patient {
            self.commit_wait()
        } else {
            REQUEST_WAIT
        };
        let (began, mut is_provoked, mut bursts) = (clock::mono(), false, 1);
        while !self.gateway.state().application.has_struck(ticket) && !self.supervisor.is_finished()
        {
            let waited = clock::mono() - began;
            // A rebalance can split the first burst into single records.
            if aim.point.kind == PointKind::Read
                && timing.min_records > 1
                && waited > RARE_REQUEST * bursts
            {
                bursts += 1;
                self.feed.burst();
            }
            if self.startup.is_zero() && waited > self.options.timeout {
                return Err(self.never_started("produce"));
            }
            if !self.startup.is_zero() && waited > request_wait + 2 * self.startup {
                break;
            }
            if aim.point.kind == PointKind::OtherRequest
                && waited > RARE_REQUEST
                && !self.options.skips(FaultKind::Sigterm)
                && self.options.programs[planned.program].allows(FaultKind::Sigterm)
                && !std::mem::replace(&mut is_provoked, true)
            {
                self.supervisor
                    .terminate(instances.start + random as usize % instances.len(), false);
            }
            self.supervisor.sleep(TICK).await?;
            if self.startup.is_zero()
                && self
                    .gateway
                    .count_instances(|application, index| application.is_ready(index))
                    > 0
            {
                self.startup = clock::mono() - began;
            }
        }
        self.feed.set_pressure(false);
        let Some(episode) = self.gateway.state().application.disarm(ticket) else {
            self.report.unreached.push(planned.clone());
            return Ok(());
        };
        if aim.action == Action::StallOneWrite {
            // The other workers need later records of the same partition.
            self.feed.burst();
        }
        let words = planned.describe(&self.options.instance_name(episode.instance()));
        self.record_fault(
            Lane::Instance(episode.instance()),
            FaultKind::of(aim.action),
            &words,
            essential,
        );
        self.run_episode(episode).await
    }

    async fn run_episode(&mut self, mut episode: Episode) -> Result<(), Stop> {
        let index = episode.instance();
        loop {
            let has_ended = self.options.is_source() && !self.supervisor.is_running(index);
            let operation = match episode.is_recovering() && (has_ended || self.is_out_of_work()) {
                true => None,
                false => episode.next(&mut self.gateway.state().application, self.gateway.now()),
            };
            match operation {
                Some(operation) => self.supervisor.carry_out(index, operation).await?,
                None => break,
            }
        }
        episode.end(&mut self.gateway.state().application);
        Ok(())
    }

    /// Restarts a program that has stopped processing its input, as an operator would, and gives up if that does not help.
    async fn watch(&mut self, progress: &mut Progress) -> Result<(), Stop> {
        let processed = if self.options.reads.is_empty() {
            self.load.accepted.get()
        } else {
            self.gateway.processed(self.options)
        };
        // A program that neither commits nor writes shows no progress at all.
        if processed == 0 || processed > progress.processed {
            (
                progress.processed,
                progress.last_progress,
                progress.is_revived,
            ) = (processed, clock::mono(), false);
            return Ok(());
        }
        let stalled = (clock::mono() - progress.last_progress)
            .saturating_sub(3 * self.startup + self.long_commit_interval());
        if stalled > self.options.timeout && progress.is_revived {
            return Err(Stop::Unknown(format!(
                "the program made no progress for {:?}, even after a restart",
                self.options.timeout
            )));
        }
        if stalled > self.options.timeout / 2 && !std::mem::replace(&mut progress.is_revived, true)
        {
            self.note("the program makes no progress: restarting it");
            self.report.warnings.push(Warning::new(
                "stalled",
                "the program made no progress, and was restarted".to_owned(),
            ));
            self.supervisor.stop_all().await?;
            self.supervisor.start_all()?;
        }
        Ok(())
    }

    pub(super) async fn await_progress(&mut self, limit: Duration) -> Result<(), Stop> {
        let progress = || self.gateway.state().application.progress();
        let (before, deadline) = (progress(), clock::mono() + limit);
        while progress() == before && clock::mono() < deadline && !self.is_out_of_work() {
            self.supervisor.sleep(Duration::from_millis(20)).await?;
        }
        Ok(())
    }

    pub(super) fn record_fault(
        &mut self,
        lane: Lane,
        kind: FaultKind,
        words: &str,
        essential: usize,
    ) {
        let now = self.gateway.now();
        self.note(&if essential > 1 {
            format!("{words} (at least {} more)", essential - 1)
        } else {
            words.to_owned()
        });
        self.gateway
            .note(lane, Kind::Warning, format!("fault: {words}"));
        self.gateway
            .state()
            .timeline
            .add_fault(now, words.to_owned());
        self.report.faults.push((now, kind, words.to_owned()));
    }

    /// Ends the test early if the output already shows a violation.
    async fn judge_so_far(&mut self, progress: &mut Progress) -> Result<(), Stop> {
        self.groups.configure_share_groups().await?;
        self.judge.output.read().await?;
        if self.options.is_source() {
            return self.judge.compare().map(drop);
        }
        let mut is_suspect =
            progress.false_alarms < MAX_FALSE_ALARMS && self.judge.has_skipped_record()?;
        if is_suspect {
            // The marker of a transaction arrives a moment after its commit.
            self.supervisor.sleep(Duration::from_millis(300)).await?;
            self.judge.output.read().await?;
            is_suspect = self.judge.has_skipped_record()?;
        }
        self.judge.compare()?;
        if is_suspect
            || self.options.check.is_some() && clock::mono() > progress.last_drain + CHECK_INTERVAL
        {
            self.note(if is_suspect {
                "a committed record has no output: waiting for it"
            } else {
                "waiting for the program, to run the check"
            });
            self.drain().await?;
            (progress.false_alarms, progress.last_drain) = (
                progress.false_alarms + usize::from(is_suspect),
                clock::mono(),
            );
            progress.last_progress = clock::mono();
            self.set_flowing(true);
        }
        Ok(())
    }
}
