"""`ci/test` records each step, and trusts a row only for the sources on which it passed. The tests run in a repository of their own."""
import concurrent.futures
import contextlib
import io
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from support import ledger, long_lane, schedule, sources

PARTS = {"models": lambda: [("models", "a"), ("models", "b"), ("models", "c")], "devtools": lambda: [("devtools",)]}
# Stands in for `ci/lane`. The environment says which steps fail, and what else a step does.
LANE = """
import os, subprocess, sys
exec(os.environ.get("ACTION", ""))
print(f"{sys.argv[1]}: ran {sys.argv[-1]}")
sys.exit(sys.argv[-1] in os.environ.get("FAILING", "").split())
"""
BURN = "subprocess.run([sys.executable, '-c', 'import time\\nwhile time.process_time() < 0.6: pass'])"


class Repository(unittest.TestCase):
    def setUp(self) -> None:
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("ci/lane", LANE)
        self.write(sources.LEDGER, ledger.HEADER + "\n")
        self.git("init", "-q")
        self.commit()
        self.enterContext(mock.patch.object(schedule, "ROOT", self.root))
        self.enterContext(mock.patch.object(long_lane, "PARTS", PARTS))
        self.enterContext(mock.patch.object(long_lane, "RELEASE", PARTS | {"models": lambda: [("models", "a"), ("models", "c")]}))
        self.compiler = self.enterContext(mock.patch.object(sources, "compiler", return_value=b"rustc 1"))

    def git(self, *arguments: str) -> str:
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", *arguments]
        return subprocess.check_output(command, cwd=self.root, text=True).strip()

    def commit(self) -> None:
        self.git("add", ".")
        self.git("commit", "-qm", "test")

    def write(self, name: str, text: str = "new") -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def call(self, *arguments: str, **env: str) -> tuple[int, str]:
        """Runs `ci/test`, and returns its exit code and output."""
        with (mock.patch.object(sys, "argv", ["ci/test", *arguments]), mock.patch.dict(os.environ, env),
              contextlib.redirect_stdout(io.StringIO()) as output, contextlib.redirect_stderr(output)):
            return schedule.main(), output.getvalue()

    def models(self, *options: str, kind: str = "--long", **env: str) -> tuple[int, str]:
        """Returns the exit code and the models that ran."""
        code, output = self.call(kind, "models", *options, **env)
        return code, "".join(line[-1] for line in output.splitlines() if line.startswith("--- ") and " of " in line and line[-2] == " ")

    def states(self) -> list[str]:
        report = json.loads(self.call("--long", "models", "--status", "--output", "json")[1])
        return [step["state"] for step in report["parts"][0]["steps"]]


class Resume(Repository):
    def test_only_failed_steps_run_again(self) -> None:
        self.assertEqual(self.models(FAILING="b"), (1, "abc"))
        self.assertEqual(self.models("--resume"), (0, "b"))
        self.assertEqual(self.models("--resume"), (0, ""))

    def test_a_later_failure_replaces_an_earlier_pass(self) -> None:
        self.models()
        self.assertEqual(self.models(FAILING="c"), (1, "abc"))
        self.assertEqual(self.models("--resume"), (0, "c"))

    def test_shards_divide_the_steps_before_passed_ones_are_skipped(self) -> None:
        self.assertEqual(self.models("--resume", "--shard", "1/2"), (0, "ac"))
        self.assertEqual(self.models("--resume", "--shard", "2/2"), (0, "b"))
        self.assertEqual(self.models("--status", "--shard", "4/4"), (1, ""))

    def test_a_pass_does_not_count_for_sources_that_were_changed_and_restored(self) -> None:
        self.models("--step", "models a", ACTION=f"open({str(self.root / 'edit')!r}, 'w')")
        (self.root / "edit").unlink()
        self.assertEqual(self.states()[0], "sources changed")

    def test_a_release_shares_its_rows_with_the_long_lane(self) -> None:
        self.assertEqual(self.models("--shard", "2/2", kind="--release"), (0, "c"))
        self.assertEqual(self.models("--resume", kind="--release"), (0, "a"))
        self.assertEqual(self.models("--resume"), (0, "b"))

    def test_an_edit_runs_everything_again(self) -> None:
        self.models()
        self.write("new.rs")
        self.assertEqual(self.models("--resume"), (0, "abc"))

    def test_docs_and_commits_invalidate_nothing(self) -> None:
        self.models()
        for name in "README.md", "ci/README.md", "docs/picture.png":
            self.write(name)
        self.commit()
        self.assertEqual(self.models("--resume"), (0, ""))


