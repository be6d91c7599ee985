#!/usr/bin/env python3
"""Measures a Milvus-compatible server through pymilvus, on a flushed collection with an HNSW index.

    python test/bench/end_to_end.py --data DATA --pid SERVER_PID > results.jsonl

Prints one line of JSON per measurement. CPU times are per query or row; `other_cores` is the load from processes
other than the server and the clients. Any failed request aborts the run. Needs Linux, numpy and pymilvus.
"""
import os
import time
from collections import defaultdict

import numpy as np
import pymilvus

from harness.bench import collection
from harness.bench.clients import ClientProcess, search_concurrently
from harness.bench.collection import NAME, TIMEOUT_S, TOP_K
from harness.bench.dataset import Dataset, exact_neighbors
from harness.bench.server import disable_recall_target
from harness.bench.stats import Latencies, hit_ids, recall
from harness.bench.workloads import QueryByKey, Search, SteadyInsert, bounded_range
from harness.cli import report, server_parser
from harness.usage import Usage, memory_mib

STEPS = ["ddl", "insert", "index", "search", "batch", "filter", "query", "read_your_write", "consistency", "mutate"]
LEVELS = ["Strong", "Bounded", "Session", "Eventually"]
READ_YOUR_WRITE_FIRST_ID = 10_000_000
WRITER_FIRST_ID = 20_000_000


