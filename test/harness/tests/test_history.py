"""Shows that the history checker catches planted violations and accepts every legal history."""
import math
import random

import pytest

from harness.history import Count, History, Read, Write

UNKNOWN = math.inf


def put(value, start, end):
    return Write([1], value, start, end)


def get(value, start, end):
    return Read([1], [] if value is None else [(1, value)], start, end)


def kinds(*operations):
    history = History("test")
    history.writes = [each for each in operations if isinstance(each, Write)]
    history.reads = [each for each in operations if not isinstance(each, Write)]
    return [violation.kind for violation in history.violations()]


PLANTED = {
    "acknowledged row is missing": ("lost", put("a", 0, 1), get(None, 2, 3)),
    "acknowledged row is not counted": ("lost", put("a", 0, 1), Count([1], 0, 2, 3)),
    "row of an unknown write vanishes": ("lost", put("a", 0, UNKNOWN), get("a", 1, 2), get(None, 3, 4)),
    "replaced row": ("stale", put("a", 0, 1), put("b", 2, 3), get("a", 4, 5)),
    "deleted row": ("stale", put("a", 0, 1), put(None, 2, 3), get("a", 4, 5)),
    "reads go back in time": ("stale", put("a", 0, 1), put("b", 2, 9), get("b", 3, 4), get("a", 5, 6)),
    "unknown delete is undone": ("stale", put("a", 0, 1), put(None, 2, UNKNOWN), get(None, 3, 4), get("a", 5, 6)),
    "unknown write applies twice": ("stale", put("a", 0, UNKNOWN), get("a", 1, 2), put("b", 3, 4), get("a", 5, 6)),
    "row is returned twice": ("duplicated", put("a", 0, 1), Read([1], [(1, "a"), (1, "a")], 2, 3)),
    "row is counted twice": ("duplicated", put("a", 0, 1), Count([1], 2, 2, 3)),
    "value was never written": ("wrong", put("a", 0, 1), get("x", 2, 3)),
    "value is written later": ("wrong", get("a", 0, 1), put("a", 2, 3)),
    "row was not requested": ("wrong", Read([1], [(2, "a")], 0, 1)),
}

LEGAL = {
    "unknown write never applies": (put("a", 0, 1), put("b", 2, UNKNOWN), get("a", 8, 9)),
    "unknown write applies late": (put("a", 0, UNKNOWN), put("b", 1, 2), get("b", 3, 4), get("a", 5, 6)),
    "overlapping reads disagree": (put("a", 0, 9), get("a", 1, 3), get(None, 2, 4)),
    "either delete explains a read": (put(None, 0, UNKNOWN), get(None, 1, 2), put("a", 3, 4), get(None, 5, 6)),
    "count during a write": (put("a", 0, 9), Count([1], 0, 1, 2), Count([1], 1, 3, 4)),
}


@pytest.mark.parametrize("name", PLANTED)
def test_catches(name):
    kind, *operations = PLANTED[name]
    assert kinds(*operations) == [kind]


@pytest.mark.parametrize("name", LEGAL)
def test_accepts(name):
    assert kinds(*LEGAL[name]) == []


def test_failed_call_has_an_unknown_outcome():
    history = History("test")
    with pytest.raises(ZeroDivisionError):
        history.write([1], "a", lambda: 1 / 0)
    history.read([1], lambda: [])
    history.read([1], lambda: [(1, "a")])

    assert history.violations() == []


@pytest.mark.parametrize("staleness, expected", [(0, ["lost"]), (3600, [])])
def test_bounded_read_may_miss_recent_writes(staleness, expected):
    history = History("test")
    history.write([1], "a", lambda: None)
    history.read([1], lambda: [], staleness)

    assert [violation.kind for violation in history.violations()] == expected


def simulate(seed, loss_rate):
    """Returns the overlapping operations on a store that silently drops a share of its writes."""
    rng, rows, operations = random.Random(seed), {}, []
    for now in range(400):
        keys, start, end = rng.sample(range(6), 2), now - rng.uniform(0, 3), now + rng.uniform(0, 3)
        action = rng.choice(["read", "read", "count", "put", "delete"])
        if action == "read":
            operations.append(Read(keys, [(key, rows[key]) for key in keys if rows.get(key)], start, end))
        elif action == "count":
            operations.append(Count(keys, sum(1 for key in keys if rows.get(key)), start, end))
        else:
            value, is_unknown = now + 1 if action == "put" else None, rng.random() < 0.1
            if rng.random() >= (0.5 if is_unknown else loss_rate):
                rows.update(dict.fromkeys(keys, value))
            operations.append(Write(keys, value, start - 50 * is_unknown, UNKNOWN if is_unknown else end))
    return operations


@pytest.mark.parametrize("seed", range(20))
def test_tells_a_correct_store_from_one_that_loses_writes(seed):
    assert kinds(*simulate(seed, loss_rate=0)) == []
    assert kinds(*simulate(seed, loss_rate=0.2)) != []
