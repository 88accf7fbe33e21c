//! The application's processes.

use std::fmt::{self, Display};
use std::net::{IpAddr, Ipv6Addr};
use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use highwater_io_sim::{clock, fault, guest};
use madsim::net::NetSim;
use madsim::runtime::Handle;
use madsim::task::NodeId;

use super::machine::{Machine, SharedState, Status};
use super::{Cluster, Shared, lock};
use crate::library::replay::isolate::catch_panic;
use crate::library::timeline::{self, Span};

const MAX_PROCESSES: usize = 1_000;

/// How long a process that returned an error stays down.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// A process's main function. With its type erased, an edit of the application does not compile the code that runs it again.
type Main = Arc<dyn Fn(String) -> Pin<Box<dyn Future<Output = Result<(), String>>>> + Send + Sync>;

/// The life of an application's process.
///
/// madsim drops the tasks of a node that it kills or restarts, which would run their destructors. So a crash only stops the node
/// for good, and each restart moves the machine's address and disk to a new node.
pub(super) struct Process {
    /// Its number in the observer.
    index: usize,
    shared: Weak<Shared>,
    /// Starts the process on a new node.
    start: Box<dyn Fn() -> NodeId + Send + Sync>,
    /// The current node, and the number of nodes before it.
    node: Mutex<(NodeId, u64)>,
    is_isolated: Mutex<bool>,
}

impl fmt::Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Process")
            .field("index", &self.index)
            .finish_non_exhaustive()
    }
}

impl Process {
    pub(super) fn node(&self) -> NodeId {
        lock(&self.node).0
    }

    pub(super) fn set_isolated(&self, is_isolated: bool) {
        *lock(&self.is_isolated) = is_isolated;
    }

    pub(super) fn is_isolated(&self) -> bool {
        *lock(&self.is_isolated)
    }

    pub(super) fn kill(&self) {
        self.stop();
        fault::reset_all(self.node());
        self.shared
            .upgrade()
            .inspect(|shared| lock(&shared.observer).disconnect(self.index));
    }

    pub(super) fn cut_power(&self) {
        self.stop();
        fault::lose_unsynced(self.node());
    }

    fn stop(&self) {
        fault::abandon(self.node());
        self.shared
            .upgrade()
            .inspect(|shared| lock(&shared.observer).on_exit(self.index));
    }

    pub(super) fn restart(&self, first: NodeId, ip: IpAddr) {
        self.kill();
        let Some(shared) = self.shared.upgrade() else {
            return;
        };
        let ((old, count), network) = (*lock(&self.node), NetSim::current());
        // madsim can only replace an address, and needs one that no other node has.
        network.set_ip(
            old,
            Ipv6Addr::from((self.index as u128 + 1) << 64 | u128::from(count)).into(),
        );
        let new = (self.start)();
        network.set_ip(new, ip);
        *lock(&self.node) = (new, count + 1);
        fault::inherit(old, new);
        timeline::continue_lane(first, new);
        if self.is_isolated() {
            network.clog_node(new);
        }
        lock(&shared.cut_links)
            .iter()
            .for_each(|(from, to)| network.clog_link(from.id(), to.id()));
        lock(&shared.observer).on_start(self.index, new);
    }
}

