"""Tests that `elanus export` followed by `import`, and `migrate` between two servers, preserve every data type.

Requires pymilvus, pyarrow, numpy and ml_dtypes.
"""
import itertools
import shutil
import time

import ml_dtypes
import numpy
import pyarrow.parquet
import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient

from harness.server import standalone

ROWS = 200
ON_CONFLICT = "elanus.insert.onConflict"
SCALARS = {
    DataType.BOOL: [True, False], DataType.INT8: [-128, 127], DataType.INT16: [-32768, 32767], DataType.INT32: [-2 ** 31, 2 ** 31 - 1],
    DataType.INT64: [-2 ** 63, 2 ** 63 - 1], DataType.FLOAT: [0.1, 3.4e38, 1e-45], DataType.DOUBLE: [0.1, 1.7976931348623157e308, 5e-324],
    DataType.VARCHAR: ["", "null", '[1] "é" \\ \n 😀'],
}
OTHERS = {
    DataType.JSON: [{"a": [1, None, 2 ** 62 + 1, 0.1]}, [], 1.5, {"s": '{"nested": 1}'}],
    DataType.TEXT: ["", "null", "é long " * 20_000],
    DataType.GEOMETRY: ["POINT (1.5 -2)", "POLYGON ((0 0, 1 0, 1 1, 0 0))"],
    DataType.TIMESTAMPTZ: ["2025-01-02T03:04:05.123456Z", "1969-12-31T23:59:59Z"],
}
VECTORS = {
    DataType.FLOAT_VECTOR: ("L2", lambda values: values.astype("float32")),
    DataType.FLOAT16_VECTOR: ("L2", lambda values: values.astype("float16")),
    DataType.BFLOAT16_VECTOR: ("L2", lambda values: values.astype(ml_dtypes.bfloat16)),
    DataType.INT8_VECTOR: ("L2", lambda values: (values * 40).astype("int8")),
    DataType.BINARY_VECTOR: ("HAMMING", lambda values: numpy.packbits(values > 0).tobytes()),
    DataType.SPARSE_FLOAT_VECTOR: ("IP", lambda values: {3: abs(float(values[0])), 2 ** 32 - 2: 0.1}),
}


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("source"), "proxy.maxVectorFieldNum=10") as server:
        client, rng = MilvusClient(server.uri), numpy.random.default_rng(0)
        schema, indexes = client.create_schema(auto_id=True, enable_dynamic_field=True), client.prepare_index_params()
        rows = [{"text": f"word{i}", **({f"dynamic{i % 3}": [i, "x"]} if i % 2 else {})} for i in range(ROWS)]

        def add(name, kind, values, **options):
            schema.add_field(name, kind, nullable=True, **options)
            for i, row in enumerate(rows):
                row[name] = [*values, None][i % (len(values) + 1)]

        schema.add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("text", DataType.VARCHAR, max_length=20, enable_analyzer=True)
        for kind, values in SCALARS.items():
            length = {"max_length": 100} if kind == DataType.VARCHAR else {}
            add(f"f_{kind.name}", kind, values, **length)
            add(f"a_{kind.name}", DataType.ARRAY, [values, []], element_type=kind, max_capacity=4, **length)
        for kind, values in OTHERS.items():
            add(f"f_{kind.name}", kind, values)
        add("defaulted", DataType.INT32, [1], default_value=42)
        for kind, (metric, convert) in VECTORS.items():
            schema.add_field(f"v_{kind.name}", kind, **({} if kind == DataType.SPARSE_FLOAT_VECTOR else {"dim": 8}))
            indexes.add_index(f"v_{kind.name}", "AUTOINDEX", metric_type=metric)
            for row in rows:
                row[f"v_{kind.name}"] = convert(rng.standard_normal(8))
        clip = client.create_struct_field_schema().add_field("label", DataType.VARCHAR, max_length=10)
        clip.add_field("v", DataType.FLOAT_VECTOR, dim=2)
        schema.add_field("clips", DataType.ARRAY, element_type=DataType.STRUCT, struct_schema=clip, max_capacity=4)
        indexes.add_index("clips[v]", "AUTOINDEX", metric_type="MAX_SIM_COSINE")
        for i, row in enumerate(rows):
            row["clips"] = [{"label": f"c{j}", "v": [0.1, j + 1.0]} for j in range(1 + i % 3)]
        schema.add_field("words", DataType.SPARSE_FLOAT_VECTOR)
        schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["words"]))
        indexes.add_index("words", "AUTOINDEX", metric_type="BM25")
        indexes.add_index("f_INT32", "INVERTED")
        client.create_collection("everything", schema=schema, index_params=indexes, num_shards=2, properties={"owner": "me"})
        client.create_partition("everything", "late")
        client.insert("everything", rows[:150])
        client.insert("everything", rows[150:], partition_name="late")
        yield server


