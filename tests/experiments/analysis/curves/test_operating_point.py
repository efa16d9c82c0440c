"""A finished result can be read at its peaks, within any p99 limit, or at any rate."""

import math
from functools import partial

import pandas as pd
import pytest

from dashboards.app.figure_table import figure_to_table
from dashboards.export.tables import latex_with_notes, result_table, to_markdown
from dashboards.figures import headline
from experiments.analysis.best_trials import tuning_candidates
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.comparison_table.point_roles import nearest_runs
from experiments.analysis.curves.operating_point import OperatingPoint
from experiments.analysis.regressions import Comparison
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.sweep_pair import Side, SweepPair
from experiments.errors import InputError
from experiments.text.headline import headline_of
from tests.support.curves import curves, within
from tests.support.facts import facts
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, with_price

PEAK = OperatingPoint()
LIMIT = OperatingPoint(p99_limit_ms=25)
RATE = OperatingPoint(rate_rps=150)
"""Both fall between measured rates of `curves`."""


def frame_at(chosen: OperatingPoint, limit_ms: float = 0) -> pd.DataFrame:
    return as_frame(within(limit_ms).at(chosen).table())


def line_of(sweep: Sweep) -> str:
    return headline_of(sweep, sweep.table()).answer


def test_choosing_what_the_suite_asked_changes_nothing() -> None:
    for limit_ms in 0.0, 25.0, 30.0:
        chosen = frame_at(OperatingPoint(limit_ms), limit_ms)
        pd.testing.assert_frame_equal(chosen, as_frame(within(limit_ms).table()))


def test_a_suite_with_a_limit_can_be_read_at_its_peaks() -> None:
    assert list(frame_at(PEAK, 30)["throughput_rps"]) == [300, 600]


def test_a_limit_between_distant_rates_is_interpolated_with_an_interval() -> None:
    jpaxos, spaxos = frame_at(LIMIT).to_dict("records")
    assert 100 < jpaxos["throughput_rps_low"] < jpaxos["throughput_rps"] < 200
    assert 270 < spaxos["throughput_rps"] < spaxos["throughput_rps_high"]
    assert "~" in jpaxos["throughput_rps_marks"]
    assert "~" in spaxos["vs_protocol_marks"]
    assert "~" not in spaxos["latency_vs_protocol_marks"]


def test_a_limit_between_close_rates_is_measured() -> None:
    frame = frame_at(OperatingPoint(30))
    assert list(frame["throughput_rps"]) == [200, 500]
    assert list(frame["throughput_rps_marks"]) == ["", ""]


def test_a_limit_above_the_whole_curve_gives_a_lower_bound() -> None:
    frame = frame_at(OperatingPoint(1000))
    assert list(frame["throughput_rps"]) == [270, 520]
    assert list(frame["throughput_rps_marks"]) == ["≥", "≥"]


@pytest.mark.parametrize(("rate_rps", "marks"), [(270, ["", ""]), (200, ["", "~"])])
def test_a_rate_compares_the_p99_and_marks_only_what_is_interpolated(rate_rps, marks) -> None:
    table = within(0).at(OperatingPoint(rate_rps=rate_rps)).table()
    assert table.question.measure == "latency_ms_p99"
    frame = as_frame(table)
    assert list(frame["latency_at_arrival_rate_rps"]) == [rate_rps] * 2
    assert list(frame["latency_ms_p99_marks"]) == marks


@pytest.mark.parametrize(
    ("rate_rps", "expected"),
    [
        (500, ["500", "S-Paxos", "28.8", "JPaxos", "500", "300"]),
        (50, ["JPaxos", "50", "100", "S-Paxos", "50", "100"]),
    ],
)
def test_the_answer_says_why_a_curve_has_no_latency_at_a_rate(rate_rps, expected) -> None:
    sweep = within(0).at(OperatingPoint(rate_rps=rate_rps))
    assert facts(line_of(sweep)) == expected
    assert math.isnan(as_frame(sweep.table())["latency_ms_p99"][0])


@pytest.mark.parametrize(
    ("chosen", "expected"),
    [
        (OperatingPoint(30), ["30", "JPaxos", "200"]),
        (OperatingPoint(0, 100), ["100", "JPaxos", "12.0"]),
    ],
)
def test_a_single_curve_is_answered_by_its_value(chosen, expected) -> None:
    sweep = within(0, curves().query("protocol == 'jpaxos'"))
    assert facts(line_of(sweep.at(chosen))) == expected


