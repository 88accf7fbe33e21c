"""Identifies the source files on which a check runs."""
import hashlib
import pathlib
import subprocess
from collections.abc import Iterable

from support.run import Failed, listed_files

LEDGER = "ci/ledger.tsv"
# What the lane `devtools` compiles and reads, as prefixes of paths.
DEVTOOLS = (".cargo/", ".rustfmt.toml", "Cargo.lock", "Cargo.toml", "ci/lanes/devtools.py", "ci/support/cargo.py", "ci/support/run.py",
            "ci/tools/", "core/schemas/", "core/wire/", "jepsen-like/", "rustfmt.toml")


def is_input(name: str) -> bool:
    # The ledger's name is also the prefix of its temporary file.
    return not (name.startswith(("docs/", LEDGER)) or name.endswith(".md"))


def inputs(root: pathlib.Path) -> list[str]:
    """Returns the files that git tracks or would track, without the docs and the ledger."""
    try:
        return [name for name in listed_files(root) if is_input(name)]
    except (OSError, subprocess.CalledProcessError) as error:
        raise Failed(f"git cannot list the files of {root}, and the ledger needs a git checkout") from error


def digest(root: pathlib.Path, names: Iterable[str], salt: bytes = b"") -> str:
    total = hashlib.sha256(salt)
    for name in names:
        total.update(name.encode() + b"\0" + hashlib.sha256((root / name).read_bytes()).digest())
    return total.hexdigest()[:16]


def fingerprint(root: pathlib.Path) -> str:
    """Returns a hash of all inputs, uncommitted changes included."""
    return digest(root, inputs(root))


def compiler(root: pathlib.Path) -> bytes:
    return subprocess.run(["rustc", "--version"], cwd=root, capture_output=True, check=True).stdout


def devtools_fingerprint(root: pathlib.Path) -> str | None:
    """Returns a hash of the inputs of `devtools` and of the compiler's version, or None if they cannot be determined."""
    try:
        return digest(root, (name for name in inputs(root) if name.startswith(DEVTOOLS)), compiler(root))
    except (Failed, OSError, subprocess.CalledProcessError):
        return None


def commit(root: pathlib.Path) -> str:
    """Returns the checked-out commit, followed by `-dirty` if any file but the ledger differs from it."""
    def git(*arguments: str) -> str:
        # Without optional locks, `git status` cannot make a concurrent `git commit` fail, or leave an index that root owns.
        command = ["git", "--no-optional-locks", "-c", "safe.directory=*", *arguments]
        done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
        if done.returncode:
            raise Failed(f"`git {arguments[0]}` failed in {root}: {done.stderr.strip()}")
        return done.stdout.strip()

    changes = git("status", "--porcelain", "--untracked-files=all", "--", ".", f":(exclude){LEDGER}*")
    return git("rev-parse", "--short=10", "HEAD") + ("-dirty" if changes else "")
