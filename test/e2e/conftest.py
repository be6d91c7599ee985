import shutil
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, sync_playwright

from harness.browser import checked_page


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        # The full browser would also render its own address bar for each test, which takes as much CPU as the console.
        shell = shutil.which("chromium-headless-shell") or pytest.fail("chromium-headless-shell is not on the PATH")
        yield playwright.chromium.launch(executable_path=shell)


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    with checked_page(browser) as opened:
        yield opened
