#!/usr/bin/env python3
"""Measures how often the default index finds the best row if the rows cluster by something that the query lacks.

    python test/bench/titles.py bin/elanus --data DATA --weight 0.8

DATA is written by make_sentences.py or embed_data.py. Each row is the unit vector of a sentence plus the weighted one of
one of 200 titles, and each query is the sentence of a row. The rows are loaded as by recall.py, into a server with
default settings. Every search opens a new REST connection.

Prints one line of JSON per pass over the queries, from the server's first search on. `best_row` is the share of searches
whose first hit is that of an exact search, and `recall` is recall@10. Needs Linux, numpy and pymilvus.
"""
import math
import tempfile
import time
from pathlib import Path

import numpy as np

from harness.bench.dataset import Dataset, exact_neighbors, normalize
from harness.bench.server import running_server
from harness.bench.stats import hit_ids
from harness.cli import new_parser, report
from recall import NAME, load
from warm import measure, recall_with_ties

TITLES, TOP_K = 200, 10


def make_workload(args):
    """Returns the rows and the queries. The titles are sentences that are in no row."""
    data, random = Dataset(args.data), np.random.default_rng(args.seed)
    sentences = normalize(data.base[:args.rows])
    titles = random.choice(normalize(data.queries[:TITLES]), len(sentences))
    titles[random.random(len(sentences)) < args.untitled_percent / 100] = 0
    return normalize(sentences + args.weight * titles), random.choice(sentences, args.queries, replace=False)


def run_passes(server, base, queries, seconds):
    def search(query):
        return hit_ids(server.rest("entities/search", collectionName=NAME, data=[query.tolist()], limit=TOP_K))

    truth = exact_neighbors(base, queries, TOP_K, "IP")
    best = np.array([[ids[np.argmax(base[ids] @ query)]] for query, ids in zip(queries, truth, strict=True)])
    start, elapsed_s = time.monotonic(), 0
    while elapsed_s <= seconds:
        results, cost = measure(server.pid, search, queries)
        elapsed_s = time.monotonic() - start
        report("pass", rows=len(base), elapsed_s=elapsed_s,
               best_row=recall_with_ties(base, queries, [ids[:1] for ids in results], best, "IP"),
               recall=recall_with_ties(base, queries, results, truth, "IP"), **cost)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--data", type=Path, required=True)
    parser.add_argument("--rows", type=int, default=40_000)
    parser.add_argument("--queries", type=int, default=1000)
    parser.add_argument("--weight", type=float, default=0.8, help="the length of a title's vector, relative to a sentence's")
    parser.add_argument("--untitled-percent", type=float, default=0, help="share of the rows without a title")
    parser.add_argument("--seconds", type=float, default=0, help="time for which the pass is repeated")
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    base, queries = make_workload(args)
    with tempfile.TemporaryDirectory() as work, running_server(args.launcher, f"{work}/data", f"{work}/log", []) as server:
        load(server.client, base)
        server.await_idle(seconds=math.inf, interval=0.5)
        run_passes(server, base, queries, args.seconds)


if __name__ == "__main__":
    main()
