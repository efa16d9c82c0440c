"""Defines what all figures share: colours, fonts, axes, number formats and templates.

A function that draws a figure is decorated with `plot`. It starts from `figure` or `panels`, and
takes its axes, lines and markers from the functions here, which return dicts for Plotly. Where a
function takes a `protocol`, that may also name a `Variant`. A `rank` numbers the combinations of
settings in a figure, from 0.

There is a light and a dark template. Colours that a figure sets itself are visible on both:
see `colour`, `with_opacity`, `MUTED` and `NEUTRAL_BACKGROUND`.
"""

import re
import zlib
from collections.abc import Callable, Iterable, Mapping
from functools import update_wrapper
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import plotly.graph_objects as go
import plotly.io
from numpy.typing import ArrayLike
from plotly.subplots import make_subplots

from experiments.schema import RunOrPoint, Variant
from experiments.storage import (
    built_in_protocols,
    find_presentation,
    presented_protocols,
    protocol_name,
)
from experiments.text import figure_text, measure_text, shorten

FONT = "Inter, system-ui, -apple-system, 'Segoe UI', Roboto, 'Helvetica Neue', Arial, sans-serif"


class Scheme(NamedTuple):
    """Colours of pages and figures."""

    page: str
    paper: str
    """Background of figures, and of the cards on a page."""
    ink: str
    muted: str
    """Colour of axes and of secondary text."""
    link: str
    grid: str
    edge: str
    """Colour of the borders of buttons and inputs."""
    hatching: str
    """Colour of the stripes on bars. It contrasts with the colours and tints of all protocols."""


SCHEMES = {
    "light": Scheme(
        page="#f6f7f9",
        paper="#ffffff",
        ink="#1f2933",
        muted="#52606d",
        link="#0b63c5",
        grid="#e4e7eb",
        edge="#cfd6de",
        hatching="#101418",
    ),
    "dark": Scheme(
        page="#101113",
        paper="#1a1b1e",
        ink="#dee2e6",
        muted="#a6adb5",
        link="#4dabf7",
        grid="#343a42",
        edge="#434a54",
        hatching="#fefeff",
    ),
}

MUTED = "#74808d"
"""Colour of lines and marks that belong to no protocol, for both schemes."""

NEUTRAL_BACKGROUND = "rgba(116, 128, 141, 0.16)"
"""Colour of highlighted areas, slightly different from the paper of both schemes."""

FAULT_BACKGROUND = "rgba(204, 121, 167, 0.2)"
"""Background of the time during which a fault lasts."""

CLEAR = "rgba(0, 0, 0, 0)"

HEIGHT_PIXELS = 460
"""Default height of a figure."""

TITLE_PIXELS = 24
"""Height that a figure reserves for its title."""

_TOP_LEFT = {
    "x": 0,
    "xref": "container",
    "xanchor": "left",
    "y": 1,
    "yref": "container",
    "yanchor": "top",
    "pad": {"t": 8, "l": 12},
}
"""Position of the title: in the corner, where it does not cover the labels above a panel."""


NOT_MODELLED = "not modelled"
"""Shown instead of the CPU usage of a simulated run that charges no CPU time."""

SCREEN_ONLY = "screen only"
"""Marks what a figure for a paper leaves out: the `name` of an annotation, or a trace's `meta`."""

CATEGORY_AXIS = {"type": "category", "showgrid": False, "ticks": ""}
"""An axis of names, such as those of bars. It has no scale, and so no grid."""

LEGEND_BELOW = {"orientation": "h", "x": 0, "y": 0, "yref": "container", "yanchor": "bottom"}
"""A legend along the lower edge, for figures that need their whole width."""

SI_TICKS = "~s"
"""The tick format for large numbers, such as 5k and 1.2M."""

FULL_TICKS = ",~r"
"""The tick format that writes out large numbers, as tables do. Pages have room for it."""

PLAIN_TICKS = ",~g"
"""The tick format without SI prefixes, which would give "500m cores" or "5k ms"."""

WHOLE_TICKS = "d"
"""The tick format for small counts."""

