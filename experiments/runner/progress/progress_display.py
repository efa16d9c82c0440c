"""Shows the progress of a command in the terminal: a bar, and a line for each run that ends."""

import math
from typing import Self

from rich.progress import BarColumn, MofNCompleteColumn
from rich.text import Text

from actors.notation.formatting import MISSING_VALUE, format_duration
from experiments.analysis.estimates.estimate import Estimate
from experiments.metrics.disturbance import is_disturbed
from experiments.metrics.health import failure_reason
from experiments.runner.observer import SweepObserver
from experiments.runner.progress.state import CommandProgress
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.bottleneck_names import short_name
from experiments.schema.measures import DOWNTIME, DOWNTIME_PARTS, DOWNTIMES, has_own_waits
from experiments.schema.peak_roles import TRIAL
from experiments.schema.rows import Run, RunOrPoint
from experiments.schema.validity import is_undecided, is_valid_run
from experiments.suite import RunSpec, describe_run
from experiments.terminal import LiveProgress, PlainColumn, Terminal

# An announced time is corrected if it is wrong by more than this factor and this many seconds.
_ESTIMATE_ERROR_FACTOR_MAX = 1.3
_ESTIMATE_ERROR_S_MAX = 5.0


class ProgressDisplay(SweepObserver):
    """Prints runs as they finish and, on a terminal, a progress bar with the remaining time.

    Without a terminal, it prints the remaining time whenever that has changed much. `name` is the
    name of the command. Without `lists_runs`, only runs with problems get a line.
    """

    def __init__(
        self, console: Terminal, name: str, state: CommandProgress, *, lists_runs: bool = True
    ) -> None:
        self._name = name
        self._state = state
        self._lists_runs = lists_runs
        self._console = console
        self._progress = LiveProgress(
            BarColumn(),
            MofNCompleteColumn(),
            PlainColumn("{task.description}"),
            # The remaining time also counts down during a run.
            PlainColumn("{task.fields[sweep].remaining} left", style="cyan"),
            console=console,
        )
        self._task = self._progress.add_task("", sweep=self)

    @property
    def remaining(self) -> str:
        """The remaining time, as text."""
        return format_duration(self._state.remaining_s())

    def __enter__(self) -> Self:
        self._began_at_s = self._state.clock_s()
        self._announced_s = self._state.remaining_s()
        self._update_bar()
        self._progress.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._progress.stop()

    def started(self, _run: RunSpec) -> None:
        """Name the active runs beside the progress bar."""
        self._update_bar()

    def advanced(self, _run: RunSpec, _simulated_s: float) -> None:
        """Correct the remaining time."""
        self._correct_announcement()

    def retried(self, run: RunSpec, reason: str) -> None:
        """Print why `run` is retried."""
        self._print(f"{describe_run(self._state.plan.suite, run)}: {reason}", "yellow")

    def finished(self, run: RunSpec, row: Run) -> None:
        """Print the result of `run`."""
        self._update_bar()
        name = describe_run(self._state.plan.suite, run)
        count = f"{self._state.ended}/{self._state.runs}"
        if not self._state.was_last_counted:
            count = "trial" if run.config.peak_role == TRIAL else "correction"
        line = f"[{count}] {name}: {_describe_result(row)}"
        if remark := self._state.plan.remark(run):
            line += f"; {remark}"
        if not is_valid_run(row) or row["outage"]:
            self._print(line, "bold red")
        elif self._lists_runs:
            self._console.print_progress(Text(line))
        self._correct_announcement()

    def _correct_announcement(self) -> None:
        """Print the remaining time again if there is no bar, and the announced one is far off."""
        total_s = self._state.clock_s() - self._began_at_s + self._state.remaining_s()
        shorter_s, longer_s = sorted((total_s, self._announced_s))
        is_wrong = longer_s > max(
            _ESTIMATE_ERROR_FACTOR_MAX * shorter_s, shorter_s + _ESTIMATE_ERROR_S_MAX
        )
        has_no_bar = self._progress.disable
        if is_wrong and self._state.remaining_s() >= 1 and has_no_bar:
            self._announced_s = total_s
            self._console.print_progress(f"{self._name}: about {self.remaining} left")

    def _print(self, line: str, style: str) -> None:
        self._console.print(Text(line, style), soft_wrap=True)

    def _update_bar(self) -> None:
        """Name the run that started first, and count the others."""
        state = self._state
        names = [describe_run(state.plan.suite, run) for run in state.under_way.values()]
        text = names[0] if names else ""
        if len(names) > 1:
            text += f" and {len(names) - 1} more"
        self._progress.update(self._task, completed=state.ended, total=state.runs, description=text)


def _describe_result(row: Run) -> str:
    """Return the line that says what a run has measured, or why it is not valid."""
    if not is_valid_run(row):
        return failure_reason(row)
    phrases = [f"{brief(row, 'throughput_rps')} req/s", _describe_latency(row)]
    if row["faults"]:
        phrases.append(_describe_downtime(row))
    if row["failed"] > 0 or row["unknown"] > 0:
        phrases.append(f"{row['failed']:,.0f} failed and {row['unknown']:,.0f} unknown operations")
    phrases.append(_describe_cpu(row))
    if row["limited_by"]:
        phrases.append(f"bottleneck: {short_name(Bottleneck.of(row))}")
    phrases.append("safety undecided" if is_undecided(row) else "safe")
    if is_disturbed(row):
        phrases.append("disturbed by other programs")
    line = ", ".join(phrases)
    return f"down: {row['outage']}. {line}" if row["outage"] else line


def _describe_latency(row: Run) -> str:
    if Estimate.of(row, "latency_ms_p99").is_overloaded:
        return "overloaded"
    return f"p50 {brief(row, 'latency_ms_p50')} ms, p99 {brief(row, 'latency_ms_p99')} ms"


def _describe_downtime(row: Run) -> str:
    """Describe the downtime of a run with faults."""
    longest = f"downtime {brief(row, DOWNTIME)} s"
    if has_own_waits(row):
        reads, writes = (brief(row, measure) for measure in DOWNTIMES)
        return f"{longest} (reads {reads} s, writes {writes} s)"
    if row["retry_wait_s"] > 0:
        leaderless, retry = (brief(row, measure) for measure in DOWNTIME_PARTS)
        return f"{longest} ({leaderless} s without a leader, {retry} s until the client retried)"
    return longest


def _describe_cpu(row: Run) -> str:
    per_request = brief(row, "cpu_us_per_request")
    if not row["throughput_rps"]:
        return f"CPU {per_request}"
    if math.isnan(row["cpu_us_per_request"]):
        return "CPU not modelled"
    return f"CPU {per_request} µs/req"


def brief(point: RunOrPoint, measure: str) -> str:
    """Return the median of a measure as text, or "-" if there is none. A lower bound has a "≥"."""
    return Estimate.of(point, measure).number.replace(MISSING_VALUE, "-")
