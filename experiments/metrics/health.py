"""Decides whether the service was down during a run. If it was, the run's numbers mean little.

A *gap* is a stretch of the measurement window in which something did not happen. Silence alone
proves nothing, since requests may be rare or slow. So each kind of gap needs evidence of trouble:
errors, a missing leader, or a fault. The service was down if such a gap lasted until the end of the
window, or if long gaps filled most of it.

`columns` and `outage` compute columns of a run from its tables. `trouble` later describes them.
"""

import math
from collections.abc import Iterator, Mapping
from itertools import chain
from typing import NamedTuple

import numpy as np
import pandas as pd
from numpy.typing import NDArray

from actors.faults.tolerance import NEVER_RECOVERED
from actors.host_limits.timeouts import timeout_conflict
from actors.protocols.clients.latency_histogram import bucket_value_s, percentile_s
from experiments.metrics.window_latency import histogram, window_bins
from experiments.schema.rows import Run, cell
from experiments.schema.validity import OK, OTHER_HARDWARE
from experiments.suite.run_config import BIN_S, RunConfig

Tables = Mapping[str, pd.DataFrame]

FAULTS = ("kill", "pause", "suspect", "cut", "slow", "limit")
"""The events that disturb a run; others end a fault, or are consequences."""

LAST_GAP_S_MIN = 1.0
"""A shorter gap at the end of the window may be a single retry."""

ELECTIONS_MAX = 3
"""A gap within this many timeouts is a failover, unless it ends the window and fills half of it."""

_KINDS = {"write": ["write", "load"], "read": ["read", "missed read"]}
"""The kinds of requests, with their names in the table `operations`."""


class Gap(NamedTuple):
    """A stretch of the window, and what did not happen in it."""

    length_s: float
    proven_s: float
    """The length of the gap from the first evidence of trouble on."""
    is_last: bool
    """Whether it lasted until the window ended."""
    description: str
    """What happened instead, such as "writes failed"."""


def columns(config: RunConfig, tables: Tables) -> dict[str, float]:
    """Return the read and write downtimes, and whether the run never recovered."""
    waits_s = {}
    operations = tables.get("operations")
    for kind, names in _KINDS.items():
        lengths_s = [gap.length_s for gap in _error_gaps(config, tables, kind)]
        if operations is not None:
            is_of_kind = operations["operation"].isin(names)
            is_after_warmup = operations["bin"] >= _measured_bins(config)[0]
            buckets = operations.loc[is_of_kind & is_after_warmup, "bucket"]
            lengths_s += bucket_value_s(buckets.drop_duplicates().to_numpy(np.int64)).tolist()
        waits_s[f"{kind}_unavailability_s"] = max(lengths_s, default=math.nan)
    error_gaps = [_error_gaps(config, tables, kind) for kind in _KINDS]
    gaps = chain(_outage_gaps(config, tables), *error_gaps)
    return waits_s | {"unrecovered": float(any(gap.is_last for gap in gaps))}


def outage(config: RunConfig, tables: Tables, frequent_error: str = "") -> str:
    """Return why the service was down, with its cause as far as known; "" if it was up."""
    # The first of equally long gaps is the most specific.
    gap = max(_outage_gaps(config, tables), key=lambda candidate: candidate.length_s, default=None)
    if gap is None:
        return ""
    span = f"{gap.length_s:.1f} s of {config.duration_s:g} s"
    if gap.is_last:
        observed = f"{gap.description} in the last {span}, so {NEVER_RECOVERED}"
    else:
        observed = f"{gap.description} for {span}"
    error = f"the most frequent error was {frequent_error}" if frequent_error else ""
    return "; ".join(filter(None, (observed, timeout_conflict(config), error)))


def _outage_gaps(config: RunConfig, tables: Tables) -> Iterator[Gap]:
    """Yield the gaps in which the service was down."""
    is_silent = _sum_by_bin(config, tables["timeline"], "completed") == 0
    failover_s = ELECTIONS_MAX * config.suspect_timeout_ms / 1e3
    half_window_s = config.duration_s / 2
    last_gap_s_min = max(LAST_GAP_S_MIN, min(failover_s, half_window_s))

    gaps_by_cause = [list(_error_gaps(config, tables, kind)) for kind in _KINDS]
    is_leaderless = _is_leaderless(config, tables["counters"])
    gaps_by_cause.append(list(_find_gaps(is_silent & is_leaderless, "nobody led")))
    gaps_by_cause.append(list(_stall_gaps(config, tables, is_silent)))

    for gaps in gaps_by_cause:
        yield from (gap for gap in gaps if gap.is_last and gap.proven_s >= last_gap_s_min)
        long_gaps = [gap for gap in gaps if gap.proven_s > failover_s]
        total_s = round(sum(gap.length_s for gap in long_gaps), 6)
        if total_s > half_window_s:  # Report them as a single gap.
            yield long_gaps[0]._replace(length_s=total_s, is_last=False)


