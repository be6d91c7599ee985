"""Latency and recall statistics."""
import contextlib
import time

import numpy as np


class Latencies(list):
    """A list of durations in seconds."""

    @contextlib.contextmanager
    def timed(self):
        """Appends the duration of a `with` block."""
        start = time.perf_counter()
        yield
        self.append(time.perf_counter() - start)

    def summary(self):
        p50, p99 = 1000 * np.percentile(self, [50, 99])
        return {"calls": len(self), "p50_ms": p50, "p99_ms": p99}


def recall(results, ground_truth):
    """Returns the mean fraction of true neighbors found. Both arguments have one sequence of IDs per query."""
    return float(np.mean([len(set(ids) & set(expected)) / len(expected)
                          for ids, expected in zip(results, ground_truth, strict=True)]))


def hit_ids(hits):
    return [hit["id"] for hit in hits]
