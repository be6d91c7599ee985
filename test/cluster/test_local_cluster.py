"""Runs `elanus cluster` with its real stores. Requires pytest, etcd, Chromium, and MinIO or versitygw. $ELANUS names the launcher."""
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
from pathlib import Path

import pytest

from harness import ROOT
from harness.process import is_running, wait_for
from harness.rest import get, post, samples
from harness.server import Server

pytestmark = pytest.mark.deadline  # A starved role loses its session.
TIMEOUT_SECONDS = 300


class Launcher(Server):
    """A cluster that chooses its own ports."""

    def __init__(self, directory, *arguments):
        environment = os.environ | {"JAVA_OPTS": "-XX:TieredStopAtLevel=1", "ELANUS_PROXY_MAXDIMENSION": "8"}
        # A shell starts background jobs with SIGINT ignored, which children inherit, unlike a handler. A preexec_fn would
        # run gRPC's fork handlers, which can abort the child.
        signal.signal(signal.SIGINT, signal.default_int_handler)
        super().__init__(directory / "data", directory / "cluster.log", ["rootCoord.dmlChannelNum=2"], mode="cluster", ports=(0, 0),
                         environment=environment, arguments=arguments)

    def await_ready(self):
        self.uri = self.await_output(r"elanus ready: (\S+)")[1]

    def await_output(self, pattern):
        def search():
            self.require_alive()
            return re.search(pattern, self.output())

        return wait_for(f"'{pattern}' in {self.log}", search, TIMEOUT_SECONDS)

    def call(self, route, **body):
        return post(self.uri, route, {"collectionName": "notes"} | body)

    def ids(self):
        rows = self.call("entities/query", filter="id > 0", consistencyLevel="Strong").get("data", [])
        return [row["id"] for row in rows]


@pytest.fixture
def launcher(tmp_path):
    with Launcher(tmp_path) as started:
        yield started


