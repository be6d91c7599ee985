#!/usr/bin/env python3
"""Makes one of two processes of each role sick, and measures how soon the cluster works around it while the fault lasts.

ROLE-to-PEER, ROLE-from-PEER and ROLE-both-PEER cut it from all processes of a role, from all other `roles` or from a store.
ROLE-unused cuts all the links at once on which it neither makes nor receives calls.
ROLE-blocked-LOOP blocks one of its event loops, and ROLE-delayed delays its packets by 500 ms.

A case fails if clients are interrupted for more than 10 s, or 15 s by a blocked loop; if the delay still doubles their p99
at the end; if the history has a violation; or if CheckHealth or the metrics do not name the fault. All cases take over two
hours. Requires what chaos.py requires, /dev/net/tun and a JDK.
"""
import contextlib
import fnmatch
import itertools
import json
import re
import statistics
import time
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from harness import CallFailed, Failure
from harness.cli import run_script, workspace_parser
from harness.client import Client
from harness.cluster import PEER_PORT, PORT, TWO_OF_EACH, Cluster, blocked_loop, debug_option
from harness.network import Namespaces
from harness.process import wait_for
from harness.workload import COLUMNS, Workload, print_errors

CALL_TIMEOUT_SECONDS, DELAY_SECONDS, P99_WINDOW_SECONDS, WARMUP_SECONDS = 3, 0.5, 30, 18
CUT_LIMIT_SECONDS, BLOCKED_LIMIT_SECONDS, TASK_LIMIT_SECONDS = 10, 15, 45
SERVICES = {"Writes": ["writes"], "Strong reads": COLUMNS[1:3], "Bounded reads": ["Bounded"], "DDL": ["DDL"], "Tasks": ["tasks"]}
HEADER = ["Case", *SERVICES, "p99 (ms)", "Evictions", "Health", "Metric", "Result"]
TASK_ROWS = 1100  # Smaller segments get no index.

STORES = {"etcd": "metadata store", "kafka": "WAL", "s3": "object store"}
# What each role calls. A fault on another link need not be reported.
CALLS = {"coordinator": ["proxy", "streamingnode", "querynode", "datanode", "etcd", "s3"],
         "streamingnode": ["coordinator", "querynode", *STORES],
         "querynode": ["streamingnode", "etcd", "s3"],
         "datanode": ["etcd", "s3"],
         "proxy": ["coordinator", "streamingnode", "querynode", "etcd"]}
LOOPS = {role: {"network": "elanus/net-.*"} for role in TWO_OF_EACH}
LOOPS["coordinator"] |= {name: f"coord/{name}" for name in ("tso", "broadcast", "data")}
LOOPS["streamingnode"] |= {"sequencer": "streaming/sequencer/{channel}", "delegator": "query/delegator/{shard}/.*"}


class Case(NamedTuple):
    role: str
    fault: str
    target: str = ""

    def __str__(self):
        return "-".join(filter(None, self))

    def symptom(self):
        """Returns a regular expression for what a report must contain besides the victim, or None if the link is not used."""
        if self.fault == "unused":
            return None
        if self.fault == "delayed":
            return "slow|unreachable"
        if self.fault == "blocked":
            return "unreachable|no response" if self.target == "network" else f"{self.target}.*stalled|stalled.*{self.target}"
        if self.target in STORES:
            return STORES[self.target] if self.target in CALLS[self.role] else None
        peers = list(CALLS) if self.target == "roles" else [self.target]
        used = [peer for peer in peers if (self.fault != "from" and peer in CALLS[self.role])
                or (self.fault != "to" and self.role in CALLS[peer])]
        return f"(?=.*({'|'.join(used)})).*unreachable" if used else None


CUTS = [Case(role, way, peer) for role in TWO_OF_EACH for peer in [*TWO_OF_EACH, "roles", *STORES] if peer != role
        for way in ("to", "from", "both")]
CASES = [cut for cut in CUTS if cut.symptom()] + [Case(role, "unused") for role in TWO_OF_EACH]
CASES += [Case(role, "delayed") for role in TWO_OF_EACH] + [Case(role, "blocked", loop) for role in LOOPS for loop in LOOPS[role]]


