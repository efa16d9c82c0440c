"""Renders the report of `paxoscope advise`: its recommendation, above the usual run records."""

from pathlib import Path

from dashboards.advice.need_curves import has_need_curves, need_curves
from dashboards.figures.failures import Failure
from dashboards.figures.selection.choices import FigureChoice
from dashboards.report import cards, html, suite_report
from dashboards.report.cards import Card, Face
from dashboards.report.shown_sweep import ShownSweep
from dashboards.summary import findings_of
from experiments.analysis import Sweep
from experiments.extras.advice.answer import Advice
from experiments.storage import ResultsError
from experiments.storage.side_files import ADVICE_FILE
from experiments.text import Headline
from experiments.text.tags import Tag


def has_advice(folder: Path) -> bool:
    """Return whether `paxoscope advise` has stored a recommendation in a folder."""
    return (folder / ADVICE_FILE).is_file()


def render(folder: Path) -> str:
    """Return the report as HTML, or a sweep's report if the recommendation is unreadable.

    Raises ResultsError if the runs cannot be read.
    """
    sweep = Sweep.read(folder)
    try:
        advice = Advice.stored(folder)
    except ResultsError as error:
        return html.render("suite.html", **suite_report.sweep_page(sweep) | {"unread": str(error)})
    assert advice is not None, folder
    head = Headline(advice.sentence, [Tag(advice.hosts)], (), "")
    screen = suite_report.without_table(head, _figures(sweep, advice))
    page = suite_report.page(ShownSweep.of(sweep), screen)
    return html.render("advice.html", **page, advice=advice)


def _figures(sweep: Sweep, advice: Advice) -> list[Card | Failure]:
    """Return the recommendation's figure. Others would mix runs of different loads and purposes."""
    if has_need_curves(advice):
        return [Card(need_curves, {"": Face(FigureChoice(need_curves), need_curves(advice))})]
    if plot := findings_of(sweep).plot:
        return [cards.draw(FigureChoice(plot), sweep)]
    return []
