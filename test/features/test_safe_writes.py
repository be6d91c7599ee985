"""Unique keys, idempotent and conditional writes, changes while serving and reads of the past. $LONG selects the full sizes."""
import concurrent.futures
import datetime
import itertools
import json
import os
import random
import re
import time

import numpy as np
import pytest
from pymilvus import AnnSearchRequest, DataType, Function, FunctionType, MilvusClient, MilvusException, RRFRanker

from harness import LONG, CallFailed
from harness.network import lossy_proxy
from harness.process import wait_for
from harness.server import simd_environment, standalone

ON_CONFLICT, VERSION_FIELD, VERSION_RULE = "elanus.insert.onConflict", "elanus.upsert.versionField", "elanus.upsert.versionRule"
REQUEST_IDS, HISTORY = "elanus.write.idempotentRequestIds", "elanus.history.seconds"
ROOT = "root:Milvus"
MODELS = os.environ.get("MODELS", "models")
NAMES = (f"c{i}" for i in itertools.count())


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    settings = ["streaming.walRecovery.persistInterval=1s", "elanus.model.allowedEndpoints=http://127.0.0.1:*",
                "elanus.backfill.rowsPerSecond=100000", f"elanus.model.folder={MODELS}"]
    with standalone(tmp_path_factory.mktemp("server"), *settings, token=ROOT) as running:
        yield running


@pytest.fixture(scope="module")
def client(server):
    return MilvusClient(server.uri, token=ROOT)


def create(client, properties=None, shards=2, auto_id=False, dim=2):
    name, schema, index = next(NAMES), client.create_schema(), client.prepare_index_params()
    schema.add_field("id", DataType.INT64, is_primary=True, auto_id=auto_id)
    schema.add_field("n", DataType.INT64)
    schema.add_field("tags", DataType.ARRAY, element_type=DataType.INT64, max_capacity=4096, nullable=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=dim)
    index.add_index("v", index_type="HNSW", metric_type="L2", params={"M": 16, "efConstruction": 64})
    client.create_collection(name, schema=schema, index_params=index, num_shards=shards, consistency_level="Strong",
                             properties=properties or {})
    return name


def rows(*pairs):
    return [{"n": n, "v": [n, 0]} | ({} if key is None else {"id": key}) for key, n in pairs]


def stored(client, name, **options):
    """Returns the values by key. Only a count reveals duplicates."""
    found = {row["id"]: row["n"] for row in client.query(name, "n >= 0", ["n"], **options)}
    assert client.query(name, "n >= 0", ["count(*)"], **options)[0]["count(*)"] == len(found)
    return found


def restart(server, name):
    server.kill()
    server.start()
    server.await_ready()
    wait_for("the load", lambda: server.rows(name, ["count(*)"]), tolerate=CallFailed)


def in_parallel(task, count=16):
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        return list(pool.map(task, range(count)))


@pytest.mark.parametrize("mode, written, expected", [("replace", [1, 3, 2], {1: 1, 2: 4, 3: 3}), ("skip", [2, 3], {1: 0, 2: 2, 3: 3})])
def test_keys_are_unique_across_partitions_and_within_a_request(client, mode, written, expected):
    name = create(client, {ON_CONFLICT: mode})
    client.create_partition(name, "other")
    client.insert(name, rows((1, 0)), partition_name="other")
    client.flush(name)
    response = client.insert(name, rows((1, 1), (2, 2), (3, 3), (2, 4)))
    assert (list(response["ids"]), response["insert_count"]) == (written, len(written))
    assert stored(client, name) == expected
    client.upsert(name, [{"id": 3, "n": 9}], partition_name="other", partial_update=True)
    assert stored(client, name) == expected | {3: 9}


def test_racing_inserts_of_one_key_have_one_winner(client):
    def insert(racer):
        won = []
        for key in range(20):
            try:
                won += client.insert(name, rows((key, racer)))["ids"]
            except MilvusException as error:
                assert "duplicate primary key" in error.message
        return won

    name = create(client, {ON_CONFLICT: "error"})
    winners = sorted((key, racer) for racer, keys in enumerate(in_parallel(insert)) for key in keys)
    for rejected in rows((50, 0), (51, 0), (52, 0), (1, 0)), rows((60, 0), (60, 1)):
        with pytest.raises(MilvusException, match="duplicate primary key"):
            client.insert(name, rejected)
    assert len(winners) == 20 and sorted(stored(client, name).items()) == winners

    client.create_partition(name, "other")
    client.release_partitions(name, "other")
    with pytest.raises(MilvusException, match="partition not loaded"):
        client.insert(name, rows((70, 0)))


