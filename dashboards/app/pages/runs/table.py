"""The table of the page "Runs", as an AG Grid, and its export as CSV or LaTeX.

There are three kinds of rows:

- A `Point`.
- A run that is not valid, with the reason.
- A sweep, pinned to the top, with the metrics of its current run.

A row is a dict, and `columns` says which of its fields are shown.
"""

import math
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

import dash_ag_grid as dag
import msgspec
import pandas as pd

from dashboards.app import typed_numbers
from dashboards.app.figure_table import to_csv
from dashboards.app.pages.current_run import describe
from dashboards.app.pages.runs_state import PROTOCOL, SETTINGS, RunsState
from dashboards.app.result_index import ResultIndex
from dashboards.app.sweep_watcher import WatchedSweep
from dashboards.export.tables import intervals, to_latex
from experiments.analysis import ENDS, Cell
from experiments.analysis.estimates import ratio
from experiments.metrics.health import failure_reason
from experiments.schema import (
    MEASURES,
    THROUGHPUT,
    Bottleneck,
    Point,
    RunOrPoint,
    as_run,
    cell,
    has_rates,
    in_tables,
    is_valid,
    points_in,
    runs_in,
    short_name,
)
from experiments.schema.bottleneck import is_unsustainable
from experiments.storage import protocol_name
from experiments.suite import PERCENTILE_COLUMNS
from experiments.text import format_three_digits, measure_text
from experiments.text.numbers import cell_text, interval_text, ratio_with_interval

_SHOWN_MEASURES = [column for column, measure in MEASURES.items() if measure.heading]
"""The measures in a row: those that declare a heading for tables.

Each also has the fields `<column>_low` and `<column>_high` with the ends of its interval, and
`<column>_text` with what its cell shows.
"""

_CAVEATS = ("overloaded", "lower_bound_percentile", "unanswered")
"""Hidden fields of a row, which tell an export whether a measure is only a lower bound."""

_PAGE_SIZES = (20, 50, 100)

_CELL_PADDING_PIXELS = 24
_DIGIT_PIXELS = 7
_HEADING_MARGIN_PIXELS = 46
_LETTER_PIXELS = 8

_RATE = "arrival_rate_rps"


def grid(results: ResultIndex, state: RunsState, rows: Sequence[Mapping[str, Any]]) -> Any:
    """Return the table with `table_rows`, and the filters and ticked rows of a state."""
    return dag.AgGrid(
        id="runs-table",
        rowData=rows,
        columnDefs=columns(results, state),
        columnSize="responsiveSizeToFit",
        defaultColDef={
            "filter": True,
            "sortable": True,
            "resizable": True,
            "minWidth": 100,
            "width": 110,  # Columns are scaled to fit, so only the ratios of widths count.
            "wrapHeaderText": True,
            "autoHeaderHeight": True,
        },
        dashGridOptions={
            "rowSelection": {"mode": "multiRow", "enableClickSelection": False},
            "animateRows": False,
            # No row is hidden behind a scroll bar, and the foot says which of them are shown.
            "domLayout": "autoHeight",
            "pagination": True,
            "paginationPageSize": _PAGE_SIZES[0],
            "paginationPageSizeSelector": _PAGE_SIZES,
            "rowHeight": 36,
            "headerHeight": 36,
            "pinnedTopRowData": running_rows(results, state.folders),
        },
        eventListeners={"cellKeyDown": ["openOnEnter(params)"], **typed_numbers.LISTENERS},
        getRowId="params.data.id",
        filterModel=state.filter_model,
        selectedRows={"ids": list(state.ticked)},
        style={"height": None, "--ag-cell-horizontal-padding": "10px"},
    )


def table_rows(results: ResultIndex, folders: Sequence[str]) -> list[dict[str, Any]]:
    """Return the points of folders, then the runs that are not valid."""
    runs = results.runs(folders)
    points = results.points(folders)
    if runs.empty:
        return []
    origins = results.origins(folders)
    keys = [*origins.asked, *origins.loads, *origins.chosen]
    valid = is_valid(runs)
    notes = _notes(results.warnings(folders), len(points))
    points = points.sort_values(keys, key=partial(_peaks_last, are_searched=has_rates(points)))
    rows = [
        {
            **_setting_fields(point, keys),
            **_measure_fields(point),
            "id": point_id,
            "repeats": int(point["repeats"]),
            "limited_by": short_name(Bottleneck.of(point)),
            "is_unsustainable": is_unsustainable(point),
            "note": notes.get(point_id, ""),
        }
        for point_id, point in zip(points.index, points_in(points), strict=True)
    ]
    for run in runs_in(runs[~valid]):
        name = f"{cell(run, 'folder')}/{run['run_id']}"
        rows.append({**_setting_fields(run, keys), "id": name, "note": failure_reason(run)})
    return rows


