"""Gives every setting that varies in a sweep its place in a figure.

| place | for |
|---|---|
| the x axis | the load, or the setting that the figure is about |
| the colour | the protocol |
| a paler colour | the baseline of two compared sweeps |
| a column of panels, and a row of panels | the next two settings |
| one value, printed in the figure | any further setting |

`place_settings` decides this for all figures, and nothing else drops a line or picks a value. So a
line joins only points that differ in its own setting, and the picture names the settings of every
marker. `dashboards.figures.drawing.facets` draws a `Layout`.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, Literal, NamedTuple

import numpy as np
import pandas as pd

from dashboards.figures.drawing import baseline as baseline_look
from dashboards.figures.drawing.curves import Curve, at_lowest_load, number_duplicates
from dashboards.figures.drawing.view import View as View  # noqa: PLC0414 # Callers need both names.
from dashboards.figures.style import theme
from experiments.analysis import (
    LOADS,
    PROTOCOL,
    Dimension,
    OperatingPoint,
    SweepContext,
    Variation,
    find_dimensions,
    is_quantity,
    letters,
    repeats_protocol,
    usual_load,
)
from experiments.errors import InputError
from experiments.schema import (
    BELOW,
    CHOSEN,
    FOLDER,
    RATE,
    SortKey,
    SuiteOrder,
    as_asked,
    has_peaks,
    has_rates,
    records_of,
    with_variants,
    without_lower_loads,
)
from experiments.suite import AUTO, NAMES
from experiments.text import figure_text, setting_phrases_among, shorten_apart

Direction = Literal["columns", "rows"]

Load = Literal["lowest", "highest"]


AUTOMATIC = View()
"""The view of a user who has chosen nothing."""

_PANELS_MAX = 25
_VALUES_MAX = 12
_IN_ONE_DIRECTION_MAX = 6
"""A setting that needs more panels than this gets a printed value, unless the user asks."""
_CHOSEN_PANELS_MAX = 64
_COLUMNS_MAX = 5
"""A row with more panels wraps."""

_FIRST_IN_PANELS = (*NAMES, "folder", "faults", "request_bytes", "replicas")
_FIRST_ON_X = (*LOADS, "replicas", "request_bytes", "batch_bytes_max", "window")
_UNSAID_IN_LEGENDS = ("tuned", "peak_role", "own_files")

_LABEL_LENGTH_MAX = 72

AT_PEAKS = "at each peak, with tuned client counts and settings"
AT_LOWEST_LOADS = "at the lowest load below each peak"
_AT_REFERENCE_RATE = "at the reference rate"
_AT_SOME_LOADS = "with settings tuned for each peak"


class Printed(NamedTuple):
    """A setting that the figure fixes at one value."""

    setting: str
    value: Any
    values: Sequence[Any]
    """All values that a selector can offer, for `View.where`."""
    text: str
    """The value's label, as plain text."""


class Panel(NamedTuple):
    """The points with one value of the settings of the rows and the columns."""

    row: int
    column: int
    """Both count from 0, at the top left."""
    settings: Mapping[str, Any]
    labels: Sequence[str]
    """The labels of these settings, as plain text."""
    points: pd.DataFrame
    """Empty where the sweep has a gap."""
    curves: Sequence[Curve]
    """The same points, with a curve for each entry of the legend, in the order of `Layout.x`."""


