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
from tests.docs.pages import ROOT

SPAN = re.compile(r"[+-]\d+%(?: to [+-]\d+%)?")
COUNT = re.compile(r"\d+ of \d+ peaks of (?:external systems|our own protocols)")

PEAKS = built_in_validation().peak_errors(Origin.EXTERNAL)
OWN_PEAKS = built_in_validation().peak_errors(Origin.OWN)
MEANS = built_in_validation().latency_errors(Statistic.MEAN)
FAULTS = built_in_validation().fault_errors()

STATED = {
    "README.md": [],
    "docs/explanations/model.md": [
        PEAKS[Situation.LINK],
        PEAKS[Situation.SMALL_REQUESTS],
        PEAKS[Situation.CPU],
        PEAKS[Situation.RELAYS],
        MEANS[Situation.LINK],
        MEANS[Situation.DISTANCE],
        MEANS[Situation.LAN],
        FAULTS[FaultMeasure.AFTER],
        FAULTS[FaultMeasure.DURING],
        PEAKS[Situation.SLOW_LINK],
        OWN_PEAKS[Situation.SLOW_LINK],
        OWN_PEAKS[Situation.SLOW_CPU],
        MEANS[Situation.DISK],
        MEANS[Situation.QUEUE],
    ],
}
"""The errors that each page states, in its order."""


@pytest.mark.parametrize("page", STATED)
def test_a_page_states_the_count_and_the_errors_of_the_scorecard(page: str) -> None:
    text = " ".join((ROOT / page).read_text(encoding="utf-8").split())
    assert SPAN.findall(text) == [errors.span for errors in STATED[page]]
    assert COUNT.findall(text) == COUNT.findall(built_in_validation().sentence)
    assert len(COUNT.findall(text)) == 2