PROTOCOLS = {name: (look.label, look.colour) for name, look in built_in_protocols().items()}
"""The label and the colour of each built-in protocol, by name.

The first colours are of Okabe and Ito's palette, which readers with colour vision deficiencies can
distinguish. Its yellow and its light blue are too faint on white paper.
"""
_SPARE_COLOURS = ("#C0392B", "#8D6E63", "#D6336C", "#3A7BD5", "#827717")
"""Colours for protocols without their own. With five, the tutorials' protocols all differ."""
HOST_COLOURS = ("#8A6FC9", "#A6761D", "#1E8A99", "#B8509E", "#5E8C31", "#C0392B", "#3A7BD5")
"""Colours of hosts in a figure of one protocol. Each host also has its own dash style."""

COLOURS = (*(shade for _, shade in PROTOCOLS.values() if shade), *_SPARE_COLOURS)
"""All colours that a protocol can have, unless a user chooses another."""

SYMBOLS = ("circle", "square", "diamond", "triangle-up", "cross", "x", "star", "pentagon")
"""The markers of curves. Any other symbol is a special mark, and a hollow one is a bound."""
_DASHES = ("solid", "dash", "dot", "dashdot", "longdash", "longdashdot")

LOG_SPAN = 20
"""Values that differ by a larger factor get a logarithmic axis."""

LOG_TICKS_MIN = 3
"""With fewer labels, a reader could take a logarithmic axis for a linear one."""

_SPAN_OF_CLOSE_TICKS = 2000
"""A logarithmic axis that spans a larger factor has labels only at powers of ten."""

_LABELLED_VALUES = np.outer(10.0 ** np.arange(-6, 12), [1, 2, 5]).ravel()
"""The values at which a logarithmic axis can have labels: ..., 1, 2, 5, 10, 20, 50, ..."""


# --- Names and colours of protocols -------------------------------------------------------------


def label(protocol: str) -> str:
    """Return the display name of a protocol or of a `Variant`, shortened, as HTML for figures."""
    return figure_text(short_name(protocol))


def short_name(protocol: str) -> str:
    """Return the display name of a protocol or of a `Variant`, shortened, as plain text."""
    return shorten(protocol_name(Variant.named(protocol).protocol)) + _groups_suffix(protocol)


def _groups_suffix(protocol: str) -> str:
    """Return what follows the name of a protocol with groups, such as " (5 groups)", or ""."""
    groups = Variant.named(protocol).groups_text
    return f" ({groups})" if groups else ""


def split_by_protocol(text: str) -> list[tuple[str, str]]:
    """Split a headline at the names of protocols. Return each part with its colour, or "" if none.

    Intervals, such as 11.9\u201312.8, stay on one line.
    """
    text = text.replace("\N{EN DASH}", "\N{EN DASH}\N{WORD JOINER}")
    colours = {}
    for protocol in presented_protocols():
        if display_name := find_presentation(protocol).label:
            # Mixed with the colour of the text around it, it has enough contrast in both schemes.
            colours[display_name] = f"color-mix(in srgb, {colour(protocol)} 70%, currentcolor)"
    longest_first = sorted(colours, key=len, reverse=True)
    any_name = "|".join(map(re.escape, longest_first))
    # A protocol with groups does not have the colour of the plain one, so its name is skipped.
    groups_suffix = r" \((?:a|\d+) group"
    parts = re.split(rf"(?<!\w)({any_name})(?!\w|{groups_suffix})", text)
    return [(part, colours.get(part, "")) for part in parts if part]


def colour(protocol: str) -> str:
    """Return the colour of a protocol. It is the same in every figure and every process."""
    if chosen := find_presentation(protocol).colour:
        return chosen
    # Otherwise a hash of the name picks a spare colour. Unlike `hash`, CRC32 is equal everywhere.
    variant = Variant.named(protocol)
    index = zlib.crc32(variant.protocol.encode())
    if variant.groups != 1:
        # The formula is arbitrary. It gives the usual numbers of groups, and of replicas in a
        # group, different colours.
        index += variant.groups.bit_length() + 2 * variant.group_replicas
    return _SPARE_COLOURS[index % len(_SPARE_COLOURS)]


def shade(protocol: str, mix: float) -> str:
    """Return the colour of a protocol, mixed with white (`mix` up to 1) or black (down to -1)."""
    return mixed(colour(protocol), mix)


