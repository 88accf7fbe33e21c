"""Runs `highwater test` on the services in ci/system/services: it must report each bug in time, and pass each correct version.

A case is a service's correct version, such as java-invoicer, or a variant with one bug, such as java-invoicer-no-rewind. Both run with
the same options. Each run's report and stderr are in target/services/CASE-SEED.
"""
import argparse
import concurrent.futures
import contextlib
import fnmatch
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from support import cargo, kafka
from support.cache import apt, conda_program, locked, npm, python
from support.run import ROOT, Failed, lane, say, sh

SOURCES = ROOT / "ci" / "system" / "services"
BUILD = cargo.TARGET / "services-build"
RUNS = cargo.TARGET / "services"
REPORT_WITHIN_SECONDS = 120
# For a service with several stages, topics or frameworks.
SHAPE_WITHIN_SECONDS = 180
# `highwater test` should give up by itself long before.
HANG_SECONDS = 600
CORRECT_SEEDS = 10
CORRECT = "correct"

LOST, DUPLICATED, ABORTED, REORDERED = "lost records", "duplicated records", "aborted records", "reordered records"
CHECK_FAILED = "check failed"
FENCING = "instances fence each other"


@functools.cache
def interpreter() -> str:
    return str(python())


@functools.cache
def java_command(directory: str = "java") -> list[str]:
    jars = kafka.classpath(kafka.VERSIONS[-1], SOURCES / directory / "pom.xml")
    sources = sorted((SOURCES / directory).glob("*.java"))
    digest = hashlib.sha256(b"".join([jars.encode(), *(source.read_bytes() for source in sources)])).hexdigest()[:12]
    classes = BUILD / f"java-{digest}"
    with locked("services.lock"):
        if not (classes / "ready").exists():
            sh(["javac", "-proc:none", "-cp", jars, "-d", classes, *sources], quiet=True)
            (classes / "ready").touch()
    # With these, a killed JVM leaves no file behind, such as RocksDB's library.
    flags = ["-Xmx256m", *kafka.SHORT, "-XX:-UsePerfData", "-Djava.io.tmpdir={dir}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
    return ["java", *flags, "-cp", f"{classes}:{jars}"]


@functools.cache
def go_binary() -> str:
    with locked("services.lock"):
        sh(["go", "build", "-o", BUILD / "go", "."], {"GOTOOLCHAIN": "local", "GOWORK": "off"}, quiet=True, cwd=SOURCES / "go")
    return str(BUILD / "go")


def placeholders(variant: str) -> list[str]:
    return [variant, "{bootstrap}", "{instance}", "{dir}"]


def python_service(name: str, variant: str) -> list[str]:
    return [interpreter(), "-B", str(SOURCES / "python" / f"{name}.py"), *placeholders(variant)]


def java_service(name: str, variant: str) -> list[str]:
    return [*java_command(), name.capitalize(), *placeholders(variant)]


def go_service(name: str, variant: str) -> list[str]:
    return [go_binary(), name, *placeholders(variant)]


def example_service(name: str, variant: str) -> list[str]:
    flags = ["--transactional"] if variant == CORRECT else []
    return [interpreter(), str(ROOT / "examples" / "python" / f"{name}.py"), "{bootstrap}", "{instance}", *flags]


def spring_service(name: str, variant: str) -> list[str]:
    return [*java_command("spring"), name.capitalize(), variant]


def faststream_service(name: str, variant: str) -> list[str]:
    packages = [f"faststream[confluent]=={'0.7.8' if variant == CORRECT else variant}", "confluent-kafka==2.16.1"]
    return [str(python(packages)), str(SOURCES / "libraries" / f"faststream_{name}.py")]


def platformatic_service(name: str, variant: str) -> list[str]:
    modules = npm(f"@platformatic/kafka@{'2.12.1' if variant == CORRECT else variant}")
    node = conda_program("node", "nodejs", "24")
    return ["env", f"NODE_PATH={modules}", str(node), str(SOURCES / "libraries" / f"platformatic_{name}.cjs")]


# By the first word of a service's name. Each builds what is needed, and returns the command of one variant.
COMMANDS: dict[str, Callable[[str, str], list[str]]] = {
    "python": python_service, "java": java_service, "go": go_service, "example": example_service, "spring": spring_service,
    "faststream": faststream_service, "platformatic": platformatic_service,
    # Its file names the programs.
    "file": lambda _name, _variant: [],
}


@dataclass(frozen=True)
class Service:
    name: str
    options: str
    # What `highwater test` must report for each variant with a bug.
    bugs: dict[str, str]
    has_check: bool = False
    # For some variants, a pattern for the start of the reported cause, in the form `CODE: TEXT`.
    causes: dict[str, str] = field(default_factory=dict)
    # The time for the report of a bug, if it is not the usual one.
    seconds: int = 0


def copies(topic: str, guarantee: str) -> str:
    return f"--reads orders --writes {topic} --expect {guarantee}"


SERVICES = [
    Service("example-billing", copies("invoices", "exactly-once"), {"no-transaction": DUPLICATED}),
    Service("python-mailer", copies("mails", "at-least-once"), {"auto-store": LOST, "ignored-send-error": LOST}),
    Service("python-payments", "--reads orders",
            {"new-key": CHECK_FAILED, "memory-dedup": CHECK_FAILED, "check-then-charge": CHECK_FAILED}, has_check=True),
    Service("python-loyalty", copies("notifications", "at-least-once"), {"check-then-act": CHECK_FAILED}, has_check=True),
    Service("python-shipping", copies("shipments", "at-least-once"), {"no-outbox": LOST}),
    Service("python-relay", "--writes orders --expect at-least-once --instances 1", {"delete-first": LOST}),
    Service("java-enricher", copies("enriched", "at-least-once"), {"commit-first": LOST, "unflushed": LOST, "acks-1": LOST}),
    Service("java-invoicer", copies("invoices", "exactly-once"),
            {"kept-state": DUPLICATED, "no-rewind": LOST, "offsets-outside": DUPLICATED, "read-uncommitted": ABORTED}),
    # A share group drops a record at its delivery limit, however correct the worker is. 25 is the highest limit that Kafka allows.
    Service("java-packer", copies("parcels", "at-least-once") + " --set group.share.max.delivery.count.limit=25", {"accept-first": LOST}),
    Service("java-counter", copies("counts", "exactly-once"), {"default-guarantee": DUPLICATED}),
    Service("go-alerter", copies("alerts", "at-most-once"), {"no-idempotence": DUPLICATED, "resend": DUPLICATED}),
    Service("go-auditor", copies("audit", "exactly-once"), {"shared-id": FENCING, "read-uncommitted": ABORTED}),
    Service("go-dispatcher", copies("dispatches", "at-least-once") + " --ordered", {"round-robin": REORDERED}),
    Service("go-forwarder", copies("forwarded", "at-least-once"), {"mark-first": LOST, "ignored-send-error": LOST}),
    Service("python-join", "--reads orders --reads payments --join --writes paid", {"memory-state": LOST},
            causes={"memory-state": "commit-before-join"}),
    Service("python-totals", "--reads orders --topic totals --input orders.jsonl --match json:id"
            " --check 'python python/check_totals.py {topics}'", {"no-dedup": CHECK_FAILED}, causes={"no-dedup": "redelivered"}),
    Service("python-fanout", "--reads orders --writes invoices --also-writes audit --topic dead --faults all,malformed-input",
            {"unchecked-audit": LOST, "no-dead-letters": "blocked by a malformed record"},
            causes={"unchecked-audit": "ignored-send-error: .* to audit", "no-dead-letters": "poison-record"}),
    Service("file-chain", "--config chain.toml", {"commit-first": LOST}, causes={"commit-first": "commit-before-write: shipping"}),
    Service("python-checkout", "--writes orders --match json:id"
            " --load 'curl -fsS --noproxy 127.0.0.1 -X PUT 127.0.0.1:{port}/orders/{n} && echo {n}'",
            {"delete-first": LOST}, causes={"delete-first": "accept-before-write"}),
    Service("spring-billing", "--config spring/highwater.toml", {"unawaited-send": LOST},
            causes={"unawaited-send": "(commit-before-write|ignored-send-error): .* to invoices"}),
    Service("python-pool", copies("invoices", "at-least-once"), {"highest-offset": LOST}, causes={"highest-offset": "commit-before-write"}),
    Service("python-retrier", copies("invoices", "at-least-once"), {"gives-up": LOST},
            causes={"gives-up": "ignored-send-error: .* 3 times"}),
    Service("python-window", "--reads orders --topic windows --check 'python python/check_windows.py'", {"commits-too-far": CHECK_FAILED},
            causes={"commits-too-far": "committed-without-effect"}),
    Service("java-tally", "--reads orders --topic counts --input orders.jsonl --match json:id --check 'python python/check_counts.py'",
            {"default-guarantee": CHECK_FAILED}, seconds=240),
    # Publicly reported bugs. A variant is the library's version.
    Service("faststream-copy", copies("invoices", "at-least-once"), {"0.6.2": LOST},
            causes={"0.6.2": "commit-before-write|ignored-send-error"}),
    Service("platformatic-relay", "--writes orders", {"2.2.3": LOST}, causes={"2.2.3": "reused-sequence"}),
]


@dataclass(frozen=True)
class Case:
    service: Service
    variant: str

    @property
    def name(self) -> str:
        return self.service.name if self.variant == CORRECT else f"{self.service.name}-{self.variant}"

    @property
    def expected(self) -> str | None:
        return self.service.bugs.get(self.variant)

    def arguments(self) -> list[str]:
        """Builds the service, and returns the arguments of `highwater test`."""
        options = shlex.split(self.service.options)
        if "--load" in options:
            apt("curl", "curl")
        if self.service.has_check:
            options += ["--check", shlex.join([interpreter(), str(SOURCES / "python" / "check_effects.py")]) + " {dir} {input}"]
        language, _, name = self.service.name.partition("-")
        return [*options, "--", *COMMANDS[language](name, self.variant)]


CASES = [Case(service, variant) for service in SERVICES for variant in [*service.bugs, CORRECT]]


@dataclass(frozen=True)
class Outcome:
    verdict: str
    kind: str | None
    warnings: list[str]
    seconds: float
    cause: str = ""


def execute(command: list[str], directory: pathlib.Path) -> Outcome:
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    (directory / "command.txt").write_text(shlex.join(command) + "\n")
    began = time.monotonic()
    with (open(directory / "stdout.json", "w") as stdout, open(directory / "stderr.txt", "w") as stderr,
          subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, cwd=SOURCES) as process):
        try:
            process.wait(HANG_SECONDS)
        except subprocess.TimeoutExpired:
            # SIGTERM lets the command stop its instances.
            process.terminate()
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(30)
            process.kill()
            return Outcome("hung", None, [], time.monotonic() - began)
    seconds = time.monotonic() - began
    try:
        report = json.loads((directory / "stdout.json").read_text())
    except ValueError:
        return Outcome("no report", None, [], seconds)
    if process.returncode != {"passed": 0, "violation": 1, "unknown": 2}[report["verdict"]]:
        return Outcome(f"exit {process.returncode}", None, [], seconds)
    violation = report["violation"] or {}
    cause = "{code}: {text}".format(**violation["cause"]) if violation else ""
    return Outcome(report["verdict"], violation.get("kind"), [one["code"] for one in report["warnings"]], seconds, cause)


