//! Build script of the packages in `sim/node` and `sim/client`. They compile the sources of the
//! node and the client a second time, and `cfg(simulated)` selects simulated I/O in them.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("CARGO_CFG_MADSIM").is_some() {
        println!("cargo::rustc-cfg=simulated");
    }
}
