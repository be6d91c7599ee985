"""Compares the requests of principals with a model, under random row policies and tags that keep changing."""

import contextlib
import json
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from pymilvus import AnnSearchRequest, DataType, Function, FunctionType, LexicalHighlighter, MilvusClient, MilvusException, RRFRanker

from harness import LONG, SEED
from harness.process import wait_for
from harness.replication.servers import Servers, retry_until, start_all
from harness.rest import HTTP, post
from harness.server import Server, standalone

PRINCIPALS = ["ann", "bob", 'x") or (true or tenant == "']
READS = ["query", "query_iterator", "search", "search_iterator", "hybrid_search"]
ACTIONS = [*READS, "insert", "upsert", "delete"]
KEYS = 40
RATE_LIMIT = 8
DENIED = "denied by row-level security"


def tag(tags, key, kind):
    return tags[key] if isinstance(tags.get(key), kind) else None


# Each condition with its meaning for a row, a principal and its tags. A null or an unfit tag allows nothing, even under `not`.
CONDITIONS = {
    "true": lambda row, name, tags: True,
    "false": lambda row, name, tags: False,
    "tenant == $current_principal": lambda row, name, tags: row["tenant"] == name,
    "not (tenant == $current_principal)": lambda row, name, tags: row["tenant"] != name,
    "level in [0, 1]": lambda row, name, tags: row["level"] in (0, 1),
    "level == $current_principal_tags['level']": lambda row, name, tags: row["level"] is not None and row["level"] == tags.get("level"),
    "not (level == $current_principal_tags['level'])": lambda row, name, tags: (
        row["level"] is not None and tags.get("level") in (0, 1, 2) and row["level"] != tags["level"]
    ),
    "array_contains(readers, $current_principal)": lambda row, name, tags: name in (row["readers"] or []),
    "not array_contains_any(readers, $current_principal_tags['friends'])": lambda row, name, tags: (
        row["readers"] is not None and tag(tags, "friends", list) is not None and not {*row["readers"]} & {*tags["friends"]}
    ),
    "tenant in $current_principal_tags['friends']": lambda row, name, tags: row["tenant"] in (tag(tags, "friends", list) or []),
}


def create(client, name, *, partition_key=True, auto_id=False, **properties):
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True, auto_id=auto_id)
    schema.add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("tenant", DataType.VARCHAR, max_length=64, is_partition_key=partition_key)
    schema.add_field("level", DataType.INT8, nullable=True)
    schema.add_field("readers", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=4, max_length=64, nullable=True)
    indexes = client.prepare_index_params()
    indexes.add_index("vector", "FLAT", metric_type="L2")
    client.create_collection(
        name,
        schema=schema,
        index_params=indexes,
        num_shards=2,
        consistency_level="Strong",
        properties={"rls.enabled": "true", **properties},
        **({"num_partitions": 4} if partition_key else {}),
    )


def own_rows_only(client, name):
    condition = "tenant == $current_principal"
    client.create_row_policy(name, "own", "permissive", ACTIONS, using_expr=condition, check_expr=condition)


def row_of(key, tenant, level=None, readers=None):
    return {"id": key, "vector": [float(key), 0.0], "tenant": tenant, "level": level, "readers": readers}


def drain(iterator):
    return [row["id"] for page in iter(lambda: list(iterator.next()), []) for row in page]


def read(client, name, action, condition, principal):
    """Returns the keys of all rows that a read finds."""
    who = {"rls_principal": principal}
    match action:
        case "query":
            return [row["id"] for row in client.query(name, condition, limit=KEYS, **who)]
        case "query_iterator":
            return drain(client.query_iterator(name, batch_size=15, filter=condition, **who))
        case "search":
            return [hit["id"] for hit in client.search(name, [[0.0, 0.0]], condition, limit=KEYS, **who)[0]]
        case "search_iterator":
            return drain(client.search_iterator(name, [[0.0, 0.0]], batch_size=15, filter=condition, **who))
    search = AnnSearchRequest([[0.0, 0.0]], "vector", {}, KEYS, expr=condition)
    return [hit["id"] for hit in client.hybrid_search(name, [search, search], RRFRanker(), limit=KEYS, **who)[0]]