def contents(server, name):
    """Returns the definition and the rows of a collection, without ids that a server assigns."""
    described = server.rest("collections/describe", collectionName=name)
    for part in described["functions"]:
        del part["id"]
    properties = [each for each in described["properties"] if each["key"] != "elanus.migration"]
    indexes = {index["indexName"]: server.rest("indexes/describe", collectionName=name, indexName=index["indexName"])[0]["indexType"]
               for index in described["indexes"]}
    rows = [server.rest("entities/query", collectionName=name, partitionNames=[partition], limit=ROWS, consistencyLevel="Strong")
            for partition in ("_default", "late")]
    assert list(map(len, rows)) == [150, 50]
    schema = {key: described[key] for key in ("fields", "structFields", "functions", "shardsNum", "consistencyLevel")}
    return schema, properties, indexes, rows


def test_export_then_import_preserves_everything(source, tmp_path):
    file = tmp_path / "everything.parquet"
    assert source.json("export", "everything", "--output", file)["rows"] == ROWS
    table = pyarrow.parquet.read_table(file)
    assert table.num_rows == ROWS and set(table["f_INT64"].to_pylist()) == {*SCALARS[DataType.INT64], None}
    assert "exists already" in source.run("export", "everything", "--output", file, status=1).stderr

    source.run("import", file, "--collection", "copy")

    assert contents(source, "copy") == contents(source, "everything")
    assert source.json("search", "copy", "word7", "--output", "text")[0]["fields"]["text"] == "word7"
    assert source.json("export", "copy", "--output", file, "--force", "--filter", "text == 'word7'")["rows"] == 1
    shutil.copy(file, tmp_path / "again.parquet")
    assert "same primary key" in source.run("import", tmp_path, "--collection", "twice", status=1).stderr


def test_export_keeps_extreme_values_and_warns_of_what_it_cannot_keep(source, tmp_path):
    client = MilvusClient(source.uri)
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    schema.add_field("at", DataType.TIMESTAMPTZ).add_field("text", DataType.VARCHAR, max_length=10)
    schema.add_field("reals", DataType.ARRAY, element_type=DataType.DOUBLE, max_capacity=2)
    client.create_collection("odd", schema=schema, index_params=client.prepare_index_params("vector"),
                             properties={"timezone": "Asia/Tokyo", ON_CONFLICT: "allow"})
    row = {"id": 1, "vector": [1, 0], "at": "9999-12-31T23:59:59Z", "text": "0123456789", "reals": [float("nan"), float("inf")]}
    client.insert("odd", [row])
    export = ["export", "odd", "--output", tmp_path / "odd.parquet", "--force"]

    assert "warning" not in source.run(*export).stderr
    source.run("import", tmp_path / "odd.parquet", "--collection", "odd_copy")
    original, copy = (str(client.query(name, "id > 0", consistency_level="Strong")[0]) for name in ("odd", "odd_copy"))
    assert "nan, inf" in copy and copy == original

    client.insert("odd", [row])
    client.alter_collection_field("odd", "text", {"max_length": 3})
    warnings = source.run(*export).stderr
    assert "share a primary key" in warnings and "earlier schema" in warnings


def test_export_and_import_keep_texts_that_exceed_the_output_limit_together(tmp_path):
    with standalone(tmp_path, f"quotaAndLimits.limits.maxOutputSize={20 << 20}") as server:
        client = MilvusClient(server.uri)
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=2)
        schema.add_field("text", DataType.TEXT)
        client.create_collection("books", schema=schema, index_params=client.prepare_index_params("vector"))
        texts = ["a" * (16 << 20), "b" * (8 << 20), "c"]
        for key, text in enumerate(texts):
            client.insert("books", [{"id": key, "vector": [1, 0], "text": text}])

        server.run("export", "books", "--output", tmp_path / "books.parquet")
        server.run("import", tmp_path / "books.parquet", "--collection", "copy")

        assert all(client.get("copy", [key], consistency_level="Strong")[0]["text"] == text for key, text in enumerate(texts))


def test_migration_preserves_everything(source, tmp_path):
    with standalone(tmp_path, "proxy.maxVectorFieldNum=10") as target:
        target.run("migrate", "--from", source.uri, "--collection", "everything")
        [last] = target.json("migrate", "--from", source.uri, "--collection", "everything", "--final")
        assert last["verified"] and last["written"] == 0
        assert contents(target, "everything") == contents(source, "everything")

        target.run("export", "everything", "--output", tmp_path / "migrated.parquet")
        target.run("import", tmp_path / "migrated.parquet", "--collection", "copy")
        assert "elanus.migration" not in str(target.rest("collections/describe", collectionName="copy")["properties"])


