"""Stores the choices on the page of runs in its address, so that a link shows the same page."""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any
from urllib.parse import parse_qs, urlencode

from dashboards.app.pages.runs.metrics import METRICS, SETTINGS
from dashboards.plots.curves import KEYS, LATENCIES

PROTOCOL = "protocol"


@dataclass(frozen=True)
class RunsState:
    """The choices of a reader. An empty text selects a default that fits the results."""

    folders: tuple[str, ...] = ()
    figure: str = ""
    x: str = ""
    y: str = "throughput_rps"
    percentile: str = "p99"
    facet: str = ""
    """The setting by which the figure is split, with a panel for each of its values."""
    filters: str = ""
    """The filters of the table's columns, as JSON."""
    ticked: tuple[str, ...] = ()
    """The ids of the ticked rows of the table. If there are any, only these are drawn."""

    def to_query(self) -> str:
        """Return the query of a link, from `?` on. It holds the choices that are not defaults."""
        default = asdict(RunsState())
        chosen = {key: value for key, value in asdict(self).items() if value != default[key]}
        return f"?{urlencode(chosen, doseq=True)}" if chosen else ""

    @classmethod
    def from_query(cls, query: str) -> "RunsState":
        """Return the state that a link describes. Defaults replace invalid values."""
        try:
            parameters = parse_qs(query.removeprefix("?"), max_num_fields=1000)
        except ValueError:  # More fields than any state has.
            return cls()
        allowed = {
            "x": {*METRICS, *SETTINGS},
            "y": {*METRICS, *SETTINGS},
            "percentile": set(LATENCIES),
            "facet": set(KEYS),
        }
        choices: dict[str, Any] = {}
        for key, values in parameters.items():
            if key in ("folders", "ticked"):
                choices[key] = tuple(dict.fromkeys(values))
            elif key in ("figure", "filters") or values[-1] in allowed.get(key, ()):
                choices[key] = values[-1]
        return cls(**choices)

    @property
    def filter_model(self) -> dict[str, Any]:
        """The filters as the table, an AG Grid, takes them. Empty if they are no JSON object."""
        try:
            model = json.loads(self.filters or "{}")
        except ValueError:
            return {}
        return model if isinstance(model, dict) else {}


def filter_by(settings: Mapping[str, Any]) -> str:
    """Return the filters that leave only the points with these settings."""
    model: dict[str, dict[str, Any]] = {}
    for key, value in settings.items():
        if isinstance(value, str):
            model[key] = {"filterType": "text", "type": "equals", "filter": value}
        else:
            model[key] = {"filterType": "number", "type": "equals", "filter": float(value)}
    return json.dumps(model) if model else ""
