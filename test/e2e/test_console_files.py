"""Adds files to collections through the web console, in headless Chromium. Set $SCREENSHOTS to a directory to keep pictures."""
import csv
import io
import json
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Self

import pytest
from playwright.sync_api import Locator, Page, expect

from harness import LONG, ROOT, SEED
from harness.browser import (
    HOSTILE,
    LARGE_KEY,
    answering,
    choose_file,
    expect_outcomes,
    expect_problems,
    press,
    screenshot,
    submit,
    visit,
)
from harness.server import Server, standalone


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with standalone(tmp_path_factory.mktemp("site"), "common.security.defaultRootPassword=private", token="root:private") as server:
        yield server


@pytest.fixture
def table(page, site, request):
    """Opens the rows of a new collection, and returns a function that reads them. The parameter tells whether it generates keys."""
    if "files" not in site.rest("databases/list"):
        site.rest("databases/create", dbName="files")
    name = {"dbName": "files", "collectionName": re.sub(r"\W", "", request.node.name)}
    fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
              {"fieldName": "text", "dataType": "VarChar", "elementTypeParams": {"max_length": 100, "enable_analyzer": True}},
              {"fieldName": "seen", "dataType": "Timestamptz", "nullable": True},
              {"fieldName": "words", "dataType": "SparseFloatVector"}]
    functions = [{"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["words"]}]
    generates_keys = getattr(request, "param", False)
    schema = {"fields": fields, "functions": functions, "enableDynamicField": not generates_keys, "autoID": generates_keys}
    indexes = [{"fieldName": "words", "indexType": "AUTOINDEX", "metricType": "BM25"}]
    site.rest("collections/create", schema=schema, indexParams=indexes, **name)
    visit(page, site, f"collection?db=files&name={name['collectionName']}")
    return lambda *output: site.rest("entities/query", outputFields=output, limit=2000, consistencyLevel="Strong", **name)


def test_a_csv_file_is_stored_exactly_and_its_bad_lines_are_named(page, table):
    quoted = HOSTILE.replace('"', '""')
    lines = [f'\ufeffid;text;seen;zip;year;"{quoted}"', f'{LARGE_KEY};"one;\r\ntwo";;01234;1999;"{quoted}"', "", "x;bad key;;;;",
             f"{2 ** 63};large key;;;;", f"4;{'é' * 51};;;;", f"{LARGE_KEY};again;;;;", "5;bad time;yesterday;;;", f'"{quoted}";;;;;',
             f"{LARGE_KEY - 1};東京;;5;2000;last\n6;mixed;;;;", '7;"never closed;;;;', "8;swallowed;;;;"]
    dialog = choose_file(page, "rows.csv", "\r\n".join(lines))
    problems = {5: "id must be an integer", 6: "64 bits", 7: "102 bytes, but at most 100", 8: "Line 2 has the same id",
                10: "onerror", "13–14": "the following lines (1) cannot be read"}
    expect_problems(page, problems)
    press(dialog, "Add 4 rows")
    expect_outcomes(page, "Stored: 3 rows, lines 2–3, 11–12", "Not stored, because of a problem: 7 rows, lines 5–10, 13–14")
    expect(dialog.get_by_role("row").filter(has_text="yesterday").get_by_role("cell").first).to_have_text("9")
    screenshot(page, "file-problems")
    assert page.locator("main img, main script").count() == 0
    assert table("text", "$meta") == [{"id": 6, "text": "mixed"},
                                      {"id": LARGE_KEY - 1, "text": "東京", "zip": "5", "year": 2000, HOSTILE: "last"},
                                      {"id": LARGE_KEY, "text": "one;\r\ntwo", "zip": "01234", "year": 1999, HOSTILE: HOSTILE}]


def test_json_lines_other_encodings_and_unusable_files(page, table):
    for name, content, error in (("a.pdf", "x", "must end with .csv"), ("a.csv", "id,text\n", "no rows"), ("a.json", "[]", "JSON array"),
                                 ("a.csv", "id,text,id\n1,a,1", '"id" twice'), ("a.csv", "id,text,words\n1,a,b", 'computes "words"'),
                                 ("a.csv", "id\n" + "1\n" * 100_001, "more than 100,000 rows"),
                                 ("a.csv", "id,text\n1,a".encode("utf-16-le"), "Line 1 is not UTF-8"),
                                 ("a.csv", "id,text\n1,a\n2,café".encode("cp1252"), "Line 3 is not UTF-8")):
        dialog = choose_file(page, name, content)
        expect(dialog.get_by_role("alert")).to_contain_text(error)
    dialog.get_by_label("Encoding").select_option("windows-1252")
    press(dialog, "Add 2 rows")
    expect_outcomes(page, "Stored: 2 rows, lines 2–3")
    choose_file(page, "a.tsv", "\tid\ttext\t\r0\t3\tПривет, мир\t".encode("utf-16"))
    press(dialog, "Add 1 row")
    expect_outcomes(page, "Stored: 1 row, line 2")
    last = {"id": LARGE_KEY, "text": "a", "n": [LARGE_KEY], "__proto__": {"a": None}}
    choose_file(page, "a.jsonl", f'\ufeff{{"id": 1, "text": "b"}}\r\n\n{{"id": 4,\n7\n{{"id": 5}}\n{json.dumps(last)}')
    expect_problems(page, {3: "not JSON", 4: "not a JSON object", 5: "text has no value"})
    press(dialog, "Add 2 rows")
    expect_outcomes(page, "Stored: 1 row, line 6", "Skipped, because the primary key exists: 1 row, line 1",
                    "Not stored, because of a problem: 3 rows, lines 3–5")
    assert table("text", "$meta") == [{"id": 1, "text": "a"}, {"id": 2, "text": "café"},
                                      {"id": 3, "text": "Привет, мир", "column1": 0}, last]


def test_an_upload_stops_when_another_client_inserts_the_same_keys(page, table, site, request):
    site.rest("collections/alter_properties", dbName="files", collectionName=request.node.name,
                properties={"elanus.insert.onConflict": "allow"})
    page.reload()
    # The other client inserts the first batch after the page has found its keys absent.
    page.evaluate("""() => {
        const original = fetch;
        let hasRaced = false;
        window.fetch = async (path, options) => {
            if (path.endsWith('/insert') && !hasRaced) {
                hasRaced = true;
                await original(path, {...options, headers: {...options.headers, 'Idempotency-Key': 'other'}});
            }
            return original(path, options);
        };
    }""")
    dialog = choose_file(page, "a.csv", "\n".join(["id,text", *(f"{i},row" for i in range(600))]))
    press(dialog, "Add 600 rows")
    expect(dialog.get_by_role("alert")).to_contain_text("lines 2–501 now have 500 duplicates")
    expect_outcomes(page, "Stored: 500 rows, lines 2–501", "Not stored yet: 100 rows, lines 502–601")
    press(dialog, "Continue with 100 rows")
    expect_outcomes(page, "Stored: 600 rows, lines 2–601")


@pytest.mark.parametrize("table", [True], indirect=True)
def test_a_lost_response_and_a_stop_duplicate_no_row(page, table):
    expect(choose_file(page, "a.csv", "text,other\na,b").get_by_role("alert")).to_contain_text('no field "other"')
    # The server applies each request, but the page receives only the first response until `losing` ends.
    page.evaluate("""() => {
        const original = fetch;
        let inserts = 0;
        window.losing = true;
        window.fetch = async (path, options) => {
            const response = await original(path, options);
            if (path.endsWith('/insert') && ++inserts > 1) {
                if (losing) throw new TypeError('lost');
                if (window.holding) await new Promise(resolve => window.release = resolve);
            }
            return response;
        };
    }""")
    texts = [f"row {i}" for i in range(1600)]
    dialog = choose_file(page, "a.csv", "\n".join(["text", *texts]))
    press(dialog, "Add 1,600 rows")
    expect_outcomes(page, "Stored: 500 rows, lines 2–501", "Possibly stored, but not confirmed: 500 rows, lines 502–1001",
                    "Not stored yet: 600 rows, lines 1002–1601")
    screenshot(page, "file-lost")
    page.evaluate("losing = false; holding = true")
    press(dialog, "Continue with 1,100 rows")
    while not page.evaluate("'release' in window"):
        page.evaluate("() => new Promise(requestAnimationFrame)")
    screenshot(page, "file-progress")
    press(dialog, "Stop")
    page.evaluate("holding = false; release()")
    expect_outcomes(page, "Stored: 1,000 rows, lines 2–1001", "Not stored yet: 600 rows, lines 1002–1601")
    assert len(table("text")) == 1000
    press(dialog, "Continue with 600 rows")
    expect_outcomes(page, "Stored: 1,600 rows, lines 2–1601")
    assert sorted(each["text"] for each in table("text")) == sorted(texts)


class Shop:
    """A collection like those that the console creates, with generated keys, but with keywords in place of a model."""

    def __init__(self, server: Server, name: str, *fields: dict[str, Any], key: str = "id") -> None:
        self.server, self.name = server, name
        schema = {"fields": [{"fieldName": key, "dataType": "Int64", "isPrimary": True},
                             {"fieldName": "text", "dataType": "VarChar",
                              "elementTypeParams": {"max_length": 100, "enable_analyzer": True}},
                             {"fieldName": "words", "dataType": "SparseFloatVector"}, *fields],
                  "functions": [{"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["words"]}],
                  "enableDynamicField": True, "autoID": True}
        indexes = [{"fieldName": "words", "indexType": "AUTOINDEX", "metricType": "BM25"},
                   *({"fieldName": each["fieldName"], "indexType": "FLAT", "metricType": "L2"}
                     for each in fields if each["dataType"] == "FloatVector")]
        server.rest("collections/create", collectionName=name, schema=schema, indexParams=indexes,
                    properties={"allow_insert_auto_id": "true"})

    def open(self, page: Page) -> Self:
        visit(page, self.server, f"collection?db=default&name={self.name}")
        expect(page.get_by_role("button", name="Add a file")).to_be_visible()
        return self

    def rows(self, condition: str = "") -> dict[str, dict[str, Any]]:
        """Returns the rows by their text."""
        found = self.server.rest("entities/query", collectionName=self.name, filter=condition, outputFields=["*"],
                                 limit=2000, consistencyLevel="Strong")
        return {each["text"]: each for each in found}

    def values(self, name: str, condition: str = "") -> dict[str, Any]:
        return {text: each.get(name) for text, each in self.rows(condition).items()}


def add(page: Page, count: int) -> None:
    """Confirms the dialog, and waits for its result."""
    rows = f"{count} row{'s' * (count != 1)}"
    press(page.get_by_role("dialog"), f"Add {rows}")
    expect(page.get_by_role("list", name="Result")).to_contain_text(f"Stored: {rows}")


def type_of(page: Page, column: str) -> Locator:
    return page.get_by_label(f"Type of {column}", exact=True)


def csv_of(rows: list[list[str]], delimiter: str = ",", end: str = "\n") -> str:
    out = io.StringIO()
    csv.writer(out, delimiter=delimiter, lineterminator=end).writerows(rows)
    return out.getvalue()


def add_all(page: Page, shop: Shop, contents: list[str]) -> list[dict[str, Any]]:
    """Takes the steps of the dialog for many CSV files at once, and returns the `types` and the `badLines` of each."""
    return page.evaluate("""async ([collectionName, contents]) => {
        const [{rest}, {examine, planColumns}, {toRows}, {Upload}] =
            await Promise.all(['api', 'columns', 'rows', 'upload'].map(name => import(`/webui/${name}.js`)));
        const collection = await rest('collections/describe', {collectionName});
        const files = await Promise.all(contents.map(async content => {
            const table = await examine('default', collection, new File([content], 'a.csv'), {encoding: 'UTF-8'});
            const {columns} = planColumns(table, collection, new Map());
            return {columns, rows: toRows(table, collection, columns)};
        }));
        await new Upload('default', collection, files.flatMap(file => file.rows), () => {}).run();
        return files.map(({columns, rows}) => ({
            types: Object.fromEntries(columns.map(column => [column.name, column.type])),
            badLines: rows.filter(row => row.problem).map(row => row.line),
        }));
    }""", [shop.name, contents])


def test_the_types_are_those_of_the_examples_that_the_command_follows(page: Page, site: Server) -> None:
    examples = json.loads((ROOT / "cli/src/test/resources/column-types.json").read_text())["examples"]
    for number, example in enumerate(examples):
        example["column"] = "id" if example.get("name") == "id" else f"{example.get('name', 'x')}{number}"
    # Only a field can be a vector. The other columns are dynamic keys.
    shop = Shop(site, "examples", *({"fieldName": each["column"], "dataType": "FloatVector", "nullable": True,
                                     "elementTypeParams": {"dim": len(each["values"][0])}}
                                    for each in examples if each.get("type") == "FloatVector"), key="key").open(page)

    def file_of(example: dict[str, Any], part: str) -> str:
        name, beside = example["column"], example.get("beside", ["1"] * len(example[part]))
        rows = [[f"{part} {name} {i}", cell, beside[i]] for i, cell in enumerate(example[part])]
        return csv_of([["text", name, f"beside_{name}"], *rows], example.get("delimiter", ","))

    add_all(page, shop, [file_of(each, "earlier") for each in examples if "earlier" in each])
    results, stored = add_all(page, shop, [file_of(each, "cells") for each in examples]), shop.rows()
    for example, result in zip(examples, results, strict=True):
        name = example["column"]
        assert result["badLines"] == ([example["refused"] + 1] if "refused" in example else []), example["why"]
        if "refused" not in example:
            values = [stored[f"cells {name} {i}"].get(name) for i in range(len(example["cells"]))]
            assert (result["types"][name], values) == (example["type"], example["values"]), example["why"]


def test_a_price_column_with_a_gap_has_numbers_and_keeps_them(page: Page, site: Server) -> None:
    shop = Shop(site, "prices").open(page)
    choose_file(page, "a.csv", 'text,price,sold\na,1.10,TRUE\nb,59.90,FALSE\nc,N/A,\nd,2.50,true\ne,"1,299.00",N/A\n')
    expect(type_of(page, "price")).to_have_value("Double")
    expect(type_of(page, "sold")).to_have_value("Bool")
    assert shop.rows() == {}
    add(page, 5)
    assert shop.values("price", "price < 5") == {"a": 1.1, "d": 2.5}
    assert shop.values("price", "price > 60") == {"e": 1299}
    assert set(shop.rows("sold == true")) == {"a", "d"}
    choose_file(page, "b.csv", "text;price\nf;1,10\ng;free\n")
    expect_problems(page, {3: 'price must be a number such as 2.5, but is "free"'})
    add(page, 1)
    assert set(shop.rows("price == 1.1")) == {"a", "f"}


def test_the_user_changes_a_type_and_sees_the_lines_that_do_not_fit(page: Page, site: Server) -> None:
    shop = Shop(site, "choices").open(page)
    content = "Spring prices;;;\n;;;\nText;price;zip;stock\nKite;1,10;10115;1.500\nOwl;ask us;20095;20\nSwift;1,1;04109;7\n;;;\n"
    dialog = choose_file(page, "a.csv", content)
    expect(dialog).to_contain_text('The header is in line 3. The lines above it are skipped, starting with "Spring prices;;;"')
    expect(dialog).to_contain_text('Not a number, because line 5 has "ask us"')
    expect_problems(page, {4: '"1.500" in stock may be a fraction or thousands'})
    dialog.get_by_label("Decimal mark").select_option("Comma")
    expect(type_of(page, "stock")).to_have_value("Int64")
    type_of(page, "price").select_option("Double")
    expect_problems(page, {5: "must be a number", 6: 'like the equal number "1,10" above'})
    screenshot(page, "file-types")
    dialog.get_by_label("Convert the values of price").check()
    expect_problems(page, {5: "must be a number"})
    add(page, 2)
    stored = [[each[name] for name in ("price", "zip", "stock")] for _, each in sorted(shop.rows().items())]
    assert stored == [[1.1, "10115", 1500], [1.1, "04109", 7]]


def test_an_appended_column_keeps_its_type(page: Page, site: Server) -> None:
    shop = Shop(site, "codes").open(page)
    choose_file(page, "a.csv", f'text,zip,"a ""b"" \\ 😀",big\na,10115,007,{LARGE_KEY}\nb,20095,x,1\n')
    add(page, 2)
    dialog = choose_file(page, "b.csv", 'text,zip,"a ""b"" \\ 😀",big\nc,01067,5,2\nd,10115,6,3\n')
    expect_problems(page, {2: 'zip must be an integer of 64 bits, but is "01067". A conversion would store 1067.'})
    expect(dialog.get_by_text("As in the collection")).to_have_count(3)
    expect(type_of(page, "big")).to_have_value("Int64")
    type_of(page, "zip").select_option("VarChar")
    expect(dialog).to_contain_text("The collection has Int64 values under this key")
    type_of(page, "zip").select_option("Int64")
    add(page, 1)
    assert shop.values('a "b" \\ 😀', "zip == 10115") == {"a": "007", "d": "6"}
    choose_file(page, "c.jsonl", '{"text": "e", "zip": "10115"}')
    add(page, 1)
    assert set(shop.rows("zip == 10115")) == {"a", "d", "e"}


def test_the_user_is_told_if_the_stored_types_cannot_be_read(page: Page, site: Server) -> None:
    shop = Shop(site, "released").open(page)
    dialog = choose_file(page, "a.csv", "text\na")
    site.rest("collections/release", collectionName=shop.name)
    choose_file(page, "a.csv", "text,zip\na,1")
    expect(dialog.get_by_role("note")).to_contain_text("the stored ones cannot be read")


def test_no_value_changes_silently(page: Page, site: Server) -> None:
    shop = Shop(site, "exact", {"fieldName": "weight", "dataType": "Double", "nullable": True},
                {"fieldName": "sizes", "dataType": "Array", "elementDataType": "Double", "elementTypeParams": {"max_capacity": 4},
                 "nullable": True}).open(page)
    large = "12345678901234567.89"
    choose_file(page, "a.csv", f"id,text,version,sum,weight,sizes\n1,a,1.10,{large},,\n7,b,1.1,1.5,,\n007,c,,,,\nA-1,d,,,,\n"
                               f"8,e,,,{large},\n9,f,,,,[{large}]\n1.23457E+15,g,,,,\n")
    expect_problems(page, {4: "A conversion would store 7", 5: "Rename the column", 6: "does not round", 7: "a Double rounds",
                           8: "A conversion would store"})
    add(page, 2)
    assert (shop.values("version"), shop.values("sum")) == ({"a": "1.10", "b": "1.1"}, {"a": large, "b": "1.5"})
    choose_file(page, "a.jsonl", f'{{"text": "h", "count": {LARGE_KEY}}}\n{{"text": "i", "weight": {LARGE_KEY}}}\n'
                                 f'{{"text": "j", "total": {large}}}')
    expect_problems(page, {2: "does not round", 3: "a Double rounds"})
    type_of(page, "total").select_option("VarChar")
    add(page, 2)
    stored = shop.rows()
    assert (stored["h"]["count"], stored["j"]["total"]) == (LARGE_KEY, large)


def test_a_key_that_is_no_integer_gets_advice(page: Page, table: Any) -> None:
    choose_file(page, "a.csv", "id,text\nA-1,a\n")
    expect_problems(page, {2: "a collection whose primary key is a string"})


def test_columns_fill_the_fields_of_similar_names(page: Page, site: Server) -> None:
    text = {"dataType": "VarChar", "elementTypeParams": {"max_length": 20}, "nullable": True}
    shop = Shop(site, "names", {"fieldName": "title", **text}, {"fieldName": "Cafe_name", **text},
                {"fieldName": "price", "dataType": "Double", "nullable": True},
                {"fieldName": "day", "dataType": "Timestamptz", "nullable": True}).open(page)
    choose_file(page, "a.csv", "ID,Title,Notes,Price,Café name,Day\nA-1,Kite,a,2.50,Nest,2024-03-04\n")
    for column in "ID", "Notes":
        page.get_by_label("Column for text").select_option(column)
    expect(page.get_by_role("region", name="Columns").get_by_role("row").filter(has_text="Price")).to_contain_text("Field price")
    add(page, 1)
    [stored] = shop.rows().values()
    assert stored == {"id": stored["id"], "ID": "A-1", "title": "Kite", "text": "a", "price": 2.5, "Cafe_name": "Nest",
                      "day": "2024-03-04T00:00:00Z"}


def test_rows_of_another_shape_are_named_with_their_remedy(page: Page, site: Server) -> None:
    shop = Shop(site, "shapes").open(page)
    dialog = choose_file(page, "a.csv", "text,n,m\na,1,2\n,,\nb,3\nc,1,50,4\ntext,n,m\nd,5")
    expect_problems(page, {4: "this row has 2", 5: "this row has 4", 7: "cut off"})
    expect(dialog).to_contain_text("The lines that repeat the header (1) are skipped")
    dialog.get_by_label("Fill short rows with nulls").check()
    expect_problems(page, {5: "this row has 4", 7: "cut off"})
    add(page, 2)
    choose_file(page, "a.csv", "text,n,m\n,(kg),(m)\ne,1,2\nf,3,4\ng,5,6\n")
    expect_problems(page, {2: "units"})
    choose_file(page, "a.csv", "text,n\ne,1\nTotal,1\n")
    expect_problems(page, {3: "a total"})
    dialog.get_by_label("Keep rows that look like totals").check()
    add(page, 2)
    choose_file(page, "a.tsv", 'text\tn\n"f\t1\ng"\t2\n')
    expect_problems(page, {"2–3": "whole rows"})
    dialog.get_by_label("Read quotes as ordinary characters").check()
    add(page, 2)
    choose_file(page, "a.csv", '# Birds\ntext, n\n"h, i", 8\nŁódź, 9\n'.encode("cp1250"))
    expect(dialog.get_by_role("alert")).to_contain_text("Line 4 is not UTF-8")
    dialog.get_by_label("Encoding").select_option("windows-1250")
    add(page, 2)
    choose_file(page, "a.csv", "Birds,2024\ntext,n\nj,10\n")
    dialog.get_by_label("Lines above the header").select_option("1")
    add(page, 1)
    assert shop.values("n") == {"a": 1, "b": 3, "e": 1, "Total": 1, '"f': 1, 'g"': 2, "h, i": 8, "Łódź": 9, "j": 10}


def test_the_lines_that_the_command_rejects_are_bad_lines(page: Page, site: Server) -> None:
    shop = Shop(site, "dumps", {"fieldName": "x", "dataType": "FloatVector", "nullable": True, "elementTypeParams": {"dim": 2}}).open(page)
    files = ["text,n\n----,-\na,1\n", "text\nb\n(1 row)\n", 'text,x\nc,"[16777217, 1]"\nd,"[33554432, 0.5]"\n']
    assert [each["badLines"] for each in add_all(page, shop, files)] == [[2], [3], [2]]
    assert shop.values("x") == {"a": None, "b": None, "d": [2**25, 0.5]}


def test_paging_through_the_bad_lines_stores_nothing(page: Page, site: Server) -> None:
    shop = Shop(site, "pages").open(page)
    dialog = choose_file(page, "a.csv", "text\na\n" + "b,c,d\n" * 20 + "b,c\n" * 10)
    press(dialog, "Next")
    expect(dialog).to_contain_text("26–30 of 30")
    expect(dialog).to_contain_text("Nothing is stored yet")
    assert shop.rows() == {}


def test_a_table_as_spreadsheets_save_it_gets_the_values_that_the_command_stores(page: Page, site: Server, tmp_path: Path) -> None:
    rng, shop = random.Random(SEED), Shop(site, "variants").open(page)
    cells = [["1.10", "59.90", "N/A"], ["1,299.00", "5.50", "7.25"], ["TRUE", "false", ""], ["01067", "10115", "5"], ["1.10", "1.1", "2"],
             ["Łódź", 'say "hi"', "a, b; c"], ["two\nlines", "NA", "鸢"], [str(LARGE_KEY), "-3", ""], ["2024-03-04", "3/4/24", "x"]]
    for number in range(20 if LONG else 2):
        columns, delimiter = rng.sample(cells, len(cells)), ",;\t|"[number % 4]
        names = ["text", "n", *(f"c{number}_{i}" for i in range(len(columns)))]
        empty, padding = [""] * len(names), [""] * rng.randrange(2)
        rows = [[f"row {number} {i}", str(i), *(column[i] for column in columns)] for i in range(3)]
        rows.insert(rng.randrange(4), empty)
        title = rng.choice([[], [["Report", *empty[1:]]], [["Report", *empty[1:]], empty]])
        content = csv_of([each + padding for each in [*title, names, *rows]], delimiter, rng.choice(["\n", "\r\n"]))
        (tmp_path / "a.csv").write_bytes(content.encode())
        site.run("import", tmp_path / "a.csv", "--collection", f"variant{number}", "--embed", "text", "--model", "none")
        add_all(page, shop, [content])
        imported = site.rest("entities/query", collectionName=f"variant{number}", outputFields=names, limit=10, consistencyLevel="Strong")
        added = shop.rows(f'text like "row {number} %"').values()
        assert sorted([each.get(name) for name in names] for each in added) == \
            sorted([each[name] for name in names] for each in imported), f"seed {SEED}: {content}"


@pytest.mark.parametrize(("field", "table"), [
    ("all_text", 'id,name,city,price,tags\n{0}1,Lamp,Łódź,5.5,"[""red"", ""Lamp""]"\n{0}2,Big chair,,7,[]\n'),
    ("row_text", "id,year,count\n{0}1,2025,3\n{0}2,2026,\n")], ids=["strings", "numbers"])
def test_rows_added_to_an_imported_table_get_its_searchable_text(page: Page, site: Server, tmp_path: Path, field: str, table: str) -> None:
    (tmp_path / "a.csv").write_text(table.format(1))
    site.run("import", tmp_path / "a.csv", "--collection", field, "--model", "none")
    visit(page, site, f"collection?db=default&name={field}")
    choose_file(page, "b.csv", table.format(2))
    add(page, 2)
    rows = site.rest("entities/query", collectionName=field, outputFields=["id", field], limit=10, consistencyLevel="Strong")
    texts = {row["id"]: row[field] for row in rows}
    assert [texts[21], texts[22]] == [texts[key].replace(f"id: {key}", f"id: {key + 10}") for key in (11, 12)]
    assert all(texts.values())


def test_an_edited_row_is_not_added_again(page: Page, site: Server) -> None:
    shop = Shop(site, "edits", {"fieldName": "price", "dataType": "Double", "nullable": True}).open(page)
    dialog = choose_file(page, "a.csv", "text,price\na,1.10\n")
    add(page, 1)
    press(dialog, "Close")
    press(page, "Edit")
    expect(submit(page, "Save", price="2.5")).to_be_hidden()
    press(choose_file(page, "a.csv", "text,price\na,1.10\n"), "Add 1 row")
    expect_outcomes(page, "Stored: 0 rows", "Skipped, because the primary key exists: 1 row, line 2")
    assert shop.values("price") == {"a": 2.5}


def test_leaving_during_an_upload_asks_first(page: Page, site: Server) -> None:
    shop = Shop(site, "leaving")
    visit(page, site, "collections")
    page.get_by_role("link", name=shop.name, exact=True).click()
    page.evaluate("""() => {
        const original = fetch, released = new Promise(resolve => window.release = resolve);
        window.fetch = async (path, options) => {
            if (path.endsWith('/insert')) await released;
            return original(path, options);
        };
    }""")
    dialog = choose_file(page, "a.csv", "\n".join(["text", *(f"row {i}" for i in range(600))]))
    press(dialog, "Add 600 rows")
    expect(dialog.get_by_role("button", name="Stop")).to_be_visible()
    with answering(page, accept=False) as questions:
        for leave in "history.back()", "location.reload()":
            with page.expect_event("dialog"):
                page.evaluate(f"setTimeout(() => {leave})")
        page.evaluate("release()")
    assert questions == ["Stop the upload and leave? The rows that have been sent remain stored.", "beforeunload"]
    expect_outcomes(page, "Stored: 600 rows, lines 2–601")
    page.go_back()
    expect(page.get_by_role("heading", level=1)).to_have_text("Collections")
