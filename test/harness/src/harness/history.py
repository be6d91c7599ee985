"""Records what clients wrote and read, and checks that against one linearizable register per key.

A value is the version of a row, which is unique per write, or None if the row is absent. A write that failed or timed
out has an unknown outcome: it may take effect at any later time, or never. The checker reports only what no order of
the writes can explain, so every violation is real.
"""
import math
import time
from collections import defaultdict
from dataclasses import dataclass, replace
from typing import NamedTuple


@dataclass
class Write:
    keys: list
    value: object
    start: float
    end: float = math.inf


class Read(NamedTuple):
    """`rows` are the (key, value) pairs that a read of `keys` returned."""
    keys: list
    rows: list
    start: float
    end: float


class Count(NamedTuple):
    """The number of rows with one of `keys`. Unlike a read, it does not merge rows that have the same key."""
    keys: list
    count: int
    start: float
    end: float


class Violation(NamedTuple):
    kind: str  # lost, stale, duplicated or wrong
    detail: str


@dataclass
class Version:
    """A write of one key, which took effect between `start` and `end`."""
    value: object
    start: float
    end: float


def visible(versions, read):
    """Returns the versions that a read may see: those that began before it ended and were not replaced before it began."""
    replaced_until = max(version.start for version in versions if version.end < read.start)
    return [version for version in versions if version.start <= read.end and version.end >= replaced_until]


class History:
    """The operations on one set of keys. Threads may record concurrently; check after they have stopped."""

    def __init__(self, name):
        self.name, self.writes, self.reads = name, [], []

    def write(self, keys, value, call):
        write = Write(keys, value, time.monotonic())
        self.writes.append(write)
        call()
        write.end = time.monotonic()

    def read(self, keys, call, staleness=0):
        """Records a read that may miss the writes of the last `staleness` seconds."""
        start = time.monotonic() - staleness
        self.reads.append(Read(keys, call(), start, time.monotonic()))

    def count(self, keys, call, staleness=0):
        start = time.monotonic() - staleness
        self.reads.append(Count(keys, call(), start, time.monotonic()))

    def copy(self):
        """Returns the operations so far, which can be checked while threads keep recording."""
        copied = History(self.name)
        copied.reads = list(self.reads)  # First, so that every write that they have seen is included.
        copied.writes = [replace(write) for write in list(self.writes)]
        return copied

    def violations(self):
        versions = defaultdict(lambda: [Version(None, -math.inf, -math.inf)])
        for write in self.writes:
            for key in write.keys:
                versions[key].append(Version(write.value, write.start, write.end))
        found = []
        for read in sorted(self.reads, key=lambda read: read.end):
            check = check_count if isinstance(read, Count) else check_read
            found += [Violation(kind, f"{self.name}, read from {read.start:.3f} to {read.end:.3f}: {detail}")
                      for kind, detail in check(read, versions)]
        return found


def check_read(read, versions):
    seen, requested = {}, set(read.keys)
    for key, value in read.rows:
        if key in seen:
            yield "duplicated", f"key {key} was returned twice"
        if key not in requested:
            yield "wrong", f"key {key} was not requested"
        seen[key] = value
    for key in requested:
        value = seen.get(key)
        sources = [version for version in visible(versions[key], read) if version.value == value]
        if len(sources) == 1:
            # The write has taken effect by now, even if it was not acknowledged, so later reads must not miss it.
            sources[0].end = min(sources[0].end, read.end)
        elif not sources:
            was_written = any(version.value == value and version.start <= read.end for version in versions[key])
            kind = "lost" if value is None else "stale" if was_written else "wrong"
            yield kind, f"key {key} is {value} after {versions[key][1:]}"


def check_count(read, versions):
    presence = [{version.value is not None for version in visible(versions[key], read)} for key in set(read.keys)]
    least, most = sum(map(all, presence)), sum(map(any, presence))
    if not least <= read.count <= most:
        yield "lost" if read.count < least else "duplicated", f"counted {read.count}, not {least} to {most}, of {read.keys[:50]}"
