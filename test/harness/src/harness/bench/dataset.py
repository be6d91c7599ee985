"""Data set files, derived vectors and exact search."""
from functools import cached_property
from pathlib import Path

import numpy as np

BATCH_ROWS = 10_000


class Dataset:
    """A directory with base.npy and queries.npy (float32, one vector per row) and, optionally, words.txt."""

    def __init__(self, directory):
        self.directory = Path(directory)
        self.base = np.load(self.directory / "base.npy", mmap_mode="r")
        self.queries = np.load(self.directory / "queries.npy")
        self.dim = self.base.shape[1]

    @cached_property
    def words(self):
        file = self.directory / "words.txt"
        return file.read_text(encoding="utf-8").splitlines() if file.exists() else None

    def extended_batches(self, rows):
        """Yields (IDs, vectors) for `rows` rows. Rows beyond the base repeat it with small deterministic noise."""
        scale = 0.05 * float(self.base[:BATCH_ROWS].std())
        for start in range(0, rows, BATCH_ROWS):
            ids = np.arange(start, min(start + BATCH_ROWS, rows))
            vectors = np.array(self.base[ids % len(self.base)])
            noise = np.random.default_rng(start).standard_normal(vectors.shape, np.float32)
            repeated = ids >= len(self.base)
            vectors[repeated] += scale * noise[repeated]
            yield ids, vectors


def normalize(vectors):
    return vectors / np.linalg.norm(vectors, axis=1, keepdims=True)


def widen(vectors, dim):
    """Maps vectors to `dim` dimensions with a fixed random projection and a sine, and normalizes them."""
    projection = np.random.default_rng(1).standard_normal((vectors.shape[1], dim), dtype=np.float32)
    return normalize(np.sin(1.5 * normalize(vectors) @ projection))


def exact_neighbors(base, queries, k, metric="COSINE"):
    """Returns the row numbers of each query's `k` nearest rows by COSINE, IP or L2, in no particular order."""
    if metric == "COSINE":
        base, queries = normalize(base), normalize(queries)
    squared_norms = (base * base).sum(axis=1) if metric == "L2" else 0
    k = min(k, len(base))
    neighbors = np.empty((len(queries), k), np.int64)
    for start in range(0, len(queries), 100):  # Blocks bound the size of the distance matrix.
        distances = squared_norms - 2 * (queries[start:start + 100] @ base.T)
        neighbors[start:start + 100] = np.argpartition(distances, k - 1, axis=1)[:, :k]
    return neighbors
