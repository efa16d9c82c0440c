import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.figures.drawing.builders import CAPACITY_LABEL
from dashboards.figures.drawing.view import View
from dashboards.figures.style import theme
from dashboards.figures.throughput import (
    has_workloads,
    landscape,
    throughput_by_clients,
    throughput_by_replicas,
    throughput_by_request_size,
    throughput_by_workload,
)
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import runs_of, with_data


@pytest.fixture
def points() -> pd.DataFrame:
    """Return both protocols with 3, 5 and 7 replicas. Each point has its own capacity."""
    table = aggregate_repeats(runs_of(replicas=(3, 7, 5), clients=(1_000,)))
    return table.assign(
        capacity_rps=table["throughput_rps"] * table["replicas"] / 2,
        bottleneck="CPU of the leader",
    )


def lines_of(points: pd.DataFrame) -> tuple[go.Scatter, ...]:
    traces = throughput_by_replicas(points).data
    return tuple(each for each in traces if each.x[0] is not None or each.name == CAPACITY_LABEL)


def column_of(points: pd.DataFrame, protocol: str, column: str) -> list[float]:
    return list(points[points["protocol"] == protocol].sort_values("replicas")[column])


def test_a_line_has_the_given_x_axis_and_error_bars(points: pd.DataFrame) -> None:
    measured = lines_of(points)[:2]
    for trace, protocol in zip(measured, ("jpaxos", "spaxos"), strict=True):
        assert trace.name == theme.label(protocol)
        assert list(trace.x) == [3, 5, 7]
        assert list(trace.y) == column_of(points, protocol, "throughput_rps")
        low = np.subtract(trace.y, trace.error_y.arrayminus)
        high = np.add(trace.y, trace.error_y.array)
        np.testing.assert_allclose(low, column_of(points, protocol, "throughput_rps_low"))
        np.testing.assert_allclose(high, column_of(points, protocol, "throughput_rps_high"))


def test_each_capacity_line_is_thin_and_dotted(points: pd.DataFrame) -> None:
    traces = lines_of(points)
    for measured, limit, protocol in zip(
        traces[:2], traces[2:4], ("jpaxos", "spaxos"), strict=True
    ):
        assert limit.legendgroup == measured.legendgroup
        assert list(limit.x) == [3, 5, 7]
        assert list(limit.y) == column_of(points, protocol, "capacity_rps")
        assert (limit.line.dash, limit.line.color) == ("dot", theme.colour(protocol))
        assert limit.line.width < measured.line.width


def test_all_capacity_lines_share_one_legend_entry(points: pd.DataFrame) -> None:
    shown = [trace.name for trace in lines_of(points) if trace.showlegend is not False]
    assert shown == ["JPaxos", "S-Paxos", CAPACITY_LABEL]


def test_no_capacity_is_drawn_for_hosts_without_limits(points: pd.DataFrame) -> None:
    is_spaxos = points["protocol"] == "spaxos"
    some = points.assign(capacity_rps=points["capacity_rps"].mask(is_spaxos))
    names = [trace.name for trace in lines_of(some)]
    assert names == ["JPaxos", "S-Paxos", f"JPaxos, {CAPACITY_LABEL}", CAPACITY_LABEL]
    none = points.assign(capacity_rps=np.nan)
    assert [trace.name for trace in lines_of(none)] == ["JPaxos", "S-Paxos"]


def test_hover_labels_name_the_cluster_size(points: pd.DataFrame) -> None:
    trace, *_ = lines_of(points)
    for text, count in zip(trace.hovertext, (3, 5, 7), strict=True):
        assert f"{count} hosts" in text
        assert len(text.split("<br>")) == 4


def test_each_protocol_has_a_line_over_the_measured_replicas() -> None:
    figure = throughput_by_replicas(
        aggregate_repeats(runs_of(replicas=(11, 3, 7), clients=(4_000,)))
    )
    assert [trace.name for trace in with_data(figure)] == ["JPaxos", "S-Paxos"]
    assert [list(trace.x) for trace in with_data(figure)] == [[3, 7, 11]] * 2
    assert list(figure.layout.xaxis.tickvals) == [3, 7, 11]


def test_each_number_of_clients_has_its_own_panel() -> None:
    points: pd.DataFrame = aggregate_repeats(
        runs_of(("jpaxos",), replicas=(3, 5), clients=(1, 4_000))
    )
    titles = [panel["title"] for panel in throughput_by_replicas(points).layout.meta["panels"]]
    assert titles == ["1 client", "4,000 clients"]


SIZES = (20, 1_024, 8_192)


@pytest.fixture
def points_by_size() -> pd.DataFrame:
    tables = [runs_of(clients=(1_000,)).assign(request_bytes=size) for size in SIZES]
    points_by_size = aggregate_repeats(pd.concat(tables, ignore_index=True))
    return points_by_size.assign(throughput_rps=100_000.0)


