"""Terminal output of sweeps: the progress, a line for each run, and a table of the points."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import islice
from textwrap import wrap
from typing import Any, Self

import pandas as pd
from rich.progress import BarColumn, MofNCompleteColumn
from rich.segment import Segment
from rich.table import Column, Table
from rich.text import Text

from experiments.results import environment
from experiments.results.estimate import MISSING_VALUE, Estimate
from experiments.results.limits import BACKPRESSURE, DELAYS, WINDOWS, is_undecided, limit_name
from experiments.results.measures import MEASURES, USUAL, WAIT, WAITS, has_own_waits
from experiments.results.peaks import AT
from experiments.results.statistics import summarise
from experiments.results.store import Row
from experiments.results.tables import failure_reason, is_valid
from experiments.results.variants import Variant
from experiments.runner.peak_search import PeakPlan
from experiments.runner.precision_plan import PrecisionPlan
from experiments.runner.time_estimate import Sweep, SweepProgress, format_duration
from experiments.suite import (
    DEFAULT_POINT_KEYS,
    RunSpec,
    Suite,
    describe_point,
    describe_run,
    repeats,
    run_of,
)
from experiments.suite.run_config import format_value
from experiments.terminal import LiveProgress, PlainColumn, Terminal, numbers, titled_table

_WITHOUT_FAULTS = ("cpu_us_per_request",)
_WITH_FAULTS = ("unavailability_s", "recovery_s", "catch_up_s")
_OPTIONAL = ("cpu_us_per_request", "limited_by", "latency_ms_p50", "catch_up_s")
"""The columns that a narrow terminal does not show, the least important first."""
_SHORT_LIMITS = {
    **dict.fromkeys(WINDOWS, "window"),
    **dict.fromkeys(DELAYS, "batch delay"),
    BACKPRESSURE: "pending requests",
    "": "-",
}
_ERROR_FACTOR_MAX, _ERROR_S_MAX = 1.3, 5.0
"""An announced time is corrected if it is wrong by both."""
_WORD_MAX = 10
"""The longest word of a swept setting, or of its values, that is not broken in two."""
_VALUE_MAX = 16
"""The longest value of the only swept setting that stays on one line, such as a case's name."""


class ProgressDisplay(SweepProgress):
    """Prints runs as they finish and, on a terminal, a progress bar with the remaining time.

    Elsewhere it prints that time whenever it has changed much. `name` is that of the command, by
    default that of the suite. `estimate` are options of `SweepProgress`.
    """

    def __init__(
        self,
        console: Terminal,
        suite: Suite,
        runs: Sequence[RunSpec],
        plan: PrecisionPlan | PeakPlan | None = None,
        *,
        name: str = "",
        **estimate: Any,
    ) -> None:
        super().__init__(runs, suite=suite, **estimate)
        self._began_at_s, self._announced_s = self._clock_s(), self.remaining_s()
        self._suite = suite
        self._name = name or suite.name
        self.plan = plan
        """The plan that adds runs to the current sweep, if any."""
        self._console = console
        self._progress = LiveProgress(
            BarColumn(),
            MofNCompleteColumn(),
            PlainColumn("{task.description}"),
            # The remaining time also counts down during a run.
            PlainColumn("{task.fields[sweep].remaining} left", style="cyan"),
            console=console,
        )
        self._task = self._progress.add_task("", total=self.runs, sweep=self)

    @property
    def remaining(self) -> str:
        """The remaining time, as text."""
        return format_duration(self.remaining_s())

    def __enter__(self) -> Self:
        self._began_at_s, self._announced_s = self._clock_s(), self.remaining_s()
        self._progress.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._progress.stop()

    def begin_sweep(self, sweep: Sweep, later: Iterable[Sweep] = ()) -> None:
        """Continue the same bar with the next sweep of a command."""
        super().begin_sweep(sweep, later)
        self._suite = sweep.suite
        self._update()

    def started(self, run: RunSpec) -> None:
        """Show `run` beside the progress bar."""
        super().started(run)
        self._update()

    def advanced(self, run: RunSpec, simulated_s: float) -> None:
        """Correct the remaining time."""
        super().advanced(run, simulated_s)
        self._correct_announcement()

    def repeated(self, run: RunSpec, reason: str) -> None:
        """Print why `run` starts again."""
        self._print(f"{describe_run(self._suite, run)}: {reason}", "yellow")

    def finished(self, run: RunSpec, row: Row) -> None:
        """Print the result of `run`."""
        super().finished(run, row)
        self._update()
        line = f"[{self.ended}/{self.runs}] {describe_run(self._suite, run)}: {_result(row)}"
        if isinstance(self.plan, PrecisionPlan):
            line += f"; {self.plan.point_of(run).progress}"
        if is_valid(row) and not row["outage"]:
            self._console.print_progress(Text(line))
        else:
            self._print(line, "bold red")
        self._correct_announcement()

    def _correct_announcement(self) -> None:
        total_s = self._clock_s() - self._began_at_s + self.remaining_s()
        shorter_s, longer_s = sorted((total_s, self._announced_s))
        is_wrong = longer_s > max(_ERROR_FACTOR_MAX * shorter_s, shorter_s + _ERROR_S_MAX)
        if is_wrong and self.remaining_s() >= 1 and self._progress.disable:
            self._announced_s = total_s
            self._console.print_progress(f"{self._name}: about {self.remaining} left")

    def _print(self, line: str, style: str) -> None:
        self._console.print(Text(line, style), soft_wrap=True)

    def _update(self) -> None:
        """Name the run that started first, and count the others."""
        names = [describe_run(self._suite, run) for run in self.under_way.values()]
        more = f" and {len(names) - 1} more" if len(names) > 1 else ""
        text = "".join(names[:1]) + more
        self._progress.update(self._task, completed=self.ended, total=self.runs, description=text)