@dataclass(frozen=True)
class Layout:
    """The place of each setting that varies. A place that is not used has ""."""

    x: str
    rows: str
    columns: str
    printed: Sequence[Printed]
    panels: Sequence[Panel]
    """Row by row."""
    points: pd.DataFrame
    """The points of all panels. The column `x_label` describes their value of `x`."""
    x_labels: Sequence[str]
    """The values of `x_label`, in order."""
    is_x_numeric: bool
    """Whether `x` has a scale, along which a line can join points."""
    tuning: str
    """A description of what a peak search has chosen, or ""."""
    view: View
    context: SweepContext
    colour: str = PROTOCOL
    in_legend: Sequence[str] = ()
    """The further settings that the legend may name beside the protocol."""
    sweeps: str = ""
    """What tells an overlaid baseline from the current sweep, as plain text, or ""."""

    @property
    def shape(self) -> tuple[int, int]:
        """The number of rows and of columns in the grid of panels."""
        return self.panels[-1].row + 1, max(panel.column for panel in self.panels) + 1

    @property
    def operating_point(self) -> OperatingPoint:
        """Where its curves are compared."""
        return self.context.operating_point(self.points)

    @property
    def has_lines(self) -> bool:
        """Whether any curve has several points."""
        return any(len(curve.records) > 1 for panel in self.panels for curve in panel.curves)

    @property
    def note(self) -> str:
        """The printed values in one line of plain text, or ""."""
        texts = [*(each.text for each in self.printed), self.tuning, self.sweeps]
        return "; ".join(filter(None, texts))

    @property
    def facts(self) -> dict[str, Any]:
        """The places as JSON, which a figure carries in `layout.meta`."""
        places = {"x": self.x, "colour": self.colour, "rows": self.rows, "columns": self.columns}
        places |= {"sweeps": self.sweeps} if self.sweeps else {}
        return places | {"printed": [each._asdict() for each in self.printed]}


def place_settings(
    points: pd.DataFrame,
    context: SweepContext,
    view: View = AUTOMATIC,
    *,
    x: str | None = None,
    directions: Sequence[Direction] = ("columns", "rows"),
    in_legend: Sequence[str] = (),
    at_load: Load | None = None,
    pooled: Sequence[str] = (),
) -> Layout:
    """Return the layout of some points, or of runs. There must be at least one.

    `x` is the setting that the figure is about, unless the view has another. With None, the load or
    else another setting that varies is chosen. With "", the figure has no place for one, as in a
    distribution. `directions` are those that the figure does not need for panels of its own.
    Settings `in_legend` tell the lines of one protocol apart, instead of having panels.
    With `at_load`, the clients get that value, printed, unless the view gives them a place.
    Settings that are `pooled` get no place, so the figure must say that its markers differ in them.

    Raises InputError if the view does not fit the points.
    """
    table = with_variants(points)
    for place, key in {"x": view.x, "rows": view.rows, "columns": view.columns}.items():
        if key and key not in table:
            raise InputError(f"{place} {key!r}: this figure cannot be split by it")
    if view.x and x == "":
        raise InputError(
            f"x {view.x!r}: not supported, because this figure has no setting on its x axis"
        )
    is_shown = view.is_shown(table)
    chosen = [key for key in (view.columns, view.rows) if key]
    if "clients" in (view.x, *chosen):
        at_load = None
    baseline = "" if FOLDER in (view.x, x, *chosen) else context.baseline.name
    overlaid = _overlaid_settings(table) if baseline else []
    if view.x or x is None or x in chosen:
        x = view.x or _usual_x(
            table[is_shown], context, [*chosen, *overlaid, *(["clients"] if at_load else [])]
        )
    table, is_shown, tuning = _loads_of_searches(table, context, is_shown, x, at_load)
    has_own_clients = x == "clients" or tuning == _AT_SOME_LOADS
    asked = _as_asked(table, has_own_clients=has_own_clients)
    placed = asked.drop(columns=list(pooled))
    sweep = _Sweep(
        asked, context, find_dimensions(placed, x, chosen, [*in_legend, *overlaid]), baseline
    )
    shown = [position for position, passes in enumerate(is_shown) if passes]

    free = [key for key in sweep.dimensions if key not in (PROTOCOL, x, *chosen)]
    free.sort(key=_rank_in_panels)
    wish_panels = [key for key in free if not (at_load and key == "clients")]
    varying = [key for key in wish_panels if len(sweep.values(key, shown)) > 1]
    rows, columns = _choose_panels(sweep, shown, varying, view, directions)
    printed = []
    for key in dict.fromkeys([*free, *view.where]):
        is_narrowed = key in view.where and len(sweep.values(key, shown)) == 1
        if key not in (PROTOCOL, x, rows, columns) and (key in free or is_narrowed):
            value = _choose_value(sweep, key, shown, at_load)
            shown = [position for position in shown if sweep.column(key)[position] == value]
            offered = [_spelled(each) for each in sweep.values(key, range(len(table)))]
            printed.append(Printed(key, _spelled(value), offered, sweep.labels(key)[value]))

    if x:
        x_order = sweep.order(x)
        shown.sort(key=lambda position: x_order(sweep.column(x)[position]))
    x_labels = [sweep.labels(x)[sweep.column(x)[position]] if x else "" for position in shown]
    drawn = table.iloc[shown].assign(x_label=x_labels)
    percentile = view.percentile or context.suite.percentile
    return Layout(
        x=x,
        rows=rows,
        columns=columns,
        printed=printed,
        panels=_panels(
            sweep, shown, drawn, rows, columns, percentile=percentile, can_wrap=len(directions) > 1
        ),
        points=drawn,
        x_labels=list(dict.fromkeys(x_labels)),
        is_x_numeric=bool(x) and sweep.has_scale(x, shown),
        tuning=tuning if "tuned" in drawn and drawn["tuned"].all() else "",
        view=view,
        context=context,
        in_legend=sweep.in_legend,
        sweeps=sweep.describe_sweeps(shown),
    )


