"""Runs Elanus servers on loopback for the replication tests, and calls their replication service."""
import base64
import json
import os
import re

import grpc
from pymilvus.grpc_gen import common_pb2, milvus_pb2_grpc

from harness import CallFailed, Failure
from harness.client import Client
from harness.operations import CLUSTER_VERSIONS
from harness.process import Workspace, wait_for
from harness.server import Server

TOKEN = "root:Milvus"
AUTHORIZATION = [("authorization", base64.b64encode(TOKEN.encode()).decode())]
QUICK_START = "-XX:TieredStopAtLevel=1"
# gRPC's default backoff would add seconds to every restart.
CHANNEL_OPTIONS = {"grpc.initial_reconnect_backoff_ms": 100, "grpc.min_reconnect_backoff_ms": 1000,
                   "grpc.max_reconnect_backoff_ms": 200, "grpc.enable_http_proxy": 0}
PROTOCOL_VERSION = int(re.search(r"MINIMUM = (\d+);", CLUSTER_VERSIONS)[1])
CALL_TIMEOUT_SECONDS = 60


def retry_until(what, condition, seconds=60):
    """Like wait_for, but a failed call counts as false."""
    return wait_for(what, condition, seconds, tolerate=CallFailed)


def blob(data):
    """Prefixes `data` with its length as a varint."""
    prefix, size = bytearray(), len(data)
    while size > 127:
        prefix.append(size & 127 | 128)
        size >>= 7
    return bytes([*prefix, size]) + data


def length_delimited_fields(message):
    """Returns the fields of a protobuf message that has only length-delimited ones, by number."""
    fields, position = {}, 0
    while position < len(message):
        number, size, shift = message[position] >> 3, 0, 0
        while True:
            position += 1
            size |= (message[position] & 127) << shift
            shift += 7
            if message[position] < 128:
                break
        fields[number] = message[position + 1:position + 1 + size]
        position += 1 + size
    return fields


class Peer(Server):
    """A server that takes part in replication."""

    call_timeout = CALL_TIMEOUT_SECONDS

    def __init__(self, name, directory, mode="standalone", settings=(), java_options=QUICK_START):
        self.import_folder = directory / f"{name}-import"
        self.import_folder.mkdir()
        settings = [f"msgChannel.chanNamePrefix.cluster={name}", f"elanus.import.folder={self.import_folder}", *settings]
        environment = os.environ | {"JAVA_OPTS": f"{java_options} {os.environ.get('JAVA_OPTS', '')}"}
        super().__init__(directory / name, directory / f"{name}.log", settings, mode=mode, environment=environment)
        self.peer_uri = self.uri  # The URI in the topology.
        self.channel = grpc.insecure_channel(f"127.0.0.1:{self.port}", [*CHANNEL_OPTIONS.items(), ("grpc.max_receive_message_length", -1)])

    def is_ready(self):
        return super().is_ready() and self.status()

    def client(self, timeout=CALL_TIMEOUT_SECONDS):
        """Returns a gRPC client that sends each request exactly once."""
        client = Client(f"127.0.0.1:{self.port}", timeout)
        client.stub = milvus_pb2_grpc.MilvusServiceStub(self.channel)
        return client

    def manage(self, kind, timeout=10, **fields):
        """Sends a ReplicationRequest as `elanus replication` does, but without the cost of starting a JVM."""
        request = bytes([0x08, PROTOCOL_VERSION, 0x12]) + blob(blob(json.dumps({"kind": kind, **fields}).encode()))
        call = self.channel.unary_unary("/elanus.replication.Replication/ManageReplication")
        try:
            response = length_delimited_fields(call(request, timeout=timeout, metadata=AUTHORIZATION))
        except grpc.RpcError as error:
            raise CallFailed(f"{error.code().name}: {error.details()}") from None
        status = common_pb2.Status.FromString(response.get(1, b""))
        if status.code or status.error_code:
            raise CallFailed(f"{kind}: error {status.code}: {status.reason}")
        return json.loads(response[2])

    def status(self):
        return self.manage("FindStatus")

    def link(self, target):
        return next((link for link in self.status()["links"] if link["target"] == target.name), None)

    def await_streaming(self, target, seconds=120):
        def is_streaming():
            self.require_alive()
            target.require_alive()
            link = self.link(target) or {"state": "absent", "detail": ""}
            if link["state"] == "NEEDS_RESYNC":
                raise Failure(f"the link from {self.name} to {target.name} needs a resync: {link['detail']}")
            if link["state"] != "STREAMING":
                raise CallFailed(f"it is {link['state']} ({link['detail']})")
            return True

        retry_until(f"the link from {self.name} to {target.name}", is_streaming, seconds)

    def replication(self, *arguments, expect=0):
        """Runs `elanus replication` on this server and returns its output."""
        result = self.run("replication", *arguments, "--token", TOKEN, status=expect, JAVA_OPTS=QUICK_START)
        return result.stdout + result.stderr

    def add(self, secondary):
        self.replication("add", "--target", secondary.peer_uri, "--advertise", self.peer_uri)


def start_all(*servers):
    for server in servers:
        server.start()
    for server in servers:
        server.await_ready(tolerate=CallFailed)


class Servers(Workspace):
    def __init__(self, keep=False):
        super().__init__("replication", keep)

    def create(self, name, **options):
        self.processes.append(Peer(name, self.directory, **options))
        return self.processes[-1]
