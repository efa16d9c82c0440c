"""A run whose service was down says so, and why, before any number."""

import math
from typing import Any

import numpy as np
import pandas as pd
import pytest

from dashboards.summary import findings_of
from experiments.analysis.estimates.estimate import Estimate
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.metrics import health
from experiments.metrics.run_result import RunResult
from experiments.runner.execution import execute
from experiments.runner.run_rows import row_of
from experiments.runner.simulated.simulated_backend import simulate
from experiments.schema.bottleneck import Cause
from experiments.schema.tables import TABLES, TIMELINE_COLUMNS
from experiments.schema.validity import is_valid_run
from experiments.storage import environment
from experiments.suite import Suite, run_of
from experiments.suite.run_config import RunConfig
from tests.support.simulated import point

SUITE = Suite(name="health")
REAL = RunConfig(warmup_s=1, duration_s=10, clients=64)
BINS = np.arange(110)


def _row(config: RunConfig, result: RunResult | None = None) -> dict[str, Any]:
    result = result or execute(lambda: simulate(config))
    return row_of(SUITE, run_of(SUITE, config), result, environment.describe())


def _sentence(*rows: dict[str, Any]) -> str:
    runs = pd.DataFrame(rows)
    return repr(findings_of(Sweep(runs, NO_SUITE)))


def _real(writes: np.ndarray, errors: np.ndarray, received: tuple[int, ...] = ()) -> RunResult:
    """Return a run with reads in every bin, and these writes and write errors per bin."""
    tables = {name: pd.DataFrame(columns=[*columns]) for name, columns in TABLES.items()}
    ends = {"bin": BINS + 1, "time_s": (BINS + 1) / 10, "sampled_late_s": 0.0}
    counts = {"write_replies": writes, "write_errors": errors, "written_bytes": 10_000 * writes}
    clients = {"actor": "client_actor-0", "host": -1, "read_replies": 1, "read_errors": 0} | counts
    hosts = (
        {"actor": f"replica-{host}", "host": host, "leads": float(host == 0), "link_mbit_s": 2.0}
        | {"host_cores": 1.0, "network_bytes_in": size, "network_bytes_out": 25_000 * (host == 0)}
        for host, size in enumerate(received)
    )
    tables["counters"] = pd.concat(pd.DataFrame(ends | each) for each in (clients, *hosts))
    idle = dict.fromkeys(TIMELINE_COLUMNS, 0)
    tables["timeline"] = pd.DataFrame(idle | ends | {"bin": BINS, "completed": 1 + writes})
    return RunResult("ok", "ok", tables, frequent_error="OSError: database space exceeded")


def test_a_run_in_which_writes_stop_has_failed_with_the_error_of_the_system() -> None:
    row = _row(REAL, _real(BINS < 30, BINS >= 30))
    assert not is_valid_run(row)
    assert math.isnan(row["throughput_rps"])
    assert "8.0 s" in row["outcome"]
    assert "database space exceeded" in _sentence(row)


