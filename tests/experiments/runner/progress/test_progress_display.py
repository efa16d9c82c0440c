import io
import math
import re

import msgspec
import pytest
from rich.table import Table

from experiments.analysis.result_checks import check_results
from experiments.cli.run import warnings_table
from experiments.results.measures import WAITS
from experiments.results.storage.store import Row
from experiments.results.storage.tables import OK
from experiments.runner.progress.points_table import points_table
from experiments.runner.progress.progress_display import ProgressDisplay
from experiments.suite import Suite, describe_run, expand, load_suite, shipped_suites
from experiments.terminal import Terminal
from tests.dashboards.result_set import failed, runs_of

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
    verdicts |= {"outage": "", "failed": 0, "unknown": 0} | dict.fromkeys(WAITS, math.nan)
    verdicts["retry_wait_s"] = math.nan
    limit = {
        "limited_by": "uplink",
        "busiest_resource": "uplink of the leader",
        "busiest_share": 1.0,
    }
    return dict.fromkeys(measures, 1.5) | verdicts | limit | {"throughput_rps": throughput_rps}


def _printed(rows: dict[str, Row], suite: Suite = SUITE, width: int = 160) -> str:
    return _rendered(points_table(suite, rows, width), width)


def _rendered(table: Table, width: int = 80) -> str:
    console = Terminal(file=io.StringIO(), width=width)
    console.print(table)
    assert isinstance(console.file, io.StringIO)
    return console.file.getvalue()


def test_a_point_shows_the_median_of_its_repeats_and_its_settings() -> None:
    throughputs = {0: 1000.0, 1: 1_234_567.0, 2: 9e9}
    table = _printed({run.run_id: _row(throughputs[run.repeat]) for run in RUNS})
    cells = next(line for line in table.splitlines() if "jpaxos" in line).split()
    assert cells == [
        *("jpaxos", "3", "4,000", "2"),
        *("1,234,567", "1.50", "1.50", "1.50", "uplink", "ok"),
    ]


def test_the_table_tells_the_two_windows_apart() -> None:
    first, second = (
        _printed({run.run_id: _row() | {"limited_by": window} for run in RUNS})
        for window in ("window", "dissemination_window")
    )
    assert ("dissem" in first, "dissem" in second) == (False, True)


def test_a_missing_number_is_shown_as_a_dash() -> None:
    """For instance the CPU of a simulated run whose hosts have no modelled CPU."""
    row = _row() | {"cpu_us_per_request": math.nan}
    table = _printed({run.run_id: row for run in RUNS})
    assert re.search(r"1\.50 +1\.50 +- +uplink +ok", table)
    console = Terminal(file=io.StringIO(), width=160)
    with ProgressDisplay(console, SUITE, RUNS) as display:
        display.started(RUNS[0])
        display.finished(RUNS[0], row)
    assert isinstance(console.file, io.StringIO)
    ending = "p99 1.50 ms, CPU not modelled, limited by uplink of the leader, safe"
    assert ending in console.file.getvalue()


def test_a_point_counts_its_valid_repeats_and_each_reason_is_below_the_table_once() -> None:
    faults = {0: _row(), 1: _row(outcome="no quorum"), 2: _row(outcome="no quorum")}
    table = _printed({run.run_id: faults[run.repeat] for run in RUNS})
    assert table.count("1 of 3 ok; failed ") == 2
    assert table.rstrip().splitlines()[-1].strip() == "failed: no quorum"


def test_a_point_shows_how_much_its_runs_were_slowed_down() -> None:
    rows = {run.run_id: _row() | {"dilation": 2.0 ** (run.repeat % 3)} for run in RUNS}
    assert _printed(rows).count("ok at 1/4 speed") == 2


def test_a_point_without_a_valid_run_has_no_numbers() -> None:
    unsafe = _row(safety="executed twice")
    table = _printed({run.run_id: unsafe for run in RUNS if run.repeat == 0})
    assert table.count("0 of 3 ok; unsafe; not run") == 2
    assert "1,000" not in table


