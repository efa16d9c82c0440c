"""The choices on the page "Runs". Its address stores them, so that a link shows the same page."""

import json
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass
from typing import Any
from urllib.parse import parse_qs, urlencode

from dashboards.figures.drawing.builders import Axis
from dashboards.figures.drawing.curves import LATENCIES
from dashboards.figures.scatter import LATENCY, NUMBERS
from experiments.analysis import KEYS
from experiments.schema import MEASURES
from experiments.suite.overrides import as_list

PROTOCOL = "protocol"
LINEAR, LOGARITHMIC = "linear", "log"
ALL_SETTINGS = "all"


@dataclass(frozen=True)
class RunsState:
    """The choices of a reader. An empty text selects a default that fits the results."""

    folders: tuple[str, ...] = ()
    figure: str = ""
    x_axis: str = ""
    """A setting or, for the figure with custom axes, also a measure."""
    y: str = "throughput_rps"
    columns: str = ""
    rows: str = ""
    """The settings of the panels."""
    percentile: str = ""
    x_scale: str = ""
    y_scale: str = ""
    where: tuple[str, ...] = ()
    """The setting values to draw, each as in "replicas=5"."""
    filters: str = ""
    """The filters of the table's columns, as JSON."""
    settings: str = ""
    """`ALL_SETTINGS` if the table also shows the settings that Paxoscope chose."""
    ticked: tuple[str, ...] = ()
    """The ids of the ticked rows of the table. If there are any, only these are drawn."""

    def to_query(self) -> str:
        """Return the query of a link, from `?` on. It holds the choices that are not defaults."""
        default = asdict(RunsState())
        chosen = {key: value for key, value in asdict(self).items() if value != default[key]}
        return f"?{urlencode(chosen, doseq=True)}" if chosen else ""

    @classmethod
    def from_query(cls, query: str) -> RunsState:
        """Return the state that a link describes. Defaults replace invalid values."""
        try:
            parameters = parse_qs(query.removeprefix("?"), max_num_fields=1000)
        except ValueError:  # More fields than any state has.
            return cls()
        return cls.of(parameters)

    @classmethod
    def of(cls, choices: Mapping[str, Any]) -> RunsState:
        """Return the state with these fields, each a text or a list. Invalid ones are left out."""
        allowed: dict[str, Collection[str]] = {
            "x_axis": {*METRICS, *KEYS},
            "y": {*METRICS, *SETTINGS},
            "percentile": LATENCIES,
            "settings": (ALL_SETTINGS,),
            **dict.fromkeys(("columns", "rows"), KEYS),
            **dict.fromkeys(("x_scale", "y_scale"), (LINEAR, LOGARITHMIC)),
        }
        valid: dict[str, Any] = {}
        for key, given in choices.items():
            values = as_list(given)
            if key in ("folders", "ticked", "where"):
                valid[key] = tuple(dict.fromkeys(values))
            elif key in ("figure", "filters") or values[-1] in allowed.get(key, ()):
                valid[key] = values[-1]
        return cls(**valid)

    @property
    def filter_model(self) -> dict[str, Any]:
        """The filters in AG Grid's format. Empty if they are not a JSON object."""
        try:
            model = json.loads(self.filters or "{}")
        except ValueError:
            return {}
        return model if isinstance(model, dict) else {}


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
