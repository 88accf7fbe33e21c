"""Two OpenTelemetry Collectors in one consumer group relay logs from topic to topic, with zstd."""
import json

from support.cache import CACHE, locked
from support.run import sh
from system.applications.rig import PROGRAMS, Rig


def run(rig: Rig) -> None:
    collector = CACHE / "opentelemetry-collector"
    with locked("opentelemetry.lock"):
        sh(["go", "build", "-buildvcs=false", "-o", collector, "."], {"GOTOOLCHAIN": "local"}, quiet=True, cwd=PROGRAMS / "collector")
    rig.create_topics("in", "out")
    brokers = rig.address.split(",")
    # The receiver commits an offset only after the exporter's record is acknowledged.
    receiver = {"brokers": brokers, "logs": {"topics": ["in"], "encoding": "raw"}, "initial_offset": "earliest",
                "message_marking": {"after": True}, "error_backoff": {"enabled": True}}
    exporter = {"brokers": brokers, "logs": {"topic": "out", "encoding": "raw"}, "producer": {"compression": "zstd", "required_acks": -1},
                "sending_queue": {"wait_for_result": True, "block_on_overflow": True}}
    config = rig.directory / "collector.yaml"
    config.write_text(json.dumps({"receivers": {"kafka": receiver}, "exporters": {"kafka": exporter},
                                  "service": {"pipelines": {"logs": {"receivers": ["kafka"], "exporters": ["kafka"]}}}}))
    for number in 1, 2:
        rig.spawn(f"collector-{number}", [collector, "--config", f"file:{config}"])
    rig.exercise(rig.topic_input("in"), [rig.topic_output("out")], per_second=30)
