"""Compares reranked, sorted and highlighted searches with a model, over three shards with flushed, unflushed and deleted rows."""
import http.server
import json
import random
import threading

import pytest
from pymilvus import (
    AnnSearchRequest,
    DataType,
    Function,
    FunctionChain,
    FunctionChainStage,
    FunctionType,
    LexicalHighlighter,
    MilvusClient,
    MilvusException,
    RRFRanker,
)
from pymilvus.function_chain import col, fn

from harness import CallFailed
from harness.server import Server, standalone

NAME = "products"
QUERY = [1.0, 0.0]


def product(key):
    rng = random.Random(key)
    return {"id": key, "dense": [rng.random(), rng.random()], "price": rng.randrange(10_000), "shop": rng.randrange(40),
            "rating": None if key % 5 == 0 else rng.randrange(1, 40) / 8, "info": {"sales": rng.randrange(100)} if key % 7 else {},
            "text": " ".join([rng.choice(["red kite", "blue kite", "blue lamp"]), *["etc"] * rng.randrange(20)])}


ROWS = {key: product(key) for key in range(300) if key % 11}
NEAREST = sorted(ROWS, key=lambda key: -ROWS[key]["dense"][0])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("server"), "elanus.model.allowedEndpoints=http://127.0.0.1:*") as running:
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


def test_typos_and_prefixes_are_found_and_marked(client):
    highlighter = LexicalHighlighter(pre_tags=["["], post_tags=["]"], highlight_search_text=True, fragment_size=200, fragment_offset=200)
    params = {"elanus.fuzziness": "auto", "elanus.prefix": True}
    expected = {key: [row["text"].replace("lamp", "[lamp]").replace("red", "[red]")]
                for key, row in ROWS.items() if not row["text"].startswith("blue kite")}
    request = AnnSearchRequest(["lapm r"], "sparse", {"params": dict(params)}, limit=300)
    for hits in (client.search(NAME, ["lapm r"], anns_field="sparse", search_params=params, limit=300, highlighter=highlighter),
                 client.hybrid_search(NAME, [request], RRFRanker(), limit=300, highlighter=highlighter)):
        assert {hit["id"]: hit["highlight"]["text"]["fragments"] for hit in hits[0]} == expected


def test_highlight_query_takes_the_tolerance_of_text_match(client: MilvusClient) -> None:
    def fragments(**tolerance: object) -> set[str]:
        query = {"type": "TextMatch", "field": "text", "text": "bleu la", **tolerance}
        highlighter = LexicalHighlighter(highlight_query=[query], pre_tags=["["], post_tags=["]"], fragment_offset=200)
        hits = client.search(NAME, [QUERY], 'text == "blue lamp"', anns_field="dense", highlighter=highlighter)[0]
        return {fragment for hit in hits for fragment in hit["highlight"]["text"]["fragments"]}

    assert fragments(fuzziness=1) == {"[blue] lamp"}
    assert fragments(fuzziness="auto", prefix=True) == {"[blue] [lamp]"}
    assert fragments() == set()
    with pytest.raises(MilvusException, match="0, 1, 2 or auto"):
        fragments(fuzziness=3)


@pytest.mark.parametrize("condition", ["", "price < 9000"])
def test_typos_keep_their_scores_on_the_pages_of_a_legacy_iterator(client: MilvusClient, condition: str) -> None:
    """It continues below the last score, and excludes the returned rows with that score by their keys."""
    def scores(*conditions: str) -> dict[int, float]:
        hits = client.search(NAME, ["kitc"], " and ".join(filter(None, conditions)), anns_field="sparse", limit=300, iterator="True",
                             search_params={"elanus.fuzziness": 2})[0]
        return {hit["id"]: hit["distance"] for hit in hits}

    first = scores(condition)
    returned = [key for key in first if "kite" in ROWS[key]["text"]]
    rest = {key: score for key, score in first.items() if key not in returned}
    assert rest and scores(condition, f"id not in {returned}") == rest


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


def chain():
    return FunctionChain(FunctionChainStage.L2_RERANK)


def add_formula(start):
    """Score × rating × decay of the price + sales, of which the rating and the sales can be null."""
    scaled = fn.num_combine(col("$score"), col("rating"), col("cheap"), mode="multiply")
    total = fn.num_combine(col("scaled"), col('info["sales"]'), mode="weighted", weights=[1, 0.001])
    scaled.params["null_policy"], total.params["null_policy"] = "skip", "as_zero"
    start.map("cheap", fn.decay(col("price"), function="exp", origin=0, scale=3000)).map("scaled", scaled).map("$score", total)
    start.ops[-1].params["$input_data_types"] = [DataType.NONE, DataType.INT64]
    return start.sort("$score")


