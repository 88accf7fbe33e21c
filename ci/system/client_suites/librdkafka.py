"""librdkafka's own tests, one process for each."""
import os
import pathlib
import re
import shutil
import tempfile

from support.cache import CACHE, apt, locked
from support.kafka import TOOLS, java
from support.run import say, sh

from system.client_suites.job import Job

# The newest published copy of librdkafka's sources with its tests: 2.15.1.
PACKAGE = "@confluentinc/kafka-javascript@1.10.1"
HOME = CACHE / "librdkafka-2.15.1"
TESTS = HOME / "tests"
NEEDED = {"gcc": "gcc", "g++": "g++", "make": "make", "npm": "npm", "/usr/include/rapidjson": "rapidjson-dev",
          "/usr/include/openssl": "libssl-dev", "/usr/include/zlib.h": "zlib1g-dev", "/usr/include/zstd.h": "libzstd-dev"}

# The file, the old text and the new text.
PATCHES = [
    # TESTS is a test's whole name, not a part of it.
    ("test.c", "!strstr(tests_to_run, testnum)", "strcmp(tests_to_run, test->name)"),
    # There is one broker, for all replicas that a test asks for.
    ("test.c", "rd_kafka_NewTopic_new(topicname, partition_cnt, replication_factor,", "rd_kafka_NewTopic_new(topicname, partition_cnt, 1,"),
    # The wait for a topic's metadata follows the timeout multiplier, as all other waits do.
    ("test.c", "abs_timeout = test_clock() + ((int64_t)tmout * 1000);",
     "abs_timeout = test_clock() + ((int64_t)tmout_multip(tmout) * 1000);"),
    # The test means to wait a second longer than a session of 5 s, but its helper sets the session timeout to 6 s.
    ("0081-admin.c", "static group membership */\n        rd_sleep(6);", "static group membership */\n        rd_sleep(7);"),
]
ALONE = {"0038_performance", "0045_subscribe_many_updates", "0125_immediate_flush"}


def build():
    """Builds the library and its tests, once."""
    for needed, package in NEEDED.items():
        apt(needed, package)
    with locked("librdkafka.lock"):
        if (HOME / "ready").exists() and (HOME / "ready").read_text() == repr(PATCHES):
            return
        say("building librdkafka and its tests, once")
        shutil.rmtree(HOME, ignore_errors=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            sh(["npm", "pack", PACKAGE], quiet=True, cwd=folder)
            sh(["tar", "xzf", *pathlib.Path(folder).glob("*.tgz")], quiet=True, cwd=folder)
            shutil.move(pathlib.Path(folder, "package/deps/librdkafka"), HOME)
        for name, old, new in PATCHES:
            source = (TESTS / name).read_text()
            assert old in source, f"{name} no longer says {old!r}: adapt the patch"
            (TESTS / name).write_text(source.replace(old, new, 1))
        sh(["bash", "./configure", "--disable-sasl", "--disable-curl"], quiet=True, cwd=HOME)
        jobs = f"-j{os.cpu_count()}"
        sh(["make", jobs, "libs"], quiet=True, cwd=HOME)
        sh(["make", jobs, "-C", "tests", "build"], quiet=True, cwd=HOME)
        (HOME / "ready").write_text(repr(PATCHES))


def scripts():
    """A KAFKA_PATH with the scripts that these tests call."""
    directory = HOME / "kafka" / "bin"
    directory.mkdir(parents=True, exist_ok=True)
    for tool in ("topics", "acls"):
        script, command = directory / f"kafka-{tool}.sh", java("4.3.1", f"org.apache.kafka.{TOOLS[tool]}")
        script.write_text(f"#!/bin/sh\nexec {' '.join(command)} \"$@\"\n")
        script.chmod(0o755)
    return directory.parent


def shortens(entry):
    """Whether `-Q` only shortens a test: of others it leaves out parts, and calls that a pass."""
    source = next(TESTS.glob(f"{entry[:4]}*.c*")).read_text()
    return not re.search(r"\bSUB_TEST\(|skipped due to quick mode", source)


def jobs(address, tests, arguments=(), protocol="classic"):
    build()
    config = HOME / f"test-{address.rsplit(':', 1)[1]}.conf"
    config.write_text(f"bootstrap.servers={address}\ntest.timeout.multiplier=2\ntest.topic.random=true\n")
    shared = {"BROKERS": address, "RDKAFKA_TEST_CONF": str(config), "TEST_KAFKA_VERSION": "4.3.1", "KAFKA_PATH": str(scripts()),
              "LD_LIBRARY_PATH": f"{HOME}/src:{HOME}/src-cpp", "CI": "", "TEST_CONSUMER_GROUP_PROTOCOL": protocol}
    return [one(test, shared, arguments) for test in tests]


def one(test, shared, arguments):
    # A name with a colon is one of the parts of a test: all of 0113 together would take ten minutes.
    entry, _, part = test.name.partition(":")

    def read(text, code):
        passed = re.search(rf"\[ [^\n]*{re.escape(part)}[^\n]*: PASS", text) if part else f"Test {entry} PASSED" in text
        if code == 0 and passed:
            return {test.name: ""}
        if code is None and "Disposing consumers" in text:
            return {test.name: "hangs while it disposes of its consumers"}
        fault = re.search(r'### Test "[^\n]*\n([^\n]+)|(Test \S+ .*timed out[^\n]*)|(Assertion[^\n]*failed[^\n]*)', text)
        return {test.name: re.sub(r"\x1b\[[0-9;]*m", "", next(filter(None, fault.groups())))} if fault else {}

    return Job([test.name], [TESTS / "test-runner", "-p1", "-S", *["-Q"] * shortens(entry), *arguments], read,
               seconds=max(60, 4 * test.seconds), cwd=TESTS, env=shared | {"TESTS": entry} | ({"SUBTESTS": part} if part else {}),
               alone=entry in ALONE)
