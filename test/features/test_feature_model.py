"""Combines features at random, and compares collections and every kind of copy with a model. Requires pymilvus 3.

Each seed has a collection of its own, and a group of seeds shares the servers, whose starts take most of the time.
`SEED=N SEEDS=1` repeats the steps of one seed.
"""
import contextlib
import os
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import LONG, SEED, CallFailed, Failure
from harness.feature_model import Embedder, ModeledCollection
from harness.operations import await_replication
from harness.server import COMMAND_TIMEOUT_SECONDS, QUICK_COMPILER, standalone

SEEDS = range(SEED, SEED + int(os.environ.get("SEEDS", 7 * int(os.environ.get("ROUNDS", 1)) if LONG else 2)))
GROUP_SIZE = 50
STEPS_PER_ROUND = 7
HOLD_SECONDS = 3  # How long a command may wait for held imports before they continue.
TOKEN = "root:Milvus"
SETTINGS = ["elanus.model.allowedEndpoints=http://127.0.0.1:*", "dataCoord.compaction.checkDelay=1", "elanus.compaction.retention=1"]


class Group:
    """The collections of some seeds, on a server that is killed, copied and replaced by its copies."""

    def __init__(self, seeds, directory, stack):
        self.directory, self.stack, self.failures = directory, stack, []
        self.embedder = stack.enter_context(Embedder())
        stack.callback(self.embedder.shutdown)
        self.server = self.start("first")
        self.collections = [ModeledCollection(seed, self.server, self.embedder, directory) for seed in seeds]
        self.each(ModeledCollection.create)

    def start(self, name):
        server = standalone(self.directory / name, f"msgChannel.chanNamePrefix.cluster={name}", *SETTINGS)
        server.name = name
        return self.stack.enter_context(server)

    def each(self, action):
        """Applies `action` to the collections in parallel, and gives up those that fail."""
        def attempt(collection):
            try:
                action(collection)
                return True
            except (Failure, CallFailed) as failure:
                self.failures.append("\n    ".join([f"seed {collection.seed}: {failure}", *collection.trace]))
                return False

        with ThreadPoolExecutor(8) as pool:
            passed = list(pool.map(attempt, self.collections))
        self.collections = [collection for collection, has_passed in zip(self.collections, passed) if has_passed]

    def round(self, event):
        self.each(lambda collection: collection.steps(STEPS_PER_ROUND))
        self.each(lambda collection: collection.trace.append(event.__name__))
        event()
        self.each(lambda collection: collection.verify_copy(self.server))

    def move_to(self, server):
        self.server.kill()
        self.server = server
        for collection in self.collections:
            collection.server = server

    def hold_jobs(self):
        self.embedder.gate.clear()
        self.each(ModeledCollection.start_job)

    def finish_jobs(self):
        self.embedder.gate.set()
        self.each(ModeledCollection.await_job)

    def succeeds(self, command):
        """Runs a command that may fail only because of a job, whose collection it must then name."""
        result = subprocess.run(command, capture_output=True, text=True, timeout=COMMAND_TIMEOUT_SECONDS)
        assert result.returncode == 0 or any(each.name in result.stderr for each in self.collections), result.stderr
        return result.returncode == 0

    def copy_during_jobs(self, server, *arguments):
        self.hold_jobs()
        release = threading.Timer(HOLD_SECONDS, self.embedder.gate.set)
        release.start()
        has_succeeded = self.succeeds(server.client_command(*arguments))
        release.cancel()
        self.finish_jobs()
        # The model already has the rows of an import, which a backup lacks until they are committed.
        if not has_succeeded or arguments[0] == "backup":
            server.run(*arguments)

    def restart(self):
        self.server.start()
        self.server.await_ready()

    def kill(self):
        self.hold_jobs()
        self.server.kill()
        self.restart()
        self.finish_jobs()

    def online_backup(self):
        self.copy_during_jobs(self.server, "backup", "--to", self.directory / "online")
        target = self.start("restored")
        target.run("restore", "--from", self.directory / "online")
        self.move_to(target)

    def collection_restore(self):
        self.copy_during_jobs(self.server, "backup", "--to", self.directory / "collections")
        self.each(lambda collection: collection.restore_from(self.directory / "collections"))

    def migration(self):
        target = self.start("migrated")
        target.run("migrate", "--from", self.server.uri, "--final", "--merge-duplicates",
                   *(f"--collection={each.name}" for each in self.collections))
        self.each(lambda collection: collection.verify_copy(target, has_older_versions=False))
        target.kill()

    def replicate(self, *command):
        """Copies the server to the secondary, follows its writes, and detaches the secondary."""
        self.copy_during_jobs(self.server, "replication", *command, "--target", self.secondary.uri, "--token", TOKEN)
        self.each(lambda collection: collection.steps(STEPS_PER_ROUND))
        await_replication(self.server, self.secondary)
        self.server.run("replication", "verify", "--token", TOKEN)
        self.server.run("replication", "remove", "--target", self.secondary.name, "--token", TOKEN)
        self.each(lambda collection: collection.await_backfill(self.secondary))
        self.each(lambda collection: collection.verify_copy(self.secondary))

    def initial_copy(self):
        self.secondary = self.start("secondary")
        self.replicate("add")

    def resync(self):
        self.replicate("resync", "--yes", "--force")
        self.move_to(self.secondary)


@pytest.mark.parametrize("seeds", [SEEDS[start:start + GROUP_SIZE] for start in range(0, len(SEEDS), GROUP_SIZE)],
                         ids=lambda seeds: f"{seeds[0]}-{seeds[-1]}")
def test_collections_and_their_copies_equal_the_model(seeds, tmp_path, monkeypatch):
    monkeypatch.setenv("JAVA_OPTS", QUICK_COMPILER)
    with contextlib.ExitStack() as stack:
        group = Group(seeds, tmp_path, stack)
        try:
            for event in (group.kill, group.online_backup, group.collection_restore, group.migration, group.initial_copy, group.resync):
                if group.collections:
                    group.round(event)
            group.each(lambda collection: collection.steps(STEPS_PER_ROUND))
        finally:
            print(*group.failures, sep="\n")
    assert not group.failures, "\n".join(failure.partition("\n")[0] for failure in group.failures)
    shutil.rmtree(tmp_path)
