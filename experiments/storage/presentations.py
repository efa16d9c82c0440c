"""Finds the *presentation* of a protocol by its name: its label, colour and paper in reports.

The presentations of a user's own protocols are kept in the result folder, in protocols.json, so
that reading results never imports a user's code. `save` writes that file, and `load` makes its
entries known to this process.
"""

from collections import Counter
from collections.abc import Iterable
from functools import cache
from pathlib import Path

import msgspec

from actors.notation.text_files import SIDE_FILE
from actors.protocols.presentation import Presentation, presentation_of
from actors.protocols.registry import PROTOCOLS, Protocol
from actors.systems.registry import SYSTEMS, as_protocol
from experiments.schema.variants import Variant
from experiments.storage.atomic_files import is_inside, replace_file
from experiments.storage.table_files import ResultsError

FILE = "protocols.json"

_EMPTY = Presentation()
_loaded: dict[str, Presentation] = {}


@cache
def built_in_protocols() -> dict[str, Protocol]:
    """Return the built-in protocols by name, in the order of their `rank`."""
    return dict(sorted(PROTOCOLS.built_in().items(), key=lambda item: item[1].rank))


def find_presentation(name: str) -> Presentation:
    """Return the presentation of a protocol. It is empty if the protocol has none or is unknown."""
    return _built_in_presentations().get(name) or own().get(name, _EMPTY)


def protocol_name(protocol: str) -> str:
    """Return the display name of a protocol or of a `Variant`, as plain text."""
    variant = Variant.named(protocol)
    name = find_presentation(variant.protocol).label or variant.protocol
    return f"{name} ({variant.groups_text})" if variant.groups != 1 else name


def presented_protocols() -> list[str]:
    """Return the names of all protocols and external systems that `find_presentation` knows."""
    return [*_built_in_presentations(), *own()]


def own() -> dict[str, Presentation]:
    """Return the presentations of a user's protocols that this process has imported or read.

    Protocols that share a label go by their names, so that readers can tell them apart.
    """
    imported = {
        name: presentation_of(protocol) for name, protocol in _imported_user_protocols().items()
    }
    known = _loaded | imported
    by_name = {name: _without_inherited(presentation) for name, presentation in known.items()}
    label_counts = Counter(presentation.label for presentation in by_name.values())
    for name, presentation in by_name.items():
        if label_counts[presentation.label] > 1:
            by_name[name] = msgspec.structs.replace(presentation, label="")
    return by_name


def comparisons() -> list[str]:
    """Return the sets of protocols that built-in protocols suggest comparing, each as "a,b,c".

    They are sorted by the rank of their baseline, and then the smallest set comes first.
    """

    def sort_key(names: tuple[str, ...]) -> tuple[float, ...]:
        members = [built_in_protocols()[name] for name in names]
        baseline = built_in_protocols().get(members[0].baseline, members[0])
        return baseline.rank, len(names), *(member.rank for member in members)

    suggested = dict.fromkeys(
        names for protocol in built_in_protocols().values() for names in protocol.comparisons
    )
    return [",".join(names) for names in sorted(suggested, key=sort_key)]


def save(folder: Path, names: Iterable[str]) -> None:
    """Store the presentations of the user's own protocols among `names`, if they are imported."""
    before = _read_stored(folder)
    imported = _imported_user_protocols()
    updated = dict(before)
    for name in sorted(imported.keys() & set(names)):
        updated[name] = _without_inherited(presentation_of(imported[name]))
    after = {name: presentation for name, presentation in updated.items() if presentation != _EMPTY}
    if after != before:
        replace_file(folder / FILE, msgspec.json.format(msgspec.json.encode(after)) + b"\n")


def load(folder: Path) -> None:
    """Make the presentations in a result folder known. Raise ResultsError if they are damaged."""
    _loaded.update(_read_stored(folder))


def _read_stored(folder: Path) -> dict[str, Presentation]:
    path = folder / FILE
    if not path.is_file():
        return {}
    try:
        if not is_inside(path, folder):
            raise ValueError("leads out of the folder of its results")
        return msgspec.json.decode(SIDE_FILE.read(path), type=dict[str, Presentation])
    except (OSError, ValueError, RecursionError) as error:
        raise ResultsError(f"{path}: cannot be read: {error}; restore or delete it") from error


@cache
def _built_in_presentations() -> dict[str, Presentation]:
    """Return the presentations of the built-in protocols and external systems, by name."""
    systems = {name: as_protocol(system) for name, system in SYSTEMS.built_in().items()}
    return {
        name: presentation_of(protocol)
        for name, protocol in (built_in_protocols() | systems).items()
    }


def _imported_user_protocols() -> dict[str, Protocol]:
    """Return the protocols and systems of a user's own that this process has imported."""
    systems = {name: as_protocol(system) for name, system in SYSTEMS.known().items()}
    known = PROTOCOLS.known() | systems
    return {
        name: protocol for name, protocol in known.items() if name not in _built_in_presentations()
    }


def _without_inherited(presentation: Presentation) -> Presentation:
    """Return a presentation without what a user's protocol has copied from a built-in one."""
    fields = msgspec.structs.asdict(presentation)
    for original in _built_in_presentations().values():
        if original.label and original.label == presentation.label:
            fields = {
                key: value for key, value in fields.items() if value != getattr(original, key)
            }
        elif original.colour == presentation.colour:
            fields.pop("colour", None)
    return Presentation(**fields)
