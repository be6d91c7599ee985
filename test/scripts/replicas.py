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

from harness import Failure
from harness.cli import report, run_script, workspace_parser
from harness.client import Client, pairs
from harness.cluster import PORT, TWO_OF_EACH, Cluster
from harness.network import Loopback
from harness.process import STARTUP_SECONDS, wait_for
from harness.usage import thread_cpu_ns
from harness.workload import Workload

DIM, ROWS, TOP_K, CLIENTS, ROUND = 128, 100_000, 10, 16, 1200
RANDOM = np.random.default_rng(1)
BASIS = RANDOM.standard_normal((16, DIM), np.float32)  # Like embeddings, the vectors have a low intrinsic dimension.


def vectors(count):
    return RANDOM.standard_normal((count, len(BASIS)), np.float32) @ BASIS


def fill(client, name):
    def insert():
        values = {"dim": DIM, "float_vector": {"data": vectors(ROWS // 10).ravel().tolist()}}
        column = schema_pb2.FieldData(type=schema_pb2.FloatVector, field_name="vector", vectors=values)
        client.call("Insert", milvus_pb2.InsertRequest(collection_name=name, num_rows=ROWS // 10, fields_data=[column]))

    fields = [schema_pb2.FieldSchema(name="id", data_type=schema_pb2.Int64, is_primary_key=True, autoID=True),
              schema_pb2.FieldSchema(name="vector", data_type=schema_pb2.FloatVector, type_params=pairs(dim=DIM))]
    definition = schema_pb2.CollectionSchema(name=name, fields=fields).SerializeToString()
    client.call("CreateCollection", milvus_pb2.CreateCollectionRequest(collection_name=name, schema=definition))
    for _ in range(9):
        insert()
    client.flush(name)
    client.index(name, "AUTOINDEX")
    wait_for("the index", lambda: client.indexed_rows(name) == ROWS * 9 // 10, STARTUP_SECONDS)
    insert()


def search(client, name, level, nq, count):
    def request():
        query = common_pb2.PlaceholderValue(tag="$0", type=common_pb2.FloatVector, values=[vector.tobytes() for vector in vectors(nq)])
        return milvus_pb2.SearchRequest(
            collection_name=name, nq=nq, consistency_level=level, search_params=pairs(anns_field="vector", topk=TOP_K, params="{}"),
            placeholder_group=common_pb2.PlaceholderGroup(placeholders=[query]).SerializeToString())

    pending = deque()
    for sent in range(1, count + 1):
        pending.append(client.stub.Search.future(request(), timeout=STARTUP_SECONDS))
        while len(pending) >= (CLIENTS if sent < count else 1):
            if len((response := pending.popleft().result()).results.scores) != nq * TOP_K:
                raise Failure(f"a search failed: {response.status}")


def cpu(cluster, options):
    def seconds(work, idle_cores):
        before, start = {process: thread_cpu_ns(process.pid) for process in cluster.roles()}, time.monotonic()
        work()
        elapsed = time.monotonic() - start
        return {process: sum(ns - earlier.get(thread, 0) for thread, ns in thread_cpu_ns(process.pid).items()) / 1e9
                - idle_cores[process] * elapsed for process, earlier in before.items()}

    client, names = Client(f"{cluster.of('proxy')[0].address}:{PORT}", STARTUP_SECONDS), {count: f"copies_{count}" for count in (1, 2, 4)}
    for replicas, name in names.items():
        fill(client, name)
        client.call("LoadCollection", milvus_pb2.LoadCollectionRequest(collection_name=name, replica_number=replicas))
        wait_for("the load", lambda: client.is_loaded(name), STARTUP_SECONDS)
    for replicas in 4, 1:
        search(client, names[replicas], "Bounded", 1, replicas * options.warmup)
    for level, nq in ("Bounded", 8), ("Strong", 1), ("Bounded", 1):
        idle = {process: spent / 2 for process, spent in seconds(lambda: time.sleep(2), Counter()).items()}
        count = ROUND // nq
        # The rounds alternate, because the JIT compiler and the machine's speed drift.
        rounds = [{replicas: seconds(lambda: search(client, name, level, nq, count), idle) for replicas, name in names.items()}
                  for _ in range(5)]
        for replicas in names:
            us = {process: round(1e6 * statistics.median(each[replicas][process] for each in rounds) / count) for process in idle}
            report("search", replicas=replicas, level=level, nq=nq, total_us=sum(us.values()),
                   busiest_us=max(spent for process, spent in us.items() if process.kind != "proxy"),
                   by_process_us={process.name: spent for process, spent in us.items() if spent >= 5})
    for name in names.values():
        segments = client.call("GetQuerySegmentInfo", milvus_pb2.GetQuerySegmentInfoRequest(collectionName=name)).infos
        if sum({segment.segmentID: segment.num_rows for segment in segments}.values()) == ROWS:
            raise Failure("the last rows were flushed during the measurement")
        client.drop(name)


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
    settings = ["elanus.idle.timeout=0", "queryNode.segcore.tieredStorage.warmup.vectorField=sync", *options.set]
    with Cluster(Loopback(), roles, store_replicas=1, settings=settings, keep=options.keep) as cluster:
        for process in cluster.roles() if "cpu" in options.measurements else []:
            process.environment["JAVA_OPTS"] = "-Xmx1g"  # With the optimizing compiler.
        cluster.start()
        cluster.await_healthy()
        for name in options.measurements:
            measurements[name](cluster, options)


if __name__ == "__main__":
    run_script(main)
