"""Compares reranked, sorted and highlighted searches with a model, over three shards with flushed, unflushed and deleted rows."""
import random

import pytest
from pymilvus import AnnSearchRequest, DataType, Function, FunctionType, LexicalHighlighter, MilvusClient, MilvusException, RRFRanker

from harness import LONG
from harness.server import standalone

NAME = "products"
QUERY = [1.0, 0.0]


def product(key):
    rng = random.Random(key)
    return {"id": key, "dense": [rng.random(), rng.random()], "price": rng.randrange(10_000), "shop": rng.randrange(40),
            "rating": None if key % 5 == 0 else rng.randrange(1, 40) / 8, "info": {"sales": rng.randrange(100)} if key % 7 else {},
            "text": " ".join([rng.choice(["red kite", "blue kite", "blue lamp"]), *["etc"] * rng.randrange(20)])}


ROWS = {key: product(key) for key in range(300) if key % 11}
NEAREST = sorted(ROWS, key=lambda key: -ROWS[key]["dense"][0])


@pytest.fixture(scope="module", params=["standalone", "cluster"] if LONG else ["standalone"])
def server(tmp_path_factory, request):
    with standalone(tmp_path_factory.mktemp("server"), "elanus.model.allowedEndpoints=http://127.0.0.1:*", mode=request.param) as running:
        yield running


@pytest.fixture(scope="module")
def client(server):
    client = MilvusClient(server.uri)
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("dense", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("price", DataType.INT64)
    schema.add_field("shop", DataType.INT32)
    schema.add_field("rating", DataType.DOUBLE, nullable=True)
    schema.add_field("info", DataType.JSON)
    schema.add_field("text", DataType.VARCHAR, max_length=200, enable_analyzer=True)
    schema.add_field("sparse", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["sparse"]))
    indexes = client.prepare_index_params()
    indexes.add_index("dense", index_type="FLAT", metric_type="IP")
    indexes.add_index("sparse", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25")
    client.create_collection(NAME, schema=schema, index_params=indexes, num_shards=3, consistency_level="Strong")
    client.insert(NAME, [product(key) for key in range(200)])
    client.flush(NAME)
    client.insert(NAME, [product(key) for key in range(200, 300)])
    client.delete(NAME, filter="id % 11 == 0")
    yield client
    client.close()


def ids(result):
    return [hit["id"] for hit in result[0]]


def both(text="kite", limit=50, **param):
    return [AnnSearchRequest([text], "sparse", param, limit=limit), AnnSearchRequest([QUERY], "dense", param, limit=limit)]


def by_price(keys):
    return sorted(keys, key=lambda key: ROWS[key]["price"])


def test_hybrid_search_is_sorted(server, client):
    expected = by_price(ids(client.hybrid_search(NAME, both(), RRFRanker(), limit=10)))
    assert ids(client.hybrid_search(NAME, both(), RRFRanker(), limit=10, order_by_fields=[{"field": "price"}])) == expected

    searches = [{"data": ["kite"], "annsField": "sparse", "limit": 50}, {"data": [QUERY], "annsField": "dense", "limit": 50}]
    hits = server.rest("entities/hybrid_search", collectionName=NAME, search=searches, rerank={"strategy": "rrf"}, limit=10,
                       orderByFields=["price"])
    assert [int(hit["id"]) for hit in hits] == expected


def test_hybrid_search_marks_the_terms_of_all_text_searches(client):
    searches = [*both("lamp", limit=20), AnnSearchRequest(["red"], "sparse", {}, limit=5)]
    highlighter = LexicalHighlighter(pre_tags=["["], post_tags=["]"], highlight_search_text=True, fragment_size=200, fragment_offset=200)
    hits = client.hybrid_search(NAME, searches, RRFRanker(), limit=45, highlighter=highlighter)[0]
    assert len(hits) > 30
    for hit in hits:
        text = ROWS[hit["id"]]["text"]
        marked = text.replace("lamp", "[lamp]").replace("red", "[red]")
        assert hit["highlight"]["text"]["fragments"] == ([] if marked == text else [marked])
    with pytest.raises(MilvusException, match="BM25"):
        client.hybrid_search(NAME, both()[1:], RRFRanker(), highlighter=highlighter)
