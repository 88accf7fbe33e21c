//! The process: its runtime and its end.

use std::future::Future;
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use crate::{clock, machine};

/// Runs `future` to its end in a world of its own, of seed 0, on the supervisor's node. For simulations of several
/// nodes or chosen seeds use madsim's `Runtime`.
pub fn run<T>(future: impl Future<Output = T>) -> T {
    madsim::runtime::Runtime::new().block_on(future)
}

/// Descriptors that this process may have open at a time: as many as on a machine that was set up for a server. Whether
/// there are any left, [`fault::DiskKnobs::no_descriptors`](crate::fault::DiskKnobs::no_descriptors) says.
pub fn descriptors() -> u64 {
    1 << 16
}

/// Returns the number of cores of a simulated machine. It is fixed, so that a seed runs alike everywhere.
pub fn cores() -> usize {
    2
}

/// What this process takes of the machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    /// Bytes of it that are in memory.
    pub resident: u64,
    /// Descriptors that are open.
    pub descriptors: u64,
    /// Time of processors.
    pub cpu: Duration,
}

/// What this process takes now: `None`, for simulated nodes share a real one.
pub fn usage() -> Option<Usage> {
    None
}

/// Words to stop that come so soon after one another are one.
const AT_ONCE: Duration = Duration::from_millis(500);

/// Waits until this node is told to stop once more, after [`terminated`].
pub async fn terminated_again() {
    clock::sleep(AT_ONCE).await;
    machine::here(|machine| machine.stopping = false);
    terminated().await;
}

/// Waits until this node is told to stop, once more if it was told before: see
/// [`fault::terminate`](crate::fault::terminate).
pub async fn terminated() {
    loop {
        let (stop, stopping) =
            machine::here(|machine| (Arc::clone(&machine.stop), take(&mut machine.stopping)));
        if stopping {
            return;
        }
        // Nothing runs between the look at the flag and the first poll of this, so no word is missed.
        stop.notified().await;
    }
}
