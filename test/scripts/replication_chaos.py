#!/usr/bin/env python3
"""Injects faults into a replicating pair under DML, DDL and imports, and checks that the secondary stays an exact copy.

The phases are: adding a secondary to a primary with data; rounds with one fault each; a planted difference; switchovers;
force promotions. `verify` must agree after every step while the clients write. Independently of it, both clusters are
compared with the clients' models of what was acknowledged. The clusters reach each other only through relays, which cut
the link. The seed determines the faults and the requests, but not the timing of the processes.

With `--primary cluster`, a kill in a round hits one role, which `elanus cluster` restarts; a kill before a promotion hits
all processes. Requires pymilvus, and for a cluster the stores of `elanus cluster`.
"""
import os
import random
import signal
import time
from collections import Counter

from harness import CallFailed, Failure
from harness.cli import run_script, workspace_parser
from harness.replication.models import LEDGER, Workload
from harness.replication.relay import Relay
from harness.replication.servers import Servers, retry_until, start_all

FAULTS = ["kill-primary", "kill-secondary", "reset", "black-hole", "lost-responses"]
ROLES = ("coordinator", "proxy", "streamingnode", "querynode", "datanode")
# Longer than the timeout of a link's heartbeat.
LONG_CUT_SECONDS = 7
RECOVERY_SECONDS = 180
STRAY, STRAY_KEYS = "stray", list(range(-64, 0))


def schedule(rng, faults):
    """Yields every fault once in a random order, again and again."""
    while True:
        yield from rng.sample(faults, len(faults))


