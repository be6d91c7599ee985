"""What updates and backfills leave unchanged or unsent, and who sees the errors of background tasks."""
import datetime
import http.server
import itertools
import json
import threading

import pytest

from harness import CallFailed, rest
from harness.process import wait_for
from harness.server import standalone

OWN_OUTPUTS = {"collection.function.allowInsertNonBM25FunctionOutputs": "true"}
NAMES = (f"c{i}" for i in itertools.count())


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    settings = ["elanus.model.allowedEndpoints=http://127.0.0.1:*", "dataCoord.compaction.checkDelay=1s"]
    with standalone(tmp_path_factory.mktemp("server"), *settings, token="root:Milvus") as running:
        yield running


@pytest.fixture
def model():
    """A model that embeds a text as its length and 1, records it in `texts`, and quotes it in an error if it is a secret."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["inputs"]
            service.texts += [text for text in texts if text != "check"]
            self.send_response(422 if "secret" in texts else 200)
            self.end_headers()
            self.wfile.write(json.dumps(texts if "secret" in texts else [[len(text), 1] for text in texts]).encode())

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as service:
        service.texts = []
        threading.Thread(target=service.serve_forever, args=[0.01], daemon=True).start()
        yield service
        service.shutdown()


def field(name, kind, nullable=False, **params):
    return {"fieldName": name, "dataType": kind, "nullable": nullable, "elementTypeParams": params}


def embedding(model, source, output):
    return {"name": output, "type": "TextEmbedding", "inputFieldNames": [source], "outputFieldNames": [output],
            "params": {"provider": "TEI", "endpoint": f"http://127.0.0.1:{model.server_port}"}}


TEXT, VECTOR = field("text", "VarChar", max_length=9), field("v", "FloatVector", True, dim=2)


class Collection:
    def __init__(self, server, fields, functions=(), properties=None, indexes=(), dynamic=False):
        self.server, self.name = server, next(NAMES)
        key = field("id", "Int64") | {"isPrimary": True}
        indexes = [{"fieldName": each["fieldName"], "metricType": "L2", "indexType": "FLAT"}
                   for each in fields if each["dataType"] == "FloatVector"] + list(indexes)
        schema = {"fields": [key, field("n", "Int32", True), *fields], "functions": functions, "enableDynamicField": dynamic}
        self("collections/create", schema=schema,
             indexParams=indexes, consistencyLevel="Strong", params={"shardsNum": 2})
        wait_for("the load", lambda: self("collections/get_load_state")["loadState"] == "LoadStateLoaded")
        if properties:
            self("collections/alter_properties", properties=properties)

    def __call__(self, route, **body):
        return self.server.rest(route, collectionName=self.name, **body)

    def update(self, *rows, **options):
        self("entities/upsert", data=rows, partialUpdate=True, **options)

    def update_where(self, condition, values, key=None, **options):
        return self.server.rest("entities/update", key, collectionName=self.name, filter=condition, data=values, **options)["updateCount"]

    def values(self, name, **options):
        return {int(row["id"]): row.get(name) for row in self("entities/query", filter="id >= 0", outputFields=[name], **options)}

    def add_embedding(self, model):
        self("collections/fields/add", schema=field("new", "FloatVector", True, dim=2))
        self("collections/add_function", function=embedding(model, "text", "new"))
        self("indexes/create", indexParams=[{"fieldName": "new", "indexName": "new", "metricType": "L2"}])

    def index_state(self):
        return self("indexes/describe", indexName="new")[0]["indexState"]

    def await_backfill(self):
        self.server.await_idle()
        assert self.index_state() == "Finished"

    def compact(self, **options):
        """Returns a finished job. While an automatic compaction has the segments, none starts."""
        def start():
            job_id = int(self("collections/compact", **options)["compactionID"])
            return job_id > 0 and {"jobID": job_id}

        job = wait_for("the start", start)
        wait_for("the compaction", lambda: self("collections/get_compaction_state", **job)["state"] == "Completed")
        return job


@pytest.mark.parametrize("nullable", [False, True])
def test_an_update_embeds_only_new_and_changed_texts(server, model, nullable):
    fields = [TEXT, field("v", "FloatVector", nullable, dim=2), field("title", "VarChar", max_length=9) | {"defaultValue": "none"},
              field("w", "FloatVector", True, dim=2)]
    notes = Collection(server, fields, [embedding(model, "text", "v"), embedding(model, "title", "w")], OWN_OUTPUTS)
    notes("entities/insert", data=[{"id": 1, "text": "a", "v": [7, 7], "w": [8, 8]}])
    notes("entities/insert", data=[{"id": 2, "text": "bb", "title": ""}, {"id": 3, "text": "ccc", "title": "t"}])
    model.texts.clear()

    notes.update(*({"id": key, "n": 1} for key in (1, 2, 3)))
    notes.update({"id": 1, "title": None}, {"id": 2, "title": ""})
    assert model.texts == []
    notes.update({"id": 4, "text": "dddd"}, {"id": 3, "text": "c"}, {"id": 2, "text": "bb"}, {"id": 1, "text": "a"})
    assert sorted(model.texts) == ["c", "dddd", "none"]
    notes.update({"id": 3, "title": ""}, {"id": 2, "title": "two"})
    assert notes.values("v") == {1: [7, 7], 2: [2, 1], 3: [1, 1], 4: [4, 1]}
    assert notes.values("w") == {1: [8, 8], 2: [3, 1], 3: None, 4: [4, 1]}


def test_an_import_computes_the_vectors_that_some_rows_omit(server, model):
    notes = Collection(server, [TEXT, VECTOR], [embedding(model, "text", "v")], OWN_OUTPUTS)
    rows = [{"id": 1, "text": "a", "v": [7, 7]}, {"id": 2, "text": "bb"}, {"id": 3, "text": "ccc", "v": None}, {"id": 4, "text": ""}]
    assert server.import_job(notes.name, "mixed.json", json.dumps(rows).encode())["state"] == "Completed"
    assert notes.values("v") == {1: [7, 7], 2: [2, 1], 3: [3, 1], 4: None}
    assert model.texts == ["bb", "ccc"]


def test_an_update_keeps_a_supplied_signature(server):
    min_hash = {"name": "f", "type": "MinHash", "inputFieldNames": ["text"], "outputFieldNames": ["hash"], "params": {"num_hashes": 1}}
    notes = Collection(server, [TEXT, field("hash", "BinaryVector", dim=32)], [min_hash], OWN_OUTPUTS,
                       [{"fieldName": "hash", "metricType": "MHJACCARD", "indexType": "MINHASH_LSH"}])
    notes("entities/insert", data=[{"id": key, "text": "a b c", "hash": "AQIDBA=="} for key in (1, 2)])
    notes("entities/insert", data=[{"id": 3, "text": "d e f"}])
    before = notes.values("hash")
    notes.update({"id": 1, "n": 1})
    notes.update({"id": 1, "text": "a b c"}, {"id": 2, "text": "d e f"}, {"id": 4, "text": "d e f"})
    assert notes.values("hash") == {1: before[1], 2: before[3], 3: before[3], 4: before[3]}


@pytest.mark.parametrize("policy", [{"elanus.insert.onConflict": "replace"}, {"elanus.upsert.versionField": "version"}])
def test_an_update_moves_a_row_only_to_a_partition_that_it_names(server, policy):
    def partitions():
        return {name: notes.values("n", partitionNames=[name]) for name in ("_default", "a", "b")}

    tags = field("tags", "Array", True, max_capacity=9) | {"elementDataType": "Int32"}
    notes = Collection(server, [VECTOR, field("version", "Int64"), tags], properties=policy)
    for name, keys in ("a", [1, 2]), ("b", [3, 4]):
        notes("collections/flush")
        notes("partitions/create", partitionName=name)
        notes("entities/insert", partitionName=name, data=[{"id": key, "version": 1} for key in keys])
    notes.update(*({"id": key, "n": key, "version": 2} for key in (5, 4, 3, 2, 1)))
    notes.update({"id": 1, "tags": [1], "version": 3}, fieldOps=[{"fieldName": "tags", "op": "ARRAY_APPEND"}])
    assert partitions() == {"_default": {5: 5}, "a": {1: 1, 2: 2}, "b": {3: 3, 4: 4}}
    notes.update({"id": 1, "version": 4}, partitionName="b")
    notes.update({"id": 2, "version": 4}, partitionName="_default")
    assert partitions() == {"_default": {2: 2, 5: 5}, "a": {}, "b": {1: 1, 3: 3, 4: 4}}


def test_an_update_does_not_hide_a_row_of_another_partition(server):
    notes = Collection(server, [VECTOR], properties={"elanus.insert.onConflict": "allow"})
    notes("partitions/create", partitionName="a")
    notes("entities/insert", partitionName="a", data=[{"id": 1, "v": [1, 1]}])
    with pytest.raises(CallFailed, match="1100: the newest row of primary key 1 is not in the default partition"):
        notes.update({"id": 2, "n": 1}, {"id": 1, "n": 1})
    notes.update({"id": 2, "n": 1})
    assert notes.values("v") == {1: [1, 1], 2: None}
    for key, partitions in (3, ["a", "_default"]), (4, ["_default", "a"]):
        for n, name in enumerate(partitions):
            notes("entities/insert", partitionName=name, data=[{"id": key, "v": [n, n]}])
    notes.update({"id": 3, "n": 1})
    with pytest.raises(CallFailed, match="primary key 4 is not in the default partition"):
        notes.update({"id": 4, "n": 1})
    assert notes.values("v") == {1: [1, 1], 2: None, 3: [1, 1], 4: [1, 1]}
    notes("partitions/release", partitionNames=["a"])
    with pytest.raises(CallFailed, match="partition not loaded"):
        notes.update({"id": 1, "n": 1})
    notes.update({"id": 2, "n": 2})


def test_an_update_by_filter_changes_only_the_given_fields(server, model):
    notes = Collection(server, [TEXT, VECTOR], [embedding(model, "text", "v")], dynamic=True)
    notes("entities/insert", data=[{"id": key, "n": key, "text": "a", "color": "red"} for key in range(6)])
    notes("collections/flush")
    notes("entities/delete", filter="id == 5")
    model.texts.clear()

    assert notes.update_where("n >= {low}", {"n": None, "size": 2}, exprParams={"low": 3}) == 2
    assert model.texts == []
    assert notes.update_where("id in [1, 5, 9]", [{"text": "four"}]) == 1
    assert notes.update_where("n > 100", {"n": 1}) == 0
    assert notes.values("n") == {0: 0, 1: 1, 2: 2, 3: None, 4: None}
    assert notes.values("v") == dict.fromkeys(range(5), [1, 1]) | {1: [4, 1]}
    assert notes.values("size") == {0: None, 1: None, 2: None, 3: 2, 4: 2}
    assert set(notes.values("color").values()) == {"red"}

    with pytest.raises(CallFailed, match="no row has .*Color.*nothing was updated"):
        notes.update_where('Color != "red"', {"n": 1})
    assert notes.update_where("seen is null", {"seen": True}) == 5

    assert [notes.update_where("n <= 1", {"n": 7}, "retried") for _ in range(2)] == [2, 2]
    with pytest.raises(CallFailed, match="used for a different request"):
        notes.update_where("n <= 1", {"n": 8}, "retried")

    assert server.run("update", notes.name, "n == 7", '{"big": 12345678901234567890}').stdout == "Updated 2 rows.\n"
    assert notes.values("big")[0] == 12345678901234567890
    assert "must be a JSON object" in server.run("update", notes.name, "n == 7", "n=1", status=2).stderr
    assert "write == instead" in server.run("update", notes.name, "n = 7", '{"n": 1}', status=1).stderr


def test_an_update_by_filter_rejects_bad_input_even_if_no_row_matches(server):
    notes = Collection(server, [TEXT, VECTOR])
    for values, message in [({}, "data|at least one"), ({"id": 1}, "cannot change the primary key"), ({"typo": 1}, "more fields"),
                            ({"text": "x" * 10}, "max length"), ({"text": None}, "field text"), ({"v": [1]}, "dimension"),
                            ([{"n": 1}, {"n": 2}], "one object"), (5, "JSON objects")]:
        with pytest.raises(CallFailed, match=message):
            notes.update_where("n == 1", values)
    for condition in "", " ", "1 == 1":
        with pytest.raises(CallFailed, match="[Ff]ilter"):
            notes.update_where(condition, {"n": 1})
    with pytest.raises(CallFailed, match="does not support limit"):
        notes.update_where("n == 1", {"n": 1}, limit=1)


@pytest.mark.parametrize("policy", ["replace", "allow"])
def test_an_update_by_filter_keeps_each_row_in_its_partition(server, policy):
    notes = Collection(server, [VECTOR], properties={"elanus.insert.onConflict": policy})
    notes("partitions/create", partitionName="a")
    for name, keys in ("a", [1, 2]), ("_default", [3, 4]):
        notes("entities/insert", partitionName=name, data=[{"id": key, "n": 0} for key in keys])
    assert notes.update_where("id > 1", {"n": 1}) == 3
    assert notes.update_where("n == 1", {"n": 2}, partitionName="a") == 1
    assert [notes.values("n", partitionNames=[name]) for name in ("a", "_default")] == [{1: 0, 2: 2}, {3: 1, 4: 1}]
    assert notes("entities/query", filter="", outputFields=["count(*)"])[0]["count(*)"] == 4
    notes("partitions/release", partitionNames=["a"])
    with pytest.raises(CallFailed, match="covers all partitions"):
        notes.update_where("n == 1", {"n": 3})
    assert notes.update_where("n == 1", {"n": 3}, partitionName="_default") == 2


def test_an_update_by_filter_does_not_revive_an_older_duplicate(server):
    notes = Collection(server, [VECTOR], properties={"elanus.insert.onConflict": "allow"})
    for n in 1, 2:
        notes("entities/insert", data=[{"id": 1, "n": n}])
    for policy in "allow", "replace":
        notes("collections/alter_properties", properties={"elanus.insert.onConflict": policy})
        with pytest.raises(CallFailed, match="remove the duplicates"):
            notes.update_where("n == 1", {"v": [1, 1]})
    assert notes.values("n") == {1: 2}


def test_an_update_by_filter_obeys_versions_privileges_and_quotas(server):
    notes = Collection(server, [VECTOR, field("version", "Int64")], properties={"elanus.upsert.versionField": "version"})
    notes("entities/insert", data=[{"id": key, "version": key} for key in range(2000)])
    with pytest.raises(CallFailed, match="needs a value of version"):
        notes.update_where("id >= 0", {"n": 1})
    assert notes.update_where("id >= 0", {"n": 1, "version": 3}) == 3

    body = {"collectionName": notes.name, "filter": "id == 0", "data": {"version": 9}}
    for granted in "Upsert", "Query":
        server.rest("users/create", userName=f"only{granted}", password="Secret12")
        server.rest("roles/create", roleName=f"only{granted}")
        server.rest("users/grant_role", userName=f"only{granted}", roleName=f"only{granted}")
        token = {"Authorization": f"Bearer only{granted}:Secret12"}
        notes("roles/grant_privilege_v2", dbName="default", roleName=f"only{granted}", privilege=granted)
        with pytest.raises(CallFailed, match="403"):
            rest.call(server.uri, "entities/update", body, token)
    notes("roles/grant_privilege_v2", dbName="default", roleName="onlyQuery", privilege="Upsert")
    assert rest.call(server.uri, "entities/update", body, token) == {"updateCount": 1}

    # The request is smaller than the rate of about 200 bytes, but the rows use up minutes of it.
    notes("collections/alter_properties", properties={"collection.insertRate.max.mb": "0.0002"})
    assert notes.update_where("id >= 0", {"version": 5000}) == 2000
    with pytest.raises(CallFailed, match="rate limit"):
        notes.update_where("id == 0", {"version": 5001})


def test_a_backfill_embeds_no_deleted_replaced_or_expired_row(server, model):
    notes = Collection(server, [TEXT, VECTOR, field("until", "Timestamptz", True), field("group", "Int32") | {"isClusteringKey": True}],
                       properties={"elanus.history.seconds": "3600", "ttl_field": "until"})
    expiry = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=1)).isoformat()
    notes("entities/insert", data=[{"id": key, "text": text, "group": 1, "until": expiry if text == "expired" else None}
                                   for key, text in enumerate(["kept", "deleted", "replaced", "expired", "unflushed", ""])])
    notes("entities/delete", filter="id == 1")
    notes.update({"id": 2, "text": "new"})
    notes("collections/flush")
    notes("entities/delete", filter="id == 4")
    notes.add_embedding(model)
    notes.await_backfill()
    assert sorted(model.texts) == ["kept", "new"]

    for options in {}, {"isClustering": True}:
        notes.compact(**options)
        assert notes.index_state() == "Finished"
    assert sorted(model.texts) == ["kept", "new"]
    assert sorted(int(hit["id"]) for hit in notes("entities/search", annsField="new", data=["query"])) == [0, 2]

    notes("collections/drop_properties", propertyKeys=["ttl_field"])
    with pytest.raises(CallFailed, match="call compact"):
        notes("entities/search", annsField="new", data=["query"])
    assert len(notes("entities/search", annsField="new", data=["query"], filter="id != 3")) == 2
    with pytest.raises(CallFailed, match="rows that a backfill skipped"):
        notes("collections/drop_function", functionName="new")
    wait_for("the row that came back", lambda: notes.compact() and notes.values("new") == {0: [4, 1], 2: [3, 1], 3: [7, 1], 5: None})
    assert len(notes("entities/search", annsField="new", data=["query"])) == 3


def test_a_compaction_lets_a_function_be_dropped_whose_backfill_skipped_rows(server, model):
    def is_dropped():
        notes("collections/compact")
        return notes("collections/drop_function", functionName="new") is not None

    notes = Collection(server, [TEXT, VECTOR], properties={"collection.ttl.seconds": "3600"})
    notes("entities/insert", data=[{"id": key, "text": "text"} for key in range(20)])
    notes("entities/delete", filter="id == 0")
    notes.add_embedding(model)
    wait_for("the drop", is_dropped, tolerate=CallFailed)
    assert notes.values("new") == {key: [4, 1] for key in range(1, 20)}


def test_dropping_a_function_embeds_the_rows_that_a_removed_ttl_brought_back(server, model):
    notes = Collection(server, [TEXT, VECTOR, field("until", "Timestamptz", True)],
                       properties={"ttl_field": "until", "elanus.history.seconds": "3600", "collection.autocompaction.enabled": "false"})
    expiry = datetime.datetime.now(datetime.UTC) - datetime.timedelta(minutes=1)
    notes("entities/insert", data=[{"id": key, "text": "text", "until": None if key else expiry.isoformat()} for key in range(20)])
    notes("collections/flush")
    notes.add_embedding(model)
    notes.await_backfill()
    notes("collections/drop_properties", propertyKeys=["ttl_field", "elanus.history.seconds"])
    assert notes.values("new")[0] is None

    notes("collections/drop_function", functionName="new")
    server.await_idle()
    assert notes.values("new") == {key: [4, 1] for key in range(20)}


def test_a_function_is_not_dropped_while_a_secondary_may_be_backfilling(model, tmp_path):
    endpoints = "elanus.model.allowedEndpoints=http://127.0.0.1:*"
    with standalone(tmp_path / "east", endpoints) as east, standalone(tmp_path / "west", "msgChannel.chanNamePrefix.cluster=west") as west:
        notes = Collection(east, [TEXT, VECTOR])
        notes("entities/insert", data=[{"id": 1, "text": "one"}])
        east.run("replication", "add", "--target", west.uri)
        notes.add_embedding(model)
        notes("collections/flush")
        notes.await_backfill()
        with pytest.raises(CallFailed, match="while there are secondaries"):
            notes("collections/drop_function", functionName="new")
        notes("collections/drop_function_field", functionName="new")


def test_a_function_is_not_dropped_before_it_has_embedded_an_import(server, model):
    notes = Collection(server, [TEXT, VECTOR])
    server.put_object("notes.json", json.dumps([{"id": 1, "text": "one"}]).encode())
    job = notes("jobs/import/create", files=[["notes.json"]], options={"auto_commit": "false"})
    wait_for("the rows", lambda: server.rest("jobs/import/describe", **job)["state"] == "Uncommitted")
    notes.add_embedding(model)
    with pytest.raises(CallFailed, match="unfinished import job"):
        notes("collections/drop_function", functionName="new")


def test_a_failed_update_quotes_no_stored_text(server, model):
    notes = Collection(server, [TEXT, VECTOR])
    notes("entities/insert", data=[{"id": 1, "text": "secret"}])
    notes.add_embedding(model)

    with pytest.raises(CallFailed, match="embedding the stored texts failed") as failure:
        notes.update({"id": 1, "n": 1})
    assert "secret" not in str(failure.value)
    with pytest.raises(CallFailed, match="secret"):
        notes.update({"id": 1, "text": "secret"})
    notes("collections/drop")


def test_only_readers_see_the_details_of_stored_errors(server, model):
    def call(route, **body):
        return str(rest.call(server.uri, route, body, {"Authorization": "Bearer operator:Secret12"}))

    notes = Collection(server, [TEXT, VECTOR])
    named = {"collectionName": notes.name}
    server.rest("users/create", userName="operator", password="Secret12")
    server.rest("roles/create", roleName="operators")
    server.rest("users/grant_role", userName="operator", roleName="operators")
    for privilege in "Import", "Compaction":
        notes("roles/grant_privilege_v2", dbName="default", roleName="operators", privilege=privilege)
    job = server.import_job(notes.name, "bad.jsonl", b'{"id": "secret", "text": ""}')
    notes("entities/insert", data=[{"id": 1, "text": "secret"}])
    notes("collections/flush")
    notes.add_embedding(model)
    calls = {"jobs/import/describe": {"jobId": job["jobId"]}, "jobs/import/list": named,
             "collections/get_compaction_state": notes.compact()}
    wait_for("the failure", lambda: notes.index_state() == "Failed")  # After the backoff of several compactions.
    calls["indexes/describe"] = named | {"indexName": "new"}

    for route, body in calls.items():
        assert "secret" not in call(route, **body) and "failed; the server's log" in call(route, **body)
    notes("roles/grant_privilege_v2", dbName="default", roleName="operators", privilege="Query")
    for route, body in calls.items():
        assert "secret" in call(route, **body)

    notes("entities/delete", filter="id == 1")  # Not flushed.
    notes("collections/compact")
    wait_for("the backfill", lambda: notes.index_state() == "Finished", 30)
