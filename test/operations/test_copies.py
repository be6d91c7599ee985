"""Every kind of copy equals its source, or fails."""
import concurrent.futures
import itertools
import json
import shutil
import subprocess
import time

import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient

from harness import CallFailed
from harness.operations import WEST, await_replication
from harness.process import wait_for
from harness.server import standalone

NAMES = (f"c{number}" for number in itertools.count())
PARTITIONS = ["a", "b"]


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("source")) as server:
        yield server


def create(server, **params):
    name = next(NAMES)
    server.rest("collections/create", collectionName=name, dimension=2, params={"shardsNum": 2, **params})
    for partition in PARTITIONS:
        server.rest("partitions/create", collectionName=name, partitionName=partition)
    return name


def rows(edition, keys):
    return [{"id": key, "vector": [1, key], "edition": edition} for key in keys]


def insert(server, name, edition, keys, partition="a", flush=True):
    server.rest("entities/insert", collectionName=name, partitionName=partition, data=rows(edition, keys))
    if flush:
        server.rest("collections/flush", collectionName=name)


def start_import(server, name, edition, keys):
    """Returns a job that waits for its commit."""
    server.put_object(f"{name}.json", json.dumps(rows(edition, keys)).encode())
    job = server.rest("jobs/import/create", collectionName=name, partitionName="a", files=[[f"{name}.json"]],
                      options={"auto_commit": "false"})
    wait_for("the rows", lambda: server.rest("jobs/import/describe", **job)["state"] == "Uncommitted")
    return job


def with_versions(server):
    """Returns a collection whose keys were inserted several times, in different ways."""
    name = create(server)
    job = start_import(server, name, 9, [7])
    insert(server, name, 1, range(8), "b")
    insert(server, name, 2, range(4), flush=False)
    insert(server, name, 3, [0], flush=False)
    server.rest("entities/delete", collectionName=name, filter="id in [2, 3]")
    insert(server, name, 4, [3, 4, 5, 7])
    insert(server, name, 5, [1, 5], "b")
    server.rest("jobs/import/commit", **job)
    server.await_import(job)
    assert editions(server, name) == {0: 3, 1: 5, 3: 4, 4: 4, 5: 5, 6: 1, 7: 9}
    return name


def editions(server, name, **options):
    found = wait_for("the load", lambda: [server.rest("entities/query", collectionName=name, filter="id >= 0", outputFields=["edition"],
                                                      consistencyLevel="Strong", **options)], tolerate=CallFailed)[0]
    return {int(row["id"]): int(row["edition"]) for row in found}


def contents(server, name):
    return [editions(server, name, partitionNames=partitions) for partitions in ([], ["a"], ["b"])]


def export_snapshot(server, name):
    """Returns the request that restores a new snapshot under a new name."""
    snapshot = {"collectionName": name, "snapshotName": next(NAMES)}
    server.rest("jobs/snapshot/create", **snapshot)
    exported = server.rest("jobs/snapshot/export", **snapshot, targetS3Path=f"exports/{snapshot['snapshotName']}")
    return {"targetCollectionName": snapshot["snapshotName"], "snapshotMetadataURI": exported["snapshotMetadataURI"]}


def finish_restore(server, job, name):
    wait_for("the restore", lambda: server.rest("jobs/snapshot/describe", jobId=str(job["jobId"]))["state"] == "RestoreSnapshotCompleted")
    server.rest("collections/load", collectionName=name)
    return name


def restore(server, request):
    return finish_restore(server, server.rest("jobs/snapshot/restore_external", **request), request["targetCollectionName"])


class HeldRestore:
    """A restore that cannot proceed, because the DataNode fails to write its segments and retries."""

    def __init__(self, server, name):
        self.server, request = server, export_snapshot(server, name)
        self.name = request["targetCollectionName"]
        self.files = list((server.data / "objects/exports" / self.name).rglob("compound"))
        for file in self.files:
            file.rename(file.with_name("hidden"))
        self.job = server.rest("jobs/snapshot/restore_external", **request)

    def finish(self):
        for file in self.files:
            file.with_name("hidden").rename(file)
        return finish_restore(self.server, self.job, self.name)


def test_a_restored_snapshot_keeps_the_order_of_versions(source):
    name = with_versions(source)
    copy = restore(source, export_snapshot(source, name))
    assert contents(source, copy) == contents(source, name)

    for each in name, copy:
        insert(source, each, 10, [1])
        source.rest("entities/delete", collectionName=each, partitionName="a", filter="id == 4")
        source.rest("collections/flush", collectionName=each)
    job = source.rest("collections/compact", collectionName=copy)["compactionID"]
    source.await_idle()
    assert MilvusClient(source.uri).get_compaction_state(int(job)) == "Completed"
    assert contents(source, copy) == contents(source, name)
    assert contents(source, restore(source, export_snapshot(source, copy))) == contents(source, name)


