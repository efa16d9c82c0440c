"""With a p99 limit, every output compares the highest request rates within it."""

import math

import pandas as pd
import pytest

from dashboards.export.tables import result_table, to_markdown
from dashboards.figures import headline, tuning
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.regressions import Comparison
from experiments.text.headline import headline_of
from tests.support.curves import curves, within
from tests.support.results.table_texts import printed
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of


def test_the_table_has_the_offered_rates_beside_the_peaks() -> None:
    frame = as_frame(within(30).table())
    assert list(frame["throughput_rps"]) == [200, 500]
    assert list(frame["throughput_rps_marks"]) == ["", ""]
    assert list(frame["peak_rps"]) == [300, 600]
    assert frame["latency_vs_protocol"][1] == 1.5


def test_the_answer_leads_with_the_limit_and_its_ratio() -> None:
    sweep = within(30)
    answer = headline_of(sweep, sweep.table()).answer
    assert answer.index("30 ms") < answer.index("2.5") < answer.index("1.5")


def test_no_table_calls_the_rate_a_peak() -> None:
    sweep = within(30)
    for text in printed(sweep.runs, 80, sweep.context), to_markdown(result_table(sweep.table())):
        assert "30 ms" in text
        assert "peak" not in text


def test_the_figures_have_the_rates_the_limit_and_the_peaks() -> None:
    sweep = within(30)
    bars = headline.throughput(None, sweep.points, context=sweep.context).select_traces(
        {"type": "bar"}
    )
    assert [y for bar in bars for y in bar.y] == [200, 500]
    curve = headline.latency(sweep.points, context=sweep.context)
    assert [line.y for line in curve.select_traces({"meta": "limit"})] == [(30, 30)]
    assert [line.x[0] for line in curve.select_traces({"meta": "peak"})] == [300, 600]


def test_the_rates_along_a_setting_form_one_line_per_protocol() -> None:
    def medians_ms(throughput_rps, **_):
        return {50: 10.0, throughput_rps / 2: 20.0, 0.51 * throughput_rps: 40.0}

    sweep = within(30, at_equal_load(sweep_of(speedup_by_hosts, replicas=[3, 5]), medians_ms))
    lines = headline.throughput(None, sweep.points, context=sweep.context).select_traces(
        lambda line: line.x == (3, 5)
    )
    assert [line.name for line in lines] == ["JPaxos", "S-Paxos"]


def test_an_unfinished_search_gives_a_lower_bound() -> None:
    sweep = within(30, curves().query("arrival_rate_rps != 520"))
    assert [row.cell("throughput_rps").estimate.bound for row in sweep.table().rows] == [
        "exact",
        "at least",
    ]


def test_a_protocol_that_never_meets_the_limit_is_named_and_has_no_number() -> None:
    sweep = within(13)
    jpaxos_rps, spaxos_rps = as_frame(sweep.table())["throughput_rps"]
    assert jpaxos_rps == 100
    assert math.isnan(spaxos_rps)
    answer = headline_of(sweep, sweep.table()).answer
    assert answer.index("S-Paxos") < answer.index("JPaxos") < answer.index("100")


def test_flat_curves_near_the_limit_are_inconclusive() -> None:
    runs = curves().assign(p99_interval_share=0.2)
    runs["latency_ms_p99"] = (runs["latency_ms_p99"] > 30).map({False: 29.6, True: 30.4})
    assert as_frame(within(30, runs).table())["vs_protocol_direction"][1] == "open"


@pytest.mark.parametrize(("slow_from_rps", "rate_rps"), [(271, 270), (1, 0)])
def test_compare_fails_if_the_rate_within_the_limit_falls(slow_from_rps, rate_rps) -> None:
    before, after = within(30), curves()
    assert Comparison.of(before, within(30, after), 5)
    is_slow = (after["protocol"] == "spaxos") & (after["arrival_rate_rps"] >= slow_from_rps)
    after.loc[is_slow, "latency_ms_p99"] = 300.0
    worse = Comparison.of(before, within(30, after), 5).regressions.query(
        "compared == 'throughput_rps'"
    )
    assert worse[["throughput_rps_a", "throughput_rps_b"]].to_numpy().tolist() == [[500, rate_rps]]


def test_the_figure_of_tune_leaves_out_the_peaks_like_its_table() -> None:
    sweep = within(0)
    figure = tuning.best_settings(sweep.points, p99_ms_max=1000, context=sweep.context)
    assert max(y for trace in figure.data for y in trace.y if y) == 520


def test_an_overloaded_rate_never_meets_the_limit() -> None:
    runs = curves()
    runs["overloaded"] = 1.0 * (runs["arrival_rate_rps"] == 520)
    assert as_frame(within(1000, runs).table())["throughput_rps"][1] == 500


def test_the_interval_spans_the_rates_of_the_single_repeats() -> None:
    once = curves()
    repeats = [
        once.assign(
            repeat=repeat,
            seed=repeat,
            run_id=once["run_id"] + f"-{repeat}",
            latency_ms_p99=factor * once["latency_ms_p99"],
        )
        for repeat, factor in enumerate([0.9, 1, 1.1])
    ]
    _, spaxos = within(30, pd.concat(repeats, ignore_index=True)).table().rows
    assert spaxos.cell("throughput_rps").estimate.interval == (500, 270, 520)
