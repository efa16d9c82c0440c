"""The answer of a comparison names what has changed, and never a folder."""

import re
from typing import Any

import pytest

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_pair import SweepPair
from experiments.text.change_phrase import change_phrase
from experiments.text.differences import pair_text
from experiments.text.headline import headline_of, pair_answer
from tests.support.results.sweep_pairs import halved, pair_of, sweep
from tests.support.sweeps import at_equal_load, context_of

CODE = {"commit": "f" * 40}


@pytest.mark.parametrize(
    ("change", "phrase"),
    [
        ({}, "rerunning the sweep"),
        ({"modelled_cores": 8}, "going from 1 to 8 cores"),
        ({"window": 8}, "going from ordering window 2 to 8"),
        ({"request_bytes": 1000}, "going from 20 B to 1 kB requests"),
        (
            {"jitter_ms": 2.0, "modelled_cores": 8},
            "going from 1 to 8 cores and from 0 to 2 ms jitter",
        ),
        ({"jitter_ms": 2.0, "modelled_cores": 8, "window": 8}, "changing 3 settings"),
        ({"hosts_down": "2"}, "going from no host down to host 2 down"),
        ({"accept_to": "leader"}, "going from broadcast votes to leader-only votes"),
        (
            {"faults": "1 limit host leader link to 25%"},
            'going from "no fault" to "leader slowed to 25% of its link"',
        ),
        (
            {"egress_mbit_s": 40.0, "ingress_mbit_s": 40.0},
            "going from unlimited links to 40 Mbit/s links",
        ),
        (CODE, "changing the code"),
        ({"modelled_cores": 8, **CODE}, "going from 1 to 8 cores and changing the code"),
    ],
    ids=str,
)
def test_the_phrase_names_every_difference(change: dict[str, Any], phrase: str) -> None:
    old = sweep()
    named = change_phrase(pair_of(old, old.assign(**change)).sweep)
    assert named == phrase


def test_further_values_on_an_axis_are_no_change() -> None:
    pair = pair_of(sweep(replicas=[3, 5]), sweep(replicas=[3, 5, 7], modelled_cores=[8]))
    assert change_phrase(pair.sweep) == "going from 1 to 8 cores"


@pytest.mark.system
@pytest.mark.parametrize("subject", ["folder", "replicas"])
@pytest.mark.parametrize("has_effect", [True, False])
def test_the_answer_has_the_phrase(subject: str, has_effect: bool) -> None:
    old = sweep(replicas=[3, 5])
    both = pair_of(old, (halved(old) if has_effect else old).assign(modelled_cores=8)).sweep
    answer = headline_of(both, both.table(subject)).answer
    assert "from 1 to 8 cores" in answer
    assert not re.search(r"\b(old|new)\b", answer)


@pytest.mark.system
def test_a_change_without_an_effect_is_not_answered_by_the_ratio_of_the_protocols() -> None:
    answer = pair_answer(pair_of(sweep(), sweep().assign(**CODE)))
    assert "10%" in answer
    assert "JPaxos" not in answer


def auto_at(rate_rps: float, suite: dict[str, Any], **settings: Any) -> Sweep:
    runs = at_equal_load(sweep(), lambda **_: {rate_rps: 10.0}).assign(**settings)
    return Sweep(runs, context_of(**{"load": "auto", **suite}))


def test_an_automatic_rate_is_no_change() -> None:
    pair = SweepPair.of(auto_at(20, {}), auto_at(50, {}, modelled_cores=8))
    assert change_phrase(pair.sweep) == "going from 1 to 8 cores"
    assert [each.key for each in pair_text(pair).differences] == ["modelled_cores"]


@pytest.mark.parametrize(
    "suite", [{"base": {"arrival_rate_rps": 50}}, {"cases": {"": {"arrival_rate_rps": 50}}}]
)
def test_a_given_rate_is_a_change(suite: dict[str, Any]) -> None:
    pair = SweepPair.of(auto_at(20, {}), auto_at(50, suite))
    assert [each.key for each in pair_text(pair).differences] == ["arrival_rate_rps"]
