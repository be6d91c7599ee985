"""Tests what `elanus import --replace` keeps of the replaced collection, and what it names. Requires pymilvus."""
import json
import shutil

import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient
from pymilvus.client.types import ResourceGroupConfig

from harness import ROOT
from harness.server import standalone

WARNING = "the replacement changes"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    models = tmp_path_factory.mktemp("models")
    for name in "a/tiny", "a/other":
        shutil.copytree(ROOT / "test/testkit/src/main/resources/io/elanus/testkit/models/embedder", models / name)
    with standalone(tmp_path_factory.mktemp("server"), f"elanus.model.folder={models}") as running:
        yield running


@pytest.fixture
def run(server, tmp_path):
    """Returns a function that imports the text of a CSV file, or rows as JSON Lines, and returns the notes of the command."""
    def run_import(name, content, *options, **expected):
        file = tmp_path / ("rows.csv" if isinstance(content, str) else "rows.jsonl")
        file.write_text(content if isinstance(content, str) else "\n".join(map(json.dumps, content)))
        return server.run("import", file, "--collection", name, *options, **expected).stderr

    return run_import


def definition(server, name):
    """Returns all that the server reports of a collection, except for identities, times and row counts."""
    def clean(value):
        if isinstance(value, dict):
            return {key: clean(member) for key, member in value.items()
                    if not (key == "id" or key.endswith(("_id", "_ids", "_timestamp", "_rows", "state", "_version")))}
        return [clean(member) for member in value] if isinstance(value, list) else value

    client = MilvusClient(server.uri)
    indexes = {index: client.describe_index(name, index) for index in client.list_indexes(name)}
    return clean(client.describe_collection(name) | {"indexes": indexes, "partitions": sorted(client.list_partitions(name))})


def alter(server, name, **properties):
    server.rest("collections/alter_properties", collectionName=name, properties=properties)


@pytest.mark.parametrize("name", ["partitioned", "keyed"])
def test_a_declared_collection_stays_the_same(server, run, tmp_path, name):
    client = MilvusClient(server.uri)
    schema = client.create_schema(enable_dynamic_field=True, description="Sightings")
    schema.add_field("code", DataType.VARCHAR, max_length=8, is_primary=True)
    schema.add_field("site", DataType.INT64, is_partition_key=name == "keyed")
    schema.add_field("count", DataType.INT16, default_value=1, description="Birds", mmap_enabled=True)
    schema.add_field("at", DataType.TIMESTAMPTZ, nullable=True)
    schema.add_field("sizes", DataType.ARRAY, element_type=DataType.FLOAT, max_capacity=3)
    schema.add_field("meta", DataType.JSON)
    schema.add_field("text", DataType.VARCHAR, max_length=50, enable_analyzer=True, enable_match=True)
    schema.add_field("terms", DataType.SPARSE_FLOAT_VECTOR).add_field("v", DataType.FLOAT16_VECTOR, dim=2)
    schema.add_field("calls", DataType.ARRAY, element_type=DataType.STRUCT, max_capacity=2,
                     struct_schema=client.create_struct_field_schema().add_field("pitch", DataType.INT32))
    schema.add_function(Function("keywords", FunctionType.BM25, ["text"], ["terms"]))
    indexes = client.prepare_index_params()
    indexes.add_index("v", "HNSW", "graph", metric_type="L2", params={"M": 8})
    indexes.add_index("terms", "SPARSE_INVERTED_INDEX", metric_type="BM25", params={"bm25_k1": 1.5})
    indexes.add_index("count", "BITMAP")
    indexes.add_index("meta", "INVERTED", "kinds", params={"json_path": 'meta["kind"]', "json_cast_type": "varchar"})
    indexes.add_index("color", "INVERTED", "colors", params={"json_path": "color", "json_cast_type": "varchar"})
    client.create_collection(name, schema=schema, index_params=indexes, num_shards=2, consistency_level="Strong",
                             **({"num_partitions": 3} if name == "keyed" else {}),
                             properties={"timezone": "Asia/Tokyo", "mmap.enabled": "true", "collection.ttl.seconds": "3600",
                                         "collection.insertRate.max.mb": "0", "elanus.history.seconds": "0", "owner": "ann"})
    if name == "partitioned":
        client.create_partition(name, "spring")
    client.add_collection_field(name, "seen", DataType.BOOL, nullable=True)
    before = definition(server, name)
    row = {"code": 7, "site": 1, "count": 2, "at": "2026-03-01T09:00:00", "sizes": [1, 2], "meta": {"kind": "a"}, "text": "A kite",
           "v": [1, 0], "calls": [{"pitch": 3}], "color": "red"}

    notes = run(name, [row], "--replace")
    assert definition(server, name) == before and WARNING not in notes
    assert ("default partition" in notes) == (name == "partitioned")
    assert [(each["code"], each["at"]) for each in server.rows(name, ["code", "at"])] == [("7", "2026-03-01T09:00:00+09:00")]

    server.run("export", name, "--output", tmp_path / "all.parquet")
    alter(server, name, **{"elanus.history.seconds": "60"})
    before = definition(server, name)
    notes = server.run("import", tmp_path / "all.parquet", "--collection", name, "--replace", "--revive").stderr
    assert definition(server, name) == before and WARNING not in notes and "elanus.history.seconds changes from 0 to 60" in notes

    assert "line 1" in run(name, [row | {"text": "x" * 51}], "--replace", status=1)
    assert definition(server, name) == before and len(server.rows(name, ["code"])) == 1


