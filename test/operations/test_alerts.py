"""Causes the fault behind each shipped alert in real processes, and has promtool evaluate the rule on their metrics.

The expressions are unchanged, but need to hold only for three scrapes. Requires promtool, libfaketime, OpenSSL, a JDK and user
namespaces. The scenario of a cluster also requires what test/scripts/chaos.py does.
"""
import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
import yaml

from harness import ROOT, CallFailed, rest
from harness.cluster import PORT, TWO_OF_EACH, Cluster, blocked_loop, debug_option
from harness.network import Loopback, Namespaces
from harness.operations import WEST, create, flush, segments
from harness.process import BOUND_TO_PARENT, free_port, wait_for
from harness.server import simd_environment, standalone
from harness.tls import self_signed

RULES = {rule["alert"]: rule for group in yaml.safe_load((ROOT / "deploy/monitoring/alerts.yaml").read_text())["groups"]
         for rule in group["rules"]}
SCENARIOS = {}


def scenario(*alerts, marks=()):
    """Registers a generator that yields once its processes are healthy, then causes a fault, and may yield again between scrapes."""
    def register(function):
        SCENARIOS[function] = [f"Elanus{alert}" for alert in alerts], marks
        return function

    return register


class Site(contextlib.ExitStack):
    """The processes of a scenario, and the samples that were scraped from them."""

    def __init__(self, directory):
        super().__init__()
        self.directory, self.targets, self.scrapes = directory, [], []

    def start(self, server):
        self.targets.append(self.enter_context(server))
        return server

    def standalone(self, *settings, **variables):
        return self.start(standalone(self.directory, *settings, environment=os.environ | variables))

    def scrape(self, alerts):
        expressions, samples = " ".join(RULES[alert]["expr"] for alert in alerts), {}
        for target in self.targets:
            body = rest.get(f"{target.management_uri}/metrics", timeout=30)
            for (name, labels), value in (rest.samples(body or b"") | {("up", ""): float(bool(body))}).items():
                if name in expressions:
                    samples[f'{name}{{job="elanus",instance="{target.name}",{labels}}}'] = repr(value)
        self.scrapes.append(samples)

    def fires(self, alert):
        """Evaluates a rule as if the scrapes were a second apart."""
        series = [{"series": name, "values": " ".join(samples.get(name, "stale") for samples in self.scrapes)}
                  for name in set().union(*self.scrapes)]
        query = {"expr": 'count(ALERTS{alertstate="firing"}) > bool 0', "eval_time": f"{len(self.scrapes) - 1}s", "exp_samples": []}
        files = {"rules.json": {"groups": [{"name": "elanus", "rules": [RULES[alert] | {"for": "2s"}]}]},
                 "test.json": {"rule_files": ["rules.json"], "evaluation_interval": "1s",
                               "tests": [{"interval": "1s", "input_series": series, "promql_expr_test": [query]}]}}
        for name, content in files.items():
            (self.directory / name).write_text(json.dumps(content))
        result = subprocess.run(["promtool", "test", "rules", "test.json"], cwd=self.directory, capture_output=True, text=True)
        assert result.returncode == 0 or "got: {} 1E+00" in result.stdout + result.stderr, result.stdout + result.stderr
        return result.returncode != 0


def test_every_alert_has_a_scenario():
    assert {alert for alerts, _ in SCENARIOS.values() for alert in alerts} == set(RULES)


def pytest_generate_tests(metafunc):
    if "play" in metafunc.fixturenames:
        metafunc.parametrize("play", [pytest.param(each, marks=marks) for each, (_, marks) in SCENARIOS.items()])


@pytest.mark.long
def test_alerts_fire_only_after_their_fault(play, tmp_path, request):
    if play is sick_cluster and not Namespaces.is_isolated():
        subprocess.run([*BOUND_TO_PARENT, *Namespaces.isolated([sys.executable, "-m", "pytest", request.node.nodeid])],
                       cwd=ROOT, check=True)
        return
    alerts = SCENARIOS[play][0]
    with Site(tmp_path) as site:
        steps, silent = play(site), list(alerts)
        next(steps)
        for _ in range(4):
            site.scrape(alerts)
        assert not list(filter(site.fires, alerts))
        deadline = time.monotonic() + 300
        while silent:
            assert time.monotonic() < deadline, f"{silent} did not fire on {site.scrapes[-1]}"
            # Each evaluation starts promtool, so a scenario that only waits for a threshold is scraped less often.
            has_ended = next(steps, "end") == "end"
            time.sleep(1 if has_ended and len(site.scrapes) > 10 else 0.2)
            site.scrape(alerts)
            silent = [alert for alert in silent if not site.fires(alert)]


