"""Chooses and draws the figures that show a sweep, and gives programs its findings."""

from dashboards.findings.summary import Fact, Findings, find
from dashboards.plots.compared_pair import Comparison
from dashboards.plots.host_load import HostLoad, compared_runs, host_load

__all__ = ["Comparison", "Fact", "Findings", "HostLoad", "compared_runs", "find", "host_load"]
