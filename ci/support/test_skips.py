"""What CI skips to save time loses no check."""
import os
import pathlib
import re
import tomllib
import unittest
from collections.abc import Iterator

from support import sources
from support.run import ROOT, listed_files

WORKSPACE = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]


def local_dependencies(package: str) -> Iterator[str]:
    manifest = tomllib.loads((ROOT / package / "Cargo.toml").read_text())
    for table in manifest, *manifest.get("target", {}).values():
        for kind in "dependencies", "dev-dependencies", "build-dependencies":
            for name, entry in table.get(kind, {}).items():
                is_shared = isinstance(entry, dict) and entry.get("workspace")
                base, source = (".", WORKSPACE["dependencies"][name]) if is_shared else (package, entry)
                if isinstance(source, dict) and "path" in source:
                    yield os.path.normpath(pathlib.PurePath(base, source["path"]))


class Devtools(unittest.TestCase):
    def test_the_inputs_cover_every_package_that_the_lane_compiles(self) -> None:
        pending, seen = set(WORKSPACE["members"]) - set(WORKSPACE["default-members"]), set()
        while pending:
            seen.add(package := pending.pop())
            pending |= set(local_dependencies(package)) - seen
        self.assertIn("core/wire", seen)
        self.assertEqual([package for package in seen if not f"{package}/".startswith(sources.DEVTOOLS)], [])


class FirstTier(unittest.TestCase):
    def setUp(self) -> None:
        self.skipped = re.findall(r" --skip (\w+)", (ROOT / ".ci" / "run").read_text())
        self.assertTrue(self.skipped)

    def test_the_second_tier_repeats_the_skipped_bounds(self) -> None:
        first, second = ((ROOT / "models" / "tests" / name).read_text() for name in ("bounded.rs", "optimised.rs"))
        bodies = dict(re.findall(r"fn (\w+)\(\) \{\s*exhaust\((.*)\);\s*\}", first))
        for name in self.skipped:
            self.assertIn(f"{name}: {bodies[name]};", second)

    def test_no_other_test_has_a_skipped_name(self) -> None:
        test = re.compile(rf"test\b.*\]\s*(#\[.*\]\s*)*(async )?fn ({'|'.join(self.skipped)})\(")
        files = [name for name in listed_files(ROOT) if name.endswith(".rs") and test.search((ROOT / name).read_text())]
        self.assertEqual(files, ["models/tests/bounded.rs"])
