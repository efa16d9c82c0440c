"""Reads the revision of a suite that a release up to 1.2 stored, and what that revision implies."""

from collections.abc import Mapping
from typing import Any

from experiments.errors import InputError
from experiments.schema.tables import REVISION
from experiments.storage.importer.revisions import Revision, former_values, revision_of
from experiments.suite import derived_defaults
from experiments.suite.defaults import defaults_with
from experiments.suite.run_config import Value

OLD_DIGEST_PREFIX = "# digest of all lines above: "
"""Begins the last line of such a suite. The first release wrote no digest."""


def split_revision(
    text: str, document: Mapping[str, Any]
) -> tuple[dict[str, Any], Revision | None]:
    """Return a suite file's TOML document without its key `revision`, and that revision.

    The revision is None for a user's file, and for a file of a release after 1.2.
    """
    rest = dict(document)
    if "revision" not in rest and OLD_DIGEST_PREFIX not in text:
        return rest, None
    number = rest.pop("revision", 0)
    if not (isinstance(number, int) and 0 <= number <= REVISION):
        raise InputError(f"revision = {number!r}: must be 0 to {REVISION}, or left out")
    return rest, revision_of(number)


def former_defaults(revision: Revision, given: Mapping[str, Value]) -> dict[str, Value]:
    """Return the settings that a revision gave a point, where today's defaults differ.

    Windows, client pools and run lengths are left to today's planner.
    """
    defaults = defaults_with(given)
    point = {**defaults, **given}
    derived = derived_defaults(point)
    former = {
        key: defaults[key]
        for key in derived
        if key not in revision.derived and derived[key] != defaults[key]
    }
    of_revision = former_values(point)
    former |= {
        key: of_revision[key] for key in revision.lacked if of_revision[key] != defaults[key]
    }
    former = {key: value for key, value in former.items() if key not in given}
    options = revision.options_today(str(point["protocol"]), str(point["protocol_options"]))
    return (
        former if options == point["protocol_options"] else former | {"protocol_options": options}
    )
