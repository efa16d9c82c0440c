import pandas as pd
import pytest

from actors.notation.formatting import MISSING_VALUE
from dashboards.report.run_table import constant_settings, environment, run_table
from experiments.analysis.sweep_context import NO_SUITE, Baseline
from experiments.analysis.warnings.result_checks import check_results
from tests.support.results.result_set import failed, results_with_faults, runs_of
from tests.support.sweeps import sweep_of


def rows_of(runs: pd.DataFrame) -> list[dict[str, str]]:
    """Return the texts of each row of the table, by column."""
    table = run_table(runs, check_results(runs, NO_SUITE), NO_SUITE)
    return [dict(zip(table.heads, row, strict=True)) for row in table.rows]


def test_each_point_has_a_row_and_each_swept_setting_a_column() -> None:
    rows = rows_of(runs_of(replicas=(3, 5)))
    assert len(rows) == 24
    assert list(rows[0])[:3] == ["protocol", "replicas", "clients"]
    assert "window" not in rows[0]


def test_a_number_has_its_interval_over_the_repeats() -> None:
    runs = runs_of(("jpaxos",), clients=(1_000,))
    runs["throughput_rps"], runs["latency_ms_p50"] = [1.2e6, 1.3e6, 1.4e6], 0.5432
    (row,) = rows_of(runs)
    assert (row["Requests/s"], row["p50 (ms)"]) == (
        "1,300,000 (1,200,000\N{EN DASH}1,400,000)",
        "0.543",
    )
    (single,) = rows_of(runs[:1])
    assert (single["Requests/s"], single["repeats"]) == ("1,200,000", "1")


@pytest.mark.long
def test_only_runs_with_faults_show_the_downtime() -> None:
    assert "Downtime (s)" not in rows_of(runs_of())[0]
    runs = results_with_faults("", "2 kill host leader", protocols=("jpaxos",)).runs
    runs["unavailability_s"] = [0.0, 0.7]
    assert [row["Downtime (s)"] for row in rows_of(runs)] == ["0", "0.700"]


@pytest.mark.long
def test_a_row_names_the_rules_that_its_repeats_break() -> None:
    runs = runs_of(("jpaxos",), clients=(16_000, 17_000)).assign(duration_s=9.0)
    assert "warnings" not in rows_of(runs)[0]
    runs["dropped"] = 3.0 * (runs["clients"] == 16_000)
    assert [row["warnings"] for row in rows_of(runs)] == ["lost-messages", ""]


def test_only_valid_repeats_count() -> None:
    runs = failed(runs_of(("jpaxos",), clients=(1, 10)), 0, outcome="lost")
    for row in range(3, 6):
        runs = failed(runs, row, outcome="lost")
    rows = rows_of(runs)
    assert [(row["repeats"], row["Requests/s"] != MISSING_VALUE) for row in rows] == [
        ("2", True),
        ("0", False),
    ]
    assert all("machine-too-slow" in row["warnings"] for row in rows)
    assert not any("nan" in text for row in rows for text in row.values())


def test_an_empty_setting_is_listed_as_missing() -> None:
    assert dict(constant_settings(runs_of(), Baseline()))["faults"] == MISSING_VALUE


def test_only_settings_that_all_runs_share_are_listed() -> None:
    listed = dict(constant_settings(runs_of(), Baseline()))
    assert {"replicas", "window", "request_bytes", "warmup_s"} <= listed.keys()
    assert not {"protocol", "clients", "seed", "run_id"} & listed.keys()


def test_settings_are_written_without_needless_digits() -> None:
    listed = dict(constant_settings(runs_of(), Baseline()))
    assert listed["batch_bytes_max"] == "65,507"
    assert listed["warmup_s"] == "2"
    assert listed["kv_get_fraction"] == "0.5"


def test_the_environment_lists_every_value_of_machine_and_versions() -> None:
    runs = runs_of()
    runs.loc[0, "ray_version"] = "9.9.9"
    listed = dict(environment(runs))
    assert listed["memory_bytes"] == "8.00 GB"
    assert listed["ray_version"] == "9.9.9, 2.60.0"
    assert listed["commit"] == "0123456789abcdef"


@pytest.mark.parametrize("rates_rps", [[0.0], [0.0, 20.0]])
def test_a_mean_is_checked_against_clients_that_have_no_column(rates_rps):
    """By Little's law, 100 clients at 100 requests/s wait 1,000 ms, so 10 ms is a lower bound."""
    runs = sweep_of(protocol=["jpaxos"], arrival_rate_rps=rates_rps)
    closed_loop, *_ = rows_of(runs.assign(throughput_rps=100.0, latency_ms_mean=10.0))
    assert "clients" not in closed_loop
    assert closed_loop["Mean (ms)"].startswith("\N{GREATER-THAN OR EQUAL TO}")
