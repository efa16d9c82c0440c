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
from msgspec.structs import replace

from experiments.runner.other_program import OtherProgram
from experiments.storage.atomic_files import make_folder
from experiments.storage.notes import update_notes
from experiments.storage.progress_file import JOB_FILE
from experiments.storage.record import Code
from experiments.storage.store import (
    SUITE_FILE,
    ResultsWriter,
    StoredRuns,
    code_of,
    read_suite,
    sweeps_in,
)
from experiments.suite import Suite
from experiments.terminal import Terminal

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
def open_folder(
    folder: Path, suite: Suite, started_at_ms: int | None, code: Code | None = None
) -> Iterator[LocalFolder]:
    """Lock a folder for a job's suite, as `ResultsWriter` does. None is an unknown start.

    A folder with runs of other `code` than the job's is set aside, unless it is the newer one.
    """
    at_ns = time.time_ns() if started_at_ms is None else started_at_ms * _NS_PER_MS
    of_job = _DatedSuite(suite, at_ns)
    if code and sweeps_in(folder):
        _make_room(folder, of_job, code)
    newer = None if started_at_ms is None else _newer_suite(folder, of_job)
    kept = newer or of_job
    with ResultsWriter(folder, kept.suite, code) as results:
        with suppress(OSError):  # Some file systems cannot set dates. The results matter more.
            os.utime(folder / SUITE_FILE, ns=(kept.at_ns, kept.at_ns))
        yield LocalFolder(results, has_newer_suite=newer is not None)


def _make_room(folder: Path, of_job: _DatedSuite, code: Code) -> None:
    """Set a folder of other code aside if it is older than the job. Its job file stays."""
    local_code = code_of(folder)
    if local_code.is_same(code) or (folder / SUITE_FILE).stat().st_mtime_ns > of_job.at_ns:
        return
    StoredRuns(folder, of_job.suite).load()  # Refuses another suite's results.
    aside = OtherProgram(folder, local_code, has_answer=False).resolve(Terminal())
    if aside and (aside / JOB_FILE).is_file():
        make_folder(folder)
        (aside / JOB_FILE).rename(folder / JOB_FILE)
    with ResultsWriter(folder, of_job.suite, code):
        update_notes(folder, parent=aside.name if aside else "")


def _newer_suite(folder: Path, of_job: _DatedSuite) -> _DatedSuite | None:
    """Return the suite in a folder, if it may be a later version of the job's."""
    try:
        at_ns = (folder / SUITE_FILE).stat().st_mtime_ns
        stored = msgspec.convert(read_suite(folder), Suite)
    except OSError, ValueError, msgspec.ValidationError:
        return None
    is_same = replace(stored, survey=of_job.suite.survey) == of_job.suite
    is_other_version = stored.name == of_job.suite.name and not is_same
    # A job from the future was dated by a clock that is ahead, so it may be the older one.
    may_be_later = at_ns > of_job.at_ns or at_ns <= time.time_ns() < of_job.at_ns
    return _DatedSuite(stored, at_ns) if is_other_version and may_be_later else None
