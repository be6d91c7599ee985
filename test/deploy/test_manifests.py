"""Renders the Helm chart and the Compose file, and gives what each container would get to `elanus check`.

Requires helm, docker-compose, jq, pytest and PyYAML, but neither Docker nor Kubernetes. $ELANUS names the launcher.
"""
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from harness import ELANUS, ROOT

CHART = ROOT / "deploy/helm/elanus"
ROLES = {"coordinator", "proxy", "streamingnode", "querynode", "datanode"}
STORES = {"config.etcd.endpoints": "{a:2379,b:2379}", "config.minio.address": "s3:9000"}
KAFKA = {"config.kafka.brokerList": "k:9092"}
SECRETS = {"secrets.clusterSecret": "cluster-secret-value", "secrets.rootPassword": "root-password-value",
           "secrets.s3AccessKey": "access-key-value", "secrets.s3SecretKey": "secret-key-value"}
STANDALONE = {"profile": "standalone", "secrets.rootPassword": "root-password-value"}
COMPOSE_SECRETS = {"CLUSTER_SECRET": "cluster-secret-value", "ROOT_PASSWORD": "password", "S3_SECRET_KEY": "secret-key"}
IMAGE_ENVIRONMENT = dict(re.findall(r"^ENV (ELANUS_\w+)=(.*)", (ROOT / "deploy/Dockerfile").read_text(), re.MULTILINE))
SERVICE_LINKS = {"ELANUS_PORT": "tcp://10.0.0.1:19530", "ELANUS_SERVICE_HOST": "10.0.0.1", "MINIO_PORT": "tcp://10.0.0.2:9000"}


def run(*command, environment=None):
    result = subprocess.run(command, env=os.environ | (environment or {}), capture_output=True, text=True, timeout=600)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def helm(*arguments, values):
    return run("helm", *arguments, *(f"--set={key}={value}" for key, value in values.items()))


def render(values, release="test", namespace="default", chart=CHART):
    """Returns the chart's objects by kind."""
    objects = {}
    for document in filter(None, yaml.safe_load_all(helm("template", release, chart, f"--namespace={namespace}", values=values))):
        objects.setdefault(document["kind"], []).append(document)
    return objects


def pods(objects):
    return {pod["spec"]["containers"][0]["name"]: pod for pod in (each["spec"]["template"] for each in objects["Deployment"])}


def pod_environment(container, secret):
    """Resolves the variables as the kubelet does; `secret` is the content of the only Secret."""
    def resolve(variable):
        source = variable.get("valueFrom", {})
        if "secretKeyRef" in source:
            return secret[source["secretKeyRef"]["key"]]
        return {"status.podIP": "10.1.2.3"}[source["fieldRef"]["fieldPath"]] if source else variable["value"]

    return IMAGE_ENVIRONMENT | SERVICE_LINKS | {variable["name"]: resolve(variable) for variable in container["env"]}


def check_pod(pod, objects, secret, directory):
    container = pod["spec"]["containers"][0]
    for name, text in objects["ConfigMap"][0]["data"].items():
        (directory / name).write_text(text)
    mount = next(each["mountPath"] for each in container["volumeMounts"] if each["name"] == "config")
    arguments = [argument.replace(mount, str(directory)) for argument in container["args"]]
    run(ELANUS, "check", *arguments, environment=pod_environment(container, secret))


@pytest.fixture(scope="module")
def chart():
    return render(STORES | SECRETS | KAFKA)


def test_chart_passes_lint():
    helm("lint", "--strict", CHART, values=STORES | SECRETS)
    helm("lint", "--strict", CHART, values=STANDALONE)


def test_server_accepts_the_settings_of_every_pod(chart, tmp_path):
    assert set(pods(chart)) == ROLES
    for pod in pods(chart).values():
        check_pod(pod, chart, chart["Secret"][0]["stringData"], tmp_path)


