"""Reads the results of a release's tests, and compares them with the table of known failures."""
import itertools
import pathlib
import re
from collections.abc import Collection
from xml.etree import ElementTree

from support.run import ROOT, Failed
from system.compatibility.releases import RELEASES

KNOWN_FAILURES = pathlib.Path(__file__).with_name("known-failures.tsv")
CHANGELOG = ROOT / "CHANGELOG.md"

# Whether each test that ran has passed, by its name.
Outcomes = dict[str, bool]


def breaking_changes(changelog: str) -> dict[str, set[str]]:
    """Returns the titles under "Breaking changes" of each version, the newest version first.

    A title is the bold text that begins an entry, without its final punctuation.
    """
    titles = {}
    for version, text in re.findall(r"^## (\S+)\n(.*?)(?=^## |\Z)", changelog, re.M | re.S):
        section = text.partition("\n### Breaking changes\n")[2].partition("\n### ")[0]
        titles[version] = {" ".join(title.split()).rstrip(".,:") for title in re.findall(r"^- \*\*(.+?)\*\*", section, re.M | re.S)}
    return titles


def known_failures(table: str, releases: Collection[str], changelog: str) -> dict[str, set[str]]:
    """Returns the tests that the table lists for each release. Fails unless each row names a breaking change of a later version."""
    known: dict[str, set[str]] = {release: set() for release in releases}
    titles = breaking_changes(changelog)
    for row in table.splitlines()[1:]:
        fields = row.split("\t")
        if len(fields) != 4 or not all(fields) or fields[0] not in known:
            raise Failed(f"{KNOWN_FAILURES.name}: expected a release ({', '.join(releases)}), a test, the version that broke it and the "
                         f"title of the breaking change, but found {row!r}")
        release, test, broken_by, title = fields
        if broken_by not in itertools.takewhile(release.__ne__, titles):
            raise Failed(f"{KNOWN_FAILURES.name}: {test} is broken by {broken_by}, but the changelog has no such version after {release}")
        if title not in titles[broken_by]:
            raise Failed(f'{test} of {release} is a known failure, but "Breaking changes" of {broken_by} in {CHANGELOG.name} has no entry '
                         f"that begins with **{title}.**")
        known[release].add(test)
    return known


def read_known_failures() -> dict[str, set[str]]:
    return known_failures(KNOWN_FAILURES.read_text(), RELEASES, CHANGELOG.read_text())


def from_libtest(suite: str, stdout: str) -> Outcomes:
    """Reads the output of a Rust test executable."""
    # What follows is the output of the failed tests, which may quote another test run.
    progress = stdout.partition("\nfailures:\n")[0]
    lines = re.findall(r"^test (\S+)(?: - should panic)? \.\.\. (ok|FAILED)$", progress, re.M)
    outcomes = {f"{suite}::{name}": result == "ok" for name, result in lines}
    summary = re.search(r"^test result: \w+\. (\d+) passed; (\d+) failed;.*\s*\Z", stdout, re.M)
    passed = sum(outcomes.values())
    if not summary or (int(summary[1]), int(summary[2])) != (passed, len(outcomes) - passed):
        raise Failed(f"{suite} did not report the result of every test:\n{stdout}")
    if not outcomes:
        raise Failed(f"no test of {suite} ran:\n{stdout}")
    return outcomes


def from_junit(project: str, report: str) -> Outcomes:
    """Reads the report of `pytest --junitxml`, or one of Maven's. An error in a fixture counts as a failure of its test."""
    outcomes: Outcomes = {}
    for case in ElementTree.fromstring(report).iter("testcase"):
        if case.find("skipped") is None:
            name = f"{project}/{case.get('classname')}::{case.get('name')}"
            # A test whose teardown fails too is reported twice.
            outcomes[name] = outcomes.get(name, True) and case.find("failure") is None and case.find("error") is None
    if not outcomes:
        raise Failed(f"no test of {project} ran")
    return outcomes


def problems(outcomes: Outcomes, known: set[str]) -> list[str]:
    """Returns each difference between one release's results and its known failures."""
    if not outcomes:
        return ["no test ran"]
    failed = {name for name, passed in outcomes.items() if not passed}
    return [
        *(f"{name} fails" for name in sorted(failed - known)),
        *(f"{name} passes, but is a known failure" for name in sorted((known & outcomes.keys()) - failed)),
        *(f"{name} did not run, but is a known failure" for name in sorted(known - outcomes.keys())),
    ]
