"""Lists the *candidates* that `paxoscope advise` compares, from the smallest change to the largest.

The first is the baseline: Raft with one leader. Then come the *cheap changes* that apply, which
need only a setting: the leader's region, local reads, and fewer replicas. Last come the designs
that offload the leader, which have to be built: the built-in protocols that declare `is_advised`,
and groups.

In several regions, a *steered* leader is kept in the best region whose host is up. The baseline's
leader begins in the first region, and after its crash any host may win the election.
"""

import math
from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

from actors.protocols.registry import PROTOCOLS
from experiments.extras.advice.layout import HostLayout, Route
from experiments.extras.advice.question import Question, Settings
from experiments.model.capacity import read_share
from experiments.runner.planning.path import bypasses_log

ONE_LEADER = "one leader"
READS_AT_LEADER = "reads at the leader"
READS_AT_FOLLOWERS = "reads at followers"
COMBINED = "settings combined"
RELAYS = "relays"
SHARED_DISSEMINATION = "shared dissemination"
ROTATING_OWNERS = "rotating owners"
GROUPS = "groups"
GROUPS_OF_THREE = "groups of three"

AMPLE_MARGIN = 1.25
"""Queues and batches add less than this factor to the round trips between regions."""

_READ_PATHS = {READS_AT_LEADER: "leader", READS_AT_FOLLOWERS: "any_replica"}
"""The value of the setting `reads_from` for each change of the read path."""

_ROUTES = {"leader": Route.LEADER, "nearest": Route.NEAREST_HOST, "key": Route.EVERY_LEADER}
"""The route of writes for each value of `Protocol.clients_go_to`."""


class Candidate(NamedTuple):
    """A way to run the user's service."""

    name: str
    changes: Settings
    """The settings in which it differs from the baseline, except `layout.settings`."""
    layout: HostLayout
    """The hosts of the candidate while all are up."""
    is_steered: bool = False
    needs_building: bool = False

    def after_crashes(self, crashes: int) -> HostLayout:
        """Return its hosts after the crashes that raise the latency most."""
        return self.layout.with_worst_crashes(crashes, self._elect_leader)

    def _elect_leader(self, layout: HostLayout) -> HostLayout:
        if 0 not in layout.down:
            return layout
        if self.is_steered:
            return min(layout.with_each_leader(), key=lambda elected: elected.via_leader.slowest_ms)
        if layout.route is Route.LEADER:  # The worst host may win.
            return max(layout.with_each_leader(), key=lambda elected: elected.slowest_ms)
        return layout


def candidates(question: Question) -> Iterator[Candidate]:
    """Yield the candidates that apply to a question. Raise InputError."""
    as_it_is = Candidate(ONE_LEADER, {}, _layout(question, {}))
    yield as_it_is
    moved_leader = _moved_leader(question, as_it_is)
    if moved_leader:
        yield moved_leader
    has_reads = "reads_from" not in question.settings and read_share(question.config()) > 0
    if has_reads:
        for name, read_path in _READ_PATHS.items():
            changes: Settings = {"reads_from": read_path}
            yield Candidate(name, changes, _layout(question, changes))
    replicas = _fewest_replicas(question)
    if replicas < question.replicas:
        yield _on_kept_hosts(question, f"{replicas} replicas", {}, replicas)
    if has_reads and (moved_leader or replicas < question.replicas):
        yield _combined(question, replicas)
    yield from _offloading_designs(question)


def _moved_leader(question: Question, as_it_is: Candidate) -> Candidate | None:
    """Return the baseline with a steered leader, if that lowers the latency."""
    steered = _steered(question, ONE_LEADER, {}, question.replicas)
    moves_leader = steered.layout.hosts != as_it_is.layout.hosts
    # Even the best region for the leader has a better and a worse successor.
    is_quicker_after_crashes = _least_p99_ms(question, steered) < _least_p99_ms(question, as_it_is)
    if not moves_leader and not is_quicker_after_crashes:
        return None
    return steered._replace(name=f"leader in {steered.layout.region_names[0]}")


def _fewest_replicas(question: Question) -> int:
    """Return the fewest replicas that tolerate the needed crashes, but no fewer than three."""
    if question.crashes is None:
        return question.replicas
    return min(question.replicas, max(3, 2 * question.crashes + 1))


