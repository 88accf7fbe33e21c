"""Checks that a program written against the last release still works.

  ci/lane compat                  commands, flags, JSON keys, metrics, config keys, HTTP routes and API versions; takes seconds
  ci/lane compat crates           the items of the public crates that the user's pages show; takes minutes
  ci/lane compat behaviour        the release's examples, and the tests in its user's pages; takes longest
  ci/lane compat record COMMIT    makes COMMIT the last release. The binary must be a build of that commit.

docs/internals/compatibility.md states the promise, and what this lane cannot see.
"""
import argparse
import collections
import pathlib
import tempfile

from support import cargo
from support.cli import Cli
from support.run import Failed, lane
from system.compatibility import arguments, behaviour, crates, mirror, node, sandbox, snapshot


def probe(binary: pathlib.Path) -> set[str]:
    with tempfile.TemporaryDirectory() as directory:
        cli = Cli(binary, pathlib.Path(directory))
        return {*arguments.facts(cli), *node.facts(cli), *mirror.facts(cli), *sandbox.facts(cli)}


def compat(given: argparse.Namespace) -> dict[str, int]:
    if given.part == "crates":
        return crates.check(snapshot.read()[0])
    if given.part == "behaviour":
        return behaviour.check(snapshot.read()[0])
    binary = (given.binary or cargo.build("highwater")).resolve()
    current = probe(binary)
    if given.part == "record":
        snapshot.write(Cli(binary, binary.parent).json("version")[0]["version"], given.commit, current)
    commit, released = snapshot.read()
    if breaks := snapshot.breaks(snapshot.with_former_aliases(released), current):
        raise Failed("\n  ".join([f"these changes break programs written against {commit}:", *breaks]))
    return collections.Counter(fact.split()[0] for fact in sorted(released))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="ci/lane compat", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", choices=["crates", "behaviour", "record"])
    parser.add_argument("commit", nargs="?", metavar="COMMIT")
    parser.add_argument("--binary", type=pathlib.Path, help="use this binary instead of building one")
    options = parser.parse_args()
    if (options.part == "record") != bool(options.commit):
        parser.error("`record` needs a commit, and no other part takes one")
    lane("compat", lambda: compat(options))
