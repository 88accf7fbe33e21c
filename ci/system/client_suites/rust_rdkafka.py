"""The tests of the rdkafka crate, one process for each."""
import json
import pathlib
import re
import shutil
import tempfile

from support.cache import CACHE, locked
from support.run import say, sh

from system.client_suites.job import Job

VERSION = "0.39.0"
HOME = CACHE / f"rust-rdkafka-{VERSION}"
# Two places name a broker of their own, where all others ask KAFKA_HOST.
PATCHES = {
    "test_high_producers.rs": ('"bootstrap.servers", "localhost")', '"bootstrap.servers", get_bootstrap_server().as_str())'),
    "test_metadata.rs": ("broker_metadata[0].port(), 9092)",
                         "broker_metadata[0].port().to_string(), get_bootstrap_server().rsplit(':').next().unwrap())"),
}
# They read topics by pattern, or count what the whole broker holds.
ALONE = re.compile(r"test_metadata::test_(metadata|subscription)|test_group_membership")


def build():
    """The tests' binaries by file, built once."""
    binaries = HOME / "binaries.json"
    with locked("rust-rdkafka.lock"):
        if binaries.exists():
            return json.loads(binaries.read_text())
        say("building the tests of the rdkafka crate, once")
        shutil.rmtree(HOME, ignore_errors=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            sh(["cargo", "init", "-q", "--vcs", "none", "--name", "fetch", folder], quiet=True)
            sh(["cargo", "add", "-q", f"rdkafka@={VERSION}"], quiet=True, cwd=folder)
            known = json.loads(sh(["cargo", "metadata", "-q", "--format-version", "1"], quiet=True, cwd=folder).stdout)
        crate = next(package for package in known["packages"] if package["name"] == "rdkafka")
        shutil.copytree(pathlib.Path(crate["manifest_path"]).parent, HOME)
        for name, (old, new) in PATCHES.items():
            file = HOME / "tests" / name
            assert old in file.read_text(), f"{name} no longer says {old!r}: adapt the patch"
            file.write_text(file.read_text().replace(old, new, 1))
        files = [f"--test={file.stem}" for file in (HOME / "tests").glob("test_*.rs")]
        done = sh(["cargo", "test", "--locked", "-q", "--no-run", "--message-format=json", *files],
                  {"CARGO_TARGET_DIR": str(HOME / "target"), "CARGO_PROFILE_DEV_DEBUG": "0"}, quiet=True, cwd=HOME)
        built = [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]
        found = {one["target"]["name"]: one["executable"] for one in built if one.get("executable")}
        binaries.write_text(json.dumps(found))
        return found


def jobs(address, tests):
    binaries = build()
    return [one(test.name, address, binaries) for test in tests]


def one(name, address, binaries):
    file, _, test = name.partition("::")

    def read(text, code):
        if code == 0 and "1 passed" in text:
            return {name: ""}
        fault = re.search(r"panicked at [^\n]*:\n([^\n]+(?:\n +(?:left|right): [^\n]+)*)", text)
        return {name: fault[1]} if fault else {}

    return Job([name], [binaries[file], "--exact", test, "--nocapture", "--test-threads=1"], read, seconds=60, cwd=HOME,
               env={"KAFKA_HOST": address, "RUST_BACKTRACE": "0"}, alone=bool(ALONE.search(name)))
