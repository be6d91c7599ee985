"""Drives the web console in headless Chromium. Requires playwright, pymilvus, and chromium on the PATH.

Every test fails on an error in the browser's console, a dialog, or a request to another host. Set $SCREENSHOTS to a
directory to keep a picture of each view.
"""
import contextlib
import os
import shutil
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import expect, sync_playwright

from harness import LONG, CallFailed
from harness.server import standalone

HOSTILE = '"><img src=x onerror=alert(1)><script>alert(2)</script>${7*7}'
LARGE_KEY = 2 ** 62 + 1
VIEWS = ["Overview", "Collections", "Search", "Jobs", "Cluster", "Broadcasts", "Channels", "REST API"]
expect.set_options(timeout=60_000)


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=shutil.which("chromium") or pytest.fail("chromium is not on the PATH"))


@pytest.fixture
def page(browser):
    context, problems = browser.new_context(viewport={"width": 1360, "height": 820}), []
    page = context.new_page()
    page.set_default_timeout(60_000)
    page.on("console", lambda message: message.type in ("error", "warning") and problems.append(message.text))
    page.on("pageerror", lambda error: problems.append(str(error)))
    page.on("dialog", lambda dialog: (problems.append(f"dialog {dialog.message}"), dialog.dismiss()))
    page.on("request", lambda request: request.url.startswith("http://127.0.0.1:") or problems.append(f"request to {request.url}"))
    yield page
    context.close()
    assert problems == []


def screenshot(page, name):
    if directory := os.environ.get("SCREENSHOTS"):
        page.screenshot(path=f"{directory}/{name}.png", full_page=True)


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


def sign_in(page, token):
    expect(page.get_by_label("User")).to_be_focused()
    page.get_by_label("User").fill(token.split(":")[0])
    page.get_by_label("Password").fill(token.split(":")[1])
    page.keyboard.press("Enter")


def visit(page, server, route=""):
    page.goto(f"{server.management_uri}/#/{route}")
    if server.token:
        sign_in(page, server.token)


def go(page, title):
    page.get_by_role("navigation", name="Views").get_by_role("link", name=title).click()
    expect(page.get_by_role("heading", level=1)).to_have_text(title)


def row(page, text):
    return page.get_by_role("row").filter(has_text=text).first


def test_overview_shows_rates_resources_and_slow_reads(page, site):
    site.rest("entities/query", collectionName="birds", filter=f"text != '{HOSTILE}'")
    visit(page, site)
    expect(row(page, HOSTILE)).to_contain_text("default.birds")
    expect(page.locator(".card", has_text="Memory budget").get_by_role("progressbar").first).to_be_visible()
    latency, deadline = page.locator(".stat", has_text="Read latency"), time.monotonic() + 60
    while not latency.inner_text().endswith("s") and time.monotonic() < deadline:
        site.rows("birds")
    expect(latency).to_contain_text("s")
    assert page.locator("canvas").count() == 2
    screenshot(page, "overview")


def test_collections_show_true_counts_rows_schema_indexes_and_segments(page, site):
    visit(page, site, "collections")
    expect(row(page, "birds").get_by_role("cell").nth(2)).to_have_text("31")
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
    first_hit = page.locator(".results tbody tr").first
    expect(first_hit).to_contain_text(str(LARGE_KEY))
    expect(page.locator(".waterfall")).to_contain_text("rows passed")
    for field, mode, query, hit in ("vector", "vector", "7.1, 0", "sparrow 7"), ("words", "text", "kite", HOSTILE):
        page.get_by_label("Field").select_option(field)
        page.get_by_label("Search by").select_option(mode)
        page.get_by_label("Query").fill(query)
        page.get_by_role("button", name="Search").click()
        expect(first_hit).to_contain_text(hit)
    screenshot(page, "search")
    page.get_by_label("Field").select_option("vector")
    page.get_by_role("button", name="Search").click()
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
        expect(page.get_by_role("heading", level=1)).to_have_text("Overview")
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
    assert page.get_by_role("link").all_inner_texts() == ["Collections", "Search", "Jobs", "REST API", "birds"]
    for route, text in ("broadcasts", "requires the admin role"), ("collection?name=__proto__", "permission deny"):
        page.goto(f"{site.management_uri}/#/{route}")
        expect(page.get_by_text(text)).to_be_visible()
    page.get_by_role("button", name="Sign out").click()
    page.reload()
    expect(page.get_by_role("heading", name="Sign in")).to_be_visible()


def test_empty_server_then_replication_then_many_collections(page, server, tmp_path):
    visit(page, server, "collections")
    expect(page.get_by_text("elanus import FILE")).to_be_visible()
    go(page, "Search")
    expect(page.get_by_text("no collection to search")).to_be_visible()

    go(page, "Cluster")
    with standalone(tmp_path, "msgChannel.chanNamePrefix.cluster=west") as secondary:
        server.run("replication", "add", "--target", secondary.uri)
        expect(row(page, "west")).to_contain_text("streaming")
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
    assert len(set(requests)) < 10 and sum("describe" in url for url in requests) <= 75
    page.get_by_label("Filter by name").fill(f"c{count - 1}")
    expect(row(page, f"c{count - 1}")).to_contain_text("stored")
    for title, text in ("Jobs", "All flushed rows are indexed."), ("Broadcasts", "1–25 of 200"), ("Channels", "No collection is open."):
        go(page, title)
        expect(page.get_by_text(text)).to_be_visible()
