"""Compares the CPU cost of a local cluster, stores included, with that of a standalone server, in one run.

    python test/bench/cluster_cpu.py cost|scale

`cost` alternates between `elanus cluster` and a standalone server. It reports the CPU time per search (HNSW, 768
dimensions, top 10) and per inserted row (500 rows per call, not loaded), with and without the flush. Idle time is
subtracted, and the JIT compiler's threads are not counted.

`scale` starts a cluster with two QueryNodes. It pins each to a core, and compares the throughput of one and of both on
exhaustive searches. `other_cores` shows what the client and the JIT compilers took from them.

Needs Linux, pymilvus, numpy, and the stores of `elanus cluster`.
"""
import contextlib
import itertools
import os
import statistics
import tempfile
import time
from collections import Counter, deque
from pathlib import Path

import grpc
import numpy as np
from pymilvus import DataType, MilvusClient
from pymilvus.client.types import ResourceGroupConfig
from pymilvus.grpc_gen import common_pb2, milvus_pb2, milvus_pb2_grpc, schema_pb2

from harness import ELANUS
from harness.bench.server import disable_recall_target, running_server
from harness.cli import new_parser, report
from harness.server import Server
from harness.usage import machine_cpu_seconds, process_tree, thread_cpu_ns

DIM, TOP_K, ROWS_PER_CALL, TIMEOUT_S = 768, 10, 500, 120
NAME, GROUP = "bench_cluster", "bench_cluster_nodes"
PROGRAMS = ("coordinator", "proxy", "streamingnode", "querynode", "datanode", "standalone", "kafka.Kafka", "etcd",
            "minio", "versitygw")
RANDOM = np.random.default_rng(1)


def program_of(pid):
    arguments = [Path(argument).name for argument in Path(f"/proc/{pid}/cmdline").read_text().split("\0")]
    return next((argument for argument in arguments if argument in PROGRAMS), "other")


class Deployment:
    """A cluster or a standalone server, with a connection to it."""

    def __init__(self, uri, roots):
        self.programs = {pid: program_of(pid) for root in roots for pid in process_tree(root)}
        self.client = MilvusClient(uri, timeout=TIMEOUT_S)
        self.channel = grpc.insecure_channel(uri.removeprefix("http://"))
        self.stub = milvus_pb2_grpc.MilvusServiceStub(self.channel)
        self.idle_cores = Counter()

    def cpu_seconds(self, work):
        """Runs `work` and returns the CPU time of each program above its idle rate."""
        before, start = {pid: thread_cpu_ns(pid) for pid in self.programs}, time.perf_counter()
        work()
        elapsed_s = time.perf_counter() - start
        spent = Counter({program: -cores * elapsed_s for program, cores in self.idle_cores.items()})
        for pid, program in self.programs.items():
            spent[program] += sum(ns - before[pid].get(thread, 0) for thread, ns in thread_cpu_ns(pid).items()) / 1e9
        return spent

    def create(self, name):
        schema = self.client.create_schema()
        schema.add_field("id", DataType.INT64, is_primary=True, auto_id=True)
        schema.add_field("v", DataType.FLOAT_VECTOR, dim=DIM)
        self.client.drop_collection(name)
        self.client.create_collection(name, schema=schema, consistency_level="Bounded")

    def insert(self, requests):
        for request in requests:
            response = self.stub.Insert(request, timeout=TIMEOUT_S)
            assert response.insert_cnt == request.num_rows, response.status

    def index(self, index_type, **params):
        self.client.flush(NAME)
        index = self.client.prepare_index_params()
        index.add_index("v", index_type=index_type, metric_type="L2", params=params)
        self.client.create_index(NAME, index)

    def search(self, requests, clients):
        """Keeps `clients` searches in flight until `requests` is exhausted, and returns the number of query vectors."""
        pending, queries = deque(), 0

        def finish():
            response = pending.popleft().result()
            assert len(response.results.scores) == TOP_K * response.results.num_queries > 0, response.status
            return response.results.num_queries

        for request in requests:
            pending.append(self.stub.Search.future(request, timeout=TIMEOUT_S))
            queries += finish() if len(pending) == clients else 0
        return queries + sum(finish() for _ in range(len(pending)))


