"""Runs the last release's examples, and the tests in its user's pages, against this checkout, as users would after an upgrade.

The sources come from git and stay unchanged. Each function that runs a project fails if a test fails, and returns the number of tests.
"""
import pathlib
import re
import tempfile
from collections.abc import Collection

from support import cargo, projects
from support.cache import python
from support.run import ROOT, Failed, say, sh
from system.compatibility import releases

EXAMPLES = {*projects.SIMULATED_EXAMPLES, "rdkafka", "python", "java"}
# A seed gives a different run in each release, so a test that searches for a bug may need more seeds than it did. A simulated test that
# fails therefore runs again with this many. That hides no violation, because the seeds always count from 1, and no test has more.
MORE_SEEDS = 200


def tests_with(result: str, output: str) -> list[str]:
    """Returns the tests for which `cargo test` has printed `ok` or `FAILED`."""
    return re.findall(rf"^test (\S+)(?: - should panic)? \.\.\. {result}$", output, re.M)


def count_passed(output: str, documented: Collection[str]) -> int:
    passed = tests_with("ok", output)
    if missing := sorted(set(documented) - set(passed)):
        raise Failed(f"these tests of the user's pages did not run: {', '.join(missing)}\n{output}")
    return len(passed)


def run_simulated(tree: pathlib.Path, workspace: pathlib.Path) -> int:
    environment = projects.simulated_workspace(tree / "examples", workspace)
    documented = projects.add_documented_tests(tree, "highwater_sim", workspace / "orders")
    command = ["cargo", "test", "--no-fail-fast", *projects.SIMULATED_PACKAGES]
    done = sh(command, environment, quiet=True, check=False, cwd=workspace)
    output = done.stdout
    if done.returncode:
        failed = tests_with("FAILED", output)
        say(f"running the tests that did not pass with {MORE_SEEDS} seeds: {', '.join(failed)}")
        # Skipping the tests that passed, instead of naming those that failed, also repeats a build error or an abort.
        skips = [f"--skip={name}" for name in tests_with("ok", output) if name not in failed]
        more_seeds = environment | {"HIGHWATER_SEEDS": str(MORE_SEEDS)}
        output += sh([*command, "--", "--exact", *skips], more_seeds, quiet=True, cwd=workspace).stdout
    return count_passed(output, documented)


def run_rdkafka(tree: pathlib.Path, example: pathlib.Path) -> int:
    projects.copy(tree / "examples" / "rdkafka", example)
    documented = projects.add_documented_tests(tree, "highwater_sandbox", example)
    return count_passed(sh(["cargo", "test", "--no-fail-fast"], projects.prepare_rdkafka(), quiet=True, cwd=example).stdout, documented)


def reported_count(pattern: str, output: str) -> int:
    """Returns the number in the last match of `pattern`, which is a test runner's summary."""
    counts = re.findall(pattern, output)
    if not counts or not int(counts[-1]):
        raise Failed(f"no test ran:\n{output}")
    return int(counts[-1])


def run_python(tree: pathlib.Path, example: pathlib.Path) -> int:
    projects.copy(tree / "examples" / "python", example)
    interpreter = projects.install_wheel(example, python((example / "requirements.txt").read_text().split()))
    done = sh([interpreter, "-m", "pytest", "-q", "--tb=short"], projects.PYTHON_ENVIRONMENT, quiet=True, cwd=example)
    return reported_count(r"(\d+) passed", done.stdout)


def with_junit_version(pom: str, version: str) -> str:
    """Makes an example depend on another version of the JUnit extension. Maven's local repository may still have the released one."""
    changed, count = re.subn(r"(<artifactId>highwater-junit</artifactId>\s*<version>)[^<]+", rf"\g<1>{version}", pom)
    if count != 1:
        raise Failed(f"the Java example must depend on highwater-junit once, but does so {count} times")
    return changed


def run_java(tree: pathlib.Path, example: pathlib.Path) -> int:
    """Installs this checkout's JUnit extension, which brings the binary, and runs the example's tests with it."""
    binary = cargo.build("highwater")
    sh(["mvn", "-B", "-q", "-f", ROOT / "java", f"-Dhighwater.directory={binary.parent}", "install"], quiet=True)
    pom = projects.copy(tree / "examples" / "java", example) / "pom.xml"
    pom.write_text(with_junit_version(pom.read_text(), sh([binary, "--version"], quiet=True).stdout.split()[1]))
    return reported_count(r"Tests run: (\d+)", sh(["mvn", "-B", "test"], {"HIGHWATER_BINARY": ""}, quiet=True, cwd=example).stdout)


def check(commit: str) -> dict[str, int]:
    with tempfile.TemporaryDirectory(prefix="highwater-release-") as temporary:
        directory = pathlib.Path(temporary)
        tree = directory / "tree"
        tree.mkdir()
        releases.extract(commit, tree)
        examples = {path.name for path in (tree / "examples").glob("[!.]*/")}
        if examples != EXAMPLES:
            raise Failed(f"{commit} has the examples {sorted(examples)}, but this check runs {sorted(EXAMPLES)}")
        runs = {"simulated": run_simulated, "rdkafka": run_rdkafka, "python": run_python, "java": run_java}
        return {f"{name}_tests": run(tree, directory / name) for name, run in runs.items()}
