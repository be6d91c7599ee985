"""Concurrent clients that write, read and change the catalog, and record their history and their outages."""
import itertools
import pickle
import random
import threading
import time
from collections import Counter

from harness import CallFailed, Failure
from harness.client import Client
from harness.history import History
from harness.process import STARTUP_SECONDS, wait_for

BATCH = 10
STALENESS_SECONDS = {"Strong": 0, "Bounded": 5}  # The default of common.gracefulTime.
COLUMNS = ["writes", "reads, 1 replica", "reads, 2 replicas", "DDL"]


class Table:
    """A collection. Any writer may upsert or delete any key whose insert was acknowledged."""

    def __init__(self, name):
        self.name, self.history = name, History(name)
        self.new_keys, self.versions, self.inserted = itertools.count(), itertools.count(1), []

    def create(self, client, replicas):
        client.create(self.name, shards=2)
        self.insert(client, 2000)
        client.flush(self.name)
        client.index_and_load(self.name, replicas)
        wait_for(f"{self.name} to load", lambda: client.is_loaded(self.name), STARTUP_SECONDS)

    def insert(self, client, count=BATCH):
        keys, version = [next(self.new_keys) for _ in range(count)], next(self.versions)
        self.history.write(keys, version, lambda: client.insert(self.name, keys, version))
        # An unacknowledged insert could arrive after an upsert, and then rightly leave two rows with one key.
        self.inserted += keys

    def write(self, client, rng):
        action, keys, version = rng.choice(["insert", "upsert", "delete"]), rng.sample(self.inserted, BATCH), next(self.versions)
        if action == "insert":
            self.insert(client)
        elif action == "upsert":
            self.history.write(keys, version, lambda: client.upsert(self.name, keys, version))
        else:
            self.history.write(keys, None, lambda: client.delete(self.name, keys))

    def read(self, client, rng):
        recent = [key for write in self.history.writes[-3:] for key in write.keys[:BATCH]]
        keys = sorted({*recent, *rng.sample(self.inserted, BATCH)})
        method = rng.choice([client.query, client.search, client.count])
        record = self.history.count if method == client.count else self.history.read
        record(keys, lambda: method(self.name, keys), STALENESS_SECONDS[client.level])

    def read_all(self, client):
        end = next(self.new_keys)
        for first in range(0, end, 200):
            keys = list(range(first, min(first + 200, end)))
            self.history.read(keys, lambda: client.query(self.name, keys), STALENESS_SECONDS[client.level])
            self.history.count(keys, lambda: client.count(self.name, keys), STALENESS_SECONDS[client.level])


class Catalog:
    """Creates and drops collections. Each is a key of the history, whose value is True while it exists."""

    def __init__(self, prefix):
        self.prefix, self.history, self.names, self.to_drop = prefix, History("catalog"), [], []

    def change(self, client, _):
        if self.to_drop:
            self.history.write(self.to_drop[-1:], None, lambda: client.drop(self.to_drop[-1]))
            self.to_drop.pop()
        else:
            name = f"{self.prefix}temporary_{len(self.names)}"
            self.names.append(name)
            self.to_drop.append(name)
            self.history.write([name], True, lambda: client.create(name))
        self.read(client, self.names[-5:])

    def read(self, client, names):
        self.history.read(names, lambda: [(name, True) for name in client.collections() if name in names])


class Worker(threading.Thread):
    """Repeats one operation, and records when it succeeded and when it failed."""

    def __init__(self, column, operation, pause, client, rng):
        super().__init__(daemon=True)
        self.column, self.operation, self.pause, self.client, self.rng = column, operation, pause, client, rng
        self.successes, self.failures, self.latencies, self.stopping = [], [], [], threading.Event()

    def run(self):
        while not self.stopping.wait(self.pause):
            start = time.monotonic()
            try:
                self.operation(self.client, self.rng)
                self.successes.append(time.monotonic())
            except CallFailed as error:
                self.failures.append((time.monotonic(), str(error)))
            self.latencies.append((start, time.monotonic() - start))

    def is_steady(self, since):
        """Returns whether the operation has succeeded for three seconds after `since` and after its last failure."""
        if not self.is_alive():
            raise Failure("a client has crashed")
        since = max([since] + [at for at, _ in self.failures[-1:]])
        recent = [at for at in self.successes[-100:] if at > since]
        return bool(recent) and recent[-1] - recent[0] > 3

    def gaps(self, start, end):
        """Returns the periods between successes, without the pauses, and those of them that had a failure."""
        marks = [start, *(at for at in self.successes if start < at < end), end]
        gaps = [(min(a + self.pause, b), b, any(a < at <= b for at, _ in self.failures)) for a, b in zip(marks, marks[1:])]
        return [(a, b) for a, b, _ in gaps], [(a, b) for a, b, has_failure in gaps if has_failure]

    def unavailable(self, start, end):
        """Returns the total length of the gaps that had a failure, or the longest gap if that is more."""
        gaps, failed = self.gaps(start, end)
        return max(sum(b - a for a, b in failed), *(b - a for a, b in gaps))

    def outage(self, start, end):
        """Returns the time from the first gap with a failure to the end of the last one, or the longest gap if that is more."""
        gaps, failed = self.gaps(start, end)
        return max(failed[-1][1] - failed[0][0] if failed else 0, *(b - a for a, b in gaps))


