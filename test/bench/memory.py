#!/usr/bin/env python3
"""Tracks a Milvus-compatible server's memory while it ingests, indexes, loads and searches a large collection.

    python test/bench/memory.py --data DATA --pid SERVER_PID > results.jsonl

Prints one line of JSON per step with the final and peak memory, split into anonymous memory (heap, growing segments,
build buffers) and mapped files, which the OS can reclaim. The last line has the row count and recall@10.
Needs Linux, numpy and pymilvus.
"""
import contextlib
import re
import threading
import time
from pathlib import Path

import numpy as np
from pymilvus import DataType, MilvusClient

from harness.bench.dataset import Dataset, exact_neighbors
from harness.bench.server import disable_recall_target
from harness.bench.stats import hit_ids, recall
from harness.cli import report, server_parser
from harness.usage import Usage, process_tree

NAME = "memory"
QUERIES = 200
TOP_K = 10


def sample_memory(pids):
    """Returns the anonymous and the file-backed resident memory in MiB."""
    rollup = "".join(Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in pids)
    rss, anonymous = (sum(map(int, re.findall(rf"^{key}:\s+(\d+)", rollup, re.M))) // 1024
                      for key in ("Rss", "Anonymous"))
    return anonymous, rss - anonymous


@contextlib.contextmanager
def monitored(step, pid):
    """Samples the server's memory twice per second during a `with` block, then reports it."""
    pids = process_tree(pid)
    samples, finished = [sample_memory(pids)], threading.Event()

    def sample_until_finished():
        while not finished.wait(0.5):
            samples.append(sample_memory(pids))

    threading.Thread(target=sample_until_finished, daemon=True).start()
    with Usage(pid) as usage:
        yield
    finished.set()
    anonymous, mapped = zip(*samples, sample_memory(pids))
    report(step, elapsed_s=usage.elapsed_s, server_cpu_s=usage.server_cpu_s, anonymous_mib=anonymous[-1],
           peak_anonymous_mib=max(anonymous), mapped_mib=mapped[-1], peak_mapped_mib=max(mapped))


def create_collection(client, dim):
    client.drop_collection(NAME)
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=dim)
    schema.add_field("word", DataType.VARCHAR, max_length=256)
    client.create_collection(NAME, schema=schema)
    disable_recall_target(client, NAME)


def insert(client, data, rows):
    for ids, vectors in data.extended_batches(rows):
        client.insert(NAME, [{"id": key, "vector": vector, "word": data.words[key % len(data.words)]}
                             for key, vector in zip(ids.tolist(), vectors.tolist())])


def build_index(client, args):
    params = client.prepare_index_params()
    build = {"M": args.m, "efConstruction": args.efc} if args.index == "HNSW" else {}
    params.add_index("vector", index_type=args.index, metric_type="COSINE", params=build)
    client.create_index(NAME, params)
    idle_seconds = 0
    while idle_seconds < 8:  # A compaction can produce new segments that need indexing.
        index = client.describe_index(NAME, client.list_indexes(NAME)[0])
        idle_seconds = idle_seconds + 1 if int(index["pending_index_rows"]) == 0 else 0
        time.sleep(1)


def main():
    parser = server_parser(__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000, help="rows beyond the data set repeat it with noise")
    parser.add_argument("--index", default="HNSW")
    parser.add_argument("--m", type=int, default=16)
    parser.add_argument("--efc", type=int, default=100, help="efConstruction")
    parser.add_argument("--ef", type=int, default=128)
    args = parser.parse_args()
    client, data = MilvusClient(args.uri, timeout=3600), Dataset(args.data)
    queries = data.queries[:QUERIES]

    create_collection(client, data.dim)
    with monitored("insert", args.pid):
        insert(client, data, args.rows)
    with monitored("flush", args.pid):
        client.flush(NAME)
    with monitored("index", args.pid):
        build_index(client, args)
    with monitored("load", args.pid):
        client.load_collection(NAME)
    with monitored("search", args.pid):
        results = [hit_ids(client.search(NAME, [query], limit=TOP_K, search_params={"params": {"ef": args.ef}})[0])
                   for query in queries.tolist()]

    count = client.query(NAME, output_fields=["count(*)"], consistency_level="Strong")[0]["count(*)"]
    base = np.vstack([vectors for _, vectors in data.extended_batches(args.rows)])
    report("check", inserted=args.rows, count=count, recall=recall(results, exact_neighbors(base, queries, TOP_K)))


if __name__ == "__main__":
    main()
