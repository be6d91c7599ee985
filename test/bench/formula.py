#!/usr/bin/env python3
"""Measures the server's CPU time for a formula over 200 candidates, and for a search for 200 hits with the same fields.

    python test/bench/formula.py [--rows 50000]

The rows are generated: clustered vectors, and texts whose words follow Zipf's law. Needs Linux and pymilvus 3.
"""
import statistics
import tempfile
from pathlib import Path

import grpc
import numpy as np
from pymilvus import DataType, Function, FunctionChain, FunctionChainStage, FunctionType, MilvusClient
from pymilvus.client.prepare import Prepare
from pymilvus.function_chain import col, fn
from pymilvus.grpc_gen.milvus_pb2 import SearchResults

from harness.cli import new_parser
from harness.server import standalone
from harness.usage import cpu_seconds

NAME, DIM, CANDIDATES, BATCH_ROWS, QUERIES = "products", 128, 200, 5000, 100
RNG = np.random.default_rng(1)
CENTERS = RNG.normal(size=(100, DIM))
FORMULA = (FunctionChain(FunctionChainStage.L2_RERANK)
           .map("recency", fn.decay(col("age"), function="exp", origin=0, scale=180))
           .map("$score", fn.num_combine(col("$score"), col("popularity"), col("recency"), mode="multiply"))
           .sort("$score"))


def vector() -> list[float]:
    return (CENTERS[RNG.integers(len(CENTERS))] + RNG.normal(scale=0.5, size=DIM)).tolist()


def text(words: int) -> str:
    return " ".join(f"w{rank}" for rank in RNG.zipf(1.3, words))


def load(client: MilvusClient, rows: int) -> None:
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("dense", DataType.FLOAT_VECTOR, dim=DIM)
    schema.add_field("text", DataType.VARCHAR, max_length=1000, enable_analyzer=True)
    schema.add_field("sparse", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_field("age", DataType.INT64)
    schema.add_field("popularity", DataType.DOUBLE)
    schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["sparse"]))
    indexes = client.prepare_index_params()
    indexes.add_index("dense", index_type="AUTOINDEX", metric_type="COSINE")
    indexes.add_index("sparse", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25")
    client.create_collection(NAME, schema=schema, index_params=indexes)
    for first in range(0, rows, BATCH_ROWS):
        client.insert(NAME, [{"id": key, "dense": vector(), "text": text(20), "age": int(RNG.integers(1000)), "popularity": RNG.random()}
                             for key in range(first, first + BATCH_ROWS)])
    client.flush(NAME)


def requests(field: str, queries: list) -> dict[str, list[bytes]]:
    """Returns serialized requests, so that the client takes little of the processor."""
    variants = {"200 hits": (CANDIDATES, {}, None), "formula, 200 hits": (CANDIDATES, {}, FORMULA),
                "formula, 10 hits": (10, {"elanus.candidates": CANDIDATES}, FORMULA)}
    return {name: [Prepare.search_requests_with_expr(NAME, field, params, limit, data=[query], output_fields=["age", "popularity"],
                                                     function_chains=chain).SerializeToString() for query in queries]
            for name, (limit, params, chain) in variants.items()}


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("--rows", type=int, default=50_000, help=f"a multiple of {BATCH_ROWS}")
    parser.add_argument("--rounds", type=int, default=10, help="of which the first half warms the server up")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        load(MilvusClient(server.uri), args.rows)
        server.await_idle()
        search = grpc.insecure_channel(f"127.0.0.1:{server.port}").unary_unary("/milvus.proto.milvus.MilvusService/Search")
        queries = {"dense": [vector() for _ in range(QUERIES)], "sparse": [text(3) + " w9" for _ in range(QUERIES)]}
        cases = {(field, name): batch for field in queries for name, batch in requests(field, queries[field]).items()}
        times_ms = {case: [] for case in cases}
        for _ in range(args.rounds):
            for case, batch in cases.items():
                before = cpu_seconds(server.pid)
                responses = [search(request) for request in 5 * batch]
                times_ms[case].append(1000 * (cpu_seconds(server.pid) - before) / len(responses))
                assert all(SearchResults.FromString(response).results.topks[0] >= 10 for response in responses)
    medians = {case: statistics.median(times[args.rounds // 2:]) for case, times in times_ms.items()}
    for (field, name), median in medians.items():
        print(f"{field:8}{name:20}{median:6.2f} ms {median / medians[field, '200 hits']:5.2f} ×")


if __name__ == "__main__":
    main()
