#!/usr/bin/env python3
"""Measures the cost of a search while a collection grows, with default settings and without `flush` or `compact`.

    python test/bench/growing.py --data DATA [--launcher LAUNCHER ...]

DATA is written by make_sentences.py, embed_data.py or make_data.py. At each size, the driver waits until the server is idle, and warms
it up with half of the queries. It then reports the recall of the others, the CPU time per search of the whole server without its
JIT compilers, and the segments, such as 264x2 for 264,000 rows with second copies. Several launchers or indexes take turns in each batch of
rows and each round of a measurement, so that a noisy machine affects them alike. Needs Linux, numpy and pymilvus.
"""
import argparse
import contextlib
import math
import re
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import numpy as np
from google.protobuf.wrappers_pb2 import BytesValue
from pymilvus import DataType
from pymilvus.client.prepare import Prepare
from pymilvus.grpc_gen.milvus_pb2 import InsertRequest, MutationResult, SearchResults

from default_settings import cores_used
from harness import ELANUS, rest
from harness.bench.dataset import Dataset, exact_neighbors, normalize
from harness.bench.server import running_server
from harness.bench.stats import Latencies
from harness.cli import new_parser, report
from harness.process import wait_for
from harness.usage import cpu_seconds, thread_cpu_ns

NAME, LIMIT, BATCH_ROWS, MAX_QUERIES, TENANTS = "rows", 10, 2000, 2000, 1000