def formula(key, score):
    row = ROWS[key]
    return score * (row["rating"] or 1) * 0.5 ** (row["price"] / 3000) + 0.001 * row["info"].get("sales", 0)


def by_formula(keys):
    return sorted(keys, key=lambda key: -formula(key, ROWS[key]["dense"][0]))


def by_decay(keys):
    def score(row):
        return 0 if row["rating"] is None else row["dense"][0] * 0.5 ** (5 - row["rating"])
    return sorted(keys, key=lambda key: (-score(ROWS[key]), key))


def reranker(name, *inputs, **params):
    return Function(name, FunctionType.RERANK, list(inputs), params={"reranker": name, **params})


DECAY = reranker("decay", "rating", function="exp", origin=5, scale=1)
BOOST = reranker("boost", filter="price < 2000", weight=3)
ORDER = [{"field": "price"}]


def pages(search, *arguments, count, size=10, **options):
    return [ids(search(NAME, *arguments, limit=size, offset=size * page, **options)) for page in range(count)]


def joined(lists):
    return [item for each in lists for item in each]


@pytest.mark.parametrize(("options", "model"), [
    ({"function_chains": add_formula(chain())}, by_formula), ({"ranker": DECAY}, by_decay), ({"order_by_fields": ORDER}, by_price)])
def test_pages_fit_together(client, options, model):
    expected = [model(NEAREST[start:start + 10]) for start in range(0, 50, 10)]
    assert pages(client.search, [QUERY], count=5, anns_field="dense", **options) == expected

    found = pages(client.search, [QUERY], count=6, anns_field="dense", search_params={"elanus.candidates": 45}, **options)
    assert joined(found) == model(NEAREST[:45])


@pytest.mark.parametrize(("field", "query"), [("dense", QUERY), ("sparse", "kite")])
def test_boosted_pages_have_every_row_once(client, field, query):
    everything = ids(client.search(NAME, [query], anns_field=field, limit=300, ranker=BOOST))
    assert sorted(joined(pages(client.search, [query], count=40, size=7, anns_field=field, ranker=BOOST))) == sorted(everything)

    fixed = {"elanus.candidates": 300}
    assert joined(pages(client.search, [query], count=3, anns_field=field, ranker=BOOST, search_params=fixed)) == everything[:30]


def test_pages_of_reranked_groups_fit_together(client):
    options = {"anns_field": "dense", "group_by_field": "shop", "group_size": 2}
    plain = pages(client.search, [QUERY], count=3, size=5, **options)
    reranked = pages(client.search, [QUERY], count=3, size=5, ranker=DECAY, **options)
    assert list(map(sorted, reranked)) == list(map(sorted, plain))

    whole = ids(client.search(NAME, [QUERY], limit=15, ranker=DECAY, **options))
    assert joined(pages(client.search, [QUERY], count=4, size=5, ranker=DECAY, search_params={"elanus.candidates": 15}, **options)) == whole


def test_hybrid_pages_fit_together(client):
    hits = client.hybrid_search(NAME, both(), RRFRanker(), limit=100)[0]
    fused = {hit["id"]: hit["distance"] for hit in hits}
    ranked = list(fused)
    expected = sorted(fused, key=lambda key: -formula(key, fused[key]))
    assert joined(pages(client.hybrid_search, both(), count=10, ranker=None, function_chains=add_formula(chain().merge("rrf")))) == expected

    found = pages(client.hybrid_search, both(), RRFRanker(), count=3, order_by_fields=ORDER)
    assert found == [by_price(ranked[start:start + 10]) for start in range(0, 30, 10)]

    shallow = both(limit=10, **{"elanus.candidates": 50})
    assert joined(pages(client.hybrid_search, shallow, RRFRanker(), count=6, order_by_fields=ORDER)) == by_price(ranked[:50])


def test_hybrid_decay_normalizes_different_metrics(client):
    def found(**params):
        flat = reranker("decay", "price", function="exp", origin=0, scale=1, offset=10_000, **params)
        return ids(client.hybrid_search(NAME, both("red"), flat, limit=20))

    assert found() == found(norm_score=True) != found(norm_score=False)


