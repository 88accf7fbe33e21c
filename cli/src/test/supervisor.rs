//! Starts, stops and restarts the instances, and carries out the operations of faults.

use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_client::Client;
use highwater_io_real::clock;
use highwater_sandbox::Sandbox;
use highwater_testkit::timeline::{Kind, Span};
use highwater_testkit::{Operation, PointKind};
use nix::sys::signal::Signal;

use super::Options;
use super::file::Program;
use super::gateway::{Gate, Gateway, Lane};
use super::groups::expire;
use super::judge::Stop;
use super::process::{ProcessGroup, lines_about, tail};
use crate::out::Failure;
use crate::sandbox::Variables;

const TICK: Duration = Duration::from_millis(10);

/// How long an instance that has exited stays down.
const RESTART_DELAY: Duration = Duration::from_millis(200);

/// The test ends if the program exits this often before its first request.
const MAX_FALSE_STARTS: usize = 3;

/// The time between SIGTERM and SIGKILL.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(10);

/// How long the brokers get to receive what a process had written before it ended.
const LAST_REQUESTS: Duration = Duration::from_millis(300);

/// A consumer without any connection for this long has closed its client. Kafka Streams does that after a fatal error, and its
/// process stays. A liveness probe would restart it.
const DISCONNECTED: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
struct Instance {
    process: Option<ProcessGroup>,
    started: Duration,
    /// When to start it again, or `None` if it stays down.
    restart_at: Option<Duration>,
    /// When it got SIGTERM, and whether it stays down afterwards.
    terminated: Option<(Duration, bool)>,
    is_paused: bool,
    /// True if a program that only produces has exited successfully.
    is_finished: bool,
}

pub(super) struct Supervisor<'a> {
    options: &'a Options,
    gateway: &'a Gateway,
    client: Client,
    instances: Vec<Instance>,
    /// The directory of `{dir}`.
    scratch: PathBuf,
    registry: String,
    out: PathBuf,
    false_starts: usize,
    /// The first instance that was restarted because it had stopped sending requests.
    pub(super) hung: Option<usize>,
}

impl<'a> Supervisor<'a> {
    pub(super) fn new(
        options: &'a Options,
        gateway: &'a Gateway,
        sandbox: &Sandbox,
        out: &Path,
        registry: &str,
        client: Client,
    ) -> Result<Self, Failure> {
        let instances = Vec::from_iter((0..options.instances()).map(|_| Instance::default()));
        let supervisor = Self {
            options,
            gateway,
            client,
            instances,
            scratch: sandbox.directory().join("program"),
            out: out.to_owned(),
            registry: registry.to_owned(),
            false_starts: 0,
            hung: None,
        };
        let failed = |path: &Path, error| {
            Failure::Said(format!("cannot create {}: {error}", path.display()))
        };
        std::fs::create_dir(&supervisor.scratch)
            .map_err(|error| failed(&supervisor.scratch, error))?;
        for log in supervisor.indexes().map(|index| supervisor.log(index)) {
            std::fs::write(&log, "").map_err(|error| failed(&log, error))?;
        }
        Ok(supervisor)
    }

    /// Returns the values that all of the user's commands get.
    pub(super) fn variables(&self, bootstrap: &str) -> Variables {
        Variables::new(bootstrap, &self.registry).with(
            "{dir}",
            "HIGHWATER_DIR",
            self.scratch.display(),
        )
    }

    /// Returns true if an instance is expected to send requests all the time. Beside a consumer, another program may only produce.
    pub(super) fn is_consumer(&self, index: usize) -> bool {
        let reads = || {
            self.gateway
                .state()
                .application
                .points(Some(index))
                .iter()
                .any(|point| point.kind == PointKind::Read)
        };
        !self.options.reads.is_empty() && (self.options.programs.len() == 1 || reads())
    }

    fn indexes(&self) -> std::ops::Range<usize> {
        0..self.instances.len()
    }

    fn log(&self, index: usize) -> PathBuf {
        self.out
            .join(self.options.instance_name(index).replace(' ', "-") + ".log")
    }

    /// Returns each instance's name and its last lines of output.
    pub(super) fn last_output(&self) -> Vec<(String, Vec<String>)> {
        self.indexes()
            .map(|index| (self.options.instance_name(index), tail(&self.log(index))))
            .collect()
    }

    /// Returns the instances' last lines of output that have one of these names, each after its instance's name.
    pub(super) fn lines_about(&self, names: &[Vec<u8>]) -> Vec<String> {
        let of = |index| {
            let lines = lines_about(&self.log(index), names).into_iter();
            lines.map(move |line| format!("{}: {line}", self.options.instance_name(index)))
        };
        self.indexes().flat_map(of).collect()
    }

    pub(super) fn is_running(&self, index: usize) -> bool {
        self.instances[index].process.is_some()
    }

