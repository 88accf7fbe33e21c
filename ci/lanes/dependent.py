"""Resolves new projects that depend on Highwater and have no lock file: dependent [--build].

A dependent inherits neither our lock file, nor [patch], profiles or .cargo/config.toml.
"""
import argparse
import json
import pathlib
import re
import shutil
import tempfile
import tomllib

from support import cargo
from support.run import ROOT, Failed, lane, sh

MANIFEST = tomllib.loads((ROOT / "Cargo.toml").read_text())
PAGES = ["testing-your-application.md", "sandbox.md"]
# The simulator and the models vouch only for the locked versions of these crates.
VERIFIED = ("openraft", "madsim")
# The documented setups must not compile these.
HEAVY = {"clap", "jsonwebtoken", "reqwest", "rustls", "ureq", "x509-parser"}


def create(parent: pathlib.Path, name: str, dependencies: str) -> pathlib.Path:
    """Creates a project. Its git dependencies become paths, so that uncommitted changes count."""
    project = parent / name
    sh(["cargo", "new", "-q", "--vcs", "none", project], cwd=parent)
    dependencies = re.sub(r'(highwater-(\w+) = \{) git = "URL"',
                          lambda found: f"{found[1]} path = {json.dumps(str(ROOT / found[2]), ensure_ascii=False)}", dependencies)
    manifest = project / "Cargo.toml"
    manifest.write_text(manifest.read_text().replace("[dependencies]", dependencies))
    return project


def resolve(project: pathlib.Path, rustflags: str) -> set[str]:
    """Checks the versions that a project resolves, and returns the names of the crates that its tests would compile."""
    tree = sh(["cargo", "tree", "-q", "--prefix", "none"], {"RUSTFLAGS": rustflags}, quiet=True, cwd=project).stdout
    crates = set(re.findall(r"^(\S+) v(\S+)", tree, re.M))
    for name, version in sorted(crates):
        # A pre-release promises no compatibility, but Cargo takes the next one all the same.
        if name.startswith(VERIFIED) or "-" in version.partition("+")[0]:
            required = MANIFEST["workspace"]["dependencies"].get(name, "")
            if (required if isinstance(required, str) else required["version"]) != f"={version}":
                raise Failed(f"a new project gets {name} {version}, which nothing pins: depend on the version of Cargo.lock with `=`")
    return {name for name, _ in crates}


def check(parent: pathlib.Path, build: bool) -> dict[str, int]:
    if "patch" in MANIFEST:
        raise Failed("Cargo.toml has a [patch], which no dependent inherits")
    figures, with_defaults = {}, set()
    for page in PAGES:
        setup = re.findall(r"```toml\n(.*?)```", (ROOT / "docs" / page).read_text(), re.S)[0]
        name, rustflags = ("sim", "--cfg madsim") if "highwater-sim" in setup else ("sandbox", "")
        lean = resolve(create(parent, name, setup), rustflags)
        if heavy := lean & HEAVY:
            raise Failed(f"the setup in docs/{page} compiles {', '.join(sorted(heavy))}")
        figures[f"{name}_crates"] = len(lean)
        with_defaults |= resolve(create(parent, f"{name}-defaults", setup.replace(", default-features = false", "")), rustflags)
    if missing := HEAVY - with_defaults:
        raise Failed(f"the default features no longer bring {', '.join(sorted(missing))}")
    if build:
        project = create(parent, "service", '[dependencies]\nhighwater-core = { git = "URL" }\nhighwater-sandbox = { git = "URL" }')
        shutil.copy(ROOT / "ci" / "system" / "dependent" / "main.rs", project / "src")
        environment = {"CARGO_TARGET_DIR": str(cargo.TARGET / "dependent"), "CARGO_PROFILE_DEV_DEBUG": "false"}
        sh(["cargo", "run", "-q"], environment | {"HIGHWATER_MUTANT": "AckBeforeAppend"}, cwd=project)
    return figures


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane dependent", description=__doc__)
    parser.add_argument("--build", action="store_true", help="also run a project with the default features, which must have no mutant")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater-dependent-") as directory:
        lane("dependent", lambda: check(pathlib.Path(directory), given.build))
