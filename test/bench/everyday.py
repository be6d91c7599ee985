#!/usr/bin/env python3
"""Measures the CPU time of what an application does besides a plain top-10 search, with default settings.

    python test/bench/everyday.py SYSTEM --data DATA

DATA is written by make_sentences.py. SYSTEM is one of:
  elanus    a server, whose whole CPU time is counted (needs pymilvus 3)
  tantivy   the keyword searches in Tantivy, in this process
  duckdb    the scalar queries in DuckDB, in this process (also needs pyarrow)

Filters change with every request, so no cached result is reused. The `beside` steps are searches of a small collection
while other clients load the large one. `beside upserts` and `dense during its upserts` rewrite its rows.

The `dense` steps report the recall of a sample of their calls, and `hybrid` that of its dense search when run alone. The
exact results are computed after each step: by numpy, or by the server for filters on text and JSON. Needs Linux and numpy.
"""
import contextlib
import functools
import itertools
import math
import multiprocessing
import os
import random
import re
import tempfile
import time
from pathlib import Path

import numpy as np
from pymilvus import AnnSearchRequest, DataType, Function, FunctionType, MilvusClient, RRFRanker

from default_settings import cores_used
from harness import Failure
from harness.bench.dataset import Dataset
from harness.bench.server import RECALL_TARGET, running_server
from harness.bench.stats import Latencies, hit_ids, recall
from harness.cli import new_parser, report
from harness.process import wait_for
from harness.usage import cpu_seconds, disk_counters, memory_mib

LARGE, SMALL, SMALL_ROWS, BATCH_ROWS = "large", "small", 20_000, 2000
SHOPS, RECALL_CALLS, HYBRID_CANDIDATES = 1000, 200, 20

# Conditions on the metadata that --json adds to the dynamic field.
JSON_FILTERS = {
    "dynamic string": lambda n: f'language != "language-{n % 30}"',
    "dynamic date range": lambda n: f'created >= "{2000 + n % 20}-06"',
    "dynamic nested path": lambda n: f'source["page"] >= {n % 300}',
    "dynamic array": lambda n: f'json_contains_any(tags, ["tag-{n % 10}", "tag-{n % 7 + 10}"])',
    "dynamic rare key": lambda n: f"rating >= {n % 3}",
    "dynamic document id": lambda n: f'document == "{document_id(n)}"',
}


def document_id(number):
    return f"{random.Random(number).getrandbits(128):032x}"


