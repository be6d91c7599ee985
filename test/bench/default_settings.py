#!/usr/bin/env python3
"""Measures a Milvus-compatible server with quick-setup collections and default index and search parameters.

    python test/bench/default_settings.py SCENARIO --data DATA --pid SERVER_PID > results.jsonl

Scenarios, each meant for a freshly started, empty server:
  ingest   searches while wide vectors are inserted and upserted, without a flush
  warmup   server CPU of the first searches compared with later ones
  tenants  memory with many small collections before and after they are closed, cold reads and a restart

Prints one line of JSON per measurement. Server CPU includes background work. Needs Linux, numpy and pymilvus.
"""
import time
from concurrent.futures import ThreadPoolExecutor

import numpy as np
from pymilvus import MilvusClient

from harness.bench.dataset import Dataset, exact_neighbors, widen
from harness.bench.server import restarted_server
from harness.bench.stats import Latencies, hit_ids, recall
from harness.cli import report, server_parser
from harness.usage import Usage, cpu_seconds, memory_mib

TOP_K = 10
TEXT = "a sentence of some document. " * 20


def write(operation, name, vectors, ids, text=""):
    """Inserts or upserts the rows with the given IDs in batches of 1,000."""
    for start in range(0, len(ids), 1000):
        operation(name, [{"id": int(key), "vector": vectors[key].tolist(), "text": f"{key} {text}"}
                         for key in ids[start:start + 1000]])


def cores_used(pid, seconds):
    """Returns the server's mean CPU usage over the next `seconds`."""
    before = cpu_seconds(pid)
    time.sleep(seconds)
    return (cpu_seconds(pid) - before) / seconds


def await_idle(args):
    """Waits until the server uses less than a tenth of a core for 15 seconds, or until the timeout."""
    deadline = time.monotonic() + args.idle_timeout
    while time.monotonic() < deadline:
        if cores_used(args.pid, 15) < 0.1:
            return


def ingest(client, data, args):
    base, queries = widen(data.base[:args.rows], args.dim), widen(data.queries[:150], args.dim)
    initial_cpu_s = cpu_seconds(args.pid)

    def measure_searches(stage, rows):
        ground_truth = exact_neighbors(base[:rows], queries, TOP_K)
        count = client.query("ingest", output_fields=["count(*)"], consistency_level="Strong")[0]["count(*)"]
        assert count == rows, f"expected {rows} rows, found {count}"
        total_cpu_s = cpu_seconds(args.pid) - initial_cpu_s
        latencies, results = Latencies(), []
        with Usage(args.pid) as usage:
            for query in queries:
                with latencies.timed():
                    hits = client.search("ingest", [query.tolist()], limit=TOP_K, output_fields=["text"],
                                         consistency_level="Bounded")[0]
                results.append(hit_ids(hits))
        report(stage, **latencies.summary(), recall=recall(results, ground_truth), total_server_cpu_s=total_cpu_s,
               **usage.per_operation(len(queries)), **memory_mib(args.pid))

    client.create_collection("ingest", dimension=args.dim)
    for quarter in range(1, 5):
        ids = range((quarter - 1) * len(base) // 4, quarter * len(base) // 4)
        write(client.insert, "ingest", base, ids, TEXT)
        measure_searches(f"inserted {25 * quarter}%", ids.stop)
    await_idle(args)
    measure_searches("idle", len(base))
    write(client.upsert, "ingest", base, np.random.default_rng(2).permutation(len(base))[:len(base) // 3], TEXT)
    await_idle(args)
    measure_searches("upserted a third", len(base))


def warmup(client, data, args):
    client.create_collection("warmup", dimension=data.dim)
    write(client.insert, "warmup", data.base, range(min(20_000, args.rows)))
    client.flush("warmup")
    await_idle(args)
    for start, end in zip([0] + args.searches, args.searches):
        with Usage(args.pid) as usage:
            for number in range(start, end):
                query = data.queries[number % len(data.queries)]
                client.search("warmup", [query.tolist()], limit=TOP_K, consistency_level="Bounded")
        report(f"searches {start + 1} to {end}", **usage.per_operation(end - start))


def tenants(client, data, args):
    def create_tenant(number):
        name = f"tenant{number}"
        client.create_collection(name, dimension=data.dim)
        write(client.insert, name, data.base, range(number, number + 100))
        search(client, number)

    def search(connection, number):
        hits = connection.search(f"tenant{number}", [data.base[number].tolist()], limit=1, consistency_level="Strong")[0]
        assert hit_ids(hits) == [number], f"tenant{number} did not return its first row"

    def measure_cold_reads(stage, connection, first):
        latencies = Latencies()
        for number in range(first, args.tenants, max(2, args.tenants // 200)):
            with latencies.timed():
                search(connection, number)
        report(stage, **latencies.summary())

    # pymilvus sleeps for half a second in each create_collection, so the calls run concurrently.
    with Usage(args.pid) as usage, ThreadPoolExecutor(16) as pool:
        list(pool.map(create_tenant, range(args.tenants)))
    time.sleep(15)
    report("tenants", collections=args.tenants, idle_cores=cores_used(args.pid, 30),
           **usage.per_operation(args.tenants), **memory_mib(args.pid))
    time.sleep(max(0, args.close_seconds - 45))
    await_idle(args)
    report("closed", idle_cores=cores_used(args.pid, 15), **memory_mib(args.pid))
    measure_cold_reads("cold reads", client, 0)
    if args.restart:
        killed = time.monotonic()
        with restarted_server(args.pid, args.restart, args.uri) as (pid, connection):
            search(connection, args.tenants - 1)
            report("restart", first_search_s=time.monotonic() - killed, **memory_mib(pid))
            measure_cold_reads("cold reads after the restart", connection, 1)


def main():
    scenarios = {"ingest": ingest, "warmup": warmup, "tenants": tenants}
    parser = server_parser(__doc__)
    parser.add_argument("scenario", choices=scenarios)
    parser.add_argument("--rows", type=int, default=100_000, help="rows to insert; warmup uses at most 20,000")
    parser.add_argument("--dim", type=int, default=768, help="ingest: vector dimension")
    parser.add_argument("--searches", type=int, nargs="+", default=[1000, 3000, 10_000, 20_000, 30_000, 40_000],
                        help="warmup: search counts at which to report")
    parser.add_argument("--tenants", type=int, default=2000, help="tenants: number of collections")
    parser.add_argument("--close-seconds", type=int, default=300, help="tenants: the server's elanus.idle.timeout")
    parser.add_argument("--restart", help="tenants: a command that starts the server again after it has been killed")
    parser.add_argument("--idle-timeout", type=int, default=900, help="seconds to wait for background work")
    args = parser.parse_args()
    scenarios[args.scenario](MilvusClient(args.uri), Dataset(args.data), args)


if __name__ == "__main__":
    main()