def test_the_loser_of_a_race_is_told_which_rows_it_wrote(server, client):
    def insert(keys, racer):
        try:
            server.rest("entities/insert", collectionName=name, data=rows(*((key, racer) for key in keys)))
        except CallFailed as error:
            return str(error)

    def race():
        first = next(firsts)
        requests = [[first, *range(first + 1 + 500 * racer, first + 501 + 500 * racer)] for racer in range(6)]
        errors = in_parallel(lambda racer: insert(requests[racer], racer), len(requests))
        found = {row["id"]: row["n"] for row in client.query(name, f"id >= {first}", ["n"])}
        written = [[offset for offset, key in enumerate(keys) if found.get(key) == racer] for racer, keys in enumerate(requests)]
        return [(error, offsets) for error, offsets in zip(errors, written) if error and offsets]

    name, firsts = create(client, {ON_CONFLICT: "error"}, shards=4), itertools.count(step=10_000)
    for error, offsets in wait_for("a partly written request", race):
        count, listed = re.search(r"(\d+) of the rows were written, starting with those at the offsets (\[.*])", error).groups()
        assert (int(count), json.loads(listed)) == (len(offsets), offsets[:100])


def test_a_policy_applies_from_its_change_on_and_defaults_only_to_new_collections(server, client):
    client.create_database("shop")
    shop = MilvusClient(server.uri, token=ROOT, db_name="shop")
    old = create(shop, {ON_CONFLICT: "allow"})
    client.alter_database_properties("shop", {ON_CONFLICT: "replace"})
    assert shop.describe_collection(create(shop))["properties"][ON_CONFLICT] == "replace"
    assert shop.insert(old, rows((1, 1), (1, 2)))["insert_count"] == 2
    shop.alter_collection_properties(old, {ON_CONFLICT: "replace"})
    shop.insert(old, rows((1, 3)))
    assert stored(shop, old) == {1: 3}

    shop.alter_collection_properties(old, {ON_CONFLICT: "skip"})
    with pytest.raises(CallFailed, match=ON_CONFLICT):
        server.rest("jobs/import/create", dbName="shop", collectionName=old, files=[["rows.json"]])
    for key, value in [(ON_CONFLICT, "ignore"), (ON_CONFLICT.lower(), "skip"), (VERSION_FIELD, "v"), (VERSION_RULE, "next"),
                       (REQUEST_IDS, "maybe"), (HISTORY, "-1")]:
        with pytest.raises(MilvusException, match=key):
            shop.alter_collection_properties(old, {key: value})


def test_an_import_job_is_accepted_only_if_all_keys_are_generated(server, client):
    name = create(client, {ON_CONFLICT: "error"}, auto_id=True)
    assert server.import_job(name, "generated.json", json.dumps(rows((None, 1), (None, 2))).encode())["state"] == "Completed"
    assert sorted(stored(client, name).values()) == [1, 2]

    job = server.rest("jobs/import/create", collectionName=name, files=[["generated.json"]], options={"auto_commit": "false"})
    with pytest.raises(MilvusException, match="during an import"):
        client.alter_collection_properties(name, {"allow_insert_auto_id": "true"})
    server.rest("jobs/import/abort", **job)
    wait_for("the abort", lambda: not client.alter_collection_properties(name, {"allow_insert_auto_id": "true"}), tolerate=MilvusException)
    with pytest.raises(CallFailed, match=ON_CONFLICT):
        server.rest("jobs/import/create", collectionName=name, files=[["generated.json"]])


def test_a_version_field_cannot_be_enabled_during_a_job(server, client):
    name = create(client)
    server.import_job(name, "keyed.json", json.dumps(rows((1, 1))).encode())
    job = server.rest("jobs/import/create", collectionName=name, files=[["keyed.json"]], options={"auto_commit": "false"})
    with pytest.raises(MilvusException, match="during an import"):
        client.alter_collection_properties(name, {VERSION_FIELD: "n"})
    server.rest("jobs/import/abort", **job)


