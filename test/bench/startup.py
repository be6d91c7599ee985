#!/usr/bin/env python3
"""Compares the startup of one or more builds, in alternating rounds of one run.

    python test/bench/startup.py OLD/bin/elanus NEW/bin/elanus

Startup lasts from running the launcher to the first successful ShowCollections call. Each build restarts on its own
data directory, which a discarded first round creates. Needs Linux and pymilvus.
"""
import os
import statistics
import tempfile
import time

from harness.bench.server import TimedServer
from harness.cli import new_parser
from harness.usage import cpu_seconds, memory_mib


def start_and_stop(launcher, data, idle_s):
    """Returns the figures of one server run, keyed by their labels."""
    server, start = TimedServer(data, os.devnull, launcher=launcher), time.perf_counter()
    with server:
        figures = {"startup (s)": time.perf_counter() - start, "startup CPU (s)": cpu_seconds(server.pid)}
        time.sleep(idle_s)
        figures["RSS (MiB)"] = memory_mib(server.pid)["rss_mib"]
        start = time.perf_counter()
        server.stop()
        return figures | {"shutdown (s)": time.perf_counter() - start}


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
