#!/usr/bin/env python3
"""Kills a cluster of three nodes at random moments, takes its etcd and its local disks away, and recovers it from the bucket.

In every other round, etcd returns to an earlier copy instead of being empty. Clients write, flush, compact, import, and change
collections, users and grants throughout, and garbage is collected at once. A round fails unless every acknowledged change is
there, nothing deleted has returned, and `elanus verify` passes. For Kafka, add --set mq.type=kafka.
"""
import json
import os
import random
import shutil
import signal
import subprocess
import time

from harness import ELANUS, CallFailed, Failure, rest
from harness.cli import run_script, workspace_parser
from harness.client import vector
from harness.cluster import Cluster
from harness.history import History
from harness.network import Loopback
from harness.process import STARTUP_SECONDS, wait_for
from harness.workload import Workload

CALL_TIMEOUT_SECONDS = 10
SETTINGS = ["rootCoord.dmlChannelNum=4", "quotaAndLimits.flushRate.enabled=false", "dataCoord.gc.dropTolerance=1s",
            "elanus.compaction.retention=0", "dataCoord.compaction.min.segment=2", "dataCoord.compaction.checkDelay=200ms",
            "streaming.walRecovery.persistInterval=1s", "dataNode.channel.updateChannelCheckpointInterval=2s", "common.session.ttl=10",
            "proxy.maxRoleNum=10000", "proxy.maxUserNum=10000"]


class Access:
    """Creates and drops users, roles and grants. Each is a key of the history, whose value is True while it exists."""

    def __init__(self, uri):
        self.uri, self.history, self.names = uri, History("access"), []

    def call(self, route, **body):
        return rest.call(self.uri, route, body, timeout=CALL_TIMEOUT_SECONDS)

    def change(self, _, rng):
        name = f"n{len(self.names)}"
        self.names.append(name)
        grant = {"roleName": name, "privilege": "Search", "dbName": "default", "collectionName": "*"}
        self.history.write([f"user {name}"], True, lambda: self.call("users/create", userName=name, password="a-password"))
        self.history.write([f"role {name}"], True, lambda: self.call("roles/create", roleName=name))
        self.history.write([f"grant {name}"], True, lambda: self.call("roles/grant_privilege_v2", **grant))
        if rng.random() < 0.8:
            self.history.write([f"user {name}"], None, lambda: self.call("users/drop", userName=name))
            self.history.write([f"grant {name}"], None, lambda: self.call("roles/revoke_privilege_v2", **grant))
            self.history.write([f"role {name}"], None, lambda: self.call("roles/drop", roleName=name))

    def read_all(self):
        def read():
            users, roles = ([name for name in self.call(f"{kind}/list") if name in names] for kind in ("users", "roles"))
            granted = [name for name in roles if self.call("roles/describe", roleName=name)]
            return [(f"{kind} {name}", True) for kind, found in (("user", users), ("role", roles), ("grant", granted)) for name in found]

        names = list(self.names)
        self.history.read([f"{kind} {name}" for kind in ("user", "role", "grant") for name in names], read)


def import_rows(uri, directory, table):
    """Imports a file, and deletes it once its job is complete, so that a recovery cannot run the job again."""
    def run():
        job = rest.call(uri, "jobs/import/create", {"collectionName": table.name, "files": [[file.name]]}, timeout=CALL_TIMEOUT_SECONDS)
        while (status := rest.call(uri, "jobs/import/describe", job, timeout=CALL_TIMEOUT_SECONDS))["state"] != "Completed":
            if status["state"] == "Failed":
                raise Failure(f"an import has failed: {status}")
            time.sleep(0.1)

    keys, version = [next(table.new_keys) for _ in range(20)], next(table.versions)
    file = directory / f"{table.name}-{version}.jsonl"
    file.write_text("".join(json.dumps({"id": key, "version": version, "vector": vector(key, version)}) + "\n" for key in keys))
    table.history.write(keys, version, run)
    file.unlink()
    table.inserted += keys


