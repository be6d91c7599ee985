#!/usr/bin/env python3
"""Runs Open WebUI as the integrations guide describes, and uploads, retrieves, edits and deletes documents through its HTTP API.

Run it in an environment with the harness, open-webui==0.12.4 and pymilvus==2.6.14. This script serves the embeddings, so the
dependencies for local models, such as PyTorch, can be left out. Elanus has authorization enabled.
"""
import argparse
import json
import os
import re
import sys
import threading
import zlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import numpy as np
import requests

from harness import Failure
from harness.integrations import DATABASE, DIMENSION, LIMIT, MIN_RECALL, Corpus, prepared_guide
from harness.process import Process, Workspace, free_port, is_listening

MODES = ["collections", "multitenancy"]
CORPUS = Corpus()
BOAT, BREAD, TRAIN = "a boat crosses the sea", "bread needs flour and water", "this train leaves at noon"
CHUNK_SIZE = 40


def embed(text):
    """Returns the corpus's vector for a number, and otherwise the sum of a random vector per word."""
    if text.isdigit():
        return CORPUS.embed_query(text)
    return sum(np.random.default_rng(zlib.crc32(word.encode())).normal(size=DIMENSION) for word in text.split()).tolist()


class Embeddings(BaseHTTPRequestHandler):
    """The embedding route of the OpenAI API."""

    def do_POST(self):
        texts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["input"]
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps({"data": [{"index": i, "embedding": embed(text)} for i, text in enumerate(texts)]}).encode())

    def log_message(self, *_):
        pass


class OpenWebUi(Process):
    def __init__(self, directory, variables):
        self.port, self.session = free_port(), requests.Session()
        command = [Path(sys.executable).with_name("open-webui"), "serve", "--host", "127.0.0.1", "--port", self.port]
        super().__init__(command, directory / "open-webui.log", cwd=directory, env=os.environ | variables | {"DATA_DIR": str(directory)})

    def is_ready(self):
        return is_listening(self.port)

    def request(self, method, path, **options):
        response = self.session.request(method, f"http://127.0.0.1:{self.port}/api/v1/{path}", timeout=600, **options)
        if not response.ok:
            raise Failure(f"{method} {path}: {response.status_code} {response.text}")
        return response.json()

    def post(self, path, **body):
        return self.request("POST", path, json=body)

    def sign_up(self):
        user = self.post("auths/signup", name="Admin", email="admin@example.com", password="admin-password")
        self.session.headers["Authorization"] = f"Bearer {user['token']}"

    def upload(self, knowledge, name, text):
        file = self.request("POST", "files/?process_in_background=false", files={"file": (name, text, "text/plain")})["id"]
        self.post(f"knowledge/{knowledge}/file/add", file_id=file)
        return file

    def retrieve(self, knowledge, query, **options):
        body = {"collection_names": [knowledge], "query": query, "k": LIMIT, "hybrid": False} | options
        return self.post("retrieval/query/collection", **body)["documents"][0]


def expect(what, actual, expected):
    if actual != expected:
        raise Failure(f"{what}: expected {expected}, but got {actual}")
    print(f"  ok: {what}", flush=True)


def collections(server):
    return [{"dbName": DATABASE, "collectionName": name} for name in server.rest("collections/list", dbName=DATABASE)]


def flush(server):
    for collection in collections(server):
        server.rest("collections/flush", **collection)
    server.await_idle()


