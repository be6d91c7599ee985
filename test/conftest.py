from pathlib import Path

import pytest

from harness import LONG, ROOT
from harness.server import standalone


def pytest_configure():
    if Path(__file__).resolve().parents[1] != ROOT:
        raise pytest.UsageError(f"the installed harness would test another checkout, {ROOT}; run `pip install -e test/harness`")


def pytest_collection_modifyitems(config, items):
    """Deselects the tests of the long tier, unless $LONG is set or the command line names them or their marker."""
    if not (LONG or "long" in config.option.markexpr or any("::" in argument for argument in config.args)):
        config.hook.pytest_deselected(items=[item for item in items if item.get_closest_marker("long")])
        items[:] = [item for item in items if not item.get_closest_marker("long")]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("server")) as started:
        yield started