def test_the_measured_sizes_are_ticks_of_a_logarithmic_axis(
    points_by_size: pd.DataFrame,
) -> None:
    axis = throughput_by_request_size(points_by_size).layout.xaxis
    assert axis.type == "log"
    assert list(axis.tickvals) == list(SIZES)
    assert list(axis.ticktext) == ["20", "1,024", "8,192"]


def test_each_protocol_has_a_line_over_the_request_sizes(points_by_size: pd.DataFrame) -> None:
    data = with_data(throughput_by_request_size(points_by_size))
    assert [trace.name for trace in data] == ["JPaxos", "S-Paxos"]
    assert [list(trace.x) for trace in data] == [list(SIZES)] * 2


def test_throughput_is_drawn_over_the_clients() -> None:
    points = aggregate_repeats(runs_of()).sort_values("clients")
    traces = throughput_by_clients(points).data
    for trace, protocol in zip(traces, ("jpaxos", "spaxos"), strict=True):
        rows = points[points["protocol"] == protocol]
        assert list(trace.x) == list(rows["clients"])
        assert list(trace.y) == list(rows["throughput_rps"])


# --- Workloads ----------------------------------------------------------------------------------


@pytest.fixture
def workloads() -> pd.DataFrame:
    """Return both protocols with two workloads. `ycsb-a` is ten times as fast as `ycsb-e`."""
    slow = runs_of(replicas=(3,), clients=(100,)).assign(workload="ycsb-e")
    fast = slow.assign(workload="ycsb-a", throughput_rps=10 * slow["throughput_rps"])
    return aggregate_repeats(pd.concat([slow, fast], ignore_index=True))


def test_throughput_is_relative_to_the_fastest_protocol_of_a_workload(
    workloads: pd.DataFrame,
) -> None:
    figure = throughput_by_workload(workloads)
    assert list(figure.layout.xaxis.categoryarray) == ["YCSB A", "YCSB E"]
    bars = [trace for trace in figure.data if trace.type == "bar"]
    assert np.max([bar.y for bar in bars], axis=0).tolist() == [1, 1]
    for bar in bars:
        assert bar.error_y.array[0] == pytest.approx(bar.error_y.array[1])


def test_relative_throughput_considers_only_the_drawn_protocols(workloads: pd.DataFrame) -> None:
    for protocol in set(workloads["protocol"]):
        figure = throughput_by_workload(workloads, View(where={"protocol": protocol}))
        assert list(figure.data[0].y) == [1, 1]


def test_workloads_are_compared_only_if_nothing_else_varies(workloads: pd.DataFrame) -> None:
    assert has_workloads(workloads)
    assert not has_workloads(workloads[workloads["workload"] == "ycsb-a"])
    assert not has_workloads(pd.concat([workloads, workloads.assign(replicas=5)]))


# --- All protocols ------------------------------------------------------------------------------


@pytest.fixture
def points_of_two_sizes() -> pd.DataFrame:
    small = runs_of(replicas=(3, 5), clients=(100,))
    large = small.assign(request_bytes=4096, throughput_rps=small["throughput_rps"] / 10)
    return aggregate_repeats(pd.concat([small, large], ignore_index=True))


def test_each_protocol_has_a_line_for_each_measure_and_request_size(
    points_of_two_sizes: pd.DataFrame,
) -> None:
    figure = landscape(points_of_two_sizes)
    measured = [trace for trace in figure.data if trace.mode == "lines+markers"]
    assert len(measured) == 2 * 3 * 2
    assert {tuple(trace.x) for trace in measured} == {(3, 5)}
    assert sum(bool(trace.showlegend) for trace in measured) == 2
    headings = [panel["title"] for panel in figure.layout.meta["panels"]]
    assert headings == ["20 B requests", "4 KiB requests"] * 3


def test_a_protocol_without_small_requests_is_in_the_legend_too(
    points_of_two_sizes: pd.DataFrame,
) -> None:
    is_drawn = (points_of_two_sizes["protocol"] == "jpaxos") | (
        points_of_two_sizes["request_bytes"] > 20
    )
    shown = [
        trace.name for trace in landscape(points_of_two_sizes[is_drawn]).data if trace.showlegend
    ]
    assert sorted(shown) == ["JPaxos", "S-Paxos"]


def test_throughput_per_host_is_the_total_divided_by_hosts(
    points_of_two_sizes: pd.DataFrame,
) -> None:
    total, per_host, _ = (
        trace
        for trace in landscape(points_of_two_sizes).data
        if trace.name == "JPaxos" and trace.xaxis in ("x", "x3", "x5")
    )
    shares = [rate / hosts for rate, hosts in zip(total.y, total.x, strict=True)]
    assert list(per_host.y) == pytest.approx(shares)


def test_measured_peaks_form_one_line_although_each_has_its_own_clients_and_warmup(points) -> None:
    clients = points["replicas"].where(points["protocol"] == "spaxos", 1) * 1000
    cases = points["protocol"] + points["replicas"].astype(str)
    peaks = points.assign(
        suite="real_replicas", clients=clients, case=cases, warmup_s=clients / 2000
    )
    assert [list(line.x) for line in lines_of(peaks)[:2]] == [[3, 5, 7]] * 2
