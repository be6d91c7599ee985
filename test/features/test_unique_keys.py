"""One row per primary key, which is the default: inserts, upserts and import jobs against a model, also across crashes."""
import contextlib
import itertools
import json
import random
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from pymilvus import MilvusClient

from harness import LONG, SEED, CallFailed, rest
from harness.operations import WEST, await_replication, restart
from harness.process import wait_for
from harness.server import Server, standalone

ON_CONFLICT = "elanus.insert.onConflict"
NAMES = (f"c{i}" for i in itertools.count())
WRITER = {"Authorization": "Bearer writer:writer-password"}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("files")


@pytest.fixture(scope="module", params=["standalone", pytest.param("cluster", marks=pytest.mark.deadline)])
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, folder: Path) -> Iterator[Server]:
    settings = ["rootCoord.dmlChannelNum=2", f"elanus.import.folder={folder}"]
    with standalone(tmp_path_factory.mktemp("server"), *settings, token="root:Milvus", mode=request.param) as running:
        running.rest("users/create", userName="writer", password="writer-password")
        running.rest("roles/create", roleName="writer")
        running.rest("users/grant_role", userName="writer", roleName="writer")
        for privilege in ("Insert", "Import", "DescribeCollection"):
            running.rest("roles/grant_privilege_v2", roleName="writer", privilege=privilege, collectionName="*", dbName="default")
        yield running