@pytest.mark.parametrize("properties", [{ON_CONFLICT: "skip"}, {VERSION_FIELD: "n"}, {HISTORY: 60}])
def test_a_load_waits_for_the_restored_rows_that_a_property_depends_on(server, client, properties):
    name, target = create(client, properties), next(NAMES)
    client.insert(name, rows(*((key, 5) for key in range(2000))))
    client.create_snapshot("all", name)
    client.restore_snapshot("all", name, target)
    server.rest("collections/load", collectionName=target)
    if HISTORY not in properties:
        write = "insert" if ON_CONFLICT in properties else "upsert"
        assert server.rest(f"entities/{write}", collectionName=target, data=rows((1, 1)))[f"{write}Count"] == 0
    assert len(stored(client, target)) == 2000


def test_rest_takes_the_properties_as_params(server, client):
    name, params = next(NAMES), {ON_CONFLICT: "skip", REQUEST_IDS: "true", HISTORY: "60"}
    server.rest("collections/create", collectionName=name, dimension=2, params=params)
    assert client.describe_collection(name)["properties"].items() >= params.items()


def test_a_counter_equals_the_number_of_successful_compare_and_sets(client):
    def increment(_):
        return sum(client.upsert(name, rows((1, client.get(name, [1])[0]["n"] + 1)))["upsert_count"] for _ in range(100 if LONG else 15))

    name = create(client, {VERSION_FIELD: "n", VERSION_RULE: "next"})
    client.upsert(name, rows((1, 0)))
    successes = sum(in_parallel(increment))
    assert successes >= 15 and stored(client, name) == {1: successes}
    assert client.upsert(name, rows((1, successes + 2)))["upsert_count"] == 0
    client.alter_collection_properties(name, {VERSION_RULE: "greater"})
    assert list(client.upsert(name, rows((1, successes + 2), (2, 5)))["ids"]) == [1, 2]
    assert list(client.upsert(name, rows((1, successes), (2, 6)))["ids"]) == [2]
    with pytest.raises(MilvusException, match="every row needs a value of n"):
        client.upsert(name, [{"id": 1, "v": [0, 0]}], partial_update=True)


def test_a_retry_returns_the_first_result_after_a_crash(server, client):
    def write(route, key, **body):
        calls.append((route, key, body, server.rest(f"entities/{route}", key, **body)))
        return calls[-1][-1]

    calls, expected = [], {}
    for shards in 1, 4:
        auto, unique = create(client, shards=shards, auto_id=True), create(client, {ON_CONFLICT: "error"}, shards=shards)
        ids = write("insert", "k", collectionName=auto, data=rows(*((None, n) for n in range(20))))["insertIds"]
        write("upsert", "k", collectionName=auto, partialUpdate=True, data=[{"id": int(key), "n": 30} for key in ids[:9]])
        assert write("delete", "k", collectionName=auto, filter="n < 12")["deleteCount"] == 3
        assert write("delete", "k", collectionName=unique, filter="n == 1")["deleteCount"] == 0
        write("insert", "k", collectionName=unique, data=rows((1, 1)))
        write("upsert", "k", collectionName=unique, partialUpdate=True, data=[{"id": 1, "tags": [7]}],
              fieldOps=[{"fieldName": "tags", "op": "ARRAY_APPEND"}])
        expected |= {name: stored(client, name) for name in (auto, unique)}

    for _ in range(2):  # The second start finds the receipts in a checkpoint.
        restart(server, unique)
        for route, key, body, first in calls:
            assert server.rest(f"entities/{route}", key, **body) == first
        assert {name: stored(client, name) for name in expected} == expected
        server.stop()
    restart(server, unique)
    assert list(client.get(unique, [1])[0]["tags"]) == [7]
    for key in range(2, 12):
        with pytest.raises(CallFailed, match="different request"):
            server.rest("entities/insert", "k", collectionName=unique, data=rows((key, 1)))
    racing = in_parallel(lambda _: server.rest("entities/insert", "race", collectionName=auto, data=rows(*[(None, 1)] * 20)))
    assert all(each == racing[0] for each in racing) and len(stored(client, auto)) == len(expected[auto]) + 20