def insert_request(collection, partition="", rows=ROWS_PER_CALL):
    values = schema_pb2.FloatArray(data=RANDOM.random(rows * DIM, dtype="f").tolist())
    column = schema_pb2.FieldData(type=schema_pb2.FloatVector, field_name="v",
                                  vectors=schema_pb2.VectorField(dim=DIM, float_vector=values))
    return milvus_pb2.InsertRequest(collection_name=collection, partition_name=partition, num_rows=rows, fields_data=[column])


def search_request(nq):
    vectors = [vector.tobytes() for vector in RANDOM.random((nq, DIM), dtype="f")]
    query = common_pb2.PlaceholderValue(tag="$0", type=common_pb2.FloatVector, values=vectors)
    params = {"anns_field": "v", "topk": str(TOP_K), "params": '{"ef": 64}'}
    return milvus_pb2.SearchRequest(
        collection_name=NAME, nq=nq, use_default_consistency=True,
        placeholder_group=common_pb2.PlaceholderGroup(placeholders=[query]).SerializeToString(),
        search_params=[common_pb2.KeyValuePair(key=key, value=value) for key, value in params.items()])


def for_seconds(seconds, requests):
    end = time.monotonic() + seconds
    return itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle(requests))


def report_cost(measurement, rounds, operations, **labels):
    """Reports medians over `rounds`, each the CPU seconds by program of the standalone server and of the cluster."""
    def median_us(seconds):
        return round(1e6 * statistics.median(seconds) / operations, 1)

    ratios = [cluster.total() / standalone.total() for standalone, cluster in rounds]
    report(measurement, **labels, standalone_us=median_us(standalone.total() for standalone, _ in rounds),
           cluster_us=median_us(cluster.total() for _, cluster in rounds), ratio=statistics.median(ratios),
           min_ratio=min(ratios), max_ratio=max(ratios),
           by_program_us={program: median_us(cluster[program] for _, cluster in rounds) for program in rounds[0][1]})


def measure_idle(deployments, seconds=3):
    for deployment in deployments:
        spent = deployment.cpu_seconds(lambda: time.sleep(seconds))
        deployment.idle_cores = Counter({program: cpu_s / seconds for program, cpu_s in spent.items()})
    standalone, cluster = (deployment.idle_cores for deployment in deployments)
    report("idle", standalone_cores=standalone.total(), cluster_cores=cluster.total(),
           by_program_cores={program: round(cores, 4) for program, cores in cluster.items()})


