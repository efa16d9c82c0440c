"""Two outlines say, without any runs, whether their sweeps can be compared and how they differ."""

from itertools import combinations
from typing import Any

import msgspec
import pytest

from experiments.analysis.outline import Outline
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.sweep_pair import SweepPair
from tests.support.results.sweep_pairs import sweep
from tests.support.sweeps import at_equal_load, context_of, sweep_of, with_price


def automatic(limit_ms: float = 0.0, rate_factor: int = 1) -> Sweep:
    runs = at_equal_load(sweep_of(), with_price)
    runs["arrival_rate_rps"] *= rate_factor
    return Sweep(runs, context_of(load="auto", p99_limit_ms=limit_ms))


@pytest.mark.system
def test_outlines_match_if_and_only_if_their_sweeps_are_comparable() -> None:
    axes: list[dict[str, Any]] = [
        {},
        {"clients": [10, 100]},
        {"clients": [7, 8]},
        {"replicas": [3, 5]},
        {"replicas": [7]},
        {"protocol": ["pigpaxos"]},
    ]
    sweeps = [
        *(Sweep(sweep(**each), NO_SUITE) for each in axes),
        automatic(),
        automatic(30, rate_factor=2),
    ]
    outlined = [(each, Outline.of(each)) for each in sweeps]
    for (one, first), (other, second) in combinations(outlined, 2):
        assert first.matches(second) == SweepPair.of(one, other).is_comparable


def test_only_what_the_user_has_changed_counts_as_a_difference() -> None:
    links: list[dict[str, Any]] = [
        {"egress_mbit_s": [rate], "ingress_mbit_s": [rate]} for rate in (15.0, 20.0)
    ]
    slow, fast = (Outline.of(Sweep(sweep(**each), NO_SUITE)) for each in links)
    assert slow.differing(fast) == ["egress_mbit_s"]
    assert Outline.of(automatic()).differing(Outline.of(automatic(30, 2))) == ["p99_limit_ms"]


def test_an_outline_survives_being_stored() -> None:
    outline = Outline.of(automatic(30))
    assert msgspec.json.decode(msgspec.json.encode(outline), type=Outline) == outline


def test_a_sweep_without_valid_runs_matches_nothing() -> None:
    failed = Outline.of(Sweep(sweep().assign(outcome="crashed"), NO_SUITE))
    assert not failed.matches(failed)
