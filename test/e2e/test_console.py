"""Drives the web console in headless Chromium. Requires playwright, pymilvus, and chromium-headless-shell and openssl on the PATH.

Every test with a `page` fails on an error in the browser's console, an alert, or a request to another host. Set $SCREENSHOTS
to a directory to keep pictures of each view. $MODELS/MiniLM must have the files of the default model, as `.ci/run commands` provides.
"""
import contextlib
import csv
import http.server
import json
import os
import random
import re
import shutil
import signal
import ssl
import subprocess
import sys
import threading
import time
import urllib.parse
import urllib.request
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from playwright.sync_api import Page, Route, expect

from harness import ELANUS, LONG, ROOT, CallFailed, rest
from harness.browser import (
    HOSTILE,
    LAPTOP,
    LARGE_KEY,
    PHONE,
    act,
    choose_file,
    expect_outcomes,
    expect_problems,
    go,
    press,
    row,
    screenshot,
    search,
    sign_in,
    standalone_for,
    submit,
    tolerate_failed_requests,
    visit,
)
from harness.process import free_port
from harness.server import Server, standalone

FILMS = "films_and_series_catalog_2021"
MODELS = ROOT / "test/testkit/src/main/resources/io/elanus/testkit/models"
DEFAULT_MODEL = Path(os.environ.get("MODELS", ROOT / "target/ci/models")) / "MiniLM"
SAMPLE = "sample_dictionary"
VIEWS = ["Collections", "Search", "Jobs", "Requests", "REST API", "Usage", "Overview", "Cluster", "Broadcasts", "Channels"]


def populate(server):
    fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
              {"fieldName": "text", "dataType": "VarChar", "description": HOSTILE,
               "elementTypeParams": {"max_length": 500, "enable_analyzer": True}},
              {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
              {"fieldName": "words", "dataType": "SparseFloatVector"}]
    functions = [{"name": "bm25", "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": ["words"]}]
    indexes = [{"fieldName": field, "indexType": "AUTOINDEX", "metricType": metric}
               for field, metric in (("vector", "L2"), ("words", "BM25"))]
    server.rest("collections/create", collectionName="birds", description=HOSTILE, indexParams=indexes, properties={HOSTILE: HOSTILE},
                schema={"fields": fields, "functions": functions, "enableDynamicField": True})
    server.rest("entities/insert", collectionName="birds",
                data=[{"id": key, "text": f"sparrow {key}", "vector": [key, 0]} for key in range(30)])
    server.rest("collections/flush", collectionName="birds")
    server.rest("entities/insert", collectionName="birds",
                data=[{"id": LARGE_KEY, "text": f"kite {HOSTILE}", "vector": [100, 0], HOSTILE: HOSTILE, "__proto__": 1, "constructor": 2}])
    server.rest("collections/create", collectionName="__proto__", dimension=2)
    assert server.import_job("birds", "import/<b onclick=alert(3)>.json", b"[1]")["state"] == "Failed"


@pytest.fixture(scope="module", params=["", "root:Milvus"], ids=["open", "authenticated"])
def site(request, tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("site"), "proxy.slowQuerySpanInSeconds=0", token=request.param) as server:
        populate(server)
        yield server


def send(page, route, body):
    """Sends a request from the REST view and returns the response."""
    go(page, "REST API")
    panel = page.locator(".route", has=page.get_by_text(f"POST /v2/vectordb/{route}", exact=True))
    panel.locator("summary").click()
    panel.get_by_label("Request body").fill(json.dumps(body))
    panel.get_by_role("button", name="Send").click()
    return json.loads(panel.get_by_label("Response").inner_text())


def expect_map(page, label):
    expect(page.locator(".map [role=img]")).to_have_attribute("aria-label", label)


def hover_on_a_hit(page):
    """Points at the center of the topmost ring, which has the color of the text, and returns the tooltip."""
    x, y = page.locator(".map canvas").evaluate("""canvas => {
        const {data} = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
        let pixel = 0;
        while (pixel * 4 < data.length && !(data[pixel * 4 + 3] > 200 && Math.max(...data.slice(pixel * 4, pixel * 4 + 3)) < 60)) pixel++;
        return [pixel % canvas.width + 2, Math.floor(pixel / canvas.width) + 7];
    }""")
    page.locator(".map .u-over").hover(position={"x": x, "y": y})
    return page.get_by_role("tooltip")


def load_state(server, name):
    return server.rest("collections/get_load_state", collectionName=name)["loadState"]


def test_overview_shows_rates_resources_and_slow_reads(page, site):
    site.rest("entities/query", collectionName="birds", filter=f"text != '{HOSTILE}'")
    visit(page, site, "overview")
    expect(row(page, HOSTILE)).to_contain_text("default.birds")
    expect(row(page, HOSTILE).get_by_role("cell").nth(2)).to_have_text(site.token.split(":")[0])
    expect(page.locator(".card", has_text="Memory budget").get_by_role("progressbar").first).to_be_visible()
    latency, deadline = page.locator(".stat", has_text="Read latency"), time.monotonic() + 60
    while not latency.inner_text().endswith("s") and time.monotonic() < deadline:
        site.rows("birds")
    expect(latency).to_contain_text("s")
    assert page.locator("canvas").count() == 2
    screenshot(page, "overview")


def test_usage_names_the_busiest_collection_and_user(page, site):
    visit(page, site, "usage")
    page.get_by_label("Sort by").select_option("Errors")
    first, deadline = page.locator(".card", has_text="The busiest").get_by_role("row").nth(1), time.monotonic() + 60
    expect(row(page, "default.birds")).to_contain_text("KB")
    errors = first.get_by_role("cell").nth(3)
    while errors.inner_text() == "0" and time.monotonic() < deadline:
        with pytest.raises(CallFailed):
            site.rest("entities/query", collectionName="__proto__", filter="not a filter")
    expect(errors).not_to_have_text("0")
    expect(first).to_contain_text("default.__proto__")
    expect(page.get_by_role("cell", name="root") if site.token else page.get_by_text("authorization is disabled")).to_be_visible()
    screenshot(page, "usage")


def test_collections_show_true_counts_rows_schema_indexes_and_segments(page, site):
    visit(page, site, "collections")
    expect(row(page, "birds").get_by_role("cell").nth(2)).to_have_text("31")
    expect(row(page, "birds").get_by_role("cell").nth(3)).to_have_text(re.compile(r"[\d.]+ K?B"))
    screenshot(page, "collections")
    page.get_by_role("link", name="birds").click()
    expect(row(page, "sparrow 24")).to_be_visible()
    page.get_by_role("button", name="Next").click()
    expect(row(page, str(LARGE_KEY))).to_contain_text(f"kite {HOSTILE}")
    expect(page.get_by_role("columnheader", name=HOSTILE)).to_be_visible()
    screenshot(page, "rows")
    for text, outcome in ("id < 0", "No row matches the filter."), ("id <", "cannot parse expression"):
        page.get_by_label("Filter").fill(text)
        page.keyboard.press("Enter")
        expect(page.get_by_text(outcome)).to_be_visible()
    for tab, text in ("schema", "primary key"), ("indexes", "BM25"), ("segments", "flushed"):
        page.get_by_role("link", name=tab, exact=True).click()
        expect(row(page, text)).to_be_visible()
        screenshot(page, tab)


def test_search_by_text_vector_and_row_shows_hits_and_steps(page, site):
    visit(page, site, f"search?name=birds&row={LARGE_KEY}")
    first_hit = page.locator(".hits li").first
    expect(first_hit).to_contain_text(str(LARGE_KEY))
    expect(page.locator(".breakdown")).to_contain_text("Searching")
    expect(page.locator(".steps")).to_be_hidden()
    page.get_by_text("All steps").click()
    expect(page.locator(".steps")).to_contain_text("rows passed")
    for field, mode, query, hit in ("vector", "vector", "7.1, 0", "sparrow 7"), ("words", "text", "kite", HOSTILE):
        page.get_by_label("Field").select_option(field)
        page.get_by_label("Search by").select_option(mode)
        page.get_by_label("Query").fill(query)
        press(page, "Search")
        expect(first_hit).to_contain_text(hit)
    page.get_by_text("All steps").click()
    for step in "count terms for BM25", "search shard":
        expect(page.locator(".steps").get_by_text(step)).to_have_count(1)
    expect(page.locator(".steps")).not_to_contain_text("quantized")
    screenshot(page, "search")
    page.get_by_label("Field").select_option("vector")
    press(page, "Search")
    expect(page.get_by_role("alert")).to_contain_text("must be JSON")


def test_jobs_cluster_and_api(page, site):
    visit(page, site, "jobs")
    expect(row(page, "Failed")).to_contain_text("<b onclick=alert(3)>.json")
    screenshot(page, "jobs")
    go(page, "Cluster")
    expect(row(page, "coordinator (active)")).to_contain_text("healthy")
    expect(page.get_by_text("It has no secondary.")).to_be_visible()
    go(page, "REST API")
    page.get_by_label("Filter routes").fill("entities/search")
    page.get_by_text("POST /v2/vectordb/entities/search").click()
    expect(row(page, "collectionName")).to_contain_text("required")
    screenshot(page, "api")


