"""How long the key-value store takes to fill if nothing loads it, as with `kv_start = "empty"`.

It begins empty. Puts add keys and deletes remove them, until both balance. Until then too many gets
find nothing, and their replies are short, so the throughput drifts. The drift is often too slow to
show in a run, so it is computed from the workload. Each key is present or absent, and approaches
its balance exponentially, at the rate of its puts and deletes.
"""

from bisect import bisect_left
from collections.abc import Callable

import numpy as np

from actors.protocols.config import WorkloadConfig
from actors.services.kv_workload import MIXED_DELETES, MIXED_PUTS, SCATTERED_ITEMS
from actors.services.sampling import Floats, Zipf

FILLING_SHARE_MAX = 0.03
"""The `filling_share` from which a store counts as still filling."""


def preloaded_keys(config: WorkloadConfig) -> int:
    """Return how many keys a workload writes once before its other requests."""
    loads_store = config.kv_writes != "mixed" or config.kv_start == "filled"
    return config.kv_keys if loads_store and config.service == "kv" and not config.kv_trace else 0


def starts_empty(config: WorkloadConfig) -> bool:
    """Return whether a workload draws its requests for a key-value store that nothing loads."""
    return config.service == "kv" and not (config.kv_trace or preloaded_keys(config))


def filling_share(config: WorkloadConfig, requests: float) -> float:
    """Return the share of requests that miss a value only because the store is still filling.

    This is the expected share after `requests` requests. It is 0 for other workloads.
    """
    return _share_after(config)(requests)


def filling_requests(config: WorkloadConfig) -> int:
    """Return after how many requests the `filling_share` is at most `FILLING_SHARE_MAX`."""
    share = _share_after(config)
    # The share only falls, so a binary search finds the first count at which it is low enough.
    return bisect_left(range(1 << 62), True, key=lambda count: share(count) <= FILLING_SHARE_MAX)


def _share_after(config: WorkloadConfig) -> Callable[[float], float]:
    """Return the function that gives the `filling_share` after a number of requests."""
    get_share = config.kv_get_fraction
    if not starts_empty(config) or get_share == 1:
        return lambda _: 0.0
    # Conflicting requests all use one key, which is soon present. Only the others matter here.
    spread_share = 1 - config.kv_conflict_fraction
    group_probabilities, key_probabilities = _popularity(config)
    # For each group of keys: the share of all requests that find a value there once the store is
    # balanced, and the share that puts or deletes one given key of the group.
    final_hits = (
        get_share * spread_share * group_probabilities * MIXED_PUTS / (MIXED_PUTS + MIXED_DELETES)
    )
    change_rates = (1 - get_share) * spread_share * key_probabilities * (MIXED_PUTS + MIXED_DELETES)
    # After n requests, a group still lacks the share exp(-change_rate * n) of its final hits.
    return lambda requests: float(final_hits @ np.exp(-change_rates * requests))


def _popularity(config: WorkloadConfig) -> tuple[Floats, Floats]:
    """Return the probability of each group of equally popular keys, and of a single key in it."""
    uniform = 1 / config.kv_keys
    if not config.kv_zipf_skew:
        return np.ones(1), np.array([uniform])
    if config.kv_popular_keys != "scattered":
        return Zipf(config.kv_keys, config.kv_zipf_skew).probabilities()
    items = Zipf(SCATTERED_ITEMS, config.kv_zipf_skew)
    group_probabilities, item_probabilities = items.probabilities()
    # As in YCSB, one of very many items is drawn and hashed to a key. So a key gets the requests of
    # its own popular item, and an even share of the rare items' requests.
    rare_share = group_probabilities[item_probabilities < uniform].sum()
    return group_probabilities, item_probabilities + uniform * rare_share
