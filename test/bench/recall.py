#!/usr/bin/env python3
"""Measures the recall of a collection with default settings, and compares it with the server's own measurements.

    python test/bench/recall.py bin/elanus --data DATA

DATA is written by make_data.py or embed_data.py. The rows are flushed in four parts, so that several segments are
searched together. Needs numpy and pymilvus.
"""
import itertools
import math
import tempfile
from pathlib import Path

import numpy as np
from pymilvus import DataType

from harness.bench.dataset import Dataset, exact_neighbors, normalize
from harness.bench.server import running_server
from harness.bench.stats import hit_ids, recall
from harness.cli import new_parser, report
from harness.process import wait_for

NAME, PARTS, GROUPS, BATCH_ROWS, PAGES = "recall", 4, 100, 2000, 5


def load(client, base):
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("bucket", DataType.INT64)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=base.shape[1])
    index = client.prepare_index_params()
    index.add_index("vector", index_type="AUTOINDEX", metric_type="COSINE")
    client.create_collection(NAME, schema=schema, index_params=index)
    for part in np.array_split(np.arange(len(base)), PARTS):
        for ids in np.array_split(part, -(-len(part) // BATCH_ROWS)):
            client.insert(NAME, [{"id": key, "bucket": key % GROUPS, "vector": base[key].tolist()} for key in ids.tolist()])
        client.flush(NAME)
    wait_for("the index", lambda: not client.describe_index(NAME, "vector")["pending_index_rows"], math.inf, interval=0.5)
    client.release_collection(NAME)
    client.load_collection(NAME)


def sampled_recall(server, queries):
    """Searches until the server has measured as many queries as there are, and returns its metric."""
    for number in itertools.count():
        server.client.search(NAME, [queries[number % len(queries)].tolist()], limit=10)
        if number % 100 == 0 and sum(server.metric("elanus_proxy_sampled_queries")) >= len(queries):
            return server.metric("elanus_proxy_sampled_recall")[0]


def measure(server, base, queries):
    def search(**options):
        return [hit_ids(hits) for hits in server.client.search(NAME, queries.tolist(), **options)]

    sampled = sampled_recall(server, queries)
    for limit in 10, 100, 1000:
        report(f"top {limit}", recall=recall(search(limit=limit), exact_neighbors(base, queries, limit)),
               **({"sampled_recall": sampled} if limit == 10 else {}))
    for percent in 1, 15, 50:
        ids = np.flatnonzero(np.arange(len(base)) % GROUPS < percent)
        report(f"filter {percent} %",
               recall=recall(search(limit=10, filter=f"bucket < {percent}"), ids[exact_neighbors(base[ids], queries, 10)]))
    scores = queries @ base.T
    best = np.stack([group + GROUPS * scores[:, group::GROUPS].argmax(axis=1) for group in range(GROUPS)], axis=1)
    order = np.argsort(-np.take_along_axis(scores, best, 1))[:, :10]
    report("10 groups", recall=recall(search(limit=10, group_by_field="bucket"), np.take_along_axis(best, order, 1)))
    for size in 10, 100:
        pages = np.hstack([search(limit=size, offset=size * page) for page in range(PAGES)])
        report(f"{PAGES} pages of {size}", recall=recall(pages, exact_neighbors(base, queries, size * PAGES)),
               repeated=1 - float(np.mean([len(set(ids)) for ids in pages])) / (size * PAGES))


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--queries", type=int, default=300)
    args = parser.parse_args()
    data = Dataset(args.data)
    base, queries = normalize(data.base), normalize(data.queries[:args.queries])
    # The default share of time would need minutes of searches for a sample of this size.
    settings = ["elanus.recall.timeShare=0.5"]
    with tempfile.TemporaryDirectory() as work, running_server(args.launcher, f"{work}/data", f"{work}/log", settings) as server:
        load(server.client, base)
        measure(server, base, queries)


if __name__ == "__main__":
    main()
