"""Installs models from a hub that misbehaves. test_release.py installs a real one."""
import base64
import http.server
import os
import shutil
import threading

import pytest

from harness import ROOT, CallFailed
from harness.process import wait_for
from harness.server import standalone

MODELS = ROOT / "test/testkit/src/main/resources/io/elanus/testkit/models"


class Hub(http.server.BaseHTTPRequestHandler):
    requests = []

    def do_GET(self):
        self.requests.append((self.headers["Host"].split(":")[0], self.path))
        model = self.path.split("/")[2]
        status, headers = {
            "elsewhere": (302, {"Location": f"http://localhost:{self.server.server_port}/a/secret"}),
            "loop": (302, {"Location": self.path}),
            "huge": (200, {"Content-Length": 3 << 30}),
            "empty": (200, {"Content-Length": 0}),
            "truncated": (200, {"Content-Length": 100}),
        }.get(model, (401, {}))
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Hub) as hub:
        threading.Thread(target=hub.serve_forever, daemon=True).start()
        setting = f"elanus.model.hub=http://127.0.0.1:{hub.server_port}"
        with standalone(tmp_path_factory.mktemp("server"), setting, token="root:Milvus") as started:
            yield started
        hub.shutdown()


def failed_import(server, directory, model, **variables):
    (directory / "a.txt").write_text("text")
    return server.run("import", directory, "--collection", "notes", "--embed", "text", "--model", model, status=1, **variables).stderr


@pytest.mark.parametrize("model, message", [
    ("a/absent", "no public model"), ("a/elsewhere", "hubRedirectDomains"), ("a/loop", "too many redirects"), ("a/huge", "limit of 2 GB"),
    ("a/truncated", "cannot download"), ("a/empty", "can't be loaded"),
    ("../objects", "NAME or OWNER/NAME"), ("/etc", "NAME or OWNER/NAME")])
def test_a_failed_installation_leaves_nothing(server, tmp_path, model, message):
    assert message in failed_import(server, tmp_path, model)
    assert server.rest("collections/list") == []
    assert [path for path in server.data.glob("models/**/*") if path.is_file()] == []
    assert all(host == "127.0.0.1" for host, _ in Hub.requests)


class Proxy(http.server.BaseHTTPRequestHandler):
    """Serves the test kit's model under any name, to a client that has the credentials."""

    def do_GET(self):
        file = MODELS / "embedder" / self.path.split("/resolve/main/")[1]
        is_known = self.headers["Proxy-Authorization"] == "Basic " + base64.b64encode(b"ann:p@ss").decode()
        content = file.read_bytes() if is_known and file.exists() and self.path.startswith("http://mirror.invalid/") else b""
        self.send_response(200 if content else 404 if is_known else 407)
        self.send_header("Proxy-Authenticate", 'Basic realm="proxy"')
        self.send_header("Content-Length", len(content))
        self.end_headers()
        self.wfile.write(content)


def test_a_model_comes_through_a_proxy_from_a_mirror_once_per_user(tmp_path):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        environment = os.environ | {"HF_ENDPOINT": "http://mirror.invalid", "XDG_CACHE_HOME": str(tmp_path / "cache"),
                                    "http_proxy": f"http://ann:p%40ss@127.0.0.1:{proxy.server_port}"}
        with standalone(tmp_path / "first", environment=environment) as first:
            assert first.json("models", "install", "a/tiny") == [{"name": "a/tiny", "state": "installed", "collections": []}]
        proxy.shutdown()
    with standalone(tmp_path / "second", environment=environment) as second:
        second.run("import", ROOT / "LICENSE", "--collection", "terms", "--model", "a/tiny")
        shutil.rmtree(second.data / "models")
        assert second.json("models") == [{"name": "a/tiny", "state": "missing", "collections": ["terms"]}]
        second.run("models", "install")
        assert second.json("search", "terms", "patent")
        assert "HTTPS_PROXY" in second.run("models", "install", "a/other", status=1).stderr
    with standalone(tmp_path / "third", environment=environment | {"HF_ENDPOINT": "http://other.invalid"}) as third:
        assert "from http://other.invalid" in third.run("models", "install", "a/tiny", status=1).stderr