@pytest.mark.parametrize("chosen", [LIMIT, RATE])
def test_every_output_marks_an_interpolated_value(chosen: OperatingPoint) -> None:
    sweep = within(0).at(chosen)
    draw = headline.latency_at_rate if chosen.rate_rps else partial(headline.throughput, None)
    bars = draw(sweep.points, context=sweep.context)
    lines = headline.latency(sweep.points, context=sweep.context)
    assert line_of(sweep).count("about") == 3
    assert to_markdown(result_table(sweep.table())).count("~") >= 3
    assert latex_with_notes(sweep, sweep.table()).count(r"\sim") >= 3
    assert list(figure_to_table(bars.to_dict())["marks"]) == ["~", "~"]
    assert any(lines.select_traces({"meta": "interpolated"}))


@pytest.mark.parametrize("chosen", [OperatingPoint(20), RATE])
def test_readings_along_a_setting_form_one_marked_line_per_protocol(chosen) -> None:
    runs = at_equal_load(
        sweep_of(speedup_by_hosts, replicas=[3, 5]).assign(throughput_rps=600.0), with_price
    )
    sweep = within(0, runs).at(chosen)
    draw = headline.latency if chosen.rate_rps else partial(headline.throughput, None)
    figure = draw(sweep.points, context=sweep.context)
    lines = figure.select_traces(lambda line: line.x == (3, 5) and line.meta == ("~", "~"))
    assert [line.name for line in lines] == ["JPaxos", "S-Paxos"]


def test_a_difference_of_interpolated_latencies_is_marked() -> None:
    slower = curves()
    slower["latency_ms_p99"] *= 10
    pair = SweepPair(Side("before", within(0)), Side("after", within(0, slower)))
    assert line_of(pair.sweep.at(RATE)).count("about") == 2


def test_with_a_limit_the_p99_is_solid_and_the_limit_has_room() -> None:
    sweep = within(0).at(OperatingPoint(100))
    figure = headline.latency(sweep.points, context=sweep.context)
    solid = next(figure.select_traces(lambda line: line.name == "JPaxos" and line.x[0]))
    assert solid.y == pytest.approx([12, 28.8, 31.2, 60])
    assert figure.layout.yaxis.range[1] > 125


@pytest.mark.parametrize(("chosen", "rates_rps"), [(LIMIT, [200, 500]), (RATE, [100, 100])])
def test_the_cards_get_the_nearest_measured_runs(chosen, rates_rps) -> None:
    assert list(nearest_runs(within(0).at(chosen).figure_runs)["arrival_rate_rps"]) == rates_rps


def test_no_interpolated_value_decides_compare_or_tune() -> None:
    before, after = within(25), curves()
    after.loc[after["arrival_rate_rps"] == 200, "latency_ms_p99"] = 300.0  # Moves the crossing.
    points = Comparison.of(before, within(25, after), 5).points.query(
        "compared == 'throughput_rps'"
    )
    assert list(points["throughput_rps_a"]) == list(points["throughput_rps_b"])
    sweep = within(0).at(LIMIT)
    candidates = tuning_candidates(sweep.points, sweep.context.suite)
    assert set(candidates["throughput_rps"]) <= set(curves()["arrival_rate_rps"])


@pytest.mark.parametrize(
    "given",
    [
        {"p99_limit_ms": -1},
        {"p99_limit_ms": math.nan},
        {"rate_rps": 0},
        {"rate_rps": "fast"},
        {"rate_rps": 1, "p99_limit_ms": 1},
    ],
)
def test_a_bad_operating_point_is_refused_by_its_name(given) -> None:
    with pytest.raises(InputError, match=next(iter(given))):
        OperatingPoint.given(**given)


def test_a_sweep_without_curves_has_no_other_operating_point() -> None:
    with pytest.raises(InputError, match=r"rate_rps.*auto"):
        Sweep(sweep_of(), NO_SUITE).at(RATE)


@pytest.mark.parametrize("limit_ms", [12.5, 18.5, 25.0])
def test_an_interpolated_ratio_stays_within_what_its_values_allow(limit_ms: float) -> None:
    sweep = within(0, curves().assign(p99_interval_share=0.6)).at(OperatingPoint(limit_ms))
    jpaxos, spaxos = as_frame(sweep.table()).to_dict("records")
    assert jpaxos["throughput_rps_low"] >= 100, "the lowest measured rate"
    if "~" in spaxos["throughput_rps_marks"]:
        low = spaxos["throughput_rps_low"] / jpaxos["throughput_rps_high"]
        high = spaxos["throughput_rps_high"] / jpaxos["throughput_rps_low"]
        assert low <= spaxos["vs_protocol_low"] < spaxos["vs_protocol_high"] <= high


def test_with_a_baseline_the_answer_names_who_cannot_sustain_a_rate() -> None:
    pair = SweepPair(Side("before", within(0)), Side("after", within(0)))
    line = line_of(pair.sweep.at(OperatingPoint(rate_rps=400)))
    assert facts(line)[-6:] == ["JPaxos", "400", "300"] * 2
    assert facts(line).count("S-Paxos") == 2
    assert line.count("baseline") == 2
