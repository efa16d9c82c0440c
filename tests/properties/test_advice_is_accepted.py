"""Every value that a setting's error message proposes is accepted."""

import re

import pytest
from msgspec.inspect import FloatType, IntType

from experiments.errors import InputError
from experiments.suite import overrides
from experiments.suite.ranges import with_ranges_expanded
from experiments.suite.run_config import KINDS, check_setting
from tests.properties.drawn import Draw

NUMERIC = [key for key, kind in KINDS.items() if isinstance(kind, IntType | FloatType)]
WORDS = "0", "1", "2", "05", "10", "64", "128", "500", "000", "0.5", "4kB", "5ms", "x"
FORMS = "{}", "({})", "[{}]", "{{{}}}", "range({})", "[({})]"
PROPOSAL = re.compile(r"(?:one value|several values), write ([^;]+)")


def read(key: str, text: str) -> list:
    value = with_ranges_expanded(key, overrides.from_texts([f"{key}={text}"])[key])
    return [check_setting(key, each) for each in overrides.as_list(value)]


def proposals(key: str, text: str) -> list[str]:
    try:
        read(key, text)
    except InputError as error:
        return PROPOSAL.findall(str(error))
    return []


def test_every_proposed_value_is_accepted(draw: Draw) -> None:
    followed = 0
    for _ in range(1000):
        key, words = draw.choice(NUMERIC), draw.choices(WORDS, k=draw.randint(1, 3))
        text = draw.choice(FORMS).format(draw.choice((",", ", ")).join(words))
        for fix_recipe in proposals(key, text):
            assert read(key, fix_recipe), (key, text)
            followed += 1
    assert followed > 50


@pytest.mark.parametrize(
    ("text", "values"),
    [
        ("(1,2,4)", [1, 2, 4]),
        ("range(1,10)", [*range(1, 10)]),
        ("range(3, 12, 2)", [3, 5, 7, 9, 11]),
    ],
)
def test_a_python_list_gets_a_fix_with_the_same_values(text: str, values: list[int]) -> None:
    (fix_recipe,) = proposals("clients", text)
    assert read("clients", fix_recipe) == values
