"""Spring Boot copies a topic in four ways: with transactions, a share listener, retry topics and Spring Cloud Stream."""
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from system.applications.rig import PROGRAMS, Output, Rig, classpath
from system.mirror.rig import require

# The topics with the records that a listener has rejected, each with the topic of the records that it has accepted.
DEAD_LETTERS = {"in-dlt": "out-retry", "error.in.stream": "out-stream"}


def is_poison(number: int) -> bool:
    """As in App.java."""
    return number % 100 == 7


def check_declared_topic(rig: Rig) -> None:
    (described,) = rig.admin.describe_configs([ConfigResource("topic", "declared")]).values()
    config = described.result(60)
    partitions = rig.admin.list_topics("declared", 60).topics["declared"].partitions
    found = (len(partitions), config["retention.ms"].value, config["cleanup.policy"].value)
    require(found == (4, "3600000", "compact"), f"KafkaAdmin has left the topic `declared` with {found}")


def run(rig: Rig) -> None:
    jars = rig.compile_java(PROGRAMS / "spring" / "App.java", classpath("spring"))
    rig.create_topics("in", "out-transactions", "out-share", "out-retry", "out-stream", "requests", "replies")
    rig.create_topics("declared", partitions=1, config={"retention.ms": "999999999"})
    earliest = ConfigEntry("share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)
    (altered,) = rig.admin.incremental_alter_configs([ConfigResource("group", "queue", incremental_configs=[earliest])]).values()
    altered.result(60)
    app = rig.java("spring", f"{jars}:{PROGRAMS / 'spring'}", f"-Dspring.kafka.bootstrap-servers={rig.address}", "App")
    rig.wait("the request gets its reply", lambda: "RESULT reply hello!" in app.output())
    check_declared_topic(rig)

    def with_dead_letters(*topics: str) -> Output:
        return Output(" and ".join(topics), lambda: [int(value) for topic in topics for value in rig.values(topic)])

    outputs = [rig.topic_output("out-transactions", is_exactly_once=True), rig.topic_output("out-share"),
               *(with_dead_letters(accepted, rejected) for rejected, accepted in DEAD_LETTERS.items())]
    rig.exercise(rig.topic_input("in"), outputs, per_second=30)
    require("RESULT rollback" in app.output(), "no transaction was rolled back")
    for topic in DEAD_LETTERS:
        wrong = set(map(int, rig.values(topic))) ^ set(filter(is_poison, range(rig.sent)))
        require(not wrong, f"{topic} must have exactly the rejected records, and differs in {sorted(wrong)[:20]}")
