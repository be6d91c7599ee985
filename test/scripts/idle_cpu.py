#!/usr/bin/env python3
"""Compares the CPU time of two builds in an idle cluster that has two processes of each role and two loaded collections.

The builds take turns. The JIT compiler's threads are not counted. Fails if the second one, with its stores, needs more than
a tenth more than the first. Requires what rolling_restart.py requires, and a machine without other load.
"""
import statistics
import time
from collections import Counter

from harness import Failure
from harness.cli import report, run_script, workspace_parser
from harness.client import Client
from harness.cluster import TWO_OF_EACH, Cluster
from harness.network import Loopback
from harness.process import STARTUP_SECONDS
from harness.usage import thread_cpu_ns
from harness.workload import Table


def measure(launcher, options):
    with Cluster(Loopback(), TWO_OF_EACH, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        for process in cluster.roles():
            process.command[0] = launcher
        cluster.start()
        cluster.await_healthy()
        for replicas in 1, 2:
            Table(f"replicas_{replicas}").create(Client(cluster.endpoints("haproxy"), STARTUP_SECONDS), replicas)
        cluster.balancer.kill()  # Its health checks are load.
        time.sleep(options.seconds)
        processes, cores = [process for process in cluster.processes if process.is_alive()], Counter()
        before = {process: thread_cpu_ns(process.pid) for process in processes}
        time.sleep(options.seconds)
        for process in processes:
            spent_ns = sum(ns - before[process].get(thread, 0) for thread, ns in thread_cpu_ns(process.pid).items())
            cores[process.kind] += spent_ns / 1e9 / options.seconds
    report("idle", launcher=launcher, cores=cores.total(), by_kind={kind: round(value, 4) for kind, value in cores.items()})
    return cores.total()


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("launchers", nargs=2, metavar="LAUNCHER")
    parser.add_argument("--seconds", type=float, default=60, help="the duration of each warm-up and each measurement")
    parser.add_argument("--rounds", type=int, default=2)
    options = parser.parse_args()
    rounds = [[measure(launcher, options) for launcher in options.launchers] for _ in range(options.rounds)]
    ratio = statistics.median(second / first for first, second in rounds)
    report("ratio", ratio=ratio)
    if ratio > 1.1:
        raise Failure("the idle CPU time has grown by more than a tenth")


if __name__ == "__main__":
    run_script(main)
