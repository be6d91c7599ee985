#!/usr/bin/env python3
"""Measures the cost of row policies, and the effect of a noisy principal on another, with default settings.

    python test/bench/tenants.py [--launcher LAUNCHER]...

One principal owns a fifth of the rows, and the others share the rest evenly. The steps are:

  plain   the CPU time of a search with a filter on the tenant, before there are policies, for each launcher
  policy  the same for the first launcher, in turn with that filter and under a policy
  noisy   the latency of a small principal, alone and while the large one sends heavy queries from many connections

Variants take turns, and each figure is the median of its rounds. CPU times exclude the JIT compiler. Needs Linux.
"""
import argparse
import contextlib
import itertools
import random
import statistics
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from pymilvus import DataType, MilvusClient

from harness.bench.server import running_server
from harness.bench.stats import Latencies
from harness.cli import new_parser, report
from harness.server import Server
from harness.usage import thread_cpu_ns

NAME, NOISY, BATCH_ROWS, DIM, WARM_UP_ROUNDS, HEAVY_TERMS = "products", "noisy", 10_000, 8, 2, 100
RNG = random.Random(1)

# Returns the arguments of a search that select the rows of a tenant.
type Selector = Callable[[str], dict[str, object]]


def by_filter(tenant: str) -> dict[str, object]:
    return {"filter": f'tenant == "{tenant}"'}


def by_policy(tenant: str) -> dict[str, object]:
    return {"rls_principal": tenant}


def load(client: MilvusClient, args: argparse.Namespace) -> None:
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=DIM)
    schema.add_field("tenant", DataType.VARCHAR, max_length=16, is_partition_key=True)
    index = client.prepare_index_params()
    index.add_index("vector", index_type="FLAT", metric_type="L2")
    client.create_collection(NAME, schema=schema, index_params=index)
    vectors = [[RNG.random() for _ in range(DIM)] for _ in range(1009)]
    for start in range(0, args.rows, BATCH_ROWS):
        client.insert(NAME, [{"id": key, "vector": vectors[key % len(vectors)],
                              "tenant": NOISY if key % 5 == 0 else f"t{key // 5 % args.principals}"}
                             for key in range(start, min(start + BATCH_ROWS, args.rows))])
    client.flush(NAME)


def search_for(seconds: float, server: Server, select: Selector, principals: int) -> Latencies:
    latencies, deadline = Latencies(), time.monotonic() + seconds
    while time.monotonic() < deadline:
        vector, arguments = [RNG.random() for _ in range(DIM)], select(f"t{RNG.randrange(principals)}")
        with latencies.timed():
            hits = server.client.search(NAME, [vector], limit=10, **arguments)[0]
        assert hits, arguments
    return latencies


def compare_cpu(step: str, variants: list[tuple[str, Server, Selector]], args: argparse.Namespace) -> None:
    rounds: list[list[float]] = [[] for _ in variants]
    for _ in range(WARM_UP_ROUNDS + args.rounds):
        for (_, server, select), costs in zip(variants, rounds, strict=True):
            before = thread_cpu_ns(server.pid)
            calls = len(search_for(args.seconds, server, select, args.principals))
            costs.append(sum(ns - before.get(thread, 0) for thread, ns in thread_cpu_ns(server.pid).items()) / 1e6 / calls)
    medians = [statistics.median(costs[WARM_UP_ROUNDS:]) for costs in rounds]
    for (variant, _, _), cpu_ms in zip(variants, medians, strict=True):
        report(step, variant=variant, cpu_ms=cpu_ms, ratio_to_last=cpu_ms / medians[-1])


def send_heavy_queries(uri: str, number: int, stop: threading.Event) -> Latencies:
    """Each filter is new, so that no cached result is reused."""
    latencies = Latencies()
    with contextlib.closing(MilvusClient(uri, dedicated=True)) as client:
        for divisor in itertools.count(1_000_000 * (number + 1), HEAVY_TERMS):
            condition = " or ".join(f"id % {divisor + term} == 1" for term in range(HEAVY_TERMS))
            with latencies.timed():
                client.query(NAME, condition, ["count(*)"], rls_principal=NOISY)
            if stop.is_set():
                break
    return latencies


def measure_noise(server: Server, args: argparse.Namespace) -> None:
    seconds, stop = args.rounds * args.seconds, threading.Event()
    alone = search_for(seconds, server, by_policy, principals=1).summary()
    with ThreadPoolExecutor(args.connections) as pool:
        senders = [pool.submit(send_heavy_queries, server.uri, number, stop) for number in range(args.connections)]
        try:
            search_for(WARM_UP_ROUNDS * args.seconds, server, by_policy, principals=1)
            disturbed = search_for(seconds, server, by_policy, principals=1).summary()
        finally:
            stop.set()
    report("noisy", variant="alone", **alone)
    report("noisy", variant="disturbed", **disturbed, p99_ratio=disturbed["p99_ms"] / alone["p99_ms"])
    report("noisy", variant="heavy queries", **Latencies(each for sender in senders for each in sender.result()).summary())


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("--launcher", action="append", help="default: bin/elanus; a further one is a baseline for the step plain")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--principals", type=int, default=10_000, help="at most a fifth of the rows")
    parser.add_argument("--connections", type=int, default=16, help="of the noisy principal")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1.5, help="of each round")
    args = parser.parse_args()
    with contextlib.ExitStack() as stack:
        plain: list[tuple[str, Server, Selector]] = []
        for launcher in args.launcher or ["bin/elanus"]:
            directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            server = stack.enter_context(running_server(launcher, directory / "data", directory / "server.log", []))
            load(server.client, args)
            plain.append((launcher, server, by_filter))
        for _, server, _ in plain:
            server.await_idle()
        compare_cpu("plain", plain, args)

        server = plain[0][1]
        server.client.create_row_policy(NAME, "own", "permissive", ["search", "query"], using_expr="tenant == $current_principal")
        server.client.alter_collection_properties(NAME, {"rls.enabled": True})
        compare_cpu("policy", [("policy", server, by_policy), ("filter", server, lambda name: by_filter(name) | {"skip_rls": True})], args)
        measure_noise(server, args)


if __name__ == "__main__":
    main()
