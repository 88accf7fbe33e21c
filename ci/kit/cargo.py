"""Builds. Each set of cfgs has a target directory of its own, so that no build undoes another's.

There are three: what ships; what judges it, with all mutants compiled in and none alive, so that asking about them needs no further build; and the
same for simulated machines. Features are those of all packages together, or cargo would build the core anew for each of them.
"""
import contextlib
import functools
import json
import os
import pathlib
import subprocess

from kit.run import ROOT, sh

# Optimised, with every assertion: lanes that run what they build share its artifacts.
PROFILE = "sim"

# For tests and models, and for what runs on simulated machines.
JUDGES, SIMULATED = ("mutant",), ("madsim", "mutant")
# Packages whose tests are asked about mutants and planted faults: the folder, and what it is built with.
JUDGED = {"core": JUDGES, "core/raft": JUDGES, "batches": JUDGES, "node": SIMULATED}
# How users build a binary.
RELEASE = ["cargo", "build", "--locked", "-q", "--release", "--bin"]
# What is different under `--cfg madsim`.
OF_MADSIM = ["-p", "highwater-io-sim", "-p", "highwater-sim", "-p", "highwater-node"]


def environment(*cfgs):
    """What cargo needs to build with these cfgs (`madsim`, `mutant`)."""
    if not cfgs:
        return {"CARGO_TARGET_DIR": str(target())}
    flags = " ".join(f"--cfg {cfg}" for cfg in cfgs)
    # Examples in documentation are built against the same code.
    said = {"CARGO_TARGET_DIR": str(target(*cfgs)), "RUSTFLAGS": flags, "RUSTDOCFLAGS": flags}
    # A simulated world has whole nodes, their clients and the network in it: there it is worth to optimise all of it.
    return said | ({f"CARGO_PROFILE_{PROFILE.upper()}_OPT_LEVEL": "2"} if "madsim" in cfgs else {})


def target(*cfgs):
    """The target directory of these cfgs."""
    return ROOT / "target" / "-".join(cfgs) if cfgs else ROOT / "target"


def packages(*cfgs):
    """The packages that are built with these cfgs."""
    return OF_MADSIM if "madsim" in cfgs else ["--workspace"]


@functools.cache
def tests(*cfgs, of=None):
    """Builds all tests, or at least those of one package; returns the folder of each package with the paths of its tests' binaries."""
    # The simulation may be asked next, and would have all built anew for its features.
    chosen = ["-p", of] if of and cfgs != SIMULATED else packages(*cfgs)
    done = sh(["cargo", "test", "--locked", "-q", "--no-run", "--message-format=json", "--profile", PROFILE, *chosen],
              environment(*cfgs), quiet=True)
    found = {}
    for one in (json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")):
        if one.get("executable") and one["profile"]["test"]:
            folder = pathlib.Path(one["manifest_path"]).parent.relative_to(ROOT).as_posix()
            found.setdefault(folder, []).append(one["executable"])
    return found


def build(package, *cfgs):
    """Builds a package's binary, and returns its path."""
    # There are no examples. That they are asked for has cargo count in the features of tests, which share what is built.
    sh(["cargo", "build", "--locked", "-q", "--profile", PROFILE, *packages(*cfgs), "--bin", package, "--examples"], environment(*cfgs))
    return target(*cfgs) / PROFILE / package


def release(package):
    """Builds a package's binary as its users do, and returns its path."""
    sh([*RELEASE, package], environment())
    return target() / "release" / package


@contextlib.contextmanager
def release_meanwhile(package):
    """Builds it whenever a processor has nothing else to do. Who needs it calls `release` all the same: that waits, or tells why it fails."""
    with subprocess.Popen(["nice", "-n", "19", *RELEASE, package], env=os.environ | environment(), cwd=ROOT, stdin=subprocess.DEVNULL,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as building:
        try:
            yield
        finally:
            building.terminate()
