"""Resuming the long lane skips only the steps that passed on the same source files."""
import contextlib
import io
import pathlib
import re
import subprocess
import tempfile
import unittest
from unittest import mock

from support import long_lane, schedule
from support.long_lane import Progress, fingerprint

STEPS = [("models", "a"), ("models", "b"), ("models", "c")]


class Resume(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["git", "init", "-q", self.root], check=True)
        (self.root / ".gitignore").write_text("/target\n")
        self.enterContext(mock.patch.object(schedule, "ROOT", self.root))
        self.enterContext(mock.patch.object(schedule.cargo, "TARGET", self.root / "target"))
        self.enterContext(mock.patch.object(long_lane, "PARTS", {"models": lambda: STEPS}))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def run_long(self, resume, failing="", shard=None):
        """Returns the exit code and the models that ran."""
        ran = []

        def run(step):
            ran.append(step[1])
            return schedule.Result(step, step[1] not in failing, "", 0, [])

        with mock.patch.object(schedule, "run", run):
            return schedule.run_long(["models"], resume, shard), "".join(ran)

    def test_only_failed_steps_run_again(self):
        self.assertEqual(self.run_long(resume=False, failing="b"), (1, "abc"))
        self.assertEqual(self.run_long(resume=True), (0, "b"))
        self.assertEqual(self.run_long(resume=True), (0, ""))

    def test_a_later_failure_replaces_an_earlier_pass(self):
        self.run_long(resume=False)
        self.assertEqual(self.run_long(resume=False, failing="c"), (1, "abc"))
        self.assertEqual(self.run_long(resume=True), (0, "c"))

    def test_shards_divide_the_steps_before_passed_ones_are_skipped(self) -> None:
        self.assertEqual(self.run_long(resume=True, shard=(1, 2)), (0, "ac"))
        self.assertEqual(self.run_long(resume=True, shard=(2, 2)), (0, "b"))

    def test_an_edit_runs_everything_again(self):
        self.run_long(resume=False)
        (self.root / "new.rs").write_text("fn main() {}")
        self.assertEqual(self.run_long(resume=True), (0, "abc"))

    def test_a_corrupt_record_runs_everything_again(self):
        file = self.root / "record.json"
        for text in ["", "{", "[]", "{}"]:
            file.write_text(text)
            self.assertEqual(Progress(file, fingerprint(self.root)).remaining(STEPS), STEPS)


class Nightly(unittest.TestCase):
    def test_the_workflow_runs_every_part(self):
        workflow = (schedule.ROOT / ".github" / "workflows" / "nightly.yml").read_text()
        jobs = re.findall(r"^ +- (\w+)(?: --shard (\d+/\d+))?$", workflow, re.M)
        self.assertEqual({part for part, _ in jobs}, set(long_lane.PARTS))
        for part in long_lane.PARTS:
            shards = [shard or "1/1" for name, shard in jobs if name == part]
            self.assertEqual(shards, [f"{number + 1}/{len(shards)}" for number in range(len(shards))], part)
