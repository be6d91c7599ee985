#!/usr/bin/env python3
"""Searches a collection that is larger than the available memory, with default settings, beside LanceDB.

    python test/bench/scale.py make   WORK --data DATA [--rows 1000000]    compute the exact neighbors
    python test/bench/scale.py load   WORK elanus|lancedb                  ingest, and wait until the indexes are built
    python test/bench/scale.py search WORK elanus|lancedb [--memory-mib N] restart with a cold page cache, and measure

DATA is written by make_data.py. Each row is a distinct mixture of two of its word vectors under a fixed non-linear map,
not a model's embedding. Rows are generated in batches whenever they are needed, so only the stores take disk space.

With --memory-mib, a balloon process takes all available memory but N MiB, which the system under test and the page
cache then share as in a container of that size. The client processes start first, so their memory comes on top. This
needs a machine without swap on which nothing else runs. Bytes read and major faults depend little on the machine, but
latencies depend on its disk.

Only Elanus runs the iterator, concurrent and write workloads. The last one deletes its rows afterwards, but leaves
other segments than `load` did, so it runs only with --write-rate. Needs Linux, numpy and pymilvus; LanceDB needs lancedb.
"""
import contextlib
import importlib
import itertools
import json
import math
import multiprocessing
import os
import subprocess
import sys
import time
from collections import namedtuple
from pathlib import Path

import numpy as np
from pymilvus import DataType, MilvusClient

from harness import ELANUS
from harness.bench.dataset import Dataset, normalize, widen
from harness.bench.server import running_server
from harness.bench.stats import Latencies, hit_ids, recall
from harness.cli import new_parser, report
from harness.process import wait_for
from harness.usage import cpu_seconds, disk_counters

NAME, DIM, BUCKETS, TOPICS = "scale", 768, 100, 20
GENERATED_ROWS, INSERTED_ROWS = 20_000, 2000
WARM_UP_QUERIES, MEASURED_QUERIES = 500, 100
PAGE_HITS = 100

# `filter` and `accepts` take the number of the query; `accepts` also takes the buckets and topics of some rows.
Workload = namedtuple("Workload", "name limit filter accepts")


def _bucket_below(bound):
    return Workload(f"bucket {bound} %", 10, lambda _: f"bucket < {bound}", lambda _, bucket, topic: bucket < bound)


# A row's bucket is independent of its vector. Its topic is the nearest of 20 centers, so that filter excludes most
# neighbors of most queries. The rows of a fixed filter end up in the page cache, unlike those of a changing one.
WORKLOADS = [
    Workload("top 10", 10, lambda _: "", lambda _, bucket, topic: bucket >= 0),
    *map(_bucket_below, (1, 10, 50)),
    Workload("topic", 10, lambda _: "topic == 3", lambda _, bucket, topic: topic == 3),
    Workload("changing 1 %", 10, lambda n: f"bucket == {n % BUCKETS}", lambda n, bucket, topic: bucket == n % BUCKETS),
    Workload("top 100", 100, lambda _: "", lambda _, bucket, topic: bucket >= 0),
]


def query_numbers(workload):
    """Returns the queries of a workload, which neither the warm-up nor another workload uses."""
    first = WARM_UP_QUERIES + MEASURED_QUERIES * WORKLOADS.index(workload)
    return range(first, first + MEASURED_QUERIES)


