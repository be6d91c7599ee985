#!/usr/bin/env python3
"""Restarts three processes of `elanus node` in turn, each with an empty disk, while a client repeats a set of searches.

The bucket is MinIO behind a delay. Fails if a search does. Prints a line of JSON for the searches before the restarts, for each
restart together with the searches that follow it, and for all restarts:

  awaited_downloads   the requests to the bucket that searches started. For a build without elanus_cache_read_requests_total,
                      these are all requests of the block cache, including the few that open a segment.
  warmup_downloads    the requests that warmed a cache before it got searches
  other_downloads     the remaining requests of the block cache, mostly those that open a segment
  drain_s, restart_s  the time from SIGTERM until the process has exited, and until it is ready again

The proxies do not sample the recall, unless --set elanus.recall.timeShare says so. Those samples and the changes of effort that follow
read pages which no search has needed before, whether or not a segment has moved.

$ELANUS selects the build. Requires pymilvus, HAProxy, etcd and MinIO.
"""
import itertools
import os
import shutil
import sys
import threading
import time
from collections import Counter

import numpy as np
from pymilvus import MilvusClient

from harness import CallFailed, Failure, rest
from harness.bench.stats import Latencies
from harness.cli import report, run_script, workspace_parser
from harness.cluster import Cluster
from harness.network import Loopback
from harness.process import wait_for
from harness.workload import print_errors

COLLECTION, BATCH_VALUES, CENTERS = "moved", 640_000, 100
CALL_TIMEOUT_SECONDS, SETUP_SECONDS = 30, 3600
# The time without a change of the segments after which no compaction is expected any longer.
QUIET_SECONDS = 15
MAX_WARMUP_PASSES = 5


class Searcher(threading.Thread):
    """Repeats the queries one at a time. Never resends a call."""

    def __init__(self, uri, queries):
        super().__init__(daemon=True)
        self.uri, self.queries, self.latencies, self.errors, self.stopped = uri, queries, Latencies(), [], threading.Event()

    def run(self):
        for query in itertools.cycle(self.queries):
            with self.latencies.timed():
                try:
                    rest.call(self.uri, "entities/search", {"collectionName": COLLECTION, "data": [query], "limit": 10},
                              timeout=CALL_TIMEOUT_SECONDS)
                except CallFailed as error:
                    self.errors.append(str(error))
            if self.stopped.wait(0.02):
                return

    def await_pass(self):
        calls = len(self.latencies) + len(self.queries)
        wait_for("every query to be repeated", lambda: len(self.latencies) > calls, SETUP_SECONDS)


class Downloads:
    """Sums the requests of the block caches over all processes, including those that have exited."""

    def __init__(self, nodes):
        self.nodes, self.by_pid = nodes, {}

    def sample(self, node):
        values = {name: value for (name, _), value in rest.samples(node.get("/metrics") or b"").items()}
        if (total := values.get("elanus_cache_requests_total")) is not None:
            awaited, warmup = values.get("elanus_cache_read_requests_total", total), values.get("elanus_cache_warmup_requests_total", 0)
            self.by_pid[node.pid] = Counter(awaited_downloads=awaited, warmup_downloads=warmup, other_downloads=total - awaited - warmup)

    def totals(self):
        for node in self.nodes:
            self.sample(node)
        return {kind: int(sum(counts[kind] for counts in self.by_pid.values()))
                for kind in ("awaited_downloads", "warmup_downloads", "other_downloads")}


class Window:
    """Measures the searches and the downloads from its creation on."""

    def __init__(self, searcher, downloads):
        self.searcher, self.downloads, self.before = searcher, downloads, downloads.totals()
        self.calls, self.errors = len(searcher.latencies), len(searcher.errors)

    def figures(self):
        latencies = Latencies(self.searcher.latencies[self.calls:])
        return {"failed_calls": len(self.searcher.errors) - self.errors, **latencies.summary(), "max_ms": 1000 * max(latencies),
                **{kind: count - self.before[kind] for kind, count in self.downloads.totals().items()}}


