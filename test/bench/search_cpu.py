"""Compares the server CPU time per warm search and per inserted row of two or more builds, in alternating rounds.

    python test/bench/search_cpu.py OLD/bin/elanus NEW/bin/elanus

Needs Linux, pymilvus and numpy. The collection is small (HNSW, 128 dimensions, top 10), so the cost of the
request path is not hidden by that of the index. The JIT compiler's threads are not counted.
"""
import contextlib
import statistics
import tempfile

import grpc
import numpy as np
from pymilvus import DataType, MilvusClient
from pymilvus.grpc_gen import common_pb2, milvus_pb2, milvus_pb2_grpc, schema_pb2

from harness.bench.server import disable_recall_target
from harness.cli import new_parser
from harness.process import free_port
from harness.server import Server
from harness.usage import thread_cpu_ns

DIM = 128
INSERT_ROWS = 10


class Build:
    def __init__(self, launcher, stack):
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        server = Server(f"{directory}/data", f"{directory}/server.log", launcher=launcher, ports=(free_port(), -1))
        self.server = stack.enter_context(server)
        self.stub = milvus_pb2_grpc.MilvusServiceStub(grpc.insecure_channel(f"127.0.0.1:{self.server.port}"))

    def load(self, vectors):
        client = MilvusClient(self.server.uri)
        schema = client.create_schema()
        schema.add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("v", DataType.FLOAT_VECTOR, dim=DIM)
        client.create_collection("c", schema=schema)
        client.create_collection("written", schema=schema)
        for start in range(0, len(vectors), 5000):
            client.insert("c", [{"id": start + i, "v": v} for i, v in enumerate(vectors[start:start + 5000].tolist())])
        client.flush("c")
        index = client.prepare_index_params()
        index.add_index("v", index_type="HNSW", metric_type="L2", params={"M": 16, "efConstruction": 100})
        disable_recall_target(client, "c")
        client.create_index("c", index)
        client.load_collection("c")

    def search(self, request):
        response = self.stub.Search(request)
        assert len(response.results.scores) == 10, response.status

    def insert(self, request):
        response = self.stub.Insert(request)
        assert response.insert_cnt == INSERT_ROWS, response.status

    def microseconds_per_request(self, send, requests):
        before = thread_cpu_ns(self.server.pid)
        for request in requests:
            send(self, request)
        spent = sum(ns - before.get(thread, 0) for thread, ns in thread_cpu_ns(self.server.pid).items())
        return spent / len(requests) / 1000


def search_request(vector):
    query = common_pb2.PlaceholderValue(tag="$0", type=common_pb2.FloatVector, values=[vector.tobytes()])
    params = {"anns_field": "v", "topk": "10", "params": '{"ef": 64}'}
    return milvus_pb2.SearchRequest(
        collection_name="c", nq=1, use_default_consistency=True,
        placeholder_group=common_pb2.PlaceholderGroup(placeholders=[query]).SerializeToString(),
        search_params=[common_pb2.KeyValuePair(key=key, value=value) for key, value in params.items()])


def insert_request(first, vectors):
    keys = schema_pb2.FieldData(field_name="id", type=schema_pb2.Int64)
    keys.scalars.long_data.data.extend(range(first, first + len(vectors)))
    values = schema_pb2.FieldData(field_name="v", type=schema_pb2.FloatVector, vectors={"dim": DIM})
    values.vectors.float_vector.data.extend(vectors.ravel())
    return milvus_pb2.InsertRequest(collection_name="written", fields_data=[keys, values], num_rows=len(vectors))


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launchers", nargs="+")
    parser.add_argument("--rows", type=int, default=20_000)
    parser.add_argument("--warmup", type=int, default=50, help="rounds of 1,000 searches or 400 inserts that are discarded")
    parser.add_argument("--rounds", type=int, default=30, help="rounds that are measured")
    args = parser.parse_args()
    random = np.random.default_rng(1)
    vectors = random.random((args.rows, DIM), dtype="f")
    searches = [search_request(vector) for vector in random.random((1000, DIM), dtype="f")]
    inserts = [insert_request(i * INSERT_ROWS, rows) for i, rows in enumerate(random.random((400, INSERT_ROWS, DIM), dtype="f"))]
    with contextlib.ExitStack() as stack:
        builds = [Build(launcher, stack) for launcher in args.launchers]
        for build in builds:
            build.load(vectors)
        for unit, count, send, requests in [("search", 1, Build.search, searches), ("inserted row", INSERT_ROWS, Build.insert, inserts)]:
            rounds = [[build.microseconds_per_request(send, requests) / count for build in builds]
                      for _ in range(args.warmup + args.rounds)][args.warmup:]
            for i, launcher in enumerate(args.launchers):
                low, median, high = statistics.quantiles(times[i] / times[0] for times in rounds)
                print(f"{launcher}: {statistics.median(times[i] for times in rounds):.1f} µs per {unit}, "
                      f"{median:.3f} of the first (quartiles {low:.3f} to {high:.3f})", flush=True)


if __name__ == "__main__":
    main()
