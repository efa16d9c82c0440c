import pandas as pd
import pytest

from dashboards.plots.host_usage import PANELS, usage_of_hosts
from dashboards.style import theme
from tests.dashboards.result_set import counters_of, legend_of, runs_of, unchanged, with_data

pytestmark = pytest.mark.slow


def test_only_the_runs_with_the_most_clients_are_shown() -> None:
    runs = runs_of(clients=(1, 1_000))
    figure = usage_of_hosts(runs, counters_of(runs))
    shown = [name for trace in with_data(figure) for name in trace.customdata]
    assert set(runs.loc[shown, "clients"]) == {1_000}


def test_usage_is_the_median_of_the_repeats_with_its_interval() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,), repeats=3)
    counters = counters_of(runs)
    for repeat, cores in enumerate((0.2, 0.9, 0.5)):
        one = counters["run_id"] == runs["run_id"][repeat]
        counters.loc[one, "cpu_s"] = cores / 10
    bars = usage_of_hosts(runs, counters).data[1]
    assert (bars.x[0], bars.error_x.arrayminus[0]) == pytest.approx((0.5, 0.3))
    assert "CPU (cores): 0.500 (0.200\N{EN DASH}0.900)" in bars.hovertext[0]


def test_cpu_without_a_model_has_no_panel() -> None:
    runs = runs_of(clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs).assign(cpu_s=0.0))
    assert [axis.title.text for axis in figure.select_xaxes()] == [*PANELS.values()][1:]


def test_a_case_without_a_modelled_cpu_says_so_beside_one_with_it() -> None:
    runs = runs_of(("jpaxos",), replicas=(3, 5), clients=(1_000,))
    counters = counters_of(runs)
    counters.loc[counters["run_id"].isin(runs.query("replicas == 5")["run_id"]), "cpu_s"] = 0.0
    notes = usage_of_hosts(runs, counters).layout.annotations
    assert [note.xref for note in notes if note.text == theme.NOT_MODELLED] == ["x4"]


def test_replica_and_coordinator_of_a_host_are_stacked() -> None:
    runs = runs_of(("spaxos",), clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs))
    for role in ("replica", "coordinator"):
        bars = figure.select_traces({"xaxis": "x", "name": f"S-Paxos {role}"})
        assert {host for trace in bars for host in trace.y} == {*figure.layout.yaxis.categoryarray}
    assert figure.layout.barmode == "stack"


def test_the_leaders_host_is_marked_in_label_and_bar() -> None:
    runs = runs_of(clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs))
    leaders = [label for label in figure.layout.yaxis.categoryarray if "(leader)" in label]
    assert leaders == [
        "<b>JPaxos: host 0 (leader)</b>",
        "<b>S-Paxos: host 0 (leader)</b>",
    ]
    hatched = [trace for trace in with_data(figure) if "/" in trace.marker.pattern.shape]
    assert all(len(trace.y) == 1 for trace in hatched)
    # One in JPaxos, two in S-Paxos (replica and coordinator), in each of the three panels.
    assert len(hatched) == 9


def test_bars_show_the_usage_in_the_colour_of_the_protocol() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,))
    counters = counters_of(runs)
    counters["cpu_s"] = 0.01 * (1 + counters["host"])  # In 0.1 s.
    followers, leader = usage_of_hosts(runs, counters).data[:2]
    assert [*leader.x, *followers.x] == pytest.approx([0.1, 0.2, 0.3])
    assert leader.marker.color == theme.colour("jpaxos")


def test_panels_have_units_and_the_legend_names_each_role_once() -> None:
    runs = runs_of(clients=(1_000,))
    figure = usage_of_hosts(runs, counters_of(runs))
    assert [axis.title.text for axis in figure.select_xaxes()] == list(PANELS.values())
    assert legend_of(figure) == ["replica", "coordinator"]


def test_a_bar_refers_to_its_first_run_and_shows_changed_settings() -> None:
    runs = runs_of(clients=(1_000,), repeats=2).assign(window=77)
    runs = runs.set_axis(runs["run_id"].tolist())
    figure = usage_of_hosts(runs, counters_of(runs))
    names = {name for trace in with_data(figure) for name in trace.customdata}
    assert names == {"jpaxos-3-1000-0", "spaxos-3-1000-0"}
    assert all("window: 77" in text for trace in with_data(figure) for text in trace.hovertext)


def test_drawing_does_not_change_the_tables() -> None:
    runs = runs_of(clients=(1_000,))
    counters = counters_of(runs)
    with unchanged(runs, counters):
        usage_of_hosts(runs, counters)


def test_the_limit_of_a_host_is_marked_if_usage_is_near_it() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,)).assign(egress_mbit_s=100.0, ingress_mbit_s=1e6)
    counters = counters_of(runs).assign(network_bytes_out=1e6)  # In 0.1 s: 80 Mbit/s.
    figure = usage_of_hosts(runs, counters)
    assert "limit: 100" in [note.text for note in figure.layout.annotations]
    assert [line.x0 for line in figure.layout.shapes] == [100.0]


def test_limits_that_differ_between_hosts_are_not_marked() -> None:
    runs = runs_of(clients=(1_000,))
    runs["egress_mbit_s"] = (runs["protocol"] == "jpaxos").map({True: 100.0, False: 90.0})
    counters = counters_of(runs).assign(network_bytes_out=1e6)
    assert not usage_of_hosts(runs, counters).layout.shapes


def test_panels_with_equal_ranges_do_not_warn_of_their_scales() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,), repeats=1)
    other = runs.assign(window=77, run_id=runs["run_id"] + "-other")
    both = pd.concat([runs, other], ignore_index=True)
    assert not any(
        "scales" in n for n in usage_of_hosts(both, counters_of(both)).layout.meta["notes"]
    )