def test_broadcasts_show_six_phases_and_locks(page, site):
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda i: site.rest("partitions/create", collectionName="birds", partitionName=f"p{i}"), range(4)))
    visit(page, site, "broadcasts")
    broadcast = row(page, "CREATE_PARTITION")
    expect(broadcast).to_contain_text("birds")
    broadcast.locator("summary").press("Enter")
    for phase in "Lock", "Persist", "Append", "FastAck", "AckCallback", "Tombstone":
        expect(broadcast.locator("small")).to_contain_text(phase)
    screenshot(page, "broadcasts")


def test_channels_show_a_read_that_waits_for_its_guarantee(page, site):
    def read():
        with contextlib.suppress(CallFailed):  # It is never satisfied.
            site.rest("entities/query", collectionName="birds", guaranteeTimestamp=str(int(time.time() + 600) * 1000 << 18))

    visit(page, site, "channels")
    expect(page.locator(".card", has_text="PChannels").get_by_role("row").nth(3)).to_contain_text("dml_2")
    threading.Thread(target=read, daemon=True).start()
    expect(page.locator(".card", has_text="Waiting reads").get_by_role("row").nth(1)).to_contain_text("(+10 min)")
    expect(row(page, "(+10 min)")).to_contain_text("default.birds")
    screenshot(page, "channels")


def test_a_read_that_times_out_shows_its_guarantee_wait(page: Page, site: Server) -> None:
    read = {"collectionName": "birds", "filter": "id == 4711", "guaranteeTimestamp": str(int(time.time() + 600) * 1000 << 18)}
    with pytest.raises(CallFailed):
        rest.call(site.uri, "entities/query", read, {"Authorization": f"Bearer {site.token}", "Request-Timeout": "1"})
    visit(page, site, "overview")
    latency, wait, error = (row(page, "id == 4711").get_by_role("cell").nth(i).inner_text() for i in (5, 6, 7))
    # The proxy's own deadline can pass before the shard's error arrives.
    assert wait == (latency if "not reached" in error else "unknown")


def test_hostile_addresses_give_errors(page, site):
    visit(page, site, "collection?" + urllib.parse.urlencode({"db": HOSTILE, "name": HOSTILE}))
    expect(page.get_by_role("alert")).to_be_visible()
    expect(page.get_by_role("heading", level=1)).to_contain_text(HOSTILE)
    for route, text in (("constructor", "There is no such page."),
                        ("collection?name=__proto__&tab=constructor", "The collection is empty."),
                        ("search?name=%&db=default", "invalid")):
        page.goto(f"{site.management_uri}/#/{route}")
        expect(page.get_by_text(text)).to_be_visible()


def test_every_view_is_reachable_by_keyboard(page, site):
    visit(page, site, "api")
    for index, title in enumerate(VIEWS):
        page.get_by_role("button", name="Skip to content").focus()
        for _ in range(index + 1):
            page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        expect(page.get_by_role("heading", level=1)).to_have_text(title)
        expect(page.get_by_role("main")).to_be_focused()


def test_login_and_grants(page, site):
    if not site.token:
        page.goto(site.management_uri)
        expect(page.get_by_role("heading", level=1)).to_have_text("Collections")
        return
    site.rest("users/create", userName="ann", password="sécret!")
    site.rest("roles/create", roleName="reader")
    site.rest("roles/grant_privilege_v2", roleName="reader", privilege="CollectionReadOnly", dbName="default", collectionName="birds")
    site.rest("users/grant_role", userName="ann", roleName="reader")
    page.goto(site.management_uri)
    sign_in(page, "ann:wrong")
    expect(page.get_by_role("alert")).to_contain_text("wrong")
    screenshot(page, "login")
    page.get_by_label("User").focus()
    sign_in(page, "ann:sécret!")
    expect(row(page, "birds")).to_contain_text("31")
    assert page.get_by_role("link").all_inner_texts() == ["Collections", "Search", "Jobs", "Requests", "REST API", "Usage", "birds"]
    expect(page.get_by_text("default password")).to_have_count(0)
    site.rest("collections/describe", collectionName="__proto__")
    go(page, "Usage")
    expect(page.get_by_role("cell", name="ann", exact=True)).to_be_visible()
    expect(row(page, "default.birds")).to_be_visible()
    expect(page.get_by_role("row").filter(has_text=re.compile("root|__proto__"))).to_have_count(0)
    expect(page.locator(".card", has=page.get_by_role("heading", name="Users"))).to_contain_text("the privilege SelectUser")
    for route, text in ("broadcasts", "requires the admin role"), ("collection?name=__proto__", "You have no privileges"):
        page.goto(f"{site.management_uri}/#/{route}")
        expect(page.get_by_text(text)).to_be_visible()
    expect(page.get_by_role("main").get_by_role("button")).to_have_count(0)
    expect(page.get_by_text("not flushed")).to_have_count(0)
    page.get_by_role("button", name="Sign out").click()
    page.reload()
    expect(page.get_by_role("heading", name="Sign in")).to_be_visible()


def test_an_administrator_is_warned_of_the_public_password(page, tmp_path):
    with standalone_for(page, tmp_path, token="root:Milvus") as server:
        visit(page, server)
        expect(page.get_by_role("note")).to_contain_text("default password")
        screenshot(page, "public-password")
        assert send(page, "users/update_password", {"userName": "root", "password": "Milvus", "newPassword": "private"})["code"] == 0
        expect(page.get_by_text("Your session has ended")).to_be_visible()
        sign_in(page, "root:private")
        expect(page.get_by_role("heading", level=1)).to_have_text("REST API")
        expect(page.get_by_role("note")).to_have_count(0)


def test_highlights_are_text_even_inside_markup(page, site):
    visit(page, site, "search?name=birds")
    search(page, "<script>onerror</script>")
    expect(page.locator("mark")).to_have_text(["onerror", "script", "script"])
    expect(page.locator(".hits .text")).to_have_text(f"kite {HOSTILE}")
    assert page.locator(".hits img, .hits script").count() == 0


def test_typos_wait_for_the_cluster_version(page, tmp_path):
    with zipfile.ZipFile(ROOT / "test/it/src/test/golden/version-12/data.zip") as archive:
        archive.extractall(tmp_path / "data")
    outputs, notes = ["words", "terms"], {"collectionName": "notes"}
    fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
              {"fieldName": "text", "dataType": "VarChar",
               "elementTypeParams": {"max_length": 99, "enable_analyzer": True, "enable_match": True}},
              *({"fieldName": name, "dataType": "SparseFloatVector"} for name in outputs)]
    functions = [{"name": name, "type": "BM25", "inputFieldNames": ["text"], "outputFieldNames": [name]} for name in outputs]
    fuzzy = 'text_match(text, "ktie", fuzziness=1)'
    gated = [("entities/search", {**notes, "annsField": "words", "data": ["kit"], "searchParams": {"elanus.prefix": True}}),
             ("entities/search", {**notes, "annsField": "words", "data": ["kite"], "filter": fuzzy}),
             ("entities/query", {**notes, "filter": fuzzy}),
             ("entities/delete", {**notes, "filter": f"not {fuzzy}"}),
             ("collections/alter_properties", {**notes, "properties": {"elanus.fuzziness": "auto"}}),
             ("collections/create", {"collectionName": "typed", "dimension": 2, "properties": {"elanus.prefix": True}})]
    with standalone_for(page, tmp_path, "rootCoord.dmlChannelNum=2", "elanus.security.allowUnprotected=true") as server:
        server.rest("collections/create", schema={"fields": fields, "functions": functions}, **notes,
                    indexParams=[{"fieldName": name, "indexType": "AUTOINDEX", "metricType": "BM25"} for name in outputs])
        server.rest("entities/insert", data=[{"id": 1, "text": "kite kits"}, {"id": 2, "text": "kits"}], **notes)
        for route, body in gated:
            with pytest.raises(CallFailed, match="requires cluster version 13"):
                server.rest(route, **body)
        for options in [], ["--field", "words"]:
            assert [hit["fields"]["id"] for hit in server.json("search", "notes", "kite", *options)] == [1]
        assert "elanus upgrade" in server.run("search", "notes", "kite", "--fuzziness", 1, status=1).stderr
        visit(page, server, "search?name=notes")
        search(page, "kite kitz")
        expect(page.locator("mark")).to_have_text(["kite"])

        server.rest("cluster/version", **{"raise": True})
        search(page, "ktie")
        expect(page.get_by_role("region", name="Code")).to_contain_text("elanus.fuzziness")
        expect(page.locator("mark")).to_have_text(["kite"])
        for route, body in gated:
            server.rest(route, **body)


def test_a_hit_shows_generated_keys_only_when_opened(page, site, tmp_path):
    (tmp_path / "kites.txt").write_text("The kite hovers.")
    site.run("import", tmp_path, "--collection", "synced", "--sync", "--model", "none")
    visit(page, site, "search?name=synced")
    search(page, "kite")
    expect(page.locator(".hits dt")).to_have_text(["path", "line"])
    page.get_by_role("button", name="Show all").click()
    expect(page.locator(".hits")).to_contain_text("_checksum")