def test_profile_of_nodes_needs_no_kafka(chart, tmp_path):
    objects = render(STORES | SECRETS | {"profile": "nodes"})
    [(command, pod)] = pods(objects).items()
    configs = [yaml.safe_load(each["ConfigMap"][0]["data"]["elanus.yaml"]) for each in (objects, chart)]

    assert command == "node" and objects["Deployment"][0]["spec"]["replicas"] == 3
    assert [(config.get("mq"), "kafka" in config) for config in configs] == [({"type": "object"}, False), (None, True)]
    assert objects["Service"][0]["spec"]["selector"].items() <= pod["metadata"]["labels"].items()
    assert objects["PodDisruptionBudget"][0]["spec"]["selector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()
    assert "client" in [port["name"] for port in pod["spec"]["containers"][0]["ports"]]
    check_pod(pod, objects, objects["Secret"][0]["stringData"], tmp_path)


def locations(objects):
    config = yaml.safe_load(objects["ConfigMap"][0]["data"]["elanus.yaml"])
    return config["etcd"]["rootPath"], config["minio"]["rootPath"], config["msgChannel"]["chanNamePrefix"]["cluster"]


def test_releases_share_no_location():
    releases = [("a", "b"), ("a", "b-c"), ("a-b", "c"), ("c", "b")]
    found = [locations(render(STORES | SECRETS, release, namespace)) for namespace, release in releases]

    assert found[0] == ("elanus/a/b", "elanus/a/b", "a.b")
    assert [len(set(values)) for values in zip(*found)] == [len(releases)] * 3


def test_locations_can_be_chosen():
    chosen = {"config.etcd.rootPath": "x", "config.minio.rootPath": "y", "config.msgChannel.chanNamePrefix.cluster": "z"}

    assert locations(render(STORES | SECRETS | chosen)) == ("x", "y", "z")
    assert locations(render(STORES | SECRETS | {"config.minio.rootPath": ""}))[1] == ""


@pytest.mark.parametrize("installed, expected", [({"etcd": {"endpoints": "a"}}, ("by-dev", "files", "by-dev")),
                                                 ({"etcd": {"rootPath": "x"}, "minio": {"rootPath": "y"}}, ("x", "y", "by-dev")),
                                                 ({"common": {}}, ("elanus/default/test", "elanus/default/test", "default.test"))])
def test_upgrade_keeps_the_locations_of_a_cluster(tmp_path, installed, expected):
    """Without an API server, `lookup` finds nothing, so a copy of the chart has its result instead."""
    helpers = shutil.copytree(CHART, tmp_path / "chart") / "templates/_helpers.tpl"
    result = f'dict "data" (dict "elanus.yaml" `{json.dumps(installed)}`)'
    helpers.write_text(re.sub(r'lookup "v1" "ConfigMap" [^|]*', result, helpers.read_text()))

    assert locations(render(STORES | SECRETS, chart=tmp_path / "chart")) == expected


def test_standalone_profile_needs_only_a_password_and_a_volume(tmp_path):
    objects = render(STANDALONE | {"persistence.storageClass": "fast"})
    [deployment], [claim], pod = objects["Deployment"], objects["PersistentVolumeClaim"], pods(objects)["standalone"]
    [container] = pod["spec"]["containers"]
    mounts = {each["name"]: each["mountPath"] for each in container["volumeMounts"]}

    assert (deployment["spec"]["replicas"], deployment["spec"]["strategy"]) == (1, {"type": "Recreate"})
    assert {"name": "files", "persistentVolumeClaim": {"claimName": claim["metadata"]["name"]}} in pod["spec"]["volumes"]
    assert container["args"][container["args"].index("--data") + 1].startswith(mounts["files"] + "/")
    assert claim["spec"]["storageClassName"] == "fast"
    assert objects["Service"][0]["spec"]["selector"].items() <= pod["metadata"]["labels"].items()
    assert [port["name"] for port in container["ports"]] == ["client", "management"]
    assert "PodDisruptionBudget" not in objects
    check_pod(pod, objects, objects["Secret"][0]["stringData"], tmp_path)


def test_existing_claim_is_not_created():
    objects = render(STANDALONE | {"persistence.existingClaim": "mine"})

    assert "PersistentVolumeClaim" not in objects
    assert {"name": "files", "persistentVolumeClaim": {"claimName": "mine"}} in pods(objects)["standalone"]["spec"]["volumes"]


@pytest.mark.parametrize("key, value", [("roles.querynod.replicas", 3), ("roles.proxy.replica", 3), ("node.resources.limit.cpu", 1),
                                        ("node.replicas", "two"), ("standalone.replicas", 2), ("profil", "nodes"), ("profile", "node"),
                                        ("persistence.storageclass", "fast"), ("networkPolicy.enable", "false"), ("antiAffinity", "hard")])
def test_schema_rejects_a_mistake(key, value):
    with pytest.raises(AssertionError, match="specifications of the schema"):
        render(STORES | SECRETS | {key: value})


def test_native_libraries_can_be_unpacked(chart):
    for pod in (pods(chart) | pods(render(STANDALONE))).values():
        assert {"name": "tmp", "mountPath": "/tmp"} in pod["spec"]["containers"][0]["volumeMounts"]
    for service in (compose(COMPOSE_SECRETS) | compose(COMPOSE_SECRETS, "nodes") | compose(COMPOSE_SECRETS, "standalone")).values():
        assert not service.get("read_only") or service["tmpfs"] == ["/tmp:exec"]


def test_mistyped_variable_fails_the_check():
    with pytest.raises(AssertionError, match="ELANUS_CLUSTER_SECERT") as failure:
        run(ELANUS, "check", "proxy", environment={"ELANUS_CLUSTER_SECERT": "hunter2"})
    assert "hunter2" not in str(failure.value).partition("\nassert")[0]


def test_secrets_appear_only_in_the_secret(chart):
    others = json.dumps({kind: objects for kind, objects in chart.items() if kind != "Secret"})
    assert not [value for value in SECRETS.values() if value in others]


def test_existing_secret_and_web_identity(tmp_path):
    objects = render(STORES | {"secrets.existingSecret": "mine", "config.minio.useIAM": "true", "antiAffinity": "required",
                               "config.elanus.cluster.maxMessageSize": 1 << 28})
    pod = pods(objects)["querynode"]

    assert "Secret" not in objects
    assert set(re.findall(r'"secretKeyRef": {"name": "(\w+)"', json.dumps(pod))) == {"mine"}
    assert list(pod["spec"]["affinity"]["podAntiAffinity"]) == ["requiredDuringSchedulingIgnoredDuringExecution"]
    check_pod(pod, objects, {"cluster-secret": "x" * 16, "root-password": "password"}, tmp_path)


def test_azure_workload_identity(tmp_path):
    azure = STORES | SECRETS | {"config.minio.cloudProvider": "azure", "config.minio.useIAM": "true",
                                "config.minio.address": "core.windows.net"}
    with pytest.raises(AssertionError, match="set config.minio.accessKeyID"):
        render(azure)
    objects = render(azure | {"config.minio.accessKeyID": "account"})
    pod = pods(objects)["querynode"]

    assert pod["metadata"]["labels"]["azure.workload.identity/use"] == "true"
    check_pod(pod, objects, objects["Secret"][0]["stringData"], tmp_path)


def test_recovery_pod_of_the_guide_keeps_the_identity_and_gets_no_clients(tmp_path: Path) -> None:
    objects = render(STORES | SECRETS | {"profile": "nodes", "config.minio.cloudProvider": "azure", "config.minio.useIAM": "true",
                                         "config.minio.accessKeyID": "account"})
    [program] = re.findall(r"\| jq '([^']+)'", (ROOT / "docs/guides/containers.md").read_text())
    (tmp_path / "deployment.json").write_text(json.dumps(objects["Deployment"][0]))
    labels = json.loads(run("jq", program, tmp_path / "deployment.json"))["metadata"].get("labels", {})

    assert labels.get("azure.workload.identity/use") == "true"
    assert not objects["Service"][0]["spec"]["selector"].items() <= labels.items()


@pytest.mark.parametrize("values, max_bytes, requests", [
    ({}, 10 << 30, {"querynode": "12288Mi", "datanode": "12288Mi"}),
    ({"profile": "nodes", "config.elanus.cache.maxBytes": 100 << 30}, 100 << 30, {"node": "104448Mi"}),
    ({"roles.querynode.resources.requests.ephemeral-storage": "50Gi", "roles.datanode.resources.limits.ephemeral-storage": "11Gi"},
     10 << 30, {"querynode": "50Gi"})])
def test_pods_request_the_space_of_their_limited_cache(values: dict[str, object], max_bytes: int, requests: dict[str, str]) -> None:
    objects = render(STORES | SECRETS | values)
    found = {role: pod["spec"]["containers"][0]["resources"]["requests"].get("ephemeral-storage") for role, pod in pods(objects).items()}

    assert {role: amount for role, amount in found.items() if amount} == requests
    assert int(yaml.safe_load(objects["ConfigMap"][0]["data"]["elanus.yaml"])["elanus"]["cache"]["maxBytes"]) == max_bytes


def test_google_service_account_key(tmp_path):
    objects = render(STORES | SECRETS | {"config.minio.cloudProvider": "gcpnative", "secrets.gcpCredentialJSON": "key-file"})

    check_pod(pods(objects)["querynode"], objects, objects["Secret"][0]["stringData"], tmp_path)


@pytest.mark.parametrize("missing", [*STORES, *SECRETS])
def test_chart_names_a_missing_value(missing):
    with pytest.raises(AssertionError, match=f"set {missing}"):
        render({key: value for key, value in (STORES | SECRETS).items() if key != missing})


def test_selectors_match_one_role_each(chart):
    def selected(selector):
        return [role for role, pod in pods(chart).items() if selector.items() <= pod["metadata"]["labels"].items()]

    assert selected(chart["Service"][0]["spec"]["selector"]) == ["proxy"]
    for kind in ("Deployment", "PodDisruptionBudget"):
        assert sorted(selected(each["spec"]["selector"]["matchLabels"]) for each in chart[kind]) == sorted([role] for role in ROLES)


def test_pod_monitor_scrapes_every_role_with_a_login(chart):
    assert "PodMonitor" not in chart
    objects = render(STORES | SECRETS | KAFKA | {"podMonitor.enabled": "true", "podMonitor.basicAuthSecret": "scraper",
                                                 "podMonitor.labels.release": "prometheus"})
    [monitor] = objects["PodMonitor"]
    [endpoint] = monitor["spec"]["podMetricsEndpoints"]
    assert monitor["metadata"]["labels"]["release"] == "prometheus"
    assert endpoint["basicAuth"] == {key: {"name": "scraper", "key": key} for key in ("username", "password")}
    assert endpoint["relabelings"][0]["replacement"].startswith("elanus")
    for pod in pods(objects).values():
        assert monitor["spec"]["selector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()
        assert endpoint["port"] in [port["name"] for port in pod["spec"]["containers"][0]["ports"]]


def test_values_without_a_pod_monitor_render():
    assert "PodMonitor" not in render(STORES | SECRETS | KAFKA | {"podMonitor": "null"})


def test_probes_and_grace_period_fit_the_settings(chart):
    for pod in pods(chart).values():
        container = pod["spec"]["containers"][0]
        environment = pod_environment(container, chart["Secret"][0]["stringData"])
        ports = {port["name"]: str(port["containerPort"]) for port in container["ports"]}
        for probe, path in {"startupProbe": "/livez", "livenessProbe": "/livez", "readinessProbe": "/readyz"}.items():
            assert container[probe]["httpGet"]["path"] == path
            assert ports[container[probe]["httpGet"]["port"]] == environment["ELANUS_COMMON_HTTP_MANAGEMENTPORT"]
        assert pod["spec"]["terminationGracePeriodSeconds"] > int(environment["ELANUS_COMMON_GRACEFULSTOPTIMEOUT"].rstrip("s"))


def test_network_policy_opens_only_the_client_port_to_everyone(chart):
    policy = chart["NetworkPolicy"][0]["spec"]
    release = policy["podSelector"]["matchLabels"]
    peers = {rule["ports"][0]["port"]: rule["from"] for rule in policy["ingress"]}
    ports = {port["name"]: port["containerPort"] for port in pods(chart)["proxy"]["spec"]["containers"][0]["ports"]}

    assert all(release.items() <= pod["metadata"]["labels"].items() for pod in pods(chart).values())
    assert peers == {ports["client"]: [], ports["management"]: [{"podSelector": {}}],
                     ports["internal"]: [{"podSelector": {"matchLabels": release}}]}
    assert "NetworkPolicy" not in render(STORES | SECRETS | {"networkPolicy.enabled": "false"})


def test_image_alone_listens_on_loopback():
    assert not [name for name in IMAGE_ENVIRONMENT if name.endswith("_BIND")]


def compose(environment, profile="roles"):
    command = ["docker-compose", "--env-file", os.devnull, "-f", ROOT / "deploy/compose.yaml", "--profile", profile,
               "config", "--format", "json"]
    return json.loads(run(*command, environment=environment))["services"]


@pytest.mark.parametrize("profile, processes, stores", [("roles", ROLES, {"etcd", "kafka", "s3"}),
                                                        ("nodes", {"node-1", "node-2", "node-3"}, {"etcd", "s3"})])
def test_server_accepts_the_settings_of_every_compose_service(tmp_path, profile, processes, stores):
    shim = tmp_path / "elanus"
    shim.write_text(f'#!/bin/sh\n[ -n "$ELANUS_CLUSTER_ADDRESS" ] && exec "{ELANUS}" check "$@"\n')
    shim.chmod(0o755)
    services = compose(COMPOSE_SECRETS, profile)

    assert set(services) == processes | stores
    for role in processes:
        assert services[role]["environment"]["ELANUS_PROXY_BIND"] == "0.0.0.0"
        assert set(services[role]["depends_on"]) == stores
        command = [word.replace("$$", "$") for word in services[role]["entrypoint"] + services[role]["command"]]
        path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        variables = {name: value for name, value in services[role]["environment"].items() if value is not None}
        assert "valid" in run(*command, environment=IMAGE_ENVIRONMENT | variables | path)


def test_standalone_compose_profile_is_one_container_with_a_password_and_a_volume():
    [service] = compose(COMPOSE_SECRETS, "standalone").values()
    [volume], command = service["volumes"], service["command"]
    variables = {name: value for name, value in service["environment"].items() if value is not None}

    assert (volume["type"], volume["source"]) == ("volume", "standalone")
    assert command[command.index("--data") + 1].startswith(volume["target"] + "/")
    assert {(port["host_ip"], port["target"]) for port in service["ports"]} == {("127.0.0.1", 19530), ("127.0.0.1", 9091)}
    assert variables["ELANUS_PROXY_BIND"] == "0.0.0.0"
    assert variables["ELANUS_COMMON_SECURITY_AUTHORIZATIONENABLED"] == "true"
    assert variables["ELANUS_COMMON_SECURITY_DEFAULTROOTPASSWORD"] == COMPOSE_SECRETS["ROOT_PASSWORD"]
    assert not [name for name in variables if re.match("ELANUS_(CLUSTER|ETCD|KAFKA|MINIO)_", name)]
    assert "valid" in run(ELANUS, "check", *command, environment=IMAGE_ENVIRONMENT | variables)


@pytest.mark.parametrize("profile, service", [("roles", "proxy"), ("nodes", "node-1"), ("standalone", "standalone")])
def test_compose_passes_download_variables_only_if_set(monkeypatch, profile, service):
    variables = {"HF_ENDPOINT": "http://mirror", "HTTPS_PROXY": "http://gateway:3128", "NO_PROXY": "s3"}
    for name in variables:
        monkeypatch.delenv(name, raising=False)

    assert variables.items() <= compose(COMPOSE_SECRETS | variables, profile)[service]["environment"].items()
    assert set(map(compose(COMPOSE_SECRETS, profile)[service]["environment"].get, variables)) == {None}


@pytest.mark.parametrize("missing", COMPOSE_SECRETS)
def test_compose_file_has_no_default_secret(missing):
    with pytest.raises(AssertionError, match=f"{missing} is missing"):
        compose(COMPOSE_SECRETS | {missing: ""})