class Run:
    def __init__(self, servers, options):
        self.options, self.rng = options, random.Random(options.seed)
        # Each channel is a Kafka topic, and slows the start of a cluster.
        settings = ["rootCoord.dmlChannelNum=4"] * (options.primary == "cluster") + options.set
        self.primary = servers.create("east", mode=options.primary, settings=settings)
        self.secondary = servers.create("west", settings=settings)
        self.relays = {server: Relay(server.port) for server in (self.primary, self.secondary)}
        for server, relay in self.relays.items():
            server.peer_uri = relay.uri
        start_all(self.primary, self.secondary)
        self.workload = Workload(self.primary, self.secondary, options.seed)

    def note(self, text):
        if self.options.verbose:
            print(f"  {time.strftime('%H:%M:%S', time.gmtime())} {text}", flush=True)

    def compare(self):
        """Returns the result of `verify`. It is repeated only if it ends without one, as it may right after a fault."""
        def attempt():
            self.primary.await_streaming(self.secondary, RECOVERY_SECONDS)
            try:
                return self.primary.manage("Verify", timeout=RECOVERY_SECONDS, target=self.secondary.name)
            except CallFailed as error:
                self.note(f"repeating {error}")
                time.sleep(0.5)
                raise

        return retry_until("a result of verify", attempt, RECOVERY_SECONDS)

    def verify(self):
        result = self.compare()
        self.workload.raise_failure()
        if result["differenceCount"] or result["inconclusive"] or not result["rows"]:
            raise Failure(f"verify of {self.secondary.name} returned {result}")
        return result

    def check_models(self):
        with self.workload.paused():
            self.workload.check(self.primary, self.secondary)

    def heal(self):
        for relay in self.relays.values():
            relay.heal()

    def add_secondary(self):
        self.workload.start()
        self.workload.await_progress([self.workload.importer])
        self.primary.client().flush(LEDGER)
        self.workload.await_progress()
        self.primary.add(self.secondary)
        self.primary.replication("verify")
        self.check_models()
        return f"{self.secondary.name} joined under load; verify agrees on {self.verify()['rows']} rows"

    def kill(self, server, seconds):
        if server.mode == "cluster":
            name = f"{self.rng.choice(ROLES)}-1"
            pid = server.processes()[name]["pid"]
            self.note(f"the victim is {name}")
            os.kill(pid, signal.SIGKILL)
            retry_until(f"{name} to restart", lambda: server.processes().get(name, {"pid": pid})["pid"] != pid)
        else:
            server.kill()
            time.sleep(seconds)
            start_all(server)

    def inject(self, fault):
        """Causes a fault, leaves it in place for a while and repairs it."""
        relay = self.relays[self.secondary]
        seconds = self.rng.uniform(0.2, 1.5)
        if fault.startswith("kill"):
            return self.kill(self.primary if fault == "kill-primary" else self.secondary, seconds / 4)
        if fault == "reset":
            relay.reset()
        else:
            relay.black_hole(responses_only=fault == "lost-responses")
        # In a cluster, the coordinator exports the lag, on a port of its own.
        if self.primary.mode != "cluster":
            retry_until("the metrics to show the lag",
                        lambda: all(max(self.primary.metric(f"elanus_replication_lag_{unit}")) > 0 for unit in ("bytes", "seconds")))
        time.sleep(LONG_CUT_SECONDS if self.rng.random() < 0.1 else seconds)
        # The secondary has then applied messages that the primary must send again.
        if fault == "lost-responses":
            relay.reset()
        relay.heal()

    def rounds(self):
        counts = Counter()
        for number, fault in zip(range(1, self.options.rounds + 1), schedule(self.rng, self.options.faults)):
            self.note(f"round {number}: {fault}")
            time.sleep(self.rng.uniform(0, 0.4))
            self.inject(fault)
            self.workload.await_progress()
            self.verify()
            counts[fault] += 1
            if number % self.options.check_every == 0 or number == self.options.rounds:
                self.check_models()
        return f"verify agreed after each of {counts.total()} ({', '.join(f'{n} {fault}' for fault, n in sorted(counts.items()))})"

    def plant_difference(self):
        """Gives a collection on the secondary the segment files of its twin, whose rows have the same keys and other values.

        The files are intact and the row counts are equal, so only a comparison of the values can find the difference.
        """
        client, names = self.primary.client(), ["planted", "twin"]
        for version, name in enumerate(names, 1):
            client.create(name)
            client.insert(name, list(range(100)), version)
        self.verify()  # Flushes both clusters.
        ids = [self.secondary.rest("collections/describe", collectionName=name)["collectionID"] for name in names]
        self.secondary.kill()
        planted, twin = (sorted(file for file in (self.secondary.data / "objects").glob(f"**/{each}/**/*") if file.is_file())
                         for each in ids)
        if not planted or len(planted) != len(twin):
            raise Failure(f"cannot pair the files {planted} and {twin}")
        for file, replacement in zip(planted, twin):
            file.write_bytes(replacement.read_bytes())
        start_all(self.secondary)
        differences = self.compare()["differences"]
        if len(differences) != 1 or "rows of default.planted differ" not in differences[0]:
            raise Failure(f"verify reported {differences} for the planted difference")
        if differences[0] not in self.primary.replication("verify", expect=1):
            raise Failure("`replication verify` does not print the planted difference")
        self.primary.replication("resync", "--target", self.secondary.name, "--yes")
        self.verify()
        for name in names:
            client.drop(name)
        self.check_models()
        return f"verify reported '{differences[0]}', and agrees after a resync"

    def switch_over(self):
        def attempt():
            try:
                return self.primary.replication("switchover")
            except Failure as failure:
                if "import" not in str(failure):
                    raise
                self.note("the switchover was rejected because of an uncommitted import")
                raise CallFailed(failure) from None

        retry_until("a switchover between two imports", attempt, RECOVERY_SECONDS)
        self.primary, self.secondary = self.secondary, self.primary

    def switchovers(self):
        pauses = []
        for number in range(1, self.options.switchovers + 1):
            self.workload.await_progress()
            start = time.monotonic()
            self.switch_over()
            self.workload.await_progress()
            pauses.append(max(writer.longest_pause(start) for writer in self.workload.writers))
            self.note(f"switchover {number} to {self.primary.name}: writes paused for {pauses[-1]:.2f} s")
            self.verify()
            self.check_models()
        return f"{len(pauses)} lost no acknowledged write; the longest write pause was {max(pauses):.2f} s"

    def promote(self, is_killed):
        former, promoted = self.primary, self.secondary
        # Only an import that went through the log is sure to have brought its idempotency key along.
        self.check_models()
        self.workload.await_progress([self.workload.importer])
        self.check_models()
        self.workload.hurry(True)
        time.sleep(self.rng.uniform(0.2, 1.5))
        self.relays[promoted].slow_down()
        time.sleep(self.rng.uniform(0.1, 0.6))
        for relay in self.relays.values():
            relay.reset()
        if is_killed:
            former.kill()
        self.workload.stop(abandon=True)
        self.workload.hurry(False)
        promoted.replication("promote", "--yes")
        self.primary, self.secondary = promoted, former
        result = self.workload.adopt(promoted)
        if is_killed:
            start_all(former)
        self.check_fencing(former, promoted)
        self.workload.start()
        self.resync(former, promoted)
        return result

    def check_fencing(self, former, promoted):
        """Writes to the former primary while it is cut off. Once it is not, it must reject writes and send none."""
        retry_until(f"{former.name} to accept DDL", lambda: former.client().create(STRAY) or True, RECOVERY_SECONDS)
        retry_until(f"{former.name} to accept rows", lambda: former.client().upsert(LEDGER, STRAY_KEYS, 1) or True, RECOVERY_SECONDS)
        self.heal()
        retry_until(f"{former.name} to notice the promotion", lambda: (former.link(promoted) or {}).get("state") == "NEEDS_RESYNC")
        former.replication("status", expect=1)
        try:
            former.client().upsert(LEDGER, STRAY_KEYS, 2)
        except Exception as error:
            if "force promoted" not in str(error):
                raise
        else:
            raise Failure(f"the former primary {former.name} accepts writes after it has noticed the promotion")
        if STRAY in promoted.client().collections() or promoted.client().query(LEDGER, STRAY_KEYS):
            raise Failure(f"the former primary {former.name} wrote into the promoted {promoted.name}")
        for worker in self.workload.workers:
            worker.check(promoted)

    def resync(self, former, promoted):
        arguments = ["resync", "--target", former.peer_uri, "--advertise", promoted.peer_uri]
        plan = promoted.replication(*arguments, expect=1)
        self.note(plan)
        if STRAY not in plan or STRAY not in former.client().collections():
            raise Failure(f"the plan of the resync must name the collection {STRAY} and change nothing:\n{plan}")
        promoted.replication(*arguments, "--yes")
        self.verify()
        self.check_models()
        if STRAY in former.client().collections() or former.client().query(LEDGER, STRAY_KEYS):
            raise Failure(f"{former.name} has kept unreplicated writes after its resync")

    def promotions(self):
        totals = Counter()
        for number, is_killed in zip(range(1, self.options.promotions + 1), schedule(self.rng, [True, False])):
            self.note(f"promotion {number} of {self.secondary.name}: {'primary killed' if is_killed else 'link cut'}")
            totals += self.promote(is_killed)
        return (f"{self.options.promotions} left each DDL whole or absent, fenced the former primary and ended with a resync "
                f"({', '.join(f'{what}: {count}' for what, count in sorted(totals.items()))})")

    def finish(self):
        self.primary.replication("verify")
        self.workload.stop()
        self.workload.check(self.primary, self.secondary)
        return f"both clusters match the models after {self.workload.totals()}"


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    parser.add_argument("--rounds", type=int, default=100)
    parser.add_argument("--switchovers", type=int, default=20)
    parser.add_argument("--promotions", type=int, default=4)
    parser.add_argument("--primary", choices=["standalone", "cluster"], default="standalone", help="the initial primary")
    parser.add_argument("--faults", nargs="+", choices=FAULTS, default=FAULTS)
    parser.add_argument("--check-every", type=int, default=10, metavar="ROUNDS", help="how often the models are checked")
    parser.add_argument("--no-plant", action="store_true", help="skip the planted difference")
    parser.add_argument("-v", "--verbose", action="store_true", help="show every step")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    with Servers(options.keep) as servers:
        run = Run(servers, options)
        for name, phase, is_enabled in [("initial copy", run.add_secondary, True), ("rounds", run.rounds, options.rounds),
                                        ("planted difference", run.plant_difference, not options.no_plant),
                                        ("switchovers", run.switchovers, options.switchovers),
                                        ("promotions", run.promotions, options.promotions), ("end", run.finish, True)]:
            if is_enabled:
                start = time.monotonic()
                print(f"{name}: {phase()} [{time.monotonic() - start:.0f} s]", flush=True)
    print(f"passed with seed {options.seed}")


if __name__ == "__main__":
    run_script(main)