def test_idempotency_keys_belong_to_their_user(server, client, monkeypatch):
    name = create(client, auto_id=True)
    client.create_user("writer", "Secret12")
    client.grant_role("writer", "admin")
    for token in ROOT, "writer:Secret12", ROOT:
        monkeypatch.setattr(server, "token", token)
        server.rest("entities/insert", "k", collectionName=name, data=rows((None, 1)))
    assert len(stored(client, name)) == 2


def test_the_window_ends(tmp_path):
    def insert():
        return server.rest("entities/insert", "k", collectionName=name, data=rows((1, 1)))["insertCount"]

    settings = "elanus.write.idempotency.window=1s", "streaming.walRecovery.persistInterval=1s", f"{ON_CONFLICT}=skip"
    with standalone(tmp_path, *settings) as server:
        name = create(MilvusClient(server.uri))
        assert insert() == 1
        wait_for("the expiry", lambda: set(server.metric("elanus_wal_idempotency_keys")) == {0})
        server.stop()
        restart(server, name)
        assert insert() == 0


def test_the_resends_of_pymilvus_duplicate_rows_only_if_that_is_allowed(server, client):
    plain, unique, auto = create(client, {ON_CONFLICT: "allow"}), create(client), create(client, {REQUEST_IDS: "true"}, auto_id=True)
    rng, generated = random.Random(1), {}
    with lossy_proxy(("127.0.0.1", server.port), lambda _: rng.random() < 0.1) as uri:
        # With gRPC's global pool, the reconnect of pymilvus can get the broken connection again, and it is not retried.
        lossy = MilvusClient(uri, token=ROOT, grpc_options={"grpc.use_local_subchannel_pool": 1})
        for n in range(150):
            for name in plain, unique:
                lossy.insert(name, rows((n, n)))
            generated |= dict.fromkeys(lossy.insert(auto, rows(*[(None, n)] * 4), client_request_id="reused")["ids"], n)
    assert server.rows(plain, ["count(*)"])[0]["count(*)"] > 150
    assert len(stored(client, unique)) == 150
    assert len(generated) == 600 and stored(client, auto) == generated


def test_reads_of_the_past_equal_a_model(server, client):
    def as_of(time):
        return {"filter_params": {"elanus_as_of": time}}

    def compact():
        job = client.compact(name)
        server.await_idle()
        assert client.get_compaction_state(job) == "Completed"

    name, rng, model, states = create(client, {HISTORY: 3600}), random.Random(1), {}, []
    connection = client._get_connection()  # MilvusClient does not return the timestamps of writes.
    for step in range(100):
        keys = rng.sample(range(30), 4)
        if step % 3 == 2:
            timestamp, model = connection.delete(name, f"id in {keys}").timestamp, {key: n for key, n in model.items() if key not in keys}
        else:
            timestamp = connection.upsert_rows(name, rows(*((key, step) for key in keys))).timestamp
            model = model | dict.fromkeys(keys, step)
        states.append((timestamp, model))
        if step % 20 == 10:
            server.rest("collections/flush", collectionName=name)
            compact()
    restart(server, name)
    for timestamp, expected in states:
        assert stored(client, name, **as_of(timestamp)) == expected
        hits = client.search(name, [[0, 0]], limit=50, output_fields=["n"], search_params={"params": {"elanus_as_of": timestamp}})[0]
        assert {hit["id"]: hit["entity"]["n"] for hit in hits} == expected

    timestamp, expected = states[5]
    search = AnnSearchRequest([[0, 0]], "v", {"elanus_as_of": timestamp}, 50)
    assert {hit["id"] for hit in client.hybrid_search(name, [search], RRFRanker(), 50)[0]} == set(expected)
    pages = client.search_iterator(name, [[0, 0]], batch_size=3, search_params={"elanus_as_of": timestamp})
    assert sorted(hit["id"] for page in itertools.takewhile(len, iter(pages.next, None)) for hit in page) == sorted(expected)
    hybrid = {"search": [{"data": [[0, 0]], "annsField": "v", "limit": 50}], "rerank": {"strategy": "rrf"}, "limit": 50}
    travel = {"travel_timestamp": timestamp}
    for members in {"asOf": timestamp}, {"params": {"elanus_as_of": timestamp}}, {"params": travel}:
        for route, body in ("query", {"filter": "n >= 0"}), ("search", {"data": [[0, 0]]}), ("hybrid_search", hybrid):
            assert {int(row["id"]) for row in server.rest(f"entities/{route}", collectionName=name, **body, **members)} == set(expected)
    hits = server.rest("entities/hybrid_search", collectionName=name, searchParams=travel, **hybrid)
    assert {int(hit["id"]) for hit in hits} == set(expected)
    server.rest("jobs/snapshot/create", collectionName=name, snapshotName="past", asOf=timestamp)
    job = client.restore_snapshot("past", name, "restored")
    server.await_idle()
    assert "Completed" in str(client.get_restore_snapshot_state(job))
    client.load_collection("restored")
    assert stored(client, "restored") == expected

    tomorrow = (datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)).isoformat()
    for invalid, error in ("2020-01-01T00:00:00Z", "oldest readable time is"), (tomorrow, "the time is"), ("yesterday", "ISO 8601"):
        with pytest.raises(MilvusException, match=error):
            stored(client, name, **as_of(invalid))
    client.drop_collection_properties(name, [HISTORY])
    with pytest.raises(MilvusException, match=HISTORY):
        stored(client, name, **as_of(timestamp))
    client.truncate_collection(name)
    client.alter_collection_properties(name, {HISTORY: 3600})
    with pytest.raises(CallFailed, match="oldest readable time is"):
        server.rest("jobs/snapshot/create", collectionName=name, snapshotName="late", asOf=timestamp)


