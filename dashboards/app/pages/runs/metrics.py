"""Lists what an axis of the custom figure on the page "Runs" can show: a measure or a setting.

An `Axis` has the column of either in the table of runs, and its title.
"""

from collections.abc import Mapping

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import LATENCIES
from dashboards.figures.scatter import LATENCY, NUMBERS
from experiments.schema.measures import MEASURES


def _metric_axes() -> dict[str, Axis]:
    axes = {}
    for column in MEASURES:
        if column in LATENCIES.values():
            axes[LATENCY] = Axis(LATENCY, "Latency (ms)")
        else:
            axes[column] = Axis.of(column)
    return axes


METRICS: Mapping[str, Axis] = _metric_axes()
"""The axes of the measures. `LATENCY` stands for all percentiles, which another control chooses."""

SETTINGS: Mapping[str, Axis] = {key: Axis.of(key) for key in NUMBERS}
"""The axes of the settings that are numbers."""
