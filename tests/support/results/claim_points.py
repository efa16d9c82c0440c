"""Synthetic points on which the claims of a reproduction are scored."""

import pandas as pd

from tests.experiments.reproduction.made_up_points import by_replicas, table


def on_ray(spaxos_rps: float) -> dict[str, pd.DataFrame]:
    backends = ("simulation", "ray")
    rows = table("backend", backends, jpaxos=[70e3, 70e3], spaxos=[378e3, spaxos_rps])
    return {"srds12_on_ray": rows}


def with_curves(spaxos_ms: list[float]) -> dict[str, pd.DataFrame]:
    """Return peaks whose ratio is 5.4, and curves on which JPaxos has 60,000 at 10 ms."""
    rows = table("clients", (250, 1000), jpaxos=[55e3, 65e3], spaxos=[100e3, 340e3])
    latencies_ms = pd.Series([5.0, 15.0, *spaxos_ms])
    rows = rows.assign(replicas=11, latency_ms_p50=latencies_ms, latency_ms_p99=latencies_ms + 1)
    return by_replicas() | {"srds12_equal_latency": rows}
