"""Warnings about the machines of real hosts, from the samples of their actors."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.sweep_context import NO_SUITE
from experiments.analysis.warnings.result_checks import check_results
from experiments.schema.rows import Run
from tests.support.facts import numbers
from tests.support.node_samples import QUOTA, Samples, measured_with
from tests.support.results.diagnosed import FAULTLESS

STOCK_WMEM_MAX = 212_992
WAITS = {"host_cores": 1.0, "core_wait_s": 0.04}
"""A pinned host that waits 40% of the time. Its coordinator runs 1% of the time."""
ONE_MACHINE = {"machines": 1.0, "nodes": 1, "own_node": 0.0}


def warned(rule: str, run: Run | None = None, **columns: Any) -> list[str]:
    """Return the numbers in a rule's warning about a run; none if it has no such warning."""
    runs = FAULTLESS.iloc[:1] if run is None else pd.DataFrame([run])
    found = check_results(runs.assign(**columns), NO_SUITE)
    return numbers(" ".join(found.loc[found["rule"] == rule, "words"]))


def test_a_run_records_its_smallest_unix_buffer() -> None:
    run, _ = measured_with({"unix_buffer_bytes": 2 << 20}, {"unix_buffer_bytes": STOCK_WMEM_MAX})
    assert run["unix_buffer_bytes"] == STOCK_WMEM_MAX
    assert math.isnan(measured_with()[0]["unix_buffer_bytes"])


@pytest.mark.parametrize(
    ("columns", "is_reported"),
    [
        ({}, True),
        ({"unix_buffer_bytes": 2 << 20, "batch_bytes_mean": 4e6}, False),
        ({"unix_buffer_bytes": math.nan}, False),
        ({"batch_bytes_mean": 65_536}, False),
        ({"limited_by": "uplink"}, False),
        ({"cpu_us_per_message": 5.0}, False),
    ],
)
def test_a_capped_unix_buffer_is_reported_if_batches_overflow_it_on_real_cpus(
    columns: dict[str, Any], is_reported: bool
) -> None:
    capped = {"unix_buffer_bytes": STOCK_WMEM_MAX, "batch_bytes_mean": 1e6, "limited_by": "CPU"}
    found = warned("small-socket-buffer", **capped | columns)
    assert found == (["212,992", "1,000,000"] if is_reported else [])


@pytest.mark.parametrize(
    ("leader", "settings", "expected"),
    [
        (WAITS, {}, ["39%"]),
        (WAITS | {"core_wait_s": 0.005}, {}, []),
        (WAITS, {"coordinators": {"cpu_s": 0.045}}, []),
        (WAITS, {"coordinators": {"cpu_s": 0.015}}, ["25%"]),
        ({"host_cores": 1.0}, {"coordinators": {"core_wait_s": 0.04}}, ["38%"]),
        (WAITS, {"cores_per_host": 0}, []),
        (WAITS, {"cpu_us_per_message": 5.0}, []),
        (WAITS | QUOTA, {}, []),
        (WAITS | QUOTA | {"soft_quota": 1.0}, {"soft_quota_cores": 0.2}, []),
        (WAITS | {"quota_cores": 4.0}, {}, ["39%"]),  # A pod, whose cores other pods may use.
    ],
)
def test_a_pinned_host_is_reported_if_it_waits_for_more_than_its_own_actors(
    leader: Samples, settings: dict[str, Any], expected: list[str]
) -> None:
    run, _ = measured_with(None, leader, **{"cores_per_host": 1} | settings)
    assert warned("contended-core", run, machines=3.0) == expected


@pytest.mark.parametrize(
    ("columns", "is_reported"),
    [
        (ONE_MACHINE | {"cores": 4}, True),
        (ONE_MACHINE | {"cores": 256}, True),
        (ONE_MACHINE | {"cores": 3}, False),  # The clients have no core of their own.
        (ONE_MACHINE | {"cores": 2}, False),
        ({"machines": 3.0, "cores": 2}, True),
        ({"machines": 4.0, "cores": 2}, True),  # The clients have the fourth.
        ({"machines": 1.0, "cores": 2}, False),  # A test bed.
        ({"machines": 3.0, "system_version": "3.5"}, False),
    ],
)
def test_a_wait_for_a_core_is_reported_unless_the_run_itself_shares_cores(
    columns: dict[str, Any], is_reported: bool
) -> None:
    run, _ = measured_with(None, WAITS, cores_per_host=1)
    assert bool(warned("contended-core", run, **columns)) == is_reported
