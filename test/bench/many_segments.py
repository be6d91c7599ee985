#!/usr/bin/env python3
"""Measures a collection with very many small segments: flushes, reads, and a restart after SIGKILL.

    python test/bench/many_segments.py bin/elanus

Each round inserts a few rows into every partition of a collection with a partition key and flushes them. Automatic
compaction is off unless --compact is given, so every flush adds one segment per partition. Needs Linux and pymilvus.
"""
import json
import os
import tempfile
import time
from pathlib import Path

from pymilvus import DataType

from harness.bench.server import running_server
from harness.cli import new_parser, report
from harness.usage import cpu_seconds, memory_mib, process_tree

NAME = "many_segments"
LOAD_TIMEOUT_S = 600
SETTINGS = ["quotaAndLimits.flushRate.enabled=false"]
ROWS_PER_PARTITION = 8  # Per flush; enough that hashing leaves almost no partition empty.


def create(client, partitions, scalars, compact):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("tenant", DataType.INT64, is_partition_key=True)
    for name in scalars:
        schema.add_field(name, DataType.INT32)
    indexes = client.prepare_index_params()
    indexes.add_index("v", index_type="AUTOINDEX", metric_type="L2")
    client.create_collection(NAME, schema=schema, index_params=indexes, num_partitions=partitions,
                             consistency_level="Strong",
                             properties={"collection.autocompaction.enabled": json.dumps(compact)})


def check_reads(client, rows):
    """Fails unless all rows are served, and returns the duration of a search."""
    count = client.query(NAME, filter="", output_fields=["count(*)"])[0]["count(*)"]
    start = time.perf_counter()
    nearest = client.search(NAME, [[rows - 1, 0]], limit=1)[0][0]["id"]
    if (count, nearest) != (rows, rows - 1):
        raise SystemExit(f"Expected {rows} rows, but counted {count} and found {nearest} as the last")
    return {"search_ms": 1000 * (time.perf_counter() - start)}


def footprint(pid):
    mappings = sum(len(Path(f"/proc/{member}/maps").read_text().splitlines()) for member in process_tree(pid))
    return {"mappings": mappings, "total_cpu_s": cpu_seconds(pid), "anonymous_mib": memory_mib(pid)["anonymous_mib"]}


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--partitions", type=int, default=1024)
    parser.add_argument("--fields", type=int, default=23, help="at least 3")
    parser.add_argument("--flushes", type=int, default=10)
    parser.add_argument("--compact", action="store_true", help="leave automatic compaction on")
    parser.add_argument("--log", default=os.devnull, help="file for the server's output")
    args = parser.parse_args()
    scalars = [f"f{number}" for number in range(args.fields - 3)]
    rows = 0
    with tempfile.TemporaryDirectory() as data:
        with running_server(args.launcher, data, args.log, SETTINGS) as server:
            pid, client = server.pid, server.client
            create(client, args.partitions, scalars, args.compact)
            for flush in range(1, args.flushes + 1):
                keys = range(rows, rows + ROWS_PER_PARTITION * args.partitions)
                rows = keys.stop
                start = time.perf_counter()
                client.insert(NAME, [{"id": key, "v": [key, 0], "tenant": key} | dict.fromkeys(scalars, key)
                                     for key in keys])
                client.flush(NAME)
                report("flush", number=flush, seconds=time.perf_counter() - start, **check_reads(client, rows),
                       **footprint(pid))
        objects = sum(len(files) for _, _, files in os.walk(Path(data, "objects", "segments")))
        start = time.perf_counter()
        with running_server(args.launcher, data, args.log, SETTINGS) as server:
            pid, client = server.pid, server.client
            client.load_collection(NAME, timeout=LOAD_TIMEOUT_S)
            report("restart", objects=objects, seconds=time.perf_counter() - start, **check_reads(client, rows),
                   **footprint(pid))


if __name__ == "__main__":
    main()
