"""Checks the figures of a run on real hosts against physics, and against each other."""

from collections.abc import Mapping

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import pytest

from dashboards.figures.host_load import host_load
from dashboards.figures.host_usage import ABSOLUTE, PER_REQUEST, usage_of_hosts
from dashboards.figures.time_series.run import run_over_time
from experiments.metrics.measurement_window import measured_window
from experiments.metrics.node_usage import usage_by_node
from experiments.schema.rows import Run, cell
from experiments.suite.run_config import config_of

ERROR_SHARE = 0.05
"""A shaped link may send a burst, and a busy actor is sampled late at the ends of the window."""


def bars_by_host(figure: go.Figure, resource: str) -> pd.DataFrame:
    """Return the bars of one panel of "Load per host", with a column for each role."""
    (axis,) = (each for each in figure.select_xaxes() if each.title.text.startswith(resource))
    bars = figure.select_traces({"type": "bar", "xaxis": axis.plotly_name.replace("axis", "")})
    return pd.DataFrame({each.name.split()[-1]: list(each.x) for each in bars})


def assert_conserved(run: Run, tables: Mapping[str, pd.DataFrame]) -> None:
    """Check a run in which each host had its own node, with a link of a known rate."""
    runs, counters = pd.DataFrame([run]), tables["counters"]
    nodes = usage_by_node(config_of(run), counters).query("host >= 0").sort_index()
    relative = usage_of_hosts(runs, counters)
    absolute = usage_of_hosts(runs, counters, scale=ABSOLUTE)
    per_request = usage_of_hosts(runs, counters, scale=PER_REQUEST)
    over_time = run_over_time(
        runs.iloc[0], tables["timeline"], tables["latency"], counters, tables["events"]
    )
    for resource, direction in (("Outbound", "out"), ("Inbound", "in")):
        column = f"network_mbit_s_{direction}"
        on_wire = nodes[column].to_numpy()
        assert _stacks(absolute, resource) == pytest.approx(on_wire)
        assert _stacks(relative, resource) == pytest.approx(100 * on_wire / run["link_mbit_s"])
        assert _means(over_time, f"Network {direction}", run) == pytest.approx(sorted(on_wire))
        assert cell(run, f"{column}_leader_host") == pytest.approx(on_wire[0])
    assert _stacks(per_request, "Outbound").sum() == pytest.approx(run["bytes_per_request"])
    assert _stacks(per_request, "CPU").sum() == pytest.approx(run["cpu_us_per_request"])
    assert _means(over_time, "CPU", run) == pytest.approx(sorted(_stacks(absolute, "CPU")))
    shares = np.array([_stacks(relative, each) for each in ("CPU", "Inbound", "Outbound")])
    assert shares.max() <= 100 * (1 + ERROR_SHARE)
    busiest = host_load(runs, counters).hosts.query("leads")["used"].item()
    assert busiest == pytest.approx(min(shares[:, 0].max(), 100))


def _stacks(figure: go.Figure, resource: str) -> np.ndarray:
    return bars_by_host(figure, resource).sum(axis=1).to_numpy()


def _means(figure: go.Figure, title: str, run: Run) -> list[float]:
    """Return the hosts' sorted means over the measurement window, in a panel of "Over time"."""
    (axis,) = (each for each in figure.select_yaxes() if each.title.text.startswith(title))
    lines = figure.select_traces({"yaxis": axis.plotly_name.replace("axis", "")})
    _, length_s = measured_window(run)  # The time axis is 0 at its start.
    by_time = (pd.Series(each.y, each.x) for each in lines if "limit" not in each.name)
    return sorted(line.loc[0:length_s].mean() for line in by_time)
