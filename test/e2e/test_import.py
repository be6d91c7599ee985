"""Tests `elanus import`, `search` and `collections` as a user runs them. Requires pyarrow and numpy."""
import contextlib
import datetime
import decimal
import gzip
import json
import os
import pty
import re
import signal
import subprocess

import numpy
import pyarrow
import pyarrow.parquet
import pytest

from harness import LONG
from harness.process import Process, wait_for


def types(result):
    return {field["name"]: field["type"] for field in result["fields"]}


def test_csv_types_are_inferred(server, tmp_path):
    file = tmp_path / "shop.csv"
    file.write_text('\ufeffid;Product Name;price;zip;sold;tags;meta;vector\n'
                    '1;"two\nlines";12;01234;true;"[""a""]";"{""k"": 1}";[1, 0]\n\n2;pen;9.5;99999;False;[];;[0, 1]\n')
    result = server.json("import", file, "--collection", "shop")
    assert types(result) == {"id": "Int64", "Product_Name": "VarChar", "price": "Double", "zip": "VarChar", "sold": "Bool",
                             "tags": "Array<VarChar>", "meta": "JSON", "vector": "FloatVector(2)"}
    assert [hit["fields"] for hit in server.json("search", "shop", "[0, 1]", "--filter", "price > 10")] == [
        {"id": 1, "Product_Name": "two\nlines", "price": 12, "zip": "01234", "sold": True, "tags": ["a"], "meta": {"k": 1}}]
    assert server.run("collections").stdout.splitlines()[1].split() == ["shop", "2", "loaded", "vector", "(2)"]
    assert "must be a vector" in server.run("search", "shop", "a pen", status=1).stderr


def test_parquet_and_append(server, tmp_path):
    table = pyarrow.table({"id": ["a", "b"], "embedding": [[1.0, 0.0], [0.0, 1.0]], "n": [1, None], "s": [{"x": 1}, {"x": 2}]})
    pyarrow.parquet.write_table(table, tmp_path / "a.parquet")
    assert types(server.json("import", tmp_path / "a.parquet", "--collection", "parts")) == {
        "id": "VarChar", "embedding": "FloatVector(2)", "n": "Int64", "s": "JSON"}
    more = tmp_path / "more.jsonl"
    more.write_text('{"id": "b", "embedding": [1, 1], "n": 7}\n{"id": "c", "embedding": [1]}\n')
    assert "exists already" in server.run("import", more, "--collection", "parts", status=1).stderr
    assert "more.jsonl, line 2" in server.run("import", more, "--collection", "parts", "--append", status=1).stderr
    assert [row["n"] for row in server.rows("parts")] == [1, None]
    more.write_text(more.read_text().replace("[1]", "[2, 1]"))
    assert "no column for [s]" in server.run("import", more, "--collection", "parts", "--append").stderr
    assert [(row["id"], row["n"]) for row in server.rows("parts")] == [("a", 1), ("b", 7), ("c", None)]
    more.write_text('{"id": "b", "embedding": [1, 1], "N": 8}')
    server.run("import", more, "--collection", "parts", "--append")
    assert server.rows("parts")[1]["n"] == 8
    more.write_text('{"id": "b", "embedding": [1, 1], "m": 8}')
    assert "no field for the column 'm'" in server.run("import", more, "--collection", "parts", "--append", status=1).stderr


