#!/usr/bin/env python3
"""Searches a local cluster whose MinIO is behind a proxy that delays every request.

    python test/bench/object_storage.py load    WORK    ingest one large collection and many small ones
    python test/bench/object_storage.py large   WORK    a new QueryNode, its restart, and warm searches
    python test/bench/object_storage.py tenants WORK    Zipf-distributed searches with a cache of a quarter of the data

WORK is written by `scale.py make`. The small collections divide its rows among them. Their results are compared
with an exact search, also while the cache files are being corrupted, and after the QueryNode is killed while it fills
its cache. Add `--set elanus.idle.timeout=20s` to search collections that have been closed.
Needs Linux, numpy, pymilvus, and the stores of `elanus cluster`, with MinIO on the PATH.
"""
import contextlib
import os
import re
import secrets
import shlex
import shutil
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import grpc
import numpy as np
from pymilvus import DataType, MilvusClient, MilvusException
from pymilvus.grpc_gen import milvus_pb2, milvus_pb2_grpc, schema_pb2

from harness import ELANUS, rest
from harness.bench.slow_store import open_counters
from harness.bench.stats import Latencies, hit_ids, recall
from harness.cli import new_parser, report
from harness.process import Process, free_port, wait_for
from harness.server import Server
from harness.usage import cpu_seconds
from scale import DIM, GENERATED_ROWS, WORKLOADS, Corpus, files_of, query_numbers

LARGE, TENANT_ROWS, TOP_K, TIMEOUT_S = "large", 2000, 10, 300
SESSION_TTL_S, OUTAGE_S, POLL_INTERVAL_S = 10, 40, 0.02
CACHE_LIMIT_SETTING = "elanus.cache.maxBytes"


def allocated_mib(directory):
    blocks = 0
    for path in files_of(directory):
        with contextlib.suppress(FileNotFoundError):
            blocks += path.stat().st_blocks
    return blocks / 2048


