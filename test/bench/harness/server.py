"""A standalone server that a driver starts and kills itself."""
import contextlib
import os
import signal
import subprocess
import time
from collections import namedtuple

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
    deadline = time.monotonic() + TIMEOUT_S
    with open(log, "ab") as output, subprocess.Popen(command, stdout=output, stderr=output) as server:
        try:
            while not is_serving(port):
                if server.poll() is not None or time.monotonic() > deadline:
                    raise SystemExit(f"The server did not start: {' '.join(command)}")
                time.sleep(POLL_INTERVAL_S)
            uri = f"http://127.0.0.1:{port}"
            with contextlib.closing(MilvusClient(uri)) as client:
                yield Server(server.pid, uri, client, f"http://127.0.0.1:{management_port}")
        finally:
            for pid in process_tree(server.pid):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