def obstruct(directory):
    shutil.rmtree(directory, ignore_errors=True)
    directory.write_text("not a directory")


def give_small_disk(process):
    """Makes the process mount a file system of its own on its data directory."""
    process.data.mkdir(exist_ok=True)
    mount = 'mount -t tmpfs -o size=256m tmpfs "$0" && exec "$@"'
    process.command = ["unshare", "--map-root-user", "--mount", "sh", "-c", mount, process.data, *process.command]
    return process


def fill_disk(process):
    directory = f"/proc/{process.pid}/root{process.data}"
    with open(f"{directory}/ballast", "wb") as ballast:
        os.posix_fallocate(ballast.fileno(), 0, shutil.disk_usage(directory).free - (20 << 20))


def faketime():
    """Returns the variables that load libfaketime."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    assert library, "libfaketime is missing"
    return {"LD_PRELOAD": str(library), "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"}


@scenario("DiskAlmostFull", "Down")
def full_disk_and_crash(site):
    server = site.start(give_small_disk(standalone(site.directory)))
    yield
    fill_disk(server)
    while not site.fires("ElanusDiskAlmostFull"):
        yield
    server.kill()


@scenario("DataDamaged", "RequestsFailing")
def truncated_segment(site):
    server = site.standalone()
    create(server, "notes", range(40))
    flush(server, "notes")
    server.stop()
    server.start()
    server.await_ready()
    server.await_idle()
    assert server.rows("notes")
    yield
    os.truncate(f"{min(segments(server))}/compound", 200)
    while True:
        with contextlib.suppress(CallFailed):
            server.rows("notes")
        yield


@scenario("SlowReads")
def reads_that_wait_for_the_future(site):
    server = site.standalone()
    create(server, "notes", [1])
    yield
    while True:
        server.rest("entities/query", collectionName="notes", filter="id > 0", guaranteeTimestamp=int(1000 * time.time() + 1100) << 18)
        yield


def search_with_effort(site, effort, until):
    """Searches an index that has no codes and is too large for a scan, until the metric `until` is positive."""
    def vectors(count):
        return [[rng.randrange(100) for _ in range(31)] for _ in range(count)]

    rng = random.Random(1)
    server = site.standalone("elanus.recall.timeShare=1", f"elanus.recall.initialEffort={effort}", **simd_environment())
    server.rest("collections/create", collectionName="notes",
                indexParams=[{"fieldName": "v", "metricType": "L2", "indexType": "IVF_FLAT", "params": {"nlist": 64}}],
                schema={"fields": [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
                                   {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 31}}]})
    server.rest("entities/insert", collectionName="notes", data=[{"id": i, "v": v} for i, v in enumerate(vectors(20_000))])
    flush(server, "notes")
    yield
    while not any(server.metric(until)):
        server.rest("entities/search", collectionName="notes", data=vectors(16), searchParams={"params": {"nprobe": 1}})
        yield


@scenario("RecallBelowTarget")
def unconfirmed_correction(site):
    """The searches end before a sample can show that the raised effort suffices."""
    yield from search_with_effort(site, 1 / 64, until="elanus_proxy_recall_shortfall")


@scenario("SearchEffortExhausted")
def highest_effort(site):
    yield from search_with_effort(site, 64, until="elanus_proxy_search_effort")


@scenario("IndexFailed", "TasksFailing", "FlushFailing", "DutyFailing")
def unwritable_objects(site):
    server = site.standalone()
    yield
    obstruct(server.data / "objects/indexes")
    for name in "abcdefg":  # Such a build is not repeated.
        create(server, name, range(2000))
        server.rest("collections/flush", collectionName=name)
    create(server, "later", [1])
    obstruct(server.data / f"objects/segments/{server.rest('collections/describe', collectionName='later')['collectionID']}")
    while True:
        with contextlib.suppress(CallFailed):
            rest.call(server.uri, "collections/flush", {"collectionName": "later"}, timeout=1)
        yield


@scenario("OrphansHeld")
def unknown_segments(site):
    server = site.standalone("dataCoord.gc.interval=100ms", "dataCoord.gc.missingTolerance=1s")
    yield
    for segment in range(100):
        server.put_object(f"lost/1/2/{segment}/compound", b"lost")
    (server.data / "objects/segments").mkdir(exist_ok=True)
    (server.data / "objects/lost/1").rename(server.data / "objects/segments/1")  # At once, because a few would be deleted.


@scenario("ClockStepped", "TimestampsAhead")
def wrong_clock(site):
    """libfaketime changes the clock of the server alone."""
    def set_offset(offset):
        (site.directory / "next").write_text(offset)
        (site.directory / "next").replace(site.directory / "clock")

    def writes_ahead():
        server.rest("entities/insert", collectionName="notes", data=[{"id": 2, "vector": [1, 2]}])
        return max(server.metric("milvus_wal_last_confirmed_time_tick")) > time.time() + 3000

    set_offset("+0")
    server = site.standalone("elanus.clock.stepProbation=0", FAKETIME_TIMESTAMP_FILE=str(site.directory / "clock"),
                             FAKETIME_CACHE_DURATION="1", **faketime())
    create(server, "notes", [1])
    yield
    set_offset("+1h")
    wait_for("timestamps of the wrong clock", writes_ahead, tolerate=CallFailed)
    server.kill()
    set_offset("+0")
    server.command.remove("--set=elanus.clock.stepProbation=0")
    server.start()
    server.await_ready()
    while not site.fires("ElanusTimestampsAhead"):
        yield
    set_offset("+2h")


@scenario("BackupOverdue")
def failed_backup_two_days_later(site):
    server = site.standalone()
    create(server, "notes", [1])
    assert not server.metric("elanus_backup_age_seconds")
    server.run("backup", "--to", site.directory / "backups")
    wait_for("the age", lambda: server.metric("elanus_backup_age_seconds"))
    yield
    server.kill()
    server.options["env"] = server.environment | faketime() | {"FAKETIME": "+2d"}
    server.start()
    server.await_ready()
    obstruct(site.directory / "backups/backup-files")
    assert "The backup is incomplete" in server.run("backup", "--to", site.directory / "backups", status=1).stderr


@scenario("CertificateExpiring")
def renewal_with_a_short_validity(site):
    site.standalone("common.security.tlsMode=1", *self_signed(site.directory, days=15))
    yield
    self_signed(site.directory, days=13)


@scenario("MemoryExhausted", "MetadataAlmostFull")
def small_budget(site):
    server = site.standalone("elanus.memory.budgetMb=256")
    create(server, "notes", [1])
    yield
    with pytest.raises(CallFailed, match="memory limit exceeded"):
        server.rest("entities/insert", collectionName="notes", data=[{}] * 3_000_000)
    while max(server.metric("elanus_metadata_usage_ratio")) <= 0.8:
        name = f"large_{time.monotonic_ns()}"
        server.rest("collections/create", collectionName=name, dimension=2)
        server.rest("collections/alter_properties", collectionName=name, properties={"note": "x" * 200_000})


@scenario("ReplicationStalled", "ReplicationLagging")
def lost_secondary(site):
    server = site.standalone()
    with standalone(site.directory / "west", WEST) as secondary:
        server.run("replication", "add", "--target", secondary.uri)
        yield
    create(server, "notes", [1])


@scenario("ShardLagging", "BroadcastRetrying")
def blocked_channel(site):
    port = free_port()
    server = site.standalone("rootCoord.dmlChannelNum=1", JAVA_OPTS=debug_option(port))
    create(server, "notes", [1])
    server.rows("notes")
    yield
    site.enter_context(blocked_loop(server, "streaming/sequencer/.*", port))
    with pytest.raises(CallFailed):
        rest.call(server.uri, "partitions/create", {"collectionName": "notes", "partitionName": "late"}, timeout=10)


@scenario("EtcdFull", marks=[pytest.mark.deadline])
def full_etcd(site):
    def etcd(path, **body):
        with rest.HTTP.open(f"http://{cluster.of('etcd')[0].address}:{PORT}/v3/{path}", json.dumps(body).encode(), 30) as response:
            return json.load(response)

    cluster = site.enter_context(Cluster(Loopback(), {"node": 1}, store_replicas=1))
    cluster.start()
    cluster.await_healthy()
    site.targets = cluster.roles()
    yield
    etcd("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=etcd("maintenance/status")["header"]["member_id"])


@scenario("HealthProblem", "ProcessWithdrawn", "ProcessFlapping", "DiskAlmostFull", "NoActiveCoordinator", marks=[pytest.mark.deadline])
def sick_cluster(site):
    cluster = site.enter_context(Cluster(Namespaces(), TWO_OF_EACH, store_replicas=1))
    querynode = give_small_disk(cluster.of("querynode")[0])
    cluster.start()
    cluster.await_healthy()
    site.targets = cluster.roles()
    yield
    fill_disk(querynode)
    datanode = cluster.of("datanode")[0]
    for count in 1, 2, 3:
        cluster.network.partition(datanode.host, cluster.hosts("s3", datanode))
        while datanode.withdrawals() < count:
            yield
        yield from range(3)
        cluster.network.heal()
        while count < 3 and not datanode.is_ready():
            yield
    for coordinator in cluster.of("coordinator"):
        coordinator.kill()
