"""Prints the tables of `paxoscope calibrate` and `paxoscope reproduce`, and writes their reports.

Calibration and validation tables list each point's measured and modelled peak. A reproduction's
table has the verdict on each claim, and its headline follows.
"""

from collections.abc import Sequence
from itertools import groupby
from operator import attrgetter
from pathlib import Path

from rich.table import Column, Table
from rich.text import Text

from actors.notation.formatting import format_percent, format_significant, listed
from experiments.cli import advise
from experiments.cli.report import write_report
from experiments.cli.run import conclude
from experiments.extras.advice.answer import Advice
from experiments.extras.calibration.calibration_file import ADVICE_FOLDER, Calibration
from experiments.model.model_errors import FaultMeasure, Statistic, Validation, ValidationPoint
from experiments.reproduction.claims import in_groups
from experiments.reproduction.folder import Reproduction
from experiments.reproduction.groups import Group, is_testable, remark_on
from experiments.reproduction.headline import Headline, read_headline
from experiments.reproduction.readings import Points
from experiments.reproduction.real_hosts import peak_table
from experiments.reproduction.real_hosts.place import place_of_reproduction
from experiments.storage.reproduction_files import VERDICT_COLOURS, Score, read_scores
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
    """Print the scorecard of the model, and write its report."""
    peaks = _errors_table("Peaks in requests/s", "point")
    for study in validation.studies:
        if study.points:
            peaks.add_row(Text(study.name, "bold"))
        for point in study.points:
            name, *cells = _point_cells(point, has_error=True)
            peaks.add_row(f"  {name}", *cells)
    console.print(peaks)
    console.print(_latencies_table(validation))
    console.print(_faults_table(validation))
    conclude(console, validation.sentence, validation.details)
    write_report(Path(validation.folder))


def _latencies_table(validation: Validation) -> Table:
    """Return the measured and the modelled mean latencies. The report has the percentiles, too."""
    table = _errors_table("Mean latencies in ms", "point")
    for study in validation.studies:
        means = [latency for latency in study.latencies if latency.statistic is Statistic.MEAN]
        if means:
            table.add_row(Text(study.name, "bold"))
        for mean in means:
            table.add_row(
                f"  {mean.name}",
                format_significant(mean.measured_ms),
                format_significant(mean.model_ms),
                Text(format_percent(mean.error), "red" if mean.is_miss else ""),
                mean.role,
            )
    return table


def _faults_table(validation: Validation) -> Table:
    """Return the errors for each fault. The report has the values, too."""
    columns = numbers(*(measure.name.lower() for measure in FaultMeasure))
    title = "Model error in throughput and downtime around a fault"
    table = titled_table(title, "fault", *columns, padding=(0, 1, 0, 0))
    for study in validation.studies:
        for name, costs in study.faults_by_name.items():
            errors = (
                Text(format_percent(cost.error), "red" if cost.is_miss else "") for cost in costs
            )
            table.add_row(name, *errors)
    return table


def show_reproduction(ended: Reproduction, console: Terminal) -> None:
    """Write the report, and print the verdicts, with the main group and the headline last."""
    groups = list(in_groups(ended.scores).items())
    for group, scores in groups[1:]:
        _print_claims(group, scores, console)
        console.print(Text(f"{group.tally(scores)}\n", "bold"))
    write_report(ended.folder)
    for group, scores in groups[:1]:
        console.print()
        _print_claims(group, scores, console)
        _print_headline(read_headline(ended.folder, read_scores(ended.folder)), console)
        place = place_of_reproduction(ended.folder)
        console.print(Text(f"{group.tally(scores)} ({place})", "bold"))


def print_peaks(points: Points, console: Terminal) -> None:
    """Print a table of peaks for each request size. The report has more columns."""
    rows = peak_table.peak_rows(points, has_rate_intervals=False)
    cells = attrgetter(
        "hosts", "protocol", "throughput", "speedup", "clients", "median_latency", "bottleneck"
    )
    for request_bytes, of_size in groupby(rows, attrgetter("request_bytes")):
        columns = [
            numbers(heading)[0] if heading in peak_table.NUMERIC_HEADINGS else Column(heading)
            for heading in cells(peak_table.HEADINGS)
        ]
        title = f"Peaks with {request_bytes}-byte requests"
        table = titled_table(title, *columns, padding=(0, 1, 0, 0), pad_edge=False, show_edge=False)
        for row in of_size:
            table.add_row(*cells(row))
        console.print(table)
        console.print()
    if rows:
        console.print(f"{peak_table.LEGEND}\n")


def _print_headline(headline: Headline, console: Terminal) -> None:
    warning = ""
    if headline.warnings:
        warning = f"This speedup may be biased: {listed(headline.warnings)}. See the report."
    paragraphs = [
        Text(headline.finding, "bold"),
        Text(warning, "yellow"),
        Text(headline.loads),
        Text(" ".join(headline.premises)),
    ]
    console.print()
    for paragraph in filter(None, paragraphs):
        console.print(paragraph, end="\n\n")


def _print_claims(group: Group, scores: Sequence[Score], console: Terminal) -> None:
    """Print what a source claims, our value and the verdict. Caveats are numbered footnotes."""
    headings = ("claim", group.claimant.lower(), "ours")
    columns = [Column(heading, overflow="fold") for heading in headings]
    table = titled_table(group.title, *columns, Column("verdict", no_wrap=True))
    marks: dict[str, str] = {}
    for score in scores:
        ours, word = score["ours"], group.word_for(score["verdict"])
        if remark := remark_on(score):
            mark = marks.setdefault(remark, f"[{len(marks) + 1}]")
            if is_testable(score):
                ours += f" {mark}"
            else:
                word += f" {mark}"
        verdict = Text(word, VERDICT_COLOURS[score["verdict"]].replace("gray", "dim"))
        table.add_row(Text(score["claim"]), Text(score["paper"]), Text(ours), verdict)
    console.print(table)
    for remark, mark in marks.items():
        print_remark(f"{mark} {remark}", console, style="dim")


def print_remark(remark: str, console: Terminal, style: str = "") -> None:
    """Print a remark on a claim. Its second line is a command, which must not be wrapped."""
    sentences, _, command = remark.partition("\n")
    console.print(Text(sentences, style))
    if command:
        console.print(Text(f"  {command}", style), soft_wrap=True)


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
