//! `io-real` keeps the contract of the I/O crates.

#[path = "../../../ci/support/io-contract/contract.rs"]
mod contract;
mod panics;
#[cfg(feature = "store")]
#[path = "../../../ci/support/io-contract/store.rs"]
mod store;

use std::path::PathBuf;

use highwater_io_real as io;

/// A fresh directory on a real disk.
fn fresh(name: &str) -> PathBuf {
    let base = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = std::fs::remove_dir_all(&base);
    std::fs::create_dir_all(&base).unwrap();
    base
}

#[test]
fn files() {
    io::process::run(contract::files(&fresh("files")));
}

#[test]
fn directories() {
    io::process::run(contract::directories(&fresh("directories")));
}

#[test]
fn stored_bytes() {
    io::process::run(contract::stored_bytes(&fresh("stored_bytes")));
}

#[test]
fn watches() {
    io::process::run(contract::watches(&fresh("watches")));
}

#[test]
fn a_file_behind_a_symbolic_link_is_not_watched() {
    use io::disk::{File, Open, Watcher};
    let base = fresh("links");
    std::fs::write(base.join("file"), "").unwrap();
    std::os::unix::fs::symlink("file", base.join("link")).unwrap();
    std::os::unix::fs::symlink(".", base.join("directory")).unwrap();
    io::process::run(async {
        for path in ["link", "directory/file"] {
            let file = File::open(&base.join(path), Open::Read).await.unwrap();
            assert_eq!(Watcher::open().and_then(|mut it| it.watch(&file)), None);
        }
    });
}

#[test]
fn locks() {
    io::process::run(contract::locks(&fresh("locks")));
}

#[test]
fn binding() {
    io::process::run(contract::binding());
}

#[test]
fn echo() {
    io::process::run(contract::echo());
}

#[test]
fn expected_bytes() {
    io::process::run(contract::expected_bytes());
}

#[test]
fn half_close() {
    io::process::run(contract::half_close());
}

#[test]
fn ranges() {
    io::process::run(contract::ranges(&fresh("ranges")));
}

#[test]
fn backpressure() {
    io::process::run(contract::backpressure());
}

#[test]
fn clocks() {
    io::process::run(contract::clocks());
}

#[test]
fn randomness() {
    contract::randomness();
}

#[test]
fn pinned() {
    io::process::run(contract::pinned());
}

#[test]
fn tasks() {
    io::process::run(contract::tasks());
}

#[test]
#[cfg(feature = "store")]
fn objects() {
    io::process::run(store::objects(&format!(
        "file://{}",
        fresh("objects").display()
    )));
}
