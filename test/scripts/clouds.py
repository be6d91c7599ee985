#!/usr/bin/env python3
"""Runs three processes of `elanus node` with their objects and WAL in an emulator of Azure Blob Storage or Google Cloud Storage.

They sign in with a workload identity, whose token service is a fake. While clients write and read, a node is killed, another is frozen
until it has lost its channels, and the cluster is recovered from the bucket alone. Then it is backed up to the same emulator, and
restored into an empty cluster. Needs azurite-blob (npm) and fake-gcs-server (Go).
"""
import base64
import http.server
import json
import os
import random
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from lost_metadata import CALL_TIMEOUT_SECONDS, SETTINGS, Access, check, command, lose_and_recover
from nodes import signalled

from harness import Failure
from harness.cli import run_script, workspace_parser
from harness.client import Client
from harness.cluster import PORT, Cluster, find_java, find_program
from harness.network import Loopback
from harness.process import STARTUP_SECONDS, wait_for
from harness.workload import Workload

AZURE_HOST = "elanus.blob.cloud.test"


class TokenService(http.server.BaseHTTPRequestHandler):
    """Stands in for Google's metadata server and for Microsoft Entra ID. It refuses all but one identity."""

    def do_GET(self):
        self.respond(200, {"access_token": "granted", "expires_in": 3600, "token_type": "Bearer"} if "/token" in self.path else "test")

    def do_POST(self):
        now = int(time.time())
        claims = {"aud": "https://storage.azure.com", "iss": "https://sts.windows.net/test/", "iat": now, "nbf": now - 60,
                  "exp": now + 3600}
        token = ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in ({"alg": "HS256"}, claims, 0))
        if b"client_assertion=federated-token" in self.rfile.read(int(self.headers["Content-Length"])):
            self.respond(200, {"access_token": token, "expires_in": 3600, "token_type": "Bearer"})
        else:
            self.respond(400, {"error": "invalid_grant", "error_description": "unknown identity"})

    def respond(self, status, content):
        body = (content if isinstance(content, str) else json.dumps(content)).encode()
        self.server.tokens += b"access_token" in body
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(body), "Metadata-Flavor": "Google"}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def run_tool(*arguments):
    subprocess.run(arguments, check=True, capture_output=True)


def configure_azure(store, tokens, directory):
    """Returns the variables of the nodes, those of a backup, and those with wrong credentials."""
    key, certificate, trust, hosts, token = (directory / name for name in ("key.pem", "cert.pem", "trust.p12", "hosts", "token"))
    run_tool("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-keyout", key, "-out", certificate,
             "-addext", f"subjectAltName=DNS:{AZURE_HOST},DNS:localhost,IP:{store.address}")
    run_tool(os.path.join(os.path.dirname(os.path.realpath(find_java())), "keytool"), "-importcert", "-noprompt", "-file", certificate,
             "-keystore", trust, "-storepass", "public")
    hosts.write_text(f"{store.address} {AZURE_HOST}\n127.0.0.1 localhost {socket.gethostname()}\n")
    token.write_text("federated-token")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    tokens.socket = tls.wrap_socket(tokens.socket, server_side=True)
    account_key = base64.b64encode(os.urandom(32)).decode()
    store.command = [find_program("azurite-blob")[1], "--blobHost", store.address, "--blobPort", PORT, "--inMemoryPersistence", "--silent",
                     "--disableTelemetry", "--oauth", "basic", "--cert", certificate, "--key", key]
    store.environment = {"AZURITE_ACCOUNTS": f"elanus:{account_key}"}
    nodes = {"ELANUS_MINIO_CLOUDPROVIDER": "azure", "ELANUS_MINIO_ADDRESS": f"cloud.test:{PORT}", "ELANUS_MINIO_USEIAM": "true",
             "AZURE_CLIENT_ID": "elanus", "AZURE_TENANT_ID": "test", "AZURE_FEDERATED_TOKEN_FILE": str(token),
             "AZURE_AUTHORITY_HOST": f"https://localhost:{tokens.server_port}/",
             "JAVA_TOOL_OPTIONS": f"-Djdk.net.hosts.file={hosts} -Djavax.net.ssl.trustStore={trust} "
                                  "-Djavax.net.ssl.trustStorePassword=public"}
    endpoint = f"https://{store.address}:{PORT}/elanus"
    backup = {"AZURE_STORAGE_CONNECTION_STRING": f"AccountName=elanus;AccountKey={account_key};BlobEndpoint={endpoint}"}
    return nodes, backup, [{"ELANUS_MINIO_USEIAM": "false"}, {"AZURE_FEDERATED_TOKEN_FILE": str(hosts)}]


