"""The first screen of a result folder, for the pages "Results" and "Live"."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from dash import html

from dashboards.app import form_links
from dashboards.app.pages import point_panel, result_figures
from dashboards.app.pages.result_choices import Choices, table_selectors
from dashboards.app.pages.result_figures import Drawn
from dashboards.app.result_index import ResultIndex
from dashboards.report.first_screen import ROWS_MAX
from dashboards.report.html import render_table
from dashboards.style import theme
from experiments.overview.headline import Headline, headline
from experiments.overview.text_table import text_table


class Screen:
    """The parts of the first screen of the folder `name`. Without `choices`, it has no controls."""

    def __init__(self, results: ResultIndex, name: str, choices: Choices | None = None) -> None:
        self._results = results
        self._name = name
        self._study = results.study(name)
        chosen = choices or Choices()
        self._chosen = chosen._replace(percentile=chosen.percentile or self._study.percentile)
        self._choices = self._chosen if choices else None
        self.table = None if self._study.points.empty else self._chosen.table(self._study)
        self.figures: Sequence[Drawn] = ()
        if self.table is not None:
            self.figures = result_figures.draw_first(results, name, self.table, self._chosen)

    def layout(self, actions: Sequence[Any]) -> Any:
        """Return the screen, with some buttons or links beside its title."""
        parts = [head(headline(self._study, self.table), actions)]
        if self.table is not None:
            parts += [result_figures.card(self.figures, self._choices), self._table_card()]
        return html.Div(parts, className="result")

    def _table_card(self) -> Any:
        assert self.table is not None
        texts = text_table(self._study, self.table, ROWS_MAX, percentile=self._chosen.percentile)
        address_of = partial(form_links.change_address, self._results, self._name)
        selectors = table_selectors(self._study, self.table) if self._choices else []
        name_of = partial(point_panel.title_of, self._study) if self._choices else None
        table = render_table(texts, address_of, name_of)
        # `markup.js` shows this. It is much faster than a component for each cell.
        markup: Any = {"data-markup": table}
        parts = [html.Div(selectors, className="choices"), html.Div(id="comparison", **markup)]
        return html.Div(parts, className="card", id="comparison-card")


def head(texts: Headline, actions: Sequence[Any]) -> Any:
    """Return the title with some actions beside it, and below it the tags and the answer."""
    tags: list[Any] = [html.Span(tag.text, className=f"tag {tag.tone}") for tag in texts.tags]
    if further := texts.further_conditions:
        folded: list[Any] = [html.Summary(f"+{len(further)}"), f" {', '.join(further)}"]
        tags.append(html.Details(folded, className="tag"))
    parts = [
        html.H1(texts.title),
        html.Div(list(actions), className="actions"),
        html.Div(tags, className="tags"),
        html.Div(texts.conditions, id="conditions", hidden=True),  # For exported images.
    ]
    if texts.answer:
        words = [
            html.Span(part, style={"color": colour}) if colour else part
            for part, colour in theme.split_by_protocol(texts.answer)
        ]
        parts.append(html.P(words, className="answer"))
    return html.Div(parts, className="result-head")
