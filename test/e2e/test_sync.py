"""Tests `elanus import --sync`. Requires pymilvus."""
import http.server
import json
import signal
import threading

import pytest
from pymilvus import DataType, Function, FunctionType, MilvusClient

from harness.process import Process, wait_for
from harness.server import standalone


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("server"), "elanus.model.allowedEndpoints=http://127.0.0.1:*") as running:
        yield running


@pytest.fixture
def provider():
    """Yields an embedding service. It records its `texts`, and stalls once it has `limit` of them."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["inputs"]
            wait_for("the end of the stall", lambda: len(service.texts) < service.limit)
            service.texts += texts
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps([[len(text), 1] for text in texts]).encode())

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as service:
        service.texts, service.limit = [], 1 << 30
        threading.Thread(target=service.serve_forever, daemon=True).start()
        yield service
        service.shutdown()


def create_with_model(client, name, schema, provider):
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=2)
    schema.add_function(Function("embed", FunctionType.TEXTEMBEDDING, ["text"], ["v"],
                                 params={"provider": "TEI", "endpoint": f"http://127.0.0.1:{provider.server_port}"}))
    client.create_collection(name, schema=schema, index_params=client.prepare_index_params("v", metric_type="L2"))


def test_an_export_uses_its_provider_only_with_consent(server, provider, tmp_path):
    client = MilvusClient(server.uri)
    schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("text", DataType.VARCHAR, max_length=100)
    create_with_model(client, "exported", schema, provider)
    client.insert("exported", [{"id": 1, "text": "a"}])
    server.run("export", "exported", "--output", tmp_path / "a.parquet")
    command = "import", tmp_path / "a.parquet", "--collection", "adopted"

    assert f"127.0.0.1:{provider.server_port}" in server.run(*command, status=1).stderr
    assert not client.has_collection("adopted")
    assert server.json(*command, "--yes")["rows"] == 1


def sync(server, path, name, *options):
    result = server.json("import", path, "--collection", name, "--sync", *options)
    return result["rows"], result["written"], result["embedded"], result["removed"]


def test_a_folder_equals_a_fresh_import_and_other_rows_stay(server, tmp_path):
    def write(name, *sections):
        (tmp_path / name).write_text("".join(f"# Part\n\n{text}\n\n" for text in sections))

    for i in range(4):
        write(f"{i}.markdown", f"Kite {i}", "The same", "The same", f"Owl {i}")
    server.run("import", tmp_path, "--collection", "notes", "--model", "none")
    assert sync(server, tmp_path, "notes", "--model", "none") == (16, 0, 0, 0)
    copy = {"id": 1, "text": "Mine", "_checksum": server.rows("notes")[0]["_checksum"]}
    server.rest("entities/insert", collectionName="notes", data=[copy])

    write("0.markdown", "New", "Kite 0", "The same", "The same", "Owl 0")
    write("1.markdown", "Kite 1", "The same", "The same", "Swift")
    (tmp_path / "2.markdown").rename(tmp_path / "5.markdown")
    before = server.rows("notes")
    expected = sync(server, tmp_path, "notes", "--dry-run")
    assert server.rows("notes") == before
    assert sync(server, tmp_path, "notes") == expected == (17, 10, 0, 5)
    sync(server, tmp_path, "fresh", "--model", "none")
    assert server.rows("notes")[1:] == server.rows("fresh") and server.rows("notes")[0]["text"] == "Mine"
    server.run("import", tmp_path, "--collection", "fresh", "--append")
    assert server.rows("fresh", ["count(*)"]) == [{"count(*)": 17}]

    assert "--analyzer differs" in server.run("import", tmp_path, "--collection", "notes", "--sync", "--analyzer=chinese", status=1).stderr
    assert "add --yes" in server.run("import", tmp_path / "3.markdown", "--collection", "notes", "--sync", status=1).stderr
    assert len(server.rows("notes")) == 18
    assert sync(server, tmp_path / "3.markdown", "notes", "--yes") == (4, 0, 0, 13)
    assert len(server.rows("notes")) == 5


def test_a_collection_with_its_own_schema_gets_the_same_passages(server, tmp_path):
    client = MilvusClient(server.uri)
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True, description="hash of the row's content, from elanus import")
    schema.add_field("line", DataType.INT64)
    for name in "path", "heading", "text":
        schema.add_field(name, DataType.VARCHAR, max_length=1000, enable_analyzer=name == "text")
    schema.add_field("terms", DataType.SPARSE_FLOAT_VECTOR)
    schema.add_function(Function("terms", FunctionType.BM25, ["text"], ["terms"]))
    client.create_collection("own", schema=schema, index_params=client.prepare_index_params("terms", metric_type="BM25"))
    (tmp_path / "a.markdown").write_text("# Birds\n## Kites\nThey hover.")
    (tmp_path / "b.html").write_text("<h1>Owls</h1><p>They hoot.</p>")

    server.run("import", tmp_path, "--collection", "own", "--sync")
    server.run("import", tmp_path, "--collection", "inferred", "--model", "none")
    own, inferred = ({(row["heading"], row["text"]) for row in server.rows(name)} for name in ("own", "inferred"))
    assert own == inferred and len(own) == 2


def test_a_table_without_keys_is_matched_by_content(server, tmp_path):
    file = tmp_path / "birds.csv"
    file.write_text("name,count\nKite,1\nOwl,2\nOwl,2\nSwift,3\n")
    server.run("import", file, "--collection", "birds", "--model", "none")
    assert "add --replace once" in server.run("import", file, "--collection", "birds", "--sync", status=1).stderr
    server.run("import", file, "--collection", "birds", "--sync", "--replace", "--model", "none")
    file.write_text("count\n1\n2\n2\n3\n")
    assert "no column for the searchable field" in server.run("import", file, "--collection", "birds", "--sync", status=1).stderr
    file.write_text("count,name\n4,Swift\n1,Kite\n2,Owl\n2,Owl\n")
    assert sync(server, file, "birds") == (4, 1, 0, 1)
    assert sorted(row["count"] for row in server.rows("birds")) == [1, 2, 2, 4]


def test_long_texts_are_reported_wherever_they_are(server, provider, tmp_path):
    client, file = MilvusClient(server.uri), tmp_path / "long.csv"
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("text", DataType.VARCHAR, max_length=9000)
    create_with_model(client, "long_texts", schema, provider)
    texts = ["A kite"] * 20_000 + ["word " * 200, "word " * 600, "鸢" * 600]
    file.write_text("id,text\n" + "".join(f"{i},{text}\n" for i, text in enumerate(texts)), encoding="utf-8")
    notes = server.run("import", file, "--collection", "long_texts", "--append", "--dry-run").stderr
    assert "only the beginning of 2 long texts in the field text" in notes


@pytest.mark.parametrize("is_dynamic", [False, True])
def test_only_changed_texts_are_embedded_also_after_a_kill(server, provider, tmp_path, is_dynamic):
    def write():
        file.write_text("".join(json.dumps(row) + "\n" for row in rows))
        provider.texts.clear()

    name, client, file = f"shop{is_dynamic}", MilvusClient(server.uri), tmp_path / "shop.jsonl"
    schema = client.create_schema(enable_dynamic_field=is_dynamic)
    schema.add_field("sku", DataType.VARCHAR, is_primary=True, max_length=20)
    schema.add_field("text", DataType.VARCHAR, max_length=100)
    schema.add_field("price", DataType.INT64, nullable=True)
    create_with_model(client, name, schema, provider)
    rows = [{"sku": f'"{i:03}', "text": f"Item {i}", "price": i} for i in range(500)]
    rows[3] |= {"color": "red"} if is_dynamic else {}

    rows[-1]["price"] = "free"
    write()
    assert "line 500" in server.run("import", file, "--collection", name, "--sync", status=1).stderr and not provider.texts
    rows[-1]["price"], provider.limit = 0, 256
    write()
    with Process(server.client_command("import", file, "--collection", name, "--sync"), tmp_path / "log") as process:
        wait_for("two batches", lambda: len(server.rows(name, ["sku"])) == 100 and len(provider.texts) >= 256)
        process.stop(signal.SIGKILL)
    provider.limit = 1 << 30
    assert sync(server, file, name)[2] <= 500 - 128

    rows[0]["text"], rows[1]["price"] = "A longer text", 7
    del rows[2]["price"], rows[4]
    rows[3].pop("color", None)
    write()
    assert sync(server, file, name) == (499, 3 + is_dynamic, 1 + is_dynamic, 1)
    assert provider.texts == ["A longer text"] + ["Item 3"] * is_dynamic
    stored = client.query(name, "", ["*"], limit=1000, consistency_level="Strong")
    assert [{key: value for key, value in row.items() if key != "_checksum"} for row in stored] == [
        {"price": None, "v": [len(row["text"]), 1]} | row for row in rows]