def offered_values(table: pd.DataFrame, key: str, order: SuiteOrder) -> list[Any]:
    """Return the values of a setting in some runs or points, as `View.where` takes them."""
    values = as_asked(with_variants(table))[key].unique().tolist()
    return [_spelled(value) for value in sorted(values, key=order.sort_key(key))]


class _Sweep:
    """The settings of some rows as the user requested them. Rows are identified by position."""

    def __init__(
        self,
        asked: pd.DataFrame,
        context: SweepContext,
        dimensions: Mapping[str, Dimension],
        baseline: str = "",
    ) -> None:
        self.dimensions = dimensions
        self._context = context
        self._baseline = baseline
        self._asked = asked
        self._columns: dict[str, list[Any]] = {}
        self._phrases_by_key: dict[str, dict[Any, str]] = {}
        self._labels: dict[str, dict[Any, str]] = {}

    def column(self, key: str) -> list[Any]:
        if key not in self._columns:
            self._columns[key] = self._asked[key].tolist()
        return self._columns[key]

    def order(self, key: str) -> SortKey:
        return self._context.suite.order.sort_key(key)

    def values(self, key: str, positions: Iterable[int]) -> list[Any]:
        """Return the distinct values of a setting in some rows, in order."""
        column = self.column(key)
        return sorted({column[position] for position in positions}, key=self.order(key))

    def labels(self, key: str) -> Mapping[Any, str]:
        """Return a unique label for each value of a setting, including its companions."""
        if key not in self._labels:
            keys = self.dimensions.get(key, Dimension(key)).keys if key != PROTOCOL else [key]
            a_row_with = {value: position for position, value in enumerate(self.column(key))}
            values = sorted(a_row_with, key=self.order(key))
            texts = number_duplicates(self._words(keys, a_row_with[value]) for value in values)
            self._labels[key] = dict(zip(values, texts, strict=True))
        return self._labels[key]

    def has_scale(self, key: str, positions: Iterable[int]) -> bool:
        """Return whether a setting is a quantity in these rows, and changes by itself."""
        is_alone = not self.dimensions[key].companions
        return is_alone and all(is_quantity(key, value) for value in self.values(key, positions))

    @cached_property
    def contenders(self) -> list[tuple[Any, ...]]:
        """The protocol of each row, and its companions."""
        return list(zip(*map(self.column, self.dimensions[PROTOCOL].keys), strict=True))

    @cached_property
    def in_legend(self) -> list[str]:
        """The companions of the protocol, except for those that a search chooses."""
        return [
            key
            for key in self.dimensions[PROTOCOL].companions
            if key not in _UNSAID_IN_LEGENDS and not {CHOSEN, AUTO} & set(self.column(key))
        ]

    @cached_property
    def _between_sweeps(self) -> set[str]:
        """The settings in the legend that only tell the baseline from the current sweep."""
        if not self._baseline:
            return set()
        variation = Variation(self._asked)
        return {key for key in self.in_legend if variation.follows(key, FOLDER)}

    def is_baseline(self, position: int) -> bool:
        return bool(self._baseline) and self.column(FOLDER)[position] == self._baseline

    def describe_sweeps(self, positions: Iterable[int]) -> str:
        """Return the settings that differ between the overlaid sweeps, or else their titles."""
        keys = [key for key in self.in_legend if key in self._between_sweeps and key != FOLDER]
        a_row_of = {self.is_baseline(position): position for position in positions}
        if not (self._between_sweeps and a_row_of):
            return ""
        titles = self._context.baseline.titles
        short = dict(zip(titles, shorten_apart(titles.values(), _LABEL_LENGTH_MAX), strict=True))
        texts = {
            is_baseline: self._words(keys, position) or short[self.column(FOLDER)[position]]
            for is_baseline, position in a_row_of.items()
        }
        names = {True: baseline_look.NAME, False: "this sweep"}
        return "; ".join(f"{names[side]}: {texts[side]}" for side in names if side in texts)

    def look(self, position: int) -> tuple[Any, ...]:
        """Return what decides a row's dashes and marker. A curve shares them with its baseline."""
        keys = [key for key in self.dimensions[PROTOCOL].keys if key not in self._between_sweeps]
        return tuple(self.column(key)[position] for key in keys)

    def legend(self, position: int) -> str:
        """Return the name of a row's curve, as plain text. `describe_sweeps` says the rest."""
        protocol = self.column(PROTOCOL)[position]
        name = theme.short_name(protocol)
        keys = []
        for key in (each for each in self.in_legend if each not in self._between_sweeps):
            value = self.column(key)[position]
            pairs = zip(self.column(PROTOCOL), self.column(key), strict=True)
            is_unset = value == "" and not any(other for each, other in pairs if each == protocol)
            if is_unset or (key == "case" and repeats_protocol(value, protocol)):
                continue
            if key == "case" and letters(name) in letters(value):
                name = ""  # The case names its protocol.
            keys.append(key)
        text = ", ".join(filter(None, [name, self._words(keys, position)]))
        return text + baseline_look.SUFFIX if self.is_baseline(position) else text

    def _words(self, keys: Sequence[str], position: int) -> str:
        said = [key for key in keys if key != "tuned" or len(keys) == 1]
        return ", ".join(self._phrases(key)[self.column(key)[position]] for key in said)

    def _phrases(self, key: str) -> Mapping[Any, str]:
        if key not in self._phrases_by_key:
            phrases = setting_phrases_among(
                key, set(self.column(key)), self._asked, self._context.baseline
            )
            short = shorten_apart(phrases.values(), _LABEL_LENGTH_MAX)
            self._phrases_by_key[key] = dict(zip(phrases, short, strict=True))
        return self._phrases_by_key[key]


