"""Predicts the load of a point on any backend. For real CPUs, that is only the right magnitude."""

from msgspec.structs import replace

from experiments.runner.planning import margins
from experiments.runner.planning.load import Load, expected_load
from experiments.runner.planning.windows import modelled, with_planned_windows
from experiments.suite.run_config import RunConfig


def expected_real_load(config: RunConfig) -> Load:
    """Return the `expected_load`, with the costs of real actors wherever none are modelled."""
    model = modelled(with_planned_windows(config))
    if config.backend == "simulation" or config.has_costs:
        return expected_load(model)
    costs = dict(margins.REAL_CPU_COSTS)
    if config.requests_per_frame_max:
        costs["cpu_us_per_client_request"] += margins.REAL_FRAME_US / config.requests_per_frame_max
    cores = config.soft_quota_cores or 1
    return expected_load(replace(model, **{key: cost / cores for key, cost in costs.items()}))