def test_model_scores_only_the_hits_that_reach_it(client):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["texts"]
            sent.extend(texts)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps([{"index": i, "score": len(text)} for i, text in enumerate(texts)]).encode())

    sent = []
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as service:
        threading.Thread(target=service.serve_forever, args=[0.01], daemon=True).start()
        params = {"queries": ["kite"], "provider": "tei", "endpoint": f"http://127.0.0.1:{service.server_port}"}
        cheapest = chain().sort("price", desc=False).limit(5).map("$score", fn.rerank_model(col("text"), **params)).sort("$score")
        chained = ids(client.search(NAME, [QUERY], anns_field="dense", limit=50, function_chains=cheapest))
        second = ids(client.search(NAME, [QUERY], anns_field="dense", limit=10, offset=10, ranker=reranker("model", "text", **params)))
        service.shutdown()

    def by_length(keys):
        return sorted(keys, key=lambda key: (-len(ROWS[key]["text"]), key))

    assert (chained, second, len(sent)) == (by_length(by_price(NEAREST[:50])[:5]), by_length(NEAREST[10:20]), 15)


def test_chain_over_rest(server, client):
    ops = [{"op": "map", "outputs": ["$score"], "expr": {"name": "num_combine", "args": [{"column": "price"}, {"column": "shop"}]}},
           {"op": "sort", "inputs": ["$score"]}]
    stage = "FunctionChainStageL2Rerank"
    search = {"data": [QUERY], "annsField": "dense", "searchParams": {"elanus.candidates": 30}}
    expected = sorted((ROWS[key]["price"] * ROWS[key]["shop"], key) for key in NEAREST[:30])[5:10]
    page = {"collectionName": NAME, "limit": 5, "offset": 5}
    merged = [{"stage": stage, "ops": [{"op": "merge", "params": {"strategy": "max"}}, *ops]}]
    for hits in (server.rest("entities/search", **page, **search, functionChains=[{"stage": stage, "ops": ops}]),
                 server.rest("entities/hybrid_search", **page, search=[search], functionChains=merged)):
        assert [(hit["distance"], int(hit["id"])) for hit in hits] == expected


@pytest.mark.parametrize("op", [
    {"op": "sort", "inputs": ["price"], "desc": True},
    {"op": "map", "outputs": ["x"], "expr": {"name": "num_combine", "args": [{"column": "price"}, {"column": "shop"}], "mode": "sum"}},
])
def test_rest_rejects_a_parameter_of_a_chain_outside_params(server: Server, op: dict) -> None:
    with pytest.raises(CallFailed, match="belongs in params"):
        server.rest("entities/search", collectionName=NAME, data=[QUERY], annsField="dense",
                    functionChains=[{"stage": "FunctionChainStageL2Rerank", "ops": [op]}])


def test_candidates_have_one_value_or_null(server: Server, client: MilvusClient) -> None:
    def count(outer: int | None, inner: int | None) -> int:
        params = {"elanus.candidates": outer, "params": {"elanus.candidates": inner}}
        return len(server.rest("entities/search", collectionName=NAME, data=[QUERY], annsField="dense", limit=5, searchParams=params))

    assert [count(2, 2), count(2, None), count(None, 3), count(None, None)] == [2, 2, 3, 5]
    with pytest.raises(CallFailed, match="differs inside and outside params"):
        count(2, 3)


@pytest.mark.parametrize(("options", "message"), [
    ({"function_chains": FunctionChain(FunctionChainStage.L0_RERANK).limit(1)}, "L0Rerank is not supported"),
    ({"function_chains": chain().map("x", fn.xgboost(col("price"), model_resource="m"))}, "xgboost is not supported"),
    ({"function_chains": chain().map("$score", fn.num_combine(col("$score"), col("rating")))}, "null_policy"),
    ({"function_chains": chain().limit(1), "order_by_fields": ORDER}, "cannot be used together"),
    ({"function_chains": chain().limit(1), "group_by_field": "shop", "search_params": {"elanus.candidates": 200}}, "operator group_by"),
    ({"search_params": {"elanus.candidates": 0}}, "should be in range"),
    ({"search_params": {"elanus.candidates": "many"}}, "should be an integer"),
])
def test_rejects(client, options, message):
    with pytest.raises(MilvusException, match=message):
        client.search(NAME, [QUERY], anns_field="dense", limit=100, **options)
