"""Checks the dashboard and the alerting rules against a real Prometheus. Requires prometheus, promtool, OpenSSL and PyYAML."""
import json
import math
import random
import re
import subprocess
import urllib.error
import urllib.parse

import pytest
import yaml

from harness import ROOT
from harness.process import Process, free_port, wait_for
from harness.rest import HTTP
from harness.server import standalone
from harness.tls import self_signed

FILES = ROOT / "deploy/monitoring"


@pytest.fixture
def server(tmp_path):
    self_signed(tmp_path, days=90)
    settings = "elanus.recall.timeShare=1", f"elanus.replication.tls.caPemPath={tmp_path}/server.pem"
    with standalone(tmp_path / "east", *settings, token="root:Milvus") as started:
        yield started


def test_rules_pass_their_unit_tests():
    subprocess.run(["promtool", "check", "config", "prometheus.yaml"], cwd=FILES, check=True)
    subprocess.run(["promtool", "test", "rules", "alerts_test.yaml"], cwd=FILES, check=True)
    assert {rule["alert"] for rule in rules()} == set(re.findall(r"alertname: (\w+)", (FILES / "alerts_test.yaml").read_text()))


def rules():
    return yaml.safe_load((FILES / "alerts.yaml").read_text())["groups"][0]["rules"]


def queries():
    """Returns the dashboard's queries, and one for each series that a rule uses, except those that only a cluster has."""
    panels = json.loads((FILES / "dashboard.json").read_text())["panels"]
    expressions = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    return ({re.sub(r"\$job|\$instance", ".*", expression).replace("$__rate_interval", "5m") for expression in expressions}
            | {name for rule in rules() for name in re.findall(r"(?:milvus|elanus)_(?!health_)\w+", rule["expr"])})


def has_data(port, query):
    try:
        with HTTP.open(f"http://127.0.0.1:{port}/api/v1/query?" + urllib.parse.urlencode({"query": query}), timeout=30) as response:
            return any(math.isfinite(float(series["value"][1])) for series in json.load(response)["data"]["result"])
    except urllib.error.HTTPError as error:
        assert error.code == 503, f"{query}: {error.read()}"  # Prometheus is starting.
    except urllib.error.URLError:
        pass
    return False


def exercise(server, name):
    """Runs every kind of request and background task once."""
    rng = random.Random(0)
    rows = [{"id": key, "vector": [rng.random() for _ in range(32)]} for key in range(6000)]
    server.rest("collections/create", collectionName=name, dimension=32, consistencyLevel="Strong")
    for batch in rows[:2000], rows[2000:4000]:
        server.rest("entities/insert", collectionName=name, data=batch)
        server.rest("entities/search", collectionName=name, data=[batch[0]["vector"]])
        server.rest("collections/flush", collectionName=name)
    server.rest("entities/upsert", collectionName=name, data=rows[:10])
    server.rest("entities/delete", collectionName=name, filter="id < 5")
    server.rows(name)
    server.rest("collections/compact", collectionName=name)
    assert server.import_job(name, f"bulk_data/{name}/1.json", json.dumps(rows[4000:]).encode())["state"] == "Completed"
    for _ in range(4):  # Each search can start one step of the recall sampler.
        server.rest("entities/search", collectionName=name, data=[row["vector"] for row in rows[:16]], limit=10)


def test_every_query_returns_data(server, tmp_path):
    port, config = free_port(), yaml.safe_load((FILES / "prometheus.yaml").read_text())
    config |= {"global": {"scrape_interval": "1s"}, "rule_files": [str(FILES / "alerts.yaml")]}
    config["scrape_configs"][0]["static_configs"][0]["targets"] = [f"127.0.0.1:{server.management_port}"]
    config["scrape_configs"][0]["basic_auth"] = {"username": "root", "password": "Milvus"}
    (tmp_path / "prometheus.yaml").write_text(yaml.safe_dump(config))
    command = ["prometheus", f"--web.listen-address=127.0.0.1:{port}", "--config.file=prometheus.yaml", "--storage.tsdb.path=tsdb"]
    with (standalone(tmp_path / "west", "msgChannel.chanNamePrefix.cluster=west", token=server.token) as secondary,
          Process(command, tmp_path / "prometheus.log", cwd=tmp_path)):
        server.run("replication", "add", "--target", secondary.uri)
        server.run("backup", "--to", tmp_path / "backups")
        wait_for("the first scrape", lambda: has_data(port, "up == 1"))
        missing = queries()
        for number in range(20):
            exercise(server, f"load_{number}")
            missing = {query for query in missing if not has_data(port, query)}
            if not missing:
                break
        assert not missing
        assert has_data(port, 'milvus_proxy_req_count{function_name="Search",status="success",node_id="1"} > 0')
        assert has_data(port, 'elanus_collection_cpu_seconds_total{db_name="default",collection_name="load_0"} > 0')
        assert has_data(port, 'elanus_user_cpu_seconds_total{username="root"} > 0')
