"""Chooses the soft quota of hosts that lack cores of their own, so that they share no CPU.

They get equal shares of their machine. With `fills_cpu`, they get less if their links would fill
first. How many requests a share serves depends on the machine, so pilots measure that.
"""

import logging
import math
from collections.abc import Callable, Sequence

from msgspec.structs import replace

from actors.cluster.inventory import Node
from actors.cluster.links import Link
from experiments.model.link_capacity import link_capacity_rps
from experiments.runner.planning import fairness
from experiments.runner.suite_plan import searches_of
from experiments.storage.history import History
from experiments.suite import RunSpec, Suite
from experiments.suite.definition import Survey, with_soft_quota
from experiments.suite.run_config import QUOTA_CORES_MIN

QUOTAS_CORES = (
    fairness.QUOTA_MAX, 0.3, 0.2, 0.15, 0.1, 0.08, 0.05, 0.03, 0.02, 0.015, QUOTA_CORES_MIN,
)  # fmt: skip
"""The quotas to choose from. The steps are coarse, so that two surveys mostly choose the same."""

LINK_SHARE_MAX = 0.6
"""The share of a link that a pilot's load may fill. A search raises that load further."""

_UNBIASED_CORES_MIN = 0.045
"""The minimum cores per host on the reference machine; a slower one needs proportionally more.

With less, idle overhead takes a noticeable part of the quota, and batches leave before they fill.
"""

_PILOT_CORES = 0.05
"""A quota that only the slowest links cannot keep up with."""

Pilot = Callable[[RunSpec], float]
"""Returns the throughput of a run, or nan if it fails."""

_log = logging.getLogger(__name__)


def with_quota(suite: Suite, nodes: Sequence[Node], hosts: int, pilot: Pilot) -> Suite:
    """Return a surveyed suite with a quota for its hosts, if they need one and can all have it."""
    assert suite.survey is not None
    points = [
        point
        for point, given in suite.asked()
        if point.has_real_hosts and "soft_quota_cores" not in given and not point.cores_per_host
    ]
    are_allowed = all(with_soft_quota(point, _PILOT_CORES) != point for point in points)
    for_hosts = [node for node in nodes if node.takes_hosts]
    # The cgroup of a node with several hosts, such as a container, does not separate them.
    has_cgroups = len(for_hosts) >= hosts and any(node.has_cgroup_quota for node in for_hosts)
    if not (suite.quota_rule and nodes and points and are_allowed) or has_cgroups:
        return suite
    cores = fairness.host_cores(nodes, hosts)
    if QUOTA_CORES_MIN <= suite.preferred_quota_cores <= cores:
        cores = suite.preferred_quota_cores
    else:
        if suite.fills_cpu and suite.searches_peaks:
            cores = min(cores, _cores_within_links(suite, pilot))
        if cores >= 1:
            return suite
        cores = quota_within(cores)
    actors_max = fairness.survey_of(nodes, hosts, cores).client_actors_max
    return _at_quota(suite, replace(suite.survey, client_actors_max=actors_max), cores)


def quota_within(cores_max: float) -> float:
    """Return the largest quota up to `cores_max`, or else the smallest; 1 for a whole core."""
    return next((each for each in (1.0, *QUOTAS_CORES) if each <= cores_max), QUOTA_CORES_MIN)


def are_too_small(host_cores: float, slowness: float) -> bool:
    """Return whether idle overhead takes enough of a host's quota to bias a speedup."""
    return host_cores < _UNBIASED_CORES_MIN * slowness


def _at_quota(suite: Suite, survey: Survey, cores: float) -> Suite:
    return replace(suite, survey=replace(survey, soft_quota_cores=cores))


def _cores_within_links(suite: Suite, pilot: Pilot) -> float:
    """Return up to how many cores per host the links stay below `LINK_SHARE_MAX`.

    Throughput grows in proportion to the quota, unless the links have limited the pilot itself.
    """
    assert suite.survey is not None
    cores, cores_max = _PILOT_CORES, math.inf
    while suite.survey.links:
        share = _link_share(_at_quota(suite, suite.survey, cores), suite.survey.links, pilot)
        if not share:
            _log.warning("The pilots of the quota have failed, so the links may fill first.")
            break
        cores_max = cores * LINK_SHARE_MAX / share
        if share < (1 + LINK_SHARE_MAX) / 2 or cores == QUOTA_CORES_MIN:
            break
        cores = quota_within(cores_max)
    return cores_max


def _link_share(suite: Suite, links: Sequence[Link], pilot: Pilot) -> float:
    """Return how full the links get under a suite's quota; 0 if no pilot shows it.

    Each protocol has one pilot: the first trial of the point with the most bytes per request.
    """

    def capacity_rps(trial: RunSpec) -> float:
        return link_capacity_rps(trial.config.workload_config(), links)

    trials = searches_of(suite, History()).ready()
    trials = [each for each in trials if each.config.soft_quota_cores == suite.quota_cores]
    heaviest = {each.config.protocol: each for each in sorted(trials, key=capacity_rps)[::-1]}
    shares = (pilot(trial) / capacity_rps(trial) for trial in heaviest.values())
    return max((share for share in shares if share > 0), default=0.0)