def _error_gaps(config: RunConfig, tables: Tables, kind: str) -> Iterator[Gap]:
    """Yield the gaps in which at least half of an external system's reads or writes failed."""
    counters = tables["counters"]
    if f"{kind}_errors" not in counters:
        return
    samples = counters.assign(bin=counters["bin"] - 1)  # A sample covers the bin before it.
    replies = _sum_by_bin(config, samples, f"{kind}_replies")
    errors = _sum_by_bin(config, samples, f"{kind}_errors")
    for gap in _find_gaps(replies <= errors, f"{kind}s failed", errors > 0):
        # If the first error was a timeout, the trouble began that much earlier.
        proven_s = min(gap.length_s, gap.proven_s + config.client_timeout_ms / 1e3)
        yield gap._replace(proven_s=proven_s)


def _stall_gaps(config: RunConfig, tables: Tables, is_silent: NDArray[np.bool_]) -> Iterator[Gap]:
    """Yield the gaps of a run with faults in which requests waited far longer than usual."""
    if is_silent.any() and tables["events"]["event"].isin(FAULTS).any():
        latency = tables["latency"]
        until_window_ends = latency[latency["bin"] < _measured_bins(config).stop]
        median_latency_s = percentile_s(histogram(until_window_ends), 50)
        has_open_requests = _sum_by_bin(config, tables["timeline"], "outstanding") > 0
        gaps = _find_gaps(is_silent, "no request was answered", has_open_requests)
        yield from (gap for gap in gaps if not gap.proven_s < 2 * median_latency_s)


def _is_leaderless(config: RunConfig, counters: pd.DataFrame) -> NDArray[np.bool_]:
    """Return for each bin of the window whether the protocol has a leader, but no host led."""
    bins = _measured_bins(config)
    if "leads" not in counters or not counters["leads"].any():
        return np.zeros(len(bins), np.bool_)
    leads = counters.pivot_table("leads", "bin", "host", "max")
    # Busy hosts are sampled late. A host that was killed has no further samples.
    leads = leads.reindex(leads.index.union(list(bins))).ffill(limit_area="inside")
    return ~leads.loc[list(bins)].any(axis=1).to_numpy(np.bool_)


def _find_gaps(
    is_missing: NDArray[np.bool_], description: str, evidence: NDArray[np.bool_] | None = None
) -> Iterator[Gap]:
    """Yield each stretch of consecutive bins that `is_missing` marks, if it has any evidence.

    `evidence` marks the bins that show trouble. By default, every missing bin does.
    """
    if evidence is None:
        evidence = is_missing
    # The mask changes at the start and at the end of each stretch, so the changes come in pairs.
    changes = np.flatnonzero(np.diff(is_missing, prepend=False, append=False))
    for start, end in changes.reshape(-1, 2).tolist():
        evidence_offsets = np.flatnonzero(evidence[start:end])
        if len(evidence_offsets):
            length_s = round((end - start) * BIN_S, 6)
            proven_s = round((end - start - evidence_offsets.item(0)) * BIN_S, 6)
            yield Gap(length_s, proven_s, end == len(is_missing), description)


def _sum_by_bin(config: RunConfig, table: pd.DataFrame, column: str) -> NDArray[np.float64]:
    sums = table.groupby("bin")[column].sum()
    return sums.reindex(_measured_bins(config), fill_value=0).to_numpy(np.float64)


def _measured_bins(config: RunConfig) -> range:
    return window_bins(config.warmup_s, config.duration_s)


def trouble(run: Run) -> str:
    """Return why the service of a run was down, or else for how long its operations failed."""
    if run.get("outage") or not run.get("frequent_error"):
        return str(run.get("outage", ""))
    waits_s = {kind: cell(run, f"{kind}_unavailability_s") for kind in _KINDS}
    waits = [f"{kind}s for {wait_s:.1f} s" for kind, wait_s in waits_s.items() if wait_s >= BIN_S]
    return f"the service was unavailable to {' and to '.join(waits)}" if waits else ""


def failure_reason(run: Run) -> str:
    """Return why a run is not valid, by its row: how it failed, or what was not safe."""
    if run["outcome"].startswith(OTHER_HARDWARE):
        return run["outcome"]
    if run["outcome"] != OK:
        return f"failed: {run['outcome']}"
    return "unsafe: " + "; ".join(filter(None, (trouble(run), run["safety"])))