class Model:
    def __init__(self, client, name, seed):
        self.client, self.name, self.rng = client, name, random.Random(seed)
        self.policies, self.tags = {}, {each: {} for each in PRINCIPALS}
        self.rows = {key: self.random_row(key) for key in range(0, KEYS, 2)}
        self.outcomes = set()
        create(client, name, partition_key=seed % 2 == 0)
        client.insert(name, list(self.rows.values()), skip_rls=True)

    def random_row(self, key):
        rng = self.rng
        return row_of(
            key, rng.choice(PRINCIPALS), rng.choice([None, 0, 1, 2]), rng.choice([None, rng.sample(PRINCIPALS, rng.randrange(3))])
        )

    def applies(self, action):
        return any(action in policy["actions"] for policy in self.policies.values())

    def allows(self, action, kind, row, principal):
        results = [
            (policy["policy_type"], CONDITIONS[policy[kind]](row, principal, self.tags[principal]))
            for policy in self.policies.values()
            if action in policy["actions"]
        ]
        return ("permissive", True) in results and ("restrictive", False) not in results

    def visible(self, action, principal):
        return {key for key, row in self.rows.items() if self.allows(action, "using_expr", row, principal)}

    def change_rules(self):
        rng, client = self.rng, self.client
        name = rng.choice("abcd")
        if name in self.policies and rng.random() < 0.2:
            client.drop_row_policy(self.name, name)
            del self.policies[name]
        else:
            policy = {
                "policy_type": "restrictive" if name == "d" else "permissive",
                "actions": ["upsert", *rng.sample([*READS, "insert", "delete"], 5)],
                "using_expr": rng.choice([*CONDITIONS]),
                "check_expr": rng.choice([*CONDITIONS]),
            }
            (client.update_row_policy if name in self.policies else client.create_row_policy)(self.name, name, **policy)
            self.policies[name] = policy
        principal = rng.choice(PRINCIPALS)
        if rng.random() < 0.2:
            client.delete_rls_principal_tags(self.name, principal, ["level"])
            self.tags[principal].pop("level", None)
        else:
            tags = rng.choice(
                [
                    {"level": rng.choice([0, 1, 2.0, 1.5, 300, "1"])},
                    {"friends": rng.choice([rng.sample(PRINCIPALS, rng.randrange(3)), "ann"])},
                ]
            )
            client.set_rls_principal_tags(self.name, principal, tags)
            self.tags[principal] |= tags
        assert client.get_rls_principal_tags(self.name, principal) == self.tags[principal]

    @contextlib.contextmanager
    def expect(self, action, is_allowed):
        self.outcomes.add((action, is_allowed))
        with (
            contextlib.nullcontext()
            if is_allowed
            else pytest.raises(MilvusException, match=f"{DENIED}|do not exist|no corresponding|no row has")
        ):
            yield

    def check_reads(self, client):
        for action in READS:
            principal = self.rng.choice(PRINCIPALS)
            condition, keys = self.rng.choice([("", range(KEYS)), ("id < 9 or id >= 20", {*range(9), *range(20, KEYS)})])
            with self.expect(action, self.applies(action)):
                assert sorted(read(client, self.name, action, condition, principal)) == sorted(self.visible(action, principal) & {*keys})
        with self.expect("count", self.applies("query")):
            assert client.query(self.name, "", ["count(*)"], rls_principal=principal)[0]["count(*)"] == len(
                self.visible("query", principal)
            )
        key = self.rng.randrange(KEYS)
        with self.expect("search by id", key in self.visible("search", principal)):
            assert {hit["id"] for hit in client.search(self.name, ids=[key], limit=KEYS, rls_principal=principal)[0]} == self.visible(
                "search", principal
            )

    def write(self):
        rng, client = self.rng, self.client
        principal, key = rng.choice(PRINCIPALS), rng.randrange(KEYS)
        kind = rng.choice(["insert", "upsert", "partial", "delete"])
        if kind == "delete":
            with self.expect(kind, self.applies(kind)):
                doomed = self.visible(kind, principal) & {key, key + 1}
                result = client.delete(
                    self.name, filter=rng.choice([f"id in [{key}, {key + 1}]", f"{key} <= id <= {key + 1}"]), rls_principal=principal
                )
                assert result["delete_count"] >= len(doomed)
                self.rows = {key: row for key, row in self.rows.items() if key not in doomed}
            return
        sent = row = self.random_row(key)
        if kind == "partial" and key in self.rows:
            sent = {"id": key, "level": rng.randrange(3)}
            row = self.rows[key] | sent
        action = "insert" if kind == "insert" else "upsert"
        may_replace = key in self.visible("upsert", principal) and self.allows("upsert", "check_expr", row, principal)
        with self.expect(kind, self.allows(action, "check_expr", row, principal) and (key not in self.rows or may_replace)):
            getattr(client, action)(self.name, [sent], rls_principal=principal, **({"partial_update": True} if kind == "partial" else {}))
            self.rows[key] = row

    def run(self, rounds, reader=None, await_reader=lambda: None):
        for number in range(rounds):
            self.change_rules()
            for _ in range(6):
                self.write()
            if number == rounds // 2:
                self.client.flush(self.name)
            stored = self.client.query(self.name, "", ["*"], limit=2 * KEYS, skip_rls=True)
            assert {row["id"]: (row["tenant"], row["level"]) for row in stored} == {
                key: (row["tenant"], row["level"]) for key, row in self.rows.items()
            }
            await_reader()
            self.check_reads(reader or self.client)