@pytest.mark.sampled(every=3)
@pytest.mark.parametrize(
    ("writes", "errors", "wait_s", "is_down", "has_recovered"),
    [
        (BINS < 20, BINS >= 20, 9.0, True, False),
        (BINS >= 80, BINS < 80, 7.0, True, True),
        ((BINS < 20) | (BINS >= 40), BINS == 39, 2.0, False, True),  # A failover.
        (BINS < 105, BINS >= 105, 0.5, False, False),
        (BINS % 25 == 0, 100 + 0 * BINS, 10.0, True, False),  # Nearly all fail.
        (BINS == 20, BINS == 105, 8.9, False, False),  # Rare ones have a single error.
        (BINS == 20, BINS < 0, math.nan, False, True),  # Writes are rare.
    ],
)
def test_write_downtime_counts_although_reads_succeed(
    writes: np.ndarray, errors: np.ndarray, wait_s: float, is_down: bool, has_recovered: bool
) -> None:
    config = point(warmup_s=1, duration_s=10, faults="1 kill host 0")
    row = _row(config, _real(writes, errors))
    assert row["write_unavailability_s"] == pytest.approx(wait_s, nan_ok=True)
    wait = Estimate.of(row, "unavailability_s")
    assert (wait.value, wait.may_be_higher) == (np.nan_to_num(wait_s), not has_recovered)
    assert is_valid_run(row)
    assert bool(row["outage"]) == is_down


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    ("followers", "lag"), [((12_500, 12_000), 0.04), ((12_500, 10_000), 0.2), ((6000,), 0.4)]
)
def test_a_throughput_that_leaves_a_follower_behind_is_no_peak(
    followers: tuple[int, ...], lag: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("experiments.runner.run_rows.known_version", lambda _: "3.4")  # External.
    row = _row(REAL, _real(BINS >= 0, BINS < 0, received=(15_000, *followers)))
    assert row["follower_lag_share"] == pytest.approx(lag)
    assert row["limited_by"] == (Cause.LAGGING_FOLLOWER if lag > 0.1 else "uplink")


@pytest.mark.long
@pytest.mark.parametrize(
    ("faults", "is_down"),
    [
        ("0.5 kill host 0; 0.5 kill host 1; 7 restart host 0", True),
        ("0.5 pause host 1; 0.5 pause host 2; 9 resume host 1", True),
        ("8.9 kill host leader", False),
    ],
)
def test_a_long_silence_is_an_outage_and_a_late_failover_is_none(
    faults: str, is_down: bool
) -> None:
    load = {"protocol": "raft", "network_delay_ms": 20, "clients": 1, "duration_s": 10}
    assert bool(_row(point(**load, crash_model="full", faults=faults))["outage"]) == is_down


def test_one_repeat_that_is_down_does_not_stand_for_all() -> None:
    config = point(warmup_s=1, duration_s=10, faults="1 kill host 0")
    down, up = _row(config, _real(BINS < 20, BINS >= 20)), _row(config, _real(BINS >= 0, BINS < 0))
    first, *_, conditions = _sentence(down, up, up).splitlines()
    assert "down" not in first.split()
    assert "down in 1 of 3" in conditions


@pytest.mark.long
def test_hosts_that_are_too_far_apart_for_their_timeout_are_called_down() -> None:
    far = {"network_delay_ms": 1100, "warmup_s": 5, "duration_s": 40}
    row = _row(point(protocol="raft", clients=2, faults="5 kill host leader", **far))
    assert all(each in _sentence(row) for each in ("down", "nobody led", "round trip", "2,200"))
    assert {"outage", "skipped-fault"} <= {*check_results(pd.DataFrame([row]), NO_SUITE)["rule"]}


@pytest.mark.system
@pytest.mark.sampled(every=2)
@pytest.mark.parametrize("faults", ["", "1 kill host follower"])
def test_a_sync_that_takes_longer_than_the_timeout_is_named(faults: str) -> None:
    disk = {"crash_model": "full", "disk_sync_ms": 1200, "network_delay_ms": 1, "duration_s": 5}
    row = _row(point(protocol="raft", clients=2, faults=faults, **disk))
    assert "a sync takes 1,200 ms" in _sentence(row)


@pytest.mark.long
def test_only_the_protocol_that_never_recovers_is_called_down() -> None:
    cuts = "0.5 cut host 0 from host 1; 0.5 cut host 0 from host 2; 0.5 cut host 1 from host 2"
    load = {"protocol": "raft", "network_delay_ms": 5, "clients": 2, "duration_s": 4}
    down, up = (_row(point(**load, faults=each)) for each in (cuts, "0.5 kill host 0"))
    assert (down["unrecovered"], up["unrecovered"], up["outage"]) == (1, 0, "")
    assert health.trouble(down) in _sentence(down, up)


@pytest.mark.long
@pytest.mark.parametrize(
    ("settings", "leaders"),
    [
        ({"faults": "0.5 cut host 2; 1 suspect replica 2; 2 suspect replica 2"}, 0),
        ({"faults": "1 kill host leader", "protocol_options": "timeout_spread=0.033",
          "replicas": 5, "heartbeat_interval_ms": 75, "suspect_timeout_ms": 150}, 1),
    ],
)  # fmt: skip
def test_leader_changes_counts_leaders_and_not_terms(settings: dict, leaders: int) -> None:
    load = {"protocol": "raft", "clients": 1, "network_delay_ms": 7.5, "duration_s": 6}
    result = simulate(config := point(**load, **settings, warmup_s=0.5))
    assert result.tables["counters"]["view"].max() > leaders
    assert _row(config, result)["leader_changes"] == leaders
