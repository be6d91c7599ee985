"""Migrates from a real Milvus. Requires pymilvus, numpy, and $MILVUS_SERVER: `milvus-server` of the PyPI package milvus."""
import os
import subprocess
import sys

import numpy
import pytest
from pymilvus import Collection, CollectionSchema, DataType, FieldSchema, MilvusClient, connections, db, utility

from harness import LONG, ROOT, SEED, CallFailed
from harness.process import Process, free_port, wait_for

# Milvus 2.3 predates most of MilvusClient.
pytestmark = pytest.mark.filterwarnings("ignore:.*ORM-style")
ROWS, DIMENSION = 100_000 if LONG else 30_000, 128
ODD_KEYS = ["", "a", 'quote"d', "back\\slash", "new\nline", "é", "\uffff", "😀", "𠮷"]


@pytest.fixture(scope="module")
def milvus(tmp_path_factory):
    directory, port = tmp_path_factory.mktemp("milvus"), free_port()
    with Process([os.environ["MILVUS_SERVER"], "--data", directory / "data", "--proxy-port", port], directory / "log") as process:
        def connect():
            process.require_alive()
            try:
                connections.connect(uri=f"http://127.0.0.1:{port}", timeout=2)
                return utility.list_collections() == []
            except Exception:
                return False

        wait_for("Milvus to start", connect)
        yield f"http://127.0.0.1:{port}"
        connections.remove_connection("default")  # pymilvus would reject the address of the next Milvus.


def create(name, fields, index, **options):
    collection = Collection(name, CollectionSchema(fields, enable_dynamic_field=True), **options)
    collection.create_index("vector", index)
    return collection


@pytest.mark.long
@pytest.mark.deadline  # A starved Milvus loses its session and exits. It also listens on fixed ports.
def test_migration_resumes_after_a_kill_and_every_row_is_equal(milvus, server, tmp_path):
    vectors, expected = numpy.random.default_rng(0).random((ROWS, DIMENSION), "float32"), {}
    docs = create("docs", [FieldSchema("id", DataType.INT64, is_primary=True, auto_id=True),
                           FieldSchema("vector", DataType.FLOAT_VECTOR, dim=DIMENSION),
                           FieldSchema("title", DataType.VARCHAR, max_length=50), FieldSchema("meta", DataType.JSON),
                           FieldSchema("small", DataType.INT8),
                           FieldSchema("tags", DataType.ARRAY, element_type=DataType.INT32, max_capacity=3)],
                  {"index_type": "IVF_FLAT", "metric_type": "L2", "params": {"nlist": 16}}, shards_num=2)
    docs.create_partition("recent")
    for first in range(0, ROWS, ROWS // 10):
        rows = [{"vector": vectors[i], "title": f"doc {i}", "meta": {"i": i}, "small": i % 100, "tags": [i, -i], "extra": i / 8}
                for i in range(first, first + ROWS // 10)]
        partition = "recent" if first >= 0.7 * ROWS else "_default"
        expected |= {key: (partition, row) for key, row in zip(docs.insert(rows, partition).primary_keys, rows)}
    docs.load()
    utility.create_alias("docs", "current")
    db.create_database("tenants")
    db.using_database("tenants")
    keyed = create("keyed", [FieldSchema("id", DataType.VARCHAR, is_primary=True, max_length=20),
                             FieldSchema("vector", DataType.BINARY_VECTOR, dim=8),
                             FieldSchema("tenant", DataType.INT64, is_partition_key=True)],
                   {"index_type": "BIN_FLAT", "metric_type": "HAMMING", "params": {}}, num_partitions=4)
    keyed.insert([{"id": key, "vector": bytes([i]), "tenant": i} for i, key in enumerate(ODD_KEYS)])
    keyed.load()

    def copied():
        return int(server.rows("docs", ["count(*)"])[0]["count(*)"])

    with Process(server.client_command("migrate", "--from", milvus), tmp_path / "log") as process:
        wait_for("a part of the rows", lambda: copied() >= 0.2 * ROWS or not process.is_alive(), tolerate=CallFailed)
    assert 0 < copied() < ROWS, process.output()
    keyed.delete('id in ["a"]')
    server.run("migrate", "--from", milvus)
    keyed.insert([{"id": "a", "vector": bytes([1]), "tenant": 1}])

    resumed = [result for result in server.json("migrate", "--from", milvus, "--final") if "collection" in result]

    assert [result["written"] for result in resumed] == [0, 1]
    assert [(result["collection"], result["rows"], result["verified"]) for result in resumed] == [
        ("docs", ROWS, True), ("keyed", len(ODD_KEYS), True)]
    assert server.rows("current", ["count(*)"]) == [{"count(*)": ROWS}]
    assert server.rest("indexes/describe", collectionName="docs", indexName="vector")[0]["indexType"] == "IVF_FLAT"
    client = MilvusClient(server.uri)
    for partition in "_default", "recent":
        iterator = client.query_iterator("docs", batch_size=5000, output_fields=["*"], partition_names=[partition])
        while page := iterator.next():
            for row in map(dict, page):
                place, original = expected.pop(row.pop("id"))
                assert place == partition and numpy.array_equal(row.pop("vector"), original.pop("vector")) and row == original
    assert not expected
    assert {row["id"]: row["tenant"] for row in server.rest("entities/query", dbName="tenants", collectionName="keyed")} == {
        key: i for i, key in enumerate(ODD_KEYS)}
    assert "verified earlier" in server.run("migrate", "--from", milvus).stdout


@pytest.mark.long
@pytest.mark.deadline
def test_migration_follows_a_source_that_is_in_use(milvus):
    subprocess.run([sys.executable, ROOT / "test/scripts/live_migration.py", "--source", milvus, "--seed", str(SEED)], check=True)
