#!/usr/bin/env python3
"""Measures what a keyword search finds and costs with a real misspelling, and with a prefix of three letters.

    python test/bench/typos.py SYSTEM... TEXTS

TEXTS has one text on each line. SYSTEM is one of:
  elanus        a server, whose whole CPU time is counted, with `elanus.fuzziness=auto` or `elanus.prefix`
  tantivy       in this process, with fuzzy term queries of as many edits, which do not score by BM25
  meilisearch   a server, which must be on the PATH, with its own tolerance and ranking

A query is two words of one text. The first is misspelled as in the codespell package, or the second is cut. `found` is the share of the
correct query's top ten that the query finds. The step `corrected` replaces the misspelling in the client, with the most frequent word
at the smallest distance. Needs Linux, codespell and rapidfuzz.
"""
import argparse
import collections
import contextlib
import http.client
import json
import os
import random
import re
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import codespell_lib
from pymilvus import DataType, Function, FunctionType
from rapidfuzz import distance, process

from harness.bench.server import running_server
from harness.cli import new_parser, report
from harness.process import Process, free_port, wait_for
from harness.usage import cpu_seconds

NAME, BATCH_ROWS, LIMIT, SCORED_QUERIES = "typos", 10_000, 10, 300

# Takes a text, whether to tolerate typos and whether the last word is a prefix, and returns the keys of the hits.
Search = Callable[[str, bool, bool], set]


def make_steps(texts: list[str], count: int) -> dict[str, tuple[list[str], bool, bool]]:
    """Returns the texts and the options of each step."""
    frequency = collections.Counter(word for text in texts for word in set(re.findall("[a-z0-9]+", text.lower())))
    misspellings, generator, queries = collections.defaultdict(list), random.Random(1), []
    for line in (Path(codespell_lib.__file__).parent / "data/dictionary.txt").read_text().splitlines():
        wrong, right = line.split("->")
        if right in frequency and wrong not in frequency and re.fullmatch("[a-z]{4,}", wrong):
            misspellings[right].append(wrong)
    while len(queries) < count:
        words = [word for word in dict.fromkeys(re.findall("[a-z0-9]+", generator.choice(texts).lower())) if len(word) > 3]
        if len(words) > 1 and (pair := generator.sample(words, 2))[0] in misspellings:
            queries.append((pair[0], generator.choice(misspellings[pair[0]]), pair[1]))
    vocabulary = list(frequency)

    def corrected(word: str) -> str:
        near = process.extract(word, vocabulary, scorer=distance.OSA.distance, score_cutoff=2, limit=None)
        return min(near, key=lambda each: (each[1], -frequency[each[0]]))[0] if near else word

    correct = [f"{right} {other}" for right, _, other in queries]
    return {"correct": (correct, False, False),
            "corrected": ([f"{corrected(wrong)} {other}" for _, wrong, other in queries[:SCORED_QUERIES]], False, False),
            "correct, tolerant": (correct, True, False),
            "typo": ([f"{wrong} {other}" for _, wrong, other in queries], True, False),
            "word and prefix": ([f"{right} {other[:3]}" for right, _, other in queries], False, True),
            "prefix alone": ([other[:3] for _, _, other in queries], False, True)}


def post(connection: http.client.HTTPConnection, path: str, body: object, method: str = "POST") -> dict:
    connection.request(method, path, None if body is None else json.dumps(body).encode(), {"Content-Type": "application/json"})
    return json.load(connection.getresponse())


@contextlib.contextmanager
def elanus(args: argparse.Namespace, texts: list[str], directory: Path) -> Iterator[tuple[int, Search]]:
    with running_server(args.launcher, directory / "data", directory / "server.log", []) as server:
        client = server.client
        schema = client.create_schema().add_field("id", DataType.INT64, is_primary=True).add_field("words", DataType.SPARSE_FLOAT_VECTOR)
        schema.add_field("text", DataType.VARCHAR, max_length=8000, enable_analyzer=True)
        schema.add_function(Function("bm25", FunctionType.BM25, ["text"], ["words"]))
        index = client.prepare_index_params()
        index.add_index("words", index_type="SPARSE_INVERTED_INDEX", metric_type="BM25")
        client.create_collection(NAME, schema=schema, index_params=index)
        for start in range(0, len(texts), BATCH_ROWS):
            client.insert(NAME, [{"id": start + i, "text": text} for i, text in enumerate(texts[start:start + BATCH_ROWS])])
        client.flush(NAME)
        client.release_collection(NAME)
        wait_for("the index", lambda: client.describe_index(NAME, "words")["pending_index_rows"] == 0, 600)
        client.load_collection(NAME)
        connection = http.client.HTTPConnection("127.0.0.1", server.port)

        def search(text: str, tolerant: bool, prefix: bool) -> set:
            params = {"elanus.fuzziness": "auto" if tolerant else 0, "elanus.prefix": prefix}
            body = {"collectionName": NAME, "data": [text], "limit": LIMIT, "searchParams": {"params": params}}
            return {hit["id"] for hit in post(connection, "/v2/vectordb/entities/search", body)["data"]}

        def segment_bytes() -> float:
            return sum(server.metric("elanus_memory_reserved_bytes", "segments"))

        search("first", False, False)
        before, started = segment_bytes(), time.monotonic()
        search("first", True, False)
        report("dictionary", segments=len(client.list_loaded_segments(NAME)), build_s=round(time.monotonic() - started, 1),
               mib=round((segment_bytes() - before) / 2**20, 1))
        yield server.pid, search


