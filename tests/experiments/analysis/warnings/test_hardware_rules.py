"""Warnings about the machines of real hosts, from the samples of their actors."""

import math
from typing import Any

import pandas as pd
import pytest

from experiments.analysis.warnings.result_checks import check_results
from experiments.schema.rows import Run
from tests.support.facts import numbers
from tests.support.node_samples import measured_with
from tests.support.results.diagnosed import FAULTLESS

STOCK_WMEM_MAX = 212_992


def warned(rule: str, run: Run | None = None, **columns: Any) -> list[str]:
    """Return the numbers in a rule's warning about a run; none if it has no such warning."""
    runs = FAULTLESS.iloc[:1] if run is None else pd.DataFrame([run])
    found = check_results(runs.assign(**columns))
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
