#!/usr/bin/env python3
"""Times each feature through gRPC, REST and the command line, on a small collection and on one with ten times the rows.

    python test/bench/features.py [--rows 5000] [--features REGEX]

The rows are generated. `ms` is the median time of a call, including the client. `cpu_ms` is the mean CPU time of the server, without
its JIT compilers, plus that of the command. The last lines are the worst ratios, between the interfaces on the large collection and
between the sizes. They are taken after subtracting an empty request, and omit the calls that cost less than two such requests.
Needs Linux, pyarrow and pymilvus 3.
"""
import csv
import itertools
import json
import re
import resource
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow
import pyarrow.parquet
from pymilvus import AnnSearchRequest, DataType, Function, FunctionChain, FunctionChainStage, FunctionType, MilvusClient, RRFRanker
from pymilvus.function_chain import col, fn

from harness import ELANUS
from harness.cli import new_parser, report
from harness.server import Server, standalone
from harness.usage import thread_cpu_ns

NAME, COPY, DIM, PAGE_ROWS, EMPTY, WORST = "products", "copy", 64, 1000, "empty request", 5
INTERFACES = ("gRPC", "REST", "command line")
FIELDS = ["id", "text", "price", "shop", "tags"]
CHAIN = FunctionChain(FunctionChainStage.L2_RERANK).map("$score", fn.num_combine(col("$score"), col("price"), mode="sum")).sort("$score")
REST_CHAIN = [{"stage": "FunctionChainStageL2Rerank", "ops": [
    {"op": "map", "outputs": ["$score"],
     "expr": {"name": "num_combine", "args": [{"column": "$score"}, {"column": "price"}], "params": {"mode": "sum"}}},
    {"op": "sort", "inputs": ["$score"], "params": {"desc": True}}]}]
REST_OPTIONS = {"output_fields": "outputFields", "order_by": "orderByFields", "group_by_fields": "groupByFields", "anns_field": "annsField",
                "group_by_field": "groupingField", "search_params": "searchParams"}

# Takes the number of the call, by which filters and queries vary, so that no cached result is reused.
Call = Callable[[int], object]
# The figures of each feature, interface and size.
Results = dict[tuple[str, str, int], dict[str, float]]


class Feature(NamedTuple):
    """A call for each interface that has the feature, and what precedes each call without being timed."""

    grpc: Call | None = None
    rest: Call | None = None
    command: Call | None = None
    prepare: Callable[[], object] | None = None


def generate(count: int) -> list[dict[str, Any]]:
    """Returns rows with clustered vectors, and with texts and tags that follow Zipf's law."""
    generator = np.random.default_rng(1)
    vectors = generator.normal(size=(100, DIM))[generator.integers(100, size=count)] + generator.normal(scale=0.5, size=(count, DIM))
    words, prices = (generator.zipf(1.3, (count, 15)) % 20_000).tolist(), generator.uniform(0, 1000, count).round(2).tolist()
    return [{"id": key, "vector": vector, "text": " ".join(f"word{rank}" for rank in words[key][3:]), "price": prices[key],
             "shop": key % 500, "tags": [f"tag{rank % 300}" for rank in words[key][:3]]}
            for key, vector in enumerate(vectors.round(4).tolist())]


