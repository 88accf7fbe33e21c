//! The simulated disks, network and machines.
#![cfg(madsim)]

mod contract;
mod crash;
mod nodes;
mod seed;

// The shared contract tests import this name.
use highwater_io_sim as io;