def load(uri, options):
    """Loads a collection of indexed vectors, and returns queries from the same distribution."""
    def vectors(count):
        return (centers[rng.integers(CENTERS, size=count)] + rng.normal(size=(count, options.dimension))).astype(np.float32)

    def is_quiet():
        nonlocal segments, changed
        current = sorted(each.segment_id for each in client.list_persistent_segments(COLLECTION))
        if current != segments or client.describe_index(COLLECTION, "vector")["pending_index_rows"]:
            segments, changed = current, time.monotonic()
        return time.monotonic() - changed > QUIET_SECONDS

    rng, client, segments, changed = np.random.default_rng(options.seed), MilvusClient(uri), None, 0
    centers, batch = rng.normal(size=(CENTERS, options.dimension)), BATCH_VALUES // options.dimension
    client.create_collection(COLLECTION, dimension=options.dimension, metric_type="L2")
    client.release_collection(COLLECTION)
    for first in range(0, options.vectors, batch):
        rows = vectors(min(batch, options.vectors - first))
        client.insert(COLLECTION, [{"id": key, "vector": vector} for key, vector in enumerate(rows, first)])
    client.flush(COLLECTION)
    wait_for("indexes and compactions", is_quiet, SETUP_SECONDS, interval=1)
    client.load_collection(COLLECTION, replica_number=options.replicas)
    client.close()
    print(f"loaded {options.vectors} vectors in {len(segments)} segments", flush=True)
    return vectors(options.queries).tolist()


def restart(node, downloads):
    """Returns the seconds until the node has exited, and until it is ready again."""
    began = time.monotonic()
    node.child.terminate()
    wait_for(f"{node.name} to exit", lambda: downloads.sample(node) or not node.is_alive(), SETUP_SECONDS, interval=0.25)
    drained = time.monotonic()
    shutil.rmtree(node.data)
    node.start()
    node.await_ready()
    return Counter(drain_s=drained - began, restart_s=time.monotonic() - began)


def measure(cluster, options):
    uri = "http://" + cluster.endpoints("haproxy")
    searcher, downloads = Searcher(uri, load(uri, options)), Downloads(cluster.roles())
    searcher.start()
    for _ in range(MAX_WARMUP_PASSES):  # With a small cache, the downloads never end.
        window = Window(searcher, downloads)
        searcher.await_pass()
        if not (figures := window.figures())["awaited_downloads"]:
            break
    report("before", **figures)
    whole, seconds = Window(searcher, downloads), Counter()
    for node in cluster.roles():
        window, took = Window(searcher, downloads), restart(node, downloads)
        searcher.await_pass()
        report(node.name, **window.figures(), **took)
        seconds += took
    report("rolling restart", **whole.figures(), **seconds)
    searcher.stopped.set()
    searcher.join()
    if searcher.errors:
        print_errors(searcher.errors)
        raise Failure(f"{len(searcher.errors)} calls failed")


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--vectors", type=int, default=50_000)
    parser.add_argument("--dimension", type=int, default=128)
    parser.add_argument("--queries", type=int, default=100, help="the distinct queries, which are all repeated after each restart")
    parser.add_argument("--replicas", type=int, default=1, choices=[1, 2, 3])
    parser.add_argument("--cache-mb", type=int, default=0, help="the size of each block cache (default: no limit)")
    parser.add_argument("--delay-ms", type=int, default=30, help="the time that is added to each request to the bucket")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    os.environ.setdefault("ELANUS_MINIO", "minio")
    # Without the optimizing compiler there are no SIMD kernels, and a large index takes many minutes to build.
    os.environ.setdefault("JAVA_OPTS", "-XX:TieredStopAtLevel=4")
    defaults = {"elanus.cache.maxBytes": options.cache_mb << 20, "elanus.recall.timeShare": 0}
    settings = [f"{key}={value}" for key, value in (defaults | dict(each.split("=", 1) for each in options.set)).items()]
    with Cluster(Loopback(), {"node": 3}, store_replicas=1, settings=settings, keep=options.keep) as cluster:
        [s3], counters = cluster.of("s3"), cluster.directory / "counters"
        counters.write_bytes(bytes(24))
        s3.command = [sys.executable, "-m", "harness.bench.slow_store", counters, options.delay_ms, *s3.command]
        cluster.start()
        cluster.await_healthy()
        measure(cluster, options)


if __name__ == "__main__":
    run_script(main)
