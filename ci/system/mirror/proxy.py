"""A proxy in front of one broker, which can delay its responses and hide `__consumer_offsets` as a managed service does."""
import contextlib
import queue
import socket
import threading
import time
from collections.abc import Callable, Iterator

from support.node import HOST

METADATA = b"\0\3"
# Of equal length, so that a frame keeps its size.
OFFSETS, ABSENT, PRIVATE = b"__consumer_offsets", b"__consumer_absent_", b"__provider_private"


def frames(connection: socket.socket) -> Iterator[bytes]:
    with contextlib.suppress(OSError), connection.makefile("rb") as file:
        while len(size := file.read(4)) == 4:
            yield size + file.read(int.from_bytes(size, "big"))


def background(work: Callable[[], None]) -> None:
    def run() -> None:
        with contextlib.suppress(OSError):
            work()

    threading.Thread(target=run, daemon=True).start()


class Proxy(contextlib.ExitStack):
    def __init__(self, port: int, hides_offsets: bool = False) -> None:
        super().__init__()
        self.port, self.hides_offsets, self.delay = port, hides_offsets, 0.0
        self.listener = self.enter_context(socket.create_server((HOST, 0)))
        self.address = f"{HOST}:{self.listener.getsockname()[1]}"
        background(self.accept)

    def accept(self) -> None:
        while True:
            client = self.enter_context(self.listener.accept()[0])
            try:
                self.connect(client, self.enter_context(socket.create_connection((HOST, self.port))))
            except ConnectionRefusedError:
                client.close()

    def connect(self, client: socket.socket, broker: socket.socket) -> None:
        delayed: queue.SimpleQueue[tuple[float, bytes] | None] = queue.SimpleQueue()
        rewritten: set[bytes] = set()

        def requests() -> None:
            for frame in frames(client):
                if self.hides_offsets and frame[4:6] == METADATA:
                    rewritten.add(frame[8:12])
                broker.sendall(frame.replace(OFFSETS, ABSENT) if frame[8:12] in rewritten else frame)
            broker.shutdown(socket.SHUT_RDWR)

        def responses() -> None:
            for frame in frames(broker):
                shown = frame.replace(OFFSETS, PRIVATE).replace(ABSENT, OFFSETS) if frame[4:8] in rewritten else frame
                delayed.put((time.monotonic() + self.delay, shown))
            delayed.put(None)

        def deliver() -> None:
            while item := delayed.get():
                time.sleep(max(0, item[0] - time.monotonic()))
                client.sendall(item[1])
            client.shutdown(socket.SHUT_RDWR)

        for work in requests, responses, deliver:
            background(work)
