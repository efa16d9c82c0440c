"""Stands in for a later release, whose planner and warnings differ from today's."""

import pandas as pd
import pytest

from experiments.analysis.curves.curve import Curve
from experiments.analysis.warnings import rules, run_facts
from experiments.runner.planning import margins, rates
from experiments.runner.search import light_rate, peak_search, peak_settings, rate_search


def change_planner(monkeypatch: pytest.MonkeyPatch) -> None:
    """Change the settings, the number of trials, the rates, the probes and the corrections."""
    for name in ("QUEUE_REQUESTS", "MEASURED_REQUESTS", "WINDOW_FACTOR", "REAL_POINT_DURATION_S"):
        monkeypatch.setattr(margins, name, 3 * getattr(margins, name))
    monkeypatch.setattr(margins, "REAL_IN_FLIGHT_BYTES", 100_000)
    monkeypatch.setattr(margins, "SERVICE_TIME_FACTOR", 1)
    monkeypatch.setattr(peak_settings, "REACHED_SHARE", 2.0)
    monkeypatch.setattr(peak_settings, "REAL_STALLS_MAX", 3)
    monkeypatch.setattr(peak_search, "_cached_settings", peak_settings.PeakSettings)
    monkeypatch.setattr(light_rate, "PEAK_SHARE", 0.03)
    monkeypatch.setattr(rates, "CURVE_SHARES", (0.55, 0.7, 0.85, 0.95))
    monkeypatch.setattr(rate_search, "_next_rate_rps", _one_more_probe)
    for module in (rules, run_facts):  # Runs of 1,200 requests become too short for a p99.
        monkeypatch.setattr(module, "SAMPLES_MIN", 3 * module.SAMPLES_MIN)


def _one_more_probe(curve: Curve, _: float) -> float | None:
    return None if curve.points[0]["arrival_rate_rps"] == 7 else 7.0


def numbers_of(table: pd.DataFrame) -> pd.DataFrame:
    """Return a comparison table without its warnings, and the marks and verdicts that follow."""
    return table.drop(columns=table.filter(regex="^warnings$|_(marks|direction)$").columns)