def _peaks_last(column: pd.Series[Any], *, are_searched: bool) -> pd.Series[Any]:
    """Return a column's sort key. Beside request rates, a closed loop is the highest load."""
    return column.replace(0, math.inf) if are_searched and column.name == _RATE else column


def _notes(warnings: pd.DataFrame, point_count: int) -> Mapping[Any, str]:
    """Return the warnings about each point as one text, by the id of the point.

    Each warning comes from a `rule`, and `words` is its text.
    Warnings about all points are left out. The page shows them below the table.
    """
    warnings = warnings.drop_duplicates(["point", "rule"])
    points_with_same_rule = warnings.groupby("rule")["point"].transform("size")
    specific = warnings[points_with_same_rule < point_count]
    return specific.groupby("point")["words"].agg(". ".join).to_dict()


def running_rows(results: ResultIndex, folders: Sequence[str]) -> list[dict[str, Any]]:
    """Return the rows of all running sweeps, and of killed sweeps in these folders.

    The row of another folder has no settings or metrics, which would be mistaken for results.
    """
    return [
        running_row(name, sweep)
        if name in folders
        else {"id": name, "folder": name, PROTOCOL: f"Running: {name}", "note": describe(sweep)}
        for name, sweep in results.watcher.sweeps().items()
        if name in folders or not sweep.was_killed
    ]


def running_row(folder: str, sweep: WatchedSweep) -> dict[str, Any]:
    """Return the row of a running sweep, with the latest metrics of its current run."""
    sweep_fields = {"id": folder, "folder": folder, "note": describe(sweep)}
    run = sweep.progress.run
    if run is None:
        return sweep_fields
    # `moments` are the samples of the run's throughput and latency so far.
    latest_sample = msgspec.structs.asdict(run.moments[-1]) if run.moments else {}
    settings = msgspec.structs.asdict(run.config)
    numbers = {key: latest_sample[key] for key in _SHOWN_MEASURES if key in latest_sample}
    return {
        **numbers,
        **{f"{key}_text": format_three_digits(value) for key, value in numbers.items() if value},
        **_setting_fields(as_run({**settings, "folder": folder}), list(settings)),
        **sweep_fields,
    }


def columns(results: ResultIndex, state: RunsState) -> list[dict[str, Any]]:
    """Return the columns: the settings that distinguish rows, the measures, and notes.

    The settings that Paxoscope chose come after the results, and are hidden unless the reader has
    switched them on or filters by them.
    """
    runs = results.runs(state.folders)
    if runs.empty:
        return []
    measures = [
        {
            "field": measure.column,
            "headerName": measure.heading,
            "headerTooltip": f"{measure.label}: {measure.meaning}",
            **typed_numbers.number_filter(measure.column),
            "minWidth": max(
                _measure_width_pixels(runs.get(measure.column)), _heading_pixels(measure.heading)
            ),
            "headerClass": "measure",
            "cellClass": "measure",  # It shows the interval in a second line.
            # `measured` is a function of the dashboard's JavaScript, which formats a cell.
            "valueFormatter": {
                "function": f"measured(params.value, params.data.{measure.column}_text)"
            },
        }
        for measure in in_tables(
            runs, PERCENTILE_COLUMNS[results.sweep(runs["folder"].iloc[0]).percentile]
        )
    ]
    origins = results.origins(state.folders)
    chosen = [
        _setting_column(key) | {"hide": not (state.settings or key in state.filter_model)}
        for key in origins.chosen
    ]
    closed_loop = "peak" if has_rates(runs) else "closed loop"
    return [
        *(_setting_column(key, closed_loop) for key in (*origins.asked, *origins.loads)),
        *measures,
        {"field": "limited_by", "headerName": "Bottleneck", "minWidth": 195},
        *chosen,
        {
            "field": "repeats",
            **typed_numbers.number_filter("repeats"),
            "minWidth": _heading_pixels("Repeats"),
        },
        {"field": "note", "tooltipField": "note", "minWidth": 140, "width": 330},
    ]


def _setting_fields(row: RunOrPoint, keys: Sequence[str]) -> dict[str, Any]:
    """Return the folder, the protocol and the settings `keys` of a point or run."""
    protocol = protocol_name(str(cell(row, PROTOCOL)))
    return {
        "folder": cell(row, "folder"),
        **{key: cell(row, key) for key in keys},
        PROTOCOL: protocol,
    }


def _measure_fields(point: Point) -> dict[str, float | str | None]:
    """Return each measure, the ends of its interval, and all three as text."""
    fields: dict[str, float | str | None] = {}
    for key in _number_fields(_SHOWN_MEASURES):
        value = cell(point, key)
        fields[key] = value if math.isfinite(value) else None  # JSON has no nan.
    for key in _SHOWN_MEASURES:
        number = Cell.of(point, key)
        interval = interval_text(number)
        fields[f"{key}_text"] = cell_text(number) + (f"\n({interval})" if interval else "")
    return fields


