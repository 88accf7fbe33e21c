//! The machines of the current simulation: what outlives the death of a node's tasks.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use madsim::net::NetSim;
use madsim::task::NodeId;
use tokio::sync::Notify;

use crate::disk::tree::Tree;
use crate::entropy::Stream;
use crate::fault::{DiskCounts, DiskError, DiskKnobs, MessageFault};
use crate::guest::Alarm;
use crate::net::{Fuse, Life};

/// One node's machine.
#[derive(Debug, Default)]
pub(crate) struct Machine {
    pub(crate) tree: Tree,
    pub(crate) knobs: DiskKnobs,
    /// The size of the sectors that survive a power cut independently, if they do.
    pub(crate) sector_bytes: Option<NonZeroUsize>,
    /// Whether the file system lacks `fallocate`.
    pub(crate) cannot_allocate: bool,
    /// Whether a full disk also fails direct writes, and those to blocks that were allocated in advance.
    pub(crate) voids_allocations: bool,
    pub(crate) counts: DiskCounts,
    /// Milliseconds by which the node's wall clock is ahead.
    pub(crate) wall_skew_ms: i64,
    /// An error for one file operation, and how many operations that can have it succeed first.
    pub(crate) planned_error: Option<(DiskError, u64)>,
    /// What happens to the next message that the node sends.
    pub(crate) planned_message: Option<MessageFault>,
    /// The next fsync that begins is held.
    pub(crate) holds_next_sync: bool,
    /// When held fsyncs complete.
    pub(crate) syncs_held_until: Duration,
    /// How long a name lookup takes.
    pub(crate) lookup_time: Duration,
    /// The bytes that the disk stores in a second, if that is limited, and when it will have stored those that it was given.
    pub(crate) disk_rate: Option<u64>,
    pub(crate) disk_busy_until: Duration,
    /// The steady delay of what each other node sends.
    pub(crate) link_delays: BTreeMap<NodeId, Duration>,
    /// Locked files by inode, with a number that no other lock has.
    pub(crate) locks: BTreeMap<u64, u64>,
    pub(crate) next_lock: u64,
    /// Whether the current process of the node was told to stop, and who waits for that.
    pub(crate) stopping: bool,
    pub(crate) stop: Arc<Notify>,
    /// The tokio runtime of the current process, if it has one.
    pub(crate) guest: Weak<Alarm>,
    pub(crate) life: Arc<Life>,
    /// What breaks each connection, with the peer's address.
    pub(crate) fuses: Vec<(IpAddr, Weak<Fuse>)>,
}

pub(crate) type Shared = Arc<Mutex<Machine>>;

/// The machines of one runtime. Madsim has no public identity of a runtime, but each has one network.
pub(crate) struct World {
    runtime: Weak<NetSim>,
    /// The seed of `streams`.
    pub(crate) seed: u64,
    /// Not part of a [`Machine`], because the disk draws while its machine is locked.
    pub(crate) streams: BTreeMap<NodeId, Stream>,
    machines: BTreeMap<NodeId, Shared>,
    pub(crate) sites: crate::buggify::Sites,
    pub(crate) bucket: crate::store::Bucket,
}

thread_local! {
    /// A runtime runs on one thread; the next one on that thread replaces the world.
    static WORLD: RefCell<Option<World>> = const { RefCell::new(None) };
}

/// The machine of `node`, new if it was never asked for.
///
/// # Panics
/// Outside of a madsim runtime.
pub(crate) fn of(node: NodeId) -> Shared {
    with_world(|world| Arc::clone(world.machines.entry(node).or_default()))
}

/// Calls `with` on the world of the current runtime.
pub(crate) fn with_world<T>(with: impl FnOnce(&mut World) -> T) -> T {
    let runtime = Arc::downgrade(&NetSim::current());
    let (result, _past) = WORLD.with_borrow_mut(|world| {
        let ours = world
            .as_ref()
            .is_some_and(|world| world.runtime.ptr_eq(&runtime));
        let fresh = || World {
            runtime,
            seed: madsim::runtime::Handle::current().seed(),
            streams: BTreeMap::new(),
            machines: BTreeMap::new(),
            sites: BTreeMap::new(),
            bucket: Default::default(),
        };
        // What the last runtime left is dropped outside: that may wake, and so drop, tasks of it.
        let past = if ours { None } else { world.replace(fresh()) };
        let world = world.as_mut().expect("just made");
        (with(world), past)
    });
    result
}

/// The nodes that have used their machine.
pub(crate) fn all() -> Vec<NodeId> {
    with_world(|world| world.machines.keys().copied().collect())
}

/// The machine that the current task runs on.
pub(crate) fn current() -> Shared {
    crate::shadow::machine().unwrap_or_else(|| of(madsim::plugin::node()))
}

/// Looks at, or changes, the machine that the current task runs on.
pub(crate) fn here<T>(with: impl FnOnce(&mut Machine) -> T) -> T {
    with(&mut lock(&current()))
}

/// Never held across an await: all tasks share one thread.
pub(crate) fn lock(machine: &Shared) -> MutexGuard<'_, Machine> {
    // A panic ends the simulation; what is dropped on the way out may still look.
    machine.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Machine {
    /// What the kernel does when a process dies.
    pub(crate) fn process_died(&mut self) {
        self.locks.clear();
        self.stopping = false;
        self.stop = Arc::default();
    }

    /// Returns true if the planned error is `error` and is due now. Call it once for each operation that can have `error`.
    pub(crate) fn is_due(&mut self, error: DiskError) -> bool {
        let Some((_, left)) = self.planned_error.filter(|(planned, _)| *planned == error) else {
            return false;
        };
        self.planned_error = left.checked_sub(1).map(|left| (error, left));
        left == 0
    }

    /// What a power cut does to the disk.
    pub(crate) fn lose_unsynced(&mut self) {
        self.tree
            .crash(&self.knobs, self.sector_bytes, &mut self.counts);
    }
}
