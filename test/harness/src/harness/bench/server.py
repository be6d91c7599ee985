"""A standalone server that a driver starts and kills itself, and the options that only Elanus has."""
import contextlib
import os
import shlex
import signal
from urllib.parse import urlparse

import grpc
from pymilvus import MilvusClient
from pymilvus.grpc_gen import milvus_pb2, milvus_pb2_grpc

from harness.process import Process, is_listening, is_running, wait_for
from harness.server import Server
from harness.usage import process_tree

POLL_INTERVAL_S = 0.005  # Drivers measure the time until the server is ready.
TIMEOUT_S = 900  # The launcher may have to build the server first.
RECALL_TARGET = "elanus.search.recall"


class TimedServer(Server):
    """A server that counts as ready from its first successful call. Its log may be os.devnull."""

    def await_ready(self):
        _await_serving(self, self.port)


@contextlib.contextmanager
def running_server(launcher, data, log, settings):
    """Yields a Server with a MilvusClient as its attribute `client`. The server gets SIGKILL afterwards."""
    with TimedServer(data, log, settings, launcher=launcher) as server, contextlib.closing(MilvusClient(server.uri)) as server.client:
        yield server


@contextlib.contextmanager
def restarted_server(pid, command, uri):
    """Kills the local server `pid` and runs `command`. Yields the new process ID and a client, and then kills it too."""
    for member in process_tree(pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(member, signal.SIGKILL)
    wait_for("the server to exit", lambda: not is_running(pid), interval=POLL_INTERVAL_S)
    with Process(shlex.split(command), os.devnull) as server:
        _await_serving(server, urlparse(uri).port)
        with contextlib.closing(MilvusClient(uri, dedicated=True)) as client:
            yield server.pid, client


def disable_recall_target(client, collection):
    """Makes Elanus search the named index with exactly the given `ef` or `nprobe`. Does nothing on other servers.

    Call it before the index is built, which otherwise has no graph or lists until it has been built again.
    """
    if not client.get_server_version(detail=True)["git_commit"].startswith("elanus"):
        return
    client.alter_collection_properties(collection, {RECALL_TARGET: 0})


def _await_serving(process, port):
    def is_serving():
        process.require_alive()
        if not is_listening(port):
            return False
        # A new channel for each attempt avoids gRPC's reconnect backoff.
        with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
            status = milvus_pb2_grpc.MilvusServiceStub(channel).ShowCollections(milvus_pb2.ShowCollectionsRequest(), timeout=10).status
            return status.code == 0 and status.error_code == 0

    wait_for("the server to start", is_serving, TIMEOUT_S, interval=POLL_INTERVAL_S, tolerate=grpc.RpcError)
