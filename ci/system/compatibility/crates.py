"""Compares the public items of every library crate with those of a release, using cargo-semver-checks.

The tool would build each crate alone, without the workspace's lock file and cfgs. The crates of 0.2.0 do not build that way, and the
simulator's would be empty. So it is given the rustdoc JSON of one `cargo doc` per side.
"""
import hashlib
import json
import pathlib
import shutil
import subprocess
import tempfile
from typing import Any

from support import cargo
from support.cache import CACHE, locked
from support.run import ROOT, Failed, say, sh
from system.compatibility import releases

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


def packages(tree: pathlib.Path) -> list[dict[str, Any]]:
    """Returns the packages that a user may depend on, which excludes the tools in ci/."""
    metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=tree))
    tools = f"{metadata['workspace_root']}/ci/"
    return [package for package in metadata["packages"] if package["publish"] != [] and not package["manifest_path"].startswith(tools)]


def document(tree: pathlib.Path, destination: pathlib.Path) -> None:
    """Writes PACKAGE.json for each library, and the index."""
    for stale in TARGET / "doc", destination:
        shutil.rmtree(stale, ignore_errors=True)
    # RUSTDOCFLAGS would replace the cfgs in the tree's .cargo/config.toml, whereas --config adds to them.
    flags = f"build.rustdocflags={json.dumps(RUSTDOC_FLAGS)}"
    sh(["cargo", "doc", "--locked", "-q", "--workspace", "--lib", "--no-deps", "--config", flags], ENVIRONMENT, cwd=tree)
    destination.mkdir(parents=True)
    features = {}
    for package in packages(tree):
        for target in package["targets"]:
            if "lib" in target["kind"]:
                file = TARGET / "doc" / f"{target['name']}.json"
                if len(json.loads(file.read_bytes())["index"]) <= 1:
                    raise Failed(f"{package['name']} has no items: unset RUSTFLAGS and RUSTDOCFLAGS, which replace `--cfg madsim`")
                shutil.move(file, destination / f"{package['name']}.json")
                features[package["name"]] = sorted(package["features"])
    (destination / INDEX).write_text(json.dumps(features))


def baseline(commit: str) -> pathlib.Path:
    """Returns the directory with a release's JSON, which is cached for each toolchain."""
    key = hashlib.sha256(subprocess.check_output(["rustdoc", "--version"], cwd=ROOT) + " ".join(RUSTDOC_FLAGS).encode()).hexdigest()
    home = CACHE / "rustdoc-json" / f"{commit}-{key[:12]}"
    if not (home / INDEX).exists():
        # Outside the checkout, because cargo would merge the two .cargo/config.toml files.
        with tempfile.TemporaryDirectory() as temporary:
            tree = pathlib.Path(temporary)
            releases.extract(commit, tree)
            # While both sides have the same version, cargo would take the artifacts of one for those of the other.
            clean = ["cargo", "clean", "--locked", "-q", "--workspace"]
            sh(clean, ENVIRONMENT, cwd=tree)
            document(tree, home)
            sh(clean, ENVIRONMENT, cwd=tree)
    return home


def compare(released: pathlib.Path, current: pathlib.Path) -> dict[str, int]:
    """Fails if a crate in `current` breaks a program written against `released`."""
    before, now = (json.loads((side / INDEX).read_text()) for side in (released, current))
    breaks = [f"{name} is gone" for name in before if name not in now]
    for name in sorted(before.keys() & now.keys()):
        breaks += [f"{name} has lost its feature `{feature}`" for feature in before[name] if feature not in now[name]]
        # Without --release-type, a step from 0.2 to 0.3 would allow any change.
        done = sh([tool(), "semver-checks", "--release-type", "minor", "--baseline-rustdoc", released / f"{name}.json",
                   "--current-rustdoc", current / f"{name}.json"], quiet=True, check=False)
        say(done.stdout)
        if done.returncode == EXIT_CODE_OF_A_BREAK:
            breaks.append(f"{name} has a breaking change, shown above")
        elif done.returncode:
            raise Failed(f"{TOOL} could not check {name}: see above")
    if breaks:
        raise Failed("; ".join(breaks))
    return {"crates": len(before)}


def check(commit: str) -> dict[str, int]:
    with locked("compat.lock"):
        released = baseline(commit)
        document(ROOT, TARGET / "current")
        return compare(released, TARGET / "current")
