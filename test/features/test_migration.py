"""Tests the passes of `elanus migrate` from a source that is in use. test_export.py covers the data types.

Requires pymilvus.
"""
import concurrent.futures
import contextlib
import itertools
import json
import random
import urllib.request

import grpc
import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient, MilvusException
from pymilvus.grpc_gen import milvus_pb2

from harness import LONG, SEED, CallFailed
from harness.process import Process, wait_for
from harness.server import standalone

NAMES = (f"c{number}" for number in itertools.count())
LOCK = "elanus.migration.lock"
FIRST_PAGE_ROWS = 64
MAX_PARTITIONS = 4


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("source"), "quotaAndLimits.limits.maxQueryResultWindow=1000") as started:
        yield started


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("target"), f"rootCoord.maxPartitionNum={MAX_PARTITIONS}") as started:
        yield started


def create(source, keys, database="default", **properties):
    name, client = next(NAMES), MilvusClient(source.uri, db_name=database)
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("text", DataType.VARCHAR, max_length=10, enable_analyzer=True).add_field("updated", DataType.INT64, nullable=True)
    client.create_collection(name, schema=schema, index_params=client.prepare_index_params("vector"), properties=properties)
    write(source, name, keys, "first", dbName=database)
    return name


def write(server, name, keys, text, route="upsert", updated=lambda key: key, **options):
    server.rest(f"entities/{route}", collectionName=name, **options,
                data=[{"id": key, "vector": [1, key], "text": text, "updated": updated(key)} for key in keys])


def delete(server, name, keys):
    server.rest("entities/delete", collectionName=name, filter=f"id in {list(keys)}")


def contents(server, name):
    client = MilvusClient(server.uri)
    return {partition: [dict(row) for row in client.query(name, "id >= 0", ["*"], partition_names=[partition], consistency_level="Strong")]
            for partition in client.list_partitions(name)}


def migrate(server, uri, name, *options, status=0):
    return server.json("migrate", "--from", uri, "--collection", name, *options, status=status)[0]


@contextlib.contextmanager
def intercepted(source, on_page, on_description=lambda _: None):
    """Yields the URI of a relay to `source`. `on_page` gets each query for the page after a key, and `on_description` each description
    of a collection. Both may change it."""
    class Relay(grpc.GenericRpcHandler):
        def service(self, call):
            def forward(request, _):
                query = call.method.endswith("/Query") and milvus_pb2.QueryRequest.FromString(request)
                if query and query.expr.startswith("id > ") and "count(*)" not in query.output_fields:
                    on_page(query)
                    request = query.SerializeToString()
                response = channel.unary_unary(call.method)(request)
                if call.method.endswith("/DescribeCollection"):
                    on_description(description := milvus_pb2.DescribeCollectionResponse.FromString(response))
                    return description.SerializeToString()
                return response

            return grpc.unary_unary_rpc_method_handler(forward)

    unlimited = [("grpc.max_receive_message_length", -1)]
    with grpc.insecure_channel(f"127.0.0.1:{source.port}", unlimited) as channel, concurrent.futures.ThreadPoolExecutor() as pool:
        relay = grpc.server(pool, [Relay()])
        port = relay.add_insecure_port("127.0.0.1:0")
        relay.start()
        try:
            yield f"http://127.0.0.1:{port}"
        finally:
            relay.stop(0)


def once(action):
    pending = [action]
    return lambda _: pending and pending.pop()()


def test_passes_apply_only_the_changes_of_rows_and_definition(source, server):
    name, client = create(source, range(300), owner="ann", team="a"), MilvusClient(source.uri)
    client.create_partition(name, "old")
    write(source, name, [1000], "old", partitionName="old")
    client.create_alias(name, "before")
    first = server.run("migrate", "--from", source.uri, "--collection", name).stdout
    assert "NOT finished" in first and "--final" in first and "will take about" in first and "verified" not in first
    assert contents(server, name) == contents(source, name)

    client.release_collection(name)
    client.drop_partition(name, "old")
    client.create_partition(name, "new")
    client.drop_index(name, "vector")
    client.create_index(name, client.prepare_index_params("vector", index_type="HNSW", metric_type="L2"))
    client.add_collection_field(name, "added", DataType.INT32, nullable=True)
    client.alter_collection_field(name, "text", {"max_length": 20})
    client.alter_collection_properties(name, {"owner": "bob"})
    client.drop_collection_properties(name, ["team"])
    client.drop_alias("before")
    client.create_alias(name, "after")
    client.load_collection(name)
    delete(source, name, [0, 7, 150, 299])
    write(source, name, [7], "first", partitionName="new")
    write(source, name, [5, 200, 400], "longer than ten")
    second = migrate(server, source.uri, name)
    assert (second["written"], second["deleted"], second["verified"]) == (4, 4, False)

    last = migrate(server, source.uri, name, "--final")
    assert (last["rows"], last["written"], last["deleted"], last["verified"]) == (298, 0, 0, True)
    assert contents(server, name) == contents(source, name)
    described = MilvusClient(server.uri).describe_collection(name)
    assert described["aliases"] == ["after"]
    assert [described["properties"].get(key) for key in ("owner", "team", LOCK)] == ["bob", None, None]
    assert MilvusClient(server.uri).describe_index(name, "vector")["index_type"] == "HNSW"