def problem(case: Case, outcome: Outcome) -> str | None:
    """Returns what is wrong with the outcome, or None."""
    if case.expected is None:
        return None if outcome.verdict == "passed" else "expected a pass"
    if outcome.kind != case.expected:
        return f"expected {case.expected}"
    if not re.match(cause := case.service.causes.get(case.variant, "(?!unexplained)"), outcome.cause):
        return f"expected the cause {cause}"
    limit = case.service.seconds or (SHAPE_WITHIN_SECONDS if case.service.causes else REPORT_WITHIN_SECONDS)
    return f"took more than {limit} s" if outcome.seconds > limit else None


@contextlib.contextmanager
def cpu_hogs(count: int) -> Iterator[None]:
    # A hog ends by itself if the lane is killed.
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: sum(range(100_000))"
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", spin])).kill)
        yield


def find_binary() -> str:
    binary = os.environ.get("HIGHWATER_BINARY") or str(cargo.build("highwater"))
    if not (found := shutil.which(binary)):
        raise Failed(f"{binary} is not an executable")
    return os.path.abspath(found)


def run_verdicts(jobs: int) -> dict[str, int]:
    command = [interpreter(), "-m", "pytest", "-pno:cacheprovider", "--tb=short", "-n", str(jobs), SOURCES]
    done = sh(command, {"HIGHWATER_BINARY": find_binary()}, quiet=True)
    return {"tests": int(re.findall(r"(\d+) passed", done.stdout)[-1])}


