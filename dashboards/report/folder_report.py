"""Returns the report of any folder: of a suite, a reproduction, a calibration or the validation."""

from pathlib import Path

from dashboards.report import model_reports, reproduction_report, suite_report
from experiments.results.reproduction_files import SCORECARD


def render(folder: Path) -> str:
    """Return the report of a folder. Raises ResultsError."""
    if model_reports.has_report(folder):
        return model_reports.render(folder)
    if (folder / SCORECARD).exists():
        return reproduction_report.render(folder, reproduction_report.available_figures(folder))
    return suite_report.render_folder(folder)
