"""Public test suites of Kafka's clients: suites [NAME ...] [--only REGEX] [--quick]; what passes with Kafka must pass.

Each suite is run as it is published, but for the patches in ci/system/client_suites, against a node of its own.
ci/system/client_suites/expected names the tests that Apache Kafka 4.3.1 passes each time, with
the seconds that they take and what they need; ci/system/client_suites/excused.tsv those that may fail, and why.
A test that passes only on a retry fails the lane, unless ci/system/client_suites/flaky.tsv has its failure and the cause.
"""
import argparse
import dataclasses
import functools
import pathlib
import re
import shutil
import tempfile
import typing

from support import cargo
from support.cluster import Member
from support.kafka import VERSIONS
from support.kafka.broker import Broker
from support.node import HOST, steady_port
from support.run import ROOT, Failed, lane, say
from system.client_suites import golang, job, kafka, kafka_python, librdkafka, rust_rdkafka, sarama, sasl

UPSTREAM = ROOT / "ci" / "system" / "client_suites"
# What tests need and is not built yet: whoever builds it takes its word out.
MISSING: set[str] = set()


@dataclasses.dataclass
class Suite:
    """How its tests are run, and the node that they want."""

    jobs: typing.Callable
    # The table of its tests in ci/system/client_suites/expected.
    table: str
    side_by_side: int = 1
    settings: dict = dataclasses.field(default_factory=dict)
    node: int = 1
    port: int = None
    # Several brokers, where one will not do.
    cluster: typing.Callable = None
    # Whether the node also has a SASL listener.
    has_sasl: bool = False


SETTINGS = {"num.partitions": 4, "offsets.topic.num.partitions": 5, "group.initial.rebalance.delay.ms": 0}
# The suites with ACL tests have the authorizer with which Kafka passed them.
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}
SUPER_USER = AUTHORIZER | {"super.users": "User:ANONYMOUS"}
# With no delay, its tests see a generation more than they expect. They deny operations to their own client, so it is not a super user.
RDKAFKA = AUTHORIZER | {"group.initial.rebalance.delay.ms": 500}
SUITES = {
    "kafka-python": Suite(kafka_python.jobs, "kafka-python", side_by_side=3, node=0, settings={"group.min.session.timeout.ms": 1000}),
    "rust-rdkafka": Suite(rust_rdkafka.jobs, "rust-rdkafka", side_by_side=3, node=0, settings={"num.partitions": 3}),
    "java-tools": Suite(kafka.tools, "java-tools", settings=SUPER_USER),
    "streams": Suite(kafka.streams, "streams"),
    "java-clients-43": Suite(functools.partial(kafka.clients, "4.3.1"), "java-clients", settings=SUPER_USER),
    "java-clients-44": Suite(functools.partial(kafka.clients, "4.4.0"), "java-clients", settings=SUPER_USER),
    "franz-go": Suite(golang.franz_go, "franz-go", side_by_side=3, has_sasl=True),
    # They make their topics themselves, and want two replicas of everything.
    "sarama": Suite(sarama.jobs, "sarama", cluster=sarama.Five, settings={
        "auto.create.topics.enable": "false", "default.replication.factor": 2, "offsets.topic.replication.factor": 2,
        "transaction.state.log.replication.factor": 2, "transaction.state.log.min.isr": 1}),
    # Its tests have the address built in.
    "kafka-go": Suite(golang.kafka_go, "kafka-go", side_by_side=4, port=9092, settings=SUPER_USER | {
        "num.partitions": 1, "message.max.bytes": 200_000_000, "advertised.listeners": "PLAINTEXT://localhost:9092"}),
    "librdkafka": Suite(librdkafka.jobs, "librdkafka", side_by_side=6, settings=RDKAFKA),
    "librdkafka-idempotent": Suite(functools.partial(librdkafka.jobs, arguments=["-P"]), "librdkafka", side_by_side=6, settings=RDKAFKA),
    "librdkafka-kip848": Suite(functools.partial(librdkafka.jobs, protocol="consumer"), "librdkafka-kip848", side_by_side=6, settings=RDKAFKA),
    # Its tests of expiring locks set a lock duration below Kafka's default minimum.
    "librdkafka-share": Suite(librdkafka.jobs, "librdkafka-share", side_by_side=7,
                              settings=RDKAFKA | {"group.share.min.record.lock.duration.ms": 1000}),
    "librdkafka-noautocreate": Suite(functools.partial(librdkafka.jobs, arguments=["-s", "noautocreate"]), "librdkafka-noautocreate",
                                     side_by_side=3, settings=RDKAFKA | {"auto.create.topics.enable": "false"}),
}
QUICK = ["kafka-python"]


@dataclasses.dataclass(frozen=True)
class Test:
    """A test that passes with Kafka, and the seconds that it takes there."""

    name: str
    seconds: float


def rows(file):
    return [line.split("\t") for line in file.read_text().splitlines()]


def expected(name, only, features):
    """The tests of a suite that a node must pass. With `features`, only those that need one of them."""
    table = UPSTREAM / "expected" / f"{SUITES[name].table}.tsv"
    tests = [(Test(test, float(seconds)), set(",".join(needs).split(","))) for test, seconds, *needs in rows(table)]
    return [test for test, needs in tests if not MISSING & needs and re.search(only, test.name) and (not features or features & needs)]


