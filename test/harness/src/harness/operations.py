"""Steps that the tests of backups, repairs and replication share."""
import os
import re
import subprocess

from harness import ELANUS, ROOT, CallFailed
from harness.process import wait_for

CLUSTER_VERSIONS = (ROOT / "wire/core/src/main/java/io/elanus/wire/meta/ClusterVersion.java").read_text()
LATEST_VERSION = int(re.findall(r"LATEST = (\d+);", CLUSTER_VERSIONS)[0])
# Makes a server act as a later release, which can raise the cluster version to one that only tests have.
NEXT_RELEASE = "elanus.test.unreleasedClusterVersion=true"
WEST = "msgChannel.chanNamePrefix.cluster=west"  # A secondary needs another name than its primary.


def create(server, name, keys, **database):
    server.rest("collections/create", collectionName=name, dimension=2, **database)
    server.rest("entities/insert", collectionName=name, data=[{"id": key, "vector": [1, key]} for key in keys], **database)


def flush(server, name):
    """Flushes a collection, and waits for the index builds, compactions and handoffs that follow."""
    server.rest("collections/flush", collectionName=name)
    server.await_idle()


def await_replication(primary, secondary):
    primary.await_idle()
    secondary.await_idle()


def await_rows(server, collection):
    """Unlike `await_idle`, this also ends on a server that has damaged files or a broken link."""
    query = {"collectionName": collection, "outputFields": ["id", "version"], "limit": 1000, "consistencyLevel": "Strong"}
    return wait_for(f"the rows of {collection}", lambda: [server.rest("entities/query", **query)], tolerate=CallFailed)[0]


def keys_of(server, name):
    return sorted(int(row["id"]) for row in await_rows(server, name))


def restart(server, *arguments):
    server.kill()
    server.start([*server.command, *arguments])
    server.await_ready()


def segments(server):
    return [directory for directory, _, files in os.walk(server.data / "objects/segments") if "compound" in files]


def offline(*arguments, status=0):
    """Runs a command without the address of a server, and returns its output."""
    result = subprocess.run([ELANUS, *map(str, arguments)], capture_output=True, text=True, timeout=300)
    assert result.returncode == status and "\tat " not in result.stderr, result.stdout + result.stderr
    return result.stdout + result.stderr


def refusal(server, *arguments):
    """Starts a server that must refuse to run, and returns its output."""
    server.start([*server.command, *arguments])
    assert server.child.wait(120) == 1, server.output()
    return server.output()
