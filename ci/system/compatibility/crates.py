"""Compares the public crates with those of the last release, with cargo-semver-checks. Only the promised items count.

The tool would build each crate alone, without the workspace's lock file and cfgs, and the simulator's would be empty. So it is given the
rustdoc JSON of one `cargo doc` per side.
"""
import hashlib
import json
import pathlib
import shutil
import subprocess
import tempfile

from support import cargo
from support.cache import CACHE, locked
from support.run import ROOT, Failed, say, sh
from system.compatibility import promised, releases

PUBLIC_CRATES = ["highwater-client", "highwater-sandbox", "highwater-sim"]
# It must support the rustdoc JSON format of the Rust toolchain in use.
TOOL = "cargo-semver-checks@0.51.0"
# Both sides share it, so that common dependencies are checked once. It is apart from other builds, because RUSTC_BOOTSTRAP reruns
# build scripts. That variable lets a stable rustdoc write JSON.
TARGET = cargo.TARGET / "compat"
ENVIRONMENT = {"CARGO_TARGET_DIR": str(TARGET), "RUSTC_BOOTSTRAP": "1", "CARGO_INCREMENTAL": "0"}
# Private items show whether a user can construct a struct or implement a trait.
RUSTDOC_FLAGS = ["-Zunstable-options", "--output-format=json", "--document-private-items", "--document-hidden-items", "--cap-lints=allow"]
# Lists the Cargo features of each package. It is written last, so it also marks a directory as complete.
INDEX = "features.json"
EXIT_CODE_OF_A_BREAK = 100


def tool() -> pathlib.Path:
    """Installs the tool without optimisation, because it runs too seldom to repay a longer build."""
    home = CACHE / "cargo-tools" / TOOL
    binary = home / "bin" / "cargo-semver-checks"
    profile = {"CARGO_PROFILE_RELEASE_OPT_LEVEL": "0", "CARGO_PROFILE_RELEASE_LTO": "off", "CARGO_PROFILE_RELEASE_CODEGEN_UNITS": "16"}
    with locked("cargo-tools.lock"):
        if not binary.exists():
            sh(["cargo", "install", "--locked", "-q", "--root", home, TOOL], profile, cwd=CACHE)
    return binary


def document(tree: pathlib.Path, destination: pathlib.Path) -> None:
    """Writes PACKAGE.json for each public crate, and the index."""
    for stale in TARGET / "doc", destination:
        shutil.rmtree(stale, ignore_errors=True)
    # RUSTDOCFLAGS would replace the cfgs in the tree's .cargo/config.toml, whereas --config adds to them.
    flags = f"build.rustdocflags={json.dumps(RUSTDOC_FLAGS)}"
    packages = [f"--package={name}" for name in PUBLIC_CRATES]
    sh(["cargo", "doc", "--locked", "-q", *packages, "--lib", "--no-deps", "--config", flags], ENVIRONMENT, cwd=tree)
    destination.mkdir(parents=True)
    for name in PUBLIC_CRATES:
        file = TARGET / "doc" / f"{name.replace('-', '_')}.json"
        if len(json.loads(file.read_bytes())["index"]) <= 1:
            raise Failed(f"{name} has no items: unset RUSTFLAGS and RUSTDOCFLAGS, which replace `--cfg madsim`")
        shutil.move(file, destination / f"{name}.json")
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=tree))
    features = {package["name"]: sorted(package["features"]) for package in metadata["packages"] if package["name"] in PUBLIC_CRATES}
    (destination / INDEX).write_text(json.dumps(features))


def baseline(commit: str, tree: pathlib.Path) -> pathlib.Path:
    """Returns the directory with the JSON of the release in `tree`, which is cached for each toolchain."""
    options = " ".join([*RUSTDOC_FLAGS, *PUBLIC_CRATES]).encode()
    key = hashlib.sha256(subprocess.check_output(["rustdoc", "--version"], cwd=ROOT) + options).hexdigest()
    home: pathlib.Path = CACHE / "rustdoc-json" / f"{commit}-{key[:12]}"
    if not (home / INDEX).exists():
        # While both sides have the same version, cargo would take the artifacts of one for those of the other.
        clean = ["cargo", "clean", "--locked", "-q", "--workspace"]
        sh(clean, ENVIRONMENT, cwd=tree)
        document(tree, home)
        sh(clean, ENVIRONMENT, cwd=tree)
    return home


def compare(tree: pathlib.Path, released: pathlib.Path, current: pathlib.Path) -> dict[str, int]:
    """Fails if a crate in `current` breaks an item of `released` that the release's `tree` shows."""
    before, now = (json.loads((side / INDEX).read_text()) for side in (released, current))
    breaks: list[str] = []
    count = 0
    for name in PUBLIC_CRATES:
        shown = promised.shown_names(tree, name)
        breaks += [f"{name} has lost its feature `{feature}`" for feature in before[name]
                   if feature in shown.words and feature not in now[name]]
        crate = json.loads((released / f"{name}.json").read_bytes())
        count += len(promised.hide_others(crate, shown))
        reduced = tree / f"{name}.json"
        reduced.write_text(json.dumps(crate))
        # Without --release-type, a step from 0.5 to 0.6 would allow any change.
        done = sh([tool(), "semver-checks", "--release-type", "minor", "--baseline-rustdoc", reduced,
                   "--current-rustdoc", current / f"{name}.json"], quiet=True, check=False)
        say(done.stdout)
        if done.returncode == EXIT_CODE_OF_A_BREAK:
            breaks.append(f"{name} has a breaking change, shown above")
        elif done.returncode:
            raise Failed(f"{TOOL} could not check {name}: see above")
    if breaks:
        raise Failed("; ".join(breaks))
    return {"crates": len(PUBLIC_CRATES), "promised_items": count}


def check(commit: str) -> dict[str, int]:
    # Outside the checkout, because cargo would merge the two .cargo/config.toml files.
    with locked("compat.lock"), tempfile.TemporaryDirectory() as temporary:
        tree = pathlib.Path(temporary)
        releases.extract(commit, tree)
        released = baseline(commit, tree)
        document(ROOT, TARGET / "current")
        return compare(tree, released, TARGET / "current")