def test_lifecycle(launcher):
    """One scenario, because each start takes many seconds."""
    assert launcher.call("collections/create", dimension=16)["code"] != 0, "the roles inherit the environment"
    assert launcher.call("collections/create", dimension=2)["code"] == 0
    assert launcher.call("models/describe", modelName="absent")["data"]["state"] == "NotInstalled", "there is a model directory"
    assert launcher.call("entities/insert", data=[{"id": 1, "vector": [1, 0]}])["code"] == 0
    assert launcher.call("collections/flush")["code"] == 0
    assert launcher.call("entities/insert", data=[{"id": 2, "vector": [0, 1]}])["code"] == 0
    port = str(launcher.processes()["proxy-1"]["managementPort"])
    subprocess.run([ROOT / "deploy/healthcheck"], env=os.environ | {"ELANUS_COMMON_HTTP_MANAGEMENTPORT": port}, check=True)

    assert_stores_are_closed(launcher.processes())
    assert_usage_spans_the_roles(launcher)

    second = subprocess.run(launcher.command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert second.returncode == 1 and "in use by another cluster" in second.stderr

    killed = launcher.processes()["datanode-1"]["pid"]
    os.kill(killed, signal.SIGKILL)
    launcher.await_output("datanode-1 exited with code 137, restarting")
    wait_for("the new process", lambda: killed not in launcher.pids(), TIMEOUT_SECONDS)

    pids = launcher.pids()
    assert len(pids) == 8 and all(map(is_running, pids))
    launcher.stop(signal.SIGKILL)
    wait_for("the processes to follow their launcher", lambda: not any(map(is_running, pids)), TIMEOUT_SECONDS)

    launcher.start()
    launcher.await_ready()
    assert sorted(wait_for("the rows", launcher.ids, TIMEOUT_SECONDS)) == [1, 2]

    pids = launcher.pids()
    os.killpg(launcher.pid, signal.SIGINT)
    assert launcher.child.wait(TIMEOUT_SECONDS) == 130
    assert not any(map(is_running, pids))
    assert not (launcher.data / "processes.json").exists()


def assert_usage_spans_the_roles(launcher):
    """The proxy counts the requests, the node that executes them their CPU time, and any process reports the sum."""
    def page(name, path):
        return get(f"http://127.0.0.1:{launcher.processes()[name]['managementPort']}{path}", TIMEOUT_SECONDS) or b"{}"

    def is_reported():
        launcher.ids()
        rows = json.loads(page("datanode-1", "/api/v1/_cluster/usage")).get("collections", [])
        return ([(row["name"], row["usage"]["requests"] > 0) for row in rows] == [("notes", True)]
                and samples(page("streamingnode-1", "/metrics")).get(cpu_series, 0) > 0)

    cpu_series = "elanus_collection_cpu_seconds_total", 'db_name="default",collection_name="notes"'
    wait_for("the usage", is_reported, TIMEOUT_SECONDS)

    def is_shown():
        launcher.ids()
        html = rendered(f"http://127.0.0.1:{launcher.processes()['datanode-1']['managementPort']}/#/usage", launcher.data.parent)
        cells = re.search(r'>default\.notes(?:</a>)?</td><td class="number">[\d.]+</td><td class="number">([\d.]+)<', html)
        return cells and float(cells[1]) > 0

    wait_for("the requests in the console's Usage view", is_shown, TIMEOUT_SECONDS)


def rendered(url: str, directory: Path) -> str:
    """Returns the HTML of a page once Chromium has run its scripts and their requests."""
    as_root = ["--no-sandbox"] if os.geteuid() == 0 else []  # Chromium does not start as root without it.
    return subprocess.check_output(["chromium-headless-shell", *as_root, "--no-proxy-server", "--disable-background-networking",
                                    f"--user-data-dir={directory}/chromium", "--virtual-time-budget=2000", "--dump-dom", url],
                                   text=True, stderr=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS)


def assert_stores_are_closed(processes):
    """Sends requests without credentials to etcd and Kafka, and one with the well-known keys to the S3 server."""
    def status(store, path, *options):
        return subprocess.check_output(["curl", "-s", "--noproxy", "*", "-o", os.devnull, "-w", "%{http_code}", *options,
                                        f"http://127.0.0.1:{store['port']}{path}"], text=True)

    for scheme in "http", "https":
        url = f"{scheme}://127.0.0.1:{processes['etcd']['port']}/version"
        assert subprocess.run(["curl", "-skf", "--noproxy", "*", url]).returncode != 0
    if "kafka" in processes:
        with socket.create_connection(("127.0.0.1", processes["kafka"]["port"]), TIMEOUT_SECONDS) as broker:
            broker.sendall(struct.pack(">ihhihi", 14, 3, 1, 0, 0, -1))  # A Metadata request for all topics.
            assert b"dml" not in broker.recv(1 << 16)
    assert status(processes.get("minio") or processes["versitygw"], "/", "--aws-sigv4", "aws:amz:us-east-1:s3",
                  "-u", "minioadmin:minioadmin", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD") == "403"


def test_nodes_keep_their_rows_in_the_bucket_and_roles_split_off(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.delenv("HF_ENDPOINT", raising=False)
    cached = shutil.copytree(ROOT / "test/testkit/src/main/resources/io/elanus/testkit/models/embedder",
                             tmp_path / "elanus/models/https%3A%2F%2Fhuggingface.co/a+tiny")
    with Launcher(tmp_path, "--nodes", "2") as nodes:
        assert len(nodes.pids()) == 4 and {"etcd", "node-1", "node-2"} < set(nodes.processes())
        assert_stores_are_closed(nodes.processes())
        assert nodes.call("collections/create", dimension=2)["code"] == 0
        assert nodes.call("entities/insert", data=[{"id": 1, "vector": [1, 0]}])["code"] == 0
        assert nodes.call("collections/flush")["code"] == 0
        assert nodes.call("entities/insert", data=[{"id": 2, "vector": [0, 1]}])["code"] == 0
        nodes.management_uri = f"http://127.0.0.1:{nodes.processes()['node-1']['managementPort']}"
        assert nodes.metric("elanus_object_store_requests_total", 'kind="put"')[0] > 0
        nodes.run("import", ROOT / "dist/NOTICE", "--collection", "terms", "--model", "a/tiny")
        nodes.kill()
    for copy in cached, *nodes.data.rglob("model-cache"):
        shutil.rmtree(copy)

    with Launcher(tmp_path, "--nodes", "1", "--streamingnodes", "1") as split:
        assert len(split.pids()) == 4 and "streamingnode-1" in split.processes()
        assert sorted(wait_for("the rows", split.ids, TIMEOUT_SECONDS)) == [1, 2]
        assert split.json("search", "terms", "license", "--field", "text_dense")
        assert split.json("models") == [{"name": "a/tiny", "state": "installed", "collections": ["terms"]}]
