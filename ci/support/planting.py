"""Copies the working tree, and lets `ci/tools/plant` rewrite the copy's sources."""
import filecmp
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Iterable

from support import cargo
from support.run import ROOT, listed_files

# Lists what was planted. Only a copy has this file.
PLACES = ROOT / "places.tsv"
# Checks and tests stay unchanged.
SPARED = ("mutant.rs", "probe.rs", "lib.rs", "invariant/", "audit.rs", "tests", "rig.rs")


def plant(copy: pathlib.Path, arguments: list[str], directories: list[str]) -> None:
    """Updates `copy`. The tool gets `arguments`, and then the source files in `directories`."""
    planter = cargo.build("highwater-plant")
    with tempfile.TemporaryDirectory() as temporary:
        staging = pathlib.Path(temporary)
        copy_changed(map(pathlib.Path, listed_files(ROOT)), ROOT, staging)
        files = sorted(path.relative_to(staging) for directory in directories for path in (staging / directory).rglob("*.rs"))
        files = [path for path in files if not any(word in path.as_posix() for word in SPARED)]
        with (staging / PLACES.name).open("w") as places:
            subprocess.run([planter, *arguments, *files], cwd=staging, stdout=places, check=True)
        for link in (ROOT / "sim").glob("*/src"):
            if link.is_symlink():
                # git lists a link to a directory, but not the files behind it.
                shutil.copytree(staging / link.resolve().relative_to(ROOT), staging / link.relative_to(ROOT))
        for name in files_in(copy) - files_in(staging):
            (copy / name).unlink()
        copy_changed(files_in(staging), staging, copy)


def files_in(tree: pathlib.Path) -> set[pathlib.Path]:
    paths = (path for top in tree.glob("*") if top.name != "target" for path in [top, *top.rglob("*")])
    return {path.relative_to(tree) for path in paths if path.is_file()}


def copy_changed(names: Iterable[pathlib.Path], source: pathlib.Path, target: pathlib.Path) -> None:
    """Copies only the files that differ, because Cargo rebuilds whatever was touched."""
    for name in names:
        if not (target / name).exists() or not filecmp.cmp(source / name, target / name, shallow=False):
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source / name, target / name)