def _number_fields(measures: Sequence[str]) -> list[str]:
    """Return the fields of a row that hold some measures, with their intervals and caveats."""
    return [*_CAVEATS, *(f"{measure}{end}" for measure in measures for end in ENDS)]


def _measure_width_pixels(values: pd.Series[float] | None) -> int:
    """Return a column width that fits the interval of the largest value."""
    largest = values.max() if values is not None else math.nan
    text = format_three_digits(largest) if 0 < largest < math.inf else ""
    return max(120, _CELL_PADDING_PIXELS + _DIGIT_PIXELS * len(f"({text}-{text})"))


def _heading_pixels(heading: str) -> int:
    """Return a column width that fits the longest word of a heading, beside the filter's icon."""
    return max(100, _HEADING_MARGIN_PIXELS + _LETTER_PIXELS * max(map(len, heading.split())))


def _setting_column(key: str, closed_loop: str = "") -> dict[str, Any]:
    """Return the column of a setting. Those in `SETTINGS` are formatted and filtered as numbers.

    `closed_loop` is shown in place of an offered load of 0.
    """
    if key not in SETTINGS:
        width = max(120 if key == PROTOCOL else 150, _heading_pixels(key))
        return {"field": key, "tooltipField": key, "minWidth": width}
    text = f", params.value === 0 ? {closed_loop!r} : ''" if key == _RATE else ""
    return {
        "field": key,
        "headerName": SETTINGS[key].title,
        "minWidth": _heading_pixels(SETTINGS[key].title),
        **typed_numbers.number_filter(key),
        "valueFormatter": {"function": f"measured(params.value{text})"},
    }


# --- Export -------------------------------------------------------------------------------------


_CSV_SUFFIXES = {
    "": "",
    "_low": ", low",
    "_high": ", high",
    "_is_lower_bound": ", is lower bound",
    "_is_upper_bound": ", is upper bound",
}
"""The CSV title suffix for each field name suffix."""


def as_text(
    rows: Sequence[Mapping[str, Any]], shown: Sequence[Mapping[str, Any]], kind: str
) -> str:
    """Return rows and intervals as CSV or, if `kind` is "tex", as a table for LaTeX.

    `rows` are from `table_rows`, and `shown` is the result of `columns`.
    """
    frame = pd.DataFrame(list(rows))
    visible = (column for column in shown if not column.get("hide"))
    titles = {column["field"]: column.get("headerName") or column["field"] for column in visible}
    measures = [key for key in titles if key in _SHOWN_MEASURES]
    numbers = frame.reindex(columns=_number_fields(measures)).astype(float)  # None becomes nan.
    estimates = {measure: intervals(numbers, measure) for measure in measures}
    are_upper_bounds = [row.get("is_unsustainable", False) for row in rows]
    if THROUGHPUT in estimates and any(are_upper_bounds):
        frame[f"{THROUGHPUT}_is_upper_bound"] = are_upper_bounds
        pairs = zip(estimates[THROUGHPUT], are_upper_bounds, strict=True)
        marked = [each._replace(bound="at most") if is_bound else each for each, is_bound in pairs]
        estimates[THROUGHPUT] = pd.Series(marked, dtype=object)
    if kind == "tex":
        # Notes are sentences, too wide for a paper.
        shown_keys = [key for key in titles if key in frame and key != "note"]
        with_intervals = frame.assign(**estimates)
        return to_latex(with_intervals[shown_keys].rename(columns=titles))
    for measure, column in estimates.items():
        are_bounds = [estimate.may_be_higher for estimate in column]
        if any(are_bounds):
            frame[f"{measure}_is_lower_bound"] = are_bounds
    if numbers["overloaded"].any():  # Otherwise their latencies would just be empty.
        frame["overloaded"] = numbers["overloaded"] > 0
        titles["overloaded"] = "Overloaded"
    return _as_csv(frame, titles)


def _as_csv(frame: pd.DataFrame, titles: Mapping[str, str]) -> str:
    """Return the fields in `titles` as CSV, each followed by its interval fields."""
    csv_titles = {}
    for key, title in titles.items():
        for ending, title_ending in _CSV_SUFFIXES.items():
            if key + ending in frame:
                csv_titles[key + ending] = title + title_ending
    return to_csv(frame[list(csv_titles)].rename(columns=csv_titles))


# --- Two ticked points --------------------------------------------------------------------------


def compare(one: RunOrPoint, other: RunOrPoint) -> list[tuple[str, str, str, str]]:
    """Return a row for each measure of two points: its title, both values, and their ratio."""
    return [
        (
            measure.heading,
            measure_text(one, measure.column),
            measure_text(other, measure.column),
            ratio_with_interval(ratio.compare(other, one, measure.column)),
        )
        for measure in in_tables(pd.DataFrame([one, other]))
    ]
