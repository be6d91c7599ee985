#!/usr/bin/env python3
"""Restarts every process of a cluster in turn, under load through HAProxy, and fails if a single call does.

First checks that a second streaming node gets 8 ± 1 of the 16 channels within 30 s of joining. The table shows the
longest wait of a client in seconds. Requires pymilvus, HAProxy and the stores of `elanus cluster`.

With --upgrade, the cluster is upgraded to a later release, which this build imitates with a cluster version that only tests
have. One process of each role is rolled back and upgraded again. Then the cluster version is raised, after which the previous
release must refuse to start.
"""
import signal
import subprocess
import time

from harness import ELANUS, Failure
from harness.cli import run_script, workspace_parser
from harness.cluster import TWO_OF_EACH, Cluster
from harness.network import Loopback
from harness.operations import NEXT_RELEASE
from harness.process import wait_for
from harness.workload import Workload, print_errors, print_header, print_row

CALL_TIMEOUT_SECONDS = 30
UPGRADED = f"--set={NEXT_RELEASE}"


def join(cluster, node):
    def is_balanced():
        counts = cluster.channel_counts()
        return counts in ([7, 9], [8, 8]) and counts

    node.start()
    node.await_ready()
    joined = time.monotonic()
    counts = wait_for("the channels to be balanced", is_balanced, 30)
    print(f"channels per streaming node {time.monotonic() - joined:.1f} s after the join: {counts}", flush=True)


def install(process, launcher, options=()):
    process.command = [launcher, *(each for each in process.command[1:] if each != UPGRADED), *options]


def restart(cluster, workload, processes, label="restarted", launcher=ELANUS, options=()):
    print_header(label)
    # The active coordinator goes first, so that the leadership is handed over twice.
    active = cluster.active_coordinator()
    for process in sorted(processes, key=lambda process: process != active):
        start = time.monotonic()
        process.stop(signal.SIGTERM)
        install(process, launcher, options)
        process.start()
        cluster.await_ready()
        # Gives the load balancer the time to see that a proxy is back, before the other one stops.
        workload.await_steady()
        print_row(process.name, workload.unavailable(start), len(workload.errors(start)))


def raise_version(cluster):
    return subprocess.call([ELANUS, "upgrade", "--yes", "--uri", cluster.endpoints("haproxy")]) == 0


def upgrade(cluster, workload, previous):
    restart(cluster, workload, cluster.roles(), "upgraded", options=[UPGRADED])
    # The standby coordinator is rolled back, and leads once the active one has restarted.
    active = cluster.active_coordinator()
    sample = [next(each for each in cluster.of(role) if each != active) for role in TWO_OF_EACH]
    restart(cluster, workload, sample, "rolled back", previous)
    restart(cluster, workload, [active], options=[UPGRADED])
    restart(cluster, workload, [each for each in sample if each.kind != "datanode"], "upgraded again", options=[UPGRADED])
    if raise_version(cluster):
        raise Failure("the version was raised although a process of the previous release was running")
    restart(cluster, workload, cluster.of("datanode")[:1], "upgraded again", options=[UPGRADED])
    if not raise_version(cluster):
        raise Failure("the version was not raised")
    workload.await_steady()

    node = cluster.of("datanode")[0]
    node.stop()
    install(node, previous)
    for options in [], ["--set=elanus.storage.forceStart=true"]:
        node.start([*node.command, *options])
        if node.child.wait(60) == 0 or "start a newer release" not in node.output():
            raise Failure(f"the previous release did not refuse the data; see {node.log}")


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--upgrade", nargs="?", const=ELANUS, metavar="LAUNCHER",
                        help="bin/elanus of the release to upgrade from (default: this build)")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with Cluster(Loopback(), TWO_OF_EACH, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        for process in cluster.roles():
            process.command[0] = options.upgrade or ELANUS
        late = cluster.of("streamingnode")[1]
        cluster.start(except_for=[late])
        workload = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS)
        workload.start()
        join(cluster, late)
        if options.upgrade:
            upgrade(cluster, workload, options.upgrade)
        else:
            restart(cluster, workload, cluster.roles())
        workload.verify()
        if errors := workload.errors():
            print_errors(errors)
            raise Failure(f"{len(errors)} calls failed")
    print("no call failed")


if __name__ == "__main__":
    run_script(main)
