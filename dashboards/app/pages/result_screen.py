"""The first screen of a result folder on the page "Results"."""

from collections.abc import Callable, Sequence
from functools import cached_property, partial
from typing import Any

import pandas as pd
from dash import html

from dashboards.app import form_links
from dashboards.app.components import help_button
from dashboards.app.pages import point_panel, result_figures
from dashboards.app.pages.result_choices import Choices, percentile_selector, table_selectors
from dashboards.app.pages.result_figures import Drawn
from dashboards.app.result_index import ResultIndex
from dashboards.figures.drawing.grid import facts_of
from dashboards.figures.failures import Failure
from dashboards.figures.ratio_maps import price_map
from dashboards.figures.selection.choices import leading_map
from dashboards.figures.style import theme
from dashboards.report.first_screen import ROWS_MAX
from dashboards.report.html import render_table
from experiments.analysis import Change
from experiments.schema import has_rates
from experiments.text import Headline, headline_of, text_table_of
from experiments.text.tags import Tag

_TABLE_HELP = (
    "Each row is one protocol with one combination of settings. A ratio divides its number by "
    "the row that the heading names, and is bold if the difference is conclusive.",
    "Numbers are medians over the repeats, with their interval in small type. A footnote "
    "explains each mark. Click a row for its details.",
)


class Screen:
    """The parts of the first screen of the chosen folder."""

    def __init__(self, results: ResultIndex, choices: Choices) -> None:
        self._results = results
        self._name = choices.folder
        self._sweep = choices.sweep(results)
        self.operating_point = choices.operating_point(results)
        self._chosen = choices._replace(percentile=choices.percentile or self._sweep.percentile)
        self.table = None if self._sweep.points.empty else self._chosen.table(self._sweep)
        self.percentile = self._chosen.percentile
        self._texts = (
            text_table_of(self._sweep, self.table, ROWS_MAX, percentile=self.percentile)
            if self.table
            else None
        )
        self.figures: Sequence[Drawn] = ()
        if self.table is not None:
            self.figures = result_figures.draw_first(results, self.table, self._chosen)

    def layout(self, actions: Sequence[Any], remarks: Sequence[Any] = ()) -> Any:
        """Return the screen, with `actions` beside its title and `remarks` above its figures."""
        texts = headline_of(self._sweep, self.table)
        _, introduction = self._sweep.description
        top = head(texts, actions, self._address_of, self._about_sweeps, introduction)
        parts = [top, *remarks]
        if control := self._chosen.control(self._results):
            parts.append(control.layout())
        if self.table is not None:
            figures = result_figures.card(self.figures, self._chosen, leading_map(self.table))
            parts += [figures, self._table_card()]
        return html.Div(parts, className="result")

    def unstated(self, warnings: pd.DataFrame) -> pd.DataFrame:
        """Return the warnings that the screen does not state."""
        return self._texts.unstated(warnings) if self._texts else warnings

    @property
    def _about_sweeps(self) -> str:
        """What tells the baseline from the sweep. The figures leave that to the baseline's bar."""
        drawn = (each.figure for each in self.figures if not isinstance(each.figure, Failure))
        return next((facts_of(figure).get("sweeps", "") for figure in drawn), "")

    def _address_of(self, change: Change) -> str:
        """Return the form's address for a fix. It reruns the baseline if only that needs it."""
        baseline = self._chosen.baseline
        name = baseline if baseline and self._settings_to_fix.isdisjoint(change) else self._name
        return form_links.change_address(self._results, name, change)

    @cached_property
    def _settings_to_fix(self) -> set[str]:
        """The settings that the sweep's own caveats would change. Repeats help on either side."""
        own = self._results.sweep(self._name)
        if own.points.empty:
            return set()
        own = own.at(self.operating_point) if has_rates(own.points) else own
        texts = text_table_of(own, self._chosen.table(own), ROWS_MAX, percentile=self.percentile)
        keys = {key for each in texts.caveats if each.fix for key in each.fix.change}
        # Only a folded row is a lower bound, and a comparison folds all rows.
        is_below_peak = any(row.is_below_peak for row in own.table().folded)
        return keys | {"repeats", *(["peak", "arrival_rate_rps"] if is_below_peak else [])}

    def _table_card(self) -> Any:
        assert self.table is not None
        assert self._texts is not None
        selectors = table_selectors(self._sweep, self.table)
        if any(each.place.choice.plot is price_map for each in self.figures):
            selectors.append(percentile_selector(self._chosen))
        selectors.append(help_button("the table", *_TABLE_HELP))
        name_of = partial(point_panel.title_of, self._sweep)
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
