//! Randomness drawn from the seed.
//!
//! Each machine has its own stream of numbers, and so has each [`Stream`]. Madsim's generator decides only the order of tasks and
//! the network's latencies. Removing a fault from a run therefore leaves the draws of other faults and of clients as they were.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::pin;

use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{RngCore, SeedableRng};

use crate::machine;

thread_local! {
    /// The stream that replaces the current machine's.
    static SCOPED: Cell<Option<Stream>> = const { Cell::new(None) };
}

/// A stream of random numbers. Its output is part of the format of saved runs, so a test pins it.
#[derive(Clone, Debug)]
pub struct Stream(SplitMix64);

impl Stream {
    /// Returns the stream with this `index` among the streams of `seed`.
    pub fn new(seed: u64, index: u64) -> Self {
        let first = |seed| SplitMix64::seed_from_u64(seed).next_u64();
        Self(SplitMix64::seed_from_u64(first(first(seed) ^ index)))
    }

    /// Returns the next number.
    pub fn next_u64(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Calls `work`, which draws from this stream. This also works outside a simulation.
    pub fn scope<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let outer = SCOPED.replace(Some(self.clone()));
        let result = work();
        *self = SCOPED.replace(outer).expect("scopes nest");
        result
    }

    /// Runs `future`, which draws from this stream. Tasks that it spawns do not.
    pub async fn run<T>(mut self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        poll_fn(|context| self.scope(|| future.as_mut().poll(context))).await
    }
}

/// Derives the machines' streams from `seed` instead of the runtime's seed. Call it before anything is drawn.
pub fn set_seed(seed: u64) {
    machine::with_world(|world| world.seed = seed);
}

/// Sixteen random bytes.
pub fn bytes16() -> [u8; 16] {
    (u128::from(u64()) << 64 | u128::from(u64())).to_le_bytes()
}

/// A random number.
pub fn u64() -> u64 {
    if let Some(mut stream) = SCOPED.take() {
        let number = stream.next_u64();
        SCOPED.set(Some(stream));
        return number;
    }
    let node = madsim::plugin::node();
    machine::with_world(|world| {
        // A `NodeId` shows its number only as text.
        let first = || Stream::new(world.seed, node.to_string().parse().expect("a number"));
        world.streams.entry(node).or_insert_with(first).next_u64()
    })
}

/// True `per_million` times in a million.
pub(crate) fn chance(per_million: u32) -> bool {
    // Without a draw for zero, a knob that is off leaves the other draws of a seed where they were.
    per_million > 0 && below(1_000_000) < u64::from(per_million)
}

/// A random number below `end`, which must not be 0.
pub(crate) fn below(end: u64) -> u64 {
    // The bias of the remainder is below 2^-40 for the ranges used here, and a simulation does not mind.
    u64() % end
}

/// A random number of `range`; its start if it is empty.
pub(crate) fn within(range: &std::ops::Range<u64>) -> u64 {
    if range.end > range.start {
        range.start + below(range.end - range.start)
    } else {
        range.start
    }
}
