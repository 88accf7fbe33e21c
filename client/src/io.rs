//! The one place that tells the real machine from the simulated one.
//!
//! In this workspace the package in `sim/client` sets `simulated`. In another workspace `--cfg madsim` is enough.

cfg_select! {
    any(simulated, all(madsim, not(highwater_workspace))) => {
        pub(crate) use highwater_io_sim::{clock, net, task};
    }
    _ => {
        pub(crate) use highwater_io_real::{clock, net, task};
    }
}
