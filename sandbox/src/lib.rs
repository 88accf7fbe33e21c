//! A throwaway Kafka-protocol cluster for tests, with fault injection.
//!
//! A [`Sandbox`] runs real Highwater nodes on threads of the test process. They replicate over loopback sockets and write to a
//! temporary directory, so any Kafka client can connect. It needs no binary, container or compiler flag.
//!
//! ```
//! use highwater_sandbox::{Api, Sandbox};
//!
//! let sandbox = Sandbox::builder().nodes(3).topic("orders", 1).start()?;
//! let bootstrap = sandbox.bootstrap_servers(); // Give this to your client.
//!
//! // The next produce is written, but its producer does not learn that.
//! sandbox.drop_next_response(Api::Produce);
//!
//! let leader = sandbox.leader("orders", 0)?;
//! sandbox.kill(leader)?;
//! sandbox.wait_until_stable()?;
//! assert_ne!(sandbox.leader("orders", 0)?, leader);
//! sandbox.restart(leader)?;
//! # Ok::<(), highwater_sandbox::Error>(())
//! ```
//!
//! Every connection passes through a proxy, which applies the network faults:
//!
//! ```text
//! client -> proxy -> node 1 -> proxy -> node 2
//!                           <- proxy <-
//! ```
//!
//! All methods block the calling thread, and none needs a runtime. They can be called from `#[test]` and from `#[tokio::test]`.
//!
//! A [`Schedule`] draws faults from a seed. The seed repeats the faults, but not their interleaving with the application's requests,
//! because threads, sockets and clocks are real.

#[cfg(all(madsim, not(highwater_workspace)))]
compile_error!(
    "highwater-sandbox needs real sockets, but `--cfg madsim` compiles the broker for the simulator. Build these tests without \
     `--cfg madsim`, or list highwater-sandbox under [target.'cfg(not(madsim))'.dev-dependencies]"
);

mod admin;
mod builder;
mod cluster;
mod config;
mod directory;
mod error;
mod fault;
mod leaders;
mod network;
mod node;
mod runner;
mod sandbox;
mod schedule;
mod status;
mod view;

pub use builder::Builder;
pub use error::Error;
pub use fault::{Api, Fault};
pub use runner::RunningSchedule;
pub use sandbox::Sandbox;
pub use schedule::{FaultKind, Schedule, Step};
pub use status::{NodeStatus, PartitionStatus, Status};

/// The `node.id` of a node. The nodes of a sandbox are numbered from 1.
pub type NodeId = i32;
