//! The one place that tells the real machine from the simulated one.
//!
//! In this workspace the package in `sim/node` sets `simulated`. In another workspace `--cfg madsim` is enough.

cfg_select! {
    any(simulated, all(madsim, not(highwater_workspace))) => {
        pub(crate) use highwater_io_sim::{clock, disk, entropy, net, process, store, task};
        pub(crate) use highwater_io_sim::buggify::fires as buggify;

        /// Returns random bytes for a setting. The simulator also validates settings outside a run, and then discards them.
        pub(crate) fn settings_seed() -> [u8; 16] {
            if highwater_io_sim::is_simulation() { entropy::bytes16() } else { [0; 16] }
        }
    }
    _ => {
        pub(crate) use highwater_io_real::{clock, disk, entropy, net, process, store, task};
        pub(crate) use entropy::bytes16 as settings_seed;

        /// Only a simulation forces the rare outcome at a site. `sim/src/plan/faults.rs` lists the sites.
        pub(crate) fn buggify(_site: &str) -> bool {
            false
        }
    }
}

/// Lets a simulation delay a completion at `site`, so that later work overtakes it.
pub(crate) async fn buggify_delay(site: &str) {
    if buggify(site) {
        Box::pin(clock::sleep(std::time::Duration::from_millis(
            entropy::u64() % 300,
        )))
        .await;
    }
}
