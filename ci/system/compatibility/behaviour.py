"""Runs the examples and the library tests of each release against this checkout, as users would run their tests after an upgrade.

The sources come from git and stay unchanged. Each release has one simulated workspace and one on real I/O. Cargo unifies the features
in a workspace, so the releases share two builds of the broker, both with the default features.
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import tomllib
from collections.abc import Iterator
from typing import NamedTuple

from support import cargo, projects
from support.cache import python
from support.run import ROOT, Failed, say, sh
from system.compatibility import outcomes, releases
from system.compatibility.outcomes import Outcomes

EXAMPLES = {*projects.SIMULATED_EXAMPLES, "rdkafka", "python"}
# Releases before 0.4.0 lack this example.
JAVA_EXAMPLE = "java"
# The dependencies of the tests in each library's directory, written as in an example's manifest.
LIBRARIES = {
    "sim": """
        bytes = "1"
        highwater = { package = "highwater-node-sim", path = "../../sim/node", default-features = false }
        # Outside Highwater's workspace, `--cfg madsim` makes highwater-client itself the simulated client.
        highwater-client-sim = { package = "highwater-client", path = "../../client" }
        highwater-core = { path = "../../core" }
        highwater-io-sim = { path = "../../io-sim" }
        highwater-sim = { path = "../../sim" }
        madsim = { version = "0.2", default-features = false }
        tokio = { version = "1", features = ["io-util", "macros", "sync"] }
    """,
    "sandbox": """
        highwater-batches = { path = "../../batches" }
        highwater-client = { path = "../../client" }
        highwater-core = { path = "../../core" }
        highwater-io-real = { path = "../../io-real" }
        highwater-sandbox = { path = "../../sandbox" }
    """,
    "core": """
        bytes = "1"
        crc32c = "0.6"
        highwater-core = { path = "../../core" }
        proptest = "1"
    """,
    "client": """
        highwater-client = { path = "../../client" }
        highwater-core = { path = "../../core" }
        highwater-io-real = { path = "../../io-real" }
    """,
}
# The core's adapter is frozen at this release, so its tests of the core run unchanged, golden files included.
FROZEN_CORE = releases.RELEASES["0.3.0"]
# From 0.4.0 on, sim/tests/optimised leaves out such modules by itself, because `--cfg highwater_workspace` is not set here.
LEFT_OUT = [
    # These run the command line of highwater-sim, which the promise does not cover.
    "sim/tests/guarantees.rs",
    "sim/tests/seeds.rs",
    "sim/tests/twice.rs",
    # It includes examples/orders, which runs as a project of its own.
    "sim/tests/orders.rs",
    # Its only test is ignored, and needs minutes and 8 GB.
    "sim/tests/scale.rs",
]
# A seed gives a different run in each release, so a test that searches for a bug may need more seeds than it did. A simulated test that
# fails therefore runs again with this many. That hides no violation, because the seeds always count from 1, and no test has more.
MORE_SEEDS = 200
TIMEOUT_SECONDS = 3600


class Suite(NamedTuple):
    """The executable of one integration test target."""

    name: str
    executable: str
    directory: pathlib.Path

    def run(self, environment: dict[str, str], *arguments: str) -> tuple[Outcomes, str]:
        """Returns the results and the output."""
        say(f"+ {self.name} {' '.join(arguments)}")
        # The caller's HIGHWATER_SEED or HIGHWATER_REPLAY would change the tests, and RUST_TEST_NOCAPTURE their output.
        inherited = {key: value for key, value in os.environ.items() if not key.startswith(("HIGHWATER_", "RUST_TEST_NOCAPTURE"))}
        try:
            # Unlike `sh`, this keeps stderr out of the lines that are parsed.
            done = subprocess.run([self.executable, *arguments], env=inherited | environment, cwd=self.directory, text=True,
                                  errors="replace", stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, timeout=TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self.name} did not finish within {TIMEOUT_SECONDS} s") from None
        results = outcomes.from_libtest(self.name, done.stdout)
        say(f"  {done.stdout.strip().splitlines()[-1]}")
        return results, done.stdout


def add_library_tests(tree: pathlib.Path, library: str, workspace: pathlib.Path) -> None:
    """Makes a package, named LIBRARY-tests, of the integration tests of a release's library."""
    projects.copy(tree / library / "tests", workspace / library / "tests")
    edition = tomllib.loads((tree / "Cargo.toml").read_text())["workspace"]["package"]["edition"]
    manifest = f'[package]\nname = "{library}-tests"\nedition = "{edition}"\n[dev-dependencies]{LIBRARIES[library]}'
    (workspace / library / "Cargo.toml").write_text(projects.with_checkout_paths(manifest))


