"""A Flink job copies a topic with EXACTLY_ONCE. After the nodes, its JVM is killed, and the job resumes from its last checkpoint."""
from system.applications.rig import PROGRAMS, Rig, classpath


def run(rig: Rig) -> None:
    jars = rig.compile_java(PROGRAMS / "flink" / "Copy.java", classpath("flink"))
    # One sink for each of the connector's ways to name transactions. POOLING needs ListTransactions and DescribeProducers.
    sinks = ["INCREMENTING", "POOLING"]
    rig.create_topics("in", *sinks)
    checkpoints = rig.directory / "checkpoints"
    job = rig.java("flink", jars, "Copy", rig.address, checkpoints.as_uri())

    def crash() -> None:
        job.kill()
        complete = [metadata.parent for metadata in checkpoints.glob("*/chk-*/_metadata")]
        job.command.append(max(complete, key=lambda path: int(path.name.removeprefix("chk-"))).as_uri())
        job.start()

    rig.exercise(rig.topic_input("in"), [rig.topic_output(sink, is_exactly_once=True) for sink in sinks], crash)