class Benchmark:
    """Has one public method per step. The steps after `index` need `insert` and `index` to have run."""

    def __init__(self, args):
        self.args = args
        self.data = Dataset(args.data)
        self.base = np.array(self.data.base[:args.rows])
        self.words = self.data.words
        self.ground_truth = exact_neighbors(self.base, self.data.queries, TOP_K)
        self.filtered_ground_truth = {permille: self._filtered_neighbors(permille) for permille in (10, 100, 500)}
        self.client = pymilvus.MilvusClient(args.uri, timeout=TIMEOUT_S)
        self.processes = [ClientProcess(args.uri, args.data) for _ in range(max(2, *args.clients))]

    def ddl(self):
        """Times creating, indexing and loading an empty collection, then sequential creation alone."""
        cycles = Latencies()
        for number in bounded_range(10, seconds=90):
            name = f"{NAME}_cycle{number}"
            with cycles.timed():
                collection.create(self.client, name, self.data.dim)
                collection.create_index(self.client, name)
                collection.load(self.client, name)
            self.client.drop_collection(name)
        report("create_index_load", **cycles.summary())

        creates = Latencies()
        for number in bounded_range(50, seconds=15):
            with creates.timed():
                collection.create(self.client, f"{NAME}_{number}", self.data.dim)
        for number in range(len(creates)):
            self.client.drop_collection(f"{NAME}_{number}")
        report("create", collections_per_s=len(creates) / sum(creates))

    def insert(self):
        """Inserts half of the rows in batches of 1,000 and half in batches of 10,000."""
        self.client.drop_collection(NAME)
        collection.create(self.client, NAME, self.data.dim)
        disable_recall_target(self.client, NAME)
        half = len(self.base) // 2
        self._measure_writes(self.client.insert, self._rows, range(half), 1000)
        self._measure_writes(self.client.insert, self._rows, range(half, len(self.base)), 10_000)

    def index(self):
        """Times flush, index build and load, up to the first Strong search."""
        with Usage(self.args.pid) as usage:
            self.client.flush(NAME, timeout=TIMEOUT_S)
            collection.create_index(self.client, NAME)
            collection.await_indexed(self.client, NAME)
            collection.load(self.client, NAME)
            collection.search(self.client, self.data.queries[:1].tolist(), level="Strong")
        report("index", elapsed_s=usage.elapsed_s, server_cpu_s=usage.server_cpu_s, other_cores=usage.other_cores)

    def search(self):
        """For each ef, measures recall over a fixed set of 1,000 queries, then single-query searches."""
        for ef in self.args.ef:
            recall_pass = Search(seconds=15, ef=ef, nq=100, max_calls=10, warmup_calls=0)
            self._measure_search("recall", recall_pass, 1, self.ground_truth)
            for clients in self.args.clients:
                self._measure_search("search", Search(self.args.seconds, ef), clients, self.ground_truth)

    def batch(self):
        """Searches with 10 and 100 queries per call."""
        for nq in (10, 100):
            search = Search(self.args.seconds, nq=nq, warmup_calls=2)
            for clients in self.args.clients[:2]:
                self._measure_search("batch", search, clients, self.ground_truth)

    def filter(self):
        """Searches with filters that match 1%, 10% and 50% of the rows."""
        for permille, ground_truth in self.filtered_ground_truth.items():
            search = Search(self.args.seconds, expression=f"bucket < {permille}")
            for clients in self.args.clients[:2]:
                self._measure_search(f"filter {permille // 10}%", search, clients, ground_truth)

    def query(self):
        """Queries by 1 and 100 primary keys."""
        for keys in (1, 100):
            with Usage(self.args.pid) as usage:
                self.processes[0].start(QueryByKey(min(3, self.args.seconds), keys, len(self.base)))
                latencies = self.processes[0].result().latencies
            report("query", keys=keys, **latencies.summary(), **usage.per_operation(len(latencies)))

    def read_your_write(self):
        """Times a single-row insert together with a Strong search that must return the row."""
        random, latencies, missed = np.random.default_rng(99), Latencies(), 0
        for number in bounded_range(200, seconds=30):
            noise = 0.5 * random.standard_normal((1, self.data.dim)).astype(np.float32)
            [row] = collection.make_rows([READ_YOUR_WRITE_FIRST_ID + number], self.data.queries[number] + noise)
            with latencies.timed():
                self.client.insert(NAME, [row], timeout=TIMEOUT_S)
                response = collection.search(self.client, [row["vec"]], level="Strong")
            missed += row["id"] not in hit_ids(response[0])
        report("read_your_write", missed=missed, **latencies.summary())

    def consistency(self):
        """Measures search latency at each consistency level while another client inserts.

        Unindexed rows accumulate during this step, so each case runs twice, in mirrored order.
        """
        reader, writer = self.processes[:2]
        cases = [("Bounded", False)] + [(level, True) for level in LEVELS]
        seconds = self.args.seconds / 2
        latencies, write_rates = defaultdict(Latencies), defaultdict(list)
        for number, case in enumerate(cases + cases[::-1]):
            level, with_writer = case
            if with_writer:
                writer.start(SteadyInsert(seconds + 2.5, WRITER_FIRST_ID + 1_000_000 * number))
                time.sleep(1)
            [reads] = search_concurrently([reader], Search(seconds, level=level, warmup_calls=5))
            latencies[case] += reads.latencies
            if with_writer:
                writes = writer.result()
                write_rates[case].append(round(SteadyInsert.BATCH_ROWS * len(writes.latencies) / writes.elapsed_s))
        for case in cases:
            report("consistency", level=case[0], writer_rows_per_s=write_rates[case], **latencies[case].summary())

    def mutate(self):
        """Upserts and deletes 5,000 rows, then times one Strong query for the deleted rows."""
        ids = range(min(5000, len(self.base)))
        self._measure_writes(self.client.upsert, self._rows, ids, 1000)
        self._measure_writes(self.client.delete, list, ids, 1000)
        start = time.perf_counter()
        rows = self.client.query(NAME, f"id < {len(ids)}", ["id"], TIMEOUT_S, consistency_level="Strong", limit=10)
        report("query_after_delete", elapsed_ms=1000 * (time.perf_counter() - start), remaining_rows=len(rows))

    def _filtered_neighbors(self, permille):
        ids = np.flatnonzero(collection.buckets(range(len(self.base))) < permille)
        return ids[exact_neighbors(self.base[ids], self.data.queries[:500], TOP_K)]

    def _rows(self, ids):
        return collection.make_rows(ids, self.base[ids], self.words)

    def _measure_writes(self, operation, make_payload, ids, batch_rows):
        """Applies a client method to `ids` in batches. Throughput excludes the time spent building payloads."""
        latencies = Latencies()
        with Usage(self.args.pid) as usage:
            for start in range(0, len(ids), batch_rows):
                payload = make_payload(ids[start:start + batch_rows])
                with latencies.timed():
                    operation(NAME, payload, timeout=TIMEOUT_S)
        report(operation.__name__, batch_rows=batch_rows, rows_per_s=len(ids) / sum(latencies),
               **usage.per_operation(len(ids)))

    def _measure_search(self, measurement, search, clients, ground_truth):
        with Usage(self.args.pid) as usage:
            results = search_concurrently(self.processes[:clients], search)
        latencies = Latencies(latency for result in results for latency in result.latencies)
        ids_by_query = {query: ids for result in results for query, ids in result.ids_by_query.items()
                        if query < len(ground_truth)}
        queries = search.nq * len(latencies)
        report(measurement, ef=search.ef, nq=search.nq, clients=clients,
               qps=queries / max(result.elapsed_s for result in results),
               recall=recall(ids_by_query.values(), ground_truth[list(ids_by_query)]), **latencies.summary(),
               **usage.per_operation(queries + sum(result.warmup_calls for result in results)))


def main():
    parser = server_parser(__doc__)
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--ef", type=int, nargs="+", default=[16, 32, 64, 128, 256])
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 4, 8], help="numbers of concurrent clients")
    parser.add_argument("--seconds", type=float, default=4, help="duration of each search measurement")
    parser.add_argument("--steps", nargs="+", choices=STEPS, default=STEPS)
    args = parser.parse_args()

    benchmark = Benchmark(args)
    report("conditions", date=time.strftime("%Y-%m-%d"), server=benchmark.client.get_server_version(),
           pymilvus=pymilvus.__version__, cores=os.cpu_count(), rows=len(benchmark.base), seconds=args.seconds)
    report("memory", after="start", **memory_mib(args.pid))
    try:
        for step in args.steps:
            getattr(benchmark, step)()
            report("memory", after=step, **memory_mib(args.pid))
    finally:
        benchmark.client.drop_collection(NAME)


if __name__ == "__main__":
    main()