def test_only_documents_with_the_default_model_are_ranked_by_scores(tmp_path):
    def scores(*arguments):
        return {hit["fields"]["id"]: hit["score"] for hit in server.json("search", *arguments, "--limit", 100)}

    models = {"default": "Xenova/all-MiniLM-L6-v2", "other": "a/tiny"}
    for model in models.values():
        shutil.copytree(MODELS / "embedder", tmp_path / "models" / model)
    with standalone(tmp_path / "server", f"elanus.model.folder={tmp_path / 'models'}") as server:
        for name, model in models.items():
            server.run("import", ROOT / "LICENSE", "--collection", name, "--model", model)
        texts = {row["id"]: " ".join(row["text"].lower().split()) for row in server.rows("default", ["text"])}
        for query in "Who grants a patent license?", "patent litigation", 'the "\\ \n{a}\t\x01 é😀', "patent " * 3000:
            dense, keywords = (scores("default", query, "--field", field) for field in ("text_dense", "text_bm25"))
            expected = {key: dense[key] + (0.33 if query in texts[key] else 0.03) * keywords.get(key, 0) for key in dense}
            assert scores("default", query) == pytest.approx(expected, rel=1e-4, abs=1e-4)
        assert scores("default", "patent litigation", "--filter", "line < 0 or line > 1000") == {}
        assert scores("default", "patent", "--filter", "line > 0 and random_sample(0.99)")
        assert len(scores("default", "to be")) == len(texts)
        assert 0.5 <= max(scores("other", "patent").values()) <= 1


class QuantizedRepository(http.server.BaseHTTPRequestHandler):
    """Serves the test kit's model under any name, but its weights only as the quantized file."""

    def do_GET(self):
        name = self.path.split("/resolve/main/")[1]
        file = MODELS / "embedder" / ("model.onnx" if "quint8" in name else "absent" if name.endswith(".onnx") else name)
        content = file.read_bytes() if file.exists() else b""
        self.send_response(200 if content else 404)
        self.send_header("Content-Length", len(content))
        self.end_headers()
        self.wfile.write(content)


def test_the_language_chooses_the_model_of_a_new_collection(tmp_path):
    def run_import(text, collection, *options):
        (tmp_path / "a.txt").write_text(text, encoding="utf-8")
        return server.run("import", tmp_path / "a.txt", "--collection", collection, *options).stderr

    english, multilingual = "Xenova/all-MiniLM-L6-v2", "sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2"
    german = "Der Milan ist ein Greifvogel."
    shutil.copytree(MODELS / "embedder", tmp_path / "models" / english)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), QuantizedRepository) as hub:
        threading.Thread(target=hub.serve_forever, daemon=True).start()
        settings = f"elanus.model.hub=http://127.0.0.1:{hub.server_port}", f"elanus.model.folder={tmp_path / 'models'}"
        with standalone(tmp_path / "server", *settings, environment=os.environ | {"XDG_CACHE_HOME": str(tmp_path / "cache")}) as server:
            for options in ["--dry-run"], []:
                assert f"{multilingual} (a download of 122 MB)" in run_import(german, "new", *options)
            run_import("The kite is a raptor.", "old")
            assert "keeps its model" in run_import(german, "old", "--replace")
            assert [function_params(server, name)["model_name"] for name in ("new", "old")] == [multilingual, english]
        hub.shutdown()


def test_a_dry_run_installs_nothing(server, tmp_path):
    (tmp_path / "a.txt").write_text("text")
    notes = server.run("import", tmp_path, "--collection", "notes", "--model", "a/dry", "--dry-run").stderr
    assert "would install" in notes and "omits the vectors" in notes
    assert not any("a/dry" in path for _, path in Hub.requests)


def test_an_exported_schema_installs_its_model_only_with_consent(tmp_path, server):
    shutil.copytree(MODELS / "embedder", tmp_path / "models/a/tiny")
    (tmp_path / "a.txt").write_text("text")
    with standalone(tmp_path / "source", f"elanus.model.folder={tmp_path}/models") as source:
        source.run("import", tmp_path / "a.txt", "--collection", "tiny", "--model", "a/tiny")
        source.run("export", "tiny", "--output", tmp_path / "tiny.parquet")
        assert "no public model [a/tiny]" in server.run("migrate", "--from", source.uri, status=1).stderr
        source.run("import", tmp_path / "tiny.parquet", "--collection", "has_the_model")
    command = "import", tmp_path / "tiny.parquet", "--collection", "tiny"
    Hub.requests.clear()
    assert "allow it with --model a/tiny" in server.run(*command, status=1).stderr
    assert "no local model a/other" in server.run(*command, "--model", "a/other", status=2).stderr
    assert Hub.requests == []
    for consent in ["--model", "a/tiny"], ["--yes"]:
        assert "no public model [a/tiny]" in server.run(*command, *consent, status=1).stderr


