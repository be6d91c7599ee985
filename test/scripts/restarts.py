#!/usr/bin/env python3
"""Restarts three processes of `elanus node`, with the WAL in the bucket, in the situations that make a restart expensive.

small-writes: after single-row writes to 50 collections with two replicas, a takeover must download few WAL objects, and three
rolling restarts must fail no call through the load balancer. It needs MinIO, whose requests are counted.
cold-starts: on saturated cores, no process may be evicted after a start of the whole cluster or of one node.
"""
import itertools
import os
import random
import re
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from harness import CallFailed, Failure
from harness.cli import run_script, workspace_parser
from harness.client import Client
from harness.cluster import Cluster
from harness.network import Loopback
from harness.process import STARTUP_SECONDS, busy_processes, wait_for
from harness.workload import Table, Workload, print_errors

CALL_TIMEOUT_SECONDS = 20
COLLECTIONS, WRITERS, MAX_DOWNLOADS = 50, 4, 500


def in_parallel(call, items):
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(call, items))


def create(client, table):
    client.create(table.name)
    table.insert(client)
    client.index_and_load(table.name, replicas=2)
    wait_for(f"{table.name} to load", lambda: client.is_loaded(table.name), STARTUP_SECONDS)


def wal_requests(log, method, since):
    """Counts the requests for records and packs by channel."""
    found = re.findall(rf"^(\S+) {method} \S*/wal/([^/]+)/(?:records|packs)/", log.read_text(), re.MULTILINE)
    return Counter(channel for at, channel in found if float(at) >= since)


def write_rows(client, tables, count, log):
    since = time.time()
    in_parallel(lambda table: table.insert(client, 1), itertools.islice(itertools.cycle(tables), count))
    print(f"{count} writes took {time.time() - since:.0f} s and these uploads: {dict(wal_requests(log, 'PUT', since))}", flush=True)


def take_over(cluster, client, tables, log):
    node_ids, since = cluster.node_ids(), time.time()
    owners = {channel["name"]: int(channel["node"]) for channel in cluster.channels()}
    [(busiest, _)] = wal_requests(log, "PUT", 0).most_common(1)
    [owner] = [node for node, number in node_ids.items() if number == owners[busiest]]
    owner.kill()
    for table in tables:
        wait_for(f"{table.name} to be readable", lambda: table.read(client, random) or True, tolerate=CallFailed)
    seconds = time.time() - since
    time.sleep(15)  # The replicas of the dead node are replaced meanwhile.
    downloads = wal_requests(log, "GET", since)
    print(f"the takeover took {seconds:.1f} s and these downloads: {dict(downloads)}", flush=True)
    if not 0 < max(downloads.values(), default=0) <= MAX_DOWNLOADS:
        raise Failure(f"expected 1 to {MAX_DOWNLOADS} downloads per channel")
    owner.start()
    cluster.await_ready()
    cluster.await_healthy()


def print_slow_calls(workload, since):
    """Prints when the slowest calls began, in the time of the nodes' logs."""
    calls = [(seconds, at, worker.column) for worker in workload.workers for at, seconds in worker.latencies if at > since]
    for seconds, at, column in sorted(calls, reverse=True)[:5]:
        began = time.gmtime(time.time() - time.monotonic() + at)
        print(f"    {seconds:.1f} s from {time.strftime('%H:%M:%S', began)}: {column}", flush=True)


def small_writes(cluster, options):
    [s3], counters = cluster.of("s3"), cluster.directory / "counters"
    counters.write_bytes(bytes(24))
    s3.command = [sys.executable, "-m", "harness.bench.slow_store", counters, 0, *s3.command]
    for node in cluster.roles():
        node.command.append("--set=elanus.wal.maxObjectsPerSecond=1000")  # Nearly every write then gets an object of its own.
    cluster.start()
    cluster.await_healthy()
    log, workload = cluster.directory / "counters.log", Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS, clients=1)
    client, tables = workload.patient, [Table(f"small_{number}") for number in range(COLLECTIONS)]
    in_parallel(lambda table: create(client, table), tables)
    write_rows(client, tables, options.writes, log)
    take_over(cluster, Client(workload.endpoint, CALL_TIMEOUT_SECONDS), tables, log)

    write_rows(client, tables, options.writes, log)
    workload.add("small writes", lambda client, rng: rng.choice(tables).insert(client, 1), 0.1)
    for level in "Strong", "Bounded":
        workload.add("small reads", lambda client, rng: rng.choice(tables).read(client, rng), 0.1, level)
    workload.start()
    start = time.monotonic()
    for _ in range(3):
        began, since = time.monotonic(), time.time()
        for node in cluster.roles():
            node.stop()
            node.start()
            node.await_ready()
        calls = [seconds for worker in workload.workers for at, seconds in worker.latencies if at > began]
        print(f"a rolling restart took {time.monotonic() - began:.0f} s and {wal_requests(log, 'GET', since).total()} downloads;"
              f" {len(workload.errors(began))} of {len(calls)} calls failed, and the longest took {max(calls):.1f} s", flush=True)
        print_slow_calls(workload, began)
    workload.await_steady()
    errors = workload.errors(start)
    workload.tables += tables
    workload.verify()
    if errors:
        print_errors(errors)
        raise Failure(f"{len(errors)} calls have failed")


def cold_starts(cluster, options):
    cluster.start()
    workload, evictions = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS), 0
    workload.start()
    with busy_processes(cluster.directory, options.busy * len(os.sched_getaffinity(0))):
        for number in range(options.starts):
            nodes, began = cluster.roles() if number % 2 == 0 else [cluster.roles()[number % 3]], time.monotonic()
            for node in nodes:
                node.kill()
            for node in nodes:
                node.start()
            cluster.await_ready()
            seconds, load = time.monotonic() - began, os.getloadavg()[0]
            time.sleep(options.seconds)
            reasons = [line for node in cluster.roles() for line in node.log.read_text().splitlines() if "withdrawn from service" in line]
            print(f"{len(nodes)} nodes were ready after {seconds:.0f} s at a load of {load:.0f};",
                  f"{len(reasons) - evictions} were evicted", flush=True)
            evictions = len(reasons)
    workload.await_steady()
    workload.verify()
    if reasons:
        raise Failure("healthy processes were evicted:\n" + "\n".join(reasons))


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("scenario", choices=["small-writes", "cold-starts"])
    parser.add_argument("--writes", type=int, default=20_000, help="the writes before the takeover, and again before the restarts")
    parser.add_argument("--starts", type=int, default=10)
    parser.add_argument("--seconds", type=float, default=30, help="the time for which a started cluster is observed")
    parser.add_argument("--busy", type=int, default=2, help="the other processes that compete for each core")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    if options.scenario == "small-writes":
        os.environ.setdefault("ELANUS_MINIO", "minio")
    with Cluster(Loopback(), {"node": 3}, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        {"small-writes": small_writes, "cold-starts": cold_starts}[options.scenario](cluster, options)


if __name__ == "__main__":
    run_script(main)