def test_a_restored_row_keeps_its_age(source):
    name = create(source)
    insert(source, name, 1, [1])
    written = time.monotonic()
    request = export_snapshot(source, name)
    wait_for("the row to age", lambda: time.monotonic() - written > 3)
    copy = restore(source, request)
    assert editions(source, copy) == {1: 1}
    source.rest("collections/alter_properties", collectionName=copy, properties={"collection.ttl.seconds": "2"})
    assert editions(source, copy) == {}


def test_a_snapshot_from_after_a_reset_of_the_timestamps_keeps_its_older_rows(source, tmp_path):
    name = with_versions(source)
    source.rest("collections/alter_properties", collectionName=name, properties={"collection.ttl.seconds": "3600"})
    request = export_snapshot(source, name)
    file = source.data / "objects" / request["snapshotMetadataURI"]
    manifest = json.loads(file.read_text())
    manifest["snapshot"]["contents"]["ts"] += 1 << 60  # The next era.
    file.write_text(json.dumps(manifest))
    with pytest.raises(CallFailed, match="into a server without collections"):
        restore(source, request)

    with standalone(tmp_path) as empty:
        shutil.copytree(file.parent, (empty.data / "objects" / request["snapshotMetadataURI"]).parent)
        copy = restore(empty, request)
        assert contents(empty, copy) == contents(source, name)
        insert(empty, copy, 10, [0])
        assert editions(empty, restore(empty, export_snapshot(empty, copy))) == editions(source, name) | {0: 10}


def test_an_export_and_a_migration_keep_the_newest_row_of_a_key(source, tmp_path):
    name = with_versions(source)
    source.run("export", name, "--output", tmp_path / "rows.parquet")
    with standalone(tmp_path / "target") as target:
        target.run("import", tmp_path / "rows.parquet", "--collection", "imported")
        assert contents(target, "imported") == contents(source, name)
        target.run("migrate", "--from", source.uri, "--collection", name, "--merge-duplicates", "--final")
        assert contents(target, name) == contents(source, name)


def test_one_collection_is_restored_into_a_primary_that_is_in_use(source, tmp_path):
    def assert_no_uploads():
        assert not [file for file in (east.data / "objects/.staging").rglob("*") if file.is_file()]

    name = with_versions(source)
    insert(source, name, 10, [6], flush=False)
    source.rest("entities/delete", collectionName=name, filter="id in [0]")
    source.rest("users/create", userName="stranger", password="FromBackup1")
    source.run("backup", "--to", tmp_path / "backup")
    command = ["restore", "--from", tmp_path / "backup", "--collection", name]
    with standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west:
        other = create(east)
        east.run("replication", "add", "--target", west.uri)
        assert "send the request to its primary" in west.run(*command, status=1).stderr
        assert "choose another name with --as" in east.run(*command, "--as", other, status=1).stderr
        assert "collection name" in east.run(*command, "--as", "1st", status=1).stderr
        assert f"default.{name}" in east.run(*command[:-1], "misspelled", status=1).stderr
        assert_no_uploads()

        east.run(*command)
        assert_no_uploads()
        assert east.rest("users/list") == ["root"]
        east.rest("collections/load", collectionName=name)
        assert contents(east, name) == contents(source, name)
        await_replication(east, west)
        assert contents(west, name) == contents(source, name)

        for file in (tmp_path / "backup").rglob("compound"):
            file.write_bytes(file.read_bytes()[:-1])
        assert "failed verification" in east.run(*command, "--as", "damaged", status=1).stderr
        assert sorted(east.rest("collections/list")) == sorted([name, other])


def export_error(server, name, tmp_path):
    return server.run("export", name, "--output", tmp_path / "rows.parquet", status=1).stderr


def test_a_restore_serves_no_incomplete_rows_and_fills_no_new_partition(source):
    name = create(source)
    insert(source, name, 1, [1])
    insert(source, name, 2, [2], "b")
    held = HeldRestore(source, name)
    for action in "drop", "create":
        source.rest(f"partitions/{action}", collectionName=held.name, partitionName="b")
    MilvusClient(source.uri).load_collection(held.name, _async=True)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        seen = pool.submit(editions, source, held.name)
        assert not concurrent.futures.wait([seen], timeout=2).done
        held.finish()
    assert seen.result() == {1: 1}


def test_no_export_or_migration_omits_an_unfinished_import(source, tmp_path):
    name = create(source)
    job = start_import(source, name, 1, [1])
    with standalone(tmp_path / "target") as target:
        errors = [export_error(source, name, tmp_path),
                  target.run("migrate", "--from", source.uri, "--collection", name, status=1).stderr]
        assert all(f"default.{name} has the unfinished import job {job['jobId']}" in error for error in errors), errors
        assert target.rest("collections/list") == []

    source.rest("jobs/import/commit", **job)
    assert editions(source, restore(source, export_snapshot(source, name))) == {1: 1}


