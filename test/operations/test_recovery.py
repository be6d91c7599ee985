"""Undrop, quarantine, expiry and cluster versions on real servers. Each test follows the advice of the errors that it provokes."""
import contextlib
import os
import random
import struct
import time

import pytest

from harness import LONG, CallFailed, rest
from harness.operations import LATEST_VERSION, NEXT_RELEASE, WEST, await_replication, create, flush, keys_of, restart, segments
from harness.process import wait_for
from harness.server import simd_environment, standalone


def dropped(server):
    return [each["collectionName"] for each in server.rest("collections/list_dropped")]


def test_a_dropped_collection_frees_its_name_quota_database_and_grants(tmp_path):
    with standalone(tmp_path, "quotaAndLimits.limits.maxCollectionNum=1", "dataCoord.gc.dropTolerance=0", token="root:Milvus") as server:
        notes = {"dbName": "shop", "collectionName": "notes"}
        server.rest("databases/create", dbName="shop")
        create(server, "notes", [1, 2, 3], dbName="shop")
        server.rest("entities/delete", **notes, filter="id == 2")
        server.rest("users/create", userName="owner", password="Secret12")
        server.rest("roles/create", roleName="owners")
        server.rest("users/grant_role", userName="owner", roleName="owners")
        server.rest("roles/grant_privilege_v2", **notes, roleName="owners", privilege="Query")
        server.rest("collections/drop", **notes)
        assert server.rest("roles/describe", dbName="shop", roleName="owners") == []
        create(server, "notes", [4], dbName="shop")
        restart(server)
        assert "under another name" in server.run("undrop", "shop.notes", status=1).stderr
        assert "limit" in server.run("undrop", "shop.notes", "--as", "old", status=1).stderr
        server.rest("collections/drop", **notes)
        server.rest("databases/drop", dbName="shop")

        assert "pass one of the ids" in server.run("undrop", "shop.notes", status=1).stderr
        first, second = (each["collectionID"] for each in server.json("undrop"))
        for group in "ClusterAdmin", "DatabaseAdmin", "CollectionAdmin":
            server.rest("roles/grant_privilege_v2", dbName="*", collectionName="*", roleName="owners", privilege=group)
        for route in "collections/list_dropped", "collections/undrop", "collections/purge", "cluster/version", "storage/repair":
            with pytest.raises(CallFailed, match="403|permission"):
                rest.call(server.uri, route, {"collectionID": first, "path": "x"}, {"Authorization": "Bearer owner:Secret12"})

        server.run("undrop", first, "--as", "default.notes")
        server.rest("collections/load", collectionName="notes")
        assert keys_of(server, "notes") == [1, 3]
        server.await_idle()
        assert len(segments(server)) == 2
        server.run("undrop", second, "--purge")
        wait_for("the purge", lambda: len(segments(server)) == 1)


@pytest.mark.parametrize("setting, kept", [("elanus.drop.retention.seconds=1", []), ("elanus.drop.retention.maxCollections=1", ["b"]),
                                           ("elanus.disk.minFreeMb=2000000000", [])])
def test_dropped_collections_are_purged_when_old_many_or_in_the_way(tmp_path, setting, kept):
    with standalone(tmp_path) as server:
        for name in "ab":
            create(server, name, [1])
            server.rest("collections/drop", collectionName=name)
        server.await_idle()
        assert len(segments(server)) == 2
        restart(server, f"--set={setting}", "--set=dataCoord.gc.dropTolerance=1h")
        wait_for("the purge", lambda: dropped(server) == kept and len(segments(server)) == len(kept))


def test_secondaries_are_upgraded_first_and_follow_an_undrop(tmp_path):
    with standalone(tmp_path / "east") as primary, standalone(tmp_path / "west", WEST) as secondary:
        primary.run("replication", "add", "--target", secondary.uri)
        for server in primary, secondary:
            server.command.append(f"--set={NEXT_RELEASE}")
            restart(server)
        assert "run 'elanus upgrade' on it first" in primary.run("upgrade", "--yes", status=1).stderr
        assert (primary.data / "FORMAT").read_text() == f"{LATEST_VERSION}\n"
        for server in secondary, primary:
            server.run("upgrade", "--yes")
        assert (primary.data / "FORMAT").read_text() == "9999\n"

        for keys in [1, 2], [3]:
            create(primary, "notes", keys)
            primary.rest("collections/drop", collectionName="notes")
        await_replication(primary, secondary)
        primary.run("replication", "resync", "--target", "west", "--yes")
        first, second = primary.rest("collections/list_dropped")
        primary.rest("collections/undrop", collectionID=first["collectionID"])
        primary.rest("collections/purge", collectionID=second["collectionID"])
        primary.rest("collections/load", collectionName="notes")
        await_replication(primary, secondary)
        assert keys_of(secondary, "notes") == [1, 2]
        assert dropped(secondary) == []

        primary.kill()
        primary.command.remove(f"--set={NEXT_RELEASE}")
        primary.start()
        assert primary.child.wait() == 1 and "start a newer release" in primary.output()


