#!/usr/bin/env python3
"""Runs VectorDBBench, unmodified, on one data set against Elanus, zvec and pgvector.

    python test/bench/vdbbench.py bin/elanus --data DATA --postgres POSTGRES_BIN_DIRECTORY

Elanus is measured through VectorDBBench's Milvus client. Each index is loaded once and then searched at every `ef`,
serially for recall and latency and with concurrent clients for throughput. All HNSW indexes have M 16 and
efConstruction 200. Needs Linux, vectordb-bench[pgvector], zvec, and PostgreSQL with pgvector.
"""
import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import psycopg
import pyarrow as pa
import pyarrow.parquet as pq

from harness.bench.dataset import normalize
from harness.bench.server import RECALL_TARGET, running_server
from harness.cli import new_parser, report
from harness.process import free_port

TOP_K = 10
HNSW = ["--m", "16", "--ef-construction", "200"]


def write_dataset(source, directory):
    """Writes the Parquet files of a custom data set, and returns the options that select it."""
    base, queries = (normalize(np.load(source / name)) for name in ("base.npy", "queries.npy"))
    queries = queries[:1000]
    neighbors = np.array([np.argsort(-(base @ query))[:100] for query in queries])
    directory.mkdir()
    for name, column, rows in (("train", "emb", base), ("test", "emb", queries), ("neighbors", "neighbors_id", neighbors)):
        pq.write_table(pa.table({"id": np.arange(len(rows)), column: list(rows)}), directory / f"{name}.parquet")
    options = {"case-name": source.name, "dataset-name": source.name, "dataset-dir": directory,
               "dataset-size": len(base), "dataset-dim": base.shape[1], "dataset-metric-type": "COSINE",
               "dataset-file-count": 1}
    return ["--case-type", "PerformanceCustomDataset", *(f"--custom-{key}={value}" for key, value in options.items())]


class Runner:
    def __init__(self, args, directory):
        self.args, self.directory = args, directory
        self.dataset = write_dataset(args.data, directory / "dataset")

    def sweep(self, system, command, efs):
        """Loads the data with the first `ef`, and reuses it for the others. An `ef` of None sets no parameter."""
        for number, ef in enumerate(efs):
            reuse = ["--skip-drop-old", "--skip-load"] if number else []
            metrics = self.run([*command, *reuse, *(["--ef-search", str(ef)] if ef else [])])
            load = {} if number else {"insert_s": metrics["insert_duration"], "optimize_s": metrics["optimize_duration"]}
            report(system, ef=ef, recall=metrics["recall"], qps=metrics["qps"],
                   p99_ms=1000 * metrics["serial_latency_p99"], **load)

    def run(self, command):
        results = Path(tempfile.mkdtemp(dir=self.directory))
        with open(self.args.log, "ab") as log:
            subprocess.run([Path(sys.executable).with_name("vectordbbench"), *command, *self.dataset, f"--k={TOP_K}",
                            f"--num-concurrency={self.args.clients}", f"--concurrency-duration={self.args.seconds}"],
                           env=os.environ | {"RESULTS_LOCAL_DIR": str(results)}, cwd=self.directory, stdout=log,
                           stderr=log, check=True)
        result = json.loads(next(results.rglob("result_*.json")).read_text())["results"][0]
        if result["label"] != ":)":
            raise SystemExit(f"VectorDBBench failed for {command[0]}; see the file given with --log")
        return result["metrics"]


@contextlib.contextmanager
def running_postgres(programs, directory):
    """Yields the port of a new server. PostgreSQL refuses to run as root, so root runs it as nobody."""
    port, user = free_port(), "nobody" if os.geteuid() == 0 else None
    directory.mkdir()
    if user:
        directory.parent.chmod(0o755)
        shutil.chown(directory, user)

    def run(program, *options):
        subprocess.run([programs / program, "-D", directory, *options], user=user, cwd=directory, check=True,
                       stdout=subprocess.DEVNULL)

    run("initdb", "--username=bench", "--auth=trust")
    run("pg_ctl", "start", "-l", "log", "-o", f"-p {port} -k {directory} -c shared_buffers=2GB")
    try:
        with psycopg.connect(host="127.0.0.1", port=port, user="bench", dbname="postgres") as connection:
            connection.execute("CREATE EXTENSION vector")
        yield port
    finally:
        run("pg_ctl", "stop")


def main():
    parser = new_parser(__doc__)
    parser.add_argument("launcher")
    parser.add_argument("--data", type=Path, required=True, help="directory with base.npy and queries.npy")
    parser.add_argument("--postgres", type=Path, default=os.environ.get("PG_BIN"), help="directory with pg_ctl; default: $PG_BIN")
    parser.add_argument("--systems", nargs="+", default=["autoindex", "hnsw", "zvec", "pgvector"])
    parser.add_argument("--efs", type=int, nargs="+", default=[16, 48, 160])
    parser.add_argument("--clients", type=int, default=4)
    parser.add_argument("--seconds", type=int, default=10, help="duration of each concurrent measurement")
    parser.add_argument("--log", default=os.devnull, help="file for the output of VectorDBBench and Elanus")
    args = parser.parse_args()
    if "pgvector" in args.systems and args.postgres is None:
        parser.error("pgvector needs --postgres")
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        runner = Runner(args, directory)
        with running_server(args.launcher, directory / "elanus", args.log, []) as server:
            if "autoindex" in args.systems:
                # The first measurement is that of a new JVM, and the last that of a warm one.
                runner.sweep("Elanus AUTOINDEX", ["milvusautoindex", "--uri", server.uri], [None] * 3)
            if "hnsw" in args.systems:
                # VectorDBBench creates the collection itself, so the target is turned off for the database.
                server.client.alter_database_properties("default", {RECALL_TARGET: 0})
                runner.sweep("Elanus HNSW", ["milvushnsw", "--uri", server.uri, *HNSW], args.efs)
        if "zvec" in args.systems:
            runner.sweep("zvec", ["zvec", "--path", directory / "zvec", *HNSW], args.efs)
        if "pgvector" in args.systems:
            with running_postgres(args.postgres.resolve(), directory / "postgres") as port:
                runner.sweep("pgvector", ["pgvectorhnsw", "--host=127.0.0.1", f"--port={port}", "--user-name=bench",
                                          "--password=unused", "--db-name=postgres", "--maintenance-work-mem=2GB",
                                          "--max-parallel-workers=2", *HNSW], args.efs)


if __name__ == "__main__":
    main()