class Corpus:
    """The rows and queries of a work directory."""

    def __init__(self, work):
        settings = json.loads((work / "corpus.json").read_text())
        self.rows, data = settings["rows"], Dataset(settings["data"])
        self._words, self.queries = data.base, widen(data.queries, DIM)

    def batches(self, size, first=0, end=None):
        """Yields (IDs, vectors, topics). A row does not depend on `size`, which must divide GENERATED_ROWS."""
        words, end = self._words, self.rows if end is None else end
        centers = widen(words[::len(words) // TOPICS][:TOPICS], DIM)
        for block in range(first, end, GENERATED_ROWS):
            others = np.random.default_rng(block).integers(len(words), size=GENERATED_ROWS)
            for start in range(block, min(block + GENERATED_ROWS, end), size):
                ids = np.arange(start, min(start + size, end))
                vectors = widen(normalize(words[ids % len(words)]) + 0.5 * normalize(words[others[ids - block]]), DIM)
                yield ids, vectors, (vectors @ centers.T).argmax(axis=1)


def make(args):
    args.work.mkdir(parents=True, exist_ok=True)
    (args.work / "corpus.json").write_text(json.dumps({"rows": args.rows, "data": str(args.data.resolve())}))
    corpus = Corpus(args.work)
    best = {each.name: (np.full((MEASURED_QUERIES, each.limit), -np.inf, np.float32),
                        np.full((MEASURED_QUERIES, each.limit), -1)) for each in WORKLOADS}
    for ids, vectors, topics in corpus.batches(GENERATED_ROWS):
        for workload in WORKLOADS:
            numbers = np.array(query_numbers(workload))
            accepted = workload.accepts(numbers[:, None], ids % BUCKETS, topics)
            scores = np.where(accepted, corpus.queries[numbers] @ vectors.T, -np.inf)
            merged = [np.hstack(pair) for pair in zip(best[workload.name], (scores, np.where(scores > -np.inf, ids, -1)))]
            top = np.argpartition(-merged[0], workload.limit, axis=1)[:, :workload.limit]
            best[workload.name] = [np.take_along_axis(each, top, 1) for each in merged]
    np.savez(args.work / "truth.npz", **{name: ids for name, (_, ids) in best.items()})
    report("made", rows=args.rows)


def insert(client, ids, vectors, topics):
    client.insert(NAME, [{"id": key, "vector": vector, "bucket": key % BUCKETS, "topic": topic}
                         for key, vector, topic in zip(ids.tolist(), vectors.tolist(), topics.tolist())])


def search_elanus(client, query, expression="", limit=10):
    return hit_ids(client.search(NAME, [query.tolist()], filter=expression, limit=limit)[0])


class Elanus:
    def __init__(self, args, stack):
        settings = [f"elanus.memory.budgetMb={args.budget_mib}", *args.set]
        server = stack.enter_context(running_server(args.launcher, args.store, args.work / "elanus.log", settings))
        self.pid, self.uri, self.client = server.pid, server.uri, server.client
        self._args = args

    def load(self, corpus):
        """Returns the CPU seconds of the server."""
        schema = self.client.create_schema().add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=DIM)
        schema.add_field("bucket", DataType.INT64).add_field("topic", DataType.INT64)
        index = self.client.prepare_index_params()
        index.add_index("vector", index_type="AUTOINDEX", metric_type="COSINE")
        self.client.create_collection(NAME, schema=schema, index_params=index)
        for batch in corpus.batches(INSERTED_ROWS):
            insert(self.client, *batch)
        self.client.flush(NAME)
        while True:  # Waits for a period without builds and compactions, after which replaced files are deleted.
            before = cpu_seconds(self.pid)
            time.sleep(self._args.settle_seconds)
            if cpu_seconds(self.pid) - before < self._args.settle_seconds / 30:
                return cpu_seconds(self.pid)

    def open(self):
        wait_for("the collection to load", lambda: self.client.get_load_state(NAME)["state"].name == "Loaded", math.inf, interval=0.1)

    def search(self, query, expression, limit):
        return search_elanus(self.client, query, expression, limit)


class LanceDb:
    def __init__(self, args, _):
        self.pid, self._args = os.getpid(), args
        self._db = importlib.import_module("lancedb").connect(args.store)

    def load(self, corpus):
        """Returns the CPU seconds of this process, less those of generating the rows."""
        import pyarrow as pa
        start = cpu_seconds(self.pid)
        for _ in corpus.batches(INSERTED_ROWS):
            pass
        generated = cpu_seconds(self.pid)
        schema = pa.schema([("id", pa.int64()), ("vector", pa.list_(pa.float32(), DIM)), ("bucket", pa.int64()), ("topic", pa.int64())])
        rows = (pa.record_batch([ids, pa.FixedSizeListArray.from_arrays(vectors.ravel(), DIM), ids % BUCKETS, topics], schema=schema)
                for ids, vectors, topics in corpus.batches(INSERTED_ROWS))
        table = self._db.create_table(NAME, rows, schema=schema)
        table.create_index(metric="cosine", index_type="IVF_RQ", num_partitions=int(corpus.rows ** 0.5))
        for column in ("bucket", "topic"):
            table.create_scalar_index(column, index_type="BITMAP")
        return cpu_seconds(self.pid) - generated - (generated - start)

    def open(self):
        self._table = self._db.open_table(NAME)

    def search(self, query, expression, limit):
        request = self._table.search(query).distance_type("cosine").limit(limit).select(["id", "_distance"])
        request = request.nprobes(self._args.nprobes).refine_factor(self._args.refine)
        return (request.where(expression, prefilter=True) if expression else request).to_arrow()["id"].to_pylist()


SYSTEMS = {"elanus": Elanus, "lancedb": LanceDb}


def files_of(store):
    return [path for path in store.rglob("*") if path.is_file()]


def load(args):
    corpus = Corpus(args.work)
    with contextlib.ExitStack() as stack:
        system = SYSTEMS[args.system](args, stack)
        cpu_s, written_mib = system.load(corpus), disk_counters(system.pid)["written_mib"]
    raw_mib, disk_mib = 4 * DIM * corpus.rows / 2**20, sum(path.stat().st_size for path in files_of(args.store)) / 2**20
    report("loaded", cpu_s=cpu_s, raw_mib=raw_mib, disk_per_raw=disk_mib / raw_mib, written_per_raw=written_mib / raw_mib)


def evict(store):
    os.sync()
    for path in files_of(store):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def balloon(leave_mib):
    """Occupies all but `leave_mib` of the available memory, in the process that the OOM killer chooses first."""
    available_mib = next(int(line.split()[1]) for line in open("/proc/meminfo") if line.startswith("MemAvailable")) // 1024
    program = ("import mmap, sys; open('/proc/self/oom_score_adj', 'w').write('1000');"
               f"memory = mmap.mmap(-1, {available_mib - leave_mib} << 20, mmap.MAP_PRIVATE | mmap.MAP_POPULATE);"
               "print(flush=True); sys.stdin.read()")
    with subprocess.Popen([sys.executable, "-c", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            if not process.stdout.readline():
                raise SystemExit("The balloon could not be allocated.")
            yield
            if process.poll() is not None:
                raise SystemExit("The balloon was killed, so the figures are invalid.")
        finally:
            process.kill()


class Meter:
    """Measures the CPU time, major faults and disk reads of a process since the meter's creation."""

    def __init__(self, pid):
        self._pid = pid
        self._start = self._sample()

    def _sample(self):
        disk = disk_counters(self._pid)
        return {"cpu_ms": 1000 * cpu_seconds(self._pid), "major_faults": disk["major_faults"], "read_mib": disk["read_mib"]}

    def per_operation(self, count):
        return {name: (value - self._start[name]) / count for name, value in self._sample().items()}


def measure_searches(name, system, corpus, workload, numbers, seconds, truth=None):
    latencies, results, meter, deadline = Latencies(), [], Meter(system.pid), time.monotonic() + seconds
    for number in numbers:
        with latencies.timed():
            results.append(system.search(corpus.queries[number], workload.filter(number), workload.limit))
        if time.monotonic() > deadline:
            break
    quality = {} if truth is None else {"recall": recall(results, [ids[ids >= 0] for ids in truth[:len(results)]])}
    report(name, **latencies.summary(), **quality, **meter.per_operation(len(results)))


def measure_iterator(system, corpus, pages):
    meter, start = Meter(system.pid), time.monotonic()
    iterator = system.client.search_iterator(NAME, [corpus.queries[0].tolist()], batch_size=PAGE_HITS)
    ids = [key for _ in range(pages) for key in hit_ids(iterator.next())]
    iterator.close()
    if not len(ids) == len(set(ids)) == min(pages * PAGE_HITS, corpus.rows):
        raise SystemExit(f"{pages} pages had {len(ids)} hits, of which {len(set(ids))} were distinct.")
    report("iterator, all pages", pages=pages, seconds=time.monotonic() - start, **meter.per_operation(1))


_client_corpus = None


def _start_client(work, started):
    global _client_corpus
    _client_corpus = Corpus(work)
    started.wait()


def _search_during(uri, first_query, start, end):
    """Runs in a client process, between two Unix times."""
    latencies, queries = Latencies(), _client_corpus.queries
    with contextlib.closing(MilvusClient(uri)) as client:
        time.sleep(max(0, start - time.time()))
        for number in itertools.takewhile(lambda _: time.time() < end, itertools.count(first_query)):
            with latencies.timed():
                search_elanus(client, queries[number % len(queries)])
    return latencies


def _write_during(uri, rate, start, end):
    """Runs in a client process, between two Unix times. Returns the number of inserted rows."""
    written, first = 0, _client_corpus.rows
    with contextlib.closing(MilvusClient(uri)) as client:
        for batch in _client_corpus.batches(200, first, first + int(rate * (end - start))):
            time.sleep(max(0, start + written / rate - time.time()))
            if time.time() >= end:
                break
            insert(client, *batch)
            written += len(batch[0])
    return written


def start_clients(work, count):
    """Returns a pool whose processes have all allocated their memory."""
    context = multiprocessing.get_context("spawn")  # gRPC is not fork-safe.
    started = context.Barrier(count + 1)
    pool = context.Pool(count, _start_client, (work, started))
    started.wait(timeout=300)
    return pool


def measure_concurrently(name, system, pool, clients, seconds, write_rate=0):
    start = time.time() + 2  # Leaves time to connect.
    meter, period = Meter(system.pid), (start, start + seconds)
    writer = pool.apply_async(_write_during, (system.uri, write_rate, *period)) if write_rate else None
    results = pool.starmap(_search_during, [(system.uri, 127 * number, *period) for number in range(clients)], 1)
    latencies = Latencies(itertools.chain(*results))
    writes = {"rows_per_s": writer.get() / seconds} if writer else {}
    report(name, clients=clients, qps=len(latencies) / seconds, **writes, **latencies.summary(), **meter.per_operation(len(latencies)))


def search(args):
    corpus, truth, is_elanus = Corpus(args.work), dict(np.load(args.work / "truth.npz")), args.system == "elanus"
    with contextlib.ExitStack() as stack:
        if is_elanus:
            pool = stack.enter_context(start_clients(args.work, max(2, args.clients)))
        else:
            importlib.import_module("lancedb")  # Like pymilvus, it is loaded before the balloon.
        evict(args.store)
        if args.memory_mib:
            stack.enter_context(balloon(args.memory_mib))
        start, read_before = time.monotonic(), 0 if is_elanus else disk_counters(os.getpid())["read_mib"]
        system = SYSTEMS[args.system](args, stack)
        system.open()
        system.search(corpus.queries[-1], "", 10)
        report("first search", seconds=time.monotonic() - start, read_mib=disk_counters(system.pid)["read_mib"] - read_before)
        measure_searches("warm-up", system, corpus, WORKLOADS[0], range(WARM_UP_QUERIES), args.seconds)
        for workload in WORKLOADS:
            measure_searches(workload.name, system, corpus, workload, query_numbers(workload), args.seconds, truth[workload.name])
        if is_elanus and args.pages:
            measure_iterator(system, corpus, args.pages)
        if is_elanus and args.clients:
            measure_concurrently("concurrent", system, pool, args.clients, args.seconds)
        if is_elanus and args.write_rate:
            measure_concurrently("while writing", system, pool, 1, args.seconds, args.write_rate)
            system.client.delete(NAME, filter=f"id >= {corpus.rows}")


def main():
    steps = {"make": make, "load": load, "search": search}
    parser = new_parser(__doc__)
    parser.add_argument("step", choices=steps)
    parser.add_argument("work", type=Path, help="directory for the exact neighbors and the stores")
    parser.add_argument("system", nargs="?", choices=SYSTEMS, default="elanus")
    parser.add_argument("--data", type=Path, help="make: directory written by make_data.py")
    parser.add_argument("--launcher", default=ELANUS)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of Elanus")
    for option, default, text in (
            ("--rows", 1_000_000, "make: size of the collection"),
            ("--budget-mib", 1024, "memory budget of Elanus, which cannot see the balloon"),
            ("--settle-seconds", 70, "load: idle time to wait for; replaced files are deleted after 60"),
            ("--memory-mib", 0, "search: memory to leave; 0 for all"),
            ("--seconds", 20, "search: time limit of each workload"),
            ("--pages", 100, "search: iterator pages of 100 hits; 0 for none"),
            ("--clients", 16, "search: processes of the concurrent workload; 0 for none"),
            ("--write-rate", 0, "search: rows per second that are inserted while one client searches"),
            ("--nprobes", 200, "LanceDB's lists per search"),
            ("--refine", 5, "LanceDB's refine factor")):
        parser.add_argument(option, type=int, default=default, help=f"{text} (default: {default})")
    args = parser.parse_args()
    if args.step == "make" and args.data is None:
        parser.error("make needs --data")
    args.store = args.work / args.system
    steps[args.step](args)


if __name__ == "__main__":
    main()
