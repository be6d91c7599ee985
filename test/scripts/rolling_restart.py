#!/usr/bin/env python3
"""Restarts every process of a cluster in turn, under load through HAProxy, and fails if a single call does.

First checks that a second streaming node gets 8 ± 1 of the 16 channels within 30 s of joining. The table shows the
longest wait of a client in seconds. Requires pymilvus, HAProxy and the stores of `elanus cluster`.

With --previous, the cluster starts on that build and is upgraded to this one. One process of each role is rolled back and
upgraded again. Then the cluster version is raised, after which the previous build must refuse to start.
"""
import signal
import subprocess
import time

from harness import ELANUS, Failure
from harness.cli import run_script, workspace_parser
from harness.cluster import TWO_OF_EACH, Cluster
from harness.network import Loopback
from harness.process import wait_for
from harness.workload import Workload, print_errors, print_header, print_row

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


def restart(cluster, workload, processes, label="restarted", launcher=ELANUS):
    print_header(label)
    # The active coordinator goes first, so that the leadership is handed over twice.
    active = cluster.active_coordinator()
    for process in sorted(processes, key=lambda process: process != active):
        start = time.monotonic()
        process.stop(signal.SIGTERM)
        process.command[0] = launcher
        process.start()
        cluster.await_ready()
        # Gives the load balancer the time to see that a proxy is back, before the other one stops.
        workload.await_steady()
        print_row(process.name, workload.unavailable(start), len(workload.errors(start)))


def raise_version(cluster):
    return subprocess.call([ELANUS, "upgrade", "--yes", "--uri", cluster.endpoints("haproxy")]) == 0


def upgrade(cluster, workload, previous):
    restart(cluster, workload, cluster.roles(), "upgraded")
    # The standby coordinator is rolled back, and leads once the active one has restarted.
    active = cluster.active_coordinator()
    sample = [next(each for each in cluster.of(role) if each != active) for role in TWO_OF_EACH]
    restart(cluster, workload, sample, "rolled back", previous)
    restart(cluster, workload, [active])
    restart(cluster, workload, [each for each in sample if each.kind != "datanode"], "upgraded again")
    if raise_version(cluster):
        raise Failure("the version was raised although a process of the previous build was running")
    restart(cluster, workload, cluster.of("datanode")[:1], "upgraded again")
    if not raise_version(cluster):
        raise Failure("the version was not raised")
    workload.await_steady()

    node = cluster.of("datanode")[0]
    node.stop()
    command = [previous, *node.command[1:]]
    # The previous build compares the stores before the version, and cannot parse an identity with a checksum.
    for options, message in ([], "identity of"), (["--set=elanus.storage.forceStart=true"], "start a newer release"):
        node.start([*command, *options])
        if node.child.wait(60) == 0 or message not in node.output():
            raise Failure(f"the previous build did not refuse the data; see {node.log}")


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--previous", metavar="LAUNCHER", help="bin/elanus of a build with the preceding cluster version")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with Cluster(Loopback(), TWO_OF_EACH, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        for process in cluster.roles():
            process.command[0] = options.previous or ELANUS
        late = cluster.of("streamingnode")[1]
        cluster.start(except_for=[late])
        workload = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS)
        workload.start()
        join(cluster, late)
        if options.previous:
            upgrade(cluster, workload, options.previous)
        else:
            restart(cluster, workload, cluster.roles())
        workload.verify()
        if errors := workload.errors():
            print_errors(errors)
            raise Failure(f"{len(errors)} calls failed")
    print("no call failed")


if __name__ == "__main__":
    run_script(main)