class Shop:
    """A loaded collection, the files with its rows, and the features that use them."""

    def __init__(self, server: Server, directory: Path, count: int) -> None:
        self.server, self.directory, self.client, self.rows = server, directory, MilvusClient(server.uri), generate(count)
        self.tenth = self.rows[:count // 10]
        self.create(NAME)
        for first in range(0, count, PAGE_ROWS):
            self.client.insert(NAME, [row | {"stock": row["id"] % 97} for row in self.rows[first:first + PAGE_ROWS]])
        self.client.flush(NAME)
        indexes = self.client.prepare_index_params("vector", index_type="AUTOINDEX", metric_type="COSINE")
        indexes.add_index("words", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25")
        self.client.create_index(NAME, indexes, sync=False)
        self.client.load_collection(NAME)
        for name, rows in ("all", self.rows), ("tenth", self.tenth):
            (directory / f"{name}.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
        pyarrow.parquet.write_table(pyarrow.Table.from_pylist(self.rows), directory / "all.parquet")
        with (directory / "all.csv").open("w", newline="") as file:
            cells = ([json.dumps(value) if isinstance(value, list) else value for value in row.values()] for row in self.rows)
            csv.writer(file).writerows([self.rows[0], *cells])

    def create(self, name: str) -> None:
        schema = self.client.create_schema(enable_dynamic_field=True).add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=DIM).add_field("words", DataType.SPARSE_FLOAT_VECTOR)
        schema.add_field("text", DataType.VARCHAR, max_length=1000, enable_analyzer=True, enable_match=True)
        schema.add_field("price", DataType.DOUBLE).add_field("shop", DataType.INT64)
        schema.add_field("tags", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=3, max_length=10)
        schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["words"]))
        self.client.drop_collection(name)
        self.client.create_collection(name, schema=schema, consistency_level="Strong")

    def post(self, route: str, **body: object) -> Any:
        return self.server.rest(route, **{"collectionName": NAME} | {REST_OPTIONS.get(key, key): value for key, value in body.items()})

    def run(self, *arguments: object) -> None:
        """Starts a process, as a user does; Server.run would reuse one JVM."""
        if (result := subprocess.run(self.server.client_command(*arguments), capture_output=True, text=True)).returncode:
            raise SystemExit(f"{result.args}: {result.stderr}")

    def vector(self, number: int) -> list[float]:
        return self.rows[number * 7919 % len(self.rows)]["vector"]

    def query(self, condition: Callable[[int], str], command: list[str] | None = None, **options: Any) -> Feature:
        return Feature(lambda n: list(self.client.query(NAME, condition(n), **options)),
                       lambda n: self.post("entities/query", filter=condition(n), **options),
                       None if command is None else lambda n: self.run("query", NAME, condition(n), "--json", *command))

    def count(self, condition: Callable[[int], str]) -> Feature:
        return self.query(condition, output_fields=["count(*)"])

    def facet(self, key: str) -> Feature:
        return self.query(lambda n: f"price > {n / 1000}", group_by_fields=[key], output_fields=[key, "count(*)"],
                          order_by=["count(*):desc"], limit=20)

    def search(self, data: Callable[[int], list], condition: str = "", command: list[str] | None = None, **options: Any) -> Feature:
        options = {"anns_field": "words" if isinstance(data(0)[0], str) else "vector", "limit": 10, "output_fields": FIELDS} | options
        arguments = ["--field", options["anns_field"], "--limit", options["limit"], "--output", ",".join(FIELDS), "--json"]
        return Feature(lambda n: self.client.search(NAME, data(n), condition.format(n / 1000), **options),
                       lambda n: self.post("entities/search", data=data(n), filter=condition.format(n / 1000), **options),
                       None if command is None else lambda n: self.run("search", NAME, data(n)[0], *arguments, *command))

    def drain(self, iterator: Any) -> None:
        while iterator.next():
            pass
        iterator.close()

    def reads(self) -> dict[str, Feature]:
        client, post, tenth, keys = self.client, self.post, len(self.tenth), [row["id"] for row in self.rows[::100]]
        dense, text = lambda n: [self.vector(n)], lambda n: [f"word{n % 50 + 2} word{n % 500 + 50}"]
        candidates = {"anns_field": "vector", "limit": 10, "search_params": {"elanus.candidates": 200}}
        return {
            EMPTY: Feature(lambda n: client.has_collection(NAME), lambda n: post("collections/has"), lambda n: self.run("collections")),
            "get a hundredth by key": Feature(lambda n: list(client.get(NAME, keys, FIELDS)),
                                              lambda n: post("entities/get", id=keys, output_fields=FIELDS)),
            "query a tenth": self.query(lambda n: f"price > {n / 1000}", ["--limit", str(tenth), "--output", ",".join(FIELDS)],
                                        output_fields=FIELDS, limit=tenth),
            "count by a range": self.count(lambda n: f"price > {500 + n / 1000}"),
            "count by a dynamic key": self.count(lambda n: f"stock > {50 + n / 1000}"),
            "count by an array element": self.count(lambda n: f'array_contains(tags, "tag{n % 300}")'),
            "count by a substring": self.count(lambda n: f'text like "%rd{n} %"'),
            "count by a phrase": self.count(lambda n: f'phrase_match(text, "word1 word{n}")'),
            "sort by a field": self.query(lambda n: f"price > {n / 1000}", order_by=["price:desc"], output_fields=FIELDS, limit=10),
            "sort by a dynamic key": self.query(lambda n: f"price > {n / 1000}", order_by=["stock:desc"], output_fields=FIELDS, limit=10),
            "facet of a field": self.facet("shop"),
            "facet of an array": self.facet("tags"),
            "facet of ranges": self.facet("bucket(price, 10)"),
            "facet of a dynamic key": self.facet("stock"),
            "vector search": self.search(dense),
            "vector search with a filter": self.search(dense, "price < 100 and price > {}"),
            "vector search within a radius": self.search(dense, search_params={"params": {"radius": 0.8}}),
            "vector search in groups": self.search(dense, group_by_field="shop"),
            "vector search at offset 100": self.search(dense, offset=100),
            "vector search for a hundredth": self.search(dense, limit=len(keys)),
            "100 vector searches in a request": self.search(lambda n: [self.vector(100 * n + each) for each in range(100)]),
            "keyword search": self.search(text, command=["--fuzziness", "0"]),
            "keyword search with typos": self.search(text, search_params={"params": {"elanus.fuzziness": "auto"}}),
            "keyword search with a prefix": self.search(text, search_params={"params": {"elanus.prefix": True}}),
            "hybrid search": Feature(
                lambda n: client.hybrid_search(NAME, ranker=RRFRanker(), limit=10, reqs=[
                    AnnSearchRequest(dense(n), "vector", {}, 50), AnnSearchRequest(text(n), "words", {}, 50)]),
                lambda n: post("entities/hybrid_search", rerank={"strategy": "rrf"}, limit=10, search=[
                    {"data": dense(n), "annsField": "vector", "limit": 50}, {"data": text(n), "annsField": "words", "limit": 50}])),
            "rank 200 hits by a formula": Feature(
                lambda n: client.search(NAME, dense(n), function_chains=CHAIN, **candidates),
                lambda n: post("entities/search", data=dense(n), functionChains=REST_CHAIN, **candidates)),
            "iterate over a tenth of the hits": Feature(
                lambda n: self.drain(client.search_iterator(NAME, dense(n), 100, limit=tenth, anns_field="vector"))),
            "iterate over or export all rows": Feature(
                lambda n: self.drain(client.query_iterator(NAME, PAGE_ROWS, output_fields=["*"])),
                lambda n: [post("entities/query", filter=f"id >= {first}", limit=PAGE_ROWS, output_fields=["*"]) and None
                           for first in range(0, len(self.rows), PAGE_ROWS)],
                lambda n: self.run("export", NAME, "--output", self.directory / "export.parquet", "--force")),
        }

    def writes(self) -> dict[str, Feature]:
        client, post, rows, condition = self.client, self.post, self.tenth, f"id < {len(self.tenth)}"
        keys, prices = [row["id"] for row in rows], [{"id": row["id"], "price": 1.0} for row in rows]
        restore = lambda: client.upsert(NAME, rows)
        return {
            "insert a tenth": Feature(lambda n: client.insert(NAME, rows), lambda n: post("entities/insert", data=rows),
                                      lambda n: self.run("import", self.directory / "tenth.jsonl", "--collection", NAME, "--append"),
                                      lambda: client.delete(NAME, filter=condition)),
            "delete a tenth by key": Feature(lambda n: client.delete(NAME, keys), lambda n: post("entities/delete", filter=f"id in {keys}"),
                                             prepare=restore),
            "delete a tenth by a filter": Feature(lambda n: client.delete(NAME, filter=condition),
                                                  lambda n: post("entities/delete", filter=condition), prepare=restore),
            "upsert a tenth": Feature(lambda n: client.upsert(NAME, rows), lambda n: post("entities/upsert", data=rows)),
            "update a tenth by key": Feature(lambda n: client.upsert(NAME, prices, partial_update=True),
                                             lambda n: post("entities/upsert", data=prices, partialUpdate=True), prepare=restore),
            "update a tenth by a filter": Feature(None, lambda n: post("entities/update", filter=condition, data={"price": n}),
                                                  lambda n: self.run("update", NAME, condition, json.dumps({"price": n})), restore),
        }

    def import_file(self, name: str) -> Feature:
        def run_job(_: int) -> None:
            job = self.server.await_import(self.post("jobs/import/create", collectionName=COPY, files=[[name]]))
            if job["state"] == "Failed":
                raise SystemExit(job["reason"])

        return Feature(None, run_job, lambda n: self.run("import", self.directory / name, "--collection", COPY, "--append"),
                       lambda: self.create(COPY))

    def operations(self) -> dict[str, Feature]:
        client, run, backups = self.client, self.run, self.directory / "backups"
        drop_copy, sync = lambda: client.drop_collection(COPY), ["import", self.directory / "all.jsonl", "--collection", COPY, "--sync"]
        return {
            "back up": Feature(command=lambda n: run("backup", "--to", backups),
                               prepare=lambda: shutil.rmtree(backups, ignore_errors=True)),
            "back up again": Feature(command=lambda n: run("backup", "--to", backups)),
            "restore a collection": Feature(command=lambda n: run("restore", "--from", backups, "--collection", NAME, "--as", COPY),
                                            prepare=drop_copy),
            "verify": Feature(command=lambda n: run("verify"), prepare=drop_copy),
            "load": Feature(lambda n: client.load_collection(NAME), prepare=lambda: client.release_collection(NAME)),
            "import Parquet": self.import_file("all.parquet"),
            "import JSON Lines": self.import_file("all.jsonl"),
            "import CSV": self.import_file("all.csv"),
            "import without a schema": Feature(command=lambda n: run(*sync), prepare=drop_copy),
            "synchronize without changes": Feature(command=lambda n: run(*sync)),
        }