def test_no_write_of_an_application_is_overwritten(source, server):
    name, abandoned = create(source, range(3)), create(source, range(3))
    source.rest("partitions/create", collectionName=name, partitionName="empty")
    both = "--collection", abandoned
    migrate(server, source.uri, name, *both)
    server.put_object("rows.json", json.dumps([{"id": 9, "vector": [1, 0], "text": ""}]).encode())
    for attempt in (lambda: write(server, name, [9], "mine", "insert"), lambda: write(server, name, [1], "mine"),
                    lambda: delete(server, name, [1]), lambda: server.rest("collections/truncate", collectionName=name),
                    lambda: server.rest("partitions/drop", collectionName=name, partitionName="empty"),
                    lambda: server.rest("jobs/import/create", collectionName=name, files=[["rows.json"]])):
        with pytest.raises(CallFailed, match="read-only while it is being migrated"):
            attempt()

    server.rest("collections/drop_properties", collectionName=abandoned, propertyKeys=[LOCK])
    write(server, abandoned, [1], "mine")
    held, failed = server.json("migrate", "--from", source.uri, "--collection", name, *both, "--final", status=1)
    assert "applications may have written" in failed["error"] and not held["verified"]
    assert migrate(server, source.uri, name, "--final")["skipped"] is False
    write(server, name, [1], "mine")
    assert migrate(server, source.uri, name, "--final")["skipped"]
    assert [row["text"] for each in (name, abandoned) for row in contents(server, each)["_default"]] == ["first", "mine", "first"] * 2


@pytest.mark.parametrize("command", ["migrate", "import"])
def test_generated_keys_exceed_the_copied_ones(source, server, command, tmp_path):
    def insert(each, **key):
        return MilvusClient(each.uri).insert(name, [{"vector": [1, 0], **key}])["ids"][0]

    name = next(NAMES)
    for each in source, server:
        MilvusClient(each.uri).create_collection(name, dimension=2, auto_id=True)
    ahead = insert(server) + 100_000
    server.rest("collections/drop", collectionName=name)
    source.rest("collections/alter_properties", collectionName=name, properties={"allow_insert_auto_id": "true"})
    insert(source, id=ahead)

    if command == "migrate":
        migrate(server, source.uri, name, "--final")
    else:
        source.run("export", name, "--output", tmp_path / "rows.parquet")
        server.run("import", tmp_path / "rows.parquet", "--collection", name)

    assert insert(server) > ahead


def test_an_overtaken_command_cannot_write_to_the_finished_target(source, server):
    def overtake():
        migrate(server, source.uri, name, "--final")
        write(server, name, [100], "mine")

    name = create(source, range(200))
    with intercepted(source, once(overtake)) as uri:
        assert "has taken over" in migrate(server, uri, name, status=1)["error"]
    assert [row["text"] for row in contents(server, name)["_default"]] == ["first"] * 100 + ["mine"] + ["first"] * 99


def test_a_killed_pass_leaves_the_target_read_only_and_is_continued(source, server, tmp_path):
    def kill():
        wait_for("the first page", lambda: server.rows(name, ["count(*)"]) == [{"count(*)": FIRST_PAGE_ROWS}])
        process.kill()

    name = create(source, range(1500))  # More rows than the source returns at once.
    with intercepted(source, once(kill)) as uri:
        process = Process(server.client_command("migrate", "--from", uri, "--collection", name, "--final"), tmp_path / "log")
        process.start()
        wait_for("the kill", lambda: not process.is_alive())
    with pytest.raises(CallFailed, match="read-only"):
        delete(server, name, [1])
    last = migrate(server, source.uri, name, "--final")
    assert (last["rows"], last["written"]) == (1500, 1500 - FIRST_PAGE_ROWS)