def _overlaid_settings(table: pd.DataFrame) -> list[str]:
    """Return the settings that must not get panels, so that two compared sweeps share theirs."""
    variation = Variation(table, [FOLDER, "backend"])
    return [key for key in variation.keys if variation.follows(key, FOLDER)]


def _loads_of_searches(
    table: pd.DataFrame, context: SweepContext, is_shown: Any, x: str, at_load: Load | None
) -> tuple[pd.DataFrame, Any, str]:
    """Keep the peak search loads that a figure needs, and describe them.

    Return the remaining rows, whether each of them is shown, and the description.
    """
    if has_rates(table):
        is_rate = (table["peak_role"] == RATE).to_numpy()
        if is_rate[is_shown].all() or (x == "arrival_rate_rps" and is_rate[is_shown].any()):
            return table[is_rate], is_shown[is_rate], ""
        if at_load == "lowest":
            references = at_lowest_load(table[is_shown], context)
            return references, np.ones(len(references), bool), _AT_REFERENCE_RATE
        table, is_shown = table[~is_rate], is_shown[~is_rate]
    if "tuned" not in table or not has_peaks(table) or x == "clients":
        return table, is_shown, _AT_SOME_LOADS
    if at_load == "lowest":
        lowest = at_lowest_load(table[is_shown], context)
        return lowest, np.ones(len(lowest), bool), AT_LOWEST_LOADS
    is_kept = (table["peak_role"] != BELOW).to_numpy()
    if not is_kept[is_shown].any():  # The user has chosen only loads below the peaks.
        return table, is_shown, _AT_SOME_LOADS
    # Reference rates are no peaks, and neither are the rates that `tune` finds.
    are_open_loops = "arrival_rate_rps" in table and table["arrival_rate_rps"].all()
    return table[is_kept], is_shown[is_kept], "" if are_open_loops else AT_PEAKS


