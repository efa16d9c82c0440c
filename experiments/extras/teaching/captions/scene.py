"""The state of all hosts at one time of a play.

The narrator updates a scene event by event, and derives its captions from it. A scene sees all
hosts at once. So it knows that a value is chosen when a quorum has accepted it, before any host
has learned that. Values have names such as "A", and times are in milliseconds.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from actors.protocols.quorums import Quorums, bits
from actors.protocols.types import Instance, ReplicaId, View
from actors.simulation.recording import ReplicaState


class Cell(NamedTuple):
    """A value in the log of a host, with the view in which it was accepted."""

    view: View | None
    value: str
    is_learned: bool = False


class Scene:
    """Hosts, logs, links and clients. The narrator applies the events of a play to it, in order.

    `play` has the fields that `recorded_play` and `playground` describe.

    Unless it `counts_votes`, only learned values count as chosen. The checker's test cases need
    that, because their crashes undo the votes that were not on disk yet.
    """

    def __init__(self, play: Mapping[str, Any], quorums: Quorums, *, counts_votes: bool) -> None:
        self.play = play
        self.hosts = range(play["hosts"])
        self.is_raft: bool = play["is_raft"]
        self.quorums = quorums
        self.counts_votes = counts_votes
        self.now = 0.0
        self.states: dict[ReplicaId, ReplicaState] = {}
        """The state of each host that is up."""
        self.logs: dict[ReplicaId, dict[Instance, Cell]] = {host: {} for host in self.hosts}
        """The log of each host. A crashed host has the log that it had at its crash."""
        self.paused: set[ReplicaId] = set()
        self.cut: set[frozenset[ReplicaId]] = set()
        """The ends of links that are cut, in one direction or in both."""
        self.has_faults = False
        """Whether anything has failed so far."""
        self.forced: set[ReplicaId] = set()
        """The hosts that a fault has forced to time out, until they campaign."""
        self.timers: dict[ReplicaId, float | None] = {}
        """When each election timer expires."""
        self.votes: dict[tuple[ReplicaId, View], ReplicaId] = {}
        """The candidate that each Raft host has voted for in each term."""
        self.clients_at: ReplicaId | None = None
        """The host to which clients have last sent a request."""
        self.chosen: dict[Instance, tuple[float, Cell]] = {}
        """When each instance was chosen, and with which value."""
        self._acceptors: dict[tuple[Instance, View, str], int] = defaultdict(int)
        """The hosts that have accepted each value, by instance and view, with one bit for each."""

    # --- Events ---

    def set_state(self, host: ReplicaId, state: ReplicaState | None) -> dict[Instance, Cell]:
        """Apply a new state of a host, or None for its crash.

        Return the cells that the host had accepted, but not learned, before this change.
        """
        before = self.states.pop(host, None)
        if state is None:
            self.paused.discard(host)
            return {}
        self.states[host] = state
        if before is None:  # The host has started or restarted.
            self.logs[host] = {}
        log = self.logs[host]
        accepted_before = () if before is None else before.accepted
        open_before = {entry.instance: log.pop(entry.instance) for entry in accepted_before}
        for instance, view, _, value in state.accepted:
            log[instance] = Cell(view, str(value))
        for instance, view, value in state.learned:
            log[instance] = Cell(view, str(value), is_learned=True)
        learned = [entry.instance for entry in state.learned]
        accepted = [entry.instance for entry in state.accepted]
        for instance in learned + accepted:
            self._count_vote(host, instance, log[instance])
        if state.promises:  # A candidate votes for itself.
            self.votes[host, state.view] = host
        return open_before

    def _count_vote(self, host: ReplicaId, instance: Instance, cell: Cell) -> None:
        """Count a host's vote for a value, and record when that makes the value chosen.

        In Raft, a host's copy of an entry is a vote only while the host is in the entry's term.
        """
        if instance in self.chosen:
            return
        is_chosen = cell.is_learned
        is_current = not self.is_raft or cell.view == self.states[host].view
        if self.counts_votes and cell.view is not None and is_current:
            self._acceptors[instance, cell.view, cell.value] |= 1 << host
            is_chosen |= self.quorums.can_decide(self._acceptors[instance, cell.view, cell.value])
        if not is_chosen:
            return
        self.chosen[instance] = self.now, cell
        if self.is_raft:  # A committed entry commits all before it.
            log = self.logs[host]
            earlier = instance - 1
            while earlier in log and earlier not in self.chosen:
                self.chosen[earlier] = self.now, log[earlier]
                earlier -= 1

    # --- Hosts ---

    @property
    def running(self) -> list[ReplicaId]:
        """The hosts that have neither crashed nor are paused."""
        return sorted(self.states.keys() - self.paused)

    @property
    def leader(self) -> ReplicaId | None:
        """The running host that leads the highest view."""
        leaders = (host for host in self.running if self.states[host].is_leader)
        return max(leaders, key=lambda host: self.states[host].view, default=None)

    def view(self, host: ReplicaId) -> View | None:
        """Return the ballot or term of a host; None if it has crashed."""
        return self.states[host].view if host in self.states else None

    def leads(self, host: ReplicaId, view: View) -> bool:
        """Return whether a host acts as the leader of a view."""
        return self.view(host) == view and self.states[host].is_leader

    def campaigns(self, host: ReplicaId, view: View) -> bool:
        """Return whether a host is a candidate in a view."""
        return self.view(host) == view and self.states[host].promises > 0

    def reaches(self, host: ReplicaId) -> list[ReplicaId]:
        """Return the running hosts to which a host has a link, and itself."""
        return [other for other in self.running if frozenset({host, other}) not in self.cut]

    def voters(self, leader: ReplicaId) -> list[ReplicaId]:
        """Return the hosts that a leader reaches, and that have promised no higher view."""
        view = self.states[leader].view
        return [host for host in self.reaches(leader) if self.states[host].view <= view]

    def can_decide(self, hosts: Iterable[ReplicaId]) -> bool:
        """Return whether these hosts are a phase 2 quorum."""
        return self.quorums.can_decide(bits(hosts))

    def can_elect(self) -> bool:
        """Return whether any running host reaches a quorum of each phase."""
        reached = [bits(self.reaches(host)) for host in self.running]
        return any(
            self.quorums.can_promise(hosts) and self.quorums.can_decide(hosts) for hosts in reached
        )

    def partitions(self) -> list[set[ReplicaId]]:
        """Return the groups of running hosts that no link joins, the largest first."""
        groups: list[set[ReplicaId]] = []
        for host in self.running:
            joined = [group for group in groups if not group.isdisjoint(self.reaches(host))]
            groups = [group for group in groups if group not in joined]
            groups.append({host}.union(*joined))
        return sorted(groups, key=len, reverse=True)

    # --- Logs ---

    def last_entry(self, host: ReplicaId) -> tuple[View, Instance]:
        """Return the term and the index of a host's last entry. Raft compares logs by these."""
        log = self.logs[host]
        if log:
            index = max(log)
            return log[index].view or 0, index
        if host in self.states:
            return 0, self.states[host].first_undecided - 1
        return 0, 0

    def is_same_entry(self, one: Cell, other: Cell) -> bool:
        """Return whether two cells of an instance agree: by term in Raft, and else by value."""
        if self.is_raft:
            return one.view == other.view
        return one.value == other.value

    def has_learned(self, host: ReplicaId, instance: Instance) -> bool:
        """Return whether a host is up and knows the decision of an instance."""
        state = self.states.get(host)
        cell = self.logs[host].get(instance)
        is_learned = cell is not None and cell.is_learned
        return state is not None and (is_learned or instance < state.first_undecided)

    def is_learned(self, instance: Instance) -> bool:
        """Return whether any host that is up knows the decision of an instance."""
        return any(self.has_learned(host, instance) for host in self.hosts)

    def rivals(self, instance: Instance, value: str) -> dict[ReplicaId, Cell]:
        """Return the hosts, crashed or not, that have another value in an instance."""
        cells = {host: log[instance] for host, log in self.logs.items() if instance in log}
        return {host: cell for host, cell in cells.items() if cell.value != value}

    def holders(self, instance: Instance, cell: Cell) -> list[ReplicaId]:
        """Return the hosts, crashed or not, that have this value with this view in an instance."""
        return [
            host
            for host, log in self.logs.items()
            if instance in log
            and log[instance].view == cell.view
            and log[instance].value == cell.value
        ]