def test_a_failed_or_partial_read_deletes_nothing(source, server):
    def truncate(query):
        query.expr = "id < 0"

    name = create(source, range(200))
    migrate(server, source.uri, name)
    copied = contents(server, name)
    with intercepted(source, truncate) as uri:
        assert migrate(server, uri, name)["deleted"] == 0
        delete(source, name, [1])
        assert "returned only" in migrate(server, uri, name, "--final", "--merge-duplicates", status=1)["error"]
    with intercepted(source, once(lambda: source.rest("collections/release", collectionName=name))) as uri:
        assert "not loaded" in migrate(server, uri, name, status=1)["error"]
    source.rest("collections/drop", collectionName=name)
    source.rest("collections/create", collectionName=name, dimension=2)
    assert "may have dropped" in migrate(server, source.uri, name, status=1)["error"]
    assert contents(server, name) == copied


def test_the_copy_of_a_dropped_collection_is_reported_and_kept(source, server):
    source.rest("databases/create", dbName="shrinking")
    dropped, _ = (create(source, [1], "shrinking") for _ in range(2))
    command = "migrate", "--from", source.uri, "--db", "shrinking"
    server.run(*command)
    source.rest("collections/drop", dbName="shrinking", collectionName=dropped)
    assert f"the source has no collection shrinking.{dropped}" in server.run(*command, "--final").stderr
    assert dropped in server.rest("collections/list", dbName="shrinking")


def test_the_last_pass_fails_if_the_source_is_still_written(source, server):
    name = create(source, range(1500))
    migrate(server, source.uri, name, "--time-field", "updated")
    # The key 1400 is in no sample, and only the first write changes the row count.
    for action, options in ((lambda: write(source, name, [2000], "new"), []), (lambda: write(source, name, [1], "second"), []),
                            (lambda: write(source, name, [1400], "second", updated=lambda _: 5000), ["--time-field", "updated"])):
        with intercepted(source, once(action)) as uri:
            assert "still being written" in migrate(server, uri, name, "--final", *options, status=1)["error"]
    source.rest("collections/flush", collectionName=name)
    source.await_idle()
    with intercepted(source, once(lambda: write(source, name, [1300], "second"))) as uri:
        assert "rows were replaced" in migrate(server, uri, name, "--final", status=1)["error"]


def test_a_time_field_spares_only_the_rows_whose_time_is_old_and_unchanged(source, server):
    name, options = create(source, range(200)), ("--time-field", "updated")
    write(source, name, [3], "first", updated=lambda _: None)
    migrate(server, source.uri, name, *options)

    write(source, name, [1], "advanced", updated=lambda _: 500)
    write(source, name, [100], "late", updated=lambda _: 2)
    write(source, name, [199], "same tick")
    write(source, name, [3], "no time", updated=lambda _: None)
    write(source, name, [300], "new, old", updated=lambda _: 0)
    delete(source, name, [50])
    last = server.run("migrate", "--from", source.uri, "--collection", name, "--final", *options).stdout

    assert "verified, relying on an unchanged updated for 195 rows" in last and "NOT finished" not in last
    assert contents(server, name) == contents(source, name)


def test_the_last_pass_renews_rows_that_would_expire_before_their_originals(source, server):
    name = create(source, range(3), **{"collection.ttl.seconds": "3600"})
    migrate(server, source.uri, name)
    write(source, name, [1], "first")
    assert migrate(server, source.uri, name, "--final")["written"] == 3


def properties(server, name):
    return MilvusClient(server.uri).describe_collection(name)["properties"]


def test_a_clash_of_aliases_unlocks_no_collection(source, server):
    first, second = create(source, range(3), **{"collection.deleteRate.max.mb": "0"}), create(source, range(3))
    source.rest("aliases/create", collectionName=second, aliasName="clash")
    server.rest("collections/create", collectionName="clash", dimension=2)
    both = "--collection", second, "--final"
    assert not migrate(server, source.uri, first, *both, status=1)["verified"] and LOCK in properties(server, first)

    source.rest("collections/drop_properties", collectionName=first, propertyKeys=["collection.deleteRate.max.mb"])
    write(source, first, [1], "second")
    server.rest("collections/drop", collectionName="clash")
    assert migrate(server, source.uri, first, *both)["verified"]
    assert contents(server, first) == contents(source, first)


