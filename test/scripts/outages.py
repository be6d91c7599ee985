#!/usr/bin/env python3
"""Checks that reads outlive the control plane, and that a fault which all processes share evicts none of them.

Each scenario runs on a new cluster with two processes of each role. Requires what chaos.py requires, and /dev/net/tun.
"""
import contextlib
import itertools
import os
import signal
import time

from harness import CallFailed, Failure, rest
from harness.cli import run_script, workspace_parser
from harness.client import Client
from harness.cluster import PORT, TWO_OF_EACH, Cluster
from harness.network import Namespaces
from harness.process import STARTUP_SECONDS, busy_processes, wait_for
from harness.workload import Table, Workload, print_errors

CALL_TIMEOUT_SECONDS = 10
SCENARIOS = {}


def scenario(seconds, *settings):
    def register(function):
        SCENARIOS[function.__name__.replace("_", "-")] = function, seconds, settings
        return function

    return register


@contextlib.contextmanager
def without(cluster, kind, number=signal.SIGKILL):
    for process in cluster.of(kind):
        process.child.send_signal(number)
    yield
    for process in cluster.of(kind):
        if process.is_alive():
            process.child.send_signal(signal.SIGCONT)
        else:
            process.start()


def read_during(outage, cluster, seconds, seed):
    def read_anew(_, rng):
        client = Client(workload.endpoint, CALL_TIMEOUT_SECONDS, "Bounded")
        client.connect()
        rng.choice(workload.tables).read(client, rng)

    workload = Workload(cluster, seed, CALL_TIMEOUT_SECONDS)
    for table in workload.tables:
        workload.add("Bounded", table.read, level="Bounded")
    workload.add("Bounded", read_anew, 1)
    workload.start()
    start, readers = time.monotonic(), workload.of("Bounded")
    with outage:
        time.sleep(seconds)
        end = time.monotonic()
    cluster.await_ready()
    workload.await_steady()
    workload.verify()

    errors = [message for reader in readers for at, message in reader.failures if start < at < end]
    print(f"{sum(start < at < end for reader in readers for at in reader.successes)} Bounded reads succeeded and {len(errors)} failed;",
          f"the longest interruption took {max(reader.outage(start, end) for reader in readers):.1f} s")
    print_errors(errors)
    if errors:
        raise Failure(f"{len(errors)} Bounded reads failed")


@scenario(120)
def etcd_killed(cluster, seconds, seed):
    """Every Bounded read succeeds, also on new connections."""
    read_during(without(cluster, "etcd"), cluster, seconds, seed)


@scenario(120)
def etcd_frozen(cluster, seconds, seed):
    """The same, but etcd is silent instead of refusing connections."""
    read_during(without(cluster, "etcd", signal.SIGSTOP), cluster, seconds, seed)


@scenario(120)
def coordinators_killed(cluster, seconds, seed):
    """The same without any coordinator."""
    read_during(without(cluster, "coordinator"), cluster, seconds, seed)


@scenario(10, "elanus.idle.timeout=5s")
def idle_collection(cluster, seconds, _):
    """Both proxies serve a collection that was closed while idle, without any coordinator and then without etcd."""
    for kind in "coordinator", "etcd":
        table, endpoint = Table(f"without_{kind}"), cluster.endpoints("haproxy")
        table.create(Client(endpoint, STARTUP_SECONDS), replicas=1)
        wait_for("the collection to be closed", interval=1,
                 condition=lambda: rest.call(f"http://{endpoint}", "collections/describe", {"collectionName": table.name}).get("closed"))
        with without(cluster, kind):
            time.sleep(seconds)
            for proxy in cluster.of("proxy"):
                table.read_all(Client(f"{proxy.address}:{PORT}", CALL_TIMEOUT_SECONDS, "Bounded"))
        if violations := table.history.violations():
            raise Failure(violations[0].detail)
        cluster.await_healthy()


