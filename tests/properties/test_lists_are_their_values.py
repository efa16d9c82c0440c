"""A list gives the same runs as its values one by one, however they are spelled and spaced.

This holds for `--set` and for the form. Both may refuse a list that has another reading.
"""

from collections.abc import Callable, Sequence
from decimal import Decimal

import pytest

from actors.notation.spelling import UNITS
from dashboards.app.form.fields import read_entry
from experiments.suite import Suite, expand, parse
from experiments.suite.run_config import setting_unit
from tests.properties.drawn import Draw

LISTS = 150

_RANGES = {
    "clients": (1, 4e6),
    "request_bytes": (20, 1e6),
    "network_delay_ms": (0.05, 5000),
    "egress_mbit_s": (0.5, 1e5),
    "arrival_rate_rps": (10, 1e6),
}
_WHOLE = ("clients", "request_bytes")


def by_set(key: str, text: str) -> Suite:
    return parse({"name": "laws"}, [f"{key}=[{text}]"])


def by_form(key: str, text: str) -> Suite:
    return parse({"name": "laws", "axes": {key: read_entry(key, text)}})


def run_ids(*suites: Suite) -> set[str]:
    return {run.run_id for suite in suites for run in expand(suite)}


def spelled(draw: Draw, key: str, number: float, thousands: str) -> str:
    """Return a number as it is, or in one of the units of its setting."""
    unit, size = draw.choice([("", Decimal(1)), *UNITS[setting_unit(key)].items()])
    digits = (Decimal(str(number)) / size).normalize()
    if draw.chance(0.5) or not 0.001 <= digits < 1e7 or len(digits.as_tuple().digits) > 4:
        unit, digits = "", Decimal(str(number)).normalize()
    return (f"{digits:,f}".replace(",", thousands) + draw.choice(("", " ")) + unit).strip()


def numbers(draw: Draw, key: str) -> list[float]:
    drawn = (draw.between(*_RANGES[key]) for _ in range(draw.randint(2, 5)))
    return sorted({round(number) if key in _WHOLE else number for number in drawn})


def looks_like_two(values: Sequence[str]) -> bool:
    """Return whether a value such as 1,500 is itself a list of two, if no spaces tell otherwise."""
    return any(part[0] != "0" for value in values for part in value.split(",")[1:])


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize("read", [by_set, by_form])
def test_a_list_of_numbers_is_its_values(draw: Draw, read: Callable[[str, str], Suite]) -> None:
    accepted = 0
    for _ in range(LISTS):
        key, thousands = draw.choice([*_RANGES]), draw.choice(("", "", ",", ",", " ", "_", "'"))
        values = [spelled(draw, key, number, thousands) for number in numbers(draw, key)]
        separator = draw.choice((",", ",", ", ", " , "))
        if separator == "," and looks_like_two(values):
            continue
        text = separator.join(values)
        one_by_one = run_ids(*(parse({"name": "laws"}, [f"{key}={value}"]) for value in values))
        try:
            suite = read(key, text)
        except ValueError:
            assert read is by_form or thousands in (",", " "), text
            continue
        assert run_ids(suite) == one_by_one, text
        accepted += 1
    assert accepted > LISTS / 2


def test_a_list_of_cases_is_its_names(draw: Draw) -> None:
    names = ["1", "100", "200", "1.5", "1,000", "1,500 bytes", "100 Mbit/s hosts", "n = 3", "true"]
    cases = {name: {"clients": clients} for clients, name in enumerate(names, 1)}
    document = {"name": "laws", "cases": cases}
    for _ in range(LISTS):
        chosen = draw.sample(names, draw.randint(1, 4))
        text = "".join(name + draw.choice((",", ", ")) for name in chosen).rstrip(", ")
        one_by_one = run_ids(*(parse(document, [f"case={name}"]) for name in chosen))
        assert run_ids(parse(document, [f"case=[{text}]"])) == one_by_one, text
