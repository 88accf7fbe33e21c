//! Copies the node's sources, with shuttle's mutexes and atomics instead of the standard library's.

use std::path::PathBuf;
use std::{env, fs, io};

const MODULES: [&str; 7] = [
    "log_files",
    "open_segment",
    "parallel",
    "reservation",
    "sync_state",
    "tail",
    "write_behind",
];

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets it"));
    let mut declarations = String::new();
    for module in MODULES {
        let source = format!("../../../node/src/storage/{module}.rs");
        println!("cargo::rerun-if-changed={source}");
        let text = fs::read_to_string(source)?;
        let without_tests = text.split("#[cfg(test)]").next().unwrap_or_default();
        let copy = out.join(format!("{module}.rs"));
        fs::write(&copy, without_tests.replace("std::sync::", "crate::sync::"))?;
        declarations += &format!("#[path = {copy:?}] mod {module};\n");
    }
    fs::write(out.join("modules.rs"), declarations)
}
