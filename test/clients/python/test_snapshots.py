"""Tests collection snapshots against the server at $URI. Requires pymilvus 3."""
import os
import uuid

import pytest
from pymilvus import DataType, MilvusClient, MilvusException

from harness.process import wait_for

URI = os.environ.get("URI", "http://127.0.0.1:19530")

pytestmark = pytest.mark.skipif(not hasattr(MilvusClient, "create_snapshot"), reason="requires pymilvus 3")


@pytest.fixture
def client():
    c = MilvusClient(URI)
    yield c
    c.close()


@pytest.fixture
def name(client):
    n = "snap" + uuid.uuid4().hex[:12]
    yield n
    for collection in (n, n + "_restored"):
        client.drop_collection(collection)


def vector(i):
    return [float(i), 1.0, 2.0, 3.0]


def row(i):
    return {"id": i, "text": f"t{i}", "v": vector(i), "extra": i * 2}


def create_collection(client, name):
    schema = client.create_schema(enable_dynamic_field=True)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=64)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=4)
    index = client.prepare_index_params()
    index.add_index("v", index_type="HNSW", metric_type="L2", params={"M": 8, "efConstruction": 64})
    index.add_index("text", index_type="INVERTED", index_name="words")
    client.create_collection(name, schema=schema, index_params=index, num_shards=2, consistency_level="Strong")


def await_restore(client, job):
    """Waits for a restore job to finish and checks that its progress never decreases."""
    last = 0

    def ended():
        nonlocal last
        state = client.get_restore_snapshot_state(job)
        assert state.progress >= last or state.state == "RestoreSnapshotFailed"
        last = state.progress
        return state.state in ("RestoreSnapshotCompleted", "RestoreSnapshotFailed") and state

    return wait_for(f"job {job} to finish", ended, 300)


def test_restores_state_at_snapshot_time(client, name):
    create_collection(client, name)
    client.create_partition(name, "p")
    client.insert(name, [row(i) for i in range(1500)])
    client.insert(name, [row(i) for i in range(1500, 1600)], partition_name="p")
    client.delete(name, ids=[0, 1, 2])
    client.upsert(name, [dict(row(3), text="changed")])
    client.create_snapshot("before", collection_name=name, description="first")
    client.delete(name, filter="id < 1000")
    client.upsert(name, [dict(row(1200), text="later")])
    client.insert(name, [row(5000)])
    client.flush(name)

    assert client.list_snapshots(collection_name=name) == ["before"]
    info = client.describe_snapshot("before", collection_name=name)
    assert (info.name, info.description, info.collection_name) == ("before", "first", name)
    assert sorted(info.partition_names) == ["_default", "p"] and info.create_ts > 0

    job = client.restore_snapshot("before", source_collection_name=name, target_collection_name=name + "_restored")
    state = await_restore(client, job)
    assert (state.state, state.progress, state.reason) == ("RestoreSnapshotCompleted", 100, "")
    assert (state.snapshot_name, state.collection_name) == ("before", name + "_restored")
    assert job in [j.job_id for j in client.list_restore_snapshot_jobs(collection_name=name + "_restored")]

    copy = name + "_restored"
    assert sorted(client.list_indexes(copy)) == sorted(client.list_indexes(name))
    client.load_collection(copy)
    assert client.query(copy, filter="", output_fields=["count(*)"])[0]["count(*)"] == 1597
    assert client.query(copy, filter="", output_fields=["count(*)"], partition_names=["p"])[0]["count(*)"] == 100
    found = client.query(copy, ids=[0, 3, 1200, 5000], output_fields=["text", "extra", "v"])
    assert {r["id"]: (r["text"], r["extra"]) for r in found} == {3: ("changed", 6), 1200: ("t1200", 2400)}
    assert client.search(copy, data=[vector(700)], limit=1)[0][0]["id"] == 700
    client.delete(copy, ids=[3])
    client.insert(copy, [row(9000)])
    assert [r["id"] for r in client.query(copy, ids=[3, 9000])] == [9000]

    client.drop_snapshot("before", collection_name=name)
    assert client.list_snapshots(collection_name=name) == []


def error_of(call, *args, **kwargs):
    with pytest.raises(MilvusException) as error:
        call(*args, **kwargs)
    return error.value.code, error.value.message


def test_rejects_invalid_snapshot_requests(client, name):
    create_collection(client, name)
    client.create_snapshot("s", collection_name=name)
    code, message = error_of(client.create_snapshot, "s", collection_name=name)
    assert code == 1100 and "already exists" in message
    code, message = error_of(client.create_snapshot, "a-b", collection_name=name)
    assert code == 1100 and "snapshot name can only contain" in message
    code, message = error_of(client.describe_snapshot, "t", collection_name=name)
    assert code == 2600 and "snapshot not found" in message
    code, message = error_of(client.restore_snapshot, "s", source_collection_name=name, target_collection_name=name)
    assert "duplicate collection" in message
    code, message = error_of(client.get_restore_snapshot_state, 1)
    assert "not found" in message
    client.drop_snapshot("t", collection_name=name)
