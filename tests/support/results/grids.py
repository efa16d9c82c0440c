"""Synthetic sweeps whose figures are grids of panels."""

from collections.abc import Iterator, Sequence
from itertools import product
from typing import Any

import pandas as pd
import plotly.graph_objects as go

from dashboards.figures.drawing.view import View
from dashboards.figures.latency import latency_by_clients, latency_by_throughput
from dashboards.figures.scatter import custom
from dashboards.figures.throughput import throughput_by_clients
from experiments.analysis.estimates.points import aggregate_repeats
from tests.support.results.result_set import runs_of

SIZES = (1024, 2048, 4096)


def grid_runs(repeats: int = 1, **axes: Sequence[Any]) -> pd.DataFrame:
    """Return runs of 2 protocols, 3 numbers of hosts and 3 loads, for all values of more axes."""
    runs = runs_of(replicas=(3, 5, 7), clients=(1, 10, 100), repeats=repeats)
    parts = [
        runs.assign(
            **dict(zip(axes, values, strict=True)),
            throughput_rps=runs["throughput_rps"] / number,
            run_id=runs["run_id"] + f"-{number}",
        )
        for number, values in enumerate(product(*axes.values()), 1)
    ]
    return pd.concat(parts, ignore_index=True)


def grids() -> Iterator[go.Figure]:
    """Yield grids with shared and own scales, printed values, long names, and many columns."""
    points = aggregate_repeats(grid_runs(2, request_bytes=SIZES, window=(2, 5)))
    yield latency_by_throughput(points)
    yield throughput_by_clients(points, View(x="request_bytes", log_y=True))
    yield latency_by_clients(points)
    cases = ["a follower without a quorum", "the leader's disk is slow", "nothing happens"]
    named = aggregate_repeats(grid_runs(case=cases))
    yield throughput_by_clients(named, View(rows="case"))
    yield custom(named, x="case")
    many = aggregate_repeats(grid_runs(request_bytes=(20, 200, 2000, 20_000, 200_000)))
    yield throughput_by_clients(many, View(columns="request_bytes", rows="replicas"))
