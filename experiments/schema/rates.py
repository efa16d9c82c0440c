"""The bound on the reference rate of `load = "auto"`, and the round numbers that it may take."""

import math
from collections.abc import Iterable

REFERENCE_SHARE_MAX = 0.5
"""A reference rate is at most this share of the lowest peak."""


def half_peak_rate_rps(peaks_rps: Iterable[float], preferred_rps: float = 0.0) -> float:
    """Return the preferred rate if the peaks allow it, or else the highest round rate they do."""
    limit_rps = REFERENCE_SHARE_MAX * min(peaks_rps)
    return preferred_rps if 0 < preferred_rps <= limit_rps else round_rate_rps(limit_rps)


def round_rate_rps(limit_rps: float) -> float:
    """Return the highest of 1, 2, 5, 10, 20 and so on that is at most a limit."""
    power = math.floor(math.log10(limit_rps))
    rates = (float(f"{step}e{each}") for each in (power - 1, power) for step in (1, 2, 5))
    return max(rate for rate in rates if rate <= limit_rps)
