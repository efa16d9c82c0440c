"""The model errors in the README and the manual match the scorecard."""

import re

import pytest

from experiments.model.model_errors import Origin, Situation, built_in_validation
from tests.docs.pages import unwrapped

SPAN = re.compile(r"[+-]\d+%(?: to [+-]\d+%)?")
EXTERNAL_COUNT = re.compile(r"\d+ of \d+ peaks of external systems")

OWN_PEAKS = built_in_validation().peak_errors(Origin.OWN)

PAGES = ["../README.md", "explanations/model.md"]


@pytest.mark.parametrize("page", PAGES)
def test_a_page_leaves_the_error_ranges_to_the_generated_reference(page: str) -> None:
    assert SPAN.findall(unwrapped(page)) == []
    assert SPAN.findall(unwrapped("reference/errors.md"))


@pytest.mark.parametrize("page", PAGES)
def test_a_page_states_the_hits_on_external_systems(page: str) -> None:
    (count,) = EXTERNAL_COUNT.findall(built_in_validation().sentence)
    assert EXTERNAL_COUNT.findall(unwrapped(page)) == [count]


@pytest.mark.parametrize("page", PAGES)
def test_a_page_states_the_hits_on_our_protocols_for_slow_links_and_slow_cpus(page: str) -> None:
    """Their sum would hide that the model misses more peaks with a slow CPU."""
    stated = re.findall(r"(\d+) of (\d+)[^.,]* with a slow (link|CPU)", unwrapped(page))
    kinds = {Situation.SLOW_LINK: "link", Situation.SLOW_CPU: "CPU"}
    assert stated == [
        (str(errors.hits), str(errors.values), kinds[situation])
        for situation, errors in OWN_PEAKS.items()
    ]
