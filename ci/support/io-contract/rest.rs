//! Clock, entropy, tasks.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::io::{clock, entropy, task};

/// Time passes, and sleeping takes it.
pub(crate) async fn clocks() {
    let (mono, wall_ms) = (clock::mono(), clock::wall_ms());
    clock::sleep(Duration::from_millis(20)).await;
    assert!(clock::mono() >= mono + Duration::from_millis(20));
    assert!((10..10_000).contains(&(clock::wall_ms() - wall_ms)));
    let due = clock::mono() + Duration::from_millis(15);
    clock::sleep_until(due).await;
    assert!(clock::mono() >= due);
    clock::sleep_until(mono).await;
    // 2020 to 2100: a wall clock counts from 1970, in milliseconds.
    assert!((1_577_836_800_000..4_102_444_800_000).contains(&clock::wall_ms()));
}

/// Draws differ.
pub(crate) fn randomness() {
    assert_ne!(entropy::bytes16(), entropy::bytes16());
    assert_ne!(entropy::u64(), entropy::u64());
    let some: u64 = (0..100)
        .map(|_| entropy::u64())
        .fold(0, |all, one| all | one);
    assert_eq!(some, u64::MAX, "every bit is drawn");
}

/// Waits for a condition, however late a busy machine runs the tasks.
async fn until(what: &str, holds: impl Fn() -> bool) {
    for _ in 0..10_000 {
        if holds() {
            return;
        }
        clock::sleep(Duration::from_millis(1)).await;
    }
    panic!("not within 10 s: {what}");
}

/// Tasks run without being awaited, outlive their handle, and stop when aborted.
pub(crate) async fn tasks() {
    let count = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&count);
    let forever = task::spawn(async move {
        loop {
            counter.fetch_add(1, Ordering::Relaxed);
            task::yield_now().await;
        }
    });
    let counter = Arc::clone(&count);
    drop(task::spawn(async move {
        clock::sleep(Duration::from_millis(5)).await;
        counter.fetch_add(1 << 40, Ordering::Relaxed);
    }));
    until("both ran", || count.load(Ordering::Relaxed) > 1 << 40).await;
    forever.abort();
    until("both futures are dropped", || {
        Arc::strong_count(&count) == 1
    })
    .await;
}

/// Pinned tasks hold what cannot change threads, do I/O of their own, and stop when aborted.
pub(crate) async fn pinned() {
    let count = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&count);
    let forever = task::spawn_pinned("pinned", move || async move {
        let counter = Rc::new(counter);
        loop {
            counter.fetch_add(1, Ordering::Relaxed);
            clock::sleep(Duration::from_millis(1)).await;
        }
    });
    let counter = Arc::clone(&count);
    drop(task::spawn_pinned(
        "outlives its handle",
        move || async move {
            clock::sleep(Duration::from_millis(5)).await;
            counter.fetch_add(1 << 40, Ordering::Relaxed);
        },
    ));
    until("both ran", || count.load(Ordering::Relaxed) > 1 << 40).await;
    forever.abort();
    until("both futures are dropped", || {
        Arc::strong_count(&count) == 1
    })
    .await;
}
