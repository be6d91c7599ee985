"""Measures what the accounting of usage costs with many collections and users, and how soon it names a noisy one.

    python test/bench/usage.py OLD/bin/elanus NEW/bin/elanus

Each build gets a standalone server with authorization. The builds alternate in rounds of small requests from all users: descriptions
of all collections, and searches and single-row inserts on the loaded ones. The JIT compiler's threads are not counted. Then one user
searches one collection of the last build until the usage report has both in first place. Needs Linux, pymilvus and numpy.
"""
import base64
import contextlib
import itertools
import json
import statistics
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import grpc
import numpy as np
from pymilvus import MilvusClient
from pymilvus.grpc_gen import milvus_pb2, milvus_pb2_grpc

from harness import Failure, rest
from harness.cli import new_parser, report, run_script
from harness.server import Server
from harness.usage import thread_cpu_ns
from search_cpu import DIM, insert_request, search_request

ROOT, PASSWORD = "root:Milvus", "usage-benchmark"
LOADED, ROWS, ROUND = 100, 100, 1000
NAMING_TIMEOUT_S = 120


def login(token):
    return [("authorization", base64.b64encode(token.encode()).decode())]


def addressed(request, collection):
    request.collection_name = f"c{collection}"
    return request


class Build:
    def __init__(self, launcher, users, stack):
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        server = Server(f"{directory}/data", f"{directory}/server.log", [f"proxy.maxUserNum={users + 1}"], token=ROOT, launcher=launcher)
        self.server = stack.enter_context(server)
        self.stub = milvus_pb2_grpc.MilvusServiceStub(grpc.insecure_channel(f"127.0.0.1:{server.port}"))
        self.client = MilvusClient(server.uri, token=ROOT)
        self.logins = [login(f"u{user}:{PASSWORD}") for user in range(users)]

    def create_users(self):
        """Copies the first user with a restore, which saves a bcrypt hash for each of the others."""
        self.client.create_role("tenant")
        self.client.grant_privilege_v2("tenant", "CollectionReadWrite", "*")
        self.client.create_user("u0", PASSWORD)
        self.client.grant_role("u0", "tenant")
        backup = self.stub.BackupRBAC(milvus_pb2.BackupRBACMetaRequest(), metadata=login(ROOT)).RBAC_meta
        first = next(user for user in backup.users if user.user == "u0")
        copies = [milvus_pb2.UserInfo(user=f"u{i}", password=first.password, roles=first.roles) for i in range(1, len(self.logins))]
        status = self.stub.RestoreRBAC(milvus_pb2.RestoreRBACMetaRequest(RBAC_meta={"users": copies}), metadata=login(ROOT))
        if status.code:
            raise Failure(status.reason)

    def create_collections(self, count, vectors):
        schema = {"fields": [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
                             {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": DIM}}]}

        def create(i):
            # A collection that is created with an index is loaded.
            index = {"indexParams": [{"fieldName": "v", "indexName": "v", "metricType": "L2"}]} if i < LOADED else {}
            self.server.rest("collections/create", collectionName=f"c{i}", schema=schema, **index)

        with ThreadPoolExecutor(16) as pool:
            list(pool.map(create, range(count)))
        for i in range(LOADED):
            self.client.load_collection(f"c{i}")
            self.send("Insert", addressed(insert_request(0, vectors), i), login(ROOT))
            self.client.query(f"c{i}", limit=1, consistency_level="Strong")

    def send(self, method, request, metadata):
        status = getattr(self.stub, method)(request, metadata=metadata).status
        if status.code:
            raise Failure(f"{method}: {status.reason}")

    def microseconds_per_request(self, method, requests):
        before = thread_cpu_ns(self.server.pid)
        for request, metadata in zip(requests, itertools.cycle(self.logins)):
            self.send(method, request, metadata)
        return sum(ns - before.get(thread, 0) for thread, ns in thread_cpu_ns(self.server.pid).items()) / len(requests) / 1000

    def page(self, path):
        request = urllib.request.Request(self.server.management_uri + path, headers={"Authorization": f"Bearer {ROOT}"})
        with rest.HTTP.open(request, timeout=rest.TIMEOUT_SECONDS) as response:
            return response.read()

    def seconds_until_named(self, searches, descriptions):
        """Sends every second request as the last user to the last loaded collection, and the others as all users to all collections."""
        noisy = [request for request in searches if request.collection_name == f"c{LOADED - 1}"]
        others = zip(itertools.cycle(descriptions), itertools.cycle(self.logins))
        start = time.monotonic()
        while time.monotonic() - start < NAMING_TIMEOUT_S:
            for request, (description, metadata) in zip(itertools.islice(itertools.cycle(noisy), 100), others):
                self.send("Search", request, self.logins[-1])
                self.send("DescribeCollection", description, metadata)
            usage = json.loads(self.page("/api/v1/_cluster/usage"))
            if f"c{LOADED - 1}" in usage["collections"][0].values() and f"u{len(self.logins) - 1}" in usage["users"][0].values():
                return time.monotonic() - start
        raise Failure(f"the noisy collection and user are not first after {NAMING_TIMEOUT_S} s")


def compare(builds, method, requests, warmup, rounds):
    """Reports the median cost for each build, and the quartiles of its ratio to the first one."""
    requests = itertools.cycle(requests)
    costs = []
    for _ in range(warmup + rounds):
        batch = list(itertools.islice(requests, ROUND))
        costs.append([build.microseconds_per_request(method, batch) for build in builds])
    del costs[:warmup]
    for i, build in enumerate(builds):
        report(method, launcher=str(build.server.launcher), cpu_us=round(statistics.median(each[i] for each in costs), 1),
               ratio_quartiles=[round(ratio, 3) for ratio in statistics.quantiles(each[i] / each[0] for each in costs)])


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launchers", nargs="+")
    parser.add_argument("--collections", type=int, default=10_000, help=f"at least {LOADED}, which are loaded")
    parser.add_argument("--users", type=int, default=1000)
    parser.add_argument("--warmup", type=int, default=30, help=f"rounds of {ROUND} requests that are discarded")
    parser.add_argument("--rounds", type=int, default=20, help="rounds that are measured")
    args = parser.parse_args()
    vectors = np.random.default_rng(1).random((ROUND, DIM), dtype="f")
    descriptions = [addressed(milvus_pb2.DescribeCollectionRequest(), i) for i in range(args.collections)]
    searches = [addressed(search_request(vector), i % LOADED) for i, vector in enumerate(vectors)]
    inserts = [addressed(insert_request(ROWS + i, vectors[i:i + 1]), i % LOADED) for i in range(ROUND)]

    def prepare(build):
        build.create_users()
        build.create_collections(args.collections, vectors[:ROWS])
        build.microseconds_per_request("DescribeCollection", descriptions)  # Verifies each password once.

    with contextlib.ExitStack() as stack:
        builds = [Build(launcher, args.users, stack) for launcher in args.launchers]
        with ThreadPoolExecutor() as pool:
            list(pool.map(prepare, builds))
        for method, requests in [("DescribeCollection", descriptions), ("Search", searches), ("Insert", inserts)]:
            compare(builds, method, requests, args.warmup, args.rounds)
        report("noisy tenant", named_after_s=round(builds[-1].seconds_until_named(searches, descriptions), 1),
               metrics_kib=len(builds[-1].page("/metrics")) // 1024)


if __name__ == "__main__":
    run_script(main)