def configure_google(store, tokens, directory):
    """Returns the same as configure_azure. The emulator checks no credentials, so only the token service can refuse them."""
    run_tool("openssl", "genpkey", "-algorithm", "rsa", "-out", directory / "key.pem")
    store.command = [find_program("fake-gcs-server")[1], "-host", store.address, "-port", PORT, "-scheme", "http", "-backend", "memory",
                     "-log-level", "error"]
    nodes = {"ELANUS_MINIO_CLOUDPROVIDER": "gcpnative", "ELANUS_MINIO_USEIAM": "true", "CLOUDSDK_CONFIG": str(directory),
             "GCE_METADATA_HOST": f"127.0.0.1:{tokens.server_port}"}
    account = {"type": "service_account", "client_id": "1", "client_email": "wrong@test", "private_key_id": "1",
               "private_key": (directory / "key.pem").read_text(), "token_uri": f"http://127.0.0.1:{tokens.server_port}/token"}
    return nodes, {"STORAGE_EMULATOR_HOST": f"{store.address}:{PORT}"}, [{"ELANUS_MINIO_GCPCREDENTIALJSON": json.dumps(account)}]


CLOUDS = {"azure": (configure_azure, "az"), "gcpnative": (configure_google, "gs")}


@contextmanager
def variables(cluster, more):
    """Adds variables to the commands of `command`."""
    node = cluster.roles()[0]
    original, node.environment = node.environment, node.environment | more
    yield
    node.environment = original


def depose(cluster, workload, number):
    """Sends a signal to the owner of a channel, and lets it return once the others take all writes."""
    wait_for("every node to have channels", lambda: len(cluster.channel_counts()) == 3, STARTUP_SECONDS, interval=1)
    victim = next(node for node in cluster.roles() if (node == cluster.active_coordinator()) == (number == signal.SIGKILL))
    old_id, table = cluster.node_ids()[victim], workload.tables[0]
    direct = Client(f"{victim.address}:{PORT}", STARTUP_SECONDS)
    table.insert(direct)
    with ThreadPoolExecutor() as pool, signalled([victim], number):
        # These reach the frozen node while it still believes that it owns its channels. The history decides whether they are lost.
        for _ in range(4 if number == signal.SIGSTOP else 0):
            pool.submit(table.insert, direct)
        wait_for("the node to lose its channels", lambda: all(each["node"] != old_id for each in cluster.channels()), STARTUP_SECONDS)
        workload.await_steady(STARTUP_SECONDS)
    cluster.await_ready()
    workload.await_steady(STARTUP_SECONDS)


def replace_with_empty_cluster(cluster):
    for node in cluster.roles():
        node.kill()
        shutil.rmtree(node.data)
    for node in cluster.roles():
        node.environment |= {"ELANUS_ETCD_ROOTPATH": "restored", "ELANUS_MINIO_BUCKETNAME": "restored"}
        node.start()
    cluster.await_ready()


def run(cloud, cluster, tokens, seed):
    def passed(step):
        print(f"{cloud}: {step} ({time.monotonic() - start:.0f} s)", flush=True)

    (configure, scheme), start, uri = CLOUDS[cloud], time.monotonic(), f"http://{cluster.endpoints('haproxy')}"
    nodes, backup, wrong_credentials = configure(cluster.of("s3")[0], tokens, cluster.directory)
    threading.Thread(target=tokens.serve_forever, daemon=True).start()
    for node in cluster.roles():
        node.environment |= nodes
    cluster.start()
    if any("cannot check the guarantees" in node.output() for node in cluster.roles()):
        raise Failure("the check at startup has not completed")
    if tokens.tokens < 3:
        raise Failure("a node has not used its workload identity")
    for wrong in wrong_credentials:
        with variables(cluster, wrong):
            command(cluster, "node", "--port=0", "--management-port=0", "--set=elanus.cluster.port=0", "--set=etcd.rootPath=other",
                    status=1, expected="the credentials are wrong")
    with variables(cluster, backup):
        command(cluster, "restore", "--from", f"{scheme}://absent/nightly", "--list", status=1, expected="the bucket is missing")
    passed("wrong credentials and a missing bucket are explained")

    workload, access = Workload(cluster, seed, CALL_TIMEOUT_SECONDS, clients=1), Access(uri)
    workload.add("access", access.change, 2)
    workload.start()
    for number in signal.SIGKILL, signal.SIGSTOP:
        depose(cluster, workload, number)
        check(workload, access)
        passed(f"no write is lost after {number.name}")
    lose_and_recover(cluster, random.Random(seed), number=3)
    workload.await_steady(STARTUP_SECONDS)
    workload.verify()
    check(workload, access)
    command(cluster, "verify", "--uri", uri)
    passed("recovered from the bucket")

    with variables(cluster, backup):
        command(cluster, "backup", "--to", f"{scheme}://backups/nightly", "--uri", uri)
    replace_with_empty_cluster(cluster)
    with variables(cluster, backup):
        command(cluster, "restore", "--from", f"{scheme}://backups/nightly", "--uri", uri)
    check(workload, access)
    passed("backed up and restored")


def main():
    parser = workspace_parser(__doc__)
    parser.add_argument("cloud", choices=CLOUDS)
    parser.add_argument("--seed", type=int, default=int(time.time()))
    options = parser.parse_args()
    with (Cluster(Loopback(), {"node": 3}, store_replicas=1, settings=SETTINGS + options.set, keep=options.keep) as cluster,
          http.server.ThreadingHTTPServer(("127.0.0.1", 0), TokenService) as tokens):
        tokens.tokens = 0
        run(options.cloud, cluster, tokens, options.seed)


if __name__ == "__main__":
    run_script(main)