def commands_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(server: Server, call: Call, prepare: Callable[[], object] | None, numbers: Iterator[int], seconds: float) -> dict[str, float]:
    """Calls at least once, and then until the time is over."""
    times, cpu_s, deadline = [], 0.0, time.monotonic() + seconds
    while not times or time.monotonic() < deadline:
        if prepare:
            prepare()
        threads, commands, start = thread_cpu_ns(server.pid), commands_cpu_s(), time.perf_counter()
        call(next(numbers))
        times.append(time.perf_counter() - start)
        cpu_s += sum(ns - threads.get(thread, 0) for thread, ns in thread_cpu_ns(server.pid).items()) / 1e9 + commands_cpu_s() - commands
    return {"ms": 1000 * statistics.median(times), "cpu_ms": 1000 * cpu_s / len(times), "calls": len(times)}


def report_worst_ratios(results: Results, small: int, large: int) -> None:
    for figure in "ms", "cpu_ms":
        net = {(name, interface, rows): figures[figure] - floor for (name, interface, rows), figures in results.items()
               if figures[figure] > 2 * (floor := results[EMPTY, interface, rows][figure])}
        pairs = {"interfaces": [(key, (key[0], other, large)) for key in net if key[2] == large for other in INTERFACES if other != key[1]],
                 "sizes": [(key, (*key[:2], small)) for key in net if key[2] == large]}
        for between, candidates in pairs.items():
            ratios = sorted(((net[one] / net[other], one, other) for one, other in candidates if other in net), reverse=True)
            for ratio, (name, interface, _), (_, other, _) in ratios[:WORST]:
                report("ratio", between=between, figure=figure, feature=name, interface=interface, other=other, ratio=ratio)


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("--launcher", default=ELANUS)
    parser.add_argument("--rows", type=int, default=5000, help="of the small collection; at most 16,000, since a query returns a tenth")
    parser.add_argument("--features", default="", metavar="REGEX", help="default: all")
    parser.add_argument("--seconds", type=float, default=0.25, help="for which each call is repeated")
    args = parser.parse_args()
    results: Results = {}
    numbers, small, large = itertools.count(1), args.rows, 10 * args.rows
    with (tempfile.TemporaryDirectory() as directory,
          standalone(Path(directory), f"elanus.import.folder={directory}/files", launcher=args.launcher) as server):
        (files := Path(directory, "files")).mkdir()
        for rows, is_warm_up in (small, True), (small, False), (large, False):
            shop = Shop(server, files, rows)
            server.await_idle()
            for name, feature in ((reads := shop.reads()) | shop.operations() | shop.writes()).items():
                if name != EMPTY and not re.search(args.features, name):
                    continue
                if name in reads and feature.grpc:
                    feature.grpc(0)  # Otherwise the first interface would pay for what the server builds on demand.
                elif not is_warm_up:
                    server.await_idle()
                for interface, call in zip(INTERFACES[:2] if is_warm_up else INTERFACES, feature[:3]):
                    if call and (figures := measure(server, call, feature.prepare, numbers, args.seconds)) and not is_warm_up:
                        results[name, interface, rows] = figures
                        report(name, interface=interface, rows=rows, **figures)
            shop.client.drop_collection(COPY)
    report_worst_ratios(results, small, large)


if __name__ == "__main__":
    main()
