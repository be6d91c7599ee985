"""Provokes the errors about data directories and their versions, and follows the advice."""
import shutil

import pytest

from harness.operations import LATEST_VERSION, NEXT_RELEASE, WEST, create, flush, keys_of, offline, refusal, restart
from harness.server import standalone

KEYS = [1, 2, 3]


def assert_intact(server):
    restart(server)
    assert keys_of(server, "notes") == KEYS


@pytest.fixture
def server(tmp_path):
    with standalone(tmp_path) as started:
        create(started, "notes", KEYS)
        flush(started, "notes")
        yield started


def test_a_directory_in_use_is_accepted_once_its_server_is_stopped(server):
    commands = ["verify"], ["repair", "--yes"]
    for command in commands:
        assert "stop that server" in offline(*command, "--data", server.data, status=1)
    server.stop()
    for command in commands:
        assert "of 0 MB" not in offline(*command, "--data", server.data)
    assert_intact(server)


def test_a_store_that_verify_misses_is_put_back(server, tmp_path):
    server.stop()
    for store in server.data / "meta", server.data / "objects":
        store.rename(tmp_path / "moved")
        assert "put it back" in offline("verify", "--data", server.data, status=1)
        (tmp_path / "moved").rename(store)
        offline("verify", "--data", server.data)
    assert_intact(server)


def test_a_corrupt_format_file_is_restored_from_a_backup(server, tmp_path):
    server.stop()
    shutil.copytree(server.data, tmp_path / "backup")
    (server.data / "FORMAT").write_bytes(b"\xb3\n")
    assert "restore it from a backup" in refusal(server)
    shutil.copy(tmp_path / "backup/FORMAT", server.data)
    assert_intact(server)


def test_a_secondary_is_upgraded_first_and_the_previous_release_is_refused(tmp_path):
    with standalone(tmp_path / "east") as primary, standalone(tmp_path / "west", WEST) as secondary:
        create(primary, "notes", KEYS)
        primary.run("replication", "add", "--target", secondary.uri)
        for each in primary, secondary:
            each.command.append(f"--set={NEXT_RELEASE}")
            restart(each)
        refused = primary.run("upgrade", "--yes", status=1).stderr
        assert "run 'elanus upgrade' on it first" in refused and "invalid parameter" not in refused
        for each in secondary, primary:
            assert f"Raised the cluster version from {LATEST_VERSION} to" in each.run("upgrade", "--yes").stdout
        assert "Raised" not in primary.run("upgrade", "--yes").stdout
        primary.kill()
        primary.command.remove(f"--set={NEXT_RELEASE}")
        assert "start a newer release" in refusal(primary)
        primary.command.append(f"--set={NEXT_RELEASE}")
        assert_intact(primary)
