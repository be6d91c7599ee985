"""Tests adding and dropping fields against the server at $URI. Requires pymilvus 3."""
import os
import uuid

import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient, MilvusException

from harness.process import wait_for

URI = os.environ.get("URI", "http://127.0.0.1:19530")

pytestmark = pytest.mark.skipif(not hasattr(MilvusClient, "drop_collection_field"), reason="requires pymilvus 3")


@pytest.fixture
def client():
    c = MilvusClient(URI)
    yield c
    c.close()


@pytest.fixture
def name(client):
    n = "fields" + uuid.uuid4().hex[:12]
    schema = client.create_schema(enable_dynamic_field=True)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=64, enable_analyzer=True)
    schema.add_field("terms", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_function(Function("f", FunctionType.BM25, input_field_names=["text"], output_field_names=["terms"]))
    index = client.prepare_index_params()
    index.add_index("v", index_type="HNSW", metric_type="L2")
    index.add_index("terms", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25")
    client.create_collection(n, schema=schema, index_params=index, consistency_level="Strong")
    yield n
    client.drop_collection(n)


def field_names(client, name):
    return [f["name"] for f in client.describe_collection(name)["fields"]]


def test_drop_function_field(client, name):
    client.insert(name, [{"id": 1, "text": "red fox", "v": [1, 0]}])
    assert [h["id"] for h in client.search(name, ["fox"], anns_field="terms", limit=1)[0]] == [1]
    with pytest.raises(MilvusException, match="field is referenced by function f as input, drop function first"):
        client.drop_collection_field(name, "text")

    client.drop_function_field(name, "f")

    assert field_names(client, name) == ["id", "text", "v"]
    assert client.describe_collection(name)["functions"] == []
    assert client.list_indexes(name) == ["v"]
    with pytest.raises(MilvusException):
        client.search(name, ["fox"], anns_field="terms", limit=1)
    client.insert(name, [{"id": 2, "text": "blue fox", "v": [2, 0]}])
    assert [h["id"] for h in client.search(name, [[0, 0]], anns_field="v", limit=9)[0]] == [1, 2]


def test_dropped_field_name_becomes_dynamic_key(client, name):
    client.add_collection_field(name, "extra", DataType.INT64, nullable=True)
    client.insert(name, [{"id": 1, "text": "a", "v": [1, 0], "extra": 7}])
    assert client.query(name, "extra == 7", output_fields=["extra"]) == [{"id": 1, "extra": 7}]
    added = client.describe_collection(name)["fields"][-1]

    client.drop_collection_field(name, field_id=added["field_id"])

    assert field_names(client, name) == ["id", "text", "terms", "v"]
    assert client.query(name, "extra == 7") == []
    client.insert(name, [{"id": 2, "text": "b", "v": [2, 0], "extra": 7}])
    assert [r["id"] for r in client.query(name, "extra == 7")] == [2]
    client.add_collection_field(name, "extra", DataType.INT64, nullable=True)
    assert [r["extra"] for r in client.query(name, "id > 0", output_fields=["extra"])] == [None, 7]


def test_snapshot_retains_dropped_field(client, name):
    client.add_collection_field(name, "extra", DataType.INT64, nullable=True)
    client.insert(name, [{"id": 1, "text": "a", "v": [1, 0], "extra": 7}])
    client.create_snapshot("before", collection_name=name)
    client.drop_collection_field(name, "extra")
    job = client.restore_snapshot("before", source_collection_name=name, target_collection_name=name + "_restored")
    wait_for("the restore", lambda: client.get_restore_snapshot_state(job).state == "RestoreSnapshotCompleted", 60)
    client.load_collection(name + "_restored")
    try:
        assert client.query(name + "_restored", "extra == 7", output_fields=["extra"]) == [{"id": 1, "extra": 7}]
    finally:
        client.drop_collection(name + "_restored")
        client.drop_snapshot("before", collection_name=name)


def test_added_function_applies_to_existing_rows(client, name):
    client.insert(name, [{"id": 1, "text": "red fox", "v": [1, 0]}])
    client.drop_function_field(name, "f")
    index = client.prepare_index_params()
    index.add_index("more", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25")
    field = client.create_schema().add_field("more", DataType.SPARSE_FLOAT_VECTOR).fields[0]
    function = Function("g", FunctionType.BM25, input_field_names=["text"], output_field_names=["more"])

    client.add_function_field(name, field, function, index)

    client.insert(name, [{"id": 2, "text": "blue fox", "v": [2, 0]}])
    assert sorted(client.list_indexes(name)) == ["more", "v"]
    assert [h["id"] for h in client.search(name, ["fox"], anns_field="more", limit=9)[0]] == [1, 2]
