"""Templates of warnings are filled in for one run and for a group of runs."""

import math
from copy import deepcopy

import pytest

from experiments.analysis.warnings.templates import of_group as warning
from experiments.analysis.warnings.templates import of_run


def of_group(template: str, *values: object) -> str:
    text = warning(f"{{runs}}: {template}", [{"x": each} for each in values], len(values))
    return text.partition(": ")[2]


@pytest.mark.parametrize(
    ("template", "values", "text"),
    [
        ("{x:.1f}", [0.3, 0.1, 0.2], "0.1 to 0.3"),
        ("{x:.1f}", [0.11, 0.12], "0.1"),
        ("{x.min} {x.max} {x.first} {count}", [2, 3, 1], "1 3 2 3"),
        ("{x:.2}", ["abc", "abd", "xyz"], "ab or xy"),
        ("{x}", [*"abcde"], "a or b or c or others"),
        ("{x:node|nodes}", [1, 1.0], "node"),
        ("{x:node|nodes}", [1, 2], "nodes"),
        ("{x:g}", [math.nan, 0.0], "0"),
    ],
)
def test_a_field_covers_the_values_of_all_runs(
    template: str, values: list[object], text: str
) -> None:
    assert of_group(template, *values) == text


@pytest.mark.parametrize("unknown", [math.nan, "", None])
def test_a_sentence_with_an_unknown_value_is_left_out(unknown: object) -> None:
    assert of_group("First. It is {x}. Last", unknown) == "First. Last"


def test_a_group_is_counted_once() -> None:
    assert warning("It took {x} s", [{"x": 1}, {"x": 3}], 2) == "In 2 runs, it took 1 to 3 s"
    assert warning("{runs} failed", [{}, {}], 2) == "2 runs failed"
    assert warning("{runs} failed", [{}], 1) == "The run failed"


def test_a_value_is_never_read_as_a_template() -> None:
    assert of_group("It was {x}", "{y}. {") == "It was {y}. {"


def test_a_warning_keeps_its_facts_when_it_is_copied() -> None:
    words = of_run("{x} ms", {"x": 3})
    copy = deepcopy(words)
    assert (copy, copy.facts) == ("3 ms", {"x": 3})
