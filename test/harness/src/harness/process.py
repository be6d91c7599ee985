"""Child processes, their ports, and waiting for them."""
import contextlib
import os
import random
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

from harness import Failure

# A command prefix that has Linux kill a child when the thread that started it ends, so that nothing outlives a killed test.
BOUND_TO_PARENT = [_setpriv, "--pdeathsig", "KILL"] if (_setpriv := shutil.which("setpriv")) else []
STARTUP_SECONDS = 300
PORT_BLOCKS = range(11_000, 19_000, 50)  # Chromium refuses port 10080.
_reservations, _unused_ports, _ports_lock = [], [], threading.Lock()


def wait_for(what, condition, seconds=180, *, interval=0.05, tolerate=()):
    """Polls until `condition` returns a true value, and returns it. An exception of the types in `tolerate` counts as false."""
    deadline, reason = time.monotonic() + seconds, ""
    while True:
        try:
            if result := condition():
                return result
        except tolerate as error:
            reason = f": {error}"
        if time.monotonic() > deadline:
            raise Failure(f"waited {seconds} s for {what}{reason}")
        time.sleep(interval)


def _reserve_ports():
    """Returns a block of TCP ports that no other user of the harness gets until this process exits.

    The reservation is the UDP port with the first of their numbers.
    """
    reservation = socket.socket(type=socket.SOCK_DGRAM)
    for first in random.SystemRandom().sample(PORT_BLOCKS, len(PORT_BLOCKS)):
        with contextlib.suppress(OSError):
            reservation.bind(("127.0.0.1", first))
            _reservations.append(reservation)
            return range(first, first + PORT_BLOCKS.step)
    raise Failure("all ports for tests are reserved")


def free_port():
    """Returns a port that stays free while its server is down: it is below the ephemeral range, and no concurrent test gets it."""
    with _ports_lock:
        while True:
            if not _unused_ports:
                _unused_ports.extend(_reserve_ports())
            with contextlib.suppress(OSError), socket.socket() as probe:
                probe.bind(("127.0.0.1", port := _unused_ports.pop()))
                return port


def is_listening(port, address="127.0.0.1"):
    with socket.socket() as probe:
        probe.settimeout(1)
        return probe.connect_ex((address, port)) == 0


def is_running(pid):
    """Returns whether any thread of a process is left. One that only waits to be reaped by its parent is not running."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z" or len(os.listdir(f"/proc/{pid}/task")) > 1
    except OSError:
        return False


class Process:
    """A program in its own process group, whose output is appended to `log`. It can be started again after it has exited.

    Start it from a thread that outlives it. As a context manager, it starts, awaits readiness and is killed on exit.
    `options` are passed to subprocess.Popen.
    """

    def __init__(self, command, log, **options):
        self.command, self.log, self.options = command, Path(log), options
        self.name, self.child, self._log_start = self.log.stem, None, 0

    def __enter__(self):
        self.start()
        try:
            self.await_ready()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()

    @property
    def pid(self):
        return self.child.pid

    def start(self, command=None):
        with self.log.open("ab") as log:
            self._log_start = log.tell()
            self.child = subprocess.Popen([*BOUND_TO_PARENT, *map(str, command or self.command)], stdin=subprocess.DEVNULL,
                                          stdout=log, stderr=log, process_group=0, **self.options)

    def output(self):
        """Returns what the process has printed since its last start."""
        return self.log.read_bytes()[self._log_start:].decode(errors="replace")

    def is_alive(self):
        return self.child is not None and self.child.poll() is None

    def require_alive(self):
        if not self.is_alive():
            command = shlex.join(self.child.args[len(BOUND_TO_PARENT):])
            raise Failure(f"`{command}` exited with code {self.child.returncode}; {self.log} ends with:\n{self.output()[-4000:]}")

    def is_ready(self):
        return True

    def await_ready(self, seconds=STARTUP_SECONDS, **polling):
        """Waits for `is_ready`, and fails as soon as the process has exited. `polling` are options of wait_for."""
        def is_ready():
            self.require_alive()
            return self.is_ready()

        wait_for(f"{self.name} to be ready (see {self.log})", is_ready, seconds, **polling)

    def stop(self, number=signal.SIGTERM):
        """Sends a signal to the process but not to its children, and waits for it to exit."""
        if self.is_alive():
            self.child.send_signal(number)
            wait_for(f"{self.name} to exit", lambda: not self.is_alive(), STARTUP_SECONDS, interval=0.005)

    def kill(self):
        """Sends SIGKILL to the process and its children, and waits for the process to exit."""
        if self.child is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, signal.SIGKILL)
            self.child.wait()


@contextlib.contextmanager
def busy_processes(directory, count):
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(Process(["sh", "-c", "while :; do :; done"], directory / "busy.log"))
        yield


class Workspace:
    """A temporary directory and its `processes`. Leaving the `with` block kills them, and keeps the directory after a failure."""

    def __init__(self, name, keep=False):
        self.keep, self.processes = keep, []
        self.directory = Path(tempfile.mkdtemp(prefix=f"elanus-{name}-test-"))

    def __enter__(self):
        if threading.current_thread() is threading.main_thread():
            signal.signal(signal.SIGTERM, signal.default_int_handler)
        return self

    def __exit__(self, error_type, *_):
        for process in reversed(self.processes):
            process.kill()
        if error_type or self.keep:
            print(f"data and logs are in {self.directory}", flush=True)
        else:
            shutil.rmtree(self.directory)
