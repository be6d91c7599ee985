#!/usr/bin/env python3
"""Measures facets and updates by filter on generated products, with default settings.

    python test/bench/products.py SYSTEM

SYSTEM is `elanus`, a server whose whole CPU time is counted, or `duckdb`, which runs in this process and also needs pyarrow.
A product has a price, a flag and up to eight distinct tags of 600, with Zipf's distribution. Filters change with every
request, so no cached result is reused. The step `update` changes the flag of a tenth of the rows, in turn by a filter and by
querying their keys and upserting those. Needs Linux and numpy.
"""
import argparse
import os
import random
import tempfile
import time
from pathlib import Path

import numpy as np
from pymilvus import DataType, MilvusClient

from everyday import Steps
from harness import rest
from harness.bench.server import running_server
from harness.cli import new_parser, report
from harness.server import Server
from harness.usage import cpu_seconds

NAME, BATCH_ROWS, UPDATE_ROUNDS = "products", 10_000, 4
TAGS = [f"{kind}::{random.Random(kind + str(number)).getrandbits(8 + number % 40):x}-{number}"
        for number in range(100) for kind in ("role", "use", "interface", "devel", "works-with", "implemented-in")]

# The key in Elanus and in SQL, and the lowest price of the filter.
FACETS = {
    "tags": ("tags", "unnest(tags)", 0),
    "tags of a tenth": ("tags", "unnest(tags)", 900),
    "flag": ("sale", "sale", 0),
    "price ranges": ("bucket(price, 10)", "floor(price / 10) * 10", 0),
}


def generate(rows: int) -> dict[str, list]:
    generator, weights = np.random.default_rng(1), 1 / np.arange(1, len(TAGS) + 1)
    picks = generator.choice(len(TAGS), (rows, 8), p=weights / weights.sum()).tolist()
    lengths = generator.integers(9, size=rows).tolist()
    return {"id": list(range(rows)), "price": generator.uniform(0, 1000, rows).tolist(), "sale": (generator.random(rows) < 0.2).tolist(),
            "tags": [[TAGS[tag] for tag in dict.fromkeys(pick[:length])] for pick, length in zip(picks, lengths, strict=True)]}


def load(client: MilvusClient, columns: dict[str, list], dim: int) -> None:
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=dim)
    schema.add_field("price", DataType.DOUBLE).add_field("sale", DataType.BOOL)
    schema.add_field("tags", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=8, max_length=40)
    index = client.prepare_index_params()
    index.add_index("vector", index_type="FLAT", metric_type="L2")
    client.create_collection(NAME, schema=schema, index_params=index)
    for start in range(0, len(columns["id"]), BATCH_ROWS):
        batch = zip(*(values[start:start + BATCH_ROWS] for values in columns.values()), strict=True)
        client.insert(NAME, [dict(zip(columns, row, strict=True), vector=[0.5] * dim) for row in batch])
    client.flush(NAME)


def update_by_filter(server: Server, condition: str) -> int:
    return rest.call(server.uri, "entities/update", {"collectionName": NAME, "filter": condition, "data": {"sale": True}})["updateCount"]


def query_and_upsert(server: Server, condition: str) -> int:
    rows = [{"id": row["id"], "sale": True} for row in server.client.query(NAME, condition, ["id"], consistency_level="Strong")]
    return sum(server.client.upsert(NAME, rows[start:start + BATCH_ROWS], partial_update=True)["upsert_count"]
               for start in range(0, len(rows), BATCH_ROWS))


def measure_updates(server: Server) -> None:
    for tenth, update in enumerate([query_and_upsert, update_by_filter] * UPDATE_ROUNDS):
        cpu_before, start = cpu_seconds(server.pid), time.monotonic()
        rows = update(server, f"{100 * tenth} <= price < {100 * tenth + 100}")
        report(update.__name__, rows=rows, seconds=time.monotonic() - start, cpu_s=cpu_seconds(server.pid) - cpu_before)


def run_elanus(args: argparse.Namespace, columns: dict[str, list]) -> None:
    with (tempfile.TemporaryDirectory() as directory,
          running_server(args.launcher, Path(directory, "data"), Path(directory, "server.log"), []) as server):
        load(server.client, columns, args.dim)
        server.await_idle()
        steps = Steps(args, server.pid)
        for step, (key, _, lowest) in FACETS.items():
            steps.measure(step, lambda n, key=key, lowest=lowest: rest.call(server.uri, "entities/query", {
                "collectionName": NAME, "filter": f"price > {lowest + n / 1000}", "groupByFields": [key],
                "outputFields": [key, "count(*)"], "orderByFields": ["count(*):desc"], "limit": 20}))
        if steps.is_selected("update"):
            measure_updates(server)


def run_duckdb(args: argparse.Namespace, columns: dict[str, list]) -> None:
    import duckdb
    import pyarrow

    steps, database = Steps(args, os.getpid()), duckdb.connect()
    database.register("source", pyarrow.table(columns))
    database.execute("create table products as select * from source")
    for step, (_, key, lowest) in FACETS.items():
        steps.measure(step, lambda n, key=key, lowest=lowest: database.execute(
            f"select key, count(*) from (select {key} as key from products where price > {lowest + n / 1000})"
            " group by key order by 2 desc limit 20").fetchall())


SYSTEMS = {"elanus": run_elanus, "duckdb": run_duckdb}


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--dim", type=int, default=8)
    parser.add_argument("--steps", default="", metavar="REGEX", help="default: all")
    parser.add_argument("--seconds", type=float, default=3, help="of the warm-up and of the measurement of each step")
    args = parser.parse_args()
    SYSTEMS[args.system](args, generate(args.rows))


if __name__ == "__main__":
    main()
