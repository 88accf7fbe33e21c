"""A Faust application that counts the records of each partition of "in", and writes each record with its count to "out"."""
import os
from typing import Any

import faust

app = faust.App("counter", broker=[f"kafka://{server}" for server in os.environ["SERVERS"].split(",")], store="memory://",
                topic_partitions=int(os.environ["PARTITIONS"]), topic_replication_factor=3, web_enabled=False,
                broker_session_timeout=10, broker_commit_interval=1, stream_recovery_delay=0)
# At the end of a table's recovery, Faust empties its queues after it has sought the committed offsets, and so skips what it has just
# fetched. Keeping the queues can only repeat records.
app.flow_control.clear = lambda: None
sink, counts = app.topic("out"), app.Table("counts", default=int)


async def count(stream: Any) -> None:
    async for event in stream.events():
        key = str(event.message.partition)
        counts[key] += 1
        await sink.send(value={"id": event.value["id"], "count": counts[key]})


app.agent(app.topic("in"))(count)

if __name__ == "__main__":
    app.main()
