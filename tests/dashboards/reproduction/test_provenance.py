from pathlib import Path

import pandas as pd

from actors.notation.formatting import MISSING_VALUE
from dashboards.reproduction import provenance
from experiments.suite.evaluations import FIGURES
from tests.support.results.result_set import failed, runs_of

SRDS12 = {
    "profile": "srds12",
    "backend": "simulation",
    "egress_mbit_s": 1000.0,
    "ingress_mbit_s": 1000.0,
    "cpu_us_per_client_request": 12.7,
    "cpu_us_per_executed_request": 1.4,
}
SUITE = "srds12_clients"


def runs(suite: str = SUITE, **settings: object) -> pd.DataFrame:
    made = runs_of(clients=(1, 100), repeats=1).assign(**(SRDS12 | settings))
    return made.assign(suite=suite)


def test_the_fitted_cpu_time_and_its_split_come_from_the_runs() -> None:
    assert provenance.fit(runs()) == ("14.1", "12.7", "1.4")


def test_the_limits_of_every_profile_are_listed() -> None:
    ethernet = runs(profile="ethernet-100mbit", egress_mbit_s=100.0, cpu_us_per_client_request=0.0)
    table = pd.concat([runs(), ethernet], ignore_index=True)
    rows = provenance.limits(table, ["srds12", "ethernet-100mbit"])
    assert ["Uplink (Mbit/s)", "1,000", "100"] in rows
    assert ["CPU per client request (µs)", "12.7", MISSING_VALUE] in rows


def test_a_swept_limit_is_listed_with_its_range() -> None:
    swept = runs("srds12_split", cpu_us_per_client_request=8.46, cpu_us_per_executed_request=5.64)
    table = pd.concat([runs(), swept.iloc[:2]], ignore_index=True)
    rows = provenance.limits(table, ["srds12"])
    assert ["Execution time (µs)", "1.4 (swept: 1.4 to 5.64)"] in rows
    fit = provenance.fit(table)
    assert fit is not None
    assert fit.leader_us == "14.1"


def test_without_the_fitted_profile_there_is_no_fit() -> None:
    assert provenance.fit(runs(profile="none")) is None


def test_invalid_runs_are_listed_with_their_reason_and_figures() -> None:
    table = failed(failed(runs(), 0, outcome="1.4 ms late"), 1, safety="a request was lost")
    figure = FIGURES["throughput_by_clients"]
    late, unsafe = provenance.excluded_runs(table, [figure, FIGURES["throughput_by_request_size"]])
    assert late.figures == unsafe.figures == [figure]
    assert late.name == "JPaxos, 3 hosts, 1 client, simulated, repeat 1"
    assert "1.4 ms late" in late.reason
    assert "a request was lost" in unsafe.reason


def test_durations_are_summed_by_suite_and_in_total() -> None:
    table = pd.concat([runs(), runs("srds12_split")], ignore_index=True).assign(wall_s=20.0)
    assert [row[2:] for row in provenance.durations(table)] == [
        (4, "1 min 20 s"),
        (4, "1 min 20 s"),
        (8, "2 min 40 s"),
    ]


def test_the_original_commands_are_shown(tmp_path: Path) -> None:
    assert provenance.commands(tmp_path) == "paxoscope reproduce"
    (tmp_path / "commands.txt").write_text("paxoscope reproduce --out 'a & b'\n")
    assert provenance.commands(tmp_path) == "paxoscope reproduce --out 'a & b'"
