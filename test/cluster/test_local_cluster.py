"""Runs `elanus cluster` with its real stores. Requires pytest, etcd, and MinIO or versitygw. $ELANUS names the launcher."""
import json
import os
import re
import signal
import subprocess
import time
import urllib.request
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
ELANUS = os.environ.get("ELANUS", str(ROOT / "bin/elanus"))
TIMEOUT_SECONDS = 300
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_for(condition):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.1)
    return result


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


class Launcher:
    def __init__(self, directory):
        self.data, self.log, self.process, self.uri = directory / "data", directory / "output", None, None
        self.command = [ELANUS, "cluster", "--data", self.data, "--port", "0", "--management-port", "0",
                        "--set", "rootCoord.dmlChannelNum=2"]

    def start(self):
        environment = os.environ | {"JAVA_OPTS": "-XX:TieredStopAtLevel=1", "ELANUS_PROXY_MAXDIMENSION": "8"}
        with self.log.open("w") as output:
            # A shell starts background jobs with SIGINT ignored, which their children inherit.
            self.process = subprocess.Popen(self.command, stdout=output, stderr=output, env=environment, start_new_session=True,
                                            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        self.uri = wait_for(lambda: self.printed(r"elanus ready: (\S+)"))[1]

    def printed(self, pattern):
        assert self.process.poll() is None, self.log.read_text()
        return re.search(pattern, self.log.read_text())

    def processes(self):
        return {entry["name"]: entry for entry in json.loads((self.data / "processes.json").read_text())}

    def pids(self):
        return [entry["pid"] for entry in self.processes().values()]

    def call(self, path, **body):
        request = json.dumps({"collectionName": "notes"} | body).encode()
        with HTTP.open(f"{self.uri}/v2/vectordb/{path}", request, TIMEOUT_SECONDS) as response:
            return json.load(response)

    def ids(self):
        rows = self.call("entities/query", filter="id > 0", consistencyLevel="Strong").get("data", [])
        return [row["id"] for row in rows]


@pytest.fixture
def launcher(tmp_path):
    launcher = Launcher(tmp_path)
    yield launcher
    if launcher.process:
        launcher.process.kill()
        launcher.process.wait()


def test_lifecycle(launcher):
    """One scenario, because each start takes many seconds."""
    launcher.start()
    assert launcher.call("collections/create", dimension=16)["code"] != 0, "the roles inherit the environment"
    assert launcher.call("collections/create", dimension=2)["code"] == 0
    assert launcher.call("models/describe", modelName="absent")["data"]["state"] == "NotInstalled", "there is a model directory"
    assert launcher.call("entities/insert", data=[{"id": 1, "vector": [1, 0]}])["code"] == 0
    assert launcher.call("collections/flush")["code"] == 0
    assert launcher.call("entities/insert", data=[{"id": 2, "vector": [0, 1]}])["code"] == 0
    port = str(launcher.processes()["proxy-1"]["managementPort"])
    subprocess.run([ROOT / "deploy/healthcheck"], env=os.environ | {"ELANUS_COMMON_HTTP_MANAGEMENTPORT": port}, check=True)

    second = subprocess.run(launcher.command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert second.returncode == 1 and "in use by another cluster" in second.stderr

    killed = launcher.processes()["datanode-1"]["pid"]
    os.kill(killed, signal.SIGKILL)
    wait_for(lambda: launcher.printed("datanode-1 exited with code 137, restarting") and killed not in launcher.pids())

    pids = launcher.pids()
    assert len(pids) == 8 and all(map(is_running, pids))
    launcher.process.kill()
    launcher.process.wait()
    wait_for(lambda: not any(map(is_running, pids)))

    launcher.start()
    assert sorted(wait_for(launcher.ids)) == [1, 2]

    pids = launcher.pids()
    os.killpg(launcher.process.pid, signal.SIGINT)
    assert launcher.process.wait(TIMEOUT_SECONDS) == 130
    assert not any(map(is_running, pids))
    assert not (launcher.data / "processes.json").exists()
