"""Compares the server CPU time per warm search of two or more builds, in alternating rounds of one run.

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
from pymilvus.grpc_gen import common_pb2, milvus_pb2, milvus_pb2_grpc

from harness.cli import new_parser
from harness.process import free_port
from harness.server import Server
from harness.usage import thread_cpu_ns

DIM = 128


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
        for start in range(0, len(vectors), 5000):
            client.insert("c", [{"id": start + i, "v": v} for i, v in enumerate(vectors[start:start + 5000].tolist())])
        client.flush("c")
        index = client.prepare_index_params()
        index.add_index("v", index_type="HNSW", metric_type="L2", params={"M": 16, "efConstruction": 100})
        client.create_index("c", index)
        client.load_collection("c")

    def microseconds_per_search(self, requests):
        before = thread_cpu_ns(self.server.pid)
        for request in requests:
            response = self.stub.Search(request)
            assert len(response.results.scores) == 10, response.status
        spent = sum(ns - before.get(thread, 0) for thread, ns in thread_cpu_ns(self.server.pid).items())
        return spent / len(requests) / 1000


def search_request(vector):
    query = common_pb2.PlaceholderValue(tag="$0", type=common_pb2.FloatVector, values=[vector.tobytes()])
    params = {"anns_field": "v", "topk": "10", "params": '{"ef": 64}'}
    return milvus_pb2.SearchRequest(
        collection_name="c", nq=1, use_default_consistency=True,
        placeholder_group=common_pb2.PlaceholderGroup(placeholders=[query]).SerializeToString(),
        search_params=[common_pb2.KeyValuePair(key=key, value=value) for key, value in params.items()])


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launchers", nargs="+")
    parser.add_argument("--rows", type=int, default=20_000)
    parser.add_argument("--warmup", type=int, default=50, help="rounds of 1,000 searches that are discarded")
    parser.add_argument("--rounds", type=int, default=30, help="rounds that are measured")
    args = parser.parse_args()
    random = np.random.default_rng(1)
    vectors = random.random((args.rows, DIM), dtype="f")
    requests = [search_request(vector) for vector in random.random((1000, DIM), dtype="f")]
    with contextlib.ExitStack() as stack:
        builds = [Build(launcher, stack) for launcher in args.launchers]
        for build in builds:
            build.load(vectors)
        rounds = [[build.microseconds_per_search(requests) for build in builds]
                  for _ in range(args.warmup + args.rounds)]
    rounds = rounds[args.warmup:]
    for i, launcher in enumerate(args.launchers):
        low, median, high = statistics.quantiles(times[i] / times[0] for times in rounds)
        print(f"{launcher}: {statistics.median(times[i] for times in rounds):.0f} µs per search, "
              f"{median:.3f} of the first (quartiles {low:.3f} to {high:.3f})")


if __name__ == "__main__":
    main()