def test_actions_take_effect_only_when_confirmed(page, site):
    site.rest("databases/create", dbName="work")
    notes = {"dbName": "work", "collectionName": "notes"}
    site.rest("collections/create", dimension=2, **notes)
    site.rest("entities/insert", data=[{"id": 1, "vector": [1, 0], "note": "keep me"}], **notes)
    visit(page, site, "collection?db=work&name=notes&tab=indexes")
    expect(row(page, "AUTOINDEX")).to_contain_text("Waiting for a flush")
    page.get_by_role("link", name="segments").click()
    expect(page.get_by_text("All rows (1) are in growing segments")).to_be_visible()
    expect(act(page, "Flush")).to_be_hidden()
    expect(row(page, "flushed")).to_be_visible()
    with page.expect_response("**/collections/compact") as compaction:
        expect(act(page, "Compact")).to_be_hidden()
    assert "compactionID" in compaction.value.json()["data"]

    page.get_by_role("button", name="Release").click()
    page.get_by_role("button", name="Cancel").click()
    expect(act(page, "Drop", typed="note")).to_contain_text("The name does not match.")
    screenshot(page, "drop")
    page.keyboard.press("Escape")
    expect(page.locator("dialog")).to_have_count(0)
    assert site.rest("collections/get_load_state", **notes)["loadState"] != "LoadStateNotLoad"
    act(page, "Release")
    expect(page.locator(".stat", has_text="State")).to_contain_text("not loaded")

    site.rest("collections/create", dbName="work", collectionName="later", dimension=2)
    site.rest("collections/create", dbName="work", collectionName="last", dimension=2)
    for name in "last", "later":
        site.rest("collections/drop", dbName="work", collectionName=name)
    act(page, "Drop", typed="notes")
    expect(page.get_by_role("cell", name="work.")).to_have_text(["work.notes", "work.later", "work.last"])
    assert site.rest("collections/list", dbName="work") == []
    screenshot(page, "dropped")
    site.rest("collections/create", dimension=2, **notes)
    expect(act(page, "Undrop").get_by_role("alert")).to_contain_text(re.compile("under another name(?!.*--as)"))
    submit(page, "Undrop", newCollectionName="restored")
    page.get_by_role("link", name="restored").click()
    act(page, "Load")
    expect(row(page, "keep me")).to_be_visible()


@pytest.fixture(scope="module")
def java_with_sdk(tmp_path_factory):
    """Returns the command that runs a source file with the Milvus SDK."""
    directory = tmp_path_factory.mktemp("sdk")
    versions = (ROOT / "pom.xml").read_text()
    sdk, logging, plugin = (re.search(f"{name}>([^<]+)", versions)[1]
                            for name in ("<milvus.sdk.version", "<slf4j.version", "dependency-plugin</artifactId><version"))
    (directory / "pom.xml").write_text(f"""
        <project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>sdk</artifactId><version>1</version><dependencies>
          <dependency><groupId>io.milvus</groupId><artifactId>milvus-sdk-java</artifactId><version>{sdk}</version></dependency>
          <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>{logging}</version></dependency>
        </dependencies></project>""")
    goal = f"org.apache.maven.plugins:maven-dependency-plugin:{plugin}:build-classpath"
    subprocess.run([ROOT / "mvnw", "-B", "-q", "-f", directory, goal, f"-Dmdep.outputFile={directory}/classpath"], check=True, timeout=600)
    home = subprocess.check_output([ELANUS, "java-home"], text=True).strip()
    return [f"{home}/bin/java", "-XX:TieredStopAtLevel=1", "-cp", (directory / "classpath").read_text()]


@pytest.fixture
def run_code(page, java_with_sdk, tmp_path):
    def run(server):
        """Runs the code of the page's search in each language, and checks that it prints the keys of the page's hits."""
        pattern = r"""(?:{'id': |{id: |"id":)(\d+)(?=, 'distance|, Score|,")"""
        expected = page.locator(".hits li").evaluate_all("hits => hits.map(hit => hit.querySelector('a').href.split('row=')[1])")
        assert expected
        environment = {**os.environ, "ELANUS_TOKEN": server.token}
        for language, command, file in (("Python", [sys.executable], "main.py"), ("Java", java_with_sdk, "Main.java"),
                                        ("curl", ["sh"], "main.sh")):
            press(page, language)
            expect(page.get_by_role("button", name=language)).to_have_attribute("aria-pressed", "true")
            (tmp_path / file).write_text(page.get_by_role("region", name="Code").inner_text(), encoding="utf-8")
            output = subprocess.check_output([*command, tmp_path / file], env=environment, text=True, timeout=300)
            assert re.findall(pattern, output) == expected, output
    return run


@pytest.mark.parametrize("token", ["", "root:Milvus"], ids=["open", "authenticated"])
def test_from_an_empty_server_to_a_search_its_map_and_its_code(page, run_code, tmp_path, token):
    with standalone_for(page, tmp_path, token=token) as server:
        page.goto(re.search(r"Next: open the console at (\S+)", server.output())[1])
        if token:
            sign_in(page, token)
        expect(page.get_by_text(server.uri)).to_be_visible()
        screenshot(page, "empty")
        press(page, "Load the sample")
        first_title = page.locator(".hits .title").first
        expect(first_title).to_have_text("library")
        press(page, "a vehicle that flies with rotating wings")
        expect(first_title).to_have_text("helicopter")
        expect_map(page, "955 points, 10 of them hits")
        expect(page.locator(".legend span")).to_have_text(["animal", "artifact", "food", "person", "plant", "state", "hits"])
        expect(hover_on_a_hit(page)).to_contain_text("definition")
        screenshot(page, "sample")
        if token:
            page.get_by_role("link", name="Find similar").first.click()
            expect(page.get_by_label("Search by")).to_have_value("row")
            page.get_by_label("Search by").select_option("text")
            search(page, "aircraft")
            expect(page.locator(".hits mark").first).to_have_text("aircraft")
        run_code(server)
        go(page, "Collections")
        expect(row(page, SAMPLE)).to_contain_text(re.compile(r"955\s*[\d.]+ MB"))
        assert page.get_by_role("button", name="Load the sample").count() == 0


class Hub(http.server.BaseHTTPRequestHandler):
    """Serves the default model, but only the first 40 MB of its weights until `server.resume` is set."""

    def do_GET(self):
        file = DEFAULT_MODEL / self.path.split("/resolve/main/")[1]
        content = file.read_bytes() if file.exists() else b""
        self.send_response(200 if content else 404)
        self.send_header("Content-Length", len(content))
        self.end_headers()
        with contextlib.suppress(OSError):  # The download was canceled.
            self.wfile.write(content[:40 << 20])
            if len(content) > 40 << 20:
                self.server.downloads += 1
                self.server.resume.wait()
                self.wfile.write(content[40 << 20:])


@contextlib.contextmanager
def model_hub(port):
    assert DEFAULT_MODEL.is_dir(), f"{DEFAULT_MODEL} is missing"
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Hub) as hub:
        hub.resume, hub.downloads = threading.Event(), 0
        threading.Thread(target=hub.serve_forever, daemon=True).start()
        try:
            yield hub
        finally:
            hub.resume.set()
            hub.shutdown()


def fail_and_cancel_the_download(page, server, port):
    """Watches from two tabs. Starts on the sample's search page, while nothing listens on the hub's `port`."""
    offer = page.get_by_role("region", name="Model")
    press(offer, "Download the model (87 MB)")
    expect(offer.get_by_role("alert")).to_contain_text("the server cannot connect to it; set HTTPS_PROXY")
    screenshot(page, "model-offline")
    other = page.context.new_page()
    visit(other, server, f"collection?name={SAMPLE}")
    press(other, "Insert row")
    expect(other.get_by_role("alert")).to_contain_text("cannot connect")
    with model_hub(port):
        press(offer, "Download the model (87 MB)")
        expect(other.get_by_role("progressbar", name="41 of 87 MB")).to_be_visible()
        page.reload()
        expect(offer).to_contain_text("41 of 87 MB")
        press(other, "Cancel the download")
        expect(offer).to_contain_text("The last download was canceled.")
        assert [path for path in server.data.glob("models/**/*") if path.is_file()] == []
        other.close()
    search(page, "an animal that lives in the ocean")


def download_the_model(page, server, port):
    offer = page.get_by_role("region", name="Model")
    with model_hub(port) as hub:
        press(offer, "Download the model (87 MB)")
        expect(offer).to_contain_text("41 of 87 MB")
        assert server.rest("models/install", modelName="Xenova/all-MiniLM-L6-v2")["state"] == "Downloading"
        screenshot(page, "model-download")
        hub.resume.set()
        expect(offer).to_be_hidden()
        assert hub.downloads == 1, "the second request has joined the first"