def test_a_history_rejects_invented_iterator_pages_but_not_open_iterators(client):
    name = create(client, {HISTORY: 0})
    before = client._get_connection().insert_rows(name, rows(*((key, 1) for key in range(9)))).timestamp
    client.delete(name, ids=[0])
    invented = {"limit": 9, "iterator": "True", "guarantee_timestamp": before}
    with pytest.raises(MilvusException, match="oldest readable time is"):
        client.query(name, "n >= 0", **invented)
    iterators = client.query_iterator(name, batch_size=2), client.search_iterator(name, [[0, 0]], batch_size=8)
    client.delete(name, filter="n >= 0")
    with pytest.raises(MilvusException, match="oldest readable time is"):
        client.search(name, [[0, 0]], **invented)
    for pages in iterators:
        assert sorted(row["id"] for page in itertools.takewhile(len, iter(pages.next, None)) for row in page) == list(range(1, 9))


@pytest.mark.deadline
def test_an_iterator_page_from_before_the_collection_does_not_hold_back_compactions(server, client):
    name = create(client, shards=1)
    client.insert(name, rows((1, 1), (2, 2)))
    client.delete(name, ids=[1])
    server.rest("collections/flush", collectionName=name)
    client.query(name, "n >= 0", limit=1, iterator="True", guarantee_timestamp=3)
    wait_for("the purge", lambda: client.compact(name) and [each.num_rows for each in client.list_persistent_segments(name)] == [1], 10)


@pytest.fixture
def simd_server(tmp_path):
    with standalone(tmp_path, "streaming.walRecovery.persistInterval=1s", token=ROOT, environment=simd_environment()) as running:
        yield running


def test_an_index_is_replaced_under_searches_and_writes_despite_a_crash(simd_server):
    def replace(field="v", **params):
        server.rest("indexes/create", collectionName=name, indexParams=[{"fieldName": field, "params": {"elanus.replace": True, **params}}])

    def serve_until(condition):
        deadline = time.monotonic() + 600
        while True:
            client.upsert(name, [{"id": -1, "n": 0, "v": [99] * 16}])
            found = client.search(name, queries.tolist(), limit=10, search_params={"params": {"ef": 128, "elanus.search.recall": 0}})
            assert np.mean([hit["id"] in nearest[i] for i, hits in enumerate(found) for hit in hits]) >= 0.95
            if condition(index := client.describe_index(name, "v")):
                return index
            assert time.monotonic() < deadline, index
            time.sleep(0.05)

    server, client = simd_server, MilvusClient(simd_server.uri, token=ROOT)
    name, count = create(client, {"collection.autocompaction.enabled": "false"}, dim=16), 300_000 if LONG else 18_000
    queries, vectors = np.split(np.random.default_rng(1).random((20 + count, 16), dtype="f"), [20])
    nearest = [np.argsort(((vectors - query) ** 2).sum(axis=1))[:10] for query in queries]
    for part in np.split(np.arange(count), 3):
        client.insert(name, [{"id": key, "n": key % 10, "v": vectors[key]} for key in part.tolist()])
        client.flush(name)
    client.release_collection(name)
    client.alter_index_properties(name, "v", {"mmap.enabled": True})
    client.load_collection(name)
    serve_until(lambda index: index["state"] == "Finished")
    with pytest.raises(CallFailed, match="metric_type"):
        replace(index_type="HNSW", metric_type="IP")
    replace(index_type="HNSW", metric_type="L2", M=64, efConstruction=2000)
    assert client.describe_index(name, "v")["elanus.replacing"] == "HNSW"
    replace(index_type="HNSW", metric_type="L2", M=16, efConstruction=64)
    assert client.describe_index(name, "v")["state"] == "Finished"

    replace(index_type="HNSW_SQ", metric_type="L2", M=24, efConstruction=100)
    serve_until(lambda index: index["indexed_rows"] > 0)
    restart(server, name)
    assert serve_until(lambda index: index["state"] == "Finished")["index_type"] == "HNSW_SQ"
    assert "mmap.enabled" in client.describe_index(name, "v")
    for kind in "STL_SORT", "BITMAP":
        index = client.prepare_index_params()
        index.add_index("n", index_type=kind, params={"elanus.replace": True})
        client.create_index(name, index)
        assert client.describe_index(name, "n")["index_type"] == kind
        assert client.query(name, "n == 3", ["count(*)"])[0]["count(*)"] == count // 10
    assert "elanus.replace" not in str(serve_until(bool))