def attempt(name, tests, excused, make):
    """Runs tests of a suite against a fresh broker; returns why each failed, or an empty text, and the first failure of those that passed a retry."""
    suite, logs = SUITES[name], pathlib.Path(tempfile.gettempdir(), "highwater-suites", name)
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    environment = {}
    if suite.has_sasl:
        listener, port = sasl.Listener(logs / "issuer"), steady_port()
        suite = dataclasses.replace(suite, port=port, settings=suite.settings | listener.settings(suite.node, port))
        environment = listener.environment()

    def jobs(chosen):
        return [dataclasses.replace(one, env=one.env | environment) for one in suite.jobs(broker.address, chosen)]

    broker = make(logs, suite)
    broker.start()
    try:
        verdicts = first = job.run(jobs(tests), logs, suite.side_by_side)
        # They measure time, and the machine does other work: what fails twice, the second time alone, is the broker's fault.
        again = [test for test in tests if verdicts[test.name] and test.name not in excused]
        if 0 < len(again) <= 10:
            say(f"{name}: once more {', '.join(test.name for test in again)}")
            verdicts = first | job.run(jobs(again), logs / "again", 1)
    finally:
        broker.close()
        shutil.rmtree(broker.data)
    return verdicts, {test.name: first[test.name] for test in again if not verdicts[test.name]}


def known_cause(table: str, test: str, fault: str) -> str | None:
    """Returns why a test may fail in this way and then pass a retry."""
    known = rows(UPSTREAM / "flaky.tsv")[1:]
    return next((cause for suite, prefix, text, cause in known if suite == table and test.startswith(prefix) and text in fault), None)


def highwater(binary):
    def make(folder, suite):
        settings = SETTINGS | suite.settings
        if suite.cluster:
            return suite.cluster(binary, folder, settings)
        return Member(binary, folder, suite.node, suite.port or steady_port(), {suite.node: f"{HOST}:{steady_port()}"}, settings)

    return make


def apache(version):
    def make(folder, suite):
        if suite.cluster:
            raise Failed("this suite wants several brokers, and a real Kafka is started here as one")
        return Broker(version, folder / "kafka", "1g", suite.node, suite.port, **SETTINGS | suite.settings)

    return make


def suites(names, only, features, release, binary):
    known = [] if release else rows(UPSTREAM / "excused.tsv")
    make = apache(release) if release else highwater(binary or cargo.release("highwater"))
    figures, faults, retried, pardoned = {}, [], [], 0
    for name in names:
        tests, excused = expected(name, only, features), {test for table, test, _ in known if table == SUITES[name].table}
        if not tests:
            continue
        say(f"{name}: {len(tests)} tests")
        verdicts, late = attempt(name, tests, excused, make)
        for test, fault in verdicts.items():
            if test in excused:
                fault = "" if fault else "passes: take it out of ci/system/client_suites/excused.tsv"
                pardoned += 1
            if fault:
                faults.append(f"{name} {test}: {fault}")
        figures[name] = f"{sum(not fault for fault in verdicts.values())}/{len(tests)}"
        for test, fault in late.items():
            cause = known_cause(SUITES[name].table, test, fault)
            say(f"{name} {test} passed only on a retry: {fault}; cause: {cause or 'unknown'}")
            if not cause and not release:
                faults.append(f"{name} {test}: passed only on a retry, after: {fault}. Fix the cause, or add it to flaky.tsv")
        retried += [f"{name}/{test}" for test in late]
    if not figures:
        raise Failed("no test has such a name")
    figures |= {"excused": pardoned, "second_try": len(retried)}
    if retried:
        figures["retried"] = ",".join(retried)
    if faults:
        failed = Failed("\n".join(["these tests pass with Kafka; run some again with: ci/lane suites NAME --only REGEX", *faults]))
        failed.figures = figures
        raise failed
    return figures


def main():
    parser = argparse.ArgumentParser(prog="ci/lane suites", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(SUITES)}; all unless told")
    parser.add_argument("--only", default="", metavar="REGEX", help="tests whose names match")
    parser.add_argument("--needs", type=lambda words: set(words.split(",")), metavar="FEATURE,...",
                        help="tests that need one of these features, such as acl,quota,sasl")
    parser.add_argument("--binary", type=pathlib.Path, help="a highwater program to use instead of building one")
    parser.add_argument("--quick", action="store_true", help=f"what takes less than a minute: {', '.join(QUICK)}")
    parser.add_argument("--kafka", choices=VERSIONS, help="asks a real Kafka instead: is a test at fault, or the node?")
    parser.add_argument("--list", action="store_true", help="prints the names of the suites, one per line")
    arguments = parser.parse_args()
    if arguments.list:
        return print(*SUITES, sep="\n")
    unknown = set(arguments.names) - set(SUITES)
    if unknown:
        parser.error(f"no suite {', '.join(unknown)}; there are: {', '.join(SUITES)}")
    names = arguments.names or (QUICK if arguments.quick else SUITES)
    lane("suites", lambda: suites(names, arguments.only, arguments.needs, arguments.kafka, arguments.binary))


if __name__ == "__main__":
    main()
