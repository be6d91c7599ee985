#!/usr/bin/env python3
"""Measures replication between two standalone servers with default settings, under a steady stream of inserts.

Each phase writes random vectors into a new, loaded collection with one shard and the default index.

  lag         From the primary's response to an insert until a query on the secondary returns the batch's last row. The
              probe repeats a query by primary key, so a sample is too high by at most two probes, whose time is printed.
  CPU         User and system time per row. Each round measures the primary and then a third server without a link, so both
              are equally warm and see the same changes in the machine's speed. The result is the ratio of the sums.
  catch-up    The rows written while the secondary was stopped, divided by the time from the opening of its port until
              the last of them is visible. No rows are written meanwhile.
  switchover  The longest time between two acknowledged inserts of a client that tries the other cluster when rejected.

Exits with status 1 if a target is missed. Requires pymilvus and numpy.
"""
import contextlib
import itertools
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import numpy
from pymilvus.grpc_gen import common_pb2 as common
from pymilvus.grpc_gen import milvus_pb2 as milvus
from pymilvus.grpc_gen import schema_pb2 as schema

from harness import CallFailed, Failure
from harness.cli import run_script, workspace_parser
from harness.process import is_listening
from harness.replication.models import Route
from harness.replication.servers import CALL_TIMEOUT_SECONDS, Servers, retry_until, start_all
from harness.usage import cpu_seconds

COLLECTION, DIMENSION = "bench", 768
MAX_LAG_P99_MS, MAX_CPU_RATIO, MIN_CATCH_UP_RATIO, MAX_PAUSE_SECONDS = 250, 1.3, 3, 3
PROBE_PAUSE_SECONDS, RETRY_SECONDS = 0.002, 0.02
SWITCHOVERS = 3


class Batches:
    """Builds insert requests by concatenating bytes, which protobuf reads as a merge of the parts."""

    def __init__(self, rows):
        self.rows, self.floats, self.rng = rows, rows * DIMENSION, numpy.random.default_rng(0)
        self.pool = self.rng.standard_normal(self.floats + (1 << 22), dtype="float32").tobytes()
        vectors = {"dim": DIMENSION, "float_vector": {"data": [0] * self.floats}}
        column = schema.FieldData(type=schema.FloatVector, field_name="vector", vectors=vectors)
        self.vector_header = milvus.InsertRequest(fields_data=[column]).SerializeToString()[:-4 * self.floats]

    def request(self, first):
        ids = schema.FieldData(type=schema.Int64, field_name="id", scalars={"long_data": {"data": range(first, first + self.rows)}})
        head = milvus.InsertRequest(collection_name=COLLECTION, num_rows=self.rows, fields_data=[ids]).SerializeToString()
        offset = 4 * int(self.rng.integers(1 << 22))
        return b"".join([head, self.vector_header, self.pool[offset:offset + 4 * self.floats]])


def insert(server, request):
    call = server.channel.unary_unary("/milvus.proto.milvus.MilvusService/Insert", response_deserializer=milvus.MutationResult.FromString)
    try:
        status = call(request, timeout=CALL_TIMEOUT_SECONDS).status
    except grpc.RpcError as error:
        raise CallFailed(f"Insert: {error.code().name}: {error.details()}") from None
    if status.code or status.error_code:
        raise CallFailed(f"Insert: error {status.code}: {status.reason}")


def visible(client, keys, consistency):
    request = milvus.QueryRequest(collection_name=COLLECTION, expr=f"id in {keys}", output_fields=["id"],
                                  consistency_level=common.ConsistencyLevel.Value(consistency))
    return [key for field in client.call("Query", request).fields_data for key in field.scalars.long_data.data]


