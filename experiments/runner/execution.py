"""Times the execution of runs, and turns an exception into a failed result."""

import logging
import time
from collections.abc import Callable
from datetime import UTC, datetime

from experiments.errors import RunFailed
from experiments.metrics.run_result import RunResult

_log = logging.getLogger(__name__)


def failure(error: Exception) -> RunResult:
    """Return the result of a run that failed with `error`; log the stack trace of a bug."""
    if isinstance(error, RunFailed):
        return RunResult.failed(str(error))
    _log.error("a run failed", exc_info=error)
    return RunResult.failed(f"internal error: {type(error).__name__}: {error}")


def execute(measure: Callable[[], RunResult]) -> RunResult:
    """Call `measure`, and return its result or its failure, with its start time and duration."""
    (measured,) = execute_together(lambda: [measure()], 1)
    return measured


def execute_together(measure: Callable[[], list[RunResult]], runs: int) -> list[RunResult]:
    """Like `execute`, for `runs` concurrent runs."""
    started_at = datetime.now(UTC).isoformat(timespec="seconds")
    started_s = time.monotonic()
    try:
        results = measure()
    except Exception as error:  # One broken run must not stop a sweep of many hours.
        results = [failure(error)] * runs
    wall_s = time.monotonic() - started_s
    return [result._replace(started_at=started_at, wall_s=wall_s) for result in results]