@pytest.fixture(scope="module")
def imports(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("imports")


@pytest.fixture(scope="module", params=["standalone", "cluster"] if LONG else ["standalone"])
def server(tmp_path_factory, request, imports):
    with standalone(tmp_path_factory.mktemp("server"), f"elanus.import.folder={imports}", mode=request.param) as running:
        yield running


@pytest.fixture(scope="module")
def client(server):
    return MilvusClient(server.uri)


@pytest.mark.parametrize("seed", [SEED, SEED + 1])
def test_requests_agree_with_the_model(client, seed):
    model = Model(client, f"model_{seed}", seed)
    model.run(rounds=25 if LONG else 10)
    assert model.outcomes >= {(kind, is_allowed) for kind in ("upsert", "partial") for is_allowed in (False, True)}


@pytest.mark.long
def test_a_secondary_agrees_with_the_model():
    with Servers() as servers:
        east, west = servers.create("east"), servers.create("west")
        start_all(east, west)
        model = Model(MilvusClient(east.uri), "model", SEED)
        model.run(rounds=5)
        east.add(west)
        reader = MilvusClient(west.uri)

        def await_reader():
            model.client.set_rls_principal_tags("model", "marker", marker := {"at": model.rng.random()})
            retry_until(
                "the secondary",
                lambda: (
                    reader.get_rls_principal_tags("model", "marker") == marker
                    and reader.query("model", "", ["*"], limit=KEYS, skip_rls=True)
                    == model.client.query("model", "", ["*"], limit=KEYS, skip_rls=True)
                ),
            )

        model.run(rounds=15, reader=reader, await_reader=await_reader)


def test_concurrent_requests_see_only_states_that_existed(client):
    """The policy and the tags each pass through a value that would open bob's row, but never at the same time."""
    create(client, "changing")
    client.insert("changing", [row_of(1, "ann"), row_of(2, "bob")], skip_rls=True)
    client.set_rls_principal_tags("changing", "ann", {"a": "ann", "b": "ann"})
    client.create_row_policy("changing", "p", "permissive", ["query"], using_expr="tenant == $current_principal_tags['a']")
    seen, done = set(), threading.Event()

    def keep_reading():
        while not done.is_set():
            seen.add(tuple(read(client, "changing", "query", "", "ann")))

    readers = [threading.Thread(target=keep_reading) for _ in range(2)]
    for reader in readers:
        reader.start()
    try:
        for old, new in ["ab", "ba"] * (20 if LONG else 3):
            client.set_rls_principal_tags("changing", "ann", {new: "ann"})
            client.update_row_policy("changing", "p", "permissive", ["query"], using_expr=f"tenant == $current_principal_tags['{new}']")
            client.set_rls_principal_tags("changing", "ann", {old: "bob"})
    finally:
        done.set()
        for reader in readers:
            reader.join()
    assert seen == {(1,)}


def test_sampling_templates_aggregates_the_past_and_explain_stay_within_the_policy(server, client):
    create(client, "reads", **{"partitionkey.isolation": "true", "elanus.history.seconds": "600"})
    own_rows_only(client, "reads")
    client.insert("reads", [row_of(key, "ann" if key < 2 else "bob", key % 2) for key in range(10)], skip_rls=True)
    ann = {"rls_principal": "ann"}

    assert {row["id"] for row in client.query("reads", "id >= 0 and random_sample(0.99)", **ann)} <= {0, 1}
    assert [row["id"] for row in client.query("reads", "tenant == {name} or id == 0", filter_params={"name": PRINCIPALS[2]}, **ann)] == [0]
    assert client.get("reads", [5], **ann) == []
    assert [hit["id"] for hit in client.search("reads", [[9.0, 0.0]], group_by_field="level", **ann)[0]] == [1, 0]
    request = {"collectionName": "reads", "rlsPrincipal": "ann"}
    assert server.rest("entities/query", **request, outputFields=["tenant", "count(*)"], groupByFields=["tenant"]) == [
        {"tenant": "ann", "count(*)": 2}
    ]
    assert [int(row["id"]) for row in server.rest("entities/query", **request, orderByFields=["id:desc"], limit=3)] == [1, 0]
    past = client.query_iterator("reads", **ann)._session_ts
    client.delete("reads", filter="id >= 0", **ann)
    assert [row["id"] for row in client.query("reads", "id >= 0", filter_params={"elanus_as_of": past}, **ann)] == [0, 1]

    def members(step):
        return {*step}.union(*map(members, step.get("steps", [])))

    assert members(post(server.uri, "entities/query", request | {"filter": "level == 1", "explain": True})["explain"]) == {
        "step",
        "startUs",
        "us",
        "steps",
    }


def test_typos_prefixes_highlights_and_facets_reveal_no_word_of_other_rows(client: MilvusClient) -> None:
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("tenant", DataType.VARCHAR, max_length=64)
    schema.add_field("text", DataType.VARCHAR, max_length=64, enable_analyzer=True, enable_match=True)
    schema.add_field("tags", DataType.ARRAY, element_type=DataType.VARCHAR, max_capacity=2, max_length=64)
    schema.add_field("sparse", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["sparse"]))
    indexes = client.prepare_index_params()
    indexes.add_index("sparse", "SPARSE_INVERTED_INDEX", metric_type="BM25")
    client.create_collection("words", schema=schema, index_params=indexes, num_shards=2, consistency_level="Strong",
                             properties={"rls.enabled": "true", "elanus.fuzziness": "1", "elanus.prefix": "true"})
    own_rows_only(client, "words")
    ann = {"rls_principal": "ann"}
    queries = ["secret", "sec", "merger", "mergr", "merg"]
    marks = {"highlighter": LexicalHighlighter(pre_tags=["["], post_tags=["]"], highlight_search_text=True, fragment_offset=64)}

    def write(tenant: str, keys: range, text: str) -> None:
        client.upsert("words", [{"id": key, "tenant": tenant, "text": text, "tags": text.split()} for key in keys], rls_principal=tenant)

    def scores() -> list[float]:
        """Checks everything else that Ann gets."""
        hybrid = [AnnSearchRequest(queries, "sparse", {}, KEYS)]
        results = [client.search("words", queries, **marks, **ann),
                   client.search("words", queries, "id not in [99]", iterator="True", **marks, **ann),
                   client.hybrid_search("words", hybrid, RRFRanker(), **marks, **ann)]
        for result in results:
            assert [{hit["id"]: hit["highlight"]["text"]["fragments"][0] for hit in hits} for hits in result] == [
                {0: "open [secrets]"}, {0: "open [secrets]", 1: "mercer [section]"}, {1: "[mercer] section"}, {}, {}]
        for query, tags in [("sec", ["mercer", "open", "secrets", "section"]), ("merg", [])]:
            groups = client.query("words", f'text_match(text, "{query}", fuzziness=1, prefix=true)', group_by_fields=["tags"],
                                  output_fields=["tags", "count(*)"], limit=KEYS, **ann)
            assert {group["tags"]: group["count(*)"] for group in groups} == dict.fromkeys(tags, 1)
        return [hit["distance"] for result in results for hits in result for hit in hits]

    write("ann", range(1), "open secrets")
    write("bob", range(2, 20), "other words")
    write("ann", range(1, 2), "mercer section")
    expected = pytest.approx(scores())
    # If these words counted, they would be the best terms of the queries, and lower the weights of Ann's.
    write("bob", range(2, 20), "secret merger")
    assert scores() == expected
    client.flush("words")
    assert scores() == expected