def test_a_suite_with_faults_shows_waits_and_recovery_times() -> None:
    """The medians of three repeats, or a dash without a recovery time."""
    axes = {"faults": ["", "0 kill host 1;\n1 kill host leader"]}
    suite = msgspec.structs.replace(SUITE, axes=axes)
    rows = {
        run.run_id: _row()
        | {"unavailability_s": 0.1 * (7 + run.repeat)}
        | {"recovery_s": 0.9 if run.config.faults else math.nan}
        for run in expand(suite)
    }
    table = _printed(rows, suite)
    assert re.search(r" wait +recovery +catch-up +\n", table)
    assert re.search(r" none .* 0\.800 +- +- +ok", table)
    assert re.search(r" 0 kill host 1; 1 kill host leader .* 0\.800 +0\.900 +- +ok", table)


@pytest.mark.long
def test_a_failover_shows_both_parts_of_its_wait_or_neither() -> None:
    suite = msgspec.structs.replace(SUITE, axes={"faults": ["1 kill host leader"]})
    waits = {"unavailability_s": 0.9, "leaderless_s": 0.6, "retry_wait_s": 0.25}
    rows = {run.run_id: _row() | waits for run in expand(suite)}
    shown = {
        frozenset({"0.600", "0.250"}.intersection(_printed(rows, suite, width=width).split()))
        for width in range(80, 130, 5)
    }
    assert shown == {frozenset(), frozenset({"0.600", "0.250"})}


def test_a_suite_without_faults_shows_no_waits() -> None:
    assert " wait " not in _printed({})


def test_the_table_fits_80_columns_and_nothing_in_it_is_cut() -> None:
    axes = {"protocol": ["unreplicated", "jpaxos"], "requests_per_frame_max": [1, 128]}
    suite = msgspec.structs.replace(SUITE, axes=axes)
    rows = {run.run_id: _row(1_234_567.0) for run in expand(suite)}
    table = _printed(rows, suite, width=80)
    assert max(map(len, table.splitlines())) <= 80
    assert "\N{HORIZONTAL ELLIPSIS}" not in table
    head = table[: table.index("\N{BOX DRAWINGS LIGHT HORIZONTAL}")].split()
    assert {"protocol", "clients", "requests_", "frame_max", "req/s", "p50", "runs"} <= {*head}
    assert " unreplicated " in table


@pytest.mark.sampled(every=15)
@pytest.mark.parametrize("name", shipped_suites())
def test_the_verdicts_of_every_shipped_suite_are_visible_on_80_columns(name: str) -> None:
    suite = load_suite(name)
    row = _row(123_456.0) | {"unavailability_s": 0.7, "recovery_s": 0.9}
    table = _printed({run.run_id: row for run in expand(suite)}, suite, width=80)
    assert {"123,456", "runs", "ok"} <= {*table.split()}
    assert "\N{HORIZONTAL ELLIPSIS}" not in table


def test_a_narrow_table_omits_the_cpu_before_the_limit() -> None:
    rows = {run.run_id: _row() for run in RUNS}
    for width, shown in {80: {"CPU", "limited"}, 68: {"limited"}, 58: set()}.items():
        assert {"CPU", "limited"} & {*_printed(rows, width=width).split()} == shown


def test_long_values_of_a_swept_setting_are_folded_on_80_columns() -> None:
    words = "1 kill host leader; +1 restart it; 4 kill host follower"
    suite = msgspec.structs.replace(SUITE, axes={"faults": [words]})
    gaps = {"unavailability_s": 0.7, "recovery_s": 0.9}
    rows = {run.run_id: _row() | gaps for run in expand(suite)}
    table = _printed(rows, suite, width=80)
    assert "\N{HORIZONTAL ELLIPSIS}" not in table
    assert {"recovery", "leader;", "follower", "0.900"} <= {*table.split()}


def test_measured_values_keep_three_digits() -> None:
    run = next(run for run in RUNS if run.repeat == 0)
    latencies = {"latency_ms_p50": 0.4567, "latency_ms_p99": 4567.8, "cpu_us_per_request": 45.67}
    table = _printed({run.run_id: _row() | latencies})
    assert re.search(r" 0\.457 +4,568 +45\.7 ", table)


