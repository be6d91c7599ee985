"""The Python package of the wheel, from its sources. test_release.py tests the installed wheel."""
import os
import signal
import subprocess
import sys
import urllib.error
from pathlib import Path

import elanus
import pymilvus
import pytest

from harness import ELANUS, CallFailed, rest
from harness.process import free_port, is_running, wait_for
from harness.server import standalone


@pytest.fixture(autouse=True)
def launcher(monkeypatch):
    monkeypatch.setenv("ELANUS_LAUNCHER", str(ELANUS))
    monkeypatch.setenv("JAVA_OPTS", "-javaagent:of-another-program.jar")


def test_a_directory_has_one_server_at_a_time_and_keeps_its_data(tmp_path):
    directory = tmp_path / "my data"
    with elanus.Server(directory) as server:
        rest.call(server.uri, "collections/create", {"collectionName": "notes", "dimension": 2})
        other = subprocess.run([sys.executable, "-c", f"import elanus; elanus.Server('{directory}')"], capture_output=True, text=True)
        assert "my data is in use" in other.stderr
        (tmp_path / "link").symlink_to(directory)
        with elanus.Server(tmp_path / "link") as again:
            assert again is server
        assert is_running(server.pid)
    assert not is_running(server.pid)
    with elanus.Server(directory) as server:
        assert rest.call(server.uri, "collections/list", {}) == ["notes"]


def test_a_repeated_call_restarts_a_server_that_is_dead_or_has_other_settings(tmp_path):
    first = elanus.Server(tmp_path)
    second = elanus.Server(tmp_path, {"proxy.maxDimension": 8})
    assert not is_running(first.pid) and elanus.Server(tmp_path, {"proxy.maxDimension": 8}) is second
    os.kill(second.pid, signal.SIGKILL)
    os.waitid(os.P_PID, second.pid, os.WEXITED | os.WNOWAIT)
    with elanus.Server(tmp_path) as third:
        assert rest.call(third.uri, "collections/list", {}) == []


def test_only_the_owner_can_use_the_server(tmp_path):
    management_port, environment = free_port(), {**os.environ, "JAVA_OPTS": ""}
    with elanus.Server(tmp_path / "data", {"common.http.managementPort": management_port}) as first:
        client = pymilvus.MilvusClient(first.uri)
        client.create_collection("notes", dimension=2)
        client.close()
        assert "notes" in subprocess.check_output([ELANUS, "collections"], env=environment | {"ELANUS_URI": first.uri}, text=True)
        for token in "", "root:Milvus", "root:Milvus\0Milvus":
            with pytest.raises(pymilvus.MilvusException):
                pymilvus.MilvusClient(first.address, token=token)
        with pytest.raises(urllib.error.HTTPError, match="401"):
            rest.HTTP.open(f"http://127.0.0.1:{management_port}/api/v1/_collection/list")
        public = Path(f"/proc/{first.pid}/cmdline").read_text() + repr(first)
        os.kill(first.pid, signal.SIGKILL)
    with elanus.Server(tmp_path / "data") as second:
        for token in first.token, "root:Milvus":
            with pytest.raises(CallFailed, match="401"):
                rest.call(second.address, "collections/list", {}, {"Authorization": f"Bearer {token}"})
        assert rest.call(second.address, "collections/list", {}, {"Authorization": f"Bearer {second.token}"}) == ["notes"]
    password = first.token.removeprefix("root:")
    assert password not in public
    assert not any(password.encode() in file.read_bytes() for file in tmp_path.rglob("*") if file.is_file() and file.name != "ballast.tmp")
    with standalone(tmp_path, token="root:Milvus", environment=environment) as server:
        assert server.rest("collections/list") == ["notes"]


def test_the_server_does_not_follow_a_stored_replication_topology(tmp_path):
    environment = {**os.environ, "JAVA_OPTS": ""}
    with standalone(tmp_path / "west", "msgChannel.chanNamePrefix.cluster=west", environment=environment) as secondary:
        with standalone(tmp_path, environment=environment) as primary:
            primary.run("replication", "add", "--target", secondary.uri)
        with elanus.Server(primary.data) as server:
            status = [ELANUS, "replication", "status", "--uri", server.uri]
            wait_for("the refusal", lambda: b"allowedTargets" in subprocess.run(status, env=environment, capture_output=True).stdout)


def test_secrets_are_not_on_the_command_line() -> None:
    with elanus.Server(settings={"common.security.defaultRootPassword": "Hidden12", "credential.my_team.apikey": "Hidden34"}) as server:
        assert "Hidden" not in Path(f"/proc/{server._child.pid}/cmdline").read_text()
        assert rest.call(server.address, "collections/list", {}, {"Authorization": "Bearer root:Hidden12"}) == []


def test_a_temporary_directory_is_deleted_also_after_a_failed_start(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with pytest.raises(elanus.ServerError, match="proxy.maxDimension"):
        elanus.Server(settings={"proxy.maxDimension": "many"})
    with elanus.Server(settings={"common.security.authorizationEnabled": False}) as server:
        assert list(tmp_path.iterdir()) == [server.directory]
        assert rest.call(server.address, "collections/list", {}) == []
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


def test_a_temporary_directory_survives_a_restart_with_other_settings():
    with elanus.Server() as first:
        (first.directory / "logs/kept").touch()
        with elanus.Server(first.directory, {"proxy.maxDimension": 8}) as second:
            assert (second.directory / "logs/kept").exists()
    assert not first.directory.exists()