class Trial:
    """One case, with collections and clients of its own."""

    def __init__(self, cluster, case, seed):
        self.cluster, self.case, self.names = cluster, case, itertools.count()
        self.workload = Workload(cluster, seed, CALL_TIMEOUT_SECONDS, prefix=str(case).replace("-", "_") + "_", clients=1)
        for table in self.workload.tables:
            self.workload.add("Bounded", table.read, 0.5, "Bounded")
        self.workload.add("tasks", self.flush_and_index, 4)
        self.observer = Client(f"{cluster.of('proxy')[-1].address}:{PORT}", 5)
        self.ids, self.reported = cluster.node_ids(), {}
        self.seen_ids = set(self.ids.items())
        self.victim = None

    def flush_and_index(self, client, _):
        name = f"{self.workload.catalog.prefix}indexed_{next(self.names)}"
        client.create(name)
        client.index(name, "HNSW")
        client.insert(name, list(range(TASK_ROWS)), 1)
        client.flush(name)
        try:
            wait_for("a flush and an index", lambda: client.indexed_rows(name) == TASK_ROWS, 10, interval=0.25)
        except Failure as failure:
            raise CallFailed(failure) from None
        client.drop(name)

    def start(self):
        """Starts the clients, and chooses a victim that works for them."""
        def tasks_of(node):
            return sum(node.metric("elanus_datanode_tasks_total").values())

        cluster, workload, table = self.cluster, self.workload, self.workload.tables[0].name
        earlier_tasks = {node: tasks_of(node) for node in cluster.of("datanode")}
        workload.start()
        wait_for("a task", lambda: workload.of("tasks")[0].successes)
        wait_for("the failure detectors, which ignore the first seconds", lambda: all(
            sum(process.metric("process_uptime_seconds").values()) > WARMUP_SECONDS for process in cluster.roles()), interval=2)
        by_id = {number: process for process, number in self.ids.items()}
        self.victim = {"coordinator": cluster.active_coordinator(), "proxy": cluster.of("proxy")[0],
                       "streamingnode": self.locate_shard()[0],
                       "querynode": by_id[min(wait_for("a sealed segment", lambda: workload.patient.nodes_with_segments(table)))],
                       "datanode": max(earlier_tasks, key=lambda node: tasks_of(node) - earlier_tasks[node])}[self.case.role]

    def locate_shard(self):
        """Returns the owner of a shard that the clients use, and the names of its channel and of the shard."""
        channel, shard = wait_for("an open channel", lambda: next((
            (channel, shard) for channel in self.cluster.channels() for shard in channel["shards"]
            if channel["open"] and shard["collection"] == f"default.{self.workload.tables[0].name}"), None))
        return next(process for process, number in self.ids.items() if number == channel["node"]), channel["name"], shard["name"]

    @contextlib.contextmanager
    def blocked_shard(self, pattern):
        """Follows the shard if the balancer moves its channel while the debugger starts."""
        while True:
            self.victim, channel, shard = location = self.locate_shard()
            with blocked_loop(self.victim, pattern.format(channel=channel, shard=shard), enter=self.victim.host.enter,
                              is_gone=lambda location=location: self.locate_shard() != location) as is_blocked:
                if is_blocked:
                    yield
                    return

    def fault(self):
        """Returns a context manager within which the victim is sick."""
        host, network, (role, fault, target) = self.victim.host, self.cluster.network, self.case
        if fault == "delayed":
            return network.delayed(host, DELAY_SECONDS)
        if fault == "blocked":
            pattern = LOOPS[role][target]
            return self.blocked_shard(pattern) if "{" in pattern else blocked_loop(self.victim, pattern, enter=host.enter)
        healing = contextlib.ExitStack()
        healing.callback(network.heal)
        for cut in [cut for cut in CUTS if cut.role == role and not cut.symptom()] if fault == "unused" else [self.case]:
            peers = self.cluster.hosts(cut.target, self.victim)
            if cut.fault == "both":
                network.partition(host, peers)
            else:
                # Without its responses, the receiver's own calls would fail too. A store makes no calls, so it loses its responses.
                senders, receivers = ([host], peers) if cut.fault == "to" else (peers, [host])
                network.drop(senders, receivers, except_from_port=PEER_PORT)
        return healing

    def health(self):
        with contextlib.suppress(CallFailed):
            yield from self.observer.problems()

    def metrics(self):
        for process in self.cluster.roles():
            yield from (f"{process.kind}{self.ids[process]}: {labels}" for labels in process.metric("elanus_health_problem"))

    def reporters(self):
        return {"Metric": self.metrics, "Health": self.health} if self.case.symptom() else {}

    def watch(self, start, seconds):
        """Notes all node ids, and the time after which the fault was reported."""
        victim = re.compile(rf"{self.case.role}{self.ids[self.victim]}:|{re.escape(self.victim.address)}:")
        while time.monotonic() < start + seconds:
            self.seen_ids.update(self.cluster.node_ids().items())
            for column, texts in self.reporters().items():
                if column not in self.reported and any(victim.search(text) and re.search(self.case.symptom(), text) for text in texts()):
                    self.reported[column] = time.monotonic() - start
            time.sleep(1)

    def evictions(self):
        """Counts by process. One whose network thread is blocked has no metrics, and one that is drained keeps its id."""
        ended = Counter(process for process, _ in self.seen_ids - self.cluster.node_ids().items())
        return +(ended | Counter({process: process.withdrawals() for process in self.cluster.roles()}))

    def p99_ms(self):
        """Measures the reads and writes, whether they succeed or not, that start within the next window."""
        start, workers = time.monotonic(), self.workload.of(*COLUMNS[:3], "Bounded")
        time.sleep(P99_WINDOW_SECONDS + CALL_TIMEOUT_SECONDS)
        failed = [CALL_TIMEOUT_SECONDS for worker in workers for at, _ in worker.failures if at > start]
        latencies = [seconds for worker in workers for at, seconds in worker.latencies if 0 < at - start < P99_WINDOW_SECONDS]
        return 1000 * statistics.quantiles(latencies + failed, n=100)[-1]

    def run(self, seconds, row, errors):
        """Adds the figures to `row`, and the reasons for which the case fails to `errors`."""
        self.start()
        if self.evictions():
            raise Failure("a process was evicted before the fault")
        normal_ms = self.p99_ms() if self.case.fault == "delayed" else None
        with self.fault():
            start = time.monotonic()
            self.watch(start, seconds)
            end = time.monotonic()
            if normal_ms:
                delayed_ms = self.p99_ms()
                row["p99 (ms)"] = f"{normal_ms:.0f}, then {delayed_ms:.0f}"
                errors += ["p99"] * (delayed_ms > 2 * normal_ms)
            row["Evictions"] = ", ".join(f"{count} {process.kind}" for process, count in self.evictions().items()) or "0"
        for service, columns in SERVICES.items():
            outage = max(worker.outage(start, end) for worker in self.workload.of(*columns))
            row[service] = f"{outage:.1f}"
            limit = {"blocked": BLOCKED_LIMIT_SECONDS, "delayed": seconds}.get(self.case.fault, CUT_LIMIT_SECONDS)
            errors += [service] * (outage > (max(limit, TASK_LIMIT_SECONDS) if service == "Tasks" else limit))
        row |= {column: f"{after:.0f}" for column, after in self.reported.items()}
        errors += [column for column in self.reporters() if column not in row]
        if errors:
            print_errors(self.workload.errors(start))
        self.recover()

    def recover(self):
        """Restarts the processes that were evicted, which would otherwise wait longer after each case, and checks the history."""
        for process in self.cluster.roles():
            process.require_alive()
        for process in self.evictions():
            process.kill()
            process.start()
        self.cluster.await_ready()
        self.workload.await_steady()
        self.workload.verify()
        for name in self.workload.patient.collections():
            self.workload.patient.drop(name)


