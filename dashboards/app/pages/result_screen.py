"""The first screen of a result folder on the page "Results"."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import Any

import pandas as pd
from dash import html

from dashboards.app import form_links, result_views
from dashboards.app.components import help_button
from dashboards.app.pages import operating_control, point_panel, result_figures
from dashboards.app.pages.result_controls import percentile_selector, table_selectors
from dashboards.app.result_index import ResultIndex
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.ratio_maps import price_map
from dashboards.figures.style import theme
from dashboards.report.first_screen import ROWS_MAX
from dashboards.report.html import render_table
from dashboards.report.shown_sweep import ShownSweep
from experiments.analysis import Change
from experiments.text import Headline
from experiments.text.tags import Tag

_TABLE_HELP = (
    "Each row is one protocol with one combination of settings. A ratio divides its number by "
    "the row that the heading names, and is bold if the difference is conclusive.",
    "Numbers are medians over the repeats, with their interval in small type. A footnote "
    "explains each mark. Click a row for its details.",
)


class Screen:
    """The components of a view's first screen."""

    def __init__(self, results: ResultIndex, shown: ShownSweep) -> None:
        self._results = results
        self._shown = shown
        self._texts = shown.texts(ROWS_MAX) if shown.has_points else None

    def layout(self, actions: Sequence[Any], remarks: Sequence[Any], refusal: str) -> Any:
        """Return the screen, with `actions` beside its title and `remarks` above its figures.

        `refusal` says why a typed number is not used.
        """
        shown = self._shown
        _, introduction = shown.sweep.description
        top = head(shown.headline, actions, self._address_of, self._about_sweeps, introduction)
        parts = [top, *remarks]
        if shown.has_operating_choice:
            parts.append(operating_control.layout(shown, refusal))
        if shown.has_points:
            parts += [result_figures.card(shown), self._table_card()]
        return html.Div(parts, className="result")

    def unstated(self, warnings: pd.DataFrame) -> pd.DataFrame:
        """Return the warnings that the screen does not state."""
        return self._texts.unstated(warnings) if self._texts else warnings

    @property
    def _about_sweeps(self) -> str:
        """What tells the baseline from the sweep. The figures leave that to the baseline's bar."""
        figures = self._shown.first_figures if self._shown.has_points else ()
        drawn = (each.figure for each in figures if not isinstance(each.figure, Failure))
        return next((facts_of(figure).get("sweeps", "") for figure in drawn), "")

    def _address_of(self, change: Change) -> str:
        """Return the form's address for a fix. It reruns the baseline if only that needs it."""
        name, baseline = self._shown.view.folder, self._shown.view.baseline
        name = baseline if baseline and self._settings_to_fix.isdisjoint(change) else name
        return form_links.change_address(self._results, name, change)

    @cached_property
    def _settings_to_fix(self) -> set[str]:
        """The settings that the sweep's own caveats would change. Repeats help on either side."""
        own = result_views.on_page(self._results, replace(self._shown.view, baseline=""))
        if not own.has_points:
            return set()
        keys = {key for each in own.texts(ROWS_MAX).caveats if each.fix for key in each.fix.change}
        # Only a folded row is a lower bound, and a comparison folds all rows.
        is_below_peak = any(row.is_below_peak for row in own.sweep.table().folded)
        return keys | {"repeats", *(["peak", "arrival_rate_rps"] if is_below_peak else [])}

    def _table_card(self) -> Any:
        assert self._texts is not None
        shown = self._shown
        selectors = table_selectors(shown)
        if any(each.place.choice.plot is price_map for each in shown.first_figures):
            selectors.append(percentile_selector(shown.percentile))
        selectors.append(help_button("the table", *_TABLE_HELP))
        name_of = partial(point_panel.title_of, shown.sweep)
        table = render_table(self._texts, self._address_of, name_of)
        # `markup.js` shows this. It is much faster than a component for each cell.
        markup: Any = {"data-markup": table}
        parts = [html.Div(selectors, className="choices"), html.Div(id="comparison", **markup)]
        return html.Div(parts, className="card", id="comparison-card")


def head(
    texts: Headline,
    actions: Sequence[Any],
    address_of: Callable[[Change], str] | None = None,
    about_sweeps: str = "",
    introduction: str = "",
) -> Any:
    """Return the title with some actions beside it, and below it the tags and the answer.

    The suite's `introduction` is folded behind the last tag.
    """
    tags = [_tag(tag, address_of) for tag in texts.tags]
    if further := texts.further_conditions:
        folded: list[Any] = [html.Summary(f"+{len(further)}"), f" {', '.join(further)}"]
        tags.append(html.Details(folded, className="tag"))
    if introduction:
        label: Any = {"title": "About this sweep", "aria-label": "About this sweep"}
        about: list[Any] = [html.Summary("?", **label), f" {introduction}"]
        tags.append(html.Details(about, className="tag introduction"))
    conditions = "; ".join(filter(None, [about_sweeps, texts.conditions]))
    parts = [
        html.H1(texts.title),
        html.Div(list(actions), className="actions"),
        html.Div(tags, className="tags"),
        html.Div(conditions, id="conditions", hidden=True),  # For exported images.
    ]
    if texts.answer:
        words = [
            html.Span(part, style={"color": colour}) if colour else part
            for part, colour in theme.split_by_protocol(texts.answer)
        ]
        parts.append(html.P(words, className="answer"))
    return html.Div(parts, className="result-head")


def _tag(tag: Tag, address_of: Callable[[Change], str] | None) -> Any:
    """Return a tag. A caveat unfolds to its explanation and its fix."""
    if not tag.detail:
        return html.Span(tag.text, className=f"tag {tag.tone}")
    parts: list[Any] = [html.Summary(tag.text), f"{tag.detail} "]
    if tag.fix and address_of and (address := address_of(tag.fix.change)):
        parts.append(html.A(tag.fix.action, href=address, title=tag.fix.options))
    elif tag.fix:
        parts += [f"{tag.fix.action}: ", html.Code(tag.fix.options)]
    return html.Details(parts, className=f"tag caveat {tag.tone}")
