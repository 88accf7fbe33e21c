//! The application's processes.

use std::fmt::Display;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use highwater_io_sim::{clock, fault};

use super::machine::{Machine, SharedState, Status};
use super::{Cluster, lock};
use crate::replay::isolate::catch_panic;
use crate::timeline::{self, Span};

const MAX_PROCESSES: usize = 1_000;

/// How long a process that returned an error stays down.
const RESTART_DELAY: Duration = Duration::from_secs(1);

impl Cluster {
    /// Starts a process of the application on a machine of its own. `main` receives the bootstrap servers.
    ///
    /// A crash drops the future and every task that it spawned, and a restart calls `main` again. If `main` returns an error, the process
    /// is restarted after a second, as systemd or Kubernetes would do. If it panics, the seed fails.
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
        let (main, nodes, shared) = (
            Arc::new(main),
            self.nodes.clone(),
            Arc::downgrade(&self.shared),
        );
        let process = Machine::start(name.to_owned(), 0, ip, move |state| {
            let (main, nodes, shared) = (Arc::clone(&main), nodes.clone(), shared.upgrade());
            async move {
                let Some(shared) = shared else { return };
                let cluster = Self { nodes, shared };
                match catch_panic(async { main(cluster.bootstrap_servers()).await }).await {
                    Ok(result) => {
                        cluster.on_exit(index, &state, result.map_err(|error| error.to_string()))
                    }
                    Err(failure) => cluster.fail(failure),
                }
            }
        });
        lock(&self.shared.processes).push(process);
    }

    /// Runs on the process's machine.
    fn on_exit(&self, index: usize, state: &SharedState, result: Result<(), String>) {
        let process = lock(&self.shared.processes)[index].clone();
        let id = process.id();
        lock(state).status = Status::Exited(result.clone());
        if let Err(error) = result {
            timeline::warning(format_args!(
                "{} exited with an error: {error}",
                process.name
            ));
            timeline::begin(id, Span::Down(id), "exited");
            *lock(&self.shared.last_exit) = Some(format!("{}: {error}", process.name));
            let incarnation = lock(state).incarnation;
            self.shared.test_machine.spawn(async move {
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
