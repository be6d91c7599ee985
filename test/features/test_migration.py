"""Tests the passes of `elanus migrate` from a source that is in use. test_export.py covers the data types.

Requires pymilvus.
"""
import concurrent.futures
import contextlib
import itertools
import json

import grpc
import pytest
from pymilvus import DataType, MilvusClient
from pymilvus.grpc_gen import milvus_pb2

from harness import CallFailed
from harness.process import Process, wait_for
from harness.server import standalone

NAMES = (f"c{number}" for number in itertools.count())
LOCK = "elanus.migration.lock"
FIRST_PAGE_ROWS = 64


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("source"), "quotaAndLimits.limits.maxQueryResultWindow=1000") as started:
        yield started


def create(source, keys, database="default", **properties):
    name, client = next(NAMES), MilvusClient(source.uri, db_name=database)
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("text", DataType.VARCHAR, max_length=10).add_field("updated", DataType.INT64, nullable=True)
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
def intercepted(source, on_page):
    """Yields the URI of a relay to `source`. `on_page` gets each query for the page after a key, and may change it."""
    class Relay(grpc.GenericRpcHandler):
        def service(self, call):
            def forward(request, _):
                query = call.method.endswith("/Query") and milvus_pb2.QueryRequest.FromString(request)
                if query and query.expr.startswith("id > ") and "count(*)" not in query.output_fields:
                    on_page(query)
                    request = query.SerializeToString()
                return channel.unary_unary(call.method)(request)

            return grpc.unary_unary_rpc_method_handler(forward)

    with grpc.insecure_channel(f"127.0.0.1:{source.port}") as channel, concurrent.futures.ThreadPoolExecutor() as pool:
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
    migrate(server, source.uri, name)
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
