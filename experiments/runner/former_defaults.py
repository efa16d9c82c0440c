"""Lets a suite keep the defaults with which an earlier release has filled its result folder."""

import logging
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from experiments.results.storage import store
from experiments.suite import Suite
from experiments.suite.revisions import PLANNED_SINCE

_log = logging.getLogger(__name__)


def with_defaults_of_folder(suite: Suite, folder: Path) -> Suite:
    """Return the suite that continues a folder without repeating its runs."""
    if not _has_unplanned_runs(folder):
        return suite
    if any(point.planned or point.run_length == "until_steady" for point in suite.points()):
        _log.warning(
            "%s keeps the windows and lengths of its earlier runs; --out plans them", folder
        )
    return replace(suite, revision=min(suite.revision, PLANNED_SINCE - 1))


def _has_unplanned_runs(folder: Path) -> bool:
    with suppress(store.ResultsError, OSError, TypeError):  # Whoever opens the folder reports it.
        is_older = store.read_suite(folder).get("revision", 0) < PLANNED_SINCE
        return bool(is_older) and (folder / store.RUNS_FILE).is_file()
    return False
