#!/usr/bin/env python3
"""Compares the startup of one or more builds, in alternating rounds of one run.

    python test/bench/startup.py OLD/bin/elanus NEW/bin/elanus

Startup lasts from running the launcher to the first successful ShowCollections call. Each build restarts on its own
data directory, which a discarded first round creates. Needs Linux and pymilvus.
"""
import contextlib
import socket
import statistics
import subprocess
import tempfile
import time

import grpc
from pymilvus.grpc_gen import milvus_pb2, milvus_pb2_grpc

from harness.cli import new_parser
from harness.process import cpu_seconds, memory_mib

POLL_INTERVAL_S = 0.005
TIMEOUT_S = 900  # The launcher may have to build the server first.


def is_serving(port):
    with contextlib.suppress(OSError, grpc.RpcError):
        socket.create_connection(("127.0.0.1", port), timeout=1).close()
        # A new channel for each attempt avoids gRPC's reconnect backoff.
        with grpc.insecure_channel(f"127.0.0.1:{port}") as channel:
            stub = milvus_pb2_grpc.MilvusServiceStub(channel)
            status = stub.ShowCollections(milvus_pb2.ShowCollectionsRequest(), timeout=10).status
            return status.code == 0 and status.error_code == 0
    return False


def free_ports():
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        return first.getsockname()[1], second.getsockname()[1]


def start_and_stop(launcher, data, idle_s):
    """Returns the figures of one server run, keyed by their labels."""
    port, management_port = free_ports()
    command = [launcher, "standalone", "--data", data, "--port", str(port), "--management-port", str(management_port)]
    start = time.perf_counter()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
        try:
            while not is_serving(port):
                if server.poll() is not None or time.perf_counter() - start > TIMEOUT_S:
                    raise SystemExit(f"The server did not start: {' '.join(command)}")
                time.sleep(POLL_INTERVAL_S)
            figures = {"startup (s)": time.perf_counter() - start, "startup CPU (s)": cpu_seconds(server.pid)}
            time.sleep(idle_s)
            figures["RSS (MiB)"] = memory_mib(server.pid)["rss_mib"]
            start = time.perf_counter()
            server.terminate()
            server.wait(60)
            return figures | {"shutdown (s)": time.perf_counter() - start}
        finally:
            server.kill()


def print_summary(launcher, runs, baseline_runs):
    """Prints each figure's median and the quartiles of its per-round ratio to the baseline."""
    print(launcher)
    for label in runs[0]:
        line = f"  {label:16}{statistics.median(run[label] for run in runs):9.3f}"
        if runs is not baseline_runs:
            ratios = [run[label] / baseline[label] for run, baseline in zip(runs, baseline_runs)]
            low, median, high = statistics.quantiles(ratios, method="inclusive")
            line += f"  {median:.3f} of the first (quartiles {low:.3f} to {high:.3f})"
        print(line)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launchers", nargs="+")
    parser.add_argument("--rounds", type=int, default=20, help="measured rounds, at least 2")
    parser.add_argument("--idle", type=float, default=0, help="seconds to wait before reading RSS and stopping")
    args = parser.parse_args()
    builds = list(enumerate(args.launchers))
    runs = [[] for _ in builds]
    with tempfile.TemporaryDirectory() as directory:
        for round_number in range(args.rounds + 1):
            for build, launcher in builds:
                figures = start_and_stop(launcher, f"{directory}/{build}", args.idle)
                if round_number > 0:
                    runs[build].append(figures)
            builds.reverse()  # Cancels any advantage of running first or last.
    for launcher, build_runs in zip(args.launchers, runs):
        print_summary(launcher, build_runs, runs[0])


if __name__ == "__main__":
    main()
