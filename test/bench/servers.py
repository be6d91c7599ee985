#!/usr/bin/env python3
"""Runs a small retrieval application against whole servers with default settings, from their first request on.

    python test/bench/servers.py elanus|chroma|pgvector --data DIRECTORY

The data is the output of make_sentences.py. A document has eight chunks, each with a vector, about 600 bytes of text and
undeclared metadata. CPU and memory (PSS) are those of all the server's processes, and latencies include the Python client.

Needs Linux, numpy and psutil. `chroma` needs the package chromadb. `pgvector` needs the packages psycopg and pgvector, and
the variable PG_BIN, which names the directory of PostgreSQL's programs.
"""
import contextlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
import psutil

from harness.cli import new_parser, report
from harness.process import free_port, is_listening

K, CHUNKS, TENANTS, BATCH, CALLS = 10, 8, 50, 500, 1000
START_TIMEOUT_S = 120


class Corpus:
    """The rows, the queries and their exact results. CALLS rows beyond `rows` are left for later inserts."""

    def __init__(self, directory, rows):
        self.rows = rows
        self.vectors = np.array(np.load(directory / "base.npy", mmap_mode="r")[:rows + CALLS])
        self.queries = np.load(directory / "queries.npy")[:CALLS]
        with open(directory / "texts.txt", encoding="utf-8") as lines:
            self.passages = [line.strip() for line in itertools.islice(lines, rows + CALLS + CHUNKS)]
        unit = self.vectors[:rows] / np.linalg.norm(self.vectors[:rows], axis=1, keepdims=True)
        tenants = np.arange(rows) // CHUNKS % TENANTS
        self.nearest, self.nearest_of_tenant = [], []
        for first in range(0, len(self.queries), TENANTS):
            for tenant, scores in enumerate(self.queries[first:first + TENANTS] @ unit.T):
                self.nearest.append(np.argpartition(-scores, K)[:K].tolist())
                self.nearest_of_tenant.append(np.argpartition(np.where(tenants == tenant, -scores, np.inf), K)[:K].tolist())

    def text(self, key):
        return " ".join(self.passages[key:key + CHUNKS])

    @staticmethod
    def metadata(key):
        return {"document": f"d{key // CHUNKS}", "tenant": f"t{key // CHUNKS % TENANTS}"}


class Server:
    user, stop_signal = None, signal.SIGTERM

    def __init__(self, directory, corpus, launcher):
        self.directory, self.corpus, self.launcher = directory, corpus, launcher
        self.port = self.process = None

    def start(self):
        self.port = free_port()
        command = [str(each) for each in self.command()]
        self.process = psutil.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, user=self.user)
        deadline = time.monotonic() + START_TIMEOUT_S
        while self.process.poll() is None and time.monotonic() < deadline:
            # Each client raises exceptions of its own while its server is starting.
            with contextlib.suppress(Exception):
                if is_listening(self.port):
                    return self.connect()
            time.sleep(0.02)
        raise RuntimeError("the server did not start")

    def stop(self):
        if self.process is not None and self.process.poll() is None:
            self.process.send_signal(self.stop_signal)
            self.process.wait()

    def total(self, figure):
        result = 0
        for process in [self.process, *self.process.children(recursive=True)]:
            with contextlib.suppress(psutil.NoSuchProcess):
                result += figure(process)
        return result

    def cpu_seconds(self):
        return self.total(lambda process: sum(process.cpu_times()[:4]))

    def pss_mib(self):
        return self.total(lambda process: process.memory_full_info().pss) >> 20

    def create(self):
        pass

    def finish_load(self):
        pass


class Elanus(Server):
    def __init__(self, *args):
        super().__init__(*args)
        import pymilvus
        self.module = pymilvus

    def command(self):
        return [self.launcher, "standalone", "--data", self.directory / "data", "--port", self.port, "--management-port", free_port()]

    def connect(self):
        self.client = self.module.MilvusClient(f"http://127.0.0.1:{self.port}")

    def create(self):
        self.client.create_collection("chunks", self.corpus.vectors.shape[1], consistency_level="Session")

    def insert(self, keys):
        corpus = self.corpus
        self.client.insert("chunks", [
            {"id": key, "vector": corpus.vectors[key].tolist(), "text": corpus.text(key), **corpus.metadata(key)} for key in keys])

    def delete(self, document):
        self.client.delete("chunks", filter=f'document == "{document}"')

    def search(self, query, tenant=None):
        hits = self.client.search("chunks", [query.tolist()], f'tenant == "{tenant}"' if tenant else "", K, ["text", "document", "tenant"])
        return [hit["id"] for hit in hits[0]]

    def get(self, key):
        assert self.client.get("chunks", [key], ["text"])