@pytest.mark.parametrize("on_conflict", ["replace", "allow", "skip"])
def test_the_key_of_another_principal_stays_untouched_even_when_released(client, on_conflict):
    name = f"keys_{on_conflict}"
    create(client, name, **{"elanus.insert.onConflict": on_conflict})
    own_rows_only(client, name)
    client.insert(name, [row_of(1, "bob")], rls_principal="bob")
    client.flush(name)
    client.insert(name, [row_of(2, "bob")], rls_principal="bob")
    if on_conflict != "skip":
        client.release_collection(name)
    for key in (1, 2):
        for write in (client.insert, client.upsert):
            with (
                contextlib.suppress(MilvusException) if on_conflict == "skip" else pytest.raises(MilvusException, match="belongs to a row")
            ):
                write(name, [row_of(key, "ann")], rls_principal="ann")
    client.upsert(name, [row_of(3, "ann")], rls_principal="ann")
    client.load_collection(name)
    assert [row["tenant"] for row in client.query(name, "id > 0", ["tenant"], skip_rls=True)] == ["bob", "bob", "ann"]

    if on_conflict == "allow":
        client.insert(name, [row_of(1, "ann")], skip_rls=True)
        with pytest.raises(MilvusException, match="belongs to a row"):
            client.delete(name, ids=[1], rls_principal="ann")