@pytest.mark.parametrize("vector_type", ["FloatVector", "Float16Vector", "BFloat16Vector"])
def test_a_segment_that_becomes_unreadable_under_searches_is_quarantined_and_repaired(tmp_path, vector_type):
    def vectors(count):
        return [[rng.randrange(100) for _ in range(100)] for _ in range(count)]

    def search():
        return server.rest("entities/search", collectionName="notes", data=queries, limit=1)

    rng = random.Random(1)
    queries = vectors(8)
    with standalone(tmp_path, "dataCoord.compaction.enableAutoCompaction=false", environment=simd_environment()) as server:
        fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
                  {"fieldName": "vector", "dataType": vector_type, "elementTypeParams": {"dim": 100}}]
        server.rest("collections/create", collectionName="notes", schema={"fields": fields},
                    indexParams=[{"fieldName": "vector", "indexType": "FLAT", "metricType": "L2"}])
        for first, count in (0, 5000), (5000, 10):
            server.rest("entities/insert", collectionName="notes",
                        data=[{"id": key, "vector": vector} for key, vector in enumerate(vectors(count), first)])
            server.rest("collections/flush", collectionName="notes")
        server.stop()
        restart(server)
        server.await_idle()
        assert search()
        for _ in range(500):  # Only compiled kernels are at risk.
            search()

        os.truncate(f"{min(segments(server))}/compound", 0)
        with pytest.raises(CallFailed, match="elanus verify"):
            search()
        server.rest("entities/delete", collectionName="notes", filter="id in [1, 5000]")
        wait_for("the report", lambda: server.metric("elanus_scrub_damaged_files") == [1])
        assert "elanus repair" in server.run("verify", status=1).stdout
        assert "LOST: 5000 rows" in server.run("repair", status=1).stdout
        server.run("repair", "--yes")

        assert wait_for("the rest", lambda: server.rows("notes", ["count(*)"]), tolerate=CallFailed) == [{"count(*)": 9}]
        assert list((server.data / "objects/.quarantine").rglob("compound"))
        wait_for("the health check", lambda: rest.get(f"{server.management_uri}/healthz"))


def test_a_truncation_within_a_page_does_not_shorten_reads(tmp_path):
    with standalone(tmp_path) as server:
        create(server, "notes", range(40))
        flush(server, "notes")
        server.stop()
        restart(server)
        server.await_idle()
        assert len(keys_of(server, "notes")) == 40
        os.truncate(f"{min(segments(server))}/compound", 200)
        with pytest.raises(CallFailed, match="quarantined"):
            server.rest("entities/query", collectionName="notes", filter="id > 5")


def test_files_that_are_overwritten_after_their_first_use_are_verified_again(tmp_path):
    def nearest():
        hits = server.rest("entities/search", collectionName="notes", data=[[1, 0]], limit=3, filter="id < 4000")
        return [int(hit["id"]) for hit in hits]

    def is_quarantined():
        try:
            nearest()
        except CallFailed as error:
            return "quarantined" in str(error)
        return False

    def overwrite(path, start, end):
        with open(path, "r+b") as file:
            file.seek(start)
            file.write(bytes(end - start))

    with standalone(tmp_path, "elanus.search.recall=0") as server:  # A target would scan so few rows without the graph.
        fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
                  {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]
        server.rest("collections/create", collectionName="notes", schema={"fields": fields},
                    indexParams=[{"fieldName": "vector", "indexType": "HNSW", "metricType": "L2"},
                                 {"fieldName": "id", "indexType": "STL_SORT"}])
        server.rest("entities/insert", collectionName="notes", data=[{"id": key, "vector": [1, key]} for key in range(6000)])
        server.rest("collections/flush", collectionName="notes")
        directory = server.data / "objects/indexes"
        server.await_idle()
        assert sum(file.is_file() for file in directory.rglob("*")) == 2
        server.stop()
        restart(server)
        server.await_idle()
        assert nearest() == [0, 1, 2]

        compound = f"{min(segments(server))}/compound"
        os.utime(compound)
        for index in [file for file in directory.rglob("*") if file.is_file()]:
            overwrite(index, 64, index.stat().st_size)
        assert nearest() == [0, 1, 2]
        assert server.rest("entities/query", collectionName="notes", filter="id > 9", outputFields=["count(*)"]) == [{"count(*)": 5990}]

        overwrite(compound, 64, 128)
        wait_for("the quarantine", is_quarantined)


