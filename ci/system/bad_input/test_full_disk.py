"""A disk that fills up: what is refused, what goes on, and how it heals."""
import pytest
from librdkafka import consume, create, delete, produce, producer

MB = 1 << 20


@pytest.fixture
def cramped(nodes):
    """A node on a disk of 60 MB, which nobody else sees."""
    node = nodes(start=False)
    node.data.mkdir()
    mount = 'mount -t tmpfs -o size=60m tmpfs "$0" && exec "$@"'
    node.wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, str(node.data)]
    return node.start()


def test_what_is_there_can_be_read_and_deleted(cramped, topic):
    create(cramped, topic, max_message_bytes=2 * MB)
    client, taken, refused = producer(cramped, message_timeout_ms=2000, message_max_bytes=2 * MB), [], []
    while not refused:
        client.produce(topic, bytes(MB - 2000), on_delivery=lambda error, _: (refused if error else taken).append(error))
        client.flush(30)
    assert 50 < len(taken) < 60, "most of the disk is for records"
    assert {error.name() for error in refused} <= {"KAFKA_STORAGE_ERROR", "_MSG_TIMED_OUT"}
    cramped.says("MB free, which is reserved")
    assert len(consume(cramped, topic, len(taken))) == len(taken)
    # That must be written down, on the same disk.
    create(cramped, f"{topic}-next")
    delete(cramped, topic)
    assert produce(cramped, f"{topic}-next", [bytes(MB // 2)] * 20, enable_idempotence=True) == list(range(20))
