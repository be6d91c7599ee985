"""Runs Elanus and its client commands."""
import contextlib
import json
import os
import re
import signal
import urllib.error
import urllib.request
from pathlib import Path

from harness import ELANUS, CallFailed, Failure, rest
from harness.command_host import run_command
from harness.process import Process, free_port, is_running, wait_for

READY = "elanus ready"
COMMAND_TIMEOUT_SECONDS = 600
# In a process that lives for seconds, the optimizing compiler does not pay off, and the quick one only for the hottest methods.
QUICK_COMPILER = "-XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=8"


class Server(Process):
    """`elanus standalone` or `elanus cluster`, by default on free ports, which it keeps when it is restarted.

    `settings` are `KEY=VALUE`. With a `token`, the server requires a login, and calls and commands use that token.
    `environment` replaces that of this process, for the server and for commands.
    """

    call_timeout = rest.TIMEOUT_SECONDS

    def __init__(self, data, log, settings=(), *, mode="standalone", token="", launcher=ELANUS, environment=None, ports=None,
                 arguments=(), **options):
        self.data, self.mode, self.token, self.launcher = Path(data), mode, token, launcher
        self.environment = dict(environment or os.environ)
        self.port, self.management_port = ports or (free_port(), free_port())
        self.uri, self.management_uri = f"http://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.management_port}"
        settings = [*settings, "common.security.authorizationEnabled=true"] if token else settings
        command = [launcher, mode, "--data", self.data, "--port", str(self.port), "--management-port", str(self.management_port),
                   *(f"--set={setting}" for setting in settings), *arguments]
        super().__init__(command, log, env=self.environment, **options)

    def is_ready(self):
        return READY in self.output()

    def processes(self):
        """Returns the roles and stores of a cluster by name."""
        file = self.data / "processes.json"
        return {entry["name"]: entry for entry in json.loads(file.read_text())} if file.exists() else {}

    def pids(self):
        return [entry["pid"] for entry in self.processes().values()]

    def kill(self):
        """Also kills and awaits every process of a cluster."""
        pids = self.pids() if self.is_alive() else []
        super().kill()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        wait_for(f"the processes of {self.name} to exit", lambda: not any(map(is_running, pids)))

    def metric(self, name, label=""):
        """Returns the values of those series of a metric whose labels contain the text `label`."""
        with rest.HTTP.open(f"{self.management_uri}/metrics", timeout=self.call_timeout) as response:
            return [value for series, value in rest.samples(response.read()).items() if series[0] == name and label in series[1]]

    def rest(self, route, idempotency_key=None, /, **body):
        """Calls the REST API once and returns the data of the response. Raises CallFailed unless the call succeeds."""
        headers = {"Authorization": self.token and f"Bearer {self.token}", "Idempotency-Key": idempotency_key}
        return rest.call(self.uri, route, body, {name: value for name, value in headers.items() if value}, self.call_timeout)

    def rows(self, collection, fields=("*",)):
        return self.rest("entities/query", collectionName=collection, outputFields=fields, consistencyLevel="Strong")

    def pending_work(self) -> list[str]:
        """Describes the background work that `await_idle` waits for."""
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        request = urllib.request.Request(f"{self.management_uri}/api/v1/_cluster/pending", headers=headers)
        try:
            with rest.HTTP.open(request, timeout=self.call_timeout) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise (CallFailed if error.code >= 500 else Failure)(f"{request.full_url}: {error}") from None

    def await_idle(self, **polling):
        """Waits until no flush, index build, compaction, import, load, handoff or outgoing replication is pending.

        A compaction that is due starts at once. Growing segments do not count, nor does work that only time starts, such as garbage
        collection. Work that keeps failing stays pending. Wait for a primary before its secondary. `polling` are options of wait_for.
        """
        def is_idle():
            self.require_alive()
            if pending := self.pending_work():
                raise CallFailed(pending)
            return True

        wait_for(f"the background work of {self.name}", is_idle, tolerate=(CallFailed, OSError), **polling)

    def await_import(self, job, **polling):
        """Returns the final description of an import job, given the data of `jobs/import/create`."""
        def ended():
            description = self.rest("jobs/import/describe", **job)
            return description["state"] in ("Completed", "Failed") and description

        return wait_for("the import", ended, COMMAND_TIMEOUT_SECONDS, **polling)

    def put_object(self, name, content):
        file = self.data / "objects" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)

    def import_job(self, collection, name, content):
        """Runs an import job on a file with `content`, and returns its final description."""
        self.put_object(name, content)
        return self.await_import(self.rest("jobs/import/create", collectionName=collection, files=[[name]]))

    def client_command(self, *arguments):
        return [self.launcher, *map(str, arguments), "--uri", self.uri]

    def run(self, *arguments, status=0, **variables):
        """Runs a client command and returns the completed process. Fails on another exit status and on a stack trace."""
        environment = self.environment | {"ELANUS_TOKEN": self.token} | variables
        result = run_command(self.client_command(*arguments), environment, COMMAND_TIMEOUT_SECONDS)
        if result.returncode != status or "\tat " in result.stderr:
            raise Failure(f"`{' '.join(map(str, arguments))}` on {self.name} must exit with {status} and without a stack trace, "
                          f"but exited with {result.returncode}:\n{result.stdout}{result.stderr}")
        return result

    def json(self, *arguments, **options):
        return json.loads(self.run(*arguments, "--json", **options).stdout)


def quick_environment():
    """Returns the environment for short-lived servers and commands, which then use the scalar kernels."""
    return os.environ | {"JAVA_OPTS": QUICK_COMPILER}


def simd_environment():
    """Returns the environment for a server that must use the SIMD kernels, even if $JAVA_OPTS turns off the compiler that they need."""
    return os.environ | {"JAVA_OPTS": re.sub(r"-XX:(TieredStopAtLevel|CompileThresholdScaling)=\S+", "", os.environ.get("JAVA_OPTS", ""))}


def standalone(directory, *settings, **options):
    """Returns a Server for a test, with its data and log in `directory` and without a limit on flushes."""
    directory.mkdir(exist_ok=True)
    return Server(directory / "data", directory / "server.log", ["quotaAndLimits.flushRate.enabled=false", *settings], **options)
