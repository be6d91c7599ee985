#!/usr/bin/env python3
"""Measures whether filters on many different JSON keys stay within a small memory budget, and what they cost another user.

    python test/bench/many_keys.py [--keys 1000] [--budget-mb 512]

One user filters on all keys in turn from several connections, so that more indexes are earned than the server can keep. Another
user reads documents of a second collection, alone and then meanwhile. Every result is checked. Needs Linux.
"""
import itertools
import multiprocessing
import random
import tempfile
import time
from pathlib import Path

from pymilvus import MilvusClient

from harness.bench.stats import Latencies
from harness.cli import new_parser, report
from harness.server import Server
from harness.usage import memory_mib

KEYS_PER_ROW, VALUES, DOCUMENT_ROWS, BATCH_ROWS, CONNECTIONS = 20, 50, 10, 5000, 4
PASSWORD = "password-of-the-benchmark"


def load(client, name, rows, metadata):
    client.create_collection(name, dimension=2, consistency_level="Strong")
    for first in range(0, rows, BATCH_ROWS):
        client.insert(name, [{"id": row, "vector": [1, row], **metadata(row)} for row in range(first, first + BATCH_ROWS)])
    client.flush(name)


def filter_on_all_keys(uri, args, stop, calls):
    client, rng = MilvusClient(uri, token=f"greedy:{PASSWORD}", dedicated=True), random.Random()
    matches = args.rows * KEYS_PER_ROW // args.keys // VALUES
    while not stop.is_set():
        key = rng.randrange(args.keys)
        # Enough filters in a row to earn an index.
        for value in range(VALUES):
            found = client.query("wide", f'k{key} == "v{value}"', ["count(*)"], consistency_level="Bounded")[0]["count(*)"]
            assert found == matches, (key, value, found)
        with calls.get_lock():
            calls.value += VALUES


def read_documents(client, args, seconds):
    latencies, deadline = Latencies(), time.monotonic() + seconds
    for number in itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.count()):
        document = number * 7919 % (args.rows // DOCUMENT_ROWS)
        with latencies.timed():
            assert len(client.query("documents", f'document == "d{document}"', consistency_level="Bounded")) == DOCUMENT_ROWS
        time.sleep(0.01)
    return latencies.summary()


def main():
    parser = new_parser(__doc__)
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, default=200_000, help=f"a multiple of {BATCH_ROWS} and of {VALUES} × keys / {KEYS_PER_ROW}")
    parser.add_argument("--keys", type=int, default=1000, help=f"a multiple of {KEYS_PER_ROW}")
    parser.add_argument("--budget-mb", type=int, default=512)
    parser.add_argument("--seconds", type=float, default=90)
    args = parser.parse_args()
    groups = args.keys // KEYS_PER_ROW
    settings = [f"elanus.memory.budgetMb={args.budget_mb}", f"common.security.defaultRootPassword={PASSWORD}"]
    with tempfile.TemporaryDirectory() as directory, Server(
            Path(directory, "data"), Path(directory, "server.log"), settings, launcher=args.launcher, token=f"root:{PASSWORD}") as server:
        root = MilvusClient(server.uri, token=server.token)
        load(root, "wide", args.rows,
             lambda row: {f"k{row % groups + groups * n}": f"v{row // groups % VALUES}" for n in range(KEYS_PER_ROW)})
        load(root, "documents", args.rows, lambda row: {"document": f"d{row // DOCUMENT_ROWS}"})
        for user in ("greedy", "other"):
            root.create_user(user, PASSWORD)
            root.grant_role(user, "admin")
        other = MilvusClient(server.uri, token=f"other:{PASSWORD}", dedicated=True)
        read_documents(other, args, seconds=10)
        report("alone", **read_documents(other, args, seconds=10), **memory_mib(server.pid))
        context = multiprocessing.get_context("spawn")
        stop, calls = context.Event(), context.Value("q")
        clients = [context.Process(target=filter_on_all_keys, args=(server.uri, args, stop, calls)) for _ in range(CONNECTIONS)]
        for client in clients:
            client.start()
        try:
            figures = read_documents(other, args, args.seconds)
        finally:
            stop.set()
            for client in clients:
                client.join()
        assert not any(client.exitcode for client in clients), "a filter has failed"
        report("beside filters on all keys", **figures, filters=calls.value, **memory_mib(server.pid))


if __name__ == "__main__":
    main()
