"""Builds the image, starts each Compose profile, and runs the README's import and search against it.

Requires Linux, pytest, and either Docker, or Podman with docker-compose and its socket in $DOCKER_HOST. $CONTAINER_ENGINE chooses
between them. $IMPORT_MODEL is passed to `--model`; `none` avoids the download. The test has its own names and ports.
"""
import contextlib
import json
import os
import re
import secrets
import shutil
import subprocess

import pytest

from harness import ROOT
from harness.process import free_port

ENGINE = os.environ.get("CONTAINER_ENGINE") or ("docker" if shutil.which("docker") else "podman")
COMPOSE = ["docker", "compose"] if ENGINE == "docker" else ["docker-compose"]
MODEL = ["--model", os.environ["IMPORT_MODEL"]] if os.environ.get("IMPORT_MODEL") else []
PROJECT = f"elanus-test-{secrets.token_hex(4)}"
IMAGE = f"{PROJECT}-server"
SECRETS = {name: secrets.token_hex(16) for name in ("CLUSTER_SECRET", "ROOT_PASSWORD", "S3_SECRET_KEY")}


def run(*command, check=True, **options):
    result = subprocess.run(command, env=os.environ | SECRETS, capture_output=True, text=True, timeout=1800, **options)
    assert not check or result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture(scope="module", autouse=True)
def image():
    run(ENGINE, "build", "-f", "deploy/Dockerfile", "-t", IMAGE, ".", cwd=ROOT)
    yield
    run(ENGINE, "rmi", IMAGE, f"{PROJECT}-etcd", check=False)


@contextlib.contextmanager
def cluster(profile, directory):
    """Starts a profile and yields the URI of each proxy. Then prints the logs, and removes the containers and volumes."""
    compose = [*COMPOSE, "--project-name", PROJECT, "--env-file", os.devnull, "--profile", profile, "-f", ROOT / "deploy/compose.yaml"]
    services = json.loads(run(*compose, "config", "--format", "json"))["services"]
    override, uris = ["services:"], []
    for name, service in services.items():
        if service.get("image", "").startswith("elanus:"):
            ports = [port | {"published": str(free_port())} for port in service.get("ports", [])]
            uris += [f"http://127.0.0.1:{port['published']}" for port in ports if port["target"] == 19530]
            override.append(f"  {name}: {{image: {IMAGE}, ports: !override {json.dumps(ports)}}}")
    (directory / "override.yaml").write_text("\n".join(override))
    compose += ["-f", directory / "override.yaml"]
    if ENGINE != "docker" and "etcd" in services:  # Compose builds with BuildKit, which Podman lacks.
        (directory / "Dockerfile").write_text(services["etcd"]["build"]["dockerfile_inline"])
        run(ENGINE, "build", "-t", f"{PROJECT}-etcd", directory)
    try:
        run(*compose, "up", "--build" if ENGINE == "docker" else "--no-build", "--wait", "--wait-timeout", "600")
        yield uris
    finally:
        print(run(*compose, "logs", "--tail", "100", check=False))
        run(*compose, "down", "--volumes")


def elanus(*arguments):
    """Runs a command from the image, so that the host needs no JDK."""
    return run(ENGINE, "run", "--rm", "--network=host", "--no-healthcheck", "--security-opt=label=disable", "--workdir=/src",
               f"--volume={ROOT}/docs:/src/docs:ro", f"--env=ELANUS_TOKEN=root:{SECRETS['ROOT_PASSWORD']}", IMAGE, *arguments)


def test_image_stores_each_file_once():
    layers = run(ENGINE, "history", "--no-trunc", "--format", "{{.Size}} {{.CreatedBy}}", IMAGE)
    stored_bytes = 1e6 * sum(map(float, re.findall(r"^([\d.]+) ?MB .*/opt/elanus", layers, re.MULTILINE)))
    file_bytes = int(run(ENGINE, "run", "--rm", "--network=none", "--entrypoint=du", IMAGE, "-sb", "/opt/elanus").split()[0])

    assert stored_bytes == pytest.approx(file_bytes, rel=0.1)


@pytest.mark.parametrize("profile, proxies", [("standalone", 1), ("nodes", 3), ("roles", 1)])
def test_profile_imports_and_searches(profile, proxies, tmp_path):
    with cluster(profile, tmp_path) as uris:
        assert len(uris) == proxies
        elanus("import", "docs/guides", "--collection", "docs", "--sync", *MODEL, "--uri", uris[0])

        for uri in uris:  # The other proxies must obtain the model too.
            assert "backup" in elanus("search", "docs", "How do I back up a collection?", "--json", "--uri", uri)