def measure_searches(deployments, args):
    rows = [insert_request(NAME) for _ in range(args.rows // ROWS_PER_CALL)]
    requests = [search_request(nq=1) for _ in range(500)]
    for deployment in deployments:
        deployment.create(NAME)
        disable_recall_target(deployment.client, NAME)
        deployment.insert(rows)
        deployment.index("HNSW", M=16, efConstruction=100)
        deployment.client.load_collection(NAME)
        deployment.search(itertools.islice(itertools.cycle(requests), args.warmup), clients=4)
    measure_idle(deployments)
    for clients in (1, 8):
        rounds = [[deployment.cpu_seconds(lambda: deployment.search(requests, clients)) for deployment in deployments]
                  for _ in range(args.rounds)]
        report_cost("search", rounds, len(requests), clients=clients)


def measure_inserts(deployments, args):
    """Each round fills a new collection to below the size at which a segment is sealed."""
    name = NAME + "_inserts"
    requests = [insert_request(name)] * 20

    for deployment in deployments:  # The rounds alone make too few calls for the JIT compiler.
        deployment.create(name)
        deployment.insert([insert_request(name, rows=1)] * (args.warmup // 10))

    def run_round(deployment):
        deployment.create(name)
        deployment.insert(requests[:1])  # Fills the proxy's cache and creates the segment.
        insert = deployment.cpu_seconds(lambda: deployment.insert(requests))
        flush = deployment.cpu_seconds(lambda: deployment.client.flush(name))
        deployment.client.drop_collection(name)
        flush.update(insert)
        return insert, flush

    rounds = [[run_round(deployment) for deployment in deployments] for _ in range(2 * args.rounds)][args.rounds:]
    for i, measurement in enumerate(("inserted_row", "inserted_and_flushed_row")):
        report_cost(measurement, [[phases[i] for phases in each] for each in rounds], len(requests) * ROWS_PER_CALL)


def cost(cluster, args):
    with tempfile.TemporaryDirectory() as data, running_server(args.launcher, data + "/data", data + "/log", []) as server:
        deployments = [Deployment(server.uri, [server.pid]), cluster]
        measure_searches(deployments, args)
        measure_inserts(deployments, args)


def pin(pid, cores):
    for thread in os.listdir(f"/proc/{pid}/task"):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), cores)


def throughput(cluster, nodes, args):
    """Loads the collection on a resource group of `nodes` QueryNodes and returns the query vectors per second."""
    client, size = cluster.client, {"node_num": nodes}
    client.create_resource_group(GROUP, config=ResourceGroupConfig(requests=size, limits=size))
    try:
        client.load_collection(NAME, replica_number=min(nodes, args.replicas), resource_groups=[GROUP])
        requests = [search_request(nq=32) for _ in range(8)]
        cluster.search(for_seconds(args.warmup, requests), clients=4)
        start, busy_s, queries = time.perf_counter(), machine_cpu_seconds(), []
        spent = cluster.cpu_seconds(lambda: queries.append(cluster.search(for_seconds(args.seconds, requests), clients=4)))
        elapsed_s = time.perf_counter() - start
        report("throughput", query_nodes=nodes, queries_per_s=queries[0] / elapsed_s,
               query_node_cores=spent["querynode"] / elapsed_s, cluster_cores=spent.total() / elapsed_s,
               other_cores=(machine_cpu_seconds() - busy_s - spent.total()) / elapsed_s)
        return queries[0] / elapsed_s
    finally:
        client.release_collection(NAME)
        client.update_resource_groups({GROUP: ResourceGroupConfig(requests={"node_num": 0}, limits={"node_num": 0})})
        client.drop_resource_group(GROUP)


def scale(cluster, args):
    nodes = [pid for pid, program in cluster.programs.items() if program == "querynode"]
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        raise SystemExit("Needs two cores")
    cluster.create(NAME)
    for partition in (f"p{i}" for i in range(8)):  # Compaction does not merge the segments of different partitions.
        cluster.client.create_partition(NAME, partition)
        cluster.insert([insert_request(NAME, partition)] * (args.rows // 8 // ROWS_PER_CALL))
    cluster.index("FLAT")
    for pid, core in zip(nodes, cores):
        pin(pid, {core})
    one, two = (throughput(cluster, count, args) for count in (1, 2))
    report("scale", ratio=two / one)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("--launcher", default=ELANUS)
    modes = parser.add_subparsers(required=True)
    mode = modes.add_parser("cost")
    mode.set_defaults(run=cost, query_nodes=1)
    mode.add_argument("--rows", type=int, default=5000, help="rows that are searched")
    mode.add_argument("--warmup", type=int, default=50_000, help="searches that are discarded; a tenth as many inserts")
    mode.add_argument("--rounds", type=int, default=9)
    mode = modes.add_parser("scale")
    mode.set_defaults(run=scale, query_nodes=2)
    mode.add_argument("--rows", type=int, default=128_000, help="enough for the scans to outweigh the other processes")
    mode.add_argument("--warmup", type=float, default=20, help="seconds of searches before each measurement")
    mode.add_argument("--seconds", type=float, default=15, help="duration of each measurement")
    mode.add_argument("--replicas", type=int, choices=(1, 2), default=1, help="replicas on the two QueryNodes")
    args = parser.parse_args()
    with (tempfile.TemporaryDirectory() as directory,
          Server(f"{directory}/data", f"{directory}/log", mode="cluster", launcher=args.launcher,
                 arguments=["--querynodes", args.query_nodes]) as server):
        args.run(Deployment(server.uri, server.pids()), args)


if __name__ == "__main__":
    main()
