"""The model errors in the README and the manual match the scorecard."""

import re

import pytest

from experiments.model.model_errors import (
    FaultMeasure,
    Origin,
    Situation,
    Statistic,
    built_in_validation,
)
from tests.docs.pages import unwrapped

SPAN = re.compile(r"[+-]\d+%(?: to [+-]\d+%)?")
EXTERNAL_COUNT = re.compile(r"\d+ of \d+ peaks of external systems")

PEAKS = built_in_validation().peak_errors(Origin.EXTERNAL)
OWN_PEAKS = built_in_validation().peak_errors(Origin.OWN)
MEANS = built_in_validation().latency_errors(Statistic.MEAN)
FAULTS = built_in_validation().fault_errors()

STATED = {
    "../README.md": [],
    "explanations/model.md": [
        PEAKS[Situation.LINK],
        PEAKS[Situation.SMALL_REQUESTS],
        PEAKS[Situation.CPU],
        PEAKS[Situation.RELAYS],
        MEANS[Situation.LINK],
        MEANS[Situation.DISTANCE],
        MEANS[Situation.LAN],
        MEANS[Situation.POLLING],
        FAULTS[FaultMeasure.AFTER],
        FAULTS[FaultMeasure.DURING],
        FAULTS[FaultMeasure.WAIT],
        PEAKS[Situation.SLOW_LINK],
        OWN_PEAKS[Situation.SLOW_LINK],
        OWN_PEAKS[Situation.SLOW_CPU],
        MEANS[Situation.DISK],
        MEANS[Situation.QUEUE],
    ],
}
"""The errors that each page states, in its order."""


@pytest.mark.parametrize("page", STATED)
def test_a_page_states_the_errors_of_the_scorecard(page: str) -> None:
    assert SPAN.findall(unwrapped(page)) == [errors.span for errors in STATED[page]]


@pytest.mark.parametrize("page", STATED)
def test_a_page_states_the_hits_on_external_systems(page: str) -> None:
    (count,) = EXTERNAL_COUNT.findall(built_in_validation().sentence)
    assert EXTERNAL_COUNT.findall(unwrapped(page)) == [count]


@pytest.mark.parametrize("page", STATED)
def test_a_page_states_the_hits_on_our_protocols_for_slow_links_and_slow_cpus(page: str) -> None:
    """Their sum would hide that the model misses more peaks with a slow CPU."""
    stated = re.findall(r"(\d+) of (\d+)[^.,]* with a slow (link|CPU)", unwrapped(page))
    kinds = {Situation.SLOW_LINK: "link", Situation.SLOW_CPU: "CPU"}
    assert stated == [
        (str(errors.hits), str(errors.values), kinds[situation])
        for situation, errors in OWN_PEAKS.items()
    ]
