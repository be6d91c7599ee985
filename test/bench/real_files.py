#!/usr/bin/env python3
"""Imports every CSV file below the given directories without options, and compares the row counts with those of DuckDB and pandas.

Only `--model none` is passed, so that no time goes into embedding. DuckDB detects the delimiter and the header on its own,
so a wrong guess of either program shows as a difference. pandas is asked only then, because it takes every first line
for a header. Requires duckdb and pandas.
"""
import codecs
import json
import re
import subprocess
import tempfile
from pathlib import Path

import duckdb
import pandas

from harness import Failure
from harness.cli import new_parser, run_script
from harness.server import standalone


def expected_rows(file, copy):
    """Returns None if DuckDB cannot read the file. It detects no encodings, so it gets a copy with invalid UTF-8 replaced."""
    content = file.read_bytes()
    encoding = "utf-16" if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8"
    copy.write_bytes(content.decode(encoding, errors="replace").encode())
    try:
        with duckdb.connect() as database:
            return database.execute("SELECT count(*) FROM read_csv(?)", [str(copy)]).fetchone()[0]
    except duckdb.Error:
        return None


def pandas_rows(file):
    try:
        return len(pandas.read_csv(file))
    except ValueError:
        return None


def main():
    parser = new_parser(__doc__)
    parser.add_argument("directories", nargs="+", type=Path)
    files = sorted(file for directory in parser.parse_args().directories for file in directory.rglob("*.csv"))
    equal = equal_to_pandas = 0
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        for file in files:
            command = server.client_command("import", file, "--collection", "file", "--replace", "--model", "none", "--json")
            result = subprocess.run(command, capture_output=True, text=True)
            if result.returncode:
                print(f"FAILED {file}: {result.stderr.splitlines()[-1]}", flush=True)
                continue
            copy = Path(directory, "reference.csv")
            rows, expected = json.loads(result.stdout)["rows"], expected_rows(file, copy)
            second = rows != expected and pandas_rows(copy)
            equal += rows == expected
            equal_to_pandas += rows != expected and rows == second
            guesses = re.findall(r"read as .*(?=;)|taken for data|neither text|delimiter is \S+(?=;)|has only \d+ of \d+|skipping \d+",
                                 result.stderr)
            verdict = "ok" if rows == expected else f"DIFFERS from {expected} rows (pandas: {second}):"
            print(verdict, f"{file}: {rows} rows", *guesses, flush=True)
    print(f"{equal} of {len(files)} files were imported with the rows that DuckDB reads, and {equal_to_pandas} more with those of pandas")
    if equal + equal_to_pandas < 0.97 * len(files):
        raise Failure("that is less than 97%")


if __name__ == "__main__":
    run_script(main)
