"""Opens the local result folder of a job's suite, without replacing a newer suite in it.

A suite file is as old as the command that ran it. So a job's copy is dated to its submission.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import msgspec

from experiments.storage.store import SUITE_FILE, ResultsWriter, read_suite
from experiments.suite import Suite

_NS_PER_MS = 1_000_000


class LocalFolder(NamedTuple):
    """A locked folder that takes the runs of a job."""

    results: ResultsWriter
    has_newer_suite: bool
    """Whether it keeps other settings, which were stored after the job had started."""


class _DatedSuite(NamedTuple):
    suite: Suite
    at_ns: int


@contextmanager
def open_folder(folder: Path, suite: Suite, started_at_ms: int | None) -> Iterator[LocalFolder]:
    """Lock a folder for a job's suite, as `ResultsWriter` does. None is an unknown start."""
    if started_at_ms is None:
        with ResultsWriter(folder, suite) as results:
            yield LocalFolder(results, has_newer_suite=False)
        return
    of_job = _DatedSuite(suite, started_at_ms * _NS_PER_MS)
    newer = _newer_suite(folder, of_job)
    kept = newer or of_job
    with ResultsWriter(folder, kept.suite) as results:
        with suppress(OSError):  # Some file systems cannot set dates. The results matter more.
            os.utime(folder / SUITE_FILE, ns=(kept.at_ns, kept.at_ns))
        yield LocalFolder(results, has_newer_suite=newer is not None)


def _newer_suite(folder: Path, of_job: _DatedSuite) -> _DatedSuite | None:
    """Return the suite in a folder, if it may be a later version of the job's."""
    try:
        at_ns = (folder / SUITE_FILE).stat().st_mtime_ns
        stored = msgspec.convert(read_suite(folder), Suite)
    except (OSError, ValueError, msgspec.ValidationError):
        return None
    is_other_version = stored.name == of_job.suite.name and stored != of_job.suite
    # A job from the future was dated by a clock that is ahead, so it may be the older one.
    may_be_later = at_ns > of_job.at_ns or at_ns <= time.time_ns() < of_job.at_ns
    return _DatedSuite(stored, at_ns) if is_other_version and may_be_later else None
