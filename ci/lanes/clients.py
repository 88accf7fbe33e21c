"""Foreign clients against a real node, and bad input: clients [-k WORDS] [FILES] (the rest goes to pytest).

Files are the test_*.py in ci/system (librdkafka, Kafka's own tools and Connect, franz-go, kafkajs, kafka-python, aiokafka, kcat), apart
from those that the lanes `console`, `services` and `examples` run. A skipped test fails the lane. Without root, the tests that need it
are not selected; `-m root` runs only those.
"""
import os
import pathlib
import sys
import tempfile
import xml.etree.ElementTree as ElementTree

from support import cargo
from support.cache import inside, python
from support.run import ROOT, Failed, lane, say, sh


SYSTEM = ROOT / "ci" / "system"
PATHS = sorted(path for path in SYSTEM.rglob("test_*.py") if path.parent.name not in ("console", "services", "timeline") or path.name == "test_smoke.py")
# Most tests wait: for members of a group, for a node that starts. Those of one file share a node, and run one after another.
SIDE_BY_SIDE = ["-n", "4", "--dist", "loadfile"]


def clients(arguments, name="clients", binary=None):
    # With every assertion, and no sum that may wrap: what bad input only bends in the build that ships, it breaks in this one.
    binary = binary or cargo.build("highwater")
    named = any(not word.startswith("-") and (ROOT / word.split("::")[0]).exists() for word in arguments)
    where = [] if named else PATHS
    # A later `-m` among the arguments replaces this one.
    markers = ["-m", "not long and not root"] if os.geteuid() else []
    with tempfile.TemporaryDirectory(prefix="highwater-clients-") as folder:
        report = pathlib.Path(folder, "report.xml")
        done = sh([python(), "-m", "pytest", "-q", "-p", "no:cacheprovider", "-Wignore::DeprecationWarning", "--durations=10", "--tb=short", f"--rootdir={SYSTEM}",
                   f"--basetemp={folder}/t", f"--junitxml={report}",
                   *SIDE_BY_SIDE, *where, *markers, *arguments],
                  {"HIGHWATER_BINARY": str(binary)}, check=False)
        if not report.exists():
            raise Failed("pytest did not run: see above")
        suite = ElementTree.parse(report).getroot().find("testsuite")
    count = {key: int(suite.get(key)) for key in ("tests", "failures", "errors", "skipped")}
    # The report counts expected failures as skipped too. Only those are known gaps: a test that did not run has checked nothing.
    skipped = [case.get("name") for case in suite.iter("testcase") for mark in case.findall("skipped") if mark.get("type") != "pytest.xfail"]
    for test in skipped:
        say(f"skipped, which counts as a failure: {test}")
    figures = {"tests": count["tests"], "failed": count["failures"] + count["errors"] + len(skipped),
               "known_gaps": count["skipped"] - len(skipped)}
    if done.returncode or figures["failed"] or not figures["tests"]:
        failed = Failed(f"run one test alone with: ci/lane {name} -k NAME" if figures["tests"] else "no test ran")
        failed.figures = figures
        raise failed
    return figures


if __name__ == "__main__":
    inside(pathlib.Path(__file__).resolve())
    lane("clients", lambda: clients(sys.argv[1:]))
