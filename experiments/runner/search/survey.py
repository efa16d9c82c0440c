"""Records in a suite what its nodes allow, before a search on unmodelled hosts begins.

A folder is surveyed once. Its runs are then a function of its suite and its rows, so counting the
missing ones needs no connection.
"""

from collections.abc import Sequence

from msgspec.structs import replace

from actors.cluster.inventory import Node
from experiments.runner.planning import fairness
from experiments.suite import RunSpec, Suite, run_of
from experiments.suite.run_config import RunConfig


def run_to_survey(suite: Suite) -> RunSpec | None:
    """Return the suite's largest run on unmodelled hosts, if it still needs a survey."""
    is_surveyed = suite.survey is not None and not suite.lacks_request_size
    if is_surveyed or not suite.searches_peaks:
        return None
    live = (point for point in suite.points() if point.backend != "simulation")
    real = [point for point in live if not point.is_modelled]
    largest = max(
        real, key=lambda point: (point.replicas, point.soft_quota_cores or 1), default=None
    )
    return run_of(suite, largest) if largest else None


def with_survey(suite: Suite, nodes: Sequence[Node], largest: RunConfig) -> Suite:
    """Return a suite with its `survey` and, if it `fills_link`, its request size."""
    survey = suite.survey or fairness.survey_of(nodes, largest.replicas, largest.soft_quota_cores)
    if suite.lacks_request_size:
        request_bytes = fairness.large_request_bytes(survey.link_mbit_s)
        suite = replace(suite, base={**suite.base, "request_bytes": request_bytes})
    return replace(suite, survey=survey)