class Collection:
    """Has two shards, the partition `other` unless `n` is its partition key, and a number `n` for each key."""

    def __init__(self, server: Server, folder: Path, *, partition_key: bool = False, key_type: type = int, **properties: str) -> None:
        self.server, self.folder, self.name, self.key_type = server, folder, next(NAMES), key_type
        key = {"dataType": "Int64"} if key_type is int else {"dataType": "VarChar", "elementTypeParams": {"max_length": 20}}
        fields = [{"fieldName": "id", "isPrimary": True} | key, {"fieldName": "n", "dataType": "Int64", "isPartitionKey": partition_key},
                  {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]
        self.call("collections/create", schema={"fields": fields}, indexParams=[{"fieldName": "v", "metricType": "L2"}],
                  params={"shardsNum": 2, "consistencyLevel": "Strong"}, properties=properties)
        if not partition_key:
            self.call("partitions/create", partitionName="other")

    def call(self, route: str, **body: object) -> dict:
        return self.server.rest(route, collectionName=self.name, **body)

    def as_writer(self, route: str, **body: object) -> dict:
        return rest.call(self.server.uri, route, {"collectionName": self.name} | body, WRITER)

    def rows(self, *pairs: tuple[int, int]) -> list[dict]:
        return [{"id": self.key_type(key), "n": n, "v": [n, key]} for key, n in pairs]

    def files(self, *contents: list[tuple[int, int]]) -> list[list[str]]:
        names = [f"{next(NAMES)}.json" for _ in contents]
        for name, pairs in zip(names, contents, strict=True):
            (self.folder / name).write_text(json.dumps(self.rows(*pairs)))
        return [[name] for name in names]

    def finish(self, job: dict) -> None:
        description = self.server.await_import(job, tolerate=(CallFailed, OSError))
        assert description["state"] == "Completed", description

    def stored(self, server: Server | None = None) -> dict[int, int]:
        """Returns the number of each key. A query hides duplicates, so a count and a search must agree with it."""
        def read(route: str, **body: object) -> list[dict]:
            source = server or self.server
            return wait_for("the load", lambda: [source.rest(route, collectionName=self.name, **body)], tolerate=CallFailed)[0]

        found = {int(row["id"]): int(row["n"]) for row in read("entities/query", filter="n >= 0", outputFields=["n"], limit=16384)}
        assert int(read("entities/query", outputFields=["count(*)"])[0]["count(*)"]) == len(found)
        hits = read("entities/search", data=[[0, 0]], limit=max(1, len(found)), outputFields=["n"])
        assert {int(hit["id"]): int(hit["n"]) for hit in hits} == found
        return found


def test_an_insert_or_upsert_replaces_the_row_of_any_partition(server: Server, folder: Path) -> None:
    collection, duplicates = Collection(server, folder), Collection(server, folder, **{ON_CONFLICT: "allow"})
    for each in (collection, duplicates):
        each.call("entities/insert", data=each.rows((1, 0), (2, 0)), partitionName="other")
        each.call("entities/insert", data=each.rows((1, 1), (1, 2)))
        each.call("entities/upsert", data=each.rows((2, 3)))
    assert collection.stored() == {1: 2, 2: 3}
    assert int(duplicates.call("entities/query", outputFields=["count(*)"])[0]["count(*)"]) == 5


def test_grpc_describes_only_a_policy_that_was_chosen(server: Server, folder: Path) -> None:
    default, chosen = Collection(server, folder), Collection(server, folder, **{ON_CONFLICT: "replace"})
    with contextlib.closing(MilvusClient(server.uri, token=server.token, dedicated=True)) as client:
        assert ON_CONFLICT not in client.describe_collection(default.name)["properties"]
        assert client.describe_collection(chosen.name)["properties"][ON_CONFLICT] == "replace"
    assert {"key": ON_CONFLICT, "value": "replace"} in default.call("collections/describe")["properties"]


def test_an_export_keeps_the_policy_and_its_absence(server: Server, folder: Path, tmp_path: Path) -> None:
    for is_unique in (True, False):
        original = Collection(server, folder)
        if not is_unique:
            original.call("collections/drop_properties", propertyKeys=[ON_CONFLICT])
        original.call("entities/insert", data=original.rows((1, 0)))
        server.run("export", original.name, "--output", tmp_path / f"{original.name}.parquet")
        server.run("import", tmp_path / f"{original.name}.parquet", "--collection", f"{original.name}_copy")
        copy = {"collectionName": f"{original.name}_copy"}
        server.rest("entities/insert", data=original.rows((1, 1)), **copy)
        assert int(server.rest("entities/query", outputFields=["count(*)"], **copy)[0]["count(*)"]) == (1 if is_unique else 2)


@pytest.mark.parametrize("release", ["nothing", "partition", "collection"])
def test_the_insert_privilege_adds_keys_but_replaces_none(server: Server, folder: Path, release: str) -> None:
    collection = Collection(server, folder)
    collection.call("entities/insert", data=collection.rows((1, 0), (3, 0), (4, 0)), partitionName="other")
    collection.call("entities/delete", filter="id in [3]")
    collection.call("collections/flush")
    collection.call("entities/insert", data=collection.rows((2, 0)), partitionName="other")
    collection.call("entities/delete", filter="id in [4]")
    if release != "nothing":
        collection.call(f"{release}s/release", **({"partitionNames": ["other"]} if release == "partition" else {}))

    collection.as_writer("entities/insert", data=collection.rows((3, 1), (4, 1), (5, 0), (5, 1)))
    collection.finish(collection.as_writer("jobs/import/create", files=collection.files([(6, 0), (6, 1)])))
    for key in range(1, 7):
        with pytest.raises(CallFailed, match=f"duplicate primary key: {key} .* Upsert privilege"):
            collection.as_writer("entities/insert", data=collection.rows((7, 2), (key, 2)))
    failed = server.await_import(collection.as_writer("jobs/import/create", files=collection.files([(7, 2), (2, 2)])))
    assert failed["state"] == "Failed" and "duplicate primary key: 2" in failed["reason"]
    for options in ({"auto_commit": "false"}, {"autoCommit": "false"}, {ON_CONFLICT: "replace"}):
        with pytest.raises(CallFailed, match="error 1100"):
            collection.as_writer("jobs/import/create", files=collection.files([(1, 2)]), options=options)

    collection.call("collections/load")
    wait_for("both partitions", lambda: len(server.rows(collection.name)) == 6, tolerate=CallFailed)
    assert collection.stored() == {1: 0, 2: 0, 3: 1, 4: 1, 5: 1, 6: 1}


def test_a_partial_update_needs_only_the_partitions_of_its_rows(server: Server, folder: Path) -> None:
    collection = Collection(server, folder)
    collection.call("entities/insert", data=collection.rows((1, 0)))
    collection.call("entities/insert", data=collection.rows((2, 0)), partitionName="other")
    collection.stored()
    collection.call("partitions/release", partitionNames=["other"])
    collection.call("entities/upsert", data=collection.rows((1, 1), (3, 1)), partialUpdate=True)
    with pytest.raises(CallFailed, match="partition not loaded"):
        collection.call("entities/upsert", data=[{"id": 2, "n": 1}], partialUpdate=True)
    assert collection.stored() == {1: 1, 3: 1}


def test_a_partial_update_keeps_a_generated_key(server: Server) -> None:
    name = {"collectionName": next(NAMES)}
    server.rest("collections/create", dimension=2, autoID=True, **name)
    [key] = map(int, server.rest("entities/insert", data=[{"vector": [1, 0], "stock": 1}], **name)["insertIds"])
    server.rest("entities/upsert", data=[{"id": key, "stock": 2}], partialUpdate=True, **name)
    with pytest.raises(CallFailed, match="no row has the generated primary key 7"):
        server.rest("entities/upsert", data=[{"id": 7, "vector": [1, 0]}], partialUpdate=True, **name)
    assert [(int(row["id"]), row["stock"]) for row in server.rows(name["collectionName"])] == [(key, 2)]


@pytest.mark.parametrize(("partition_key", "key_type"), [(False, int), (True, str)])
def test_a_job_keeps_the_last_row_of_each_key(server: Server, folder: Path, partition_key: bool, key_type: type) -> None:
    collection = Collection(server, folder, partition_key=partition_key, key_type=key_type)
    flushed, growing = [(key, 0) for key in range(100)], [(key, 1) for key in range(50, 150)]
    files = [[(key % 70, key) for key in range(10, 200)], [(key, 300 - key) for key in range(60, 120)]]
    collection.call("entities/insert", data=collection.rows(*flushed), **({} if partition_key else {"partitionName": "other"}))
    collection.call("collections/flush")
    collection.call("entities/insert", data=collection.rows(*growing))
    collection.finish(collection.call("jobs/import/create", files=collection.files(*files)))

    expected = dict(itertools.chain(flushed, growing, *files))
    assert collection.stored() == expected
    collection.call("collections/compact")
    server.await_idle()
    collection.call("collections/release")
    collection.call("collections/load")
    assert collection.stored() == expected


def test_a_job_replaces_rows_only_at_its_commit(server: Server, folder: Path) -> None:
    collection = Collection(server, folder)
    collection.call("entities/insert", data=collection.rows((1, 0), (2, 0)))
    aborted, committed = (collection.call("jobs/import/create", files=collection.files(pairs), options={"auto_commit": "false"})
                          for pairs in ([(1, 1)], [(2, 2), (3, 2)]))
    for job in (aborted, committed):
        wait_for("the job", lambda job=job: server.rest("jobs/import/describe", **job)["state"] == "Uncommitted")
    collection.call("entities/insert", data=collection.rows((3, 0)))
    server.rest("jobs/import/abort", **aborted)
    collection.call("collections/flush")
    collection.call("collections/compact")
    server.await_idle()
    assert collection.stored() == {1: 0, 2: 0, 3: 0}

    server.rest("jobs/import/commit", **committed)
    while server.rest("jobs/import/describe", **committed)["state"] != "Completed":
        assert len(collection.call("entities/query", filter="id > 0")) == 3, "no read misses a key"
    assert collection.stored() == {1: 0, 2: 2, 3: 2}


def test_a_write_that_reads_first_sees_the_rows_of_a_committed_job(server: Server, folder: Path) -> None:
    collection = Collection(server, folder)
    collection.call("entities/insert", data=collection.rows((1, 0), (2, 0), (3, 0)))
    collection.stored()
    job = collection.call("jobs/import/create", files=collection.files([(1, 1), (2, 1), (4, 1)]), options={"auto_commit": "false"})
    wait_for("the job", lambda: server.rest("jobs/import/describe", **job)["state"] == "Uncommitted")
    server.rest("jobs/import/commit", **job)
    collection.call("entities/delete", filter="n == 0 and id > 1")
    collection.call("entities/upsert", data=[{"id": 1, "v": [1, 1]}], partialUpdate=True)
    with pytest.raises(CallFailed, match="Upsert privilege"):
        collection.as_writer("entities/insert", data=collection.rows((4, 2)))
    collection.finish(job)
    assert collection.stored() == {1: 1, 2: 1, 4: 1}


def test_the_insert_privilege_imports_an_expired_key(server: Server, folder: Path) -> None:
    collection = Collection(server, folder, **{"collection.ttl.seconds": "1"})
    collection.call("entities/insert", data=collection.rows((1, 0)))
    wait_for("the expiry", lambda: not server.rows(collection.name))
    collection.finish(collection.as_writer("jobs/import/create", files=collection.files([(1, 1)])))


# In a cluster, this takes two minutes, during which no other test can run.
@pytest.mark.parametrize("server", ["standalone", pytest.param("cluster", marks=[pytest.mark.deadline, pytest.mark.long])], indirect=True)
def test_concurrent_writes_jobs_and_kills_leave_the_last_row_of_each_key(server: Server, folder: Path) -> None:
    """Each thread has its own keys, and waits for its jobs, which commit in their order, only before it inserts or upserts."""
    def write(thread: int, generator: random.Random) -> None:
        pending = []
        for n in range(len(jobs) * 100, len(jobs) * 100 + 15):
            pairs = [(key, n) for key in generator.sample(range(thread, 600, 3), 20)]
            is_last = n % 100 >= 13  # The kill then finds jobs at work.
            route = "jobs/import/create" if is_last else generator.choice(["entities/insert", "entities/upsert", "jobs/import/create"])
            while pending and "jobs" not in route:
                collection.finish(pending.pop())
            rows = {"files": collection.files(pairs[:15], pairs[10:])} if "jobs" in route else {"data": collection.rows(*pairs)}
            response = collection.call(route, partitionName=generator.choice(["_default", "other"]), **rows)
            with lock:
                expected.update(pairs)
                for started in (jobs, pending) if "jobs" in route else ():
                    started.append(response)
            if generator.random() < 0.1:
                collection.call("collections/compact")

    collection, expected, jobs, lock = Collection(server, folder), {}, [], threading.Lock()
    for turn in range(8 if LONG else 2):
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(write, range(3), (random.Random(f"{SEED} {turn} {thread}") for thread in range(3))))
        if turn % 2 == 0:
            restart(server)
        for job in jobs:
            collection.finish(job)
        assert collection.stored() == expected
    server.await_idle()
    assert collection.stored() == expected