def _as_asked(table: pd.DataFrame, *, has_own_clients: bool) -> pd.DataFrame:
    """Mask what a search has chosen, unless points differ in nothing else, as its trials do."""
    asked = as_asked(table)
    if asked is table:
        return table
    if has_own_clients:
        asked = asked.assign(clients=table["clients"])
    masked, plain = Variation(asked), Variation(table)
    return asked if masked.count(*masked.keys) == plain.count(*plain.keys) else table


def _usual_x(table: pd.DataFrame, context: SweepContext, taken: Sequence[str]) -> str:
    """Return the best dimension for the x axis: the load, another number, or a name."""
    if len(without_lower_loads(table)):
        table = without_lower_loads(table)
    asked = _as_asked(table, has_own_clients=False)
    sweep = _Sweep(asked, context, find_dimensions(asked, "", taken))
    keys = [key for key in sweep.dimensions if key not in (PROTOCOL, *taken)]
    everywhere = range(len(table))

    def rank(key: str) -> tuple[bool, bool, int]:
        usual = _FIRST_ON_X.index(key) if key in _FIRST_ON_X else len(_FIRST_ON_X)
        is_load = key == usual_load(table) if key in LOADS else False
        return not sweep.has_scale(key, everywhere), not is_load, usual

    fallbacks = [key for key in (usual_load(table), PROTOCOL, "replicas") if key not in taken]
    return min(keys, key=rank, default=fallbacks[0])


def _rank_in_panels(key: str) -> int:
    """Return a sort key for the settings that want panels. The load comes last."""
    if key in _FIRST_IN_PANELS:
        return _FIRST_IN_PANELS.index(key)
    return len(_FIRST_IN_PANELS) + (key in LOADS)


def _choose_panels(
    sweep: _Sweep,
    shown: Sequence[int],
    varying: Sequence[str],
    view: View,
    directions: Sequence[Direction],
) -> tuple[str, str]:
    """Return the settings of the rows and of the columns."""

    def size(key: str) -> int:
        return len(sweep.values(key, shown)) if key else 1

    places = {"columns": view.columns, "rows": view.rows}
    if (count := size(view.columns) * size(view.rows)) > _CHOSEN_PANELS_MAX:
        keys = " and ".join(filter(None, places.values()))
        advice = f"the limit is {_CHOSEN_PANELS_MAX}, so filter the values with where"
        raise InputError(f"splitting by {keys} gives {count:,} panels; {advice}")
    values_max = _VALUES_MAX if len(directions) > 1 else _IN_ONE_DIRECTION_MAX
    for key in varying:
        is_full = sum(map(bool, places.values())) >= len(directions)
        count = size(key) * math.prod(map(size, places.values()))
        if not is_full and size(key) <= values_max and count <= _PANELS_MAX:
            places[next(each for each in directions if not places[each])] = key
    rows, columns = places["rows"], places["columns"]
    is_too_wide = size(columns) >= _COLUMNS_MAX and size(columns) > size(rows) > 1
    if is_too_wide and not (view.rows or view.columns):
        return columns, rows
    return rows, columns


