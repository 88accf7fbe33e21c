"""aiokafka, the client for asyncio."""
import asyncio

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.admin import AIOKafkaAdminClient, NewTopic


def test_a_group_over_a_restart(nodes, topic):
    """Producer and member live on while the node is killed; the next member begins where the group was."""
    asyncio.run(asyncio.wait_for(scenario(nodes(), topic), 60))


def restart(node):
    node.kill()
    node.start()


async def scenario(node, topic):
    admin = AIOKafkaAdminClient(bootstrap_servers=node.address)
    await admin.start()
    await admin.create_topics([NewTopic(topic, 2, 1)])
    await admin.close()

    def member():
        return AIOKafkaConsumer(topic, bootstrap_servers=node.address, group_id="g", auto_offset_reset="earliest", enable_auto_commit=False)

    async def read(client, count):
        return sorted([(r.partition, r.key, r.value, list(r.headers)) for r in [await client.getone() for _ in range(count)]])

    async with AIOKafkaProducer(bootstrap_servers=node.address, enable_idempotence=True, compression_type="zstd", linger_ms=5) as producer:
        async with member() as client:
            for turn in range(2):
                sent = [(n % 2, str(n).encode(), f"{turn}:{n}".encode(), [("turn", b"%d" % turn)]) for n in range(200)]
                await asyncio.gather(*[await producer.send(topic, value, key, partition, headers=headers) for partition, key, value, headers in sent])
                assert await read(client, 200) == sorted(sent)
                await client.commit()
                if turn == 0:
                    restart(node)
        # aiokafka's stop() raises CancelledError during the backoff after a failed fetch, so the member stops before this restart.
        restart(node)
        await producer.send_and_wait(topic, b"last", partition=1)
    async with member() as heir:
        assert [value for _, _, value, _ in await read(heir, 1)] == [b"last"]
