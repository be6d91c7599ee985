#!/usr/bin/env python3
"""Compares the WAL in the object store with Kafka, in a local cluster whose MinIO is behind a proxy that delays every request.

Kafka has one broker and no delay. Measures an idle cluster, a serial writer, Strong reads beside it, 100 writers, 16 writers on
one collection and on 16, and a bulk load. Needs Linux, numpy, pymilvus, and the stores of `elanus cluster`, with MinIO on the PATH.
"""
import contextlib
import itertools
import os
import shlex
import shutil
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
from pymilvus.grpc_gen import milvus_pb2, schema_pb2

from harness.bench.stats import Latencies
from harness.cli import report, run_script, workspace_parser
from harness.client import Client, pairs
from harness.process import Workspace, wait_for
from harness.server import Server
from harness.usage import memory_mib, process_tree, thread_cpu_ns

TIMEOUT_S, DIM = 120, 128
SHAPES = {"object": ["--nodes", "3"], "one": ["--nodes", "1"], "roles": ["--set=mq.type=object"], "kafka": []}


class Bench:
    def __init__(self, shape, server, log, options):
        self.shape, self.server, self.log, self.options = shape, server, log, options
        self.client, self.keys = Client(f"127.0.0.1:{server.port}", TIMEOUT_S), itertools.count()
        self.client.create("small")
        self.client.index_and_load("small", replicas=1)
        wait_for("the collection to load", lambda: self.client.is_loaded("small"), TIMEOUT_S)

    def requests(self, since):
        """Returns the requests per second by kind, where `wal` are the uploads of the logs."""
        kinds = Counter()
        for when, method, path, _ in map(str.split, self.log.read_text().splitlines()):
            if float(when) >= since:
                is_log = method == "PUT" and "/wal/" in path and ".identity" not in path
                kinds["wal" if is_log else "LIST" if "list-type" in path else method] += 1
        return {kind: round(count / (time.time() - since), 2) for kind, count in kinds.items()}

    def repeat(self, operation):
        latencies, end = Latencies(), time.monotonic() + self.options.seconds
        while time.monotonic() < end:
            with latencies.timed():
                operation()
        return latencies

    def insert(self):
        self.client.insert("small", [next(self.keys)], version=1)

    def idle(self):
        time.sleep(self.options.seconds)
        since, before = time.time(), {pid: thread_cpu_ns(pid) for pid in self.server.pids()}
        time.sleep(self.options.seconds)
        spent_ns = sum(ns - earlier.get(thread, 0) for pid, earlier in before.items() for thread, ns in thread_cpu_ns(pid).items())
        report("idle", shape=self.shape, cores=spent_ns / 1e9 / self.options.seconds, memory_mib=memory_mib(self.server.pid),
               requests_per_s=self.requests(since))

    def serial(self):
        since = time.time()
        report("serial insert", shape=self.shape, **self.repeat(self.insert).summary(), requests_per_s=self.requests(since))
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(self.repeat, self.insert)
            reads = self.repeat(lambda: self.client.count("small", [1]))
        report("serial insert beside Strong reads", shape=self.shape, **writer.result().summary())
        report("Strong read beside it", shape=self.shape, **reads.summary())

    def concurrent(self):
        with ThreadPoolExecutor(100) as pool:
            since, runs = time.time(), [pool.submit(self.repeat, self.insert) for _ in range(100)]
        latencies = Latencies(each for run in runs for each in run.result())
        report("100 writers", shape=self.shape, **latencies.summary(), requests_per_s=self.requests(since))

    def many_collections(self):
        def write(name):
            return self.repeat(lambda: self.client.insert(name, [next(self.keys)], version=1))

        names = [f"small_{number}" for number in range(16)]
        for name in names:
            self.client.create(name)
            self.client.index_and_load(name, replicas=1)
        wait_for("the collections to load", lambda: all(map(self.client.is_loaded, names)), TIMEOUT_S)
        for targets in [["small"] * 16, names] * 3:
            with ThreadPoolExecutor(16) as pool:
                since, latencies = time.time(), Latencies(each for run in pool.map(write, targets) for each in run)
            report("16 writers", shape=self.shape, collections=len(set(targets)), writes_per_s=len(latencies) / (time.time() - since),
                   **latencies.summary(), requests_per_s=self.requests(since))

    def bulk(self, batch_rows, clients):
        fields = [schema_pb2.FieldSchema(name="id", data_type=schema_pb2.Int64, is_primary_key=True, autoID=True),
                  schema_pb2.FieldSchema(name="vector", data_type=schema_pb2.FloatVector, type_params=pairs(dim=DIM))]
        definition = schema_pb2.CollectionSchema(name="bulk", fields=fields).SerializeToString()
        self.client.call("CreateCollection", milvus_pb2.CreateCollectionRequest(collection_name="bulk", schema=definition))
        vectors = {"dim": DIM, "float_vector": {"data": np.random.default_rng(0).random(batch_rows * DIM, np.float32).tolist()}}
        request = milvus_pb2.InsertRequest(collection_name="bulk", num_rows=batch_rows, fields_data=[
            schema_pb2.FieldData(type=schema_pb2.FloatVector, field_name="vector", vectors=vectors)])
        before, start = {pid: thread_cpu_ns(pid) for pid in process_tree(self.server.pid)}, time.monotonic()
        with ThreadPoolExecutor(clients) as pool:
            list(pool.map(lambda _: self.client.call("Insert", request), range(self.options.rows // batch_rows)))
        seconds = time.monotonic() - start
        cpu_us = Counter()
        for pid, earlier in before.items():
            spent_ns = sum(ns - earlier.get(thread, 0) for thread, ns in thread_cpu_ns(pid).items())
            cpu_us[Path(f"/proc/{pid}/comm").read_text().strip()] += spent_ns / 1e3 / self.options.rows
        self.client.drop("bulk")
        return {"rows_per_s": self.options.rows / seconds, "cpu_us_per_row": {name: round(us, 2) for name, us in cpu_us.items()}}


def measure(shape, options):
    with Workspace("object-wal", options.keep) as work, contextlib.ExitStack() as stack:
        counters, store = work.directory / "counters", work.directory / "slow-minio"
        counters.write_bytes(bytes(24))
        proxy = [sys.executable, "-m", "harness.bench.slow_store", str(counters), str(options.delay_ms), shutil.which("minio")]
        store.write_text(f'#!/bin/sh\nexec {shlex.join(proxy)} "$@"\n')
        store.chmod(0o755)
        server = stack.enter_context(Server(work.directory / "data", work.directory / "cluster.log", options.set, mode="cluster",
                                            ports=(19530, 9091), arguments=SHAPES[shape],
                                            environment=os.environ | {"ELANUS_MINIO": str(store)}))
        bench = Bench(shape, server, work.directory / "counters.log", options)
        bench.idle()
        bench.concurrent()
        bench.serial()
        bench.many_collections()
        for _ in range(2):  # Warms up.
            bench.bulk(batch_rows=1000, clients=16)
        for batch_rows, clients in (1000, 4), (1000, 16), (10_000, 4), (10_000, 8):
            report("bulk load", shape=shape, batch_rows=batch_rows, clients=clients, **bench.bulk(batch_rows, clients))


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("shapes", nargs="*", default=["object", "kafka"], help=f"any of {SHAPES}")
    parser.add_argument("--delay-ms", type=int, default=30)
    parser.add_argument("--seconds", type=float, default=15, help="the duration of each measurement")
    parser.add_argument("--rows", type=int, default=500_000, help="the rows of a bulk load")
    options = parser.parse_args()
    for shape in options.shapes:
        measure(shape, options)


if __name__ == "__main__":
    run_script(main)
