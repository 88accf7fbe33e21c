//! The broker processes, each with its own network namespace and data directory.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::Arc;
use std::time::{Duration, Instant};

use nix::sys::signal::{SigSet, SigmaskHow, Signal, killpg};
use nix::sys::wait::waitpid;
use nix::unistd::{Pid, getpgid};

use super::disk::Disk;
use super::network::{self, HARNESS_HOST, Namespace, host};
use super::proxy::Proxy;
use super::sandbox::Sandbox;
use super::{command, log_file, output};
use crate::Result;
use crate::options::{FaultKind, GroupProtocol, Options, Target, Workload};

pub(crate) struct Node {
    pub id: usize,
    pub network: Namespace,
    pub disk: Option<Disk>,
    pub proxy: Option<Arc<Proxy>>,
    pub data: PathBuf,
    /// libfaketime reads the offset of the wall clock from this file.
    pub clock: PathBuf,
    /// The address that clients are given.
    pub advertised: String,
    words: Vec<String>,
    log: PathBuf,
    process: Option<Child>,
    /// The machine on which the fault `twin` starts a copy of this node.
    twin: Option<Box<Self>>,
}

/// A twin's address and files have its node's id plus this.
const TWIN_OFFSET: usize = 100;

pub(crate) fn libfaketime() -> Option<String> {
    let multiarch = format!("lib/{}-linux-gnu", std::env::consts::ARCH);
    [&multiarch, "lib64", "lib", "local/lib"]
        .map(|directory| format!("/usr/{directory}/faketime/libfaketimeMT.so.1"))
        .into_iter()
        .find(|path| Path::new(path).is_file())
}