    /// Returns true if every instance of a program that only produces has exited successfully.
    pub(super) fn is_finished(&self) -> bool {
        self.instances.iter().all(|instance| instance.is_finished)
    }

    pub(super) fn start_all(&mut self) -> Result<(), Stop> {
        self.indexes().try_for_each(|index| self.start(index))
    }

    /// Stops all instances but mocks with SIGTERM, and kills those that do not exit.
    pub(super) async fn stop_all(&mut self) -> Result<(), Stop> {
        // A mock may keep in memory what the check needs.
        let is_mock =
            |program: &Program| program.is_spared() && !self.gateway.has_connected(program);
        let indexes = Vec::from_iter(
            self.indexes()
                .filter(|index| !is_mock(self.options.program_of(*index))),
        );
        indexes
            .iter()
            .for_each(|index| self.terminate(*index, true));
        while indexes.iter().any(|index| self.is_running(*index)) {
            self.sleep(TICK).await?;
        }
        Ok(())
    }

    /// Sends SIGTERM, and SIGKILL after a grace period.
    pub(super) fn terminate(&mut self, index: usize, stays_down: bool) {
        let instance = &mut self.instances[index];
        instance.restart_at = instance.restart_at.filter(|_| !stays_down);
        if let Some(process) = &instance.process {
            process.signal(Signal::SIGTERM);
            instance.terminated = Some((self.gateway.now(), stays_down));
            self.gateway
                .note(Lane::Instance(index), Kind::Note, "SIGTERM".to_owned());
        }
    }

    /// Waits, and meanwhile restarts the instances that exit.
    pub(super) async fn sleep(&mut self, duration: Duration) -> Result<(), Stop> {
        let deadline = clock::mono() + duration;
        loop {
            for index in self.indexes() {
                self.supervise(index).await?;
            }
            if clock::mono() >= deadline {
                return Ok(());
            }
            clock::sleep_until(deadline.min(clock::mono() + TICK)).await;
        }
    }

    async fn supervise(&mut self, index: usize) -> Result<(), Stop> {
        if let Some(protocol) = self.gateway.state().endpoints[index].security {
            return Err(Stop::Unknown(format!(
                "{} tried to connect with {protocol}, but the test's brokers take only PLAINTEXT: turn {protocol} off for the test, in most clients with security.protocol=PLAINTEXT",
                self.options.instance_name(index)
            )));
        }
        let is_consumer = self.is_consumer(index);
        let (now, instance) = (self.gateway.now(), &mut self.instances[index]);
        let Some(process) = &mut instance.process else {
            return if instance.restart_at.is_some_and(|time| time <= now) {
                self.start(index)
            } else {
                Ok(())
            };
        };
        let (connections, last_request) = {
            let endpoint = &self.gateway.state().endpoints[index];
            (
                endpoint.connections,
                endpoint
                    .last_request
                    .filter(|time| *time > instance.started),
            )
        };
        let (is_ready, is_faulted) = {
            let application = &self.gateway.state().application;
            (application.is_ready(index), application.is_faulted(index))
        };
        let silence = last_request
            .filter(|_| is_ready && !instance.is_paused && is_consumer)
            .map(|time| now - time);
        let is_disconnected = connections == 0 && silence > Some(DISCONNECTED);
        let is_hung = !is_faulted && silence > Some(self.options.timeout / 3);
        let why = match (process.status(), instance.terminated) {
            (_, Some((since, _))) if now > since + SHUTDOWN_GRACE => {
                "did not exit after SIGTERM".to_owned()
            }
            // A wrapper such as `sh -c` exits at once, while the program still shuts down.
            (Some(_), Some(_)) if connections > 0 => return Ok(()),
            (Some(status), terminated) => {
                instance.is_finished =
                    status.success() && terminated.is_none() && self.options.is_source();
                format!("exited ({status})")
            }
            (None, None) if is_disconnected || is_hung => {
                if !is_disconnected {
                    self.hung.get_or_insert(index);
                }
                self.gateway.note(
                    Lane::Instance(index),
                    Kind::Warning,
                    "sends no requests".to_owned(),
                );
                self.terminate(index, false);
                return Ok(());
            }
            (None, _) => return Ok(()),
        };
        self.on_exit(index, &why).await
    }

    async fn on_exit(&mut self, index: usize, why: &str) -> Result<(), Stop> {
        let (instance, program) = (&self.instances[index], self.options.program_of(index));
        let is_voluntary = instance.terminated.is_none();
        let stays_down = instance.is_finished
            || instance
                .terminated
                .is_some_and(|(_, stays_down)| stays_down);
        self.kill(index, why).await;
        self.instances[index].restart_at =
            (!stays_down).then(|| self.gateway.now() + RESTART_DELAY);
        let is_false_start = is_voluntary && !self.gateway.has_connected(program);
        self.false_starts += usize::from(is_false_start);
        if is_false_start
            && (self.is_finished() || self.false_starts >= MAX_FALSE_STARTS * self.instances.len())
        {
            return Err(Stop::Unknown(format!(
                "{} {why} without connecting to a broker",
                program.title()
            )));
        }
        Ok(())
    }

