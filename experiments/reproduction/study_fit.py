"""Fits the model's costs to a study's `fitted` measurements."""

from experiments.extras.calibration.fit import Observation, Usage, fit, values_of, with_cores
from experiments.extras.calibration.prediction import config_with
from experiments.reproduction.measurements import Measurement, Source
from experiments.suite.run_config import Value


def fitted_settings(study: Source) -> dict[str, Value]:
    """Return the settings of a study, with the costs that its fitted measurements give."""
    at_peaks = [
        Observation(config_with(study.settings | peak.settings), _usage_at(peak, study.cores))
        for peak in study.measurements
        if peak.fitted
    ]
    below_peaks = [
        Observation(config_with(study.settings | measured.settings), measured.usage)
        for measured in study.usages
        if measured.fitted
    ]
    costs = values_of(fit(at_peaks + below_peaks))
    return study.settings | with_cores(costs, study.cores)


def _usage_at(peak: Measurement, cores: float) -> Usage:
    """Return the measured cost of a request, or else the cost that saturates the leader's CPU."""
    if peak.usage:
        return peak.usage
    leader_cpu_us = 1e6 * cores / peak.peak_rps
    return Usage(cpu_us=(leader_cpu_us,))
