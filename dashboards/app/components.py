"""Components that several pages use: graphs, tables, links, help, alerts and warning badges.

Most functions return a component of Dash or of Mantine (`dmc`), a library of widgets. A table of
`warnings` has a row for each run and each rule of `result_checks` that applies to it.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import dash_mantine_components as dmc
import pandas as pd
import plotly.graph_objects as go
from dash import Dash, Input, Output, dcc, html

from dashboards.app import export, form_links, prefix, result_views
from dashboards.figures.failures import Failure
from dashboards.figures.style import theme
from dashboards.report.html import PLOTLY_CONFIG
from dashboards.report.sweep_view import SweepView
from experiments.analysis import Cell, Sweep, group_by_rule, group_by_rule_among
from experiments.analysis.warnings.rules import RULES
from experiments.schema import MEASURES
from experiments.text.numbers import cell_text, interval_text

# The export menu replaces Plotly's own button for images.
_GRAPH_CONFIG: Any = {**PLOTLY_CONFIG, "modeBarButtonsToRemove": ["select2d", "lasso2d", "toImage"]}

_WORD_MAX = 40
"""The longest word, in characters, that tables keep on one line."""


def graph(
    name: str, figure: go.Figure | None = None, code: str = "", *, tools: Sequence[Any] = ()
) -> Any:
    """Return a figure in a card with an export menu. `code` is Python that draws the figure.

    `name` consists of words joined by hyphens. Screen readers read it, and exported files are named
    after it. `tools`, such as a `figure_help`, stand beside the menu.

    The graph has the id {"graph": name}, and a store with the id {"code": name} holds the code.
    Without `figure`, a callback must fill the graph.
    """
    corner = [*tools, export.menu(name, has_code=bool(code))]
    return dmc.Paper(
        [
            dmc.Group(corner, gap="xs", wrap="nowrap", className="corner"),
            *bare_graph(name, figure, code),
        ],
        withBorder=True,
        p="xs",
        mb="xs",
        className="figure",
    )


def bare_graph(name: str, figure: go.Figure | None, code: str) -> list[Any]:
    """Return a `graph` without its card and menu."""
    initial_figure = {} if figure is None else {"figure": figure}
    return [
        dcc.Graph(id={"graph": name}, config=_GRAPH_CONFIG, **initial_figure),
        dcc.Store(id={"code": name}, data=code),
    ]


def explained_graph(
    name: str, plot: theme.FigureType[...], drawn: go.Figure | Failure, code: str
) -> Any:
    """Return a `graph` with its help button, or an alert if it could not be drawn."""
    if isinstance(drawn, Failure):
        return error_alert(drawn.heading, drawn.reason)
    return graph(name, drawn, code, tools=[figure_help(plot, drawn)])


def figure_help(plot: theme.FigureType[...], figure: go.Figure | None = None) -> Any:
    """Return a help button that explains how to read a figure and, once drawn, its marks."""
    text = plot.description if figure is None else plot.describe(figure)
    return help_button(f"the figure {plot.title}", text)


def conditions_line(text: str) -> Any:
    """Return the conditions of a page's figures in one line. A click expands it.

    Exported images have this text as their subtitle.
    """
    return html.Div(text, id="conditions", className="conditions", tabIndex=0)


def sync_url(app: Dash, store: str, path: str) -> None:
    """Copy the value of a store, a query such as "?a=1", to the address of the page at `path`."""
    # This replaces the entry in the history, so that "back" leads to the previous page.
    app.clientside_callback(
        f"query => {{ if (query && paxoscopePrefix.isAt('{path}')) history.replaceState("
        "history.state, '', location.pathname + query + location.hash); }",
        Input(store, "data"),
    )


def through_store(app: Dash, store: str, wildcard: Output) -> Output:
    """Return an output to a store, whose list the browser passes on to an `ALL` output.

    Dash drops the response to a superseded request, but not if its callback has an `ALL` output.
    A late response would then overwrite a newer one.
    """
    app.clientside_callback(
        "values => { if (values?.length === dash_clientside.callback_context.outputs_list.length)"
        " return values; throw dash_clientside.PreventUpdate; }",
        wildcard,
        Input(store, "data"),
        prevent_initial_call=True,
    )
    return Output(store, "data")


def open_chosen_folder(app: Dash, select: str, path: str) -> None:
    """Open the page at `path` for the folder chosen in the select with this id.

    The other choices in the link stay.
    """
    # Dash also calls this when the page appears. It must not load the same page again.
    app.clientside_callback(
        "name => { const query = new URLSearchParams(location.search);"
        " if (query.get('folder') === name) return dash_clientside.no_update;"
        f" query.set('folder', name); return paxoscopePrefix.address(`{path}?${{query}}`); }}",
        Output("address", "href", allow_duplicate=True),
        Input(select, "value"),
        prevent_initial_call=True,
    )


def link(text: str, href: str, *, loads: bool = False) -> Any:
    """Return a link within the site.

    With `loads`, the browser loads the address from the server. Otherwise a callback replaces the
    page.
    """
    # Mantine's link decodes the address, which breaks names of folders with a % or #.
    return prefix.link(text, href, refresh=loads, className="link")


def report_link(name: str, class_name: str = "link", baseline: str = "") -> Any:
    """Return a link to the offline report of a result folder, or of a reproduction."""
    return prefix.link("Report", report_address(name, baseline), refresh=True, className=class_name)


def report_address(name: str, baseline: str = "") -> str:
    """Return the path of a folder's report, which also covers a `baseline` if there is one."""
    return result_views.report_address(SweepView(name, baseline))