def warn_of_other_version(console: Terminal, runs: pd.DataFrame) -> None:
    """Warn if these runs, which were not repeated, were measured with other code."""
    if environment.is_other_version(runs):
        warning = (
            "These results were measured with another version of Paxoscope, and are not repeated. "
            "To measure with this version, choose a new result folder."
        )
        console.print(Text(warning, "yellow"), soft_wrap=True)


def points_table(suite: Suite, rows: Mapping[str, Row], width: int = 80) -> Table:
    """Return a table of the points: medians over the valid runs in `rows`, which are by run_id.

    As many of the `_OPTIONAL` columns are omitted as are needed to fit into `width` characters.
    """
    console = Terminal(width=width)
    for count in range(len(_OPTIONAL)):
        table = _points_table(suite, rows, omitted=_OPTIONAL[:count])
        head = list(islice(Segment.split_lines(console.render(table)), 7))
        is_cut = any("\N{HORIZONTAL ELLIPSIS}" in part.text for line in head for part in line)
        if not is_cut and max(map(Segment.get_line_length, head[:5])) <= width:
            return table
    return _points_table(suite, rows, omitted=_OPTIONAL)


def _points_table(suite: Suite, rows: Mapping[str, Row], omitted: Sequence[str]) -> Table:
    points = [*suite.points()]
    swept = [key for key in suite.varying_settings if key not in DEFAULT_POINT_KEYS]
    for key, default in Variant._field_defaults.items():  # Groups make it another protocol.
        is_of_cases = key not in suite.base and len(suite.cases) > 1  # Their names stand for it.
        is_changed = any(getattr(each, key) != default for each in points)
        if is_changed and not is_of_cases and key not in swept:
            swept.append(key)
    first = Column("protocol", no_wrap=True), *numbers("n", "clients")
    table = titled_table(Text(suite.name), *first, caption_justify="left", padding=(0, 1, 0, 0))
    plan = PrecisionPlan(suite, rows) if suite.precision else None
    reasons: dict[str, None] = {}
    shortfalls: list[str] = []
    has_faults = any(each.faults for each in points)
    measures = (*USUAL, *(_WITH_FAULTS if has_faults else _WITHOUT_FAULTS))
    shown = [key for key in measures if key not in omitted]
    headers = [MEASURES[key].brief.replace(" ", "\n") for key in shown]
    has_limit = not has_faults and "limited_by" not in omitted
    for key in swept:
        values = [getattr(each, key) for each in points]
        table.add_column(
            _broken(key),
            justify="left" if isinstance(values[0], str) else "right",
            min_width=_width(key, values, is_alone=len(swept) == 1),
            overflow="fold",
        )
    for header in [*headers, *(["\N{PLUS-MINUS SIGN}\n%"] if plan else [])]:
        table.add_column(header, justify="right", no_wrap=True)
    if has_limit:
        table.add_column("limited\nby", min_width=8, overflow="fold")
    table.add_column("runs", min_width=4, overflow="fold")
    found = [[rows.get(run.run_id) for run in repeats(suite, point)] for point in points]
    counted = summarise([[row for row in ran if row and is_valid(row)] for ran in found])
    for point, stored, summary in zip(points, found, counted, strict=True):
        settings = [format_value(getattr(point, key)) for key in (*DEFAULT_POINT_KEYS, *swept)]
        ran = stored
        if plan:  # Their number was not known before.
            ran = [row for row in stored if row] or [None]
        medians = [brief(summary, measure) for measure in shown]
        verdict = _verdict(ran, point.dilation)
        if plan:
            known = plan.point_of(run_of(suite, point))
            medians.append(known.exactness.percent)
            if all(map(is_valid, ran)):
                verdict = Text.assemble((f"{len(ran)} ", "green"), verdict)
            if known.shortfall:
                shortfalls.append(f"{describe_point(suite, point)}: {known.shortfall}")
        limit = [_SHORT_LIMITS.get(by := summary["limited_by"], by)] if has_limit else []
        table.add_row(*settings, *medians, *limit, verdict)
        reasons |= dict.fromkeys(failure_reason(row) for row in ran if row and not is_valid(row))
    if reasons or shortfalls:
        table.caption = Text("\n".join([*reasons, ""]), style="red")
        table.caption.append("\n".join([*shortfalls, ""]), style="yellow")
    return table