def test_invalid_rows_are_skipped_on_request_and_a_collection_is_replaced(server, tmp_path):
    file = tmp_path / "a.csv"
    file.write_text("id,text,day\n1,Rain jackets,2025-08-16\n,No key,\n3,A lamp for reading,\n3,Repeated,\n4,Boots,soon\n")
    command = ["import", file, "--collection", "n" * 255, "--embed", "text", "--model", "none",
               "--primary-key", "id", "--type", "day=Timestamptz"]
    assert "line 3: field id has no value; --skip-invalid" in server.run(*command, status=1).stderr
    result = server.run(*command, "--skip-invalid")
    assert "Skipped 3 invalid rows" in result.stdout and all(f"line {line}: " in result.stderr for line in (3, 5, 6))
    assert [hit["fields"] for hit in server.json("search", "n" * 255, "a jacket for rain")] == [
        {"id": 1, "text": "Rain jackets", "day": "2025-08-16T00:00:00Z"}]

    server.run(*command, "--replace", status=1)
    assert len(server.rows("n" * 255)) == 2
    file.write_text("id,text,day\n7,New,\n")
    server.run(*command, "--replace")
    assert [row["id"] for row in server.rows("n" * 255)] == [7]
    with open("/dev/full", "w") as full:
        assert subprocess.run(server.client_command("collections"), stdout=full).returncode == 1


def test_parquet_values_are_kept_or_rejected(server, tmp_path):
    day, price = datetime.date(2020, 1, 31), decimal.Decimal("12345678901234567890.12")
    columns = {"vector": [[1.0, 0.0]], "day": [day], "at": [datetime.time(7, 30)], "nested": [{"day": day}],
               "price": [price], "distance": [42], "map": pyarrow.array([{1: "a"}], pyarrow.map_(pyarrow.int8(), pyarrow.string()))}
    pyarrow.parquet.write_table(pyarrow.table(columns), tmp_path / "a.parquet")
    server.run("import", tmp_path / "a.parquet", "--collection", "typed")
    hit = json.loads(server.run("search", "typed", "[1, 0]", "--json").stdout, parse_float=decimal.Decimal)[0]
    del hit["fields"]["id"]
    assert hit["fields"].pop("map") == {"1": "a"}
    assert hit == {"score": 1,
                   "fields": {"day": "2020-01-31", "at": "07:30:00", "nested": {"day": "2020-01-31"}, "price": price, "distance": 42}}

    pyarrow.parquet.write_table(pyarrow.table(columns | {"nested": [{"x": float("nan")}]}), tmp_path / "a.parquet")
    assert "row 1: field nested holds NaN" in server.run("import", tmp_path / "a.parquet", "--collection", "nan", status=1).stderr

    pyarrow.parquet.write_table(pyarrow.table(columns | {"id": [1]}), tmp_path / "a.parquet")
    assert "generates the field id" in server.run("import", tmp_path / "a.parquet", "--collection", "typed", "--append", status=1).stderr
    server.rest("collections/alter_properties", collectionName="typed", properties={"allow_insert_auto_id": "true"})
    pyarrow.parquet.write_table(pyarrow.table(columns | {"id": [int(server.rows("typed")[0]["id"])]}), tmp_path / "a.parquet")
    server.run("import", tmp_path / "a.parquet", "--collection", "typed", "--append")
    assert server.rows("typed", ["count(*)"]) == [{"count(*)": 1}]


def test_append_replaces_a_row_of_another_partition(server, tmp_path):
    server.rest("collections/create", collectionName="split", dimension=2, properties={"elanus.insert.onConflict": "allow"})
    server.rest("partitions/create", collectionName="split", partitionName="old")
    server.rest("entities/insert", collectionName="split", partitionName="old",
                data=[{"id": key, "vector": [1, 0], "n": 1} for key in (1, 2)])
    (tmp_path / "a.jsonl").write_text('{"id": 1, "vector": [1, 0], "n": 9}')
    server.run("import", tmp_path / "a.jsonl", "--collection", "split", "--append")
    assert [row["n"] for row in server.rows("split")] == [9, 1]
    assert server.rows("split", ["count(*)"]) == [{"count(*)": 2}]

    server.rest("entities/insert", collectionName="split", partitionName="old", data=[{"id": 1, "vector": [1, 0]}])
    server.run("export", "split", "--output", tmp_path / "a.parquet")
    assert "same primary key 1" in server.run("import", tmp_path / "a.parquet", "--collection", "split", "--append", status=1).stderr
    server.rest("aliases/create", collectionName="split", aliasName="current")
    assert "is an alias" in server.run("import", tmp_path / "a.jsonl", "--collection", "current", "--replace", status=1).stderr