def _choose_value(sweep: _Sweep, key: str, shown: Sequence[int], at_load: Load | None) -> Any:
    """Return the value with the most points. Ties go to the first value, or the highest load."""
    column = sweep.column(key)
    counts = Counter(column[position] for position in shown)
    values = sweep.values(key, shown)
    if key in LOADS and at_load != "lowest":
        values.reverse()
    return values[0] if key == "clients" and at_load else max(values, key=counts.__getitem__)


def _panels(
    sweep: _Sweep,
    shown: Sequence[int],
    drawn: pd.DataFrame,
    rows: str,
    columns: str,
    *,
    percentile: str,
    can_wrap: bool,
) -> list[Panel]:
    """Split the `drawn` points into panels and curves. `shown` are their positions in the sweep."""
    keys = [key for key in (rows, columns) if key]
    members: defaultdict[tuple[Any, ...], list[int]] = defaultdict(list)
    for index, position in enumerate(shown):
        members[tuple(sweep.column(key)[position] for key in keys)].append(index)
    row_values, column_values = (
        [(value,) for value in sweep.values(key, shown)] if key else [()] for key in (rows, columns)
    )
    cells = [(*row, *column) for row in row_values for column in column_values]
    width = len(column_values)
    is_sparse = 2 * len(members) <= len(cells)
    if can_wrap and (is_sparse or width > _COLUMNS_MAX):
        cells = [cell for cell in cells if cell in members]
        width = len(cells) if len(cells) <= 4 else 3 if len(cells) in (5, 6, 9) else 4

    styles = _styles(sweep, shown)
    records = records_of(drawn)
    panels = []
    for number, cell in enumerate(cells):
        curves = []
        for contender, (name, rank) in styles.items():
            indices = [i for i in members[cell] if sweep.contenders[shown[i]] == contender]
            if indices:
                own = [records[index] for index in indices]
                curve = Curve(contender[0], "", rank, drawn.iloc[indices], own, name, percentile)
                curves.append(replace(curve, is_baseline=sweep.is_baseline(shown[indices[0]])))
        settings = dict(zip(keys, cell, strict=True))
        labels = [sweep.labels(key)[value] for key, value in settings.items()]
        spelled = {key: _spelled(value) for key, value in settings.items()}
        points = drawn.iloc[members[cell]]
        panels.append(Panel(*divmod(number, width), spelled, labels, points, curves))
    return panels


def _styles(sweep: _Sweep, shown: Sequence[int]) -> dict[tuple[Any, ...], tuple[str, int]]:
    """Return each contender's name as HTML, and its rank within its protocol."""
    a_row_of = {sweep.contenders[position]: position for position in shown}
    orders = [*map(sweep.order, sweep.dimensions[PROTOCOL].keys)]
    contenders = sorted(
        a_row_of,
        key=lambda values: [order(value) for order, value in zip(orders, values, strict=True)],
    )
    names = number_duplicates(figure_text(sweep.legend(a_row_of[each])) for each in contenders)
    looks: defaultdict[str, dict[tuple[Any, ...], int]] = defaultdict(dict)
    ranks = []
    for contender in contenders:
        of_protocol = looks[contender[0]]
        ranks.append(of_protocol.setdefault(sweep.look(a_row_of[contender]), len(of_protocol)))
    return dict(zip(contenders, zip(names, ranks, strict=True), strict=True))


def _spelled(value: Any) -> Any:
    """Return a value as `View.where` takes it."""
    return AUTO if value == CHOSEN else value
