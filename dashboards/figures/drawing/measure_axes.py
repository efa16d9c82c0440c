"""The two axes of a first-screen figure, with readable labels and units."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import pandas as pd

from dashboards.figures.drawing.builders import spaced_ticks
from dashboards.figures.drawing.curves import Curve
from dashboards.figures.drawing.facets import can_share, setting_axis
from dashboards.figures.drawing.grid import Json, wrapped
from dashboards.figures.drawing.layout import Layout, Panel
from dashboards.figures.style import theme
from experiments.analysis import LOADS, PEAK, PROTOCOL, REGION, Floats
from experiments.schema import MEASURES, MEDIAN, THROUGHPUT, has_rates
from experiments.text import round_significant, setting_heading, value_texts, value_texts_among

_HEADROOM = 1.12
_LOG_MARGIN = 0.06
"""The room beyond the values, as a factor and as a share of a logarithmic axis."""

_GUIDE_ROOM = 1.25
_GUIDE_SHARE_MIN = 1 / 3
"""An axis reaches this factor above a guide. It is logarithmic if a guide would be lower than this
share of its height, where the curves around the guide could not be told apart."""

_LOG_STEPS = ((1,), (1, 3), (1, 2, 5), (1, 1.5, 2, 3, 4, 5, 7))
"""The ticks of a power of ten, from the fewest to the most."""

_TICK_CHARACTERS = 70
"""How many characters of tick labels fit across all panels."""

_GRID_ONLY = {
    "tickformat": theme.FULL_TICKS,
    "showline": False,
    "ticks": "",
    "ticklabelstandoff": 4,
}
_TICKS_ONLY = {"tickformat": theme.FULL_TICKS, "showgrid": False}


class SettingAxis:
    """The x axis of a layout: a scale for a number, and otherwise names."""

    def __init__(self, layout: Layout) -> None:
        points = layout.points
        self._key = layout.x or REGION
        self.has_scale = layout.is_x_numeric and layout.has_lines
        self._names: Mapping[str, str] = {}
        self._contenders = _uneven_contenders(layout)
        if self.has_scale:
            self.layout = _scale(layout)
        else:
            labels = {label: label for label in self._contenders or layout.x_labels}
            if not layout.x:
                labels = value_texts(REGION, sorted(set(points[REGION])))
            length = max(8, _TICK_CHARACTERS // (layout.shape[1] * len(labels)))
            self._names = {key: wrapped(text, length) or " " for key, text in labels.items()}
            names = theme.categories(pd.Series(list(self._names.values())))
            self.layout = names | {"range": [-0.5, len(labels) - 0.5]}
        self.has_groups = not self.has_scale and any(map(self._shares_places, layout.panels))
        """Whether several curves stand side by side at one name."""

    def places(self, curve: Curve) -> list[Any]:
        """Return where the points of a curve are on this axis."""
        if self._contenders:
            return [self._names[curve.name]] * len(curve.rows)
        if not self.has_scale:
            column = curve.rows[REGION if self._key == REGION else "x_label"]
            return [self._names[each] for each in column]
        values = curve.rows[self._key]
        return list(values.where(values > 0) if self.layout.get("type") == "log" else values)

    def _shares_places(self, panel: Panel) -> bool:
        places = [place for curve in panel.curves for place in self.places(curve)]
        return len(set(places)) < len(places)


class ThroughputAxis:
    """The x axis of latency curves, in place of their load. It leaves room for their peaks.

    An open loop is at its offered rate, from which its throughput differs only by chance.
    """

    has_scale = True
    has_groups = False

    def __init__(self, layout: Layout) -> None:
        self.has_peaks = has_rates(layout.points)
        self._column = layout.x if self.has_peaks else THROUGHPUT
        values = _values(layout.points, [self._column])
        if self.has_peaks:
            values = np.append(values, [peak.estimate.value for peak in layout.points[PEAK]])
            values = np.append(values, layout.operating_point.rate_rps)
        title = MEASURES[THROUGHPUT].title
        axis = log_axis(title, values) if layout.view.log_x else linear_axis(title, values)
        self.layout = {key: axis[key] for key in axis if key not in _GRID_ONLY} | _TICKS_ONLY

    def places(self, curve: Curve) -> list[Any]:
        """Return where the points of a curve are on this axis."""
        return curve.rows[self._column].tolist()


def _uneven_contenders(layout: Layout) -> list[str]:
    """Return the curves' names if groups by protocol would differ in size, and so leave gaps."""
    curves = {curve.name: curve for panel in layout.panels for curve in panel.curves}
    if layout.x != PROTOCOL or any(curve.is_baseline for curve in curves.values()):
        return []
    sizes = Counter(curve.protocol for curve in curves.values())
    return list(curves) if len(set(sizes.values())) > 1 else []


