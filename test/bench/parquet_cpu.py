"""Compares the CPU time per row of Parquet import jobs with that of gRPC inserts, and measures `elanus export`.

    python test/bench/parquet_cpu.py bin/elanus

Needs Linux, pymilvus, numpy and pyarrow. The file has pyarrow's default options. Inserts and imports are counted until
their rows are flushed, in collections without an index. Each round prints one line; the first includes the warm-up of
the JVM. Only `ratio_with_jit` and the export count the JIT compiler's threads.
"""
import resource
import tempfile
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
from pymilvus import DataType

from harness.bench.server import running_server
from harness.cli import new_parser, report
from harness.usage import cpu_seconds, thread_cpu_ns

DIM = 768
INSERT_ROWS = 1000


def create(client, name):
    client.drop_collection(name)
    schema = client.create_schema()
    schema.add_field("id", DataType.INT64, is_primary=True)
    schema.add_field("v", DataType.FLOAT_VECTOR, dim=DIM)
    client.create_collection(name, schema=schema)


def insert(server, vectors):
    for start in range(0, len(vectors), INSERT_ROWS):
        batch = vectors[start:start + INSERT_ROWS].tolist()
        server.client.insert("inserted", [{"id": start + i, "v": vector} for i, vector in enumerate(batch)])
    server.client.flush("inserted")


def import_file(server, name):
    job = server.rest("jobs/import/create", collectionName="imported", files=[[name]])
    # Polls rarely, because the calls count towards the server's CPU time.
    if (status := server.await_import(job, interval=0.5))["state"] == "Failed":
        raise SystemExit(status["reason"])


def server_seconds(server, action):
    """Returns the server's CPU time for `action`, without and with the JIT compiler."""
    threads, total = thread_cpu_ns(server.pid), cpu_seconds(server.pid)
    action()
    spent = sum(ns - threads.get(thread, 0) for thread, ns in thread_cpu_ns(server.pid).items())
    return spent / 1e9, cpu_seconds(server.pid) - total


def export_seconds(server, file):
    """Returns the CPU time of the client process, less that for exporting one row."""
    index = server.client.prepare_index_params()
    index.add_index("v", index_type="FLAT", metric_type="L2")
    server.client.create_index("imported", index)
    server.client.load_collection("imported")

    def seconds(expression):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        server.run("export", "imported", "--filter", expression, "--force", "--output", file)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    start = seconds("id == 0")
    return seconds("") - start


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--rows", type=int, default=50_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--element", choices=["float32", "float64"], default="float32", help="type in the file")
    parser.add_argument("--distinct", type=int, help="number of distinct components; few keep the dictionary encoding")
    args = parser.parse_args()
    random = np.random.default_rng(1)
    size = (args.rows, DIM)
    vectors = (random.choice(random.standard_normal(args.distinct, dtype="f"), size) if args.distinct
               else random.standard_normal(size, dtype="f"))
    per_row = 1e6 / args.rows
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        lists = pa.ListArray.from_arrays(np.arange(args.rows + 1) * DIM, vectors.astype(args.element).ravel())
        pq.write_table(pa.table({"id": np.arange(args.rows), "v": lists}), root / "rows.parquet")
        settings = [f"elanus.import.folder={root}"]
        with running_server(args.launcher, str(root / "data"), root / "log", settings) as server:
            for _ in range(args.rounds):
                create(server.client, "inserted")
                create(server.client, "imported")
                inserted, inserted_total = server_seconds(server, lambda: insert(server, vectors))
                imported, imported_total = server_seconds(server, lambda: import_file(server, "rows.parquet"))
                report("import", insert_us=inserted * per_row, import_us=imported * per_row, ratio=imported / inserted,
                       ratio_with_jit=imported_total / inserted_total)
            report("export", client_us=export_seconds(server, root / "export.parquet") * per_row)
        exported = pq.read_table(root / "export.parquet")["v"].combine_chunks().flatten().to_numpy()
        if not np.array_equal(exported, vectors.ravel()):
            raise SystemExit("The exported vectors differ from the imported ones")


if __name__ == "__main__":
    main()
