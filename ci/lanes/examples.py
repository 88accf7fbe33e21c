"""The simulated examples, built outside the checkout as a user's project is, and their timeline in Chromium: examples [speed].

speed  measures the CPU time of a seed, and how long a timeline of a million events takes to open
"""
import argparse
import os
import pathlib
import re
import resource
import shutil
import socket
import subprocess
import tempfile

from support.cache import apt, python
from support.projects import SIMULATED_PACKAGES, SIMULATED_TARGET, add_documented_tests, simulated_workspace
from support.run import ROOT, Failed, lane, sh

# Pinned, like the clients.
BROWSER_PACKAGES = ["playwright==1.66.1", "pytest==9.2.0"]
TESTS = ROOT / "ci" / "system" / "timeline"
SEEDS = 100

Figures = dict[str, int | str]


class Projects:
    """Copies of examples that depend on this checkout by absolute paths. They share a workspace, and get no lock file."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.directory, self.orders, self.output = directory, directory / "orders", directory / "output"
        self.environment = simulated_workspace(ROOT / "examples", directory)

    def cargo(self, *arguments: str, check: bool = True) -> str:
        output: str = sh(["cargo", *arguments], self.environment, quiet=True, check=check, cwd=self.directory).stdout
        return output


def check_binary_uses_real_io() -> None:
    """`--cfg madsim` also applies to the application's binary, which must still open real connections."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(60)
        with subprocess.Popen([SIMULATED_TARGET / "debug" / "orders", f"127.0.0.1:{server.getsockname()[1]}"]) as binary:
            try:
                server.accept()[0].close()
            except TimeoutError:
                raise Failed("the binary of examples/orders does not connect") from None
            finally:
                binary.kill()


def check_missing_flag(projects: Projects) -> None:
    shutil.rmtree(projects.directory / ".cargo")
    # Without its other dependencies, the example fails before Cargo compiles anything else again.
    manifest = projects.orders / "Cargo.toml"
    manifest.write_text(re.sub(r"\[dependencies\].*?\[dev-dependencies\]", "[dependencies]", manifest.read_text(), flags=re.S))
    output = projects.cargo("check", "--package", "orders", check=False)
    if 'rustflags = ["--cfg", "madsim", "--cfg", "tokio_unstable"]' not in output:
        raise Failed(f"without .cargo/config.toml the build must fail and say what to add, but it printed:\n{output}")


def browse(output: pathlib.Path, *options: str) -> str:
    if not shutil.which("chromium"):
        apt("chromium-headless-shell", "chromium-headless-shell")
    command = [python(BROWSER_PACKAGES), "-m", "pytest", "-q", "-s", "-p", "no:cacheprovider", "-c", os.devnull, "--confcutdir", TESTS]
    printed: str = sh([*command, TESTS, *options], {"TIMELINES": str(output)}, quiet=True).stdout
    return printed


def check(projects: Projects) -> Figures:
    documented = add_documented_tests(ROOT, "highwater_sim", projects.orders)
    shutil.copy(TESTS / "hostile_text.rs", projects.orders / "tests")
    shutil.copy(ROOT / "ci" / "system" / "dependent" / "lean.rs", projects.orders / "tests")
    shutil.copy(ROOT / "ci" / "system" / "dependent" / "select.rs", projects.orders / "tests")
    output = projects.cargo("test", *SIMULATED_PACKAGES)
    for test in (*documented, "no_event_is_lost"):
        if f"{test} ... ok" not in output:
            raise Failed(f"the test {test} did not run:\n{output}")
    check_binary_uses_real_io()
    browse(projects.output, "-k", "not million")
    check_missing_flag(projects)
    return {"tests": sum(int(count) for count in re.findall(r"test result: ok\. (\d+) passed", output))}


def speed(projects: Projects) -> Figures:
    shutil.copy(TESTS / "speed.rs", projects.orders / "tests")
    built = re.search(r"Executable tests/speed\.rs \((.*)\)", projects.cargo("test", "--package", "orders", "--test", "speed", "--no-run"))
    if not built:
        raise Failed("cargo did not name the test executable")
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    sh([built[1], "sixty_seconds"], {"HIGHWATER_SEEDS": str(SEEDS)}, quiet=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    sh([built[1], "million"], {"HIGHWATER_OUTPUT_DIR": str(projects.output)}, quiet=True)
    opened = re.findall(r"(timeline_\w+)=(\S+)", browse(projects.output, "-k", "million"))
    return {"cpu_seconds_per_seed": f"{cpu / SEEDS:.3f}", **dict(opened)}


def main() -> Figures:
    parser = argparse.ArgumentParser(prog="ci/lane examples", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", default="check", choices=["check", "speed"])
    part = parser.parse_args().part
    with tempfile.TemporaryDirectory() as parent:
        return (speed if part == "speed" else check)(Projects(pathlib.Path(parent)))


if __name__ == "__main__":
    lane("examples", main)