def test_documents_are_searched_by_keywords_without_a_model(server, tmp_path):
    (tmp_path / "birds.markdown").write_text("# Kites\n\nThey hover.\n\n# Owls\n\nThey hunt at night. \x1b[2J\n")
    server.run("import", tmp_path, "--collection", "notes", "--model", "none")
    output = server.run("search", "notes", "night").stdout
    assert "birds.markdown" in output and "Owls" in output and "hover" not in output and "\x1b" not in output


def test_a_table_needs_no_options_but_for_the_model_and_a_legacy_encoding(server, tmp_path):
    file = tmp_path / "recipes.csv.gz"
    file.write_bytes(gzip.compress(("1,甜点,提拉米苏是一种非常有名的意大利甜点，不需要使用烤箱就可以在家里做出来\n2,汤,\n"
                                    "3,家常菜,西红柿炒鸡蛋是一道非常常见的家常菜，我们可以在十分钟之内把它做好\n").encode("gb18030")))
    command = "import", file, "--collection", "recipes", "--model", "none"
    assert "--encoding" in server.run(*command, status=1).stderr
    result = server.run(*command, "--encoding", "GB18030")
    assert all(guess in result.stderr for guess in ("--header=yes", "'column3' is searchable", "multilingual"))
    assert len(server.rows("recipes")) == 3
    assert server.json("search", "recipes", "西红柿炒鸡蛋怎么做")[0]["fields"]["column1"] == 3
    assert "write == instead" in server.run("search", "recipes", "汤", "--filter", "column1 > 1 and column2 = '汤'", status=1).stderr
    properties = server.rest("collections/describe", collectionName="recipes")["properties"]
    assert {"key": "elanus.insert.onConflict", "value": "replace"} in properties


def test_several_columns_are_searched_and_long_texts_are_split(server, tmp_path):
    file, filler = tmp_path / "films.csv", "Nothing happens for a while. " * 3000
    extra = range(10)
    file.write_text(f"id,title,plot,{','.join(f'note{i}' for i in extra)}\n"
                    + "".join(f"{row},{','.join('a remark of some length' for _ in extra)}\n"
                              for row in (f"1,Alien,{filler}A kite lands.", "2,Heat,A robbery.", "3,Untitled,")))
    command = ["import", file, "--collection", "films", "--embed", "plot", "--embed", "title", "--model", "none"]
    assert types(server.json(*command))["plot"] == "Text"
    assert [[hit["fields"]["id"] for hit in server.json("search", "films", query)] for query in ("heat", "kite")] == [[2], [1]]
    assert [hit["fields"]["id"] for hit in server.json("search", "films", "robery")] == [2]
    assert server.json("search", "films", "robery", "--fuzziness", 0) == []
    table = server.run("search", "films", "kite")
    assert max(map(len, table.stdout.splitlines())) <= 120 and "note9" in table.stderr

    server.run(*command, "--split", "--replace")
    passages = sorted(server.rows("films"), key=lambda row: (row["id"], row["passage"]))
    assert " ".join(row["plot"] for row in passages) == f"{filler}A kite lands. A robbery. "
    assert len(passages) > 80 and max(len(row["plot"]) for row in passages) <= 1000


def test_a_folder_keeps_the_words_of_the_languages_that_it_gains(server, tmp_path):
    notes = {"en": "Kites hover, and Redis sleeps.", "zh": "系统每天自动备份REDIS里的数据。", "ja": "Ｒｅｄｉｓのデータを保存します。",
             "ru": "Проверьте сервер redis.", "ko": "데이터를 백업합니다.", "de": "Die Größe der Tabelle"}
    for batch in ["en"], notes:
        for name in batch:
            (tmp_path / name).write_text(notes[name], encoding="utf-8")
        server.run("import", tmp_path, "--collection", "mixed", "--sync", "--model", "none")
    expected = {"Redis": {"en", "zh", "ja", "ru"}, "kite": {"en"}, "备份": {"zh"}, "データ": {"ja"}, "проверьте": {"ru"}, "백업": {"ko"},
                "GRÖSSE": {"de"}}
    for word, paths in expected.items():
        hits = server.rest("entities/search", collectionName="mixed", data=[word], outputFields=["path"], consistencyLevel="Strong")
        assert {hit["path"] for hit in hits} == paths, word
    assert len(server.rest("entities/query", collectionName="mixed", filter='phrase_match(text, "自动备份redis")')) == 1


