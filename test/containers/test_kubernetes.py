"""Installs and upgrades each profile of the chart on a Kubernetes control plane that enforces the `restricted` Pod Security level.

Requires pytest, OpenSSL, etcd, helm, kubectl, kube-apiserver and kube-controller-manager. There is no kubelet, so the pods are
created and admitted, but do not run.
"""
import json
import secrets
import subprocess

import pytest

from harness import ROOT
from harness.process import Process, free_port, wait_for
from harness.tls import self_signed

PASSWORD = ["secrets.rootPassword=password"]
CLUSTER = [*PASSWORD, "secrets.clusterSecret=cluster-secret-value", "secrets.s3AccessKey=a", "secrets.s3SecretKey=b",
           "config.etcd.endpoints=etcd:2379", "config.minio.address=s3:9000"]
PROFILES = {"roles": [*CLUSTER, "config.kafka.brokerList=kafka:9092"], "nodes": CLUSTER, "standalone": PASSWORD}


def run(*command):
    result = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def kubeconfig(tmp_path_factory):
    """Runs the control plane, and yields the option that selects it."""
    directory, token = tmp_path_factory.mktemp("kubernetes"), secrets.token_hex(16)
    port, etcd_uri, option = free_port(), f"http://127.0.0.1:{free_port()}", f"--kubeconfig={directory}/config"
    self_signed(directory, days=1)
    (directory / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
    (directory / "config").write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": {"server": f"https://127.0.0.1:{port}", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def process(*command):
        return Process(command, directory / f"{command[0]}.log", cwd=directory)

    with (process("etcd", f"--listen-client-urls={etcd_uri}", f"--advertise-client-urls={etcd_uri}",
                  f"--listen-peer-urls=http://127.0.0.1:{free_port()}"),
          process("kube-apiserver", f"--etcd-servers={etcd_uri}", "--bind-address=127.0.0.1", f"--secure-port={port}", "--cert-dir=.",
                  "--advertise-address=192.0.2.1", "--service-cluster-ip-range=10.0.0.0/24", "--authorization-mode=RBAC",
                  "--token-auth-file=tokens.csv", "--service-account-issuer=test", "--service-account-key-file=server.key",
                  "--service-account-signing-key-file=server.key") as server):
        server.is_ready = lambda: run("kubectl", option, "get", "--raw=/readyz")
        server.await_ready(interval=1, tolerate=AssertionError)
        with process("kube-controller-manager", option, "--controllers=deployment,replicaset,pvc-protection", "--leader-elect=false",
                     "--secure-port=0"):
            yield option


class Release:
    """A release of the chart in a restricted namespace of its own."""

    def __init__(self, kubeconfig, profile):
        namespace = f"{profile}-{secrets.token_hex(4)}"
        self.options, self.values = [kubeconfig, f"--namespace={namespace}"], [f"profile={profile}", *PROFILES[profile]]
        run("kubectl", kubeconfig, "create", "namespace", namespace)
        run("kubectl", kubeconfig, "label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")

    def helm(self, action, *values):
        run("helm", *self.options, action, "elanus", ROOT / "deploy/helm/elanus", *(f"--set={each}" for each in (*self.values, *values)))

    def get(self, kind):
        return json.loads(run("kubectl", *self.options, "get", kind, "--output=json"))["items"]

    def uids(self, kind):
        return {each["metadata"]["uid"] for each in self.get(kind)}


@pytest.mark.parametrize("profile, deployments, pods, claims", [("roles", 5, 9, 0), ("nodes", 1, 3, 0), ("standalone", 1, 1, 1)])
def test_profile_is_installed_upgraded_and_removed(kubeconfig, profile, deployments, pods, claims):
    release = Release(kubeconfig, profile)

    release.helm("install")
    wait_for("the pods", lambda: len(release.get("pods")) == pods, interval=1)
    old_pods, old_claims = release.uids("pods"), release.uids("pvc")

    release.helm("upgrade", "config.log.level=debug")
    wait_for("a new pod in each Deployment", lambda: len(release.uids("pods") - old_pods) == deployments, interval=1)
    # A cluster keeps its pods until the new ones are ready, whereas a volume must be released first.
    assert release.uids("pods") & old_pods == (set() if claims else old_pods)

    run("helm", *release.options, "uninstall", "elanus")
    assert not release.get("deployments")
    kept = {each["metadata"]["uid"] for each in release.get("pvc") if "deletionTimestamp" not in each["metadata"]}
    assert kept == old_claims and len(kept) == claims


def test_pod_security_is_enforced(kubeconfig):
    release = Release(kubeconfig, "standalone")

    release.helm("install", "securityContext.allowPrivilegeEscalation=true")

    wait_for("the rejection", lambda: "violates PodSecurity" in json.dumps(release.get("replicasets")), interval=1)
    assert not release.get("pods")
