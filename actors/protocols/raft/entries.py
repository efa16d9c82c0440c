"""The log of Raft: it has no gaps, and each entry names the term in which it was created.

An entry consists of that term, 8 bytes, and a value. So it keeps its term in every message, in the
journal, and under later leaders.
"""

from collections.abc import Iterator

from actors.protocols.log.log import Log
from actors.protocols.types import Instance, Term

TERM_BYTES = 8


def encode_entry(term: Term, value: bytes) -> bytes:
    """Return the entry that the leader of `term` creates for a value."""
    return term.to_bytes(TERM_BYTES, "little") + value


def term_of(entry: bytes) -> Term:
    """Return the term in which an entry was created."""
    return int.from_bytes(entry[:TERM_BYTES], "little")


def value_of(entry: bytes) -> bytes:
    """Return the value in an entry."""
    return entry[TERM_BYTES:]


class RaftEntries(Log):
    """Entries without gaps. `accepted_view` of each is the term in which it was created."""

    def __init__(self) -> None:
        super().__init__()
        self._dropped_term: Term = 0  # Of the last entry that was dropped.

    @property
    def last(self) -> tuple[Term, Instance]:
        """The term and the index of the last entry. A higher pair is more up to date."""
        return self.term_at(self.end - 1), self.end - 1

    def term_at(self, index: Instance) -> Term:
        """Return the term of an entry, which may be the last one dropped."""
        entry = self._entries.get(index)
        return entry.accepted_view if entry else self._dropped_term

    def contains(self, index: Instance, term: Term) -> bool:
        """Return whether the entry at `index` has this term.

        Then all earlier entries match the log of the leader that names this term (log matching).
        Committed entries do in any case.
        """
        if index < self.first_undecided:
            is_known = index + 1 >= self.first_retained
            assert not is_known or self.term_at(index) == term, (
                f"index {index} is committed with term {self.term_at(index)}, but another replica "
                f"has an entry of term {term}"
            )
            return True
        return index < self.end and self.term_at(index) == term

    def entries(self, first: Instance, bytes_max: int) -> list[bytes]:
        """Return the entries from `first` on, until they have `bytes_max` bytes."""
        entries: list[bytes] = []
        while bytes_max > 0 and (entry := self._entries.get(first + len(entries))):
            entries.append(entry.value)
            bytes_max -= len(entry.value)
        return entries

    def delete_from(self, index: Instance) -> None:
        """Delete an entry and all that follow it."""
        assert index >= self.first_undecided, "a committed entry never changes"
        for deleted in range(index, self.end):
            del self._entries[deleted]
        self.end = index

    def accept(self, instance: Instance, view: Term, value: bytes) -> None:
        """Store an entry. The journal has no deletions: an entry that replaces one implies them."""
        assert instance <= self.end, f"index {instance} would leave a gap after {self.end}"
        if instance < self.end and self.term_at(instance) != view:
            self.delete_from(instance)
        super().accept(instance, view, value)

    def decide(self, instance: Instance, value: bytes) -> None:
        """Record that the first uncommitted entry is `value`, whatever stands there."""
        self.accept(instance, term_of(value), value)
        super().decide(instance, value)

    def commit(self, last_index: Instance) -> None:
        """Commit the entries up to `last_index`."""
        for index in range(self.first_undecided, last_index + 1):
            super().decide(index, self._entries[index].value)

    def value_at(self, instance: Instance) -> bytes:
        """Return the value of a retained entry, without its term."""
        return value_of(self._entries[instance].value)

    def drain_decided(self) -> Iterator[tuple[Instance, bytes]]:
        """Yield each committed index and the value of its entry once, in order."""
        for index, entry in super().drain_decided():
            yield index, value_of(entry)

    def continue_after(self, index: Instance, term: Term) -> None:
        """Continue after a snapshot whose last entry has this index and term."""
        if not self.contains(index, term):
            self.delete_from(self.first_undecided)
        self.skip_to(index + 1)
        self._dropped_term = term

    def _drop_first(self) -> None:
        self._dropped_term = self.term_at(self.first_retained)
        super()._drop_first()
