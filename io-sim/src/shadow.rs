//! Shows what a power loss would leave of a disk, while its node runs on undisturbed.

use std::cell::{Cell, RefCell};
use std::path::Path;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use madsim::task::NodeId;

use crate::disk::tree;
use crate::fault::DiskKnobs;
use crate::machine::{self, Machine, Shared};

/// A change that can destroy durable data.
#[derive(Clone, Copy, Debug)]
pub enum Change<'a> {
    /// The current node has removed, renamed, shortened or begun to overwrite this file or directory.
    Destructive(&'a Path),
    /// The simulation has corrupted or replaced this file or directory of a node.
    Injected(NodeId, &'a Path),
}

/// Which of the changes that are not fsynced survive.
#[derive(Clone, Copy, Debug)]
pub enum Survivors<'a> {
    /// None.
    None,
    /// Those of this path's content, and of the directory that it is in.
    Of(&'a Path),
    /// Any, as in [`fault::crash`](crate::fault::crash).
    Random,
}

/// The size of a copy.
#[derive(Clone, Copy, Debug, Default)]
pub struct Size {
    /// The number of files.
    pub files: u64,
    /// The sum of their lengths.
    pub bytes: u64,
}

thread_local! {
    /// The machine that replaces the current node's.
    static SHADOW: RefCell<Option<Shared>> = const { RefCell::new(None) };
    static OBSERVER: Cell<Option<fn(Change<'_>)>> = const { Cell::new(None) };
}

/// Sets the observer of all disks on this thread.
pub fn observe(observer: fn(Change<'_>)) {
    OBSERVER.set(Some(observer));
}

pub(crate) fn report(change: Change<'_>) {
    if let Some(observer) = OBSERVER.get().filter(|_| !is_active()) {
        observer(change);
    }
}

/// Returns true within [`after_power_loss`].
pub fn is_active() -> bool {
    SHADOW.with_borrow(Option::is_some)
}

pub(crate) fn machine() -> Option<Shared> {
    SHADOW.with_borrow(Clone::clone)
}

/// Runs `work` on what a power loss would leave of these entries of a directory of the current node. It takes no simulated time.
///
/// The caller must give it a [`Stream`](crate::entropy::Stream) of its own, so that the node's draws stay as they are.
///
/// # Panics
/// If `work` waits for anything but the disk.
pub fn after_power_loss<T>(
    (directory, entries): (&Path, &[&str]),
    survivors: Survivors<'_>,
    work: impl Future<Output = T>,
) -> (T, Size) {
    let (copy, size) = machine::here(|original| {
        let (tree, size) = original.tree.excerpt(directory, entries, survivors);
        let mut copy = Machine {
            tree,
            knobs: original.knobs.clone(),
            sector_bytes: original.sector_bytes,
            ..Machine::default()
        };
        copy.lose_unsynced();
        copy.knobs = DiskKnobs::default();
        (copy, size)
    });
    SHADOW.set(Some(Arc::new(Mutex::new(copy))));
    let result = run_now(work);
    SHADOW.set(None);
    (result, size)
}

pub(crate) fn run_now<T>(work: impl Future<Output = T>) -> T {
    match pin!(work).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => panic!("work on a copy of a disk must not wait"),
    }
}

/// Calls `read` with the fsynced content of a file. That is empty unless its whole path is fsynced too.
pub fn read_durable<T>(node: NodeId, path: &Path, read: impl FnOnce(&[u8]) -> T) -> T {
    let file = machine::lock(&machine::of(node)).tree.find_durable(path);
    match file {
        Some(file) => read(tree::lock(&file).durable()),
        None => read(&[]),
    }
}