def run_cases(runs: list[tuple[Case, int]], jobs: int, busy: bool) -> dict[str, int]:
    binary = find_binary()
    # Everything is built before the first run, so that no compiler counts against a run's time.
    arguments = {case.name: case.arguments() for case, _ in runs}
    path = f"PATH={os.path.dirname(interpreter())}:{os.environ['PATH']}"

    def run(case: Case, seed: int) -> Outcome:
        directory = RUNS / f"{case.name}-{seed}"
        command = ["env", path, f"VARIANT={case.variant}", binary, "test"]
        return execute([*command, "--seed", str(seed), "--out", str(directory), "--output", "json", *arguments[case.name]], directory)

    failed, slowest = [], 0.0
    with cpu_hogs(2 * (os.cpu_count() or 1) if busy else 0), contextlib.ExitStack() as stack:
        pool = concurrent.futures.ThreadPoolExecutor(jobs)
        # After Ctrl-C, no further run may start.
        stack.callback(pool.shutdown, cancel_futures=True)
        futures = {pool.submit(run, case, seed): (case, seed) for case, seed in runs}
        for future in concurrent.futures.as_completed(futures):
            (case, seed), outcome = futures[future], future.result()
            line = f"{case.name:34} seed={seed:<3} {outcome.verdict:9} {outcome.kind or '-':18} {outcome.seconds:4.0f} s"
            if outcome.cause:
                line += f"  cause={outcome.cause.partition(':')[0]}"
            if outcome.warnings:
                line += f"  warnings={','.join(outcome.warnings)}"
            if wrong := problem(case, outcome):
                line += f"  FAILED: {wrong}"
                failed.append(f"{case.name}-{seed}")
            say(line)
            if case.expected:
                slowest = max(slowest, outcome.seconds)
    if failed:
        raise Failed(f"{len(failed)} of {len(runs)} runs failed; see these directories in {RUNS}: {' '.join(sorted(failed))}")
    bugs = sum(1 for case, _ in runs if case.expected)
    return {"reported": bugs, "passed": len(runs) - bugs, "slowest_report_seconds": round(slowest)}


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/lane services", description=__doc__)
    parser.add_argument("--bugs", action="store_true", help="run the variants with a bug; by default both kinds run")
    parser.add_argument("--correct", action="store_true", help="run the correct versions")
    parser.add_argument("--verdicts", action="store_true", help="run only the short cases of test_verdicts.py")
    parser.add_argument("--seeds", type=int, metavar="N", help=f"by default 1 for a bug, and {CORRECT_SEEDS} for a correct version")
    parser.add_argument("--first-seed", type=int, default=1, metavar="N")
    parser.add_argument("--only", nargs="+", default=["*"], metavar="NAME", help="these cases; a name may be a pattern, such as 'go-*'")
    parser.add_argument("--jobs", type=int, default=4, metavar="N", help="runs at a time; by default 4")
    parser.add_argument("--busy", action="store_true", help="run two CPU hogs for each core beside the tests")
    parser.add_argument("--list", action="store_true", help="print the chosen cases and their expected results, and run nothing")
    given = parser.parse_args()
    if given.jobs < 1 or (given.seeds is not None and given.seeds < 1):
        parser.error("--jobs and --seeds must be at least 1")
    if given.verdicts:
        lane("services", lambda: run_verdicts(given.jobs))
        return
    if unknown := [pattern for pattern in given.only if not fnmatch.filter([case.name for case in CASES], pattern)]:
        parser.error(f"unknown case {' '.join(unknown)}; --list prints the cases")
    cases = [case for case in CASES if any(fnmatch.fnmatch(case.name, pattern) for pattern in given.only)]
    if given.bugs != given.correct:
        cases = [case for case in cases if bool(case.expected) == given.bugs]
    if not cases:
        parser.error("no case matches these options")
    if given.list:
        for case in cases:
            print(f"{case.name:34} {case.expected or 'passed':18} {case.service.options}{' --check' if case.service.has_check else ''}")
        return
    runs = [(case, given.first_seed + n) for case in cases for n in range(given.seeds or (1 if case.expected else CORRECT_SEEDS))]
    # Every case runs once before any runs twice, so that an interrupted lane has covered the most.
    runs.sort(key=lambda run: run[1])
    lane("services", lambda: run_cases(runs, given.jobs, given.busy))


if __name__ == "__main__":
    main()