def test_an_interrupted_handover_is_finished_only_by_a_comparison(source, server):
    finished, unlocked, locked = names = [create(source, range(3)) for _ in range(3)]
    migrate(server, source.uri, finished, "--final")
    migrate(server, source.uri, unlocked, "--collection", locked)
    server.rest("collections/drop_properties", collectionName=unlocked, propertyKeys=[LOCK])
    command = "migrate", "--from", source.uri, "--final", *(f"--collection={name}" for name in names)
    for name in names:
        write(source, name, [1], "second")
    assert ["in the row 1" in result.get("error", "") for result in server.json(*command, status=1)] == [True, True, False]
    assert [row["text"] for row in contents(server, unlocked)["_default"]] == ["first"] * 3 and LOCK in properties(server, locked)

    for name in names:
        write(source, name, [1], "first")
    assert [(result["verified"], result["skipped"]) for result in server.json(*command)] == [(True, False)] * 3
    assert all(result["skipped"] for result in server.json(*command))


def test_the_last_pass_notices_upserts_while_it_reads_another_collection(source, server):
    name, other = create(source, range(1500)), create(source, range(200))
    options = "--collection", other, "--time-field", "updated"
    migrate(server, source.uri, name, *options)
    source.rest("collections/flush", collectionName=name)
    source.await_idle()
    # Each write evades the other checks: the first is of a sealed row, and the others replace a growing one.
    for key, time, evidence in (1400, 1400, "were replaced"), (1400, 5000, "has advanced"), (1, 1, "changed after its pass"):
        write(source, name, [1], "first")
        act = once(lambda key=key, time=time: write(source, name, [key], "second", updated=lambda _: time))
        with intercepted(source, lambda query, act=act: query.collection_name == other and act(query)) as uri:
            assert evidence in migrate(server, uri, name, *options, "--final", status=1)["error"]


def test_an_unfinished_copy_has_the_rules_of_its_source_and_is_not_copied(source, server, tmp_path):
    name, client = next(NAMES), MilvusClient(source.uri)
    client.create_collection(name, dimension=2, auto_id=True, properties={"elanus.insert.onConflict": "error"})
    client.insert(name, [{"vector": [1, 0]}])
    migrate(server, source.uri, name)
    assert contents(server, name) == contents(source, name)
    assert {key: value for key, value in properties(server, name).items() if "migration" not in key} == properties(source, name)
    assert "unfinished migration" in server.run("export", name, "--output", tmp_path / "rows.parquet", status=1).stderr
    client.drop_collection(name)
    assert "unfinished migration" in migrate(source, server.uri, name, status=1)["error"]


def test_a_dynamic_key_that_a_later_field_hides_is_copied(source, server):
    name, client = next(NAMES), MilvusClient(source.uri)
    client.create_collection(name, dimension=2)
    client.insert(name, [{"id": 1, "vector": [1, 0], "x": 5, "y": 6}])
    client.add_collection_field(name, "x", DataType.INT64, nullable=True, default_value=7)
    assert "the field hides the key" in server.run("migrate", "--from", source.uri, "--collection", name).stderr
    assert migrate(server, source.uri, name, "--final")["written"] == 0
    assert contents(server, name) == contents(source, name)


def test_a_quota_that_stops_the_sources_writes_is_set_at_the_handover(source, server):
    quota = "collection.insertRate.max.mb"
    followed, created = create(source, [1]), create(source, [1])
    migrate(server, source.uri, followed)
    write(source, followed, [2], "second")
    for name in followed, created:
        source.rest("collections/alter_properties", collectionName=name, properties={quota: "0"})
    warnings = server.run("migrate", "--from", source.uri, "--collection", followed, "--collection", created, "--final").stderr
    assert warnings.count(f"{quota} is 0") == 2
    assert all(contents(server, name) == contents(source, name) and properties(server, name)[quota] == "0" for name in (followed, created))


def test_copies_row_policies_and_follows_their_changes(source, server):
    name, client, copy = create(source, range(4)), MilvusClient(source.uri), MilvusClient(server.uri)
    client.alter_collection_properties(name, {"rls.enabled": "true"})
    client.create_row_policy(name, "own", "permissive", ["query"], using_expr="id in $current_principal_tags['keys']")
    client.set_rls_principal_tags(name, "ann", {"keys": [0], "old": 1})
    client.set_rls_principal_tags(name, "bob", {"keys": [1]})
    client.create_row_policy(name, "recent", "restrictive", ["query"], using_expr="updated == 1")
    migrate(server, source.uri, name)
    client.drop_row_policy(name, "recent")
    source.rest("collections/fields/drop", collectionName=name, fieldName="updated")  # This needs a new copy.
    client.delete_rls_principal_tags(name, "bob")
    client.delete_rls_principal_tags(name, "ann", ["old"])
    client.set_rls_principal_tags(name, "ann", {"keys": [2, 3]})
    client.create_row_policy(name, "limit", "restrictive", ["query"], using_expr="not (id == 3)")

    migrate(server, source.uri, name, "--final")

    assert copy.list_row_policies(name) == client.list_row_policies(name)
    assert copy.list_rls_principals(name) == ["ann"]
    assert copy.get_rls_principal_tags(name, "ann") == {"keys": [2, 3]}
    assert [row["id"] for row in server.json("query", name, "--principal", "ann")] == [2]
    assert len(copy.query(name, "id >= 0", skip_rls=True)) == 4


