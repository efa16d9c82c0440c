"""The points of a suite whose load is given: first fitted to it, and then corrected by their runs.

They are a function of the suite and of its stored runs, so a resumed sweep finds the same points.
"""

from collections import defaultdict
from collections.abc import Collection, Iterator
from functools import lru_cache, partial

from msgspec.structs import replace

from experiments.analysis.warnings.fixes import Change
from experiments.runner.defaults.corrections import Corrections
from experiments.runner.defaults.first_choice import first_choices, with_accepted
from experiments.runner.planning.method import Method
from experiments.suite import Suite
from experiments.suite.run_config import RunConfig

_CORRECTABLE = (
    "warmup_s", "duration_s", "cooldown_s", "client_timeout_ms", "suspect_timeout_ms",
    "queue_bytes_max", "client_actors", "lagging_replicas",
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
        yield corrections.latest(first, partial(_corrected, given, method))


def _corrected(
    given: Collection[str], method: Method, point: RunConfig, fix: Change
) -> RunConfig | None:
    """Return a point with as much of a fix as its open settings allow, or None."""
    if point.pairing == "duet":  # Its runs must stay alike.
        return None
    changes = {key: value for key, value in fix.items() if key in _CORRECTABLE}
    if "client_actors" in changes and method.survey and point.has_real_hosts:
        actors = min(int(changes["client_actors"]), method.survey.client_actors_max)
        changes["client_actors"] = max(actors, point.client_actors)
    corrected = with_accepted(point, changes, given)
    return corrected if corrected != point else None
