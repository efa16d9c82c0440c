"""Rounds a suite's warm-up and duration up to whole bins of the timeline.

The cool-down lies outside the measurement window, so it may have any length.
"""

from contextlib import suppress

from actors.notation.spelling import parse_number
from actors.runtime.metrics import BIN_S, end_of_bin_s

BINNED = ("warmup_s", "duration_s")

ROUNDING_NOTE = f"rounded up to a multiple of {BIN_S} s"


def is_whole_bins(time_s: float) -> bool:
    """Return whether a time is a multiple of `BIN_S`, apart from floating-point errors."""
    bins = time_s / BIN_S
    return abs(bins - round(bins)) <= 1e-6


def rounded_up_s(key: str, written: object) -> float | None:
    """Return the rounded value of a setting, or None if it needs no rounding or is no time."""
    if key in BINNED and isinstance(written, str | float):
        with suppress(ValueError, OverflowError):  # Whoever checks the value reports it.
            time_s = parse_number(written, "s") if isinstance(written, str) else written
            if time_s > 0 and not is_whole_bins(time_s):
                return end_of_bin_s(time_s)
    return None