def test_chinese_passages_fit_a_model_that_reads_512_characters(server, tmp_path):
    text = "西红柿炒鸡蛋是家常菜" * 90
    (tmp_path / "a.csv").write_text(f"n,text\n1,{text}\n", encoding="utf-8")
    server.run("import", tmp_path / "a.csv", "--collection", "dishes", "--split", "--model", "none")
    assert {row["passage"]: row["text"] for row in server.rows("dishes")} == {1: text[:400], 2: text[400:800], 3: text[800:]}


def test_a_table_without_text_is_searched_by_its_values(server, tmp_path):
    file = tmp_path / "counts.csv"
    file.write_text("year,row text,kites\n2024,1,17\n2025,,2.5\n")
    command = ["import", file, "--collection", "counts", "--sync", "--model", "none"]
    assert "neither text nor vectors, so the field _row_text" in server.run(*command).stderr
    file.write_text("kites,year,row text\n17,2024,1\n3.5,2025,\n")
    assert server.json(*command)["written"] == 1
    [hit] = server.json("search", "counts", "2025", "--output", "kites,_row_text")
    assert (hit["fields"]["kites"], hit["fields"]["_row_text"]) == (3.5, "kites: 3.5, year: 2025")


def test_lines_above_the_header_are_skipped_on_request(server, tmp_path):
    file = tmp_path / "titled.csv"
    file.write_text("# Sightings; spring; 2025\r\n\r\nid,text\r\n1,a red kite\r\n2,a barn owl,extra\r\n")
    command = ["import", file, "--collection", "titled", "--model", "none", "--skip-lines", "2"]
    assert re.search(r"titled.csv\D+5\b.*has 3 values", server.run(*command, status=1).stderr)
    file.write_text(file.read_text().replace(",extra", ""))
    server.run(*command)
    assert [row["text"] for row in server.rows("titled", ["text"])] == ["a red kite", "a barn owl"]


def test_a_detected_title_is_reported_and_can_be_kept(server, tmp_path):
    file = tmp_path / "titled.csv"
    file.write_text("Sightings\n\nKite,3,4\nOwl,5,6\n")
    command = ["import", file, "--collection", "detected", "--model", "none", "--dry-run"]
    result = server.run(*command)
    assert "'Sightings'; --skip-lines 0" in result.stderr and "Checked 2 rows" in result.stdout
    assert server.json(*command, "--skip-lines", "0", "--header", "no", "--fill-short-rows")["rows"] == 3


def test_a_short_row_does_not_turn_a_title_into_the_header(server, tmp_path):
    file = tmp_path / "titled.csv"
    file.write_text("Sightings;;\nid;text;count\n1;a red kite;3\n2;a barn owl\n3;a heron;1\n")
    command = ["import", file, "--collection", "short", "--model", "none", "--dry-run"]
    assert re.search(r"titled.csv\D+4\b.*--fill-short-rows", server.run(*command, status=1).stderr)
    assert server.json(*command, "--fill-short-rows")["rows"] == 3


