#!/usr/bin/env python3
"""Measures recall and CPU time with the index and search parameters that popular applications send.

    python test/bench/connectors.py bin/elanus --data DATA
    test/bench/with_milvus VENV test/bench/connectors.py --data DATA

DATA is written by make_sentences.py or embed_data.py. The rows are flushed once, and then indexed for each application
in turn. Prints one line of JSON per application, filter and limit. Exits with 1 if a search fails or a recall is below
--min-recall. Needs Linux, numpy and pymilvus.
"""
import contextlib
import functools
import itertools
import math
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

import numpy as np
from pymilvus import DataType, MilvusClient, MilvusException

from harness.bench.dataset import Dataset, exact_neighbors, normalize
from harness.bench.server import RECALL_TARGET, TimedServer
from harness.bench.stats import hit_ids
from harness.cli import new_parser, report
from harness.process import wait_for
from harness.usage import cpu_seconds
from warm import batches, measure, recall_with_ties

NAME, LIMITS = "connectors", (4, 20)


class Application(NamedTuple):
    index_type: str
    metric: str
    build_params: dict
    search_params: dict


APPLICATIONS = {
    "default": Application("AUTOINDEX", "COSINE", {}, {}),
    "langchain": Application("HNSW", "L2", {"M": 8, "efConstruction": 64}, {"ef": 10}),
    "dify": Application("HNSW", "IP", {"M": 8, "efConstruction": 64}, {}),
    "open-webui": Application("HNSW", "COSINE", {"M": 16, "efConstruction": 100}, {}),
    "ivf-without-nprobe": Application("IVF_FLAT", "COSINE", {"nlist": 128}, {}),
}


class Benchmark:
    """Measures `server`, or the running server that the options name if it is None."""

    def __init__(self, args, server):
        self.args, self.server = args, server
        self.client = MilvusClient(server.uri if server else args.uri, dedicated=True)
        data = Dataset(args.data)
        # All three metrics rank unit vectors alike, so the applications share their true neighbors.
        self.base = normalize(data.base[:args.rows])
        self.queries, self.warmup_queries = np.split(normalize(data.queries), [min(args.queries, len(data.queries) // 2)])
        self.truth = {}
        for percent, limit in itertools.product(args.filter_percent, LIMITS):
            ids = np.flatnonzero(np.arange(len(self.base)) % 100 < percent)
            self.truth[percent, limit] = ids[exact_neighbors(self.base[ids], self.queries, limit, "IP")]

    @property
    def pid(self):
        return self.server.pid if self.server else self.args.pid

    def insert(self):
        schema = self.client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("bucket", DataType.INT64)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=self.base.shape[1])
        self.client.drop_collection(NAME)
        properties = {} if self.args.target is None else {RECALL_TARGET: self.args.target}
        self.client.create_collection(NAME, schema=schema, properties=properties)
        for ids, vectors in batches(self.base):
            self.client.insert(NAME, [{"id": key, "bucket": key % 100, "vector": vector}
                                      for key, vector in zip(ids, vectors.tolist(), strict=True)])
        self.client.flush(NAME)
        self._await_idle()

    def run(self, name):
        """Builds, measures and drops the index of an application. Returns the recall of each measurement."""
        application, before = APPLICATIONS[name], cpu_seconds(self.pid)
        index = self.client.prepare_index_params()
        index.add_index("vector", application.index_type, "vector", metric_type=application.metric, params=application.build_params)
        self.client.create_index(NAME, index)
        wait_for("the index", lambda: not self.client.describe_index(NAME, "vector")["pending_index_rows"], math.inf, interval=0.5)
        self.client.load_collection(NAME)
        self._await_idle()
        report("build", application=name, rows=len(self.base), cpu_s=cpu_seconds(self.pid) - before)
        recalls = [self._measure(name, percent, limit, restarted=False) for percent, limit in self.truth]
        if self.args.restart:
            self._restart()
            recalls += [self._measure(name, percent, limit, restarted=True) for percent, limit in self.truth]
        self.client.release_collection(NAME)
        self.client.drop_index(NAME, "vector")
        return recalls

    def _await_idle(self):
        if self.server:
            self.server.await_idle(seconds=math.inf, interval=0.5)

    def _restart(self):
        self.client.close()
        self.server.kill()
        self.server.start()
        self.server.await_ready()
        self.client = MilvusClient(self.server.uri, dedicated=True)
        self.client.load_collection(NAME)

    def _search(self, application, percent, limit, query):
        params = {"metric_type": application.metric, "params": dict(application.search_params)}
        expression = f"bucket < {percent}" if percent < 100 else ""
        return hit_ids(self.client.search(NAME, [query.tolist()], expression, limit, search_params=params, anns_field="vector")[0])

    def _measure(self, name, percent, limit, restarted):
        """Reports one measurement and returns its recall, which is 0 if the server rejects the search."""
        search = functools.partial(self._search, APPLICATIONS[name], percent, limit)
        label = {"application": name, "filter_percent": percent, "limit": limit, "restarted": restarted}
        deadline, warmup = time.monotonic() + (0 if restarted else self.args.warmup_seconds), itertools.cycle(self.warmup_queries)
        try:
            while time.monotonic() < deadline:
                search(next(warmup))
            results, cost = measure(self.pid, search, self.queries)
        except MilvusException as error:
            report("search", **label, error=error.message)
            return 0
        recall = recall_with_ties(self.base, self.queries, results, self.truth[percent, limit], "IP")
        report("search", **label, recall=recall, **cost)
        return recall


def parse_args():
    parser = new_parser(__doc__)
    server = parser.add_mutually_exclusive_group(required=True)
    server.add_argument("launcher", nargs="?", help="starts a server")
    server.add_argument("--pid", type=int, help="the process of a server that already runs at --uri")
    parser.add_argument("--uri", default="http://127.0.0.1:19530")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--rows", type=int, default=60_000)
    parser.add_argument("--queries", type=int, default=300, help="at most half of the data set's; the others are for the warm-up")
    parser.add_argument("--applications", nargs="+", choices=APPLICATIONS, default=list(APPLICATIONS))
    parser.add_argument("--filter-percent", type=int, nargs="+", default=[100], help="shares of matching rows; 100 sends no filter")
    parser.add_argument("--target", type=float, help="the collection's recall target on Elanus; 0 takes the parameters literally")
    parser.add_argument("--min-recall", type=float, default=0.95, help="0 also accepts a search that fails")
    parser.add_argument("--warmup-seconds", type=float, default=0, help="time of unmeasured searches before each measurement")
    parser.add_argument("--restart", action="store_true", help="measure each index again after a restart, without a warm-up")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of the server")
    args = parser.parse_args()
    if (args.restart or args.set) and not args.launcher:
        parser.error("--restart and --set need a launcher")
    return args


def main():
    args = parse_args()
    with tempfile.TemporaryDirectory() as work, contextlib.ExitStack() as stack:
        server = args.launcher and stack.enter_context(TimedServer(f"{work}/data", f"{work}/log", args.set, launcher=args.launcher))
        benchmark = Benchmark(args, server)
        benchmark.insert()
        recalls = [recall for name in args.applications for recall in benchmark.run(name)]
        benchmark.client.drop_collection(NAME)
    report("summary", passed=sum(recall >= args.min_recall for recall in recalls), total=len(recalls))
    sys.exit(min(recalls) < args.min_recall)


if __name__ == "__main__":
    main()
