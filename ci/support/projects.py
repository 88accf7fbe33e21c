"""Sets up copies of the examples as a user's projects that depend on this checkout.

The copies must be outside the checkout, where .cargo/config.toml would add flags that a user's build does not have.
"""
import json
import os
import pathlib
import re
import shutil
import sysconfig
import venv

from support import cargo
from support.cache import apt
from support.run import ROOT, Failed, sh

SIMULATED_EXAMPLES = ["orders", "rskafka"]
# Cargo counts the vendored rskafka as a member of the workspace, and would build its tests too.
SIMULATED_PACKAGES = ["--package", "orders", "--package", "mirror"]
# The workspace's artifacts are of no use to these builds, because they are compiled with other flags.
SIMULATED_TARGET = cargo.TARGET / "examples"
RDKAFKA_TARGET = cargo.TARGET / "example-rdkafka"
# Keeps the caller's binary and modules away from the Python example.
PYTHON_ENVIRONMENT = {"HIGHWATER_BINARY": "", "PYTHONPATH": "", "PATH": os.defpath}


def with_checkout_paths(manifest: str) -> str:
    """Points an example's dependencies on Highwater at this checkout. A version beside the path would reject a later release."""
    def replace(match: re.Match[str]) -> str:
        return f"path = {json.dumps(str(ROOT / match[1]), ensure_ascii=False)}"

    return re.sub(r'path = "\.\./\.\./([^"]+)"(?:, version = "[^"]+")?', replace, manifest)


def copy(source: pathlib.Path, destination: pathlib.Path) -> pathlib.Path:
    """Copies a project without its lock file and build products, and returns the destination."""
    ignore = shutil.ignore_patterns("target", "vendor", "Cargo.lock", "__pycache__", ".pytest_cache", ".venv")
    # The files get a new mtime. Otherwise Cargo would take the artifacts of another release's project with the same name as fresh.
    shutil.copytree(source, destination, ignore=ignore, copy_function=shutil.copy)
    if (manifest := destination / "Cargo.toml").exists():
        manifest.write_text(with_checkout_paths(manifest.read_text()))
    return destination


def simulated_workspace(examples: pathlib.Path, directory: pathlib.Path) -> dict[str, str]:
    """Copies the simulated examples into one workspace, so that they share a build. Returns the environment for Cargo."""
    for name in SIMULATED_EXAMPLES:
        manifest = copy(examples / name, directory / name) / "Cargo.toml"
        manifest.write_text(manifest.read_text().partition("[workspace]")[0])
    shutil.copytree(directory / "orders" / ".cargo", directory / ".cargo")
    (directory / "Cargo.toml").write_text(f'[workspace]\nresolver = "3"\nmembers = {SIMULATED_EXAMPLES}\n')
    sh([directory / "rskafka" / "vendor.sh"], quiet=True)
    return {"CARGO_TARGET_DIR": str(SIMULATED_TARGET), "HIGHWATER_OUTPUT_DIR": str(directory / "output")}


def user_pages(tree: pathlib.Path) -> list[pathlib.Path]:
    return [tree / "README.md", *sorted((tree / "docs").glob("*.md"))]


def rust_blocks(page: str) -> list[str]:
    return re.findall(r"```rust\n(.*?)```", page, re.S)


def add_documented_tests(tree: pathlib.Path, crate: str, project: pathlib.Path) -> list[str]:
    """Copies the tests of `crate` that the user's pages show into a project. Returns their names."""
    names: list[str] = []
    for page in user_pages(tree):
        for number, block in enumerate(rust_blocks(page.read_text())):
            if "#[test]" in block and crate in block:
                (project / "tests" / f"{page.stem.lower().replace('-', '_')}_{number}.rs").write_text(block)
                names += re.findall(r"#\[test\]\s+fn (\w+)", block)
    if not names:
        raise Failed(f"the user's pages show no test that uses {crate}")
    return names


def prepare_rdkafka() -> dict[str, str]:
    """Installs the tools with which rdkafka-sys builds its bundled librdkafka. Returns the environment for Cargo."""
    apt("make", "make")
    apt("g++", "g++")
    # librdkafka's build ignores Cargo's profile, and would spend most of the lane's time on -O2.
    return {"CARGO_TARGET_DIR": str(RDKAFKA_TARGET), "CFLAGS": "-O0 -g0"}


def site_packages(home: pathlib.Path) -> pathlib.Path:
    return pathlib.Path(sysconfig.get_path("purelib", "venv", {"base": str(home)}))


def install_wheel(example: pathlib.Path, cached: pathlib.Path) -> pathlib.Path:
    """Installs this checkout's wheel in a new virtual environment beside the example, and returns its interpreter.

    pip, pytest and the client come from the environment of the interpreter `cached`, because installing them again would take longer
    than the tests.
    """
    built = sh([ROOT / "ci" / "tools" / "wheel", cargo.build("highwater"), example.parent, "--uncompressed"], quiet=True)
    home = example.parent / "venv"
    venv.create(home, symlinks=True)
    (site_packages(home) / "cached.pth").write_text(f"{site_packages(cached.parent.parent)}\n")
    interpreter = home / "bin" / "python"
    install = ["install", "-q", "--no-index", "--no-compile", "--disable-pip-version-check", built.stdout.strip()]
    sh([interpreter, "-m", "pip", *install], PYTHON_ENVIRONMENT, quiet=True, cwd=example)
    find = [interpreter, "-c", "import highwater; print(highwater.find_binary())"]
    found = sh(find, PYTHON_ENVIRONMENT, quiet=True, cwd=example).stdout.strip()
    if not (home / "bin" / "highwater").samefile(found):
        raise Failed(f"the package uses {found}, not the wheel's binary")
    return interpreter