def test_each_warning_has_its_reason_the_number_of_runs_and_advice() -> None:
    runs = failed(runs_of(clients=(16_000,)), 0, outcome="no [bold]quorum", safety="")
    warnings = check_results(runs.assign(duration_s=5.0, warmup_s=0.0))
    lines = _rendered(warnings_table("Warnings", warnings, runs)).splitlines()
    assert lines[0].strip() == "Warnings"
    text = " ".join(" ".join(lines).split())
    for fact in ("error invalid-run: ", "no [bold]quorum", "0 s", "5 runs", "--set warmup_s="):
        assert fact in text
    assert "protocol=jpaxos" in text, "the point of the failed run"
    assert max(map(len, lines)) <= 80


def test_a_terminal_shows_the_progress_and_the_remaining_time() -> None:
    screen = io.StringIO()
    console = Terminal(file=screen, force_terminal=True, width=160)
    with ProgressDisplay(console, SUITE, RUNS) as display:
        display.started(RUNS[0])
        display.finished(RUNS[0], _row())
        display.started(RUNS[1])
    shown = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", screen.getvalue())
    assert "[1/6] protocol=" in shown
    assert re.search(r"1/6 protocol=\w+ window=2 repeat \d of 3 \d+ s left", shown)


def test_piped_output_corrects_an_announced_time_that_proves_wrong() -> None:
    suite = Suite(name="s", base={"backend": "simulation", "network_delay_ms": 1, "duration_s": 8})
    (run,), pipe, now_s = expand(suite), io.StringIO(), 0.0
    with ProgressDisplay(Terminal(file=pipe), suite, [run], clock_s=lambda: now_s) as display:
        display.started(run)
        for now_s in (10.0, 20.0, 30.0, 40.0):  # A simulated second takes 100 s.
            display.advanced(run, now_s / 100)
    assert pipe.getvalue().splitlines()[-1].startswith("s: about 16 min")
    assert len(pipe.getvalue().splitlines()) <= 2, "a time that holds is not printed again"


def test_the_cases_of_the_demo_stay_on_one_line() -> None:
    suite = load_suite("demo")
    table = _printed({run.run_id: _row() for run in expand(suite)}, suite, width=80)
    assert table.count("100 Mbit/s hosts") == len(expand(suite)) / 2


def test_the_first_of_several_current_runs_is_named_and_others_are_counted() -> None:
    screen = io.StringIO()
    console = Terminal(file=screen, force_terminal=True, width=160)
    with ProgressDisplay(console, SUITE, RUNS) as display:
        for run in RUNS[:3]:
            display.started(run)
        display.finished(RUNS[1], _row())
    shown = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", screen.getvalue())
    assert f"[1/6] {describe_run(SUITE, RUNS[1])}: 1,000 req/s" in shown
    assert f"1/6 {describe_run(SUITE, RUNS[0])} and 1 more" in shown


def test_an_unsafe_run_is_red_on_a_terminal() -> None:
    screen = io.StringIO()
    console = Terminal(file=screen, force_terminal=True, color_system="standard", width=160)
    with ProgressDisplay(console, SUITE, RUNS) as display:
        display.started(RUNS[0])
        display.finished(RUNS[0], _row(safety="executed twice"))
    line = next(line for line in screen.getvalue().splitlines() if "unsafe" in line)
    assert "\x1b[1;31m" in line


def test_a_point_shows_its_groups_although_they_are_not_swept() -> None:
    suite = Suite(name="s", base={"protocol": "raft", "replicas": 5, "clients": 10, "groups": 7})
    table = _printed({run.run_id: _row() for run in expand(suite)}, suite)
    assert re.search(r"clients +groups", table)
    assert re.search(r"raft +5 +10 +7 +1,000", table)


def test_a_low_throughput_keeps_its_digits() -> None:
    assert "0.0500" in _printed({run.run_id: _row(0.05) for run in RUNS})
