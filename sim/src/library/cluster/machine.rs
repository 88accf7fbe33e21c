//! A simulated machine that runs one process: a broker, or a process of the application.

use std::cell::Cell;
use std::net::IpAddr;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_io_sim::fault::{self, DiskCounts, DiskKnobs};
use highwater_io_sim::{clock, disk};
use madsim::net::NetSim;
use madsim::runtime::{Handle, NodeHandle};
use madsim::task::NodeId;

use super::process::Process;
use super::{CLIENT_PORT, DATA, lock};
use crate::library::timeline::{self, Role, Span};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Status {
    Starting,
    /// The broker accepts clients.
    Ready,
    /// The process exited by itself.
    Exited(Result<(), String>),
    Killed,
}

#[derive(Debug)]
pub(super) struct State {
    pub(super) status: Status,
    /// The number of restarts.
    pub(super) incarnation: u64,
    /// The disk's count of I/O errors when the process started.
    errors_at_start: u64,
    is_paused: bool,
}

/// The state that a process shares with its machine.
pub(super) type SharedState = Arc<Mutex<State>>;

#[derive(Clone, Debug)]
pub(crate) struct Machine {
    id: NodeId,
    pub(crate) name: String,
    /// The `node.id` of its broker, or 0.
    pub(crate) broker: i32,
    ip: IpAddr,
    pub(super) state: SharedState,
    /// Set if the machine runs the application. `id` is then only its first node, which names its lane.
    pub(super) process: Option<Arc<Process>>,
}

thread_local! {
    /// Called just before a broker on this thread starts again.
    pub(crate) static ON_RESTART: Cell<fn(NodeId)> = Cell::new(|_| {});
}

/// Creates a machine without a process, for clients that are never killed.
pub(crate) fn client_machine(name: &str, ip: IpAddr) -> NodeHandle {
    let handle = Handle::current().create_node().name(name).ip(ip).build();
    timeline::add_lane(handle.id(), name, Role::Client);
    handle
}

