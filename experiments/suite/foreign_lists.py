"""Translates several values, as Python or a shell would write them, into a list or a range."""

import re

_RANGE = re.compile(r"range\( *(?:(\d{1,18}) *, *)?(\d{1,18}) *(?:, *([1-9]\d{0,17}) *)?\)")


def as_sweep(text: str) -> tuple[str, list[str]]:
    """Return our syntax for a text such as (1,2,4) or range(1,10), and its first and last values.

    All values of a list are returned, and none if the text is neither a list nor a range.
    """
    if match := _RANGE.fullmatch(text.strip()):
        numbers = range(int(match[1] or 0), int(match[2]), int(match[3] or 1))
        ends = [str(numbers[0]), str(numbers[-1])] if numbers else []
        return "..".join(ends) + (f":{numbers.step}" if numbers.step > 1 else ""), ends
    items = [item.strip() for item in text.strip("[](){} ").split(",") if item.strip()]
    # A leading zero belongs to a number with thousands or a decimal comma.
    if len(items) < 2 or any(re.match(r"0\d", item) for item in items):
        return "", []
    return f"[{','.join(items)}]", items
