//! Client processes, and the harness's side of their line protocol. docs/internals/harness-formats.md specifies it.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use crate::Result;
use crate::history::Outcome;
use crate::options::{ClientKind, Options};
use crate::system::{command, log_file, output, sandbox};

/// Why a request did not succeed.
pub(crate) struct Failure {
    pub outcome: Outcome,
    pub reason: String,
}

impl Failure {
    pub(crate) fn unknown(reason: impl Into<String>) -> Self {
        Self {
            outcome: Outcome::Unknown,
            reason: reason.into(),
        }
    }
}

pub(crate) struct Launcher {
    words: Vec<String>,
    log: PathBuf,
    pub version: String,
}

impl Launcher {
    /// Writes the client's program to `out`, and checks that it runs.
    pub(crate) fn prepare(options: &Options, out: &Path) -> Result<Self> {
        let save = |name: &str, text: &str| {
            std::fs::write(out.join(name), text).map(|()| out.join(name).display().to_string())
        };
        let words = match options.client {
            ClientKind::Librdkafka => vec![
                options.python.clone(),
                save("client.py", include_str!("../clients/client.py"))?,
            ],
            ClientKind::Java => {
                let jars = options.classpath.as_deref().unwrap_or_default();
                let source = save("Client.java", include_str!("../clients/Client.java"))?;
                output(
                    command("javac -J-XX:TieredStopAtLevel=1 -proc:none -cp")
                        .arg(jars)
                        .arg(source),
                )?;
                let classpath = format!("{}:{jars}", out.display());
                [
                    "java",
                    "-Xmx128m",
                    "-XX:+UseSerialGC",
                    "-XX:TieredStopAtLevel=1",
                    "-XX:-UsePerfData",
                    "-Xlog:disable",
                    "-cp",
                    &classpath,
                    "Client",
                ]
                .map(String::from)
                .into()
            }
            ClientKind::Command => vec![
                "sh".into(),
                "-c".into(),
                options.client_command.clone().unwrap_or_default(),
            ],
        };
        let mut launcher = Self {
            words,
            log: out.join("clients.log"),
            version: String::new(),
        };
        let version = launcher
            .spawn()?
            .call("version", Duration::from_secs(60), &|| false);
        launcher.version = version.map_err(|failure| {
            let log = std::fs::read_to_string(&launcher.log).unwrap_or_default();
            format!(
                "the client does not start: {}: {}",
                failure.reason,
                log.lines().last().unwrap_or_default()
            )
        })?;
        Ok(launcher)
    }

    pub(crate) fn spawn(&self) -> Result<Client> {
        let mut command = Command::new(&self.words[0]);
        command
            .args(&self.words[1..])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut child = command
            .stderr(log_file(&self.log)?)
            .process_group(0)
            .spawn()?;
        let stdout = BufReader::new(child.stdout.take().ok_or("no pipe")?);
        let (sender, replies) = channel();
        std::thread::spawn(move || {
            stdout
                .lines()
                .map_while(Result::ok)
                .try_for_each(|line| sender.send(line))
        });
        Ok(Client {
            child,
            replies,
            is_broken: false,
        })
    }
}

/// A client process. Dropping it kills the process.
pub(crate) struct Client {
    child: Child,
    replies: Receiver<String>,
    /// Set once a request got no reply, because a late reply would be taken for the next one's.
    is_broken: bool,
}

impl Client {
    /// Sends one request, and returns what follows `ok` in the reply.
    pub(crate) fn call(
        &mut self,
        request: &str,
        timeout: Duration,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<String, Failure> {
        let stdin = self.child.stdin.as_mut().filter(|_| !self.is_broken);
        self.is_broken = true;
        if stdin.is_none_or(|stdin| stdin.write_all(format!("{request}\n").as_bytes()).is_err()) {
            return Err(Failure::unknown("the client is gone"));
        }
        let deadline = Instant::now() + timeout;
        let reply = loop {
            match self.replies.recv_timeout(Duration::from_millis(100)) {
                Ok(reply) => break reply,
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(Failure::unknown("the client exited"));
                }
                Err(_)
                    if Instant::now() > deadline
                        || is_cancelled()
                        || sandbox::check_interrupt().is_err() =>
                {
                    return Err(Failure::unknown("the harness stopped waiting"));
                }
                Err(_) => {}
            }
        };
        let (word, rest) = reply.split_once(' ').unwrap_or((&reply, ""));
        self.is_broken = !matches!(word, "ok" | "fail" | "unknown");
        match word {
            "ok" => Ok(rest.into()),
            "fail" => Err(Failure {
                outcome: Outcome::Fail,
                reason: rest.into(),
            }),
            "unknown" => Err(Failure::unknown(rest)),
            _ => Err(Failure::unknown(format!("malformed reply: {reply}"))),
        }
    }

    pub(crate) fn signal(&self, signal: Signal) {
        // This fails only if the client has exited, which the next call reports.
        let _ = killpg(Pid::from_raw(self.child.id() as i32), signal);
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.signal(Signal::SIGKILL);
        let _ = self.child.wait();
    }
}
