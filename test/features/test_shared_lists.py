"""Compares searches with an exact model while the lists of a shard are trained, lost in a crash, and copied to other servers."""
import contextlib
import zipfile
from pathlib import Path

import numpy as np
from pymilvus import DataType, MilvusClient

from harness import LONG, ROOT, SEED, rest
from harness.operations import LATEST_VERSION, WEST, await_replication, restart
from harness.process import wait_for
from harness.server import Server, simd_environment, standalone

NAME, DIM, BATCH = "rows", 32, 5000
STEP = 120_000 if LONG else 35_000  # Two of them are enough for shared lists.
SETTINGS = ["rootCoord.dmlChannelNum=2", "dataCoord.compaction.enableAutoCompaction=false"]
TARGET = "elanus.search.recall"


def connect(server: Server) -> contextlib.closing[MilvusClient]:
    return contextlib.closing(MilvusClient(server.uri, dedicated=True))


def create(server: Server, index_type: str, **params: int) -> None:
    with connect(server) as client:
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("v", DataType.FLOAT_VECTOR, dim=DIM)
        index = client.prepare_index_params("v", index_type=index_type, metric_type="L2", params=params)
        client.create_collection(NAME, schema=schema, index_params=index, consistency_level="Strong")
        client.create_partition(NAME, "other")


def sealed_steps(server: Server, **params: float) -> list[dict]:
    plan = rest.explain(server.uri, collectionName=NAME, data=[[0.5] * DIM], limit=10, searchParams={"params": params})
    return rest.sealed_steps(plan)


def lists_of(server: Server) -> set[str]:
    return {step.get("index.lists", "none") for step in sealed_steps(server)}


class Model:
    """The vector of every key so far, and whether its row exists."""

    def __init__(self) -> None:
        self.random = np.random.default_rng(SEED)
        self.centers = self.random.normal(size=(300, DIM))
        self.vectors, self.exists = np.empty((0, DIM), np.float32), np.empty(0, bool)

    def draw(self, count: int) -> np.ndarray:
        centers = self.centers[self.random.integers(len(self.centers), size=count)]
        return (centers + 0.5 * self.random.normal(size=(count, DIM))).astype(np.float32)

    def grow(self, server: Server, count: int, partition: str = "_default") -> None:
        """Inserts rows, deletes some of all, and flushes."""
        first, new = len(self.vectors), self.draw(count)
        self.vectors, self.exists = np.vstack([self.vectors, new]), np.append(self.exists, np.ones(count, bool))
        doomed = self.random.choice(len(self.vectors), count // 20, replace=False)
        self.exists[doomed] = False
        with connect(server) as client:
            for start in range(0, count, BATCH):
                rows = [{"id": key, "v": vector} for key, vector in enumerate(new[start:start + BATCH], first + start)]
                client.insert(NAME, rows, partition_name=partition)
            client.delete(NAME, ids=doomed.tolist())
        server.rest("collections/flush", collectionName=NAME)

    def check(self, server: Server) -> None:
        """Searches at deleted rows too, which would be their own best hits."""
        queries = np.vstack([self.draw(20), self.vectors[self.random.choice(np.flatnonzero(~self.exists), 20)]])
        with connect(server) as client:
            results = client.search(NAME, queries.tolist(), limit=10, consistency_level="Strong")
        distances = np.where(self.exists, (self.vectors ** 2).sum(axis=1) - 2 * queries @ self.vectors.T, np.inf)
        found = 0
        for query, hits, nearest in zip(queries, results, np.argpartition(distances, 10)[:, :10], strict=True):
            keys = [hit["id"] for hit in hits]
            assert len(set(keys)) == 10 and self.exists[keys].all(), keys
            assert np.allclose([hit["distance"] for hit in hits], ((self.vectors[keys] - query) ** 2).sum(axis=1), rtol=1e-3)
            found += np.isin(nearest, keys).sum()
        assert found >= 0.95 * 10 * len(queries)

    def check_until_shared(self, server: Server) -> None:
        wait_for("shared lists", lambda: self.check(server) or lists_of(server) == {"shared"}, 300)
        server.await_idle()
        self.check(server)


def test_searches_match_the_model_across_an_upgrade_a_crash_a_merge_and_copies(tmp_path: Path) -> None:
    with zipfile.ZipFile(ROOT / "test/it/src/test/golden/version-7/data.zip") as archive:
        archive.extractall(tmp_path / "east/data")
    model = Model()
    with standalone(tmp_path / "east", *SETTINGS, environment=simd_environment()) as server:
        create(server, "AUTOINDEX")
        model.grow(server, STEP)
        model.grow(server, STEP, "other")
        server.await_idle()
        assert lists_of(server) == {"own"}, "version 7 cannot read shared lists"
        model.check(server)

        assert f"from 7 to {LATEST_VERSION}" in server.run("upgrade", "--yes").stdout
        model.check_until_shared(server)

        model.grow(server, 2 * STEP)
        wait_for("the second training", lambda: any("build index" in work for work in server.pending_work()), interval=0.01)
        model.check(server)
        restart(server)
        wait_for("the load", lambda: server.rest("collections/get_load_state", collectionName=NAME)["loadState"] == "LoadStateLoaded")
        model.check_until_shared(server)

        server.rest("collections/compact", collectionName=NAME)
        model.check(server)
        server.await_idle()
        assert len(sealed_steps(server)) == 2
        model.check_until_shared(server)

        server.run("backup", "--to", tmp_path / "backup")
        with standalone(tmp_path / "restored", *SETTINGS, environment=simd_environment()) as restored:
            restored.run("restore", "--from", tmp_path / "backup")
            restored.await_idle()
            model.check_until_shared(restored)
        with standalone(tmp_path / "west", *SETTINGS, WEST, environment=simd_environment()) as secondary:
            server.run("replication", "add", "--target", secondary.uri)
            model.grow(server, STEP // 2)  # A segment of fewer than 16,384 rows would keep its own lists.
            await_replication(server, secondary)
            model.check_until_shared(secondary)


def test_graph_is_built_only_while_a_property_makes_the_target_zero(tmp_path: Path) -> None:
    def search_literally() -> dict:
        server.await_idle()
        assert server.rest("indexes/describe", collectionName=NAME, indexName="v")[0]["indexState"] == "Finished"
        model.check(server)
        [step] = sealed_steps(server, **{TARGET: 0, "ef": 256})
        assert step["index"] == "HNSW"
        return step

    model = Model()
    with standalone(tmp_path) as server:
        create(server, "HNSW", M=8, efConstruction=32)
        model.grow(server, 3000)
        for _ in range(2):
            step = search_literally()
            assert step["effort.used"] == "codes, effort=4.0" and TARGET in step["index.note"]

        server.rest("databases/alter", dbName="default", properties={TARGET: 0})
        server.await_idle()
        [step] = sealed_steps(server, ef=256)
        assert step["effort.used"] == "exact scan" and "index.note" not in step  # A graph's choice for so few rows with deletes.

        server.rest("collections/alter_properties", collectionName=NAME, properties={TARGET: 0.97})
        assert "index.note" in search_literally()
