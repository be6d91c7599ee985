#!/usr/bin/env python3
"""Measures whether requests that concern a few rows cost in proportion to these or to the collection, with default settings.

    python test/bench/selective.py [--values string|integer|array] [--restart]

Keys are UUIDs. A document has 10 rows and a user 500, at every size. Each value is stored in a declared field, in one with an
INVERTED index, and under a dynamic key. Figures are milliseconds of server CPU per request, without the JIT compilers.
Needs Linux and numpy.
"""
import contextlib
import itertools
import json
import tempfile
import time
import uuid
from pathlib import Path

import numpy as np
from pymilvus import DataType

from harness.bench.server import running_server
from harness.cli import new_parser, report
from harness.usage import TICKS_PER_SECOND, cpu_seconds

DIM, DOCUMENT_ROWS, USER_ROWS, BATCH_DOCUMENTS = 64, 10, 500, 500
KINDS = ("declared", "indexed", "dynamic")
FIELD_TYPES = {
    "string": {"datatype": DataType.VARCHAR, "max_length": 36},
    "integer": {"datatype": DataType.INT64},
    "array": {"datatype": DataType.ARRAY, "element_type": DataType.VARCHAR, "max_capacity": 2, "max_length": 36},
}


def scrambled(number):
    return (number + 1) * 0x9E3779B97F4A7C15F39CC0605CEDC835 % 2**128


def work_seconds(pid):
    """Returns the CPU time of a server without that of its JIT compilers."""
    compiler_ticks = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):
            name, fields = (task / "stat").read_text().rsplit(")", 1)
            compiler_ticks += sum(map(int, fields.split()[11:13])) if "Compiler" in name else 0
    return cpu_seconds(pid) - compiler_ticks / TICKS_PER_SECOND


class Collection:
    def __init__(self, client, rows, values):
        self.client, self.rows, self.values, self.name = client, rows, values, f"c{rows}"
        self.documents, self.users = rows // DOCUMENT_ROWS, rows // USER_ROWS
        self.rng = np.random.default_rng(1)

    def value(self, number):
        return scrambled(number) >> 80 if self.values == "integer" else str(uuid.UUID(int=scrambled(number)))

    def condition(self, field, numbers):
        values = [self.value(number) for number in numbers]
        if self.values == "array":
            return f"array_contains_any({field}, {json.dumps(values)})"
        return f"{field} == {json.dumps(values[0])}" if len(values) == 1 else f"{field} in {json.dumps(values)}"

    def insert(self, documents):
        rows = []
        for document in documents:
            values = {"document": self.value(document), "user": self.value(document % self.users)}
            fields = {f"{name}_{kind}": ["all", value] if self.values == "array" else value
                      for name, value in values.items() for kind in KINDS}
            for n, vector in enumerate(self.rng.standard_normal((DOCUMENT_ROWS, DIM)).tolist()):
                rows.append({"id": str(uuid.UUID(int=scrambled(document * DOCUMENT_ROWS + n))), "vector": vector, **fields})
        self.client.insert(self.name, rows)

    def load(self):
        schema = self.client.create_schema(enable_dynamic_field=True).add_field("id", DataType.VARCHAR, max_length=36, is_primary=True)
        schema.add_field("vector", DataType.FLOAT_VECTOR, dim=DIM)
        indexes = self.client.prepare_index_params("vector", index_type="AUTOINDEX", metric_type="COSINE")
        for name in ("document", "user"):
            schema.add_field(f"{name}_declared", **FIELD_TYPES[self.values]).add_field(f"{name}_indexed", **FIELD_TYPES[self.values])
            indexes.add_index(f"{name}_indexed", index_type="INVERTED")
        self.client.create_collection(self.name, schema=schema, index_params=indexes, consistency_level="Session")
        for first in range(0, self.documents, BATCH_DOCUMENTS):
            self.insert(range(first, min(first + BATCH_DOCUMENTS, self.documents)))
        self.client.flush(self.name)

    def search(self, condition):
        assert len(self.client.search(self.name, [[1.0] * DIM], condition, 10)[0]) == 10

    def search_user(self, kind, document):
        self.search(f'{self.condition(f"user_{kind}", [document % self.users])} and id != "{document}"')

    def search_documents(self, kind, document):
        self.search(self.condition(f"document_{kind}", [(document + 97 * n) % self.documents for n in range(20)]))

    def read_document(self, kind, document):
        assert len(self.client.query(self.name, self.condition(f"document_{kind}", [document]))) == DOCUMENT_ROWS

    def replace_document(self, kind, document):
        assert self.client.delete(self.name, filter=self.condition(f"document_{kind}", [document]))["delete_count"] == DOCUMENT_ROWS
        self.insert([document])


REQUESTS = (Collection.search_user, Collection.search_documents, Collection.read_document, Collection.replace_document)


def await_idle(pid):
    while True:
        before = work_seconds(pid)
        time.sleep(8)
        if work_seconds(pid) - before < 0.8:
            return


def measure(server, collections, phase, seconds, counter):
    for request, kind in itertools.product(REQUESTS, KINDS):
        costs = {}
        for collection in collections:
            before, deadline, calls = work_seconds(server.pid), time.monotonic() + seconds, 0
            while time.monotonic() < deadline:
                request(collection, kind, next(counter) * 7919 % collection.documents)
                calls += 1
            costs[f"cpu_ms_at_{collection.rows}"] = (work_seconds(server.pid) - before) * 1000 / calls
        report(request.__name__, phase=phase, field=kind, **costs)


def main():
    parser = new_parser(__doc__)
    parser.add_argument("--launcher", default="bin/elanus")
    parser.add_argument("--rows", type=int, nargs="+", default=[50_000, 1_000_000])
    parser.add_argument("--values", choices=FIELD_TYPES, default="string")
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement")
    parser.add_argument("--restart", action="store_true", help="measure the largest collection again in the first minute after a restart")
    args = parser.parse_args()
    counter = itertools.count()
    with tempfile.TemporaryDirectory() as directory:
        data, log = Path(directory, "data"), Path(directory, "server.log")
        with running_server(args.launcher, data, log, []) as server:
            collections = [Collection(server.client, rows, args.values) for rows in args.rows]
            for collection in collections:
                collection.load()
            for phase in ("first", "warm"):
                await_idle(server.pid)
                measure(server, collections, phase, args.seconds, counter)
        if args.restart:
            with running_server(args.launcher, data, log, []) as server:
                server.client.load_collection(collections[-1].name)
                largest = Collection(server.client, args.rows[-1], args.values)
                for phase in ("restart, first", "restart, second"):
                    measure(server, [largest], phase, args.seconds, counter)


if __name__ == "__main__":
    main()
