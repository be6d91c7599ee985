"""Tests the setting that builds AUTOINDEX whichever approximate index type is requested."""
import contextlib

import numpy as np
import pytest
from pymilvus import DataType, MilvusClient, MilvusException

from harness.server import standalone

SETTING, SERVED_BY = "elanus.index.forceAutoIndex", "elanus.servedBy"
DIM = 64
VECTORS = np.random.default_rng(1).random((1100, DIM), dtype="f")
GRAPH = {"M": 8, "efConstruction": 64}


@contextlib.contextmanager
def running(directory, forces):
    with standalone(directory, *([f"{SETTING}=true"] if forces else [])) as server, \
            contextlib.closing(MilvusClient(server.uri)) as server.client:
        yield server


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with running(tmp_path_factory.mktemp("server"), forces=True) as started:
        yield started


def create(client, name, kind=DataType.FLOAT_VECTOR):
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", kind, **({} if kind == DataType.SPARSE_FLOAT_VECTOR else {"dim": DIM}))
    client.create_collection(name, schema=schema)


def fill(server, name):
    server.client.insert(name, [{"id": key, "v": vector} for key, vector in enumerate(VECTORS)])
    server.rest("collections/flush", collectionName=name)
    server.await_idle()


def create_index(client, name, kind, params, metric="L2"):
    client.create_index(name, client.prepare_index_params("v", index_type=kind, metric_type=metric, params=params), sync=False)


def replace_index(server, name, kind, params):
    create_index(server.client, name, kind, params | {"elanus.replace": True})
    server.await_idle()


def types(client, name):
    """Returns the requested type, and the one that serves instead."""
    index = client.describe_index(name, "v")
    return index["index_type"], index.get(SERVED_BY)


@pytest.mark.parametrize(("kind", "build", "search"), [
    ("HNSW", GRAPH, {"ef": 10}),
    ("IVF_PQ", {"nlist": 32, "m": 2}, {"nprobe": 1}),
    ("SCANN", {"nlist": 32}, {"nprobe": 1, "reorder_k": 10}),
    ("DISKANN", {}, {"search_list": 10}),
])
def test_searches_with_the_parameters_of_the_requested_type_are_served(server, kind, build, search):
    client = server.client
    create(client, kind)
    create_index(client, kind, kind, build)
    client.alter_index_properties(kind, "v", {"mmap.enabled": True})
    fill(server, kind)
    client.load_collection(kind)

    expected = {"index_type": kind, SERVED_BY: "AUTOINDEX"} | {key: str(value) for key, value in build.items()}
    assert client.describe_index(kind, "v").items() >= expected.items()
    described, = server.rest("indexes/describe", collectionName=kind, indexName="v")
    assert {pair["key"]: pair["value"] for pair in described["indexParams"]}.items() >= expected.items()
    assert (described["indexType"], described["indexedRows"]) == (kind, len(VECTORS))
    found = client.search(kind, VECTORS[:20].tolist(), limit=4, search_params={"params": search})
    assert [(hits[0]["id"], hits[0]["distance"]) for hits in found] == [(key, 0) for key in range(20)]


@pytest.mark.parametrize(("field", "kind", "metric", "served_by"), [
    (DataType.FLOAT16_VECTOR, "IVF_RABITQ", "IP", "AUTOINDEX"),
    (DataType.BINARY_VECTOR, "BIN_IVF_FLAT", "JACCARD", "AUTOINDEX"),
    (DataType.FLOAT_VECTOR, "AUTOINDEX", "L2", None),
    (DataType.FLOAT_VECTOR, "FLAT", "L2", None),
    (DataType.BINARY_VECTOR, "BIN_FLAT", "HAMMING", None),
    (DataType.BINARY_VECTOR, "MINHASH_LSH", "MHJACCARD", None),
    (DataType.SPARSE_FLOAT_VECTOR, "SPARSE_WAND", "IP", None),
])
def test_only_approximate_dense_types_are_affected(server, field, kind, metric, served_by):
    create(server.client, kind, field)
    create_index(server.client, kind, kind, {}, metric)
    assert types(server.client, kind) == (kind, served_by)


def test_scalar_indexes_are_not_affected(server):
    client = server.client
    create(client, "scalar")
    client.create_index("scalar", client.prepare_index_params("id", index_type="STL_SORT"), sync=False)
    assert SERVED_BY not in client.describe_index("scalar", "id")


def test_definitions_are_validated_and_compared_as_requested(server):
    client = server.client
    create(client, "compared")
    with pytest.raises(MilvusException, match="nlist"):
        create_index(client, "compared", "IVF_FLAT", {"nlist": 0})
    create_index(client, "compared", "IVF_FLAT", {"nlist": 8})
    create_index(client, "compared", "IVF_FLAT", {"nlist": 8, SERVED_BY: "AUTOINDEX"})
    with pytest.raises(MilvusException, match="at most one distinct index"):
        create_index(client, "compared", "IVF_RABITQ", {"nlist": 8})
    replace_index(server, "compared", "IVF_RABITQ", {"nlist": 8})
    assert types(client, "compared") == ("IVF_RABITQ", "AUTOINDEX")


def test_an_index_is_converted_only_on_request_and_its_creation_stays_repeatable(tmp_path):
    def start_application():
        # REST nests the parameters, unlike the client that converts the index.
        for key, params in ("first", GRAPH), (None, GRAPH), (None, GRAPH | {SERVED_BY: "AUTOINDEX"}):
            server.rest("indexes/create", key, collectionName="c",
                        indexParams=[{"fieldName": "v", "indexType": "HNSW", "metricType": "L2", "params": params}])
        server.await_idle()
        return types(server.client, "c")

    with running(tmp_path, forces=False) as server:
        create(server.client, "c")
        fill(server, "c")
        assert start_application() == ("HNSW", None)
        server.client.load_collection("c")
    with running(tmp_path, forces=True) as server:
        assert start_application() == ("HNSW", None)
        replace_index(server, "c", "HNSW", GRAPH)
        assert start_application() == ("HNSW", "AUTOINDEX")
        server.run("export", "c", "--output", tmp_path / "c.parquet")
    with running(tmp_path, forces=False) as server:
        assert start_application() == ("HNSW", "AUTOINDEX")
        replace_index(server, "c", "HNSW", GRAPH)
        assert start_application() == ("HNSW", None)
        server.run("import", tmp_path / "c.parquet", "--collection", "copy")
        assert types(server.client, "copy") == ("HNSW", None)
