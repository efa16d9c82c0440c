"""Views of result folders, as the page "Results" shows and exports them."""

import shutil
from pathlib import Path
from typing import Any

from dashboards.app import result_views, server
from dashboards.app.pages import result_cards, results
from dashboards.app.result_index import ResultIndex
from dashboards.report.shown_sweep import ShownSweep
from tests import released
from tests.support.page_content import links


def shown_at(index: ResultIndex, query: str) -> ShownSweep:
    """Return what the page with this query shows."""
    return result_views.on_page(index, result_views.view_of(index, query))


def cards_at(index: ResultIndex, query: str) -> list[Any]:
    """Return the cards below the table of the page with this query."""
    return result_cards.below_table(shown_at(index, query))


def exported(index: ResultIndex, query: str) -> dict[str, str]:
    """Return the text of each file in the menu "Export" of a page, by its label."""
    client, found = server.create(index).server.test_client(), links(results.layout(index, query))
    labels = ("Report (HTML)", "Table (CSV)", "Table (LaTeX)")
    answers = {label: client.get(*found[label]) for label in labels}
    assert all(each.status_code == 200 for each in answers.values()), answers
    return {label: each.text for label, each in answers.items()}


def copy_curves(root: Path) -> None:
    """Copy two sweeps with whole curves into a root: "peaks", and "limit" with 150 ms."""
    stored = Path(released.__file__).parent
    shutil.copytree(stored / "results-f4669713", root / "peaks")
    shutil.copytree(stored / "results-3c4e4c06", root / "limit")
