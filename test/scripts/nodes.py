#!/usr/bin/env python3
"""Runs three processes of `elanus node` with the WAL in the bucket, and crashes, freezes or cuts off one of them.

FAULT-leader affects the process with the active coordinator, and FAULT-other another one. The faults of a store affect all
processes. A case fails if the history has a violation, or if clients are interrupted for longer than the limit while the fault
lasts, or after it if it affects all. Requires what chaos.py requires, except for Kafka.
"""
import contextlib
import fnmatch
import os
import signal
import time

from harness import Failure
from harness.cli import run_script, workspace_parser
from harness.cluster import PEER_PORT, Cluster
from harness.network import Namespaces
from harness.process import STARTUP_SECONDS
from harness.workload import Workload, print_errors, print_header, print_row

CALL_TIMEOUT_SECONDS = 3
# A process ignores the failure detector for its first seconds.
WARMUP_SECONDS = 18
SIGNALS = {"kill": signal.SIGKILL, "term": signal.SIGTERM, "stop": signal.SIGSTOP}
CUTS = [f"{way}_{peer}" for way in ("to", "from", "both") for peer in ("roles", "etcd", "s3")]
CASES = [f"{fault}-{victim}" for fault in [*SIGNALS, *CUTS] for victim in ("leader", "other")]
CASES += [f"{fault}-{store}" for fault in ("kill", "stop") for store in ("etcd", "s3")] + ["kill-all"]


@contextlib.contextmanager
def signalled(processes, number):
    for process in processes:
        os.kill(process.pid, number)
    yield
    for process in processes:
        if number == signal.SIGSTOP:
            os.kill(process.pid, signal.SIGCONT)
        else:
            process.child.wait(STARTUP_SECONDS)
            process.start()


@contextlib.contextmanager
def cut(cluster, victim, way, peer):
    peers = cluster.hosts(peer, victim)
    if way == "both":
        cluster.network.partition(victim.host, peers)
    else:
        cluster.network.drop(*(([victim.host], peers) if way == "to" else (peers, [victim.host])), except_from_port=PEER_PORT)
    yield
    cluster.network.heal()


def run(cluster, workload, case, seconds, limit):
    """Prints the interruptions of one case, and returns whether they are within the limit."""
    fault, target = case.split("-")
    if fault in CUTS:
        # Also resets the delay after which an evicted process may return.
        for node in [node for node in cluster.roles() if node.withdrawals()]:
            node.kill()
            node.start()
        cluster.await_ready()
        time.sleep(WARMUP_SECONDS)
    cluster.await_healthy()
    workload.await_steady()
    leader = cluster.active_coordinator()
    other = next(node for node in cluster.roles() if node != leader)
    victims = {"leader": [leader], "other": [other], "all": cluster.roles()}.get(target) or cluster.of(target)
    start = time.monotonic()
    with signalled(victims, SIGNALS[fault]) if fault in SIGNALS else cut(cluster, victims[0], *fault.split("_")):
        time.sleep(seconds)
        outages = workload.unavailable(start)
    cluster.await_ready()
    if target not in ("leader", "other"):
        start = time.monotonic()
        workload.await_steady()
        outages = workload.unavailable(start)
    print_row(case, outages, len(workload.errors(start)))
    if max(outages) > limit:
        print_errors(workload.errors(start))
    return max(outages) <= limit


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("cases", nargs="*", default=["*"], help="patterns of the cases to run: " + ", ".join(CASES))
    parser.add_argument("--seconds", type=float, default=20, help="the duration of each fault")
    parser.add_argument("--limit", type=float, default=10, help="the longest interruption in seconds")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    if unknown := [pattern for pattern in options.cases if not fnmatch.filter(CASES, pattern)]:
        parser.error(f"unknown cases: {unknown}")
    Namespaces.isolate_this_process()
    with Cluster(Namespaces(), {"node": 3}, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        cluster.start()
        workload = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS)
        workload.start()
        print_header(f"seed {options.seed}")
        cases = [case for case in CASES if any(fnmatch.fnmatch(case, pattern) for pattern in options.cases)]
        slow = [case for case in cases if not run(cluster, workload, case, options.seconds, options.limit)]
        workload.verify()
        if slow:
            raise Failure(f"interrupted for too long: {', '.join(slow)}")


if __name__ == "__main__":
    run_script(main)