def definition(server, name):
    """Returns the description of a collection and its indexes, without ids, times and states."""
    client = MilvusClient(server.uri)
    described = client.describe_collection(name)
    fields = json.loads(json.dumps(described["fields"], default=str),
                        object_hook=lambda member: {key: value for key, value in member.items() if key != "field_id"})
    indexes = [client.describe_index(name, index) for index in sorted(client.list_indexes(name))]
    return {"fields": fields, "aliases": sorted(described["aliases"]),
            **{key: described[key] for key in ("description", "consistency_level", "enable_dynamic_field")},
            "properties": {key: value for key, value in described["properties"].items() if key not in ("elanus.migration", "max_field_id")},
            "indexes": [{key: value for key, value in index.items() if not key.endswith(("rows", "state"))} for index in indexes]}


def test_a_definition_that_only_alterations_can_produce_is_copied(source, server):
    name, client = next(NAMES), MilvusClient(source.uri)
    schema = client.create_schema(enable_dynamic_field=True).add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=2).add_field("info", DataType.JSON)
    schema.add_field("text", DataType.VARCHAR, max_length=20, default_value="a long default")
    part = client.create_struct_field_schema().add_field("size", DataType.INT64).add_field("weight", DataType.INT64)
    schema.add_field("parts", DataType.ARRAY, element_type=DataType.STRUCT, struct_schema=part, max_capacity=4)
    client.create_collection(name, schema=schema)
    client.insert(name, [{"id": 1, "vector": [1, 0], "info": {"a": 1}, "color": 2, "parts": [{"size": 1, "weight": 2}] * 3}])
    indexes = client.prepare_index_params("vector", index_type="AUTOINDEX", metric_type="L2")
    for field, path in ("info", 'info["a"]'), ("color", "color"):
        indexes.add_index(field, index_type="INVERTED", params={"json_path": path, "json_cast_type": "double"})
    client.create_index(name, indexes)
    for index in "vector", "info/a":
        client.alter_index_properties(name, index, {"mmap.enabled": "false"})
    client.alter_collection_field(name, "text", {"max_length": 3})
    client.alter_collection_field(name, "parts[size]", {"max_capacity": 2})
    client.alter_collection_properties(name, {"collection.description": "long " * 300})
    client.load_collection(name)
    assert migrate(server, source.uri, name, "--final")["verified"]
    assert (definition(server, name), contents(server, name)) == (definition(source, name), contents(source, name))


def test_changes_that_the_api_can_repeat_keep_the_rows_of_the_copy(source, server):
    rule = {"elanus.upsert.versionField": "version", "elanus.upsert.versionRule": "next"}
    name, client = next(NAMES), MilvusClient(source.uri)
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("version", DataType.INT64, mmap_enabled=True)
    schema.add_field("ends", DataType.TIMESTAMPTZ, default_value="2099-06-01T00:00:00Z")
    client.create_collection(name, schema=schema, index_params=client.prepare_index_params("vector"),
                             properties=rule | {"ttl_field": "ends"})
    client.insert(name, [{"id": 1, "vector": [1, 0], "version": 1}])
    migrate(server, source.uri, name)

    client.release_collection(name)
    client.drop_collection_properties(name, [*rule, "ttl_field"])
    client.alter_collection_properties(name, {"collection.ttl.seconds": 3600, "timezone": "Asia/Tokyo"})
    client.alter_collection_field(name, "version", {"field.description": "counts the writes"})
    client.load_collection(name)
    client.add_collection_field(name, "later", DataType.FLOAT_VECTOR, dim=2, nullable=True)
    notes = server.run("migrate", "--from", source.uri, "--collection", name).stderr
    assert "anew" not in notes and "later of " + name + " has no index" in notes

    client.create_index(name, client.prepare_index_params("later", index_name="own", index_type="FLAT", metric_type="L2"))
    assert "anew" not in server.run("migrate", "--from", source.uri, "--collection", name, "--final").stderr
    assert (definition(server, name), contents(server, name)) == (definition(source, name), contents(source, name))