def command(cluster, *arguments, status=0, expected=""):
    result = subprocess.run([ELANUS, *arguments], env=os.environ | cluster.roles()[0].environment, capture_output=True, text=True,
                            timeout=STARTUP_SECONDS)
    output = result.stdout + result.stderr
    if result.returncode != status or expected not in output:
        raise Failure(f"`elanus {arguments[0]}` exited with {result.returncode} instead of {status} and '{expected}':\n{output}")


def recover(cluster, *arguments, **expectations):
    command(cluster, "recover", *cluster.roles()[0].command[2:], *arguments, **expectations)


def copy_frozen(etcd, target):
    os.kill(etcd.pid, signal.SIGSTOP)
    shutil.copytree(etcd.data, target)
    os.kill(etcd.pid, signal.SIGCONT)


def lose_and_recover(cluster, rng, number):
    [etcd], snapshot = cluster.of("etcd"), cluster.directory / "snapshot"
    if number % 2 == 0:
        copy_frozen(etcd, snapshot)
    time.sleep(rng.uniform(2, 12))
    for process in [*cluster.roles(), etcd]:
        os.killpg(process.pid, signal.SIGKILL)
    for process in [*cluster.roles(), etcd]:
        process.kill()
        shutil.rmtree(process.data)
    if snapshot.exists():
        snapshot.rename(etcd.data)
    etcd.start()
    etcd.await_ready()
    if number == 1:
        command(cluster, *cluster.roles()[0].command[1:], status=1, expected="'elanus recover'")
        recover(cluster, status=1, expected="Nothing was changed")
    recover(cluster, "--yes", expected="Recovered.")
    if number == 1:
        recover(cluster, "--yes", expected="nothing was changed")
    for node in cluster.roles():
        node.start()
    cluster.await_ready()


def check(workload, access):
    """Reads everything while the clients keep running, and checks the histories so far."""
    def read():
        for table in workload.tables:
            table.read_all(workload.patient)
        workload.catalog.read(workload.patient, list(workload.catalog.names))
        access.read_all()
        return True

    wait_for("all data to be read", read, tolerate=CallFailed)
    for history in [access.history, workload.catalog.history, *(table.history for table in workload.tables)]:
        if violations := history.copy().violations():
            raise Failure(f"{len(violations)} violations, the first of which is {violations[0]}")


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    rng = random.Random(options.seed)
    with Cluster(Loopback(), {"node": 3}, store_replicas=1, settings=SETTINGS + options.set, keep=options.keep) as cluster:
        uri, imports = f"http://{cluster.endpoints('haproxy')}", cluster.directory / "imports"
        imports.mkdir()
        for node in cluster.roles():
            node.command.append(f"--set=elanus.import.folder={imports}")
        cluster.start()
        workload, access = Workload(cluster, options.seed, CALL_TIMEOUT_SECONDS, clients=1), Access(uri)

        def compact(client, rng):
            workload.flush(client, rng)
            rest.call(uri, "collections/compact", {"collectionName": rng.choice(workload.tables).name}, timeout=CALL_TIMEOUT_SECONDS)

        workload.add("access", access.change, 1)
        workload.add("imports", lambda _, rng: import_rows(uri, imports, rng.choice(workload.tables)), 1)
        workload.add("compactions", compact, 1.5)
        workload.start()
        recover(cluster, "--yes", "--set=etcd.rootPath=other", status=1, expected="still running")
        for number in range(1, options.rounds + 1):
            start = time.monotonic()
            lose_and_recover(cluster, rng, number)
            workload.await_steady(STARTUP_SECONDS)
            check(workload, access)
            command(cluster, "verify", "--uri", uri)
            if crashed := [worker.column for worker in workload.workers if not worker.is_alive()]:
                raise Failure(f"clients have crashed: {crashed}")
            done = ", ".join(f"{sum(len(worker.successes) for worker in workload.of(column))} {column}"
                             for column in ("writes", "DDL", "access", "imports", "compactions"))
            print(f"round {number} of seed {options.seed} passed in {time.monotonic() - start:.0f} s; so far {done}", flush=True)
        workload.verify()


if __name__ == "__main__":
    run_script(main)
