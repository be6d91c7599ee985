#!/usr/bin/env python3
"""Injects faults into a cluster under load, and checks the clients' history for lost, stale, duplicated and wrong rows.

Three etcd members, three Kafka brokers, an S3 server, nine Elanus processes and HAProxy each run in their own network
namespace. The seed determines the faults, their victims and their durations, but not the timing of the processes. The
run also fails if a process exits by itself, or if the clients do not recover from a fault. The tables show the seconds
for which the worst client was unavailable; a client gives up a call after 3 s.

Requires pymilvus, HAProxy, iproute2, nftables, the stores of `elanus cluster`, and root or user namespaces.
"""
import itertools
import random
import signal
import time
from collections import defaultdict

from harness.cli import run_script, workspace_parser
from harness.cluster import Cluster
from harness.network import Namespaces
from harness.workload import Workload, print_errors, print_header, print_row

ROLES = {"coordinator": 2, "proxy": 2, "streamingnode": 2, "querynode": 2, "datanode": 1}
CALL_TIMEOUT_SECONDS = 3
MIN_FAULT_SECONDS, MAX_FAULT_SECONDS = 10, 20

# ACTION-VICTIM, or partition-VICTIM-OTHERS, where `roles` means all other roles and `all` every other process.
FAULTS = [f"{action}-{role}" for role in ROLES for action in ("kill", "term", "freeze")]
FAULTS += [f"partition-{role}-{others}" for role in ROLES for others in ("roles", "etcd")]
FAULTS += ["kill-kafka", "partition-kafka-all", "kill-etcd", "freeze-etcd", "partition-etcd-all"]


def schedule(rng, faults):
    """Yields every fault once in a random order, again and again."""
    while True:
        yield from rng.sample(faults, len(faults))


def inject(cluster, fault, rng):
    """Causes a fault, leaves it in place for a while and repairs it. Returns the victim."""
    action, kind, *others = fault.split("-")
    seconds, victim = rng.uniform(MIN_FAULT_SECONDS, MAX_FAULT_SECONDS), rng.choice(cluster.of(kind))
    if kind == "coordinator":
        victim = cluster.active_coordinator()
    if action == "partition":
        cluster.network.partition(victim.host, cluster.hosts(others[0], victim))
        time.sleep(seconds)
        cluster.network.heal()
    elif action == "freeze":
        victim.child.send_signal(signal.SIGSTOP)
        time.sleep(seconds)
        victim.child.send_signal(signal.SIGCONT)
    else:
        victim.stop(signal.SIGKILL if action == "kill" else signal.SIGTERM)
        time.sleep(seconds)
        victim.start()
    return victim


def run(cluster, workload, options, results):
    rng, end = random.Random(options.seed), time.monotonic() + options.minutes * 60
    faults = options.faults or itertools.takewhile(lambda _: time.monotonic() < end, schedule(rng, FAULTS))
    for fault in faults:
        start = time.monotonic()
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} ({start:.0f}) {fault}", end="", flush=True)
        try:
            print(f", victim {inject(cluster, fault, rng).name}", end="", flush=True)
            cluster.await_ready()
            workload.await_steady()
        finally:
            seconds, errors = workload.unavailable(start), workload.errors(start)
            results[fault].append((seconds, len(errors)))
            print(f": unavailable for {max(seconds):.1f} s, {len(errors)} failed calls", flush=True)
        if options.verbose:
            print_errors(errors)


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("faults", nargs="*", help="run only these, once each: " + ", ".join(FAULTS))
    parser.add_argument("--minutes", type=float, default=30)
    parser.add_argument("-v", "--verbose", action="store_true", help="show the clients' errors")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    if unknown := set(options.faults) - set(FAULTS):
        parser.error(f"unknown faults: {sorted(unknown)}")
    Namespaces.isolate_this_process()
    print(f"seed {options.seed}", flush=True)
    with Cluster(Namespaces(), ROLES, store_replicas=3, settings=options.set, keep=options.keep) as cluster:
        cluster.start()
        workload, results = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS), defaultdict(list)
        workload.start()
        try:
            run(cluster, workload, options, results)
        finally:
            print_header("fault (runs)")
            for fault in filter(results.get, FAULTS):
                seconds, failed = zip(*results[fault])
                print_row(f"{fault} ({len(failed)})", map(max, zip(*seconds)), sum(failed))
            workload.verify()
    print(f"passed with seed {options.seed}")


if __name__ == "__main__":
    run_script(main)
