"""Finds the label, colour and paper of a protocol by its name, and never imports a user's code.

A result folder keeps those of the user's own protocols in protocols.json. Reading the folder makes
them known to this process.
"""

from collections import Counter
from collections.abc import Iterable
from functools import cache
from pathlib import Path

import msgspec

from actors.protocols.presentation import Paper, Presentation, presentation_of
from actors.protocols.registry import PROTOCOLS, Protocol
from actors.systems.registry import SYSTEMS, as_protocol
from experiments.results.atomic_files import is_inside, replace_file
from experiments.results.table_files import ResultsError

__all__ = ["FILE", "Paper", "comparisons", "find", "load", "names", "own", "save", "shipped"]

FILE = "protocols.json"

_NONE = Presentation()
_loaded: dict[str, Presentation] = {}


@cache
def shipped() -> dict[str, Protocol]:
    """Return the shipped protocols by name, in the order of their `rank`."""
    return dict(sorted(PROTOCOLS.shipped().items(), key=lambda item: item[1].rank))


def find(name: str) -> Presentation:
    """Return the presentation of a protocol. It is empty if the protocol has none or is unknown."""
    return _of_shipped().get(name) or own().get(name, _NONE)


def names() -> list[str]:
    """Return the names of all protocols and real systems that `find` knows."""
    return [*_of_shipped(), *own()]


def own() -> dict[str, Presentation]:
    """Return the presentations of a user's protocols that this process has imported or read.

    Protocols that share a label go by their names, so that readers can tell them apart.
    """
    imported = {name: presentation_of(protocol) for name, protocol in _imported().items()}
    found = {name: _without_inherited(given) for name, given in (_loaded | imported).items()}
    uses = Counter(presentation.label for presentation in found.values())
    for name, presentation in found.items():
        if uses[presentation.label] > 1:
            found[name] = msgspec.structs.replace(presentation, label="")
    return found


def comparisons() -> list[str]:
    """Return the `comparisons` of all shipped protocols: by baseline, and the smallest first."""

    def place(names: tuple[str, ...]) -> tuple[float, ...]:
        members = [shipped()[name] for name in names]
        baseline = shipped().get(members[0].baseline, members[0])
        return baseline.rank, len(names), *(member.rank for member in members)

    given = dict.fromkeys(
        names for protocol in shipped().values() for names in protocol.comparisons
    )
    return [",".join(names) for names in sorted(given, key=place)]


def save(folder: Path, names: Iterable[str]) -> None:
    """Store the presentations of those of these protocols that are a user's own and imported."""
    before = _read(folder)
    imported = _imported()
    given = dict(before)
    for name in sorted(imported.keys() & set(names)):
        given[name] = _without_inherited(presentation_of(imported[name]))
    after = {name: presentation for name, presentation in given.items() if presentation != _NONE}
    if after != before:
        replace_file(folder / FILE, msgspec.json.format(msgspec.json.encode(after)) + b"\n")


def load(folder: Path) -> None:
    """Make the presentations in a result folder known. Raise ResultsError if they are damaged."""
    _loaded.update(_read(folder))


def _read(folder: Path) -> dict[str, Presentation]:
    path = folder / FILE
    if not path.is_file():
        return {}
    try:
        if not is_inside(path, folder):
            raise ValueError("leads out of the folder of its results")
        return msgspec.json.decode(path.read_bytes(), type=dict[str, Presentation])
    except (OSError, ValueError, msgspec.DecodeError) as error:
        raise ResultsError(f"{path}: cannot be read: {error}; restore or delete it") from error


@cache
def _of_shipped() -> dict[str, Presentation]:
    """Return the presentations of the shipped protocols and real systems, by name."""
    systems = {name: as_protocol(system) for name, system in SYSTEMS.shipped().items()}
    return {name: presentation_of(protocol) for name, protocol in (shipped() | systems).items()}


def _imported() -> dict[str, Protocol]:
    """Return the protocols and systems of a user's own that this process has imported."""
    systems = {name: as_protocol(system) for name, system in SYSTEMS.known().items()}
    known = PROTOCOLS.known() | systems
    return {name: protocol for name, protocol in known.items() if name not in _of_shipped()}


def _without_inherited(given: Presentation) -> Presentation:
    """Return a presentation without what a user's protocol has copied from a shipped one."""
    fields = msgspec.structs.asdict(given)
    for model in _of_shipped().values():
        if model.label and model.label == given.label:
            fields = {key: value for key, value in fields.items() if value != getattr(model, key)}
        elif model.colour == given.colour:
            fields.pop("colour", None)
    return Presentation(**fields)