def _combined(question: Question, replicas: int) -> Candidate:
    """Return all cheap changes at once. Followers read, unless that misses the needed latency."""
    at_leader = _on_kept_hosts(question, COMBINED, {"reads_from": "leader"}, replicas)
    at_followers = _on_kept_hosts(question, COMBINED, {"reads_from": "any_replica"}, replicas)
    if at_leader.layout.slowest_ms <= (question.p99_ms or 0) < at_followers.layout.slowest_ms:
        return at_leader
    return at_followers


def _offloading_designs(question: Question) -> Iterator[Candidate]:
    for protocol in sorted(PROTOCOLS.built_in().values(), key=lambda protocol: protocol.rank):
        if protocol.is_advised:
            yield _to_build(
                question,
                protocol.offloading or protocol.name,
                {"protocol": protocol.name},
                _ROUTES[protocol.clients_go_to],
                has_one_leader=protocol.clients_go_to == "leader" or protocol.orders_ids,
            )
    yield _to_build(question, GROUPS, {"groups": 0}, Route.EVERY_LEADER)
    if question.replicas > 3:  # Otherwise its groups would span all hosts, like `GROUPS`.
        changes: Settings = {"groups": 0, "group_replicas": 3}
        yield _to_build(question, GROUPS_OF_THREE, changes, Route.EVERY_LEADER)


def _to_build(
    question: Question,
    name: str,
    changes: Settings,
    route_of_writes: Route,
    *,
    has_one_leader: bool = False,
) -> Candidate:
    """Return a design that offloads the leader. A remaining single leader is steered."""
    if has_one_leader:
        design = _steered(question, name, changes, question.replicas)
    else:
        design = Candidate(name, changes, _layout(question, changes))
    layout = design.layout
    if not bypasses_log(layout.config):
        layout = layout._replace(route=route_of_writes)
    return design._replace(layout=layout, needs_building=True)


def _on_kept_hosts(question: Question, name: str, changes: Settings, replicas: int) -> Candidate:
    """Return a candidate on the best `replicas` of the user's hosts.

    With fewer hosts and a needed load or latency, the leader moves only if that latency needs it.
    """
    if replicas < question.replicas and question.has_load_or_latency:
        layout = _layout(question, changes)
        with_own_leader = [
            Candidate(name, changes, kept)
            for kept in layout.with_fewer_hosts(replicas)
            if kept.hosts[0] == layout.hosts[0]
        ]
        best = min(with_own_leader, key=partial(_latencies_ms, question))
        if AMPLE_MARGIN * _least_p99_ms(question, best) <= (question.p99_ms or math.inf):
            return best
    return _steered(question, name, changes, replicas)


def _steered(question: Question, name: str, changes: Settings, replicas: int) -> Candidate:
    """Return a candidate on the best `replicas` of the user's hosts, with the best leader."""
    layout = _layout(question, changes)
    options = [
        Candidate(name, changes, led, is_steered=True)
        for kept in layout.via_leader.with_fewer_hosts(replicas)
        for led in kept.with_each_leader()
    ]
    best = min(options, key=partial(_latencies_ms, question))
    return best._replace(layout=best.layout._replace(route=layout.route))


def _latencies_ms(question: Question, candidate: Candidate) -> tuple[float, ...]:
    """Return what ranks placements: the 99th percentile if one is needed, and then the mean."""
    with_all_hosts_ms = candidate.layout.slowest_ms if question.p99_ms else 0.0
    return _least_p99_ms(question, candidate), with_all_hosts_ms, candidate.layout.mean_ms


def _least_p99_ms(question: Question, candidate: Candidate) -> float:
    """Return a lower bound of the 99th percentile after the crashes to tolerate.

    Without a latency target it is 0 for all candidates, so that it decides nothing.
    """
    if not question.p99_ms:
        return 0.0
    tolerated = len(candidate.layout.hosts) // 2
    crashes = tolerated if question.crashes is None else min(question.crashes, tolerated)
    return candidate.after_crashes(crashes).slowest_ms


def _layout(question: Question, changes: Settings) -> HostLayout:
    """Return the user's hosts, running a protocol with one leader."""
    config = question.config(changes)
    reads_anywhere = bypasses_log(config) and config.reads_from == "any_replica"
    return HostLayout.of(config, Route.NEAREST_HOST if reads_anywhere else Route.LEADER)
