"""Tests the model on the measured peaks: it is calibrated on 3 and 5 hosts, and predicts 7."""

from statistics import fmean

from experiments.analysis.estimates.estimate import Estimate
from experiments.extras.calibration.fit import Usage
from experiments.extras.calibration.prediction import config_with
from experiments.model.capacity import capacity
from experiments.model.model_errors import Situation
from experiments.reproduction.measurements import Measurement, Source
from experiments.reproduction.readings import (
    COMPARED,
    NotMeasuredError,
    Points,
    cpu_times_us,
    fastest,
    measured,
    peak_of,
)
from experiments.reproduction.real_hosts.hardware import PREDICTED_HOSTS
from experiments.reproduction.real_hosts.suites import SMALL_REQUEST_BYTES
from experiments.reproduction.study_fit import fitted_settings
from experiments.schema.bottleneck import Cause, cause_of
from experiments.schema.bottleneck_names import describe_bottleneck
from experiments.suite.measured_suites import REPLICAS

FITTED_HOSTS = (3, 5)

_SITUATIONS = {"jpaxos": Situation.CPU, "spaxos": Situation.DISSEMINATION}


def study(points: Points) -> Source:
    """Return the measured peaks as a validation study.

    Raise NotMeasuredError unless all of them are CPU-bound.
    """
    peaks = [
        _peak(points, protocol, hosts)
        for protocol in COMPARED
        for hosts in (*FITTED_HOSTS, PREDICTED_HOSTS)
    ]
    fitted = [peak for peak in peaks if peak.usage]
    return Source(
        name="Our JPaxos and S-Paxos on emulated hosts",
        source="Our measurement with `paxoscope reproduce measured`",
        about=f"Requests of {SMALL_REQUEST_BYTES} bytes saturate the CPUs. One set of costs is "
        "fitted to the CPU time of both protocols on 3 and 5 hosts.",
        settings={
            "request_bytes": SMALL_REQUEST_BYTES,
            "network_delay_ms": 0.1,
            "requests_per_frame_max": 128,  # As in the modelled reproduction.
        },
        measurements=peaks,
        cores=round(fmean(map(_busiest_cores, fitted)), 4),
    )


def error_percents(points: Points) -> dict[str, Estimate]:
    """Return by how much the computed capacity exceeds the measured peak, by protocol."""
    model = fitted_settings(study(points))
    percents = {}
    for protocol in COMPARED:
        config = config_with(model | {"protocol": protocol, "replicas": PREDICTED_HOSTS})
        peak = peak_of(measured(points, REPLICAS, protocol, replicas=PREDICTED_HOSTS))
        percents[protocol] = (
            Estimate.single(capacity(config).throughput_rps).over(peak).as_percent_more()
        )
    return percents


def _peak(points: Points, protocol: str, hosts: int) -> Measurement:
    point = fastest(measured(points, REPLICAS, protocol, replicas=hosts))
    name = f"{COMPARED[protocol]}, {hosts} hosts"
    if cause_of(point) is not Cause.CPU:
        bottleneck = describe_bottleneck(point) or "unknown"
        raise NotMeasuredError(f"The bottleneck of {name} was {bottleneck}, not a CPU.")
    is_fitted = hosts in FITTED_HOSTS
    return Measurement(
        name,
        settings={"protocol": protocol, "replicas": hosts},
        peak_rps=round(point["throughput_rps"]),
        fitted=is_fitted,
        usage=Usage(cpu_us=cpu_times_us(point)) if is_fitted else None,
        situation=_SITUATIONS[protocol],
    )


def _busiest_cores(peak: Measurement) -> float:
    """Return the cores that the actors of a saturated host got. Ray takes some of its quota."""
    assert peak.usage is not None
    return max(peak.usage.cpu_us) * peak.peak_rps / 1e6
