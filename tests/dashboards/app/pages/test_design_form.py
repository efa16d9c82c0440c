"""A link to the page Design asks the question for which the command has printed it."""

from urllib.parse import parse_qsl

import pytest

from dashboards.app.pages.design_form import FIELDS, parse_question
from experiments.errors import ArgumentError
from experiments.extras.advice.question import Question


def asked_by(query: str) -> Question:
    in_link = dict(parse_qsl(query.removeprefix("?")))
    return parse_question(
        [in_link.get(key, next(iter(field.choices), "")) for key, field in FIELDS.items()]
    )


@pytest.mark.parametrize(
    "given",
    [
        {},
        {"replicas": 9, "crashes": 4, "one_order": False, "load_rps": 1e8, "p99_ms": "30 s"},
        {"request_bytes": "64 kB", "link_mbit_s": "2.5 Gbit/s", "cores": 256, "disk": "ssd"},
        {"regions": "aws-2021", "workload": "ycsb-b", "delay_ms": 0.001, "one_order": True},
    ],
)
def test_the_form_reads_a_link_as_its_question(given: dict[str, object]) -> None:
    question = Question.of(given, {})
    assert asked_by(question.query) == question


def test_a_link_without_regions_opens() -> None:
    assert asked_by(Question.of({"regions": "none"}, {}).query) == Question()


@pytest.mark.parametrize(
    "given",
    [
        {"replicas": 11},
        {"crashes": 5},
        {"request_bytes": "100 kB"},
        {"cores": 512},
        {"regions": "a b 10, a c 20, b c 30"},
        {"profile": "java17"},
    ],
)
def test_there_is_no_link_to_a_question_that_the_form_would_refuse(
    given: dict[str, object],
) -> None:
    assert Question.of(given, {}).query == ""


def test_an_empty_field_shows_the_value_that_it_stands_for() -> None:
    numbers = ["link_mbit_s", "request_bytes", "cpu_us", "execution_us", "cores", "delay_ms"]
    shown = Question.of({key: FIELDS[key].placeholder for key in numbers}, {})
    assert shown.config() == Question().config()


def test_a_load_of_zero_is_refused_in_its_field() -> None:
    with pytest.raises(ArgumentError) as refusal:
        asked_by("?load_rps=0")
    assert refusal.value.name == "load_rps"


@pytest.mark.parametrize("key", [key for key, field in FIELDS.items() if field.unit])
def test_a_number_may_have_the_unit_of_its_label(key: str) -> None:
    assert asked_by(f"?{key}=50 {FIELDS[key].unit}") == asked_by(f"?{key}=50")