def test_the_rule_for_conflicts_and_the_selection_stay(server, run):
    run("staff", "id,name,age\n1,Ann,?\n2,Bob,30\n", "--model", "none", "--null", "?")
    run("staff", [{"id": 3, "name": "Eve", "pay": 5}], "--append", "--omit", "pay")
    alter(server, "staff", **{"elanus.insert.onConflict": "error"})
    before = definition(server, "staff")

    run("staff", "id,name,age\n1,Ann,?\n2,Bob,31\n", "--replace")
    assert definition(server, "staff") == before
    run("staff", [{"id": 3, "name": "Eve", "pay": 5}], "--append")
    assert [(row["name"], row["age"]) for row in server.rows("staff")] == [("Ann", None), ("Bob", 31), ("Eve", None)]
    assert "elanus.import.appended changes" in run("staff", "id,name,age\n1,Ann,9\n", "--replace", "--reselect")


def test_the_version_field_stays(server, run):
    run("versioned", "id,name,version\n1,Ann,5\n", "--model", "none")
    alter(server, "versioned", **{"elanus.upsert.versionField": "version"})
    assert WARNING not in run("versioned", "id,name,version\n1,Bob,1\n", "--replace")
    assert [row["name"] for row in server.rows("versioned")] == ["Bob"]


def test_the_defaults_of_the_database_do_not_apply(server, run):
    server.rest("databases/create", dbName="strict", properties={"elanus.insert.onConflict": "error", "timezone": "Asia/Tokyo"})
    command = "plain", "id,name\n1,Ann\n", "--db", "strict", "--model", "none", "--replace"
    run(*command)
    server.rest("collections/drop_properties", dbName="strict", collectionName="plain", propertyKeys=["elanus.insert.onConflict"])
    before = server.rest("collections/describe", dbName="strict", collectionName="plain")["properties"]
    run(*command)
    assert server.rest("collections/describe", dbName="strict", collectionName="plain")["properties"] == before


@pytest.mark.parametrize("name, options", [
    ("joined", ["--model", "a/tiny", "--metric", "IP", "--analyzer", "standard", "--type", "year=VarChar"]),
    ("split", ["--model", "a/tiny", "--embed", "plot", "--embed", "title", "--split"]),
    ("generated", ["--model", "none", "--auto-id"]),
    ("synchronized", ["--model", "none", "--sync", "--primary-key", "title"]),
])
def test_options_need_not_be_repeated(server, run, name, options):
    table = "title,year,plot\nAlien,1979,A crew meets a creature far away from their home planet.\n"
    run(name, table, *options)
    before = definition(server, name)
    assert WARNING not in run(name, table, "--replace")
    assert definition(server, name) == before


def test_an_option_changes_only_its_part(server, tmp_path):
    def changes(*options):
        notes = server.run("import", tmp_path, "--collection", "notes", "--replace", *options).stderr
        return [line.strip() for line in notes.splitlines() if line.startswith("  ")]

    (tmp_path / "a.txt").write_text("Kites hover.\n")
    changes("--model", "none", "--analyzer", "standard")
    assert changes("--model", "a/tiny") == [f"{part} text_dense: added" for part in ("field", "function", "index text_dense on")]
    assert changes() == changes("--model", "a/tiny") == []
    assert changes("--metric", "L2") == ["index text_dense on text_dense: metric_type changes from COSINE to L2"]
    assert all(line.startswith("function text_dense: model_") for line in changes("--model", "a/other"))
    assert changes("--analyzer", "english") == ['field text: analyzer_params changes from {"type":"standard"} to {"type":"english"}']
    assert len(changes("--model", "none")) == 3
    server.rest("collections/release", collectionName="notes")
    assert changes() == ["load: the collection is loaded, with its default replicas"]


