import pytest

from harness.server import standalone


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with standalone(tmp_path_factory.mktemp("server")) as started:
        yield started