def _scale(layout: Layout) -> Json:
    """Return the axis of a number. A unit that all ticks have moves into its title."""
    values = np.unique(layout.points[layout.x].to_numpy(float))
    usual = setting_axis(layout)
    is_log = usual.is_log and values[0] > 0 if layout.view.log_x is None else layout.view.log_x
    axis = replace(usual, is_log=is_log).fitted(values, is_setting=True)
    title = setting_heading(layout.x, layout.points["service"], layout.points)
    ticks = axis.get("tickvals") or spaced_ticks(values, is_log=is_log)
    texts = list(
        value_texts_among(layout.x, ticks, layout.points, layout.context.baseline).values()
    )
    unit, *other_units = {text.partition(" ")[2] for text in texts}
    if unit and not other_units:
        title = f"{title} ({unit})"
        texts = [text.partition(" ")[0] for text in texts]
    if "tickvals" in axis or other_units:
        axis |= {"tickvals": ticks, "ticktext": texts}
    return axis | {"title": {"text": title}, "showgrid": False}


def measure_axes(
    layout: Layout,
    columns: Sequence[str],
    guides: Sequence[float],
    *,
    has_lines: bool,
    subject: str,
) -> list[tuple[Json, str]]:
    """Return the y axis of each panel for some measures, and the name of its scale.

    All panels share it, unless that makes bars too small. Then only panels that differ in just the
    subject do. Each axis also has room for horizontal lines at the `guides`.
    """
    panels = layout.panels
    values = [_values(panel.points, columns) for panel in panels]
    names = ["y"] * len(panels)
    if not (has_lines or can_share(values)):
        others = [key for key in (layout.rows, layout.columns) if key and key != subject]
        names = [repr([panel.settings[key] for key in others]) for panel in panels]
    axes = {}
    for name in set(names):
        sharing = [panel for panel, own in zip(panels, names, strict=True) if own == name]
        axes[name] = _measure_axis(layout, sharing, columns, guides, has_lines=has_lines)
    return [(axes[name], name) for name in names]


def _measure_axis(
    layout: Layout,
    panels: Sequence[Panel],
    columns: Sequence[str],
    guides: Sequence[float],
    *,
    has_lines: bool,
) -> Json:
    measure = MEASURES[columns[0]]
    is_plain = measure.column == MEDIAN or len(columns) > 1  # The legend names the percentiles.
    title = f"{'Latency' if is_plain else measure.label} ({measure.unit})"
    ends = [f"{columns[0]}_low", f"{columns[0]}_high"]
    values = np.concatenate([_values(panel.points, [*columns, *ends]) for panel in panels])
    values = np.append(values, [factor * each for each in guides for factor in (1, _GUIDE_ROOM)])
    curves = [_values(curve.rows, columns) for panel in panels for curve in panel.curves]
    # Bars stand on zero, and so does every throughput along the load. So only their tops count.
    if not has_lines or (layout.x in LOADS and measure.column == THROUGHPUT):
        curves = [curve[curve == curve.max(initial=0.0)] for curve in curves]
    is_wide = theme.spans_widely(np.concatenate([guides, *curves]))
    is_wide |= any(each < _GUIDE_SHARE_MIN * values.max() for each in guides)
    is_log = is_wide if layout.view.log_y is None else layout.view.log_y
    axis = log_axis(title, values) if is_log else linear_axis(title, values)
    return axis if len(values) else axis | {"showticklabels": False}


def linear_axis(title: str, values: Floats) -> Json:
    """Return a y axis from zero for some values. `title` ends with the unit in parentheses."""
    top = _HEADROOM * np.nanmax(values, initial=0.0) or 1.0
    return {"title": {"text": title}, "range": [0, float(top)], "nticks": 6, **_GRID_ONLY}


def log_axis(title: str, values: Floats) -> Json:
    """Return a logarithmic y axis for some values, if any of them is above zero."""
    positive = values[values > 0]
    if not len(positive):
        return linear_axis(title, values)
    low, high = np.log10([positive.min(), positive.max()])
    margin = max(_LOG_MARGIN * (high - low), _LOG_MARGIN)
    ends = float(low - margin), float(high + 2 * margin)
    scale = {"type": "log", "range": list(ends), "tickvals": _log_ticks(*ends)}
    return {"title": {"text": title}, **scale, **_GRID_ONLY}


def _values(points: pd.DataFrame, columns: Sequence[str]) -> Floats:
    values: Floats = points[list(columns)].to_numpy(float).ravel()
    return values[np.isfinite(values)]


def _log_ticks(low: float, high: float) -> list[float]:
    """Return the fewest round values between two powers of ten that are enough for a scale."""
    powers = range(math.floor(low), math.ceil(high) + 1)
    for steps in _LOG_STEPS:
        ticks = [step * 10.0**power for power in powers for step in steps]
        within = [tick for tick in ticks if low <= math.log10(tick) <= high]
        if len(within) >= theme.LOG_TICKS_MIN:
            return within
    return [
        round_significant(10**place)
        for place in np.linspace(low, high, theme.LOG_TICKS_MIN + 2)[1:-1]
    ]
