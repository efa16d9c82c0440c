"""The log of Raft: it has no gaps, and each entry names the view in which it was created.

An entry consists of that view, 8 bytes, and a value. So it keeps its view in every message, in the
journal, and under later leaders.
"""

from collections.abc import Iterator

from actors.protocols.log.log import Log
from actors.protocols.types import Instance, View

VIEW_BYTES = 8


def encode_entry(view: View, value: bytes) -> bytes:
    """Return the entry that the leader of `view` creates for a value."""
    return view.to_bytes(VIEW_BYTES, "little") + value


def view_of(entry: bytes) -> View:
    """Return the view in which an entry was created."""
    return int.from_bytes(entry[:VIEW_BYTES], "little")


def value_of(entry: bytes) -> bytes:
    """Return the value in an entry."""
    return entry[VIEW_BYTES:]


class RaftEntries(Log):
    """Entries without gaps. `accepted_view` of each is the view in which it was created."""

    def __init__(self) -> None:
        super().__init__()
        self._view_before: View = 0  # Of the last entry that was dropped.

    @property
    def last(self) -> tuple[View, Instance]:
        """The view of the last entry, and the first instance after it.

        Of two logs, the one for which this is higher contains more of what may be decided.
        """
        return self.view_before(self.end), self.end

    def view_before(self, instance: Instance) -> View:
        """Return the view of the entry before an instance, which may be the first one retained."""
        entry = self.find(instance - 1)
        return entry.accepted_view if entry else self._view_before

    def follows(self, instance: Instance, previous_view: View) -> bool:
        """Return whether the entry before `instance` is that of `previous_view`.

        Then all earlier entries equal those of the leader that names this view. Decided entries do
        in any case.
        """
        if instance <= self.first_undecided:
            is_known = instance >= self.first_retained
            assert not is_known or self.view_before(instance) == previous_view, (
                f"instance {instance - 1} is decided in view {self.view_before(instance)}, but "
                f"another replica has an entry of view {previous_view}"
            )
            return True
        previous = self.find(instance - 1)
        return previous is not None and previous.accepted_view == previous_view

    def accept(self, instance: Instance, view: View, value: bytes) -> None:
        """Store an entry. If it replaces another one, the entries after that are dropped, too."""
        assert instance <= self.end, f"instance {instance} would leave a gap after {self.end}"
        entry = self.find(instance)
        if entry is not None and entry.accepted_view != view:
            self._drop_from(instance)
        super().accept(instance, view, value)

    def decide(self, instance: Instance, value: bytes) -> None:
        """Record the decision of the first undecided instance."""
        self.accept(instance, view_of(value), value)
        super().decide(instance, value)

    def drain_decided(self) -> Iterator[tuple[Instance, bytes]]:
        """Yield each decided instance and the value of its entry once, in order."""
        for instance, entry in super().drain_decided():
            yield instance, value_of(entry)

    def continue_after(self, instance: Instance, view: View) -> None:
        """Continue at `instance`, after a snapshot whose last entry was created in `view`."""
        if not self.follows(instance, view):
            self._drop_from(self.first_undecided)
        self.skip_to(instance)
        self._view_before = view

    def _drop_from(self, instance: Instance) -> None:
        assert instance >= self.first_undecided, "a decided entry never changes"
        for dropped in range(instance, self.end):
            del self._entries[dropped]
        self.end = instance

    def _drop_first(self) -> None:
        self._view_before = self._entries[self.first_retained].accepted_view
        super()._drop_first()