@contextlib.contextmanager
def tantivy(_: argparse.Namespace, texts: list[str], directory: Path) -> Iterator[tuple[int, Search]]:
    from tantivy import Document, Index, Occur, Query, SchemaBuilder

    schema = SchemaBuilder().add_text_field("text", index_option="freq").build()
    index = Index(schema, str(directory))
    writer = index.writer(heap_size=500_000_000, num_threads=1)
    for text in texts:
        writer.add_document(Document(text=text))
    writer.commit()
    writer.wait_merging_threads()
    index.reload()
    searcher = index.searcher()

    def search(text: str, tolerant: bool, prefix: bool) -> set:
        words = text.split()
        clauses = [Query.term_query(schema, "text", word, "freq") for word in words]
        if tolerant:
            clauses += [Query.fuzzy_term_query(schema, "text", word, min(2, len(word) // 3)) for word in words]
        if prefix:
            clauses.append(Query.fuzzy_term_query(schema, "text", words[-1], 0, prefix=True))
        hits = searcher.search(Query.boolean_query([(Occur.Should, clause) for clause in clauses]), LIMIT, count=False).hits
        return {(address.segment_ord, address.doc) for _, address in hits}

    yield os.getpid(), search


@contextlib.contextmanager
def meilisearch(_: argparse.Namespace, texts: list[str], directory: Path) -> Iterator[tuple[int, Search]]:
    port = free_port()
    command = ["meilisearch", "--no-analytics", "--log-level", "ERROR", "--http-addr", f"127.0.0.1:{port}",
               "--db-path", str(directory / "data"), "--dump-dir", str(directory / "dumps")]
    with Process(command, directory / "server.log") as server:
        def call(path: str, body: object = None, method: str = "GET") -> dict:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as once:
                return post(once, path, body, method)

        wait_for("Meilisearch", lambda: call("/health"), tolerate=OSError)
        # Neither of the others indexes pairs of words.
        call(f"/indexes/{NAME}/settings", {"searchableAttributes": ["text"], "proximityPrecision": "byAttribute"}, "PATCH")
        for start in range(0, len(texts), 50 * BATCH_ROWS):
            rows = [{"id": start + i, "text": text} for i, text in enumerate(texts[start:start + 50 * BATCH_ROWS])]
            task = call(f"/indexes/{NAME}/documents", rows, "POST")["taskUid"]
        wait_for("the index", lambda: call(f"/tasks/{task}")["status"] == "succeeded", 1800, interval=1)
        connection = http.client.HTTPConnection("127.0.0.1", port)

        def search(text: str, _: bool, prefix: bool) -> set:
            body = {"q": text if prefix else text + " ", "limit": LIMIT, "attributesToRetrieve": ["id"]}
            return {hit["id"] for hit in post(connection, f"/indexes/{NAME}/search", body)["hits"]}

        yield server.pid, search


SYSTEMS = {"elanus": elanus, "tantivy": tantivy, "meilisearch": meilisearch}


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("systems", choices=SYSTEMS, nargs="+")
    parser.add_argument("texts", type=Path)
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--queries", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=6, help="of Elanus, whose last is reported; the others have one")
    args = parser.parse_args()
    texts = list(dict.fromkeys(args.texts.read_text().splitlines()))[:args.rows]
    steps = make_steps(texts, args.queries)
    for system in args.systems:
        with tempfile.TemporaryDirectory() as directory, SYSTEMS[system](args, texts, Path(directory)) as (pid, search):
            results = {}
            for _ in range(args.rounds if system == "elanus" else 1):
                for step, (queries, tolerant, prefix) in steps.items():
                    before = cpu_seconds(pid)
                    hits = [search(query, tolerant, prefix) for query in queries]
                    results[step] = hits[:SCORED_QUERIES], 1000 * (cpu_seconds(pid) - before) / len(queries)
            truth = results["correct"][0]
            for step, (hits, cpu_ms) in results.items():
                found = sum(len(a & b) for a, b in zip(hits, truth, strict=True)) / sum(map(len, truth))
                report(step, system=system, found=round(found, 3), cpu_ms=round(cpu_ms, 2))


if __name__ == "__main__":
    main()
