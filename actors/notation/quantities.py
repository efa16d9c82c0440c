"""Reads a number for a setting, an option or a field, and checks its range."""

import math
from decimal import Decimal
from typing import NamedTuple

from actors.notation.spelling import is_number, parse_number


class Number(NamedTuple):
    """The values that a number may have."""

    lowest: float = -math.inf
    highest: float = math.inf
    unit: str = ""
    """How a refusal names the unit of a number that is written without one."""
    unit_key: str = ""
    """That unit as a key of `spelling.UNITS`."""
    is_whole: bool = False
    if_zero: str = ""
    """Why 0 is refused, or what to do instead."""

    @property
    def text(self) -> str:
        """The range, such as "a number from 0.1 to 1,000,000 Mbit/s"."""
        words = ["a whole number" if self.is_whole else "a number"]
        for word, end in (("from", self.lowest), ("to", self.highest)):
            if math.isfinite(end):
                words.append(f"{word} {end:,}" if isinstance(end, int) else f"{word} {end:,.10g}")
        if self.unit:
            words.append(self.unit if len(words) > 1 else f"in {self.unit}")
        return " ".join(words)

    def read(self, written: object) -> float:
        """Return a value in its unit. Raise ValueError, which says what would be right."""
        number = float(written) if isinstance(written, Decimal) else written
        if isinstance(written, str) and is_number(written):
            try:
                number = parse_number(written, self.unit_key)
            except ValueError:
                if self.unit_key or self.highest >= 1_000_000:
                    raise
                # The advice to write M would lead out of the range.
                raise ValueError(f"must be {self.text}, in plain digits") from None
        if isinstance(number, bool) or not isinstance(number, int | float):
            raise ValueError(f"must be {self.text}")
        if number == 0 and self.if_zero:
            raise ValueError(f"must be more than 0; {self.if_zero}")
        # A float below 1,000 is no whole number, because 5.000 may mean five thousand.
        is_whole = isinstance(number, int) or (number.is_integer() and abs(number) >= 1000)
        if not self.lowest <= number <= self.highest or (self.is_whole and not is_whole):
            raise ValueError(f"must be {self.text}")
        return int(number) if self.is_whole else float(number)
