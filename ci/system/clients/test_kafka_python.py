"""kafka-python, the client in pure Python."""
from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer
from kafka.admin import NewTopic
from support.node import eventually


def test_a_group_over_a_restart(nodes, topic):
    """Producer and member live on while the node is killed; the next member begins where the group was."""
    node = nodes()
    admin = KafkaAdminClient(bootstrap_servers=node.address)
    admin.create_topics([NewTopic(topic, 2, 1)])
    admin.close()
    producer = KafkaProducer(bootstrap_servers=node.address, acks="all", compression_type="gzip", linger_ms=5)

    def member():
        client = KafkaConsumer(bootstrap_servers=node.address, group_id="g", auto_offset_reset="earliest", enable_auto_commit=False)
        # If it learns of them while it shares them out, this client leaves itself with none until it asks again after minutes.
        assert client.partitions_for_topic(topic)
        client.subscribe([topic])
        return client

    def read(client, count):
        seen = []
        eventually(f"{count} records", lambda: seen.extend(r for rs in client.poll(200).values() for r in rs) or len(seen) >= count)
        return sorted((r.partition, r.key, r.value, r.headers) for r in seen)

    client = member()
    for turn in range(2):
        sent = [(n % 2, str(n).encode(), f"{turn}:{n}".encode(), [("turn", b"%d" % turn)]) for n in range(200)]
        for partition, key, value, headers in sent:
            producer.send(topic, value, key, headers, partition)
        producer.flush(30)
        assert read(client, 200) == sorted(sent)
        client.commit()
        node.kill()
        node.start()
    client.close()
    producer.send(topic, b"last", partition=1).get(30)
    producer.close()
    heir = member()
    assert [value for _, _, value, _ in read(heir, 1)] == [b"last"]
    heir.close()
