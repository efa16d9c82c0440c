"""Tables for papers have aligned numbers, units and intervals."""

import math
import re

import pandas as pd
import pytest

from dashboards.export.tables import result_table, to_latex, to_markdown
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from tests.support.results.result_set import failed, results_with_faults, runs_of
from tests.support.sweeps import context_of, missed_peaks, speedup_by_hosts, sweep_of, without_noise

TABLE = pd.DataFrame(
    {
        "Protocol": ["JPaxos", "S-Paxos", "own"],
        "Clients": [3, 8000, 10],
        "Latency (ms)": [Estimate(0.5234, 0.51, 0.53), Estimate(1200, 1200, 1200), math.nan],
    }
)


def rows(latex: str) -> list[str]:
    return [line for line in latex.splitlines() if line.endswith(r"\\")]


def table_of(runs: pd.DataFrame) -> pd.DataFrame:
    return result_table(Sweep(runs, NO_SUITE).table())


def test_latex_aligns_numbers_at_their_decimal_points() -> None:
    latex = to_latex(TABLE)
    assert "{lS[table-format=4.0]S[table-format=4.3]@{ }l}" in latex
    assert rows(latex) == [
        r"Protocol & {Clients} & \multicolumn{2}{c}{Latency} \\",
        r" & {} & \multicolumn{2}{c}{(ms)} \\",
        r"JPaxos & 3 & 0.523 & (0.510--0.530) \\",
        r"S-Paxos & 8000 & 1200 &  \\",
        r"own & 10 &  &  \\",
    ]


def test_markdown_has_the_interval_beside_the_number() -> None:
    assert to_markdown(TABLE).splitlines() == [
        "| Protocol | Clients |        Latency (ms) |",
        "| -------- | ------: | ------------------: |",
        "| JPaxos   |       3 | 0.523 (0.510\N{EN DASH}0.530) |",
        "| S-Paxos  |    8000 |                1200 |",
        "| own      |      10 |                     |",
    ]


def test_results_have_one_unit_in_a_column() -> None:
    table = table_of(runs_of(("jpaxos",), clients=(1, 16_000)))
    assert [*table] == [
        *("Protocol", "Clients", "Throughput (k requests/s)"),
        *("Latency p50 (ms)", "Latency p99 (ms)", "Throughput ratio (vs. 1 client)"),
    ]
    fewest, most = (cell.estimate.value for cell in table["Throughput (k requests/s)"][:2])
    assert 1 < fewest < 2
    assert 1000 < most < 2000


def test_a_throughput_below_a_thousand_is_not_given_in_thousands() -> None:
    table = table_of(runs_of(clients=(1,), repeats=1).assign(throughput_rps=[392.0, 5000.0]))
    assert [cell.estimate.value for cell in table["Throughput (requests/s)"]] == [392, 5000]


def test_results_leave_out_invalid_runs() -> None:
    runs = failed(runs_of(clients=(10,), repeats=1), 0, outcome="no quorum", safety="")
    assert table_of(runs)["Protocol"].tolist() == ["S-Paxos"]


def test_results_with_faults_have_the_downtime() -> None:
    table = table_of(results_with_faults("2 kill host leader").runs)
    assert {"Election (s)", "Downtime (s)"} <= {*table}


def test_the_marks_of_the_table_follow_their_numbers_onto_paper() -> None:
    runs = missed_peaks(sweep_of(speedup_by_hosts), "protocol == 'spaxos'").assign(
        warmup_s=[0.0, 2.0]
    )
    jpaxos, spaxos = to_latex(table_of(runs)).splitlines()[-4:-2]
    assert (r"\dag" in jpaxos, r"\geq" in jpaxos) == (True, False)
    assert (spaxos.count(r"\geq"), spaxos.count(r"\dag")) == (2, 0)


@pytest.mark.parametrize(
    ("bounded", "throughput_rps", "ratio"),
    [
        ("spaxos", 1996.0, r"\geq 1.99"),
        ("spaxos", 1150.0, r"\geq 1.15"),
        ("jpaxos", 500.1, r"\leq 0.501"),
        ("neither", 1996.0, "2.00"),
    ],
)
def test_a_bounded_ratio_is_rounded_to_its_safe_side(
    bounded: str, throughput_rps: float, ratio: str
) -> None:
    runs = without_noise(sweep_of()).assign(throughput_rps=[1000.0, throughput_rps])
    table = table_of(missed_peaks(runs, f"protocol == '{bounded}'"))
    assert rows(to_latex(table.iloc[:, -1:]))[-1].startswith(ratio)


def test_the_table_has_the_measure_of_its_ratios() -> None:
    table = result_table(Sweep(sweep_of(), NO_SUITE).table(measure="cpu_us_per_request"))
    assert ["CPU" in title for title in table][-2:] == [True, True]


def test_the_percentile_of_the_table_is_the_suites_choice() -> None:
    titles = " ".join(result_table(Sweep(sweep_of(), context_of(percentile="p99.9")).table()))
    assert re.findall(r"p[\d.]+", titles) == ["p50", "p99.9"]
