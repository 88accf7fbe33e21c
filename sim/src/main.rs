//! The `highwater-sim` command.

#[cfg(not(madsim))]
fn main() -> std::process::ExitCode {
    eprintln!(
        "highwater-sim: built without the simulator. RUSTFLAGS replaces the flags in .cargo/config.toml: \
         unset it, or add `--cfg madsim --cfg highwater_workspace` to it"
    );
    std::process::ExitCode::from(2)
}

#[cfg(madsim)]
fn main() -> std::process::ExitCode {
    use clap::Parser;
    highwater_sim::run(&highwater_sim::Run::parse())
}