@scenario(10, "common.security.authorizationEnabled=true")
def isolated_proxy(cluster, seconds, _):
    """A proxy that is cut off serves no read after another one has acknowledged a drop or a revocation."""
    def change(route, **body):
        wait_for(route, lambda: [rest.call(f"http://root:Milvus@{other.address}:{PORT}", route, body)], tolerate=CallFailed, interval=1)

    def serves(level="Eventually"):
        with contextlib.suppress(CallFailed):
            query = {"collectionName": name, "filter": "id > 0", "consistencyLevel": level}
            return [rest.call(f"http://reader:Secret12@{isolated.address}:{PORT}", "entities/query", query, timeout=5)]

    def require_refusal(until):
        while not until():
            if serves("Eventually") or serves("Bounded"):
                raise Failure(f"{isolated.name}, cut from {peers}, served a read after {route}")
            time.sleep(0.05)

    isolated, other = cluster.of("proxy")
    change("users/create", userName="reader", password="Secret12")
    change("roles/create", roleName="readers")
    change("users/grant_role", userName="reader", roleName="readers")
    cuts = ["etcd"], ["coordinator"], ["etcd", "coordinator"]
    for number, (peers, route) in enumerate(itertools.product(cuts, ["collections/drop", "roles/revoke_privilege_v2"])):
        name = f"secret_{number}"
        grant = {"roleName": "readers", "dbName": "default", "collectionName": name, "privilege": "Query"}
        change("collections/create", collectionName=name, dimension=2)
        change("entities/insert", collectionName=name, data=[{"id": 1, "vector": [1, 0]}])
        change("roles/grant_privilege_v2", **grant)
        wait_for("the caches to be filled", lambda: serves("Bounded") and serves())

        cluster.network.partition(isolated.host, [host for kind in peers for host in cluster.hosts(kind, isolated)])
        start = time.monotonic()
        change(route, **({"collectionName": name} if route == "collections/drop" else grant))
        acknowledged = time.monotonic()
        require_refusal(lambda: time.monotonic() > acknowledged + seconds)
        cluster.network.heal()
        require_refusal(lambda: isolated.is_ready() or time.monotonic() > acknowledged + STARTUP_SECONDS)
        print(f"cut from {' and '.join(peers)}: nothing was served after {route}, which took {acknowledged - start:.1f} s", flush=True)
        isolated.kill()  # After each eviction, it would wait longer.
        isolated.start()
        isolated.await_ready()


def endure(cluster, workload, faults, seconds):
    """Enters the context managers `faults` in turn, and fails if a process is evicted or a proxy becomes unready."""
    cluster.await_healthy()
    workload.start()
    ids, start, unready = cluster.node_ids(), time.monotonic(), set()
    for number, fault in enumerate(faults, 1):
        with fault:
            while time.monotonic() < start + seconds * number / len(faults):
                unready |= {proxy.name for proxy in cluster.of("proxy") if proxy.get("/readyz", timeout=30) is None}
                time.sleep(0.5)
    workload.await_steady()
    now = cluster.node_ids()
    evicted = [process.name for process in ids if now.get(process) != ids[process] or process.withdrawals()]
    print(f"{len(evicted)} evictions and {len(workload.errors(start))} failed calls in {seconds:.0f} s")
    workload.verify()
    if evicted or unready:
        raise Failure(f"evicted: {evicted}; unready: {sorted(unready)}")


@scenario(1200)
def cpu_overload(cluster, seconds, seed):
    """Nobody is evicted while 16 clients search without a pause, and four other processes compete for each core."""
    workload = Workload(cluster, seed, CALL_TIMEOUT_SECONDS)
    for table in workload.tables * 8:
        workload.add("load", lambda client, _, name=table.name: client.search(name, list(range(500))), 0, "Bounded")
    endure(cluster, workload, [busy_processes(cluster.directory, 4 * len(os.sched_getaffinity(0)))], seconds)


def slow_store(cluster, kind, seconds, seed):
    delays = [cluster.network.delayed(cluster.of(kind)[0].host, delay) for delay in (0.5, 3)]
    endure(cluster, Workload(cluster, seed, CALL_TIMEOUT_SECONDS), delays, seconds)


@scenario(240)
def slow_s3(cluster, seconds, seed):
    """Nobody is evicted while the packets of S3 are delayed by 0.5 s, and then by 3 s."""
    slow_store(cluster, "s3", seconds, seed)


@scenario(240)
def slow_kafka(cluster, seconds, seed):
    """The same for Kafka."""
    slow_store(cluster, "kafka", seconds, seed)


def main():
    listed = "".join(f"\n{name} ({seconds} s)\n    {function.__doc__}" for name, (function, seconds, _) in SCENARIOS.items())
    parser = workspace_parser(__doc__ + listed)
    parser.add_argument("scenarios", nargs="*", default=list(SCENARIOS), help="run only these")
    parser.add_argument("--seconds", type=float, help="the duration of each fault, instead of the one above")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options, failed = parser.parse_args(), []
    if unknown := set(options.scenarios) - set(SCENARIOS):
        parser.error(f"unknown scenarios: {sorted(unknown)}")
    Namespaces.isolate_this_process()
    network = Namespaces()
    for name in options.scenarios:
        function, seconds, settings = SCENARIOS[name]
        print(f"{name}, seed {options.seed}", flush=True)
        try:
            with Cluster(network, TWO_OF_EACH, store_replicas=1, settings=[*settings, *options.set], keep=options.keep) as cluster:
                cluster.start()
                function(cluster, options.seconds or seconds, options.seed)
        except (Failure, CallFailed) as failure:
            print(f"{name} failed: {failure}", flush=True)
            failed.append(name)
    if failed:
        raise Failure(", ".join(failed))
    print("passed")


if __name__ == "__main__":
    run_script(main)
