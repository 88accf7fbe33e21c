"""`ci/lane compat behaviour` runs every test that a release shows, against this checkout."""
import pathlib
import tempfile
import tomllib
import unittest

from support import projects
from support.run import ROOT, Failed
from system.compatibility import behaviour, snapshot
from system.compatibility.releases import RELEASES

LIBTEST = """
running 4 tests
test a::passes ... ok
test panics - should panic ... ok
test slow ... ignored, long lane
test fails has been running for over 60 seconds
test fails ... FAILED
"""


class Reports(unittest.TestCase):
    def test_a_documented_test_must_pass(self) -> None:
        self.assertEqual(behaviour.tests_with("FAILED", LIBTEST), ["fails"])
        self.assertEqual(behaviour.count_passed(LIBTEST, ["panics"]), 2)
        with self.assertRaisesRegex(Failed, "did not run: absent, slow"):
            behaviour.count_passed(LIBTEST, ["panics", "slow", "absent"])

    def test_some_test_must_run(self) -> None:
        self.assertEqual(behaviour.reported_count(r"Tests run: (\d+)", "Tests run: 1\nTests run: 3"), 3)
        for output in "", "Tests run: 0":
            with self.assertRaisesRegex(Failed, "no test ran"):
                behaviour.reported_count(r"Tests run: (\d+)", output)


class Inputs(unittest.TestCase):
    def test_each_test_in_the_pages_is_copied_into_one_project(self) -> None:
        with tempfile.TemporaryDirectory() as temporary:
            project = pathlib.Path(temporary)
            (project / "tests").mkdir()
            names = [name for crate in ("highwater_sim", "highwater_sandbox")
                     for name in projects.add_documented_tests(ROOT, crate, project)]
            copied = [file.read_text() for file in (project / "tests").iterdir()]
        blocks = [block for page in projects.user_pages(ROOT) for block in projects.rust_blocks(page.read_text()) if "#[test]" in block]
        self.assertCountEqual(copied, blocks)
        self.assertEqual(len(names), "".join(blocks).count("#[test]"))

    def test_the_recorded_release_is_the_last_one(self) -> None:
        self.assertEqual(snapshot.read()[0][:8], list(RELEASES.values())[-1])

    def test_a_manifest_keeps_its_features_and_other_dependencies(self) -> None:
        manifest = 'a = { path = "../../sim", version = "0.2.0", default-features = false }\nb = { path = "vendor/b", version = "1" }'
        expected = {"a": {"path": str(ROOT / "sim"), "default-features": False}, "b": {"path": "vendor/b", "version": "1"}}
        self.assertEqual(tomllib.loads(projects.with_checkout_paths(manifest)), expected)

    def test_the_java_example_gets_the_current_extension(self) -> None:
        pom = "<version>1</version><artifactId>highwater-junit</artifactId>\n  <version>0.4.0</version>"
        self.assertEqual(behaviour.with_junit_version(pom, "0.5.0"), pom.replace("0.4.0", "0.5.0"))
        with self.assertRaisesRegex(Failed, "must depend on highwater-junit"):
            behaviour.with_junit_version("<version>1</version>", "0.5.0")
