"""CPU and memory accounting of process trees, read from Linux's /proc."""
import contextlib
import os
import re
import time
from collections import defaultdict
from pathlib import Path

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
PPID, MAJFLT, UTIME, STIME = 1, 9, 11, 12  # Positions in /proc/PID/stat, counted from the field after the command name.


def _stat_fields(pid):
    return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()


def _ignoring_exit():
    """A process may exit between being listed and being read."""
    return contextlib.suppress(OSError, IndexError)


def process_tree(root):
    """Returns the IDs of a process and all its descendants."""
    children = defaultdict(list)
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with _ignoring_exit():
            children[int(_stat_fields(pid)[PPID])].append(int(pid))
    tree, pending = [], [root]
    while pending:
        tree.append(pending.pop())
        pending += children[tree[-1]]
    return tree


def cpu_seconds(root):
    """Returns the user and system CPU time of a process tree."""
    ticks = 0
    for pid in process_tree(root):
        with _ignoring_exit():
            fields = _stat_fields(pid)
            ticks += int(fields[UTIME]) + int(fields[STIME])
    return ticks / TICKS_PER_SECOND


def disk_counters(pid):
    """Returns the major page faults of a process, and the MiB that it has read from and written to storage devices."""
    io = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())
    return {"major_faults": int(_stat_fields(pid)[MAJFLT]), "read_mib": int(io["read_bytes"]) / 2**20,
            "written_mib": int(io["write_bytes"]) / 2**20}


def thread_cpu_ns(pid):
    """Returns the CPU time of each thread of a process, except for the JVM's JIT compiler threads."""
    times = {}
    for task in Path(f"/proc/{pid}/task").iterdir():
        with _ignoring_exit():
            if "Compiler" not in (task / "comm").read_text():
                times[task.name] = int((task / "schedstat").read_text().split()[0])
    return times


def memory_mib(root):
    """Returns the resident memory of a process tree: total, peak, anonymous and file-backed."""
    status = ""
    for pid in process_tree(root):
        with _ignoring_exit():
            status += Path(f"/proc/{pid}/status").read_text()
    keys = {"rss_mib": "VmRSS", "peak_rss_mib": "VmHWM", "anonymous_mib": "RssAnon", "mapped_mib": "RssFile"}
    return {name: sum(map(int, re.findall(rf"{key}:\s+(\d+)", status))) // 1024 for name, key in keys.items()}


def machine_cpu_seconds():
    """Returns the time that all cores together have spent busy since boot."""
    user, nice, system, _idle, _iowait, irq, softirq, steal = map(int, Path("/proc/stat").read_text().split()[1:9])
    return (user + nice + system + irq + softirq + steal) / TICKS_PER_SECOND


class Usage:
    """Measures the elapsed time and the server, client and unrelated CPU time of a `with` block.

    The client is this process and its descendants, so the server must not be one of them.
    """

    def __init__(self, server_pid):
        self._server_pid = server_pid

    def __enter__(self):
        self._start = self._sample()
        return self

    def __exit__(self, *_):
        self.server_cpu_s, self.client_cpu_s, machine_cpu_s, self.elapsed_s = (
            end - start for start, end in zip(self._start, self._sample()))
        self.other_cores = max(0.0, machine_cpu_s - self.server_cpu_s - self.client_cpu_s) / self.elapsed_s

    def _sample(self):
        return cpu_seconds(self._server_pid), cpu_seconds(os.getpid()), machine_cpu_seconds(), time.perf_counter()

    def per_operation(self, count):
        return {"server_cpu_ms": 1000 * self.server_cpu_s / count, "client_cpu_ms": 1000 * self.client_cpu_s / count,
                "other_cores": self.other_cores}
