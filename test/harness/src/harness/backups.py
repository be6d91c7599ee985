"""A workload of DML and DDL with a model of its state at every timestamp, against which restored backups are compared."""
import contextlib
import itertools
import os
import random
import subprocess
import threading
import time

from harness import SEED, CallFailed
from harness.client import Client
from harness.operations import await_rows
from harness.process import wait_for

TABLES = ("orders", "events")


def client_of(server):
    return Client(server.uri.removeprefix("http://"), 60)


class Workload:
    """Each write has one row, so the timestamp of its response is that of the row."""

    def __init__(self, server, prefix):
        self.server, self.prefix = server, prefix
        self.tables = [f"{prefix}_{table}" for table in TABLES]
        self.writes, self.aliases, self.errors = [], [], []
        self.stopping, self.versions = threading.Event(), itertools.count(1)
        client = client_of(server)
        for table in self.tables:
            client.create(table, shards=2)
            client.index_and_load(table, 1)

    @contextlib.contextmanager
    def running(self):
        steps = [self.write] * 6 + [self.change_catalog]
        threads = [threading.Thread(target=self.repeat, args=(step, i)) for i, step in enumerate(steps)]
        self.stopping.clear()
        for thread in threads:
            thread.start()
        try:
            wait_for("writes and DDL", lambda: self.errors or (len(self.writes) > 200 and self.aliases))
            yield
        finally:
            self.stopping.set()
            for thread in threads:
                thread.join()
        assert not self.errors

    def repeat(self, step, number):
        client, rng = client_of(self.server), random.Random(f"{SEED}/{number}")
        try:
            while not self.stopping.is_set():
                step(client, rng)
        except CallFailed as error:
            self.errors.append(error)

    def write(self, client, rng):
        table, key, version = rng.choice(self.tables), rng.randrange(300), None if rng.random() < 0.3 else next(self.versions)
        timestamp = client.upsert(table, [key], version) if version else client.delete(table, [key])
        self.writes.append((timestamp, table, key, version))

    def change_catalog(self, client, rng):
        alias, before = f"{self.prefix}_{len(self.aliases)}", client.timestamp()
        self.server.rest("aliases/create", aliasName=alias, collectionName=rng.choice(self.tables))
        self.aliases.append((alias, before, client.timestamp()))
        client.create("temporary")
        client.drop("temporary")
        client.flush(rng.choice(self.tables))
        self.stopping.wait(0.5)

    def check(self, server, backup):
        """Asserts that `server` has the state at the timestamp of a backup."""
        timestamp = int(backup["timestamp"])
        assert min(self.writes)[0] < timestamp < max(self.writes)[0], "the backup was taken amid the writes"
        for table in self.tables:
            model = {key: version for at, name, key, version in sorted(self.writes) if name == table and at <= timestamp}
            expected = sorted((key, version) for key, version in model.items() if version)
            assert sorted((int(row["id"]), int(row["version"])) for row in await_rows(server, table)) == expected
            assert server.rows(table, ["count(*)"]) == [{"count(*)": len(expected)}]
        restored = server.rest("aliases/list")
        for alias, before, after in self.aliases:
            assert before <= timestamp <= after or (alias in restored) == (after < timestamp), alias


def add_bulk(server, segments, rows=2000, first=0):
    """Adds flushed segments to the collection `bulk`, so that a transfer takes long enough to be interrupted."""
    client = client_of(server)
    if first == 0:
        client.create("bulk")
    server.rest("collections/alter_properties", collectionName="bulk", properties={"collection.autocompaction.enabled": "false"})
    for start in range(first, first + segments * rows, rows):
        client.insert("bulk", range(start, start + rows), 1)
        server.rest("collections/flush", collectionName="bulk")


def interrupt(server, arguments, directory, victim):
    """Runs a command until it has written two more segments below `directory`, then kills the "command" or the "server"."""
    def count():
        return sum("compound" in files + directories for _, directories, files in os.walk(directory))

    before = count()
    with subprocess.Popen(server.client_command(*arguments), env=server.environment, stderr=subprocess.PIPE, text=True) as command:
        while count() < before + 2:
            assert command.poll() is None, command.stderr.read()
            time.sleep(0.001)
        (command if victim == "command" else server).kill()
        assert command.wait() != 0
        assert victim == "command" or "run the command again" in command.stderr.read()
    if victim == "server":
        server.start()
        server.await_ready()
