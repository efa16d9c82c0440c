"""Numbers are read as people write them, and never as another number."""

import pytest

from actors.notation.spelling import parse_number, plain


@pytest.mark.parametrize("text", ["10³", "10⁶ ms", "2¹⁰", "10⁻³", "10₂"])
def test_a_superscript_or_subscript_is_not_read_as_a_further_digit(text: str) -> None:
    for spelling in (text, plain(text)):  # Lists and fault schedules are made plain first.
        with pytest.raises(ValueError, match="digits"):
            parse_number(spelling, "ms")


def test_digits_of_full_width_are_read() -> None:
    assert parse_number("\uff11\uff10") == 10