def test_a_field_that_was_dropped_and_added_again_needs_a_new_copy(source, server):
    name, client = create(source, range(3)), MilvusClient(source.uri)
    command = "migrate", "--from", source.uri, "--collection", name, "--time-field", "updated"
    client.add_collection_field(name, "email", DataType.VARCHAR, max_length=10, nullable=True)
    client.upsert(name, [{"id": 1, "email": "a@b.c"}], partial_update=True)
    server.run(*command)
    server.rest("aliases/create", collectionName=name, aliasName="trial")
    source.rest("collections/fields/drop", collectionName=name, fieldName="email")
    client.add_collection_field(name, "email", DataType.VARCHAR, max_length=10, nullable=True)

    notes = server.run(*command, "--final").stderr
    assert f"copying all 3 rows of {name} anew, because the source has dropped its field email" in notes
    assert "keeps its alias trial" in notes
    assert contents(server, "trial") == contents(source, name)
    assert not [each for each in server.rest("collections/list") if each.startswith("elanus_migration")]


def test_a_migration_that_lacks_the_lock_cannot_drop_or_alter_a_collection(server):
    name, client, run = next(NAMES), MilvusClient(server.uri), {"client_request_id": "elanus-migrate/earlier/1"}
    for each in name, name + "_new":
        client.create_collection(each, dimension=2, properties={LOCK: "later"})
    for attempt in (lambda: client.drop_collection(name, **run), lambda: client.release_collection(name, **run),
                    lambda: client.add_collection_field(name, "x", DataType.INT64, nullable=True, **run)):
        with pytest.raises(MilvusException, match="has taken over"):
            attempt()
    body = json.dumps({"collectionName": name, "successorName": name + "_new"}).encode()
    request = urllib.request.Request(f"{server.uri}/v2/vectordb/collections/replace", body, {"Client-Request-Id": run["client_request_id"]})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
        assert "has taken over" in json.load(response)["message"]


def test_a_migration_drops_aliases_only_of_locked_collections(server):
    name, client, run = next(NAMES), MilvusClient(server.uri), {"client_request_id": "elanus-migrate/earlier/1"}
    client.create_collection(name, dimension=2, properties={LOCK: "later"})
    for alias in "left_over", "in_use":
        client.create_alias(name, alias)
    client.drop_alias("left_over", **run)
    client.drop_collection_properties(name, [LOCK])
    with pytest.raises(MilvusException, match="has taken over"):
        client.drop_alias("in_use", **run)
    assert server.rest("aliases/list", collectionName=name) == ["in_use"]


def test_aliases_that_a_last_pass_could_not_create_stay_the_users(source, server):
    name, other, aliases = create(source, [1]), next(NAMES), ["refused", "untried"]
    server.rest("collections/create", collectionName=other, dimension=2)
    for alias in aliases:
        source.rest("aliases/create", collectionName=name, aliasName=alias)
        server.rest("aliases/create", collectionName=other, aliasName=alias)
    migrate(server, source.uri, name, "--final", status=1)

    for alias in aliases:
        server.rest("aliases/alter", collectionName=name, aliasName=alias)
    migrate(server, source.uri, name)
    assert sorted(server.rest("aliases/list", collectionName=name)) == aliases


def test_the_aliases_of_a_failed_last_pass_follow_the_source(source, server):
    blue, green = create(source, [1]), create(source, [1])
    for name, alias in (blue, "live"), (green, "obsolete"), (green, "taken"):
        source.rest("aliases/create", collectionName=name, aliasName=alias)
    server.rest("collections/create", collectionName="taken", dimension=2)
    migrate(server, source.uri, blue, "--collection", green, "--final", status=1)
    assert [server.rest("aliases/list", collectionName=name) for name in (blue, green)] == [["live"], ["obsolete"]]

    server.rest("collections/drop", collectionName="taken")
    source.rest("aliases/drop", aliasName="obsolete")
    source.rest("aliases/alter", collectionName=green, aliasName="live")
    migrate(server, source.uri, green, "--final")
    assert sorted(server.rest("aliases/list", collectionName=green)) == ["live", "taken"]


