"""Prints how close the model is to measurements, for `calibrate` and `reproduce validation`."""

from pathlib import Path

from rich.table import Column, Table
from rich.text import Text

from actors.notation.formatting import format_percent
from experiments.cli import advise
from experiments.cli.report import write_report
from experiments.cli.run import conclude
from experiments.extras.advice.answer import Advice
from experiments.extras.calibration.calibration_file import ADVICE_FOLDER, Calibration
from experiments.model.model_errors import Validation, ValidationPoint
from experiments.terminal import Terminal, numbers, titled_table, visible


def show_calibration(calibration: Calibration, console: Terminal) -> None:
    """Print the measured and the predicted points, and the finding; write the report."""
    table = _errors_table("Peaks in requests/s", "system", "point")
    for point in calibration.points:
        if point.name == calibration.main and not point.measured_rps:
            continue  # This prediction is in the table of designs that `advise.show` prints below.
        table.add_row(calibration.name_of(point), *_point_cells(point, has_error=point.is_peak))
    console.print(table)
    for note in calibration.notes:
        console.print(Text(f"note: {note}", "dim"), soft_wrap=True)
    conclude(console, calibration.sentence, calibration.details)
    advice = Advice.stored(Path(calibration.folder) / ADVICE_FOLDER)
    if advice is not None:
        console.print()
        advise.show(advice, console)
    print(visible(f"profile: {calibration.profile}"))
    write_report(Path(calibration.folder))


def show_validation(validation: Validation, console: Terminal) -> None:
    """Print the model's errors in each situation, and write the report, which has every point."""
    conclude(console, validation.sentence, validation.details)
    write_report(Path(validation.folder))


def _errors_table(title: str, *first_headers: str) -> Table:
    """Return an empty table of measured and modelled values, with these first columns."""
    columns = *numbers("measured", "model", "error"), Column("fit", no_wrap=True)
    return titled_table(title, *first_headers, *columns, padding=(0, 1, 0, 0))


def _point_cells(point: ValidationPoint, *, has_error: bool) -> list[Text | str]:
    """Return the name of a point, its measured and modelled peaks, their error and its role."""
    measured = f"{point.measured_rps:,.0f}" if point.measured_rps else ""
    error = Text()
    if has_error:
        error = Text(format_percent(point.error), "red" if point.is_miss else "")
    return [point.name, measured, f"{point.model_rps:,.0f}", error, point.role]