def mixed(hex_colour: str, mix: float) -> str:
    """Like `shade`, for a colour such as "#0072b2"."""
    target = 255 if mix > 0 else 0
    return "#" + "".join(f"{round(c + abs(mix) * (target - c)):02x}" for c in _rgb(hex_colour))


def _rgb(hex_colour: str) -> bytes:
    return bytes.fromhex(hex_colour.removeprefix("#"))


def with_opacity(protocol: str, strength: float) -> str:
    """Return the colour of a protocol with the opacity `strength`, from 0 to 1."""
    if strength == 1:
        return colour(protocol)
    red, green, blue = _rgb(colour(protocol))
    return f"rgba({red}, {green}, {blue}, {strength:g})"


def dash(rank: int) -> str:
    """Return the line style of the `rank`-th combination of settings."""
    return _DASHES[rank % len(_DASHES)]


# --- Numbers ------------------------------------------------------------------------------------


def measured_in_lines(point: RunOrPoint, measure: str, unit: str = "") -> str:
    """Return the median of a measure as text, and its interval in a second line."""
    return measure_text(point, measure, unit).replace(" (", "<br>(")


# --- Figure types and figures -------------------------------------------------------------------


ERROR_BARS = (
    "Error bars show the 95% confidence interval of the median, or the range if there are too few "
    "repeats."
)
"""The sentence that ends the description of a figure with error bars."""


AppliesTo = Callable[[pd.DataFrame], bool]
"""A function that says whether a figure applies to some points."""


def _never(_points: pd.DataFrame) -> bool:
    return False


class FigureType[**P]:
    """A function that draws a figure from tables, with a title and a description for readers."""

    __name__: str

    def __init__(
        self,
        draw: Callable[P, go.Figure],
        title: str,
        description: str,
        caption: str = "",
        applies_to: AppliesTo = _never,
    ) -> None:
        update_wrapper(self, draw)
        self._draw = draw
        self.title = title
        self.description = description
        """How to read the figure, whatever it has drawn. `describe` adds its marks."""
        self.caption = caption or f"{title}."
        """The caption for a paper. `dashboards.export.captions` fills in the names in braces."""
        self.applies_to = applies_to
        """Returns whether the figure applies to a table of points, which is never empty."""

    def describe(self, figure: go.Figure) -> str:
        """Return the description, with a sentence for each kind of mark that a figure has drawn."""
        marks = (figure.layout.meta or {}).get("marks", ())
        return " ".join(
            [self.description, *marks, *([ERROR_BARS] if has_error_bars(figure) else [])]
        )

    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> go.Figure:
        """Draw the figure."""
        return self._draw(*args, **kwargs)


def plot[**P](
    title: str,
    description: str,
    caption: str = "",
    applies_to: AppliesTo = _never,
) -> Callable[[Callable[P, go.Figure]], FigureType[P]]:
    """Return a decorator that makes a `FigureType`."""
    return lambda draw: FigureType(draw, title, description, caption, applies_to)


def has_error_bars(figure: go.Figure) -> bool:
    """Return whether a figure shows any error bar."""
    bars = (getattr(trace, axis, None) for trace in figure.data for axis in ("error_x", "error_y"))
    return any(each is not None and each.visible for each in bars)


def figure(title: str, traces: Iterable[Any] = (), **layout: Any) -> go.Figure:
    """Return a figure in this theme."""
    return go.Figure(list(traces), {**_layout(title), **layout})


def panels(title: str, **grid: Any) -> go.Figure:
    """Return an empty figure with panels. `grid` is passed to `plotly.subplots.make_subplots`."""
    return make_subplots(**grid).update_layout(_layout(title))


def _layout(title: str) -> dict[str, Any]:
    # The height is set here and not in the template. Otherwise a figure that replaces another one
    # on a page would keep the height of the old one.
    return {"height": HEIGHT_PIXELS, "template": TEMPLATES["light"], "title": {"text": title}}


def add_placeholder_text(drawing: go.Figure, text: str, row: int, column: int) -> None:
    """Add a text in the middle of an empty panel."""
    middle = {"x": 0.5, "y": 0.5, "xref": "x domain", "yref": "y domain", "showarrow": False}
    drawing.add_annotation(text=text, font={"color": MUTED}, **middle, row=row, col=column)


# --- Axes ---------------------------------------------------------------------------------------


