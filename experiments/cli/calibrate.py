"""`paxoscope calibrate` and `reproduce validation`: print the errors, and write a report."""

from collections.abc import Sequence
from pathlib import Path

from rich import box
from rich.table import Table
from rich.text import Text

from experiments.results.calibration_file import Calibration
from experiments.results.model_errors import Point, Validation, format_error
from experiments.terminal import Terminal, visible


def show_calibration(calibration: Calibration, console: Terminal) -> None:
    """Print the measured and the predicted points, and the finding; write the report."""
    table = _table("Peaks in requests/s", ["system", "point"])
    for point in calibration.points:
        table.add_row(calibration.name_of(point), *_cells(point, has_error=point.is_peak))
    console.print(table)
    for note in calibration.notes:
        console.print(Text(f"note: {note}", "dim"), soft_wrap=True)
    _conclude(console, calibration.sentence, calibration.details)
    print(visible(f"profile: {calibration.profile}"))
    write_report(Path(calibration.folder))


def show_validation(validation: Validation, console: Terminal) -> None:
    """Print the scorecard of the model, and write its report."""
    table = _table("Peaks in requests/s", ["point"])
    for study in validation.studies:
        table.add_row(Text(study.name, "bold"))
        for point in study.points:
            name, *cells = _cells(point, has_error=True)
            table.add_row(f"  {name}", *cells)
    console.print(table)
    _conclude(console, validation.sentence, validation.details)
    write_report(Path(validation.folder))


def _table(title: str, names: Sequence[str]) -> Table:
    table = Table(
        *names, title=title, title_justify="left", box=box.SIMPLE_HEAD, padding=(0, 1, 0, 0)
    )
    for header in ("measured", "model", "error"):
        table.add_column(header, justify="right", no_wrap=True)
    table.add_column("fit", no_wrap=True)
    return table


def _cells(point: Point, *, has_error: bool) -> list[Text]:
    measured = f"{point.measured_rps:,.0f}" if point.measured_rps else ""
    error = Text(format_error(point.error), "red" if point.is_miss else "") if has_error else Text()
    return [
        Text(point.name),
        Text(measured),
        Text(f"{point.model_rps:,.0f}"),
        error,
        Text(point.role),
    ]


def _conclude(console: Terminal, sentence: str, details: Sequence[str]) -> None:
    console.print(Text(sentence, "bold"), soft_wrap=True)
    for each in details:
        console.print(Text(each), soft_wrap=True)


def write_report(folder: Path) -> None:
    """Write the report of a calibration or of the validation, and print its path."""
    # Plotly is slow to import, and not needed until here.
    from dashboards.report import model_reports  # noqa: PLC0415

    print(visible(f"report: {model_reports.write(folder)}"))