def build(workspace: pathlib.Path, environment: dict[str, str], packages: list[str]) -> Iterator[Suite]:
    command = ["cargo", "test", "-q", "--no-run", "--message-format=json-render-diagnostics", "--test", "*", *packages]
    for line in sh(command, environment, quiet=True, cwd=workspace).stdout.splitlines():
        artifact = json.loads(line) if line.startswith('{"reason":"compiler-artifact"') else None
        if artifact and artifact["target"]["kind"] == ["test"]:
            directory = pathlib.Path(artifact["manifest_path"]).parent
            yield Suite(f"{directory.name}/{artifact['target']['name']}", artifact["executable"], directory)


def use_current_profile(config: pathlib.Path) -> None:
    """Replaces the optional profile of a release's examples with today's, because each profile would compile the broker again."""
    current = ROOT / "examples" / "orders" / ".cargo" / "config.toml"
    before, now = (tomllib.loads(file.read_text()) | {"profile": None} for file in (config, current))
    if before != now:
        raise Failed(f"apart from its profile, {current.relative_to(ROOT)} must stay as released: {before}")
    shutil.copy(current, config)


def run_simulated(tree: pathlib.Path, workspace: pathlib.Path, known: set[str]) -> Outcomes:
    environment = projects.simulated_workspace(tree / "examples", workspace, ["sim"])
    use_current_profile(workspace / ".cargo" / "config.toml")
    add_library_tests(tree, "sim", workspace)
    results: Outcomes = {}
    for suite in sorted(build(workspace, environment, [*projects.SIMULATED_PACKAGES, "--package", "sim-tests"])):
        # The shop's services are ignored only to keep CI short. The test in `scale` needs 8 GB.
        options = ["--include-ignored", "--skip", "scale::"] if suite.name in ("sim/shop", "sim/optimised") else []
        first, _ = suite.run(environment, *options)
        results |= first
        for name in (name for name, passed in first.items() if not passed):
            more_seeds = environment | {"HIGHWATER_SEEDS": str(MORE_SEEDS)}
            second, output = suite.run(more_seeds, *options, "--exact", name.partition("::")[2])
            results |= second
            if not second[name] and name not in known:
                say(output)
    return results


def run_real(commit: str, tree: pathlib.Path, workspace: pathlib.Path) -> Outcomes:
    """Runs the rdkafka example, and the tests on real I/O as further members of its workspace."""
    libraries = ["sandbox", "client", *(["core"] if commit == FROZEN_CORE else [])]
    manifest = projects.copy(tree / "examples" / "rdkafka", workspace) / "Cargo.toml"
    manifest.write_text(manifest.read_text().replace("[workspace]\n", f"[workspace]\nmembers = {libraries}\n"))
    for library in libraries:
        add_library_tests(tree, library, workspace)
    results: Outcomes = {}
    for suite in sorted(build(workspace, projects.prepare_rdkafka(), ["--workspace"])):
        found, output = suite.run({})
        results |= found
        if not all(found.values()):
            say(output)
    return results


