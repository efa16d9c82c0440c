"""Summarizes results as text: a sweep's or an advice's findings, and a run's bottleneck."""

from dashboards.findings.summary import Fact, Findings, find
from dashboards.plots.compared_pair import Comparison
from dashboards.plots.host_load import HostLoad, compared_runs, host_load

__all__ = ["Comparison", "Fact", "Findings", "HostLoad", "compared_runs", "find", "host_load"]
