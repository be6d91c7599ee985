#!/usr/bin/env python3
"""Measures what replicas add, in a cluster with four QueryNodes.

`cpu` reports each process's CPU time per search with 1, 2 and 4 replicas of one shard, a tenth of whose rows are unflushed.
Idle time is subtracted, and the JIT compiler's threads are not counted. $ELANUS selects another build.
`failover` kills the owner of a channel under a collection with two replicas. It fails if Bounded reads pause for more than a
second, or if any read is staler than its level allows.

Requires what rolling_restart.py requires, numpy, and a machine without other load.
"""
import itertools
import statistics
import time
from collections import Counter, deque

import numpy as np
from pymilvus.grpc_gen import common_pb2, milvus_pb2, schema_pb2

from cluster import PORT, TWO_OF_EACH, Cluster
from harness import Failure
from harness.cli import report, run_script, workspace_parser
from harness.client import Client, pairs
from harness.process import STARTUP_SECONDS, wait_for
from harness.usage import thread_cpu_ns
from network import Loopback
from workload import Workload

NAME, DIM, ROWS, TOP_K, CLIENTS, ROUND = "searched", 128, 100_000, 10, 4, 2000
RANDOM = np.random.default_rng(1)
BASIS = RANDOM.standard_normal((16, DIM), np.float32)  # Like embeddings, the vectors have a low intrinsic dimension.


def vectors(count):
    return RANDOM.standard_normal((count, len(BASIS)), np.float32) @ BASIS