class Probe:
    """Polls the secondary for the acknowledged batches that it has not shown yet."""

    def __init__(self, secondary, consistency):
        self.client, self.consistency = secondary.client(), consistency
        self.pending, self.lags, self.durations = {}, [], []
        self.wakeup, self.is_finishing = threading.Event(), False

    def on_ack(self, key, now):
        self.pending[key] = now
        self.wakeup.set()

    def finish(self):
        self.is_finishing = True
        self.wakeup.set()

    def run(self):
        while self.pending or not self.is_finishing:
            if not (pending := self.pending.copy()):
                self.wakeup.wait(0.1)
                self.wakeup.clear()
                continue
            start = time.monotonic()
            if start - min(pending.values()) > CALL_TIMEOUT_SECONDS:
                raise Failure(f"a row has not reached the secondary within {CALL_TIMEOUT_SECONDS} s")
            found = visible(self.client, list(pending), self.consistency)
            now = time.monotonic()
            self.lags += [now - self.pending.pop(key) for key in found]
            time.sleep(PROBE_PAUSE_SECONDS)
            self.durations.append(time.monotonic() - start)
        self.is_finishing = False


class Bench:
    def __init__(self, servers, options):
        self.options, self.batches = options, Batches(options.batch)
        self.primary, self.secondary, self.alone = (
            servers.create(name, settings=options.set, java_options="") for name in ("east", "west", "alone"))
        start_all(self.primary, self.secondary, self.alone)
        self.primary.add(self.secondary)

    @contextlib.contextmanager
    def collection(self, is_linked):
        servers = [self.primary, self.secondary] if is_linked else [self.alone]
        self.route = Route(*servers) if is_linked else Route(self.alone, self.alone)
        servers[0].rest("collections/create", collectionName=COLLECTION, dimension=DIMENSION, params={"enableDynamicField": False})
        for server in servers:
            retry_until(f"{server.name} to load the collection", lambda: server.client().is_loaded(COLLECTION))
        yield
        for server in servers:
            retry_until(f"{server.name} to have {self.written} rows", lambda: self.count(server) == self.written)
        (self.primary if is_linked else self.alone).client().drop(COLLECTION)
        for server in servers:
            retry_until(f"{server.name} to drop the collection", lambda: COLLECTION not in server.client().collections())

    def count(self, server):
        return server.rest("entities/query", collectionName=COLLECTION, filter="", outputFields=["count(*)"])[0]["count(*)"]

    def write(self, seconds, on_ack=lambda key, now: None, stop=None):
        """Inserts on a fixed schedule, for `seconds` or until the event `stop`. Returns the achieved rows per second."""
        start, self.written = time.monotonic(), 0
        while self.written < seconds * self.options.rate and not (stop and stop.is_set()):
            request = self.batches.request(self.written)
            time.sleep(max(0, start + self.written / self.options.rate - time.monotonic()))
            self.send(request)
            self.written += self.options.batch
            on_ack(self.written - 1, time.monotonic())
        return self.written / (time.monotonic() - start)

    def send(self, request):
        deadline = time.monotonic() + CALL_TIMEOUT_SECONDS
        while True:
            server = self.route.server
            try:
                return insert(server, request)
            except CallFailed as error:
                if "not primary" not in str(error) or time.monotonic() > deadline:
                    raise
                self.route.on_error(server, error)
                time.sleep(RETRY_SECONDS)

    def measure(self, seconds, probe):
        """Returns the written server's CPU seconds per row, and the achieved rate."""
        with ThreadPoolExecutor(1) as pool:
            probing, before = probe and pool.submit(probe.run), cpu_seconds(self.route.server.pid)
            try:
                rate = self.write(seconds, probe.on_ack) if probe else self.write(seconds)
            finally:
                if probe:
                    probe.finish()
            if probe:
                probing.result()
        return (cpu_seconds(self.route.server.pid) - before) / self.written, rate

    def steady(self, label, probe=None):
        with self.collection(is_linked=probe is not None):
            cpu, rate = self.measure(self.options.seconds, probe)
        print(f"{label}: {rate:.0f} rows/s, {cpu * 1e6:.1f} us of CPU per row", flush=True)
        return cpu, rate

    def round(self, label, probe):
        """Returns the CPU seconds per row with and without a link, and the rate with it."""
        linked, rate = self.steady(f"{label}, with a link", probe)
        unlinked, _ = self.steady(f"{label}, without a link")
        return linked, unlinked, rate

    def catch_up(self):
        def has_opened_port():
            self.secondary.require_alive()
            return is_listening(self.secondary.port)

        with self.collection(is_linked=True):
            self.secondary.kill()
            self.write(self.options.seconds)
            self.secondary.start()
            retry_until("the secondary to open its port", has_opened_port, 300)
            start, client = time.monotonic(), self.secondary.client()
            retry_until("the secondary to catch up", lambda: visible(client, [self.written - 1], self.options.consistency), 300)
            seconds = time.monotonic() - start
        print(f"catch-up: {self.written} rows in {seconds:.1f} s", flush=True)
        return self.written / seconds

    def switchovers(self):
        acks, stop, pauses = [], threading.Event(), []
        with self.collection(is_linked=True), ThreadPoolExecutor(1) as pool:
            writing = pool.submit(self.write, float("inf"), lambda _, now: acks.append(now), stop)
            try:
                time.sleep(2)
                for _ in range(SWITCHOVERS):
                    first = max(0, len(acks) - 1)
                    self.primary.replication("switchover")
                    self.primary, self.secondary = self.secondary, self.primary
                    done = len(acks)
                    retry_until("writes to resume", lambda: len(acks) > done + 1 or writing.done() and writing.result())
                    time.sleep(2)
                    pauses.append(max(later - earlier for earlier, later in itertools.pairwise(acks[first:])))
            finally:
                stop.set()
            writing.result()
        print(f"switchovers: writes paused for {', '.join(f'{pause:.2f}' for pause in pauses)} s", flush=True)
        return max(pauses)

    def run(self):
        """Returns each result with whether it meets its target."""
        for _ in range(self.options.warm_up):
            self.round("warm-up", Probe(self.secondary, self.options.consistency))
        probe = Probe(self.secondary, self.options.consistency)
        linked, unlinked, rates = zip(*(self.round(f"round {i + 1}", probe) for i in range(self.options.rounds)))
        catch_up, pause = self.catch_up(), self.switchovers()
        p50, p99, longest = numpy.percentile(probe.lags, [50, 99, 100]) * 1000
        probe_p50, probe_p99 = numpy.percentile(probe.durations, [50, 99]) * 1000
        ratio, rate, wanted = sum(linked) / sum(unlinked), min(rates), self.options.rate
        return [(f"rate with a link: {rate:.0f} rows/s (target {wanted})", rate >= 0.98 * wanted),
                (f"lag: p50 {p50:.0f} ms, p99 {p99:.0f} ms, max {longest:.0f} ms over {len(probe.lags)} batches "
                 f"(target p99 <= {MAX_LAG_P99_MS}); "
                 f"one {self.options.consistency} probe takes p50 {probe_p50:.0f} ms, p99 {probe_p99:.0f} ms", p99 <= MAX_LAG_P99_MS),
                (f"CPU per row: {ratio:.2f} times that without a link (target <= {MAX_CPU_RATIO})", ratio <= MAX_CPU_RATIO),
                (f"catch-up: {catch_up:.0f} rows/s (target >= {MIN_CATCH_UP_RATIO * wanted})", catch_up >= MIN_CATCH_UP_RATIO * wanted),
                (f"switchover: longest write pause {pause:.2f} s (target <= {MAX_PAUSE_SECONDS})", pause <= MAX_PAUSE_SECONDS)]


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--rate", type=int, default=2000, help="rows per second (default: 2000)")
    parser.add_argument("--batch", type=int, default=100, help="rows per insert (default: 100)")
    parser.add_argument("--seconds", type=float, default=30, help="the length of each measured phase (default: 30)")
    parser.add_argument("--rounds", type=int, default=3, help="measured rounds (default: 3)")
    parser.add_argument("--warm-up", type=int, default=2, metavar="ROUNDS", help="rounds before those (default: 2)")
    parser.add_argument("--consistency", choices=["Strong", "Bounded", "Eventually"], default="Strong", help="the probe's level")
    options = parser.parse_args()
    print(f"{options.rate} rows/s of {DIMENSION} dimensions in batches of {options.batch}", flush=True)
    with Servers(options.keep) as servers:
        results = Bench(servers, options).run()
    for text, is_met in results:
        print(f"{'ok' if is_met else 'MISSED':7}{text}")
    if not all(is_met for _, is_met in results):
        raise Failure("a target was missed")


if __name__ == "__main__":
    run_script(main)
