"""The log of one replica: the state of each instance, and the decided values in order."""

from collections.abc import Callable, Iterator

from actors.protocols.messages import Accepted
from actors.protocols.quorums import Quorums
from actors.protocols.types import Instance, ReplicaId, View


class VoteSet:
    """The replicas that accepted the value of one view. A vote of a higher view clears the set."""

    __slots__ = ("view", "voters")

    def __init__(self) -> None:
        self.view: View = -1
        self.voters = 0
        """One bit per replica."""

    def __contains__(self, replica: ReplicaId) -> bool:
        return bool(self.voters >> replica & 1)

    def add(self, view: View, replica: ReplicaId) -> None:
        """Count the vote of `replica` once; ignore votes of lower views."""
        if view > self.view:
            self.view = view
            self.voters = 0
        if view == self.view:
            self.voters |= 1 << replica


ENTRY_BYTES = 256
"""Approximate memory of an instance, not counting its value."""

NO_OP_BYTES = 2
"""The size of a no-op in a message."""


class Entry:
    """The state of one instance.

    The accepted value is stored apart from the votes. An `Accept` of a higher view may arrive
    before its `Propose`. It starts a new count but must not erase the accepted value: a future
    leader may find no other copy.
    """

    __slots__ = ("accepted_view", "decided", "value", "votes")

    def __init__(self) -> None:
        self.accepted_view: View = -1
        self.value = b""
        self.votes = VoteSet()
        self.decided = False

    def accept(self, view: View, value: bytes) -> None:
        """Accept `value` in `view`, which is at least the view of the last accepted value."""
        assert view >= self.accepted_view, (view, self.accepted_view)
        assert not self.decided or value == self.value, "a decided value never changes"
        assert view > self.accepted_view or value == self.value, "one value per view"
        self.accepted_view = view
        self.value = value

    @property
    def voters(self) -> int:
        """The replicas that have accepted this value in the same view, with one bit for each."""
        return self.votes.voters if self.votes.view == self.accepted_view else 0

    def has_quorum(self, quorums: Quorums) -> bool:
        """Return whether a quorum has accepted this value in the same view."""
        return self.votes.view == self.accepted_view and quorums.can_decide(self.votes.voters)


class Log:
    """Entries by instance, and the decided values in order."""

    def __init__(self) -> None:
        self.first_retained: Instance = 0
        self.first_undecided: Instance = 0
        self.end: Instance = 0
        """The first instance of which this replica knows nothing, like all after it."""
        self.trace_decision: Callable[[Instance], None] | None = None
        """Called at each decision, even behind a gap. It must only mark milestones."""
        self._entries: dict[Instance, Entry] = {}
        self._next_to_deliver: Instance = 0
        self._counted_end: Instance = 0
        self._counted_bytes = 0  # The memory of the entries below `_counted_end`.

    def __len__(self) -> int:
        return len(self._entries)

    def entry(self, instance: Instance) -> Entry:
        """Return the entry of an instance from `first_retained` on; create it if there is none."""
        assert instance >= self.first_retained, (instance, self.first_retained)
        entry = self._entries.get(instance)
        if entry is None:
            entry = self._entries[instance] = Entry()
            if instance >= self.end:
                self.end = instance + 1
        return entry

    def accept(self, instance: Instance, view: View, value: bytes) -> None:
        """Accept `value` in `view`."""
        self.entry(instance).accept(view, value)

    def find(self, instance: Instance) -> Entry | None:
        """Return the entry of an instance, or None."""
        return self._entries.get(instance)

    def entries_from(self, first: Instance) -> list[tuple[Instance, Entry]]:
        """Return the entries from `first` on, in order, without a scan of a long retained log."""
        entries = self._entries
        # A gap may hold far more instances than there are entries.
        instances = range(first, self.end) if self.end - first <= len(entries) else sorted(entries)
        return [(each, entries[each]) for each in instances if each >= first and each in entries]

    def accepted_from(self, first: Instance) -> list[Accepted]:
        """Return the accepted values from `first` on, in order."""
        return [
            Accepted(instance, entry.accepted_view, entry.value)
            for instance, entry in self.entries_from(first)
            if entry.accepted_view >= 0
        ]

    def decide(self, instance: Instance, value: bytes) -> None:
        """Record a decision."""
        entry = self.entry(instance)
        assert not entry.decided or entry.value == value, f"two decisions in instance {instance}"
        entry.value = value
        if self.trace_decision is not None and not entry.decided:
            self.trace_decision(instance)
        entry.decided = True
        self._advance()

    def value_at(self, instance: Instance) -> bytes:
        """Return the value of a retained instance, as the protocol has proposed it."""
        return self._entries[instance].value

    def _advance(self) -> None:
        while (entry := self._entries.get(self.first_undecided)) and entry.decided:
            self.first_undecided += 1

    def decided_values(self, first: Instance, last: Instance, bytes_max: int) -> list[bytes]:
        """Return decided values from `first` up to, not including, `last`.

        As many as fit `bytes_max`, but at least one if there is one.
        """
        values: list[bytes] = []
        for instance in range(first, min(last, self.first_undecided)):
            value = self._entries[instance].value
            bytes_max -= len(value) or NO_OP_BYTES
            if values and bytes_max < 0:
                break
            values.append(value)
        return values

    @property
    def has_new_decisions(self) -> bool:
        """Whether `drain_decided` has values to yield."""
        return self._next_to_deliver < self.first_undecided

    def drain_decided(self) -> Iterator[tuple[Instance, bytes]]:
        """Yield each decided instance and its value once, in order."""
        while self._next_to_deliver < self.first_undecided:
            instance = self._next_to_deliver
            self._next_to_deliver += 1
            yield instance, self._entries[instance].value

    def truncate(self, below: Instance) -> None:
        """Drop the instances below `below`, which are executed."""
        assert below <= self._next_to_deliver, (below, self._next_to_deliver)
        while self.first_retained < below:
            self._drop_first()

    def truncate_to_size(self, bytes_max: int, below: Instance) -> None:
        """Drop the oldest instances until the executed ones, below `below`, fit `bytes_max`."""
        for instance in range(max(self._counted_end, self.first_retained), below):
            self._counted_bytes += len(self._entries[instance].value) + ENTRY_BYTES
        self._counted_end = max(self._counted_end, below)
        while self._counted_bytes > bytes_max and self.first_retained < below:
            self._drop_first()

    def _drop_first(self) -> None:
        entry = self._entries.pop(self.first_retained)
        if self.first_retained < self._counted_end:
            self._counted_bytes -= len(entry.value) + ENTRY_BYTES
        self.first_retained += 1

    def skip_to(self, instance: Instance) -> None:
        """Continue at `instance`: a snapshot covers all instances below it."""
        for covered in [number for number in self._entries if number < instance]:
            del self._entries[covered]
        self.first_retained = self._counted_end = instance
        self._counted_bytes = 0
        self.end = max(self.end, instance)
        self._next_to_deliver = max(self._next_to_deliver, instance)
        self.first_undecided = max(self.first_undecided, instance)
        self._advance()
