"""Tests that no kind of search returns a row twice although the index stores it in two lists."""
import contextlib
import json
import re

import numpy as np
import pytest
from pymilvus import DataType, MilvusClient

from harness import rest
from harness.bench.stats import hit_ids, recall
from harness.server import simd_environment, standalone

NAME, DIM, SEGMENT_ROWS, UNFLUSHED_ROWS, GROUPS = "phrases", 64, 66_000, 2000, 500
ROWS = 2 * SEGMENT_ROWS + UNFLUSHED_ROWS


def phrases(count):
    """Returns sums of three words. A list gathers one word, so a third of the neighbors need their second copy."""
    random = np.random.default_rng(1)
    return random.standard_normal((200, DIM), dtype="f")[random.integers(200, size=(count, 3))].sum(axis=1)


VECTORS, QUERIES = np.split(phrases(ROWS + 10), [ROWS])
VECTORS[1::100] = VECTORS[::100]
KEYS = np.arange(ROWS)
IS_LIVE = KEYS % 7 != 0


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("server"), environment=simd_environment()) as server, \
            contextlib.closing(MilvusClient(server.uri)) as server.client:
        client = server.client
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("g", DataType.INT64)
        # Without automatic merges, the segments stay apart.
        client.create_collection(NAME, schema=schema.add_field("v", DataType.FLOAT_VECTOR, dim=DIM), consistency_level="Strong",
                                 index_params=client.prepare_index_params("v", index_type="AUTOINDEX", metric_type="L2"),
                                 properties={"collection.autocompaction.enabled": False})
        for start in range(0, ROWS, SEGMENT_ROWS):
            client.insert(NAME, [{"id": key, "g": key % GROUPS, "v": VECTORS[key]} for key in KEYS[start:start + SEGMENT_ROWS].tolist()])
            if start + SEGMENT_ROWS < ROWS:
                server.rest("collections/flush", collectionName=NAME)
        server.await_idle()
        client.delete(NAME, filter="id % 7 == 0")
        yield server


def distances(query):
    return ((VECTORS - query) ** 2).sum(axis=1)


def nearest(query, count, accepted=True):
    return np.argsort(np.where(IS_LIVE & accepted, distances(query), np.inf), kind="stable")[:count].tolist()


def assert_distinct_and_near(results, expected):
    for ids, truth in zip(results, expected, strict=True):
        assert len(set(ids)) == len(ids) == len(truth)
        assert IS_LIVE[ids].all()
    assert recall(results, expected) > 0.95


def test_explain_shows_the_second_copies(server):
    response = rest.post(server.uri, "entities/search", {"collectionName": NAME, "data": QUERIES[:1].tolist(), "explain": True})
    assert re.findall(r'"index.copies": "?(\d)', json.dumps(response)) == ["2", "2"]


@pytest.mark.parametrize(("condition", "accepted"), [("", True), ("g < 250", KEYS % GROUPS < 250), ("g < 50", KEYS % GROUPS < 50)],
                         ids=["all", "half", "tenth"])
@pytest.mark.parametrize("limit", [10, 1000])
def test_filters_and_limits(server, condition, accepted, limit):
    results = server.client.search(NAME, QUERIES, condition, limit)
    assert_distinct_and_near([hit_ids(hits) for hits in results], [nearest(query, limit, accepted) for query in QUERIES])


def test_pages(server):
    pages = [server.client.search(NAME, QUERIES, limit=20, offset=offset) for offset in range(0, 100, 20)]
    results = [[key for hits in own for key in hit_ids(hits)] for own in zip(*pages, strict=True)]
    assert_distinct_and_near(results, [nearest(query, 100) for query in QUERIES])


def test_ranges(server):
    inner = 90
    results = server.client.search(NAME, QUERIES, limit=200, search_params={"params": {"radius": 1000, "range_filter": inner}})
    assert_distinct_and_near([hit_ids(hits) for hits in results], [nearest(query, 200, distances(query) >= inner) for query in QUERIES])


def test_groups(server):
    for hits in server.client.search(NAME, QUERIES, limit=20, group_by_field="g", group_size=3, strict_group_size=True):
        assert len(set(hit_ids(hits))) == len(hits) == 60
        assert len({key % GROUPS for key in hit_ids(hits)}) == 20


def test_iterators(server):
    iterator = server.client.search_iterator(NAME, QUERIES[:1], batch_size=200)
    ids = [key for _ in range(5) for key in hit_ids(iterator.next())]
    iterator.close()
    assert_distinct_and_near([ids], [nearest(QUERIES[0], 1000)])
