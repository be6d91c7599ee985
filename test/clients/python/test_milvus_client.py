"""Tests the MilvusClient and ORM APIs of pymilvus against the server at $URI.

The expected error codes and the wording of the expected messages follow Milvus.
"""
import asyncio
import datetime
import math
import os
import random
import uuid

import grpc
import numpy as np
import pytest
from pymilvus import (
    AnnSearchRequest,
    AsyncMilvusClient,
    Collection,
    CollectionSchema,
    DataType,
    FieldOp,
    FieldSchema,
    Function,
    FunctionType,
    LexicalHighlighter,
    MilvusClient,
    MilvusException,
    RRFRanker,
    connections,
    utility,
)
from pymilvus.client.embedding_list import EmbeddingList
from pymilvus.grpc_gen import common_pb2, milvus_pb2, milvus_pb2_grpc

from harness.process import wait_for
from harness.rest import call, post

URI = os.environ.get("URI", "http://127.0.0.1:19530")


@pytest.fixture
def client():
    c = MilvusClient(URI)
    yield c
    c.close()


@pytest.fixture
def name(client):
    n = "py" + uuid.uuid4().hex[:12]
    yield n
    if client.has_collection(n):
        client.drop_collection(n)


def create_collection(client, name, index_type="HNSW", metric="L2", params=None):
    schema = client.create_schema(enable_dynamic_field=True)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("flag", DataType.BOOL, nullable=True)
    schema.add_field("small", DataType.INT8, default_value=7)
    schema.add_field("real", DataType.DOUBLE)
    schema.add_field("text", DataType.VARCHAR, max_length=64)
    schema.add_field("doc", DataType.JSON)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=8)
    index = client.prepare_index_params()
    index.add_index("v", index_type=index_type, metric_type=metric, params=params or {})
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")


def rows(n, seed=3):
    rnd = random.Random(seed)
    return [{"id": i, "flag": None if i % 5 == 0 else i % 2 == 0, "real": i / 3, "text": f"t{i % 10}",
             "doc": {"a": i, "b": {"c": str(i % 3)}}, "extra": i * 2,
             "v": [rnd.random() for _ in range(8)]} for i in range(n)]


def l2(a, b):
    return sum((x - y) ** 2 for x, y in zip(a, b))


@pytest.mark.parametrize("index", [("FLAT", {}), ("HNSW", {"M": 8, "efConstruction": 64}), ("IVF_FLAT", {"nlist": 8}),
                                   ("AUTOINDEX", {})], ids=lambda i: i[0])
def test_search_agrees_with_brute_force(client, name, index):
    create_collection(client, name, index_type=index[0], params=index[1])
    data = rows(2000)
    client.insert(name, data)
    client.flush(name)
    query = [0.5] * 8
    expected = [r["id"] for r in sorted(data, key=lambda r: l2(r["v"], query))[:10]]
    hits = client.search(name, data=[query], limit=10, output_fields=["text", "extra"],
                         search_params={"params": {"ef": 200, "nprobe": 8, "elanus.search.recall": 0}})[0]
    assert len(set(h["id"] for h in hits) & set(expected)) >= 9
    assert hits[0]["entity"]["extra"] == hits[0]["id"] * 2
    filtered = client.search(name, data=[query, query], limit=5, filter="text == 't3' and extra >= 100",
                        search_params={"params": {"ef": 64}})
    allowed = {r["id"] for r in data if r["text"] == "t3" and r["extra"] >= 100}
    assert len(filtered) == 2 and all(h["id"] in allowed for h in filtered[0])


@pytest.mark.parametrize("index", [
    ("IVF_SQ8", {"refine": True}), ("IVF_PQ", {"m": 8}), ("IVF_RABITQ", {"refine": True, "refine_type": "SQ8"}), ("SCANN", {}),
    ("HNSW_SQ", {"sq_type": "SQ6", "refine": True}), ("HNSW_PQ", {"m": 4, "refine": True}),
    ("HNSW_PRQ", {"m": 4, "nrq": 2, "refine": True}), ("DISKANN", {"max_degree": 32})], ids=lambda i: i[0])
def test_quantized_indexes(client, name, index):
    create_collection(client, name, index_type=index[0], params=index[1])
    data = rows(3000)
    client.insert(name, data)
    client.flush(name)
    wait_for("the index", lambda: client.describe_index(name, "v")["state"] == "Finished")
    client.release_collection(name)
    client.load_collection(name)
    query = [0.5] * 8
    expected = [r["id"] for r in sorted(data, key=lambda r: l2(r["v"], query))]
    params = {"ef": 200, "nprobe": 76, "refine_k": 20, "reorder_k": 200, "search_list": 200, "elanus.search.recall": 0}
    hits = client.search(name, data=[query], limit=10, search_params={"params": params})[0]
    assert len({h["id"] for h in hits} & set(expected[:10])) >= 8
    assert all(abs(h["distance"] - l2(data[h["id"]]["v"], query)) < 1e-4 for h in hits)
    near = client.search(name, data=[query], limit=50, search_params={"params": {**params, "radius": 0.3, "range_filter": 0.1}})[0]
    assert near and all(0.1 <= h["distance"] < 0.3 for h in near)
    if index[0] != "IVF_PQ":
        invalid = {"refine_k": 0.5, "reorder_k": -1, "search_list": -1}
        with pytest.raises(MilvusException, match="refine_k|reorder_k|search_list"):
            client.search(name, data=[query], limit=10, search_params={"params": invalid})


@pytest.mark.parametrize("expr,expected", [
    ("id in [1, 3, 5000]", lambda r: r["id"] in (1, 3)),
    ("flag == true", lambda r: r["flag"] is True),
    ("flag is null", lambda r: r["flag"] is None),
    ("real > 3.2 and real <= 4", lambda r: 3.2 < r["real"] <= 4),
    ("text like 't1%'", lambda r: r["text"].startswith("t1")),
    ("not (id > 3)", lambda r: not r["id"] > 3),
    ("id % 7 == 2", lambda r: r["id"] % 7 == 2),
    ('doc["a"] < 4', lambda r: r["doc"]["a"] < 4),
    ('doc["b"]["c"] == "2"', lambda r: r["doc"]["b"]["c"] == "2"),
    ("extra == 10", lambda r: r["extra"] == 10),
    ("small == 7", lambda r: True),
])
def test_filters(client, name, expr, expected):
    create_collection(client, name)
    data = rows(200)
    client.insert(name, data)
    actual = client.query(name, filter=expr, output_fields=["id"], limit=1000)
    assert sorted(r["id"] for r in actual) == sorted(r["id"] for r in data if expected(r))


def test_writes_and_counts(client, name):
    create_collection(client, name)
    assert client.insert(name, rows(50))["insert_count"] == 50
    changed = rows(10)
    for r in changed:
        r["text"] = "new"
    assert client.upsert(name, changed)["upsert_count"] == 10
    assert client.query(name, filter="text == 'new'", output_fields=["count(*)"])[0]["count(*)"] == 10
    client.delete(name, ids=[0, 1])
    client.delete(name, filter="id > 39")
    assert client.query(name, filter="", output_fields=["count(*)"])[0]["count(*)"] == 38
    actual = client.get(name, ids=[2, 1], output_fields=["*"])
    assert [r["id"] for r in actual] == [2] and actual[0]["small"] == 7 and actual[0]["extra"] == 4


def test_iterator_survives_a_reload_unless_a_partition_was_dropped(client, name):
    create_collection(client, name)
    client.create_partition(name, "doomed")
    data = rows(600)
    client.insert(name, data[:300])
    client.insert(name, data[300:], partition_name="doomed")
    whole = client.query_iterator(name, batch_size=10)
    default = client.query_iterator(name, batch_size=10, partition_names=["_default"])
    client.release_collection(name)
    client.load_collection(name)
    assert len(whole.next()) == 10

    client.release_collection(name)
    client.drop_partition(name, "doomed")
    client.flush(name)  # The next load then replays the WAL from after the drop.
    client.load_collection(name)
    with pytest.raises(MilvusException, match="released or dropped"):
        while whole.next():
            pass
    assert len(default.next()) == 10
    assert len(client.query_iterator(name, batch_size=1000).next()) == 300


