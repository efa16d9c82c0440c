"""Tests of the checker's scenarios with groups."""

import itertools
from inspect import signature

import pytest

import paxoscope
from actors.checker.mutant import Mutant
from actors.checker.mutants import groups
from actors.checker.scenarios import Case, run_case
from experiments.errors import InputError
from experiments.extras.checking.case_options import read_case
from experiments.extras.checking.seeds import cases

MUTANTS = [each for each in vars(groups).values() if isinstance(each, Mutant)]


@pytest.mark.sampled(every=5, first=1)
@pytest.mark.parametrize("scenario", ["groups", "groups-restarts"])
@pytest.mark.parametrize("protocol", ["raft", "pigpaxos", "spaxos"])
def test_only_protocols_whose_clients_go_to_a_leader_form_groups(
    protocol: str, scenario: str
) -> None:
    for seed in range(2):
        outcome = run_case(Case(seed, protocol, 5, scenario))
        assert outcome.problems == []
        assert bool(outcome.coverage["cases with groups"]) == (protocol != "spaxos")


@pytest.mark.sampled(every=8)
@pytest.mark.parametrize("mutant", MUTANTS, ids=lambda mutant: mutant.name)
def test_several_cases_of_the_default_check_find_a_bug_of_groups(mutant: Mutant) -> None:
    seeds = signature(paxoscope.check).parameters["seeds"].default
    default = cases(mutant.protocols[:1], (), seeds, "all")
    likely = (case for case in default if case.scenario in mutant.scenarios)
    with mutant.patched():
        failed = [*itertools.islice((case for case in likely if run_case(case).problems), 2)]
    assert [run_case(case).problems for case in failed] == [[], []]


def test_the_playground_refuses_a_case_with_groups_because_it_shows_one_log() -> None:
    link = {"seed": "1", "faults": "groups"}
    assert not read_case(link | {"protocol": "spaxos"}).has_groups
    with pytest.raises(InputError):
        read_case(link | {"protocol": "raft"})