def categories(names: pd.Series[str]) -> dict[str, Any]:
    """Return an axis with names in this order, even if they look like numbers or dates."""
    array = names.unique().tolist()
    return {**CATEGORY_AXIS, "categoryorder": "array", "categoryarray": array}


def linear_axis(title: str, ticks: str = SI_TICKS) -> dict[str, Any]:
    """Return an axis from zero; `title` ends with the unit in parentheses."""
    return {"title": {"text": title}, "rangemode": "tozero", "tickformat": ticks}


def spans_widely(values: ArrayLike) -> bool:
    """Return whether values need a logarithmic axis, and all have a place on one."""
    numbers = np.asarray(values, np.float64)
    numbers = numbers[np.isfinite(numbers)]
    return bool(numbers.size and 0 < LOG_SPAN * numbers.min() < numbers.max())


def log_axis(title: str, values: ArrayLike, ticks: str = SI_TICKS) -> dict[str, Any]:
    """Return a logarithmic axis for `values`; `title` ends with the unit in parentheses.

    It has labels at 1, 2, 5, 10 and so on, or only at powers of ten if its range is wide. If
    the range has fewer than three of these, Plotly chooses closer ones.
    """
    numbers = np.asarray(values, np.float64)
    numbers = numbers[np.isfinite(numbers)]
    span = numbers.max() / numbers.min() if numbers.size else 1.0
    dtick: str | int | None
    if span > 1 and _count_labels_within(numbers) < LOG_TICKS_MIN:
        dtick = None
    elif span <= _SPAN_OF_CLOSE_TICKS:
        dtick = "D2"  # Plotly's name for labels at 1, 2 and 5.
    else:
        dtick = 1  # One label for each power of ten.
    return {"title": {"text": title}, "type": "log", "dtick": dtick, "tickformat": ticks}


def _count_labels_within(numbers: ArrayLike) -> int:
    """Return how many `_LABELLED_VALUES` lie between the lowest and the highest number."""
    positions = np.searchsorted(_LABELLED_VALUES, np.asarray(numbers))
    return int(positions.max() - positions.min())


def padded_log_axis(title: str, values: ArrayLike, ticks: str = SI_TICKS) -> dict[str, Any]:
    """Return the axis of `log_axis`, extended at both ends to the next label."""
    numbers = np.asarray(values, np.float64)
    numbers = numbers[np.isfinite(numbers) & (numbers > 0)]
    axis = log_axis(title, numbers, ticks)
    if not numbers.size:
        return axis
    # These are indices into `_LABELLED_VALUES`.
    below_lowest = int(np.searchsorted(_LABELLED_VALUES, numbers.min(), "right")) - 1
    above_highest = int(np.searchsorted(_LABELLED_VALUES, numbers.max()))
    first = max(0, below_lowest)
    last = min(max(first + 1, above_highest), len(_LABELLED_VALUES) - 1)
    ends = _LABELLED_VALUES[[first, last]]
    axis["range"] = np.log10(ends).tolist()
    axis["dtick"] = axis["dtick"] or "D2"  # The wider range has enough labels, or gets them below.
    if last == first + 1:  # The axis would have only two labels.
        low, high = ends
        axis["tickvals"] = _round_values_between(low, high)
    return axis


def _round_values_between(low: float, high: float) -> list[float]:
    """Return evenly spaced values from one of the `_LABELLED_VALUES` to the next, with both."""
    # Neighbouring labels differ by a factor of 2, except that 2 and 5 differ by 2.5.
    is_from_2_to_5 = high > 2.1 * low
    steps = 3 if is_from_2_to_5 else 5  # As in 2, 3, 4, 5, or in 5, 6, ..., 10.
    return [float(value) for value in np.linspace(low, high, steps + 1)]


# --- Lines, markers and labels ------------------------------------------------------------------


def line(protocol: str, dash_style: str = "solid") -> dict[str, Any]:
    """Return the line of a protocol."""
    return {"color": colour(protocol), "dash": dash_style, "width": 2}


def host_line(host: int) -> dict[str, Any]:
    """Return the line of a host in a figure of one protocol."""
    return {"color": HOST_COLOURS[host % len(HOST_COLOURS)], "dash": dash(host), "width": 2}


def marker(protocol: str, rank: int) -> dict[str, Any]:
    """Return the marker of a protocol with the `rank`-th combination of settings."""
    return {"color": colour(protocol), "symbol": SYMBOLS[rank % len(SYMBOLS)], "size": 8}