/// Returns the settings that all nodes share. Durability and broker timeouts keep their defaults.
pub(crate) fn shared_settings(options: &Options) -> BTreeMap<String, String> {
    let replicas = options.nodes.min(3).to_string();
    let min_isr = options.nodes.min(2).to_string();
    let voters: Vec<_> = (1..=options.nodes)
        .map(|id| format!("{id}@{}:9093", host(id)))
        .collect();
    let settings = [
        ("process.roles", "broker,controller"),
        ("controller.quorum.voters", &voters.join(",")),
        ("controller.listener.names", "CONTROLLER"),
        ("inter.broker.listener.name", "INTERNAL"),
        (
            "listener.security.protocol.map",
            "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
        ),
        ("auto.create.topics.enable", "false"),
        ("min.insync.replicas", &min_isr),
        ("offsets.topic.replication.factor", &replicas),
        ("offsets.topic.num.partitions", "3"),
        ("transaction.state.log.replication.factor", &replicas),
        ("transaction.state.log.min.isr", &min_isr),
        ("transaction.state.log.num.partitions", "3"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("log.cleaner.backoff.ms", "1000"),
        ("log.cleaner.dedupe.buffer.size", "8388608"),
    ];
    settings
        .into_iter()
        .map(|(key, value)| (key.into(), value.into()))
        .chain(group_settings(options))
        .chain(options.set.clone())
        .collect()
}

/// Returns the timeouts that the broker sets in the newer group protocols, as short as those of the classic consumers.
fn group_settings(options: &Options) -> Vec<(String, String)> {
    let mut settings = Vec::new();
    let mut shorten = |kind: &str, key: &str, ms: u32| {
        let names = [
            format!("group.{kind}.{key}"),
            format!("group.{kind}.min.{key}"),
        ];
        settings.extend(names.map(|name| (name, ms.to_string())));
    };
    if options.group_protocol == GroupProtocol::Consumer {
        shorten("consumer", "session.timeout.ms", 6000);
        shorten("consumer", "heartbeat.interval.ms", 500);
    }
    if options.workload == Workload::Share {
        shorten("share", "session.timeout.ms", 6000);
        shorten("share", "heartbeat.interval.ms", 500);
        shorten("share", "record.lock.duration.ms", 4000);
        if options.target != Target::Highwater {
            let (replicas, min_isr) = (options.nodes.min(3), options.nodes.min(2));
            let state = [
                ("replication.factor", replicas),
                ("min.isr", min_isr),
                ("num.partitions", 3),
            ];
            settings.extend(state.map(|(key, value)| {
                (
                    format!("share.coordinator.state.topic.{key}"),
                    value.to_string(),
                )
            }));
        }
    }
    settings
}

fn java(options: &Options, main: &str) -> Vec<String> {
    let classpath = options.classpath.as_deref().unwrap_or_default();
    [
        "java",
        "-Xmx400m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        "-XX:-UsePerfData",
        "-Dlog4j2.level=INFO",
        "-cp",
        classpath,
        main,
    ]
    .map(String::from)
    .into()
}

fn start_words(options: &Options, config: &str) -> Vec<String> {
    match options.target {
        Target::Highwater => [&options.binary, "start", config].map(String::from).into(),
        Target::Kafka => [java(options, "kafka.Kafka"), vec![config.into()]].concat(),
        // The path is an argument of the shell, so that none of its characters is interpreted.
        Target::Command => {
            let script = options
                .command
                .as_deref()
                .unwrap_or_default()
                .replace("{config}", "\"$1\"");
            ["sh", "-c", &script, "sh", config].map(String::from).into()
        }
    }
}

/// Sends SIGTERM to all brokers. Describes each one that does not exit with code 0 within `timeout`.
pub(crate) fn stop(nodes: &mut [Node], timeout: Duration) -> Result<Vec<String>> {
    let (deadline, mut failures) = (Instant::now() + timeout, Vec::new());
    nodes
        .iter()
        .try_for_each(|node| node.signal(Signal::SIGTERM))?;
    for Node { id, process, .. } in nodes {
        while let Some(child) = process {
            if let Some(status) = child.try_wait()? {
                *process = None;
                failures.extend(
                    (!status.success()).then(|| format!("node {id} exited ({status}) on SIGTERM")),
                );
            } else if Instant::now() > deadline {
                failures.push(format!("node {id} still runs {timeout:?} after SIGTERM"));
                break;
            } else {
                super::sandbox::sleep(Duration::from_millis(20))?;
            }
        }
    }
    Ok(failures)
}

/// Creates the network, the disks and the configuration of all nodes, and starts them.
pub(crate) fn start(sandbox: &Sandbox, options: &Options, out: &Path) -> Result<Vec<Node>> {
    network::create_bridge(sandbox)?;
    // On a tmpfs the data vanishes with the namespace, and a slow host disk adds no faults of its own.
    let scratch = out.join("scratch");
    std::fs::create_dir(&scratch)?;
    output(command("mount -t tmpfs tmpfs").arg(&scratch))?;
    let create = |id| Node::create(sandbox, options, out, id);
    let mut nodes = (1..=options.nodes)
        .map(create)
        .collect::<Result<Vec<_>>>()?;
    nodes.iter_mut().try_for_each(Node::start)?;
    Ok(nodes)
}

impl Node {
    fn create(sandbox: &Sandbox, options: &Options, out: &Path, id: usize) -> Result<Self> {
        let home = out.join(format!("scratch/node-{id}"));
        std::fs::create_dir(&home)?;
        let config = out
            .join(format!("node-{id}.properties"))
            .display()
            .to_string();
        let mut node = Self {
            id,
            network: Namespace::create(sandbox, id)?,
            disk: None,
            proxy: None,
            data: home.join("data"),
            clock: home.with_extension("clock"),
            advertised: format!("{}:9092", host(id)),
            words: start_words(options, &config),
            log: out.join(format!("node-{id}.log")),
            process: None,
            twin: None,
        };
        if options.faults.contains(&FaultKind::Twin) && id < TWIN_OFFSET {
            let twin = Self::create(sandbox, options, out, id + TWIN_OFFSET)?;
            node.twin = Some(Box::new(twin));
        }
        if options.faults.iter().any(|fault| fault.needs_image()) && id < TWIN_OFFSET {
            node.disk = Some(Disk::create(sandbox, home.with_extension("img"), home)?);
        }
        if options.faults.contains(&FaultKind::Delay) {
            let listener = TcpListener::bind((HARNESS_HOST, 9100 + id as u16))?;
            node.advertised = listener.local_addr()?.to_string();
            node.proxy = Some(Proxy::start(listener, node.address().parse()?));
        }
        if options.faults.contains(&FaultKind::Clock) {
            node.set_clock(0)?;
            let preload = format!(
                "LD_PRELOAD={}",
                libfaketime().ok_or("libfaketime is missing")?
            );
            let file = format!("FAKETIME_TIMESTAMP_FILE={}", node.clock.display());
            let words = [
                "env",
                &preload,
                &file,
                "FAKETIME_CACHE_DURATION=1",
                "FAKETIME_DONT_FAKE_MONOTONIC=1",
                "FAKETIME_FORCE_MONOTONIC_FIX=0",
            ];
            node.words.splice(0..0, words.map(String::from));
        }
        std::fs::write(&config, node.properties(options))?;
        if options.target == Target::Kafka {
            let format = [
                "format",
                "--cluster-id",
                "amVwc2VuLWxpa2UtdGVzdA",
                "-c",
                &config,
            ];
            output(
                node.network
                    .enter()
                    .args(java(options, "kafka.tools.StorageTool"))
                    .args(format),
            )?;
        }
        Ok(node)
    }

    fn properties(&self, options: &Options) -> String {
        let host = host(self.id);
        let mut settings = shared_settings(options);
        let own = [
            ("node.id", (self.id % TWIN_OFFSET).to_string()),
            ("log.dirs", self.data.display().to_string()),
            (
                "listeners",
                format!("PLAINTEXT://{host}:9092,CONTROLLER://{host}:9093,INTERNAL://{host}:9094"),
            ),
            (
                "advertised.listeners",
                format!("PLAINTEXT://{},INTERNAL://{host}:9094", self.advertised),
            ),
        ];
        settings.extend(own.map(|(key, value)| (key.to_owned(), value)));
        settings
            .iter()
            .map(|(key, value)| format!("{key}={value}\n"))
            .collect()
    }

    /// Returns the client listener's own address, which bypasses the proxy.
    pub(crate) fn address(&self) -> String {
        format!("{}:9092", host(self.id))
    }

    /// Starts the broker, unless it is running.
    pub(crate) fn start(&mut self) -> Result<()> {
        if self.process.is_none() {
            let log = log_file(&self.log)?;
            let mut command = self.network.enter();
            command
                .args(&self.words)
                .stdout(log.try_clone()?)
                .stderr(log);
            // The broker would inherit the harness's blocked signals, and ignore SIGTERM.
            let blocked = SigSet::empty().thread_swap_mask(SigmaskHow::SIG_SETMASK)?;
            let spawned = command.process_group(0).spawn();
            blocked.thread_set_mask()?;
            self.process = Some(spawned?);
        }
        Ok(())
    }

    /// Signals the process group, because a command template may put a shell around the broker.
    pub(crate) fn signal(&self, signal: Signal) -> Result<()> {
        if let Some(process) = &self.process {
            killpg(Pid::from_raw(process.id() as i32), signal)?;
        }
        Ok(())
    }

    pub(crate) fn kill(&mut self) -> Result<()> {
        self.signal(Signal::SIGKILL)?;
        if let Some(process) = self.process.take() {
            // As process 1 the harness inherits the shell's children. Their files must be closed, too.
            while waitpid(Pid::from_raw(-(process.id() as i32)), None).is_ok() {}
        }
        Ok(())
    }

    /// Describes the exit of a broker that stopped by itself, once.
    pub(crate) fn take_exit(&mut self) -> Result<Option<String>> {
        let Some(status) = self
            .process
            .as_mut()
            .map(Child::try_wait)
            .transpose()?
            .flatten()
        else {
            return Ok(None);
        };
        self.process = None;
        Ok(Some(format!(
            "node {} exited ({status}); see {}",
            self.id,
            self.log.display()
        )))
    }

    /// Fails if the running broker would not notice the disk or clock faults of this run.
    pub(crate) fn check_faults_reach_it(&self, options: &Options) -> Result<()> {
        let id = self.id;
        if self.disk.is_some() && !self.data.is_dir() {
            Err(format!(
                "disk faults would have no effect: node {id} does not use its log.dirs"
            ))?;
        }
        if !options.faults.contains(&FaultKind::Clock) {
            return Ok(());
        }
        let group = self
            .process
            .as_ref()
            .map(|process| Pid::from_raw(process.id() as i32));
        for entry in std::fs::read_dir("/proc")?.flatten() {
            let pid = entry
                .file_name()
                .to_string_lossy()
                .parse()
                .map(Pid::from_raw);
            // A process that has exited has no mappings.
            if pid.is_ok_and(|pid| getpgid(Some(pid)).ok() == group)
                && std::fs::read_to_string(entry.path().join("maps"))
                    .is_ok_and(|maps| !maps.is_empty() && !maps.contains("libfaketime"))
            {
                Err(format!(
                    "the fault clock would have no effect: node {id} has not loaded libfaketime; is it statically linked?"
                ))?;
            }
        }
        Ok(())
    }

    pub(crate) fn set_clock(&self, seconds: i64) -> Result<()> {
        let temporary = self.clock.with_extension("new");
        std::fs::write(&temporary, format!("{seconds:+}\n"))?;
        Ok(std::fs::rename(temporary, &self.clock)?)
    }

    /// Copies the data directory as a volume snapshot would, and starts the copy at another address.
    pub(crate) fn start_twin(&mut self) -> Result<()> {
        let (from, to) = (self.data.clone(), self.twin()?.data.clone());
        output(command("rm -rf").arg(&to))?;
        self.signal(Signal::SIGSTOP)?;
        let copied = output(command("cp -a").arg(from).arg(to));
        self.signal(Signal::SIGCONT)?;
        copied?;
        self.twin()?.start()
    }

    pub(crate) fn twin(&mut self) -> Result<&mut Self> {
        Ok(self.twin.as_mut().ok_or("the node has no twin")?)
    }

    pub(crate) fn disk(&mut self) -> Result<&mut Disk> {
        Ok(self.disk.as_mut().ok_or("the node has no disk image")?)
    }
}
