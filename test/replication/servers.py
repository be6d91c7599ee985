"""Runs Elanus servers on loopback for the replication tests, and calls their replication service.

$ELANUS names the launcher. It is resolved once, so that a run uses one build throughout.
"""
import base64
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

import grpc
from pymilvus.grpc_gen import common_pb2, milvus_pb2_grpc

# Appended, because test/cluster has modules with the same names as this directory.
sys.path.append(str(Path(__file__).resolve().parents[1] / "cluster"))
from client import CallFailed, Client  # noqa: E402
from cluster import ELANUS, HTTP, STARTUP_SECONDS, Failure  # noqa: E402
from network import BOUND_TO_PARENT  # noqa: E402

LAUNCHER = os.path.realpath(shutil.which(ELANUS) or ELANUS)
TOKEN = "root:Milvus"
AUTHORIZATION = [("authorization", base64.b64encode(TOKEN.encode()).decode())]
QUICK_START = "-XX:TieredStopAtLevel=1"
# gRPC's default backoff would add seconds to every restart.
CHANNEL_OPTIONS = {"grpc.initial_reconnect_backoff_ms": 100, "grpc.min_reconnect_backoff_ms": 1000,
                   "grpc.max_reconnect_backoff_ms": 200, "grpc.enable_http_proxy": 0}
PROTOCOL_VERSION = 1
CALL_TIMEOUT_SECONDS = 60
taken_ports = set()


def wait_for(what, condition, seconds=60):
    """Polls until `condition` returns a true value. A failed call counts as false."""
    deadline, reason = time.monotonic() + seconds, ""
    while True:
        try:
            if result := condition():
                return result
        except CallFailed as error:
            reason = f": {error}"
        if time.monotonic() > deadline:
            raise Failure(f"waited {seconds} s for {what}{reason}")
        time.sleep(0.05)


def free_port():
    """Returns a port below the ephemeral range, so that no outgoing connection takes it while its server is down."""
    while True:
        port = 10000 + int.from_bytes(os.urandom(2), "big") % 9000
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        if port not in taken_ports:
            taken_ports.add(port)
            return port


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


class Server:
    """`elanus standalone` or `elanus cluster`. Start it from a thread that outlives it, whose end kills it."""

    def __init__(self, name, directory, mode="standalone", settings=(), java_options=QUICK_START):
        self.name, self.mode, self.java_options, self.child = name, mode, java_options, None
        self.data, self.log = directory / name, directory / f"{name}.log"
        self.port, self.management_port = free_port(), free_port()
        self.uri = f"http://127.0.0.1:{self.port}"
        self.peer_uri = self.uri  # The URI in the topology.
        self.import_folder = directory / f"{name}-import"
        self.import_folder.mkdir()
        self.settings = [f"msgChannel.chanNamePrefix.cluster={name}", f"elanus.import.folder={self.import_folder}", *settings]
        self.channel = grpc.insecure_channel(f"127.0.0.1:{self.port}", [*CHANNEL_OPTIONS.items(), ("grpc.max_receive_message_length", -1)])

    def start(self):
        command = [LAUNCHER, self.mode, "--data", self.data, "--port", str(self.port), "--management-port", str(self.management_port),
                   *(f"--set={setting}" for setting in self.settings)]
        environment = os.environ | {"JAVA_OPTS": f"{self.java_options} {os.environ.get('JAVA_OPTS', '')}"}
        with self.log.open("a") as log:
            self.log_start = log.tell()
            self.child = subprocess.Popen([*BOUND_TO_PARENT, *command], stdout=log, stderr=log, env=environment, start_new_session=True)

    def require_alive(self):
        if self.child.poll() is not None:
            raise Failure(f"{self.name} exited with code {self.child.returncode}; see {self.log}")

    def await_ready(self):
        def is_ready():
            self.require_alive()
            return b"elanus ready" in self.log.read_bytes()[self.log_start:] and self.status()

        wait_for(f"{self.name} to be ready", is_ready, STARTUP_SECONDS)

    def processes(self):
        """Returns the roles and stores of a cluster by name."""
        file = self.data / "processes.json"
        return {entry["name"]: entry for entry in json.loads(file.read_text())} if file.exists() else {}

    def stop(self, number=signal.SIGKILL):
        """Sends a signal and waits for the exit. SIGKILL also goes to every process of a cluster."""
        if self.child is None or self.child.poll() is not None:
            return
        pids = [entry["pid"] for entry in self.processes().values()] if number == signal.SIGKILL else []
        self.child.send_signal(number)
        self.child.wait(STARTUP_SECONDS)
        for pid in pids:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        wait_for(f"the processes of {self.name} to exit", lambda: not any(map(is_running, pids)))

    def cpu_seconds(self):
        fields = Path(f"/proc/{self.child.pid}/stat").read_text().rpartition(") ")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def metric(self, name):
        """Returns the values of all series of a metric."""
        with HTTP.open(f"http://127.0.0.1:{self.management_port}/metrics", timeout=10) as response:
            return [float(value) for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)", response.read().decode(), re.MULTILINE)]

    def client(self, timeout=CALL_TIMEOUT_SECONDS):
        """Returns a gRPC client that sends each request exactly once."""
        client = Client(f"127.0.0.1:{self.port}", timeout)
        client.stub = milvus_pb2_grpc.MilvusServiceStub(self.channel)
        return client

    def rest(self, path, idempotency_key=None, **body):
        """Calls the REST API once and returns the data of the response."""
        headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": idempotency_key} if idempotency_key else {})
        request = urllib.request.Request(f"{self.uri}/v2/vectordb/{path}", json.dumps(body).encode(), headers)
        try:
            with HTTP.open(request, timeout=CALL_TIMEOUT_SECONDS) as response:
                result = json.load(response)
        except (OSError, http.client.HTTPException) as error:
            raise CallFailed(f"{path}: {error!r}") from None
        if result["code"]:
            raise CallFailed(f"{path}: error {result['code']}: {result['message']}")
        return result.get("data")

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

        wait_for(f"the link from {self.name} to {target.name}", is_streaming, seconds)

    def command(self, *arguments, expect=0):
        """Runs `elanus replication` on this server and returns its output."""
        result = subprocess.run([LAUNCHER, "replication", *arguments, "--uri", self.uri, "--token", TOKEN], text=True, timeout=600,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=os.environ | {"JAVA_OPTS": QUICK_START})
        if result.returncode != expect:
            raise Failure(f"`replication {' '.join(arguments)}` on {self.name} exited with {result.returncode}, not {expect}:\n{result.stdout}")
        return result.stdout

    def add(self, secondary):
        self.command("add", "--target", secondary.peer_uri, "--advertise", self.peer_uri)


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def start_all(*servers):
    for server in servers:
        server.start()
    for server in servers:
        server.await_ready()


class Servers:
    """A context manager that kills its servers on exit, and keeps their data and logs after a failure."""

    def __init__(self, keep=False):
        self.keep, self.servers = keep, []
        self.directory = Path(tempfile.mkdtemp(prefix="elanus-replication-test-"))

    def create(self, name, **options):
        self.servers.append(Server(name, self.directory, **options))
        return self.servers[-1]

    def __enter__(self):
        if threading.current_thread() is threading.main_thread():
            signal.signal(signal.SIGTERM, signal.default_int_handler)
        return self

    def __exit__(self, error_type, *_):
        for server in self.servers:
            server.stop()
        if error_type or self.keep:
            print(f"data and logs are in {self.directory}", flush=True)
        else:
            shutil.rmtree(self.directory)