def fill(client):
    def insert():
        values = {"dim": DIM, "float_vector": {"data": vectors(ROWS // 10).ravel().tolist()}}
        column = schema_pb2.FieldData(type=schema_pb2.FloatVector, field_name="vector", vectors=values)
        client.call("Insert", milvus_pb2.InsertRequest(collection_name=NAME, num_rows=ROWS // 10, fields_data=[column]))

    fields = [schema_pb2.FieldSchema(name="id", data_type=schema_pb2.Int64, is_primary_key=True, autoID=True),
              schema_pb2.FieldSchema(name="vector", data_type=schema_pb2.FloatVector, type_params=pairs(dim=DIM))]
    definition = schema_pb2.CollectionSchema(name=NAME, fields=fields).SerializeToString()
    client.call("CreateCollection", milvus_pb2.CreateCollectionRequest(collection_name=NAME, schema=definition))
    for _ in range(9):
        insert()
    client.flush(NAME)
    client.index(NAME, "AUTOINDEX")
    wait_for("the index", lambda: client.indexed_rows(NAME) == ROWS * 9 // 10, STARTUP_SECONDS)
    insert()


def search(client, level, count):
    def request(vector):
        query = common_pb2.PlaceholderValue(tag="$0", type=common_pb2.FloatVector, values=[vector.tobytes()])
        return milvus_pb2.SearchRequest(
            collection_name=NAME, nq=1, consistency_level=level, search_params=pairs(anns_field="vector", topk=TOP_K, params="{}"),
            placeholder_group=common_pb2.PlaceholderGroup(placeholders=[query]).SerializeToString())

    pending = deque()
    for sent, vector in enumerate(vectors(count), 1):
        pending.append(client.stub.Search.future(request(vector), timeout=STARTUP_SECONDS))
        while len(pending) >= (CLIENTS if sent < count else 1):
            if len((response := pending.popleft().result()).results.scores) != TOP_K:
                raise Failure(f"a search failed: {response.status}")


def cpu(cluster, options):
    def seconds(work, idle_cores):
        before, start = {process: thread_cpu_ns(process.pid) for process in cluster.roles()}, time.monotonic()
        work()
        elapsed = time.monotonic() - start
        return {process: sum(ns - earlier.get(thread, 0) for thread, ns in thread_cpu_ns(process.pid).items()) / 1e9
                - idle_cores[process] * elapsed for process, earlier in before.items()}

    def load(replicas):
        client.call("ReleaseCollection", milvus_pb2.ReleaseCollectionRequest(collection_name=NAME))
        client.call("LoadCollection", milvus_pb2.LoadCollectionRequest(collection_name=NAME, replica_number=replicas))
        wait_for("the load", lambda: client.is_loaded(NAME), STARTUP_SECONDS)

    client = Client(f"{cluster.of('proxy')[0].address}:{PORT}", STARTUP_SECONDS)
    fill(client)
    for replicas, warmup in (4, 3 * options.warmup), (2, ROUND), (1, options.warmup):
        load(replicas)
        search(client, "Bounded", warmup)
        search(client, "Strong", warmup // 4)
        idle = {process: spent / 2 for process, spent in seconds(lambda: time.sleep(2), Counter()).items()}
        for level in "Bounded", "Strong":
            rounds = [seconds(lambda: search(client, level, ROUND), idle) for _ in range(3)]
            us = {process: round(1e6 * statistics.median(each[process] for each in rounds) / ROUND) for process in idle}
            report("search", replicas=replicas, level=level, total_us=sum(us.values()),
                   busiest_us=max(spent for process, spent in us.items() if process.kind != "proxy"),
                   by_process_us={process.name: spent for process, spent in us.items() if spent >= 5})
    segments = client.call("GetQuerySegmentInfo", milvus_pb2.GetQuerySegmentInfoRequest(collectionName=NAME)).infos
    if sum(segment.num_rows for segment in segments) == ROWS:
        raise Failure("the last rows were flushed during the measurement")
    client.drop(NAME)


def failover(cluster, options):
    def read_own_write(client, _):
        version = next(versions)
        client.session_ts = client.upsert(table.name, [-version], version)
        if client.query(table.name, [-version]) != [(-version, version)]:
            stale.append(version)

    workload = Workload(cluster, seed=1, call_timeout=10, clients=1)
    table, versions, stale, pauses = workload.tables[1], itertools.count(1), [], []
    workload.add("Bounded", table.read, 0.02, "Bounded")
    workload.add("Session", read_own_write, 0.05, "Session")
    workload.start()
    for _ in range(options.kills):
        cluster.await_healthy()
        workload.await_steady()
        owner = next(channel["node"] for channel in cluster.channels() for shard in channel["shards"]
                     if shard["collection"] == f"default.{table.name}")
        victim, start = next(process for process, number in cluster.node_ids().items() if number == owner), time.monotonic()
        victim.kill()
        workload.await_steady()
        bounded, strong = (workload.of(column)[0].outage(start, time.monotonic()) for column in ("Bounded", "reads, 2 replicas"))
        report("owner killed", bounded_pause_s=bounded, strong_pause_s=strong, failed_calls=len(workload.errors(start)))
        pauses.append(bounded)
        victim.start()
    workload.verify()
    if stale or max(pauses) > 1:
        raise Failure(f"{len(stale)} Session reads were stale, and Bounded reads paused for up to {max(pauses):.1f} s")


def main():
    measurements = {"cpu": cpu, "failover": failover}
    parser = workspace_parser(__doc__)
    parser.add_argument("measurements", nargs="+", choices=measurements)
    parser.add_argument("--warmup", type=int, default=20_000, help="the searches that warm up one replica")
    parser.add_argument("--kills", type=int, default=3)
    options = parser.parse_args()
    roles = TWO_OF_EACH | {"coordinator": 1, "datanode": 1, "querynode": 4}
    with Cluster(Loopback(), roles, store_replicas=1, settings=["elanus.idle.timeout=0", *options.set], keep=options.keep) as cluster:
        for process in cluster.roles() if "cpu" in options.measurements else []:
            process.environment["JAVA_OPTS"] = "-Xmx1g"  # With the optimizing compiler.
        cluster.start()
        cluster.await_healthy()
        for name in options.measurements:
            measurements[name](cluster, options)


if __name__ == "__main__":
    run_script(main)