def view_link(text: str, view: SweepView, **props: Any) -> Any:
    """Return a link to "Results" that also keeps the switches that the reader moves later."""
    link_id = export.view_link_id(f"{text} {view.folder}")
    return prefix.link(text, result_views.page_address(view), id=link_id, **props)


def link_control_id(parameter: Any, shown: Any) -> dict[str, Any]:
    """Return the id of a control that sets a link parameter, and now has the value `shown`."""
    return {"parameter": parameter, "shown": shown}


def note(text: Any, **props: Any) -> Any:
    """Return a remark in small grey type, such as the title of a number."""
    return dmc.Text(text, c="dimmed", size="sm", **props)


def help_button(subject: str, *explanations: Any) -> Any:
    """Return a small round button that shows explanations when it is clicked.

    `subject` completes "Help on ...", the name that screen readers read. Each text among the
    `explanations` becomes a paragraph. Components stay as they are, so callbacks can update them.
    """
    paragraphs = [
        dmc.Text(part, size="sm") if isinstance(part, str) else part for part in explanations
    ]
    has_components = not all(isinstance(part, str) for part in explanations)
    label: Any = {"aria-label": f"Help on {subject}"}
    button = dmc.ActionIcon("?", variant="default", radius="xl", size=24, fz=14, fw=700, **label)
    return dmc.Popover(
        [
            dmc.PopoverTarget(button, boxWrapperProps={"className": "help"}),
            dmc.PopoverDropdown(dmc.Stack(paragraphs, gap="xs"), maw="min(92vw, 440px)"),
        ],
        position="bottom-end",
        shadow="md",
        withArrow=True,
        # With the focus in the explanations, Escape closes them and screen readers read them.
        trapFocus=True,
        returnFocus=True,
        # Unless a component stays in the page while the popover is closed, it misses updates.
        keepMounted=has_components,
    )


def select(select_id: Any, label: str, names: Mapping[str, str], value: Any, **props: Any) -> Any:
    """Return a single-choice dropdown. `names` maps each value to its label."""
    data = [{"value": option, "label": name} for option, name in names.items()]
    return dmc.Select(
        id=select_id, label=label, data=data, value=value, allowDeselect=False, **props
    )


def switch(switch_id: Any, label: str, names: Mapping[str, str], value: str) -> Any:
    """Return a small segmented control for a figure's corner. Only screen readers get `label`."""
    data: Any = [{"value": option, "label": name} for option, name in names.items()]
    aria: Any = {"aria-label": label}
    return dmc.SegmentedControl(
        id=switch_id, data=data, value=value, size="xs", p=2, className="switch", **aria
    )


def table(head: Sequence[str], rows: Iterable[Sequence[Any]]) -> Any:
    """Return a table; cells are texts or numbers."""
    return dmc.Table(
        [
            dmc.TableThead(dmc.TableTr([dmc.TableTh(heading) for heading in head])),
            dmc.TableTbody([dmc.TableTr([_cell(content) for content in row]) for row in rows]),
        ],
        borderColor="var(--line)",
        fz="sm",
    )