impl Machine {
    /// Creates a machine and starts `process` on it, now and at each restart.
    pub(super) fn start<F: Future<Output = ()> + 'static>(
        name: String,
        broker: i32,
        ip: IpAddr,
        process: impl Fn(SharedState) -> F + Send + Sync + 'static,
    ) -> Self {
        let state = Arc::new(Mutex::new(State {
            status: Status::Starting,
            incarnation: 0,
            errors_at_start: 0,
            is_paused: false,
        }));
        let shared = Arc::clone(&state);
        let handle = Handle::current();
        let builder = handle.create_node().name(&name).ip(ip);
        let id = builder
            .init(move || process(Arc::clone(&shared)))
            .build()
            .id();
        timeline::add_lane(
            id,
            &name,
            if broker > 0 { Role::Node } else { Role::Client },
        );
        Self {
            id,
            name,
            broker,
            ip,
            state,
            process: None,
        }
    }

    /// Returns the node of madsim on which the process runs now.
    pub(crate) fn id(&self) -> NodeId {
        self.process
            .as_ref()
            .map_or(self.id, |process| process.node())
    }

    /// Returns the node that identifies the machine for the whole run.
    pub(crate) fn first_id(&self) -> NodeId {
        self.id
    }

    pub(crate) fn ip(&self) -> IpAddr {
        self.ip
    }

    /// Returns the broker's `HOST:PORT` for clients.
    pub(crate) fn address(&self) -> String {
        format!("{}:{CLIENT_PORT}", self.ip)
    }

    pub(crate) fn status(&self) -> Status {
        lock(&self.state).status.clone()
    }

    pub(crate) fn is_down(&self) -> bool {
        matches!(self.status(), Status::Exited(_) | Status::Killed)
    }

    /// Returns true if the broker accepts clients.
    pub(crate) fn is_ready(&self) -> bool {
        self.status() == Status::Ready
    }

    /// Kills the process and discards what was not fsynced. Its peers are not told.
    pub(crate) fn cut_power(&self) {
        timeline::begin(self.id, Span::Down(self.id), "power loss");
        lock(&self.state).status = Status::Killed;
        match &self.process {
            Some(process) => process.cut_power(),
            None => fault::crash(self.id),
        }
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(&self) {
        timeline::begin(self.id, Span::Down(self.id), "crashed");
        lock(&self.state).status = Status::Killed;
        match &self.process {
            Some(process) => process.kill(),
            None => fault::kill(self.id),
        }
    }

    /// Sends SIGSTOP.
    pub(crate) fn pause(&self) {
        timeline::begin(self.id, Span::Paused(self.id), "paused");
        lock(&self.state).is_paused = true;
        fault::pause(self.id());
    }

    pub(crate) fn is_paused(&self) -> bool {
        lock(&self.state).is_paused
    }

    /// Sends SIGCONT.
    pub(crate) fn resume(&self) {
        timeline::end(&Span::Paused(self.id));
        lock(&self.state).is_paused = false;
        // The tasks of a killed process are only paused, and must stay so.
        if self.process.is_none() || !self.is_down() {
            fault::resume(self.id());
        }
    }

    /// Sends SIGTERM and waits for the process to exit. Returns false if that takes longer than `limit`.
    pub(crate) async fn terminate(&self, limit: Duration) -> bool {
        timeline::note_on(self.id, format_args!("{}: SIGTERM", self.name));
        self.resume();
        fault::terminate(self.id());
        let (deadline, incarnation) = (clock::mono() + limit, lock(&self.state).incarnation);
        // Another fault may kill and restart the process between two polls.
        while !self.is_down() && lock(&self.state).incarnation == incarnation {
            if clock::mono() > deadline {
                return false;
            }
            clock::sleep(Duration::from_millis(5)).await;
        }
        true
    }

    /// Starts the process again, after killing it if it runs.
    pub(crate) fn restart(&self) {
        timeline::end(&Span::Down(self.id));
        timeline::end(&Span::Paused(self.id));
        timeline::end_leadership(self.id);
        timeline::note_on(self.id, format_args!("{} starts", self.name));
        let mut state = lock(&self.state);
        state.status = Status::Starting;
        state.incarnation += 1;
        state.is_paused = false;
        state.errors_at_start = self.io_errors();
        drop(state);
        if let Some(process) = &self.process {
            return process.restart(self.id, self.ip);
        }
        ON_RESTART.get()(self.id);
        fault::restart(self.id);
    }

    /// Cuts the machine off from all others, or reconnects it.
    pub(crate) fn set_isolated(&self, is_isolated: bool) {
        self.process
            .iter()
            .for_each(|process| process.set_isolated(is_isolated));
        if is_isolated {
            timeline::begin(self.id, Span::Link(self.id, self.id), "partitioned");
            NetSim::current().clog_node(self.id());
        } else {
            timeline::end(&Span::Link(self.id, self.id));
            NetSim::current().unclog_node(self.id());
        }
    }

    /// Cuts a link in one direction. The timeline shows the cut on this machine's lane.
    pub(crate) fn cut_link(&self, from: NodeId, to: NodeId) {
        super::links::cut(self.id, from, to);
    }

    pub(crate) fn set_disk(&self, knobs: &DiskKnobs) {
        match disk_fault(knobs) {
            Some(what) => timeline::begin(self.id, Span::Disk(self.id), what),
            None => timeline::end(&Span::Disk(self.id)),
        }
        fault::set_disk(self.id(), knobs.clone());
    }

    pub(crate) fn disk_counts(&self) -> DiskCounts {
        fault::disk_counts(self.id())
    }

    /// Returns true if the disk has returned EIO to this process. That is the only valid reason for a broker to need a restart.
    pub(crate) fn has_io_errors(&self) -> bool {
        self.io_errors() > lock(&self.state).errors_at_start
    }

    pub(crate) fn has_healthy_disk(&self) -> bool {
        !self.has_io_errors() && disk_fault(&fault::disk(self.id())).is_none()
    }

    fn io_errors(&self) -> u64 {
        let counts = self.disk_counts();
        counts.failed_syncs + counts.failed_accesses
    }

    /// Returns true if the disk has the clean-shutdown marker.
    pub(crate) async fn has_stopped(&self) -> bool {
        let has_marker = self.inspect(async {
            let names = disk::list(Path::new(DATA)).await.unwrap_or_default();
            names.iter().any(|entry| entry.name == "highwater.stopped")
        });
        has_marker.await
    }

    /// Counts the segments on the disk beyond the first of each log.
    pub(crate) async fn rolls(&self) -> u64 {
        let rolls = self.inspect(async {
            let mut rolls = 0;
            let entries = disk::list(Path::new(DATA)).await.unwrap_or_default();
            for directory in entries.iter().filter(|entry| entry.dir) {
                let files = disk::list(&Path::new(DATA).join(&directory.name))
                    .await
                    .unwrap_or_default();
                let bases = files
                    .iter()
                    .filter_map(|file| file.name.strip_suffix(".log"));
                rolls += (bases.filter(|base| base.len() == 20).count() as u64).saturating_sub(1);
            }
            rolls
        });
        rolls.await
    }

    /// Runs `work` on the machine. Returns the default if the machine is down.
    async fn inspect<T: Default + Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> T {
        // Each restart makes a new handle.
        match Handle::current().get_node(self.id) {
            Some(handle) => handle.spawn(work).await.unwrap_or_default(),
            None => T::default(),
        }
    }
}

/// Names what is wrong with a disk. Error rates below 1% last for a whole run, and would hide other faults in the timeline.
fn disk_fault(knobs: &DiskKnobs) -> Option<&'static str> {
    let error_rate = knobs
        .sync_fail_per_million
        .max(knobs.read_fail_per_million)
        .max(knobs.write_fail_per_million);
    let faults = [
        (knobs.full, "disk full"),
        (knobs.hung_syncs, "fsync hangs"),
        (knobs.no_descriptors, "no file descriptors"),
        (error_rate >= 10_000, "disk I/O errors"),
        (
            knobs.sync_ms.end.max(knobs.delay_ms.end) >= 100,
            "slow disk",
        ),
    ];
    faults
        .into_iter()
        .find_map(|(applies, name)| applies.then_some(name))
}

#[cfg(all(test, feature = "workloads"))]
mod tests {
    use super::*;
    use crate::Simulation;

    #[test]
    fn a_shutdown_has_ended_once_another_fault_has_restarted_the_node() {
        Simulation::new().seeds(1).nodes(1).run(async |cluster| {
            let node = &cluster.nodes[0];
            let (has_ended, ()) = tokio::join!(biased; node.terminate(Duration::from_secs(5)), async { node.restart() });
            assert!(has_ended);
        });
    }
}