def print_table(rows):
    for cells in HEADER, ["---", *["---:"] * (len(HEADER) - 2), "---"], *([row.get(column, "") for column in HEADER] for row in rows):
        print("|", " | ".join(map(str, cells)), "|", flush=True)


def run(network, cases, options, rows):
    def record(row, errors):
        rows[row["Case"]] = row | {"Result": "**Failed:** " + ", ".join(errors) if errors else "Passed"}
        print("   ", rows[row["Case"]], flush=True)
        if options.results:
            options.results.write_text(json.dumps(rows, indent=1))

    with Cluster(network, TWO_OF_EACH, store_replicas=1, settings=options.set, keep=options.keep) as cluster:
        for process in cluster.roles() if cases[0].fault == "blocked" else []:  # A debugger disables the AOT cache.
            process.environment["JAVA_OPTS"] += " " + debug_option()
        later = cluster.roles()[1::2]  # Ten JVMs that start at once would starve each other.
        cluster.start(except_for=later)
        for process in later:
            process.start()
        cluster.await_ready()
        for case in cases:
            print(time.strftime("%H:%M:%S", time.gmtime()), case, flush=True)
            cluster.await_healthy()
            row, errors = {"Case": f"`{case}`"}, []
            try:
                Trial(cluster, case, options.seed).run(options.seconds, row, errors)
            except (Failure, CallFailed) as failure:
                record(row, [*errors, str(failure).splitlines()[0]])
                raise
            record(row, errors)
        cluster.keep |= any(row["Result"] != "Passed" for row in rows.values())


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], help="run only the cases that match, such as 'proxy-both-*'")
    parser.add_argument("--seconds", type=float, default=60, help="the duration of each fault")
    parser.add_argument("--results", type=Path, metavar="FILE", help="keep the results here, and skip the cases that it already has")
    parser.add_argument("--list", action="store_true", help="only print the cases")
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    if unknown := [pattern for pattern in options.patterns if not fnmatch.filter(map(str, CASES), pattern)]:
        parser.error(f"no case matches {unknown}")
    if options.seconds < BLOCKED_LIMIT_SECONDS + 5:
        parser.error("the faults must outlast the limits")
    cases = [case for case in CASES if any(fnmatch.fnmatch(str(case), pattern) for pattern in options.patterns)]
    if options.list:
        return print(*cases, sep="\n")
    Namespaces.isolate_this_process()
    network = Namespaces()
    print(f"seed {options.seed}", flush=True)
    rows = json.loads(options.results.read_text()) if options.results and options.results.exists() else {}
    try:
        pending = (case for case in cases if f"`{case}`" not in rows)
        for _, group in itertools.groupby(pending, lambda case: case.fault == "blocked"):
            run(network, list(group), options, rows)
    finally:
        table = [rows[name] for case in cases if (name := f"`{case}`") in rows]
        print_table(table)
    if failed := sum(row["Result"] != "Passed" for row in table):
        raise Failure(f"{failed} of {len(table)} cases")


if __name__ == "__main__":
    run_script(main)
