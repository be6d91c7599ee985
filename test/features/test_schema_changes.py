"""Compactions after schema changes reclaim dropped fields, merge segments of all versions and change no value."""
import itertools
import os
from pathlib import Path

import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient

from harness.process import wait_for
from harness.server import standalone

NAMES = (f"c{i}" for i in itertools.count())
MANUAL = {"collection.autocompaction.enabled": "false"}
MARKER = "droppedvalue"
ADDED = [
    ("flag", DataType.BOOL, {"default_value": True}, False),
    ("ratio", DataType.FLOAT, {"default_value": 0.5}, 2.0),
    ("color", DataType.VARCHAR, {"max_length": 9, "default_value": "none"}, "field"),
    ("gone", DataType.INT16, {}, 7),
    ("tags", DataType.ARRAY, {"element_type": DataType.INT64, "max_capacity": 4}, [1, 2]),
    ("document", DataType.JSON, {}, {"a": 1}),
    ("time", DataType.TIMESTAMPTZ, {"default_value": "2020-01-01T00:00:00Z"}, "2021-01-01T00:00:00Z"),
    ("place", DataType.GEOMETRY, {}, "POINT (1 2)"),
    ("w", DataType.FLOAT_VECTOR, {"dim": 3}, [1, 2, 3]),
    ("sparse", DataType.SPARSE_FLOAT_VECTOR, {}, {1: 0.5}),
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    settings = ["dataCoord.compaction.checkDelay=100ms", "dataCoord.gc.dropTolerance=0", "elanus.idle.timeout=1s",
                "elanus.model.allowedEndpoints=http://127.0.0.1:*", "elanus.backfill.rowsPerSecond=100000"]
    with standalone(tmp_path_factory.mktemp("server"), *settings) as running:
        yield running


@pytest.fixture(scope="module")
def client(server):
    return MilvusClient(server.uri)


def index_on(client, field, index_type="FLAT", metric="L2"):
    index = client.prepare_index_params()
    index.add_index(field, index_type=index_type, metric_type=metric)
    return index


def create(client, properties=None, with_struct=False):
    name, schema = next(NAMES), client.create_schema(enable_dynamic_field=True)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("n", DataType.INT64, is_clustering_key=True)
    schema.add_field("text", DataType.VARCHAR, max_length=64, enable_analyzer=True)
    schema.add_field("gone", DataType.VARCHAR, max_length=64, enable_analyzer=True, enable_match=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    index = index_on(client, "v")
    index.add_index("gone", index_type="INVERTED")
    if with_struct:
        struct = client.create_struct_field_schema()
        struct.add_field("label", DataType.VARCHAR, max_length=64)
        schema.add_field("parts", DataType.ARRAY, element_type=DataType.STRUCT, struct_schema=struct, max_capacity=2)
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong", properties=properties or {})
    return name


def write(client, name, keys, **values):
    written = client._get_connection().insert_rows(name, [{"id": key, "n": -key, "text": f"word {key}", "v": [key, 0]} | values
                                                          for key in keys])
    client.flush(name)
    return written.timestamp


def compact(client, name, **options):
    job = client.compact(name, **options)
    wait_for("the compaction", lambda: client.get_compaction_state(job) == "Completed")


def files_of_gone(server, client, name):
    """Returns the files with a marker, and all index and term files, which only the field `gone` has."""
    def has_marker(file):
        try:
            return file.is_file() and ("indexes" in file.parts or MARKER.encode() in file.read_bytes())
        except FileNotFoundError:
            return False

    directories = (server.data / "objects").glob(f"*/{client.describe_collection(name)['collection_id']}")
    # Unlike rglob, os.walk skips a directory that the garbage collector deletes meanwhile.
    files = [Path(parent, file) for directory in directories for parent, _, names in os.walk(directory) for file in names]
    return [file for file in files if has_marker(file)]


@pytest.mark.parametrize("state", ["loaded", "closed", "released"])
def test_dropped_fields_leave_the_disk_without_a_manual_compaction(server, client, state):
    name = create(client, with_struct=True)
    write(client, name, range(1100), gone=MARKER, parts=[{"label": MARKER}])
    server.await_idle()
    assert len(files_of_gone(server, client, name)) == 3
    if state == "released":
        client.release_collection(name)
    elif state == "closed":
        wait_for("the closing", lambda: not any(each.mem_size for each in client.list_loaded_segments(name)))

    for field in "gone", "parts":
        client.drop_collection_field(name, field)

    wait_for("the removal", lambda: (state != "loaded" or client.get(name, 0)) and not files_of_gone(server, client, name))
    client.load_collection(name)
    assert len(client.query(name, "id >= 0")) == 1100


@pytest.mark.parametrize("kind", [{}, {"target_size": 1024}, {"is_clustering": True}], ids=["manual", "force", "clustering"])
def test_segments_of_all_versions_merge_without_changing_a_value(server, client, kind):
    def read():
        hits = [client.search(name, [query], anns_field=field, limit=99)[0] for field, query in [("w", [0, 0, 0]), ("terms", "word")]]
        return ([list(client.query(name, each, ["*"])) for each in ["id >= 0", "gone is null", '$meta["color"] == "key"', "flag"]],
                [sorted((hit["id"], round(hit["distance"], 5)) for hit in each) for each in hits],
                list(client.query(name, "id >= 0", ["*"], filter_params={"elanus_as_of": str(past)})))

    name = create(client, MANUAL | {"elanus.history.seconds": 3600})
    past = write(client, name, range(10), gone=MARKER, color="key")
    client.delete(name, ids=[1])
    client.drop_collection_field(name, "gone")
    client.alter_collection_field(name, "text", field_params={"max_length": 7})
    for field, data_type, options, _ in ADDED:
        client.add_collection_field(name, field, data_type, nullable=True, **options)
    client.create_index(name, index_on(client, "w"))
    client.create_index(name, index_on(client, "sparse", "SPARSE_INVERTED_INDEX", "IP"))
    write(client, name, range(10, 20), **{field: value for field, _, _, value in ADDED})
    terms = client.create_schema().add_field("terms", DataType.SPARSE_FLOAT_VECTOR).fields[0]
    client.add_function_field(name, terms, Function("f", FunctionType.BM25, ["text"], ["terms"]),
                              index_on(client, "terms", "SPARSE_INVERTED_INDEX", "BM25"))
    write(client, name, range(20, 30))
    before = read()

    compact(client, name, **kind)
    server.await_idle()  # The reads below must use the merged segment.

    assert len(client.list_persistent_segments(name)) == 1
    wait_for("the removal", lambda: not files_of_gone(server, client, name))
    assert read() == before


def test_a_failed_backfill_keeps_neither_a_dropped_field_nor_other_segments_from_compaction(server, client, provider):
    name = create(client)
    write(client, name, [0], text="bad", gone=MARKER)
    client.add_collection_field(name, "new", DataType.FLOAT_VECTOR, dim=8, nullable=True)
    client.add_collection_function(name, Function("f", FunctionType.TEXTEMBEDDING, ["text"], ["new"], params=provider[0]))
    client.create_index(name, index_on(client, "new"), sync=False)
    write(client, name, [1], gone=MARKER)
    client.drop_collection_field(name, "gone")
    write(client, name, [2])

    wait_for("the removal", lambda: not files_of_gone(server, client, name))
    compact(client, name)

    # An automatic compaction may have taken the segments first.
    wait_for("the merge", lambda: sorted(each.num_rows for each in client.list_persistent_segments(name)) == [1, 2])
    assert [row["new"] is None for row in client.query(name, "id >= 0", ["new"])] == [True, False, False]
    assert client.describe_index(name, "new")["state"] != "Finished"
