//! Selects real or simulated I/O.
//!
//! In this workspace the package in `sim/client` sets `simulated`. In another workspace `--cfg madsim` is enough.

cfg_select! {
    any(simulated, all(madsim, not(highwater_workspace))) => {
        mod either;
        pub(crate) use either::{clock, crash_point, entropy, net, spawn_callback, task};
    }
    _ => {
        pub(crate) use highwater_io_real::task::spawn as spawn_callback;
        pub(crate) use highwater_io_real::{clock, entropy, net, task};

        pub(crate) async fn crash_point(_: &str) {}
    }
}
