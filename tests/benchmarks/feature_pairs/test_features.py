"""The default check combines every valid pair of features."""

from collections import Counter

import pytest

from actors.checker.scenarios import Case, run_case, set_up
from actors.simulation.trace import Event
from experiments.extras.checking.seeds import cases
from tests.benchmarks.feature_pairs.measure import DEFAULT_SEEDS
from tests.support.checker_features import Feature, _Probe, observe, valid_pairs

CASES_MIN = 3
"""So that no pair depends on one lucky seed."""


@pytest.mark.long
@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_every_valid_pair_takes_effect_in_several_default_cases(protocol: str) -> None:
    missing = Counter(dict.fromkeys(valid_pairs(protocol), CASES_MIN))
    default = cases([protocol], (), DEFAULT_SEEDS, "all")
    # These cases have the most pairs, so the loop ends sooner.
    for case in sorted(default, key=lambda case: case.scenario not in ("swarm", "starved")):
        pairs, problems = observe(case)
        assert problems == [], case
        missing -= Counter(pairs)
        if not missing:
            break
    assert not missing


def test_a_case_without_faults_shows_no_fault_handling() -> None:
    pairs, _ = observe(Case(1, "jpaxos", 5, "none"))
    of_load = {Feature.FULL_WINDOW, Feature.FULL_QUEUE, Feature.CATCH_UP, Feature.SNAPSHOT}
    assert set().union(*pairs) - of_load == {Feature.FIVE_REPLICAS}


def test_the_probe_does_not_change_a_case() -> None:
    case = Case(1, "spaxos", 3, "swarm")
    plain: list[Event] = []
    probed: list[Event] = []
    run_case(case, plain.append)
    system, run = set_up(case, probed.append)
    _Probe(system).begin()
    run.execute()
    assert [*map(str, probed)] == [*map(str, plain)]