class Passages:
    """The rows: a passage and its vector, two declared fields, and undeclared metadata."""

    def __init__(self, args):
        data, generator = Dataset(args.data), np.random.default_rng(1)
        self.texts = (args.data / "texts.txt").read_text().splitlines()[:args.rows]
        self.base, self.queries, self.has_json, count = data.base, data.queries, args.json, len(self.texts)
        self.shop, self.price = generator.integers(SHOPS, size=count), generator.uniform(0, 100, count)
        self.year = generator.integers(2000, 2026, size=count)

    def rows(self, start, end):
        return [{"id": row, "vector": vector, "text": self.texts[row], "shop": int(self.shop[row]), "price": float(self.price[row]),
                 "year": int(self.year[row]), **(self.metadata(row) if self.has_json else {})}
                for row, vector in zip(range(start, end), self.base[start:end].tolist(), strict=True)]

    def metadata(self, row):
        """Returns about 1 KB of JSON, like that of a document loader."""
        pick = random.Random(row).randrange
        metadata = {"language": f"language-{pick(30)}", "created": f"{self.year[row]}-{pick(1, 13):02}-{pick(1, 29):02}",
                    "document": document_id(row // 20), "source": {"path": f"manuals/{row // 20}.pdf", "page": pick(400)},
                    "tags": [f"tag-{pick(20)}" for _ in range(pick(6))], "title": self.texts[row // 20],
                    "context": " ".join(self.texts[pick(len(self.texts))] for _ in range(8)),
                    **{f"feature_{index}": pick(1000) / 10 for index in range(10)}}
        return metadata | {"rating": pick(6)} if pick(20) == 0 else metadata

    def words(self, number, count):
        return " ".join(random.Random(number).choice(self.texts).lower().split()[:count])

    def vector(self, number):
        return [self.queries[number % len(self.queries)].tolist()]


class Exact:
    """Exact searches of the large collection. Each takes the numbers of calls, and returns a list of IDs for each."""

    def __init__(self, client, passages):
        self.client, self.passages = client, passages
        self.ids, self.base = np.arange(len(passages.texts)), passages.base[:len(passages.texts)]
        self.norms = np.sqrt(np.einsum("ij,ij->i", self.base, self.base))

    def nearest(self, numbers, limit=10, matches=None):
        """`matches` returns the mask of the rows that pass the filter of a call."""
        return [self.best(scores, self.ids[matches(number)] if matches else self.ids, limit) for number, scores in self.scores(numbers)]

    def nearest_by_shop(self, numbers, group_size=1):
        results = []
        for _, scores in self.scores(numbers):
            shop_scores = np.full(SHOPS, -np.inf, scores.dtype)
            np.maximum.at(shop_scores, self.passages.shop, scores)
            groups = (self.ids[self.passages.shop == shop] for shop in np.argsort(-shop_scores)[:10])
            results.append([row for group in groups for row in self.best(scores, group, group_size)])
        return results

    def scanned_by_server(self, numbers, condition):
        return [hit_ids(self.client.search(LARGE, self.passages.vector(number), condition(number), 10, anns_field="vector",
                                           search_params={"params": {RECALL_TARGET: 1}})[0]) for number in numbers]

    def scores(self, numbers):
        for start in range(0, len(numbers), 50):  # Blocks bound the size of the matrix.
            block = numbers[start:start + 50]
            queries = np.array([self.passages.vector(number)[0] for number in block], np.float32)
            yield from zip(block, queries @ self.base.T / self.norms, strict=True)

    @staticmethod
    def best(scores, rows, limit):
        return (rows if len(rows) <= limit else rows[np.argpartition(-scores[rows], limit)[:limit]]).tolist()


def recall_figures(found, exact_search):
    """`found` has the IDs of each call by its number. Calls whose filter matches no row do not count."""
    pairs = [(ids, expected) for ids, expected in zip(found.values(), exact_search(list(found)), strict=True) if expected]
    return {"recall": recall(*zip(*pairs))} if pairs else {}


class Steps:
    def __init__(self, args, pid):
        self.args, self.pid = args, pid

    def is_selected(self, step):
        return re.search(self.args.steps, step)

    def measure(self, step, call, judge=None):
        """Calls `call` with increasing numbers, first to warm up and then for as long to measure.

        For a search, `judge` returns further figures, given the IDs that a sample of the measured calls found, by their numbers.
        """
        if not self.is_selected(step):
            return
        numbers = itertools.count(1)
        for _ in range(2):
            before, latencies, found, deadline = cpu_seconds(self.pid), Latencies(), [], time.monotonic() + self.args.seconds
            while time.monotonic() < deadline:
                number = next(numbers)
                with latencies.timed():
                    result = call(number)
                if judge:
                    found.append((number, hit_ids(result[0])))
        cpu_ms = 1000 * (cpu_seconds(self.pid) - before) / len(latencies)
        quality = judge(dict(random.Random(1).sample(found, min(len(found), RECALL_CALLS)))) if judge else {}
        report(step, system=self.args.system, cpu_ms=cpu_ms, **latencies.summary(), **quality)


def create(client, name, dim):
    schema = client.create_schema(enable_dynamic_field=True).add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=dim).add_field("terms", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_field("text", DataType.VARCHAR, max_length=2000, enable_analyzer=True, enable_match=True)
    schema.add_field("shop", DataType.INT64).add_field("price", DataType.DOUBLE)
    schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["terms"]))
    index = client.prepare_index_params()
    index.add_index("vector", index_type="AUTOINDEX", metric_type="COSINE")
    index.add_index("terms", index_type="AUTOINDEX", metric_type="BM25")
    client.create_collection(name, schema=schema, index_params=index)


