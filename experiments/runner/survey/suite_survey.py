"""Finds out what a suite's nodes allow, before a sweep on unmodelled hosts begins.

A folder is surveyed once. Its runs are then a function of its suite, its survey and its rows, so
counting the missing ones needs no connection.
"""

import logging
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from typing import Protocol

from msgspec.structs import replace

from actors.cluster.errors import ClusterError
from actors.cluster.inventory import Node
from actors.cluster.links import Link
from experiments.runner.events import RunEvent
from experiments.runner.planning import fairness
from experiments.runner.run_rows import with_bottleneck
from experiments.runner.survey.cpu_quota import with_quota
from experiments.runner.unstored_run import last_attempt
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.run_config import RunConfig

_log = logging.getLogger(__name__)


class SurveyingBackend(Protocol):
    """A backend whose runs take place on real nodes."""

    def survey(self, config: RunConfig, /) -> list[Node]:
        """Wait for a run's turn on its nodes, and describe them. Raise ClusterError."""

    def measure_links(self, config: RunConfig, /) -> list[Link]:
        """Return the links between the nodes of a run, if it has any. Raise ClusterError."""

    def run_all(self, runs: Iterable[RunSpec]) -> Iterator[RunEvent]:
        """Execute runs, as `Backend.run_all` does."""


def run_to_survey(suite: Suite) -> RunSpec | None:
    """Return the suite's largest run on unmodelled hosts, if it still needs a survey."""
    if suite.survey is not None or not (suite.searches_peaks or suite.chosen):
        return None
    real = [point for point in suite.points() if point.has_real_hosts]
    has_quota = suite.quota_rule or any(point.soft_quota_cores for point in real)
    if not (suite.searches_peaks or has_quota):
        return None
    largest = max(
        real, key=lambda point: (point.replicas, point.soft_quota_cores or 1), default=None
    )
    return run_of(suite, largest) if largest else None


def with_survey(suite: Suite, backend: SurveyingBackend, largest: RunConfig) -> Suite:
    """Return a suite with the `survey` of the nodes of its largest run."""
    nodes, failure = _retried(partial(backend.survey, largest))
    links, failure = _retried(partial(backend.measure_links, largest)) if nodes else ([], failure)
    survey = fairness.survey_of(nodes, largest.replicas, largest.soft_quota_cores, links)
    request_bytes = fairness.large_request_bytes(survey.link_mbit_s)
    survey = replace(survey, request_bytes=request_bytes, failure=failure)
    survey = replace(survey, hosts=largest.replicas, quota_rule=suite.quota_rule)
    suite = replace(suite, survey=survey)
    return with_quota(suite, nodes, largest.replicas, partial(_throughput_rps, backend))


def _retried[Item](ask: Callable[[], list[Item]]) -> tuple[list[Item], str]:
    """Return the answer of the first or the second attempt, or else why the second has failed."""
    try:
        return ask(), ""
    except ClusterError as error:
        _log.warning("Repeating the survey, because %s.", error)
    try:
        return ask(), ""
    except ClusterError as error:
        return [], str(error)


def _throughput_rps(backend: SurveyingBackend, pilot: RunSpec) -> float:
    """Execute a run without storing it. Return nan if it fails."""
    ended = last_attempt(backend.run_all, pilot)
    return with_bottleneck(ended.run.config, ended.result)["throughput_rps"]
