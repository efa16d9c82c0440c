"""Finds entries of the form that are valid, but cannot give the answer that the user wants.

Unlike an error, a doubt does not keep the sweep from starting.
"""

import math
from collections import defaultdict
from collections.abc import Sequence

from dashboards.app.form.fields import with_unit
from dashboards.app.form.loads import P99_LIMIT
from dashboards.app.form.review import Review
from experiments.extras.advice.least_latency import least_p99_ms
from experiments.storage import protocol_name
from experiments.suite import RunConfig
from experiments.suite.scope import affects
from experiments.text import format_three_digits, listed

_CORES = "modelled_cores"

TITLES = {P99_LIMIT: "The p99 limit is too low", _CORES: "The cores have no effect"}
"""A heading for the doubt about each field."""


def doubts(result: Review) -> dict[str, str]:
    """Return a warning for each doubtful field, by its key."""
    if result.suite is None or not result.points:
        return {}
    found = {
        P99_LIMIT: _unreachable_limit(result.suite.p99_limit_ms, result.points),
        _CORES: _idle_cores(result),
    }
    return {key: warning for key, warning in found.items() if warning}


def _unreachable_limit(limit_ms: float, points: Sequence[RunConfig]) -> str:
    """Return a warning if the path of some points takes longer than the limit, or else ""."""
    minimums_ms = defaultdict(list)
    for point in points if limit_ms else ():
        minimums_ms[point.protocol].append(least_p99_ms(point))
    parts, highest_ms = [], 0.0
    for protocol, of_points_ms in minimums_ms.items():
        if too_slow_ms := [each for each in of_points_ms if each > limit_ms]:
            part = f"{format_three_digits(min(too_slow_ms))} ms with {protocol_name(protocol)}"
            if len(too_slow_ms) < len(of_points_ms):
                part += f" (at {len(too_slow_ms):,} of its {len(of_points_ms):,} points)"
            parts.append(part)
            highest_ms = max(highest_ms, *too_slow_ms)
    if not parts:
        return ""
    return (
        f"Even without load, the slowest requests take at least {listed(parts)}. That exceeds "
        f"{with_unit(P99_LIMIT, limit_ms)}, so the search will find no rate there. Raise the limit "
        f"well above {math.ceil(round(highest_ms, 6)):,} ms, or reduce the delays."
    )


def _idle_cores(result: Review) -> str:
    """Return a warning if the user has entered cores, but no point charges CPU time, or else ""."""
    has_cores = any(cores != 1 for cores in result.values.get(_CORES, ()))
    if not has_cores or affects(_CORES, result.points):
        return ""
    return (
        "All CPU costs are 0, so the cores do not change the result. Enter a CPU cost, or choose a "
        "profile that has them, such as srds12."
    )
