"""The log of Mencius, in which n hosts take turns: instance i belongs to host i mod n.

A *range* is not contiguous: it has every nth instance from `first` up to, not including, `end`, and
both bounds belong to the same owner. With 3 hosts, the range (1, 10) is instances 1, 4 and 7.

The base class `Log` has an entry for each instance in use, and `Log.end` is the first instance
after these. `TurnLog` stores decided no-ops as ranges instead. They become entries only when all
earlier instances are decided and a later one is in use. So a revocation far ahead takes no memory.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, field

from actors.protocols.display import Slot
from actors.protocols.log.consensus import NO_OP
from actors.protocols.log.log import Log
from actors.protocols.mencius.messages import AcceptedNoOps, Ballot, Range
from actors.protocols.types import Instance, RemoteProtocolError, ReplicaId

AHEAD_MAX = 1_000_000
"""How many instances beyond the end of the log a range in a message may end.

A replica ignores other ranges until it has caught up, because one message could otherwise fill its
memory with no-ops. The limit is five times the farthest that a revoker plans ahead.
"""

_NOT_ACCEPTED = -1
"""The `accepted_view` of an entry in which this replica has not voted. It is below all ballots."""


class Ranges:
    """A set of one owner's instances, stored as disjoint ranges in ascending order.

    Callers pass only instances of that owner, so the ranges can be treated as plain intervals.
    """

    def __init__(self) -> None:
        # The first and the end of each range, in turn. So an instance is in the set if an odd
        # number of bounds are at or below it.
        self._bounds: list[Instance] = []

    def __contains__(self, instance: Instance) -> bool:
        return bisect_right(self._bounds, instance) % 2 == 1

    def __iter__(self) -> Iterator[Range]:
        return zip(self._bounds[::2], self._bounds[1::2], strict=True)

    def add(self, first: Instance, end: Instance) -> None:
        """Add a range, and merge it with those that it touches."""
        low = bisect_left(self._bounds, first)
        high = bisect_right(self._bounds, end)
        bounds = []
        if low % 2 == 0:  # At an odd position, a range has begun already.
            bounds.append(first)
        if high % 2 == 0:  # At an odd position, a range goes on.
            bounds.append(end)
        self._bounds[low:high] = bounds

    def first_missing(self, instance: Instance) -> Instance:
        """Return the end of the range that contains `instance`, or `instance` if none does."""
        index = bisect_right(self._bounds, instance)
        return self._bounds[index] if index % 2 else instance

    def drop_below(self, instance: Instance) -> None:
        """Drop the ranges that contain nothing from `instance` on."""
        ended_ranges = bisect_right(self._bounds, instance) // 2
        del self._bounds[: 2 * ended_ranges]


@dataclass(slots=True)
class Turns:
    """What a replica knows of the instances of one owner, beside their entries."""

    no_ops: Ranges = field(default_factory=Ranges)
    """Where the no-op is decided, by a skip or by a revocation."""
    promised: Ballot = 0
    """The highest ballot that this replica has promised to a revoker."""
    promised_end: Instance = 0
    """The promise holds for all of the owner's instances below this one."""
    accepted_no_ops: list[AcceptedNoOps] = field(default_factory=list)
    """This replica's votes for no-ops. Those for suggestions are in the entries."""