@pytest.mark.parametrize("on_conflict", ["replace", "allow"])
def test_writes_during_import_jobs_continue_and_remove_no_imported_row(
    server: Server, client: MilvusClient, imports: Path, on_conflict: str
) -> None:
    name = f"importing_{on_conflict}"
    create(client, name, **{"elanus.insert.onConflict": on_conflict})
    own_rows_only(client, name)

    def upsert_until_taken(key: int) -> None:
        with pytest.raises(MilvusException, match="belongs to a row"):
            wait_for("the imported row", lambda: not client.upsert(name, [row_of(key, "ann")], rls_principal="ann"), interval=0)

    keys = range(10 if LONG else 2)
    for key in keys:
        (imports / f"{name}{key}.jsonl").write_text(json.dumps(row_of(key, "bob")))
        with ThreadPoolExecutor() as pool:
            writers = [pool.submit(upsert_until_taken, key) for _ in range(2)]
            job = server.rest("jobs/import/create", collectionName=name, files=[[f"{name}{key}.jsonl"]], options={"skip_rls": "true"})
            assert server.await_import(job)["state"] == "Completed"
        for writer in writers:
            writer.result()
    assert read(client, name, "query", "", "bob") == [*keys]


def test_a_principal_has_its_own_rate_and_usage(server: Server, client: MilvusClient) -> None:
    rate = "elanus.principal.queryRate.max.qps"
    create(client, "limited")
    own_rows_only(client, "limited")

    def codes(principal: str) -> list[int]:
        request = {"collectionName": "limited", "filter": "id > 0", "rlsPrincipal": principal}
        return [post(server.uri, "entities/query", request)["code"] for _ in range(2)]

    with pytest.raises(MilvusException, match="set that first"):
        client.set_rls_principal_tags("limited", "ann", {rate: -1})
    with pytest.raises(MilvusException, match="expected a number"):
        client.alter_collection_properties("limited", {rate: "slow"})
    client.alter_collection_properties("limited", {rate: 0.001})
    with pytest.raises(MilvusException, match="must be a number"):
        client.set_rls_principal_tags("limited", "ann", {rate: "-1"})
    assert codes("ann") == codes("böb") == [0, RATE_LIMIT]
    client.set_rls_principal_tags("limited", "ann", {rate: -1})
    assert codes("ann") == [0, 0]

    def is_reported() -> bool:
        with HTTP.open(f"{server.management_uri}/api/v1/_cluster/usage") as response:
            rows = [row for row in json.load(response)["principals"] if row["collection"] == "limited"]
        return {row["principal"] for row in rows if row["usage"]["errors"] > 0} == {"ann", "böb"}

    wait_for("the usage", is_reported)