def test_additions_to_a_schema_can_be_retried(server, provider):
    def field(name, kind, nullable=True, **params):
        return {"fieldName": name, "dataType": kind, "nullable": nullable, "elementTypeParams": params}

    def function(output, kind, **params):
        return {"name": output, "type": kind, "inputFieldNames": ["text"], "outputFieldNames": [output], "params": params}

    name, member = next(NAMES), {"fieldName": "n", "dataType": "Array", "elementDataType": "Int32"}
    server.rest("collections/create", collectionName=name, schema={"fields": [
        field("id", "Int64", False) | {"isPrimary": True}, field("v", "FloatVector", False, dim=2),
        field("text", "VarChar", False, max_length=9, enable_analyzer=True)]})
    additions = {
        "fields/add": {"schema": field("new", "FloatVector", dim=8)},
        "struct_fields/add": {"schema": field("s", "ArrayOfStruct") | {"typeParams": {"max_capacity": 4}, "fields": [member]}},
        "add_function": {"function": function("new", "TextEmbedding", **provider[0])},
        "add_function_field": {"function": function("terms", "BM25"), "outputField": field("terms", "SparseFloatVector", False)}}
    for route, body in additions.items():
        for _ in range(2):
            server.rest(f"collections/{route}", route, collectionName=name, **body)
        with pytest.raises(CallFailed, match="duplicate|already exists"):
            server.rest(f"collections/{route}", "another key", collectionName=name, **body)


def test_an_incomplete_backfill_is_reported_until_its_cause_is_removed(server, client, provider):
    name, schema = next(NAMES), client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=9)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    client.create_collection(name, schema=schema, index_params=client.prepare_index_params("v"), consistency_level="Strong")
    client.insert(name, [{"id": key, "text": text, "v": [1, 0]} for key, text in enumerate(["good", "bad", "fine"], 1)])
    client.add_collection_field(name, "new", DataType.FLOAT_VECTOR, dim=8, nullable=True)
    client.add_collection_function(name, Function("f", FunctionType.TEXTEMBEDDING, ["text"], ["new"], params=provider[0]))
    with pytest.raises(MilvusException, match="drop_function_field"):
        client.drop_collection_function(name, "f")
    client.create_index(name, client.prepare_index_params("new", metric_type="COSINE"), sync=False)
    with pytest.raises(CallFailed, match="backfill"):
        server.rest("entities/search", collectionName=name, annsField="new", ids=[3])
    wait_for("the failure", lambda: client.describe_index(name, "new")["state"] == "Failed")

    client.delete(name, ids=[2])
    server.rest("collections/flush", collectionName=name)
    client.compact(name)
    client.insert(name, [{"id": 4, "text": "", "v": [1, 0]}])
    assert [len(hits) for hits in client.search(name, ids=[1, 4], anns_field="new")] == [2, 0]
    client.drop_collection_function(name, "f")


