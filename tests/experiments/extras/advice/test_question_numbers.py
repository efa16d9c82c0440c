"""The command, the page Design and Python read the numbers of a question alike."""

import math
from pathlib import Path
from typing import Any

import pytest

import paxoscope
from experiments.extras.advice.question import Question, describe
from experiments.extras.advice.question_numbers import NUMBERS


@pytest.mark.parametrize(
    ("field", "written", "value"),
    [
        ("p99_ms", "30s", 30_000),
        ("p99_ms", "1.5 min", 90_000),
        ("p99_ms", "500 µs", 0.5),
        ("load_rps", "20k", 20_000),
        ("load_rps", "1,500 requests/s", 1500),
        ("load_rps", 0.5, 0.5),
        ("link_mbit_s", "2.5Gbps", 2500),
        ("request_bytes", "1.5 kB", 1500),
        ("request_bytes", 2e3, 2000),
        ("request_bytes", 0, 0),
        ("cpu_us", "0.2ms", 200),
        ("execution_us", 0, 0),
        ("delay_ms", "250us", 0.25),
        ("crashes", 0, 0),
    ],
)
def test_a_number_is_read_in_its_unit(field: str, written: Any, value: float) -> None:
    assert getattr(Question.of({field: written}, {}), field) == value


@pytest.mark.parametrize("field", NUMBERS)
def test_a_refusal_names_the_range_with_its_unit(field: str, tmp_path: Path) -> None:
    number = NUMBERS[field]
    for wrong in (-1, 2 * number.highest, math.nan, math.inf, True, "", "much", [1, 2]):
        with pytest.raises(paxoscope.ArgumentError) as refusal:
            paxoscope.advise(**{field: wrong}, out=tmp_path)
        assert refusal.value.name == field
        assert f"{number.highest:,.0f} {number.unit}".strip() in refusal.value.reason


@pytest.mark.parametrize("field", ["load_rps", "p99_ms", "link_mbit_s", "delay_ms", "cores"])
@pytest.mark.parametrize("zero", [0, "0", "0.0"])
def test_a_meaningless_zero_is_refused(field: str, zero: Any) -> None:
    with pytest.raises(paxoscope.ArgumentError):
        Question.of({field: zero}, {})


def test_a_field_and_its_setting_must_agree() -> None:
    assert Question.of({"cpu_us": "1 ms"}, {"cpu_us_per_client_request": 1000}).cpu_us == 1000
    assert Question.of({"replicas": None}, {"replicas": 5}).replicas == 5
    with pytest.raises(paxoscope.ArgumentError, match="modelled_cores"):
        Question.of({"cores": 2}, {"modelled_cores": 4})


def test_the_answer_shows_how_a_time_without_a_unit_was_read() -> None:
    described = describe(Question.of({"delay_ms": "100", "execution_us": "7"}, {}))
    assert "100 ms" in described
    assert "7 µs" in described
