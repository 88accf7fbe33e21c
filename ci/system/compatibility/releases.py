"""The releases that the compatibility promise covers, and their sources in git."""
import pathlib

from support.run import Failed, sh

# The commit of each version. Add every new release.
RELEASES = {"0.2.0": "12af9a4b", "0.3.0": "a3edf7a9", "0.4.0": "1bee64ba", "0.5.0": "ce87a62f"}


def extract(commit: str, tree: pathlib.Path) -> None:
    """Writes the files of a commit into an existing directory."""
    if sh(["git", "-c", "safe.directory=*", "archive", "-o", tree / "release.tar", commit], check=False).returncode:
        raise Failed(f"cannot read the release's commit {commit}: in a shallow clone, run `git fetch --unshallow`")
    sh(["tar", "-xf", "release.tar"], cwd=tree)