class Workload:
    """Runs against the load balancer of a cluster, with one collection of one replica and one of two."""

    def __init__(self, cluster, seed, call_timeout, prefix="", clients=2):
        """Each collection has `clients` writers and as many readers."""
        self.directory, self.endpoint, self.seed, self.call_timeout = cluster.directory, cluster.endpoints("haproxy"), seed, call_timeout
        self.patient, self.workers = Client(self.endpoint, STARTUP_SECONDS), []
        self.tables, self.catalog = [Table(prefix + "one_replica"), Table(prefix + "two_replicas")], Catalog(prefix)
        self.add("DDL", self.catalog.change, 0.5)
        self.add("flushes", self.flush, 10)
        for table, reads in zip(self.tables * clients, COLUMNS[1:3] * clients):
            self.add("writes", table.write)
            self.add(reads, table.read)

    def add(self, column, operation, pause=0.25, level="Strong"):
        """Adds a client before the start."""
        client, rng = Client(self.endpoint, self.call_timeout, level), random.Random(f"{self.seed}/{len(self.workers)}")
        self.workers.append(Worker(column, operation, pause, client, rng))

    def of(self, *columns):
        return [worker for worker in self.workers if worker.column in columns]

    def flush(self, client, rng):
        client.flush(rng.choice(self.tables).name)

    def start(self):
        for replicas, table in enumerate(self.tables, 1):
            table.create(self.patient, replicas)
        for worker in self.workers:
            worker.start()
        self.await_steady()

    def await_steady(self, seconds=120):
        since, measured = time.monotonic(), self.of(*COLUMNS)
        try:
            wait_for("all clients to succeed", lambda: all(worker.is_steady(since) for worker in measured), seconds)
        except Failure:
            print_errors(self.errors(since))
            raise

    def unavailable(self, start):
        """Returns the seconds of unavailability since `start` of the worst client in each of the COLUMNS."""
        end = time.monotonic()
        return [max(each.unavailable(start, end) for each in self.of(column)) for column in COLUMNS]

    def errors(self, since=0):
        return [message for worker in self.workers for at, message in worker.failures if at > since]

    def verify(self):
        """Stops the clients, reads everything once more and raises a Failure if the history has violations."""
        for worker in self.workers:
            worker.stopping.set()
        for worker in self.workers:
            worker.join()
        histories = [each.history for each in (*self.tables, self.catalog)]
        try:
            for table in self.tables:
                table.read_all(self.patient)
            self.catalog.read(self.patient, self.catalog.names)
        finally:
            violations = [violation for history in histories for violation in history.violations()]
            counts = Counter(violation.kind for violation in violations)
            print(f"{sum(len(each.writes) for each in histories)} writes and {sum(len(each.reads) for each in histories)} reads:",
                  ", ".join(f"{counts[kind]} {kind}" for kind in ("lost", "stale", "duplicated", "wrong")))
            for violation in violations[:10]:
                print(f"  {violation.kind}: {violation.detail}")
        if violations:
            (self.directory / "histories.pickle").write_bytes(pickle.dumps(histories))
            raise Failure("the history is not linearizable")


def print_header(label):
    print(f"| {label:40} | {' | '.join(COLUMNS)} | failed calls |")
    print("| " + " | ".join("-" * width for width in [40, *map(len, COLUMNS), 12]) + " |", flush=True)


def print_row(label, seconds, failed):
    cells = " | ".join(f"{value:{len(column)}.1f}" for value, column in zip(seconds, COLUMNS))
    print(f"| {label:40} | {cells} | {failed:12} |", flush=True)


def print_errors(messages):
    for message, count in Counter(" ".join(message.split())[:200] for message in messages).most_common(5):
        print(f"    {count} x {message}", flush=True)
