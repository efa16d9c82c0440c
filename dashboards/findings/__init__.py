"""Summarises results in words: the headline, the bottleneck behind it, and further facts."""

from dashboards.findings.comparison import LOADS, Comparison, compare, compared_point
from dashboards.findings.delays import read_regions
from dashboards.findings.facts import fastest
from dashboards.findings.last_suite import accepted_p99_ms
from dashboards.findings.measured_conditions import conditions
from dashboards.findings.study import Fact, Findings
from dashboards.findings.summary import find
from dashboards.findings.usage import HostLoad, compared_runs, host_load
from experiments.results.word_lists import listed

__all__ = [
    "LOADS",
    "Comparison",
    "Fact",
    "Findings",
    "HostLoad",
    "accepted_p99_ms",
    "compare",
    "compared_point",
    "compared_runs",
    "conditions",
    "fastest",
    "find",
    "host_load",
    "listed",
    "read_regions",
]