def test_copies_keep_the_order_of_a_keys_rows_in_all_partitions(source, server, tmp_path):
    partitions = ["a", "b", "c", "d"]
    source.rest("collections/create", collectionName="ordered", dimension=2, params={"shardsNum": 2})
    source.rest("collections/drop_properties", collectionName="ordered", propertyKeys=[ON_CONFLICT])  # As in Milvus.
    # Each key has its own order of partitions and sequence of values. Equal values hide which partition a query has chosen.
    histories = [list(zip(order, values)) for order in itertools.permutations(partitions)
                 for values in ([0], [0, 1], [0, 1, 2], [0, 1, 2, 3], [0, 1, 0, 0], [0, 0, 1, 0], [0, 1, 0, 1], [0, 0, 0])]
    for partition in partitions:
        source.rest("partitions/create", collectionName="ordered", partitionName=partition)
    for step, partition in itertools.product(range(4), partitions):
        source.rest("entities/insert", collectionName="ordered", partitionName=partition,
                    data=[{"id": key, "vector": [1, 0], "value": history[step][1]} for key, history in enumerate(histories)
                          if step < len(history) and history[step][0] == partition])

    source.run("export", "ordered", "--output", tmp_path / "whole.parquet")
    source.run("export", "ordered", "--output", tmp_path / "filtered.parquet", "--filter", "value == 0 or value == 1")
    for name in "whole", "filtered":
        server.run("import", tmp_path / f"{name}.parquet", "--collection", name)
    server.run("migrate", "--from", source.uri, "--collection", "ordered", "--final")

    for name, limit in ("whole", 4), ("filtered", 2), ("ordered", 4):
        rows = [(key, partition, value) for key, history in enumerate(histories) for partition, value in history if value < limit]
        assert server.rows(name, ["count(*)"])[0]["count(*)"] == len(rows)
        for chosen in [*itertools.combinations(partitions, 2), partitions]:
            found = server.rest("entities/query", collectionName=name, partitionNames=chosen, limit=1000, consistencyLevel="Strong")
            expected = {key: value for key, partition, value in rows if partition in chosen}
            assert {int(row["id"]): int(row["value"]) for row in found} == expected, (name, chosen)


def test_migration_reports_what_it_cannot_copy(source, server):
    source.rest("databases/create", dbName="odd", properties={ON_CONFLICT: "allow"})
    for name in "taken", "released", "duplicates":
        source.rest("collections/create", dbName="odd", collectionName=name, dimension=2)
        source.rest("entities/insert", dbName="odd", collectionName=name, data=[{"id": 1, "vector": [1, 0]}] * (1 + (name == "duplicates")))
    source.rest("collections/release", dbName="odd", collectionName="released")
    server.rest("databases/create", dbName="odd")
    server.rest("collections/create", dbName="odd", collectionName="taken", dimension=2)
    command = ["migrate", "--from", source.uri, "--db", "odd", "--final"]

    errors = {result["collection"]: result["error"] for result in server.json(*command, status=1)}
    assert "another collection" in errors["taken"] and "not loaded" in errors["released"] and "--merge-duplicates" in errors["duplicates"]

    assert server.json(*command, "--collection", "duplicates", "--merge-duplicates")[0]["rows"] == 1
    assert server.json(*command, "--collection", "duplicates")[0]["skipped"]

    source.rest("entities/delete", dbName="odd", collectionName="duplicates", filter="id == 1")
    assert "now counts 0" in server.run(*command, "--collection", "duplicates", status=1).stderr
    assert "same server" in source.run(*command, "--collection", "taken", status=1).stderr
    source.rest("aliases/create", dbName="odd", collectionName="taken", aliasName="other")
    assert "no collection other" in server.run(*command, "--collection", "other", status=1).stderr


def test_migration_drops_the_rows_that_expire_meanwhile(source, server):
    client = MilvusClient(source.uri)
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("vector", DataType.FLOAT_VECTOR, dim=2)
    client.create_collection("cache", schema=schema, index_params=client.prepare_index_params("vector"))
    # The rows expire one after another, in scattered key order, while the command runs.
    start = time.monotonic()
    for step in range(400):
        client.insert("cache", [{"id": step * 151 % 400, "vector": [1, 0]}])
        time.sleep(0.04)
    client.alter_collection_properties("cache", {"collection.ttl.seconds": int(time.monotonic() - start)})

    [result] = server.json("migrate", "--from", source.uri, "--collection", "cache", "--final")

    assert result["verified"] and server.rows("cache", ["count(*)"])[0]["count(*)"] <= result["rows"] < 400