    fn start(&mut self, index: usize) -> Result<(), Stop> {
        if self.is_running(index) || self.instances[index].is_finished {
            return Ok(());
        }
        let program = self.options.program_of(index);
        let mut variables = self
            .variables(&self.gateway.state().endpoints[index].bootstrap)
            .with(
                "{instance}",
                "HIGHWATER_INSTANCE",
                index - program.indexes.start + 1,
            );
        if let Some(input) = self
            .options
            .input
            .as_ref()
            .and_then(|path| std::path::absolute(path).ok())
        {
            variables = variables.with("{input}", "HIGHWATER_INPUT", input.display());
        }
        // An inline script in an older test may have its own meaning for it.
        if self.options.load.is_some() || self.options.config.is_some() {
            variables = variables.with(
                "{port}",
                "HIGHWATER_PORT",
                self.gateway.state().endpoints[index].port,
            );
        }
        let mut command = variables.command(&program.command);
        command.envs(
            program
                .env
                .iter()
                .map(|(name, value)| (name, variables.expand(value))),
        );
        if let Some(directory) = &program.directory {
            command.current_dir(directory);
        }
        let process = ProcessGroup::start(&mut command, &self.log(index));
        let process = process.map_err(|error| {
            Stop::Unknown(format!(
                "cannot run {}: {error}",
                command.get_program().display()
            ))
        })?;
        let (now, lane) = (self.gateway.now(), Lane::Instance(index));
        self.instances[index] = Instance {
            process: Some(process),
            started: now,
            ..Instance::default()
        };
        self.gateway.note(lane, Kind::Note, "starts".to_owned());
        let mut state = self.gateway.state();
        state.application.on_start(index);
        state.timeline.end(now, &Span::Down(lane));
        Ok(())
    }

    /// Kills what is left of an instance, and ends its sessions and its transactions.
    async fn kill(&mut self, index: usize, why: &str) {
        self.instances[index].restart_at = None;
        if self.instances[index].process.take().is_none() {
            return;
        }
        let (now, lane) = (self.gateway.now(), Lane::Instance(index));
        self.gateway.note(lane, Kind::Warning, why.to_owned());
        self.gateway.state().history.exits.push((now, index));
        self.gateway.state().timeline.end(now, &Span::Paused(lane));
        self.gateway
            .state()
            .timeline
            .begin(now, lane, Span::Down(lane), why);
        self.command(index, |gate| gate.resets += 1);
        while self.gateway.state().endpoints[index].connections > 0
            && self.gateway.now() < now + LAST_REQUESTS
        {
            clock::sleep(TICK).await;
        }
        self.command(index, |gate| gate.disconnects += 1);
        let operations = self.gateway.state().application.on_exit(index);
        for operation in operations {
            expire(&mut self.client, &operation).await;
        }
    }

    fn command(&self, index: usize, change: impl FnOnce(&mut Gate)) {
        self.gateway.state().endpoints[index]
            .gate
            .send_modify(change);
    }

    fn set_paused(&mut self, index: usize, is_paused: bool) {
        let (instance, lane) = (&mut self.instances[index], Lane::Instance(index));
        let Some(process) = &instance.process else {
            return;
        };
        process.signal(if is_paused {
            Signal::SIGSTOP
        } else {
            Signal::SIGCONT
        });
        instance.is_paused = is_paused;
        let mut state = self.gateway.state();
        if is_paused {
            state
                .timeline
                .begin(self.gateway.now(), lane, Span::Paused(lane), "paused");
        } else {
            state.timeline.end(self.gateway.now(), &Span::Paused(lane));
            // It needs time to connect again.
            state.endpoints[index].last_request = Some(self.gateway.now());
        }
    }

    pub(super) async fn carry_out(
        &mut self,
        index: usize,
        operation: Operation,
    ) -> Result<(), Stop> {
        match operation {
            Operation::Kill => self.kill(index, "killed").await,
            Operation::Terminate => self.terminate(index, true),
            Operation::Start => self.start(index)?,
            Operation::Pause => self.set_paused(index, true),
            Operation::Resume => self.set_paused(index, false),
            Operation::Release => self.command(index, |gate| gate.releases += 1),
            Operation::Reset => self.command(index, |gate| gate.resets += 1),
            Operation::Disconnect => self.command(index, |gate| gate.disconnects += 1),
            Operation::Sleep(duration) => self.sleep(duration).await?,
            other => expire(&mut self.client, &other).await,
        }
        Ok(())
    }
}
