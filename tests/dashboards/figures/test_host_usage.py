import pandas as pd
import plotly.graph_objects as go
import pytest

from actors.notation.formatting import MISSING_VALUE
from dashboards.figures.host_usage import PER_REQUEST, usage_of_hosts
from dashboards.figures.style import theme
from tests.support.results.result_set import counters_of, legend_of, runs_of, unchanged
from tests.support.results.sweep_pairs import pair_of, sweep


def bars_of(figure: go.Figure) -> list[go.Bar]:
    return list(figure.select_traces({"type": "bar"}))


def units_of(figure: go.Figure) -> list[str]:
    return [axis.title.text.partition("(")[2][:-1] for axis in figure.select_xaxes()]


def test_only_the_runs_with_the_most_clients_are_shown() -> None:
    runs = runs_of(clients=(1, 1_000))
    figure = usage_of_hosts(runs, counters_of(runs))
    shown = [name for trace in bars_of(figure) for name in trace.customdata]
    assert set(runs.loc[shown, "clients"]) == {1_000}


def test_usage_is_the_median_of_the_repeats_with_its_interval() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,), repeats=3)
    counters = counters_of(runs)
    for repeat, cores in enumerate((0.2, 0.9, 0.5)):
        one = counters["run_id"] == runs["run_id"][repeat]
        counters.loc[one, "cpu_s"] = cores / 10
    bars = usage_of_hosts(runs, counters).data[0]
    assert (bars.x[0], bars.error_x.arrayminus[0]) == pytest.approx((0.5, 0.3))
    assert "0.200\N{EN DASH}0.900" in bars.hovertext[0]


def test_cpu_without_a_model_has_no_panel() -> None:
    runs = runs_of(clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs).assign(cpu_s=0.0))
    assert units_of(figure) == ["Mbit/s", "Mbit/s"]


def test_a_case_without_a_modelled_cpu_has_no_numbers_beside_one_with_it() -> None:
    runs = runs_of(("jpaxos",), replicas=(3, 5), clients=(1_000,))
    counters = counters_of(runs)
    counters.loc[counters["run_id"].isin(runs.query("replicas == 5")["run_id"]), "cpu_s"] = 0.0
    labels = usage_of_hosts(runs, counters).select_traces({"mode": "text"})
    assert [each.xaxis for each in labels if MISSING_VALUE in each.text[0]] == ["x4"]


def test_replica_and_coordinator_of_a_host_are_stacked() -> None:
    runs = runs_of(("spaxos",), clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs))
    for role in ("replica", "coordinator"):
        bars = figure.select_traces({"xaxis": "x", "name": f"S-Paxos {role}"})
        assert {host for trace in bars for host in trace.y} == {*figure.layout.yaxis.categoryarray}
    assert figure.layout.barmode == "stack"


def test_the_leaders_host_is_marked_in_its_label() -> None:
    runs = runs_of(clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs))
    leaders = [label for label in figure.layout.yaxis.categoryarray if "(leader)" in label]
    assert leaders == [
        "<b>JPaxos: host 0 (leader)</b>",
        "<b>S-Paxos: host 0 (leader)</b>",
    ]


def test_bars_show_the_usage_in_the_colour_of_the_protocol() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,))
    counters = counters_of(runs)
    counters["cpu_s"] = 0.01 * (1 + counters["host"])  # In 0.1 s.
    bars = usage_of_hosts(runs, counters).data[0]
    assert list(bars.x) == pytest.approx([0.1, 0.2, 0.3])
    assert bars.marker.color == theme.colour("jpaxos")


def test_panels_have_units_and_the_legend_names_each_role_once() -> None:
    runs = runs_of(clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs))
    assert units_of(figure) == ["cores", "Mbit/s", "Mbit/s"]
    assert legend_of(figure) == ["replica", "coordinator"]


def test_a_bar_refers_to_its_first_run() -> None:
    runs = runs_of(clients=(1_000,), repeats=2)
    runs = runs.set_axis(runs["run_id"].tolist())
    figure = usage_of_hosts(runs, counters_of(runs))
    names = {name for trace in bars_of(figure) for name in trace.customdata}
    assert names == {"jpaxos-3-1000-0", "spaxos-3-1000-0"}


@pytest.mark.system
def test_drawing_does_not_change_the_tables() -> None:
    runs = runs_of(clients=(1_000,))
    counters = counters_of(runs)
    with unchanged(runs, counters):
        usage_of_hosts(runs, counters)


def test_utilization_is_relative_to_each_hosts_own_capacity() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,))
    runs = runs.assign(egress_mbit_s=200.0, slow_hosts="follower link 50%")
    counters = counters_of(runs).assign(network_bytes_out=1e6)  # In 0.1 s: 80 Mbit/s.
    figure = usage_of_hosts(runs, counters)
    assert units_of(figure) == ["cores", "Mbit/s", "% of capacity"]
    assert list(bars_of(figure)[-1].x) == pytest.approx([40, 80, 40])


def test_the_cost_per_request_is_the_load_divided_by_the_throughput() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,)).assign(throughput_rps=5_000.0)
    in_100_ms = {"cpu_s": 0.05, "network_bytes_in": 5e5, "network_bytes_out": 1e6}
    figure = usage_of_hosts(runs, counters_of(runs).assign(**in_100_ms), scale=PER_REQUEST)
    assert [bars.x[0] for bars in bars_of(figure)] == pytest.approx([100, 1_000, 2_000])


def test_many_hosts_are_dots_in_one_row_per_point() -> None:
    runs = runs_of(replicas=(11,), clients=(1_000,), repeats=1)
    counters = counters_of(runs).assign(cpu_s=0.01)  # In 0.1 s.
    counters.loc[counters["host"] == 7, "cpu_s"] = 0.05
    figure = usage_of_hosts(runs, counters)
    assert figure.layout.yaxis.categoryarray == ("JPaxos", "S-Paxos")
    jpaxos, spaxos = figure.select_traces({"xaxis": "x", "mode": "lines+markers"})
    assert sorted(jpaxos.x) == pytest.approx([0.1] * 10 + [0.5])
    assert sorted(spaxos.x) == pytest.approx([0.2] * 10 + [1.0]), "the sum of both roles"
    assert "host 7" in jpaxos.hovertext[jpaxos.x.index(max(jpaxos.x))]
    assert ["leader" in text for text in jpaxos.hovertext] == [
        symbol == "diamond" for symbol in jpaxos.marker.symbol
    ]


def test_the_figure_does_not_grow_with_the_hosts() -> None:
    few, many = (runs_of(replicas=n, clients=(10,), repeats=1) for n in ((3, 5), (9, 11)))
    assert len({usage_of_hosts(each, counters_of(each)).layout.height for each in (few, many)}) == 1


def test_a_baseline_shares_the_panel_of_its_sweep() -> None:
    both = pair_of(sweep(), sweep(modelled_cores=[8])).sweep
    figure = usage_of_hosts(both.runs, counters_of(both.runs), context=both.context)
    assert figure.layout.meta["shape"][0] == 1
    assert ["baseline" in name for name in figure.layout.yaxis.categoryarray] == [True, False] * 2
    assert "8 cores" in " ".join(figure.layout.meta["notes"])


def test_panels_with_equal_ranges_do_not_warn_of_their_scales() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,), repeats=1)
    other = runs.assign(window=77, run_id=runs["run_id"] + "-other")
    both = pd.concat([runs, other], ignore_index=True)
    assert not any(
        "scales" in n for n in usage_of_hosts(both, counters_of(both)).layout.meta["notes"]
    )
