"""Runs MinIO behind a proxy that delays and counts its requests.

    python -m harness.bench.slow_store COUNTERS DELAY_MS MINIO server DIRECTORY --address HOST:PORT

COUNTERS is a file of three int64 values: the number of requests, the bytes of their responses, and the number of
requests that read a segment, an index or a delta log. Each request is logged to COUNTERS.log with its time, method,
path and range.
"""
import asyncio
import contextlib
import mmap
import re
import subprocess
import sys
import time

from harness import rest
from harness.process import BOUND_TO_PARENT, free_port, wait_for

REQUEST_LINE = re.compile(rb"(?:GET|HEAD|PUT|POST|DELETE) /\S*")
DATA_READ = re.compile(rb"GET \S*/(?:segments|indexes|deltas)/")
RANGE = re.compile(rb"(?i)\r\nrange: bytes=(\d+-\d+)")
CHUNK_BYTES = 1 << 20


def open_counters(path):
    with open(path, "r+b") as file:
        return memoryview(mmap.mmap(file.fileno(), 24)).cast("q")


async def serve(host, port, store_port, delay_s, counters, log):
    async def relay(reader, writer, is_request):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while chunk := await reader.read(CHUNK_BYTES):
                if not is_request:
                    counters[1] += len(chunk)
                elif line := REQUEST_LINE.match(chunk):  # Without pipelining, a request always starts a chunk.
                    counters[0] += 1
                    counters[2] += DATA_READ.match(line[0]) is not None
                    log.write(b"%.3f %s %s\n" % (time.time(), line[0], found[1] if (found := RANGE.search(chunk)) else b"-"))
                    await asyncio.sleep(delay_s)
                writer.write(chunk)
                await writer.drain()

    async def connect(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            store_reader, store_writer = await asyncio.open_connection(host, store_port, limit=CHUNK_BYTES)
            await asyncio.gather(relay(reader, store_writer, True), relay(store_reader, writer, False))

    server = await asyncio.start_server(connect, host, port, limit=CHUNK_BYTES, backlog=1024)
    await server.serve_forever()


def main():
    counters, delay_ms, *command, address = sys.argv[1:]
    host, port = address.split(":")
    store_port = free_port()
    with (open(f"{counters}.log", "wb", buffering=0) as log,
          subprocess.Popen([*BOUND_TO_PARENT, *command, f"{host}:{store_port}"]) as store):
        try:
            # The cluster takes an open port to mean that the store is ready.
            wait_for("MinIO to start", lambda: rest.get(f"http://{host}:{store_port}/minio/health/cluster") is not None)
            asyncio.run(serve(host, int(port), store_port, int(delay_ms) / 1000, open_counters(counters), log))
        finally:
            store.kill()


if __name__ == "__main__":
    main()
