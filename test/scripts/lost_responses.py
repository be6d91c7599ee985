#!/usr/bin/env python3
"""Checks that the writes of pymilvus and the Java and Node.js SDKs take effect exactly once, although a TCP proxy drops
responses and processes of the cluster are killed.

Each program in writers/ reads lines `COLLECTION KEY N`, writes N to the row with one call, which it repeats until it succeeds,
and prints the line with the key that was written. A collection that allows duplicate keys shows that the faults do cause duplicates.
Requires pymilvus, Maven, npm, HAProxy and the stores of `elanus cluster`.
"""
import collections
import itertools
import random
import re
import shutil
import subprocess
import sys
import time

from pymilvus import DataType, MilvusClient

from harness import ROOT, Failure
from harness.cli import run_script, workspace_parser
from harness.cluster import JVM_OPTIONS, PORT, Cluster
from harness.network import Loopback, lossy_proxy
from harness.process import Process, wait_for

ROLES = {"coordinator": 1, "streamingnode": 2, "querynode": 1, "datanode": 1, "proxy": 2}
VICTIMS = "streamingnode-1", "proxy-1", "streamingnode-2", "proxy-2", "coordinator-1"
REQUEST_IDS = {"elanus.write.idempotentRequestIds": "true"}
PROPERTIES = {"replaced": {"elanus.insert.onConflict": "replace"}, "skipped": {"elanus.insert.onConflict": "skip"},
              "generated": REQUEST_IDS, "appended": REQUEST_IDS, "plain": {"elanus.insert.onConflict": "allow"}}
ARRAYS = 500
STALL_SECONDS = 180


def install_writers(directory):
    """Returns the command of each client."""
    home = shutil.copytree(ROOT / "test/scripts/writers", directory / "writers")
    for name in "package.json", "package-lock.json":
        shutil.copy(ROOT / "test/clients/node" / name, home)
    subprocess.check_call(["npm", "ci", "--loglevel=error", "--no-audit", "--no-fund"], cwd=home)
    subprocess.check_call(["mvn", "-B", "-q", "dependency:build-classpath", "-Dmdep.outputFile=classpath"], cwd=home)
    return {"python": [sys.executable, home / "writer.py"], "node": ["node", home / "writer.mjs"],
            "java": ["java", *JVM_OPTIONS, "-cp", (home / "classpath").read_text(), home / "Writer.java"]}


def create_collections(client):
    for name, properties in PROPERTIES.items():
        schema, index = client.create_schema(), client.prepare_index_params()
        schema.add_field("id", DataType.INT64, is_primary=True, auto_id=name == "generated")
        schema.add_field("tags", DataType.ARRAY, element_type=DataType.INT64, max_capacity=4096)
        schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
        index.add_index("v", index_type="FLAT", metric_type="L2")
        client.create_collection(name, schema=schema, index_params=index, num_shards=2, consistency_level="Strong", properties=properties)
    client.insert("appended", [{"id": key, "tags": [], "v": [0, 1]} for key in range(ARRAYS)])


def start_writer(cluster, sdk, command, numbers, rng):
    weights = (6, 2, 0, 0, 0) if sdk == "node" else (4, 2, 3, 1, 0)
    plan = cluster.directory / f"{sdk}.txt"
    with plan.open("w") as out:
        for n, name in zip(numbers, rng.choices(list(PROPERTIES), weights, k=len(numbers)), strict=True):
            print(name, n % ARRAYS if name == "appended" else n, n, file=out)
            if n % 20 == 0:
                print("plain", n, n, file=out)
    writer = Process(["sh", "-c", 'exec "$@" <"$0"', plan, *command], cluster.directory / f"{sdk}.log")
    cluster.processes.append(writer)
    writer.start()
    return writer


def acknowledged(writers):
    if failed := [writer.log for writer in writers if writer.child.poll()]:
        raise Failure(f"a client failed; see {failed[0]}")
    return [each for writer in writers for each in re.findall(r"written (?!plain)(\w+) (\d+) (\d+)\n", writer.output())]


def await_writes(writers, count):
    """Returns the number of acknowledged writes once it has reached `count`. Fails if they stall."""
    done = 0
    while done < count:
        done = wait_for(f"more than {done} writes", lambda last=done: (now := len(acknowledged(writers))) > last and now,
                        STALL_SECONDS, interval=2)
        time.sleep(2)
    return done


def verify(client, writes):
    for name in PROPERTIES:
        pages = client.query_iterator(name, batch_size=5000, output_fields=["tags"])
        rows = [row for page in itertools.takewhile(len, iter(pages.next, None)) for row in page]
        duplicates = client.query(name, "", ["count(*)"])[0]["count(*)"] - len(rows)
        stored = collections.Counter((row["id"], n) for row in rows for n in row["tags"])
        expected = collections.Counter((int(key), int(n)) for collection, key, n in writes if collection == name)
        print(f"{name}: {stored.total()} writes, {duplicates} duplicate keys", flush=True)
        if name == "plain" and not duplicates:
            raise Failure("no write was resent")
        if name != "plain" and (duplicates or stored != expected):
            raise Failure(f"{name} has lost {list(expected - stored)[:5]} and repeated {list(stored - expected)[:5]}")


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--writes", type=int, default=100_000)
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    rng = random.Random(options.seed)
    with (Cluster(Loopback(), ROLES, store_replicas=1, settings=options.set, keep=options.keep) as cluster,
          lossy_proxy((cluster.balancer.address, PORT), lambda _: rng.random() < 0.005) as uri):
        commands, roles = install_writers(cluster.directory), {role.name: role for role in cluster.roles()}
        cluster.start()
        client = MilvusClient(f"http://{cluster.endpoints('haproxy')}")
        create_collections(client)
        writers = [start_writer(cluster, sdk, [*command, uri], range(i, options.writes, len(commands)), rng)
                   for i, (sdk, command) in enumerate(commands.items())]
        for number, name in enumerate(VICTIMS, 1):
            done = await_writes(writers, options.writes * number // (len(VICTIMS) + 1))
            print(f"killing {name} after {done} writes", flush=True)
            roles[name].kill()
            roles[name].start()
            roles[name].await_ready()
        await_writes(writers, options.writes)
        wait_for("the clients", lambda: not any(writer.is_alive() for writer in writers), STALL_SECONDS)
        if len(writes := acknowledged(writers)) != options.writes:
            raise Failure(f"{len(writes)} of {options.writes} writes were acknowledged")
        verify(client, writes)
    print("every write took effect once")


if __name__ == "__main__":
    run_script(main)
