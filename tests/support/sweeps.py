"""Synthetic sweeps of any settings, whose results a test chooses."""

from collections.abc import Callable, Sequence
from itertools import product
from typing import Any

import pandas as pd

from experiments.analysis.last_suite import LastSuite
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from tests.support.results.result_set import at_peak, runs_of


def sweep_of(
    results: Callable[..., dict[str, Any]] = lambda **_: {}, **axes: Sequence[Any]
) -> pd.DataFrame:
    """Return a run at its peak for each combination. `results` gives columns from its settings."""
    axes = {"protocol": ["jpaxos", "spaxos"], **axes}
    (usual,) = at_peak(runs_of(("jpaxos",), clients=(100,), repeats=1)).to_dict("records")
    rows = []
    for number, values in enumerate(product(*axes.values())):
        settings = dict(zip(axes, values, strict=True))
        own = {"run_id": f"run-{number}", "nodes": settings.get("replicas", 3)}
        rows.append({**usual, **own, **settings, **results(**settings)})
    return pd.DataFrame(rows)


def speedup_by_hosts(protocol: str, replicas: int = 3, **_: Any) -> dict[str, Any]:
    """Give S-Paxos 2, 4 and 6 times the throughput of JPaxos with 3, 5 and 7 hosts."""
    rates = {"jpaxos": 600.0 / (replicas - 1), "pigpaxos": 450.0, "spaxos": 600.0}
    return {"throughput_rps": rates[protocol]}


def below_peak(runs: pd.DataFrame, where: str) -> pd.DataFrame:
    """Return the runs. Matches of the query had too few clients to saturate a host."""
    is_below = runs.eval(where)
    return runs.assign(
        limited_by=runs["limited_by"].mask(is_below, "clients"),
        busiest_share=runs["busiest_share"].mask(is_below, 0.6),
    )


def missed_peaks(runs: pd.DataFrame, where: str) -> pd.DataFrame:
    """Return the runs as peak search results. Matches of the query fell short of the peak."""
    return below_peak(runs, where).assign(tuned="clients", peak_role="at")


def without_noise(runs: pd.DataFrame) -> pd.DataFrame:
    """Return the runs as if from a long, deterministic simulation."""
    return runs.assign(backend="simulation", duration_s=5.0)


def analysed(
    results: Callable[..., dict[str, Any]] = lambda **_: {}, **axes: Sequence[Any]
) -> Sweep:
    """Return a noise-free `sweep_of` as a `Sweep`."""
    return Sweep(without_noise(sweep_of(results, **axes)), NO_SUITE)


def context_of(**suite: Any) -> SweepContext:
    """Return the context of a sweep whose stored suite has these keys."""
    return SweepContext(LastSuite.of(suite))


def at_equal_load(
    peaks: pd.DataFrame, medians_ms: Callable[..., dict[float, float]]
) -> pd.DataFrame:
    """Return peaks as `load = "auto"` stores them. `medians_ms` gives a peak's latency by rate."""
    peaks = peaks.assign(tuned="clients", peak_role="at", backend="simulation", duration_s=5.0)
    rows = []
    for peak in peaks.to_dict("records"):
        rows.append(peak)
        for rate_rps, median_ms in medians_ms(**peak).items():
            latencies = {key: 1.2 * median_ms for key in peak if key.startswith("latency_ms")}
            load = {"arrival_rate_rps": float(rate_rps), "throughput_rps": float(rate_rps)}
            state = {"peak_role": "rate", "limited_by": "offered rate", "busiest_share": 0.3}
            run_id = f"{peak['run_id']}-{rate_rps}"
            rows.append(
                peak | latencies | load | state | {"latency_ms_p50": median_ms, "run_id": run_id}
            )
    return pd.DataFrame(rows)


def with_price(protocol: str, **_: Any) -> dict[float, float]:
    """Give S-Paxos 1.5 times the median of JPaxos at 100 requests/s, and a further rate."""
    return {100: 10.0, 250: 20.0} if protocol == "jpaxos" else {100: 15.0, 250: 15.0, 500: 18.0}
