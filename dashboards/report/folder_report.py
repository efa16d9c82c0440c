"""Returns the report of any folder: of the results of a suite, or of a reproduction."""

from pathlib import Path

from dashboards.report import reproduction_report, suite_report
from experiments.results.reproduction_files import SCORECARD


def render(folder: Path) -> str:
    """Return the report of a folder. Raises ResultsError."""
    if (folder / SCORECARD).exists():
        return reproduction_report.render(folder, reproduction_report.available_figures(folder))
    return suite_report.render_folder(folder)
