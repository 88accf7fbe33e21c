"""Copies orders to invoices with FastStream, and commits each order after its invoice is acknowledged.

FastStream 0.6.2 leaves automatic commits on: https://github.com/ag2ai/faststream/issues/2610
"""
import asyncio
import os

from faststream import AckPolicy, FastStream
from faststream.confluent import KafkaBroker, KafkaMessage

broker = KafkaBroker(os.environ["KAFKA_BOOTSTRAP_SERVERS"], acks="all", enable_idempotence=True)


async def bill(order: dict[str, object], message: KafkaMessage) -> None:
    try:
        await broker.publish(order, "invoices", key=str(order["id"]).encode())
    except Exception as error:
        # This stops the subscriber, whose next commit would include this order.
        raise SystemExit(1) from error
    # `message.ack()` commits in the background, and can then include the next order.
    await message.consumer.commit(asynchronous=False)


broker.subscriber("orders", group_id="billing", auto_offset_reset="earliest", ack_policy=AckPolicy.MANUAL)(bill)
asyncio.run(FastStream(broker).run())
