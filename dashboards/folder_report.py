"""Writes the HTML report of a folder, whichever command has produced that folder.

`render` recognises the kind of folder by its files: a calibration, the validation, a reproduction,
design advice, or otherwise the results of a suite.
"""

import hashlib
from pathlib import Path

import tomli_w

from dashboards.report import report_files, suite_report
from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep import Sweep
from experiments.errors import exporting
from experiments.extras.calibration.calibration_file import CALIBRATION_FILE
from experiments.model.model_errors import VALIDATION_FILE
from experiments.storage import read_runs
from experiments.storage.reproduction_files import SCORECARD
from experiments.storage.side_files import ADVICE_FILE
from experiments.storage.store import result_folder


@exporting("the report")
def write(folder: Path) -> Path:
    """Write the report of a folder into it, and return its path. Raises ResultsError."""
    folder = result_folder(folder)
    return report_files.write(folder, render(folder))


@exporting("the report")
def write_for(sweep: Sweep) -> Path:
    """Write the report of a sweep's runs into its folder, and return its path. Raises ResultsError.

    `REPORT_FILE` always covers the whole folder, because the dashboard and scripts open it by its
    name. It is also the sweep's report, unless another sweep has added runs or replaced the suite.
    Then the sweep gets a further report, and beside it the suite that repeats its runs. Their name
    is a digest of the runs and the suite, so that no other sweep overwrites them.
    """
    folder = sweep.folder
    assert folder is not None
    of_folder = write(folder)
    run_ids, suite = sorted(sweep.all_runs["run_id"]), sweep.context.suite.document
    if (run_ids, suite) == (sorted(read_runs(folder)["run_id"]), LastSuite.read(folder).document):
        return of_folder
    digest = hashlib.sha256(repr((run_ids, suite)).encode()).hexdigest()[:8]
    report = suite_report.render_part(sweep, f"report-{digest}.toml")
    return report_files.write(folder, report, f"report-{digest}.html", tomli_w.dumps(suite))


def render(folder: Path) -> str:
    """Return the report of a folder. Raises ResultsError."""
    marks = CALIBRATION_FILE, VALIDATION_FILE, SCORECARD, ADVICE_FILE
    if any((folder / name).exists() for name in marks):
        return _render_other_kind(folder)
    return suite_report.render_folder(folder)


def _render_other_kind(folder: Path) -> str:
    # These import the runner and the checker, which takes longer than a sweep's whole report.
    from dashboards.advice import advice_report  # noqa: PLC0415 # See above.
    from dashboards.reproduction import model_reports, reproduction_report  # noqa: PLC0415 # Ditto.

    if (folder / CALIBRATION_FILE).is_file():
        return model_reports.render_calibration(folder)
    if (folder / VALIDATION_FILE).is_file():
        return model_reports.render_validation(folder)
    if (folder / SCORECARD).exists():
        return reproduction_report.render(folder, reproduction_report.available_figures(folder))
    if advice_report.has_advice(folder):
        return advice_report.render(folder)
    return suite_report.render_folder(folder)