def replace_partition_and_assert_failure(client, name, iterators):
    assert all(iterator.next() for iterator in iterators)
    client.release_partitions(name, ["p"])
    client.drop_partition(name, "p")
    client.create_partition(name, "p")
    client.load_collection(name)
    for iterator in iterators:
        with pytest.raises(MilvusException, match="partition p was created after"):
            while iterator.next():
                pass


@pytest.mark.parametrize("level", ["Bounded", "Session"])
def test_iterators_fail_if_their_partition_is_replaced(client, name, level):
    def iterators():
        options = {"batch_size": 10, "partition_names": ["_default", "p"], "consistency_level": level}
        return client.query_iterator(name, **options), client.search_iterator(name, [data[0]["v"]], **options)

    create_collection(client, name)
    client.create_partition(name, "p")
    data = rows(600)
    client.insert(name, data[:30])
    client.insert(name, data[30:], partition_name="p")
    old = iterators()
    replace_partition_and_assert_failure(client, name, old)
    for iterator in iterators():
        assert [len(iterator.next()) for _ in range(3)] == [10, 10, 10]


def test_iterators_over_the_past_fail_if_their_partition_is_replaced(client, name):
    def query(*partitions):
        return client.query_iterator(name, batch_size=10, partition_names=list(partitions), expr_params=dict(as_of))

    create_collection(client, name)
    client.alter_collection_properties(name, {"elanus.history.seconds": 3600})
    client.create_partition(name, "p")
    data = rows(600)
    client.insert(name, data[:5])
    client.insert(name, data[5:], partition_name="p")
    as_of = {"elanus_as_of": datetime.datetime.now(datetime.UTC).isoformat()}
    old = query("p"), client.search_iterator(name, [data[0]["v"]], batch_size=10, partition_names=["p"], search_params=dict(as_of))
    replace_partition_and_assert_failure(client, name, old)
    with pytest.raises(MilvusException, match="partition p was created after"):
        query("p").next()
    with pytest.raises(MilvusException, match="released or dropped"):
        query().next()
    assert len(query("_default").next()) == 5


