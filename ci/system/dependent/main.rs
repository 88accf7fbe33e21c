//! A dependent's debug build. `ci/lane dependent --build` runs it with `HIGHWATER_MUTANT` set.

use highwater_core::mutant::{self, Mutant};

fn main() {
    assert!(cfg!(debug_assertions));
    assert!(!Mutant::ALL.iter().copied().any(mutant::is));
    let sandbox = highwater_sandbox::Sandbox::builder().nodes(3);
    sandbox.topic("orders", 1).start().expect("a cluster forms");
}
