"""Short phrases, such as "3 or 5 hosts", that describe the settings of a set of runs.

Most functions take all values that one setting has in those runs. Headlines, captions and the
methods paragraph of a paper are built from these phrases.
"""

import math

import pandas as pd

from experiments.analysis.estimates.precision import REPEATS_FOR_CONFIDENCE


def kind_of_intervals(points: pd.DataFrame) -> str:
    """Name the interval around a median of repeats, or return "" if no point was repeated.

    The phrase completes a sentence such as "We report the median of the repeats and ...". A point
    with a `precision` was repeated to narrow its confidence interval.
    """
    repeats = points.loc[points["repeats"] > 1, "repeats"]
    if repeats.empty:
        return ""
    if points["precision"].any():
        return "its 95% confidence interval"
    if repeats.max() < REPEATS_FOR_CONFIDENCE:
        return "their range"
    kind = "its 95% confidence interval from order statistics"
    if repeats.min() < REPEATS_FOR_CONFIDENCE:
        kind += f" (their range if there are fewer than {REPEATS_FOR_CONFIDENCE})"
    return kind


def checked_replies(share: float) -> str:
    """Return the share of replies that was checked, rounded down to a tenth of a percent."""
    if share == 1:
        return "all replies"
    percentage = math.floor(1000 * share) / 10
    return f"{percentage:g}% of the replies"