def test_keywords_cover_all_text_and_no_command_is_a_dead_end(server, tmp_path):
    countries = [{"name": "Namibia", "region": "Sub-Saharan Africa", "cities": ["Windhoek"], "shape": b"\xff\x01", "area": float("nan")},
                 {"name": "Peru", "region": None, "cities": [], "shape": b"ok", "area": 1.3}]
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(countries), tmp_path / "a.parquet")
    server.run("import", tmp_path / "a.parquet", "--collection", "world", "--model", "none")
    for query in "namibia", "windhoek":
        [hit] = server.json("search", "world", query)
        assert (hit["fields"]["shape"], hit["fields"]["area"]) == ("/wE=", None)
    assert [row["region"] for row in server.json("query", "world", "area > 1")] == [None]

    for command in "drop", "load", "query":
        assert "'elanus collections'" in server.run(command, "word", status=1).stderr
    server.run("drop", "world")
    assert "'elanus load world'" in server.run("undrop", "world").stdout
    assert "'elanus load world'" in server.run("query", "world", status=1).stderr
    server.run("load", "world")
    assert server.run("query", "world", "--count").stdout == "2\n"


def test_a_table_of_another_extension_is_searched_by_vector_or_by_keyword(server, tmp_path):
    (tmp_path / "a.txt").write_text("name\tvector\nnorth\t[1,0]\neast\t[0,1]\n")
    server.run("import", tmp_path / "a.txt", "--collection", "compass", "--as", "tables", "--embed", "name", "--model", "none")
    for query in "[0.1, 9e-1]", "east":
        assert server.json("search", "compass", query)[0]["fields"]["name"] == "east"
    server.run("import", tmp_path / "a.txt", "--collection", "plain", "--delimiter", "tab", "--model", "none", "--dry-run")


def test_appended_columns_keep_their_types(server, tmp_path):
    def write(*rows):
        file.write_text(f"id,iso,{','.join(f'c{i}' for i in range(60))},zip,floor\n"
                        + "".join(f"{key},DE,{'1,' * 60}{rest}\n" for key, rest in rows))

    file = tmp_path / "wide.csv"
    command = "import", file, "--collection", "wide"
    write((7, "01067,1"), (8, "10115,2"))
    server.run(*command, "--model", "none")
    write((9, "10115,3"))
    server.run(*command, "--append")
    assert [row["id"] for row in server.json("query", "wide", 'zip == "10115" and iso == "DE"')] == [8, 9]
    for row, value in (("007", "10115,3"), "007"), ((10, "10115,B1"), "B1"):
        write(row)
        assert f'cannot hold "{value}"' in server.run(*command, "--append", status=1).stderr
    write(("007", "20095,3"))
    server.run(*command, "--append", "--type", "id=Int64")
    assert server.rows("wide")[0]["zip"] == "20095"


def test_an_export_is_private_and_does_not_revive_expired_rows(server, tmp_path):
    server.rest("collections/create", collectionName="brief", dimension=2, properties={"collection.ttl.seconds": "3600"})
    server.rest("entities/insert", collectionName="brief", data=[{"id": 1, "vector": [1, 0]}])
    server.run("export", "brief", "--output", tmp_path / "a.parquet")
    assert [file.stat().st_mode & 0o777 for file in tmp_path.iterdir()] == [0o600]
    command = "import", tmp_path / "a.parquet", "--collection", "revived"
    assert "--revive" in server.run(*command, status=1).stderr
    assert server.json(*command, "--revive")["rows"] == 1

    (tmp_path / "a.csv").write_text('id,vector,until\n1,"[1,0]",2999-01-01\n')
    server.run("import", tmp_path / "a.csv", "--collection", "dated", "--type", "until=Timestamptz")
    server.rest("collections/alter_properties", collectionName="dated", properties={"ttl_field": "until"})
    server.run("export", "dated", "--output", tmp_path / "b.parquet")
    command = "import", tmp_path / "b.parquet", "--collection", "dated_copy"
    server.run(*command)
    server.rest("collections/drop_properties", collectionName="dated_copy", propertyKeys=["ttl_field"])
    assert "--revive" in server.run(*command, "--append", status=1).stderr


