#!/usr/bin/env python3
"""Restarts every process of a cluster in turn, under load through HAProxy, and fails if a single call does.

First checks that a second streaming node gets 8 ± 1 of the 16 channels within 30 s of joining. The table shows the
longest wait of a client in seconds. Requires pymilvus, HAProxy and the stores of `elanus cluster`.
"""
import signal
import time

from cluster import Cluster
from harness import Failure
from harness.cli import run_script, workspace_parser
from harness.process import wait_for
from network import Loopback
from workload import Workload, print_errors, print_header, print_row

ROLES = {"coordinator": 2, "streamingnode": 2, "querynode": 2, "datanode": 2, "proxy": 2}
CALL_TIMEOUT_SECONDS = 30


def join(cluster, node):
    def is_balanced():
        counts = cluster.channel_counts()
        return counts in ([7, 9], [8, 8]) and counts

    node.start()
    node.await_ready()
    joined = time.monotonic()
    counts = wait_for("the channels to be balanced", is_balanced, 30)
    print(f"channels per streaming node {time.monotonic() - joined:.1f} s after the join: {counts}", flush=True)


def restart_all(cluster, workload):
    print_header("restarted")
    # The active coordinator goes first, so that the leadership is handed over twice.
    active = cluster.active_coordinator()
    for process in sorted(cluster.roles(), key=lambda process: process != active):
        start = time.monotonic()
        process.stop(signal.SIGTERM)
        process.start()
        cluster.await_ready()
        # Gives the load balancer the time to see that a proxy is back, before the other one stops.
        workload.await_steady()
        print_row(process.name, workload.unavailable(start), len(workload.errors(start)))


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with Cluster(Loopback(), ROLES, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        late = cluster.of("streamingnode")[1]
        cluster.start(except_for=[late])
        workload = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS)
        workload.start()
        join(cluster, late)
        restart_all(cluster, workload)
        workload.verify()
        if errors := workload.errors():
            print_errors(errors)
            raise Failure(f"{len(errors)} calls failed")
    print("no call failed")


if __name__ == "__main__":
    run_script(main)
