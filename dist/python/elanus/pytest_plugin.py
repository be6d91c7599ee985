"""Fixtures that pytest finds once the wheel is installed."""
import pytest

from . import Server


@pytest.fixture(scope="session")
def elanus_settings():
    """The settings of the servers below. Override it in conftest.py."""
    return {}


@pytest.fixture(scope="session")
def elanus_uri(elanus_settings):
    """The URI, with the password, of one Elanus server that all tests share."""
    with Server(settings=elanus_settings) as server:
        yield server.uri


@pytest.fixture
def elanus_server(elanus_settings):
    """An empty `elanus.Server` for one test."""
    with Server(settings=elanus_settings) as server:
        yield server