def expect_no_download_without_the_admin_role(page, server):
    server.rest("users/create", userName="ann", password="secret")
    server.rest("roles/create", roleName="reader")
    server.rest("roles/grant_privilege_v2", roleName="reader", privilege="CollectionReadOnly", dbName="default", collectionName=SAMPLE)
    server.rest("users/grant_role", userName="ann", roleName="reader")
    page.goto(f"{server.management_uri}/#/search?name={SAMPLE}")
    sign_in(page, "ann:secret")
    offer = page.get_by_role("region", name="Model")
    expect(offer).to_contain_text("requires root or the admin role, which ann does not have")
    expect(offer.get_by_role("button")).to_have_count(0)
    screenshot(page, "model-denied")
    with pytest.raises(CallFailed, match="403"):
        rest.call(server.uri, "models/cancel_install", {"modelName": "a/b"}, {"Authorization": "Bearer ann:secret"}, 60)


@pytest.mark.parametrize("token", [pytest.param("", marks=pytest.mark.long), "root:Milvus"], ids=["open", "authenticated"])
def test_own_questions_and_own_rows_are_searched_by_meaning(page, tmp_path, token):
    port, titles = free_port(), page.locator(".hits .title")
    environment = os.environ | {"XDG_CACHE_HOME": str(tmp_path / "cache")}
    with standalone_for(page, tmp_path, f"elanus.model.hub=http://127.0.0.1:{port}", token=token, environment=environment) as server:
        visit(page, server)
        press(page, "Create collection")
        expect(submit(page, "Create", collectionName="early").get_by_role("alert")).to_contain_text("must be installed first")
        expect(page.get_by_role("region", name="Model")).to_contain_text("The collection needs a model")
        screenshot(page, "create-without-model")
        page.get_by_label("Rows have").select_option("My own vectors")
        expect(page.get_by_role("dialog").get_by_role("alert")).to_be_hidden()
        press(page, "Cancel")
        press(page, "Load the sample")
        expect(page.get_by_role("region", name="Model")).to_contain_text("typed text is searched by keywords, not by meaning")
        expect(page.get_by_label("Filter")).to_have_attribute("placeholder", re.compile(r'For example: category == "\w+"'))
        search(page, "an animal that lives in the ocean")
        expect(page.get_by_role("heading", name="by keywords")).to_be_visible()
        expect(titles.filter(has_text="hippopotamus")).to_be_visible()
        screenshot(page, "model-offer")
        if token:
            with page.context.new_page() as other:
                expect_no_download_without_the_admin_role(other, server)
        else:
            fail_and_cancel_the_download(page, server, port)
        download_the_model(page, server, port)
        expect(page.get_by_role("heading", name="by meaning")).to_be_visible()
        expect(page.locator(".hits .text").first).to_contain_text("whale")
        assert not {"hippopotamus", "cottager"} & set(titles.all_inner_texts()[:5])
        hits = server.json("search", "sample_dictionary", "an animal that lives in the ocean", "--limit", 1)
        assert "whale" in hits[0]["fields"]["definition"]
        screenshot(page, "model-installed")
        page.get_by_label("Filter").fill('category = "food"')
        press(page, "Search")
        expect(page.get_by_role("alert")).to_contain_text("use '==' instead of '='")

        go(page, "Collections")
        press(page, "Create collection")
        screenshot(page, "create-text")
        submit(page, "Create", collectionName="faq")
        press(page, "Insert row")
        screenshot(page, "insert-text")
        expect(submit(page, "Insert", text="Our office is closed on public holidays.")).to_be_hidden()
        content = ('answer,topic\nReset your password on the account page.,login\n,empty\n"Orders ship\nwithin two days.",delivery\n'
                   "We refund, in cash,money\nWe accept credit cards.,money\nWe accept credit cards.,money\n")
        dialog = choose_file(page, "faq.csv", content)
        expect(dialog.get_by_role("alert")).to_contain_text('no column "text"')
        dialog.get_by_label("Column for text").select_option("answer")
        expect_problems(page, {3: "text has no value", 6: "The header has 2 columns, but this row has 3"})
        screenshot(page, "file-checked")
        press(dialog, "Add 4 rows")
        invalid = "Not stored, because of a problem: 2 rows, lines 3, 6"
        expect_outcomes(page, "Stored: 4 rows, lines 2, 4–5, 7–8", invalid)
        screenshot(page, "file-stored")

        # The corrected file adds only the corrected row, although it has no keys.
        page.reload()
        choose_file(page, "faq.csv", content.replace("We refund, in cash", '"We refund, in cash"').replace("answer", "text"))
        press(dialog, "Add 5 rows")
        expect_outcomes(page, "Stored: 1 row, line 6", "Skipped, because the primary key exists: 4 rows, lines 2, 4–5, 7–8",
                        "Not stored, because of a problem: 1 row, line 3")
        press(dialog, "Close")
        expect(page.get_by_role("button", name="Edit")).to_have_count(6)
        screenshot(page, "file-rows")
        page.get_by_role("link", name="search", exact=True).click()
        for question, answer in ("When will my package arrive?", "Orders ship"), ("Can I visit you at Christmas?", "public holidays"):
            search(page, question)
            expect(page.locator(".hits li").first).to_contain_text(answer)
        screenshot(page, "file-search")


def test_the_sample_names_the_missing_extra(page, tmp_path):
    home = Path(ELANUS).resolve().parents[1]
    libraries = (home / "dist/target/elanus" if (home / "dist").is_dir() else home) / "lib"
    subprocess.run([ELANUS, "version"], check=True, capture_output=True)  # Builds a checkout.
    shutil.copytree(libraries, tmp_path / "lib", ignore=shutil.ignore_patterns("onnxruntime*"), copy_function=os.symlink)
    (tmp_path / "bin").mkdir()
    with standalone_for(page, tmp_path / "server", launcher=shutil.copy(ELANUS, tmp_path / "bin")) as server:
        visit(page, server)
        press(page, "Load the sample")
        offer = page.get_by_role("region", name="Model")
        expect(offer).to_contain_text("It lacks the models extra")
        expect(offer.get_by_role("button")).to_have_count(0)
        search(page, "aircraft")
        expect(page.locator(".hits mark").first).to_have_text("aircraft")
        screenshot(page, "model-extra")


def test_the_code_of_a_search_keeps_large_keys_and_quotes(page, site, run_code):
    visit(page, site, f"search?name=birds&row={LARGE_KEY}")
    page.get_by_label("Filter").fill(r"""text != "it's $HOME \\u0022 `é`" and id > 25""")
    press(page, "Search")
    expect(page.locator(".hits li")).to_have_count(5)
    run_code(site)


def test_the_map_shows_markup_as_text(page, site):
    visit(page, site, "search?name=birds")
    search(page, "kite")
    expect_map(page, "31 points, 1 of them hits")
    expect(hover_on_a_hit(page)).to_contain_text(f"kite {HOSTILE}")
    assert page.locator("main img, main script").count() == 0


@pytest.mark.parametrize(("kind", "metric", "vectors"), [
    ("FloatVector", "COSINE", []), ("FloatVector", "L2", [[1] * 8]), ("FloatVector", "L2", [[1] * 8] * 40),
    ("Float16Vector", "COSINE", [[0] * 8, [1] * 8, [-1] * 8]), ("BFloat16Vector", "IP", [[i / 7, *range(7)] for i in range(20)]),
    ("Int8Vector", "L2", [[-i, *range(7)] for i in range(5)]), ("BinaryVector", "HAMMING", [[i * 9] for i in range(20)]),
])
def test_the_map_plots_every_dense_type_and_degenerate_rows(page, cinema, kind, metric, vectors):
    name = {"dbName": "shapes", "collectionName": f"{kind}{len(vectors)}"}
    if "shapes" not in cinema.rest("databases/list"):
        cinema.rest("databases/create", dbName="shapes")
    fields = [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
              {"fieldName": "vector", "dataType": kind, "elementTypeParams": {"dim": 8}}]
    cinema.rest("collections/create", schema={"fields": fields, "enableDynamicField": True},
                indexParams=[{"fieldName": "vector", "indexType": "AUTOINDEX", "metricType": metric}], **name)
    if vectors:
        cinema.rest("entities/insert", data=[{"id": key, "vector": vector, "size": key} for key, vector in enumerate(vectors)], **name)
    visit(page, cinema, f"collection?db=shapes&name={name['collectionName']}&tab=map")
    if not vectors:
        expect(page.get_by_text("There are no vectors to plot.")).to_be_visible()
        return
    expect_map(page, f"{len(vectors)} points, 0 of them hits")
    canvas = page.locator(".map canvas")
    assert canvas.evaluate("each => each.getContext('2d').getImageData(0, 0, each.width, each.height).data.some(Boolean)")


