"""Our checks of the model: against arithmetic, and against real processes on Ray.

`CLAIMS`, at the end, lists the checks. Each names the function that judges it from the measured
points, and returns our value, the verdict and the data of its figure.
"""

import pandas as pd

from experiments.analysis.estimates.estimate import Estimate
from experiments.reproduction.claim import Claim, Finding, grade, if_exact, series_of
from experiments.reproduction.groups import MODEL
from experiments.reproduction.readings import (
    COMPARED,
    NotMeasuredError,
    Points,
    measured,
    peak_of,
    ratio_of_peaks,
    why_bounded,
)
from experiments.schema.bottleneck import BURST_FACTOR
from experiments.storage.claim_evidence import Evidence, Mark, Series
from experiments.text.numbers import spelled_out_rate, spelled_out_times

_ON_RAY = "srds12_on_ray"


def ratio_with_backend(points: Points, backend: str) -> Estimate:
    """Return the speedup in `srds12_on_ray` on one backend. Raises NotMeasuredError."""
    spaxos = measured(points, _ON_RAY, "spaxos", backend=backend)
    jpaxos = measured(points, _ON_RAY, "jpaxos", backend=backend)
    return ratio_of_peaks(spaxos, jpaxos)


def _judge_ray_ratio(points: Points) -> Finding:
    on_ray = ratio_with_backend(points, "ray")
    simulated = ratio_with_backend(points, "simulation")
    agreement = on_ray.over(simulated)
    deviation = abs(agreement.value - 1)
    jpaxos = measured(points, _ON_RAY, "jpaxos", backend="ray")
    spaxos = measured(points, _ON_RAY, "spaxos", backend="ray")
    verdict = grade(reproduced=deviation <= 0.1, trend=deviation <= 0.2)
    reason = (
        f"On Ray actors, S-Paxos reaches {spelled_out_rate(peak_of(spaxos))} and JPaxos "
        f"{spelled_out_rate(peak_of(jpaxos))}. "
        "These runs use the same host model, with time dilation."
    )
    evidence = Evidence(
        x_title="Backend",
        y_title="Speedup over JPaxos",
        series=(series_of("S-Paxos", "spaxos", {"simulator": simulated, "Ray": on_ray}),),
        mark=Mark("expected: within 10%", "y", 0.9 * simulated.value, 1.1 * simulated.value),
        kind="bars",
    )
    return Finding(
        f"{spelled_out_times(on_ray)} on Ray, {spelled_out_times(simulated)} in the simulator",
        if_exact(agreement, verdict),
        reason,
        evidence,
        why_bounded("backend", *(measured(points, _ON_RAY, protocol) for protocol in COMPARED)),
    )


def _judge_model_simulation(points: Points) -> Finding:
    return _judge_against_capacity(_points_at_100_mbit(points, "simulation"))


def _judge_model_ray(points: Points) -> Finding:
    on_ray = _points_at_100_mbit(points, "ray")
    finding = _judge_against_capacity(on_ray)
    try:
        simulated = _points_at_100_mbit(points, "simulation")
    except NotMeasuredError as error:
        return finding._replace(reason=f"{finding.reason} {error}")
    deviation = (on_ray["throughput_rps"] / simulated["throughput_rps"] - 1).abs().max()
    return finding._replace(
        verdict=finding.verdict if deviation <= 0.15 else "not reproduced",
        reason=f"{finding.reason} Ray and the simulator differ by at most {deviation:.0%}.",
    )


def _points_at_100_mbit(points: Points, backend: str) -> pd.DataFrame:
    """Return the points of both protocols, by names such as "JPaxos with 3 hosts"."""
    rows = pd.concat(
        measured(points, "ethernet_100mbit", protocol, backend=backend) for protocol in COMPARED
    )
    names = rows["protocol"].map(COMPARED) + rows["replicas"].map(" with {} hosts".format)
    return rows.set_index(names.rename("name"))


def _judge_against_capacity(rows: pd.DataFrame) -> Finding:
    """Judge by the point that is furthest from its computed capacity."""
    percents = 100 * rows["throughput_rps"] / rows["capacity_rps"]
    least = percents.min()
    most = percents.max()
    evidence = Evidence(
        x_title="Hosts",
        y_title="Throughput (% of capacity)",
        series=_series_by_protocol(rows.assign(percent=percents), "replicas"),
        mark=Mark("expected", "y", 90, 100),
        kind="bars",
    )
    return Finding(
        f"{least:.0f}% to {most:.0f}%",
        grade(reproduced=least >= 90 and most <= 100 * BURST_FACTOR, trend=least >= 80),
        f"At 100 Mbit/s, {percents.idxmin()} is furthest from its capacity.",
        evidence,
    )


def _judge_littles_law(points: Points) -> Finding:
    rows = pd.concat(measured(points, "srds12_clients", protocol) for protocol in COMPARED)
    requests_in_flight = rows["throughput_rps"] * rows["latency_ms_mean"] * 1e-3
    percents = 100 * (requests_in_flight / rows["clients"] - 1)
    worst = percents.abs().max()
    evidence = Evidence(
        x_title="Clients",
        y_title="Deviation from Little's law (%)",
        series=_series_by_protocol(rows.assign(percent=percents), "clients"),
        mark=Mark("expected", "y", -2, 2),
        is_x_log=True,
    )
    return Finding(
        f"within {worst:.1f}%",
        grade(reproduced=worst <= 2, trend=worst <= 5),
        f"The largest deviation among {len(rows)} points of both protocols.",
        evidence,
    )


def _series_by_protocol(rows: pd.DataFrame, key: str) -> tuple[Series, ...]:
    """Return the column `percent` against a setting, as one series for each protocol."""
    series = []
    for protocol, label in COMPARED.items():
        curve = rows[rows["protocol"] == protocol].sort_values(key)
        percents = dict(zip(curve[key], curve["percent"], strict=True))
        series.append(series_of(label, protocol, percents))
    return tuple(series)


CLAIMS = (
    Claim(
        "ray-ratio",
        "Ray actors confirm the simulated peak speedup on 11 hosts",
        "within 10%",
        (_ON_RAY,),
        _judge_ray_ratio,
        group=MODEL,
    ),
    Claim(
        "model-simulation",
        "Simulated throughput is within 10% of the computed capacity",
        "90% to 100%",
        ("ethernet_100mbit",),
        _judge_model_simulation,
        group=MODEL,
        filter={"backend": "simulation"},
    ),
    Claim(
        "model-ray",
        "Throughput on Ray is within 10% of that capacity and 15% of the simulator",
        "90% to 100%",
        ("ethernet_100mbit",),
        _judge_model_ray,
        group=MODEL,
    ),
    Claim(
        "littles-law",
        "Little's law holds: throughput \N{MULTIPLICATION SIGN} mean latency = clients",
        "within 2%",
        ("srds12_clients",),
        _judge_littles_law,
        group=MODEL,
        columns=("throughput_rps", "latency_ms_mean"),
    ),
)