def test_iterator_over_a_time_before_the_partitions_of_a_partition_key_is_empty(client, name):
    before = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=1)).isoformat()
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("tenant", DataType.INT64, is_partition_key=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    client.create_collection(name, schema=schema, index_params=client.prepare_index_params("v"), properties={"elanus.history.seconds": 60})
    client.insert(name, [{"id": 1, "tenant": 7, "v": [1, 0]}])
    assert not client.query_iterator(name, filter="tenant == 7", expr_params={"elanus_as_of": before}).next()


def test_range_search_offset_and_iterators(client, name):
    create_collection(client, name)
    data = rows(600)
    client.insert(name, data)
    query = data[0]["v"]
    near = client.search(name, data=[query], limit=100, search_params={"params": {"radius": 0.5, "range_filter": 0.0}})[0]
    assert near and all(0 <= h["distance"] < 0.5 for h in near)
    top20 = [h["id"] for h in client.search(name, data=[query], limit=20, search_params={"params": {"ef": 200}})[0]]
    page = [h["id"] for h in client.search(name, data=[query], limit=10, search_params={"offset": 10, "params": {"ef": 200}})[0]]
    assert page == top20[10:]
    seen, it = [], client.query_iterator(name, batch_size=77, filter="id >= 0", output_fields=["id"])
    while batch := it.next():
        seen += [r["id"] for r in batch]
    it.close()
    assert sorted(seen) == list(range(600))
    found, it = [], client.search_iterator(name, data=[query], batch_size=50, limit=300, search_params={"params": {"ef": 200}})
    while batch := it.next():
        found += [h["id"] for h in batch]
    it.close()
    assert len(found) == len(set(found)) == 300


def raw_search(name, vector, **params):
    """Searches over raw gRPC, for parameters that pymilvus cannot send, and returns the primary keys."""
    stub = milvus_pb2_grpc.MilvusServiceStub(grpc.insecure_channel(URI.split("//")[-1]))
    placeholder = common_pb2.PlaceholderValue(
        tag="$0", type=common_pb2.PlaceholderType.FloatVector, values=[np.array(vector, np.float32).tobytes()] * 2)
    params = {"anns_field": "v", "topk": 50, "params": "{}", **params}
    response = stub.Search(milvus_pb2.SearchRequest(
        collection_name=name, output_fields=["text"], nq=2, dsl_type=common_pb2.DslType.BoolExprV1,
        placeholder_group=common_pb2.PlaceholderGroup(placeholders=[placeholder]).SerializeToString(),
        search_params=[common_pb2.KeyValuePair(key=k, value=str(v)) for k, v in params.items()]))
    assert response.status.code == 0, response.status.reason
    ids = list(response.results.ids.int_id.data)
    assert response.results.topks[0] == response.results.topks[1] and ids[:len(ids) // 2] == ids[len(ids) // 2:]
    return ids[:len(ids) // 2]


def test_grouping_search(client, name):
    create_collection(client, name, index_type="FLAT")
    data = rows(600)
    client.insert(name, data[:400])
    client.flush(name)
    client.insert(name, data[400:])
    query = [0.5] * 8

    def groups(key, size):
        found = {}
        for row in sorted(data, key=lambda r: l2(r["v"], query)):
            found.setdefault(key(row), []).append(row["id"])
        return [i for ids in list(found.values())[:4] for i in ids[:size]]

    def search(field, size, **kwargs):
        return [hit["id"] for hit in client.search(name, [query], limit=4, group_by_field=field, group_size=size, **kwargs)[0]]

    assert search("text", 3) == groups(lambda r: r["text"], 3)
    assert search("flag", 1) == groups(lambda r: r["flag"], 1)
    assert search("extra", 1) == groups(lambda r: r["extra"], 1)
    assert search("doc", 2, json_path='doc["b"]["c"]', json_type=DataType.VARCHAR) == groups(lambda r: r["doc"]["b"]["c"], 2)
    found = raw_search(name, query, topk=4, group_by_fields="text, flag", group_size=3)
    assert found == groups(lambda r: (r["text"], r["flag"]), 3)


def test_search_aggregation(client, name):
    aggregation = pytest.importorskip("pymilvus.client.search_aggregation", reason="requires pymilvus 3")
    create_collection(client, name, index_type="FLAT")
    data = rows(600)
    client.insert(name, data[:400])
    client.flush(name)
    client.insert(name, data[400:])
    query = [0.5] * 8
    spec = aggregation.SearchAggregation(
        fields=["flag"], size=3, metrics={"rows": {"count": "*"}}, order=[{"_key": "asc"}],
        sub_aggregation=aggregation.SearchAggregation(
            fields=["text"], size=10, metrics={"mean": {"avg": "real"}}, order=[{"mean": "desc"}],
            top_hits=aggregation.TopHits(size=4, sort=[{"real": "asc"}])))
    found = client.search(name, [query], output_fields=["text", "extra"], search_aggregation=spec).agg_buckets[0]

    assert [b.key[0]["value"] for b in found] == [None, False, True]
    groups = {}
    for row in sorted(data, key=lambda r: l2(r["v"], query)):
        groups.setdefault((row["flag"], row["text"]), []).append(row)
    for bucket in found:
        flag = bucket.key[0]["value"]
        inner = [(text, best[:4]) for (f, text), best in groups.items() if f == flag]
        inner.sort(key=lambda g: -sum(r["real"] for r in g[1]) / 4)
        assert bucket.count == bucket.metrics["rows"] == 4 * len(inner)
        assert [b.key[0]["value"] for b in bucket.sub_groups] == [text for text, _ in inner]
        for found_text, (_, best) in zip(bucket.sub_groups, inner):
            assert [h.pk for h in found_text.hits] == sorted(r["id"] for r in best)
            assert abs(found_text.metrics["mean"] - sum(r["real"] for r in best) / 4) < 1e-9
    with pytest.raises(MilvusException, match="FLOAT / DOUBLE fields are not supported"):
        client.search(name, [query], search_aggregation=aggregation.SearchAggregation(fields=["real"], size=1))


def test_ef_below_limit_is_raised(client, name):
    create_collection(client, name, index_type="HNSW")
    client.insert(name, rows(600))
    options = {"limit": 50, "search_params": {"params": {"ef": 30}}}
    assert len(client.search(name, [[0.5] * 8], group_by_field="extra", **options)[0]) == 50
    assert len(client.search(name, [[0.5] * 8], **options)[0]) == 50


def test_rerank_functions_and_search_by_keys(client, name):
    create_collection(client, name, index_type="FLAT")
    data = rows(300)
    client.insert(name, data)
    by_real = Function(name="f", function_type=FunctionType.RERANK, input_field_names=["real"],
                       params={"reranker": "decay", "function": "exp", "origin": 20, "scale": 5})
    query = [0.5] * 8

    def score(row):
        return (1 - 2 * math.atan(l2(row["v"], query)) / math.pi) * 0.5 ** (abs(row["real"] - 20) / 5)

    nearest = sorted(data, key=lambda r: l2(r["v"], query))[:50]
    found = [hit["id"] for hit in client.search(name, [query], limit=50, ranker=by_real)[0]]
    assert found == [r["id"] for r in sorted(nearest, key=score, reverse=True)]

    found = client.search(name, ids=[17, 3], limit=5)
    for hits, key in zip(found, [17, 3]):
        assert [h["id"] for h in hits] == [r["id"] for r in sorted(data, key=lambda r: l2(r["v"], data[key]["v"]))[:5]]


def test_query_orders_and_groups_rows(client, name):
    create_collection(client, name)
    data = rows(200)
    client.insert(name, data[:120])
    client.flush(name)
    client.insert(name, data[120:])
    stub = milvus_pb2_grpc.MilvusServiceStub(grpc.insecure_channel(URI.split("//")[-1]))

    def query(outputs, **params):
        response = stub.Query(milvus_pb2.QueryRequest(
            collection_name=name, output_fields=outputs,
            query_params=[common_pb2.KeyValuePair(key=k, value=str(v)) for k, v in params.items()]))
        assert response.status.code == 0, response.status.reason
        return {f.field_name: list(getattr(f.scalars, f.scalars.WhichOneof("data")).data) for f in response.fields_data}

    found = query(["text"], order_by_fields="text:desc,real:asc", limit=30, offset=5)
    expected = sorted(data, key=lambda r: (-int(r["text"][1:]), r["real"]))[5:35]
    assert found == {"id": [r["id"] for r in expected], "text": [r["text"] for r in expected]}

    found = query(["text", "count(*)", "max(real)"], group_by_fields="text", order_by_fields="text", limit=100)
    assert found == {"text": [f"t{i}" for i in range(10)], "count(*)": [20] * 10,
                     "max(real)": [(190 + i) / 3 for i in range(10)]}


def test_search_order_by(client, name):
    create_collection(client, name)
    data = rows(200)
    client.insert(name, data[:120])
    client.flush(name)
    client.insert(name, data[120:])

    def search(**params):
        return raw_search(name, data[7]["v"], **params)

    nearest = [data[i] for i in search()]
    expected = [r["id"] for r in sorted(nearest, key=lambda r: (-int(r["text"][1:]), r["real"]))]
    assert search(order_by_fields="text:desc,real") == expected
    assert search(order_by_fields="text:desc,real", topk=40, offset=10) == expected[10:]
    assert search(order_by_fields='doc["b"]["c"]:desc,extra') == [
        r["id"] for r in sorted(nearest, key=lambda r: (-int(r["doc"]["b"]["c"]), r["extra"]))]


def test_arrays(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    for field, element in [("flags", DataType.BOOL), ("small", DataType.INT8), ("longs", DataType.INT64),
                           ("reals", DataType.DOUBLE)]:
        schema.add_field(field, DataType.ARRAY, element_type=element, max_capacity=4)
    schema.add_field("texts", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=4, max_length=9, nullable=True)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    data = [{"id": i, "v": [i, 0], "flags": [i % 2 == 0], "small": [-i] * i, "longs": [i, 2 ** 60], "reals": [i / 4],
             "texts": None if i == 3 else ["a", f"t{i}"][:i]} for i in range(4)]
    client.insert(name, data)
    for flushed in (False, True):
        if flushed:
            client.flush(name)
        actual = client.query(name, filter="id >= 0", output_fields=["flags", "small", "longs", "reals", "texts"])
        assert [dict(r) for r in sorted(actual, key=lambda r: r["id"])] == [{k: r[k] for k in r if k != "v"} for r in data]
        for expr, expected in [("array_contains(texts, 'a')", [1, 2]), ("array_length(small) > 1", [2, 3]),
                           ("longs[0] == 2", [2]), ("texts is null", [3]), ("ARRAY_CONTAINS_ANY(longs, [0, 3])", [0, 3])]:
            assert sorted(r["id"] for r in client.query(name, filter=expr, output_fields=["id"])) == expected, expr
    hit = client.search(name, data=[[2, 0]], limit=1, output_fields=["texts"])[0][0]
    assert hit["entity"]["texts"] == ["a", "t2"]
    with pytest.raises(MilvusException) as error:
        client.insert(name, [dict(data[0], longs=[1] * 5)])
    assert "the length (5) of 0th array exceeds max capacity (4)" in str(error.value)


def float16(v):
    return np.array(v, dtype=np.float16)


def int8(v):
    return np.array(v, dtype=np.int8)


def dot(a, b):
    return sum(x * y for x, y in zip(a, b))


def hamming(a, b):
    return sum(bin(x ^ y).count("1") for x, y in zip(a, b))


def sparse_dot(a, b):
    return sum(x * b.get(i, 0) for i, x in a.items())


# Components are small integers, so that every type represents them exactly. `list` sends them as float32.
@pytest.mark.parametrize("kind,metric,index,encode,score", [
    (DataType.FLOAT16_VECTOR, "L2", "HNSW", float16, l2), (DataType.FLOAT16_VECTOR, "IP", "AUTOINDEX", list, dot),
    (DataType.BFLOAT16_VECTOR, "IP", "IVF_FLAT", list, dot), (DataType.BFLOAT16_VECTOR, "L2", "FLAT", list, l2),
    (DataType.INT8_VECTOR, "L2", "HNSW", int8, l2),
    (DataType.BINARY_VECTOR, "HAMMING", "BIN_IVF_FLAT", bytes, hamming), (DataType.BINARY_VECTOR, "HAMMING", "AUTOINDEX", bytes, hamming),
    (DataType.SPARSE_FLOAT_VECTOR, "IP", "SPARSE_INVERTED_INDEX", dict, sparse_dot)],
    ids=lambda v: getattr(v, "name", v if isinstance(v, str) else ""))
def test_vector_types(client, name, kind, metric, index, encode, score):
    rnd, dim = random.Random(5), 16
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    if kind == DataType.SPARSE_FLOAT_VECTOR:
        schema.add_field("v", kind)
        random_vector = lambda: {rnd.randrange(10 ** 9) % 50 * 10 ** 7: float(rnd.randrange(1, 9)) for _ in range(8)}
    elif kind == DataType.BINARY_VECTOR:
        schema.add_field("v", kind, dim=8 * dim)
        random_vector = lambda: [rnd.randrange(256) for _ in range(dim)]
    else:
        schema.add_field("v", kind, dim=dim)
        random_vector = lambda: [float(rnd.randrange(-90, 90)) for _ in range(dim)]
    params = client.prepare_index_params()
    params.add_index("v", index_type=index, metric_type=metric)
    client.create_collection(name, schema=schema, index_params=params, consistency_level="Strong")
    vectors, query = [random_vector() for _ in range(1500)], random_vector()
    client.insert(name, [{"id": i, "v": encode(v)} for i, v in enumerate(vectors)])
    best = sorted((score(query, v) for v in vectors), reverse=metric == "IP")[:10]
    for flushed in (False, True):
        if flushed:
            client.flush(name)
            client.release_collection(name)
            client.load_collection(name)
        hits = client.search(name, data=[encode(query)], limit=10, output_fields=["v"],
                             search_params={"params": {"ef": 400, "nprobe": 64, "elanus.search.recall": 0}})[0]
        assert [h["distance"] for h in hits] == best
        assert all(h["distance"] == score(query, vectors[h["id"]]) for h in hits)
        actual, expected = hits[0]["entity"]["v"], vectors[hits[0]["id"]]
        if kind == DataType.SPARSE_FLOAT_VECTOR:
            assert actual == expected
        elif kind != DataType.BFLOAT16_VECTOR:
            dtype = {DataType.FLOAT16_VECTOR: "<f2", DataType.INT8_VECTOR: "i1", DataType.BINARY_VECTOR: "u1"}[kind]
            assert np.frombuffer(actual[0] if isinstance(actual, list) else actual, dtype=dtype).tolist() == expected


@pytest.mark.parametrize("kind,metric,index,encode,score", [
    (DataType.FLOAT_VECTOR, "L2", "HNSW", list, l2), (DataType.FLOAT16_VECTOR, "IP", "AUTOINDEX", float16, dot),
    (DataType.BFLOAT16_VECTOR, "L2", "IVF_FLAT", list, l2), (DataType.INT8_VECTOR, "L2", "HNSW", int8, l2),
    (DataType.BINARY_VECTOR, "HAMMING", "BIN_IVF_FLAT", bytes, hamming),
    (DataType.SPARSE_FLOAT_VECTOR, "IP", "SPARSE_INVERTED_INDEX", dict, sparse_dot)],
    ids=lambda v: getattr(v, "name", v if isinstance(v, str) else ""))
def test_added_nullable_vector_field(client, name, kind, metric, index, encode, score):
    rnd, dim = random.Random(9), 16
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("first", DataType.FLOAT_VECTOR, dim=2)
    params = client.prepare_index_params()
    params.add_index("first", index_type="FLAT", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=params, consistency_level="Strong")
    client.insert(name, [{"id": i, "first": [i, 0]} for i in range(-1200, 0)])
    client.flush(name)
    client.insert(name, [{"id": i, "first": [i, 0]} for i in range(-1300, -1200)])

    if kind == DataType.SPARSE_FLOAT_VECTOR:
        client.add_collection_field(name, "v", kind, nullable=True)
        random_vector = lambda: {rnd.randrange(10 ** 9) % 50 * 10 ** 7: float(rnd.randrange(1, 9)) for _ in range(8)}
    elif kind == DataType.BINARY_VECTOR:
        client.add_collection_field(name, "v", kind, nullable=True, dim=8 * dim)
        random_vector = lambda: [rnd.randrange(256) for _ in range(dim)]
    else:
        client.add_collection_field(name, "v", kind, nullable=True, dim=dim)
        random_vector = lambda: [float(rnd.randrange(-90, 90)) for _ in range(dim)]
    params = client.prepare_index_params()
    params.add_index("v", index_type=index, metric_type=metric)
    client.create_index(name, params)
    vectors, query = [random_vector() if i % 3 else None for i in range(1500)], random_vector()
    client.insert(name, [{"id": i, "first": [i, 0], **({} if i % 2 and v is None else {"v": v and encode(v)})}
                         for i, v in enumerate(vectors)])
    client.upsert(name, [{"id": 1, "v": None}, {"id": 3, "v": encode(vectors[2])}], partial_update=True)
    client.upsert(name, [{"id": 2, "first": [7, 7]}], partial_update=True)
    client.delete(name, ids=[4, 5, 6])
    vectors[3], vectors[1], vectors[4], vectors[5] = vectors[2], None, None, None
    best = sorted((score(query, v) for v in vectors if v), reverse=metric == "IP")[:10]
    for state in ("growing", "sealed", "compacted"):
        if state != "growing":
            client.flush(name)
            if state == "compacted":
                job = client.compact(name)
                while client.get_compaction_state(job) != "Completed":
                    pass
            client.release_collection(name)
            client.load_collection(name)
        hits = client.search(name, data=[encode(query)], limit=10, anns_field="v", output_fields=["v"],
                             search_params={"params": {"ef": 400, "nprobe": 64, "elanus.search.recall": 0}})[0]
        assert [h["distance"] for h in hits] == best
        assert all(h["distance"] == score(query, vectors[h["id"]]) for h in hits)
        all_hits = client.search(name, data=[encode(query)], limit=3000, anns_field="v", filter="id < 60",
                              search_params={"params": {"ef": 4000, "nprobe": 64, "elanus.search.recall": 0}})[0]
        assert {h["id"] for h in all_hits} <= {i for i in range(60) if vectors[i]}
        actual = client.query(name, filter="id >= -2 and id < 9", output_fields=["v", "first"])
        assert [r["id"] for r in actual if r["v"] is None] == [-2, -1, 0, 1]
        assert [r["id"] for r in actual if r["v"] is not None] == [2, 3, 7, 8]
        assert actual[4]["first"] == [7, 7] and actual[4]["v"] == actual[5]["v"]
        by_key = [client.search(name, ids=keys, limit=3, anns_field="v") for keys in ([0, 7, 1], [0, -1])]
        assert [[len(hits) for hits in found] for found in by_key] == [[0, 3, 0], [0, 0]]


def test_clustering_compaction(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("customer", DataType.VARCHAR, max_length=64, is_clustering_key=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=4)
    index = client.prepare_index_params()
    index.add_index("v", index_type="HNSW", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    customers = [f"customer-{i * 7919 % 500:04}" for i in range(6000)]
    for start in range(0, 6000, 2000):
        client.insert(name, [{"id": i, "customer": customers[i], "v": [i, 0, 0, 0]} for i in range(start, start + 2000)])
        client.flush(name)
    client.delete(name, ids=list(range(0, 6000, 10)))
    job = client.compact(name, is_clustering=True)
    assert job > 0
    wait_for("the compaction", lambda: client.get_compaction_state(job, is_clustering=True) == "Completed")
    remaining = [i for i in range(6000) if i % 10]
    matching = {i for i in remaining if "customer-0100" <= customers[i] < "customer-0120"}
    range_filter = "customer >= 'customer-0100' and customer < 'customer-0120'"
    assert {r["id"] for r in client.query(name, filter=range_filter)} == matching
    assert client.query(name, filter="", output_fields=["count(*)"])[0]["count(*)"] == len(remaining)
    assert {h["id"] for h in client.search(name, data=[[0] * 4], limit=len(matching), filter=range_filter)[0]} == matching
    assert client.query(name, filter="customer > 'customer-0499'") == []


def test_clustering_compaction_needs_a_key(client, name):
    create_collection(client, name)
    with pytest.raises(MilvusException, match="has no clustering key") as error:
        client.compact(name, is_clustering=True)
    assert error.value.code == 2304


def test_text_match(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=200, enable_analyzer=True, enable_match=True,
                     analyzer_params={"type": "english"})
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    texts = ["The quick brown fox", "Foxes are quick", "a brown dog", "nothing here"]

    def query_ids(expr):
        return [r["id"] for r in client.query(name, filter=expr)]

    for base in (0, 10):  # First a growing segment only, then growing and sealed segments.
        client.insert(name, [{"id": base + i, "text": t, "v": [i, 0]} for i, t in enumerate(texts)])
        bases = [0] if base == 0 else [0, 10]
        assert query_ids("text_match(text, 'fox')") == sorted(k + i for k in bases for i in (0, 1))
        assert query_ids("text_match(text, 'brown fox', minimum_should_match=2)") == bases
        assert query_ids("phrase_match(text, 'quick foxes')") == []
        assert query_ids("phrase_match(text, 'quick fox', 1)") == bases
        client.flush(name)
        assert query_ids("text_match(text, 'dogs')") == [k + 2 for k in bases]
    hits = client.search(name, data=[[0, 0]], limit=10, filter="text_match(text, 'dog')")[0]
    assert sorted(h["id"] for h in hits) == [2, 12]


def test_full_text_search(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=200, enable_analyzer=True, enable_match=True)
    schema.add_field("terms", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_function(Function(name="bm25", function_type=FunctionType.BM25, input_field_names=["text"],
                                 output_field_names=["terms"]))
    index = client.prepare_index_params()
    index.add_index("terms", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25", params={"bm25_k1": 1.2})
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong", num_shards=2)
    assert client.describe_collection(name)["functions"][0]["output_field_names"] == ["terms"]
    texts = ["red fox", "a red red barn", "blue sky over a barn", "nothing", "sky"]
    client.insert(name, [{"id": i, "text": t, "v": [i, 0]} for i, t in enumerate(texts)])

    def search_ids(**kwargs):
        return [[h["id"] for h in hits] for hits in client.search(name, anns_field="terms", limit=5, **kwargs)]

    def score(word, text):
        doc_freq = sum(word in t.split() for t in texts)
        avg_len = sum(len(t.split()) for t in texts) / len(texts)
        term_freq, doc_len = text.split().count(word), len(text.split())
        return (math.log(1 + (len(texts) - doc_freq + .5) / (doc_freq + .5)) * term_freq * 2.2
                / (term_freq + 1.2 * (.25 + .75 * doc_len / avg_len)))

    for _ in range(2):  # Growing, then sealed.
        hits = client.search(name, data=["red"], anns_field="terms", limit=5, output_fields=["text"])[0]
        assert [h["id"] for h in hits] == [1, 0]
        assert all(abs(h["distance"] - score("red", h["entity"]["text"])) < 1e-5 for h in hits)
        assert search_ids(data=["sky barn", "missing"]) == [[2, 4, 1], []]
        assert search_ids(data=["sky barn"], filter="text_match(text, 'over')") == [[2]]
        assert search_ids(ids=[0]) == [[0, 1]]
        client.flush(name)
    highlighted = client.search(name, data=["red"], anns_field="terms", limit=1, search_params={"metric_type": "BM25"},
                           highlighter=LexicalHighlighter(pre_tags=["<"], post_tags=[">"], highlight_search_text=True))
    assert highlighted[0][0]["highlight"]["text"]["fragments"] == ["<red> <red> barn"]
    both = client.hybrid_search(name, [AnnSearchRequest(["red"], "terms", {}, 3),
                                       AnnSearchRequest([[0, 0]], "v", {}, 3)], RRFRanker(), limit=2)[0]
    assert {h["id"] for h in both} == {0, 1}
    client.upsert(name, [{"id": 3, "text": "red"}], partial_update=True)
    assert search_ids(data=["red"])[0][0] == 3
    with pytest.raises(MilvusException, match="not allowed to retrieve raw data of field terms"):
        client.query(name, filter="id == 1", output_fields=["terms"])


def test_near_duplicates_by_minhash(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=200, nullable=True)
    schema.add_field("signature", DataType.BINARY_VECTOR, dim=1024)
    schema.add_function(Function(name="f", function_type=FunctionType.MINHASH, input_field_names=["text"],
                                 output_field_names=["signature"], params={"num_hashes": 32, "token_level": "char"}))
    index = client.prepare_index_params()
    index.add_index("signature", index_type="MINHASH_LSH", metric_type="MHJACCARD",
                    params={"mh_lsh_band": 8, "mh_element_bit_width": 32})
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    rnd = random.Random(4)
    texts = ["".join(rnd.choices("abcdefghijklmnopqrstuvwxyz ", k=80)) for _ in range(1500)]
    texts[700] = texts[3][:70] + "0123456789"
    texts[9] = texts[1200]
    client.insert(name, [{"id": i, "text": t} for i, t in enumerate(texts)] + [{"id": 1500, "text": None}])
    stored = client.query(name, filter="id in [3, 700, 1500]", output_fields=["signature"])
    signatures = [np.frombuffer(row["signature"][0], dtype="<u4") for row in stored]
    jaccard = float(np.mean(signatures[0] == signatures[1]))
    assert 0.5 < jaccard < 1 and set(signatures[2]) == {2 ** 32 - 1}

    def search(text, **params):
        hits = client.search(name, data=[text], anns_field="signature", limit=5, search_params={"params": params})[0]
        return [(h["id"], round(h["distance"], 5)) for h in hits]

    for _ in range(2):  # Growing, then sealed and indexed.
        assert search(texts[9]) == [(9, 1), (1200, 1)]
        assert search(texts[3]) == [(3, 1), (700, 1)]
        assert search(texts[3], mh_search_with_jaccard=True)[:2] == [(3, 1), (700, round(jaccard, 5))]
        assert search("") == [(1500, 1)]
        client.flush(name)
        wait_for("the index", lambda: not client.describe_index(name, "signature")["pending_index_rows"])
    with pytest.raises(MilvusException, match="minhash not support range search"):
        search(texts[3], radius=0.5)


def test_run_analyzer(client):
    result = client.run_analyzer(["Grüße, Welt", ""], {"tokenizer": "standard", "filter": ["lowercase"]},
                                 with_detail=True, with_hash=True)
    assert [[t["token"] for t in r.tokens] for r in result] == [["grüße", "welt"], []]
    assert (result[0].tokens[1]["start_offset"], result[0].tokens[1]["end_offset"]) == (9, 13)
    assert result[0].tokens[1]["position"] == 1
    body = {"text": ["Grüße, Welt"], "analyzerParams": '{"type": "standard"}', "withDetail": True}
    tokens = call(URI, "common/run_analyzer", body)["results"][0]["tokens"]
    assert tokens[1] == {"token": "welt", "startOffset": 9, "endOffset": 13, "position": 1, "positionLength": 1}
    with pytest.raises(MilvusException) as error:
        client.run_analyzer("x", {"tokenizer": "nothing"})
    assert error.value.code == 1100 and "unsupported tokenizer: nothing" in str(error.value)


def test_users(client):
    user = "u" + uuid.uuid4().hex[:12]
    client.create_user(user, "secret1")
    assert {"root", user} <= set(client.list_users())
    with pytest.raises(MilvusException, match="user already exists"):
        client.create_user(user, "secret1")
    with pytest.raises(MilvusException, match="old password not correct"):
        client.update_password(user, "guess", "secret2")
    client.update_password(user, "secret1", "secret2")
    client.drop_user(user)
    assert user not in client.list_users()
    with pytest.raises(MilvusException, match="root user cannot be deleted"):
        client.drop_user("root")


def test_partitions_aliases_rename(client, name):
    create_collection(client, name)
    client.create_partition(name, "p1")
    client.insert(name, rows(10), partition_name="p1")
    assert client.query(name, filter="", output_fields=["count(*)"], partition_names=["_default"])[0]["count(*)"] == 0
    assert client.query(name, filter="", output_fields=["count(*)"], partition_names=["p1"])[0]["count(*)"] == 10
    assert sorted(client.list_partitions(name)) == ["_default", "p1"]
    alias = name + "_a"
    client.create_alias(name, alias)
    assert client.describe_alias(alias)["collection_name"] == name
    assert len(client.query(alias, filter="id < 3", output_fields=["id"])) == 3
    client.drop_alias(alias)
    client.rename_collection(name, name + "_n")
    assert not client.has_collection(name)
    client.rename_collection(name + "_n", name)


@pytest.mark.parametrize("call,code,text", [
    (lambda c, n: c.insert(n + "x", rows(1)), 100, "can't find collection"),
    (lambda c, n: c.search(n, data=[[0.0] * 8], limit=20000), 1100, "should be in range [1, 16384]"),
    (lambda c, n: c.query(n, filter="nope >", limit=1), 1100, "cannot parse expression"),
    (lambda c, n: c.search(n, data=[[0.0] * 8], limit=1, search_params={"metric_type": "IP"}), 1100, "metric type not match"),
    (lambda c, n: c.create_alias(n + "x", "a1"), 100, "collection not found"),
    (lambda c, n: c.drop_partition(n, "_default"), 1100, "default partition cannot be deleted"),
    (lambda c, n: c.query(n, filter="", output_fields=["id"]), 1100, "empty expression should be used with limit"),
])
def test_error_codes_and_messages(client, name, call, code, text):
    create_collection(client, name)
    with pytest.raises(MilvusException) as error:
        call(client, name)
    assert error.value.code == code and text in str(error.value)


def test_orm(name):
    connections.connect("orm", uri=URI)
    schema = CollectionSchema([FieldSchema("k", DataType.VARCHAR, max_length=20, is_primary=True),
                               FieldSchema("v", DataType.FLOAT_VECTOR, dim=4)])
    collection = Collection(name, schema, using="orm", consistency_level="Strong")
    collection.insert([["a", "b", "c"], [[float(i)] * 4 for i in range(3)]])
    collection.flush()
    assert collection.num_entities == 3
    collection.create_index("v", {"index_type": "FLAT", "metric_type": "L2", "params": {}})
    collection.load()
    hits = collection.search([[1.0] * 4], "v", {"metric_type": "L2"}, limit=2)
    assert hits[0].ids[0] == "b"
    assert utility.has_collection(name, using="orm")
    collection.release()
    utility.drop_collection(name, using="orm")
    connections.disconnect("orm")


def test_timestamptz_and_geometry(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("at", DataType.TIMESTAMPTZ, nullable=True)
    schema.add_field("place", DataType.GEOMETRY, nullable=True)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    client.insert(name, [{"id": 1, "v": [0, 1], "at": "2025-03-20T10:30:00.25+08:00", "place": "POINT (30 10)"},
                         {"id": 2, "v": [0, 2], "at": None, "place": None}])
    found = client.query(name, filter="id > 0", output_fields=["at", "place"])
    assert [(r["at"], r["place"]) for r in found] == [("2025-03-20T02:30:00.25Z", "POINT (30 10)"), (None, None)]
    local = client.query(name, filter="at == ISO '2025-03-20T11:30:00.25'", output_fields=["at"], timezone="Asia/Tokyo")
    assert [r["at"] for r in local] == ["2025-03-20T11:30:00.25+09:00"]
    parts = client.search(name, data=[[0, 1]], limit=1, filter="st_within(place, 'POLYGON ((0 0, 40 0, 40 40, 0 40, 0 0))')",
                          output_fields=["at"], time_fields="year, hour, microsecond")[0]
    assert [list(h["entity"]["at"]) for h in parts] == [[2025, 2, 250000]]
    client.upsert(name, [{"id": 1, "place": "POINT (1 2)"}], partial_update=True)
    assert client.query(name, filter="id == 1", output_fields=["*"])[0]["at"] == "2025-03-20T02:30:00.25Z"


def test_upserts_append_to_arrays_and_remove_from_them(client, name):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("tags", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=4, max_length=8, nullable=True)
    schema.add_field("marks", DataType.ARRAY, element_type=DataType.INT64, max_capacity=4)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    client.insert(name, [{"id": 1, "v": [0, 1], "tags": ["a", "b", "a"], "marks": [1, 2, 1]},
                         {"id": 2, "v": [0, 2], "tags": None, "marks": []}])
    client.upsert(name, [{"id": 1, "tags": ["a"], "marks": [3]}, {"id": 2, "tags": ["a"], "marks": [3]}],
                  field_ops={"tags": FieldOp.array_remove(), "marks": FieldOp.array_append()})
    found = client.query(name, filter="id > 0", output_fields=["tags", "marks"])
    assert [list(r["marks"]) for r in found] == [[1, 2, 1, 3], [3]]
    assert [list(r["tags"]) for r in found] == [["b"], []]
    with pytest.raises(MilvusException, match="array length 5 exceeds max_capacity 4"):
        client.upsert(name, [{"id": 1, "marks": [4]}], field_ops={"marks": FieldOp.array_append()})
    with pytest.raises(MilvusException, match="ARRAY_APPEND requires Array field"):
        client.upsert(name, [{"id": 1, "v": [0, 1]}], field_ops={"v": FieldOp.array_append()})


def max_sim(metric, query, vectors):
    def similarity(a, b):
        if metric == "MAX_SIM_L2":
            return -l2(a, b)
        return dot(a, b) / (1 if metric == "MAX_SIM_IP" else math.sqrt(dot(a, a) * dot(b, b)))
    total = sum(max(similarity(q, v) for v in vectors) for q in query)
    return -total if metric == "MAX_SIM_L2" else total


@pytest.mark.parametrize("metric", ["MAX_SIM_COSINE", "MAX_SIM_IP", "MAX_SIM_L2"])
def test_arrays_of_structs(client, name, metric):
    rnd = random.Random(4)
    random_vector = lambda: [float(rnd.randrange(-9, 10)) + 0.5 for _ in range(4)]
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    clip = client.create_struct_field_schema()
    clip.add_field("text", DataType.VARCHAR, max_length=20)
    clip.add_field("small", DataType.INT8)
    clip.add_field("real", DataType.DOUBLE)
    clip.add_field("emb", DataType.FLOAT_VECTOR, dim=4)
    schema.add_field("clips", DataType.ARRAY, element_type=DataType.STRUCT, struct_schema=clip, max_capacity=5)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    index.add_index("clips[emb]", index_type="HNSW", metric_type=metric, params={"M": 8, "efConstruction": 50})
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong")
    description = client.describe_collection(name)
    assert [f["name"] for f in description["fields"]] == ["id", "v", "clips"]
    data = [{"id": i, "v": [i, 0], "clips": [
        {"text": f"t{i}_{j}", "small": j - 3, "real": i / 3, "emb": random_vector()} for j in range(i % 6)]} for i in range(300)]
    client.insert(name, data[:250])
    client.flush(name)
    client.insert(name, data[250:])
    client.upsert(name, [dict(data[7], clips=data[8]["clips"])])
    client.delete(name, ids=[11])
    data[7]["clips"] = data[8]["clips"]
    for state in ("mixed", "sealed"):
        if state == "sealed":
            client.flush(name)
            client.release_collection(name)
            client.load_collection(name)
        actual = client.query(name, filter="id in [0, 5, 7, 299]", output_fields=["clips"])
        assert [r["clips"] for r in actual] == [data[i]["clips"] for i in (0, 5, 7, 299)]
        actual = client.query(name, filter="id == 5", output_fields=["clips[text]"])
        assert actual[0]["clips"] == [{"text": c["text"]} for c in data[5]["clips"]]
        queries = [[random_vector() for _ in range(n)] for n in (1, 3)]
        lists = []
        for query in queries:
            lists.append(EmbeddingList())
            for vector in query:
                lists[-1].add(vector)
        found = client.search(name, data=lists, anns_field="clips[emb]", limit=10, filter="id != 13",
                              search_params={"metric_type": metric}, output_fields=["clips"])
        for query, hits in zip(queries, found):
            scores = {r["id"]: max_sim(metric, query, [c["emb"] for c in r["clips"]])
                      for r in data if r["clips"] and r["id"] not in (11, 13)}
            best = sorted(scores.values(), reverse=metric != "MAX_SIM_L2")[:10]
            assert [h["distance"] for h in hits] == pytest.approx(best, rel=1e-5)
            assert [scores[h["id"]] for h in hits] == pytest.approx(best, rel=1e-5)
            assert hits[0]["entity"]["clips"] == data[hits[0]["id"]]["clips"]
    for params, text in (({"params": {"radius": 1}}, "range search is not supported"), ({"metric_type": "L2"}, "metric type not match")):
        with pytest.raises(MilvusException) as error:
            client.search(name, data=lists, anns_field="clips[emb]", limit=10, search_params=params)
        assert text in str(error.value)
    with pytest.raises(MilvusException) as error:
        client.insert(name, [dict(data[5], clips=data[5]["clips"] * 2)])
    assert "exceeds max capacity (5)" in str(error.value)

    def rest(route, **body):
        return post(URI, f"entities/{route}", {"collectionName": name, **body})
    assert rest("insert", data=[dict(data[5], id=900)])["code"] == 0
    assert rest("query", filter="id == 900", outputFields=["clips"])["data"][0]["clips"] == data[5]["clips"]


@pytest.mark.parametrize("metric", ["L2", "IP", "COSINE"])
def test_element_level_struct_search(client, name, metric):
    rnd = random.Random(5)
    random_vector = lambda: [float(rnd.randrange(-9, 10)) + 0.5 for _ in range(4)]
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=4)
    part = client.create_struct_field_schema()
    part.add_field("price", DataType.INT32)
    part.add_field("emb", DataType.FLOAT_VECTOR, dim=4)
    schema.add_field("parts", DataType.ARRAY, element_type=DataType.STRUCT, struct_schema=part, max_capacity=5)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type=metric)
    index.add_index("parts[emb]", index_type="HNSW", metric_type=metric, params={"M": 8, "efConstruction": 50})
    client.create_collection(name, schema=schema, index_params=index, consistency_level="Strong", num_shards=2)
    data = [{"id": i, "v": random_vector(), "parts": [{"price": rnd.randrange(100), "emb": random_vector()} for _ in range(i % 6)]}
            for i in range(400)]
    client.insert(name, data[:250])
    client.flush(name)
    client.insert(name, data[250:])
    cos = lambda a, b: sum(x * y for x, y in zip(a, b)) / math.sqrt(l2(a, [0] * 4) * l2(b, [0] * 4))
    score = {"L2": l2, "IP": lambda a, b: sum(x * y for x, y in zip(a, b)), "COSINE": cos}[metric]
    best = lambda scores: sorted(scores, reverse=metric != "L2")
    search = lambda **kwargs: client.search(name, **{"anns_field": "parts[emb]", "limit": 30, "output_fields": ["parts"], **kwargs})
    for state in ("mixed", "sealed"):
        if state == "sealed":
            client.flush(name)
            client.release_collection(name)
            client.load_collection(name)
        queries = [random_vector(), random_vector()]
        for expr, keep in (("", lambda r, p: True),
                           ("id > 9 and element_filter(parts, $[price] < 50)", lambda r, p: r["id"] > 9 and p["price"] < 50),
                           ("match_all(parts, $[price] > 20)", lambda r, p: all(q["price"] > 20 for q in r["parts"]))):
            for query, hits in zip(queries, search(data=queries, filter=expr)):
                expected = best(score(query, p["emb"]) for r in data for p in r["parts"] if keep(r, p))[:30]
                assert [h["distance"] for h in hits] == pytest.approx(expected, rel=1e-4)
                assert len({(h["id"], h["offset"]) for h in hits}) == 30
                for hit in hits:
                    element = data[hit["id"]]["parts"][hit["offset"]]
                    assert keep(data[hit["id"]], element) and hit["entity"]["parts"][hit["offset"]] == element
                    assert score(query, element["emb"]) == pytest.approx(hit["distance"], rel=1e-4)
        hits = search(data=queries[:1], group_by_field="id")[0]
        expected = best(best(score(queries[0], p["emb"]) for p in r["parts"])[0] for r in data if r["parts"])[:30]
        assert [h["distance"] for h in hits] == pytest.approx(expected, rel=1e-4)
        bound = expected[9]
        near = search(data=queries[:1], limit=400, search_params={"params": {"radius": bound}})[0]
        scores = [score(queries[0], p["emb"]) for r in data for p in r["parts"]]
        inside = [s for s in scores if (s < bound if metric == "L2" else s > bound)]
        assert abs(len(near) - len(inside)) <= scores.count(bound) + 1
    body = {"collectionName": name, "data": queries[:1], "annsField": "parts[emb]", "limit": 20}
    assert [int(h["id"]) for h in call(URI, "entities/search", body)] == [h["id"] for h in search(data=queries[:1], limit=20)[0]]
    both = [AnnSearchRequest([queries[0]], "parts[emb]", {"metric_type": metric}, 20) for _ in range(2)]
    fused = client.hybrid_search(name, both, RRFRanker(), limit=20)[0]
    assert [(h["id"], h["offset"]) for h in fused] == [(h["id"], h["offset"]) for h in search(data=queries[:1], limit=20)[0]]
    both[1] = AnnSearchRequest([queries[0]], "v", {"metric_type": metric}, 20)
    rows_found = client.hybrid_search(name, both, RRFRanker(), limit=20)[0]
    assert len({h["id"] for h in rows_found}) == 20 and "offset" not in rows_found[0]
    for kwargs, text in (({"group_by_field": "v"}, "unsupported data type"),
                         ({"anns_field": "v", "filter": "element_filter(parts, $[price] < 5)"},
                          "only supported for element-level search"),
                         ({"search_params": {"metric_type": "MAX_SIM_L2"}}, "metric type not match")):
        with pytest.raises(MilvusException, match=text):
            search(data=queries, **kwargs)


@pytest.mark.parametrize("kind,metric", [("Float16Vector", "L2"), ("BFloat16Vector", "IP"), ("Int8Vector", "COSINE"),
                                         ("BinaryVector", "HAMMING")])
def test_vector_types_in_structs(client, name, kind, metric):
    def rest(route, **body):
        return call(URI, route, {"collectionName": name, **body})
    rnd = random.Random(3)
    random_vector = lambda: [rnd.randrange(1, 100) for _ in range(4)]  # Exact in every type.
    member = lambda n: {"fieldName": n, "dataType": "ArrayOfVector", "elementDataType": kind,
                        "elementTypeParams": {"dim": 32 if kind == "BinaryVector" else 4}}
    index = lambda n, m: {"fieldName": f"s[{n}]", "metricType": m, "indexType": "AUTOINDEX"}
    rest("collections/create", schema={
        "fields": [{"fieldName": "id", "dataType": "Int64", "isPrimary": True}],
        "structFields": [{"fieldName": "s", "typeParams": {"max_capacity": 4}, "fields": [member("a"), member("b")]}]},
        indexParams=[index("a", metric), index("b", "MAX_SIM_" + metric)], params={"consistencyLevel": "Strong"})
    data = [{"id": i, "s": [{"a": v, "b": v} for v in (random_vector() for _ in range(1 + i % 4))]} for i in range(200)]
    encode = {"Float16Vector": lambda v: np.array(v, np.float16), "BFloat16Vector": lambda v: np.array(v, np.float32).view(np.uint16)[1::2],
            "Int8Vector": lambda v: np.array(v, np.int8), "BinaryVector": lambda v: np.array(v, np.uint8)}[kind]
    rest("entities/insert", data=data[:120])
    client.flush(name)
    client.insert(name, [{"id": r["id"], "s": [{m: encode(e[m]).tobytes() for m in e} for e in r["s"]]} for r in data[120:]])
    dot = lambda a, b: sum(x * y for x, y in zip(a, b))
    score = {"L2": l2, "IP": dot, "COSINE": lambda a, b: dot(a, b) / math.sqrt(dot(a, a) * dot(b, b)),
             "HAMMING": lambda a, b: sum((x ^ y).bit_count() for x, y in zip(a, b))}[metric]
    descending = metric in ("IP", "COSINE")
    for state in ("mixed", "sealed"):
        if state == "sealed":
            client.flush(name)
            client.release_collection(name)
            client.load_collection(name)
        query = [random_vector(), random_vector()]
        hits = rest("entities/search", data=query[:1], annsField="s[a]", limit=20)
        expected = sorted((score(query[0], e["a"]) for r in data for e in r["s"]), reverse=descending)
        assert [h["distance"] for h in hits] == pytest.approx(expected[:20], rel=1e-4)
        hits = rest("entities/search", data=[query], annsField="s[b]", limit=20, outputFields=["s"])
        expected = {r["id"]: sum((max if descending else min)(score(q, e["b"]) for e in r["s"]) for q in query) for r in data}
        assert [h["distance"] for h in hits] == pytest.approx(sorted(expected.values(), reverse=descending)[:20], rel=1e-4)
        assert [expected[int(h["id"])] for h in hits] == pytest.approx([h["distance"] for h in hits], rel=1e-4)
        # 16-bit vector fields also accept float32 queries.
        query_list = EmbeddingList([np.array(q, np.float32) if kind == "BFloat16Vector" else encode(q) for q in query])
        assert [h["id"] for h in client.search(name, [query_list], anns_field="s[b]", limit=20)[0]] == [int(h["id"]) for h in hits]
    stored = client.query(name, filter="id == 7", output_fields=["s"])[0]["s"]
    assert len(stored) == 4
    if kind == "Int8Vector":
        assert [np.array(e["a"]).view(np.int8).tolist() for e in stored] == [e["a"] for e in data[7]["s"]]


@pytest.mark.parametrize("kind", ["HNSW", "IVF_FLAT", "AUTOINDEX"])
def test_embedding_list_index(client, name, kind):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    part = client.create_struct_field_schema()
    part.add_field("a", DataType.FLOAT_VECTOR, dim=16)
    part.add_field("b", DataType.FLOAT_VECTOR, dim=16)
    schema.add_field("s", DataType.ARRAY, element_type=DataType.STRUCT, struct_schema=part, max_capacity=10)
    index = client.prepare_index_params()
    params = {"HNSW": {"M": 8, "efConstruction": 60}, "IVF_FLAT": {"nlist": 16}, "AUTOINDEX": {}}[kind]
    index.add_index("s[a]", index_name="a", index_type=kind, metric_type="COSINE", params=params)
    index.add_index("s[b]", index_name="b", index_type=kind, metric_type="MAX_SIM_COSINE", params=params)
    client.create_collection(name, schema=schema, consistency_level="Strong")
    rnd = np.random.default_rng(4)
    unit = lambda v: v / np.linalg.norm(v, axis=-1, keepdims=True)
    topics = rnd.normal(size=(40, 16))
    lists = lambda n, size: unit(topics[rnd.integers(0, 40, n)][:, None] + 0.6 * rnd.normal(size=(n, size, 16))).astype(np.float32)
    rows = lists(2000, 8)
    client.insert(name, [{"id": i, "s": [{"a": v, "b": v} for v in row]} for i, row in enumerate(rows)])
    client.flush(name)
    client.create_index(name, index)
    for field in ("a", "b"):
        assert client.describe_index(name, field)["indexed_rows"] == 2000
    client.load_collection(name)
    queries = lists(20, 4)
    common = 0
    for query, hits, singles in zip(queries, client.search(name, [EmbeddingList(q) for q in queries], anns_field="s[b]", limit=10),
                                    client.search(name, [q[0] for q in queries], anns_field="s[a]", limit=10)):
        scores = (rows @ query.T).max(axis=1).sum(axis=1)
        assert [h["distance"] for h in hits] == pytest.approx([scores[h["id"]] for h in hits], abs=1e-4)
        common += len({h["id"] for h in hits} & set(np.argsort(-scores)[:10]))
        near = rows @ query[0]
        assert [h["distance"] for h in singles] == pytest.approx([near[h["id"]][h["offset"]] for h in singles], abs=1e-4)
        common += sum(h["distance"] >= np.sort(near, axis=None)[-10] - 1e-5 for h in singles)
    assert common >= 0.95 * 400


def test_filters_on_structs(client, name):
    def rest(route, **body):
        return call(URI, route, {"collectionName": name, **body})
    fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
              {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]
    members = [{"fieldName": "color", "dataType": "Array", "elementDataType": "VarChar", "elementTypeParams": {"max_length": 9}},
               {"fieldName": "price", "dataType": "Array", "elementDataType": "Int32"},
               {"fieldName": "emb", "dataType": "ArrayOfVector", "elementDataType": "FloatVector", "elementTypeParams": {"dim": 2}}]
    rest("collections/create", schema={"fields": fields, "structFields": [
        {"fieldName": "parts", "typeParams": {"max_capacity": 4}, "fields": members}]},
        indexParams=[{"fieldName": "v", "metricType": "L2", "indexType": "FLAT"},
                     {"fieldName": "parts[emb]", "metricType": "MAX_SIM_L2", "indexType": "HNSW",
                      "params": {"M": 8, "efConstruction": 50}}])
    description = rest("collections/describe")
    assert [f["name"] for f in description["fields"]] == ["id", "v"]
    assert [f["name"] for f in description["structFields"][0]["fields"]] == ["color", "price", "emb"]
    data = [{"id": i, "v": [i, 0], "parts": [
        {"color": ("red", "blue")[(i + j) % 2], "price": i * j, "emb": [i, j]} for j in range(i % 5)]} for i in range(60)]
    rest("entities/insert", data=data)
    count = lambda row, test: sum(1 for part in row["parts"] if test(part))
    is_match = lambda part: part["color"] == "red" and part["price"] > 40
    for expr, expected in (
            ('match_any(parts, $[color] == "red" && $[price] > 40)', lambda r: count(r, is_match) > 0),
            ('element_filter(parts, $[color] == "red" && $[price] > 40)', lambda r: count(r, is_match) > 0),
            ("match_all(parts, $[price] <= 20)", lambda r: all(p["price"] <= 20 for p in r["parts"])),
            ("id > 9 and match_exact(parts, $[price] > 30, threshold=2)",
             lambda r: r["id"] > 9 and count(r, lambda p: p["price"] > 30) == 2),
            ('parts[1][color] == "red"', lambda r: len(r["parts"]) > 1 and r["parts"][1]["color"] == "red"),
            ("array_contains(parts[price], 12)", lambda r: any(p["price"] == 12 for p in r["parts"])),
            ("array_length(parts) == 3", lambda r: len(r["parts"]) == 3)):
        ids = [r["id"] for r in data if expected(r)]
        found = client.query(name, filter=expr, limit=100, consistency_level="Strong")
        if "offset" in found[0]:  # pymilvus 3.0 returns one result per element of an element_filter.
            assert [(r["id"], r["offset"]) for r in found] == [(r["id"], j) for r in data for j, p in enumerate(r["parts"]) if is_match(p)]
        else:
            assert ids and [r["id"] for r in found] == ids
        hits = client.search(name, data=[[0, 0]], anns_field="v", filter=expr, limit=100) if "element_filter" not in expr else None
        assert hits is None or [h["id"] for h in hits[0]] == ids
    least = client.query(name, filter="match_any(parts, $[price] >= {least})", filter_params={"least": 150})
    assert [r["id"] for r in least] == [r["id"] for r in data if count(r, lambda p: p["price"] >= 150)]
    with pytest.raises(MilvusException, match="can only be the last expression"):
        client.query(name, filter="element_filter(parts, $[price] > 1) and id > 1")


def test_scalar_indexes_preserve_results(client, name):
    create_collection(client, name, "FLAT")
    client.insert(name, rows(2000))
    client.flush(name)
    filters = ['text == "t3"', 'text like "t%" and real < 20', 'text like "%9"', "id in [5, 1999, 4000]", "not (flag == true)",
               'doc["a"] < 40', 'doc["b"]["c"] == "2"', 'json_contains(doc["none"], 1)', "extra == 44", "small != 7"]

    def results():
        return [[row["id"] for row in client.query(name, filter=f)] for f in filters]
    before = results()
    assert len(before[0]) == 200 and before[5] == list(range(40)) and before[8] == [22]

    indexes = client.prepare_index_params()
    indexes.add_index("text", index_type="NGRAM", params={"min_gram": 1, "max_gram": 3})
    indexes.add_index("real", index_type="STL_SORT")
    indexes.add_index("flag", index_type="BITMAP")
    indexes.add_index("small", index_type="INVERTED")
    indexes.add_index("doc", index_name="a", index_type="INVERTED", params={"json_path": 'doc["a"]', "json_cast_type": "double"})
    indexes.add_index("doc", index_name="all", index_type="INVERTED", params={"json_path": "doc", "json_cast_type": "json"})
    indexes.add_index("extra", index_type="INVERTED", params={"json_path": "extra", "json_cast_type": "double"})
    client.create_index(name, indexes)
    for index in ("text", "real", "flag", "small", "a", "all", "$meta/extra"):
        info = client.describe_index(name, index)
        assert info["state"] == "Finished" and info["indexed_rows"] == info["total_rows"] == 2000
    assert results() == before
    for index in ("text", "real", "a"):
        client.drop_index(name, index)
    assert results() == before

    with pytest.raises(MilvusException) as error:
        invalid = client.prepare_index_params()
        invalid.add_index("text", index_type="NGRAM")
        client.create_index(name, invalid)
    assert "Ngram index must specify both min_gram and max_gram" in error.value.message


def test_async_client(client, name):
    async def run():
        async_client = AsyncMilvusClient(URI)
        try:
            await async_client.create_collection(name, dimension=4, consistency_level="Strong")
            data = [{"id": i, "vector": [math.cos(i), math.sin(i), i / 100, 1.0]} for i in range(100)]
            batches = [async_client.insert(name, data[i : i + 20]) for i in range(0, 100, 20)]
            assert sum(batch["insert_count"] for batch in await asyncio.gather(*batches)) == 100
            found = await asyncio.gather(
                *(async_client.search(name, [row["vector"]], limit=1) for row in data)
            )
            assert [hits[0][0]["id"] for hits in found] == [row["id"] for row in data]
            await async_client.delete(name, ids=[7])
            assert len(await async_client.query(name, "id < 10", output_fields=["id"])) == 9
        finally:
            await async_client.close()

    asyncio.run(run())


def test_recall_target_is_a_property_and_a_search_parameter(client, name):
    key, vectors = "elanus.search.recall", np.eye(32).tolist()
    client.create_collection(name, dimension=32, consistency_level="Strong")
    client.insert(name, [{"id": i, "vector": vector} for i, vector in enumerate(vectors)])
    client.alter_collection_properties(name, {key: 0.9})
    assert client.describe_collection(name)["properties"][key] == "0.9"
    for params in {}, {key: 0.99}, {key: 0.99, "ef": 10}, {key: 0}:
        assert client.search(name, [vectors[7]], limit=1, search_params={"params": params})[0][0]["id"] == 7
    with pytest.raises(MilvusException, match="0.5 to 1"):
        client.alter_collection_properties(name, {key: 95})
    with pytest.raises(MilvusException, match="0.5 to 1"):
        client.search(name, [vectors[7]], limit=1, search_params={"params": {key: 95}})


def test_grants_default_to_client_database(client, name):
    client.create_database(name)
    client.create_role(name)
    inside = MilvusClient(URI, db_name=name)
    inside.grant_privilege(name, "Collection", "Search", "*")
    assert [grant["db_name"] for grant in client.describe_role(name, db_name=name)["privileges"]] == [name]
    inside.revoke_privilege(name, "Collection", "Search", "*")
    client.drop_role(name)
    client.drop_database(name)
