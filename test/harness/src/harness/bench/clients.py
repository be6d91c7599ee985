"""Concurrent clients. Each is a process, so that Python's global interpreter lock does not limit the load."""
import contextlib
import dataclasses
import multiprocessing
import time

from pymilvus import MilvusClient

from harness.bench.collection import TIMEOUT_S
from harness.bench.dataset import Dataset


def _serve(pipe, uri, data):
    client, queries = MilvusClient(uri, timeout=TIMEOUT_S), Dataset(data).queries.tolist()
    pipe.send("connected")
    with contextlib.suppress(EOFError):  # The driver has finished.
        while True:
            pipe.send(pipe.recv().run(client, queries))


class ClientProcess:
    """A process with its own connection that runs one workload at a time and exits with the driver."""

    def __init__(self, uri, data):
        context = multiprocessing.get_context("spawn")  # gRPC is not fork-safe.
        self._pipe, child_end = context.Pipe()
        context.Process(target=_serve, args=(child_end, uri, data), daemon=True).start()
        child_end.close()
        self._pipe.recv()

    def start(self, workload):
        self._pipe.send(workload)

    def result(self):
        """Waits for the workload. If it failed, the client prints its error and this raises EOFError."""
        return self._pipe.recv()


def search_concurrently(clients, search):
    """Runs a Search on all clients at once, each starting at a different query, and returns their results."""
    start_at = time.time() + 0.3
    for number, client in enumerate(clients):
        client.start(dataclasses.replace(search, first_query=251 * number, start_at=start_at))
    return [client.result() for client in clients]
