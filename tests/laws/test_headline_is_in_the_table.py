"""Every number of a headline or a card is a number of the table, or a stated function of them.

A number is one of these, rounded in its last digit:

- The value of a setting, or a measure of a point.
- Before "times" or "%": the ratio of a measure of two points that differ only in their protocol or
  their load, or by how much the one is lower.
- Before "of" or "combinations": a count of points.

A card speaks only of the points that have its settings.
"""

import re
from collections.abc import Iterator
from itertools import permutations
from pathlib import Path
from typing import Any

import pandas as pd
import pytest

from dashboards.findings import Findings, find
from dashboards.style.theme import protocol_name
from experiments.results.estimates.points import aggregate_repeats
from experiments.results.measures import MEASURES
from tests.dashboards.findings.sweeps import sweep_of
from tests.laws.drawn import REGIONS, Draw, stored

_AXES: dict[str, tuple[list[Any], str]] = {
    "replicas": ([3, 5, 7], "hosts"),
    "request_bytes": ([1000, 2000, 4000], "size|bytes"),
    "batch_bytes_max": ([4096, 16384, 65507], "batch"),
    "window": ([1, 4, 16], "window"),
    "network_delay_ms": ([10.0, 20.0, 40.0], "delay"),
    "suspect_timeout_ms": ([300.0, 400.0, 600.0], "suspect_timeout_ms"),
}
"""Values of settings, and how a sentence may name them."""

_KINDS: list[dict[str, list[Any]]] = [
    {},
    {"clients": [8, 24]},
    {"arrival_rate_rps": [40.0, 90.0]},
    {"faults": ["0.2 kill host 0", "0.2 pause host 0"]},
    {"regions": [REGIONS]},
]

_SETTINGS = [*_AXES, "clients", "arrival_rate_rps", "dissemination_window", "batch_delay_ms"]
_NUMBER = re.compile(r"(?<![\w.])(\d+(?:,\d{3})*(?:\.(\d+))?)(?!\d|th\b)( k\b| M\b|%)?")
_RATIO = re.compile(r"( to (at least |at most )?[\d.]+)? times")
_MILLISECONDS = re.compile(r"( to (\N{GREATER-THAN OR EQUAL TO} )?[\d.]+)? ms")
_COUNT = re.compile(r"((,| and) [^,.]+? in \d+)*( of \d+)? (combinations|comparisons|peaks)")


def drawn_axes(draw: Draw, count: int, values: int) -> dict[str, list[Any]]:
    protocols = draw.sample(["jpaxos", "spaxos", "raft", "pigpaxos"], draw.choice((1, 2, 2, 2, 3)))
    keys = draw.sample(sorted(_AXES), count)
    axes = {key: sorted(draw.sample(_AXES[key][0], draw.randint(2, values))) for key in keys}
    return {"protocol": protocols, **axes, **draw.choice(_KINDS)}


def ratios(points: pd.DataFrame) -> Iterator[float]:
    for _, alike in points.groupby([*_AXES, "faults"]):
        for one, other in permutations(alike[list(MEASURES)].to_numpy(float), 2):
            yield from one[other > 0] / other[other > 0]


def assert_in_table(text: str, points: pd.DataFrame) -> None:
    values = points[[*_SETTINGS, *MEASURES]].to_numpy(float).ravel()
    seconds = points[[key for key in MEASURES if MEASURES[key].unit == "s"]].to_numpy(float)
    times = list(ratios(points))
    prose = re.sub(r'"[^"]*"|paxoscope run .*|--set \S+', "", text)
    for match in _NUMBER.finditer(prose):
        digits, decimals, suffix = match.groups("")
        number, error = float(digits.replace(",", "")), 0.501 * 10.0 ** -len(decimals)
        if suffix == "%":
            is_known = number == 10 or any(abs(100 * (1 - t) - number) <= error for t in times)
        elif _RATIO.match(prose, match.end()):
            # A bound is rounded to the safe side, in its first decimal.
            low, high = number - error, number + error
            if prose.endswith("at least ", 0, match.start()):
                low, high = number, number + 0.1
            elif re.search(r"at least [\d.]+ to $", prose[: match.start()]):  # It may be a bound.
                high = number + 0.1
            elif prose.endswith("at most ", 0, match.start()):
                low, high = number - 0.1, number
            is_known = any(low - 1e-9 <= each <= high + 1e-9 for each in times)
        elif _COUNT.match(prose, match.end()) or prose.startswith(" tie", match.end()):
            is_known = number <= len(points)
        else:
            scale = {" k": 1e3, " M": 1e6}.get(suffix, 1)
            is_known = bool((abs(values / scale - number) <= error).any())
            if _MILLISECONDS.match(prose, match.end()):  # Short times are not written in s.
                is_known |= bool((abs(1e3 * seconds - number) <= error).any())
            is_known |= bool(re.match(r" of \d+ tie", prose[match.end() :]))
        assert is_known, f"{match[0]} in: {text}"


def assert_answers(found: Findings, points: pd.DataFrame, axes: dict[str, list[Any]]) -> None:
    headline = f"{found.sentence} {found.reason}"
    assert_in_table(headline, points)
    for protocol in axes["protocol"]:
        assert protocol_name(protocol) in headline
    for key in axes.keys() & _AXES.keys():
        assert re.search(_AXES[key][1], found.sentence), (key, found.sentence)
    for fact in found.facts:
        own = points[(points[list(fact.settings)] == pd.Series(fact.settings)).all(axis=1)]
        if "up to" in fact.title.lower().replace("batches of up to", ""):  # It covers lower loads.
            own = points
        assert_in_table(f"{fact.title}: {fact.value}. {fact.text}", own)


@pytest.mark.slow
def test_the_numbers_of_a_simulated_sweep_are_in_its_table(draw: Draw, tmp_path: Path) -> None:
    axes = drawn_axes(draw, count=1, values=2)
    base = {"egress_mbit_s": 5, "request_bytes": 4000, "clients": 12, "network_delay_ms": 10}
    base |= {"suspect_timeout_ms": 300, "client_timeout_ms": 500, "client_actors": 3}
    base = {key: value for key, value in base.items() if key not in axes}
    _, results = stored(tmp_path, base | {"warmup_s": 0.3, "duration_s": 1.5}, axes=axes)
    assert_answers(results.findings, results.points, axes)


def test_the_numbers_of_any_table_are_reported_as_they_are(draw: Draw) -> None:
    """Results are drawn, too, so that peaks, bounds and reversals occur in any mixture."""
    for _ in range(4):
        axes = drawn_axes(draw, count=draw.randint(1, 3), values=3)
        peak_share = draw.choice((0, 0.3, 0.8, 1))

        def results(share: float = peak_share, **settings: Any) -> dict[str, Any]:
            is_peak = draw.chance(share) and "faults" not in settings
            below = "offered rate" if "arrival_rate_rps" in settings else "clients"
            measures = ["throughput_rps", "latency_ms_mean", "latency_ms_p50", "unavailability_s"]
            return {key: draw.uniform(100, 3000) for key in measures} | {
                "limited_by": "CPU" if is_peak else below,
                "overloaded": float(is_peak and "arrival_rate_rps" in settings),
            }

        runs = sweep_of(results, **axes)
        points = aggregate_repeats(runs)
        points[list(points.filter(like="noise_share"))] = 0.0  # A ratio then has no interval.
        assert_answers(find(runs, points), points, axes)
