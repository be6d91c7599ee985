#!/usr/bin/env python3
"""Grows one quick-setup collection of wide vectors under a memory budget, and measures it at several sizes.

    python test/bench/large_collection.py bin/elanus --data DATA --sizes 100000 300000 1000000

At each size, the driver searches at once, kills the server with SIGKILL and restarts it, and searches again when the
server has become idle. Nothing is flushed. Rows are generated in batches, and each is a distinct mixture of two word
vectors under a non-linear map. Needs Linux, numpy and pymilvus.
"""
import os
import re
import tempfile
import time
from functools import partial
from pathlib import Path

import numpy as np
from pymilvus import MilvusException

from default_settings import TOP_K, cores_used
from harness.bench.dataset import Dataset, normalize, widen
from harness.bench.server import running_server
from harness.bench.stats import Latencies, hit_ids, recall
from harness.cli import new_parser, report
from harness.process import wait_for
from harness.usage import cpu_seconds, memory_mib

NAME = "large"
BATCH_ROWS = 1000
RESTART_TIMEOUT_S = 600


class Workload:
    """Generates the rows, and keeps the exact neighbors of the queries among those generated so far."""

    def __init__(self, data, dim):
        self.data, self.dim, self.rows = data, dim, 0
        self.queries = widen(data.queries[:200], dim)
        self.best_scores = np.empty((len(self.queries), 0), np.float32)
        self.best_ids = np.empty((len(self.queries), 0), np.int64)

    def next_batch(self):
        ids = np.arange(self.rows, self.rows + BATCH_ROWS)
        others = np.random.default_rng(self.rows).integers(len(self.data.base), size=BATCH_ROWS)
        words = normalize(self.data.base[ids % len(self.data.base)]) + 0.5 * normalize(self.data.base[others])
        vectors = widen(words, self.dim)
        scores = np.hstack([self.best_scores, self.queries @ vectors.T])
        candidates = np.hstack([self.best_ids, np.tile(ids, (len(self.queries), 1))])
        best = np.argpartition(-scores, TOP_K, axis=1)[:, :TOP_K]
        self.best_scores, self.best_ids = (np.take_along_axis(each, best, 1) for each in (scores, candidates))
        self.rows += BATCH_ROWS
        return [{"id": key, "vector": vector} for key, vector in zip(ids.tolist(), vectors.tolist())]


def search(client, query):
    return hit_ids(client.search(NAME, [query.tolist()], limit=TOP_K, consistency_level="Strong")[0])


def measure_searches(client, pid, workload):
    latencies, results = Latencies(), []
    for query in workload.queries:
        with latencies.timed():
            results.append(search(client, query))
    return {"rows": workload.rows, **latencies.summary(), "recall": recall(results, workload.best_ids.tolist()),
            "server_cpu_s": cpu_seconds(pid), **memory_mib(pid)}


def longest_pause_ms(directory):
    """Returns the longest garbage collection pause of all servers so far."""
    logs = "".join(path.read_text() for path in directory.glob("gc-*.log*"))
    return max(map(float, re.findall(r"Pause.* ([\d.]+)ms", logs)), default=0.0)


def grow(client, pid, workload, size):
    before, inserts = workload.rows, Latencies()
    while workload.rows < size:
        batch = workload.next_batch()
        with inserts.timed():
            client.insert(NAME, batch)
    report("inserted", rows_per_s=(workload.rows - before) / sum(inserts), **measure_searches(client, pid, workload))


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--data", type=Path, required=True, help="directory written by make_data.py")
    parser.add_argument("--sizes", type=int, nargs="+", default=[100_000, 300_000, 1_000_000])
    parser.add_argument("--dim", type=int, default=768)
    parser.add_argument("--budget-mb", type=int, default=2048)
    parser.add_argument("--log", default=os.devnull, help="file for the server's output")
    args = parser.parse_args()
    workload = Workload(Dataset(args.data), args.dim)
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        os.environ["JAVA_OPTS"] = f"{os.environ.get('JAVA_OPTS', '')} -Xlog:gc:file={directory}/gc-%p.log"
        for size in [*args.sizes, None]:
            started = time.monotonic()
            with running_server(args.launcher, directory / "data", args.log, [f"elanus.memory.budgetMb={args.budget_mb}"]) as server:
                pid, client = server.pid, server.client
                if workload.rows == 0:
                    client.create_collection(NAME, dimension=args.dim)
                else:
                    wait_for("a search", partial(search, client, workload.queries[0]), RESTART_TIMEOUT_S, tolerate=MilvusException)
                    report("restarted", rows=workload.rows, first_search_s=time.monotonic() - started)
                    while cores_used(pid, 8) >= 0.1:
                        pass
                    report("idle", **measure_searches(client, pid, workload),
                           longest_gc_pause_ms=longest_pause_ms(directory))
                if size is not None:
                    grow(client, pid, workload, size)


if __name__ == "__main__":
    main()
