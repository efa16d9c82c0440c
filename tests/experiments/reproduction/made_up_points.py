"""Made-up points of the suites of a reproduction, and the verdict on one claim."""

from collections.abc import Mapping, Sequence

import pandas as pd

from experiments.reproduction import claims
from experiments.reproduction.claims import Points
from experiments.storage.reproduction_files import Score

_AT_PEAK = {
    "replicas": 3,
    "clients": 4000,
    "arrival_rate_rps": 0.0,
    "noise_share": 0.0,
    "throughput_noise_share": 0.0,
    "latency_noise_share": 0.0,
    "limited_by": "CPU",
    "busiest_resource": "CPU of the leader",
    "cpu_cores_leader_host": 1.0,
    "cpu_cores_other_hosts": 0.1,
    "messages_per_request": 0.5,
    "bytes_per_request": 72.0,
    "bytes_per_request_leader_host": 24.0,
}


def table(key: str, values: Sequence[object], **rates: Sequence[float]) -> pd.DataFrame:
    """Return points at their peaks, from the throughputs of protocols at each value of a key."""
    rows = [
        {**_AT_PEAK, "protocol": protocol, key: value, "throughput_rps": rate}
        for protocol, of_protocol in rates.items()
        for value, rate in zip(values, of_protocol, strict=True)
    ]
    points = pd.DataFrame(rows)
    latency_ms = 1e3 * points["clients"] / points["throughput_rps"]
    return points.assign(
        latency_ms_mean=latency_ms, latency_ms_p50=latency_ms, latency_ms_p99=1.25 * latency_ms
    )


def by_replicas(
    jpaxos: Sequence[float] = (70e3, 70e3, 70e3), spaxos: Sequence[float] = (170e3, 300e3, 378e3)
) -> dict[str, pd.DataFrame]:
    """Return the peaks with 3, 7 and 11 replicas."""
    return {"srds12_replicas": table("replicas", (3, 7, 11), jpaxos=jpaxos, spaxos=spaxos)}


def saturating(at: int) -> dict[str, pd.DataFrame]:
    """Return points where JPaxos reaches its peak with `at` clients, and S-Paxos twice that."""
    clients = (10, 100, 1000, 2000, 4000)
    jpaxos = [70e3 * min(1.0, count / at) for count in clients]
    spaxos = [2 * rate for rate in jpaxos]
    return {"srds12_clients": table("clients", clients, jpaxos=jpaxos, spaxos=spaxos)}


def with_too_few_clients(points: Points, protocol: str) -> Mapping[str, pd.DataFrame]:
    """Return the points, with one protocol made client-bound."""
    return {
        suite: rows.assign(
            limited_by=rows["limited_by"].mask(rows["protocol"] == protocol, "clients")
        )
        for suite, rows in points.items()
    }


def score(claim_id: str, points: Points) -> Score:
    """Judge a single claim, because some of the others take a second."""
    claim = claims.find_claim(claim_id)
    assert claim is not None
    return claim.score(points)