def test_a_synchronization_removes_a_row_whose_key_has_a_separator(server, tmp_path):
    command = "import", tmp_path / "a.csv", "--collection", "grouped", "--sync"
    for keys in range(3), range(2):
        (tmp_path / "a.csv").write_text("id;vector\n" + "".join(f"1 00{key};[1,0]\n" for key in keys))
        server.run(*command)
    assert [row["id"] for row in server.rows("grouped")] == [1000, 1001]


def test_an_appended_list_of_large_integers_is_not_rounded(server, tmp_path):
    command = "import", tmp_path / "a.jsonl", "--collection", "integers"
    (tmp_path / "a.jsonl").write_text(json.dumps({"id": 1, "x": [0.5] * 16}))
    assert "rounded to 32-bit floats" in server.run(*command).stderr
    (tmp_path / "a.jsonl").write_text(json.dumps({"id": 2, "x": [2**24 + 1] * 16}))
    assert "cannot hold" in server.run(*command, "--append", status=1).stderr


GOOD_ROWS = 25_000  # More than the sample and than a batch, so rows have been written before the bad one.


@pytest.mark.parametrize("name, last, reason", [
    ("a.csv", b'25000,"[1,2,3]",1', "dimension 2"),
    ("a.csv", b'25000,"[1,2]",many', "field n"),
    ("a.csv", b'7,"[1,2]",1', "same primary key 7"),
    ("a.jsonl", b'{"id": 25000, "vector": [1e39, 0], "n": 1}', "infinity"),
])
def test_bad_row_is_located_and_nothing_is_imported(server, tmp_path, name, last, reason):
    is_csv = name.endswith(".csv")
    lines = ["id,vector,n"] * is_csv + [f'{i},"[1,{i}]",{i}' if is_csv else json.dumps({"id": i, "vector": [1, i], "n": i})
                                        for i in range(GOOD_ROWS)]
    (tmp_path / name).write_bytes("\n".join(lines).encode() + b"\n" + last + b"\n")
    error = server.run("import", tmp_path / name, "--collection", "bad", status=1).stderr.splitlines()[-1]
    assert f"{name}, line {len(lines) + 1}: " in error and reason in error
    assert not [each for each in server.rest("collections/list") if each.startswith("bad")]
    assert not [each for each in server.rest("collections/list_dropped") if each["collectionName"].startswith("bad")]


def test_a_large_file_needs_a_small_heap_and_a_killed_import_leaves_no_collection(server, tmp_path):
    file, rng, rows = tmp_path / "large.jsonl", numpy.random.default_rng(0), 0
    vectors = [json.dumps(rng.random(64).round(6).tolist()) for _ in range(1009)]
    with file.open("w") as out:
        while out.tell() < float(os.environ.get("IMPORT_GB", 2 if LONG else 0.4)) * 2 ** 30:
            out.writelines(f'{{"id": {key}, "vector": {vectors[key % 1009]}, "text": "{key} {"text " * 3000}"}}\n'
                           for key in range(rows, rows + 1000))
            rows += 1000

    def staged():
        return [name for name in server.rest("collections/list") if name.startswith("large")]

    for number in signal.SIGTERM, signal.SIGKILL:
        with Process(server.client_command("import", file, "--collection", "large"), tmp_path / "log") as process:
            wait_for("progress", lambda: "ETA" in process.output() or not process.is_alive())
            process.stop(number)
        assert len(staged()) == (number == signal.SIGKILL) and "large" not in staged(), process.output()

    terminal, device = pty.openpty()
    process = subprocess.Popen(server.client_command("import", file, "--collection", "large"), stdin=device, stdout=device, stderr=device,
                               env=server.environment | {"JAVA_OPTS": "-Xmx256m"})
    os.close(device)
    output = b""
    with contextlib.suppress(OSError), open(terminal, "rb", buffering=0) as screen:  # Linux reports the end as an error.
        while chunk := screen.read(4096):
            output += chunk
    file.unlink()
    assert process.wait() == 0, output
    assert b"importing [#" in output and b"rows/s  ETA" in output
    assert staged() == ["large"]
    assert server.rows("large", ["count(*)"]) == [{"count(*)": rows}]
