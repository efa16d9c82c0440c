"""Computes a sweep's size, and limits the sweeps that a browser may start."""

from collections.abc import Iterable
from functools import lru_cache

from dashboards.app.form.destination import Destination
from dashboards.app.form.loads import RATE
from experiments.errors import InputError
from experiments.runner.plan import Forecast
from experiments.runner.planning.rates import CURVE_SHARES
from experiments.runner.progress.suite_estimate import forecast_of
from experiments.runner.progress.time_estimate import still_progress
from experiments.runner.search.rate_search import PROBES_MEAN
from experiments.suite import RunConfig, RunSpec, Suite
from experiments.text import format_duration

RUNS_MAX = 2000
HOURS_MAX = 6
PEAKS_MAX = 200
"""The maximum points in a peak-search suite. Estimating one search takes up to 0.1 s."""

MEMORY_MAX_GB = 2
"""The memory limit for one run's clients and their requests."""

_BYTES_PER_CLIENT = 250
_BYTES_PER_CLIENT_AND_REPLICA = 175
"""Both are measured, in docs/internals/benchmarks.md."""

_USE_A_TERMINAL = "Use fewer values, or download the suite and run it in a terminal."


def without_loads(suite: Suite) -> Suite:
    """Return a suite without the rates of an automatic load, which `count_loads` counts."""
    return suite.without(RATE) if suite.load else suite


def has_automatic_rates(suite: Suite) -> bool:
    """Return whether the peaks decide the request rates, in at least one case."""
    return bool(suite.load) and not all(_given_rates(suite))


def is_whole_curve(suite: Suite) -> bool:
    """Return whether a suite measures latency up to each peak, because only the protocol varies."""
    return has_automatic_rates(suite) and without_loads(suite).varies_only_protocol()


def _given_rates(suite: Suite) -> list[int]:
    """Return the number of open-loop rates that the suite gives each case."""
    return [sum(map(bool, suite.values_of(RATE, case))) for case in suite.cases or [""]]


def count_runs(suite: Suite) -> int:
    """Return a suite's maximum run count, excluding peak search trials."""
    curves = without_loads(suite).point_count
    points = curves * count_loads(suite)
    if is_whole_curve(suite) and curves > 1 and not any(_given_rates(suite)):
        points -= len(CURVE_SHARES)  # The slowest protocol has only the shares of its own peak.
    return points * suite.runs_per_point


def count_loads(suite: Suite) -> int:
    """Return the maximum number of loads per point. Only a search chooses several.

    The probes for a p99 limit have no maximum, so they count with their mean.
    """
    if suite.load:
        automatic_rates = 1  # The reference rate.
        if is_whole_curve(suite):  # Shares of the lowest peak, and of a faster protocol's own.
            automatic_rates += len(CURVE_SHARES) * min(2, without_loads(suite).point_count)
        probes = PROBES_MEAN if suite.p99_limit_ms else 0
        return 1 + probes + max(given or automatic_rates for given in _given_rates(suite))
    has_clients = "clients" in suite.base or "clients" in suite.axes
    if not suite.peak or has_clients or suite.base.get("faults"):
        return 1
    return 1 + suite.loads_below_peak


def check_runs(suite: Suite) -> None:
    """Raise InputError if a suite has too many runs."""
    if suite.searches_peaks and (points := without_loads(suite).point_count) > PEAKS_MAX:
        raise InputError(
            f"The sweep has {points:,} points, and the limit for a peak search is "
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
    return suite.searches_peaks or suite.precision > 0


def missing_runs(suite: Suite, destination: Destination) -> list[RunSpec]:
    """Return the unfinished runs of a suite, as far as they are known."""
    return [entry.run for entry in _forecast(suite.to_toml(), destination)]


def expected_time_s(suite: Suite, destination: Destination | None = None) -> float:
    """Return how long the unfinished runs of a suite take, as `--dry-run` estimates it."""
    return _expected_s(suite.to_toml(), destination)


def checked_time_s(suite: Suite, destination: Destination) -> float:
    """Return `expected_time_s`. Raise InputError if that is too long."""
    time_s = expected_time_s(suite, destination)
    if time_s > 3600 * HOURS_MAX:
        raise InputError(
            f"The sweep takes about {format_duration(time_s)}, and the limit is {HOURS_MAX} hours. "
            f"{_USE_A_TERMINAL}"
        )
    return time_s


@lru_cache(maxsize=32)  # The start needs the time again.
def _expected_s(toml: str, destination: Destination | None) -> float:
    return still_progress(_forecast(toml, destination)).remaining_s()


@lru_cache(maxsize=4)  # Planning searches takes seconds. A finished run changes the destination.
def _forecast(toml: str, destination: Destination | None) -> list[Forecast]:
    return forecast_of(Suite.from_toml(toml), destination.continued if destination else None)