def test_the_map_of_a_large_collection_reads_a_bounded_sample(page, tmp_path):
    count, rng, sizes = 1_000_000 if LONG else 20_000, random.Random(1), []
    with standalone_for(page, tmp_path) as server:
        server.rest("collections/create", collectionName="large", dimension=4, metricType="L2")
        for first in range(0, count, 20_000):
            server.rest("entities/insert", collectionName="large", data=[
                {"id": key, "vector": [round(rng.random() + key * 4 // count * 2, 3) for _ in range(4)], "quarter": key * 4 // count}
                for key in range(first, first + 20_000)])
            if first * 2 <= count < (first + 20_000) * 2:
                server.rest("collections/flush", collectionName="large")
        page.on("requestfinished", lambda request: "/entities/" in request.url and sizes.append(request.sizes()["responseBodySize"]))
        visit(page, server, "search?name=large&row=12345")
        expect_map(page, re.compile(r"(9\d\d|10[01]\d) points, 10 of them hits"))
        expect(page.locator(".legend span")).to_have_text(["0", "1", "2", "3", "hits"])
        screenshot(page, "large")
        assert 0 < sum(sizes) < 200_000


def test_forms_create_a_collection_and_change_its_rows(page, site):
    site.rest("databases/create", dbName="forms")
    notes = {"dbName": "forms", "collectionName": "notes"}
    stored = lambda: site.rest("entities/query", consistencyLevel="Strong", **notes)
    visit(page, site, "collections?db=forms")
    press(page, "Create collection")
    page.get_by_label("Rows have").select_option("My own vectors")
    for _ in range(3):
        press(page, "Add a field")
    fields = {"field0": "text", "type0": "Text with keyword search", "field1": "likes", "type1": "Integer",
              "field2": "info", "type2": "JSON"}
    expect(submit(page, "Create", collectionName="no spaces", dim="2", **fields)).to_contain_text("collection name")
    screenshot(page, "create")
    submit(page, "Create", collectionName="notes")

    press(page, "Insert row")
    extra = {HOSTILE: [LARGE_KEY], "__proto__": 1.5}
    inputs = {"id": str(LARGE_KEY), "text": f"{HOSTILE}\n", "info": f'{{"n": {LARGE_KEY}}}', "$meta": json.dumps(extra)}
    for vector, error in ("[1, 0", "vector must be JSON"), ("[1, 0, 0]", "dim"):
        expect(submit(page, "Insert", vector=vector, **inputs).get_by_role("alert")).to_contain_text(error)
    screenshot(page, "insert")
    submit(page, "Insert", vector="[1, 0]")
    expect(row(page, str(LARGE_KEY))).to_contain_text(HOSTILE)
    expected = {"id": LARGE_KEY, "vector": [1, 0], "text": f"{HOSTILE}\n", "likes": None, "info": inputs["info"], **extra}
    assert stored() == [expected]
    assert "multilingual" in json.dumps(site.rest("collections/describe", **notes)["fields"])
    press(page, "Insert row")
    expect(submit(page, "Insert", vector="[0, 1]", **inputs)).to_contain_text("already exists")
    press(page, "Cancel")

    # A key that a JavaScript number would confuse with the first, in a partition of its own.
    site.rest("partitions/create", partitionName="old", **notes)
    site.rest("partitions/load", partitionNames=["old"], **notes)
    neighbor = {"id": LARGE_KEY - 1, "vector": [0, 1], "text": "neighbor", "likes": 1, "info": None}
    site.rest("entities/insert", data=[neighbor], partitionName="old", **notes)
    page.reload()
    press(row(page, str(LARGE_KEY)), "Edit")
    expect(submit(page, "Save", **{"$meta": "{}"})).to_contain_text("cannot remove the key")
    screenshot(page, "edit")
    site.rest("entities/upsert", data=[{"id": LARGE_KEY, "text": "changed meanwhile"}], partialUpdate=True, **notes)
    expect(submit(page, "Save", likes=str(LARGE_KEY + 2), **{"$meta": json.dumps({**extra, "new": True})})).to_be_hidden()
    press(row(page, "neighbor"), "Edit")
    expect(submit(page, "Save", likes="")).to_be_hidden()
    assert stored() == [{**neighbor, "likes": None}, {**expected, "text": "changed meanwhile", "likes": LARGE_KEY + 2, "new": True}]
    assert page.locator("main img, main script").count() == 0

    for verb, keys in ("Cancel", [LARGE_KEY - 1, LARGE_KEY]), ("Delete", [LARGE_KEY - 1]):
        press(row(page, "changed meanwhile"), "Delete")
        expect(submit(page, verb)).to_be_hidden()
        assert [each["id"] for each in stored()] == keys
    expect(page.get_by_role("button", name="Edit")).to_have_count(1)
    page.get_by_role("link", name="forms").click()
    press(page, "Create collection")
    expect(submit(page, "Create", collectionName="notes")).to_contain_text("already exists")


def test_forms_neither_confuse_rows_with_one_key_nor_change_line_breaks(page, site):
    site.rest("databases/create", dbName="repeats", properties={"elanus.insert.onConflict": "allow"})
    name = {"dbName": "repeats", "collectionName": "notes"}
    stored = lambda: site.rest("entities/query", outputFields=["text"], consistencyLevel="Strong", **name)
    site.rest("collections/create", dimension=2, **name)
    site.rest("collections/fields/add", **name,
              schema={"fieldName": "text", "dataType": "VarChar", "nullable": True, "elementTypeParams": {"max_length": 100}})
    site.rest("partitions/create", partitionName="second", **name)
    site.rest("partitions/load", partitionNames=["second"], **name)
    for partition, key, text in ("_default", 1, "twin"), ("second", 1, "twin"), ("second", 2, "one\r\ntwo"):
        site.rest("entities/insert", partitionName=partition, data=[{"id": key, "vector": [1, 0], "text": text}], **name)
    visit(page, site, "collection?db=repeats&name=notes")
    press(row(page, "twin"), "Edit")
    expect(page.get_by_role("dialog")).to_contain_text("2 rows have this primary key")
    press(page, "Cancel")
    press(row(page, "twin"), "Delete")
    expect(submit(page, "Delete")).to_contain_text("2 rows have this primary key")
    assert len(stored()) == 2
    expect(submit(page, "Delete")).to_be_hidden()
    expect(row(page, "twin")).to_be_hidden()

    press(page, "Edit")
    text = page.get_by_role("dialog").locator("[name=text]").input_value()
    expect(submit(page, "Save", text=text.replace("two", "three"))).to_be_hidden()
    assert stored() == [{"id": 2, "text": "one\r\nthree"}]
    site.rest("partitions/release", partitionNames=["_default"], **name)
    press(page, "Insert row")
    expect(submit(page, "Insert", id="3", vector="[0, 1]")).to_contain_text("Load all partitions")


def test_the_map_stops_reading_long_values_and_ignores_objects(page, tmp_path):
    with standalone_for(page, tmp_path) as server:
        server.rest("collections/create", collectionName="long", dimension=2)
        # The map inspects every 10th row.
        server.rest("entities/insert", collectionName="long", data=[
            {"id": key, "vector": [1, key], "note": "x" * 20_000 if key % 10 else {"toString": 1} if key == 0 else str(key % 20)}
            for key in range(400)])
        visit(page, server, "collection?name=long&tab=map")
        expect(page.get_by_role("alert")).to_contain_text("too long to color")
        page.get_by_label("Color by").select_option("(none)")
        expect_map(page, "400 points, 0 of them hits")


@pytest.mark.parametrize(("kind", "metric", "vector", "mode", "query"), [
    ("BinaryVector", "HAMMING", [5], "vector", '"BQ=="'), ("Float16Vector", "L2", [1] * 8, "vector", '"ADwAPAA8ADwAPAA8ADwAPA=="'),
    ("FloatVector", "L2", [1] * 8, "row", "010")])
def test_the_code_of_a_search_decodes_its_query(page, site, run_code, kind, metric, vector, mode, query):
    site.rest("collections/create", collectionName=kind, dimension=8, vectorFieldType=kind, metricType=metric)
    site.rest("entities/insert", collectionName=kind, data=[{"id": 10, "vector": vector, "size": 1}])
    visit(page, site, f"search?name={kind}")
    page.get_by_label("Search by").select_option(mode)
    search(page, query)
    expect(page.locator(".hits li")).to_have_count(1)
    run_code(site)
    page.goto("about:blank")
    site.rest("collections/drop", collectionName=kind)


def test_a_skipped_edit_is_an_error(page, site):
    site.rest("databases/create", dbName="versions")
    name = {"dbName": "versions", "collectionName": "notes"}
    site.rest("collections/create", dimension=2, idType="VarChar", params={"max_length": 100}, **name)
    site.rest("collections/fields/add", schema={"fieldName": "version", "dataType": "Int64", "nullable": True}, **name)
    site.rest("collections/alter_properties", properties={"elanus.upsert.versionField": "version"}, **name)
    site.rest("entities/insert", data=[{"id": key, "vector": [1, 0], "version": 5} for key in (f"{HOSTILE}\\", "other")], **name)
    visit(page, site, "collection?db=versions&name=notes")
    press(row(page, HOSTILE), "Edit")
    expect(submit(page, "Save", version="4")).to_contain_text("version rule")
    expect(submit(page, "Save", version="6")).to_be_hidden()
    press(row(page, HOSTILE), "Delete")
    expect(submit(page, "Delete")).to_be_hidden()
    assert [each["id"] for each in site.rest("entities/query", consistencyLevel="Strong", **name)] == ["other"]


def test_rest_view_sends_requests_without_rounding_keys(page, site):
    visit(page, site, "api")
    request = {"collectionName": "birds", "id": [LARGE_KEY], "outputFields": ["text"], "consistencyLevel": "Strong"}
    assert send(page, "entities/get", request)["data"] == [{"id": LARGE_KEY, "text": f"kite {HOSTILE}"}]
    assert send(page, "collections/describe", {"collectionName": "absent"})["code"] == 100
    page.get_by_label("Filter routes").fill("collections/create")
    page.get_by_text("POST /v2/vectordb/collections/create", exact=True).click()
    body = page.get_by_label("Request body").first
    body.fill(body.input_value().replace("…", "by_curl"))
    command = page.locator("pre", has_text="by_curl").inner_text()
    assert json.loads(subprocess.check_output(["sh", "-c", command], env=os.environ | {"ELANUS_TOKEN": site.token}))["code"] == 0
    screenshot(page, "request")


def test_other_sites_can_neither_act_nor_read_nor_frame(browser, site):
    site.rest("collections/create", collectionName="target", dimension=2)
    path, body = "/api/v1/_console/rest/collections/release", '{"collectionName": "target"}'
    # The attacker even knows the password, so that only the check of the origin can stop a request.
    post = """([url, body, token, mode]) => fetch(url, {method: 'POST', body, mode, headers: {Authorization: token}})
        .then(response => response.status, () => 'blocked')"""
    with browser.new_context() as context:
        attacker = context.new_page()
        # Chromium resolves this name to loopback, as a rebinding DNS server would.
        assert attacker.goto(f"http://evil.localhost:{site.management_port}/").status == 403
        assert attacker.evaluate(post, [path, body, site.token, "cors"]) == 403

        for origin in f"http://evil.localhost:{site.port}", site.uri:
            attacker.goto(origin)
            assert attacker.evaluate(post, [site.management_uri + path, body, site.token, "cors"]) == "blocked"
            attacker.evaluate(post, [site.management_uri + path, body, site.token, "no-cors"])
            with attacker.expect_response(f"{site.management_uri}/") as framed:
                attacker.evaluate("url => document.body.innerHTML = `<iframe src='${url}'></iframe>`", f"{site.management_uri}/")
            assert framed.value.status == 403
            form = f"""<form method=post enctype=text/plain action="{site.management_uri}{path}">
                       <input name='{body[:-1]}, "padding": "' value='"}}'></form>"""
            with attacker.expect_navigation() as submitted:
                attacker.evaluate("form => { document.body.innerHTML = form; document.forms[0].submit(); }", form)
            assert submitted.value.status == 403
        assert load_state(site, "target") != "LoadStateNotLoad"

        assert "frame-ancestors 'none'" in attacker.goto(site.management_uri).headers["content-security-policy"]
        assert attacker.evaluate(post, [path, body, site.token, "cors"]) == 200
        assert load_state(site, "target") == "LoadStateNotLoad"


def write_films(file):
    """Writes a table of 13 columns, of which several hold long texts."""
    rng = random.Random(1)
    places = ["Buenos Aires", "České Budějovice", "Kuala Lumpur", "San Sebastián", "New Orleans", "Addis Ababa", "Tromsø"]
    heroes = ["A retired detective", "A young cook", "The last lighthouse keeper", "An exiled pianist", "A stubborn farmer"]
    deeds = ["returns to the island where it all began", "hunts a thief through the winter markets", "inherits a failing hotel",
             "crosses the desert with a stranger's letters", "uncovers a secret that the river town has kept for decades"]
    films = [{"type": rng.choice(["Movie", "TV Show"]),
              "title": f"The {rng.choice(['Winter', 'Silent', 'Last', 'Secret'])} {rng.choice(['Island', 'River', 'Detective', 'Hotel'])}",
              "premiere": rng.choice(places), "sets": ", ".join(rng.sample(places, 6)), "country": "United Kingdom, France, Japan",
              "date_added": f"September {i % 28 + 1}, 2021", "release_year": 1900 + i, "rating": "PG-13", "duration": f"{80 + i} min",
              "listed_in": "Dramas, Independent Movies, International Movies", "language": "English", "votes": rng.randrange(90_000),
              "description": " ".join(f"{rng.choice(heroes)} {rng.choice(deeds)}." for _ in range(rng.randint(6, 14)))}
             for i in range(120)]
    films[0]["description"] += " In a café in 東京 🦅, two Falcons are nesting."
    with file.open("w", newline="", encoding="utf-8") as out:
        writer = csv.DictWriter(out, films[0])
        writer.writeheader()
        writer.writerows(films)


@pytest.fixture(scope="module")
def cinema(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cinema")
    write_films(directory / "films.csv")
    with standalone(directory, "common.security.defaultRootPassword=private", token="root:private") as server:
        server.run("import", directory / "films.csv", "--collection", FILMS, "--embed", "description", "--embed", "title",
                   "--model", "none")
        yield server


@pytest.mark.parametrize(("limit", "condition"), [(10, ""), (60, "release_year > 1910")])
def test_hybrid_search_ranks_like_the_command(page, cinema, run_code, limit, condition):
    query = "secret detectives on a winter island"
    expected = cinema.json("search", FILMS, query, "--limit", limit, *(["--filter", condition] if condition else []))
    visit(page, cinema, f"search?name={FILMS}")
    expect(page.get_by_label("Field")).to_have_value("all (hybrid)")
    page.get_by_label("Limit").fill(str(limit))
    page.get_by_label("Filter").fill(condition)
    search(page, query)
    expect(page.locator(".hits dt:text-is('release_year') + dd")).to_have_text([str(hit["fields"]["release_year"]) for hit in expected])
    if condition:
        run_code(cinema)
    scores = page.locator(".hits data").evaluate_all("all => all.map(each => Number(each.value))")
    assert len(scores) == limit and scores == [hit["score"] for hit in expected]


def test_documents_with_the_default_model_rank_like_the_command(page, run_code, tmp_path):
    shutil.copytree(MODELS / "embedder", tmp_path / "models" / "Xenova/all-MiniLM-L6-v2")
    with standalone_for(page, tmp_path / "server", f"elanus.model.folder={tmp_path / 'models'}") as server:
        server.run("import", ROOT / "CONTRIBUTING.md", "--collection", "manual")
        visit(page, server, "search?name=manual")
        for query in "commit", "How do I run the tests?":
            expected = server.json("search", "manual", query, "--limit", 10)
            search(page, query)
            expect(page.locator(".hits data").first).to_have_attribute("value", str(expected[0]["score"]))
            expect(page.locator(".hits dt:text-is('line') + dd")).to_have_text([str(hit["fields"]["line"]) for hit in expected])
        expect(page.locator(".hits .text").first).not_to_contain_text(expected[0]["fields"]["heading"])
        run_code(server)


def test_an_excerpt_shows_stemmed_matches_after_multibyte_text(page, cinema):
    visit(page, cinema, f"search?name={FILMS}")
    search(page, "the flacon nests")
    expect(page.locator("mark")).to_have_text(["Falcons", "nesting"])
    expect(page.locator(".hits .text")).to_contain_text("…")
    page.get_by_role("button", name="Show all").click()
    [film] = cinema.rest("entities/query", collectionName=FILMS, filter="release_year == 1900")
    expect(page.locator(".hits .text")).to_have_text(film["description"])
    page.get_by_role("link", name="Find similar").click()
    expect(page.locator(".hits li")).to_have_count(10)


@pytest.mark.parametrize("width", [LAPTOP, PHONE])
def test_a_wide_table_stays_readable(page, cinema, width):
    page.set_viewport_size({"width": width, "height": 820})
    cinema.rows(FILMS, ["title"])
    visit(page, cinema, "collections")
    expect(row(page, FILMS)).to_contain_text("120")
    assert page.get_by_role("link", name=FILMS).evaluate("link => link.getClientRects().length") == 1
    screenshot(page, "films-list")
    go(page, "Usage")
    requests = page.locator(".card", has_text="The busiest").get_by_role("row", name=FILMS).get_by_role("cell").nth(2).bounding_box()
    assert requests["x"] + requests["width"] <= width
    screenshot(page, "films-usage")
    go(page, "Collections")
    page.get_by_role("link", name=FILMS).click()
    expect(page.get_by_role("link", name="Find similar").first).to_be_in_viewport()
    expect(page.locator("td.text").first).to_be_in_viewport()
    assert page.locator("tbody").bounding_box()["height"] < 25 * 40
    screenshot(page, "films-rows")
    go(page, "Search")
    search(page, "detectives on an island")
    expect(page.locator(".hits .title mark").first).to_be_visible()
    page.get_by_role("button", name="Show all").nth(1).click()
    screenshot(page, "films-hits")


def test_overview_is_sampled_while_another_view_is_open(page, cinema):
    visit(page, cinema, "api")
    for _ in range(3):
        page.wait_for_event("request", lambda request: request.url.endswith("/metrics?names=false"))
    go(page, "Overview")
    assert int(page.locator(".chart").first.get_attribute("aria-label").split()[0]) >= 2


@pytest.fixture
def shop(cinema: Server, request: pytest.FixtureRequest) -> dict[str, str]:
    """Creates a collection with generated keys and two rows in the database `shop`, and returns the members that name it."""
    if "shop" not in cinema.rest("databases/list"):
        cinema.rest("databases/create", dbName="shop")
    name = {"dbName": "shop", "collectionName": re.sub(r"\W", "", request.node.name)}
    cinema.rest("collections/create", dimension=2, autoID=True, metricType="L2", params={"consistencyLevel": "Strong"}, **name)
    cinema.rest("entities/insert", data=[{"vector": [1, 0], "title": "lamp", "price": 5, "distance": "12 km"},
                                         {"vector": [0, 1], "title": "desk", "price": 90}], **name)
    return name


def address(view: str, name: dict[str, str]) -> str:
    return f"{view}?db={name['dbName']}&name={name['collectionName']}"


def test_an_edit_keeps_a_generated_key_and_a_vanished_row_is_reported(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    stored = lambda: {each["title"]: each for each in cinema.rest("entities/query", **shop)}
    before = stored()
    visit(page, cinema, address("collection", shop))
    press(row(page, "desk"), "Edit")
    expect(submit(page, "Save", **{"$meta": '{"title": "desk", "price": 80}'})).to_be_hidden()
    assert stored() == before | {"desk": before["desk"] | {"price": 80}}

    for title, button, verb, inputs in ("desk", "Edit", "Save", {"vector": "[1, 1]"}), ("lamp", "Delete", "Delete", {}):
        press(row(page, title), button)
        expect(page.get_by_role("dialog").locator("textarea, dd").last).to_be_visible()
        screenshot(page, f"row-{button}")
        cinema.rest("entities/delete", filter=f"title == '{title}'", **shop)
        expect(submit(page, verb, **inputs).get_by_role("alert")).to_have_text("The row no longer exists.")
        press(page, "Cancel")
    assert stored() == {}


def test_a_filter_is_applied_again_and_survives_back_and_reload(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    visit(page, cinema, address("collection", shop))
    for mistake in 'Postal code == "04109"', "zip == 04109":
        page.get_by_label("Filter").fill(mistake)
        press(page, "Apply")
        expect(page.get_by_role("alert")).to_contain_text(re.compile(rf'{mistake}.*Quote text.*meta\["Postal code"]'))
    page.get_by_label("Filter").fill("price < 50")
    press(page, "Apply")
    expect(page.get_by_role("button", name="Edit")).to_have_count(1)
    cinema.rest("entities/insert", data=[{"vector": [5, 5], "title": "rug", "price": 20}], **shop)
    press(page, "Apply")
    row(page, "rug").get_by_role("link", name="Find similar").click()
    titles = page.locator(".hits .title")
    expect(titles).to_have_text(["rug", "lamp"])

    page.get_by_label("Search by").select_option("vector")
    search(page, "1, 0")
    expect(titles).to_have_text(["lamp", "rug"])
    page.get_by_role("link", name="Find similar").last.click()
    expect(titles).to_have_text(["rug", "lamp"])
    for move in page.go_back, page.reload:
        move()
        expect(titles).to_have_text(["lamp", "rug"])
        expect(page.get_by_label("Query")).to_have_value("1, 0")
        expect(page.get_by_label("Filter")).to_have_value("price < 50")


def test_a_stored_distance_is_shown_beside_the_score(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    visit(page, cinema, address("search", shop) + "&vector=1,0")
    expect(page.locator(".hits data")).to_have_text(["0.000", "2.000"])
    expect(page.locator(".hits dt:text-is('distance') + dd")).to_have_text(["12 km"])


def test_rows_under_policies_need_a_principal(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    name, own = shop | {"collectionName": "tenants"}, "tenant == $current_principal"
    cinema.rest("collections/create", dimension=2, **name)
    cinema.rest("collections/fields/add", **name,
                schema={"fieldName": "tenant", "dataType": "VarChar", "nullable": True, "elementTypeParams": {"max_length": 100}})
    cinema.rest("entities/insert", data=[{"id": key, "vector": [1, key], "tenant": HOSTILE if key == 0 else "zenith"} for key in range(3)],
                **name)
    cinema.rest("row_policies/create", policyName="own", actions=["query", "search", "insert", "upsert"], usingExpr=own, checkExpr=own,
                **name)
    cinema.rest("collections/alter_properties", properties={"rls.enabled": True}, **name)
    visit(page, cinema, address("collection", name))
    expect(page.get_by_text("Name a principal")).to_be_visible()
    page.get_by_label("Principal").fill(HOSTILE)
    page.keyboard.press("Enter")
    edits = page.get_by_role("button", name="Edit")
    expect(edits).to_have_count(1)
    press(page, "Edit")
    expect(submit(page, "Save", vector="[7, 7]")).to_be_hidden()
    press(page, "Insert row")
    expect(submit(page, "Insert", id="9", vector="[1, 1]", tenant="zenith").get_by_role("alert")).to_contain_text("polic")
    expect(submit(page, "Insert", tenant=HOSTILE)).to_be_hidden()
    expect(edits).to_have_count(2)
    screenshot(page, "principal")

    page.get_by_role("link", name="Find similar").first.click()
    expect_map(page, "2 points, 2 of them hits")
    expect(page.get_by_role("region", name="Code")).to_contain_text(f"rls_principal={json.dumps(HOSTILE)}")
    press(page, "curl")
    command = page.get_by_role("region", name="Code").inner_text()
    assert len(json.loads(subprocess.check_output(["sh", "-c", command], env=os.environ | {"ELANUS_TOKEN": cinema.token}))["data"]) == 2
    page.get_by_label("Skip the policies").check()
    expect(page.locator(".hits li")).to_have_count(4)

    cinema.rest("entities/query", rlsPrincipal=HOSTILE, **name)
    go(page, "Usage")
    expect(row(page, HOSTILE)).to_contain_text(re.compile("shop.tenants.*root"))
    screenshot(page, "usage-principals")


def test_a_running_request_is_listed_and_canceled(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    visit(page, cinema, "requests")
    query = {"filter": f"title != '{HOSTILE}'", "guaranteeTimestamp": str(int(time.time() + 600) * 1000 << 18), **shop}
    headers = {"Authorization": f"Bearer {cinema.token}", "Request-Timeout": "60"}
    with ThreadPoolExecutor(1) as pool:
        read = pool.submit(rest.call, cinema.uri, "entities/query", query, headers)
        request = row(page, shop["collectionName"])
        expect(request).to_contain_text(re.compile("Query.*root"))
        expect(request).to_contain_text(HOSTILE)
        screenshot(page, "requests")
        press(request, "Cancel")
        expect(submit(page, "Cancel the request")).to_be_hidden()
        with pytest.raises(CallFailed, match="cancel"):
            read.result()
    expect(page.get_by_text("No read or write")).to_be_visible()


def test_every_view_recovers_from_an_outage(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    tolerate_failed_requests(page)
    page.clock.install()
    visit(page, cinema, "absent")
    main = page.get_by_role("main")
    expect(main).to_contain_text("There is no such page.")
    for route, text in (("api", "POST /v2/vectordb/entities/search"), ("jobs", "shop"), ("collections", FILMS), ("usage", "all users"),
                        ("requests", "No read or write"),
                        (address("collection", shop), "lamp"), (address("search", shop) + "&vector=1,0", "2 of 2 rows"),
                        ("overview", "Memory budget"), ("cluster", "healthy"), ("broadcasts", "CREATE_COLLECTION"), ("channels", "dml_0")):
        page.context.set_offline(True)
        page.evaluate("route => location.hash = `#/${route}`", route)
        expect(main).to_contain_text("The server has not responded since")
        expect(main.get_by_role("alert").first).to_contain_text("not reachable")
        page.context.set_offline(False)
        page.clock.fast_forward(2000)
        expect(main).to_contain_text(text)
        expect(main).not_to_contain_text(re.compile("not reachable|not responded"))


@contextlib.contextmanager
def frozen(server: Server) -> Iterator[None]:
    server.child.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        server.child.send_signal(signal.SIGCONT)


def test_the_figures_of_a_frozen_server_are_marked_as_old(page: Page, cinema: Server) -> None:
    page.clock.install()
    visit(page, cinema, "cluster")
    process = row(page, "coordinator")
    expect(process).to_contain_text("healthy")
    with frozen(cinema):
        with page.expect_request("**/nodes"):
            page.clock.fast_forward(10_000)
        page.clock.fast_forward(5000)
        expect(page.get_by_text("The server has not responded since")).to_be_visible()
        expect(process).to_contain_text("unknown")
        uptime = process.get_by_role("cell").nth(6).inner_text()
        page.clock.fast_forward(50_000)
        screenshot(page, "frozen")
        assert process.get_by_role("cell").nth(6).inner_text() == uptime
    expect(process).to_contain_text("healthy")
    expect(process.get_by_role("cell").nth(6)).not_to_have_text(uptime)
    with page.expect_request("**/nodes"):
        page.clock.fast_forward(10_000)


def test_a_form_outlasts_the_end_of_its_session(page: Page, cinema: Server, shop: dict[str, str]) -> None:
    cinema.rest("users/create", userName="eve", password="before")
    cinema.rest("users/grant_role", userName="eve", roleName="admin")
    tolerate_failed_requests(page)
    page.goto(f"{cinema.management_uri}/#/{address('collection', shop)}")
    sign_in(page, "eve:before")
    press(page, "Insert row")
    page.locator("[name=vector]").fill("[7, 7]")
    cinema.rest("users/update_password", userName="eve", password="before", newPassword="afterwards")
    expect(page.get_by_text("Your session has ended")).to_be_visible()
    expect(page.get_by_text("lamp")).to_be_hidden()
    screenshot(page, "session-ended")
    sign_in(page, "eve:afterwards")
    expect(submit(page, "Insert")).to_be_hidden()
    expect(row(page, "[7,7]")).to_be_visible()


def expect_problem(page: Page, problem: str) -> None:
    """Checks that Overview and Cluster show a problem, also on a phone."""
    page.set_viewport_size({"width": PHONE, "height": 820})
    for view in "Overview", "Cluster":
        go(page, view)
        expect(page.get_by_text(problem)).to_be_in_viewport(ratio=1)
        screenshot(page, f"problem-{view}")


def test_a_problem_of_the_server_is_shown(page: Page, cinema: Server) -> None:
    def add_problem(route: Route) -> None:
        route.fulfill(json=[node | {"problems": ["flushing is failing: access denied"]} for node in route.fetch().json()])

    # A real fault is reported only once it has lasted for 30 seconds.
    page.route("**/_cluster/nodes", add_problem)
    visit(page, cinema)
    expect_problem(page, "flushing is failing: access denied")
    page.unroute_all(behavior="wait")


def test_a_file_in_the_place_of_the_segments_is_named(page: Page, tmp_path: Path) -> None:
    with standalone_for(page, tmp_path) as server:
        server.put_object("segments", b"")
        server.rest("collections/create", collectionName="stuck", dimension=2)
        server.rest("entities/insert", collectionName="stuck", data=[{"id": 1, "vector": [1, 0]}])
        with contextlib.suppress(CallFailed):
            rest.call(server.uri, "collections/flush", {"collectionName": "stuck"}, {"Request-Timeout": "1"})
        visit(page, server)
        expect_problem(page, "flushing is failing: a file and a directory have the same path")


def test_actions_need_the_privileges_of_the_user(page, cinema):
    grant = lambda privilege: cinema.rest("roles/grant_privilege_v2", roleName="viewer", privilege=privilege, dbName="default",
                                          collectionName="reviews")
    cinema.rest("collections/create", collectionName="reviews", dimension=2)
    cinema.rest("entities/insert", collectionName="reviews", data=[{"id": 1, "vector": [1, 0]}])
    cinema.rest("users/create", userName="bob", password="secret")
    cinema.rest("roles/create", roleName="viewer")
    cinema.rest("users/grant_role", userName="bob", roleName="viewer")
    grant("CollectionReadOnly")
    page.goto(f"{cinema.management_uri}/#/collection?name=reviews")
    sign_in(page, "bob:secret")
    for verb, inputs in ("Release", {}), ("Flush", {}), ("Compact", {}), ("Drop", {"typed": "reviews"}):
        expect(act(page, verb, **inputs)).to_contain_text(re.compile(r"bob lacks the privilege \w+ for default.reviews"))
        page.get_by_role("button", name="Cancel").click()
    assert load_state(cinema, "reviews") != "LoadStateNotLoad"
    dialog = choose_file(page, "rows.jsonl", '{"id": 2, "vector": [0, 1]}')
    press(dialog, "Add 1 row")
    expect(dialog.get_by_role("alert")).to_contain_text("lacks the privilege")
    expect_outcomes(page, "Stored: 0 rows", "Not stored yet: 1 row, line 1")
    press(dialog, "Close")
    for button, verb, inputs in (("Insert row", "Insert", {"id": "2", "vector": "[0, 1]"}), ("Edit", "Save", {"vector": "[0, 1]"}),
                                 ("Delete", "Delete", {})):
        press(page, button)
        expect(submit(page, verb, **inputs)).to_contain_text("lacks the privilege")
        press(page, "Cancel")
    assert cinema.rows("reviews") == [{"id": 1, "vector": [1, 0]}]
    go(page, "Collections")
    press(page, "Load the sample")
    expect(page.get_by_role("alert")).to_contain_text("lacks the privilege")
    press(page, "Create collection")
    expect(submit(page, "Create", collectionName="mine", source="My own vectors", dim="2")).to_contain_text("lacks the privilege")
    press(page, "Cancel")
    page.get_by_role("link", name="reviews").click()

    grant("Release")
    expect(act(page, "Release")).to_be_hidden()
    go(page, "Search")
    expect(act(page, "Load")).to_contain_text("lacks the privilege")
    page.get_by_role("button", name="Cancel").click()
    assert load_state(cinema, "reviews") == "LoadStateNotLoad"

    go(page, "REST API")
    cinema.rest("collections/drop", collectionName="reviews")
    [dropped] = cinema.rest("collections/list_dropped")
    assert "permission deny" in send(page, "collections/undrop", {"collectionID": dropped["collectionID"]})["message"]
    assert cinema.rest("collections/list") == [FILMS]


@pytest.mark.parametrize(("client_mode", "mode"), [(2, 1), (2, 2), (1, 0)])
def test_the_management_port_is_no_way_around_tls(browser, tmp_path, client_mode, mode):
    pem, key = tmp_path / "self.pem", tmp_path / "self.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", pem], check=True, capture_output=True)
    with standalone(tmp_path, f"common.security.tlsMode={client_mode}", f"elanus.management.tlsMode={mode}",
                    f"tls.serverPemPath={pem}", f"tls.serverKeyPath={key}", f"tls.caPemPath={pem}") as server:
        origin = f"{'https' if mode else 'http'}://127.0.0.1:{server.management_port}"
        assert f"{origin} (console" in server.output()
        assert rest.get(f"{server.management_uri}/livez", timeout=60) == b"OK" and server.metric("process_uptime_seconds")
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=pem))
        without_certificate = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
        call = lambda uri: without_certificate.open(f"{uri}/api/v1/_console/rest/collections/list", b"{}", timeout=60).read().decode()
        if mode:
            with pytest.raises(OSError, match="403"):
                call(server.management_uri)
        if mode < client_mode:
            assert f"Set elanus.management.tlsMode to {client_mode}" in call(origin)
            return
        with pytest.raises(OSError):
            call(origin)
        certificate = {"origin": origin, "certPath": pem, "keyPath": key}
        with browser.new_context(ignore_https_errors=True, client_certificates=[certificate]) as context:
            page = context.new_page()
            page.goto(origin)
            assert send(page, "databases/list", {}) == {"code": 0, "data": ["default"]}


def test_empty_server_then_replication_then_many_collections(page, server, tmp_path):
    visit(page, server, "collections")
    expect(page.get_by_text("elanus import DIRECTORY")).to_be_visible()
    go(page, "Search")
    expect(page.get_by_text("no collection to search")).to_be_visible()

    go(page, "Cluster")
    with standalone(tmp_path, "msgChannel.chanNamePrefix.cluster=west") as secondary:
        server.run("replication", "add", "--target", secondary.uri)
        expect(row(page, "west")).to_contain_text("streaming")
        visit(page, secondary, "api")
        assert "not primary" in send(page, "databases/create", {"dbName": "local"})["message"]
        visit(page, server, "cluster")
    expect(row(page, "west")).to_contain_text("stalled")
    screenshot(page, "cluster")
    server.run("replication", "remove", "--target", "west")

    count = int(os.environ.get("COLLECTIONS", 10_000 if LONG else 300))
    schema = {"fields": [{"fieldName": "id", "dataType": "Int64", "isPrimary": True},
                         {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}}]}
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda i: server.rest("collections/create", collectionName=f"c{i}", schema=schema), range(count)))
    requests = []
    page.on("request", lambda request: requests.append(request.url))
    go(page, "Collections")
    expect(row(page, "c24")).to_contain_text("not loaded")
    expect(page.get_by_text(f"1–25 of {count:,}")).to_be_visible()
    assert len(set(requests)) < 13 and sum("describe" in url for url in requests) <= 75
    page.get_by_label("Filter by name").fill(f"c{count - 1}")
    expect(row(page, f"c{count - 1}")).to_contain_text("stored")
    for title, text in ("Jobs", "All flushed rows are indexed."), ("Broadcasts", "1–25 of 200"), ("Channels", "No collection is open."):
        go(page, title)
        expect(page.get_by_text(text)).to_be_visible()
