#!/usr/bin/env python3
"""Migrates a collection while a client inserts, upserts and deletes, and compares the target with a model of the acknowledged writes.

The source is a second Elanus, or the server at --source, in which the collection `live` is replaced. A first migration is killed in
each of its phases. Then 1% of the rows change before each of two further migrations ends, without and with --time-field. Their last
passes must write at most 2% of the rows and read each side once. Prints a line of JSON for each:

  whole_s, last_s, ratio       a migration in one pass into an empty target, the last pass, and their quotient
  first_s, estimate_s          a first pass including its indexes, and its estimate of the last one
  source_reads, target_reads   the bytes that the last pass received, in multiples of what a whole migration receives from that side

Every command has a heap of --heap MB, which is less than the rows take. Requires pymilvus and numpy.
"""
import contextlib
import itertools
import json
import os
import random
import socket
import subprocess
import threading
import time
import warnings
from urllib.parse import urlsplit

import numpy as np
from pymilvus import Collection, CollectionSchema, DataType, FieldSchema, connections, utility

from harness import ELANUS, CallFailed, Failure
from harness.cli import report, run_script, workspace_parser
from harness.process import Process, Workspace, wait_for
from harness.server import standalone

NAME, DIMENSION, PARTITIONS, BATCH = "live", 128, ("_default", "odd"), 2000
TIME_FIELD = "--time-field", "updated"


def require(condition, message):
    if not condition:
        raise Failure(message)


class Meter:
    """A TCP relay that counts the bytes which a server sends."""

    def __init__(self, uri):
        self.received, self.server = 0, (urlsplit(uri).hostname, urlsplit(uri).port)
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.uri = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client, server = self.listener.accept()[0], socket.create_connection(self.server)
            for ends in (client, server, False), (server, client, True):
                threading.Thread(target=self.relay, args=ends, daemon=True).start()

    def relay(self, origin, destination, is_counted):
        destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError):
            while data := origin.recv(1 << 20):
                self.received += len(data) * is_counted
                destination.sendall(data)
        with contextlib.suppress(OSError):
            destination.shutdown(socket.SHUT_RDWR)


