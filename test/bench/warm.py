#!/usr/bin/env python3
"""Measures the CPU time per warm search against recall, for a collection that fits in memory.

    python test/bench/warm.py SYSTEM --data DATA --limit 1 10 100

DATA is written by make_data.py, embed_data.py or make_sentences.py. SYSTEM is one of:
  elanus        a server with default settings and AUTOINDEX
  elanus-hnsw   the same with an HNSW index, searched without a recall target
  qdrant        Qdrant's engine in this process (needs qdrant-edge-py): HNSW with 8-bit scalar quantization
  faiss         Faiss in this process (needs faiss-cpu): IVF with RaBitQ fast scan, refined with the vectors

Half of the queries warm the system up, and the others are measured. `floor` is a search in an almost empty collection,
which is the cost of a request without the index. Needs Linux, numpy and pymilvus.
"""
import contextlib
import functools
import itertools
import math
import os
import tempfile
import time
from pathlib import Path

import numpy as np
from pymilvus import DataType

from default_settings import cores_used
from harness.bench.dataset import Dataset, exact_neighbors, normalize
from harness.bench.server import RECALL_TARGET, running_server
from harness.bench.stats import Latencies, hit_ids
from harness.cli import new_parser, report
from harness.process import wait_for
from harness.usage import cpu_seconds

NAME, FLOOR, BATCH_ROWS, MAX_QUERIES = "warm", "floor", 2000, 2000


def batches(base):
    for start in range(0, len(base), BATCH_ROWS):
        vectors = np.array(base[start:start + BATCH_ROWS])
        yield range(start, start + len(vectors)), vectors


class Elanus:
    def __init__(self, args, stack, directory):
        server = stack.enter_context(running_server(args.launcher, f"{directory}/data", f"{directory}/log", []))
        self.args, self.pid, self.client = args, server.pid, server.client
        if args.system == "elanus-hnsw":
            self.index = {"index_type": "HNSW", "params": {"M": 16, "efConstruction": 100}}
            self.efforts = [{"ef": ef} for ef in (32, 64, 128, 256)]
        else:
            self.index = {"index_type": "AUTOINDEX"}
            self.efforts = [{}, *({RECALL_TARGET: target} for target in (0.9, 0.95, 0.99)),
                            *({"ef": ef, RECALL_TARGET: 0} for ef in (128, 256))]

    def load(self, base):
        for name, rows in (FLOOR, base[:max(self.args.limit)]), (NAME, base):
            schema = self.client.create_schema().add_field("id", DataType.INT64, is_primary=True)
            schema.add_field("vector", DataType.FLOAT_VECTOR, dim=base.shape[1])
            index = self.client.prepare_index_params()
            index.add_index("vector", metric_type=self.args.metric, **self.index)
            properties = {RECALL_TARGET: 0} if self.args.system == "elanus-hnsw" else {}
            self.client.create_collection(name, schema=schema, index_params=index, properties=properties)
            for ids, vectors in batches(rows):
                self.client.insert(name, [{"id": key, "vector": vector} for key, vector in zip(ids, vectors.tolist(), strict=True)])
        self.client.flush(NAME)
        wait_for("compactions and index builds", lambda: cores_used(self.pid, 12) < 0.1, math.inf)

    def search(self, query, limit, effort, collection=NAME):
        return hit_ids(self.client.search(collection, [query.tolist()], limit=limit, search_params={"params": dict(effort)})[0])


class Qdrant:
    def __init__(self, args, _stack, directory):
        import qdrant_edge

        self.pid, self.api, self.metric, self.directory = os.getpid(), qdrant_edge, args.metric, directory
        self.efforts = [{"ef": ef} for ef in (32, 64, 128, 256, 512, 1024)]

    def load(self, base):
        api = self.api
        distance = {"COSINE": api.Distance.Cosine, "IP": api.Distance.Dot, "L2": api.Distance.Euclid}[self.metric]
        quantization = api.ScalarQuantizationConfig(api.ScalarType.Int8, 0.99, True)
        config = api.EdgeConfig(api.EdgeVectorParams(base.shape[1], distance), quantization_config=quantization)
        self.shard = api.EdgeShard.create(self.directory, config)
        for ids, vectors in batches(base):
            self.shard.update(api.UpdateOperation.upsert_points(list(map(api.Point, ids, vectors.tolist(), strict=True))))
        while self.shard.optimize():
            pass

    def search(self, query, limit, effort):
        api = self.api
        params = api.SearchParams(hnsw_ef=effort["ef"], quantization=api.QuantizationSearchParams(rescore=True, oversampling=2))
        return [hit.id for hit in self.shard.search(api.SearchRequest(api.Query.Nearest(query.tolist()), limit, params=params))]