def test_a_partition_that_goes_during_a_pass_is_left_to_the_next_one(source, server):
    def remove():
        client.release_partitions(name, partitions)
        for partition in "dropped", "recreated":
            client.drop_partition(name, partition)
        client.create_partition(name, "recreated")
        write(source, name, [700], "new", partitionName="recreated")

    name, client, partitions = create(source, range(200)), MilvusClient(source.uri), ["dropped", "recreated", "released"]
    for key, partition in enumerate(partitions, 500):
        client.create_partition(name, partition)
        write(source, name, [key], "old", partitionName=partition)
    with intercepted(source, once(remove)) as uri:
        notes = server.run("migrate", "--from", uri, "--collection", name, "--time-field", "updated").stderr
    assert notes.count("left to the next pass") == 3
    assert "not loaded" in migrate(server, source.uri, name, "--final", status=1)["error"]
    client.load_partitions(name, ["released"])
    migrate(server, source.uri, name, "--final", "--time-field", "updated")
    assert contents(server, name) == contents(source, name)


def test_a_partition_can_be_replaced_at_the_limit(source, server):
    name, client = create(source, [1]), MilvusClient(source.uri)
    for day in range(1, MAX_PARTITIONS):
        client.create_partition(name, f"day{day}")
    migrate(server, source.uri, name)
    client.release_partitions(name, ["day1"])
    client.drop_partition(name, "day1")
    client.create_partition(name, "today")
    client.load_collection(name)
    write(source, name, [2], "new", partitionName="today")
    assert migrate(server, source.uri, name, "--final")["verified"]
    assert contents(server, name) == contents(source, name)


def test_a_copy_may_have_fewer_replicas(source, server):
    name, replicas = create(source, [1]), "collection.replica.number"

    def add_replicas(description):
        description.properties.add(key=replicas, value="2")

    with intercepted(source, lambda _: None, add_replicas) as uri:
        assert "replica count" in migrate(server, uri, name, status=1)["error"]
        server.rest("collections/drop_properties", collectionName=name, propertyKeys=[replicas])
        assert migrate(server, uri, name, "--final")["verified"]


def test_a_property_can_have_the_name_of_an_option(source, server):
    name, client = create(source, [1], description="property"), MilvusClient(source.uri)
    client.alter_collection_properties(name, {"collection.description": "option"})
    migrate(server, source.uri, name)
    client.alter_collection_properties(name, {"description": "new property"})
    migrate(server, source.uri, name, "--final")
    assert definition(server, name) == definition(source, name)


def test_the_last_pass_takes_a_repeated_name_and_a_time_beyond_the_integers(source, server):
    name, client = create(source, [1]), MilvusClient(source.uri)
    client.add_collection_field(name, "time", DataType.DOUBLE, nullable=True, default_value=1e19)
    migrate(server, source.uri, name, "--time-field", "time")
    assert migrate(server, source.uri, name, "--collection", name, "--time-field", "time", "--final")["verified"]


def test_a_null_beside_a_default_stays_null(source, server):
    def add_default(description):
        description.schema.fields[3].default_value.long_data = 7

    name = create(source, [1])
    write(source, name, [2], "imported", updated=lambda _: None)
    with intercepted(source, lambda _: None, add_default) as uri:
        migrate(server, uri, name, "--final")
    write(server, name, [3], "new", updated=lambda _: None)
    assert [row["updated"] for row in contents(server, name)["_default"]] == [1, None, 7]


def test_a_page_may_exceed_its_limit_and_the_size_of_a_request(source, server):
    def from_20_segments(query):
        limit = next(each for each in query.query_params if each.key == "limit")
        limits.append(int(limit.value))
        limit.value = str(20 * limits[-1])

    name, client, limits, text = next(NAMES), MilvusClient(source.uri), [], "x" * 45_000
    client.create_collection(name, dimension=2)
    client.add_collection_field(name, "text", DataType.VARCHAR, max_length=len(text), nullable=True)
    for first in range(0, 1000, 100):
        client.insert(name, [{"id": key, "vector": [1, 0], "text": text, "more": text} for key in range(first, first + 100)])
    with intercepted(source, from_20_segments) as uri:
        assert migrate(server, uri, name)["written"] == 1000
    assert 20 * limits[0] * 2 * len(text) > 64 << 20 and limits[1] <= limits[0] // 20


def test_a_cursor_that_does_not_advance_ends_the_pass(source, server):
    name = create(source, range(200))
    with intercepted(source, lambda query: setattr(query, "expr", "id > 5")) as uri:
        assert "returned the key 6 when it was asked for those above 63" in migrate(server, uri, name, status=1)["error"]