def test_indexes_that_become_unreadable_under_searches_are_rebuilt(tmp_path):
    def vectors(kind, count):
        if kind.startswith("SPARSE"):
            return [{rng.randrange(200): rng.random() for _ in range(20)} for _ in range(count)]
        return [[rng.randrange(100) for _ in range(64)] for _ in range(count)]

    def search(kind):
        return server.rest("entities/search", collectionName=kind, data=queries[kind], limit=1, filter=rng.choice(["", "id > 2000"]),
                           searchParams={"params": {"elanus.search.recall": rng.choice([0, 0.97])}})

    rng = random.Random(1)
    queries = {kind: vectors(kind, 10) for kind in ("HNSW", "IVF_SQ8", "AUTOINDEX", "SPARSE_INVERTED_INDEX")}
    with standalone(tmp_path, environment=simd_environment()) as server:
        for kind in queries:
            vector = ({"dataType": "SparseFloatVector"} if kind.startswith("SPARSE")
                      else {"dataType": "FloatVector", "elementTypeParams": {"dim": 64}})
            fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True}, {"fieldName": "vector", **vector}]
            server.rest("collections/create", collectionName=kind, schema={"fields": fields},
                        indexParams=[{"fieldName": "vector", "indexType": kind, "metricType": "IP"}])
            server.rest("entities/insert", collectionName=kind, data=[{"id": i, "vector": v} for i, v in enumerate(vectors(kind, 6000))])
            server.rest("collections/flush", collectionName=kind)
        server.await_idle()
        for kind in list(queries) * (1000 if LONG else 300):  # Only compiled kernels are at risk.
            search(kind)

        indexes = [file for file in (server.data / "objects/indexes").rglob("*") if file.is_file()]
        assert len(indexes) == len(queries)
        for file in indexes:
            os.truncate(file, 0)
        for kind in list(queries) * 50:
            with contextlib.suppress(CallFailed):
                assert len(search(kind)) == 10
        server.run("verify")
        server.await_idle()
        for kind in queries:
            assert len(search(kind)) == 10


def test_rows_that_reach_a_secondary_late_expire_with_those_of_the_primary(tmp_path):
    def set_ttl(server, seconds):
        server.rest("collections/alter_properties", collectionName="notes", properties={"collection.ttl.seconds": seconds})

    def since_the_writes():
        return int(time.monotonic() - written) - 1

    def await_ttl(seconds):
        set_ttl(primary, seconds)
        expected = {"key": "collection.ttl.seconds", "value": str(seconds)}
        await_replication(primary, secondary)
        assert expected in secondary.rest("collections/describe", collectionName="notes")["properties"]

    (tmp_path / "rows.json").write_text('[{"id": 3, "vector": [1, 3]}]')
    with (standalone(tmp_path / "primary", f"elanus.import.folder={tmp_path}") as primary,
          standalone(tmp_path / "secondary", WEST) as secondary):
        primary.run("replication", "add", "--target", secondary.uri)
        secondary.kill()
        create(primary, "notes", [1, 2])
        primary.rest("entities/delete", collectionName="notes", filter="id == 2")
        primary.rest("jobs/import/create", collectionName="notes", files=[["rows.json"]])
        wait_for("the import", lambda: keys_of(primary, "notes") == [1, 3])
        written = time.monotonic()
        with standalone(tmp_path / "restored") as restored:
            wait_for("the rows to age", lambda: since_the_writes() > 9)
            secondary.start()
            secondary.await_ready()
            await_replication(primary, secondary)
            assert keys_of(secondary, "notes") == [1, 3]
            secondary.run("backup", "--to", tmp_path / "backup")
            await_ttl(since_the_writes())
            assert keys_of(secondary, "notes") == []

            restored.run("restore", "--from", tmp_path / "backup")
            restored.rest("collections/compact", collectionName="notes")
            restored.await_idle()
            assert len(segments(restored)) > 2
            restart(restored)
            assert keys_of(restored, "notes") == [1, 3]
            set_ttl(restored, since_the_writes())
            assert keys_of(restored, "notes") == []


def test_a_delete_is_not_lost_while_a_segment_is_briefly_damaged(tmp_path):
    def get():
        return server.rest("entities/get", collectionName="notes", id=[3000], consistencyLevel="Strong")

    with standalone(tmp_path, "dataCoord.compaction.enableAutoCompaction=false") as server:
        create(server, "notes", range(6000))
        server.rest("partitions/create", collectionName="notes", partitionName="empty")
        flush(server, "notes")
        server.stop()
        restart(server)
        server.await_idle()
        assert get()
        with open(f"{min(segments(server))}/compound", "r+b") as file:
            intact = file.read()
            os.pwrite(file.fileno(), intact.replace(struct.pack("<3q", 2999, 3000, 3001), bytes(24)), 0)
            server.rest("entities/delete", collectionName="notes", filter="id in [3000]")
            # Waits for the delete without reading the segment.
            server.rest("entities/query", collectionName="notes", partitionNames=["empty"], consistencyLevel="Strong")
            os.pwrite(file.fileno(), intact, 0)
        try:
            assert get() == []
        except CallFailed as error:
            assert "quarantined" in str(error)