class Chroma(Server):
    def __init__(self, *args):
        super().__init__(*args)
        import chromadb
        self.module = chromadb

    def command(self):
        program = Path(sys.executable).with_name("chroma")
        return [program, "run", "--path", self.directory / "data", "--host", "127.0.0.1", "--port", self.port]

    def connect(self):
        client = self.module.HttpClient("127.0.0.1", self.port, settings=self.module.Settings(anonymized_telemetry=False))
        self.chunks = client.get_or_create_collection("chunks", metadata={"hnsw:space": "cosine"}, embedding_function=None)

    def insert(self, keys):
        corpus = self.corpus
        self.chunks.add([str(key) for key in keys], corpus.vectors[list(keys)], [corpus.metadata(key) for key in keys],
                        [corpus.text(key) for key in keys])

    def delete(self, document):
        self.chunks.delete(where={"document": document})

    def search(self, query, tenant=None):
        return [int(key) for key in self.chunks.query([query], n_results=K, where={"tenant": tenant} if tenant else None)["ids"][0]]

    def get(self, key):
        assert self.chunks.get([str(key)])["ids"]


class Pgvector(Server):
    """The table of langchain-postgres, with its GIN index, and HNSW. `ef_search` is raised for a comparable recall, and builds get 1 GB."""

    user, stop_signal = "nobody" if os.geteuid() == 0 else None, signal.SIGINT
    SETTINGS = ("hnsw.ef_search=200", "hnsw.iterative_scan=strict_order", "maintenance_work_mem=1GB", "shared_buffers=512MB")

    def __init__(self, *args):
        super().__init__(*args)
        import pgvector.psycopg
        import psycopg
        self.module, self.register_vector = psycopg, pgvector.psycopg.register_vector

    def command(self):
        programs, data = Path(os.environ["PG_BIN"]), self.directory / "data"
        if not data.exists():
            if self.user:
                shutil.chown(self.directory, self.user)
            subprocess.run([programs / "initdb", "-U", "bench", "-E", "UTF8", data], user=self.user, check=True, capture_output=True,
                           cwd=self.directory)
        return [programs / "postgres", "-D", data, "-p", self.port, "-k", self.directory, *(f"--{each}" for each in self.SETTINGS)]

    def connect(self):
        self.db = self.module.connect(host="127.0.0.1", port=self.port, user="bench", dbname="postgres", autocommit=True)
        self.db.execute("create extension if not exists vector")
        self.register_vector(self.db)

    def create(self):
        dim = self.corpus.vectors.shape[1]
        self.db.execute(f"create table chunks (id bigint primary key, vector vector({dim}), text text, meta jsonb)")

    def insert(self, keys):
        with self.db.cursor().copy("copy chunks from stdin with (format binary)") as copy:
            copy.set_types(["int8", "vector", "text", "jsonb"])
            for key in keys:
                copy.write_row([key, self.corpus.vectors[key], self.corpus.text(key), self.corpus.metadata(key)])

    def finish_load(self):
        self.db.execute("create index on chunks using hnsw (vector vector_cosine_ops)")
        self.db.execute("create index on chunks using gin (meta jsonb_path_ops); analyze")

    def delete(self, document):
        self.db.execute("delete from chunks where meta @> %s::jsonb", [json.dumps({"document": document})])

    def search(self, query, tenant=None):
        where, values = ("where meta @> %s::jsonb", [json.dumps({"tenant": tenant})]) if tenant else ("", [])
        rows = self.db.execute(f"select id, text, meta from chunks {where} order by vector <=> %s limit {K}", [*values, query])
        return [row[0] for row in rows]

    def get(self, key):
        assert self.db.execute("select text from chunks where id = %s", [key]).fetchall()