def _cell(content: Any) -> Any:
    # The CSS class "long" lets words break. Only cells with a very long word get it, because a
    # narrow column would break ordinary words, too.
    is_long = any(len(word) > _WORD_MAX for word in str(content).split())
    return dmc.TableTd(content, className="long" if is_long else None)


def error_alert(title: str, *lines: str) -> Any:
    """Return an alert that something cannot be shown. The lines give the reason."""
    return dmc.Alert([dmc.Text(line, size="sm") for line in lines], title=title, color="orange")


def skipped_links(names: Sequence[str]) -> list[Any]:
    """Return an alert about the symbolic links whose results are not shown, if there are any."""
    if not names:
        return []
    text = (
        "The dashboard does not follow symbolic links, because they may lead to files that you do "
        "not want to share. To show the results behind them, start it with --follow-links."
    )
    return [dmc.Box(error_alert(f"Skipped: {', '.join(names)}", text), mb="md")]


def no_results(title: str, root: Path) -> Any:
    """Return an alert that there are no results below the root."""
    text = f"There are no results in {root} yet. This command creates some in a minute or two:"
    return empty_state(title, text, "paxoscope run intro")


def empty_state(title: str, text: str, command: str) -> Any:
    """Return an alert that there is nothing to show, with a command that creates results."""
    return dmc.Alert([dmc.Text(text), dmc.Code(command, block=True)], title=title, color="blue")


def warnings_alert(warnings: pd.DataFrame, sweep: Sweep | None = None) -> Any | None:
    """Return an alert that lists the warnings by rule, or None if there are none.

    With their `sweep`, each item also names the affected points (combinations of settings). Advice
    to change a setting has a link to the form, if the runs come from one known folder.
    """
    if warnings.empty:
        return None
    if sweep:
        summaries = group_by_rule_among(warnings, sweep.all_runs, sweep.context.suite)
    else:
        summaries = group_by_rule(warnings)
    items = [
        dmc.ListItem(
            [
                f"{summary.message}. {summary.affected}".strip(),
                dmc.Text(summary.advice, inherit=True, fw=600),
                *form_links.advice_links(summary, warnings),
            ]
        )
        for summary in summaries
    ]
    item_list = dmc.List(items, size="sm", spacing="xs")
    return dmc.Alert(item_list, title=warnings_heading(warnings), color=severity_colour(warnings))


def measure_with_small_unit(number: Cell) -> list[Any]:
    """Return a number as the comparison table writes it, with its unit and interval."""
    unit = MEASURES[number.measure].unit if number.has_number else ""
    if interval := interval_text(number):
        unit += f" ({interval})"
    return [cell_text(number), html.Small(f" {unit}", className="unit")]


def tile(title: str, text: Any, *badges: Any) -> Any:
    """Return a card with a number. The badges are beside its title."""
    head = dmc.Group([note(title, fz=13), *badges], justify="space-between", wrap="nowrap", gap=2)
    return dmc.Paper([head, dmc.Text(text, fw=650)], withBorder=True, px=8, py=6)


# --- Warning badges -----------------------------------------------------------------------------


def warnings_for_column(warnings: pd.DataFrame, column: str) -> pd.DataFrame:
    """Return the warnings about a column of the table of runs."""
    is_about_column = warnings["rule"].map(lambda rule: RULES[rule].is_about(column))
    return warnings[is_about_column.astype(bool)]


def warnings_heading(warnings: pd.DataFrame) -> str:
    """Return the heading of some warnings, which may all be mere notes."""
    return "Notes" if (warnings["severity"] == "note").all() else "Warnings"


def severity_colour(warnings: pd.DataFrame) -> str:
    """Return the colour for warnings: red if one is an error, else yellow."""
    return "red" if "error" in set(warnings["severity"]) else "yellow"


def warning_badge(warnings: pd.DataFrame) -> Iterator[Any]:
    """Yield a badge whose tooltip lists the warnings, if there are any."""
    if len(warnings):
        words = " ".join(f"{summary.message}." for summary in group_by_rule(warnings))
        badge = dmc.Badge("!", color=severity_colour(warnings), circle=True, size="sm")
        focusable = dmc.Box(badge, tabIndex=0, **{"aria-label": f"Warnings: {words}"})
        yield dmc.Tooltip(
            focusable,
            label=words,
            multiline=True,
            w=280,
            events={"hover": True, "focus": True, "touch": True},
        )