def test_installation_requires_admin(server, tmp_path):
    server.rest("users/create", userName="ann", password="secret")
    server.rest("roles/create", roleName="writer")
    server.rest("roles/grant_privilege_v2", roleName="writer", privilege="DatabaseAdmin", dbName="default", collectionName="*")
    server.rest("users/grant_role", userName="ann", roleName="writer")
    assert "permission deny to ann" in failed_import(server, tmp_path, "a/forbidden", ELANUS_TOKEN="ann:secret")
    assert not any("forbidden" in path for _, path in Hub.requests)


class Repository(http.server.BaseHTTPRequestHandler):
    """Serves the test kit's model with other bytes in each commit. `server.commits` maps the known revisions to their commits."""

    def do_GET(self):
        revision, name = self.path.split("/resolve/")[1].split("/", 1)
        commit, file = self.server.commits.get(revision), MODELS / "embedder" / name
        content = file.read_bytes() if commit and file.exists() else b""
        if content and name.endswith(".onnx"):
            content += b"\x32" + bytes([len(commit)]) + commit.encode()  # The graph's doc_string.
        self.send_response(200 if content else 404)
        self.send_header("X-Repo-Commit", commit or "")
        self.send_header("Content-Length", len(content))
        self.end_headers()
        self.wfile.write(content)


def function_params(server, collection):
    functions = server.rest("collections/describe", collectionName=collection)["functions"]
    return {param["key"]: param["value"] for function in functions for param in function["params"] or []}


def test_a_restored_collection_gets_its_own_weights_or_none(tmp_path):
    def machine(name):
        return standalone(tmp_path / name, f"elanus.model.hub=http://127.0.0.1:{hub.server_port}",
                          environment=os.environ | {"XDG_CACHE_HOME": str(tmp_path / name)})

    def search(collection, **options):
        return second.run("search", collection, "license", "--field", "text_dense", **options)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Repository) as hub:
        threading.Thread(target=hub.serve_forever, daemon=True).start()
        hub.commits = {"main": "one"}
        with machine("first") as first:
            first.run("import", ROOT / "dist/NOTICE", "--collection", "old", "--model", "a/tiny")
            assert function_params(first, "old")["model_revision"] == "one"
            first.run("backup", "--to", tmp_path / "backup")
        hub.commits = {"main": "two"}
        with machine("second") as second:
            second.run("models", "install", "a/tiny")
            assert "other weights" in second.run("restore", "--from", tmp_path / "backup").stderr
            assert "differs from the function's" in search("old", status=1).stderr
            assert "the stored vectors need" in second.run("models", "install", status=1).stderr
            hub.commits["one"] = "one"
            second.run("models", "install")
            second.run("import", ROOT / "dist/NOTICE", "--collection", "new", "--model", "a/tiny")
            assert function_params(second, "new")["model_revision"] == "two"
            assert search("old").stdout and search("new").stdout
            assert [model["state"] for model in second.json("models")] == ["installed"] * 2
            second.run("export", "old", "--output", tmp_path / "old.parquet")
            appended = second.run("import", tmp_path / "old.parquet", "--collection", "new", "--append", status=1)
            assert "but the collection uses" in appended.stderr
        hub.shutdown()


def test_a_function_without_a_digest_adopts_the_installed_weights(tmp_path):
    def restart():
        server.kill()
        server.start()
        server.await_ready()

    def insert(collection):
        server.rest("entities/insert", collectionName=collection, data=[{"id": 1, "text": "a"}])

    with standalone(tmp_path) as server:
        model = shutil.copytree(MODELS / "embedder", server.data / "models/other")
        dimension = server.rest("models/describe", modelName="other")["dimension"]
        schema = {"fields": [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
                             {"fieldName": "text", "dataType": "VarChar", "elementTypeParams": {"max_length": 9}},
                             {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": dimension}}],
                  "functions": [{"name": "embed", "type": "TextEmbedding", "inputFieldNames": ["text"], "outputFieldNames": ["vector"],
                                 "params": {"provider": "onnx", "model_name": "tiny"}}]}
        for name in "used", "unused":
            server.rest("collections/create", collectionName=name, schema=schema, properties={"disable_func_runtime_check": "true"})
        model = model.rename(model.with_name("tiny"))
        insert("used")
        digest = wait_for("the adoption", lambda: function_params(server, "used").get("model_digest"))
        assert digest == "31263646519243b4d5ca9e54c3d290ef1d7888e3bfb4558f8d7bb2eec63fc45b", "stored functions depend on the definition"
        restart()
        assert wait_for("the adoption", lambda: function_params(server, "unused").get("model_digest")) == digest

        with open(model / "tokenizer.json", "a") as tokenizer:
            tokenizer.write(" ")
        with pytest.raises(CallFailed, match=digest):
            insert("unused")
