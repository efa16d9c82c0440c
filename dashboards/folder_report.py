"""Writes the HTML report of a folder, whichever command has produced that folder.

`render` recognises the kind of folder by its files: a calibration, the validation, a reproduction,
design advice, or otherwise the results of a suite.
"""

from pathlib import Path

from dashboards.advice import advice_report
from dashboards.report import suite_report
from dashboards.reproduction import model_reports, reproduction_report
from experiments.errors import exporting
from experiments.extras.calibration.calibration_file import CALIBRATION_FILE
from experiments.model.model_errors import VALIDATION_FILE
from experiments.storage import REPORT_FILE, RUNS_FILE, replace_file
from experiments.storage.reproduction_files import SCORECARD
from experiments.storage.store import result_folder


@exporting("the report")
def write(folder: Path) -> Path:
    """Write the report of a folder into it, and return its path. Raises ResultsError."""
    folder = result_folder(folder)
    path = folder / REPORT_FILE
    replace_file(path, render(folder).encode())
    return path


def update(folder: Path) -> None:
    """Write the report of a suite, unless there is one that is as new as the results."""
    report = folder / REPORT_FILE
    runs = folder / RUNS_FILE
    if not report.is_file() or report.stat().st_mtime < runs.stat().st_mtime:
        write(folder)


def render(folder: Path) -> str:
    """Return the report of a folder. Raises ResultsError."""
    if (folder / CALIBRATION_FILE).is_file():
        return model_reports.render_calibration(folder)
    if (folder / VALIDATION_FILE).is_file():
        return model_reports.render_validation(folder)
    if (folder / SCORECARD).exists():
        return reproduction_report.render(folder, reproduction_report.available_figures(folder))
    if advice_report.has_advice(folder):
        return advice_report.render(folder)
    return suite_report.render_folder(folder)
