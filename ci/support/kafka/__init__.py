"""Apache Kafka from Maven Central: its command line tools, and a real node to compare with."""
import hashlib
import os
import pathlib
import subprocess
import time

from support.cache import CACHE, locked
from support.run import Failed, say

HERE = pathlib.Path(__file__).resolve().parent
POM = HERE / "pom.xml"
VERSIONS = ("4.3.1", "4.4.0")

TOOLS = {
    "acls": "tools.AclCommand",
    "broker-api-versions": "tools.BrokerApiVersionsCommand",
    "client-compatibility-test": "tools.ClientCompatibilityTest",
    "cluster": "tools.ClusterTool",
    "configs": "tools.ConfigCommand",
    "console-consumer": "tools.consumer.ConsoleConsumer",
    "console-producer": "tools.ConsoleProducer",
    "console-share-consumer": "tools.consumer.ConsoleShareConsumer",
    "consumer-groups": "tools.consumer.group.ConsumerGroupCommand",
    "consumer-perf-test": "tools.ConsumerPerformance",
    "delete-records": "tools.DeleteRecordsCommand",
    "dump-log": "tools.DumpLogSegments",
    "e2e-latency": "tools.EndToEndLatency",
    "features": "tools.FeatureCommand",
    "get-offsets": "tools.GetOffsetShell",
    "groups": "tools.GroupsCommand",
    "leader-election": "tools.LeaderElectionCommand",
    "log-dirs": "tools.LogDirsCommand",
    "metadata-quorum": "tools.MetadataQuorumCommand",
    "producer-perf-test": "tools.ProducerPerformance",
    "reassign-partitions": "tools.reassign.ReassignPartitionsCommand",
    "replica-verification": "tools.ReplicaVerificationTool",
    "share-consumer-perf-test": "tools.ShareConsumerPerformance",
    "share-groups": "tools.consumer.group.ShareGroupCommand",
    "streams-application-reset": "tools.StreamsResetter",
    "streams-groups": "tools.streams.StreamsGroupCommand",
    "topics": "tools.TopicCommand",
    "transactional-message-copier": "tools.TransactionalMessageCopier",
    "transactions": "tools.TransactionsCommand",
    "verifiable-consumer": "tools.VerifiableConsumer",
    "verifiable-producer": "tools.VerifiableProducer",
    "verifiable-share-consumer": "tools.VerifiableShareConsumer",
}
# Where a release has a tool elsewhere.
ELSEWHERE = {("4.3.1", "configs"): "kafka.admin.ConfigCommand"}

# A tool lives for a second or two: most of its time is the JVM's start. What the JVM itself has to say would stand in the tool's output.
SHORT = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xlog:disable"]


def remembered(version, what, pom=POM):
    """A file in which something of that release is kept."""
    return CACHE / f"kafka-{version}-{hashlib.sha256(pom.read_bytes()).hexdigest()[:12]}.{what}"


def classpath(version, pom=POM):
    """Class path of that release, or of what else a file for Maven names, resolved once and remembered."""
    file = remembered(version, "classpath", pom)
    with locked():
        # The jars lie in Maven's own repository, which may have been cleaned since.
        if not file.exists() or not all(os.path.exists(jar) for jar in file.read_text().strip().split(":")):
            say(f"fetching Kafka {version} from Maven")
            done = subprocess.run(["mvn", "-q", "-B", "-f", str(pom), f"-Dkafka.version={version}",
                                   "dependency:build-classpath", f"-Dmdep.outputFile={file}", "-Dmdep.includeScope=runtime"],
                                  capture_output=True, text=True, stdin=subprocess.DEVNULL)
            if done.returncode:
                file.unlink(missing_ok=True)
                raise Failed(f"Maven did not find Kafka {version}: is Maven Central within reach?\n{done.stdout[-2000:]}")
    return file.read_text().strip()


def classes(version):
    """Its classes as a JVM has them once they are loaded: with them a tool needs half the time. Written once, by a consumer that finds nobody."""
    file = remembered(version, "jsa")
    jars = classpath(version)
    with locked():
        if not file.exists():
            subprocess.run(["java", f"-XX:ArchiveClassesAtExit={file}", *SHORT, "-cp", jars, f"org.apache.kafka.{TOOLS['console-consumer']}",
                            "--bootstrap-server", "127.0.0.1:1", "--topic", "none", "--timeout-ms", "500"],
                           capture_output=True, stdin=subprocess.DEVNULL, timeout=300)
    return file


def java(version, main, *arguments, logs=None, heap="256m", collector="Serial", folder=None):
    """The command line of one of Kafka's main classes, or of one in that folder (or class path)."""
    logs = logs or CACHE / "kafka-tool-logs"
    how = [*SHORT, f"-XX:SharedArchiveFile={classes(version)}"] if collector == "Serial" else [f"-XX:+Use{collector}GC", "-XX:+TieredCompilation"]
    return ["java", f"-Xmx{heap}", *how, "-Xshare:auto", f"-Dlog4j2.configurationFile={HERE / 'log4j2.properties'}", f"-Dkafka.logs.dir={logs}",
            "-cp", f"{classpath(version)}:{folder}" if folder else classpath(version), main, *map(str, arguments)]


def tool(version, name, *arguments, stdin=None, seconds=90, check=True):
    """Runs one of Kafka's tools to its end; returns its stdout."""
    command = java(version, ELSEWHERE.get((version, name), f"org.apache.kafka.{TOOLS[name]}"), *arguments)
    began = time.monotonic()
    done = subprocess.run(command, input=stdin if stdin is not None else "", capture_output=True, text=True, timeout=seconds)
    said = f"kafka {version} {name} {' '.join(map(str, arguments))}: exit {done.returncode} after {time.monotonic() - began:.1f} s"
    if check:
        assert done.returncode == 0, f"{said}\n{done.stdout[-3000:]}\n{done.stderr[-3000:]}"
    return done.stdout if check else done