def run_python(tree: pathlib.Path, example: pathlib.Path) -> Outcomes:
    projects.copy(tree / "examples" / "python", example)
    interpreter = projects.install_wheel(example, python((example / "requirements.txt").read_text().split()))
    # The example of 0.2.0 predates the wheel, and needs the binary's path.
    environment = projects.PYTHON_ENVIRONMENT | {"HIGHWATER_BINARY": str(interpreter.with_name("highwater"))}
    report = example / "report.xml"
    done = sh([interpreter, "-m", "pytest", "-q", "--tb=short", "--junitxml", report], environment, quiet=True, check=False, cwd=example)
    if done.returncode:
        say(done.stdout)
    # Exit code 1 means that the tests ran and some failed.
    if done.returncode not in (0, 1) or not report.exists():
        raise Failed(f"pytest could not run the tests, and exited with {done.returncode}: see above")
    return outcomes.from_junit("python", report.read_text())


def with_junit_version(pom: str, version: str) -> str:
    """Makes an example depend on another version of the JUnit extension. Maven's local repository may still have the released one."""
    changed, count = re.subn(r"(<artifactId>highwater-junit</artifactId>\s*<version>)[^<]+", rf"\g<1>{version}", pom)
    if count != 1:
        raise Failed(f"the Java example must depend on highwater-junit once, but does so {count} times")
    return changed


def run_java(tree: pathlib.Path, example: pathlib.Path) -> Outcomes:
    """Installs this checkout's JUnit extension, which brings the binary, and runs the example's tests with it."""
    binary = cargo.build("highwater")
    sh(["mvn", "-B", "-q", "-f", ROOT / "java", f"-Dhighwater.directory={binary.parent}", "install"], quiet=True)
    pom = projects.copy(tree / "examples" / JAVA_EXAMPLE, example) / "pom.xml"
    pom.write_text(with_junit_version(pom.read_text(), sh([binary, "--version"], quiet=True).stdout.split()[1]))
    done = sh(["mvn", "-B", "test", "-Dmaven.test.failure.ignore=true"], {"HIGHWATER_BINARY": ""}, quiet=True, cwd=example)
    results: Outcomes = {}
    for report in sorted((example / "target" / "surefire-reports").glob("TEST-*.xml")):
        results |= outcomes.from_junit("java", report.read_text())
    if not results:
        raise Failed(f"no test of the Java example ran:\n{done.stdout}")
    if not all(results.values()):
        say(done.stdout)
    return results


def run_release(commit: str, known: set[str]) -> Outcomes:
    with tempfile.TemporaryDirectory(prefix="highwater-release-") as temporary:
        directory = pathlib.Path(temporary)
        tree = directory / "tree"
        tree.mkdir()
        releases.extract(commit, tree)
        examples = {path.name for path in (tree / "examples").glob("[!.]*/")}
        if examples - {JAVA_EXAMPLE} != EXAMPLES:
            raise Failed(f"{commit} has the examples {sorted(examples)}, but this check runs {sorted({*EXAMPLES, JAVA_EXAMPLE})}")
        for name in LEFT_OUT:
            (tree / name).unlink(missing_ok=True)
        results = run_simulated(tree, directory / "simulated", known)
        results |= run_real(commit, tree, directory / "rdkafka") | run_python(tree, directory / "python")
        if JAVA_EXAMPLE in examples:
            results |= run_java(tree, directory / JAVA_EXAMPLE)
        return results


def check() -> dict[str, int]:
    known = outcomes.read_known_failures()
    figures: dict[str, int] = {}
    problems: list[str] = []
    # The latest release has the most tests, so its failures show first.
    for version, commit in reversed(releases.RELEASES.items()):
        say(f"the tests of {version} ({commit})")
        results = run_release(commit, known[version])
        problems += [f"{version}: {problem}" for problem in outcomes.problems(results, known[version])]
        figures |= {f"passed_{version}": sum(results.values()), f"known_failures_{version}": len(known[version])}
    if problems:
        table = outcomes.KNOWN_FAILURES.relative_to(ROOT)
        advice = f"Restore the released behaviour, or correct {table}. See docs/internals/compatibility.md."
        raise Failed("\n  ".join(["the tests of the releases have unexpected results:", *problems, advice]))
    return figures
