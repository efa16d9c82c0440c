"""The points of a suite whose load is given: first fitted to it, and then corrected by their runs.

They are a function of the suite and of its stored runs, so a resumed sweep finds the same points.
"""

from collections import defaultdict
from collections.abc import Iterator
from functools import lru_cache

from msgspec.structs import replace

from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.first_choice import first_choices, with_accepted
from experiments.runner.planning.method import Method
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig

_CORRECTABLE = (
    "warmup_s", "duration_s", "cooldown_s", "client_timeout_ms", "suspect_timeout_ms",
    "queue_bytes_max", "client_actors", "lagging_replicas", "run_length",
)  # fmt: skip
"""The settings that the fix of a warning may change. Any other would change the question."""

_cached_choices = lru_cache(maxsize=4096)(first_choices)
"""A cache, because the plan of a suite is built many times."""


def points_with_given_load(suite: Suite, corrections: Corrections) -> Iterator[RunConfig]:
    """Yield the points that have no search, in the suite's order."""
    asked = {point: given for point, given in suite.asked() if not suite.is_searched(point)}
    if suite.chosen is None:
        yield from asked
        return
    method = Method.of(suite)
    rivals_by_point: defaultdict[object, list[RunConfig]] = defaultdict(list)
    for point, given in asked.items():
        rivals_by_point[replace(point, protocol="", own_files=""), given].append(point)
    fitted: dict[RunConfig, RunConfig] = {}
    for rivals in rivals_by_point.values():
        choices = _cached_choices(tuple(rivals), asked[rivals[0]], method)
        fitted.update(zip(rivals, choices, strict=True))
    # A window's throughput includes its outage, so all points with faults get the same window.
    duration_s = max(
        (point.duration_s for point in asked if point.faults and "duration_s" not in asked[point]),
        default=0.0,
    )
    for point, given in asked.items():
        first = with_accepted(
            fitted[point], {"duration_s": duration_s} if point.faults else {}, given
        )
        # The runs of a duet must stay alike.
        open_keys = [key for key in _CORRECTABLE if key not in given and point.pairing != "duet"]
        yield corrections.latest(first, open_keys)
