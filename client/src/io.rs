//! Selects real or simulated I/O.
//!
//! In this workspace the package in `sim/client` sets `simulated`. In another workspace `--cfg madsim` is enough.

cfg_select! {
    any(simulated, all(madsim, not(highwater_workspace))) => {
        mod either;
        pub(crate) use either::{clock, entropy, net, task};
    }
    _ => {
        pub(crate) use highwater_io_real::{clock, entropy, net, task};
    }
}