def load(server, passages, unflushed_rows):
    def insert(name, start, end):
        for first in range(start, end, BATCH_ROWS):
            server.client.insert(name, passages.rows(first, min(first + BATCH_ROWS, end)))

    count = len(passages.texts)
    for name, rows in (SMALL, min(SMALL_ROWS, count)), (LARGE, count - unflushed_rows):
        if not server.client.has_collection(name):
            create(server.client, name, passages.base.shape[1])
            insert(name, 0, rows)
            server.client.flush(name)
        server.client.load_collection(name)
    wait_for("compactions and index builds", lambda: cores_used(server.pid, 12) < 0.1, math.inf)
    sizes = {part.name: sum(file.stat().st_blocks for file in part.rglob("*")) // 2048 for part in server.data.iterdir() if part.is_dir()}
    report("loaded", cpu_s=cpu_seconds(server.pid), directory_mib=sizes, **disk_counters(server.pid), **memory_mib(server.pid))
    insert(LARGE, count - unflushed_rows, count)


def measure_searches(steps, client, passages, exact):
    def search(n, limit=10, **options):
        return client.search(LARGE, passages.vector(n), anns_field="vector", limit=limit, **options)

    def dense(step, call, exact_search, **options):
        steps.measure(step, call, lambda found: recall_figures(found, functools.partial(exact_search, **options)))

    def filtered(step, condition, matches=None):
        if matches:
            dense(step, lambda n: search(n, filter=condition(n)), exact.nearest, matches=matches)
        else:
            dense(step, lambda n: search(n, filter=condition(n)), exact.scanned_by_server, condition=condition)

    def judge_dense_search(fused):
        found = {n: hit_ids(search(n, HYBRID_CANDIDATES)[0]) for n in fused}
        return {"dense_recall": recall(found.values(), exact.nearest(list(found), HYBRID_CANDIDATES))}

    dense("dense", search, exact.nearest)
    dense("dense with text", lambda n: search(n, output_fields=["text", "price"]), exact.nearest)
    dense("dense, limit 100", lambda n: search(n, 100), exact.nearest, limit=100)
    filtered("dense, one of 1,000 shops", lambda n: f"shop == {n % SHOPS}", lambda n: passages.shop == n % SHOPS)
    filtered("dense, changing range", lambda n: f"price > {30 + n / 1000}", lambda n: passages.price > 30 + n / 1000)
    filtered("dense, dynamic field", lambda n: f"year >= {2000 + n % 20} and id != {n}",
             lambda n: (passages.year >= 2000 + n % 20) & (exact.ids != n))
    if passages.has_json:
        for step, condition in JSON_FILTERS.items():
            filtered(f"dense, {step}", lambda n, condition=condition: f"{condition(n)} and id != {n}")
    filtered("dense, text match", lambda n: f'text_match(text, "{passages.words(n, 2)}")')
    dense("dense, grouped by shop", lambda n: search(n, group_by_field="shop"), exact.nearest_by_shop)
    dense("dense, 3 in each group", lambda n: search(n, group_by_field="shop", group_size=3, strict_group_size=True),
          exact.nearest_by_shop, group_size=3)
    for count in 3, 12:
        steps.measure(f"keywords, {count} terms",
                      lambda n, count=count: client.search(LARGE, [passages.words(n, count)], anns_field="terms", limit=10))
    steps.measure("hybrid", lambda n: client.hybrid_search(
        LARGE, [AnnSearchRequest(passages.vector(n), "vector", {}, HYBRID_CANDIDATES),
                AnnSearchRequest([passages.words(n, 5)], "terms", {}, HYBRID_CANDIDATES)], RRFRanker(), limit=10), judge_dense_search)
    steps.measure("first iterator page", lambda n: client.search_iterator(LARGE, passages.vector(n), 100, anns_field="vector").next())


def measure_queries(steps, client, passages):
    def count(step, condition):
        steps.measure(step, lambda n: client.query(LARGE, condition(n), ["count(*)"]))

    count("phrase count", lambda n: f'phrase_match(text, "{passages.words(n, 2)}", 0)')
    count("count", lambda n: f"price > {30 + n / 1000}")
    count("substring count", lambda n: f'text like "%{passages.words(n, 1)}%"')
    steps.measure("order by", lambda n: client.query(LARGE, f"price > {n / 1000}", ["text", "price"], order_by=["price:desc"], limit=10))
    steps.measure("group by", lambda n: client.query(
        LARGE, f"price > {n / 1000}", ["shop", "count(*)", "avg(price)"], group_by_fields=["shop"], limit=1000))


def disturb(kind, uri, args, stop):
    client, passages = MilvusClient(uri), Passages(args)
    for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count(1)):
        if kind == "upserts":
            start = number * BATCH_ROWS % (len(passages.texts) - BATCH_ROWS)
            client.upsert(LARGE, passages.rows(start, start + BATCH_ROWS))
        elif kind == "batch searches":
            client.search(LARGE, passages.queries[:200].tolist(), anns_field="vector", limit=100)
        else:
            client.query(LARGE, f'text like "%{passages.words(number, 1)}%x%"', ["count(*)"])


