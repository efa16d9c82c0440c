"""Chooses the soft quota of a suite with `fills_cpu`, so that the hosts' CPUs are the bottleneck.

Hosts without cores of their own get a share of their machine. If their links would fill first, they
get less. How many requests a share serves depends on the machine, so pilots measure that.
"""

from collections.abc import Callable, Sequence

from msgspec.structs import replace

from actors.cluster.inventory import Node
from experiments.model.link_capacity import link_capacity_rps
from experiments.runner.planning import fairness
from experiments.runner.suite_plan import searches_of
from experiments.storage.answers import Answers
from experiments.suite import RunSpec, Suite
from experiments.suite.definition import with_soft_quota
from experiments.suite.run_config import QUOTA_CORES_MIN

QUOTAS_CORES = (fairness.QUOTA_MAX, 0.3, 0.2, 0.1, 0.05, 0.03, 0.02, 0.015, QUOTA_CORES_MIN)
"""The quotas to choose from. The steps are coarse, so that two surveys mostly choose the same."""

LINK_SHARE_MAX = 0.6
"""The share of a link that a pilot's load may fill. A search raises that load further."""

_PILOT_CORES = 0.05
"""A quota that only the slowest links cannot keep up with."""

Pilot = Callable[[RunSpec], float]
"""Returns the throughput of a run, or nan if it fails."""


def with_quota(suite: Suite, nodes: Sequence[Node], hosts: int, pilot: Pilot) -> Suite:
    """Return a surveyed suite with a quota for its hosts, if they need one and can all have it."""
    assert suite.survey is not None
    points = [
        point
        for point, given in suite.asked()
        if point.is_unmodelled and "soft_quota_cores" not in given
    ]
    are_allowed = all(with_soft_quota(point, _PILOT_CORES) != point for point in points)
    has_cgroups = any(node.has_cgroup_quota for node in nodes if node.takes_hosts)
    if not (suite.fills_cpu and nodes and points and are_allowed) or has_cgroups:
        return suite
    cores = min(fairness.host_cores(nodes, hosts), _cores_within_links(suite, pilot))
    return suite if cores >= 1 else _at_quota(suite, cores)


def _at_quota(suite: Suite, cores_max: float) -> Suite:
    assert suite.survey is not None
    cores = next((each for each in QUOTAS_CORES if each <= cores_max), QUOTA_CORES_MIN)
    return replace(suite, survey=replace(suite.survey, can_pin=False, soft_quota_cores=cores))


def _cores_within_links(suite: Suite, pilot: Pilot) -> float:
    """Return up to how many cores per host the links stay below `LINK_SHARE_MAX`, at most 1.

    Throughput grows in proportion to the quota, unless the links have limited the pilot itself.
    """
    assert suite.survey is not None
    links, cores = suite.survey.links, _PILOT_CORES
    while links:
        piloted = _at_quota(suite, cores)
        assert piloted.survey is not None
        pilot_cores = piloted.survey.soft_quota_cores
        trials = searches_of(piloted, Answers()).ready()
        shares = [
            pilot(trial) / link_capacity_rps(trial.config.workload_config(), links)
            for trial in trials
            if trial.config.soft_quota_cores == pilot_cores
        ]
        if not (share := max((each for each in shares if each > 0), default=0.0)):
            break
        cores = pilot_cores * LINK_SHARE_MAX / share
        if share < (1 + LINK_SHARE_MAX) / 2 or pilot_cores == QUOTA_CORES_MIN:
            return min(cores, 1.0)
    return 1.0
