//! A node in a child process, and helpers that run commands against it.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use serde_json::Value;

pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_highwater");

/// Only turns a hang into a failure. No test depends on how long anything takes.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

/// A child process that is killed when it is dropped.
pub(crate) struct Running {
    pub(crate) child: Child,
    lines: Receiver<String>,
}

impl Running {
    pub(crate) fn spawn(command: &mut Command) -> Self {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let stdout: BufReader<ChildStdout> = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = mpsc::channel();
        std::thread::spawn(move || {
            stdout
                .lines()
                .map_while(Result::ok)
                .try_for_each(|line| sender.send(line))
        });
        Self { child, lines }
    }

    pub(crate) fn read_line(&self) -> String {
        self.lines.recv_timeout(TIMEOUT).expect("a line of output")
    }

    pub(crate) fn write(&mut self, input: &str) {
        self.child
            .stdin
            .as_mut()
            .unwrap()
            .write_all(input.as_bytes())
            .unwrap();
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(crate) struct Node {
    process: Running,
    pub(crate) address: String,
    pub(crate) directory: PathBuf,
}

pub(crate) struct Finished {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Node {
    pub(crate) fn start(test: &str) -> Self {
        Self::start_with(test, "")
    }

    /// Starts a node with further lines in its settings file.
    pub(crate) fn start_with(test: &str, settings: &str) -> Self {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("commands-{test}"));
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).unwrap();
        let properties = "node.id=1\nlog.dirs=data\nlisteners=PLAINTEXT://127.0.0.1:0\nflush=os\ngroup.initial.rebalance.delay.ms=0\n\
                          offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\n";
        fs::write(
            directory.join("server.properties"),
            properties.to_owned() + settings,
        )
        .unwrap();
        Self::start_in(directory)
    }

    /// Starts the node whose settings and data are in this directory.
    pub(crate) fn start_in(directory: PathBuf) -> Self {
        let log = fs::File::create(directory.join("stderr")).unwrap();
        let process = Running::spawn(
            Command::new(BINARY)
                .args(["start", "--config", "server.properties"])
                .current_dir(&directory)
                .stderr(log),
        );
        let address = process
            .read_line()
            .strip_prefix("ready ")
            .unwrap()
            .to_owned();
        Self {
            process,
            address,
            directory,
        }
    }

    pub(crate) fn signal(&self, signal: nix::sys::signal::Signal) {
        let pid = nix::unistd::Pid::from_raw(self.process.child.id() as i32);
        nix::sys::signal::kill(pid, signal).unwrap();
    }

    /// Shuts the node down cleanly.
    pub(crate) fn stop(mut self) {
        self.signal(nix::sys::signal::Signal::SIGTERM);
        assert!(self.process.child.wait().unwrap().success());
    }

    /// Returns a command with `words`, which are split at spaces.
    pub(crate) fn command(&self, words: &str) -> Command {
        let mut command = Command::new(BINARY);
        command.args(words.split(' ')).current_dir(&self.directory);
        command
            .env("HIGHWATER_BOOTSTRAP", &self.address)
            .env("XDG_CONFIG_HOME", &self.directory);
        command
    }

    pub(crate) fn spawn(&self, words: &str) -> Running {
        Running::spawn(&mut self.command(words))
    }

    pub(crate) fn run(&self, words: &str, input: impl AsRef<[u8]>) -> Finished {
        // A file, because the command may exit without reading its input.
        let path = self.directory.join("stdin");
        fs::write(&path, input).unwrap();
        let output = self
            .command(words)
            .stdin(fs::File::open(path).unwrap())
            .output()
            .unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Finished {
            code: output.status.code().unwrap(),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        }
    }

    /// Runs a command that must succeed, and returns its stdout.
    #[track_caller]
    pub(crate) fn pipe(&self, words: &str, input: impl AsRef<[u8]>) -> String {
        let finished = self.run(words, input);
        assert_eq!(finished.code, 0, "{words}: {}", finished.stderr);
        finished.stdout
    }

    #[track_caller]
    pub(crate) fn ok(&self, words: &str) -> String {
        self.pipe(words, "")
    }

    #[track_caller]
    pub(crate) fn json(&self, words: &str) -> Value {
        serde_json::from_str(&self.ok(&format!("{words} -o json"))).unwrap()
    }

    /// Runs a command that must exit with status 1 and print `expected` to stderr.
    #[track_caller]
    pub(crate) fn fails(&self, words: &str, input: impl AsRef<[u8]>, expected: &str) {
        let finished = self.run(words, input);
        assert_eq!(finished.code, 1, "{words}: {}", finished.stderr);
        assert!(
            finished.stderr.contains(expected),
            "{words}: {}",
            finished.stderr
        );
    }

    /// Repeats a command until it prints `expected`, for effects that the broker applies asynchronously.
    #[track_caller]
    pub(crate) fn wait_for(&self, words: &str, expected: &str) {
        let deadline = Instant::now() + TIMEOUT;
        while !self.run(words, "").stdout.contains(expected) {
            assert!(
                Instant::now() < deadline,
                "{words} never printed {expected}"
            );
        }
    }
}

/// Returns one field of each element of a JSON array.
pub(crate) fn column(rows: &Value, field: &str) -> Value {
    rows.as_array()
        .unwrap()
        .iter()
        .map(|row| row[field].clone())
        .collect()
}

/// Returns the numbers below `count`, one per line.
pub(crate) fn numbers(count: usize) -> String {
    (0..count).map(|number| format!("{number}\n")).collect()
}

/// Returns a free address. Its port is below the ephemeral range, so that no other socket takes it while its node is down.
pub(crate) fn free_address() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    // Test processes that run side by side begin at different ports.
    let first = std::process::id() * 101;
    (0..1000)
        .map(|_| 21_000 + (first + COUNT.fetch_add(1, Ordering::Relaxed)) % 1000)
        .map(|port| format!("127.0.0.1:{port}"))
        .find(|address| TcpListener::bind(address).is_ok())
        .expect("no port is free")
}