def measure_isolation(steps, server, passages, exact):
    def search(name, n):
        return server.client.search(name, passages.vector(n), anns_field="vector", limit=10)

    context = multiprocessing.get_context("spawn")
    for kind, clients in ("nothing", 0), ("batch searches", 4), ("scans", 4), ("upserts", 1):
        searches_large = kind == "upserts" and steps.is_selected("dense during its upserts")
        if not (searches_large or steps.is_selected(f"beside {kind}")):
            continue
        stop = context.Event()
        others = [context.Process(target=disturb, args=(kind, server.uri, steps.args, stop), daemon=True) for _ in range(clients)]
        for other in others:
            other.start()
        time.sleep(5)
        steps.measure(f"beside {kind}", lambda n: search(SMALL, n))
        if searches_large:  # The upserts keep the vectors, and so the exact results.
            steps.measure("dense during its upserts", lambda n: search(LARGE, n), lambda found: recall_figures(found, exact.nearest))
        stop.set()
        for other in others:
            other.join()
            if other.exitcode != 0:
                raise Failure(f"a client of the {kind} exited with {other.exitcode}")


def run_elanus(args, passages, directory):
    with running_server(args.launcher, directory / "data", directory / "server.log", []) as server:
        exact = Exact(server.client, passages)
        load(server, passages, args.unflushed_rows)
        steps = Steps(args, server.pid)
        measure_searches(steps, server.client, passages, exact)
        measure_queries(steps, server.client, passages)
        measure_isolation(steps, server, passages, exact)


def run_tantivy(args, passages, directory):
    import tantivy

    index = tantivy.Index(tantivy.SchemaBuilder().add_text_field("text").build(), path=str(directory))
    writer = index.writer(1 << 30, 1)
    for text in passages.texts:
        writer.add_document(tantivy.Document(text=text))
    writer.commit()
    writer.wait_merging_threads()
    index.reload()
    steps, searcher = Steps(args, os.getpid()), index.searcher()
    for count in 3, 12:
        steps.measure(f"keywords, {count} terms",
                      lambda n, count=count: searcher.search(index.parse_query(passages.words(n, count), ["text"]), 10, count=False))
    steps.measure("phrase count", lambda n: searcher.search(index.parse_query(f'"{passages.words(n, 2)}"', ["text"]), 1, count=True))


def run_duckdb(args, passages, _directory):
    import duckdb
    import pyarrow

    steps, database = Steps(args, os.getpid()), duckdb.connect()
    database.register("source", pyarrow.table({"text": passages.texts, "shop": passages.shop, "price": passages.price}))
    database.execute("create table large as select * from source")
    for step, query in {
        "count": lambda n: f"select count(*) from large where price > {30 + n / 1000}",
        "substring count": lambda n: f"select count(*) from large where text like '%{passages.words(n, 1)}%'",
        "order by": lambda n: f"select text, price from large where price > {n / 1000} order by price desc limit 10",
        "group by": lambda n: f"select shop, count(*), avg(price) from large where price > {n / 1000} group by shop",
    }.items():
        steps.measure(step, lambda n, query=query: database.execute(query(n)).fetchall())


SYSTEMS = {"elanus": run_elanus, "tantivy": run_tantivy, "duckdb": run_duckdb}


def main():
    parser = new_parser(__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--json", action="store_true", help="add 1 KB of metadata to each row, and filter by it")
    parser.add_argument("--unflushed-rows", type=int, default=0, help="insert this many of the rows just before the measurements")
    parser.add_argument("--steps", default="", metavar="REGEX", help="default: all")
    parser.add_argument("--seconds", type=float, default=3, help="of the warm-up and of the measurement of each step")
    parser.add_argument("--store", type=Path, help="keep the data in this directory, and reuse the collections that it has")
    args = parser.parse_args()
    with contextlib.nullcontext(args.store) if args.store else tempfile.TemporaryDirectory() as directory:
        Path(directory).mkdir(exist_ok=True)
        SYSTEMS[args.system](args, Passages(args), Path(directory))


if __name__ == "__main__":
    main()
