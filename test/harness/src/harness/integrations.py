"""The examples of the integrations guide, and data on which to measure the recall of an application."""
import contextlib
import re

import numpy as np

from harness import ROOT, SEED, Failure
from harness.server import simd_environment, standalone

GUIDE = ROOT / "docs/guides/integrations.md"
DATABASE, COLLECTION = "app", "documents"  # As in the guide.
DIMENSION, LIMIT, MIN_RECALL = 64, 10, 0.95


class Guide:
    """Runs the blocks marked `<!-- example: integration NAME -->` against `server`. Python blocks share their variables."""

    def __init__(self, server):
        self.server, self.variables = server, {}

    def example(self, name):
        block = re.search(rf"<!-- example: integration {name} -->\n```\w+\n(.*?)```", GUIDE.read_text(), re.DOTALL)
        if not block:
            raise Failure(f"{GUIDE} has no example {name}")
        return block[1].replace("http://127.0.0.1:19530", self.server.uri)

    def run(self, name, **variables):
        self.variables |= variables
        exec(self.example(name), self.variables)
        return self.variables


@contextlib.contextmanager
def prepared_guide(directory):
    """Starts a server with authorization, creates the guide's database and user, and yields a Guide."""
    with standalone(directory, "common.security.defaultRootPassword=change-this", token="root:change-this",
                    environment=simd_environment()) as server:
        guide = Guide(server)
        guide.run("user")
        yield guide


class Corpus:
    """Texts and queries with an embedding model in LangChain's form. Each text is the number of its row in `vectors`.

    The vectors have unit length, so all metrics rank them alike. They lie near a subspace, as real embeddings do.
    """

    def __init__(self, rows=10_000, queries=100):
        random, count = np.random.default_rng(SEED), rows + queries
        vectors = random.normal(size=(count, 32)) @ random.normal(size=(32, DIMENSION)) + random.normal(size=(count, DIMENSION))
        self.vectors = (vectors / np.linalg.norm(vectors, axis=1, keepdims=True)).astype(np.float32)
        self.texts, self.queries = list(map(str, range(rows))), list(map(str, range(rows, count)))
        self.nearest = np.argsort(-self.vectors[rows:] @ self.vectors[:rows].T)[:, :LIMIT]

    def embed_query(self, text):
        return self.vectors[int(text)].tolist()

    def embed_documents(self, texts):
        return list(map(self.embed_query, texts))

    def recall(self, answers):
        """Returns the recall at LIMIT, given the texts that each query has found."""
        return np.mean([np.isin(nearest, list(map(int, texts[:LIMIT]))) for nearest, texts in zip(self.nearest, answers, strict=True)])
