"""Tests embedding and rerank functions with a fake Text Embeddings Inference (TEI) service and a built-in ONNX model.

The server needs the setting elanus.model.allowedEndpoints=http://127.0.0.1:*.
"""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from pymilvus import AnnSearchRequest, DataType, Function, FunctionType, MilvusClient

from harness.process import wait_for
from harness.rest import post

TEXTS = ["aaa", "bbb", "aab", "abb"]


def embed(text):
    return [float(text.count("a")), float(text.count("b"))]


class FakeTeiHandler(BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/embed":
            response = [embed(text) for text in request["inputs"]]
        else:  # Rerank: score by occurrences of the query, and respond in reverse input order.
            scores = [text.count(request["query"]) / 8 for text in request["texts"]]
            response = [{"index": i, "score": scores[i]} for i in range(len(scores) - 1, -1, -1)]
        body = json.dumps(response).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def endpoint():
    server = ThreadingHTTPServer(("127.0.0.1", 0), FakeTeiHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()


def embedding_schema(params):
    schema = MilvusClient.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=100)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_function(Function("embed", FunctionType.TEXTEMBEDDING, ["text"], ["v"], params=params))
    return schema


def test_remote_embedding_and_reranking(endpoint):
    client = MilvusClient(os.environ["URI"])
    client.drop_collection("models")
    params = {"provider": "TEI", "endpoint": endpoint}
    schema = embedding_schema(params)
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection("models", schema=schema, index_params=index)
    client.insert("models", [{"id": i, "text": text} for i, text in enumerate(TEXTS)])

    found = client.search("models", data=["aaa", "bbb"], anns_field="v", limit=4, consistency_level="Strong")
    assert [[hit["id"] for hit in hits] for hits in found] == [[0, 2, 3, 1], [1, 3, 2, 0]]

    ranker = Function(
        "rank", FunctionType.RERANK, ["text"], [],
        params={**params, "reranker": "model", "queries": ["b", "a"]},
    )
    ranked = client.search(
        "models", data=["aaa", "bbb"], anns_field="v", limit=2, offset=1, ranker=ranker, consistency_level="Strong",
        search_params={"params": {"elanus.candidates": 3}},
    )
    # The three nearest rows are reranked, and the offset skips the best of them.
    assert [[(hit["id"], hit["distance"]) for hit in hits] for hits in ranked] == [
        [(2, 0.125), (0, 0)], [(3, 0.125), (1, 0)],
    ]

    requests = [AnnSearchRequest([text], "v", {}, limit=2) for text in ["aaa", "bbb"]]
    ranker = Function(
        "rank", FunctionType.RERANK, ["text"], [], params={**params, "reranker": "model", "queries": ["b"]}
    )
    fused = client.hybrid_search("models", requests, ranker, limit=3, consistency_level="Strong")
    assert [(hit["id"], hit["distance"]) for hit in fused[0]] == [(1, 0.375), (3, 0.25), (2, 0.125)]
    client.drop_collection("models")


def rest(route, **body):
    return post(os.environ["URI"], route, body)


@pytest.mark.skipif("IMPORT_FOLDER" not in os.environ, reason="needs IMPORT_FOLDER")
def test_imported_texts_are_embedded(endpoint):
    client = MilvusClient(os.environ["URI"])
    client.drop_collection("imported_texts")
    schema = embedding_schema({"provider": "TEI", "endpoint": endpoint})
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_collection("imported_texts", schema=schema, index_params=index)
    with open(os.path.join(os.environ["IMPORT_FOLDER"], "texts.jsonl"), "w") as out:
        out.writelines(json.dumps({"id": i, "text": "a" * (i % 50) + "b"}) + "\n" for i in range(2000))

    job = rest("jobs/import/create", collectionName="imported_texts", files=[["texts.jsonl"]])["data"]
    wait_for("the import", lambda: rest("jobs/import/describe", **job)["data"]["state"] in ("Completed", "Failed"), 120)
    state = rest("jobs/import/describe", **job)["data"]
    assert state["state"] == "Completed", state

    found = client.search("imported_texts", data=["aaaaab"], anns_field="v", limit=3, consistency_level="Strong")[0]
    assert [(hit["id"] % 50, hit["distance"]) for hit in found] == [(5, 0)] * 3
    client.drop_collection("imported_texts")


def test_inserting_function_output_requires_property(endpoint):
    client = MilvusClient(os.environ["URI"])
    client.drop_collection("own_vectors")
    schema = embedding_schema({"provider": "TEI", "endpoint": endpoint})
    schema.add_field("note", DataType.VARCHAR, max_length=100, nullable=True)
    client.create_collection("own_vectors", schema=schema)
    with_vectors = [{"id": 1, "text": "aaa", "v": [7.0, 8.0]}]  # Sent over REST, because pymilvus rejects it client-side.
    assert "allowInsertNonBM25FunctionOutputs" in rest("entities/insert", collectionName="own_vectors", data=with_vectors)["message"]

    client.alter_collection_properties(
        "own_vectors", {"collection.function.allowInsertNonBM25FunctionOutputs": "true"}
    )
    assert rest("entities/insert", collectionName="own_vectors", data=with_vectors)["code"] == 0
    client.insert("own_vectors", [{"id": 2, "text": "aab"}])

    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    client.create_index("own_vectors", index)
    client.load_collection("own_vectors")
    client.upsert("own_vectors", [{"id": 1, "note": "the text stays, and so do its vectors"}], partial_update=True)
    rows = client.query("own_vectors", "id > 0", output_fields=["v"], consistency_level="Strong")
    assert {row["id"]: list(row["v"]) for row in rows} == {1: [7, 8], 2: [2, 1]}
    client.drop_collection("own_vectors")


# The first six dimensions from ONNX Runtime in Python, mean-pooled over the attention mask and normalized.
SENTENCES = {
    "A cat sits on the mat.": [0.12654, -0.03285, -0.02906, 0.04441, -0.04345, 0.03210],
    "A kitten is resting on a rug.": [0.07536, 0.01511, 0.01209, 0.06079, -0.00402, 0.05636],
    "The stock market fell sharply on Monday.": [0.04525, -0.01358, 0.06936, 0.03799, -0.01781, 0.02103],
}


@pytest.mark.skipif("MODEL" not in os.environ, reason="MODEL must name all-MiniLM-L6-v2 in the model directory")
def test_builtin_model_matches_reference_embeddings():
    client = MilvusClient(os.environ["URI"])
    client.drop_collection("sentences")
    schema = MilvusClient.create_schema(auto_id=True)
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=1000)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=384)
    params = {"provider": "onnx", "model_name": os.environ["MODEL"]}
    schema.add_function(Function("embed", FunctionType.TEXTEMBEDDING, ["text"], ["v"], params=params))
    index = client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="COSINE")
    client.create_collection("sentences", schema=schema, index_params=index)
    client.insert("sentences", [{"text": text} for text in SENTENCES])

    found = client.search(
        "sentences", data=["a sleeping cat"], anns_field="v", limit=3, output_fields=["text", "v"],
        consistency_level="Strong",
    )[0]
    assert found[2]["entity"]["text"].startswith("The stock market")
    for hit in found:
        assert hit["entity"]["v"][:6] == pytest.approx(SENTENCES[hit["entity"]["text"]], abs=1e-3)
    client.drop_collection("sentences")