class TurnLog(Log):
    """Entries by instance, and the `turns` of each owner."""

    def __init__(self, replicas: int) -> None:
        super().__init__()
        self.turns = [Turns() for _ in range(replicas)]
        self._replicas = replicas

    def turns_at(self, instance: Instance) -> Turns:
        """Return the turns of the owner of an instance."""
        return self.turns[instance % self._replicas]

    def next_turn(self, owner: ReplicaId, instance: Instance) -> Instance:
        """Return the first instance of `owner` from `instance` on."""
        return instance + (owner - instance) % self._replicas

    def owner_of(self, first: Instance, end: Instance) -> ReplicaId:
        """Return the owner of a range. Raise RemoteProtocolError if its bounds are invalid."""
        if not 0 <= first <= end or (end - first) % self._replicas:
            raise RemoteProtocolError(f"instances {first} to {end} are no range of one owner")
        return first % self._replicas

    def is_near_enough(self, end: Instance) -> bool:
        """Return whether a range with this `end` may be recorded: see `AHEAD_MAX`."""
        return end <= self.end + AHEAD_MAX

    def first_undecided_of(self, owner: ReplicaId) -> Instance:
        """Return the first instance of `owner` whose decision this replica does not know."""
        instance = self.next_turn(owner, self.first_undecided)
        while True:
            instance = self.turns[owner].no_ops.first_missing(instance)
            entry = self.find(instance)
            if entry is None or not entry.decided:
                return instance
            instance += self._replicas

    def show_slot(self, instance: Instance, me: ReplicaId) -> Slot:
        """Return for display what replica `me` knows of an instance, from its entry or a range."""
        owner = instance % self._replicas
        turns = self.turns_at(instance)
        entry = self.find(instance)
        # The ballot in which this replica has accepted the owner's suggestion.
        ballot = entry.accepted_view if entry else _NOT_ACCEPTED
        has_accepted = ballot > _NOT_ACCEPTED

        # The instance is decided: for the no-op, or for the suggestion.
        if instance in turns.no_ops or (entry and entry.decided and entry.value == NO_OP):
            return Slot(NO_OP, is_learned=True, owner=owner)
        if entry and entry.decided:
            shown_ballot = ballot if has_accepted else None
            return Slot(entry.value, is_learned=True, ballot=shown_ballot, owner=owner)

        # The instance is open. Show this replica's vote with the highest ballot.
        no_op_ballots = [
            vote.ballot for vote in turns.accepted_no_ops if vote.first <= instance < vote.end
        ]
        if no_op_ballots and max(no_op_ballots) > ballot:
            return Slot(NO_OP, ballot=max(no_op_ballots), owner=owner)
        if entry and has_accepted:
            votes = entry.voters if owner == me else 0
            return Slot(entry.value, ballot=ballot, votes=votes, owner=owner)

        # There is no value: none has arrived yet, or the decided entry has been truncated.
        return Slot(is_learned=instance < self.first_undecided, owner=owner)

    @property
    def backlog(self) -> int:
        """The number of entries from the first undecided instance on."""
        # Each instance from `first_retained`, the oldest in memory, has an entry up to there.
        decided_entries = self.first_undecided - self.first_retained
        return len(self._entries) - decided_entries

    def extend(self, end: Instance) -> None:
        """Record that instances up to `end` are in use."""
        if end > self.end:
            self.end = end
            self._advance()

    def decide(self, instance: Instance, value: bytes) -> None:
        """Record a decision. A no-op after a gap, which a crash may leave, goes into the ranges."""
        if value == NO_OP and instance > self.first_undecided:
            self.decide_no_ops(instance, instance + self._replicas)
        else:
            super().decide(instance, value)

    def decide_no_ops(self, first: Instance, end: Instance) -> None:
        """Record that the no-op is decided in a range."""
        if end > first and end > self.first_undecided:
            self.turns_at(first).no_ops.add(first, end)
            self._advance()

    def _advance(self) -> None:
        """Move `first_undecided` past all decided instances, and give their no-ops entries.

        The base class moves it past decided entries only. If it stops at an instance in a range of
        no-ops, that instance gets a decided entry, and the base class can continue.
        """
        super()._advance()
        while (instance := self.first_undecided) < self.end:
            if instance not in self.turns[instance % self._replicas].no_ops:
                return
            entry = self.entry(instance)
            entry.value, entry.decided = NO_OP, True
            super()._advance()

    def drop_decided_ranges(self) -> None:
        """Forget the ranges that contain no instance from the first undecided one on."""
        for owner, turns in enumerate(self.turns):
            first = self.next_turn(owner, self.first_undecided)
            turns.no_ops.drop_below(first)
            turns.accepted_no_ops = [vote for vote in turns.accepted_no_ops if vote.end > first]
