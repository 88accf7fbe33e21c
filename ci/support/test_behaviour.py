"""`ci/lane compat behaviour` passes only if exactly the known failures fail."""
import tomllib
import unittest

from support import projects
from support.run import ROOT, Failed
from system.compatibility import behaviour, outcomes, snapshot
from system.compatibility.releases import RELEASES

LIBTEST = """
running 4 tests
test a::passes ... ok
test panics - should panic ... ok
test slow ... ignored, long lane
test fails has been running for over 60 seconds
test fails ... FAILED

failures:

---- fails stdout ----
test fails ... ok
test result: ok. 1 passed; 0 failed; 0 ignored; 0 measured; 3 filtered out; finished in 0.10s

failures:
    fails

test result: FAILED. 2 passed; 1 failed; 1 ignored; 0 measured; 0 filtered out; finished in 61.00s

"""
JUNIT = """<testsuites><testsuite>
<testcase classname="m" name="passes"/>
<testcase classname="m" name="fails"><failure/></testcase>
<testcase classname="m" name="has_no_fixture"><error/></testcase>
<testcase classname="m" name="is_skipped"><skipped/></testcase>
</testsuite></testsuites>"""
CHANGELOG = """# Changelog

## 3

## 2

### Breaking changes

- **Listed,** with **more** text.

#### A subsection

- **On `two.*`
  lines.**

### Fixed

- **A fix.**

## 1

### Breaking changes

- **Older.**
"""


def known_failures(rows: str) -> dict[str, set[str]]:
    return outcomes.known_failures(f"header\n{rows}\n", ["1", "2"], CHANGELOG)


class Verdict(unittest.TestCase):
    def test_only_the_known_failures_may_fail(self) -> None:
        self.assertEqual(outcomes.problems({"a": True, "b": False}, {"b"}), [])
        self.assertEqual(outcomes.problems({"a": False, "b": False}, {"b"}), ["a fails"])

    def test_a_known_failure_must_run_and_fail(self) -> None:
        self.assertEqual(outcomes.problems({"a": True}, {"a"}), ["a passes, but is a known failure"])
        self.assertEqual(outcomes.problems({"a": True}, {"b"}), ["b did not run, but is a known failure"])

    def test_some_test_must_run(self) -> None:
        self.assertEqual(outcomes.problems({}, set()), ["no test ran"])
        with self.assertRaisesRegex(Failed, "no test of s ran"):
            outcomes.from_libtest("s", "test slow ... ignored\n\ntest result: ok. 0 passed; 0 failed; 1 ignored\n")
        with self.assertRaisesRegex(Failed, "no test of p ran"):
            outcomes.from_junit("p", "<testsuites/>")


class Reports(unittest.TestCase):
    def test_libtest(self) -> None:
        self.assertEqual(outcomes.from_libtest("s", LIBTEST), {"s::a::passes": True, "s::panics": True, "s::fails": False})

    def test_an_abort_or_a_garbled_line_is_an_error(self) -> None:
        for stdout in "", LIBTEST.partition("test fails")[0], LIBTEST.replace("... FAILED", "... noise\nFAILED"):
            with self.assertRaisesRegex(Failed, "did not report"):
                outcomes.from_libtest("s", stdout)

    def test_junit(self) -> None:
        self.assertEqual(outcomes.from_junit("p", JUNIT), {"p/m::passes": True, "p/m::fails": False, "p/m::has_no_fixture": False})


class Inputs(unittest.TestCase):
    def test_a_known_failure_belongs_to_one_release(self) -> None:
        self.assertEqual(known_failures("1\ta\t2\tListed"), {"1": {"a"}, "2": set()})
        for row in "3\ta\t2\tListed", "1\ta\t2", "1\ta\t2\t":
            with self.assertRaisesRegex(Failed, "expected a release"):
                known_failures(row)

    def test_only_bold_titles_under_breaking_changes_count(self) -> None:
        self.assertEqual(outcomes.breaking_changes(CHANGELOG), {"3": set(), "2": {"Listed", "On `two.*` lines"}, "1": {"Older"}})

    def test_each_known_failure_is_a_breaking_change_of_the_version_that_broke_it(self) -> None:
        for version, title in ("2", "Missing"), ("2", "List"), ("2", "A fix"), ("2", "Older"), ("3", "Listed"):
            with self.assertRaisesRegex(Failed, f"b of 1 is a known failure.* of {version} .*{title}"):
                known_failures(f"1\ta\t2\tListed\n1\tb\t{version}\t{title}")

    def test_only_a_later_version_breaks_a_test(self) -> None:
        for row in "2\ta\t2\tListed", "2\ta\t1\tOlder", "1\ta\t4\tListed":
            with self.assertRaisesRegex(Failed, "no such version after"):
                known_failures(row)

    def test_the_changelog_lists_every_known_failure(self) -> None:
        self.assertEqual(outcomes.read_known_failures().keys(), RELEASES.keys())

    def test_the_last_recorded_release_is_checked(self) -> None:
        self.assertIn(snapshot.read()[0][:8], [commit[:8] for commit in RELEASES.values()])

    def test_a_manifest_keeps_its_features_and_other_dependencies(self) -> None:
        manifest = 'a = { path = "../../sim", version = "0.2.0", default-features = false }\nb = { path = "vendor/b", version = "1" }'
        expected = {"a": {"path": str(ROOT / "sim"), "default-features": False}, "b": {"path": "vendor/b", "version": "1"}}
        self.assertEqual(tomllib.loads(projects.with_checkout_paths(manifest)), expected)

    def test_the_java_example_gets_the_current_extension(self) -> None:
        pom = "<version>1</version><artifactId>highwater-junit</artifactId>\n  <version>0.4.0</version>"
        self.assertEqual(behaviour.with_junit_version(pom, "0.5.0"), pom.replace("0.4.0", "0.5.0"))
        with self.assertRaisesRegex(Failed, "must depend on highwater-junit"):
            behaviour.with_junit_version("<version>1</version>", "0.5.0")
