from itertools import product
from typing import Any

import pandas as pd
import pytest

from dashboards.figures.drawing.layout import Layout, View, place_settings
from dashboards.figures.scatter import custom
from experiments.analysis.comparison_table.dimensions import repeats_protocol
from experiments.analysis.estimates.points import aggregate_repeats
from experiments.analysis.sweep_context import NO_SUITE
from experiments.errors import InputError
from experiments.schema.peak_roles import AT, BELOW
from tests.support.results.result_set import runs_of

PROTOCOLS = ["jpaxos", "spaxos"]
POINT = aggregate_repeats(runs_of(("jpaxos",), clients=(10,), repeats=1)).iloc[0].to_dict()


def points_of(*settings: dict[str, Any]) -> pd.DataFrame:
    return pd.DataFrame([POINT | each for each in settings])


def grid(*cases: dict[str, Any], **axes: list[Any]) -> pd.DataFrame:
    """Return a point for each combination of the axes, in each case."""
    combinations = [dict(zip(axes, values, strict=True)) for values in product(*axes.values())]
    return points_of(*(each | case for case in cases or [{}] for each in combinations))


def legend(layout: Layout) -> list[str]:
    return list(dict.fromkeys(curve.name for panel in layout.panels for curve in panel.curves))


SWEEP = grid(protocol=PROTOCOLS, replicas=[3, 5, 7], request_bytes=[1024, 2048], clients=[2, 24])


def test_the_load_is_on_the_x_axis_and_the_next_two_settings_have_panels() -> None:
    layout = place_settings(SWEEP, NO_SUITE)
    assert (layout.x, layout.rows, layout.columns) == ("clients", "replicas", "request_bytes")
    assert (layout.shape, layout.printed) == ((3, 2), [])
    assert legend(layout) == ["JPaxos", "S-Paxos"]
    assert layout.panels[3].settings == {"replicas": 5, "request_bytes": 2048}
    assert sum(len(panel.points) for panel in layout.panels) == len(SWEEP)


def test_a_further_setting_has_a_printed_value_that_the_view_changes() -> None:
    points = pd.concat([SWEEP.assign(window=window) for window in (4, 16)])
    (printed,) = place_settings(points, NO_SUITE).printed
    assert printed[:3] == ("window", 4, [4, 16])
    changed = place_settings(points, NO_SUITE, View(where={"window": "16"}))
    assert set(changed.points["window"]) == {16}
    assert changed.printed[0].values == [4, 16]
    assert "16" in changed.note


def test_a_filter_of_one_value_is_printed_and_frees_its_panels() -> None:
    layout = place_settings(
        SWEEP, NO_SUITE, View(where={"request_bytes": 1024, "replicas": [3, 7]})
    )
    assert [each.setting for each in layout.printed] == ["request_bytes"]
    assert [panel.settings for panel in layout.panels] == [{"replicas": 3}, {"replicas": 7}]


def test_a_view_moves_the_settings() -> None:
    layout = place_settings(SWEEP, NO_SUITE, View(x="replicas", columns="clients"))
    assert (layout.x, layout.rows, layout.columns) == ("replicas", "request_bytes", "clients")


def test_with_a_constant_load_another_setting_is_on_the_x_axis() -> None:
    assert place_settings(grid(protocol=PROTOCOLS, window=[1, 4]), NO_SUITE).x == "window"
    by_disk = place_settings(grid(disk=["ssd", "hdd"]), NO_SUITE)
    assert (by_disk.x, by_disk.is_x_numeric) == ("disk", False)


def test_a_value_that_means_no_limit_has_no_place_on_a_scale() -> None:
    assert not place_settings(grid(egress_mbit_s=[0.0, 10.0, 100.0]), NO_SUITE).is_x_numeric


def test_a_case_has_one_place_for_all_its_settings() -> None:
    slow = {"case": "slow", "egress_mbit_s": 10.0, "ingress_mbit_s": 10.0, "window": 1}
    fast = {"case": "fast", "egress_mbit_s": 99.0, "ingress_mbit_s": 99.0, "window": 8}
    layout = place_settings(grid(slow, fast, protocol=PROTOCOLS, clients=[1, 10]), NO_SUITE)
    assert (layout.rows, layout.columns, layout.printed) == ("", "case", [])


