#!/usr/bin/env python3
"""Measures searches that arrive at a fixed rate, after a load and beside writes, with default settings.

    python test/bench/traffic.py elanus|pgvector --data DATA

DATA is written by make_sentences.py. A row has 1,024 dimensions, about 1 KB of text, a document, and one of 2,000 tenants
of very different sizes. Half of the searches are within a tenant. Latency counts from the time at which a search was due,
so a stall delays every search behind it. CPU time is that of the whole server per search, including background work.

Needs Linux, numpy, psutil and pymilvus. `pgvector` also needs the packages psycopg and pgvector, and the variable PG_BIN,
which names the directory of PostgreSQL's programs.
"""
import contextlib
import itertools
import multiprocessing
import re
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import numpy as np
from pymilvus import DataType, MilvusClient
from pymilvus.client.prepare import Prepare
from pymilvus.grpc_gen.milvus_pb2 import SearchResults

import servers
from harness import Failure
from harness.bench.dataset import Dataset, normalize
from harness.bench.server import running_server
from harness.bench.stats import Latencies, recall
from harness.cli import new_parser, report, run_script
from harness.process import wait_for
from harness.usage import cpu_seconds

DIM, K, CHUNKS, PASSAGES_PER_ROW, TENANTS, QUERIES = 1024, 10, 8, 14, 2000, 2000
CLIENTS, BATCH_ROWS, SATURATED_SECONDS = 8, 400, 15
REPLACED_DOCUMENTS_PER_S, LOADED_ROWS_PER_S = 20, 2000


