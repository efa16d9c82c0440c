"""The search, compared with one that tries every order and prunes nothing."""

import math
import random
from collections import Counter

import numpy as np
import pytest

from actors.protocols.execution.accesses import INITIAL, NOTHING
from actors.protocols.verdict import linearizability, search
from actors.protocols.verdict.linearizability import decide
from actors.protocols.verdict.operations import Operations

Row = tuple[int, int, int, int, float, float]
"""The first columns of `Operations`."""


def _table(rows: list[Row]) -> Operations:
    columns = [*zip(*rows, strict=True)]
    numbers = (np.array(each, np.uint64) for each in columns[:4])
    nobody = np.full(len(rows), -1)
    return Operations(*numbers, *(np.array(each, float) for each in columns[4:]), -nobody, nobody)


def _has_an_order(rows: list[Row], store: tuple[int, ...] = (INITIAL, INITIAL)) -> bool:
    first_reply_s = min((row[5] for row in rows), default=math.inf)
    if first_reply_s == math.inf:
        return True
    for at, (key, written, read, excluded, sent_s, _) in enumerate(rows):
        if sent_s <= first_reply_s and read in (NOTHING, store[key]) and excluded != store[key]:
            after = [*store]
            after[key] = store[key] if written == NOTHING else written
            if _has_an_order([*rows[:at], *rows[at + 1 :]], tuple(after)):
                return True
    return False


def _draw(rng: random.Random, count: int, overlap: int, wrong_share: float) -> list[Row]:
    """Return operations of a store that executes one at each step, and sometimes errs."""
    store, rows = [INITIAL, INITIAL], []
    for time_s in range(count):
        key, new, expected = rng.random() < 0.15, rng.randrange(4), rng.randrange(4)
        if rng.random() < wrong_share:
            store[key] = rng.randrange(4)
        is_unknown, kind = rng.random() < 0.15, rng.choice(["read", "write", "cas"])
        effect = {"read": (NOTHING, store[key], NOTHING), "write": (new, NOTHING, NOTHING)}.get(
            kind, (new, expected, NOTHING)
        )
        if kind == "write" or (kind == "cas" and store[key] == expected):
            store[key] = store[key] if is_unknown and rng.random() < 0.5 else new
        elif kind == "cas" and not is_unknown:
            effect = NOTHING, NOTHING, expected
        replied_s = math.inf if is_unknown and kind != "read" else time_s + rng.randint(0, overlap)
        rows.append((int(key), *effect, time_s - rng.randint(0, overlap), replied_s))
    rng.shuffle(rows)
    return rows


@pytest.mark.system
@pytest.mark.parametrize("first_seed", range(0, 20_000, 1000))
@pytest.mark.sampled(every=10)
def test_the_search_agrees_with_brute_force(first_seed: int) -> None:
    found: Counter[bool] = Counter()
    for seed in range(first_seed, first_seed + 1000):
        rng = random.Random(seed)
        rows = _draw(rng, rng.randint(1, 10), rng.choice([0, 1, 3]), wrong_share=0.3)
        violation, open_rows = decide(_table(rows), repeats_values=True)
        assert ((violation is None), len(open_rows)) == (_has_an_order(rows), 0), seed
        found[violation is None] += 1
        if violation and violation.reason.endswith("operations on {key}"):  # It lists them all.
            assert not _has_an_order([rows[each] for each in violation.rows]), seed
    assert min(found.values()) > 150


def test_a_compare_and_set_that_fails_has_observed_something() -> None:
    write = 0, 1, NOTHING, NOTHING, 0, 1
    for expected in (1, 2):
        operations = _table([write, (0, NOTHING, NOTHING, expected, 2, 3)])
        assert bool(decide(operations, repeats_values=True).violation) == (expected == 1)


def test_a_long_history_of_a_correct_store_is_decided() -> None:
    rows = _draw(random.Random(1), 1000, overlap=4, wrong_share=0)
    violation, open_rows = decide(_table(rows), repeats_values=True)
    assert (violation, len(open_rows)) == (None, 0)


@pytest.mark.parametrize("bound", ["of one search", "of all"])
def test_a_search_at_its_bound_leaves_its_operations_open(
    bound: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if bound == "of all":
        monkeypatch.setattr(linearizability, "STEPS", 20)
        monkeypatch.setattr(linearizability, "STEPS_PER_OPERATION", 0)
    else:
        monkeypatch.setattr(search, "STEPS_MAX", 20)
    rows = _draw(random.Random(1), 300, overlap=4, wrong_share=0)
    violation, open_rows = decide(_table(rows), repeats_values=True)
    assert violation is None
    assert len(open_rows) > 100
