//! `io-sim` keeps the contract of the I/O crates, whatever the seed.

#[path = "../../../ci/support/io-contract/contract.rs"]
mod shared;
#[path = "../../../ci/support/io-contract/store.rs"]
mod store;

use std::future::Future;
use std::path::Path;

use madsim::runtime::Runtime;

use crate::io;

fn seeds<F: Future<Output = ()>>(count: u64, script: impl Fn() -> F) {
    for seed in 0..count {
        Runtime::with_seed_and_config(seed, madsim::Config::default()).block_on(script());
    }
}

#[test]
fn files() {
    seeds(20, || shared::files(Path::new("/data")));
}

#[test]
fn directories() {
    seeds(20, || async {
        io::disk::create_dir_all(Path::new("data")).await.unwrap();
        shared::directories(Path::new("data")).await;
    });
}

#[test]
fn stored_bytes() {
    seeds(2, || shared::stored_bytes(Path::new("/data")));
}

#[test]
fn watches() {
    seeds(2, || shared::watches(Path::new("/data")));
}

#[test]
fn locks() {
    seeds(20, || shared::locks(Path::new("/data")));
}

#[test]
fn binding() {
    seeds(20, shared::binding);
}

#[test]
fn echo() {
    seeds(20, shared::echo);
}

#[test]
fn expected_bytes() {
    seeds(20, shared::expected_bytes);
}

#[test]
fn half_close() {
    seeds(20, shared::half_close);
}

#[test]
fn ranges() {
    seeds(5, || shared::ranges(Path::new("/data")));
}

#[test]
fn backpressure() {
    seeds(2, shared::backpressure);
}

#[test]
fn clocks() {
    seeds(20, shared::clocks);
}

#[test]
fn randomness() {
    seeds(20, || async { shared::randomness() });
}

#[test]
fn pinned() {
    seeds(5, shared::pinned);
}

#[test]
fn tasks() {
    seeds(5, shared::tasks);
}

#[test]
fn objects() {
    seeds(1, || store::objects("s3://bucket"));
}
