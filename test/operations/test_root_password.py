"""With a root password configured, the public one is rejected wherever the users came from."""
from pathlib import Path

import pytest

from harness import CallFailed
from harness.operations import WEST, await_replication
from harness.process import wait_for
from harness.server import standalone

CONFIGURED = "common.security.defaultRootPassword=Configured1"


def accepted(server):
    """Returns the passwords with which root can log in."""
    passwords, token = [], server.token
    for password in "Milvus", "Configured1", "Changed1":
        server.token = f"root:{password}"
        try:
            server.rest("collections/list")
            passwords.append(password)
        except CallFailed:
            pass
    server.token = token
    return passwords


def test_the_configured_password_replaces_only_the_public_one(tmp_path):
    with standalone(tmp_path):
        pass
    with standalone(tmp_path, CONFIGURED, token="root:Configured1") as server:
        assert accepted(server) == ["Configured1"]
        with pytest.raises(CallFailed, match="publicly known"):
            server.rest("users/update_password", userName="root", password="Configured1", newPassword="Milvus")
        log = server.data / "logs/elanus.log"
        wait_for("the password to be stored", lambda: "replaced the default password of root" in log.read_text())
    with standalone(tmp_path, token="root:Configured1") as server:
        assert accepted(server) == ["Configured1"]
        server.rest("users/update_password", userName="root", password="Configured1", newPassword="Changed1")
    with standalone(tmp_path, CONFIGURED, token="root:Changed1") as server:
        assert accepted(server) == ["Changed1"]


def test_a_secondary_does_not_take_over_the_public_password(tmp_path):
    with (standalone(tmp_path / "east", token="root:Milvus") as east,
          standalone(tmp_path / "west", WEST, CONFIGURED, token="root:Configured1") as west):
        east.run("replication", "add", "--target", west.uri, "--target-token", west.token)
        east.rest("collections/create", collectionName="notes", dimension=2)
        await_replication(east, west)
        assert west.rest("collections/list") == ["notes"]
        assert accepted(west) == ["Configured1"]


def test_a_password_in_a_file_is_taken_as_written(tmp_path: Path) -> None:
    """Uses the launcher, which gives a standalone server none of the classes that declare the keys of a cluster."""
    file = tmp_path / "milvus.yaml"
    file.write_text("common: {security: {defaultRootPassword: 12345e678}}\netcd: {auth: {enabled: false}}\n")
    with standalone(tmp_path, token="root:12345e678", arguments=["--config", file]) as server:
        assert server.rest("collections/list") == []