def test_a_secondary_replaces_the_same_rows(folder: Path, tmp_path: Path) -> None:
    with standalone(tmp_path / "east", f"elanus.import.folder={folder}") as primary, standalone(tmp_path / "west", WEST) as secondary:
        primary.run("replication", "add", "--target", secondary.uri)
        collection = Collection(primary, folder)
        collection.call("entities/insert", data=collection.rows((1, 0), (2, 0), (3, 0)), partitionName="other")
        collection.finish(collection.call("jobs/import/create", files=collection.files([(1, 1), (2, 1)], [(2, 2), (4, 2)])))
        await_replication(primary, secondary)
        assert collection.stored() == collection.stored(secondary) == {1: 1, 2: 2, 3: 0, 4: 2}


def test_dropping_a_field_fails_no_unrelated_update_or_read(server: Server) -> None:
    def update(key: int) -> int:
        with contextlib.closing(MilvusClient(server.uri, token=server.token, dedicated=True)) as client:
            for stock in itertools.count():
                client.upsert(name, [{"id": key, "stock": stock}], partial_update=True)
                assert client.get(name, [key], consistency_level="Strong")[0]["stock"] == stock
                if changed.is_set():
                    return stock

    name, changed = next(NAMES), threading.Event()
    server.rest("collections/create", collectionName=name, dimension=2)
    server.rest("entities/insert", collectionName=name, data=[{"id": key, "vector": [1, key]} for key in (1, 2)])
    server.rows(name)
    with ThreadPoolExecutor(2) as pool:
        stocks = pool.map(update, (1, 2))
        try:
            for _ in range(20):
                server.rest("collections/fields/add", collectionName=name, schema={"fieldName": "x", "dataType": "Int64", "nullable": True})
                server.rest("collections/fields/drop", collectionName=name, fieldName="x")
        finally:
            changed.set()
        assert list(stocks) == [row["stock"] for row in server.rows(name)]
