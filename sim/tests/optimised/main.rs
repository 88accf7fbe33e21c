//! The tests that are too slow without optimisation. `cargo test-optimised` runs them.

#[cfg(not(madsim))]
compile_error!("RUSTFLAGS replaces the flags in .cargo/config.toml: unset it");

extern crate highwater_client_sim as highwater_client;
extern crate self as orders;

mod client;
#[path = "../command/mod.rs"]
mod command;
mod effects;
mod library;
mod membership;
#[path = "../scenarios/roles/mod.rs"]
mod roles;
mod scale;
mod seeds;
mod shop;
mod tokio_guest;
mod twice;
mod twins;

// The tests of `examples/orders`, on the workspace's build of the simulator. `ci/lane examples` builds the example as a user does,
// which compiles the broker again and takes too long for every push.
#[path = "../../../examples/orders/tests/billing.rs"]
mod billing;
#[path = "../../../examples/orders/tests/payments.rs"]
mod payment_service;
#[path = "../../../examples/orders/src/lib.rs"]
mod service;

pub use service::*;
