"""`limited_by` names the bottleneck of a run. Each case can be computed by hand."""

import math

import pandas as pd
import pytest

from experiments.metrics.bottlenecks.detection import limited_by
from experiments.metrics.bottlenecks.evidence import EVIDENCE
from experiments.schema.bottleneck import Cause
from experiments.schema.bottleneck_names import bottleneck_name
from experiments.storage.importer.bottlenecks import with_bottlenecks
from experiments.suite import Suite, run_of
from tests.benchmarks.peaks import measure
from tests.support.results.result_set import runs_of
from tests.support.simulated import point

pytestmark = pytest.mark.system

SLOW = {"profile": "ethernet-10mbit", "request_bytes": 1000, "warmup_s": 1, "duration_s": 2}
FAR = {**SLOW, "network_delay_ms": 20, "batch_bytes_max": 2100, "clients": 40}
ONE_ID = {"batch_bytes_max": 1, "dissemination_batch_bytes_max": 1}
CPU = {"network_delay_ms": 1, "cpu_us_per_client_request": 1000, "warmup_s": 1, "duration_s": 2}


def row(**settings: object) -> dict:
    suite = Suite(name="limits")
    return measure(suite, run_of(suite, point(**settings)))


@pytest.mark.parametrize(
    ("settings", "limit"),
    [
        ({**SLOW, "clients": 60}, "uplink of the leader"),
        ({**SLOW, "clients": 60, "egress_mbit_s": 0}, "downlink of every host"),
        ({**CPU, "clients": 60}, "CPU of the leader"),
        ({**CPU, "clients": 90, "protocol": "spaxos"}, "CPU of every host"),
        (
            {
                **SLOW,
                "clients": 60,
                "crash_model": "full",
                "disk_mb_s": 0.1,
                "batch_bytes_max": 2100,
                "window": 8,
            },
            "disk of every host",
        ),
        (FAR, "window"),
        (
            {**FAR, "protocol": "spaxos", "dissemination_batch_bytes_max": 2100},
            "dissemination_window",
        ),
        ({**FAR, "protocol": "multipaxos"}, "window"),
        ({**FAR, **ONE_ID, "protocol": "spaxos", "dissemination_window": 40}, "window"),
        ({**FAR, "window": 40, "clients": 10}, "clients"),
        ({**FAR, "window": 40, "pending_requests_max": 4}, "pending_requests_max"),
        ({**CPU, "clients": 60, "cpu_us_per_message": 500, "batch_bytes_max": 64}, "batch size"),
        ({**SLOW, "arrival_rate_rps": 200}, "offered rate"),
        ({**SLOW, "arrival_rate_rps": 2000, "clients": 100}, "uplink of the leader"),
        ({**SLOW, "clients": 60, "faults": "1 kill host follower"}, ""),
    ],
)
@pytest.mark.sampled(every=15, first=5)
def test_a_run_names_its_bottleneck(settings: dict, limit: str) -> None:
    assert bottleneck_name(row(**settings)) == limit


@pytest.mark.long
def test_a_full_window_of_small_batches_is_not_the_bottleneck() -> None:
    """The window of 2 is always full, but its batches grow with the clients."""
    few, many = (row(**FAR | {"batch_bytes_max": 65_507, "clients": each}) for each in (8, 16))
    assert few["window_full_share"] >= 0.5
    assert few["limited_by"] == Cause.CLIENTS
    assert many["throughput_rps"] > 1.5 * few["throughput_rps"]


def test_the_utilization_is_the_share_of_the_link_that_requests_take() -> None:
    """4 requests are ordered in each round trip of 40 ms, and each leaves the leader twice."""
    found = row(**FAR)
    assert found["throughput_rps"] == pytest.approx(4 / 0.04, rel=0.1)
    used = found["throughput_rps"] * 2 * 1008 * 8 / 10e6
    assert found["busiest_share"] == pytest.approx(used, rel=0.05)


@pytest.mark.parametrize(
    ("measured", "limit"),
    [
        ({"busiest_share": 0.95}, "CPU"),
        ({"cpu_cores_busiest_client_actor": 0.9}, Cause.CLIENT_ACTOR),
        ({"machine_share": 0.9}, Cause.MACHINE),
        ({}, Cause.CLIENTS),
    ],
)
def test_on_real_machines_the_harness_may_be_the_bottleneck(measured: dict, limit: str) -> None:
    (run,) = runs_of(("jpaxos",), clients=(10,), repeats=1).to_dict("records")
    assert limited_by(run | measured) == limit


@pytest.mark.parametrize("settings", [{**SLOW, "clients": 60}, FAR, {**CPU, "clients": 60}])
@pytest.mark.sampled(every=3, first=1)
def test_results_without_the_column_get_the_same_bottleneck(settings: dict) -> None:
    new = pd.DataFrame([row(**settings)])
    older = new.drop(columns=["limited_by", "busiest_resource", *EVIDENCE])
    both = with_bottlenecks(pd.concat([older, new], ignore_index=True))
    assert both["limited_by"].nunique() == both["busiest_resource"].nunique() == 1
    assert math.isclose(*both["busiest_share"], rel_tol=0.01)