def test_what_the_input_contradicts_is_named(server, run):
    run("parts", "id,price,pay,vector\n1,2,3,\"[1, 0]\"\n", "--metric", "L2")
    server.rest("indexes/create", collectionName="parts", indexParams=[{"fieldName": "price", "indexType": "STL_SORT"}])
    alter(server, "parts", **{"elanus.upsert.versionField": "price"})
    before = definition(server, "parts")
    command = "parts", "id,price,pay,size,vector\n1,2.5,3,4,\"[1, 0, 0]\"\n", "--replace", "--omit", "pay"

    planned = run(*command, "--dry-run")
    assert definition(server, "parts") == before
    assert run(*command) == planned
    for change in ("versionField changes from price to unset", "price: data_type changes from Int64 to Double", "field pay: removed",
                   "dim changes from 2 to 3", "index price on price: removed", "field size: added"):
        assert change in planned
    assert definition(server, "parts")["indexes"]["vector"]["metric_type"] == "L2"


def test_kept_fields_read_the_cells_as_before(server, run):
    client = MilvusClient(server.uri)
    schema = client.create_schema(enable_dynamic_field=True).add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("tenant", DataType.INT64, is_partition_key=True).add_field("floor", DataType.INT32)
    schema.add_field("version", DataType.JSON).add_field("v", DataType.FLOAT_VECTOR, dim=2)
    indexes = client.prepare_index_params()
    indexes.add_index("v", metric_type="L2")
    indexes.add_index("zip", "INVERTED", "zips", params={"json_path": "zip", "json_cast_type": "varchar"})
    client.create_collection("cells", schema=schema, index_params=indexes)
    table = 'id,tenant,floor,version,zip,v\n1,003,007,1.10,12345,"[1,0]"\n2,4,8,beta,54321,"[1,0]"\n'

    assert 'cannot hold "003"' in run("cells", table, "--replace", status=1)
    assert WARNING not in run("cells", table, "--replace", "--type", "tenant=Int64", "--type", "floor=Int32")
    first = server.rows("cells", ["tenant", "floor", "version", "zip"])[0]
    assert (first["tenant"], first["floor"], first["zip"]) == (3, 7, "12345") and "1.10" in first["version"]
    assert "line 2" in run("cells", table.replace("003", "3").replace("007", "7.5"), "--replace", status=1)


def test_the_stored_nulls_do_not_apply_to_an_export(server, run, tmp_path):
    run("marked", 'id,name,vector\n1,?,"[1,0]"\n', "--null", "?")
    server.rest("entities/insert", collectionName="marked", data=[{"id": 2, "name": "?", "vector": [1, 0]}])
    server.run("export", "marked", "--output", tmp_path / "a.parquet")
    assert WARNING not in server.run("import", tmp_path / "a.parquet", "--collection", "marked", "--replace").stderr
    assert server.rows("marked", ["name"])[1]["name"] == "?"


def test_an_export_with_a_repeated_key_does_not_replace_unique_keys(server, run, tmp_path):
    server.rest("collections/create", collectionName="loose", dimension=2, properties={"elanus.insert.onConflict": "allow"})
    server.rest("partitions/create", collectionName="loose", partitionName="old")
    for partition in "_default", "old":
        server.rest("entities/insert", collectionName="loose", partitionName=partition, data=[{"id": 1, "vector": [1, 0]}])
    server.run("export", "loose", "--output", tmp_path / "a.parquet")
    run("unique", [{"id": 5, "vector": [1, 0]}])
    command = "import", tmp_path / "a.parquet", "--collection", "unique", "--replace"
    assert "same primary key 1" in server.run(*command, status=1).stderr
    assert "partition old: added" in server.run(*command, "--skip-invalid").stderr


def test_the_resource_group_stays(server, run):
    run("placed", [{"id": 1, "vector": [1, 0]}])
    client = MilvusClient(server.uri)
    client.create_resource_group("reserved", config=ResourceGroupConfig(requests={"node_num": 1}, limits={"node_num": 1}))
    client.release_collection("placed")
    client.load_collection("placed", _resource_groups=["reserved"])
    run("placed", [{"id": 2, "vector": [1, 0]}], "--replace")
    assert [replica.resource_group for replica in client.describe_replica("placed")] == ["reserved"]