class Target:
    """One server and its collection."""

    def __init__(self, launcher: str, index: str, stack: contextlib.ExitStack, args: argparse.Namespace, queries: np.ndarray) -> None:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.launcher, self.index, self.queries, self.load_cpu_s, self.data = launcher, index, queries, 0.0, Path(directory, "data")
        self.server = stack.enter_context(running_server(launcher, self.data, f"{directory}/log", []))
        client = self.server.client
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=queries.shape[1])
        schema.add_field("tenant", DataType.INT64, is_partition_key=bool(args.partition_key))
        partitions = {"num_partitions": args.partition_key} if args.partition_key else {}
        client.create_collection(NAME, schema=schema, **partitions, index_params=client.prepare_index_params(
            "vector", index_type=index, metric_type=args.metric))
        channel = stack.enter_context(grpc.insecure_channel(self.server.uri.removeprefix("http://")))
        self.call = channel.unary_unary("/milvus.proto.milvus.MilvusService/Search")
        self.insert = channel.unary_unary("/milvus.proto.milvus.MilvusService/Insert", response_deserializer=MutationResult.FromString)
        self.requests: list[bytes] = []

    def prepare(self, one_tenant: bool) -> None:
        """Serializes the searches beforehand, because the client would otherwise take more CPU than the server."""
        self.requests = [Prepare.search_requests_with_expr(
            collection_name=NAME, data=[query.tolist()], anns_field="vector", param={}, limit=LIMIT, use_default_consistency=True,
            guarantee_timestamp=2, expr=f"tenant == {number % TENANTS}" if one_tenant else "").SerializeToString()
            for number, query in enumerate(self.queries)]

    def merge(self) -> None:
        self.server.client.flush(NAME)
        self.server.await_idle(seconds=math.inf)
        self.server.client.compact(NAME)

    def search(self, number: int) -> list[int]:
        response = SearchResults.FromString(self.call(self.requests[number]))
        assert response.status.code == 0, response.status
        return list(response.results.ids.int_id.data)

    def warm_up(self, searches: int) -> None:
        with ThreadPoolExecutor(3) as pool:
            list(pool.map(self.search, (number % (len(self.queries) // 2) for number in range(searches))))

    def measure(self, truth: np.ndarray) -> dict[str, float]:
        before, latencies, recalls = thread_cpu_ns(self.server.pid), Latencies(), []
        for number, nearest in enumerate(truth, len(self.queries) // 2):
            with latencies.timed():
                hits = self.search(number)
            recalls.append(np.isin(nearest, hits).mean())
        cpu_ns = sum(total - before.get(thread, 0) for thread, total in thread_cpu_ns(self.server.pid).items())
        return {"recall": np.mean(recalls), "worst_5_percent": np.sort(recalls)[:len(recalls) // 20].mean(),
                "cpu_ms": cpu_ns / 1e6 / len(truth), **latencies.summary()}

    def describe(self) -> dict[str, float | str]:
        plans = [rest.explain(self.server.uri, collectionName=NAME, data=[query.tolist()], limit=LIMIT) for query in self.queries[-200:]]
        segments = (f"{step['rows'] // 1000}x{step.get('index.copies', 1)}" for step in rest.sealed_steps(plans[0]))
        disk = sum(file.stat().st_size for file in self.data.rglob("*") if file.is_file())
        return {"codes": np.mean([plan["candidates.scanned"] for plan in plans]), "segments": " ".join(segments), "disk_mb": disk / 1e6,
                "anon_mb": int(re.findall(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.server.pid}/status").read_text())[0]) / 1e3}


def insert_request(vectors: np.ndarray, first: int) -> bytes:
    """Returns what pymilvus would send, in a small part of its time."""
    keys = np.arange(first, first + len(vectors))
    request = InsertRequest(collection_name=NAME, num_rows=len(vectors))
    for name, values in (("id", keys), ("tenant", keys % TENANTS)):
        request.fields_data.add(field_name=name, type=DataType.INT64).scalars.long_data.data.extend(values.tolist())
    column = request.fields_data.add(field_name="vector", type=DataType.FLOAT_VECTOR).vectors
    column.dim = vectors.shape[1]
    # Packed floats and a bytes value have the same encoding as field 1.
    column.float_vector.MergeFromString(BytesValue(value=np.asarray(vectors, "<f4").tobytes()).SerializeToString())
    return request.SerializeToString()


def load(targets: list[Target], base: np.ndarray, first: int, end: int) -> None:
    """Inserts the rows from `first` on, or else merges all. No server waits for another, since a pause of the writes starts merges."""
    before = [cpu_seconds(target.server.pid) for target in targets]
    for target in targets if first == end else []:
        target.merge()
    for start in range(first, end, BATCH_ROWS):
        request = insert_request(base[start:min(start + BATCH_ROWS, end)], start)
        for target in targets:
            status = target.insert(request).status
            assert status.code == 0, status
    with ThreadPoolExecutor(len(targets)) as pool:
        pids = [target.server.pid for target in targets]
        wait_for("compactions and index builds", lambda: max(pool.map(lambda pid: cores_used(pid, 12), pids)) < 0.1, math.inf)
    for target, seconds in zip(targets, before, strict=True):
        target.load_cpu_s += cpu_seconds(target.server.pid) - seconds


def by_topic(base: np.ndarray) -> np.ndarray:
    """Sorts the rows into eight clusters."""
    topics = base[:8]
    for _ in range(8):
        topic_of = (base @ normalize(topics).T).argmax(axis=1)
        topics = np.array([base[topic_of == topic][:20_000].mean(axis=0) for topic in range(len(topics))])
    return base[np.argsort(topic_of, kind="stable")]


def nearest_rows(base: np.ndarray, queries: np.ndarray, metric: str, one_tenant: bool) -> np.ndarray:
    """Returns the true hits of the second half of the queries."""
    half = len(queries) // 2
    if not one_tenant:
        return exact_neighbors(base, queries[half:], LIMIT, metric)
    return np.array([number % TENANTS + TENANTS * exact_neighbors(base[number % TENANTS::TENANTS], query[None], LIMIT, metric)[0]
                     for number, query in enumerate(queries[half:], half)])


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("--data", required=True, type=Dataset)
    parser.add_argument("--launcher", nargs="+", default=[ELANUS])
    parser.add_argument("--sizes", nargs="+", type=int, default=[200_000, 500_000, 1_000_000, 1_300_000, 1_690_000])
    parser.add_argument("--metric", choices=["COSINE", "IP", "L2"], default="COSINE")
    parser.add_argument("--index", nargs="+", default=["AUTOINDEX"])
    parser.add_argument("--partition-key", nargs="?", type=int, const=16, metavar="PARTITIONS",
                        help=f"make the field of {TENANTS} tenants the partition key")
    parser.add_argument("--one-tenant", action="store_true", help="measure once more, with each search filtered by a tenant")
    parser.add_argument("--keywords", action="store_true", help="search with the keywords of make_sentences.py instead of passages")
    parser.add_argument("--drift", action="store_true", help="insert one topic after another")
    parser.add_argument("--compact", action="store_true", help="measure once more, after `flush` and `compact`")
    parser.add_argument("--warmup", type=int, default=40_000, help="the searches before the first measurement")
    parser.add_argument("--rounds", type=int, default=3, help="the measurements whose medians are reported")
    args = parser.parse_args()
    sizes = [min(size, len(args.data.base)) for size in args.sizes]
    base = by_topic(np.array(args.data.base[:sizes[-1]])) if args.drift else args.data.base
    queries = (np.load(args.data.directory / "keywords.npy") if args.keywords else args.data.queries)[:MAX_QUERIES]
    with contextlib.ExitStack() as stack:
        targets, loaded = [Target(launcher, index, stack, args, queries) for launcher in args.launcher for index in args.index], 0
        for size in sizes + sizes[-1:] * args.compact:
            load(targets, base, loaded, size)
            for one_tenant in [False] + [True] * args.one_tenant:
                truth = nearest_rows(base[:size], queries, args.metric, one_tenant)
                for target in targets:
                    target.prepare(one_tenant)
                    target.warm_up(min(args.warmup, 4000) if loaded else args.warmup)
                rounds = [[target.measure(truth) for target in targets] for _ in range(args.rounds)]
                for target, own in zip(targets, zip(*rounds, strict=True), strict=True):
                    medians = {name: float(np.median([figures[name] for figures in own])) for name in own[0]}
                    report("growing", launcher=str(target.launcher), index=target.index, rows=size, compacted=size == loaded,
                           one_tenant=one_tenant, **medians, load_cpu_s=target.load_cpu_s, **target.describe())
            loaded = size


if __name__ == "__main__":
    main()
