//! Test an application against real Highwater nodes, under simulated faults, in `cargo test`.
//!
//! A [`Simulation`] runs a cluster and the application's processes on one thread, in virtual time, with a simulated network and disks.
//! A seed determines the whole run. When a seed fails, the simulation shrinks it to the faults that matter, saves it for replay, and
//! writes a timeline as an HTML file.
//!
//! ```
//! use std::time::Duration;
//! # #[cfg(highwater_workspace)] extern crate highwater_client_sim as highwater_client;
//! use highwater_client::{Config, Error, KafkaConsumer, KafkaProducer};
//! use highwater_sim::{Fault, Simulation};
//!
//! /// Commits after it has processed, so a crash can repeat a record but cannot lose one.
//! async fn copier(bootstrap_servers: String) -> Result<(), Error> {
//!     let config = Config::new(&bootstrap_servers);
//!     let mut consumer = KafkaConsumer::subscribe(&config, "copiers", &["input"])?;
//!     let mut producer = KafkaProducer::new(&config)?;
//!     loop {
//!         for record in consumer.poll(Duration::from_secs(1)).await? {
//!             producer.send("output", record.key.unwrap_or_default(), "copied").await?;
//!         }
//!         consumer.commit().await?;
//!     }
//! }
//!
//! Simulation::new()
//!     .topic("input", 2)
//!     .topic("output", 2)
//!     .random_faults(Fault::ALL, Duration::from_secs(10))
//!     .seeds(2)
//!     .run(async |cluster| {
//!         cluster.spawn("copier", copier);
//!         let records = (0..50).map(|number| (format!("key-{number}"), "value"));
//!         cluster.feed("input", Duration::from_millis(200), records);
//!         cluster.assert_at_least_once("input", "output").await;
//!     });
//! ```
//!
//! The simulator is built on madsim, and seeds tokio's `select!`. That needs these flags in the project's `.cargo/config.toml`:
//!
//! ```toml
//! [build]
//! rustflags = ["--cfg", "madsim", "--cfg", "tokio_unstable"]
//! ```
//!
//! An application's tests rarely need the two default features. `tls` adds TLS and OAUTHBEARER. `workloads` adds the workloads and
//! checks with which Highwater tests itself.
#![cfg(madsim)]
#![cfg_attr(
    not(feature = "workloads"),
    allow(
        dead_code,
        reason = "the workloads share the library's private helpers"
    )
)]

// In this workspace `highwater-client` stays on real I/O, and its simulated build is another package.
#[cfg(highwater_workspace)]
extern crate highwater_client_sim as highwater_client;

mod library;

// Highwater's own tests.
#[cfg(feature = "workloads")]
mod aim;
#[cfg(feature = "workloads")]
mod audit;
#[cfg(feature = "workloads")]
mod client;
#[cfg(feature = "workloads")]
mod copies;
#[cfg(feature = "workloads")]
mod coverage;
#[cfg(feature = "workloads")]
mod cpu;
#[cfg(feature = "workloads")]
mod crowd;
#[cfg(feature = "workloads")]
mod events;
#[cfg(feature = "workloads")]
mod exclusions;
#[cfg(feature = "workloads")]
mod health;
#[cfg(feature = "workloads")]
mod inside;
#[cfg(feature = "workloads")]
mod nemesis;
#[cfg(feature = "workloads")]
mod plan;
#[cfg(feature = "workloads")]
mod rest;
#[cfg(feature = "workloads")]
mod runner;
#[cfg(feature = "workloads")]
mod search;
#[cfg(feature = "workloads")]
mod seed;
#[cfg(feature = "workloads")]
mod spec;
#[cfg(feature = "workloads")]
mod time_limit;
#[cfg(feature = "workloads")]
mod topic;
#[cfg(feature = "workloads")]
mod totals;
#[cfg(feature = "workloads")]
mod workload;
#[cfg(feature = "workloads")]
mod world;

#[doc(hidden)]
pub use highwater::Settings;
pub use highwater_client::{ConsumerRecord, crash_point, sleep};
pub use library::cluster::{Cluster, ClusterBuilder, Target};
pub use library::delivery::{Delivery, Guarantee};
pub use library::effects::{Effects, Remote, RemoteError, RemoteErrorKind, Store};
pub use library::random::Fault;
pub use library::replay::{Failure, Report};
pub use library::simulation::Simulation;
#[cfg(feature = "workloads")]
#[doc(hidden)]
pub use runner::{Run, run};
#[cfg(feature = "workloads")]
#[doc(hidden)]
pub use totals::Totals;

use library::{cluster, draw, timeline};

/// Returns the virtual time since the run began, as the timeline shows it.
///
/// # Panics
/// Outside a simulation.
pub fn now() -> std::time::Duration {
    highwater_io_sim::clock::mono()
}

/// Returns a random number in `range`. Each process and the test's body have their own stream of numbers, which the seed decides.
///
/// # Panics
/// If `range` is empty, or outside a simulation.
#[track_caller]
pub fn random(range: std::ops::Range<u64>) -> u64 {
    assert!(
        !range.is_empty(),
        "cannot draw a number from the empty range {range:?}"
    );
    draw::within(range)
}

/// Adds a line to the caller's lane of the timeline. `tracing` events of level INFO and above appear there too.
///
/// # Panics
/// Outside a simulation.
pub fn note(text: impl std::fmt::Display) {
    timeline::note(format_args!("{text}"));
}

/// Marks the present moment as the step that broke a property. If the seed fails, the timeline opens at the first mark.
///
/// # Panics
/// Outside a simulation.
pub fn mark(text: impl std::fmt::Display) {
    timeline::mark(&text.to_string());
}

/// Waits until an aimed fault sends SIGTERM to the calling process, which should then shut down. SIGTERM kills a process that has
/// never called this function.
///
/// # Panics
/// Outside a simulation.
pub async fn terminated() {
    cluster::observer::handle_sigterm();
    highwater_io_sim::guest::watch(highwater_io_sim::process::terminated()).await;
}
