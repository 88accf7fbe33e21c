//! Stops a build that lacks `--cfg madsim`. The crate would be empty, and a project's tests would fail to compile or vanish.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Highwater's own workspace must still build. Its `highwater-sim` command then reports the missing flag.
    let is_dependency = option_env!("CARGO_PRIMARY_PACKAGE").is_none();
    if std::env::var_os("CARGO_CFG_MADSIM").is_some() {
        // Rustdoc does not get `rustflags`, and would document an empty crate.
        println!("cargo::rustc-cfg=madsim");
    } else if is_dependency {
        for line in [
            "highwater-sim needs `--cfg madsim`. Add these two lines to .cargo/config.toml in your project:",
            "    [build]",
            r#"    rustflags = ["--cfg", "madsim", "--cfg", "tokio_unstable"]"#,
            "Cargo ignores them if RUSTFLAGS is set, or if a [target] table has rustflags. In that case add the flags there.",
        ] {
            println!("cargo::error={line}");
        }
    }
}
