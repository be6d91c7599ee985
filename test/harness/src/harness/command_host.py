"""Runs the most frequent client commands in a JVM that stays, because starting one costs several times as much as most commands.

A long run starts a process for each command, as users do. So does any command that depends on its process: one with another
environment or working directory, one that runs beside another, and one that a test starts itself in order to signal it.
"""
import atexit
import os
import select
import subprocess
import tempfile
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path

from harness import ELANUS, LONG, Failure

SOURCE = str(Path(__file__).with_name("CommandHost.java"))
_DIRECTORY = os.getcwd()


def _inherited(environment: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if name not in ("ELANUS_TOKEN", "PYTEST_CURRENT_TEST")}


class CommandHost:
    """A JVM with the options and the class path that the launcher chooses for `command`. It starts when it is first needed."""

    def __init__(self, command: str) -> None:
        self.command, self.lock, self.environment = command, threading.Lock(), _inherited(os.environ)
        self.child: subprocess.Popen[bytes] | None = None
        atexit.register(self.kill)

    def kill(self) -> None:
        if self.child:
            self.child.kill()
            self.child.communicate()
            self.child = None

    def run(self, command: Sequence[str], token: str, seconds: float) -> subprocess.CompletedProcess[str]:
        """Runs a command line that begins with the launcher. The caller holds `lock`."""
        if not self.child:
            # $JAVA_OPTS precede the class path and the main class, which thereby become the arguments of this program.
            environment = self.environment | {"JAVA_OPTS": f"{self.environment.get('JAVA_OPTS', '')} {SOURCE}"}
            self.child = subprocess.Popen([ELANUS, self.command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment)
        assert self.child.stdin and self.child.stdout
        with tempfile.NamedTemporaryFile("r") as out, tempfile.NamedTemporaryFile("r") as err:
            request = "\0".join([out.name, err.name, token, *command[1:]]).encode()
            try:
                self.child.stdin.write(len(request).to_bytes(4) + request)
                self.child.stdin.flush()
                if not (select.select([self.child.stdout], [], [], seconds)[0] and (status := self.child.stdout.read(1))):
                    raise Failure(f"`{' '.join(command)}` has ended its JVM or taken more than {seconds} s:\n{err.read()}")
            except BaseException:
                self.kill()
                raise
            return subprocess.CompletedProcess(command, status[0], out.read(), err.read())


# Only the commands for backups have the clients of object stores, and the others must work without them. The commands that
# observe a server's background work, such as `replication` and `verify`, keep the timing that they have for users.
_HOSTS = (dict.fromkeys(["backup", "restore"], CommandHost("backup"))
          | dict.fromkeys(["import", "export", "migrate", "search", "query", "update", "collections", "load", "drop", "undrop"],
                          CommandHost("import")))


def run_command(command: Sequence[str], environment: Mapping[str, str], seconds: float) -> subprocess.CompletedProcess[str]:
    """Runs a client command to its end, and captures its output as text."""
    host = _HOSTS.get(command[1])
    # The launcher splits $JAVA_OPTS at spaces.
    if (LONG or not host or command[0] != ELANUS or _inherited(environment) != host.environment or os.getcwd() != _DIRECTORY
            or " " in SOURCE or not host.lock.acquire(blocking=False)):
        return subprocess.run(command, capture_output=True, text=True, env=environment, timeout=seconds)
    try:
        return host.run(command, environment["ELANUS_TOKEN"], seconds)
    finally:
        host.lock.release()
