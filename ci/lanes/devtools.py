"""The tests of the packages that `cargo test` leaves out: the code generator, the fault harness and the other development tools."""
from support import cargo
from support.run import lane

if __name__ == "__main__":
    lane("devtools", lambda: {"tests": cargo.test(*(f"--package={package}" for package in cargo.tools()))})
