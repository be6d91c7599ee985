"""Runs Elanus, a vector database for Milvus clients, as a child process.

    with elanus.Server("data") as server:
        client = pymilvus.MilvusClient(server.uri)
"""

import atexit
import collections
import contextlib
import os
import re
import secrets
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Mapping
from pathlib import Path

__all__ = ["Server", "ServerError"]

_IMAGE = Path(__file__).parent / "image"
_RECORDED = 1767225600  # The modification time of the jars when the AOT cache was recorded.
_READY = "elanus ready: "
_DEFAULTS = {"proxy.bind": "127.0.0.1", "proxy.port": 0, "common.http.managementPort": -1, "common.security.authorizationEnabled": True,
             "elanus.replication.allowedTargets": ""}
_SECRET = re.compile(r"(?i)credential\..*|.*(password|secret|\.headers)")
_STOP_TIMEOUT_SECONDS = 15
# These are meant for other JVMs, and may name agents that the runtime lacks.
_JVM_VARIABLES = "JAVA_OPTS", "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"

_running: set[Server] = set()
_starting: dict[Path, threading.Lock] = {}
# Keeps a fork from inheriting the pipe of a server that is not in _running yet.
_spawning = threading.RLock()


class ServerError(RuntimeError):
    """The server did not start. The message ends with its last output."""


class Server:
    """A standalone server on a free loopback port. The constructor returns once it accepts requests.

    It requires a random password, which is new for every start.
    It stops at `close`, at the end of the `with` block that started it, or when this process ends, even by `kill -9`.

    If this process already runs a server on the directory, as when a notebook's cell runs again, the constructor returns that one.
    It restarts it if `settings` are given and differ.

    Args:
        directory: The data directory, created if necessary. By default, a temporary one that `close` deletes.
        settings: Values by the keys that `elanus settings` lists.
        timeout: The seconds to wait for the server to recover its data.

    Attributes:
        uri: The address with the password, for pymilvus, such as `http://root:PASSWORD@127.0.0.1:40123`. Do not log it.
        address: The same without the password, for other gRPC and REST clients.
        token: The credentials for those clients, as `root:PASSWORD`.
        directory: The absolute path of the data directory.
        pid: The id of the server's process.

    Raises:
        ServerError: A setting is invalid, another process has locked the directory, or startup fails otherwise.
    """

    def __new__(cls, directory: str | os.PathLike | None = None, settings: Mapping[str, object] | None = None, timeout: float = 600):
        options = {key: _format(value) for key, value in {**_DEFAULTS, **(settings or {})}.items()}
        path = None if directory is None else Path(directory).expanduser().resolve()
        with _starting.setdefault(path, threading.Lock()) if path else contextlib.nullcontext():
            was_temporary = False
            for server in [each for each in list(_running) if each.directory.resolve() == path]:
                if server._is_usable() and (settings is None or options == server._options):
                    server._references += 1
                    return server
                # The next server takes over a temporary directory.
                was_temporary, server._is_temporary = server._is_temporary, False
                server.close()
            server = super().__new__(cls)
            server._start(directory, options, timeout)
            server._is_temporary |= was_temporary
            return server

    def _is_usable(self):
        """A notebook may have deleted the directory to start over."""
        return self._child.poll() is None and any(self.directory.glob("meta/*"))

    def _start(self, directory, options, timeout):
        self._options, self._references = options, 1
        command = [_launcher(), "standalone", "--stop-on-eof"]
        environment = {name: value for name, value in _environment().items() if name not in _JVM_VARIABLES}
        # Unlike its command line, the environment of a process is hidden from other users.
        for key, value in options.items():
            if _SECRET.fullmatch(key):
                environment["ELANUS_" + key.removeprefix("elanus.").replace("_", "__").replace(".", "_").upper()] = str(value)
            else:
                command += ["--set", f"{key}={value}"]
        password = environment["ELANUS_SECURITY_PRIVATEPASSWORD"] = secrets.token_hex(16)
        self.token = f"root:{password}"
        self._is_temporary = directory is None
        self.directory = Path(tempfile.mkdtemp(prefix="elanus") if directory is None else directory).expanduser().absolute()
        self.address = ""
        self._output: collections.deque[str] = collections.deque(maxlen=20)
        self._settled = threading.Event()
        with _spawning:
            # In a session of its own, the server survives a Ctrl-C that only interrupts a notebook's cell.
            self._child = subprocess.Popen([*command, "--data", self.directory], env=environment, start_new_session=True, bufsize=0,
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            _running.add(self)
        self.pid = self._child.pid
        try:
            threading.Thread(target=self._read_output, name="elanus-output", daemon=True).start()
            if not self._settled.wait(timeout) or not self.address:
                problem = "did not start" if self._settled.is_set() else f"was not ready within {timeout} s"
                raise ServerError("\n".join([f"the server {problem}", *self._output]))
        except BaseException:
            self._child.kill()
            self.close()
            raise
        self.uri = self.address.replace("://", f"://{self.token}@")

    def _read_output(self):
        """Reads to the end, because a full pipe would block the server."""
        with self._child.stdout as pipe, open(pipe.fileno(), encoding="utf-8", errors="replace", closefd=False) as lines:
            for line in lines:
                if not line.startswith("\tat "):  # A stack trace would displace its own message.
                    self._output.append(line.rstrip())
                if line.startswith(_READY) and not self.address:
                    self.address = line[len(_READY):].split()[0]
                    self._settled.set()
        self._settled.set()

    def close(self) -> None:
        """Stops the server and waits until it has released its directory. Has no effect a second time, or in a forked process."""
        if self not in _running:
            return
        self._child.stdin.close()
        try:
            self._child.wait(_STOP_TIMEOUT_SECONDS)
        except subprocess.TimeoutExpired:
            self._child.kill()
            self._child.wait()
        if self._is_temporary:
            shutil.rmtree(self.directory, ignore_errors=True)
        _running.discard(self)

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *exception: object) -> None:
        self._references -= 1
        if self._references <= 0:
            self.close()


def _format(value: object) -> str:
    if isinstance(value, (list, tuple)):
        return ",".join(map(_format, value))
    return str(value).lower() if isinstance(value, bool) else str(value)


def _launcher() -> str:
    """Returns the `elanus` script, after restoring the modification times that installers drop and the JVM compares."""
    with contextlib.suppress(OSError):  # A read-only installation only starts more slowly.
        for jar in [*_IMAGE.glob("lib/*.jar"), *_IMAGE.glob("aot/*")]:
            if jar.stat().st_mtime != _RECORDED:
                os.utime(jar, (_RECORDED, _RECORDED))
    return os.environ.get("ELANUS_LAUNCHER") or str(_IMAGE / "bin/elanus")


def _environment() -> dict[str, str]:
    """Adds the directories of Bash and the standard utilities, which the script needs."""
    return {**os.environ, "PATH": os.pathsep.join(filter(None, [os.environ.get("PATH"), os.defpath]))}


@atexit.register
def _close_all():
    for server in list(_running):
        server.close()


def _disown_all():
    """A forked process must neither keep its parent's servers alive nor stop them."""
    while _running:
        _running.pop()._child.stdin.close()
    _starting.clear()
    _spawning.release()


os.register_at_fork(before=_spawning.acquire, after_in_parent=_spawning.release, after_in_child=_disown_all)
