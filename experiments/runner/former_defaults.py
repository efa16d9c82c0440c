"""Lets a suite keep the defaults of the earlier release that wrote its result folder."""

import logging
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from experiments.storage import store
from experiments.suite import Suite
from experiments.suite.revisions import PLANNED_SINCE, REVISION

_log = logging.getLogger(__name__)


def with_defaults_of_folder(suite: Suite, folder: Path) -> Suite:
    """Return the suite that continues a folder without repeating its runs."""
    # Run ids already account for the changes before `PLANNED_SINCE`.
    revision = max(_revision_of(folder), PLANNED_SINCE - 1)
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


def _revision_of(folder: Path) -> int:
    """Return the revision of a folder's suite, or the current one if the folder has no runs."""
    with suppress(ValueError, OSError, TypeError):  # Whoever opens the folder reports it.
        if (folder / store.RUNS_FILE).is_file():
            return int(store.read_suite(folder).get("revision", 0))
    return REVISION
