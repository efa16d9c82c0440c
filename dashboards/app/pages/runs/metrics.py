"""Lists the metrics and settings that an axis can show, with their titles."""

from collections.abc import Mapping

from dashboards.plots.builders import Axis
from dashboards.plots.curves import LATENCIES
from dashboards.plots.scatter import LATENCY, NUMBERS
from experiments.results.measures import MEASURES

METRICS: Mapping[str, Axis] = dict(
    (LATENCY, Axis(LATENCY, "Latency (ms)")) if key in LATENCIES.values() else (key, Axis.of(key))
    for key in MEASURES
)
"""The measured columns, with one entry for all of the latency. Each has an interval."""

SETTINGS: Mapping[str, Axis] = {key: Axis.of(key) for key in NUMBERS}
"""The settings that are numbers."""
