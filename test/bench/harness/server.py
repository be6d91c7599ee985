"""A standalone server that a driver starts and kills itself."""
import contextlib
import os
import shlex
import signal
import subprocess
import time
from collections import namedtuple
from urllib.parse import urlparse

from pymilvus import MilvusClient

from harness.process import process_tree
from startup import POLL_INTERVAL_S, TIMEOUT_S, free_ports, is_serving

Server = namedtuple("Server", "pid uri client management_uri")


@contextlib.contextmanager
def running_server(launcher, data, log, settings):
    """Yields a Server, which gets SIGKILL afterwards. `settings` are `KEY=VALUE`."""
    port, management_port = free_ports()
    command = [launcher, "standalone", "--data", data, "--port", str(port), "--management-port", str(management_port),
               *(part for setting in settings for part in ("--set", setting))]
    with open(log, "ab") as output, subprocess.Popen(command, stdout=output, stderr=output) as server:
        try:
            _await_serving(server, port)
            uri = f"http://127.0.0.1:{port}"
            with contextlib.closing(MilvusClient(uri)) as client:
                yield Server(server.pid, uri, client, f"http://127.0.0.1:{management_port}")
        finally:
            _kill(server.pid)


@contextlib.contextmanager
def restarted_server(pid, command, uri):
    """Kills the local server `pid` and runs `command`. Yields the new process ID and a client, and then kills it too."""
    _kill(pid)
    while _is_running(pid):
        time.sleep(POLL_INTERVAL_S)
    with subprocess.Popen(shlex.split(command), stdout=subprocess.DEVNULL) as server:
        try:
            _await_serving(server, urlparse(uri).port)
            with contextlib.closing(MilvusClient(uri, dedicated=True)) as client:
                yield server.pid, client
        finally:
            _kill(server.pid)


def _await_serving(server, port):
    deadline = time.monotonic() + TIMEOUT_S
    while not is_serving(port):
        if server.poll() is not None or time.monotonic() > deadline:
            raise SystemExit(f"The server did not start: {' '.join(map(str, server.args))}")
        time.sleep(POLL_INTERVAL_S)


def _is_running(pid):
    """A process that its parent has not reaped keeps one task, but no files."""
    try:
        return len(os.listdir(f"/proc/{pid}/task")) > 1
    except OSError:
        return False


def _kill(root):
    for pid in process_tree(root):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