def test_settings_that_change_together_without_a_name_are_both_named() -> None:
    together = [{"replicas": 3, "window": 1}, {"replicas": 5, "window": 8}]
    first, _ = place_settings(grid(*together, clients=[1, 10]), NO_SUITE).panels
    assert first.labels == ["3 hosts, ordering window 1"]


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        (("JPaxos", "spaxos"), ["JPaxos", "S-Paxos"]),
        (("JPaxos, tuned", "offloaded"), ["JPaxos, tuned", "S-Paxos, offloaded"]),
    ],
)
def test_cases_with_one_protocol_each_share_a_panel(names: Any, expected: list[str]) -> None:
    cases = [{"case": name, "protocol": each} for name, each in zip(names, PROTOCOLS, strict=True)]
    layout = place_settings(grid(*cases, clients=[1, 10]), NO_SUITE)
    assert (len(layout.panels), legend(layout)) == (1, expected)


def test_cases_that_set_the_load_and_the_hosts_are_not_joined_as_loads() -> None:
    cases = [{"case": f"n = {n}", "replicas": n, "clients": 10 * n} for n in (3, 5)]
    layout = place_settings(grid(*cases, protocol=PROTOCOLS), NO_SUITE, x="clients")
    assert {len(curve.records) for panel in layout.panels for curve in panel.curves} == {1}


def test_settings_chosen_by_a_search_need_no_axis_or_panel() -> None:
    searched = [
        {"replicas": n, "clients": n * clients, "window": n, "peak_role": role}
        for n in (3, 5)
        for clients, role in ((1, BELOW), (10, AT))
    ]
    points = grid(*searched, protocol=PROTOCOLS).assign(tuned="clients window")
    at_peaks = place_settings(points, NO_SUITE)
    assert (at_peaks.x, len(at_peaks.panels)) == ("replicas", 1)
    assert set(at_peaks.points["peak_role"]) == {AT}
    assert at_peaks.note
    along_loads = place_settings(points, NO_SUITE, x="clients")
    assert (along_loads.columns, len(along_loads.points)) == ("replicas", len(points))


def test_a_gap_of_the_sweep_is_an_empty_panel() -> None:
    layout = place_settings(SWEEP.query("replicas < 7 or request_bytes == 1024"), NO_SUITE)
    assert [panel.points.empty for panel in layout.panels] == [False] * 5 + [True]


def test_numbers_in_names_are_ordered_by_value() -> None:
    layout = place_settings(grid(case=["10 ms", "5 ms", "1,000 ms"]), NO_SUITE)
    assert layout.x_labels == ["5 ms", "10 ms", "1,000 ms"]


@pytest.mark.parametrize(
    ("choices", "advice"),
    [
        ({"x": "replica"}, "replicas"),
        ({"rows": "replicas", "columns": "replicas"}, "differ"),
        ({"where": {"replicas": 4}}, "3, 5, 7"),
        ({"where": {"replicas": []}}, "at least one"),
        ({"where": "replicas=3"}, "map"),
        ({"percentile": "p42"}, "p99"),
        ({"log_y": "yes"}, "True"),
    ],
)
def test_a_bad_choice_is_refused_in_one_line(choices: dict[str, Any], advice: str) -> None:
    with pytest.raises(InputError, match=advice) as raised:
        place_settings(SWEEP, NO_SUITE, View(**choices))
    assert "\n" not in str(raised.value)


def test_a_case_repeats_only_whole_words_of_its_protocol() -> None:
    assert repeats_protocol("s-paxos", "spaxos")
    assert not repeats_protocol("a", "jpaxos")


def test_the_title_of_a_case_says_if_it_alone_was_simulated() -> None:
    runs = runs_of(repeats=1)
    cases = runs.assign(case="a", backend="ray"), runs.assign(case="b", backend="simulation")
    layout = place_settings(aggregate_repeats(pd.concat(cases, ignore_index=True)), NO_SUITE)
    assert ["simulated" in panel.labels[0] for panel in layout.panels] == [False, True]


def test_a_facet_that_is_also_the_x_axis_is_dropped() -> None:
    points = aggregate_repeats(runs_of(replicas=(3, 5), clients=(10,), repeats=1))
    assert not custom(points, x="replicas", facet="replicas").layout.meta["columns"]
