"""An overloaded run has no steady latency, in tables, in points and in a sweep with a precision."""

import math
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from actors.notation.formatting import MISSING_VALUE
from dashboards.figures.open_loop import open_loop_points
from experiments.metrics.offered_load import overload_sign
from experiments.text.numbers import measure_text

RUN = {"arrival_rate_rps": 6250.0, "throughput_rps": 6150.0, "duration_s": 5.0}
BACKLOG = {"clients": 160, "in_flight_first_third": 616.0, "in_flight_last_third": 609.0}


@pytest.mark.parametrize(
    ("facts", "sign"),
    [
        ({}, ""),
        ({"capacity_rps": 6300.0}, ""),
        ({"capacity_rps": 6148.0}, "above-capacity"),
        ({"capacity_rps": 5000.0}, ""),  # The throughput refutes it.
        ({"capacity_rps": 6148.0, "arrival_rate_rps": 0.0}, ""),
        ({"throughput_rps": 5900.0}, "offered-rate-missed"),
        ({"throughput_rps": 5900.0, "window_s": 0.6}, ""),  # It may be noise.
        ({"in_flight_first_third": 100.0, "in_flight_last_third": 700.0}, "growing-queue"),
        (BACKLOG | {"peak_role": "rate"}, "standing-queue"),
        (BACKLOG | {"peak_role": "rate", "in_flight_last_third": 200.0}, ""),
        (BACKLOG | {"peak_role": "rate", "overloaded": 0.0}, ""),  # From an earlier release.
        (BACKLOG, ""),  # The user's pool need not saturate anything.
    ],
)
def test_each_sign_of_overload_is_recognised(facts: dict[str, float], sign: str) -> None:
    assert overload_sign(pd.DataFrame([RUN | facts])).item() == sign


@pytest.mark.long
def test_a_rate_just_above_the_capacity_has_no_p99_and_is_not_chased(tmp_path: Path) -> None:
    """The computed capacity is 615 requests/s."""
    suite = tmp_path / "overload.toml"
    suite.write_text(
        "precision = 25\n[base]\nbackend = 'simulation'\nprofile = 'ethernet-10mbit'\n"
        "request_bytes = 1000\nclients = 500\nwarmup_s = 1\nduration_s = 3\n"
        "[axes]\narrival_rate_rps = [300, 625]\n"
    )
    results = paxoscope.run(str(suite), out=tmp_path / "results", parallel=1)
    steady, overloaded = results.points.sort_values("arrival_rate_rps").to_dict("records")
    assert steady["latency_ms_p99_low"] < steady["latency_ms_p99_high"]
    assert all(math.isnan(overloaded[f"latency_ms_p99{end}"]) for end in ("", "_low", "_high"))
    assert measure_text(overloaded, "latency_ms_p99") == MISSING_VALUE
    assert overloaded["repeats"] <= 4
    hollow = open_loop_points(results.points).iloc[-1]
    assert not hollow["kept_up"]
    assert hollow["latency_ms_p99"] > steady["latency_ms_p99"]
