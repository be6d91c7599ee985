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


@pytest.mark.parametrize("variable", ["LC_ALL=C", "LANG=", "LANG=xx_YY.UTF-8", "LC_TIME=xx_YY.UTF-8"])
def test_a_directory_name_needs_no_working_locale(tmp_path, monkeypatch, variable):
    monkeypatch.setenv(*variable.split("="))
    with elanus.Server(tmp_path / "données"):
        assert (tmp_path / "données/logs").is_dir()


def test_a_setting_can_be_a_list():
    with elanus.Server(settings={"elanus.http.allowedOrigins": ["https://a.example", "https://b.example"]}) as server:
        assert rest.call(server.uri, "collections/list", {}, {"Origin": "https://b.example"}) == []


def test_a_crash_at_startup_is_reported_with_its_message(tmp_path, monkeypatch):
    script = tmp_path / "elanus"
    script.write_text("#!/bin/sh\necho java.lang.UnsatisfiedLinkError\nprintf '\\tat frame%s\\n' $(seq 50)\n")
    script.chmod(0o755)
    monkeypatch.setenv("ELANUS_LAUNCHER", str(script))
    with pytest.raises(elanus.ServerError, match="UnsatisfiedLinkError"):
        elanus.Server()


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
