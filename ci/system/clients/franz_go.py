"""franz-go, the Go client, through a small program of ours."""
import functools
import pathlib
import subprocess

from support.cache import CACHE, locked

SOURCE = pathlib.Path(__file__).parent / "franz-go"


@functools.cache
def franz_go():
    """The program, built once."""
    binary = CACHE / "franz-go"
    with locked():
        subprocess.run(["go", "build", "-o", str(binary), "."], cwd=SOURCE, check=True, timeout=300)
    return binary
