//! The process: its runtime and its end.

use std::fs;
use std::future::{Future, poll_fn};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use nix::sys::resource::{Resource, UsageWho, getrlimit, getrusage, setrlimit};
use nix::sys::time::{TimeVal, TimeValLike};
use tokio::signal::unix::{SignalKind, signal};

use crate::clock;
use crate::platform::MAX_OPEN_FILES;
use crate::scope::Scope;

/// Runs `future` to its end on a runtime of one thread, with I/O and time; then drops the tasks that still run, without
/// waiting for what they have asked of the kernel: a sync may hang.
///
/// # Panics
/// If the kernel refuses the runtime's descriptors, or when called from inside a runtime.
pub fn run<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a tokio runtime");
    let output = runtime.block_on(future);
    runtime.shutdown_background();
    output
}

/// Like [`run`], but for a node inside a process that continues afterwards.
///
/// When `future` ends, all tasks that it started stop where they are, as if their process had been killed. This includes the threads of
/// [`crate::task::spawn_pinned`]. The call returns once those threads and all pending system calls have ended, so that every file,
/// lock and socket is released.
///
/// # Errors
/// If the kernel refuses the runtime's file descriptors.
///
/// # Panics
/// When called from inside a runtime.
pub fn run_scoped<T>(future: impl Future<Output = T>) -> std::io::Result<T> {
    /// Also stops the scope if `future` panics.
    struct Entered(Arc<Scope>);
    impl Drop for Entered {
        fn drop(&mut self) {
            self.0.stop();
            Scope::set_current(None);
        }
    }
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let entered = Entered(Arc::default());
    Scope::set_current(Some(Arc::clone(&entered.0)));
    Ok(runtime.block_on(future))
}

/// Descriptors that this process may have open at a time, from now on: as many as the kernel lets it have without being
/// asked by somebody mightier (the hard limit of RLIMIT_NOFILE).
pub fn descriptors() -> u64 {
    let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) else {
        // What every process has been given for decades.
        return 1024;
    };
    let wanted = MAX_OPEN_FILES.clamp(soft, hard);
    match setrlimit(Resource::RLIMIT_NOFILE, wanted, hard) {
        Ok(()) => wanted,
        Err(_) => soft,
    }
}

/// Returns the number of cores that this process may use, within the limits of its cgroup.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// What this process takes of the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    /// Bytes of it that are in memory.
    pub resident: u64,
    /// Descriptors that are open.
    pub descriptors: u64,
    /// Time of processors.
    pub cpu: Duration,
}

/// What this process takes now; `None` if the machine cannot tell.
pub fn usage() -> Option<Usage> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let resident = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let resident: u64 = resident.trim().strip_suffix(" kB")?.parse().ok()?;
    // The one by which they are counted is open, too.
    let descriptors = fs::read_dir("/proc/self/fd").ok()?.count() - 1;
    let times = getrusage(UsageWho::RUSAGE_SELF).ok()?;
    Some(Usage {
        resident: resident * 1024,
        descriptors: descriptors as u64,
        cpu: span(times.user_time()) + span(times.system_time()),
    })
}

fn span(time: TimeVal) -> Duration {
    Duration::from_micros(time.num_microseconds().unsigned_abs())
}

/// Adds all rights of other users to the process's umask. The owner and the group keep theirs.
pub fn hide_new_files_from_others() {
    use nix::sys::stat::{Mode, umask};
    umask(umask(Mode::S_IRWXO) | Mode::S_IRWXO);
}

/// Returns the machine's host name, or `None` if it has none.
pub fn host_name() -> Option<String> {
    let name = nix::unistd::gethostname().ok()?.into_string().ok()?;
    (!name.is_empty()).then_some(name)
}

/// If this is process 1, as in a container, reaps every child from now on: the kernel gives it the orphans of health checks. The process
/// must not wait for children of its own.
pub fn reap_orphans() {
    use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
    if std::process::id() != 1 {
        return;
    }
    crate::task::spawn_pinned("reaper", || async {
        let mut exits = signal(SignalKind::child()).expect("a SIGCHLD handler");
        loop {
            // One signal may stand for several children. nix returns EINVAL for a child that a real-time signal has killed.
            match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::StillAlive) | Err(nix::Error::ECHILD) => _ = exits.recv().await,
                _ => {}
            }
        }
    });
}

/// Words to stop that come so soon after one another are one: `timeout`, for example, tells the process, and then its group.
const AT_ONCE: Duration = Duration::from_millis(500);

/// Waits until this process is told to stop once more, after [`terminated`].
pub async fn terminated_again() {
    clock::sleep(AT_ONCE).await;
    terminated().await;
}

/// Returns true if the process was started with SIGHUP ignored, as `nohup` does.
fn ignores_hangup() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    // Signal 1 is the lowest bit. Without /proc the disposition is unknown, and is left alone.
    mask.is_none_or(|mask| mask & 1 != 0)
}

/// Waits for the next SIGTERM, SIGINT or SIGHUP, unless SIGHUP is ignored. From its first poll on, these no longer kill the process by themselves.
///
/// # Panics
/// If the kernel refuses the signal handlers.
pub async fn terminated() {
    let mut term = signal(SignalKind::terminate()).expect("a SIGTERM handler");
    let mut int = signal(SignalKind::interrupt()).expect("a SIGINT handler");
    let mut hangup =
        (!ignores_hangup()).then(|| signal(SignalKind::hangup()).expect("a SIGHUP handler"));
    poll_fn(|cx| {
        let mut signals = [&mut term, &mut int].into_iter().chain(&mut hangup);
        if signals.any(|signal| signal.poll_recv(cx).is_ready()) {
            return Poll::Ready(());
        }
        Poll::Pending
    })
    .await;
}
