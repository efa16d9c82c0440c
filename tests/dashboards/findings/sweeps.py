"""Synthetic sweeps of any settings, whose results a test chooses."""

from collections.abc import Callable, Sequence
from itertools import product
from typing import Any

import pandas as pd

from tests.dashboards.result_set import at_peak, runs_of


def sweep_of(
    results: Callable[..., dict[str, Any]] = lambda **_: {}, **axes: Sequence[Any]
) -> pd.DataFrame:
    """Return a run at its peak for each combination. `results` gives columns from its settings."""
    axes = {"protocol": ["jpaxos", "spaxos"], **axes}
    (usual,) = at_peak(runs_of(("jpaxos",), clients=(100,), repeats=1)).to_dict("records")
    rows = []
    for number, values in enumerate(product(*axes.values())):
        settings = dict(zip(axes, values, strict=True))
        rows.append({**usual, "run_id": f"run-{number}", **settings, **results(**settings)})
    return pd.DataFrame(rows)
