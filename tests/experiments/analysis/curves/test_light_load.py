"""A price is marked if one of its runs had a resource over a third busy, above its idle load."""

import pandas as pd
import pytest

from dashboards.figures.ratio_maps import price_map
from experiments.analysis.comparison_table.frame import as_frame
from experiments.analysis.curves.light_load import is_busy
from experiments.analysis.estimates.cell import WARNED
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.text.headline import headline_of
from experiments.text.text_table import text_table_of
from tests.support.sweeps import at_equal_load, speedup_by_hosts, sweep_of, with_price

CPU, LINK = "CPU of the leader", "uplink of the leader"
QUOTA = {"host_cores": 0.1, "ray_cores": 0.01}


@pytest.mark.parametrize(
    ("resource", "share", "hosts", "expected"),
    [
        (LINK, 0.33, {}, False),
        (LINK, 0.34, {}, True),
        (CPU, 0.4, {}, True),
        (CPU, 0.5, QUOTA, False),
        (CPU, 0.8, QUOTA, True),
        (LINK, 0.5, QUOTA, True),
        ("", float("nan"), {}, False),
    ],
)
def test_only_the_load_above_idle_counts(resource, share, hosts, expected) -> None:
    row = {"protocol": "jpaxos", "busiest_resource": resource, "busiest_share": share, **hosts}
    assert is_busy(row) == expected


def with_busy_baseline(where: str, **axes) -> pd.DataFrame:
    runs = at_equal_load(sweep_of(speedup_by_hosts, **axes), with_price)
    is_busy_run = runs.eval(f"protocol == 'jpaxos' and arrival_rate_rps == 100 and {where}")
    runs.loc[is_busy_run, "busiest_share"] = 0.48
    return runs


@pytest.mark.parametrize("is_marked", [False, True])
def test_the_price_has_the_mark_in_every_output(*, is_marked: bool) -> None:
    sweep = Sweep(with_busy_baseline(f"replicas == {3 if is_marked else 5}"), NO_SUITE)
    table = sweep.table()
    _, spaxos = as_frame(table).to_dict("records")
    assert (WARNED in spaxos["latency_vs_protocol_marks"]) == is_marked
    assert WARNED not in spaxos["throughput_vs_protocol_marks"] + spaxos["latency_ms_p50_marks"]
    assert headline_of(sweep, table).answer.count("about 1.5") == is_marked
    notes = [note for note in text_table_of(sweep, table, 10).footnotes if note.mark == WARNED]
    assert ["48%" in note.caveats[0].detail for note in notes] == [True] * is_marked


def test_the_map_marks_only_the_busy_cell() -> None:
    axes = {"replicas": [3, 5], "request_bytes": [100, 1000]}
    sweep = Sweep(with_busy_baseline("replicas == 5 and request_bytes == 1000", **axes), NO_SUITE)
    figure = price_map(sweep.points)
    texts = [text for trace in figure.data if "text" in trace for text in trace.text or ()]
    assert sum(WARNED in str(text) for text in texts) == 1
