"""Adds files to collections through the web console, in headless Chromium. Set $SCREENSHOTS to a directory to keep pictures."""
import json
import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from harness.browser import (
    HOSTILE,
    LARGE_KEY,
    choose_file,
    expect_outcomes,
    expect_problems,
    press,
    screenshot,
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
                                      {"id": 3, "text": "Привет, мир", "column_1": 0}, last]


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