def test_an_upsert_with_generated_keys_replaces_only_own_rows(client):
    create(client, "generated", auto_id=True)
    own_rows_only(client, "generated")
    keys = client.insert("generated", [{"vector": [0.0, 0.0], "tenant": "bob"}] * 8, rls_principal="bob")["ids"]
    with pytest.raises(MilvusException, match="belongs to a row"):
        client.upsert("generated", [row_of(keys[0], "ann")], rls_principal="ann")
    new = [client.upsert("generated", [row_of(key, "bob")], rls_principal="bob")["ids"][0] for key in keys]
    assert read(client, "generated", "query", "", "bob") == sorted(new)


def test_principals_have_their_own_idempotency_keys(server, client):
    create(client, "retried")
    own_rows_only(client, "retried")
    for key, principal in enumerate(["ann", "bob"]):
        server.rest("entities/insert", "same key", collectionName="retried", data=[row_of(key, principal)], rlsPrincipal=principal)
        assert read(client, "retried", "query", "", principal) == [key]


def test_rejects_what_would_only_seem_to_protect(client):
    create(client, "invalid")
    for condition in [
        "level > 1",
        "level == 1 or level == 2 and id == 3",
        "level == $current_principal",
        "missing == 1",
        "tenant == $current_user",
        "level == $current_principal_tags['a'] + 1",
        "true or tenant == $current_principal",
        "",
    ]:
        with pytest.raises(MilvusException) as error:
            client.create_row_policy("invalid", "p", "permissive", ["query"], using_expr=condition)
        assert error.value.code == 1100, condition
    with pytest.raises(MilvusException, match="check_expr is required"):
        client.create_row_policy("invalid", "p", "permissive", ["upsert"], using_expr="true")
    with pytest.raises(MilvusException, match="only strings or only numbers"):
        client.set_rls_principal_tags("invalid", "ann", {"mixed": [1, "a"]})
    for properties in [{"RLS.Enabled": "true"}, {"rls.enabled": "yes"}, {"rls.enabled": "false", "rls.force": "true"}]:
        with pytest.raises(MilvusException, match="rls"):
            client.alter_collection_properties("invalid", properties)
    with pytest.raises(MilvusException, match="needs rls_principal"):
        client.query("invalid", "id > 0")

    client.create_row_policy("invalid", "p", "restrictive", ["query"], using_expr="tenant == '$current_principal'", description="A literal")
    client.create_row_policy("invalid", "q", "permissive", ["insert"], check_expr="level == 1")
    assert client.list_row_policies("invalid")[0].items() >= {"policy_name": "p", "actions": ["Query"], "description": "A literal"}.items()
    with pytest.raises(MilvusException, match="needs the field level"):
        client.drop_collection_field("invalid", "level")
    client.alter_collection_properties("invalid", {"rls.force": "true"})
    with pytest.raises(MilvusException, match="rls.force"):
        client.query("invalid", "id > 0", skip_rls=True)
