"""The first screen shows the peaks on the left, and the latency below them on the right."""

import pandas as pd

from dashboards.export import captions
from dashboards.figures import headline
from dashboards.figures.drawing.view import View
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.results.result_set import with_data
from tests.support.results.sweep_pairs import pair_of
from tests.support.sweeps import (
    at_equal_load,
    speedup_by_hosts,
    sweep_of,
    with_price,
    without_noise,
)


def auto(**axes) -> pd.DataFrame:
    return Sweep(at_equal_load(sweep_of(speedup_by_hosts, **axes), with_price), NO_SUITE).points


def drawn(figure, name: str) -> tuple[list, list]:
    (trace,) = (each for each in with_data(figure) if each.name == name)
    return list(trace.x), list(trace.y)


def test_protocols_alone_have_a_bar_for_each_peak() -> None:
    bars = [each for each in headline.throughput(None, auto()).data if each.type == "bar"]
    assert [(each.name, *each.y) for each in bars] == [("JPaxos", 300), ("S-Paxos", 600)]


def test_a_whole_curve_has_the_rates_and_a_line_at_the_peak() -> None:
    figure = headline.latency(auto())
    assert drawn(figure, "S-Paxos") == ([100, 250, 500], [15, 15, 18])
    assert drawn(figure, "S-Paxos, peak")[0] == [600, 600]
    assert figure.layout.xaxis.range[1] > 600


def test_a_subject_is_on_both_x_axes() -> None:
    points = auto(replicas=[3, 5, 7])
    assert drawn(headline.throughput(None, points), "JPaxos") == ([3, 5, 7], [300, 150, 100])
    latency = headline.latency(points)
    assert drawn(latency, "S-Paxos") == ([3, 5, 7], [15, 15, 15])
    assert "100 requests/s" in latency.layout.title.text


def by_clients(clients: int, **_):
    return {"throughput_rps": 10.0 * clients, "latency_ms_p50": 1.0 + clients}


def test_a_peak_search_over_hosts_has_the_hosts_on_the_x_axis() -> None:
    runs = sweep_of(by_clients, replicas=[3, 5], clients=[5, 20, 80]).assign(tuned="clients")
    runs["peak_role"] = runs["clients"].map({5: "below", 20: "below", 80: "at"})
    points = Sweep(without_noise(runs), NO_SUITE).points
    assert drawn(headline.throughput(None, points), "JPaxos") == ([3, 5], [800, 800])
    assert drawn(headline.latency(points), "JPaxos") == ([3, 5], [6, 6])


def test_client_counts_have_latency_against_throughput_unless_the_view_names_them() -> None:
    points = Sweep(without_noise(sweep_of(by_clients, clients=[5, 20])), NO_SUITE).points
    assert drawn(headline.throughput(None, points), "JPaxos") == ([5, 20], [50, 200])
    assert drawn(headline.latency(points), "JPaxos") == ([50, 200], [6, 21])
    assert drawn(headline.latency(points, View(x="clients")), "JPaxos") == ([5, 20], [6, 21])


def test_the_latency_of_one_client_count_is_labelled_with_it() -> None:
    assert "100 clients" in headline.latency(Sweep(sweep_of(), NO_SUITE).points).layout.title.text


def test_a_caption_names_the_load_and_both_axes_once() -> None:
    runs = at_equal_load(sweep_of(speedup_by_hosts, replicas=[3, 5]), with_price)
    figure = headline.latency(Sweep(runs, NO_SUITE).points)
    caption = captions.of_figure(headline.latency, figure, runs, NO_SUITE, has_own_axes=True)
    assert caption.startswith("Latency at 100 requests/s vs. hosts. Solid")


def test_a_cost_is_drawn_at_the_reference_rate_and_names_it() -> None:
    points = auto(replicas=[3, 5])
    points["bytes_per_request"] = points["arrival_rate_rps"] + 1
    figure = headline.request_cost(points)
    assert drawn(figure, "S-Paxos") == ([3, 5], [101, 101])
    runs = at_equal_load(sweep_of(replicas=[3, 5]), with_price)
    caption = captions.of_figure(headline.request_cost, figure, runs, NO_SUITE, has_own_axes=True)
    assert "traffic at 100 requests/s" in figure.layout.title.text
    assert "traffic at 100 requests/s" in caption


def test_two_reference_rates_are_in_the_title_and_are_no_setting() -> None:
    peaks = sweep_of(speedup_by_hosts, replicas=[3, 5])
    before = at_equal_load(peaks, lambda **_: {20: 10.0})
    after = at_equal_load(peaks.assign(jitter_ms=2.0), lambda **_: {50: 12.0})
    both = pair_of(before, after).sweep
    figure = headline.latency(both.points, context=both.context)
    assert "50 requests/s (baseline: 20 requests/s)" in figure.layout.title.text
    names = [each.name for each in with_data(figure)]
    (note,) = figure.layout.meta["notes"]
    assert "jitter" in note
    assert not any("requests/s" in text for text in (note, *names))