class Cluster:
    """A local cluster, and a QueryNode that the benchmark starts and kills itself."""

    def __init__(self, args, stack):
        self._args, self._node, self._secret = args, None, secrets.token_hex(16)
        self.data, self.node_files = args.work / "cluster", args.work / "querynode"
        counters, store = args.work / "counters", args.work / "slow-minio"
        counters.write_bytes(bytes(24))
        self._counters = open_counters(counters)
        proxy = [sys.executable, "-m", "harness.bench.slow_store", str(counters), str(args.delay_ms), shutil.which("minio")]
        store.write_text(f'#!/bin/sh\nexec {shlex.join(proxy)} "$@"\n')
        store.chmod(0o755)
        self.launcher = stack.enter_context(Server(self.data, args.work / "cluster.log", self._settings(), mode="cluster",
                                                   launcher=args.launcher, environment=os.environ | {"ELANUS_MINIO": str(store)}))
        stack.callback(self.launcher.stop)
        stack.callback(self.kill_node)
        self._processes = self.launcher.processes()
        self.launcher.child.send_signal(signal.SIGSTOP)  # It would restart its QueryNode.
        stack.callback(self.launcher.child.send_signal, signal.SIGCONT)
        os.kill(self._processes["querynode-1"]["pid"], signal.SIGKILL)
        time.sleep(SESSION_TTL_S + 1)
        self.client = stack.enter_context(contextlib.closing(MilvusClient(self.launcher.uri)))
        self.stub = milvus_pb2_grpc.MilvusServiceStub(stack.enter_context(grpc.insecure_channel(f"127.0.0.1:{self.launcher.port}")))

    def _settings(self, *settings):
        return [f"common.session.ttl={SESSION_TTL_S}", f"minio.secretAccessKey={self._secret}", f"elanus.cluster.secret={self._secret}",
                *settings, *self._args.set]

    def start_node(self, *settings):
        """Returns when the QueryNode is ready."""
        ports = {name: each["port"] for name, each in self._processes.items()}
        settings = self._settings(f"etcd.endpoints=127.0.0.1:{ports['etcd']}", f"minio.address=127.0.0.1:{ports['minio']}",
                                  "etcd.ssl.enabled=true", "etcd.ssl.tlsMinVersion=1.2",
                                  f"etcd.ssl.tlsKey={self.data}/credentials/etcd.key",
                                  *(f"etcd.ssl.{key}={self.data}/credentials/etcd.pem" for key in ("tlsCACert", "tlsCert")),
                                  f"localStorage.path={self.node_files}", *settings)
        port = free_port()
        self._node = Process([self._args.launcher, "querynode", "--management-port", port, *(f"--set={each}" for each in settings)],
                             self._args.work / "querynode.log")
        self._node.start()
        wait_for("the QueryNode", lambda: rest.get(f"http://127.0.0.1:{port}/readyz") is not None, TIMEOUT_S, interval=POLL_INTERVAL_S)

    def kill_node(self):
        if self._node:
            self._node.kill()

    def traffic(self):
        """Returns the requests to the object store so far, and the MiB of their responses."""
        return np.array([self._counters[0], self._counters[1] / 2**20])

    def data_reads(self):
        """Returns the requests for data so far, without those that check the store's health."""
        return self._counters[2]

    def cpu_seconds(self):
        """Returns the CPU time of the QueryNode, and of the store with its proxy."""
        return np.array([cpu_seconds(self._node.pid), cpu_seconds(self._processes["minio"]["pid"])])

    @contextlib.contextmanager
    def hung_store(self):
        os.kill(self._processes["minio"]["pid"], signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self._processes["minio"]["pid"], signal.SIGCONT)

    def pages_read(self, since, until):
        """Returns the 4 KiB pages of segments and indexes that were requested between two values of `time.time()`."""
        pages = set()
        for line in (self._args.work / "counters.log").read_text().splitlines():
            when, method, path, span = line.split()
            if since <= float(when) < until and method == "GET" and re.search("/(segments|indexes)/", path):
                first, last = (0, 0) if span == "-" else map(int, span.split("-"))
                pages.update((path, page) for page in range(first // 4096, last // 4096 + 1))
        return pages

    def stored_mib(self, names):
        ids = [self.client.describe_collection(name)["collection_id"] for name in names]
        return sum(allocated_mib(path) for each in ids for path in (self.data / "minio").glob(f"*/*/*/{each}"))

    def create(self, name):
        schema = self.client.create_schema().add_field("id", DataType.INT64, is_primary=True)
        self.client.create_collection(name, schema=schema.add_field("vector", DataType.FLOAT_VECTOR, dim=DIM))
        index = self.client.prepare_index_params()
        index.add_index("vector", index_type="AUTOINDEX", metric_type="COSINE")
        self.client.create_index(name, index, sync=False)

    def insert(self, name, ids, vectors):
        # A packed float field has the encoding of a bytes field, which saves converting each value.
        packed = schema_pb2.BytesArray(data=[vectors.astype("<f4").tobytes()]).SerializeToString()
        columns = [
            schema_pb2.FieldData(type=schema_pb2.Int64, field_name="id",
                                 scalars=schema_pb2.ScalarField(long_data=schema_pb2.LongArray(data=ids.tolist()))),
            schema_pb2.FieldData(type=schema_pb2.FloatVector, field_name="vector",
                                 vectors=schema_pb2.VectorField(dim=DIM, float_vector=schema_pb2.FloatArray.FromString(packed)))]
        request = milvus_pb2.InsertRequest(collection_name=name, num_rows=len(ids), fields_data=columns)
        response = self.stub.Insert(request, timeout=TIMEOUT_S)
        assert response.insert_cnt == len(ids), response.status

    def search(self, name, query, **options):
        return self.client.search(name, [query.tolist()], limit=TOP_K, timeout=TIMEOUT_S, **options)[0]

    def responds(self, name, query):
        with contextlib.suppress(MilvusException):
            return len(self.search(name, query)) == TOP_K
        return False


def tenant_names(args):
    return [f"tenant_{number}" for number in range(args.tenants)]


def load(args, cluster, corpus):
    tenants = tenant_names(args)
    cluster.create(LARGE)
    for number, (ids, vectors, _) in enumerate(corpus.batches(TENANT_ROWS)):
        cluster.insert(LARGE, ids, vectors)
        if number < len(tenants):
            cluster.create(tenants[number])
            cluster.insert(tenants[number], ids, vectors)
            cluster.stub.Flush(milvus_pb2.FlushRequest(collection_names=[tenants[number]]), timeout=TIMEOUT_S)
    cluster.client.flush(LARGE)
    while True:  # Waits for a period without builds and compactions, after which replaced files are deleted.
        before = cpu_seconds(cluster.launcher.pid)
        time.sleep(args.settle_seconds)
        if cpu_seconds(cluster.launcher.pid) - before < args.settle_seconds / 4:
            break
    report("loaded", large_mib=cluster.stored_mib([LARGE]), tenants_mib=cluster.stored_mib(tenants))


def measure_searches(cluster, label, queries, truth=None):
    latencies, results, before, cpu_before = Latencies(), [], cluster.traffic(), cluster.cpu_seconds()
    for query in queries:
        with latencies.timed():
            results.append(hit_ids(cluster.search(LARGE, query)))
    requests, mib = (cluster.traffic() - before) / len(queries)
    node_ms, store_ms = 1000 * (cluster.cpu_seconds() - cpu_before) / len(queries)
    report(label, **latencies.summary(), requests_per_search=requests, mib_per_search=mib,
           node_cpu_ms=node_ms, store_cpu_ms=store_ms,
           **({} if truth is None else {"recall": recall(results, truth)}))


def large(args, cluster, corpus):
    queries, truth = corpus.queries[query_numbers(WORKLOADS[0])], np.load(args.work / "truth.npz")[WORKLOADS[0].name]
    stored_mib = cluster.stored_mib([LARGE])
    cluster.start_node()
    cluster.client.load_collection(LARGE)
    starts = []
    # The cost of a first search depends much on its query. The last new node and its restart run all queries.
    rounds = [("new node", number) for number in reversed(range(args.first_queries))] + [("restarted node", 0)]
    for label, number in rounds:
        cluster.kill_node()
        if label == "new node":
            shutil.rmtree(cluster.node_files)
        time.sleep(SESSION_TTL_S + 2)
        starts.append(time.time())
        before, launched = cluster.traffic(), time.perf_counter()
        cluster.start_node()
        ready, cpu_before = time.perf_counter(), cluster.cpu_seconds()
        wait_for("a search", partial(cluster.responds, LARGE, queries[number]), TIMEOUT_S, interval=POLL_INTERVAL_S)
        now, (requests, mib) = time.perf_counter(), cluster.traffic() - before
        node_s, store_s = cluster.cpu_seconds() - cpu_before
        report(f"{label}: first search", query=number, since_launch_s=now - launched, since_ready_s=now - ready, requests=requests,
               mib=mib, share_of_collection=mib / stored_mib, node_cpu_s=node_s, store_cpu_s=store_s)
        if number == 0:
            measure_searches(cluster, f"{label}: next searches", queries[1:], truth[1:])
    report("fetched again", pages=len(cluster.pages_read(*starts[-2:]) & cluster.pages_read(starts[-1], time.time())))
    measure_searches(cluster, "warm-up", np.tile(queries, (args.warm_rounds, 1)))
    for _ in range(3):
        measure_searches(cluster, "warm", np.tile(queries, (3, 1)))
    cluster.client.release_collection(LARGE)


def check(corpus, tenant, query, hits):
    """Returns the recall of a tenant's hits, and fails if one has a wrong score or vector."""
    first = tenant * TENANT_ROWS
    batches = corpus.batches(TENANT_ROWS, first - first % GENERATED_ROWS, first + TENANT_ROWS)
    *_, (_, vectors, _) = batches
    scores, rows = vectors @ query, np.array(hit_ids(hits)) - first
    assert len(rows) == TOP_K and np.allclose([hit["distance"] for hit in hits], scores[rows], atol=1e-4), tenant
    assert np.allclose([hit["entity"]["vector"] for hit in hits], vectors[rows], atol=1e-6), tenant
    return recall([rows], [np.argsort(-scores)[:TOP_K]])


def corrupt(directory, random):
    """Overwrites parts of every file, and truncates or deletes some of them."""
    for path in list(directory.rglob("*.blocks")):
        with contextlib.suppress(FileNotFoundError), open(path, "r+b") as file:
            size = path.stat().st_size
            for offset in random.integers(size + 1, size=20):
                file.seek(offset)
                file.write(random.bytes(min(512, size - offset)))
            if random.random() < 0.1:
                file.truncate(size // 2)
            elif random.random() < 0.1:
                path.unlink()


def measure_outage(cluster, search, query, cold_tenant):
    """Searches cached and uncached data while the store hangs, and the latter again afterwards."""
    search((0, query))
    cached = Latencies()
    with ThreadPoolExecutor(1) as pool, cluster.hung_store():
        started, cold = time.perf_counter(), pool.submit(search, (cold_tenant, query))
        while not cold.done() and time.perf_counter() < started + OUTAGE_S:
            with cached.timed():
                search((0, query))
            time.sleep(0.1)
        seconds, error = time.perf_counter() - started, cold.exception() if cold.done() else "none yet"
    started = time.perf_counter()
    search((cold_tenant, query))
    report("hung store", **cached.summary(), cold_s=seconds, cold_error=str(error), recovery_s=time.perf_counter() - started)


def tenants(args, cluster, corpus):
    names, random = tenant_names(args), np.random.default_rng(1)
    limit_mib = int(cluster.stored_mib(names) / 4)
    limit = f"{CACHE_LIMIT_SETTING}={limit_mib << 20}"
    weights, searched = 1 / np.arange(1, len(names) + 1), set()

    def requests(count):
        return list(zip(random.choice(len(names), count, p=weights / weights.sum()).tolist(),
                        corpus.queries[random.integers(len(corpus.queries), size=count)]))

    def search(request):
        return cluster.search(names[request[0]], request[1], output_fields=["vector"])

    def measure(label, count):
        first, cold, warm, results, peak_mib, start = Latencies(), Latencies(), Latencies(), [], 0, cluster.traffic()
        for number, request in enumerate(requests(count)):
            before, started = cluster.data_reads(), time.perf_counter()
            results.append((*request, search(request)))
            seconds = time.perf_counter() - started
            (cold if cluster.data_reads() > before else warm).append(seconds)
            if request[0] not in searched:
                searched.add(request[0])
                first.append(seconds)
            if number % 20 == 0:
                peak_mib = max(peak_mib, allocated_mib(cluster.node_files))
        calls, mib = (cluster.traffic() - start) / max(1, len(cold))
        report(label, limit_mib=limit_mib, peak_mib=peak_mib, requests_per_cold_search=calls, mib_per_cold_search=mib,
               **{f"{kind}_{key}": value for kind, each in (("first", first), ("cold", cold), ("warm", warm)) if each
                  for key, value in each.summary().items()},
               recall=float(np.mean([check(corpus, *result) for result in results[-args.checked:]])))

    shutil.rmtree(cluster.node_files, ignore_errors=True)
    cluster.start_node(limit)
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(cluster.client.load_collection, names))
        measure("zipf", args.searches)
        measure_outage(cluster, search, corpus.queries[0], max(set(range(len(names))) - searched, default=len(names) - 1))
        checked = requests(args.checked)
        expected = [hit_ids(hits) for hits in pool.map(search, checked)]
        pending = [(*request, pool.submit(search, request)) for request in checked]
        for *_, hits in pending[len(pending) // 10::len(pending) // 3]:
            hits.result()
            corrupt(cluster.node_files, random)
        report("zipf during corruption",
               changed_results=sum(hit_ids(hits.result()) != ids for (*_, hits), ids in zip(pending, expected)))
        pending = [pool.submit(search, request) for request in requests(200)]
        pending[100].result()
        cluster.kill_node()
        corrupt(cluster.node_files, random)
        cluster.start_node(limit)
    wait_for("the tenants to load", lambda: all(cluster.client.get_load_state(name)["state"].name == "Loaded" for name in names), TIMEOUT_S)
    searched.clear()
    measure("zipf after kill -9 and corruption", args.checked)
    for name in names:
        cluster.client.release_collection(name)


def main():
    steps = {"load": load, "large": large, "tenants": tenants}
    parser = new_parser(__doc__)
    parser.add_argument("step", choices=steps)
    parser.add_argument("work", type=lambda path: Path(path).resolve(), help="directory written by scale.py make")
    parser.add_argument("--launcher", default=ELANUS)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of all roles")
    for option, default, text in (
            ("--delay-ms", 30, "time that the proxy adds to each request"),
            ("--tenants", 500, "small collections"),
            ("--settle-seconds", 70, "load: idle time to wait for; replaced files are deleted after 60"),
            ("--first-queries", 5, "large: queries that are each the first search of a new node"),
            ("--warm-rounds", 30, "large: repetitions of the 100 queries before the warm searches"),
            ("--searches", 2000, "tenants: searches"),
            ("--checked", 300, "tenants: results that are compared with an exact search")):
        parser.add_argument(option, type=int, default=default, help=f"{text} (default: {default})")
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        steps[args.step](args, Cluster(args, stack), Corpus(args.work))


if __name__ == "__main__":
    main()
