"""Lists the *candidates* that `paxoscope advise` compares, from the least change to the greatest.

The first is the system as it is: Raft with one leader. Then come the *cheap changes*, which need
only a setting, as far as they apply: the leader's region, reads that bypass the log, and fewer
replicas. Last come the designs that offload the leader, which have to be built.

In several regions, a *steered* leader is kept in the best region whose host is up. The leader of
the system as it is begins in the first region, and after its crash any host may win the election.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from experiments.advice.layout import Layout, Route
from experiments.advice.question import Question, Settings
from experiments.results.capacity import read_share

ONE_LEADER = "one leader"
READS_AT_LEADER = "reads at the leader"
READS_AT_FOLLOWERS = "reads at followers"
COMBINED = "settings combined"
RELAYS = "relays"
SHARED_DISSEMINATION = "shared dissemination"
ROTATING_OWNERS = "rotating owners"
GROUPS = "groups"
GROUPS_OF_THREE = "groups of three"

_READ_PATHS = {READS_AT_LEADER: "leader", READS_AT_FOLLOWERS: "any_replica"}
"""The value of the setting `reads_from` for each change of the way that reads take."""

_OFFLOADING: Mapping[str, tuple[Settings, Route]] = {
    RELAYS: ({"protocol": "pigraft"}, Route.LEADER),
    SHARED_DISSEMINATION: ({"protocol": "sraft"}, Route.NEAREST_HOST),
    ROTATING_OWNERS: ({"protocol": "mencius"}, Route.NEAREST_HOST),
    GROUPS: ({"groups": 0}, Route.EVERY_LEADER),
    GROUPS_OF_THREE: ({"groups": 0, "group_replicas": 3}, Route.EVERY_LEADER),
}
"""The settings of each design that offloads the leader, and the route of its requests."""

_READ_ONLY_SHARE = 0.99
"""With more reads than this, writes do not reach the 99th percentile."""


class Candidate(NamedTuple):
    """A way to run the user's service."""

    name: str
    changes: Settings
    """The settings in which it differs from the system as it is, without those of `layout`."""
    layout: Layout
    """Its hosts while all are up."""
    is_steered: bool = False
    needs_building: bool = False

    def after_crashes(self, crashes: int) -> Layout:
        """Return its hosts after those crashes that raise the latency most."""
        return self.layout.with_worst_crashes(crashes, self._elect_leader)

    def _elect_leader(self, layout: Layout) -> Layout:
        if self.is_steered:
            return _best_leader(layout, is_tail_needed=True)
        if layout.route.ends_at_host_0 and 0 in layout.down:  # The worst host may win.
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
        yield _steered(question, f"{replicas} replicas", {}, replicas)
    if has_reads and (moved_leader or replicas < question.replicas):
        yield _combined(question, replicas)
    yield from _offloading_designs(question)


def _moved_leader(question: Question, as_it_is: Candidate) -> Candidate | None:
    """Return the system with a steered leader, if that lowers the latency."""
    steered = _steered(question, ONE_LEADER, {}, question.replicas)
    is_faster = steered.layout.hosts != as_it_is.layout.hosts
    crashes = question.replicas // 2 if question.crashes is None else question.crashes
    if question.p99_ms and 0 < crashes <= question.replicas // 2:
        is_faster |= (
            steered.after_crashes(crashes).slowest_ms < as_it_is.after_crashes(crashes).slowest_ms
        )
    if not is_faster:
        return None
    return steered._replace(name=f"leader in {steered.layout.region_names[0]}")


def _fewest_replicas(question: Question) -> int:
    """Return the fewest replicas that tolerate the needed crashes, but no fewer than three."""
    if question.crashes is None:
        return question.replicas
    return min(question.replicas, max(3, 2 * question.crashes + 1))


def _combined(question: Question, replicas: int) -> Candidate:
    """Return all cheap changes at once. Followers read, unless that misses the needed latency."""
    at_leader = _steered(question, COMBINED, {"reads_from": "leader"}, replicas)
    at_followers = _steered(question, COMBINED, {"reads_from": "any_replica"}, replicas)
    if at_leader.layout.slowest_ms <= (question.p99_ms or 0) < at_followers.layout.slowest_ms:
        return at_leader
    return at_followers


def _offloading_designs(question: Question) -> Iterator[Candidate]:
    for name, (changes, route) in _OFFLOADING.items():
        if name == GROUPS_OF_THREE and question.replicas == 3:
            continue  # Its groups would be on all hosts, as those of `GROUPS` are.
        if name in (RELAYS, SHARED_DISSEMINATION):  # Their leader is best placed as Raft's is.
            design = _steered(question, name, changes, question.replicas)
            design = design._replace(layout=design.layout._replace(route=route))
        else:
            design = Candidate(name, changes, Layout.of(question.config(changes), route))
        yield design._replace(needs_building=True)


def _steered(question: Question, name: str, changes: Settings, replicas: int) -> Candidate:
    """Return a candidate on the best `replicas` of the user's hosts, with the best leader."""
    is_tail_needed = question.p99_ms is not None
    steered = [
        Candidate(name, changes, _best_leader(kept, is_tail_needed=is_tail_needed), is_steered=True)
        for kept in _layout(question, changes).with_fewer_hosts(replicas)
    ]

    def latency_ms(candidate: Candidate) -> tuple[float, float]:
        crashes = min(question.crashes or 0, replicas // 2)
        slowest_ms = candidate.after_crashes(crashes).slowest_ms if is_tail_needed else 0.0
        return slowest_ms, candidate.layout.mean_ms

    return min(steered, key=latency_ms)


def _best_leader(layout: Layout, *, is_tail_needed: bool) -> Layout:
    """Return the layout with the lowest 99th percentile, or else with the lowest mean latency."""
    if not layout.route.ends_at_host_0:  # Some requests still depend on the leader.
        by_leader = _best_leader(layout._replace(route=Route.LEADER), is_tail_needed=is_tail_needed)
        return by_leader._replace(route=layout.route)

    def latency_ms(elected: Layout) -> tuple[float, float]:
        return elected.slowest_ms if is_tail_needed else 0.0, elected.mean_ms

    return min(layout.with_each_leader(), key=latency_ms)


def _layout(question: Question, changes: Settings) -> Layout:
    """Return the user's hosts, running a protocol with one leader."""
    config = question.config(changes)
    route = Route.LEADER
    if config.reads_from != "log" and read_share(config) > _READ_ONLY_SHARE:
        route = Route.LEASE if config.reads_from == "leader" else Route.NEAREST_HOST
    return Layout.of(config, route)