def check_documents(app, server, mode):
    knowledge = app.post("knowledge/create", name="Notes", description="Short notes")["id"]
    boat, bread = app.upload(knowledge, "boat.txt", BOAT), app.upload(knowledge, "bread.txt", BREAD)
    expect("retrieval after an upload", app.retrieve(knowledge, "boat sea"), [BOAT, BREAD])
    flush(server)
    expect("retrieval after a flush", app.retrieve(knowledge, "bread flour"), [BREAD, BOAT])
    app.post("retrieval/config/update", ENABLE_RAG_HYBRID_SEARCH=True)
    expect("retrieval by keyword", app.retrieve(knowledge, "flour", hybrid=True, hybrid_bm25_weight=1), [BREAD])
    app.post("retrieval/config/update", ENABLE_RAG_HYBRID_SEARCH=False)

    app.post(f"files/{boat}/data/content/update", content=TRAIN)
    if mode == "collections":
        # The guide's workaround: Open WebUI's query for the old chunks raises a TypeError before it is sent.
        app.post("knowledge/reindex")
    expect("an edit replaces the text", app.retrieve(knowledge, "train noon"), [TRAIN, BREAD])
    app.request("DELETE", f"files/{bread}")
    expect("a deleted file is not found", app.retrieve(knowledge, "bread flour"), [TRAIN])

    server.kill()
    server.start()
    server.await_ready()
    server.await_idle()
    expect("retrieval after a crash of Elanus", app.retrieve(knowledge, "bread flour"), [TRAIN])

    app.post(f"knowledge/{knowledge}/file/remove", file_id=boat)
    expect("a removed file is not found", app.retrieve(knowledge, "train noon"), [])
    app.request("DELETE", f"knowledge/{knowledge}/delete")
    rows = [row["text"] for collection in collections(server)
            for row in server.rest("entities/query", outputFields=["text"], consistencyLevel="Strong", **collection)]
    # Without multitenancy, Open WebUI sends no request to empty or drop a deleted file's own collection.
    expect("the deleted rows are gone", rows, [BREAD] if mode == "collections" else [])


def check_memory(app):
    memory = app.post("memories/add", content=BOAT)["id"]
    app.post(f"memories/{memory}/update", content=TRAIN)
    expect("an edit replaces a memory", app.post("memories/query", content=f"{BOAT} train noon", k=LIMIT)["documents"], [[TRAIN]])


def check_recall(app, server):
    knowledge = app.post("knowledge/create", name="Numbers", description="A long document")["id"]
    # The padding makes each number a chunk of its own.
    app.upload(knowledge, "numbers.txt", "\n\n".join(text.zfill(CHUNK_SIZE * 3 // 4) for text in CORPUS.texts))
    flush(server)
    recall = CORPUS.recall([app.retrieve(knowledge, query) for query in CORPUS.queries])
    expect(f"the recall of {recall:.3f} among {len(CORPUS.texts)} indexed chunks is at least {MIN_RECALL}", recall >= MIN_RECALL, True)


def run(mode, embeddings_uri):
    with Workspace("open-webui") as workspace, prepared_guide(workspace.directory / "elanus") as guide:
        variables = dict(line.split("=", 1) for line in guide.example("open-webui").splitlines())
        variables |= {"RAG_EMBEDDING_ENGINE": "openai", "RAG_OPENAI_API_BASE_URL": embeddings_uri, "RAG_EMBEDDING_BATCH_SIZE": "2500",
                      "CHUNK_SIZE": str(CHUNK_SIZE), "CHUNK_OVERLAP": "0",
                      "OFFLINE_MODE": "true", "ENABLE_OLLAMA_API": "false", "ENABLE_OPENAI_API": "false"}
        if mode != "multitenancy":
            del variables["ENABLE_MILVUS_MULTITENANCY_MODE"]
        with OpenWebUi(workspace.directory, variables) as app:
            app.sign_up()
            check_documents(app, guide.server, mode)
            check_memory(app)
            check_recall(app, guide.server)
            # Open WebUI only logs many failures of its vector store.
            expect("no call has failed", re.findall(".*(?:PERMISSION_DENIED|MilvusException).*", app.output()), [])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mode", choices=MODES, action="append", help="Open WebUI's Milvus mode; both by default")
    modes = parser.parse_args().mode or MODES
    embeddings = ThreadingHTTPServer(("127.0.0.1", 0), Embeddings)
    threading.Thread(target=embeddings.serve_forever, daemon=True).start()
    for mode in modes:
        print(mode, flush=True)
        run(mode, f"http://127.0.0.1:{embeddings.server_port}")


if __name__ == "__main__":
    main()