impl Cluster {
    /// Starts a process of the application on a machine of its own. `main` receives the bootstrap servers, and runs on its own tokio
    /// runtime, which has tasks and timers but no I/O.
    ///
    /// A crash stops the future and every task that it spawned, without running any destructor, and a restart calls `main` again. If
    /// `main` returns an error, the process is restarted after a second, as systemd or Kubernetes would do. If it panics, the seed
    /// fails.
    ///
    /// ```
    /// # #[cfg(highwater_workspace)] extern crate highwater_client_sim as highwater_client;
    /// use highwater_client::{Config, Error, KafkaProducer};
    ///
    /// async fn greeter(bootstrap_servers: String) -> Result<(), Error> {
    ///     let mut producer = KafkaProducer::new(&Config::new(&bootstrap_servers))?;
    ///     producer.send("greetings", "key", "hello").await?;
    ///     Ok(())
    /// }
    ///
    /// highwater_sim::Simulation::new().topic("greetings", 1).seeds(1).run(async |cluster| {
    ///     cluster.spawn("greeter", greeter);
    ///     highwater_sim::sleep(std::time::Duration::from_secs(5)).await;
    ///     assert_eq!(cluster.exit_status("greeter"), Some(Ok(())));
    /// });
    /// ```
    ///
    /// # Panics
    /// If a process already has this name, or there are already 1,000 processes.
    #[track_caller]
    pub fn spawn<F, E>(&self, name: &str, main: impl Fn(String) -> F + Send + Sync + 'static)
    where
        F: Future<Output = Result<(), E>> + 'static,
        E: Display,
    {
        self.spawn_main(
            name,
            Arc::new(move |servers| {
                let main = main(servers);
                Box::pin(async move { main.await.map_err(|error| error.to_string()) })
            }),
        );
    }

    #[track_caller]
    fn spawn_main(&self, name: &str, main: Main) {
        let is_taken = self.machines().iter().any(|machine| machine.name == name);
        assert!(
            !is_taken,
            "the name {name:?} is taken: choose another, or use Cluster::restart"
        );
        let index = lock(&self.shared.processes).len();
        assert!(
            index < MAX_PROCESSES,
            "a simulation has at most {MAX_PROCESSES} processes"
        );
        let ip = IpAddr::from([10, 2, (index / 250) as u8, (index % 250) as u8 + 1]);
        // The runtime owns this closure and the cluster refers to the runtime, so a strong reference would leak both.
        let (nodes, shared) = (self.nodes.clone(), Arc::downgrade(&self.shared));
        let run = Arc::new(move |state: SharedState| {
            let (main, nodes, shared) = (Arc::clone(&main), nodes.clone(), shared.upgrade());
            async move {
                let Some(shared) = shared else { return };
                let cluster = Self { nodes, shared };
                match guest::run(catch_panic(async {
                    main(cluster.bootstrap_servers()).await
                }))
                .await
                {
                    Ok(result) => cluster.on_exit(index, &state, result),
                    Err(failure) => cluster.fail(failure),
                }
            }
        });
        let first = Arc::clone(&run);
        let mut machine = Machine::start(name.to_owned(), 0, ip, move |state| first(state));
        let (name, state) = (name.to_owned(), Arc::clone(&machine.state));
        lock(&self.shared.observer).add(&name, machine.id());
        let start = move || {
            let (run, state) = (Arc::clone(&run), Arc::clone(&state));
            Handle::current()
                .create_node()
                .name(&name)
                .init(move || run(Arc::clone(&state)))
                .build()
                .id()
        };
        let (shared, node) = (Arc::downgrade(&self.shared), Mutex::new((machine.id(), 0)));
        machine.process = Some(Arc::new(Process {
            index,
            shared,
            start: Box::new(start),
            node,
            is_isolated: Mutex::new(false),
        }));
        lock(&self.shared.processes).push(machine);
    }

    /// Runs on the process's machine.
    fn on_exit(&self, index: usize, state: &SharedState, result: Result<(), String>) {
        let process = lock(&self.shared.processes)[index].clone();
        let id = process.id();
        lock(state).status = Status::Exited(result.clone());
        lock(&self.shared.observer).on_exit(index);
        if let Err(error) = result {
            timeline::warning(format_args!(
                "{} exited with an error: {error}",
                process.name
            ));
            timeline::begin(id, Span::Down(process.first_id()), "exited");
            *lock(&self.shared.last_exit) = Some(format!("{}: {error}", process.name));
            let (incarnation, cluster) = (lock(state).incarnation, self.clone());
            self.shared.test_machine.spawn(async move {
                if lock(&cluster.shared.observer).is_aiming {
                    crate::library::aimed::expire_dead(&cluster, index).await;
                }
                clock::sleep(RESTART_DELAY).await;
                if lock(&process.state).incarnation == incarnation
                    && process.status() != Status::Killed
                {
                    process.restart();
                }
            });
        }
        fault::kill(id);
    }
}
