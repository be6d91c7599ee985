#!/usr/bin/env python3
"""Imports every CSV file below the given directories without options, and compares the row counts with those of DuckDB.

Only `--model none` is passed, so that no time goes into embedding. DuckDB detects the delimiter and the header on its own,
so a wrong guess of either program shows as a difference. Requires duckdb.
"""
import codecs
import json
import re
import subprocess
import tempfile
from pathlib import Path

import duckdb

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


def main():
    parser = new_parser(__doc__)
    parser.add_argument("directories", nargs="+", type=Path)
    files = sorted(file for directory in parser.parse_args().directories for file in directory.rglob("*.csv"))
    equal = 0
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        for file in files:
            command = server.client_command("import", file, "--collection", "file", "--replace", "--model", "none", "--json")
            result = subprocess.run(command, capture_output=True, text=True)
            if result.returncode:
                print(f"FAILED {file}: {result.stderr.splitlines()[-1]}", flush=True)
                continue
            rows, expected = json.loads(result.stdout)["rows"], expected_rows(file, Path(directory, "reference.csv"))
            equal += rows == expected
            guesses = re.findall(r"read as .*(?=;)|taken for data|neither text|delimiter is \S+(?=;)|has only \d+ of \d+", result.stderr)
            print("ok" if rows == expected else f"DIFFERS from {expected} rows:", f"{file}: {rows} rows", *guesses, flush=True)
    print(f"{equal} of {len(files)} files were imported with the rows that DuckDB reads")
    if equal < 0.97 * len(files):
        raise Failure("that is less than 97%")


if __name__ == "__main__":
    run_script(main)
