#!/usr/bin/env python3
"""Changes a collection of constant size at a steady rate, with default settings and no manual flush or compaction.

    python test/bench/churn.py WORK --data DATA [--rows 200000] [--rate 200] [--minutes 60]

DATA is written by make_data.py. Each row is a distinct mixture of two of its word vectors, widened to 768 dimensions.
Of the changes, half upsert a random existing key, a quarter delete one, and a quarter insert a new key.

Each sample reports the search latency and the server's CPU time per search, which includes any background work, and
its anonymous memory, disk size, segments and deleted rows. All of them should level off. The last line has the write
amplification during the changes, of the segments alone and of everything that the server wrote to disk. The script
fails if the collection ends up with other keys or versions than were written. Needs Linux, numpy and pymilvus.
"""
import contextlib
import os
import time
from pathlib import Path

import numpy as np
from pymilvus import DataType

from harness import ELANUS
from harness.bench.dataset import Dataset, normalize, widen
from harness.bench.server import running_server
from harness.bench.stats import Latencies
from harness.cli import new_parser, report
from harness.usage import cpu_seconds, disk_counters, memory_mib, process_tree

NAME, DIM, INSERTED_ROWS = "churn", 768, 2000
MIB = 2**20


class Collection:
    """The collection, and a model of its keys and their versions."""

    def __init__(self, client, words):
        self._client, self._words, self._random = client, words, np.random.default_rng(0)
        self.keys, self.versions, self.written_rows = [], {}, 0
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=DIM).add_field("version", DataType.INT64)
        index = client.prepare_index_params()
        index.add_index("vector", index_type="AUTOINDEX", metric_type="COSINE")
        client.create_collection(NAME, schema=schema, index_params=index)

    def _rows(self, keys):
        first, second = self._words[self._random.integers(len(self._words), size=(2, len(keys)))]
        vectors = widen(normalize(first) + 0.5 * normalize(second), DIM)
        self.written_rows += len(keys)
        self.versions.update(dict.fromkeys(keys, self.written_rows))
        return [{"id": key, "vector": vector, "version": self.written_rows} for key, vector in zip(keys, vectors.tolist())]

    def _positions(self, count):
        return self._random.choice(len(self.keys), count, replace=False).tolist()

    def insert(self, count):
        keys = list(range(self.written_rows, self.written_rows + count))
        self.keys += keys
        self._client.insert(NAME, self._rows(keys))

    def upsert(self, count):
        self._client.upsert(NAME, self._rows([self.keys[at] for at in self._positions(count)]))

    def delete(self, count):
        deleted = []
        for at in sorted(self._positions(count), reverse=True):
            self.keys[at], self.keys[-1] = self.keys[-1], self.keys[at]
            deleted.append(self.keys.pop())
            del self.versions[deleted[-1]]
        self._client.delete(NAME, ids=deleted)

    def count(self):
        return self._client.query(NAME, output_fields=["count(*)"], consistency_level="Strong")[0]["count(*)"]

    def stored_versions(self):
        versions = {}
        pages = self._client.query_iterator(NAME, batch_size=10_000, output_fields=["version"], consistency_level="Strong")
        while page := pages.next():
            versions.update((row["id"], row["version"]) for row in page)
        return versions


def written_mib(server):
    """Returns the size of the flushed and of the compacted segments, and all writes to disk."""
    segments = (sum(server.metric("elanus_datacoord_written_bytes_total", f'"{source}"')) / MIB for source in ("flush", "compaction"))
    return np.array([*segments, sum(disk_counters(pid)["written_mib"] for pid in process_tree(server.pid))])


def disk_mib(store):
    total = 0
    for directory, _, names in os.walk(store):
        for name in names:
            with contextlib.suppress(FileNotFoundError):  # Deleted by the server meanwhile.
                total += os.stat(os.path.join(directory, name)).st_size
    return total / MIB


def sample(server, store, queries, minute):
    latencies, cpu_before = Latencies(), cpu_seconds(server.pid)
    for query in queries:
        with latencies.timed():
            server.client.search(NAME, [query], limit=10)
    report("sample", minute=minute, **latencies.summary(), server_cpu_ms=1000 * (cpu_seconds(server.pid) - cpu_before) / len(queries),
           anonymous_mib=memory_mib(server.pid)["anonymous_mib"], disk_mib=disk_mib(store),
           delta_logs=sum(len(names) for directory, _, names in os.walk(store) if "deltas" in Path(directory).parts),
           segments=len(server.client.list_persistent_segments(NAME)),
           segment_rows=int(sum(server.metric("elanus_datacoord_segment_rows"))),
           deleted_rows=int(sum(server.metric("elanus_datacoord_deleted_rows"))),
           compacted_mib=written_mib(server)[1])


def run(args, server, store):
    data = Dataset(args.data)
    queries = widen(data.queries[:args.searches], DIM).tolist()
    collection = Collection(server.client, data.base)
    while len(collection.keys) < args.rows:
        collection.insert(min(INSERTED_ROWS, args.rows - len(collection.keys)))
    time.sleep(args.settle_seconds)
    for query in 10 * queries:  # Warms up the JIT compiler.
        server.client.search(NAME, [query], limit=10)
    sample(server, store, queries, minute=0)
    written_before, rows_before, start = written_mib(server), collection.written_rows, time.monotonic()
    quarter = max(1, args.rate // 4)
    for second in range(1, round(60 * args.minutes) + 1):
        collection.upsert(2 * quarter)
        collection.delete(quarter)
        collection.insert(quarter)
        time.sleep(max(0.0, start + second - time.monotonic()))
        if second % args.sample_seconds == 0:
            sample(server, store, queries, minute=second / 60)
    flushed, compacted, to_disk = (written_mib(server) - written_before).tolist()
    raw = 4 * DIM * (collection.written_rows - rows_before) / MIB
    count, matches = collection.count(), collection.stored_versions() == collection.versions
    report("churned", minutes=(time.monotonic() - start) / 60, raw_mib=raw, flushed_mib=flushed, compacted_mib=compacted,
           segments_per_raw=(flushed + compacted) / raw, written_per_raw=to_disk / raw,
           rows=count, expected_rows=len(collection.keys), versions_match=matches)
    if count != len(collection.keys) or not matches:
        raise SystemExit("The collection differs from the model.")


def main():
    parser = new_parser(__doc__)
    parser.add_argument("work", type=Path, help="new directory for the store and the log")
    parser.add_argument("--data", type=Path, required=True, help="directory written by make_data.py")
    parser.add_argument("--launcher", default=ELANUS)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of Elanus")
    parser.add_argument("--minutes", type=float, default=60, help="duration of the changes (default: 60)")
    for option, default, text in (
            ("--rows", 200_000, "size of the collection"),
            ("--rate", 200, "changed rows per second"),
            ("--settle-seconds", 60, "time between the initial load and the changes"),
            ("--sample-seconds", 180, "time between samples"),
            ("--searches", 300, "searches per sample")):
        parser.add_argument(option, type=int, default=default, help=f"{text} (default: {default})")
    args = parser.parse_args()
    store = args.work / "elanus"
    store.mkdir(parents=True)
    with running_server(args.launcher, str(store), args.work / "elanus.log", args.set) as server:
        run(args, server, store)


if __name__ == "__main__":
    main()
