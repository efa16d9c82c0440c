"""Makes the values and messages of a play readable.

`Naming` calls the values A, B, C and so on, and numbers instances and views as the play shows them.
`Contents` collects the fields of the messages in two tables, which the browser receives as JSON:

- `kinds` has for each type of message the names of its fields, the first paragraph of its docstring
  (None if all protocols share the type), and its `caption` (see `actors.protocols.display`).
- `rows` has the fields of each message as numbers and texts. Equal messages share a row.
"""

import inspect
from collections.abc import Iterator
from string import ascii_uppercase

from actors.protocols.log.consensus import NO_OP
from actors.protocols.messages import Accepted, AppendEntries, Message, Propose
from actors.protocols.raft.entries import term_of, value_of
from actors.protocols.request_batch import EMPTY
from actors.protocols.types import Instance, View
from actors.simulation.recording import LearnedInstance, OpenInstance, Recording, ReplicaState

NO_OP_NAME = "no-op"

FIELD_LENGTH_MAX = 80

_INSTANCES = {"instance", "first", "last", "undecided", "executed", "end", "next", "awaited"}
_INSTANCES |= {"prev_log_index", "last_log_index", "match_index", "conflict_index"}
_INSTANCES |= {"leader_commit", "commit_index"}
"""The message fields that hold an instance number."""

_FOR_CLIENTS = {"requests", "replies"}
"""Fields that are shown by their size, unless the log has exactly these bytes as a value."""


class Naming:
    """What readers call values, instances and views.

    The instances below `first` were decided before the play. `shift` is taken off each instance.
    The namings of several logs share their `letters`, so that different values get different ones.
    """

    def __init__(
        self,
        first: Instance,
        shift: int,
        recording: Recording,
        letters: dict[bytes | str, str] | None = None,
    ) -> None:
        self._first = first
        self._shift = shift
        self._views_per_term = recording.views_per_term
        self.is_raft = recording.is_raft
        self._letters = {} if letters is None else letters

    def instance(self, instance: Instance) -> Instance:
        """Return the number of an instance in the play."""
        return instance - self._shift

    def view(self, view: View) -> int:
        """Return the ballot or term of a view."""
        return view // self._views_per_term

    def value(self, value: bytes | str) -> str:
        """Return the name of a value. A new one gets the next letter, and AA follows Z."""
        if value in (NO_OP, _EMPTY_BATCH):
            return NO_OP_NAME
        if value not in self._letters:
            self._letters[value] = _to_letters(len(self._letters) + 1)
        return self._letters[value]

    def has_named(self, value: bytes) -> bool:
        """Return whether a value has a letter."""
        return value in self._letters

    def state(self, state: ReplicaState) -> ReplicaState:
        """Return a replica's state with the play's instance numbers and value names.

        Of the instances before the play, only the last one stays, because Raft compares its term.
        Its value gets no name.
        """
        learned = tuple(
            LearnedInstance(
                self.instance(number), view, self.value(value) if number >= self._first else ""
            )
            for number, view, value in state.learned
            if number >= self._first - 1
        )
        accepted = tuple(
            OpenInstance(self.instance(number), view, votes, self.value(value))
            for number, view, votes, value in state.accepted
            if number >= self._first
        )
        first = self.instance(state.first_undecided)
        return state._replace(first_undecided=first, accepted=accepted, learned=learned)


_EMPTY_BATCH = EMPTY.encode()


def _to_letters(number: int) -> str:
    """Return a spreadsheet column name: A for 1, Z for 26, AA for 27."""
    name = ""
    while number:
        number, letter = divmod(number - 1, len(ascii_uppercase))
        name = ascii_uppercase[letter] + name
    return name


class Contents:
    """The fields of the messages of a play."""

    def __init__(self, naming: Naming) -> None:
        self.kinds: dict[str, tuple[list[str], str | None, str]] = {}
        self.rows: list[tuple[int | str, ...]] = []
        self._naming = naming
        self._places: dict[tuple[int | str, ...], int] = {}
        self._last_message: Message | None = None
        self._last_place = 0

    def add(self, message: Message) -> int:
        """Add a message's fields, unless an equal message has them. Return its index in `rows`."""
        if message is self._last_message:  # A broadcast is the same message many times.
            return self._last_place
        fields = dict(self._fields(message))
        kind = type(message)
        if kind.__name__ not in self.kinds:
            self.kinds[kind.__name__] = list(fields), _docstring_summary(kind), _caption(kind)
        row = tuple(fields.values())
        if row not in self._places:
            self._places[row] = len(self.rows)
            self.rows.append(row)
        self._last_message = message
        self._last_place = self._places[row]
        return self._last_place

    def _fields(self, message: Message) -> Iterator[tuple[str, int | str]]:
        """Yield the name and shown value of each field, including a wrapped proposal's fields."""
        naming = self._naming
        for name in message.__struct_fields__:
            field = getattr(message, name)
            if isinstance(field, Propose | AppendEntries):
                yield from self._fields(field)
            elif type(field) is int and name in _INSTANCES:
                yield name, naming.instance(field)
            elif type(field) is int:
                yield name, naming.view(field) if name == "view" else field
            elif name in _FOR_CLIENTS and isinstance(field, bytes) and not naming.has_named(field):
                yield name, f"{len(field):,} bytes"
            else:
                is_entry = naming.is_raft and name in ("entries", "values")
                text = self._format_field(field, is_entry=is_entry)
                is_long = len(text) > FIELD_LENGTH_MAX
                yield name, f"{text[:FIELD_LENGTH_MAX]}…" if is_long else text
        if isinstance(message, AppendEntries):  # The picture shows its last entry.
            yield "instance", naming.instance(message.instance)
            yield "value", naming.value(value_of(message.value)) if message.entries else ""
            yield "entry_term", term_of(message.value)

    def _format_field(self, field: object, *, is_entry: bool) -> str:
        """Format a field. If it `is_entry`, its bytes are a Raft entry: a term and a value."""
        naming = self._naming
        match field:
            case bytes():
                name = naming.value(value_of(field) if is_entry else field)
                return f"{name} of term {term_of(field)}" if is_entry else name
            case Accepted(instance, view, value):
                where = f"in instance {naming.instance(instance)} with ballot {naming.view(view)}"
                return f"{naming.value(value)} {where}"
            case list() | tuple():
                shown = field[:FIELD_LENGTH_MAX]
                return (
                    ", ".join(self._format_field(item, is_entry=is_entry) for item in shown)
                    or "none"
                )
            case bool():
                return "yes" if field else "no"
            case float():
                return f"{field:.4g}"
        return str(field)


def _docstring_summary(kind: type[Message]) -> str | None:
    if kind.__module__ == Message.__module__:
        return None  # The playground's JavaScript describes these in the terms of the papers.
    paragraph = inspect.cleandoc(kind.__doc__ or "").partition("\n\n")[0]
    return " ".join(paragraph.replace("`", "").split())


def _caption(kind: type[Message]) -> str:
    caption = getattr(kind, "caption", "")
    return caption if isinstance(caption, str) else ""  # A message may have a field of that name.
