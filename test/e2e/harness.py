"""Starts servers and runs commands for the end-to-end tests. $ELANUS names the launcher."""
import contextlib
import json
import os
import signal
import socket
import subprocess
import time
import urllib.request
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ELANUS = os.environ.get("ELANUS", str(ROOT / "bin/elanus"))
TIMEOUT_SECONDS = 600
LONG = bool(os.environ.get("LONG"))  # Selects the full sizes.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def wait_for(what, condition, seconds=180):
    """Polls until `condition` returns a true value, and returns it."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited {seconds} s for {what}"
        time.sleep(0.05)
    return result


@contextlib.contextmanager
def running(command, log, **options):
    """Runs a program for the duration of the block, and then kills it with its children."""
    with open(log, "w") as output:
        process = subprocess.Popen(list(map(str, command)), stdout=output, stderr=output, start_new_session=True, **options)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


class Server:
    def __init__(self, directory, token, launcher, environment):
        self.data, self.token, self.launcher, self.environment = directory / "data", token, launcher, environment
        self.pid = None
        self.port, self.management_port = free_port(), free_port()
        self.uri, self.console = f"http://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.management_port}"

    def response(self, route, **body):
        """Returns the response of a REST call that must succeed."""
        request = urllib.request.Request(f"{self.uri}/v2/vectordb/{route}", json.dumps(body).encode(), {"Authorization": f"Bearer {self.token}"})
        with HTTP.open(request, timeout=TIMEOUT_SECONDS) as response:
            result = json.load(response)
        assert result["code"] == 0, result
        return result

    def rest(self, route, **body):
        return self.response(route, **body)["data"]

    def rows(self, collection, fields=("*",)):
        return self.rest("entities/query", collectionName=collection, outputFields=fields, consistencyLevel="Strong")

    def command(self, *arguments):
        return [self.launcher, *map(str, arguments), "--uri", self.uri]

    def run(self, *arguments, status=0, **variables):
        """Runs a client command, checks its exit status and returns the completed process."""
        environment = self.environment | {"ELANUS_TOKEN": self.token} | variables
        result = subprocess.run(self.command(*arguments), capture_output=True, text=True, timeout=TIMEOUT_SECONDS, env=environment)
        assert result.returncode == status, result.stdout + result.stderr
        assert "\tat " not in result.stderr, result.stderr
        return result

    def json(self, *arguments, **options):
        return json.loads(self.run(*arguments, "--json", **options).stdout)

    def import_job(self, collection, name, content):
        """Runs an import job on a file with `content`, and returns its final description."""
        file = self.data / "objects" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        job = self.rest("jobs/import/create", collectionName=collection, files=[[name]])
        return wait_for("the import", lambda: (it := self.rest("jobs/import/describe", **job))["state"] in ("Completed", "Failed") and it)


@contextlib.contextmanager
def standalone(directory, *settings, token="", launcher=ELANUS, environment=None):
    """Runs a server with its data in `directory`. With a `token`, it requires a login."""
    directory.mkdir(exist_ok=True)
    server, log = Server(directory, token, launcher, dict(environment or os.environ)), directory / "server.log"
    settings = ["quotaAndLimits.flushRate.enabled=false", *settings, *["common.security.authorizationEnabled=true"] * bool(token)]
    command = [launcher, "standalone", "--data", server.data, "--port", server.port, "--management-port", server.management_port,
               *(f"--set={setting}" for setting in settings)]
    with running(command, log, env=server.environment) as process:
        wait_for("the server to start", lambda: "elanus ready" in log.read_text() or process.poll() is not None)
        assert process.poll() is None, log.read_text()
        server.pid = process.pid
        yield server
