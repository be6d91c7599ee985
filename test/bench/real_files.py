#!/usr/bin/env python3
"""Imports every CSV file below the given directories without options, and compares the row counts with those of pandas.

Only `--model none` is passed, so that no time goes into embedding. pandas is told the encoding, the delimiter and the header
that the import has printed. Requires pandas.
"""
import json
import re
import subprocess
import tempfile
from pathlib import Path

import pandas

from harness import Failure
from harness.cli import new_parser, run_script
from harness.server import standalone


def expected_rows(file, notes):
    encoding, delimiter = re.search(r"is read as (\S+),", notes), re.search(r"the delimiter is (?:'(.)'|tab)", notes)
    return len(pandas.read_csv(file, dtype=str, encoding=encoding and encoding[1], sep=(delimiter[1] or "\t") if delimiter else ",",
                               header=None if "taken for data" in notes else 0))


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
            rows, expected = json.loads(result.stdout)["rows"], expected_rows(file, result.stderr)
            equal += rows == expected
            guesses = re.findall(r"read as .*(?=;)|taken for data|delimiter is \S+(?=;)|has only \d+ of \d+", result.stderr)
            print("ok" if rows == expected else f"DIFFERS from {expected} rows:", f"{file}: {rows} rows", *guesses, flush=True)
    print(f"{equal} of {len(files)} files were imported with the rows that pandas reads")
    if equal < 0.97 * len(files):
        raise Failure("that is less than 97%")


if __name__ == "__main__":
    run_script(main)