def test_unfinished_jobs_do_not_prevent_the_backup_of_other_rows(tmp_path):
    with standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west, standalone(tmp_path / "target") as target:
        east.run("replication", "add", "--target", west.uri)
        name, replaced = create(east), create(east)
        insert(east, name, 1, [1])
        held = HeldRestore(east, name)
        start_import(east, name, 2, [2])
        nightly = ["backup", "--to", tmp_path / "nightly", "--keep", 1]
        assert f"omits default.{held.name}" in east.run(*nightly, status=1).stderr

        # The first backup remains the only one with a collection of this name.
        east.rest("collections/drop", collectionName=replaced)
        east.rest("collections/rename", collectionName=held.name, newCollectionName=replaced)
        east.rest("aliases/create", collectionName=replaced, aliasName="current")
        for _ in range(2):
            east.run(*nightly, status=1)
            assert len(list((tmp_path / "nightly/backup-manifests").iterdir())) == 2

        wait_for("the last change on the secondary", lambda: west.rest("aliases/list") == ["current"])
        west.run("backup", "--to", tmp_path / "remote", status=1)
        assert f"omits default.{replaced}" in target.run("restore", "--from", tmp_path / "remote", status=1).stderr
        assert (target.rest("collections/list"), target.rest("aliases/list")) == ([name], [])
        assert editions(target, name) == {1: 1}

        held.name = replaced
        held.finish()
        assert east.json(*nightly)["omitted"] == []
        assert len(list((tmp_path / "nightly/backup-manifests").iterdir())) == 1


def test_no_copy_omits_an_unfinished_restore_even_after_a_crash(tmp_path):
    with standalone(tmp_path / "east") as east, standalone(tmp_path / "west", WEST) as west:
        name = with_versions(east)
        held = HeldRestore(east, name)
        for each in name, held.name:
            insert(east, each, 10, [0])
            east.rest("entities/delete", collectionName=each, filter="id in [1]")
            east.rest("collections/flush", collectionName=each)
        east.kill()
        east.start()
        east.await_ready()

        with subprocess.Popen(east.client_command("replication", "add", "--target", west.uri), env=east.environment) as joining:
            try:
                assert f"omits default.{held.name}" in east.run("backup", "--to", tmp_path / "backup", status=1).stderr
                assert f"{held.name} is not loaded" in export_error(east, held.name, tmp_path)
                assert joining.poll() is None
            finally:
                held.finish()
        assert joining.returncode == 0
        assert contents(east, held.name) == contents(east, name) == contents(west, name)
        await_replication(east, west)
        assert contents(west, held.name) == contents(east, name)

        # With a secondary, a restore commits through the log.
        held = HeldRestore(east, name)
        for each in name, held.name:
            insert(east, each, 11, [3])
            east.rest("entities/delete", collectionName=each, filter="id in [4]")
            east.rest("collections/flush", collectionName=each)
        held.finish()
        assert contents(east, held.name) == contents(east, name)
        await_replication(east, west)
        assert contents(west, held.name) == contents(east, name)
        east.run("replication", "verify")


def test_a_restore_keeps_the_passwords_of_the_target_and_names_missing_models(tmp_path):
    def accepts(server, token):
        server.token = token
        try:
            return server.rest("users/describe", userName=token.split(":")[0]) is not None
        except CallFailed:
            return False

    with standalone(tmp_path / "open") as unprotected:
        name = with_versions(unprotected)
        expected = contents(unprotected, name)
        for user in "both", "restored":
            unprotected.rest("users/create", userName=user, password="FromBackup1")
        client = MilvusClient(unprotected.uri)
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("text", DataType.VARCHAR, max_length=9)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=2)
        model = {"provider": "onnx", "model_name": "some/model"}
        schema.add_function(Function("embed", FunctionType.TEXTEMBEDDING, ["text"], ["vector"], params=model))
        client.create_collection("embedded", schema=schema, properties={"disable_func_runtime_check": "true"})
        unprotected.run("backup", "--to", tmp_path / "first")

        single = unprotected.run("restore", "--from", tmp_path / "first", "--collection", "embedded", "--as", "copy")
        assert "lacks the local model some/model" in single.stderr
        with standalone(tmp_path / "west", WEST) as west:
            warnings = unprotected.run("replication", "add", "--target", west.uri).stderr
            assert f"{west.uri} lacks the local model some/model" in warnings
            assert f"'elanus models install some/model --uri {west.uri}'" in warnings

    with standalone(tmp_path / "own", "common.security.defaultRootPassword=OfTarget1", token="root:OfTarget1") as own:
        own.rest("users/create", userName="both", password="OfTarget2")
        assert "lacks the local model some/model" in own.run("restore", "--from", tmp_path / "first").stderr
        assert contents(own, name) == expected
        own.run("backup", "--to", tmp_path / "second")
        tokens = ["root:OfTarget1", "both:OfTarget2", "restored:FromBackup1", "root:Milvus", "both:FromBackup1"]
        assert [accepts(own, token) for token in tokens] == [True, True, True, False, False]

    with standalone(tmp_path / "default", token="root:Milvus") as default:
        default.run("restore", "--from", tmp_path / "second")
        assert accepts(default, "root:OfTarget1") and not accepts(default, "root:Milvus")