class Application:
    """Writes to the source, and keeps the version and the time of each key."""

    def __init__(self, rows, seed):
        self.random, self.model, self.versions, self.next_key = random.Random(seed), {}, itertools.count(), rows
        self.vectors = np.random.default_rng(seed).random((10_007, DIMENSION), "float32")
        utility.drop_collection(NAME, using="source")
        fields = [FieldSchema("id", DataType.INT64, is_primary=True), FieldSchema("vector", DataType.FLOAT_VECTOR, dim=DIMENSION),
                  FieldSchema("text", DataType.VARCHAR, max_length=200), FieldSchema("meta", DataType.JSON),
                  FieldSchema("updated", DataType.INT64)]
        self.source = Collection(NAME, CollectionSchema(fields), using="source")
        self.source.create_partition(PARTITIONS[1])
        self.source.create_index("vector", {"index_type": "IVF_FLAT", "metric_type": "L2", "params": {"nlist": 16}})
        for first in range(0, rows, BATCH):
            self.write(self.source.insert, range(first, min(rows, first + BATCH)))
        self.source.flush()
        self.source.load()

    def row(self, key):
        version, updated = self.model[key]
        return {"id": key, "vector": self.vectors[version % len(self.vectors)], "text": f"version {version} " * 8,
                "meta": {"version": version}, "updated": updated}

    def write(self, method, keys, updated=None):
        self.model |= {key: (next(self.versions), updated or time.time_ns() // 10 ** 6) for key in keys}
        for parity, partition in enumerate(PARTITIONS):
            if rows := [self.row(key) for key in keys if key % 2 == parity]:
                method([[row[field] for row in rows] for field in rows[0]], partition)

    def change(self, count, updated=None):
        """Changes `count` rows: half by upserts, and a quarter each by inserts and deletes, which leaves the row count as it is."""
        keys, quarter = self.random.sample(list(self.model), count - count // 4), count // 4
        self.write(self.source.upsert, keys[quarter:], updated)
        self.write(self.source.insert, range(self.next_key, self.next_key + quarter), updated)
        self.next_key += quarter
        self.source.delete(f"id in {keys[:quarter]}")
        for key in keys[:quarter]:
            del self.model[key]

    @contextlib.contextmanager
    def running(self):
        def run():
            try:
                while not stop.wait(0.2):
                    self.change(20)
            except Exception as error:
                errors.append(error)

        stop, errors, thread = threading.Event(), [], threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        require(not errors, f"a write to the source failed: {errors}")

    def verify(self):
        target, seen = Collection(NAME, using="target"), 0
        for parity, partition in enumerate(PARTITIONS):
            iterator = target.query_iterator(8192, output_fields=["*"], partition_names=[partition], consistency_level="Strong")
            while page := iterator.next():
                for found in map(dict, page):
                    require(found["id"] in self.model and found["id"] % 2 == parity, f"the target has the extra row {found['id']}")
                    expected = self.row(found["id"])
                    require(np.array_equal(found.pop("vector"), expected.pop("vector")) and found == expected, f"{found} != {expected}")
                    seen += 1
        counted = target.query("", ["count(*)"], consistency_level="Strong")[0]["count(*)"]
        require(seen == counted == len(self.model), f"the target has {seen} keys and {counted} rows instead of {len(self.model)}")


class Migrations:
    def __init__(self, source_uri, target, application, directory, heap):
        self.target, self.application, self.log = target, application, directory / "migrate.log"
        self.meters = Meter(source_uri), Meter(target.uri)
        self.command = [ELANUS, "migrate", "--from", self.meters[0].uri, "--uri", self.meters[1].uri, "--collection", NAME, "--json"]
        self.environment = os.environ | {"JAVA_OPTS": f"{os.environ.get('JAVA_OPTS', '')} -Xmx{heap}m"}

    def run(self, *options, status=0):
        """Returns the result of a pass, with its time and the bytes that it received from each side."""
        before, start = [meter.received for meter in self.meters], time.monotonic()
        ended = subprocess.run([*self.command, *options], env=self.environment, capture_output=True, text=True)
        require(ended.returncode == status and ended.stdout, f"{options} exited with {ended.returncode}: {ended.stdout}{ended.stderr}")
        received = [meter.received - earlier for meter, earlier in zip(self.meters, before)]
        return json.loads(ended.stdout)[0] | {"seconds": time.monotonic() - start, "received": received}

    def kill(self, phase, condition, *options):
        with Process([*self.command, *options], self.log, env=self.environment) as process:
            wait_for(phase, lambda: not process.is_alive() or condition(), 1800, interval=0.005, tolerate=CallFailed)
            report("kill", phase=phase, in_time=process.is_alive())
            require(process.is_alive() or process.child.returncode == 0, process.output())

    def count(self, condition=""):
        return self.target.rest("entities/query", collectionName=NAME, filter=condition, outputFields=["count(*)"], limit=0)[0]["count(*)"]

    def has_received(self, size):
        start = self.meters[0].received
        return lambda: self.meters[0].received > start + size

    def drop_target(self):
        self.target.rest("collections/drop", collectionName=NAME)

    def survive_kills(self):
        rows = len(self.application.model)
        with self.application.running():
            self.kill("creation", lambda: NAME in self.target.rest("collections/list"), *TIME_FIELD)
            self.kill("copy", lambda: self.count() > rows / 3, *TIME_FIELD)
            self.kill("indexing", lambda: '"latest":{' in str(self.target.rest("collections/describe", collectionName=NAME)), *TIME_FIELD)
            self.kill("comparison", self.has_received(rows * DIMENSION))
            require(not self.run(*TIME_FIELD)["verified"], "a pass without --final claims to have verified the rows")
            for options in (), TIME_FIELD:
                require("still being written" in self.run("--final", *options, status=1)["error"], "the writes went unnoticed")
        with contextlib.suppress(CallFailed):
            self.target.rest("entities/delete", collectionName=NAME, filter="id >= 0")
            raise Failure("an application could write to the unfinished target")
        self.application.change(rows // 100, updated=1)  # Late writes with an old time.
        self.kill("last comparison", self.has_received(rows * DIMENSION), "--final")
        self.kill("last writes", lambda: self.count("updated == 1") >= rows // 100 * 3 // 4, "--final", *TIME_FIELD)
        self.run("--final", *TIME_FIELD)
        self.application.verify()
        self.drop_target()

    def measure(self, whole, *options):
        rows = len(self.application.model)
        first = self.run(*options)
        self.target.await_idle()
        self.application.change(rows // 100)
        last = self.run("--final", *options)
        reads = [part / total for part, total in zip(last["received"], whole["received"])]
        report("last pass", options=options, rows=last["rows"], written=last["written"], deleted=last["deleted"], source_reads=reads[0],
               target_reads=reads[1], whole_s=whole["seconds"], last_s=last["seconds"], ratio=last["seconds"] / whole["seconds"],
               first_s=first["seconds"], estimate_s=first["lastPassSeconds"])
        require(last["verified"] and last["written"] + last["deleted"] <= 0.02 * rows, f"the last pass wrote too much: {last}")
        require(max(reads) <= (0.25 if options else 1.1), f"the last pass read too much: {reads}")
        self.application.verify()
        self.drop_target()


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--source", metavar="URI", help="a running Milvus without TLS or logins")
    parser.add_argument("--rows", type=int, default=200_000)
    parser.add_argument("--heap", type=int, default=96)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--no-kills", action="store_true", help="only measure")
    arguments = parser.parse_args()
    warnings.filterwarnings("ignore", ".*ORM-style")  # Milvus 2.3 predates most of MilvusClient.
    with Workspace("migration", arguments.keep) as workspace, contextlib.ExitStack() as servers:
        target = servers.enter_context(standalone(workspace.directory / "target", *arguments.set))
        source_uri = arguments.source or servers.enter_context(standalone(workspace.directory / "source", *arguments.set)).uri
        connections.connect("source", uri=source_uri)
        connections.connect("target", uri=target.uri)
        migrations = Migrations(source_uri, target, Application(arguments.rows, arguments.seed), workspace.directory, arguments.heap)
        if not arguments.no_kills:
            migrations.survive_kills()
        whole = migrations.run("--final")
        migrations.drop_target()
        for options in (), TIME_FIELD:
            migrations.measure(whole, *options)


if __name__ == "__main__":
    run_script(main)