class Changes:
    """Changes the definition, the aliases and the rows of a collection at random."""

    def __init__(self, source, rng):
        self.source, self.rng, self.client, self.clock = source, rng, MilvusClient(source.uri), itertools.count(100)
        self.name = create(source, range(30))

    def fields(self):
        return {field["name"]: field for field in self.client.describe_collection(self.name)["fields"]}

    def rows(self):
        partitions, rng = self.client.list_partitions(self.name), self.rng
        extra = {name: rng.choice([None, 1, 2]) for name in self.fields().keys() & {"a", "b"}}
        if self.client.describe_collection(self.name)["enable_dynamic_field"]:
            extra = {"a": 5} | extra
        keys = rng.sample(range(40), 6)
        self.client.delete(self.name, keys)
        rows = [{"id": key, "vector": [1, key], "text": "new", "updated": next(self.clock), **extra} for key in keys[2:]]
        self.client.insert(self.name, rows, partition_name=rng.choice(partitions))

    def field(self):
        name = self.rng.choice("ab")
        if name in self.fields():
            self.source.rest("collections/fields/drop", collectionName=self.name, fieldName=name)
            if self.rng.random() < 0.5:
                return
        self.client.add_collection_field(self.name, name, DataType.INT64, nullable=True, **self.rng.choice([{}, {"default_value": 9}]))

    def field_setting(self):
        settings = {"max_length": self.rng.randint(3, 20)}, {"field.description": str(next(self.clock))}, {"mmap.enabled": "true"}
        self.client.alter_collection_field(self.name, "text", self.rng.choice(settings))

    def function(self):
        if "terms" in self.fields():
            self.source.rest("collections/drop_function_field", collectionName=self.name, functionName="bm25")
            return
        terms = self.client.create_schema().add_field("terms", DataType.SPARSE_FLOAT_VECTOR).fields[0]
        self.client.add_function_field(self.name, terms, Function("bm25", FunctionType.BM25, ["text"], ["terms"]),
                                       self.client.prepare_index_params("terms", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25"))

    def setting(self):
        key, value = self.rng.choice([("owner", str(next(self.clock))), ("timezone", "Asia/Tokyo"), ("mmap.enabled", "true"),
                                      ("collection.ttl.seconds", "3600"), ("dynamicfield.enabled", "true"),
                                      ("consistency_level", "Strong"), ("collection.description", "changed")])
        if key in properties(self.source, self.name) and key != "timezone":
            self.client.drop_collection_properties(self.name, [key])
        else:
            self.client.alter_collection_properties(self.name, {key: value})

    def index(self):
        field, kind = self.rng.choice([("vector", "FLAT"), ("vector", "AUTOINDEX"), ("text", "INVERTED"), ("text", "TRIE")])
        for index in self.client.list_indexes(self.name, field):
            self.client.drop_index(self.name, index)
        index = self.rng.choice([field, field + "_index"])
        self.client.create_index(self.name, self.client.prepare_index_params(field, index_type=kind, index_name=index))
        if self.rng.random() < 0.5:
            self.client.alter_index_properties(self.name, index, {"mmap.enabled": "true"})

    def partition(self):
        name = self.rng.choice("pq")
        (self.client.drop_partition if self.client.has_partition(self.name, name) else self.client.create_partition)(self.name, name)

    def alias(self):
        alias = self.name + self.rng.choice("xy")
        if alias in self.client.describe_collection(self.name)["aliases"]:
            self.client.drop_alias(alias)
        else:
            self.client.create_alias(self.name, alias)

    def apply(self):
        self.client.release_collection(self.name)
        kinds = [self.field, self.setting] * 2 + [self.field_setting, self.function, self.index, self.partition, self.alias]
        for change in self.rng.sample(kinds, 4):
            change()
        self.client.load_collection(self.name)
        self.rows()


@pytest.mark.parametrize("seed", range(SEED, SEED + (4 if LONG else 1)))
def test_a_copy_ends_equal_after_random_changes_between_passes(source, server, seed):
    changes = Changes(source, rng := random.Random(seed))
    name, blocker = changes.name, changes.name + "z"
    options = rng.choice([[], ["--time-field", "updated"]])
    # Its name is taken on the target, so a last pass fails after it has created the other aliases.
    source.rest("aliases/create", collectionName=name, aliasName=blocker)
    server.rest("collections/create", collectionName=blocker, dimension=2)
    for _ in range(5 if LONG else 3):
        if rng.random() < 0.4:
            assert blocker in migrate(server, source.uri, name, *options, "--final", status=1)["error"]
        else:
            migrate(server, source.uri, name, *options)
        assert contents(server, name) == contents(source, name)
        changes.apply()
    server.rest("collections/drop", collectionName=blocker)
    assert migrate(server, source.uri, name, *options, "--final")["verified"]
    assert (definition(server, name), contents(server, name)) == (definition(source, name), contents(source, name))
