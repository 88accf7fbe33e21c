"""The least that durable appends cost on this disk, through the page cache and with `O_DIRECT`.

It does only a broker's I/O: eight threads append to allocated files, and fsync each write. The batches come from no socket. A direct
write is padded to whole blocks, and repeats the block in which the previous one ended. With readers, each batch also goes to two followers
and a consumer, and later to a consumer that lags. Direct I/O serves the first three from a cache of 32 MiB.
"""
import concurrent.futures
import contextlib
import mmap
import os
import pathlib
import resource
import socket
import subprocess
import sys
import time

from support.load import GIB
from support.node import HOST
from support.pages import recycle_pages

THREADS, FILES, TAILING_READERS = 8, 16, 3
CACHE_BYTES, BLOCK = 32 << 20, 4096
# MSG_TRUNC discards the bytes, so the readers take little of the machine.
SINK = """import selectors, socket, sys
server, buffer, selector = socket.socket(fileno=int(sys.argv[1])), bytearray(1 << 20), selectors.DefaultSelector()
for _ in range(int(sys.argv[2])):
    selector.register(server.accept()[0], selectors.EVENT_READ)
while selector.get_map():
    for key, _ in selector.select():
        if not key.fileobj.recv_into(buffer, len(buffer), socket.MSG_TRUNC):
            selector.unregister(key.fileobj)
"""


def bytes_read() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_inblock * 512


def send_file(reader: socket.socket, file: int, position: int, size: int) -> None:
    end = position + size
    while position < end:
        position += os.sendfile(reader.fileno(), file, position, end - position)


def append(files: list[tuple[int, int]], size: int, count: int, cache: memoryview | None, reader: socket.socket | None) -> None:
    """Appends `count` batches to each file. A file has a descriptor for writes and one for reads."""
    batch, lag = os.urandom(size), 2 * CACHE_BYTES // FILES // size + 1
    for number in range(count):
        for at, (written, read) in enumerate(files):
            data: bytes | memoryview = batch
            if cache is None:
                os.pwrite(written, data, number * size)
            else:
                stride, before = (size // BLOCK + 2) * BLOCK, number * size % BLOCK
                blocks = cache[(number * len(files) + at) % (len(cache) // stride) * stride:][:-(-(before + size) // BLOCK) * BLOCK]
                data = blocks[before:before + size]
                data[:] = batch
                os.pwrite(written, blocks, number * size - before)
            for _ in range(TAILING_READERS):
                if reader and cache is None:
                    send_file(reader, read, number * size, size)
                elif reader:
                    reader.sendall(data)
            os.fdatasync(written)
            if reader and number >= lag:
                send_file(reader, read, (number - lag) * size, size)


def measure(directory: pathlib.Path, size: int, total: int, is_direct: bool, has_readers: bool) -> dict[str, float]:
    """Appends `total` bytes in batches of `size`."""
    count = max(1, total // FILES // size)
    recycle_pages(directory, total)
    with contextlib.ExitStack() as stack:
        files = []
        for path in (directory / f"floor-{number}" for number in range(FILES)):
            files.append((os.open(path, os.O_RDWR | os.O_CREAT | os.O_DIRECT * is_direct), os.open(path, os.O_RDONLY)))
            stack.callback(path.unlink)
            for descriptor in files[-1]:
                stack.callback(os.close, descriptor)
            subprocess.run(["fallocate", "--keep-size", "--length", str(count * size + BLOCK), path], check=True)
        memory = mmap.mmap(-1, CACHE_BYTES, mmap.MAP_PRIVATE)
        memory.madvise(mmap.MADV_HUGEPAGE)
        memory.write(bytes(CACHE_BYTES))
        share = CACHE_BYTES // THREADS
        caches = [memoryview(memory)[at * share:][:share] if is_direct else None for at in range(THREADS)]
        server = stack.enter_context(socket.create_server((HOST, 0)))
        command = [sys.executable, "-c", SINK, str(server.fileno()), str(THREADS * has_readers)]
        stack.enter_context(subprocess.Popen(command, pass_fds=[server.fileno()]))
        readers = [stack.enter_context(socket.create_connection(server.getsockname())) if has_readers else None for _ in caches]
        os.sync()
        began, cpu, read = time.monotonic(), time.process_time(), bytes_read()
        with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
            for work in [pool.submit(append, files[at::THREADS], size, count, caches[at], readers[at]) for at in range(THREADS)]:
                work.result()
        seconds, cpu, written = time.monotonic() - began, time.process_time() - cpu, FILES * count * size
        read = bytes_read() - read
    os.sync()
    return {"MiB/s": written / seconds / (1 << 20), "CPU s/GiB": cpu * GIB / written, "bytes read per byte": read / written}
