//! Runs the harness again as process 1 of new PID, network and mount namespaces.
//!
//! When that process exits, the kernel kills every broker and client, and drops the interfaces,
//! nftables rules, mounts and loop devices. Only a frozen file system needs more: see `disk`.

use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use nix::sys::signal::{SigSet, Signal};

use crate::Result;

static INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Proof that this process is in namespaces that the harness made.
pub(crate) struct Sandbox(());

pub(crate) fn is_root() -> bool {
    std::fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0)
}

pub(crate) fn interrupt() {
    INTERRUPTED.store(true, Ordering::Relaxed);
}

pub(crate) fn check_interrupt() -> Result<()> {
    if INTERRUPTED.load(Ordering::Relaxed) {
        Err("interrupted")?;
    }
    Ok(())
}

/// Sleeps, unless the run is interrupted.
pub(crate) fn sleep(time: Duration) -> Result<()> {
    let end = Instant::now() + time;
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        check_interrupt()?;
        std::thread::sleep(left.min(Duration::from_millis(100)));
    }
    check_interrupt()
}

/// Turns Ctrl-C, SIGTERM and SIGHUP into an interrupt. Call it before any other thread starts.
pub(crate) fn catch_signals() -> Result<()> {
    let signals = SigSet::from_iter([Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP]);
    signals.thread_block()?;
    std::thread::spawn(move || signals.wait().map(|_| interrupt()));
    Ok(())
}

fn namespaces() -> Result<[String; 2]> {
    let id = |kind| {
        std::fs::read_link(format!("/proc/self/ns/{kind}")).map(|id| id.display().to_string())
    };
    Ok([id("net")?, id("mnt")?])
}

/// Repeats this process's command line in new namespaces, and waits for it.
pub(crate) fn launch() -> Result<()> {
    let mut command = Command::new("unshare");
    if !is_root() {
        command.arg("--map-root-user");
    }
    command.args([
        "--net",
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
    ]);
    command
        .arg(std::env::current_exe()?)
        .args(std::env::args_os().skip(1));
    command
        .arg("--parent-namespaces")
        .arg(namespaces()?.join(","));
    // The child stops when this pipe closes, so it cleans up even if this process gets SIGKILL.
    let mut child = command.stdin(Stdio::piped()).process_group(0).spawn()?;
    loop {
        match child.try_wait()? {
            Some(status) if status.success() => return Ok(()),
            Some(_) => Err("the run did not finish, so there is no verdict")?,
            None if check_interrupt().is_err() => drop(child.stdin.take()),
            None => {}
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

impl Sandbox {
    #[cfg(test)]
    pub(crate) fn for_test() -> Self {
        Self(())
    }

    pub(crate) fn enter(parent: &str) -> Result<Self> {
        let parent: Vec<_> = parent.split(',').collect();
        let is_shared = namespaces()?
            .iter()
            .any(|own| parent.contains(&own.as_str()));
        if std::process::id() != 1 || parent.len() != 2 || is_shared {
            Err("--parent-namespaces is for the harness's own use")?;
        }
        std::thread::spawn(|| {
            let _ = std::io::stdin().read(&mut [0]);
            interrupt();
        });
        Ok(Self(()))
    }
}