def peak_settings(suite: Suite) -> Iterator[str]:
    """Yield a line for each peak of a suite, with the settings that were chosen for it."""
    for point in suite.points():
        if point.peak_role == AT:
            yield describe_point(suite, point, with_choices=True)


def _width(key: str, values: Sequence[object], *, is_alone: bool) -> int:
    """Return the least width of the column of a swept setting."""
    texts = [*map(format_value, values)]
    word = min(_WORD_MAX, max(map(len, " ".join([_broken(key), *texts]).split())))
    longest = max(map(len, texts))
    return max(word, longest) if is_alone and longest <= _VALUE_MAX else word


def _broken(key: str) -> str:
    """Break the name of a setting into short lines."""
    return "\n".join(wrap(key.replace("_", "_ "), _WORD_MAX)).replace("_ ", "_")


def _verdict(ran: Sequence[Row | None], dilation: float) -> Text:
    faults = [*filter(None, map(_problem, ran))]
    if not faults:
        slowed = max(row["dilation"] for row in ran if row)
        return Text(f"ok at 1/{slowed:g} speed" if slowed > dilation else "ok", style="green")
    valid = len(ran) - len(faults)
    several = f"{valid} of {len(ran)} ok; " if len(ran) > 1 else ""
    return Text(several + "; ".join(dict.fromkeys(faults)), style="bold red")


def _problem(row: Row | None) -> str:
    """Return in a word what is wrong with a run, if anything. The reason does not fit a column."""
    if row is None:
        return "not run"
    return "down" * bool(row["outage"]) if is_valid(row) else failure_reason(row).partition(":")[0]


def _result(row: Row) -> str:
    if not is_valid(row):
        return failure_reason(row)
    throughput, p50, p99, cpu = (brief(row, each) for each in (*USUAL, *_WITHOUT_FAULTS))
    if row["throughput_rps"]:
        cpu = "not modelled" if cpu == "-" else f"{cpu} µs/req"
    is_overloaded = Estimate.of(row, "latency_ms_p99").is_overloaded
    latency = "overloaded" if is_overloaded else f"p50 {p50} ms, p99 {p99} ms"
    wait = f", longest wait {brief(row, WAIT)} s" if row["faults"] else ""
    if wait and has_own_waits(row):
        wait += " (reads {} s, writes {} s)".format(*(brief(row, each) for each in WAITS))
    if row["failed"] > 0 or row["unknown"] > 0:
        wait += f", {row['failed']:,.0f} failed and {row['unknown']:,.0f} unknown operations"
    limit = f", limited by {limit_name(row)}" if row["limited_by"] else ""
    safety = "safety undecided" if is_undecided(row) else "safe"
    down = f"down: {row['outage']}. " if row["outage"] else ""
    return f"{down}{throughput} req/s, {latency}{wait}, CPU {cpu}{limit}, {safety}"


def brief(point: Row, measure: str) -> str:
    """Return the median of a measure for the terminal: with its mark, and "-" if there is none."""
    return Estimate.of(point, measure).number.replace(MISSING_VALUE, "-")
