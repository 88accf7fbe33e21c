"""`ci/release` consults the ledger before it builds. The programs that it calls are stubs here."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from support.run import ROOT

STUBS = {
    "ci/test": 'echo "test $*" >>calls; exit "$STATUS"',
    "ci/tools/dist-binary": "echo build >>calls; echo bin/highwater",
    "ci/tools/wheel": 'shift 2; echo wheel "$@" >>calls; touch target/dist/x.whl; echo target/dist/x.whl',
    "ci/tools/image": "exit 1",
    "bin/highwater": "echo highwater 1.0",
    "bin/rustc": "echo host: test",
}


class Gate(unittest.TestCase):
    def release(self, *arguments: str, is_stale: bool = True) -> tuple[int, list[str]]:
        """Returns the exit code, and the calls of the stubs."""
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, body in STUBS.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(f"#!/bin/sh\n{body}\n")
            (root / name).chmod(0o755)
        for name in "README.md", "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "config", "deploy", "docs", "calls":
            (root / name).touch()
        env = os.environ | {"PATH": f"{root / 'bin'}:{os.environ['PATH']}", "STATUS": str(int(is_stale))}
        script = shutil.copy(ROOT / "ci" / "release", root / "ci")
        done = subprocess.run([script, *arguments], cwd=root, env=env, capture_output=True, check=False)
        return done.returncode, (root / "calls").read_text().splitlines()

    def test_a_stale_ledger_stops_the_build(self) -> None:
        self.assertEqual(self.release(), (1, ["test --release --status"]))

    def test_a_current_ledger_or_the_flag_allows_it(self) -> None:
        self.assertEqual(self.release(is_stale=False), (0, ["test --release --status", "build", "wheel"]))
        self.assertEqual(self.release("--allow-stale"), (0, ["build", "wheel"]))

    def test_packaging_a_binary_needs_no_ledger(self) -> None:
        self.assertEqual(self.release("bin/highwater"), (0, ["wheel"]))
        self.assertEqual(self.release("bin/highwater", "--uncompressed"), (0, ["wheel --uncompressed"]))

    def test_a_mistyped_flag_is_an_error(self) -> None:
        self.assertEqual(self.release("--allow-stail"), (2, []))
