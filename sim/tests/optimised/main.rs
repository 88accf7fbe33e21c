//! The tests that are too slow without optimisation. `cargo test-optimised` runs them.
//!
//! `ci/lane compat behaviour` builds a release's copy of these tests outside the workspace, where it has neither the command
//! `highwater-sim` nor the examples. The modules that need those have a `cfg`.

#[cfg(not(madsim))]
compile_error!("RUSTFLAGS replaces the flags in .cargo/config.toml: unset it");

#[cfg(highwater_workspace)]
extern crate highwater_client_sim as highwater_client;
#[cfg(highwater_workspace)]
extern crate self as orders;

mod client;
#[cfg(highwater_workspace)]
#[path = "../command/mod.rs"]
mod command;
mod library;
mod membership;
#[path = "../scenarios/roles/mod.rs"]
mod roles;
mod scale;
#[cfg(highwater_workspace)]
mod seeds;
mod shop;
#[cfg(highwater_workspace)]
mod twice;
mod twins;

// The tests of `examples/orders`, on the workspace's build of the simulator. `ci/lane examples` builds the example as a user does,
// which compiles the broker again and takes too long for every push.
#[cfg(highwater_workspace)]
#[path = "../../../examples/orders/tests/billing.rs"]
mod billing;
#[cfg(highwater_workspace)]
#[path = "../../../examples/orders/src/lib.rs"]
mod service;

#[cfg(highwater_workspace)]
pub use service::*;
