"""The computed filling of an empty store agrees with a store that executes the workload."""

from typing import Any

import numpy as np
import pytest

from actors.protocols.config import WorkloadConfig
from actors.protocols.request_batch import U32
from actors.services.kv import KvService, KvWorkload, Status
from actors.services.kv_filling import FILLING_SHARE_MAX, filling_requests, filling_share


@pytest.mark.sampled(every=2)
@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"kv_get_fraction": 0.8},
        {"kv_conflict_fraction": 0.5},
        {"kv_zipf_skew": 0.7},
        {"kv_zipf_skew": 0.99, "kv_popular_keys": "scattered"},
    ],
)
def test_the_filling_share_matches_the_transient_misses(settings: dict[str, Any]) -> None:
    config = WorkloadConfig(service="kv", kv_keys=2000, **settings)
    needed = filling_requests(config)
    sequences = np.arange(1, 5 * needed, dtype=U32)
    workload = KvWorkload(config)
    commands = workload.commands(np.zeros_like(sequences), sequences)
    statuses = KvService().execute(commands).prefixes(1)[:, 0]
    is_missed = workload.reads(commands) & (statuses == Status.NOT_FOUND)
    in_balance = is_missed[3 * needed :].mean()
    for first, end in ((0, needed // 3), (needed // 3, needed), (needed, 2 * needed)):
        expected = np.mean([filling_share(config, each) for each in np.linspace(first, end, 50)])
        assert is_missed[first:end].mean() - in_balance == pytest.approx(expected, abs=0.03)
    assert filling_share(config, needed) <= FILLING_SHARE_MAX < filling_share(config, needed - 1)


@pytest.mark.parametrize(
    "settings",
    [{"service": "null"}, {"kv_writes": "put"}, {"kv_get_fraction": 0.0}, {"kv_get_fraction": 1.0}],
)
def test_nothing_drifts_without_both_gets_and_mixed_writes(settings: dict[str, Any]) -> None:
    assert filling_requests(WorkloadConfig(**{"service": "kv"} | settings)) == 0