SYSTEMS = {"elanus": Elanus, "chroma": Chroma, "pgvector": Pgvector}


class Application:
    """The requests, each of which takes the number of its call, and the measurements."""

    def __init__(self, system, server, corpus):
        self.system, self.server, self.corpus = system, server, corpus

    def search(self, number):
        return self.server.search(self.corpus.queries[number % CALLS])

    def search_tenant(self, number):
        return self.server.search(self.corpus.queries[number % CALLS], f"t{number % TENANTS}")

    def get(self, number):
        self.server.get(number * 7919 % self.corpus.rows)

    def replace_document(self, number):
        document = number * 7919 % (self.corpus.rows // CHUNKS)
        self.server.delete(f"d{document}")
        self.server.insert(range(document * CHUNKS, (document + 1) * CHUNKS))

    def replace_and_search(self, number):
        self.replace_document(number + CALLS // 2)
        return self.search_tenant(number)

    def insert_row(self, number):
        self.server.insert([self.corpus.rows + number])

    def report(self, step, **figures):
        report(step, system=self.system, **figures, pss_mib=self.server.pss_mib())

    @contextlib.contextmanager
    def timed(self, step, cpu_before=0.0):
        began = time.monotonic()
        yield
        self.report(step, seconds=time.monotonic() - began, cpu_s=self.server.cpu_seconds() - cpu_before)

    def measure(self, step, call, count=CALLS, truth=None, seconds=20, pause=0):
        before, times, found, deadline = self.server.cpu_seconds(), [], 0, time.monotonic() + seconds
        while len(times) < count and time.monotonic() < deadline:
            number, began = len(times), time.monotonic()
            hits = call(number)
            times.append((time.monotonic() - began) * 1000)
            found += 0 if truth is None else len(set(hits) & set(truth[number % CALLS]))
            time.sleep(pause)
        recall = {} if truth is None else {"recall": found / K / len(times)}
        self.report(step, calls=len(times), cpu_ms=(self.server.cpu_seconds() - before) * 1000 / len(times),
                    p50_ms=float(np.median(times)), p99_ms=float(np.percentile(times, 99)), **recall)

    def run(self, warm):
        server, corpus = self.server, self.corpus
        with self.timed("start"):
            server.start()
            server.create()
        with self.timed("load", server.cpu_seconds()):
            for first in range(0, corpus.rows, BATCH):
                server.insert(range(first, first + BATCH))
            server.finish_load()
        self.measure("first searches", self.search, truth=corpus.nearest)
        self.measure("first searches of a tenant", self.search_tenant, truth=corpus.nearest_of_tenant)
        self.measure("get", self.get)
        self.measure("replace a document", self.replace_document, CALLS // 2)
        self.measure("replace, then search a tenant", self.replace_and_search, CALLS // 2, corpus.nearest_of_tenant)
        if warm:
            self.measure("five searches per second", self.search, 100, corpus.nearest, pause=0.2)
            if self.system == "elanus":
                self.measure("warm-up", self.search, 40_000, corpus.nearest, seconds=120)
            self.measure("warm searches", self.search, truth=corpus.nearest)
        self.measure("insert one row", self.insert_row)
        time.sleep(5)
        if warm:
            self.measure("idle second", lambda _: time.sleep(1), 10)
        began = time.monotonic()
        server.stop()
        report("stop", system=self.system, seconds=time.monotonic() - began)
        with self.timed("restart and search"):
            server.start()
            self.search(0)
        self.measure("searches after the restart", self.search)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("--data", type=Path, required=True, help="directory written by make_sentences.py")
    parser.add_argument("--rows", type=int, default=50_000, help=f"a multiple of {BATCH}")
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--cold", action="store_true", help="omit the steps that warm the server up or leave it idle")
    args = parser.parse_args()
    corpus = Corpus(args.data, args.rows)
    with tempfile.TemporaryDirectory() as directory:
        server = SYSTEMS[args.system](Path(directory), corpus, args.launcher)
        try:
            Application(args.system, server, corpus).run(warm=not args.cold)
        finally:
            server.stop()


if __name__ == "__main__":
    main()
