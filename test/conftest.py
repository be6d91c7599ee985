from harness import LONG


def pytest_collection_modifyitems(config, items):
    """Deselects the tests of the long tier, unless $LONG is set or the command line selects tests by name or by marker."""
    if not (LONG or config.option.keyword or config.option.markexpr or any("::" in argument for argument in config.args)):
        config.hook.pytest_deselected(items=[item for item in items if item.get_closest_marker("long")])
        items[:] = [item for item in items if not item.get_closest_marker("long")]
