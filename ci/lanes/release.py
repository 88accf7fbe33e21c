"""Checks that the release binary contains neither the simulator nor a mutant, and packages it: release [--unoptimised].

Each check must also fire on a binary that has what it looks for. Otherwise a renamed symbol would switch the check off.
"""
import argparse
import pathlib
import tarfile
import tempfile
import zipfile

from support import cargo
from support.run import ROOT, Failed, lane, sh

# Bytes that a binary contains only if it links the simulator or the mutants: symbol names, source paths and string literals.
SIMULATOR = [b"madsim", b"highwater_io_sim"]
MUTANTS = [b"HIGHWATER_MUTANT", b"AckBeforeAppend"]


def found_in(binary: pathlib.Path, markers: list[bytes]) -> list[bytes]:
    content = binary.read_bytes()
    return [marker for marker in markers if marker in content]


def accepts_mutant_flag(binary: pathlib.Path) -> bool:
    # With --help the command parses its flags, and starts no node.
    done = sh([binary, "start", "--mutant", "AckBeforeAppend", "--help"], quiet=True, check=False)
    return bool(done.returncode == 0)


def lint_other_configurations() -> None:
    """Runs clippy on what the lane `lint` does not compile: the release, a dependent's simulation, and no features."""
    clippy = ["cargo", "clippy", "--locked", "-q"]
    # This is also the check that the binary compiles without assertions, and so without the mutants.
    sh([*clippy, "--release", "--bin", "highwater", "--", "-D", "warnings"], cargo.ENVIRONMENT)
    foreign = {"CARGO_TARGET_DIR": str(cargo.TARGET / "foreign"), "RUSTFLAGS": "--cfg madsim"}
    sh([*clippy, "-p", "highwater-node", "-p", "highwater-client", "--", "-D", "warnings"], foreign)
    sh([*clippy, "--no-default-features", "-p", "highwater-sim", "-p", "highwater-sandbox", "--", "-D", "warnings"], cargo.ENVIRONMENT)


def check_wheel(wheel: pathlib.Path, binary: pathlib.Path) -> None:
    """Checks that the wheel has this binary and the licence. The lane `sandbox` installs a wheel and runs it."""
    version = wheel.name.split("-")[1]
    expected = {f"highwater-{version}.data/scripts/highwater": binary, f"highwater-{version}.dist-info/licenses/LICENSE": ROOT / "LICENSE"}
    with zipfile.ZipFile(wheel) as files:
        for name, source in expected.items():
            if name not in files.namelist() or files.read(name) != source.read_bytes():
                raise Failed(f"{wheel.name} does not have {source} as {name}")


def check_packages(binary: pathlib.Path, unoptimised: bool) -> None:
    """Builds the wheel and the archive, and checks that the archive's binary accepts its sample configuration without a warning."""
    printed = sh([ROOT / "ci" / "release", binary, *(["--uncompressed"] if unoptimised else [])], quiet=True).stdout
    wheel, archive = (ROOT / line for line in printed.splitlines()[-2:])
    check_wheel(wheel, binary)
    with tempfile.TemporaryDirectory() as directory, tarfile.open(archive) as files:
        files.extractall(directory)
        top, = pathlib.Path(directory).iterdir()
        checked = sh([top / "bin" / "highwater", "start", top / "config" / "server.properties", "--check"], quiet=True)
        if "WARN" in checked.stdout + (checked.stderr or ""):
            raise Failed("config/server.properties causes a warning")
        if "highwater" not in (top / "completions" / "highwater.bash").read_text():
            raise Failed("the archive has no completions")


def release(unoptimised: bool) -> dict[str, int]:
    if not unoptimised:
        lint_other_configurations()
    shipped = (cargo.without_assertions if unoptimised else cargo.release)("highwater")
    debug = cargo.build("highwater")
    for markers, control in (SIMULATOR, cargo.build("highwater-sim")), (MUTANTS, debug):
        if found_in(control, markers) != markers:
            raise Failed(f"{control} lacks one of {markers}, so their absence from the release proves nothing")
        if found := found_in(shipped, markers):
            raise Failed(f"{shipped} contains {found}")
    if not accepts_mutant_flag(debug) or accepts_mutant_flag(shipped):
        raise Failed("the debug build must accept `start --mutant`, and the release must reject it")
    check_packages(shipped, unoptimised)
    return {"bytes": shipped.stat().st_size}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane release", description=__doc__)
    parser.add_argument("--unoptimised", action="store_true", help="build the same code without optimisation, as `ci/test release` does")
    given = parser.parse_args()
    lane("release", lambda: release(given.unoptimised))
