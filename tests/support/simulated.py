"""Runs one point in virtual time, in this process."""

from typing import Any

from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from experiments.suite import parse
from experiments.suite.run_config import RunConfig


def point(**settings: object) -> RunConfig:
    """Return the configuration of a simulated run, with the settings that names imply."""
    base = {"backend": "simulation", "cooldown_s": 0, **settings}
    return next(parse({"name": "point", "base": base}).points())


def measure(**settings: object) -> dict[str, Any]:
    """Return the metrics of a simulated run."""
    config = point(**settings)
    result = simulate(config)
    assert result.safety == "ok"
    return run_metrics(result.measured_config(config), result.tables)
