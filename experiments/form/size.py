"""How large a sweep is, and how large one may be that a browser starts."""

import math
from collections.abc import Collection, Iterable
from functools import lru_cache

from experiments.errors import InputError
from experiments.runner.progress.suite_estimate import expected_total_s
from experiments.runner.progress.time_estimate import expected_s, format_duration
from experiments.suite import RunSpec, Suite, expand
from experiments.suite.run_config import RunConfig

RUNS_MAX = 2000
HOURS_MAX = 6
PEAKS_MAX = 200
"""The most points of a suite that searches peaks. Estimating one search takes up to 0.1 s."""

MEMORY_MAX_GB = 2
"""The most memory that the clients of one run and their requests may need."""

_BYTES_PER_CLIENT = 250
_BYTES_PER_CLIENT_AND_REPLICA = 175
"""Both are measured, in docs/internals/benchmarks.md."""

_USE_A_TERMINAL = "Use fewer values, or download the suite and run it in a terminal."


def count_points(suite: Suite) -> int:
    """Return the number of points of a suite, without expanding it."""
    return sum(
        math.prod(len(values) for key, values in suite.axes.items() if key not in case)
        for case in suite.cases.values() or [{}]
    )


def count_runs(suite: Suite) -> int:
    """Return the most runs that a suite has, without the trials of its searches for peaks."""
    return count_points(suite) * count_loads(suite) * suite.runs_per_point


def count_loads(suite: Suite) -> int:
    """Return the most loads that a point is measured at. Only a search chooses several."""
    has_clients = "clients" in suite.base or "clients" in suite.axes
    if not suite.peak or has_clients or suite.base.get("faults"):
        return 1
    return 1 + suite.loads_below_peak


def check_runs(suite: Suite) -> None:
    """Raise InputError if a suite has too many runs."""
    if suite.peak and (points := count_points(suite)) > PEAKS_MAX:
        raise InputError(
            f"The sweep has {points:,} points, and with a search for their peaks the limit is "
            f"{PEAKS_MAX}. {_USE_A_TERMINAL}"
        )
    if (runs := count_runs(suite)) > RUNS_MAX:
        raise InputError(
            f"The sweep has up to {runs:,} runs, and the limit is {RUNS_MAX:,}. {_USE_A_TERMINAL}"
        )


def check_memory(points: Iterable[RunConfig]) -> None:
    """Raise InputError if the clients of a point, each with one request, need too much memory."""
    for point in points:
        state_bytes = _BYTES_PER_CLIENT + _BYTES_PER_CLIENT_AND_REPLICA * point.replicas
        needed_gb = point.clients * (state_bytes + point.request_bytes) / 1e9
        if needed_gb > MEMORY_MAX_GB:
            raise InputError(
                f"{point.clients:,} clients with requests of {point.request_bytes:,} bytes on "
                f"{point.replicas} hosts need about {needed_gb:,.1f} GB of memory, and the limit "
                f"is {MEMORY_MAX_GB} GB. Use fewer clients, or download the suite and run it in a "
                "terminal."
            )


def is_open_ended(suite: Suite) -> bool:
    """Return whether the results of a suite decide how many runs it has."""
    return suite.peak or suite.precision > 0


def missing_runs(suite: Suite, finished_ids: Collection[str]) -> list[RunSpec]:
    """Return the runs of a suite that are not finished. It must not be open-ended."""
    return [
        run
        for run in expand(suite)
        if not any(run_id in finished_ids for run_id in (run.run_id, *run.earlier_ids))
    ]


def expected_time_s(suite: Suite, finished_ids: frozenset[str] = frozenset()) -> float:
    """Return how long a suite takes. The time of an open-ended one includes its finished runs."""
    return _expected_s(suite.to_toml(), finished_ids)


def checked_time_s(suite: Suite, finished_ids: frozenset[str]) -> float:
    """Return `expected_time_s`. Raise InputError if that is too long."""
    time_s = expected_time_s(suite, finished_ids)
    if time_s > 3600 * HOURS_MAX:
        raise InputError(
            f"The sweep takes about {format_duration(time_s)}, and the limit is {HOURS_MAX} hours. "
            f"{_USE_A_TERMINAL}"
        )
    return time_s


@lru_cache(maxsize=32)  # Planning searches takes seconds, and the start needs the time again.
def _expected_s(toml: str, finished_ids: frozenset[str]) -> float:
    suite = Suite.from_toml(toml)
    if is_open_ended(suite):
        return expected_total_s([suite])
    runs = missing_runs(suite, finished_ids)
    return expected_s(runs) if runs else 0.0
