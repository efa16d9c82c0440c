"""Suites: their settings, how they are read, and the runs that they expand into."""

from experiments.suite.definition import AUTO, Suite
from experiments.suite.expansion import (
    DEFAULT_POINT_KEYS,
    SHOWN_CHOICES,
    RunSpec,
    describe_point,
    describe_run,
    expand,
    repeats,
    run_id_of,
    run_of,
)
from experiments.suite.parsing import RUNS_MAX, load_suite, parse, shipped_suites

__all__ = [
    "AUTO",
    "DEFAULT_POINT_KEYS",
    "RUNS_MAX",
    "SHOWN_CHOICES",
    "RunSpec",
    "Suite",
    "describe_point",
    "describe_run",
    "expand",
    "load_suite",
    "parse",
    "repeats",
    "run_id_of",
    "run_of",
    "shipped_suites",
]
