//! Runs the user's `--load` command, and collects the IDs that it prints.

use std::cell::Cell;
use std::convert::Infallible;
use std::fs::File;
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use highwater_io_real::clock;
use nix::sys::signal::Signal;

use super::Options;
use super::feed::Feed;
use super::gateway::Gateway;
use super::input::COUNTER;
use super::judge::Stop;
use super::process::ProcessGroup;
use crate::sandbox::{Variables, shell_quoted};

const TICK: Duration = Duration::from_millis(20);

/// The pause between two runs.
const INTERVAL: Duration = Duration::from_millis(50);

/// When the load must stop, a run gets this long to end. Then it is frozen, because a new run might repeat its IDs.
const STOP_GRACE: Duration = Duration::from_secs(3);

const MAX_OUTPUT_BYTES: u64 = 16 << 20;

pub(super) struct Load<'a> {
    options: &'a Options,
    gateway: &'a Gateway,
    feed: &'a Feed<'a>,
    /// The command's stderr.
    pub(super) log: PathBuf,
    pub(super) is_wanted: Cell<bool>,
    /// True while it may send a request.
    pub(super) is_active: Cell<bool>,
    /// True once a command that runs only once has ended.
    pub(super) is_finished: Cell<bool>,
    pub(super) accepted: Cell<usize>,
}

fn failed(why: impl std::fmt::Display) -> Stop {
    Stop::Unknown(format!("cannot run the load command: {why}"))
}

impl<'a> Load<'a> {
    pub(super) fn new(
        options: &'a Options,
        gateway: &'a Gateway,
        feed: &'a Feed<'a>,
        out: &Path,
    ) -> Self {
        let (is_wanted, is_active, is_finished, accepted) = Default::default();
        Self {
            options,
            gateway,
            feed,
            log: out.join("load.log"),
            is_wanted,
            is_active,
            is_finished,
            accepted,
        }
    }

    /// Runs until the command cannot be run.
    pub(super) async fn run(&self, variables: Variables) -> Result<Infallible, Stop> {
        let Some(script) = &self.options.load else {
            return std::future::pending().await;
        };
        File::create(&self.log).map_err(failed)?;
        let ports = self
            .await_ports(script.contains("{port}") || script.contains("HIGHWATER_PORT"))
            .await;
        let runs = if script.contains(COUNTER) {
            u64::MAX
        } else {
            1
        };
        for (number, port) in (1..=runs).zip(ports.iter().cycle()) {
            while !self.is_wanted.get() {
                clock::sleep(TICK).await;
            }
            let variables = variables.clone().with(COUNTER, "HIGHWATER_N", number).with(
                "{port}",
                "HIGHWATER_PORT",
                port,
            );
            self.run_once(script, &variables).await?;
            self.is_active.set(false);
            clock::sleep(INTERVAL).await;
        }
        self.is_finished.set(true);
        std::future::pending().await
    }

    /// Returns the ports of the program that has `{port}`, or else of the first. If they are in use, waits until they are open.
    async fn await_ports(&self, is_used: bool) -> Vec<u16> {
        let server = self
            .options
            .servers()
            .next()
            .unwrap_or_else(|| &self.options.programs[0]);
        let (is_used, indexes) = (is_used || server.uses("{port}"), server.indexes.clone());
        let ports = Vec::from_iter(indexes.map(|index| self.gateway.state().endpoints[index].port));
        for port in ports.iter().filter(|_| is_used) {
            let is_open =
                |host: IpAddr| TcpStream::connect_timeout(&(host, *port).into(), TICK).is_ok();
            while !is_open(Ipv4Addr::LOCALHOST.into()) && !is_open(Ipv6Addr::LOCALHOST.into()) {
                clock::sleep(INTERVAL).await;
            }
        }
        ports
    }

    async fn run_once(&self, script: &str, variables: &Variables) -> Result<(), Stop> {
        let path = self.log.with_extension("out");
        let mut output = File::create(&path)
            .and_then(|_| File::open(&path))
            .map_err(failed)?
            .take(MAX_OUTPUT_BYTES);
        let mut command = variables.shell(&format!(
            "exec >>{}; {script}",
            shell_quoted(&path.to_string_lossy())
        ));
        // Python would otherwise keep the IDs in its buffer.
        let mut process =
            ProcessGroup::start(command.env("PYTHONUNBUFFERED", "1"), &self.log).map_err(failed)?;
        let (mut pending, mut last_wanted) = (Vec::new(), clock::mono());
        self.is_active.set(true);
        loop {
            clock::sleep(TICK).await;
            if self.is_wanted.get() {
                last_wanted = clock::mono();
            }
            let is_active = clock::mono() < last_wanted + STOP_GRACE;
            if self.is_active.replace(is_active) != is_active {
                process.signal(if is_active {
                    Signal::SIGCONT
                } else {
                    Signal::SIGSTOP
                });
            }
            let status = process.status();
            output.read_to_end(&mut pending).map_err(failed)?;
            if output.limit() == 0 {
                return Err(failed("it has printed 16 MiB, which is the limit"));
            }
            pending.extend(status.map(|_| b'\n'));
            if let Some(end) = pending.iter().rposition(|byte| *byte == b'\n') {
                self.accept(pending.drain(..=end).as_slice());
            }
            match status {
                Some(status) if matches!(status.code(), Some(126 | 127)) => {
                    return Err(failed(status));
                }
                Some(status) if !status.success() && !script.contains(COUNTER) => {
                    return Err(Stop::Unknown(format!(
                        "the load command failed ({status}): it must survive failed requests, or have {COUNTER} to run again"
                    )));
                }
                Some(_) => return Ok(()),
                None => {}
            }
        }
    }

    fn accept(&self, lines: &[u8]) {
        for id in lines
            .split(|byte| *byte == b'\n')
            .map(<[u8]>::trim_ascii)
            .filter(|id| !id.is_empty())
        {
            self.gateway
                .note_input(id, "accepted, according to the load command");
            self.feed.accept(Bytes::copy_from_slice(id));
            self.accepted.update(|count| count + 1);
        }
    }
}
