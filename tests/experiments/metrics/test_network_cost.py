"""Bytes and messages per request agree with arithmetic, also for older results."""

import math
from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from experiments.metrics.role_costs import NETWORK_COSTS
from experiments.schema.phases import PHASE_COLUMNS
from experiments.storage import store
from experiments.suite.definition import MAIN_MEASURES
from tests.properties.drawn import stored
from tests.support.simulated import measure

SIZE = 20_000
ONE_CLIENT = {"clients": 1, "request_bytes": SIZE, "warmup_s": 0.1, "duration_s": 0.4}
ONE_CLIENT |= {"network_delay_ms": 1, "heartbeat_interval_ms": 1000, "suspect_timeout_ms": 5000}


def test_the_jpaxos_leader_sends_a_copy_per_follower_and_the_reply() -> None:
    run = measure(protocol="jpaxos", replicas=5, accept_to="leader", **ONE_CLIENT)
    expected = [4 * SIZE, 4 * SIZE, 4 + 4 + 1, 4 + 1]
    assert [run[column] for column in NETWORK_COSTS] == pytest.approx(expected, rel=0.02)


def test_the_copy_for_a_coordinators_own_replica_is_free() -> None:
    run = measure(protocol="spaxos", **ONE_CLIENT)
    assert run["bytes_per_request"] == pytest.approx(2 * SIZE, rel=0.02)


def test_a_leaderless_protocol_has_only_a_total() -> None:
    run = measure(protocol="mencius", **ONE_CLIENT)
    assert run["bytes_per_request"] == pytest.approx(2 * SIZE, rel=0.02)
    assert math.isnan(run["bytes_per_request_leader_host"])


@pytest.mark.system
def test_costs_that_were_not_stored_are_derived_from_the_counters(tmp_path: Path) -> None:
    stored(tmp_path, ONE_CLIENT)
    runs, columns = paxoscope.runs(tmp_path), list(NETWORK_COSTS)
    runs.drop(columns=columns).to_parquet(tmp_path / store.RUNS_FILE)
    pd.testing.assert_frame_equal(paxoscope.runs(tmp_path)[columns], runs[columns])


def test_a_suite_can_compare_by_any_cost_or_phase() -> None:
    assert {*NETWORK_COSTS, *PHASE_COLUMNS} <= {*MAIN_MEASURES}
