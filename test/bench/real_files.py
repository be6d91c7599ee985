#!/usr/bin/env python3
"""Imports every CSV, JSON, JSON Lines and Parquet file below the given directories, and compares the values with DuckDB's and pandas's.

Only `--model none` is passed, so that no time goes into embedding. A file counts if each of its columns has the values that one of
the two reads, in any order. Where they read a JSON object as one row, its longest list of objects is the table.
Requires duckdb, pandas and pyarrow.
"""
import base64
import contextlib
import datetime
import decimal
import re
import tempfile
import uuid
from collections import Counter
from pathlib import Path

import duckdb
import pandas

from harness import Failure
from harness.cli import new_parser, run_script
from harness.server import standalone

PAGE_ROWS = 16_384


def canonical(value):
    """Removes the differences between the readers' types. Fractions keep the digits of a float32."""
    match value:
        case dict():
            return {str(key): canonical(each) for key, each in sorted(value.items(), key=lambda pair: str(pair[0])) if each is not None}
        case list():
            return list(map(canonical, value))
        case float() | decimal.Decimal():
            return None if value != value else int(value) if abs(value) < 2 ** 63 and value == int(value) else f"{float(value):.7g}"
        case uuid.UUID() | datetime.time():
            return str(value)
        case datetime.date():
            return pandas.Timestamp(value).tz_localize(None).isoformat()
        case bytes():
            with contextlib.suppress(UnicodeDecodeError):
                return value.decode()
            return base64.b64encode(value).decode()
        case str() if re.fullmatch(r"\d\d:\d\d", value):
            return f"{value}:00"
        case str() if value[4:5] == value[7:8] == "-":
            with contextlib.suppress(ValueError):
                return canonical(pandas.Timestamp(value))
    return value


def columns_of(rows):
    names = dict.fromkeys(name for row in rows for name in row)
    return {name: Counter(repr(canonical(row.get(name))) for row in rows) for name in names}


def with_duckdb(file):
    result = duckdb.sql(f"FROM '{file}'")
    rows = [dict(zip(result.columns, row)) for row in result.fetchall()]
    members = rows[0].values() if len(rows) == 1 and file.suffix == ".json" else []
    return max((each for each in members if isinstance(each, list) and each and isinstance(each[0], dict)), key=len, default=rows)


def with_pandas(file):
    if file.suffix == ".csv":
        return pandas.read_csv(file, sep=None, engine="python").to_dict("records")
    if file.suffix == ".parquet":
        return pandas.read_parquet(file, dtype_backend="pyarrow").to_dict("records")
    is_lines = file.read_text().count("\n{") > 0 and not file.read_text().startswith("[")
    return pandas.read_json(file, lines=is_lines, dtype=False, convert_dates=False, precise_float=True).to_dict("records")


def differing_columns(file, rows):
    """Returns the columns that neither reader confirms."""
    stored, references = list(columns_of(rows).values()), []
    for read in with_duckdb, with_pandas:
        with contextlib.suppress(duckdb.Error, ValueError):
            references.append(columns_of(read(file)))
    confirmed = {name for columns in references for name, values in columns.items() if values in stored}
    return min(([name for name in columns if name not in confirmed] for columns in references), key=len, default=["no reference"])


def compare(server, directories):
    verdicts = Counter()
    for file in sorted(file for each in directories for file in each.rglob("*") if file.suffix in (".csv", ".json", ".jsonl", ".parquet")):
        server.rest("collections/drop", collectionName="file")  # A replacement would keep the types of the previous file.
        try:
            result = server.json("import", file, "--collection", "file", "--model", "none")
        except Failure as failure:
            verdict, detail = "rejected", str(failure).splitlines()[-1]
        else:
            rows = server.json("query", "file", "--limit", PAGE_ROWS, "--output", "*")
            while len(rows) < result["rows"]:
                key = next(field["name"] for field in result["fields"] if field["primaryKey"])
                rows += server.json("query", "file", f"{key} > {rows[-1][key]!r}", "--limit", PAGE_ROWS, "--output", "*")
            detail = differing_columns(file, rows)
            verdict = "different" if detail else "equal"
        verdicts[verdict] += 1
        print(verdict, file, detail or "", flush=True)
    print(dict(verdicts))
    if verdicts["different"] or verdicts["equal"] < 0.95 * verdicts.total():
        raise Failure("expected at least 95% equal files, and no different one")


def main():
    parser = new_parser(__doc__)
    parser.add_argument("directories", nargs="+", type=Path)
    directories = parser.parse_args().directories
    with tempfile.TemporaryDirectory() as directory, standalone(Path(directory)) as server:
        compare(server, directories)


if __name__ == "__main__":
    run_script(main)