class Rows(Repository):
    def test_one_step_runs_alone(self) -> None:
        self.assertEqual(self.call("--long", "--step", "models b")[0], 0)
        self.assertEqual(list(ledger.read(self.root)), ["models b"])

    def test_an_unknown_step_is_an_error(self) -> None:
        self.assertEqual(self.models("--step", "models a", "--step", "models x"), (1, ""))

    def test_each_step_has_the_sources_of_its_own_start(self) -> None:
        self.models(ACTION=f"open({str(self.root / 'new.rs')!r}, 'w')")
        self.assertEqual(self.states(), ["sources changed", "current", "current"])

    def test_uncommitted_changes_mark_the_commit(self) -> None:
        head = self.git("rev-parse", "--short=10", "HEAD")
        self.models()
        self.write("new.rs")
        self.models("--step", "models c")
        self.assertEqual({step: row.commit for step, row in ledger.read(self.root).items()},
                         {"models a": head, "models b": head, "models c": f"{head}-dirty"})

    def test_an_interrupted_step_records_nothing(self) -> None:
        with mock.patch.object(schedule, "run", side_effect=KeyboardInterrupt):
            self.assertEqual(self.models()[0], 130)
        self.assertEqual(ledger.read(self.root), {})

    def test_concurrent_writers_lose_no_row(self) -> None:
        rows = [ledger.Row(f"step {number}", "hash", "-", "commit", "date", "pass", 0) for number in range(100)]
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda row: ledger.record(self.root, row), rows))
        self.assertCountEqual(ledger.read(self.root).values(), rows)

    def test_the_later_run_counts_in_concatenated_ledgers(self) -> None:
        self.write(sources.LEDGER, f"{ledger.HEADER}\na\th\t-\tc\t2026-02\tfail\t1\n{ledger.HEADER}\na\th\t-\tc\t2026-01\tpass\t1\n")
        self.assertEqual(ledger.read(self.root)["a"].result, "fail")

    def test_an_invalid_ledger_is_reported_before_any_step(self) -> None:
        for line in "<<<<<<< HEAD", "a\th\t-\tc\td\tok\t1", "a\th\t-\tc\td\tpass\tx":
            self.write(sources.LEDGER, f"{ledger.HEADER}\n{line}\n")
            code, output = self.call("--long")
            self.assertEqual(code, 1)
            self.assertTrue(output.startswith("ci/test: ci/ledger.tsv:2 "), output)


class Status(Repository):
    def test_each_state(self) -> None:
        self.models("--shard", "1/2", FAILING="c")
        self.assertEqual(self.states(), ["current", "never run", "failed"])
        self.write("new.rs")
        self.assertEqual(self.states(), ["sources changed", "never run", "failed"])
        self.assertIn("3 steps: 0 current, 1 failed, 1 sources changed, 1 never run", self.call("--long", "models", "--status")[1])

    def test_the_exit_code_is_0_only_if_every_step_is_current(self) -> None:
        self.assertEqual(self.call("--release", "--status")[0], 1)
        self.call("--release")
        self.assertEqual(self.call("--release", "--status")[0], 0)
        self.assertEqual(self.call("--long", "--status")[0], 1)


class Default(Repository):
    def default(self, **env: str) -> str:
        """Runs `ci/test` as .ci/run does, and returns the summary."""
        with mock.patch.object(schedule.cargo, "build"), mock.patch.object(schedule, "DEFAULT", ["tests", "devtools", "compat"]):
            return self.call("--skip-cargo-test", **env)[1].partition("--- all lanes")[2]

    def test_devtools_is_skipped_only_after_a_pass_on_its_inputs(self) -> None:
        self.assertIn("devtools: ran", self.default())
        self.assertEqual(ledger.read(self.root), {})
        self.call("--long", "devtools", FAILING="devtools")
        self.assertIn("devtools: ran", self.default())
        self.call("--long", "devtools")
        self.write("node/src/new.rs")
        self.assertRegex(self.default(), r"(?s)\nskipped +devtools: .* 0 failed, 1 skipped")
        self.assertIn("devtools: ran", self.call("devtools")[1])
        self.assertIn("devtools: ran", self.call("--release", "devtools", "--resume")[1])
        self.write("core/schemas/new.wire")
        self.assertIn("devtools: ran", self.default())

    def test_devtools_runs_with_another_or_an_unknown_compiler(self) -> None:
        self.call("--long", "devtools")
        self.compiler.return_value = b"rustc 2"
        self.assertIn("devtools: ran", self.default())
        self.compiler.side_effect = FileNotFoundError
        self.call("--long", "devtools")
        self.assertIn("devtools: ran", self.default())

    def test_the_summary_has_the_times_of_cargo_test(self) -> None:
        self.assertRegex(self.default(**{schedule.CARGO_TEST_TIMES: "70 100 20"}), r"(?s)pass +70 s +120 CPU s  tests:.* 2\.\d CPU minutes")

    def test_cpu_time_includes_children_but_no_concurrent_lane(self) -> None:
        done = self.root / "done"
        action = (f"if sys.argv[1] == 'busy': {BURN}\n"
                  f"while sys.argv[1] == 'idle' and not os.path.exists({str(done)!r}): __import__('time').sleep(0.05)")
        with (mock.patch.dict(os.environ, ACTION=action), contextlib.redirect_stdout(io.StringIO()),
              concurrent.futures.ThreadPoolExecutor(1) as pool):
            idle = pool.submit(schedule.run, ("idle",))
            try:
                busy = schedule.run(("busy",))
            finally:
                done.touch()
        self.assertGreater(busy.cpu_seconds, 0.55)
        self.assertLess(idle.result().cpu_seconds, busy.cpu_seconds - 0.3)