def hatching(are_hatched: Iterable[bool]) -> dict[str, Any]:
    """Return the pattern of each bar: hatched or plain. The template defines the hatch colour."""
    shapes = ["/" if is_hatched else "" for is_hatched in are_hatched]
    return {"shape": shapes, "fillmode": "overlay", "fgopacity": 1, "solidity": 0.2}


def deduplicate_legend(figure: go.Figure) -> None:
    """Show each name in the legend once, even if several traces have it."""
    shown: set[str] = set()
    for trace in figure.data:
        if trace.showlegend is not False:
            trace.showlegend = trace.name not in shown
            shown.add(trace.name)


def interval(rows: pd.DataFrame, measure: str) -> dict[str, Any]:
    """Return error bars around the column `measure`, from `<measure>_low` to `<measure>_high`."""
    middle = rows[measure].to_numpy()
    low = rows[f"{measure}_low"].to_numpy()
    high = rows[f"{measure}_high"].to_numpy()
    return {
        # A missing value has no interval. With nan, a figure would not even equal itself.
        "array": np.nan_to_num(high - middle).tolist(),
        "arrayminus": np.nan_to_num(middle - low).tolist(),
        # A single repeat has no interval. Its error bars would look like a tiny interval.
        "visible": bool((high > low).any()),
        "symmetric": False,
        "thickness": 1.2,
        "width": 4,
    }


def hover(title: str, facts: Mapping[str, str], values: Mapping[str, str] = {}) -> str:
    """Return a hover label: a title (HTML), then one line for each fact (plain text).

    `values` come first. They contain placeholders of Plotly, such as %{y}.
    """
    escaped_facts = {name: figure_text(fact) for name, fact in facts.items()}
    lines = [f"{name}: {text}" for name, text in {**values, **escaped_facts}.items()]
    return "<br>".join([f"<b>{title}</b>", *lines])


# --- Templates ----------------------------------------------------------------------------------


def _axis(scheme: Scheme) -> dict[str, Any]:
    return {
        "automargin": True,
        "gridcolor": scheme.grid,
        "linecolor": scheme.muted,
        "showline": True,
        "tickcolor": scheme.muted,
        "ticklabeloverflow": "allow",  # To find out which labels overflow is slow.
        "ticks": "outside",
        "title": {"standoff": 12},
        "zeroline": False,
    }


def _template(scheme: Scheme) -> go.layout.Template:
    layout = {
        "colorway": COLOURS,
        "font": {"family": FONT, "size": 13, "color": scheme.ink},
        "hoverlabel": {
            "align": "left",
            "bgcolor": scheme.paper,
            "bordercolor": scheme.muted,
            "font": {"family": FONT, "color": scheme.ink},
        },
        "hovermode": "closest",
        # On the right, because Plotly reserves enough space there for a legend of any length.
        "legend": {"x": 1.02, "xanchor": "left", "y": 1, "yanchor": "top", "tracegroupgap": 4},
        "margin": {"l": 72, "r": 24, "t": 32 + TITLE_PIXELS, "b": 64},
        "paper_bgcolor": scheme.paper,
        "plot_bgcolor": CLEAR,
        "showlegend": True,
        "sliderdefaults": {"tickcolor": scheme.muted},
        "title": {**_TOP_LEFT, "font": {"size": 17}},
        "xaxis": _axis(scheme),
        "yaxis": _axis(scheme),
    }
    # Plotly's defaults for these are made for white paper.
    data = {
        "bar": [
            {
                "error_x": {"color": scheme.ink},
                "error_y": {"color": scheme.ink},
                "marker": {"pattern": {"fgcolor": scheme.hatching}},
            }
        ],
        "heatmap": [{"textfont": {"color": scheme.ink}}],
        "scatter": [{"marker": {"line": {"color": scheme.paper}}}],
    }
    return go.layout.Template(layout=layout, data=data)


TEMPLATES = {name: _template(scheme) for name, scheme in SCHEMES.items()}
"""Templates by scheme. Plotly knows them as `paxoscope-light` and `paxoscope-dark`."""

plotly.io.templates.update({f"paxoscope-{name}": template for name, template in TEMPLATES.items()})