class Faiss:
    def __init__(self, args, _stack, _directory):
        import faiss

        self.pid, self.api, self.metric = os.getpid(), faiss, args.metric
        self.efforts = [{"nprobe": nprobe} for nprobe in (16, 32, 64, 128, 256, 512)]

    def prepare(self, vectors):
        return normalize(vectors) if self.metric == "COSINE" else vectors

    def load(self, base):
        api, lists = self.api, int(4 * len(base) ** 0.5)
        metric = api.METRIC_INNER_PRODUCT if self.metric == "IP" else api.METRIC_L2
        self.index = api.index_factory(base.shape[1], f"RR,IVF{lists},RaBitQfs,RFlat", metric)
        self.ivf = api.extract_index_ivf(api.downcast_index(self.index).base_index if hasattr(self.index, "base_index") else self.index)
        self.ivf.cp.niter = 8
        self.index.train(self.prepare(np.array(base[::max(1, len(base) // (40 * lists))])))
        for _, vectors in batches(base):
            self.index.add(self.prepare(vectors))
        api.omp_set_num_threads(1)
        api.ParameterSpace().set_index_parameter(self.index, "k_factor_rf", 8)

    def search(self, query, limit, effort):
        self.ivf.nprobe = effort["nprobe"]
        return self.index.search(self.prepare(query[None]), limit)[1][0]


SYSTEMS = {"elanus": Elanus, "elanus-hnsw": Elanus, "qdrant": Qdrant, "faiss": Faiss}


def measure(pid, search, queries):
    """Returns the IDs that each query finds, and the cost of a search."""
    before, latencies, results = cpu_seconds(pid), Latencies(), []
    for query in queries:
        with latencies.timed():
            results.append(search(query))
    return results, {"cpu_ms": 1000 * (cpu_seconds(pid) - before) / len(queries), **latencies.summary()}


def recall_with_ties(base, queries, results, truth, metric):
    """Counts a hit as true if it is as near as a true one, because passages with the same words have the same vector."""
    def distances(query, ids):
        rows = np.array(base[np.asarray(ids, np.int64)], np.float64)
        if metric == "L2":
            return ((rows - query) ** 2).sum(axis=1)
        return -(normalize(rows) if metric == "COSINE" else rows) @ query

    found = 0
    for query, hits, true in zip(queries, results, truth, strict=True):
        last = distances(query, true).max()
        found += (distances(query, hits) <= last + 1e-6 * abs(last)).sum()
    return float(found / truth.size)


def run(system, base, queries, args):
    warmup, measured = np.array_split(queries, 2)
    label, is_server = {"system": args.system, "rows": len(base)}, isinstance(system, Elanus)
    truth = {limit: exact_neighbors(base, measured, limit, args.metric) for limit in args.limit}
    before = cpu_seconds(system.pid)
    system.load(base)
    report("loaded", **label, cpu_s=cpu_seconds(system.pid) - before)
    for limit in args.limit:
        searches = [(effort, functools.partial(system.search, limit=limit, effort=effort))
                    for effort in system.efforts if effort.get("ef", limit) >= limit]
        first = searches[0][1]
        floor = functools.partial(first, collection=FLOOR)
        deadline, cycle = time.monotonic() + (args.warmup_seconds if is_server else 2), itertools.cycle(warmup)
        while time.monotonic() < deadline:
            query = next(cycle)
            first(query)
            if is_server:
                floor(query)
        for effort, search in searches:
            results, cost = measure(system.pid, search, measured)
            recall = recall_with_ties(base, measured, results, truth[limit], args.metric)
            report("search", **label, limit=limit, effort=effort, recall=recall, **cost)
        if is_server:
            report("floor", **label, limit=limit, **measure(system.pid, floor, measured)[1])


def main():
    parser = new_parser(__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, help="default: all")
    parser.add_argument("--metric", choices=["COSINE", "IP", "L2"], default="COSINE")
    parser.add_argument("--limit", type=int, nargs="+", choices=[1, 10, 100], default=[10], help="hits per search")
    parser.add_argument("--warmup-seconds", type=int, default=25, help="per limit, for a server")
    args = parser.parse_args()
    data = Dataset(args.data)
    with tempfile.TemporaryDirectory() as directory, contextlib.ExitStack() as stack:
        run(SYSTEMS[args.system](args, stack, directory), data.base[:args.rows], data.queries[:MAX_QUERIES], args)


if __name__ == "__main__":
    main()
