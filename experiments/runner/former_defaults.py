"""Lets a suite keep the defaults and the axes of the earlier release that wrote its folder."""

import logging
from contextlib import suppress
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from experiments.errors import InputError
from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.revisions import PLANNED_SINCE, REVISION
from experiments.suite.scope import idle_axes

_log = logging.getLogger(__name__)


def with_defaults_of_folder(suite: Suite, folder: Path) -> Suite:
    """Return the suite that continues a folder without repeating its runs.

    Raise InputError for an axis without effect, unless the folder's runs have it already.
    """
    stored = _suite_of(folder)
    for key, problem in idle_axes(suite, stored.get("axes", ())):
        raise InputError(f"{suite.name}: {key} = {suite.axes[key]}: {problem}")
    # Run ids already account for the changes before `PLANNED_SINCE`.
    revision = max(stored["revision"], PLANNED_SINCE - 1)
    if suite.revision <= revision:
        return suite
    continued = replace(suite, revision=revision)
    if any(old != new for old, new in zip(continued.points(), suite.points(), strict=True)):
        _log.warning(
            "%s keeps the defaults of the release that created it; for the current defaults, "
            "choose a new folder with --out",
            folder,
        )
    return continued


def _suite_of(folder: Path) -> dict[str, Any]:
    """Return the revision and the axes of a folder's suite. One without runs is up to date."""
    with suppress(ValueError, OSError, TypeError):  # Whoever opens the folder reports it.
        if (folder / store.RUNS_FILE).is_file():
            suite = store.read_suite(folder)
            return {"revision": int(suite.get("revision", 0)), "axes": [*suite.get("axes", ())]}
    return {"revision": REVISION}
