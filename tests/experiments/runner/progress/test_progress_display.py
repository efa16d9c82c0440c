import io
import math
import re
from collections.abc import Iterator
from contextlib import contextmanager

from rich.table import Table

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.runner.progress.progress_display import ProgressDisplay
from experiments.runner.progress.state import CommandProgress
from experiments.schema.measures import DOWNTIMES
from experiments.schema.validity import OK
from experiments.storage.journal import Row
from experiments.suite import Suite, describe_run, expand
from experiments.terminal import Terminal
from experiments.text.warning_table import warnings_table
from tests.support.progress_views import Broadcast, progress_of
from tests.support.results.result_set import failed, runs_of

SUITE = Suite(
    name="s",
    repeats=3,
    base={"clients": 4000},
    axes={"protocol": ["jpaxos", "spaxos"], "window": [2]},
)
RUNS = expand(SUITE)


def _row(throughput_rps: float = 1000.0, outcome: str = OK, safety: str = OK) -> Row:
    measures = ("latency_ms_p50", "latency_ms_p95", "latency_ms_p99", "cpu_us_per_request")
    verdicts = {"outcome": outcome, "safety": safety, "faults": "", "wall_s": 9.0, "dilation": 1.0}
    verdicts |= {"outage": "", "failed": 0, "unknown": 0} | dict.fromkeys(DOWNTIMES, math.nan)
    verdicts["retry_wait_s"] = math.nan
    limit = {
        "limited_by": "uplink",
        "busiest_resource": "uplink of the leader",
        "busiest_share": 1.0,
    }
    return dict.fromkeys(measures, 1.5) | verdicts | limit | {"throughput_rps": throughput_rps}


@contextmanager
def _displayed(console: Terminal, state: CommandProgress) -> Iterator[Broadcast]:
    with ProgressDisplay(console, "s", state) as display:
        yield Broadcast(state, display)


def _rendered(table: Table, width: int = 80) -> str:
    console = Terminal(file=io.StringIO(), width=width)
    console.print(table)
    assert isinstance(console.file, io.StringIO)
    return console.file.getvalue()


def test_hosts_without_a_modelled_cpu_show_no_number_for_it() -> None:
    row = _row() | {"cpu_us_per_request": math.nan}
    console = Terminal(file=io.StringIO(), width=160)
    with _displayed(console, progress_of(SUITE, RUNS)) as display:
        display.started(RUNS[0])
        display.finished(RUNS[0], row)
    assert isinstance(console.file, io.StringIO)
    ending = "p99 1.50 ms, CPU not modelled, bottleneck: leader's uplink, safe"
    assert ending in console.file.getvalue()


def test_each_warning_has_its_reason_the_number_of_runs_and_advice() -> None:
    runs = failed(runs_of(clients=(16_000,)), 0, outcome="no [bold]quorum", safety="")
    warnings = check_results(runs.assign(duration_s=5.0, warmup_s=0.0), NO_SUITE)
    lines = _rendered(warnings_table("Warnings", warnings, Sweep(runs, NO_SUITE))).splitlines()
    assert lines[0].strip() == "Warnings"
    text = " ".join(" ".join(lines).split())
    for fact in ("error invalid-run: ", "no [bold]quorum", "0 s", "5 runs", "--set warmup_s="):
        assert fact in text
    assert "protocol=jpaxos" in text, "the point of the failed run"
    assert max(map(len, lines)) <= 80


def test_a_terminal_shows_the_progress_and_the_remaining_time() -> None:
    screen = io.StringIO()
    console = Terminal(file=screen, force_terminal=True, width=160)
    with _displayed(console, progress_of(SUITE, RUNS)) as display:
        display.started(RUNS[0])
        display.finished(RUNS[0], _row())
        display.started(RUNS[1])
    shown = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", screen.getvalue())
    assert "[1/6] protocol=" in shown
    assert re.search(r"1/6 protocol=\w+ window=2 repeat \d of 3 \d+ s left", shown)


def test_piped_output_corrects_an_announced_time_that_proves_wrong() -> None:
    suite = Suite(name="s", base={"backend": "simulation", "network_delay_ms": 1, "duration_s": 8})
    (run,), pipe, now_s = expand(suite), io.StringIO(), 0.0
    with _displayed(Terminal(file=pipe), progress_of(suite, [run], lambda: now_s)) as display:
        display.started(run)
        for now_s in (10.0, 20.0, 30.0, 40.0):  # A simulated second takes 100 s.
            display.advanced(run, now_s / 100)
    assert pipe.getvalue().splitlines()[-1].startswith("s: about 16 min")
    assert len(pipe.getvalue().splitlines()) <= 2, "a time that holds is not printed again"


def test_the_first_of_several_current_runs_is_named_and_others_are_counted() -> None:
    screen = io.StringIO()
    console = Terminal(file=screen, force_terminal=True, width=160)
    with _displayed(console, progress_of(SUITE, RUNS)) as display:
        for run in RUNS[:3]:
            display.started(run)
        display.finished(RUNS[1], _row())
    shown = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", screen.getvalue())
    assert f"[1/6] {describe_run(SUITE, RUNS[1])}: 1,000 req/s" in shown
    assert f"1/6 {describe_run(SUITE, RUNS[0])} and 1 more" in shown


def test_an_unsafe_run_is_red_on_a_terminal() -> None:
    screen = io.StringIO()
    console = Terminal(file=screen, force_terminal=True, color_system="standard", width=160)
    with _displayed(console, progress_of(SUITE, RUNS)) as display:
        display.started(RUNS[0])
        display.finished(RUNS[0], _row(safety="executed twice"))
    line = next(line for line in screen.getvalue().splitlines() if "unsafe" in line)
    assert "\x1b[1;31m" in line