class Corpus:
    """The rows and the queries. A document has CHUNKS consecutive rows. Rows beyond `rows` are left for the bulk load."""

    def __init__(self, directory, rows):
        data, generator = Dataset(directory), np.random.default_rng(1)
        self.rows, self.base = rows, data.base
        self.texts = (directory / "texts.txt").read_text(encoding="utf-8").splitlines()
        self.rotation = np.linalg.qr(generator.normal(size=(DIM, 2 * data.dim)))[0].T.astype(np.float32)
        shares = 1 / np.arange(1, TENANTS + 1)
        self.tenants = generator.choice(TENANTS, len(self.base) // CHUNKS + 1, p=shares / shares.sum()).repeat(CHUNKS)
        targets = generator.integers(rows, size=QUERIES)
        self.queries = self.embed(data.queries[:QUERIES], targets)
        self.query_tenants = [self.tenants[key] if number % 2 else None for number, key in enumerate(targets)]

    def embed(self, sentences, keys):
        """Joins each sentence's vector with one that stands for the document of its key, and rotates them into DIM dimensions."""
        documents = self.base[-1 - keys // CHUNKS]
        return normalize(np.hstack([normalize(sentences), 0.5 * normalize(documents)]) @ self.rotation)

    def batch(self, first, count):
        keys = np.arange(first, first + count)
        return [{"id": key, "vector": vector, "text": " ".join(self.texts[key:key + PASSAGES_PER_ROW]),
                 "tenant": f"t{self.tenants[key]}", "document": f"d{key // CHUNKS}"}
                for key, vector in zip(keys.tolist(), self.embed(self.base[keys], keys), strict=True)]

    def nearest(self, rows):
        """Returns the exact result of each query among the first `rows` rows."""
        vectors = np.vstack([self.embed(self.base[keys], keys) for keys in np.array_split(np.arange(rows), 50)])
        all_scores = itertools.chain.from_iterable(block @ vectors.T for block in np.array_split(self.queries, 20))
        results = []
        for scores, tenant in zip(all_scores, self.query_tenants, strict=True):
            keys = np.arange(rows) if tenant is None else np.flatnonzero(self.tenants[:rows] == tenant)
            results.append((keys if len(keys) <= K else keys[np.argpartition(-scores[keys], K)[:K]]).tolist())
        return results


class Elanus:
    """One client."""

    @staticmethod
    @contextlib.contextmanager
    def serving(directory, launcher):
        """Runs a server, and yields its port and a function that returns its CPU time."""
        with running_server(launcher, directory / "data", directory / "server.log", []) as server:
            yield server.port, lambda: cpu_seconds(server.pid)

    def __init__(self, port):
        self.client = MilvusClient(f"http://127.0.0.1:{port}", dedicated=True)
        self.call = grpc.insecure_channel(f"127.0.0.1:{port}").unary_unary("/milvus.proto.milvus.MilvusService/Search")

    def create(self):
        schema = self.client.create_schema(enable_dynamic_field=True).add_field("id", DataType.INT64, is_primary=True)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=DIM).add_field("text", DataType.VARCHAR, max_length=8000)
        schema.add_field("tenant", DataType.VARCHAR, max_length=16, is_partition_key=True)
        index = self.client.prepare_index_params()
        index.add_index("vector", index_type="AUTOINDEX", metric_type="COSINE")
        self.client.create_collection("chunks", schema=schema, index_params=index)

    def insert(self, rows):
        self.client.insert("chunks", [row | {"vector": row["vector"].tolist()} for row in rows])

    def finish_load(self):
        pass

    def delete(self, document):
        self.client.delete("chunks", filter=f'document == "{document}"')

    @staticmethod
    def prepare(query, tenant):
        """Serializes the request beforehand, because pymilvus would otherwise take more CPU time than the server."""
        return Prepare.search_requests_with_expr(
            collection_name="chunks", data=[query.tolist()], anns_field="vector", param={}, limit=K, output_fields=["text"],
            expr=f'tenant == "{tenant}"' if tenant else "", use_default_consistency=True, guarantee_timestamp=2).SerializeToString()

    def search(self, request):
        response = SearchResults.FromString(self.call(request))
        if response.status.code != 0:
            raise Failure(f"a search failed: {response.status}")
        return list(response.results.ids.int_id.data)


class Postgres(servers.Pgvector):
    """The server of servers.py, with enough memory for the larger table and its index."""

    SETTINGS = (*servers.Pgvector.SETTINGS, "maintenance_work_mem=2GB", "shared_buffers=3GB")


class Pgvector:
    """One client. Statements are not prepared, so that each search is planned for the size of its tenant."""

    @staticmethod
    @contextlib.contextmanager
    def serving(directory, _launcher):
        server = Postgres(directory, None, None)  # Starting it needs neither a corpus nor a launcher.
        try:
            server.start()
            yield server.port, server.cpu_seconds
        finally:
            server.stop()

    def __init__(self, port):
        import pgvector.psycopg
        import psycopg
        self.db = psycopg.connect(host="127.0.0.1", port=port, user="bench", dbname="postgres", autocommit=True, prepare_threshold=None)
        pgvector.psycopg.register_vector(self.db)

    def create(self):
        self.db.execute(
            f"create table chunks (id bigint primary key, vector vector({DIM}) storage plain, text text, tenant text, document text)")

    def insert(self, rows):
        with self.db.cursor().copy("copy chunks from stdin with (format binary)") as copy:
            copy.set_types(["int8", "vector", "text", "text", "text"])
            for row in rows:
                copy.write_row(list(row.values()))

    def finish_load(self):
        self.db.execute("create index on chunks using hnsw (vector vector_cosine_ops)")
        self.db.execute("create index on chunks (tenant); create index on chunks (document); analyze")

    def delete(self, document):
        self.db.execute("delete from chunks where document = %s", [document])

    @staticmethod
    def prepare(query, tenant):
        where, values = ("where tenant = %s", [tenant]) if tenant else ("", [])
        return f"select id, text from chunks {where} order by vector <=> %b limit {K}", [*values, query]

    def search(self, request):
        return [row[0] for row in self.db.execute(*request, binary=True).fetchall()]


SYSTEMS = {"elanus": Elanus, "pgvector": Pgvector}


def replace_document(client, corpus, rows_written):
    """Deletes a document and inserts it unchanged. Returns the number of rows written, and the target number per second."""
    document = rows_written // CHUNKS * 7919 % (corpus.rows // CHUNKS)
    client.delete(f"d{document}")
    client.insert(corpus.batch(document * CHUNKS, CHUNKS))
    return CHUNKS, REPLACED_DOCUMENTS_PER_S * CHUNKS


def add_batch(client, corpus, rows_written):
    """Inserts new rows. Returns the number of rows written, and the target number per second."""
    client.insert(corpus.batch(corpus.rows + rows_written, BATCH_ROWS))
    return BATCH_ROWS, LOADED_ROWS_PER_S


def keep_writing(write, args, port, stop, written):
    corpus, client, began = Corpus(args.data, args.rows), SYSTEMS[args.system](port), time.monotonic()
    while not stop.is_set():
        rows, rows_per_s = write(client, corpus, written.value)
        written.value += rows
        stop.wait(began + written.value / rows_per_s - time.monotonic())


@contextlib.contextmanager
def writing(write, args, port):
    """Repeats `write` in another process. Yields the shared count of written rows once it is positive."""
    context = multiprocessing.get_context("spawn")  # gRPC is not fork-safe.
    stop, written = context.Event(), context.Value("q")
    writer = context.Process(target=keep_writing, args=(write, args, port, stop, written), daemon=True)
    writer.start()
    try:
        wait_for("the first write", lambda: written.value or not writer.is_alive(), interval=0.1)
        if written.value:
            yield written
    finally:
        stop.set()
        writer.join()
        if writer.exitcode != 0:
            raise Failure(f"the writer exited with {writer.exitcode}")


class Traffic:
    def __init__(self, args, corpus, nearest, port, server_cpu_seconds):
        self.args, self.corpus, self.nearest, self.port, self.cpu_seconds = args, corpus, nearest, port, server_cpu_seconds
        self.added_rows = 0
        self.clients = [SYSTEMS[args.system](port) for _ in range(CLIENTS)]
        self.requests = [self.clients[0].prepare(query, None if tenant is None else f"t{tenant}")
                         for query, tenant in zip(corpus.queries, corpus.query_tenants, strict=True)]

    def load(self):
        client, began, before = self.clients[0], time.monotonic(), self.cpu_seconds()
        client.create()
        for first in range(0, self.corpus.rows, BATCH_ROWS):
            client.insert(self.corpus.batch(first, min(BATCH_ROWS, self.corpus.rows - first)))
        client.finish_load()
        report("load", system=self.args.system, seconds=time.monotonic() - began, cpu_s=self.cpu_seconds() - before)

    def search(self, rate, seconds):
        """Returns the figures, and pairs of a query's number and its hits. Without a rate, the clients search as fast as they can."""
        before, began, latencies, results = self.cpu_seconds(), time.monotonic(), Latencies(), []

        def run_client(index):
            for number in itertools.count(index, CLIENTS):
                due = began + number / rate if rate else time.monotonic()
                if due > began + seconds:
                    return
                time.sleep(max(0, due - time.monotonic()))
                hits = self.clients[index].search(self.requests[number % QUERIES])
                latencies.append(time.monotonic() - due)
                results.append((number % QUERIES, hits))

        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(run_client, range(CLIENTS)))
        return {"per_s": len(results) / (time.monotonic() - began), "cpu_ms": 1000 * (self.cpu_seconds() - before) / len(results),
                **latencies.summary(), "max_ms": 1000 * max(latencies)}, results

    def measure(self, step, rate, seconds, write=None):
        with writing(write, self.args, self.port) if write else contextlib.nullcontext() as written:
            figures, results = self.search(rate, seconds)
            if write:
                figures["rows_written_per_s"] = written.value / seconds
        if write is add_batch:  # The exact results changed during the step.
            self.added_rows = written.value
        else:
            nearest = self.corpus.nearest(self.corpus.rows + self.added_rows) if self.added_rows else self.nearest
            figures["recall"] = recall([hits for _, hits in results], [nearest[number] for number, _ in results])
        report(step, system=self.args.system, **figures)

    def run(self):
        rate, seconds = self.args.rate, self.args.seconds
        steps = {"just loaded": (rate, seconds),
                 "a little later": (rate, seconds),
                 "saturated": (None, min(seconds, SATURATED_SECONDS)),
                 "warm": (rate, seconds),
                 "beside replaced documents": (rate, seconds, replace_document),
                 "beside a bulk load": (rate, seconds, add_batch),
                 "after the bulk load": (rate, seconds, replace_document)}
        selected = {step for step in steps if re.search(self.args.steps, step)}
        if "after the bulk load" in selected:
            selected.add("beside a bulk load")
        self.load()
        for step, options in steps.items():
            if step in selected:
                self.measure(step, *options)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("system", choices=SYSTEMS)
    parser.add_argument("--data", type=Path, required=True, help="directory written by make_sentences.py")
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, default=200_000, help=f"a multiple of {CHUNKS}")
    parser.add_argument("--rate", type=int, default=100, help="searches per second")
    parser.add_argument("--steps", default="", metavar="REGEX", help="default: all")
    parser.add_argument("--seconds", type=float, default=40, help=f"of each step; at most {SATURATED_SECONDS} for `saturated`")
    args = parser.parse_args()
    corpus = Corpus(args.data, args.rows)
    nearest = corpus.nearest(args.rows)
    with tempfile.TemporaryDirectory() as directory, SYSTEMS[args.system].serving(Path(directory), args.launcher) as server:
        Traffic(args, corpus, nearest, *server).run()


if __name__ == "__main__":
    run_script(main)
