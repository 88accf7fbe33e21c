//! The tests of `examples/orders`, on the workspace's build of the simulator. `ci/lane examples` builds the example as a
//! user does, which compiles the broker again and takes too long for every push.
#![cfg(madsim)]

extern crate highwater_client_sim as highwater_client;
extern crate self as orders;

#[path = "../../examples/orders/tests/billing.rs"]
mod billing;
#[path = "../../examples/orders/src/lib.rs"]
mod service;

pub use service::*;
