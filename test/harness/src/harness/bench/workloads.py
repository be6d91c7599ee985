"""The request loops that run in the client processes of the end-to-end benchmark."""
import time
from dataclasses import dataclass, field

import numpy as np

from harness.bench import collection
from harness.bench.stats import Latencies, hit_ids

MAX_CALLS = 20_000


@dataclass
class Result:
    latencies: Latencies
    elapsed_s: float
    warmup_calls: int = 0
    ids_by_query: dict = field(default_factory=dict)  # The first result of each query, for computing recall.


def bounded_range(count, seconds):
    """Like range(count), but stops once `seconds` have elapsed."""
    deadline = time.perf_counter() + seconds
    for number in range(count):
        if time.perf_counter() >= deadline:
            return
        yield number


@dataclass
class Search:
    """Searches in a closed loop, cycling through the queries from `first_query`."""

    seconds: float
    ef: int = collection.DEFAULT_EF
    nq: int = 1
    level: str = "Bounded"
    expression: str = ""
    warmup_calls: int = 20
    max_calls: int = MAX_CALLS
    first_query: int = 0
    start_at: float = 0  # A time.time() value that lets concurrent clients start together after their warm-up.

    def run(self, client, queries):
        warmup_calls = 0
        for call in bounded_range(self.warmup_calls, seconds=1):
            self._search(client, [queries[(self.first_query + call) % len(queries)]])
            warmup_calls += 1
        time.sleep(max(0, self.start_at - time.time()))

        latencies, first_hits, start = Latencies(), {}, time.perf_counter()
        for call in bounded_range(self.max_calls, self.seconds):
            numbers = [(self.first_query + call * self.nq + i) % len(queries) for i in range(self.nq)]
            vectors = [queries[number] for number in numbers]
            with latencies.timed():
                response = self._search(client, vectors)
            for number, hits in zip(numbers, response):
                first_hits.setdefault(number, hits)
        elapsed_s = time.perf_counter() - start
        return Result(latencies, elapsed_s, warmup_calls, {query: hit_ids(hits) for query, hits in first_hits.items()})

    def _search(self, client, vectors):
        return collection.search(client, vectors, self.ef, self.level, self.expression)


@dataclass
class QueryByKey:
    """Queries `keys` scattered primary keys per call in a closed loop."""

    seconds: float
    keys: int
    rows: int

    def run(self, client, _queries):
        latencies, start = Latencies(), time.perf_counter()
        for call in bounded_range(MAX_CALLS, self.seconds):
            ids = [(call * 7919 + i * 104729) % self.rows for i in range(self.keys)]
            with latencies.timed():
                rows = client.query(collection.NAME, f"id in {ids}", ["id", "word"], timeout=collection.TIMEOUT_S)
            assert len(rows) == len(set(ids)), f"{len(rows)} rows for {len(set(ids))} keys"
        return Result(latencies, time.perf_counter() - start)


@dataclass
class SteadyInsert:
    """Inserts 500 rows per second, using the queries as vectors."""

    BATCH_ROWS = 50
    INTERVAL_S = 0.1

    seconds: float
    first_id: int

    def run(self, client, queries):
        vectors = np.asarray(queries, np.float32)
        latencies, start = Latencies(), time.perf_counter()
        for call in bounded_range(MAX_CALLS, self.seconds):
            numbers = call * self.BATCH_ROWS + np.arange(self.BATCH_ROWS)
            rows = collection.make_rows(self.first_id + numbers, vectors[numbers % len(vectors)])
            with latencies.timed():
                client.insert(collection.NAME, rows, timeout=collection.TIMEOUT_S)
            time.sleep(max(0, start + (call + 1) * self.INTERVAL_S - time.perf_counter()))
        return Result(latencies, time.perf_counter() - start)
