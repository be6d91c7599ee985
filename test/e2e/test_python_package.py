"""The Python package of the wheel, from its sources. test_release.py tests the installed wheel."""
import os
import signal
import subprocess
import sys

import elanus
import pytest

from harness import ELANUS, ROOT, rest
from harness.process import is_running, wait_for


@pytest.fixture(autouse=True)
def launcher(monkeypatch):
    monkeypatch.setenv("ELANUS_LAUNCHER", str(ELANUS))
    monkeypatch.setenv("JAVA_OPTS", "-javaagent:of-another-program.jar")
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "dist/python"))


def test_a_directory_has_one_server_at_a_time_and_keeps_its_data(tmp_path):
    directory = tmp_path / "my data"
    with elanus.Server(directory) as server:
        rest.call(server.uri, "collections/create", {"collectionName": "notes", "dimension": 2})
        with pytest.raises(elanus.ServerError, match="my data"):
            elanus.Server(directory)
    assert not is_running(server.pid)
    with elanus.Server(directory) as server:
        assert rest.call(server.uri, "collections/list", {}) == ["notes"]


def test_a_temporary_directory_is_deleted_also_after_a_failed_start(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with pytest.raises(elanus.ServerError, match="proxy.maxDimension"):
        elanus.Server(settings={"proxy.maxDimension": "many"})
    with elanus.Server(settings={"common.security.authorizationEnabled": True}) as server:
        assert list(tmp_path.iterdir()) == [server.directory]
        assert rest.call(server.uri, "users/list", {}, {"Authorization": "Bearer root:Milvus"}) == ["root"]
    server.close()
    assert list(tmp_path.iterdir()) == []


PARENT = """
import concurrent.futures, elanus, os, sys
with concurrent.futures.ThreadPoolExecutor() as short_lived:
    server = short_lived.submit(elanus.Server, "data").result()
if os.fork() == 0:
    sys.exit(server.close())
os.wait()
if os.fork() != 0:
    print(server.pid, server.uri, flush=True)
sys.stdin.read()
"""


def test_a_server_ends_with_its_killed_parent_and_not_with_a_thread_or_a_fork(tmp_path):
    with subprocess.Popen([sys.executable, "-c", PARENT], cwd=tmp_path, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as parent:
        pid, uri = parent.stdout.readline().split()
        assert rest.call(uri, "collections/list", {}) == []
        os.kill(parent.pid, signal.SIGKILL)
        wait_for("the server to exit", lambda: not is_running(int(pid)))