def test_a_backfill_resumes_after_a_restore(tmp_path, provider):
    (remote, may_backfill), endpoints = provider, "elanus.model.allowedEndpoints=http://127.0.0.1:*"
    with standalone(tmp_path / "source", endpoints) as source:
        client = MilvusClient(source.uri)
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("text", DataType.VARCHAR, max_length=9).add_field("v", DataType.FLOAT_VECTOR, dim=2)
        client.create_collection("notes", schema=schema)
        client.insert("notes", [{"id": key, "text": str(key), "v": [1, key]} for key in range(60)])
        may_backfill.clear()
        client.add_collection_field("notes", "new", DataType.FLOAT_VECTOR, dim=8, nullable=True)
        client.add_collection_function("notes", Function("new", FunctionType.TEXTEMBEDDING, ["text"], ["new"], params=remote))
        client.create_index("notes", client.prepare_index_params("new", metric_type="L2"), sync=False)
        source.run("backup", "--to", tmp_path / "backup")
    may_backfill.set()
    with standalone(tmp_path / "target", endpoints) as target:
        target.run("restore", "--from", tmp_path / "backup")
        client = MilvusClient(target.uri)
        target.await_idle()
        assert client.describe_index("notes", "new")["state"] == "Finished"


def test_a_model_is_changed_under_searches_and_writes_despite_a_crash(server, client, provider):
    """If $LONG is set, the new model is MiniLM in the directory $MODELS."""
    def finds_itself(field, key, **options):
        return client.search(name, [texts[key]], anns_field=field, limit=1, **options)[0][0]["id"] == key

    def serve_until(condition):
        def serve():
            key = rng.randrange(len(texts))
            client.upsert(name, [{"id": key, "n": 1}], partial_update=True)
            assert finds_itself("old", key)
            return condition(client.describe_index(name, "new"))

        wait_for("the backfill", serve, 600)

    def index_on(field):
        index = client.prepare_index_params()
        index.add_index(field, index_type="FLAT", metric_type="L2")
        return index

    (remote, may_backfill), name, rng, schema = provider, next(NAMES), random.Random(1), client.create_schema()
    words = ["river", "engine", "violin", "harvest", "glacier", "market", "tiger", "planet", "winter", "doctor", "castle", "bread"]
    texts = [" ".join(each) for each in itertools.combinations_with_replacement(words, 6)][:10_000:2]
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("n", DataType.INT64)
    schema.add_field("text", DataType.VARCHAR, max_length=100)
    schema.add_field("old", DataType.FLOAT_VECTOR, dim=8)
    schema.add_function(Function("first", FunctionType.TEXTEMBEDDING, ["text"], ["old"], params=remote))
    client.create_collection(name, schema=schema, index_params=index_on("old"), consistency_level="Strong",
                             properties={"collection.autocompaction.enabled": str(LONG)})
    for first in range(0, len(texts), 100):
        client.insert(name, [{"id": key, "n": 0, "text": texts[key]} for key in range(first, first + 100)])

    may_backfill.clear()
    dim, model = (384, {"provider": "onnx", "model_name": "MiniLM"}) if LONG else (8, remote)
    client.add_collection_field(name, "new", DataType.FLOAT_VECTOR, dim=dim, nullable=True)
    client.add_collection_function(name, Function("second", FunctionType.TEXTEMBEDDING, ["text"], ["new"], params=model))
    client.create_index(name, index_on("new"), sync=False)
    if not LONG:  # A local model cannot be stalled for the ten seconds that the search waits.
        with pytest.raises(CallFailed, match="backfill"):
            server.rest("entities/search", collectionName=name, annsField="new", data=["river"])
    may_backfill.set()
    serve_until(lambda index: 2000 < index["indexed_rows"] < 5000)
    restart(server, name)
    serve_until(lambda index: index["state"] == "Finished")

    assert all(finds_itself("new", key) for key in range(0, len(texts), 50))
    server.rest("collections/drop_function_field", collectionName=name, functionName="first")
    assert len(client.search(name, ["river"], limit=6000)[0]) == len(stored(client, name)) == len(texts)
    client.upsert(name, [{"id": 1, "n": 0, "text": ""}])
    client.upsert(name, [{"id": 1, "n": 2}, {"id": 2, "n": 2}], partial_update=True)
    assert [row["new"] is None for row in client.get(name, [1, 2])] == [True, False]
