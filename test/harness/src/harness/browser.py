"""Drives the web console in a browser. Requires playwright; the fixture `page` is in test/e2e/conftest.py."""
import contextlib
import os
from collections.abc import Iterator
from typing import Any

from playwright.sync_api import Browser, Dialog, Locator, Page, expect

from harness.server import Server, standalone

HOSTILE = '"><img src=x onerror=alert(1)><script>alert(2)</script>${7*7}'
LARGE_KEY = 2 ** 62 + 1
LAPTOP, PHONE = 1360, 390
expect.set_options(timeout=60_000)

# What the test of each page expects of it.
_answers: dict[Page, tuple[bool, list[str]]] = {}
_tolerated: dict[Page, str] = {}


@contextlib.contextmanager
def checked_page(browser: Browser) -> Iterator[Page]:
    """Opens a page, and fails on an error in the browser's console, an unexpected alert or question, or a request to another host."""
    context, problems = browser.new_context(viewport={"width": LAPTOP, "height": 820}), []
    page = context.new_page()

    def answer(dialog: Dialog) -> None:
        accepts, questions = _answers.get(page, (False, problems))
        questions.append(dialog.message or dialog.type)
        (dialog.accept if accepts else dialog.dismiss)()

    page.set_default_timeout(60_000)
    page.on("console", lambda message: message.type in ("error", "warning") and problems.append(message.text))
    page.on("pageerror", lambda error: problems.append(str(error)))
    page.on("dialog", answer)
    page.on("request", lambda request: request.url.startswith("http://127.0.0.1:") or problems.append(f"request to {request.url}"))
    yield page
    context.close()
    tolerated = _tolerated.pop(page, None)
    assert [problem for problem in problems if not (tolerated and tolerated in problem)] == []


def tolerate_failed_requests(page: Page) -> None:
    """Lets the browser log requests that fail, for the rest of the test."""
    _tolerated[page] = "Failed to load resource"


@contextlib.contextmanager
def answering(page: Page, *, accept: bool) -> Iterator[list[str]]:
    """Answers the browser's questions, and yields their texts. The question before a reload has the text "beforeunload"."""
    _answers[page] = accept, []
    yield _answers[page][1]
    del _answers[page]


@contextlib.contextmanager
def standalone_for(page: Page, *arguments: Any, **options: Any) -> Iterator[Server]:
    """Starts a server, and leaves its page before it stops, because the browser would log the failure of the next poll."""
    with standalone(*arguments, **options) as server:
        yield server
        page.goto("about:blank")


def screenshot(page: Page, name: str) -> None:
    """Checks that the page is no wider than the screen of a laptop or a phone."""
    original = page.viewport_size
    for width in PHONE, LAPTOP:
        page.set_viewport_size({**original, "width": width})
        # Charts follow the size of their cards in a later frame.
        while page.locator(".uplot").evaluate_all("plots => plots.some(plot => plot.clientWidth !== plot.parentElement.clientWidth)"):
            page.evaluate("() => new Promise(requestAnimationFrame)")
        if directory := os.environ.get("SCREENSHOTS"):
            page.screenshot(path=f"{directory}/{name}-{width}.png", full_page=True)
        assert page.evaluate("document.documentElement.scrollWidth") <= width
    page.set_viewport_size(original)


def sign_in(page: Page, token: str) -> None:
    expect(page.get_by_label("User")).to_be_focused()
    page.get_by_label("User").fill(token.split(":")[0])
    page.get_by_label("Password").fill(token.split(":")[1])
    page.keyboard.press("Enter")


def visit(page: Page, server: Server, route: str = "") -> None:
    page.goto(f"{server.management_uri}/#/{route}")
    if server.token:
        sign_in(page, server.token)


def go(page: Page, title: str) -> None:
    page.get_by_role("navigation", name="Views").get_by_role("link", name=title).click()
    expect(page.get_by_role("heading", level=1)).to_have_text(title)


def row(page: Page, text: str) -> Locator:
    return page.get_by_role("row").filter(has_text=text).first


def submit(page: Page, verb: str, **inputs: str) -> Locator:
    """Fills the open dialog, confirms it, and returns it."""
    dialog = page.get_by_role("dialog")
    for name, value in inputs.items():
        element = dialog.locator(f"[name='{name}']")
        element.select_option(value) if element.evaluate("each => each.tagName") == "SELECT" else element.fill(value)
    dialog.get_by_role("button", name=verb).click()
    return dialog


def act(page: Page, verb: str, **inputs: str) -> Locator:
    """Opens the dialog of an action, confirms it, and returns it."""
    press(page, verb)
    return submit(page, verb, **inputs)


def press(scope: Page | Locator, name: str) -> None:
    scope.get_by_role("button", name=name, exact=True).first.click()


def search(page: Page, query: str) -> None:
    page.get_by_label("Query").fill(query)
    press(page, "Search")


def choose_file(page: Page, name: str, content: str | bytes) -> Locator:
    """Chooses a file in the dialog that adds one, which it opens if necessary, and returns the dialog."""
    dialog = page.get_by_role("dialog")
    if page.locator("dialog[open]:not(.login)").count() == 0:  # The login may still be open.
        press(page, "Add a file")
    content = content.encode() if isinstance(content, str) else content
    dialog.locator("[type=file]").set_input_files({"name": name, "mimeType": "text/plain", "buffer": content})
    return dialog


def expect_outcomes(page: Page, *outcomes: str) -> None:
    expect(page.get_by_role("list", name="Result").get_by_role("listitem")).to_have_text(list(outcomes))


def expect_problems(page: Page, problems: dict[int | str, str]) -> None:
    """Checks the table of bad lines against a dictionary from lines to a part of their problem."""
    table = page.get_by_role("dialog").locator(".problems tbody")
    expect(table.locator("td:first-child")).to_have_text([str(line) for line in problems])
    expect(table.locator("td:last-child")).to_contain_text(list(problems.values()))
