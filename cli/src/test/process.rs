//! A user's command in a process group of its own.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::{Pid, getpgid};

use super::matcher::mentions;

/// Waits for the end of its standard input, and kills its process group.
const KEEPER: &str = "trap '' INT TERM HUP; read -r line; kill -s KILL 0";

const TAIL_BYTES: u64 = 8 << 10;
const TAIL_LINES: usize = 20;
const RECORD_LINES: usize = 5;

/// Dropping it kills every process in the group.
#[derive(Debug)]
pub(super) struct ProcessGroup {
    /// The group's leader. While it is not reaped, no other group can get its ID, so a signal cannot reach an unrelated process.
    /// It also kills the group if this process is killed, because the kernel then closes its pipe.
    keeper: Child,
    child: Child,
    /// Set once the child is reaped. Its ID may then be reused by an unrelated process.
    status: Option<ExitStatus>,
}

impl ProcessGroup {
    /// Starts `command`, and appends its output to `log`.
    pub(super) fn start(command: &mut Command, log: &Path) -> io::Result<Self> {
        let log = File::options().create(true).append(true).open(log)?;
        command
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        let mut keeper = Command::new("/bin/sh");
        keeper
            .args(["-c", KEEPER, "highwater-test-keeper"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let mut keeper = keeper.process_group(0).spawn()?;
        match command.process_group(keeper.id() as i32).spawn() {
            Ok(child) => Ok(Self {
                keeper,
                child,
                status: None,
            }),
            Err(error) => {
                // `wait` closes the pipe.
                keeper.wait()?;
                Err(error)
            }
        }
    }

    pub(super) fn signal(&self, signal: Signal) {
        // It fails only if the group has no process left.
        let _ = killpg(Pid::from_raw(self.keeper.id() as i32), signal);
        // Wrappers such as `timeout` and `setsid` move to a group that they lead.
        let child = Pid::from_raw(self.child.id() as i32);
        if self.status.is_none() && getpgid(Some(child)) == Ok(child) {
            let _ = killpg(child, signal);
        }
    }

    /// Returns the command's exit status, once it has exited. Its children may still run.
    pub(super) fn status(&mut self) -> Option<ExitStatus> {
        self.status = self.child.try_wait().ok().flatten();
        self.status
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(Signal::SIGKILL);
        // The command may have left the group.
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = self.keeper.wait();
    }
}

/// Returns the last lines of a log.
pub(super) fn tail(log: &Path) -> Vec<String> {
    let mut bytes = Vec::new();
    let _ = File::open(log).and_then(|mut file| {
        file.seek(SeekFrom::Start(
            file.metadata()?.len().saturating_sub(TAIL_BYTES),
        ))?;
        file.take(TAIL_BYTES).read_to_end(&mut bytes)
    });
    let mut lines = Vec::from_iter(String::from_utf8_lossy(&bytes).lines().map(str::to_owned));
    lines.split_off(lines.len().saturating_sub(TAIL_LINES))
}

/// Returns the last lines of a log that have one of these names.
pub(super) fn lines_about(log: &Path, names: &[Vec<u8>]) -> Vec<String> {
    let lines = File::open(log)
        .into_iter()
        .flat_map(|file| BufReader::new(file).split(b'\n').map_while(Result::ok));
    let found = lines.filter(|line| names.iter().any(|name| mentions(line, name)));
    let mut lines =
        Vec::from_iter(found.map(|line| format!("{:.400}", String::from_utf8_lossy(&line).trim())));
    lines.split_off(lines.len().saturating_sub(RECORD_LINES))
}
